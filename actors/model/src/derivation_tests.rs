//! Checks that the table of derivations is complete, so that no new result stays good by oversight when its sensors fail.

use kvarter_control::{Class, Derivation};

use crate::fieldbus::{modbus, plant};
use crate::{Catalog, Summary, ValueType};

/// A connector derives these attributes, and no service does.
const CONNECTOR_RESULTS: [&str; 4] = [modbus::STATUS, modbus::WRITES, plant::STATUS, plant::WRITES];

/// The metrics that are not in the table, by service. The quality of their inputs is not passed on to them.
const UNLISTED: &[(&str, &str)] = &[
    // These count records, or the things that the service looks after.
    ("alarms", "active unacknowledged"),
    (
        "ideas",
        "satisfiedShare voters newIdeas supportedIdeas unansweredIdeas overdueAnswers roundsWithoutKey roundsWithoutEscrow",
    ),
    ("leaks", "hoursKnown pipes nodes gauges daysToLearn suspicions"),
    ("lighting", "lamps"),
    ("maintenance", "watchedDevices"),
    ("open_data", "dataSets freshShare staleSets"),
    ("operations", "open stage stages checkedUntil"),
    ("reports", "keptShare openReports overdueReports"),
    ("signals", "junctions"),
    // These describe what the service plans and does now, with whatever inputs it has.
    ("buildings", "heatedBuildings settlingDays"),
    ("charging", "waitingCars demand pausedWhenReleased urgentPower"),
    ("fleet", "plannedJobs waitingJobs lateJobs vehiclesOnDuty vehiclesInBarredZones planning"),
    ("public_transport", "arrivals buses heldBuses unknownTrips observedAt"),
    ("waste", "plannedBins vehiclesOnDuty vehiclesInBarredZones planning planningAhead"),
    // These are means over the past, which stay true like totals.
    ("charging", "averagePrice energyLacking"),
    ("parking_guidance", "errorIn15Minutes errorIn30Minutes errorIn60Minutes"),
];

fn is_unlisted(kind: &str, attribute: &str) -> bool {
    // `city_figures` takes its doubts from the metrics that it reads, and `completeness` itself says what is missing.
    kind == "city_figures"
        || attribute == "completeness"
        || UNLISTED.iter().any(|(service, names)| *service == kind && names.split(' ').any(|name| name == attribute))
}

#[test]
fn each_result_of_a_built_in_service_is_classified() {
    let catalog = Catalog::built_in();
    let mut forgotten = Vec::new();
    for kind in catalog.kinds() {
        for attribute in &kind.attributes {
            let is_result = match kind.class {
                Class::Device => attribute.derived && !CONNECTOR_RESULTS.contains(&attribute.name.as_str()),
                Class::Service => !attribute.writable,
                Class::Record => false,
            };
            let is_total = [Summary::Counter.name(), Summary::Balance.name()].contains(&attribute.summary.as_str());
            let is_text = matches!(attribute.value_type, ValueType::Text);
            let is_listed = Derivation::of(&kind.name, &attribute.name).is_some();
            if is_result && !(is_listed || is_total || is_text || is_unlisted(&kind.name, &attribute.name)) {
                forgotten.push(format!("{}.{}", kind.name, attribute.name));
            }
        }
    }
    assert!(forgotten.is_empty(), "add these results to the table in `control/src/derivation.rs`: {forgotten:?}");
}
