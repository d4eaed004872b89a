//! Tests that a rename changes nothing but the name: of two equal plants, one has its devices renamed.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::test_harness::Harness;
use kvarter_control::{Decisions, Definition};

use super::Plant;

/// Begins a new name, and is followed by three digits and the first name.
const MARK: &str = "renamed";

/// Each device is renamed at this interval, so that renames fall into every phase of the plant.
const STEPS_BETWEEN_RENAMES: usize = 7;

/// The services that store a `DeviceReference`, which contains a present name.
const WITH_REFERENCES: [&str; 3] = ["district_heating", "leaks", "waste"];

pub(super) fn check<P: Plant>(service: &Definition) {
    let mut unchanged = Harness::of(service.clone());
    let mut unchanged_plant = P::build(&mut unchanged);
    let mut renamed = Harness::of(service.clone());
    let mut renamed_plant = P::build(&mut renamed);
    let mut devices = renamed.devices();
    devices.sort();
    let mut unchanged_effects = Effects::default();
    let mut renamed_effects = Effects::default();
    for step in 1..=P::STEPS_BEFORE_FAULT + P::STEPS_WITH_FAULT {
        if step % STEPS_BETWEEN_RENAMES == 0 {
            // Each round of renames reverses the order of the names.
            devices.reverse();
            for (rank, device) in devices.iter().enumerate() {
                let (district, name) = device.split_once('/').unwrap();
                let round = step / STEPS_BETWEEN_RENAMES % 3;
                renamed.rename(device, &format!("{district}/{MARK}{round}{:02}{name}", rank % 100));
            }
        }
        unchanged_effects.run(&mut unchanged_plant, &mut unchanged);
        renamed_effects.run(&mut renamed_plant, &mut renamed);
        let differences: Vec<_> =
            unchanged_effects.lines().symmetric_difference(&renamed_effects.lines()).cloned().collect();
        assert_eq!(differences, [""; 0], "step {step}");
        let stores_name = renamed.stored().iter().any(|part| String::from_utf8_lossy(part).contains(MARK));
        assert!(!stores_name || WITH_REFERENCES.contains(&service.kind), "it stores a name, not a key (step {step})");
    }
}

/// The last value of everything that a service has decided, with the first names of the devices.
#[derive(Default)]
struct Effects(BTreeMap<String, String>);

impl Effects {
    fn run(&mut self, plant: &mut impl Plant, harness: &mut Harness) {
        plant.step(harness);
        harness.run();
        harness.compute();
        let Decisions { desired, derived, records, metrics, problems, losses, .. } = &harness.decisions;
        for one in desired {
            self.note(&format!("desired {} {}", one.twin, one.attribute), &one.change);
        }
        for (twin, values) in derived {
            for (attribute, value) in values {
                self.note(&format!("derived {twin} {attribute}"), value);
            }
        }
        for record in records {
            // A name with the mark would be a second record about the same device.
            self.0.insert(format!("record {}", record.name), String::new());
        }
        for (name, value) in metrics {
            self.note(name, value);
        }
        self.note("problems", &(problems, losses));
    }

    fn note(&mut self, key: &str, value: &impl std::fmt::Debug) {
        self.0.insert(without_marks(key), without_marks(&format!("{value:?}")));
    }

    fn lines(&self) -> BTreeSet<String> {
        self.0.iter().map(|(key, value)| format!("{key}: {value}")).collect()
    }
}

fn without_marks(text: &str) -> String {
    let mut parts = text.split(MARK);
    let first = parts.next().unwrap_or_default();
    parts.fold(first.to_owned(), |text, part| text + part.get(3..).unwrap_or_default())
}
