//! Applies the [`SilenceRules`] of a kind to one twin.

use kvarter_model::interval::{Expectation, ObservedInterval, SilenceRules};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::state::{ShardState, TwinRef, page, recent};
use crate::version::INTERVALS_VERSION;
use crate::{AttributeNumber, Catalog, Kind};

impl TwinRef<'_> {
    /// How often it should report. `None`: nothing is expected regularly.
    pub(crate) fn expectation<'r>(self, kind: &Kind, rules: &'r SilenceRules) -> Option<Expectation<'r>> {
        let (number, slot) = page::place(self.number.0, recent::PER_PAGE);
        let cadence = self.state.recent.page(number).map(|page| page.cadence(slot)).unwrap_or_default();
        let is_new = !cadence.has_begun() && self.last_sign_of_life_us(kind).is_none();
        let observed = match cadence.interval_s() {
            Some(interval_s) => ObservedInterval::Seconds(interval_s),
            None if is_new || cadence.has_begun() => ObservedInterval::Pending,
            // It has not reported since the cluster began to learn, so it keeps any alarm that it has.
            None => ObservedInterval::Seconds(0),
        };
        let is_read = |service: &str, attribute: AttributeNumber| {
            (is_new || self.reported_attribute(attribute).is_some())
                && self.state.of_kind_beside(service, self.name()).any(|it| self.state.service(it.name()).is_some())
        };
        rules.expectation(self.twin.identity.expected_interval_s(), observed, is_read)
    }
}

impl ShardState {
    /// A hash of what [`TwinRef::expectation`] depends on, besides the twin and the kinds.
    pub(crate) fn expectations_hash(&self, catalog: &Catalog) -> u64 {
        let seed = u64::from(catalog.knows(INTERVALS_VERSION));
        self.services().fold(seed, |hash, service| xxh3_64_with_seed(service.name.as_bytes(), hash))
    }
}
