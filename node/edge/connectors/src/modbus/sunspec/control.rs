//! The controls that limit an inverter and set a battery's power. Pure.
//!
//! A control is used only if the device implements its revert timeout, after which it drops the value. The timeout is
//! written first. The value is written only after a poll has shown the timeout, because some devices acknowledge a
//! write and ignore it.

use std::time::Duration;

use super::Maker;
use super::point::Type::{I16, I32, U16, U32};
use super::point::{Point, Poll, plain, scaled};
use super::readings::{RATE_MAX, exceeds_limit, has_panels};
use crate::modbus::register::{Registers, Write};
use crate::observation::Refusal;
use crate::plant::model::SharedOrder;

#[derive(Clone, Copy)]
pub(super) struct Control {
    form: Form,
    value: Point,
    enable: Point,
    revert_time: Point,
    /// The point that decides whether the control stays enabled, with a fallback value, after the revert time.
    enable_after_revert: Option<Point>,
    value_after_revert: Option<Point>,
}

/// How the value of a control is expressed.
#[derive(Clone, Copy, PartialEq)]
enum Form {
    /// A percentage of the inverter's maximum power.
    Percent,
    /// The power of the whole inverter in watts, positive when it feeds in.
    Watts,
    /// A maximum discharge rate and, in [`CHARGE_RATE`], a maximum charge rate, as percentages of [`RATE_MAX`]. A
    /// negative rate forces the opposite direction, so two rates with opposite signs pin the battery to exactly one
    /// power.
    Rates,
}

/// The power limit of SunSpec model 704: `WMaxLimPct`, `WMaxLimPctEna`, `WMaxLimPctRvrtTms`, `WMaxLimPctEnaRvrt`,
/// `WMaxLimPctRvrt`.
const LIMIT_704: Control = Control {
    form: Form::Percent,
    value: scaled(704, 13, U16, 52),
    enable: plain(704, 12, U16),
    revert_time: plain(704, 16, U32),
    enable_after_revert: Some(plain(704, 15, U16)),
    value_after_revert: Some(plain(704, 14, U16)),
};
/// The power limit of SunSpec model 123: `WMaxLimPct`, `WMaxLim_Ena`, `WMaxLimPct_RvrtTms`.
const LIMIT_123: Control = Control {
    form: Form::Percent,
    value: scaled(123, 3, U16, 21),
    enable: plain(123, 7, U16),
    revert_time: plain(123, 5, U16),
    enable_after_revert: None,
    value_after_revert: None,
};
/// The power setpoint of SunSpec model 704: `WSet`, `WSetEna`, `WSetRvrtTms`, `WSetEnaRvrt`, `WSetRvrt`.
const POWER_704: Control = Control {
    form: Form::Watts,
    value: scaled(704, 22, I32, 53),
    enable: plain(704, 20, U16),
    revert_time: plain(704, 29, U32),
    enable_after_revert: Some(plain(704, 28, U16)),
    value_after_revert: Some(plain(704, 24, I32)),
};
/// The battery rates of SunSpec model 124: `OutWRte`, `StorCtl_Mod`, `InOutWRte_RvrtTms`.
const POWER_124: Control = Control {
    form: Form::Rates,
    value: scaled(124, 10, I16, 23),
    enable: plain(124, 3, U16),
    revert_time: plain(124, 13, U16),
    enable_after_revert: None,
    value_after_revert: None,
};
/// The SunSpec point `InWRte`, in the register after `OutWRte`.
const CHARGE_RATE: Point = scaled(124, 11, I16, 23);
/// The SunSpec point `WSetMod`, and its value that selects watts.
const POWER_MODE: Point = plain(704, 21, U16);
const IN_WATTS: f64 = 1.0;
/// The power limit, in percent, that does not restrict the inverter.
pub(super) const NO_LIMIT: f64 = 100.0;

/// Returns the controls that can implement `powerLimit`, the preferred one first.
pub(super) fn limits() -> Vec<Control> {
    vec![LIMIT_704, LIMIT_123]
}

/// Returns the controls that can implement `powerSetpoint`, the preferred one first. Model 704 is excluded on a hybrid
/// inverter, where it sets the sum of panels and battery.
pub(super) fn setpoints(poll: Poll<'_>) -> Vec<Control> {
    if has_panels(poll) { vec![POWER_124] } else { vec![POWER_704, POWER_124] }
}

impl Control {
    pub(super) fn is_implemented(self, poll: Poll<'_>) -> bool {
        poll.number(self.enable).is_some() && poll.write(self.value, 0.0).is_some()
    }

    /// Returns whether the control's timer returns the device to its own control, instead of switching to another fixed
    /// value.
    pub(super) fn reverts(self, poll: Poll<'_>) -> bool {
        let has = |point: Option<Point>| point.is_some_and(|point| poll.number(point).is_some());
        has(Some(self.revert_time)) && (has(self.enable_after_revert) || !has(self.value_after_revert))
    }

    /// Returns the value in force, in percent or kW. Returns `None` if the control is disabled or does not demand one
    /// particular value.
    pub(super) fn in_force(self, poll: Poll<'_>) -> Option<f64> {
        if poll.number(self.enable)? != self.enabled() {
            return None;
        }
        let value = poll.number(self.value)?;
        match self.form {
            Form::Percent => Some(value),
            Form::Watts => poll.number(POWER_MODE).is_none_or(|mode| mode == IN_WATTS).then_some(value / 1e3),
            Form::Rates => (poll.number(CHARGE_RATE)? == -value).then_some(value / 100.0 * rate_max_kw(poll)?),
        }
    }

