//! The table of buildings has each meter once, and a saved view gives each reader only their own rows.
use std::fmt::Write as _;

use serde_json::{Value as Json, json};

use super::{Program, run, run_as, run_failing};
use crate::test_harness::ProcessCluster;

const SHOW: &str = "compare show --use electricity --period 2025-12-01..2025-12-04 --json";

/// Imports the same use for these days of December.
async fn import_use(cluster: &ProcessCluster, meter: &str, year: u32, days: &[u32], kwh: u32) {
    let mut rows = "device,date,totalActiveEnergyImport (kWh)\n".to_owned();
    for day in days {
        writeln!(rows, "{meter},{year}-12-{day:02},{kwh}").unwrap();
    }
    cluster.command(&["import", "readings", &cluster.file("use.csv", &rows), "--per-interval"]).await;
}

/// Waits until the rows of the table have the `expected` values of `fields`, since history follows the log.
async fn wait_for_rows(cluster: &ProcessCluster, command: &str, fields: &[&str], expected: &Json) {
    let has_rows = async || {
        let table: Json = run(cluster, command).await.parse().unwrap();
        (cells(&table, fields) == *expected).then_some(())
    };
    cluster.eventually(&format!("`{command}` has {expected}"), has_rows).await;
}

fn cells(table: &Json, fields: &[&str]) -> Json {
    let of_row = |row: &Json| Json::from_iter(fields.iter().map(|field| row[*field].clone()));
    Json::from_iter(table["rows"].as_array().unwrap().iter().map(of_row))
}

/// The school's main meter also supplies its kitchen, and a gym in another district.
async fn town() -> ProcessCluster {
    let cluster = ProcessCluster::single().await;
    for registration in [
        "north/school --kind building floorArea=100",
        "south/gym --kind building floorArea=10",
        "north/main --kind electricity_meter building=school",
        "north/kitchen --kind electricity_meter building=school upstream=main",
        "south/hall --kind electricity_meter building=gym upstream=north/main",
    ] {
        run(&cluster, &format!("twin register {registration}")).await;
    }
    for (meter, before, current) in [("north/main", 60, 80), ("north/kitchen", 5, 5), ("south/hall", 10, 20)] {
        import_use(&cluster, meter, 2024, &[1, 2, 3, 4], before).await;
        import_use(&cluster, meter, 2025, &[1, 2, 3], current).await;
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn buildings_are_compared_through_late_files_a_replaced_meter_and_the_weather() {
    let cluster = town().await;
    let fields = ["device", "value", "value_before", "change_percent", "days_compared", "complete"];
    let late = json!([["south/gym", 6.0, 4.0, 100.0, 3, false], ["north/school", 1.8, 2.0, 20.0, 3, false]]);
    wait_for_rows(&cluster, SHOW, &fields, &late).await;
    let text = run(&cluster, SHOW.trim_end_matches(" --json")).await;
    let gym = text.lines().find(|line| line.starts_with("south/gym")).unwrap();
    assert_eq!(Vec::from_iter(gym.split_whitespace())[1..6], ["60*", "6.00*", "4.00", "+100.0", "%*"], "{text}");

    import_use(&cluster, "north/main", 2025, &[3, 4], 80).await;
    import_use(&cluster, "south/hall", 2025, &[3, 4], 20).await;
    run(&cluster, "twin retire south/hall").await;
    run(&cluster, "twin register south/hall --kind electricity_meter building=gym upstream=north/main").await;
    let whole = json!([["south/gym", 8.0, 4.0, 100.0, 4, true], ["north/school", 2.4, 2.0, 20.0, 4, true]]);
    wait_for_rows(&cluster, SHOW, &fields, &whole).await;

    wait_for_rows(&cluster, SHOW, &["flags"], &json!([[["no_summaries"]], [["no_summaries", "subtracted"]]])).await;
    run(&cluster, "summaries add --kind electricity_meter").await;
    let corrected = format!("{SHOW} --degree-days --district south");
    let fields = ["corrected_before", "corrected_change_percent", "flags"];
    wait_for_rows(&cluster, &corrected, &fields, &json!([[null, null, ["no_weather"]]])).await;
    run(&cluster, "twin register north/weather --kind weather").await;
    let mut weather = "device,time,temperature\n".to_owned();
    for (year, temperature) in [(2024, 7), (2025, -3)] {
        for hour in 0..4 * 24 {
            writeln!(weather, "north/weather,{year}-12-{:02} {:02}:00,{temperature}", 1 + hour / 24, hour % 24)
                .unwrap();
        }
    }
    cluster.command(&["import", "readings", &cluster.file("weather.csv", &weather)]).await;
    wait_for_rows(&cluster, &corrected, &fields, &json!([[8.0, 0.0, []]])).await;
    let with_hot_water = format!("{corrected} --hot-water 25");
    wait_for_rows(&cluster, &with_hot_water, &["corrected_before"], &json!([[7.0]])).await;

    let refusal = run_failing(&cluster, "compare show --use electricity_meter.frequency").await;
    assert!(refusal.contains("is not a counter"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_view_follows_a_rename_and_reveals_no_name() {
    let cluster = town().await;
    let save = "compare save two --use electricity --period 2025-12-01..2025-12-03 \
        --device north/school --device south/gym";
    run(&cluster, save).await;
    assert!(run_failing(&cluster, "compare save two").await.contains("--replace"));
    run(&cluster, "twin move south/gym --to south/arena --yes").await;
    let all = json!([["south/arena", 60.0, true], ["north/school", 180.0, true]]);
    wait_for_rows(&cluster, "compare show two --json", &["device", "use", "complete"], &all).await;

    let colleague =
        Program::add(&cluster, "colleague", &["reader --district north --about-people", "reader --kind saved_view"])
            .await;
    let shown = run_as(&colleague.profile, "compare show two --json", true).await;
    let table: Json = shown.lines().next().unwrap().parse().unwrap();
    assert_eq!(cells(&table, &["device", "complete", "flags"]), json!([["north/school", true, []]]));
    assert_eq!(table["has_hidden_districts"], true);
    assert_eq!(table["absent_devices"], 1);
    let listed = run_as(&colleague.profile, "compare list --json", true).await;
    assert!(listed.contains("device=dev_") && !format!("{shown}{listed}").contains("south"), "{shown}{listed}");
    run_as(&colleague.profile, "compare delete two", false).await;

    run(&cluster, "compare delete two").await;
    assert!(run_failing(&cluster, "compare show two").await.contains("there is no saved view `two`"));
    run(&cluster, save).await;
    assert!(run(&cluster, "compare list").await.contains("/saved/two"));
}
