//! Converts what a station reports about an outlet into readings for the outlet's twin. Pure.

use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_api::v1::{Twin, Value};
use kvarter_records::kinds::ev_charger;
use serde_json::Value as Json;

use super::CHARGER_KIND;
use super::counter::{Count, Counter, Occasion};
use super::fault::{ErrorChange, FAULTED, OutletErrors};
use super::meter::{MeterSample, SampleContext};
use super::presence::OFFLINE;
use crate::observation::{Address, Field, Observation, Refusal};
use crate::values;

pub(super) const IDLE: &str = "Idle";
const STATUS: &str = ev_charger::CONNECTOR_STATUS.key.name;
const STATE: &str = ev_charger::CHARGING_STATE.key.name;
const TRANSACTION: &str = ev_charger::TRANSACTION_ID.key.name;
const REGISTER: &str = ev_charger::ENERGY_ACTIVE_IMPORT_REGISTER.key.name;
const OFFSETS: &str = ev_charger::METER_OFFSETS.key.name;
const ERROR_CODE: &str = ev_charger::ERROR_CODE.key.name;
const WARNING: &str = ev_charger::WARNING.key.name;

/// A state is reported again when it is this old, so that it does not become stale.
const RESTATE_PAUSE: SignedDuration = SignedDuration::from_mins(3);
/// A repeated state is backdated by this much, so that a real change that is still in transit counts as newer.
const RESTATE_LAG: SignedDuration = SignedDuration::from_secs(30);
const MILLISECOND: SignedDuration = SignedDuration::from_millis(1);
/// If a remembered reading turns out to have a wrong timestamp, it is assumed to be this old. This is longer than
/// typical intervals between meter values.
const UNKNOWN_AGE: SignedDuration = SignedDuration::from_hours(1);

#[derive(Clone, Debug, Default)]
pub(super) struct OutletReport {
    /// When the report was made, or `None` if it has no plausible timestamp.
    pub(super) time: Option<Timestamp>,
    /// Whether `status` and `error` refer to the whole station instead of this outlet.
    pub(super) is_of_station: bool,
    pub(super) status: Option<&'static str>,
    pub(super) error: Option<ErrorChange>,
    /// The plug that has this status. An EVSE may have several, of which one is used at a time.
    pub(super) plug: Option<u32>,
    pub(super) state: Option<String>,
    /// The id of the transaction that the report is about.
    pub(super) transaction: Option<String>,
    pub(super) begins_transaction: bool,
    pub(super) ends_transaction: bool,
    pub(super) needs: Option<ChargingNeeds>,
    pub(super) limit: Option<AcceptedLimit>,
    /// Whether to report the station as online again.
    pub(super) has_returned: bool,
    pub(super) samples: Vec<MeterSample>,
}

/// What a car has asked for by ISO 15118.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ChargingNeeds {
    pub(super) energy_wh: Option<f64>,
    pub(super) departure: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct AcceptedLimit {
    pub(super) power_w: f64,
    /// Whether the station ends the limit by itself, without the connector.
    pub(super) expires: bool,
}

#[derive(Default)]
pub(super) struct Outlet {
    /// The outlet's twin. `None` until a reading has been stored.
    pub(super) twin: Option<DeviceName>,
    /// Whether the state has been restored from the twin.
    pub(super) is_restored: bool,
    pub(super) occupied_plug: Option<u32>,
    /// The id of the running transaction.
    pub(super) transaction: Option<String>,
    pub(super) errors: OutletErrors,
    /// The time of the last reading.
    pub(super) observed: Option<Timestamp>,
    counter: Counter,
    counted_wh: Option<f64>,
    measures_current: bool,
    /// The energy that the car still needs, if it has reported that.
    needed_wh: Option<f64>,
    last_change: Option<StateChange>,
    standing: StandingState,
    bookkeeping: Bookkeeping,
}

