//! Computes how often a twin is expected to report, by applying the [`SilenceRules`] of its kind.

use kvarter_model::interval::{Expectation, IntervalEvidence, IntervalSource, ObservedInterval, SilenceRules};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::twins::state::{ShardState, TwinRef, page, recent};
use crate::{AttributeNumber, Kind};

/// A twin's peers are the twins of its kind within this many pages of its own, which were registered at about the same
/// time.
const PEER_PAGES: u32 = 4;
/// A twin whose reporting interval has not been learned yet can borrow that of similar twins (its peers). It does not
/// if more than this many peers also lack an interval, since those are probably a slower model and not broken.
const STRAGGLERS_MAX: u32 = 3;
/// A twin does not borrow the reporting interval of similar twins (its peers) if more than a tenth of them have no
/// learned interval.
const PEERS_PER_STRAGGLER: u32 = 9;

impl TwinRef<'_> {
    /// How often the twin should report, or `None` if it is not expected to report regularly.
    pub(crate) fn expectation<'r>(self, kind: &Kind, rules: &'r SilenceRules) -> Option<Expectation<'r>> {
        let (number, slot) = page::place(self.number.0, recent::PER_PAGE);
        let cadence = self.state.recent.page(number).map(|page| page.cadence(slot)).unwrap_or_default();
        let is_new = !cadence.has_begun() && self.last_sign_of_life_us(kind).is_none();
        let observed = match cadence.interval_s() {
            Some(interval_s) => ObservedInterval::Seconds(interval_s),
            None if is_new || cadence.has_begun() => ObservedInterval::Pending,
            // The device last reported before the cluster began to learn reporting intervals. Treat it as a frequent
            // reporter and not as still learning, so that an existing silence alarm stays.
            None => ObservedInterval::Seconds(0),
        };
        let has_reported = |attribute: AttributeNumber| self.reported_attribute(attribute).is_some();
        let has_property = |attribute: AttributeNumber| self.in_force(attribute).is_some();
        let has_service = |service: &str| {
            self.state.of_kind_beside(service, self.name()).any(|it| self.state.service(it.name()).is_some())
        };
        let expectation = rules.expectation(&IntervalEvidence {
            set_s: self.twin.identity.expected_interval_s(),
            set_delay_s: self.twin.identity.expected_delay_s(),
            connector_delay_s: self.connector_delay_s(),
            observed,
            is_new,
            has_desired_value: self.desired().next().is_some(),
            has_source: self.binding().is_some() || self.session().is_some(),
            has_property: &has_property,
            has_reported: &has_reported,
            has_service: &has_service,
        })?;
        if expectation.source == IntervalSource::Learning
            && let Some(interval_s) = self.interval_of_peers_s(number)
        {
            return Some(expectation.among_peers(interval_s));
        }
        Some(expectation)
    }

    /// The delay that the device's connector states, in seconds, or zero if it states none.
    pub(crate) fn connector_delay_s(self) -> u32 {
        self.binding().map_or(0, |binding| binding.expected_delay_s)
    }

    /// Whether a person or the device's connector has stated that its readings arrive late.
    pub(crate) fn has_delay(self) -> bool {
        self.twin.identity.expected_delay_s().is_some() || self.connector_delay_s() > 0
    }

    /// When the shard received the latest reading that shows the device to be working, or zero if that is not known.
    pub(crate) fn last_arrival_us(self) -> i64 {
        let (number, slot) = page::place(self.number.0, recent::PER_PAGE);
        self.state.recent.page(number).map_or(0, |page| page.cadence(slot).arrived_us())
    }

    /// The longest learned interval among the twins of the same kind on nearby pages, provided that nearly all of them
    /// have one.
    fn interval_of_peers_s(self, own_page: u32) -> Option<u32> {
        let kind = Some(self.twin.identity.kind);
        let numbers = own_page.saturating_sub(PEER_PAGES)..=own_page + PEER_PAGES;
        let mut longest_s = None;
        let mut peers = 0;
        let mut stragglers = 0;
        for page in numbers.filter_map(|number| self.state.recent.page(number)) {
            for slot in (0..recent::PER_PAGE as usize).filter(|slot| page.kind(*slot) == kind) {
                let interval_s = page.cadence(slot).interval_s();
                longest_s = longest_s.max(interval_s);
                match interval_s {
                    Some(_) => peers += 1,
                    None if stragglers == STRAGGLERS_MAX => return None,
                    None => stragglers += 1,
                }
            }
        }
        longest_s.filter(|_| peers >= PEERS_PER_STRAGGLER * stragglers)
    }
}

impl ShardState {
    /// A hash that changes when the expected reporting intervals may change without any change to twins or kinds. It
    /// covers the names of the shard's services.
    pub(crate) fn expectations_hash(&self) -> u64 {
        self.services().fold(0, |hash, service| xxh3_64_with_seed(service.name.as_bytes(), hash))
    }
}
