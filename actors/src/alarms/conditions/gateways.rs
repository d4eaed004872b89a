//! Tracks the gateways of a shard's devices: which gateways are lost, and against which time the silence of their
//! devices is measured.
//!
//! A gateway may replay what happened long ago, so its clock is taken to be the newest observation of its devices. That
//! does not work for Kvarter's own gateways, the connectors, because each also reports its own status with the present
//! time. A connector therefore counts as catching up on a device for as long as newer readings of that device keep
//! arriving.
//!
//! A connector that is connected is never found lost here, since it may be busy in other shards. Its devices are found
//! silent one by one, and [`super::sources`] lets the alarm service put them together.

use std::collections::{BTreeMap, HashSet};

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::district_of_short;

use super::Scan;
use super::moves::Memberships;
use super::rules::KindRules;
use super::silence;
use super::sources::{StreamContact, of_connector};
use crate::message::Condition;
use crate::twins::state::{ShardState, Stream, TwinRef};
use crate::{Catalog, DeviceNumber, StreamId};
use kvarter_control::TEXT_BYTES_MAX;
use kvarter_control::truncate;

pub(super) const GONE: &str = "gateway_gone";
pub(super) const SILENT: &str = "gateway_silent";

/// A disconnected gateway counts as gone after this time, which gives it the chance to reconnect.
const GONE_AFTER_US: i64 = 30_000_000;

/// A connector no longer counts as working off a device's backlog after this long without a newer reading. The time
/// allows for a sender that pauses for a minute before it retries.
const BACKLOG_PAUSE_MAX_US: i64 = 90_000_000;

/// Maximum length of the name in the text that identifies a gateway in an alarm. The other nine bytes hold a
/// space and the first digits of the stream's id.
const NAME_BYTES_MAX: usize = TEXT_BYTES_MAX - 9;

pub(super) struct Gateways<'a> {
    state: &'a ShardState,
    now: Timestamp,
    by_stream: BTreeMap<StreamId, Gateway<'a>>,
    heard: BTreeMap<StreamId, StreamContact>,
    /// The alarm conditions for devices that were moved to a new name, and that no gateway has connected under that
    /// name yet, by rule and cause. This shard does not know which gateways they had, so the cause is their district
    /// unless an active alarm names the gateway.
    unattached: BTreeMap<(&'static str, String), Condition>,
}

pub(super) struct Gateway<'a> {
    stream: &'a Stream,
    /// The gateway's clock: the latest observation time among those of its devices that report regularly.
    clock_us: Option<i64>,
    /// The shortest silence timeout among the gateway's devices.
    silent_after_us: Option<i64>,
    /// The alarm condition if the gateway is lost (disconnected or silent). It lists the affected devices.
    lost: Option<Condition>,
    is_connector: bool,
}

impl Gateway<'_> {
    /// Whether the gateway is replaying a recording: all the readings that it sends are older than its stream.
    fn is_replaying(&self) -> bool {
        let is_sending = self.stream.is_open && self.stream.totals.stored > 0 && !self.stream.is_connector;
        is_sending && self.clock_us.is_some_and(|clock_us| clock_us < self.stream.issued_us)
    }

    /// Adds a device to those that the alarm condition of this lost gateway covers.
    fn lose(&mut self, id: StreamId, twin: TwinRef<'_>, rules: &KindRules<'_>, since_us: i64, now: Timestamp) {
        let condition = self.lost.get_or_insert_with(|| lost(id, self.stream, since_us));
        add_member(condition, twin, rules, now.0.saturating_sub(since_us));
    }
}

impl<'a> Gateways<'a> {
    pub(super) fn new(state: &'a ShardState, now: Timestamp) -> Self {
        Self { state, now, by_stream: BTreeMap::new(), heard: BTreeMap::new(), unattached: BTreeMap::new() }
    }

