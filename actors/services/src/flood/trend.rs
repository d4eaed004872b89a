//! How fast the volume of a basin or the level at a station rises, and whether its sensor is frozen or erratic.

use kvarter_control::{Time, stored_times};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::comparison::Counterpart;

/// The rise for warnings is smoothed over this time, hours.
const SMOOTHED_H: f64 = 0.15;

/// That is too slow if the rise of about the last minute reaches the top within a quarter of an hour. Ripples do not.
const RECENT_H: f64 = 1.0 / 60.0;
const URGENT_H: f64 = 0.25;

/// Between readings that are closer than this, a small step would look like a torrent, so the recent rise counts, hours.
const INTERVAL_MIN_H: f64 = 5.0 / HOUR_S;

/// The maximum of `minutesLeft`, which also means never.
const MINUTES_LEFT_MAX: f64 = 999.0;

/// A volume is frozen if it has not changed for this long, hours, while its gate passes this much more water. The flow
/// grows with the root of the depth, so the water then stands a third higher.
const UNCHANGED_MIN_H: f64 = 1.0 / 6.0;
const FLOW_RISE_MAX: f64 = 1.15;

/// A sensor is erratic if it changes by this factor so many times in a row. Water does so once or twice at most.
const JUMP_FACTOR: f64 = 4.0;
const JUMPS_MAX: u32 = 4;

/// Counts how many changes of a value in a row were jumps.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Jumps {
    #[prost(double, tag = "1")]
    last: f64,
    #[prost(uint32, tag = "2")]
    count: u32,
}

impl Jumps {
    /// Changes below `floor` are no jumps.
    pub(super) fn observe(&mut self, value: f64, floor: f64) {
        if value != self.last {
            let larger = value.max(self.last);
            let is_jump = larger > floor && larger > JUMP_FACTOR * value.min(self.last);
            self.count = if is_jump { self.count.saturating_add(1) } else { 0 };
            self.last = value;
        }
    }

    pub(super) fn is_erratic(self) -> bool {
        self.count >= JUMPS_MAX
    }
}

/// Rises are for an hour.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Trend {
    #[prost(double, tag = "1")]
    pub(super) value: f64,
    /// Seconds since 1970.
    #[prost(double, tag = "2")]
    observed_s: f64,
    #[prost(double, tag = "3")]
    pub(super) rise: f64,
    #[prost(double, tag = "4")]
    pub(super) smoothed_rise: f64,
    /// For how long the value has been exactly the same.
    #[prost(double, tag = "5")]
    pub(super) unchanged_h: f64,
    /// What the basin's open gate would have passed at the beginning of that time, m³/h.
    #[prost(double, optional, tag = "6")]
    first_open_flow: Option<f64>,
    /// It stays so until the value changes.
    #[prost(bool, tag = "7")]
    pub(super) is_frozen: bool,
    /// Of a basin's volume, and of what its open gate would pass.
    #[prost(message, required, tag = "8")]
    pub(super) volume_jumps: Jumps,
    #[prost(message, required, tag = "9")]
    pub(super) flow_jumps: Jumps,
    #[prost(double, tag = "10")]
    pub(super) recent_rise: f64,
    #[prost(message, optional, tag = "11")]
    pub(super) counterpart: Option<Counterpart>,
    /// When a basin's outflow was first seen above its limit, seconds since 1970. `None`: it keeps the limit.
    #[prost(double, optional, tag = "12")]
    pub(super) above_limit_since_s: Option<f64>,
}

stored_times!(Trend { observed_s: forget, above_limit_since_s: restart });

impl Trend {
    pub(super) fn is_before(&self, time: Time) -> bool {
        self.observed_s < time.seconds()
    }

    pub(super) fn observe(&mut self, value: f64, observed: Time) {
        let is_first = self.observed_s == 0.0;
        let hours = (observed.seconds() - self.observed_s).max(1.0) / HOUR_S;
        let step = value - self.value;
        self.rise = step / hours;
        self.smoothed_rise = self.rise + (self.smoothed_rise - self.rise) * (-hours / SMOOTHED_H).exp();
        self.recent_rise = self.rise + (self.recent_rise - self.rise) * (-hours / RECENT_H).exp();
        if hours < INTERVAL_MIN_H {
            self.rise = self.recent_rise;
        }
        self.value = value;
        self.observed_s = observed.seconds();
        if step == 0.0 && !is_first {
            self.unchanged_h += hours;
        } else {
            self.unchanged_h = 0.0;
            self.first_open_flow = None;
            self.is_frozen = false;
        }
    }

    /// Compares an unchanged volume with what the basin's gate would pass if it were open, m³/h.
    pub(super) fn check_against(&mut self, open_flow: f64) {
        if self.unchanged_h > 0.0 {
            let first = *self.first_open_flow.get_or_insert(open_flow);
            self.is_frozen |= self.unchanged_h >= UNCHANGED_MIN_H && open_flow > FLOW_RISE_MAX * first;
        }
    }

    pub(super) fn minutes_until(&self, top: f64) -> f64 {
        let headroom = top - self.value;
        let is_urgent = self.recent_rise * URGENT_H > headroom;
        let rise = if is_urgent { self.smoothed_rise.max(self.recent_rise) } else { self.smoothed_rise };
        let hours = headroom / rise.max(f64::MIN_POSITIVE);
        (60.0 * hours).clamp(0.0, MINUTES_LEFT_MAX).round()
    }
}