/// The outlet's current status and charging state. They are remembered because stations report them only when they
/// change.
#[derive(Default)]
struct StandingState {
    /// The outlet's own status, ignoring any fault of the whole station.
    status: Option<&'static str>,
    state: Option<String>,
    /// When `state` began, by the station's clock.
    since: Option<Timestamp>,
    /// The time of the twin's newest status or state.
    stored: Option<Timestamp>,
    /// Whether the twin has a different state with a newer timestamp, so the current state must be reported again.
    is_overtaken: bool,
    /// After a reconnect, the old state is not repeated before this time, so that the station can first report what has
    /// changed.
    unconfirmed_until: Option<Timestamp>,
}

struct StateChange {
    stated: Timestamp,
    stored: Timestamp,
    fields: Vec<Field>,
}

/// The values last reported to the twin for the outlet's transaction, errors and meter offsets. A change to any of them
/// must overwrite the twin's value, even if the station's clock gives the change an earlier time.
#[derive(Default)]
struct Bookkeeping {
    time: Option<Timestamp>,
    transaction: Option<String>,
    error_code: String,
    is_warning: bool,
    offsets: Option<Json>,
}

impl Outlet {
    /// Restores the outlet's state from its twin. Later calls only learn of an exchange of its meter. `has_new_errors`
    /// means that the station has since booted or reported its own status, so the twin's errors are outdated.
    pub(super) fn restore(&mut self, twin: &Twin, has_new_errors: bool) {
        if !std::mem::replace(&mut self.is_restored, true) {
            self.restore_state(twin, has_new_errors);
        }
        let exchanged = twin.sensor.as_ref().and_then(|sensor| sensor.exchange_time);
        self.counter.note_exchange(exchanged.map(kvarter_kit::time::from_message));
        // A twin from a backup may lack the offsets, and the shard would then take the counter for a meter's own count.
        if twin.value(OFFSETS).is_none() {
            self.bookkeeping.offsets = None;
        }
    }

    fn restore_state(&mut self, twin: &Twin, has_new_errors: bool) {
        let text = |name| twin.value(name).and_then(Value::text).unwrap_or_default();
        let time = |name: &str| {
            let reported = twin.reported.iter().find(|reported| reported.attribute == name)?;
            Timestamp::try_from(SystemTime::try_from(reported.observe_time?).ok()?).ok()
        };
        self.transaction = Some(text(TRANSACTION).to_owned()).filter(|id| !id.is_empty());
        self.counted_wh = twin.value(REGISTER).and_then(Value::number).map(|kwh| kwh * 1e3);
        let newest = self.counted_wh.zip(time(REGISTER)).map(|(wh, time)| Count { wh, time });
        self.counter = Counter::restored(newest, text(OFFSETS), self.transaction.is_some());
        self.standing.stored = time(STATUS).max(time(STATE));
        if !has_new_errors && twin.value(STATUS).or(twin.value(ERROR_CODE)).is_some() {
            self.errors = OutletErrors::restored(text(ERROR_CODE), text(STATUS) == FAULTED);
        }
        self.bookkeeping = Bookkeeping {
            time: [TRANSACTION, ERROR_CODE, WARNING, OFFSETS].into_iter().filter_map(time).max(),
            transaction: self.transaction.clone(),
            error_code: text(ERROR_CODE).to_owned(),
            is_warning: twin.value(WARNING) == Some(&true.into()),
            offsets: self.counter.offsets(),
        };
    }

    pub(super) fn reconnect(&mut self, now: Timestamp) {
        self.standing.unconfirmed_until = Some(now + RESTATE_LAG);
    }

    pub(super) fn has_state(&self) -> bool {
        self.standing.status.is_some() || self.standing.state.is_some()
    }

    /// Like `observe`, for a message from a live station. Also reports the current state again if the twin's copy is
    /// old.
    pub(super) fn observe_live(
        &mut self,
        address: &Address,
        report: OutletReport,
        now: Timestamp,
    ) -> Vec<Result<Observation, Refusal>> {
        // Report an idle outlet's zero power again only on a status or a heartbeat, because other reports may be
        // followed by queued meter values.
        let confirms_power = report.status.is_some() || (report.state.is_none() && report.samples.is_empty());
        let mut observations = self.observe(address, report, now);
        let is_old = self.standing.stored.is_some_and(|stored| stored + RESTATE_PAUSE <= now);
        let is_confirmed = self.standing.unconfirmed_until.is_none_or(|until| until <= now);
        if self.has_state() && (self.standing.is_overtaken || (is_old && is_confirmed)) {
            let time = after(self.standing.stored, now - RESTATE_LAG);
            self.standing.stored = Some(time);
            self.standing.is_overtaken = false;
            let mut fields = self.state_fields(self.standing.status, self.standing.state.as_deref());
            if confirms_power {
                fields.extend(self.idle_fields(self.standing.state.as_deref()));
            }
            observations.push(Ok(observation(address, time, fields)));
        }
        observations
    }

