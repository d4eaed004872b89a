//! The power that an outlet may draw, now and after each of its desired values ends, according to its twin. Pure.

use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Bound, DesiredValue, Priority, Twin, Value};
use kvarter_records::kinds::ev_charger;

pub(super) const LIMIT: &str = ev_charger::CHARGING_LIMIT.key.name;
/// Interval at which a limit is sent to the station again.
pub(super) const RENEWAL: SignedDuration = SignedDuration::from_mins(5);
/// How long a service's limit stays in force without confirmation from the cluster, if it is above the outlet's
/// fallback limit (its safe state).
const HIGH_LEASE: SignedDuration = SignedDuration::from_mins(15);
/// How long a service's limit stays in force without confirmation from the cluster, if it is at or below the fallback
/// limit (the safe state). It is longer than for high limits, so that in an outage all high limits fall before any low
/// limit rises, and the total power does not peak.
const LOW_LEASE: SignedDuration = SignedDuration::from_mins(30);
/// The voltage between a phase and the neutral conductor (EN 50160).
pub(super) const VOLTS: f64 = 230.0;
/// The lowest current that a car can be offered (IEC 61851).
pub(super) const LOWEST_A: f64 = 6.0;
/// The highest rating of a single-phase outlet: 32 A on one phase.
const ONE_PHASE_W: f64 = 7_400.0;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Allowance {
    /// The limits in order of precedence. The first is in force, and each later one applies once those before it have
    /// ended.
    pub(super) holds: Vec<Hold>,
    /// The fallback limit that applies after all limits in `holds` have ended, or `None` for the station's own control.
    pub(super) safe_w: Option<f64>,
    pub(super) phases: u8,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Hold {
    pub(super) limit_w: f64,
    pub(super) until: Option<Timestamp>,
    /// Whether the limit also ends when the cluster stops confirming it. An operator's limit does not.
    pub(super) is_leased: bool,
}

impl Allowance {
    /// Returns an allowance that has only the outlet's fallback limit (its safe state). `kind_safe_w` is used if the
    /// outlet has no fallback limit of its own.
    pub(super) fn safe(twin: &Twin, kind_safe_w: Option<f64>) -> Self {
        let own_safe_w = limits(twin).find(|desired| is_safe_state(desired)).and_then(watts);
        let property = |name| twin.value(name).and_then(Value::number);
        let phases = phases(property(ev_charger::POWER_RATING.key.name), property(ev_charger::POWER_MIN.key.name));
        Self { holds: Vec::new(), safe_w: own_safe_w.or(kind_safe_w), phases }
    }

    /// Returns the allowance that the twin's desired values define, or `None` if nothing limits the outlet.
    pub(super) fn desired_by(twin: &Twin, kind_safe_w: Option<f64>) -> Option<Self> {
        // A desired value with the priority `Limit` only caps the next value in order of priority. So that next value
        // decides whether the limit expires when the cluster stops confirming it.
        let wanted = limits(twin).find(|desired| desired.priority() != Priority::Limit);
        let mut values = limits(twin);
        let in_force = values.next()?;
        let mut holds = vec![hold(in_force, wanted.is_none_or(is_leased))?];
        let following = values.filter(|desired| !is_leased(desired));
        holds.extend(following.filter_map(|desired| hold(desired, false)));
        Some(Self { holds, ..Self::safe(twin, kind_safe_w) })
    }

    /// Gives a fixed end time to each limit that needs regular confirmation by the cluster (a leased limit), counted
    /// from when it was last `confirmed`.
    pub(super) fn leased_at(mut self, confirmed: Timestamp) -> Self {
        for hold in self.holds.iter_mut().filter(|hold| hold.is_leased) {
            let is_high = self.safe_w.is_some_and(|safe_w| hold.limit_w > safe_w);
            let end = confirmed + if is_high { HIGH_LEASE } else { LOW_LEASE };
            *hold = Hold { until: Some(hold.until.map_or(end, |until| until.min(end))), is_leased: false, ..*hold };
        }
        self
    }

    /// Removes the limits that have ended by `now`, or that will end before they come into force. If none is left, the
    /// safe state becomes the limit.
    pub(super) fn at(mut self, now: Timestamp) -> Self {
        let mut turn = now;
        self.holds.retain(|hold| {
            let end = hold.until.unwrap_or(Timestamp::MAX);
            let has_turn = end > turn;
            if has_turn && !hold.is_leased {
                turn = end;
            }
            has_turn
        });
        if self.holds.is_empty() {
            self.holds.extend(self.safe_w.map(|limit_w| Hold { limit_w, until: None, is_leased: false }));
        }
        self
    }

    pub(super) fn limit_w(&self) -> Option<f64> {
        self.holds.first().map(|hold| hold.limit_w)
    }

    pub(super) fn next_end(&self) -> Option<Timestamp> {
        self.holds.first()?.until
    }
}

/// Guesses the number of phases: three, unless the outlet can charge with less power than three phases need. Three is
/// the safe guess, because a current computed for one phase would triple the power on three.
fn phases(rating_w: Option<f64>, lowest_w: Option<f64>) -> u8 {
    let phase_min_w = LOWEST_A * VOLTS;
    match (rating_w, lowest_w) {
        (Some(rating_w), Some(lowest_w)) if rating_w <= ONE_PHASE_W && lowest_w < 2.0 * phase_min_w => 1,
        (Some(rating_w), None) if rating_w < 3.0 * phase_min_w => 1,
        _ => 3,
    }
}

/// Returns the twin's desired charging limits, starting with the one in force.
fn limits(twin: &Twin) -> impl Iterator<Item = &DesiredValue> {
    let values = twin.desired.iter().chain(&twin.outranked);
    values.filter(|desired| desired.attribute == LIMIT && desired.bound() == Bound::Unspecified)
}

fn is_safe_state(desired: &DesiredValue) -> bool {
    desired.priority() == Priority::Default && desired.until_time.is_none()
}

fn is_leased(desired: &DesiredValue) -> bool {
    matches!(desired.priority(), Priority::Service | Priority::Default)
}

fn hold(desired: &DesiredValue, is_leased: bool) -> Option<Hold> {
    let until = desired.until_time.and_then(|until| Timestamp::try_from(SystemTime::try_from(until).ok()?).ok());
    Some(Hold { limit_w: watts(desired)?, until, is_leased })
}

fn watts(desired: &DesiredValue) -> Option<f64> {
    desired.value.as_ref()?.number()
}
