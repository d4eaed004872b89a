//! Tracks one condition of a schedule, and converts its state to and from the list `conditions` in the schedule's
//! record. Pure.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::schedule;
use kvarter_control::{Reported, Time, ValueRef, resolve};
use kvarter_conventions::time::SECOND_US;
use kvarter_schedule::condition::{Condition, ConditionText, Latch, Sensor};
use serde_json::{Value as Json, json};

use super::PlanContext;
use super::copies::{Copies, Sighting};
use crate::service::quality;
use crate::{AttributeNumber, Kind, message};

/// After a change of the leader, gateways get this time to connect again before their readings count as too old.
const RECONNECT_MAX: Duration = Duration::from_secs(30);

/// A sensor is no longer trusted once its shard has not answered for this long. Scheduled values that depend on a
/// sensor stay in force for at least this long.
const UNDECIDED_MAX: Duration = Duration::from_mins(4);

pub(super) struct Watch {
    /// The condition as written in the schedule's document.
    text: String,
    /// The names of the condition's sensors, as `{district}/{device}`.
    pub(super) sensors: Vec<String>,
    parsed: ConditionText,
    /// The result of the last evaluation, or `None` if the condition was never evaluated.
    pub(super) stored: Option<ConditionState>,
    /// The stored states of the same rule for other sensors. These may be the same sensors under former names, since
    /// a schedule's text is updated after a rename. They are kept until the sensors' twins are known.
    predecessors: Vec<Predecessor>,
    /// Why a reading is not trusted, or empty if all are trusted. Only the shard with the schedule's record
    /// knows this.
    pub(super) fault: String,
    undecided_since: Option<Time>,
}

struct Predecessor {
    /// The condition as it was written.
    text: String,
    /// Each as `{district}/{device}`.
    sensors: Vec<String>,
    state: ConditionState,
}

#[derive(Clone, Copy)]
pub(super) struct ConditionState {
    pub(super) latch: Latch,
    pub(super) is_trusted: bool,
}

impl Watch {
    /// Creates a `Watch` for each of a schedule's sensor conditions in `when`. Each continues from the state that
    /// `record` has stored for the same condition text.
    pub(super) fn restore(when: &[String], record: &message::ScheduleContent) -> Vec<Self> {
        let cells: Vec<Json> = serde_json::from_str(&record.conditions).unwrap_or_default();
        let (rows, _) = cells.as_chunks::<4>();
        let sensors_of = |text: &ConditionText| text.sensors().iter().map(|it| resolve(it, &record.name)).collect();
        let watch = |text: &String| {
            let parsed = ConditionText::parse(text).expect("a schedule has valid conditions");
            let stored = rows.iter().find_map(|row| ConditionState::of_row(row, text));
            let predecessor = |row: &[Json; 4]| {
                let text = row[0].as_str().filter(|text| !when.iter().any(|kept| kept == text))?;
                let other = ConditionText::parse(text).ok().filter(|other| other.rule() == parsed.rule())?;
                let state = ConditionState::of_row(row, text)?;
                Some(Predecessor { text: text.to_owned(), sensors: sensors_of(&other), state })
            };
            let predecessors =
                if stored.is_none() { rows.iter().filter_map(predecessor).collect() } else { Vec::new() };
            let sensors = sensors_of(&parsed);
            Self {
                text: text.clone(),
                sensors,
                parsed,
                stored,
                predecessors,
                fault: String::new(),
                undecided_since: None,
            }
        };
        when.iter().map(watch).collect()
    }

    /// Encodes the states of `watches` as the value of the record's attribute `conditions`.
    pub(super) fn encode(watches: &[Self]) -> String {
        let rows = watches.iter().filter_map(|watch| Some(watch.stored?.to_row(&watch.text)));
        let predecessors = watches.iter().flat_map(|watch| &watch.predecessors);
        let predecessors: BTreeMap<&str, ConditionState> = predecessors.map(|it| (&*it.text, it.state)).collect();
        let rows = rows.chain(predecessors.into_iter().map(|(text, state)| state.to_row(text)));
        Json::Array(rows.take(watches.len()).flatten().collect()).to_string()
    }

