//! The heat balance of a building: the power that it needs, as a sum of terms for its losses, its stores and its free heat.
//!
//! `fit` learns the factors of these terms from metered energy, and `savings` runs two controls on them. Heat is counted as
//! the electricity that the heat pump would need for it at 0 °C outdoors.

/// Walls follow the rooms with this time constant, hours. Assumed.
const WALLS_H: f64 = 4.0;

/// A heat pump's efficiency falls with the difference between its water and the outdoor air, as Carnot's does, and does
/// not rise further below the least difference. Assumed.
const WATER_C: f64 = 45.0;
const LIFT_MIN_K: f64 = 20.0;

/// Open windows keep rooms below this temperature, unless their set point is higher. Assumed.
const AIRED_C: f64 = 24.0;

/// The terms, by index. The first four are the heat that leaves through the envelope and with the air, and the heat that
/// goes into the rooms and into the walls. The others are free heat.
pub(super) const TERMS: usize = 8;
const ENVELOPE: usize = 0;
pub(super) const AIR: usize = 1;
const ROOMS: usize = 2;
const WALLS: usize = 3;

/// What acts on a building during one step, whichever control it has.
#[derive(Clone, Copy)]
pub(super) struct BalanceStep {
    pub(super) hours: f64,
    pub(super) outdoor_c: f64,
    pub(super) sun_w_m2: f64,
    pub(super) is_used: bool,
    /// People show in the CO2 that the air carries out, and in its rise.
    pub(super) co2_removed_ppm: f64,
    pub(super) co2_rise_ppm: f64,
}

#[derive(Clone, Copy)]
pub(super) struct Temperatures {
    pub(super) rooms_c: f64,
    /// How much colder the walls are.
    pub(super) walls_behind_k: f64,
}

#[derive(Clone, Copy)]
pub(super) struct HeatBalance {
    /// None is negative.
    pub(super) factors: [f64; TERMS],
    pub(super) power_max_kw: f64,
    /// Otherwise the efficiency is the same in all weathers.
    pub(super) follows_carnot: bool,
}

/// A heat pump's efficiency, relative to that at 0 °C.
pub(super) fn efficiency(outdoor_c: f64) -> f64 {
    WATER_C / (WATER_C - outdoor_c).max(LIFT_MIN_K)
}

impl BalanceStep {
    /// Takes the rooms to `rooms_c`, and returns each term summed over the step. `air` is a share of the full flow.
    pub(super) fn terms(self, temperatures: &mut Temperatures, rooms_c: f64, air: f64) -> [f64; TERMS] {
        let warmed_k = rooms_c - temperatures.rooms_c;
        let walls_behind_k = (temperatures.walls_behind_k + warmed_k) / (1.0 + self.hours / WALLS_H);
        *temperatures = Temperatures { rooms_c, walls_behind_k };
        let above_k_h = (rooms_c - self.outdoor_c) * self.hours;
        [
            above_k_h,
            air * above_k_h,
            warmed_k,
            walls_behind_k * self.hours / WALLS_H,
            -self.sun_w_m2 * self.hours,
            -f64::from(self.is_used) * self.hours,
            -self.co2_removed_ppm * self.hours,
            -self.co2_rise_ppm,
        ]
    }
}

impl HeatBalance {
    /// For a building of which only the loss for each kelvin is known.
    pub(super) fn simple(loss_kw_k: f64, time_constant_h: f64, power_max_kw: f64) -> Self {
        let mut factors = [0.0; TERMS];
        factors[ENVELOPE] = loss_kw_k;
        factors[ROOMS] = loss_kw_k * time_constant_h;
        Self { factors, power_max_kw, follows_carnot: false }
    }

    /// Not a number if the building loses no heat.
    pub(super) fn time_constant_h(&self) -> f64 {
        (self.factors[ROOMS] + self.factors[WALLS]) / self.factors[ENVELOPE]
    }

    /// Runs a thermostat for one step, and returns the energy that it draws, kWh.
    pub(super) fn heat(&self, temperatures: &mut Temperatures, setpoint_c: f64, air: f64, step: BalanceStep) -> f64 {
        let needed_kwh = |rooms_c: f64| -> f64 {
            let terms = step.terms(&mut { *temperatures }, rooms_c, air);
            terms.iter().zip(self.factors).map(|(term, factor)| term * factor).sum()
        };
        let wanted_kwh = needed_kwh(setpoint_c);
        let kwh_per_k = needed_kwh(setpoint_c + 1.0) - wanted_kwh;
        if kwh_per_k <= 0.0 {
            return 0.0;
        }
        let efficiency = if self.follows_carnot { efficiency(step.outdoor_c) } else { 1.0 };
        let given_kwh = wanted_kwh.clamp(0.0, self.power_max_kw * efficiency * step.hours);
        let rooms_c = setpoint_c + (given_kwh - wanted_kwh) / kwh_per_k;
        step.terms(temperatures, rooms_c.min(AIRED_C.max(setpoint_c)), air);
        given_kwh / efficiency
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_balance_with_tiny_losses_and_heat_capacity_keeps_its_temperatures_in_range() {
        let factors = [0.004, 0.08, 0.05, 0.15, 0.01, 0.03, 0.0, 0.0];
        let balance = HeatBalance { factors, power_max_kw: 5.0, follows_carnot: true };
        let step = BalanceStep {
            hours: 0.25,
            outdoor_c: 15.0,
            sun_w_m2: 0.0,
            is_used: true,
            co2_removed_ppm: 0.0,
            co2_rise_ppm: 0.0,
        };
        let mut temperatures = Temperatures { rooms_c: 20.0, walls_behind_k: 0.0 };
        for quarter in 0..960 {
            let sun_w_m2 = if quarter % 96 < 48 { 600.0 } else { 0.0 };
            balance.heat(&mut temperatures, 16.0, 0.5, BalanceStep { sun_w_m2, ..step });
            let walls_c = temperatures.rooms_c - temperatures.walls_behind_k;
            assert!([temperatures.rooms_c, walls_c].iter().all(|it| (15.0..24.1).contains(it)), "{walls_c}");
        }
    }
}