    /// Resets remembered times that lie in the future because the clock was set back. New readings are dated after
    /// these times, so the cluster would otherwise refuse them all.
    fn forget_future(&mut self, now: Timestamp) {
        let StandingState { since, stored, unconfirmed_until, .. } = &mut self.standing;
        let own = [since, stored, unconfirmed_until, &mut self.bookkeeping.time, &mut self.observed];
        for time in own.into_iter().flatten().chain(self.counter.times_mut()) {
            if *time > now + crate::clock::AHEAD {
                *time = now - UNKNOWN_AGE;
            }
        }
    }

    /// Converts a report to observations. Values without a timestamp get `now`.
    pub(super) fn observe(
        &mut self,
        address: &Address,
        mut report: OutletReport,
        now: Timestamp,
    ) -> Vec<Result<Observation, Refusal>> {
        self.forget_future(now);
        let stated = report.time.unwrap_or(now);
        let mut timed = Vec::new();
        let mut refusals = Vec::new();
        if report.is_of_station {
            timed.extend(self.follow_station(&report, stated));
        } else if self.follow_plug(&report) {
            self.errors.own.follow(report.status, report.error.as_ref());
            timed.push(self.change(&report, stated));
        }
        if let Some(AcceptedLimit { power_w, expires }) = report.limit {
            let limit = Field::new(ev_charger::CHARGING_LIMIT.key.name, power_w);
            timed.push((stated, vec![limit, Field::new(ev_charger::LIMIT_EXPIRES.key.name, expires)]));
        }
        if report.has_returned {
            timed.push((now, vec![Field::new(OFFLINE, false)]));
        }
        if report.begins_transaction {
            self.transaction.clone_from(&report.transaction);
            self.counter.begin(stated);
        }
        let is_foreign = self.transaction.is_some() && report.transaction != self.transaction;
        let has_later_sample = report.samples.iter().any(|sample| sample.context != SampleContext::Begin);
        for mut sample in std::mem::take(&mut report.samples) {
            refusals.append(&mut sample.refusals);
            if sample.context == SampleContext::Begin && has_later_sample && !report.begins_transaction {
                sample.keep_only_register();
            }
            let occasion = match sample.context {
                SampleContext::Begin => Occasion::Begin,
                SampleContext::Recapitulated if !sample.time.is_some_and(|time| self.counter.lacks(time)) => continue,
                _ if report.transaction.is_none() => Occasion::Unrelated,
                _ if is_foreign => Occasion::Foreign,
                SampleContext::Periodic | SampleContext::Recapitulated => Occasion::Periodic,
                SampleContext::End => Occasion::End,
            };
            timed.extend(self.measure(&sample, occasion, now, &mut refusals));
        }
        if report.ends_transaction && !is_foreign {
            self.transaction = None;
            self.counter.end();
        }
        // Store the offsets, which convert the station's meter values to one continuous counter, before the readings.
        // If the connector dies between the two commits, the station repeats its message, and the restarted connector
        // needs the offsets to interpret it.
        let time = timed.iter().filter(|(_, fields)| !fields.is_empty()).map(|(time, _)| *time).min();
        timed.insert(0, self.keep_books(time.unwrap_or(stated)));
        timed.retain(|(_, fields)| !fields.is_empty());
        self.observed = timed.last().map(|(time, _)| *time).or(self.observed);
        let observations = timed.into_iter().map(|(time, fields)| Ok(observation(address, time, fields)));
        observations.chain(refusals.into_iter().map(Err)).collect()
    }

