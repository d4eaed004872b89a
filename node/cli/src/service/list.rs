//! `kvarter service list` for people: a line for each service, over all districts.

use kvarter_api::v1::{Twin, Value};
use kvarter_api::{headline, headline_text};
use kvarter_edge::record::word;
use kvarter_records::catalog::Kinds;

use super::instance::{FALLBACK, Instance, LEARNING, PROBLEM, REFUSED, modes, service_name, share};
use crate::table::Table;

/// From the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
enum Health {
    Stopped,
    Problem,
    Fallback,
    Learning,
    Ok,
}

impl Health {
    fn of(instance: Instance<'_>) -> Self {
        let reports = |attribute| instance.text(attribute).is_some();
        if instance.has_stopped() {
            Self::Stopped
        } else if reports(PROBLEM) || reports(REFUSED) {
            Self::Problem
        } else if reports(FALLBACK) {
            Self::Fallback
        } else if reports(LEARNING) {
            Self::Learning
        } else {
            Self::Ok
        }
    }
}

/// `services` are ordered by kind. `by_district`: a line for each of them instead.
pub(super) fn text(services: &[Twin], kinds: &Kinds, by_district: bool) -> String {
    if services.is_empty() {
        return "no service runs yet: `kvarter service check` says which devices each one needs".to_owned();
    }
    let instances: Vec<Instance<'_>> = services.iter().map(Instance).collect();
    let mut table = Table::new(&["SERVICE", "MODE", "HEALTH", "RESULT"]);
    for group in instances.chunk_by(|one, other| !by_district && one.kind() == other.kind()) {
        let name = if by_district { group[0].name() } else { service_name(group[0].kind()) };
        table.row([&name, &modes(group), &health(group), &result(group, kinds)]);
    }
    if instances.iter().all(|instance| Health::of(*instance) == Health::Ok) {
        return table.to_string();
    }
    format!("{table}\n`kvarter service check SERVICE` explains its health.")
}

fn health(group: &[Instance<'_>]) -> String {
    let all: Vec<Health> = group.iter().copied().map(Health::of).collect();
    let worst = all.iter().copied().min().unwrap_or(Health::Ok);
    share(&word(&worst), all.iter().filter(|health| **health == worst).count(), all.len())
}

fn result(group: &[Instance<'_>], kinds: &Kinds) -> String {
    let Some(kind) = kinds.named(group[0].kind()) else { return String::new() };
    let Some(metric) = headline(kind) else { return String::new() };
    let values = group.iter().filter_map(|instance| instance.0.value(&metric.name).and_then(Value::number));
    match values.reduce(|sum, value| sum + value) {
        Some(sum) => headline_text(kind, sum),
        None => "nothing yet".to_owned(),
    }
}
