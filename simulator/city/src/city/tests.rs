//! Commands and scenarios affect what devices report.
use std::collections::{BTreeMap, BTreeSet};

use super::preset::Preset;
use super::*;
use crate::order::Argument;
use crate::order::tests::order;
use crate::signal::Shape;

fn start() -> Timestamp {
    "2025-07-03T00:00:00Z".parse().unwrap()
}

fn after(minutes: i64) -> Timestamp {
    start() + SignedDuration::from_mins(minutes)
}

fn village(scenario: Option<&Scenario>) -> SimulatedCity {
    let plan = Plan::new("village", 7, Preset::Village.centre(), Preset::Village.counts());
    SimulatedCity::new(plan, start(), &Signal::ALL, FaultProfile::default(), scenario)
}

/// The readings of all reports that are due before `end`.
fn reports(city: &mut SimulatedCity, end: Timestamp) -> Vec<TimedReading> {
    let mut readings = Vec::new();
    while city.next_due().is_some_and(|due| due < end) {
        city.report_next(&mut readings);
    }
    readings
}

/// The value of device 0 of the signal's kind at a moment.
fn shown(city: &mut SimulatedCity, signal: Signal, at: Timestamp) -> Value {
    let device = city.plan.device(signal.kind(), 0);
    city.inspect(device, at, |site| site.value(signal)).unwrap()
}

fn number(city: &mut SimulatedCity, signal: Signal, at: Timestamp) -> f64 {
    shown(city, signal, at).number().unwrap()
}

fn execute(city: &mut SimulatedCity, kind: SimulatedKind, action: &str, arguments: &[(&str, Argument)], at: Timestamp) {
    let mut readings = Vec::new();
    let device = city.plan.device(kind, 0);
    assert_eq!(city.execute(device, &order(action, arguments), at, &mut readings), Ok(Obedience::Prompt));
    assert!(!readings.is_empty() && readings.iter().all(|reading| reading.device == device));
}

#[test]
fn a_dimmed_lamp_draws_less_and_its_energy_rises_slower() {
    let mut city = village(None);
    let energy =
        |city: &mut SimulatedCity, minutes| number(city, Signal::LuminaireLifetimePowerConsumption, after(minutes));
    let before = energy(&mut city, 60);
    let full = energy(&mut city, 120) - before;
    execute(&mut city, SimulatedKind::Luminaire, "set_level", &[("level", Argument::Number(50.0))], after(60));
    let dimmed = energy(&mut city, 120) - before;
    // Two watts are consumed at any level.
    let rating = number(&mut city, Signal::LuminairePowerRating, after(61));
    let half = 2.0 + (rating - 2.0) / 2.0;
    assert!((dimmed / full - half / rating).abs() < 0.3, "{dimmed} kWh against {full}");
    assert!((number(&mut city, Signal::LuminaireActivePower, after(61)) - half).abs() < 1e-9);
}

#[test]
fn an_open_feeder_darkens_its_lamps_and_lightens_its_cabinet() {
    let mut city = village(None);
    let before = number(&mut city, Signal::CabinetTotalActivePower, after(10));
    let open = [("feeder", Argument::Number(1.0)), ("closed", Argument::Boolean(false))];
    execute(&mut city, SimulatedKind::Cabinet, "switch_feeder", &open, after(10));
    assert!(number(&mut city, Signal::LuminaireActivePower, after(11)).abs() < 1e-9);
    let open_share = number(&mut city, Signal::CabinetTotalActivePower, after(11)) / before;
    assert!((open_share - 0.75).abs() < 0.03, "{open_share}");
}

#[test]
fn a_battery_empties_at_the_ordered_power_and_stops_at_the_end() {
    let mut city = village(None);
    let capacity = number(&mut city, Signal::BatteryCapacity, after(1));
    execute(&mut city, SimulatedKind::Battery, "set_power", &[("power", Argument::Number(capacity / 4.0))], after(0));
    assert!((number(&mut city, Signal::BatteryStateOfCharge, after(60)) - 25.0).abs() < 0.1);
    assert!((number(&mut city, Signal::BatteryActivePower, after(60)) - capacity / 4.0).abs() < 1e-9);
    assert!(number(&mut city, Signal::BatteryActivePower, after(180)).abs() < 1e-9, "it is empty");
}

#[test]
fn a_chargers_load_follows_its_limit() {
    let mut city = village(None);
    let charging = (0..40_000)
        .find(|minute| number(&mut city, Signal::EvChargerPowerActiveImport, after(*minute)) > 3_000.0)
        .unwrap();
    let limit = [("limit", Argument::Number(1_500.0))];
    execute(&mut city, SimulatedKind::EvCharger, "set_charging_limit", &limit, after(charging));
    assert!((number(&mut city, Signal::EvChargerPowerActiveImport, after(charging)) - 1_500.0).abs() < 1e-9);
    let register = number(&mut city, Signal::EvChargerEnergyActiveImportRegister, after(charging));
    let later = number(&mut city, Signal::EvChargerEnergyActiveImportRegister, after(charging + 2));
    assert!((later - register - 0.05).abs() < 0.02, "{register} {later}");
}

