//! The gateways of a shard's devices: which are lost, and what time it is for their devices.
//!
//! A gateway may replay what happened long ago. So its clock is the newest observation of its devices. A connector's
//! own twin keeps that clock at the present, so there the arrival of readings shows a backlog.

use std::collections::{BTreeMap, HashSet};

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::district_of_short;

use super::rules::KindRules;
use crate::StreamId;
use crate::message::Condition;
use crate::state::{ShardState, Stream, TwinRef};
use kvarter_control::TEXT_BYTES_MAX;
use kvarter_control::truncate;

pub(super) const GONE: &str = "gateway_gone";
pub(super) const SILENT: &str = "gateway_silent";

/// A gateway may take this long to connect again.
const GONE_AFTER_US: i64 = 30_000_000;

/// A device's backlog has ended after this time without a newer reading. A sender may pause for a minute to retry.
const BACKLOG_PAUSE_MAX_US: i64 = 90_000_000;

/// Leaves room for the stream's id in the source of an alarm.
const CLIENT_BYTES_MAX: usize = TEXT_BYTES_MAX - 9;

pub(super) struct Gateways<'a> {
    state: &'a ShardState,
    now: Timestamp,
    by_stream: BTreeMap<StreamId, Gateway<'a>>,
    /// Moved devices whose gateways have not followed, by district: their streams are unknown here.
    unattached: BTreeMap<String, Condition>,
}

pub(super) struct Gateway<'a> {
    stream: &'a Stream,
    /// The newest observation of its devices that report regularly.
    clock_us: Option<i64>,
    /// The shortest time after which one of its devices is silent.
    silent_after_us: Option<i64>,
    /// With the devices that have lost it.
    lost: Option<Condition>,
    is_connector: bool,
}

impl Gateway<'_> {
    /// Whether it sends readings that are all older than its stream.
    fn is_replaying(&self) -> bool {
        let is_sending = self.stream.is_open && self.stream.totals.stored > 0;
        is_sending && self.clock_us.is_some_and(|clock_us| clock_us < self.stream.issued_us)
    }

    /// Adds a device that has lost it.
    fn lose(&mut self, id: StreamId, twin: TwinRef<'_>, rules: &KindRules<'_>, since_us: i64, now: Timestamp) {
        let condition = self.lost.get_or_insert_with(|| lost(id, self.stream, since_us));
        add_member(condition, twin, rules, now.0.saturating_sub(since_us));
    }
}

impl<'a> Gateways<'a> {
    pub(super) fn new(state: &'a ShardState, now: Timestamp) -> Self {
        Self { state, now, by_stream: BTreeMap::new(), unattached: BTreeMap::new() }
    }

    /// Adds a device to its gateway. Returns whether that gateway is gone, or sends nothing.
    pub(super) fn add(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>, last_us: Option<i64>) -> bool {
        let silent_after_us = rules.silent_after_us(twin);
        let Some(id) = twin.session() else { return self.add_unattached(twin, rules) };
        if twin.has_reported_only_properties(rules.kind) {
            return false;
        }
        let now = self.now;
        let Some(gateway) = self.add_in_contact(id, silent_after_us, last_us) else { return false };
        gateway.is_connector |= is_connector(twin);
        let stream = gateway.stream;
        let since_us = if stream.is_open { stream.used_us } else { twin.connectivity().1 };
        let after_us = if stream.is_open { silent_after_us } else { Some(GONE_AFTER_US) };
        let is_lost = after_us.is_some_and(|after_us| now.0.saturating_sub(since_us) > after_us);
        if is_lost {
            gateway.lose(id, twin, rules, since_us, now);
        }
        is_lost
    }

    /// Adds a device without a stream. Returns whether it has moved, and its gateway has not followed in time.
    fn add_unattached(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>) -> bool {
        let since_us = twin.registered_us();
        let age_us = self.now.0.saturating_sub(since_us);
        if !twin.awaits_gateway() || age_us <= GONE_AFTER_US || twin.has_reported_only_properties(rules.kind) {
            return false;
        }
        let district = district_of_short(twin.name());
        let gone = || Condition { since_us, ..Condition::new(GONE, "high", district, text::GATEWAY_GONE) };
        add_member(self.unattached.entry(district.to_owned()).or_insert_with(gone), twin, rules, age_us);
        true
    }

