//! Estimates how much less water exceeds the permitted outflows than with open gates.
//!
//! Each basin has a counterpart that gets the same rain. Its gate is open while the service steers the real one, and holds
//! the limit while the service only advises. Flows are m³/h.

use kvarter_control::{Mode, Scope};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::Flood;
use super::gates::Storage;

/// How the counterpart differs from the real basin.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Counterpart {
    #[prost(bool, tag = "1")]
    is_open: bool,
    #[prost(double, tag = "2")]
    extra_held_m3: f64,
    /// In the last period. It reaches the counterpart below in the next one.
    #[prost(double, tag = "3")]
    extra_released_m3: f64,
}

/// Since the last decision.
pub(super) fn avoided_m3(scope: &mut Scope<'_, Flood>, storages: &[Storage<'_>]) -> f64 {
    let hours = scope.elapsed.as_secs_f64() / HOUR_S;
    if hours == 0.0 {
        return 0.0;
    }
    let is_open = scope.mode() == Mode::Automatic;
    let counterpart = |storage: &Storage<'_>| {
        let known = storage.volume.counterpart.filter(|known| known.is_open == is_open);
        known.unwrap_or(Counterpart { is_open, ..Counterpart::default() })
    };
    let mut extra_excess_m3 = 0.0;
    for storage in storages {
        let above = storages.iter().filter(|other| other.drains_into(storage));
        let extra_inflow_m3: f64 = above.map(|other| counterpart(other).extra_released_m3).sum();
        let mut own = counterpart(storage);
        own.extra_held_m3 += extra_inflow_m3;
        let outflow = own.release(storage, hours);
        if let Some(limit) = storage.twin.outflow_max() {
            extra_excess_m3 += (outflow.max(limit) - storage.outflow.max(limit)) * hours;
        }
        if Some(own) != storage.volume.counterpart {
            let mut trend = storage.volume;
            trend.counterpart = Some(own);
            scope.store(storage.twin, trend);
        }
    }
    if is_open { extra_excess_m3 } else { -extra_excess_m3 }
}

impl Counterpart {
    /// Returns its outflow in a period.
    fn release(&mut self, real: &Storage<'_>, hours: f64) -> f64 {
        let extra_free_m3 = (real.capacity_m3 - real.volume.value).max(0.0);
        let outflow = match real.twin.outflow_max() {
            Some(limit) if !self.is_open && real.has_gate() => {
                let available = real.outflow + self.extra_held_m3 / hours;
                let against_overflow = available - extra_free_m3 / hours;
                if real.may_exceed { available.min(limit).max(against_overflow) } else { available.min(limit) }
            }
            _ if !self.is_open => real.outflow + self.extra_held_m3 / hours,
            _ => {
                let volume_m3 = real.volume.value + self.extra_held_m3;
                real.open_flow_at(volume_m3).min(real.outflow + volume_m3 / hours)
            }
        };
        let outflow = outflow.max(0.0);
        self.extra_released_m3 = (outflow - real.outflow) * hours;
        self.extra_held_m3 = (self.extra_held_m3 - self.extra_released_m3).min(extra_free_m3);
        outflow
    }
}