#[test]
fn a_building_follows_its_set_point_slowly() {
    let mut city = village(None);
    execute(&mut city, SimulatedKind::Building, "set_temperature", &[("setpoint", Argument::Number(26.0))], after(0));
    let [soon, late] = [10, 24 * 60].map(|minutes| number(&mut city, Signal::BuildingTemperature, after(minutes)));
    assert!(soon < 22.5 && late > 25.0, "{soon} {late}");
}

#[test]
fn a_closed_valve_a_curtailed_plant_and_an_open_meter_stand_still() {
    let mut city = village(None);
    execute(&mut city, SimulatedKind::WaterMeter, "set_valve", &[("open", Argument::Boolean(false))], after(0));
    execute(&mut city, SimulatedKind::Solar, "set_power_limit", &[("limit", Argument::Number(0.0))], after(0));
    let open = [("closed", Argument::Boolean(false))];
    execute(&mut city, SimulatedKind::ElectricityMeter, "set_disconnector", &open, after(0));
    for register in [
        Signal::WaterMeterWaterConsumption,
        Signal::SolarEnergyGenerated,
        Signal::ElectricityMeterTotalActiveEnergyImport,
    ] {
        let [before, later] = [1, 900].map(|minutes| number(&mut city, register, after(minutes)));
        assert!((later - before).abs() < 1e-9 && before > 0.0, "{register:?}: {before} {later}");
    }
}

#[test]
fn a_garage_that_lets_no_car_in_empties() {
    let mut city = village(None);
    let noon = 11 * 60;
    execute(
        &mut city,
        SimulatedKind::Garage,
        "set_sign",
        &[("status", Argument::Text("closed".to_owned()))],
        after(noon),
    );
    let [soon, late] =
        [noon + 1, noon + 240].map(|minutes| number(&mut city, Signal::GarageOccupiedSpotNumber, after(minutes)));
    assert!(late < 0.2 * soon, "{soon} {late}");
    assert_eq!(shown(&mut city, Signal::GarageStatus, after(noon + 1)), Signal::GarageStatus.choice("closed").unwrap());
}

#[test]
fn a_signal_shows_the_desired_phase_until_it_is_released() {
    let mut city = village(None);
    let signal = city.plan.device(SimulatedKind::TrafficSignal, 0);
    let instruction = crate::order::set_desired(Signal::TrafficSignalCyclePhase, &Argument::Number(2.0)).unwrap();
    let shown = |city: &mut SimulatedCity, minutes| {
        city.drive(after(minutes));
        (number(city, Signal::TrafficSignalCyclePhase, after(minutes)), city.traffic.plan(0))
    };
    assert_eq!(shown(&mut city, 60).1, 1);
    city.obey(signal, instruction, after(60), &mut Vec::new());
    assert_eq!((shown(&mut city, 61), shown(&mut city, 62)), ((2.0, 0), (2.0, 0)));
    city.release(signal, Signal::TrafficSignalCyclePhase, after(62));
    // Not at the same moment of every cycle.
    let phases: BTreeSet<_> = (0..20)
        .map(|turn| {
            city.drive(after(63) + SignedDuration::from_secs(7 * turn));
            city.traffic.phase(0)
        })
        .collect();
    assert!(phases.len() > 2 && city.traffic.plan(0) == 1, "its own plan changes phases: {phases:?}");
}

#[test]
fn a_signal_reports_its_cars_last_and_for_the_same_lanes() {
    let signals: Vec<Signal> =
        Signal::ALL.into_iter().filter(|signal| signal.kind() == SimulatedKind::TrafficSignal).collect();
    let plan = Plan::new("village", 7, Preset::Village.centre(), Preset::Village.counts());
    let mut city = SimulatedCity::new(plan, after(6 * 60), &signals, FaultProfile::default(), None);
    let readings = reports(&mut city, after(6 * 60 + 10));
    let length = |reading: &TimedReading| {
        let Value::Text(text) = &reading.value else { panic!("{reading:?}") };
        serde_json::from_str::<Vec<serde_json::Value>>(text).unwrap().len()
    };
    let seen = readings.iter().enumerate().filter(|(_, one)| one.signal == Signal::TrafficSignalLaneArrivals);
    for (place, arrivals) in seen.clone() {
        let counts = &readings[place - 1];
        assert_eq!((counts.signal, counts.observed), (Signal::TrafficSignalLaneCounts, arrivals.observed));
        assert_eq!(length(counts), length(arrivals));
    }
    assert_eq!(seen.count(), 4 * 300, "every two seconds");
    let phases = readings.iter().filter(|one| one.signal == Signal::TrafficSignalPhaseLanes);
    assert!((4 * 2..4 * 60).contains(&phases.count()), "now and then");
}