    /// Adds devices without checking whether they have lost their gateway. `last_us` is their last sign of life.
    pub(super) fn add_in_contact(
        &mut self,
        id: StreamId,
        silent_after_us: Option<i64>,
        last_us: Option<i64>,
    ) -> Option<&mut Gateway<'a>> {
        let stream = self.state.stream(id)?;
        let gateway = self.by_stream.entry(id).or_insert(Gateway {
            stream,
            clock_us: None,
            silent_after_us: None,
            lost: None,
            is_connector: false,
        });
        if let Some(after_us) = silent_after_us {
            gateway.clock_us = gateway.clock_us.max(last_us);
            gateway.silent_after_us = Some(gateway.silent_after_us.map_or(after_us, |least| least.min(after_us)));
        }
        Some(gateway)
    }

    /// Whether [`Self::add`] may find that a device has lost this gateway.
    pub(super) fn may_be_lost(&self, id: StreamId, silent_after_us: Option<i64>) -> bool {
        let Some(stream) = self.state.stream(id) else { return false };
        !stream.is_open || silent_after_us.is_some_and(|after_us| self.now.0.saturating_sub(stream.used_us) > after_us)
    }

    /// Since when a gateway has sent nothing new, for example only what it has cached, if that is more than `after_us`
    /// ago. Call it after all devices were added.
    pub(super) fn stalled_since_us(&self, id: StreamId, after_us: i64) -> Option<i64> {
        let gateway = self.by_stream.get(&id)?;
        let since_us = gateway.clock_us?.max(gateway.stream.issued_us);
        let is_overdue = self.now.0.saturating_sub(since_us) > after_us;
        (is_overdue && gateway.stream.is_open && !gateway.is_replaying()).then_some(since_us)
    }

    /// Adds a device to the condition of its stalled gateway.
    pub(super) fn add_stalled(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>, since_us: i64) {
        if let Some(id) = twin.session()
            && let Some(gateway) = self.by_stream.get_mut(&id)
        {
            gateway.lose(id, twin, rules, since_us, self.now);
        }
    }

    pub(super) fn conditions(&self) -> impl Iterator<Item = Condition> {
        self.by_stream.values().filter_map(|gateway| gateway.lost.clone()).chain(self.unattached.values().cloned())
    }

    /// Rules and causes of the alarms that must not be cleared, since their gateways have not recovered: they are not
    /// connected, or have connected again without a new reading.
    pub(super) fn without_recovery(&self) -> HashSet<(&str, String)> {
        let mut keys = HashSet::new();
        for (id, gateway) in &self.by_stream {
            if !gateway.stream.is_open {
                keys.insert((GONE, cause(*id, gateway.stream)));
            }
            let age_us = gateway.clock_us.map_or(i64::MAX, |clock_us| self.now.0.saturating_sub(clock_us));
            if gateway.silent_after_us.is_some_and(|after_us| age_us > after_us) && !gateway.is_replaying() {
                keys.insert((SILENT, cause(*id, gateway.stream)));
            }
        }
        keys
    }

    /// The time by which a device is found silent: that of its gateway, if it has one.
    pub(super) fn clock_us(&self, gateway: Option<StreamId>) -> i64 {
        gateway.and_then(|id| self.by_stream.get(&id)?.clock_us).unwrap_or(self.now.0)
    }

    /// The time by which a silent device has recovered. A gateway's clock stops when all its devices are silent, so it
    /// counts only in a replay.
    pub(super) fn strict_clock_us(&self, twin: TwinRef<'_>) -> i64 {
        if self.of(twin).is_some_and(Gateway::is_replaying) { self.clock_us(twin.session()) } else { self.now.0 }
    }

    /// Whether a connector is still delivering ever newer readings of a device, however old these are.
    pub(super) fn is_catching_up(&self, twin: TwinRef<'_>) -> bool {
        let pause_us = self.now.0.saturating_sub(twin.last_arrival_us());
        pause_us < BACKLOG_PAUSE_MAX_US && self.of(twin).is_some_and(|gateway| gateway.is_connector)
    }

    fn of(&self, twin: TwinRef<'_>) -> Option<&Gateway<'a>> {
        self.by_stream.get(&twin.session()?)
    }
}

/// Whether it is the twin in which a connector reports its status.
pub(super) fn is_connector(twin: TwinRef<'_>) -> bool {
    twin.kind() == kinds::Connector::NAME
}

/// The condition is as severe as the rules of silence that the device meets.
fn add_member(condition: &mut Condition, twin: TwinRef<'_>, rules: &KindRules<'_>, age_us: i64) {
    condition.add_twin(twin);
    for rule in rules.expectation(twin).into_iter().flat_map(|expectation| expectation.rules_met(age_us)) {
        condition.raise_severity(&rule.severity);
    }
}

fn lost(id: StreamId, stream: &Stream, since_us: i64) -> Condition {
    let (rule, text) = if stream.is_open { (SILENT, text::GATEWAY_SILENT) } else { (GONE, text::GATEWAY_GONE) };
    Condition { since_us, ..Condition::new(rule, "high", &cause(id, stream), text) }
}

/// One client may have several gateways.
pub(super) fn cause(id: StreamId, stream: &Stream) -> String {
    format!("{} {:.8}", truncate(&stream.client, CLIENT_BYTES_MAX), id.to_string())
}