    /// Tracks which plug is in use, and returns whether the report applies to the outlet. While one plug is in use, the
    /// others report as unavailable, but the outlet itself is not.
    fn follow_plug(&mut self, report: &OutletReport) -> bool {
        match report.status {
            Some("Occupied") => self.occupied_plug = report.plug,
            Some(_) if self.occupied_plug.is_some() && self.occupied_plug != report.plug => return false,
            Some(_) => self.occupied_plug = None,
            None => {}
        }
        true
    }

    /// Applies a status of the whole station. While the station is faulted, each of its outlets is reported as faulted.
    fn follow_station(&mut self, report: &OutletReport, stated: Timestamp) -> Option<(Timestamp, Vec<Field>)> {
        let was_faulted = self.errors.station.is_faulted;
        self.errors.station.follow(report.status, report.error.as_ref());
        if self.errors.station.is_faulted == was_faulted {
            return None;
        }
        let assumed = match (self.errors.own.is_faulted, &self.transaction) {
            (true, _) => FAULTED,
            (false, Some(_)) => "Occupied",
            (false, None) => "Available",
        };
        let status = *self.standing.status.get_or_insert(assumed);
        let time = after(self.standing.stored, stated);
        self.standing.stored = Some(time);
        self.standing.unconfirmed_until = None;
        Some((time, self.state_fields(Some(status), None)))
    }

    fn change(&mut self, report: &OutletReport, stated: Timestamp) -> (Timestamp, Vec<Field>) {
        let state = report.state.as_deref();
        let needs = report.needs.unwrap_or_default();
        self.needed_wh = if state == Some(IDLE) { None } else { needs.energy_wh.or(self.needed_wh) };
        let mut fields = self.state_fields(report.status, state);
        fields.extend(self.idle_fields(state));
        fields.extend(present([
            (ev_charger::ENERGY_NEEDED.key.name, needs.energy_wh.and_then(kilo)),
            (ev_charger::DEPARTURE_TIME.key.name, needs.departure.map(|time| time.as_second().into())),
        ]));
        let time = self.order(stated, &fields);
        self.standing.follow(report, time);
        (time, fields)
    }

    fn state_fields(&self, status: Option<&str>, state: Option<&str>) -> Vec<Field> {
        let status = status.map(|own| if self.errors.station.is_faulted { FAULTED } else { own });
        present([(STATUS, status.map(Json::from)), (STATE, state.map(Json::from))])
    }

    /// Returns zero power and current for an idle outlet. Stations send no meter values after a transaction, so the
    /// last ones would otherwise remain.
    fn idle_fields(&self, state: Option<&str>) -> Vec<Field> {
        let is_idle = state == Some(IDLE);
        present([
            (ev_charger::POWER_ACTIVE_IMPORT.key.name, is_idle.then(|| 0.into())),
            (ev_charger::CURRENT_IMPORT.key.name, (is_idle && self.measures_current).then(|| 0.into())),
        ])
    }

    /// Returns the timestamp with which a state change is stored, adding a millisecond if needed. Most stations use
    /// whole seconds, so a state can go from A to B and back to A with one timestamp. The cluster would then discard
    /// the second A as a duplicate.
    fn order(&mut self, stated: Timestamp, fields: &[Field]) -> Timestamp {
        let stored = match self.last_change.as_ref().filter(|last| last.stated == stated) {
            _ if fields.is_empty() => return stated,
            Some(last) if last.fields == fields => last.stored,
            Some(last) => last.stored + MILLISECOND,
            None => stated,
        };
        self.last_change = Some(StateChange { stated, stored, fields: fields.to_vec() });
        stored
    }