#[test]
fn bins_with_a_lower_threshold_are_emptied_sooner() {
    let mut city = village(None);
    // The mean over ten bins of their fullest hour in two weeks. The fastest bins are emptied every day anyway.
    let fullest = |city: &mut SimulatedCity| {
        city.registers.extend(after(14 * 24 * 60), &city.course);
        let of_bin = |bin| {
            let device = city.plan.device(SimulatedKind::WasteContainer, bin);
            let hours = (0..14 * 24).filter_map(|hour| {
                let sky = city.sky(after(hour * 60));
                Site::new(city, device, after(hour * 60), &sky).value(Signal::WasteContainerFillingLevel)?.number()
            });
            hours.fold(0.0, f64::max)
        };
        (0..10).map(of_bin).sum::<f64>() / 10.0
    };
    let before = fullest(&mut city);
    let instruction =
        crate::order::set_desired(Signal::WasteContainerBinFullnessThreshold, &Argument::Number(30.0)).unwrap();
    for bin in 0..10 {
        let device = city.plan.device(SimulatedKind::WasteContainer, bin);
        assert_eq!(city.obey(device, instruction.clone(), after(0), &mut Vec::new()), Obedience::Prompt);
    }
    let with_threshold = fullest(&mut city);
    assert!(with_threshold < 0.9 * before, "{with_threshold} {before}");
}

#[test]
fn the_shipped_scenarios_are_valid_and_change_the_city() {
    let dir = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios");
    let mut names = Vec::new();
    let trace = |scenario: Option<&Scenario>| {
        let plan = Plan::new("village", 7, Preset::Village.centre(), Preset::Village.counts().scaled(100));
        let mut city = SimulatedCity::new(plan, start(), &Signal::ALL, FaultProfile::default(), scenario);
        reports(&mut city, after(23 * 60))
    };
    let baseline = trace(None);
    for entry in std::fs::read_dir(dir).unwrap() {
        let scenario = Scenario::load(&entry.unwrap().path()).unwrap();
        assert_ne!(baseline, trace(Some(&scenario)), "{}", scenario.name);
        names.push(scenario.name);
    }
    assert_eq!(names.len(), 6);
}

fn scenario(text: &str) -> Result<Scenario, crate::city::scenario::ScenarioError> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("scenario.toml");
    std::fs::write(&file, text).unwrap();
    Scenario::load(&file)
}

const HEAD: &str = "name = \"x\"\ndescription = \"y\"\n[[change]]\nat = \"02:00\"\nfor = \"30m\"\n";

#[test]
fn a_cloudburst_lifts_the_water_and_it_falls_again() {
    let cloudburst = scenario(&format!("{HEAD}rain_mm_h = 60.0\n")).unwrap();
    let mut city = village(Some(&cloudburst));
    // 02:00 in Danish summer time is midnight UTC.
    let [before, peak, later] =
        [0, 35, 700].map(|minutes| number(&mut city, Signal::FloodLevelCurrentLevel, after(minutes)));
    assert!(peak > before + 0.4 && later < before + 0.2, "{before} {peak} {later}");
}

#[test]
fn a_pump_lowers_the_water_at_its_station_and_it_comes_back() {
    let cloudburst = scenario(&format!("{HEAD}rain_mm_h = 60.0\n")).unwrap();
    let (mut alone, mut pumped) = (village(Some(&cloudburst)), village(Some(&cloudburst)));
    let full = [("speed", Argument::Number(100.0))];
    execute(&mut pumped, SimulatedKind::Pump, "set_speed", &full, after(10));
    let mut lower = |minutes| {
        let [alone, pumped] =
            [&mut alone, &mut pumped].map(|city| number(city, Signal::FloodLevelCurrentLevel, after(minutes)));
        alone - pumped
    };
    let [before, soon, peak] = [10, 12, 60].map(&mut lower);
    assert!(before.abs() < 0.05 && soon < 0.1 && peak > 0.25, "{before} {soon} {peak}");
    assert!(number(&mut pumped, Signal::PumpFlow, after(60)) >= 200.0);
    assert!(number(&mut pumped, Signal::PumpActivePower, after(60)) > 1.0);
    execute(&mut pumped, SimulatedKind::Pump, "set_speed", &[("speed", Argument::Number(0.0))], after(60));
    let levels = [60, 600].map(|minutes| {
        number(&mut alone, Signal::FloodLevelCurrentLevel, after(minutes))
            - number(&mut pumped, Signal::FloodLevelCurrentLevel, after(minutes))
    });
    assert!(levels[0] > 0.25 && levels[1].abs() < 0.05, "{levels:?}");
    assert!(number(&mut pumped, Signal::PumpFlow, after(61)).abs() < 1e-9);
}

