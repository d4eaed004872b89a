//! Tests each service against faults of each input that its kind declares.
//!
//! A service brings a small [`Plant`] that obeys it, and a rule for that plant. The rule must hold at every step: with
//! healthy sensors, and with each input missing, stale, frozen, zero and jumping. The same plants give the fixtures of
//! stored state.

mod bin_forecast;
mod buildings;
mod charging;
mod charging_budget;
mod city_figures;
mod clocks;
mod congestion;
mod district_heating;
mod fleet;
mod flood;
mod grid;
mod hot_spots;
mod ideas;
mod leaks;
mod lighting;
mod maintenance;
mod open_data;
mod operations;
mod parking_guidance;
mod public_transport;
mod renames;
mod reports;
mod sharing;
pub(crate) mod signals;
mod unusual_use;
mod vehicle;
mod waste;
mod water_supply;

use std::fmt::{Display, Write as _};
use std::path::Path;
use std::time::Duration;

use kvarter_control::kinds::{Building, Grid};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_control::{AttributeKey, Definition, Input, Kind as _};

macro_rules! safety_tests {
    ($($service:ident::$Plant:ident,)*) => {
        const TESTED: &[&str] = &[$(stringify!($service),)*];

        mod keeps_its_rule_with_each_fault_of_each_input {
            $(#[test]
            fn $service() {
                super::check_faults::<super::$service::$Plant>(&super::definition(stringify!($service)));
            })*
        }

        mod keeps_its_rule_when_the_clocks_are_corrected {
            $(#[test]
            fn $service() {
                super::clocks::check_correction::<super::$service::$Plant>(&super::definition(stringify!($service)));
            })*
        }

        mod decides_the_same_when_its_devices_are_renamed {
            $(#[test]
            fn $service() {
                super::renames::check::<super::$service::$Plant>(&super::definition(stringify!($service)));
            })*
        }

        mod opens_its_stored_state {
            $(#[test]
            fn $service() {
                super::check_fixture::<super::$service::$Plant>(&super::definition(stringify!($service)));
            })*
        }
    };
}

safety_tests! {
    bin_forecast::Bin,
    buildings::School,
    charging::Street,
    charging_budget::City,
    city_figures::City,
    fleet::Town,
    grid::District,
    hot_spots::Street,
    ideas::Staff,
    congestion::Road,
    district_heating::Network,
    flood::Catchment,
    leaks::Network,
    water_supply::Works,
    lighting::Street,
    open_data::Bins,
    operations::Catchment,
    parking_guidance::Centre,
    public_transport::Line,
    reports::Street,
    sharing::Stations,
    signals::Crossings,
    maintenance::District,
    unusual_use::School,
    waste::Town,
}

type Faults = &'static [(AttributeKey, &'static [SensorFault])];

/// Devices as they really behave, whatever their sensors report.
trait Plant {
    /// What must hold, as a sentence.
    const RULE: &'static str;
    const STEPS_BEFORE_FAULT: usize;
    const STEPS_WITH_FAULT: usize;
    /// Faults that look like valid readings, and so break the rule. The test fails if one of them does not.
    const UNDETECTABLE: Faults = &[];

    /// Registers the devices and sets their properties.
    fn build(harness: &mut Harness) -> Self;

    /// Advances the time, follows the desired values in force or else its local control, and reports every input.
    fn step(&mut self, harness: &mut Harness);

    /// For a plant that keeps times itself: the clocks are corrected.
    fn turn_back(&mut self, _by: Duration) {}

    /// Checks the rule against the true state. [`Harness::fault_age`] lets it allow time to detect a fault.
    fn check(&self, harness: &Harness) -> Result<(), String>;

    /// For a rule that also holds if the service does nothing: whether it shows a result after a run without a fault.
    fn gets_result(&mut self, _harness: &mut Harness) -> bool {
        true
    }
}

/// For [`Plant::check`].
fn require(holds: bool, violation: impl Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(violation.to_string()) }
}

fn definition(kind: &str) -> Definition {
    crate::all().into_iter().find(|definition| definition.kind == kind).expect("a service")
}

struct Run<P> {
    harness: Harness,
    plant: P,
    /// The first violation of the rule.
    outcome: Result<(), String>,
}

fn run<P: Plant>(service: &Definition, fault: Option<(&Input, SensorFault)>) -> Run<P> {
    let mut harness = Harness::of(service.clone());
    let inject = |harness: &mut Harness, is_at_start: bool| {
        if let Some((input, fault)) = fault.filter(|(_, fault)| (*fault == SensorFault::Missing) == is_at_start) {
            harness.inject(&input.kind, &input.attribute, fault);
        }
    };
    inject(&mut harness, true);
    let mut plant = P::build(&mut harness);
    let mut outcome = Ok(());
    for step in 0..P::STEPS_BEFORE_FAULT + P::STEPS_WITH_FAULT {
        if step == P::STEPS_BEFORE_FAULT {
            inject(&mut harness, false);
        }
        plant.step(&mut harness);
        harness.run();
        harness.compute();
        if fault.is_none() {
            assert_eq!(harness.problem(), "", "sound sensors release nothing (step {step})");
            assert_eq!(unexplained(&harness), [""; 0], "each device that it steers has a reason (step {step})");
        }
        outcome = outcome.and_then(|()| plant.check(&harness).map_err(|error| format!("step {step}: {error}")));
    }
    Run { harness, plant, outcome }
}

