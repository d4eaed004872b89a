//! The dimming timer that uses least energy while drivers meet a given mean level of light. Tuned on the evaluated day.
//!
//! A [`Switch`] turns its lamps on and off. Between two times it dims each lamp to its minimum: energy and light are both
//! linear in the level, so dimming less and for longer into busier hours would use more.
use std::fmt;
use std::ops::Range;

use jiff::{SignedDuration, Timestamp};
use kvarter_simulator::{LightMetrics, LocalTime, Signal, SimulatedKind, World};

use super::sum;

/// The timer can switch at the beginning of each slot. With longer ones, it would give more light than it has to.
const SLOT: SignedDuration = SignedDuration::from_mins(1);

#[derive(Clone, Copy)]
pub(super) enum Switch {
    /// Lamps are on exactly while it is dark.
    Photocell,
    /// An astronomical clock with the smallest margin that keeps streets lit under the darkest sky.
    Clock,
}

pub(super) struct Timer {
    /// Local hours; `None` if it never dims.
    dims: Option<Range<f64>>,
    /// By district.
    pub(super) light: Vec<LightMetrics>,
}

/// What dimming in one slot, or in several, saves and costs.
#[derive(Clone, Copy, Default)]
struct Dimming {
    energy_kwh: f64,
    /// Percentage points of the mean level that drivers meet in the whole day.
    light_points: f64,
}

impl Timer {
    pub(super) fn tuned(world: &World, day: Range<Timestamp>, switch: Switch, light_percent: f64) -> Self {
        let mut full = play(world.clone(), &day, switch, |_| false);
        let dimmed = play(world.clone(), &day, switch, |_| true);
        let slots = dimming_by_slot(&full, &dimmed);
        let count = slots.len();
        let window = best_window(&slots, 100.0 - light_percent);
        if window.is_empty() {
            return Self { dims: None, light: full.pop().unwrap_or_default() };
        }
        let is_dimmed = |slot: usize| window.contains(&slot) || window.contains(&(slot + count));
        let light = play(world.clone(), &day, switch, is_dimmed).pop().unwrap_or_default();
        let hour = |slot: usize| {
            let slot = i32::try_from(slot % count).expect("a day has few slots");
            LocalTime::of(day.start + SLOT * slot).hour
        };
        Self { dims: Some(hour(window.start)..hour(window.end)), light }
    }
}

impl fmt::Display for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clock = |hour: f64| format!("{:02.0}:{:02.0}", hour.floor(), hour.fract() * 60.0);
        match &self.dims {
            Some(hours) => write!(f, "dims from {} to {}", clock(hours.start), clock(hours.end)),
            None => write!(f, "does not dim"),
        }
    }
}

/// The totals by district: at the beginning, and after each slot.
fn play(
    mut world: World,
    day: &Range<Timestamp>,
    switch: Switch,
    is_dimmed: impl Fn(usize) -> bool,
) -> Vec<Vec<LightMetrics>> {
    let mut lamps = Vec::new();
    for lamp in world.devices_of(SimulatedKind::Luminaire) {
        let minimum = world.true_value(lamp, Signal::LuminaireMinimumLevel, day.start).and_then(|it| it.number());
        lamps.push((lamp, minimum.expect("a simulated lamp has a minimum")));
    }
    let mut totals = vec![world.metrics(day.start).0];
    let mut at = day.start;
    let mut state = None;
    while at < day.end {
        let dims = is_dimmed(totals.len() - 1);
        let is_on = match switch {
            Switch::Photocell => world.is_dark(at),
            Switch::Clock => world.may_be_dark(at),
        };
        if state != Some((is_on, dims)) {
            state = Some((is_on, dims));
            for &(lamp, minimum) in &lamps {
                let dark_level = if dims { minimum } else { 100.0 };
                world.set(lamp, Signal::LuminaireDimmingLevel, if is_on { dark_level } else { 0.0 });
            }
        }
        at += SLOT;
        totals.push(world.metrics(at).0);
    }
    totals
}

fn dimming_by_slot(full: &[Vec<LightMetrics>], dimmed: &[Vec<LightMetrics>]) -> Vec<Dimming> {
    let drivers = full.last().map_or(0.0, |districts| sum(districts).drivers.users).max(f64::MIN_POSITIVE);
    let so_far = |(full, dimmed): (&Vec<LightMetrics>, &Vec<LightMetrics>)| Dimming {
        energy_kwh: sum(full).energy_kwh - sum(dimmed).energy_kwh,
        light_points: (sum(full).drivers.levels - sum(dimmed).drivers.levels) / drivers,
    };
    let totals: Vec<Dimming> = full.iter().zip(dimmed).map(so_far).collect();
    let slot = |pair: &[Dimming]| Dimming {
        energy_kwh: pair[1].energy_kwh - pair[0].energy_kwh,
        light_points: pair[1].light_points - pair[0].light_points,
    };
    totals.windows(2).map(slot).collect()
}

/// The consecutive slots that save most within the allowed loss of light. They may go on past midnight, at the day's start.
fn best_window(slots: &[Dimming], points_max: f64) -> Range<usize> {
    let mut best = 0..0;
    let mut best_kwh = 0.0;
    for first in 0..slots.len() {
        let mut total = Dimming::default();
        for last in first..first + slots.len() {
            total.energy_kwh += slots[last % slots.len()].energy_kwh;
            total.light_points += slots[last % slots.len()].light_points;
            if total.light_points <= points_max && total.energy_kwh > best_kwh {
                best = first..last + 1;
                best_kwh = total.energy_kwh;
            }
        }
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_best_timer_dims_in_the_quiet_slots_around_midnight() {
        let slots = [1.0, 2.0, 9.0, 9.0, 4.0, 1.0].map(|light_points| Dimming { energy_kwh: 1.0, light_points });
        assert_eq!([0.5, 4.0, 8.0].map(|points_max| best_window(&slots, points_max)), [0..0, 5..8, 4..8]);
    }
}