    /// Returns whether the inverter shows a limit that is probably not in force. SMA inverters show an enabled limit of
    /// 0 whatever they generate. For other makers, the measured power must contradict the limit. A limit with a revert
    /// time is trusted, because the inverter may still be ramping down to it.
    pub(super) fn shows_false_limit(self, poll: Poll<'_>) -> bool {
        if self.form != Form::Percent || poll.number(self.revert_time).is_some_and(|seconds| seconds > 0.0) {
            return false;
        }
        let Some(percent) = self.in_force(poll).filter(|percent| *percent < NO_LIMIT) else { return false };
        (poll.maker == Maker::Sma && percent == 0.0) || exceeds_limit(poll, percent)
    }

    pub(super) fn model(self) -> u16 {
        self.enable.model
    }

    /// Returns the limit or setpoint that is in force in this control, or `None` if the control is disabled.
    pub(super) fn order(self, poll: Poll<'_>) -> Option<SharedOrder<Registers>> {
        if poll.number(self.enable)? == 0.0 {
            return None;
        }
        let limits = |point| poll.number(point).is_some_and(|percent| percent < NO_LIMIT);
        let (points, restricts) = match self.form {
            Form::Percent => (1, limits(self.value)),
            Form::Watts => (1, true),
            Form::Rates => (2, limits(self.value) || limits(CHARGE_RATE)),
        };
        Some(SharedOrder { value: poll.content(self.value, points)?, restricts })
    }

    /// Returns the writes that set the control to `number`, in percent or kW. Preparatory settings, such as the revert
    /// timeout, come first. The writes for the value itself are included only once a poll shows those settings.
    pub(super) fn take(self, poll: Poll<'_>, number: f64, revert: Duration) -> Result<Vec<Write>, Refusal> {
        if self.form == Form::Percent {
            self.check_no_other_limit(poll, number, revert)?;
            if number >= NO_LIMIT {
                return Ok(self.release(poll));
            }
        }
        let write = |point, number| poll.write(point, number).ok_or_else(|| unfit(number));
        let mut writes = vec![write(self.revert_time, revert.as_secs_f64())?];
        let mode = (self.form == Form::Watts).then_some((POWER_MODE, IN_WATTS));
        for (point, setting) in self.enable_after_revert.map(|point| (point, 0.0)).into_iter().chain(mode) {
            if poll.number(point).is_some() {
                writes.push(write(point, setting)?);
            }
        }
        let value = match self.form {
            Form::Percent => write(self.value, number)?,
            Form::Watts => write(self.value, number * 1e3)?,
            Form::Rates => {
                let percent = rate_percent(poll, number)?;
                // Write both rates in one request, because devices refuse an intermediate state in which the rates
                // contradict each other.
                let mut rates = write(self.value, percent)?;
                rates.words.extend(write(CHARGE_RATE, -percent)?.words);
                rates
            }
        };
        if writes.iter().all(|setting| poll.contains(setting)) {
            writes.extend([value, write(self.enable, self.enabled())?]);
        }
        Ok(writes)
    }

    /// Fails if a limit is in force that has neither our value nor our revert time. It may be a grid operator's limit,
    /// which our revert timer would end.
    fn check_no_other_limit(self, poll: Poll<'_>, percent: f64, revert: Duration) -> Result<(), Refusal> {
        let has = |point, number| poll.write(point, number).is_some_and(|write| poll.contains(&write));
        let is_ours = has(self.revert_time, revert.as_secs_f64()) || has(self.value, percent);
        match self.in_force(poll) {
            Some(limit) if limit < NO_LIMIT && !is_ours => {
                Err(format!("another controller limits the device to {limit:.0} %; it is steered once that has ended"))
            }
            _ => Ok(()),
        }
    }

    /// Disables the control. Setting a limit of 100 % is not enough, because it would still override the device's own
    /// control, such as its export limit.
    pub(super) fn release(self, poll: Poll<'_>) -> Vec<Write> {
        poll.write(self.enable, 0.0).into_iter().collect()
    }

    fn enabled(self) -> f64 {
        // The enable point of the rates is a bit field, with one bit for each of the two rates.
        if self.form == Form::Rates { 3.0 } else { 1.0 }
    }
}

fn rate_max_kw(poll: Poll<'_>) -> Option<f64> {
    poll.ratings(&[RATE_MAX]).first().map(|rate_w| rate_w / 1e3)
}

fn rate_percent(poll: Poll<'_>, power_kw: f64) -> Result<f64, Refusal> {
    let max_kw = rate_max_kw(poll).ok_or("the device has no battery: its `WChaMax` is 0, or not implemented")?;
    // Allow an excess of 1 W, because services round to whole watts.
    if power_kw.abs() > max_kw + 0.001 {
        return Err(format!("{power_kw} kW is more than the battery's {max_kw} kW"));
    }
    Ok((100.0 * power_kw / max_kw).clamp(-100.0, 100.0))
}

fn unfit(number: f64) -> Refusal {
    format!("{number} does not fit into its SunSpec point with the device's scale factor")
}
