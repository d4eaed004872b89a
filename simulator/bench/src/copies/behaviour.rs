//! Which attributes a copy reports, and how often.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_api::v1;
use kvarter_model::Summary;
use kvarter_records::conversion::kind_from_public;

use super::values::ValueSource;

/// For kinds that state no interval at all.
pub(super) const ASSUMED_INTERVAL: Duration = Duration::from_secs(60);
/// For an attribute without an interval in a kind that states others: it is reported when it changes, which is rare.
const RARE_INTERVAL: Duration = Duration::from_hours(24);

/// Shared by the copies of like devices.
#[derive(Debug)]
pub(super) struct Behaviour {
    pub(super) kind: String,
    /// One for each attribute that is reported or can be set.
    pub(super) sources: Vec<ValueSource>,
    /// Each interval, with the indexes of the sources that are reported together.
    pub(super) reports: Vec<(Duration, Vec<usize>)>,
}

impl Behaviour {
    pub(super) fn new(kind: &v1::Kind, reported: &BTreeSet<String>) -> anyhow::Result<Self> {
        let checked = kind_from_public(kind)?;
        let intervals = intervals(kind, reported);
        let mut sources = Vec::new();
        let mut reports = BTreeMap::<Duration, Vec<usize>>::new();
        for attribute in &kind.attributes {
            match intervals.get(attribute.name.as_str()) {
                Some(interval) => reports.entry(*interval).or_default().push(sources.len()),
                None if attribute.writable => {}
                None => continue,
            }
            let is_counter =
                checked.attribute_named(&attribute.name).is_some_and(|it| it.summary() == Summary::Counter);
            sources.push(ValueSource::new(&kind.name, attribute.clone(), is_counter));
        }
        Ok(Self { kind: kind.name.clone(), sources, reports: reports.into_iter().collect() })
    }
}

/// Whether devices report the attribute. References are left out, since a copy must not refer to any twin.
pub(super) fn is_measured(attribute: &v1::Attribute) -> bool {
    !attribute.derived && !attribute.property && attribute.refers_to.is_empty() && attribute.personal_days == 0
}

pub(super) fn has_intervals(kind: &v1::Kind) -> bool {
    kind.attributes.iter().any(|attribute| is_measured(attribute) && attribute.interval_s > 0)
}

/// The interval of each `reported` attribute, by name; of all measured ones if `reported` is empty.
pub(super) fn intervals<'k>(kind: &'k v1::Kind, reported: &BTreeSet<String>) -> BTreeMap<&'k str, Duration> {
    let unstated = if has_intervals(kind) { RARE_INTERVAL } else { ASSUMED_INTERVAL };
    let interval = |seconds: u32| if seconds == 0 { unstated } else { Duration::from_secs(seconds.into()) };
    let measured = kind.attributes.iter().filter(|attribute| is_measured(attribute));
    let chosen = measured.filter(|attribute| reported.is_empty() || reported.contains(&attribute.name));
    chosen.map(|attribute| (attribute.name.as_str(), interval(attribute.interval_s))).collect()
}
