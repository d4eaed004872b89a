//! Learns how long the cars of a charger stay and what they take, for those that name no departure.

use kvarter_control::Time;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_conventions::time::as_u32::DAY_MINUTES;
use prost::Message;

use super::session::Visit;
use crate::whole::whole;

/// A charger remembers this many stays: about three months of a private one.
const REMEMBERED: usize = 60;

/// Nothing is expected from fewer similar stays.
const SIMILAR_MIN: usize = 10;

/// Stays are similar if they begin this near to the same time of day, minutes.
const SIMILAR_MINUTES: u32 = 120;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Stay {
    /// The time of day, UTC.
    #[prost(uint32, tag = "1")]
    arrival_minute: u32,
    #[prost(uint32, tag = "2")]
    minutes: u32,
    /// Rounded up.
    #[prost(uint32, tag = "3")]
    energy_kwh: u32,
}

/// A cautious estimate for a car.
pub(super) struct Expected {
    pub(super) departure: Time,
    /// Beyond what it has got.
    pub(super) needed_kwh: f64,
}

pub(super) fn learn(stays: &mut Vec<Stay>, visit: Visit, departed: Time) {
    stays.push(Stay::of(visit, departed));
    stays.drain(..stays.len().saturating_sub(REMEMBERED));
}

/// A departure so early, and a need so high, that a car beats each with the probability `risk`. `None`: too few stays
/// are known for that.
pub(super) fn expect(stays: &[Stay], visit: Visit, now: Time, risk: f64) -> Option<Expected> {
    let own = Stay::of(visit, now);
    let similar = stays.iter().filter(|stay| stay.is_similar(own));
    let mut minutes: Vec<u32> = similar.clone().map(|stay| stay.minutes).filter(|it| *it > own.minutes).collect();
    if minutes.len() < SIMILAR_MIN {
        return None;
    }
    minutes.sort_unstable();
    let stay_minutes = *minutes.get(rank(risk, minutes.len())?)?;
    let mut energies_kwh: Vec<u32> = similar.map(|stay| stay.energy_kwh).collect();
    energies_kwh.sort_unstable_by(|one, other| other.cmp(one));
    let energy_kwh = *energies_kwh.get(rank(risk, energies_kwh.len())?)?;
    Some(Expected {
        departure: Time(visit.arrived_us).plus_seconds(60.0 * f64::from(stay_minutes)),
        needed_kwh: f64::from(energy_kwh) - visit.energy_kwh,
    })
}

/// The last index in a sorted sample that a new value comes before with a probability of at most `risk`.
fn rank(risk: f64, count: usize) -> Option<usize> {
    (whole(risk * (count + 1) as f64) as usize).checked_sub(1)
}

impl Stay {
    fn of(visit: Visit, until: Time) -> Self {
        let arrived = Time(visit.arrived_us);
        Self {
            arrival_minute: whole(arrived.seconds().rem_euclid(24.0 * HOUR_S) / 60.0),
            minutes: whole(until.since(arrived).as_secs_f64() / 60.0),
            energy_kwh: whole(visit.energy_kwh.ceil()),
        }
    }

    fn is_similar(self, other: Self) -> bool {
        let apart = self.arrival_minute.abs_diff(other.arrival_minute);
        apart.min(DAY_MINUTES.saturating_sub(apart)) <= SIMILAR_MINUTES
    }
}