    fn measure(
        &mut self,
        sample: &MeterSample,
        occasion: Occasion,
        now: Timestamp,
        refusals: &mut Vec<Refusal>,
    ) -> Vec<(Timestamp, Vec<Field>)> {
        let mut time = sample.time.unwrap_or(now);
        let mut timed = Vec::new();
        if let Some(stated_wh) = sample.register_wh {
            if occasion != Occasion::Begin
                && let Some(started) = self.counter.start_from_zero(stated_wh, time)
            {
                let start = self.counter.count(0.0, Occasion::Begin, started, now).count;
                timed.extend(start.map(|count| (count.time, self.count_fields(count))));
            }
            let counted = self.counter.count(stated_wh, occasion, time, now);
            refusals.extend(counted.refusal);
            if let Some(count) = counted.count {
                // Use the counter's time if it is later, because the counter may have detected a wrong station clock.
                time = time.max(count.time);
                timed.push((count.time, self.count_fields(count)));
            }
        }
        self.measures_current |= sample.current_a.is_some();
        let fields = present([
            (ev_charger::POWER_ACTIVE_IMPORT.key.name, sample.power_w.and_then(values::rounded)),
            (ev_charger::CURRENT_IMPORT.key.name, sample.current_a.and_then(values::rounded)),
            (ev_charger::STATE_OF_CHARGE.key.name, sample.charge_percent.and_then(values::rounded)),
        ]);
        match timed.last_mut() {
            Some((counted_at, counted)) if *counted_at == time => counted.extend(fields),
            _ => timed.push((time, fields)),
        }
        timed
    }

    fn count_fields(&mut self, count: Count) -> Vec<Field> {
        let before_wh = self.counted_wh.unwrap_or(count.wh);
        let used_wh = (count.wh - before_wh).max(0.0);
        self.counted_wh = Some(before_wh + used_wh);
        self.needed_wh = self.needed_wh.map(|needed_wh| (needed_wh - used_wh).max(0.0));
        present([(REGISTER, kilo(count.wh)), (ev_charger::ENERGY_NEEDED.key.name, self.needed_wh.and_then(kilo))])
    }

    fn keep_books(&mut self, time: Timestamp) -> (Timestamp, Vec<Field>) {
        let before = std::mem::take(&mut self.bookkeeping);
        let mut kept = Bookkeeping {
            time: before.time,
            transaction: self.transaction.clone(),
            error_code: self.errors.code(),
            is_warning: self.errors.is_warning(),
            offsets: self.counter.offsets(),
        };
        let transaction = kept.transaction.as_deref().unwrap_or_default();
        let fields = present([
            (TRANSACTION, (kept.transaction != before.transaction).then(|| transaction.into())),
            (ERROR_CODE, (kept.error_code != before.error_code).then(|| kept.error_code.as_str().into())),
            (WARNING, (kept.is_warning != before.is_warning).then(|| kept.is_warning.into())),
            (OFFSETS, if kept.offsets == before.offsets { None } else { kept.offsets.clone() }),
        ]);
        let time = after(before.time, time);
        if !fields.is_empty() {
            kept.time = Some(time);
        }
        self.bookkeeping = kept;
        (time, fields)
    }
}

impl StandingState {
    /// Applies a report to the current state, unless it is an older, queued message. After an outage, a station may
    /// send its current status before the transactions that it has queued.
    fn follow(&mut self, report: &OutletReport, time: Timestamp) {
        let is_queued = report.status.is_none() && self.since > Some(time);
        if is_queued || (report.status.is_none() && report.state.is_none()) {
            return;
        }
        let status = report.status.or(self.status);
        let state = report.state.clone().or_else(|| self.state.clone());
        let has_changed = status != self.status || state != self.state;
        self.is_overtaken |= has_changed && self.stored > Some(time);
        self.status = status;
        self.state = state;
        if report.state.is_some() {
            self.since = Some(report.time.unwrap_or(time));
        }
        self.stored = self.stored.max(Some(time));
        self.unconfirmed_until = None;
    }
}

/// Returns `time`, or just after `last` if that is later, so that a node treats the reading as the newest.
fn after(last: Option<Timestamp>, time: Timestamp) -> Timestamp {
    last.map_or(time, |last| time.max(last + MILLISECOND))
}

fn observation(address: &Address, time: Timestamp, fields: Vec<Field>) -> Observation {
    let kind = Some(CHARGER_KIND.to_owned());
    Observation { address: address.clone(), kind, time: Some(time), fields, ..Observation::default() }
}

fn kilo(number: f64) -> Option<Json> {
    values::rounded(number / 1_000.0)
}

fn present<const N: usize>(values: [(&str, Option<Json>); N]) -> Vec<Field> {
    values.into_iter().filter_map(|(name, value)| Some(Field::new(name, value?))).collect()
}
