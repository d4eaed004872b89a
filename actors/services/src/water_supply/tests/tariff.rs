//! Plans and gains under a tariff with cheap nights.

use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;

/// A tank of 1,000 m³ and a use of 20 m³/h. Its pump lifts 80 m³/h with 16 kW, and has level switches at 75 and 99 %.
/// Power costs 20 EUR/MWh before 8 o'clock, and else 90.
struct Tariffed {
    works: Harness,
    level: f64,
    is_running: bool,
    quarter: i32,
    cost_eur: f64,
    expensive_kwh: f64,
    use_m3_h: f64,
    /// The meters report so many times the true flow and power.
    flow_factor: f64,
    power_factor: f64,
    /// The pump then has no flow meter.
    rated_m3_h: Option<f64>,
    /// A device that sends nothing.
    silent: &'static str,
    /// The price rises by so much in each quarter hour.
    price_rise: f64,
}

impl Tariffed {
    fn new(mode: Mode) -> Self {
        let mut works = works(&["pump"]);
        works.set_mode("water-supply", mode);
        works.register::<ElectricityPrice>("market", None);
        works.set("tank", CAPACITY, 1_000.0);
        Self {
            works,
            level: 80.0,
            is_running: true,
            quarter: 0,
            cost_eur: 0.0,
            expensive_kwh: 0.0,
            use_m3_h: 20.0,
            flow_factor: 1.0,
            power_factor: 1.0,
            rated_m3_h: None,
            silent: "",
            price_rise: 0.0,
        }
    }

    /// Its district also has a large tank without pumps.
    fn with_unpumped_tank(mode: Mode) -> Self {
        let mut town = Self::new(mode);
        town.works.register::<WaterTank>("lower", None);
        town.works.set("lower", CAPACITY, 500.0);
        town
    }

    fn operate(&mut self, quarters: i32) {
        let price = |hour: i32| if hour % 24 < 8 { 20.0 } else { 90.0 };
        for _ in 0..quarters {
            let hour = self.quarter / 4;
            let coming: Vec<f64> = (hour + 1..hour + 24).map(price).collect();
            if self.silent != "market" {
                let risen = self.price_rise * f64::from(self.quarter);
                self.works.report("market", electricity_price::COMING_PRICES, &format!("{coming:?}"));
                self.works.report("market", electricity_price::PRICE, price(hour) + risen);
            }
            if self.silent != "tank" {
                self.works.report("tank", LEVEL, self.level);
            }
            if self.silent != "pump" {
                let share = f64::from(self.is_running);
                self.works.report("pump", RUNNING, self.is_running);
                match self.rated_m3_h {
                    Some(rated_m3_h) => self.works.set("pump", water_pump::RATED_FLOW, rated_m3_h),
                    None => self.works.report("pump", FLOW, self.flow_factor * 80.0 * share),
                }
                self.works.report("pump", ACTIVE_POWER, self.power_factor * 16.0 * share);
            }
            self.works.run();
            let is_switched_on = self.level < if self.is_running { 99.0 } else { 75.5 };
            self.is_running = self.works.in_force("pump", RUNNING).unwrap_or(is_switched_on);
            self.level += (80.0 * f64::from(self.is_running) - self.use_m3_h) / 40.0;
            self.cost_eur += 4.0 * f64::from(self.is_running) * price(hour) / 1_000.0;
            self.expensive_kwh += 4.0 * f64::from(self.is_running && hour % 24 >= 8);
            self.quarter += 1;
            self.works.advance(WaterSupply::PERIOD);
        }
    }
}

#[test]
fn a_pump_has_its_reason_and_its_plan() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.operate(2);
    assert_eq!(town.works.reason("pump"), "Runs at 20 EUR/MWh, since the mean of the next 24 hours is 67 EUR/MWh.");
    assert_eq!(town.works.reason("tank"), "Is kept between 50 and 99 %, with up to 1 of its pumps at a time.");
    town.operate(46);
    let reason = town.works.reason("pump");
    assert!(reason.starts_with("Off at 90 EUR/MWh, since the water lasts until its start at 0"), "{reason}");
    assert!(reason.ends_with(" on 6 January, at 20 EUR/MWh."), "{reason}");
    let plan: Vec<f64> = serde_json::from_str(town.works.reported("pump", water_pump::PLAN).unwrap()).unwrap();
    assert_eq!([plan[1], plan[3]], [0.0, 100.0]);
    assert!((12.25..20.25).contains(&((plan[2] - plan[0]) / HOUR_S)), "{plan:?}");
}