    /// Records that a device belongs to its gateway. Returns whether that gateway is lost: disconnected or silent for
    /// too long.
    pub(super) fn add(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>, last_us: Option<i64>) -> bool {
        let silent_after_us = rules.silent_after_us(twin);
        let Some(id) = twin.session() else { return false };
        if twin.has_reported_only_properties(rules.kind) {
            return false;
        }
        if !is_connector(twin) {
            self.hear(id, StreamContact { devices: silent_after_us.is_some().into(), last_us });
        }
        let now = self.now;
        let Some(gateway) = self.add_in_contact(id, silent_after_us, last_us) else { return false };
        gateway.is_connector |= is_connector(twin);
        let stream = gateway.stream;
        if stream.is_open && stream.is_connector {
            return false;
        }
        let since_us = if stream.is_open { stream.used_us } else { twin.connectivity().1 };
        let is_lost = if stream.is_open {
            silent_after_us.is_some_and(|after_us| rules.is_overdue(twin, since_us, after_us, now.0))
        } else {
            now.0.saturating_sub(since_us) > GONE_AFTER_US && !rules.may_be_away(twin, since_us, now.0)
        };
        if is_lost {
            gateway.lose(id, twin, rules, since_us, now);
        }
        is_lost
    }

    /// Handles a moved device that no gateway has attached yet. Returns whether its gateway counts as lost: the device
    /// belongs to the alarm of a gateway that was lost before the move, or its gateway has not followed it in time.
    pub(super) fn add_unattached(
        &mut self,
        twin: TwinRef<'_>,
        rules: &KindRules<'_>,
        memberships: &Memberships<'_>,
    ) -> bool {
        if twin.has_reported_only_properties(rules.kind) {
            return false;
        }
        let arrived_us = twin.registered_us();
        let last_us = silence::since_us(twin, rules.kind);
        // A device that was already silent is covered by its own alarm.
        let was_silent =
            rules.silent_after_us(twin).is_some_and(|after_us| arrived_us.saturating_sub(last_us) > after_us);
        let joined = [GONE, SILENT].into_iter().find_map(|rule| Some((rule, memberships.cause(rule, twin.name())?)));
        let (rule, cause) = match joined {
            Some(alarm) => alarm,
            None if was_silent || self.now.0.saturating_sub(arrived_us) <= GONE_AFTER_US => return false,
            None if rules.may_be_away(twin, arrived_us, self.now.0) => return false,
            None => (GONE, district_of_short(twin.name())),
        };
        let condition =
            self.unattached.entry((rule, cause.to_owned())).or_insert_with(|| of_rule(rule, cause, arrived_us));
        add_member(condition, twin, rules, self.now.0.saturating_sub(last_us));
        true
    }

