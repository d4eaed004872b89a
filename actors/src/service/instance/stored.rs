//! How the state of a service's instance in one district is encoded, and how the instance resumes from that state.
//! Pure.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{LogIndex, Timestamp};
use kvarter_control::kinds::alarm::text;
use kvarter_control::{Definition, Time, TwinId, listed};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_trial::Ledger;
use prost::Message;

use super::{Instance, Pending};
use crate::message::LogPosition;
use crate::migration::first_release;
use crate::service::district_twins::Members;
use crate::service::event_time::EventTime;
use crate::service::problems::Problems;
use crate::service::trial::InstanceTrial;
use crate::service::{ServiceContext, settings_hash};
use crate::{CITY, Catalog, ShardState, TwinRef};

/// The state that a service's instance in one district stores, so that it can resume after a restart.
#[derive(Clone, PartialEq, Message)]
struct StoredInstance {
    /// Event time of the last decision in microseconds since 1970, or 0 if there was none.
    #[prost(sint64, tag = "1")]
    decided_us: i64,
    #[prost(bytes = "vec", tag = "2")]
    service: Vec<u8>,
    /// Number of readings that the service has processed.
    #[prost(uint64, tag = "3")]
    readings: u64,
    #[prost(message, required, tag = "4")]
    problems: Problems,
    /// How many seconds after its measurement the newest reading arrived. Absent while old readings are being replayed.
    #[prost(uint64, optional, tag = "5")]
    live_delay_s: Option<u64>,
    /// Hash of the settings with which the service last decided.
    #[prost(fixed64, optional, tag = "6")]
    settings_hash: Option<u64>,
    #[prost(message, optional, tag = "7")]
    trial: Option<Ledger>,
    /// Whether the service last ran during the baseline phase of a trial. A trial measures what a service saves, by
    /// regularly putting the devices back under their previous control.
    #[prost(bool, tag = "8")]
    has_run_baseline: bool,
}

/// Decodes one field of a [`StoredInstance`], and skips the others.
#[derive(Clone, Copy, PartialEq, Message)]
struct StoredSettings {
    #[prost(fixed64, optional, tag = "6")]
    settings_hash: Option<u64>,
}

/// Whether `twin` is a built-in district service whose settings have changed since its last stored decision.
pub(crate) fn has_new_settings(twin: TwinRef<'_>, state: &ShardState, catalog: &Catalog) -> bool {
    if !catalog.runs_inside(twin.kind()) || district_of_short(twin.name()) == CITY {
        return false;
    }
    let stored = state.service(twin.name()).and_then(|record| StoredSettings::decode(&*record.state).ok());
    stored
        .and_then(|stored| stored.settings_hash)
        .is_some_and(|known| known != settings_hash(twin.desired_values().iter()))
}

impl Instance {
    /// Restores a service's instance from the shard's state. If no log position is stored for the instance, it starts
    /// reading after the log entry `start`.
    pub(crate) fn new(
        definition: Definition,
        name: String,
        members: Arc<Members>,
        start: LogIndex,
        ctx: ServiceContext<'_>,
        now: Timestamp,
    ) -> Self {
        let record = ctx.state.service(&name);
        let has_twin = ctx.state.device_named(&name).is_some();
        let state = record.map_or(&[][..], |record| &*record.state);
        let mut problems = Problems::default();
        let mut stored = StoredInstance::default();
        let is_of_first_release = !has_twin && !state.is_empty();
        if has_twin {
            stored = problems.decode_or_reset(text::STATE, state, now);
        } else if is_of_first_release {
            match first_release::convert(state) {
                Some(service) => stored.service = service,
                None => problems.add_loss(text::OLD_STATE_RESET, now),
            }
        }
        if stored.problems != Problems::default() {
            problems.clone_from(&stored.problems);
        }
        let mut controller = definition.create();
        if let Err(error) = controller.restore(&stored.service) {
            problems.add_reset(text::STATE, &error, now);
        }
        let decided = (stored.decided_us != 0).then_some(Time(stored.decided_us));
        // If a service's very first commit has failed, the shard has stored that failure, but no log position (cursor)
        // for the service yet.
        let cursor = record.map(|record| record.cursor).filter(|cursor| cursor.index > 0);
        let mut instance = Self {
            time: EventTime::new(definition.period, decided, stored.live_delay_s.map(Duration::from_secs), Time(now.0)),
            name,
            definition,
            controller,
            members,
            imported: None,
            is_importing: false,
            readings: stored.readings,
            stored: cursor,
            stored_at: Time(now.0),
            guarded_at: Time(now.0),
            seen: cursor.unwrap_or(LogPosition { index: start.0, ordinal: 0 }),
            pending: Pending::default(),
            problems,
            has_failed: false,
            has_current_status: false,
            settings_hash: stored.settings_hash,
            has_run_baseline: stored.has_run_baseline,
            trial: InstanceTrial::restore(stored.trial.take(), ctx.state, Time(now.0)),
        };
        // A new instance finds only the items that devices have brought from other districts.
        if !is_of_first_release {
            instance.restore_items(&Members::new(), ctx, now);
        }
        instance.problems.correct_times(now);
        instance.pending.items.extend(instance.controller.correct_times(Time(now.0)));
        // A state in the format of Kvarter's first release counts as changed, so that it is rewritten in the current
        // format when the service's twin is created.
        instance.pending.is_state_changed =
            is_of_first_release || cursor.is_none() || instance.problems != stored.problems;
        instance
    }

    /// Restores the items that devices have brought from other districts. `known` are the members before they arrived.
    pub(super) fn adopt_items(&mut self, known: &Arc<Members>, ctx: ServiceContext<'_>, now: Timestamp) {
        if self.definition.follows_moves() && !Arc::ptr_eq(known, &self.members) {
            self.restore_items(known, ctx, now);
            // The clocks may have been corrected while a device was moving.
            self.pending.items.extend(self.controller.correct_times(Time(now.0)));
        }
    }

    /// Restores the items of all members that are not `known`.
    fn restore_items(&mut self, known: &Members, ctx: ServiceContext<'_>, now: Timestamp) {
        let mut damaged = Vec::new();
        let none = BTreeSet::new();
        let new_of_kind = |kind| Some(self.members.get(kind)?.difference(known.get(kind).unwrap_or(&none)));
        for device in self.definition.sees.iter().filter_map(new_of_kind).flatten() {
            let Some((item, twin)) = ctx.state.item(&self.name, *device).zip(ctx.state.device(*device)) else {
                continue;
            };
            if self.controller.restore_item(TwinId(device.0), item).is_err() {
                damaged.push(last_part(twin.name()).to_owned());
                // Mark the twin's damaged data as changed, so that the next commit overwrites it and the damage is
                // reported only once.
                self.pending.items.insert(TwinId(device.0));
            }
        }
        if !damaged.is_empty() {
            let names = listed(damaged.iter().cloned(), damaged.len());
            self.problems.add_loss(&text::items_reset(names), now);
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let stored = StoredInstance {
            decided_us: self.time.decided.map_or(0, |time| time.0),
            service: self.controller.encode(),
            readings: self.readings,
            problems: self.problems.clone(),
            live_delay_s: self.time.live_delay.map(|delay| delay.as_secs()),
            settings_hash: self.settings_hash,
            trial: self.trial.ledger(),
            has_run_baseline: self.has_run_baseline,
        };
        stored.encode_to_vec()
    }
}
