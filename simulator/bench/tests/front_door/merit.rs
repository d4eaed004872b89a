//! Both plays in the measurement of a service are identical except for the service's commands.
use std::collections::BTreeMap;

use jiff::SignedDuration;
use jiff::civil::date;
use kvarter_bench::merit::MeritError;
use kvarter_bench::merit::lighting::{LightSensor, LightingPlan};
use kvarter_simulator::Preset;

use crate::city::StubCity;

fn plan() -> LightingPlan {
    LightingPlan {
        preset: Preset::Village,
        seed: 5,
        days: vec![date(2025, 12, 21)],
        districts: 2,
        step: SignedDuration::from_hours(2),
        light_sensor: LightSensor::Photocell,
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_without_orders_saves_nothing_and_both_runs_have_the_same_readings() {
    let (city, _nodes, client) = StubCity::start(vec![], None).await;
    let mut progress = Vec::new();
    let merit = plan().run(&client, &mut |words: &str| progress.push(words.to_owned())).await.unwrap();

    assert_eq!(merit.value("2025-12-21 saved", "with"), Some(0.0));
    assert_eq!(merit.value("2025-12-21 dark streets with too little light", "with"), Some(0.0));
    assert!(merit.value("2025-12-21 energy", "without").unwrap() > 50.0, "{merit}");
    let energy_kwh = |way| merit.value("2025-12-21 energy", way).unwrap();
    assert!(energy_kwh("clock timer") > energy_kwh("timer"), "{merit}");
    assert_eq!(merit.value("2025-12-21 dark streets with too little light", "clock timer"), Some(0.0));
    assert!(merit.played.contains(": 2 of "), "{merit}");

    let state = city.state();
    let modes: Vec<&str> = state.modes.iter().map(|(_, mode)| mode.as_str()).collect();
    assert_eq!(modes, ["advise", "advise", "advise", "advise", "automatic", "automatic"]);
    assert!(state.modes[0].0.contains("-without-") && state.modes[4].0.contains("-with-"), "{:?}", state.modes);
    let trace = |turn: &str| -> BTreeMap<_, _> {
        let own = state.readings.iter().filter(|((device, _), _)| device.contains(turn));
        own.map(|((device, attribute), readings)| ((device.replace(turn, ""), *attribute), readings)).collect()
    };
    let (without, with) = (trace("-without-"), trace("-with-"));
    assert!(without.len() > 500 && without == with, "{} and {} attributes", without.len(), with.len());
}

#[tokio::test(start_paused = true)]
async fn a_day_that_is_not_over_is_refused() {
    let (_city, _nodes, client) = StubCity::start(vec![], None).await;
    let future = LightingPlan { days: vec![date(2999, 6, 21)], ..plan() };
    let refused = future.run(&client, &mut |_: &str| {}).await.unwrap_err();
    assert!(matches!(refused.downcast_ref(), Some(MeritError::DayNotOver { .. })), "{refused}");
}