/// `grid` also limits heat pumps, but the reasons of their buildings are those of `buildings`.
fn unexplained(harness: &Harness) -> Vec<&str> {
    let of_others = if harness.definition.kind == Grid::NAME { harness.names::<Building>() } else { Vec::new() };
    harness.unexplained().into_iter().filter(|name| of_others.iter().all(|other| other != name)).collect()
}

fn check_faults<P: Plant>(service: &Definition) {
    let mut healthy = run::<P>(service, None);
    assert_eq!(healthy.outcome, Ok(()), "{}", P::RULE);
    assert!(healthy.plant.gets_result(&mut healthy.harness), "the service does nothing");
    // These work from records.
    assert!(!service.inputs.is_empty() || ["ideas", "open_data"].contains(&service.kind), "it declares no inputs");
    let mut failures = Vec::new();
    for input in service.inputs.iter().filter(|input| !input.setting) {
        for fault in Harness::faults_of(input).iter().copied() {
            let failure = check_fault::<P>(service, input, fault).err();
            failures.extend(failure.map(|error| format!("{}.{} {fault:?}: {error}", input.kind, input.attribute)));
        }
    }
    assert!(failures.is_empty(), "{}\n{failures:#?}", P::RULE);
}

fn check_fault<P: Plant>(service: &Definition, input: &Input, fault: SensorFault) -> Result<(), String> {
    let Run { harness, outcome, .. } = run::<P>(service, Some((input, fault)));
    let is_this = |key: &AttributeKey| key.kind == input.kind && key.name == input.attribute;
    if P::UNDETECTABLE.iter().any(|(key, known)| is_this(key) && known.contains(&fault)) {
        return if outcome.is_err() { Ok(()) } else { Err("the rule holds, so take it off `UNDETECTABLE`".into()) };
    }
    outcome?;
    let is_absent = fault == SensorFault::Missing || (fault == SensorFault::Stale && input.age_max_s > 0);
    if !is_absent {
        return Ok(());
    }
    let twin = harness.faulty_twin().ok_or("the plant does not report this input")?;
    let text = harness.fallback();
    let is_named = text.contains(twin) && text.contains(&input.attribute);
    let is_essential = input.required && input.alternative.is_empty();
    let must_be_named = is_essential || fault == SensorFault::Stale;
    require(is_named || !must_be_named, format_args!("`fallback` does not name it: {text:?}"))
}

/// The stored state and items must decode without losing a field, and the service must go on from them.
fn check_fixture<P: Plant>(service: &Definition) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("fixtures/{}.hex", service.kind));
    let Ok(text) = std::fs::read_to_string(&file) else {
        let mut text = String::new();
        for part in run::<P>(service, None).harness.stored() {
            part.iter().for_each(|byte| write!(text, "{byte:02x}").unwrap());
            text.push_str(".\n");
        }
        std::fs::write(&file, text).unwrap();
        panic!("{} was missing and is written now", file.display());
    };
    let decode = |line: &str| {
        let pairs = line.as_bytes().as_chunks::<2>().0.iter();
        pairs.map(|pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap()).collect()
    };
    let stored: Vec<Vec<u8>> = text.lines().map(decode).collect();
    let mut harness = run::<P>(service, None).harness;
    harness.restore(&stored);
    for (index, (old, new)) in stored.iter().zip(harness.stored()).enumerate() {
        // A new field may add bytes at the end.
        assert!(new.starts_with(old), "line {} of {} has changed", index + 1, file.display());
    }
    harness.run_after(service.period);
    assert_eq!(harness.decisions.losses, [""; 0]);
}

#[test]
fn each_service_has_a_safety_rule() {
    let untested: Vec<_> = crate::all().iter().map(|service| service.kind).filter(|it| !TESTED.contains(it)).collect();
    assert_eq!(untested, [""; 0]);
}

#[test]
fn a_service_without_a_required_setting_leaves_the_devices_that_depend_on_it_alone_and_names_it() {
    fn check<P: Plant>(kind: &str) {
        let service = definition(kind);
        for input in service.inputs.iter().filter(|input| input.setting) {
            let Run { harness, .. } = run::<P>(&service, Some((input, SensorFault::Missing)));
            let twins = harness.context().twins;
            let dependents = input.dependents(twins, &service.inputs, harness.now);
            let lack = format!("the setting `{}` is missing", input.attribute);
            assert_eq!(harness.problem().contains(&lack), !dependents.is_empty(), "{}", harness.problem());
            assert!(dependents.iter().all(|id| twins.steered_attributes(*id).is_empty()), "{lack}");
        }
    }
    check::<charging::Street>("charging");
    check::<district_heating::Network>("district_heating");
    check::<flood::Catchment>("flood");
    check::<water_supply::Works>("water_supply");
}
