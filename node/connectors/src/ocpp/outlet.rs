//! Turns what a station says about an outlet into the readings of its twin. Pure.

use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use serde_json::Value as Json;

use super::CHARGER_KIND;
use super::meter::MeterSample;
use super::presence::OFFLINE;
use crate::observation::{Address, Field, Observation, Refusal};
use crate::values;

pub(super) const IDLE: &str = "Idle";
/// A state that has not changed is reported again after this time, so that it does not become stale.
const RESTATE_PAUSE: SignedDuration = SignedDuration::from_mins(3);
/// It gets a time that is this much earlier, so that a change which is on its way is newer.
const RESTATE_LAG: SignedDuration = SignedDuration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct OutletReport {
    /// `None`: it has none that can be believed.
    pub(super) time: Option<Timestamp>,
    pub(super) status: Option<&'static str>,
    /// The plug that has this status. An EVSE may have several, of which one is used at a time.
    pub(super) plug: Option<u32>,
    pub(super) state: Option<String>,
    /// Empty: it has ended.
    pub(super) transaction: Option<String>,
    pub(super) needs: Option<ChargingNeeds>,
    pub(super) limit_w: Option<f64>,
    /// Its twin says that the station is offline.
    pub(super) has_returned: bool,
    pub(super) samples: Vec<MeterSample>,
}

/// What a car has asked for by ISO 15118.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ChargingNeeds {
    pub(super) energy_wh: Option<f64>,
    pub(super) departure: Option<Timestamp>,
}

#[derive(Default)]
pub(super) struct Outlet {
    /// `None` until a reading was taken.
    pub(super) twin: Option<DeviceName>,
    pub(super) occupied_plug: Option<u32>,
    /// The time of the last reading.
    pub(super) observed: Option<Timestamp>,
    register_wh: Option<f64>,
    measures_current: bool,
    /// What the car still needs, if it has said so.
    needed_wh: Option<f64>,
    last_change: Option<StateChange>,
    standing: Option<StandingState>,
}

/// The last state, with its time by the station's clock, and by the connector's.
struct StandingState {
    status: Option<&'static str>,
    state: Option<String>,
    /// When `state` began, by the station's clock.
    since: Option<Timestamp>,
    stated: Timestamp,
    arrived: Timestamp,
}

struct StateChange {
    stated: Timestamp,
    stored: Timestamp,
    fields: Vec<Field>,
}

impl StandingState {
    fn advance(&mut self, now: Timestamp) {
        self.stated += now.duration_since(self.arrived);
        self.arrived = now;
    }

    /// After an outage, a station may send its present status before the transactions that it has queued. These replace
    /// no newer state, and do not turn the clock back.
    fn follow(&mut self, report: &OutletReport, now: Timestamp) {
        let time = report.time.unwrap_or(now);
        let may_be_queued = report.status.is_none();
        self.advance(now);
        self.stated = if may_be_queued { self.stated.max(time) } else { time };
        self.status = report.status.or(self.status);
        if report.state.is_some() && (!may_be_queued || self.since <= Some(time)) {
            self.state.clone_from(&report.state);
            self.since = Some(time);
        }
    }
}

impl Outlet {
    /// Gives a station that returns the time to say what has changed, before its old state is restated.
    pub(super) fn reconnect(&mut self, now: Timestamp) {
        if let Some(standing) = self.standing.as_mut().filter(|standing| standing.arrived + RESTATE_PAUSE <= now) {
            standing.advance(now - RESTATE_PAUSE + RESTATE_LAG);
        }
    }

    pub(super) fn has_state(&self) -> bool {
        self.standing.is_some()
    }

    /// Call it with each sign of life. Stations report a state only when it changes, so this returns the last one when
    /// it is due again. Its time continues the station's clock, however wrong that is.
    pub(super) fn restate(&mut self, report: &OutletReport, now: Timestamp) -> Option<OutletReport> {
        if (report.status.is_some() || report.state.is_some()) && self.follow_plug(report) {
            let stated = report.time.unwrap_or(now);
            let first = StandingState { status: None, state: None, since: None, stated, arrived: now };
            self.standing.get_or_insert(first).follow(report, now);
        }
        let standing = self.standing.as_mut().filter(|standing| standing.arrived + RESTATE_PAUSE <= now)?;
        standing.advance(now);
        let time = Some(standing.stated - RESTATE_LAG);
        Some(OutletReport {
            time,
            status: standing.status,
            state: standing.state.clone(),
            plug: self.occupied_plug,
            ..OutletReport::default()
        })
    }

