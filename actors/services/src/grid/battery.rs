//! A battery that can be steered, and the power that it is to give. Powers are positive when it discharges.

use std::time::Duration;

use kvarter_control::kinds::battery::{METER, PLAN, POWER_SETPOINT, TRANSFORMER};
use kvarter_control::kinds::electricity_meter::TOTAL_ACTIVE_POWER;
use kvarter_control::kinds::grid::{reason, text};
use kvarter_control::kinds::{self, ElectricityMeter};
use kvarter_control::{Reason, Scope, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::area::Area;
use super::purpose::{Action, Purpose};
use super::{Grid, HOLD, Site};
use crate::prices::QUARTER;

/// Efficiency of charging and of discharging that plans assume, 0 to 1.
pub(super) const EFFICIENCY: f64 = 0.92;

/// The guard is given as the reason once it changes the power by this share of the rating.
const NOTABLE_CHANGE: f64 = 0.02;

/// The band of charge of a battery that has none of its own, percent. The kind's interlocks enforce the same.
const CHARGE_MIN_PERCENT: f64 = 10.0;
const CHARGE_MAX_PERCENT: f64 = 90.0;

/// A battery without a rating is assumed to empty in this time, hours.
const DISCHARGE_H: f64 = 2.0;

/// A battery's meter must report each minute. The input has no such limit, since the district's other meters are slower.
const METER_AGE_MAX: Duration = Duration::from_mins(2);

pub(super) struct Battery<'a> {
    pub(super) twin: Twin<'a, kinds::Battery>,
    /// The load of its site, without the battery.
    pub(super) load_kw: f64,
    pub(super) rating_kw: f64,
    /// Energy between its lowest and its highest charge.
    pub(super) band_kwh: f64,
    /// The share of that which it has.
    pub(super) level: f64,
    pub(super) power_kw: f64,
    /// `None`: it has no plan yet.
    pub(super) purpose: Option<Purpose>,
    /// What the plan asks for at the current load.
    planned_kw: f64,
    pub(super) desired_kw: f64,
    /// A trial runs the baseline instead of the plan.
    runs_baseline: bool,
}

/// The batteries that can be planned. The others rest. `load_kw` is the transformer's without batteries.
pub(super) fn usable<'a>(scope: &mut Scope<'a, Grid>, area: Area<'a>, load_kw: Option<f64>) -> Vec<Battery<'a>> {
    let twins = area.twins(scope, TRANSFORMER);
    let share_kw = load_kw.map(|load_kw| load_kw / twins.len() as f64);
    let mut batteries = Vec::new();
    for twin in twins {
        match Battery::read(scope, twin, share_kw) {
            Ok(battery) => batteries.push(battery),
            Err(lacking) => {
                scope.fall_back(twin, &lacking);
                scope.set_for(twin, POWER_SETPOINT, 0.0, HOLD);
                let failed_meter = scope.linked(twin, METER).filter(|meter| metered_kw(scope, *meter).is_none());
                let reason = failed_meter.map_or_else(reason::lacks_input, |meter| reason::lacks_meter(meter.name()));
                scope.explain(twin, reason);
                scope.publish_plan(twin, PLAN, []);
            }
        }
    }
    batteries
}

pub(super) fn rating_kw(battery: Twin<'_, kinds::Battery>) -> Option<f64> {
    battery.power_rating().or(battery.capacity().map(|capacity_kwh| capacity_kwh / DISCHARGE_H))
}

/// How fast the stored energy rises at this power.
pub(super) fn stored_kw(discharge_kw: f64, efficiency: f64) -> f64 {
    if discharge_kw > 0.0 { -discharge_kw / efficiency } else { -discharge_kw * efficiency }
}

impl<'a> Battery<'a> {
    /// The error names what is lacking.
    fn read(scope: &Scope<'a, Grid>, twin: Twin<'a, kinds::Battery>, share_kw: Option<f64>) -> Result<Self, String> {
        let share_kw = share_kw.ok_or(text::RESTS_WITHOUT_LOAD)?;
        let power_kw = twin.active_power().ok_or_else(|| text::rests_without("activePower"))?;
        let charge = twin.state_of_charge().ok_or_else(|| text::rests_without("stateOfCharge"))?;
        let capacity_kwh = twin
            .capacity()
            .filter(|capacity_kwh| *capacity_kwh > 0.0)
            .ok_or_else(|| text::rests_without("capacity"))?;
        let rating_kw = rating_kw(twin).ok_or_else(|| text::rests_without("powerRating"))?;
        let load_kw = match scope.linked(twin, METER) {
            Some(meter) => power_kw + metered_kw(scope, meter).ok_or(text::RESTS_WITHOUT_METER)?,
            None => share_kw,
        };
        let charge_min = twin.state_of_charge_min().unwrap_or(CHARGE_MIN_PERCENT);
        let band = twin.state_of_charge_max().unwrap_or(CHARGE_MAX_PERCENT) - charge_min;
        if band <= 0.0 {
            return Err(text::RESTS_WITHOUT_ROOM.to_owned());
        }
        let band_kwh = capacity_kwh * band / 100.0;
        let level = (charge - charge_min) / band;
        let mut battery = Self {
            twin,
            load_kw,
            rating_kw,
            band_kwh,
            level,
            power_kw,
            purpose: None,
            planned_kw: 0.0,
            desired_kw: 0.0,
            runs_baseline: scope.runs_baseline(),
        };
        if let Some(site) = scope.item(twin) {
            battery.follow(site);
        }
        Ok(battery)
    }

