//! What the page of `kvarter replay` says about forecasts and work orders.

use std::fmt::Write as _;
use std::process::Command;

use jiff::ToSpan as _;
use jiff::civil::date;

/// The files that a replay has written, and what it has printed.
struct Replayed {
    dir: tempfile::TempDir,
    printed: String,
}

impl Replayed {
    fn run(list: &str, readings: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("list.csv"), list).unwrap();
        std::fs::write(dir.path().join("readings.csv"), readings).unwrap();
        let output = Command::new(env!("CARGO_BIN_EXE_kvarter"))
            .args("replay --devices list.csv readings.csv".split(' '))
            .current_dir(&dir)
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Self { dir, printed: String::from_utf8(output.stdout).unwrap() }
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.dir.path().join(name)).unwrap()
    }
}

fn time(hour: i32) -> String {
    (date(2025, 1, 6).at(0, 0, 0, 0) + hour.hours()).strftime("%F %H:%M").to_string()
}

#[test]
fn a_forecast_is_shown_beside_the_plain_rule_in_total_and_for_each_device() {
    // In each hour, `east` gains or loses 10 cars, and `west` 30.
    let mut readings = "device,time,occupiedSpotNumber\n".to_owned();
    for hour in 0..21 * 24_i32 {
        let steps = 12 - (hour % 24 - 12).abs();
        writeln!(readings, "east,{},{}", time(hour), 50 + 10 * steps).unwrap();
        writeln!(readings, "west,{},{}", time(hour), 50 + 30 * steps).unwrap();
    }
    let replayed = Replayed::run("id,kind,totalSpotNumber\neast,garage,500\nwest,garage,500\n", &readings);

    let line = replayed.printed.lines().find(|line| line.contains("60 minutes ahead")).unwrap();
    assert!(line.contains("plain rule") && line.contains("no change 20.0 spaces"), "{line}");
    let sheet = replayed.read("replay.forecasts.csv");
    let naive_error = |device: &str| {
        let row = sheet.lines().find(|row| row.starts_with(&format!("free_spaces,60,spaces,{device},,,"))).unwrap();
        row.split(',').nth(12).unwrap().to_owned()
    };
    assert_eq!(["", "town/east", "town/west"].map(naive_error), ["20.00", "10.00", "30.00"]);
    let page = replayed.read("replay.html");
    assert!(page.contains("<h3>Free spaces in car parks</h3>") && page.contains("No change: 20.0 spaces."));
    assert!(!page.contains("replay-"));
}

#[test]
fn the_work_order_with_the_largest_loss_is_first_and_has_a_close_up() {
    // The smaller burst begins a day earlier. The larger one loses 40 m³/h for four days.
    let mut readings = "device,time,inflow\n".to_owned();
    for hour in 0..32 * 24 {
        let usual = if hour % 24 < 6 { 18.0 } else { 43.0 } + f64::from(hour * 7 % 11) / 5.0;
        let small = if hour >= 27 * 24 { 15.0 } else { 0.0 };
        let large = if hour >= 28 * 24 { 40.0 } else { 0.0 };
        writeln!(readings, "north,{},{:.2}", time(hour), usual + small).unwrap();
        writeln!(readings, "south,{},{:.2}", time(hour), usual + large).unwrap();
    }
    let replayed = Replayed::run("id,kind,title\nnorth,water_gauge,North\nsouth,water_gauge,<i>South\n", &readings);

    let sheet = replayed.read("replay.orders.csv");
    assert!(sheet.lines().next().unwrap().ends_with(",last_text,rank,water_lost_m3,energy_lost_kwh"));
    let south: Vec<&str> = sheet.lines().find(|row| row.contains("town/south")).unwrap().rsplit(',').collect();
    let [energy, water, rank, ..] = south[..] else { panic!("{south:?}") };
    assert_eq!((rank, energy), ("1", ""));
    assert!((2_500.0..4_200.0).contains(&water.parse::<f64>().unwrap()), "{water}");

    let page = replayed.read("replay.html");
    let cards: Vec<&str> = page.split("<article class=\"work\"").skip(1).collect();
    assert_eq!(cards.len(), 2);
    assert!(cards[0].contains("1. &lt;i&gt;South (south)") && cards[0].contains("<path class=\"own\""));
    assert!(!page.contains("<i>") && !page.contains("replay-"));
}

#[test]
fn the_advice_names_a_silent_car_park_and_never_a_service() {
    // During the gap of ten hours, the service's total of free spaces is uncertain. `west` dies after three days.
    let mut readings = "device,time,occupiedSpotNumber\n".to_owned();
    for hour in (0..30).chain(40..7 * 24) {
        writeln!(readings, "east,{},{}", time(hour), 50 + hour % 24).unwrap();
        if hour < 3 * 24 {
            writeln!(readings, "west,{},{}", time(hour), 80 + hour % 24).unwrap();
        }
    }
    let replayed = Replayed::run("id,kind,totalSpotNumber\neast,garage,500\nwest,garage,500\n", &readings);

    assert!(!replayed.read("replay.doubts.csv").contains("parking-guidance"));
    let page = replayed.read("replay.html");
    assert!(page.contains("Check the sensor of west. It was silent for"));
    assert_eq!(page.matches("Check the sensor").count(), 1);
    assert!(page.contains("Gap in the files") && !page.contains("the gateway is connected"));
}

#[test]
fn a_recording_of_five_hours_has_clock_times_and_shows_the_problem_of_its_service() {
    let mut readings = "device,time,temperature\n".to_owned();
    for hour in 10..=15 {
        writeln!(readings, "roof,{},{}", time(hour), 20 + hour).unwrap();
    }
    let replayed = Replayed::run("id,kind\nroof,solar\n", &readings);

    let printed = &replayed.printed;
    assert!(printed.contains("over 5 hours") && !printed.contains("sensors and day"), "{printed}");
    assert!(printed.contains("the service town/maintenance was still learning: has neither"), "{printed}");
    let page = replayed.read("replay.html");
    assert!(page.contains("at 10:00 to 15:00") && page.contains(">12:30</text>"));
    assert!(!page.contains("sensors and day") && !page.contains("replay-"));
}
