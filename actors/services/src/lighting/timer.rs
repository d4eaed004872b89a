//! The dimming timer: one lower level between two times of the night.

use kvarter_control::kinds::lighting::reason;
use kvarter_control::kinds::{self, lighting};
use kvarter_control::{Reason, Scope, Time};

use super::Lighting;
use crate::clock::{LocalClock, time};

pub(super) struct Timer {
    is_dimming: bool,
    /// Percent.
    dimmed_level: f64,
    /// When it begins or ends next.
    switches: Time,
    /// Local time.
    from_h: f64,
    until_h: f64,
}

impl Timer {
    /// With equal times, it never dims.
    pub(super) fn read(scope: &Scope<'_, Lighting>) -> Self {
        let from_h = scope.setting(lighting::TIMER_FROM).unwrap_or_default();
        let until_h = scope.setting(lighting::TIMER_UNTIL).unwrap_or_default();
        let length_h = (until_h - from_h).rem_euclid(24.0);
        let since_start_h = (scope.hour_of_week(scope.now) - from_h).rem_euclid(24.0);
        let is_dimming = since_start_h < length_h;
        let switch_h = if is_dimming { until_h } else { from_h };
        Self {
            is_dimming,
            dimmed_level: scope.setting(lighting::TIMER_LEVEL).unwrap_or(100.0),
            switches: next_time_at(scope, switch_h),
            from_h,
            until_h,
        }
    }

    /// The level in the dark of a lamp with this minimum, percent.
    pub(super) fn level(&self, minimum: f64) -> f64 {
        if self.is_dimming { self.dimmed_level.max(minimum) } else { 100.0 }
    }

    pub(super) fn baseline(&self) -> Reason<kinds::Lighting> {
        reason::baseline_timer(self.dimmed_level, &clock(self.from_h), &clock(self.until_h))
    }

    pub(super) fn reason(&self, minimum: f64) -> Reason<kinds::Lighting> {
        if self.is_dimming {
            reason::timer_dims(self.level(minimum), self.switches)
        } else {
            reason::timer_waits(self.switches)
        }
    }
}

/// `22:30` for 22.5.
fn clock(hour: f64) -> String {
    let minutes = (60.0 * hour).round();
    format!("{:02.0}:{:02.0}", (minutes / 60.0).floor(), minutes % 60.0)
}

/// When the clocks next show this hour, also if they are changed before.
fn next_time_at(scope: &Scope<'_, Lighting>, hour: f64) -> Time {
    let local_clock = LocalClock::of(scope);
    let now_s = scope.now.seconds();
    let today = local_clock.day(now_s);
    let today_s = local_clock.time_s(today, hour);
    time(if today_s > now_s { today_s } else { local_clock.time_s(today + 1, hour) })
}