    /// Evaluates the condition. Returns `false`, and leaves the state unchanged, if that is not possible at the moment.
    pub(super) fn advance(&mut self, copies: &mut Copies, ctx: &PlanContext<'_>) -> bool {
        let mut twins = Vec::new();
        let (mut unregistered, mut unknown) = (None, None);
        for name in &self.sensors {
            match copies.sensor(name, ctx) {
                Sighting::Found(twin) => twins.push(twin),
                Sighting::NotRegistered => unregistered = Some(name),
                Sighting::Unknown => unknown = Some(name),
            }
        }
        if twins.len() == self.sensors.len() {
            let is_its_name = |(name, twin): (&String, &Arc<message::Twin>)| {
                *name == twin.name || twin.former_names.iter().any(|former| former.name == *name)
            };
            let is_same = |it: &Predecessor| it.sensors.iter().zip(&twins).all(is_its_name);
            let same = std::mem::take(&mut self.predecessors).into_iter().find(is_same);
            self.stored = self.stored.or(same.map(|it| it.state));
        }
        let before = self.stored.map(|state| state.latch).unwrap_or_default();
        let outcome = match (unregistered, unknown) {
            // If a sensor is out of service, the schedule stops controlling its devices, but reports no fault.
            _ if twins.iter().any(|twin| is_out_of_service(twin)) => Some(Err(String::new())),
            (Some(name), _) => Some(Err(text::about(name, text::NOT_REGISTERED))),
            (None, Some(_)) => None,
            (None, None) => self.step(before, &twins, ctx),
        };
        self.undecided_since = outcome.is_none().then(|| self.undecided_since.unwrap_or(ctx.now));
        let outcome = match outcome {
            Some(outcome) => outcome,
            None if self.undecided_since.is_some_and(|since| ctx.now.since(since) < UNDECIDED_MAX) => return false,
            None => Err(schedule::text::unreadable(unknown.unwrap_or(&self.sensors[0]))),
        };
        let latch = outcome.as_ref().map_or(before, |latch| *latch);
        self.stored = Some(ConditionState { latch, is_trusted: outcome.is_ok() });
        self.predecessors.clear();
        self.fault = outcome.err().unwrap_or_default();
        true
    }

    fn step(
        &self,
        before: Latch,
        twins: &[Arc<message::Twin>],
        ctx: &PlanContext<'_>,
    ) -> Option<Result<Latch, String>> {
        let kinds: Vec<_> = twins.iter().map(|twin| ctx.catalog.kind(&twin.kind).cloned()).collect::<Option<_>>()?;
        let condition = match Condition::bind(&self.parsed, &kinds) {
            Ok(condition) => condition,
            Err(cause) => return Some(Err(cause)),
        };
        let sensors: Vec<_> = twins.iter().zip(&kinds).map(|(twin, kind)| sensor_of(twin, kind)).collect();
        let outcome = condition.step(before, &sensors, ctx.now);
        let was_trusted = self.stored.is_some_and(|state| state.is_trusted);
        let may_reconnect = was_trusted && ctx.now.since(ctx.started) < RECONNECT_MAX;
        // Evaluate again at time 0, which disables the check of the reading's age. If that succeeds, age is the only
        // problem.
        let is_only_old = outcome.is_err() && condition.step(before, &sensors, Time(0)).is_ok();
        if may_reconnect && is_only_old { None } else { Some(outcome) }
    }
}

impl ConditionState {
    /// Decodes one condition's state from the four JSON values that a schedule's record stores for it. Returns `None`
    /// if they are invalid or belong to a condition other than `text`.
    fn of_row([condition, is_met, is_trusted, since_s]: &[Json; 4], text: &str) -> Option<Self> {
        if condition.as_str() != Some(text) {
            return None;
        }
        let since_s = since_s.as_i64().filter(|since_s| *since_s != 0);
        let changing_since = since_s.map(|since_s| Time(since_s.saturating_mul(SECOND_US)));
        Some(Self { latch: Latch { is_met: is_met.as_bool()?, changing_since }, is_trusted: is_trusted.as_bool()? })
    }

    fn to_row(self, text: &str) -> [Json; 4] {
        let since_s = self.latch.changing_since.map_or(0, |since| since.0 / SECOND_US);
        [json!(text), json!(self.latch.is_met), json!(self.is_trusted), json!(since_s)]
    }
}

/// Whether a schedule would steer by an `attribute` of `twin`.
pub fn is_trusted_by_schedules(twin: &message::Twin, kind: &Kind, attribute: AttributeNumber, now: Time) -> bool {
    !is_out_of_service(twin) && sensor_of(twin, kind).trusted(attribute, now).is_ok()
}

fn is_out_of_service(twin: &message::Twin) -> bool {
    twin.availability.as_ref().is_some_and(|it| it.out_of_service.is_some())
}

/// Converts a twin into the sensor on which the conditions of schedules are evaluated.
pub fn sensor_of<'a>(twin: &'a message::Twin, kind: &'a Kind) -> Sensor<'a> {
    // An expected delay postpones alarms, but does not let a schedule steer by older values.
    let undelayed_s = twin.reporting.as_ref().map(|it| it.silent_after_s.saturating_sub(it.delay_allowance_s));
    let silent_after = undelayed_s.map(|seconds| Duration::from_secs(seconds.into()));
    let mut sensor =
        Sensor { name: &twin.name, kind, reported: BTreeMap::new(), stated: BTreeMap::new(), silent_after };
    for reported in &twin.reported {
        let Some((number, value)) = numbered(reported.attribute, reported.value.as_ref()) else { continue };
        let observed = Time(reported.observed_us);
        sensor.reported.insert(number, Reported { value, observed, quality: quality(reported.quality) });
    }
    // Keep only the first desired value of each attribute, since that is the one in force.
    for desired in twin.desired.iter().filter(|desired| desired.bound == 0) {
        let Some((number, value)) = numbered(desired.attribute, desired.value.as_ref()) else { continue };
        sensor.stated.entry(number).or_insert(value);
    }
    sensor
}

fn numbered(attribute: u32, value: Option<&message::Value>) -> Option<(AttributeNumber, ValueRef<'_>)> {
    Some((AttributeNumber::from_message(attribute)?, ValueRef::from_message(value?)?))
}