#[test]
fn a_pump_that_has_nothing_left_runs_dry() {
    let mut city = village(None);
    execute(&mut city, SimulatedKind::Pump, "set_speed", &[("speed", Argument::Number(100.0))], after(0));
    let dry = Signal::PumpStatus.choice("runningDry");
    let times: Vec<i64> = (0..96).map(|quarter| quarter * 15).collect();
    let is_dry = times.iter().filter(|minutes| Some(shown(&mut city, Signal::PumpStatus, after(**minutes))) == dry);
    assert!(is_dry.count() > 10, "0.6 m are more than what stands there without rain");
    assert_eq!(Some(shown(&mut city, Signal::PumpStatus, after(0))), Signal::PumpStatus.choice("ok"));
}

/// Reports by people in the days from `start` on, after `act`: the number of each service, by its text.
fn reported(days: i64, act: impl FnOnce(&mut SimulatedCity)) -> BTreeMap<String, usize> {
    let signals =
        [Signal::CitizenReportsServiceCode, Signal::CitizenReportsLocation, Signal::CitizenReportsServiceRequestId];
    let plan = Plan::new("odense", 7, Preset::Odense.centre(), Preset::Odense.counts());
    let mut city = SimulatedCity::new(plan, start(), &signals, FaultProfile::default(), None);
    act(&mut city);
    let readings = reports(&mut city, after(days * 24 * 60));
    let Shape::Enum(services) = Signal::CitizenReportsServiceCode.shape() else { unreachable!("it is an enumeration") };
    let mut counts = BTreeMap::new();
    for reading in readings.iter().filter(|reading| reading.signal == Signal::CitizenReportsServiceCode) {
        let Value::Choice(service) = reading.value else { unreachable!("{reading:?}") };
        *counts.entry(services[usize::from(service)].to_owned()).or_insert(0) += 1;
    }
    assert_eq!(readings.len(), 3 * counts.values().sum::<usize>(), "each report has its place and number");
    counts
}

#[test]
fn citizen_reports_follow_the_seed_and_rise_with_the_number_of_dark_lamps() {
    let baseline = reported(2, |_| {});
    assert_eq!(baseline, reported(2, |_| {}), "the same seed is the same reports");
    let all: usize = baseline.values().sum();
    assert!((6..120).contains(&all), "{baseline:?}");
    let count = |counts: &BTreeMap<String, usize>, service: &str| counts.get(service).copied().unwrap_or(0);
    let off = |city: &mut SimulatedCity| {
        let level = order("set_level", &[("level", Argument::Number(0.0))]);
        for lamp in 0..2_000 {
            let device = city.plan.device(SimulatedKind::Luminaire, lamp);
            city.execute(device, &level, after(0), &mut Vec::new()).unwrap();
        }
    };
    let dark = reported(2, off);
    assert!(count(&dark, "streetLight") > count(&baseline, "streetLight") + 10, "{baseline:?} {dark:?}");
    assert_eq!(count(&dark, "pothole"), count(&baseline, "pothole"));
}

#[test]
fn a_blackout_silences_the_wired_devices_and_all_come_back_at_once() {
    let text = format!("{HEAD}power = false\n[change.dials]\nreconnect_spread_s = 10.0\n");
    let mut city = village(Some(&scenario(&text).unwrap()));
    let readings = reports(&mut city, after(30));
    assert!(!readings.is_empty() && readings.iter().all(|reading| is_on_radio(reading.signal.kind())));
    let readings = reports(&mut city, after(30) + SignedDuration::from_secs(10));
    let back: BTreeSet<_> = readings.iter().map(|reading| reading.device).collect();
    assert!(back.len() as f64 > 0.7 * f64::from(city.plan.device_count()), "{}", back.len());
}

#[test]
fn a_scenario_with_a_mistake_is_refused_with_its_name() {
    let refusal = |text: &str| {
        let error = anyhow::Error::from(scenario(&format!("{HEAD}{text}")).unwrap_err());
        format!("{error:#}")
    };
    assert!(refusal("rian_mm_h = 3.0").contains("rian_mm_h"), "{}", refusal("rian_mm_h = 3.0"));
    assert!(refusal("[change.dials]\nlos = 1.0").contains("los"));
    assert!(refusal("[change.dials]\nloss = -0.1").contains("`loss` must be a number"));
    assert!(refusal("part = [0.5, 0.2]").contains("change 1: part [0.5, 0.2]"));
    assert!(refusal("ramp = \"20m\"").contains("ramps"));
}