#[test]
fn the_gain_is_near_the_true_difference_from_level_switches_also_in_advise_mode() {
    let [mut steered, mut advised] = [Mode::Automatic, Mode::Advise].map(Tariffed::new);
    steered.operate(2 * 96);
    advised.operate(2 * 96);
    let saved_eur = advised.cost_eur - steered.cost_eur;
    let moved_kwh = advised.expensive_kwh - steered.expensive_kwh;
    assert!(saved_eur > 5.0, "{saved_eur}");
    for gain in [steered.works.gain(), advised.works.possible_gain()] {
        assert!((gain.eur.unwrap() / saved_eur - 1.0).abs() < 0.1, "{gain:?} for {saved_eur}");
        assert!((gain.amount / moved_kwh - 1.0).abs() < 0.1, "{gain:?} for {moved_kwh}");
    }
}

#[test]
fn the_gain_stays_near_the_true_one_when_a_device_is_silent_for_hours() {
    let play = |mode: Mode, device: &'static str, use_m3_h: f64| {
        let mut town = Tariffed::new(mode);
        town.operate(96 + 16);
        town.silent = device;
        town.use_m3_h = use_m3_h;
        town.operate(40);
        town.silent = "";
        town.use_m3_h = 20.0;
        town.operate(40);
        town
    };
    // The level distinguishes an unusual use from the flow of a silent pump.
    for (device, use_m3_h) in [("tank", 20.0), ("pump", 30.0), ("market", 20.0)] {
        let switched = play(Mode::Advise, "", use_m3_h);
        let town = play(Mode::Automatic, device, use_m3_h);
        let saved_eur = switched.cost_eur - town.cost_eur;
        let gain = town.works.gain();
        assert!((gain.eur.unwrap() / saved_eur - 1.0).abs() < 0.1, "{device}: {gain:?} for {saved_eur}");
    }
}

#[test]
fn a_price_that_changes_within_a_period_applies_from_then_on() {
    let eur_per_kwh = |minutes_left: u64| {
        let mut town = Tariffed::new(Mode::Automatic);
        // At noon the plan rests. Soon the switches would not.
        town.operate(48);
        for _ in 0..40 {
            let before = town.works.gain().amount;
            town.operate(1);
            if town.works.gain().amount - before > 3.9 {
                break;
            }
        }
        let before = town.works.gain();
        let end = town.works.now;
        town.works.now = end.plus_seconds(-Duration::from_mins(minutes_left).as_secs_f64());
        town.works.report("market", electricity_price::PRICE, 390.0);
        town.works.now = end;
        town.works.report("tank", LEVEL, town.level);
        report_pump(&mut town.works, "pump", town.is_running, 80.0 * f64::from(town.is_running));
        town.works.run();
        let after = town.works.gain();
        (after.eur.unwrap() - before.eur.unwrap()) / (after.amount - before.amount)
    };
    for (minutes_left, expected) in [(0, 0.09), (10, 0.29)] {
        let paid = eur_per_kwh(minutes_left);
        assert!((paid - expected).abs() < 0.01, "{minutes_left}: {paid}");
    }
}

#[test]
fn the_error_code_of_a_logger_is_no_price() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.works.report("market", electricity_price::PRICE, -999.0);
    town.silent = "market";
    town.operate(4);
    assert!(town.works.fallback().contains("`price` is frozen or implausible"), "{}", town.works.fallback());
    assert_eq!(town.works.gain().eur, None);
}

#[test]
fn a_tank_that_stays_silent_stops_counting() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.operate(16);
    town.silent = "tank";
    town.operate(52);
    let gain = town.works.gain();
    town.operate(48);
    assert_eq!(town.works.gain(), gain);
}

#[test]
fn beside_a_large_tank_without_pumps_no_gain_is_counted_until_the_switches_were_seen() {
    let mut town = Tariffed::with_unpumped_tank(Mode::Automatic);
    town.operate(48);
    assert_eq!(town.works.gain(), Gain::default());
    assert!(town.works.fallback().contains("let the service advise for a week"), "{}", town.works.fallback());
}

#[test]
fn the_baseline_cost_from_metered_switches_follows_a_change_in_use_at_once() {
    let mut town = Tariffed::with_unpumped_tank(Mode::Advise);
    town.operate(6 * 96);
    assert_eq!(town.works.learning(), "measures the pumps' own switches of 1 tank(s), which takes one to four weeks");
    town.operate(96);
    assert_eq!(town.works.learning(), "");
    let eur_m3 = town.cost_eur / (168.0 * town.use_m3_h + 10.0 * (town.level - 80.0));
    town.works.set_mode("water-supply", Mode::Automatic);
    town.cost_eur = 0.0;
    town.use_m3_h = 25.0;
    town.operate(96);
    let saved_eur = 24.0 * town.use_m3_h * eur_m3 - town.cost_eur;
    let gain = town.works.gain();
    assert!((gain.eur.unwrap() / saved_eur - 1.0).abs() < 0.1, "{gain:?} for {saved_eur}");
}