    /// Makes up for the difference between the site's load and the planned one. For that it neither exports nor buys
    /// more than was planned, and a battery that is to rest does so.
    pub(super) fn follow(&mut self, site: &Site) {
        self.purpose = site.purpose;
        let power_kw = site.purpose.and_then(Purpose::discharge_kw).map_or(0.0, |planned_kw| {
            let lowest_kw = planned_kw.min(self.load_kw).min(0.0);
            let highest_kw = planned_kw.max(self.load_kw).max(0.0);
            (self.load_kw - site.planned_kw).clamp(lowest_kw, highest_kw)
        });
        self.desire(if self.runs_baseline { self.load_kw } else { power_kw });
        self.planned_kw = self.desired_kw;
    }

    /// Takes on a power as far as it can keep it until the next plan. An operator's value stays.
    pub(super) fn desire(&mut self, power_kw: f64) {
        let possible_kw = power_kw.clamp(-self.lasting_kw(1.0 - self.level), self.lasting_kw(self.level));
        self.desired_kw = self.twin.overridden(POWER_SETPOINT).unwrap_or(possible_kw);
    }

    /// Sets the desired power, in whole watts, and records the reason.
    pub(super) fn order(&self, scope: &mut Scope<'_, Grid>, area: Area<'_>) {
        scope.set_for(self.twin, POWER_SETPOINT, (self.desired_kw * 1_000.0).round() / 1_000.0, HOLD);
        scope.explain(self.twin, self.reason(area));
    }

    fn reason(&self, area: Area<'_>) -> Reason<kinds::Grid> {
        if let Some(power_kw) = self.twin.overridden(POWER_SETPOINT) {
            return reason::overridden(power_kw);
        }
        let change_kw = self.desired_kw - self.planned_kw;
        let is_reversed = Action::at(self.desired_kw) != Action::at(self.planned_kw);
        let is_changed = is_reversed || change_kw.abs() > NOTABLE_CHANGE * self.rating_kw;
        match area.limit_kw() {
            Some(limit_kw) if is_changed && change_kw > 0.0 => reason::relieves(limit_kw),
            Some(limit_kw) if is_changed => reason::absorbs(limit_kw),
            _ if self.runs_baseline => reason::trial(),
            _ => self.purpose.map_or_else(reason::rests, |purpose| self.reason_by_plan(purpose)),
        }
    }

    /// [`Self::follow`] may have changed the planned power, and also its direction.
    fn reason_by_plan(&self, purpose: Purpose) -> Reason<kinds::Grid> {
        let power_kw = self.desired_kw.abs();
        let headroom = if purpose.action() == Action::Charge { 1.0 - self.level } else { self.level };
        match Action::at(self.desired_kw) {
            action if action == purpose.action() => purpose.reason(power_kw),
            Action::Discharge => reason::discharges_for_load(power_kw, self.load_kw),
            Action::Charge => reason::charges_for_load(power_kw, self.load_kw),
            Action::Rest if Action::at(self.lasting_kw(headroom)) == Action::Rest => reason::rests_at_limit(),
            Action::Rest => reason::rests_for_load(self.load_kw),
        }
    }

    /// The power at which this share of its band lasts until the next plan.
    fn lasting_kw(&self, share: f64) -> f64 {
        (share * self.band_kwh * HOUR_S / QUARTER.as_secs_f64()).clamp(0.0, self.rating_kw)
    }
}

fn metered_kw(scope: &Scope<'_, Grid>, meter: Twin<'_, ElectricityMeter>) -> Option<f64> {
    if scope.now.since(meter.observed(TOTAL_ACTIVE_POWER)?) > METER_AGE_MAX {
        return None;
    }
    Some(meter.total_active_power()? / 1_000.0)
}