    /// What has no time gets `now`.
    pub(super) fn observe(
        &mut self,
        address: &Address,
        report: OutletReport,
        now: Timestamp,
    ) -> Vec<Result<Observation, Refusal>> {
        if !self.follow_plug(&report) {
            return Vec::new();
        }
        let stated = report.time.unwrap_or(now);
        let changed = self.change(&report);
        let mut timed = vec![(self.order(stated, &changed), changed)];
        if let Some(limit_w) = report.limit_w {
            timed.push((
                stated,
                present([("chargingLimit", Some(limit_w.into())), ("limitExpires", Some(true.into()))]),
            ));
        }
        if report.has_returned {
            timed.push((now, vec![Field::new(OFFLINE, false)]));
        }
        let mut observations = Vec::new();
        for sample in report.samples {
            timed.push((sample.time.unwrap_or(now), self.measure(&sample)));
            observations.extend(sample.refusals.into_iter().map(Err));
        }
        for (time, fields) in timed.into_iter().filter(|(_, fields)| !fields.is_empty()) {
            self.observed = Some(time);
            observations.push(Ok(Observation {
                address: address.clone(),
                kind: Some(CHARGER_KIND.to_owned()),
                time: Some(time),
                fields,
                ..Observation::default()
            }));
        }
        observations
    }

    /// Whether the report counts. While one plug is used, the others are unavailable, but the outlet is not.
    fn follow_plug(&mut self, report: &OutletReport) -> bool {
        match report.status {
            Some("Occupied") => self.occupied_plug = report.plug,
            Some(_) if self.occupied_plug.is_some() && self.occupied_plug != report.plug => return false,
            Some(_) => self.occupied_plug = None,
            None => {}
        }
        true
    }

    fn change(&mut self, report: &OutletReport) -> Vec<Field> {
        let is_idle = report.state.as_deref() == Some(IDLE);
        let needs = report.needs.unwrap_or_default();
        self.needed_wh = if is_idle { None } else { needs.energy_wh.or(self.needed_wh) };
        present([
            ("connectorStatus", report.status.map(Json::from)),
            ("chargingState", report.state.clone().map(Json::from)),
            ("transactionId", report.transaction.clone().map(Json::from)),
            ("energyNeeded", needs.energy_wh.and_then(kilo)),
            ("departureTime", needs.departure.map(|time| time.as_second().into())),
            // Stations send no meter values after a transaction, so the last ones would stay.
            ("powerActiveImport", is_idle.then(|| 0.into())),
            ("currentImport", (is_idle && self.measures_current).then(|| 0.into())),
        ])
    }

    /// The time for a change. Most stations count whole seconds, in which a state can change and change back. A node would
    /// take the last change for a repeat of the first.
    fn order(&mut self, stated: Timestamp, fields: &[Field]) -> Timestamp {
        let stored = match self.last_change.as_ref().filter(|last| last.stated == stated) {
            _ if fields.is_empty() => return stated,
            Some(last) if last.fields == fields => last.stored,
            Some(last) => last.stored + SignedDuration::from_millis(1),
            None => stated,
        };
        self.last_change = Some(StateChange { stated, stored, fields: fields.to_vec() });
        stored
    }

    fn measure(&mut self, sample: &MeterSample) -> Vec<Field> {
        if let (Some(needed_wh), Some(before_wh), Some(now_wh)) = (self.needed_wh, self.register_wh, sample.register_wh)
        {
            self.needed_wh = Some((needed_wh - (now_wh - before_wh)).max(0.0));
        }
        self.measures_current |= sample.current_a.is_some();
        self.register_wh = sample.register_wh.or(self.register_wh);
        present([
            ("energyActiveImportRegister", sample.register_wh.and_then(kilo)),
            ("energyNeeded", sample.register_wh.and(self.needed_wh).and_then(kilo)),
            ("powerActiveImport", sample.power_w.and_then(values::rounded)),
            ("currentImport", sample.current_a.and_then(values::rounded)),
            ("stateOfCharge", sample.charge_percent.and_then(values::rounded)),
        ])
    }
}

fn kilo(number: f64) -> Option<Json> {
    values::rounded(number / 1_000.0)
}

fn present<const N: usize>(values: [(&str, Option<Json>); N]) -> Vec<Field> {
    values.into_iter().filter_map(|(name, value)| Some(Field::new(name, value?))).collect()
}