#[test]
fn without_a_flow_meter_the_gain_does_not_depend_on_the_rated_flow() {
    let mut town = Tariffed::new(Mode::Advise);
    town.rated_m3_h = Some(80.0);
    town.operate(7 * 96);
    let daily_eur = std::mem::take(&mut town.cost_eur) / 7.0;
    town.works.set_mode("water-supply", Mode::Automatic);
    town.rated_m3_h = Some(100.0);
    town.operate(97);
    let saved_eur = daily_eur - town.cost_eur;
    let gain = town.works.gain();
    assert!((gain.eur.unwrap() / saved_eur - 1.0).abs() < 0.1, "{gain:?} for {saved_eur}");
}

#[test]
fn level_switches_that_vary_from_day_to_day_are_measured_for_longer_than_a_week() {
    let mut town = Tariffed::with_unpumped_tank(Mode::Advise);
    // The pump then starts about every 37 hours.
    town.use_m3_h = 7.0;
    town.operate(7 * 96);
    town.works.set_mode("water-supply", Mode::Automatic);
    town.operate(8);
    assert_eq!(town.works.gain(), Gain::default());
    assert!(town.works.fallback().contains("differ from day to day"), "{}", town.works.fallback());
}

#[test]
fn a_price_that_rises_in_each_period_keeps_rising_unless_the_market_lists_quarter_hours() {
    let gains = [false, true].map(|lists_quarters| {
        let mut town = Tariffed::new(Mode::Automatic);
        town.operate(48);
        if lists_quarters {
            town.works.report("market", electricity_price::QUARTER_PRICES, "[]");
        }
        town.price_rise = 3.0;
        town.operate(4);
        let before = town.works.gain();
        town.operate(40);
        let after = town.works.gain();
        (after.eur.unwrap() - before.eur.unwrap(), after.amount - before.amount)
    });
    let [(moving_eur, moved_kwh), (listed_eur, _)] = gains;
    let drift_eur_mwh = 1_000.0 * (moving_eur - listed_eur) / moved_kwh;
    assert!((drift_eur_mwh - 1.0).abs() < 0.2, "{gains:?}");
}

#[test]
fn a_power_in_watts_counts_no_gain_until_it_is_corrected() {
    let mut town = Tariffed::new(Mode::Automatic);
    // 1,000 times the power of a smaller pump, which is within the range.
    town.power_factor = 500.0;
    town.operate(48);
    assert_eq!(town.works.gain(), Gain::default());
    assert!(town.works.fallback().ends_with("check that it is in kW"), "{}", town.works.fallback());
    town.power_factor = 1.0;
    town.operate(96);
    assert_eq!(town.works.fallback(), "");
    assert!(town.works.gain().amount.abs() < 200.0, "{:?}", town.works.gain());
}

#[test]
fn a_flow_in_litres_a_second_stops_the_count() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.flow_factor = 1.0 / 3.6;
    town.level = 55.0;
    town.operate(96 + 32);
    let gain = town.works.gain();
    town.operate(16);
    assert_eq!(town.works.gain(), gain);
    assert!(town.works.fallback().ends_with("check that it is in m³/h"), "{}", town.works.fallback());
}

#[test]
fn a_pump_lifts_only_what_cannot_wait_while_the_tank_that_it_draws_from_is_low() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.works.register::<WaterTank>("source", None);
    town.works.set("source", CAPACITY, 5_000.0);
    town.works.set("pump", water_pump::SOURCE_TANK, "source");
    let mut level_after = |source_level: f64, quarters: i32| {
        for quarter in 0..quarters {
            town.works.report("source", LEVEL, source_level + f64::from(quarter % 2) / 2.0);
            town.operate(1);
            assert!(town.level > 50.0, "{}", town.level);
        }
        town.level
    };
    let levels = [level_after(52.0, 96 + 16), level_after(54.0, 16)];
    assert!(levels[0] < 58.0 && levels[1] > 70.0, "{levels:?}");
}

#[test]
fn the_baseline_is_named_and_a_pump_that_an_operator_runs_gains_nothing() {
    let mut town = Tariffed::new(Mode::Automatic);
    town.works.set("pump", RUNNING, false);
    town.operate(48);
    assert_eq!(town.works.gain(), Gain::default());
    let baseline = town.works.decisions.metrics[kvarter_control::BASELINE].text().unwrap();
    assert!(baseline.contains("baseline_switches"), "{baseline}");
}

#[test]
fn a_tank_without_the_levels_of_its_switches_counts_no_gain_and_reports_it() {
    let mut works = service();
    works.register::<WaterTank>("tank", None);
    works.set("tank", CAPACITY, 500.0);
    for pump in PUMPS {
        works.register::<WaterPump>(pump, None);
        works.label(pump, "tank", "tank");
    }
    operate(&mut works, 60.0, 8, |level| level);
    assert_eq!(works.fallback(), "tank counts no gain, since none of its pumps has a `startLevel` and a `stopLevel`");
    assert_eq!(works.gain(), Gain::default());
}