    /// Records devices of the gateway `id` without checking whether the gateway is lost. `last_us` is their latest sign
    /// of life, which advances the gateway's clock.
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
            is_connector: stream.is_connector,
        });
        if let Some(after_us) = silent_after_us {
            gateway.clock_us = gateway.clock_us.max(last_us);
            gateway.silent_after_us = Some(gateway.silent_after_us.map_or(after_us, |least| least.min(after_us)));
        }
        Some(gateway)
    }

    /// Adds devices to those that report through the gateway `id`.
    pub(super) fn hear(&mut self, id: StreamId, more: StreamContact) {
        let heard = self.heard.entry(id).or_default();
        heard.devices += more.devices;
        heard.last_us = heard.last_us.max(more.last_us);
    }

    /// What was heard through each gateway that does not replay a recording.
    pub(super) fn heard(&self) -> impl Iterator<Item = (StreamId, StreamContact)> {
        let heard = self.heard.iter().map(|(id, heard)| (*id, *heard));
        heard.filter(|(id, _)| !self.by_stream.get(id).is_some_and(Gateway::is_replaying))
    }

    /// A quick test of whether the gateway `id` might be lost: its stream is closed, or has been unused for longer than
    /// `silent_after_us`.
    pub(super) fn may_be_lost(&self, id: StreamId, silent_after_us: Option<i64>) -> bool {
        let Some(stream) = self.state.stream(id) else { return false };
        let is_idle = silent_after_us.is_some_and(|after_us| self.now.0.saturating_sub(stream.used_us) > after_us);
        !stream.is_open || (is_idle && !stream.is_connector)
    }

    /// The time since which a connected gateway has sent nothing new, for example only cached values, if that is more
    /// than `after_us` ago. Call this after all devices have been added.
    pub(super) fn stalled_since_us(&self, id: StreamId, after_us: i64) -> Option<i64> {
        let gateway = self.by_stream.get(&id).filter(|gateway| !gateway.stream.is_connector)?;
        let since_us = gateway.clock_us?.max(gateway.stream.issued_us);
        let is_overdue = self.now.0.saturating_sub(since_us) > after_us;
        (is_overdue && gateway.stream.is_open && !gateway.is_replaying()).then_some(since_us)
    }

    /// Adds a device to the alarm condition of its gateway, which is connected but sends no new readings.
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

    /// Returns the gateway alarms that must not be cleared yet, as pairs of rule name and gateway. Such a gateway is
    /// still disconnected, or has reconnected without sending a new reading.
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

    /// Returns the time that counts as now when a device's silence is measured: the time of the newest reading from
    /// `gateway`. For a connector, or if there is no such reading, it is the shard's time.
    pub(super) fn clock_us(&self, gateway: Option<StreamId>) -> i64 {
        let gateway = gateway.and_then(|id| self.by_stream.get(&id)).filter(|gateway| !gateway.stream.is_connector);
        gateway.and_then(|gateway| gateway.clock_us).unwrap_or(self.now.0)
    }

    /// The current time to use when checking whether a silent device has recovered. This is the shard's time, because a
    /// gateway's clock (the time of its newest reading) stops when all its devices are silent. Only a gateway that
    /// replays a recording uses its own clock.
    pub(super) fn strict_clock_us(&self, twin: TwinRef<'_>) -> i64 {
        if self.of(twin).is_some_and(Gateway::is_replaying) { self.clock_us(twin.session()) } else { self.now.0 }
    }

    /// Whether a connector is still working off a backlog: it keeps delivering newer readings of the device, however
    /// old they are.
    pub(super) fn is_catching_up(&self, twin: TwinRef<'_>) -> bool {
        let pause_us = self.now.0.saturating_sub(twin.last_arrival_us());
        pause_us < BACKLOG_PAUSE_MAX_US && self.of(twin).is_some_and(|gateway| gateway.is_connector)
    }

    fn of(&self, twin: TwinRef<'_>) -> Option<&Gateway<'a>> {
        self.by_stream.get(&twin.session()?)
    }
}

/// If the shard's gateways send nothing from `since_us` on, returns the time after which the first of them is silent.
pub(crate) fn first_gateway_timeout_us(state: &ShardState, catalog: &Catalog, since_us: i64) -> Option<i64> {
    let kinds = Scan::empty(state, catalog, Timestamp(since_us)).kinds;
    let attached = state.devices(DeviceNumber(0)).filter(|twin| twin.session().is_some());
    let timeouts_us = attached.filter_map(|twin| {
        let rules = kinds.get(twin.kind())?;
        Some(rules.overdue_at_us(twin, since_us, rules.silent_after_us(twin)?))
    });
    timeouts_us.min()
}

/// Whether `twin` is the one in which a connector reports its own status.
pub(super) fn is_connector(twin: TwinRef<'_>) -> bool {
    twin.kind() == kinds::Connector::NAME
}

/// Adds a device to a gateway's alarm condition. If the device has been silent for long enough to meet a more severe
/// rule of its kind, the condition takes that severity.
fn add_member(condition: &mut Condition, twin: TwinRef<'_>, rules: &KindRules<'_>, age_us: i64) {
    condition.add_twin(twin);
    for rule in rules.expectation(twin).into_iter().flat_map(|expectation| expectation.rules_met(age_us)) {
        condition.raise_severity(&rule.severity);
    }
}

fn lost(id: StreamId, stream: &Stream, since_us: i64) -> Condition {
    of_rule(if stream.is_open { SILENT } else { GONE }, &cause(id, stream), since_us)
}

fn of_rule(rule: &str, cause: &str, since_us: i64) -> Condition {
    let text = if rule == SILENT { text::GATEWAY_SILENT } else { text::GATEWAY_GONE };
    Condition { since_us, ..Condition::new(rule, "high", cause, text) }
}

/// The text that names a gateway as the cause of an alarm condition: a connector's name, or else the client's. It
/// includes the start of the stream's id, because one client may have several gateways.
pub(super) fn cause(id: StreamId, stream: &Stream) -> String {
    let name = if stream.is_connector { of_connector(&stream.gateway) } else { stream.client.to_string() };
    format!("{} {:.8}", truncate(&name, NAME_BYTES_MAX), id.to_string())
}
