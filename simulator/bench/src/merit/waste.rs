//! Measures the service for waste against fixed rounds, which are tuned until bins overflow as much.
//!
//! The rounds know the true mean rate of each bin, give it an interval of its own or all the same, and have tours from the
//! same search. The best mixture of two of them counts.
use std::path::PathBuf;

use clap::Args;
use jiff::civil::date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_conventions::time::DAY_MINUTES;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_routing::{Action, Body, Planning, Problem, Stop, StopId, Task, TourStep, Vehicle, Visit};
use kvarter_simulator::{
    CityOptions, FleetMetrics, Preset, RecordedBins, SimulatedBin, SimulatedKind, World, midnight,
};

use super::{Merit, Metric, city, dispatch};
use crate::page::Plot;

const KINDS: [SimulatedKind; 3] =
    [SimulatedKind::WasteContainer, SimulatedKind::FleetVehicle, SimulatedKind::RoadSegment];
/// Days that are not evaluated: the service learns, and the rounds find their rhythm.
const LEARNING_DAYS: u32 = 8;
/// The service runs at these minutes of a day; at the second, the shift has just begun.
const STEP_MINUTES: [i64; 6] = [355, 362, 450, 540, 660, 850];
/// Sets of intervals in days that rounds may have. The last one is a multiple of all.
const INTERVALS: [&[u32]; 2] = [&[1, 2, 4, 8], &[1, 2, 3, 4, 6, 12]];
/// Rounds with one interval for all bins are tried up to so many days.
const COMMON_DAYS_MAX: u32 = 6;
const BISECTIONS: usize = 6;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct WastePlan {
    /// Devices that the whole city would have; one in 335 is a bin
    #[arg(long, value_name = "N", default_value_t = 60_000, value_parser = clap::value_parser!(u32).range(500..))]
    pub devices: u32,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Days to evaluate, after eight in which the service learns; every fixed round repeats after 24
    #[arg(long, value_name = "N", default_value_t = 24, value_parser = clap::value_parser!(u32).range(1..=180))]
    pub days: u32,
    /// Let bins fill as real ones did: a CSV file of emptyings (collected_local, site_id, fill_before_pct) or of readings
    /// (received_utc, node_eui, distance_reading)
    #[arg(long, value_name = "FILE")]
    pub bins: Option<PathBuf>,
}

/// Of a mean day.
#[derive(Clone, Copy)]
struct Score {
    km: f64,
    overflow_h: f64,
    worked_h: f64,
    emptyings: f64,
}

impl Score {
    /// The shortest one with at most these overflows, or else with the fewest, and the two rounds that it consists of.
    fn shortest_mixture(rounds: &[Self], overflow_h: f64) -> [Self; 3] {
        let overflow_h = rounds.iter().map(|round| round.overflow_h).fold(f64::INFINITY, f64::min).max(overflow_h);
        let fewer = rounds.iter().filter(|round| round.overflow_h <= overflow_h);
        let mixtures =
            fewer.flat_map(|fewer| rounds.iter().map(|more| [fewer.towards(*more, overflow_h), *fewer, *more]));
        mixtures.min_by(|one, other| one[0].km.total_cmp(&other[0].km)).expect("rounds were tried")
    }

    /// Between two, with overflows as near to these as can be. Rounds have whole days, so none has exactly as many.
    fn towards(self, other: Self, overflow_h: f64) -> Self {
        let share = ((overflow_h - self.overflow_h) / (other.overflow_h - self.overflow_h).max(1e-9)).clamp(0.0, 1.0);
        let mixed = |of: fn(Self) -> f64| of(self) + share * (of(other) - of(self));
        Self {
            km: mixed(|it| it.km),
            overflow_h: mixed(|it| it.overflow_h),
            worked_h: mixed(|it| it.worked_h),
            emptyings: mixed(|it| it.emptyings),
        }
    }
}

impl WastePlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let recorded = self.bins.as_deref().map(RecordedBins::load).transpose()?;
        let mut options = CityOptions { devices: Some(self.devices), ..city(Preset::Aarhus, self.seed) };
        if recorded.as_ref().is_some_and(RecordedBins::has_readings) {
            (options.fault_profile.radio_loss, options.fault_profile.radio_outages) = (0.0, 0.0);
        }
        let mut world = dispatch::town(options, &KINDS, moment(0, 0)).of_waste(recorded);
        let moments = (0..LEARNING_DAYS + self.days).flat_map(|day| STEP_MINUTES.map(|minute| moment(day, minute)));
        let moments: Vec<_> = moments.chain([moment(LEARNING_DAYS + self.days, STEP_MINUTES[0])]).collect();
        let metrics = Box::pin(dispatch::play(client, &["waste"], world.clone(), &moments, log)).await?;
        let planned = self.score(&metrics.into_iter().step_by(STEP_MINUTES.len()).collect::<Vec<_>>());
        let (bins, mut plot) =
            (world.bins(), Plot::over("Distance and overflows", "hours of overflow a day", "km a day"));
        let mut rounds = Vec::new();
        for intervals in INTERVALS {
            let (mut low, mut high, mut tried) = (0.0, 2.0, Vec::new());
            for _ in 0..BISECTIONS {
                let level = f64::midpoint(low, high);
                log(&format!("fixed rounds that come at {:.0} % of a bin", level * 100.0));
                let score = self.fixed_rounds(world.clone(), &bins, intervals, level);
                *if score.overflow_h < planned.overflow_h { &mut low } else { &mut high } = level;
                tried.push((level, score));
                tokio::task::yield_now().await;
            }
            tried.sort_by(|one, other| one.0.total_cmp(&other.0));
            rounds.extend(tried.iter().map(|(_, score)| *score));
            plot =
                plot.line(&format!("rounds of {intervals:?} days"), tried.iter().map(|(_, it)| (it.overflow_h, it.km)));
        }
        for days in 1..=COMMON_DAYS_MAX {
            log(&format!("fixed rounds to all bins, {days} days apart"));
            let score = self.fixed_rounds(world.clone(), &bins, &[1, days], f64::INFINITY);
            rounds.push(score);
            if score.overflow_h > planned.overflow_h {
                break;
            }
            tokio::task::yield_now().await;
        }
        let [equal, fewer, more] = Score::shortest_mixture(&rounds, planned.overflow_h);
        let ways = [planned, equal, fewer, more];
        Ok(Merit {
            service: "waste",
            played: format!(
                "Seed {}: {} bins, {} trucks; the mean of {} days.",
                self.seed,
                bins.len(),
                world.vehicles().len(),
                self.days
            ),
            ways: vec!["planned", "fixed rounds, interpolated", "from", "to"],
            metrics: vec![
                Metric::of("distance", "km", &ways, |score| score.km),
                Metric::of("overflows of all bins", "h", &ways, |score| score.overflow_h),
                Metric::of("work of crews", "h", &ways, |score| score.worked_h),
                Metric::of("emptyings", "", &ways, |score| score.emptyings),
            ],
            plots: vec![plot.line("planned", [(planned.overflow_h, planned.km)])],
        })
    }

    /// From the metrics of each morning.
    fn score(&self, mornings: &[FleetMetrics]) -> Score {
        let evaluated = &mornings[LEARNING_DAYS as usize..];
        let mean =
            |of: fn(FleetMetrics) -> f64| (of(evaluated[self.days as usize]) - of(evaluated[0])) / f64::from(self.days);
        Score {
            km: mean(|sum| sum.driven_km),
            overflow_h: mean(|sum| sum.overflow_h.into()),
            worked_h: mean(|sum| sum.worked_h),
            emptyings: mean(|sum| sum.emptyings.into()),
        }
    }

    /// Each bin gets the longest interval in which it stays below `level` on average. Bins with the same interval are
    /// emptied on the same days.
    fn fixed_rounds(&self, mut world: World, bins: &[SimulatedBin], intervals: &[u32], level: f64) -> Score {
        let interval =
            |bin: &SimulatedBin| *intervals.iter().rfind(|days| bin.rate * f64::from(**days) <= level).unwrap_or(&1);
        let round = |day: &u32| {
            let due = bins.iter().filter(|bin| day.is_multiple_of(interval(bin)));
            tours(&world, &due.map(|bin| (bin, (bin.rate * f64::from(interval(bin))).min(1.0))).collect::<Vec<_>>())
        };
        let (mut rounds, mut mornings, mut id) = (intervals.iter().map(round).collect::<Vec<_>>(), Vec::new(), 0);
        for day in 0..=LEARNING_DAYS + self.days {
            world.drive(moment(day, STEP_MINUTES[0]));
            mornings.push(world.fleet_metrics());
            world.drive(moment(day, STEP_MINUTES[1]));
            let round = intervals.iter().rposition(|days| day.is_multiple_of(*days)).unwrap_or(0);
            for (truck, stops) in (0..).zip(&mut rounds[round]) {
                for stop in &mut *stops {
                    (stop.id, id) = (StopId(id), id + 1);
                }
                world.send(truck, stops, moment(day, STEP_MINUTES[1]));
            }
        }
        self.score(&mornings)
    }
}

/// The stops of each truck, for bins with their expected levels.
fn tours(world: &World, due: &[(&SimulatedBin, f64)]) -> Vec<Vec<Stop>> {
    let truck = &world.vehicles()[0];
    let (place, capacity, until_s) = (truck.place, truck.capacity, (truck.shift.1 - truck.shift.0) * HOUR_S);
    let vehicle = Vehicle {
        place,
        from_s: 0.0,
        load: 0.0,
        until_s,
        capacity,
        depot: Some(place),
        barred: Vec::new(),
        body: Body::ANY,
    };
    let task = |(bin, level): &(&SimulatedBin, f64)| Task {
        visits: vec![Visit::new(bin.place, 60.0, level * bin.capacity)],
        prize_m: 1e6,
        vehicle: None,
    };
    let problem = Problem {
        streets: world.streets(truck).clone(),
        speed_m_s: 25.0 / 3.6,
        unload_s: 600.0,
        steps_max: 2 * due.len() + 2,
        vehicles: vec![vehicle; world.vehicles().len()],
        tasks: due.iter().map(task).collect(),
    };
    let stop = |step: &TourStep| match *step {
        TourStep::Visit { task, .. } => Stop::new(StopId(0), Action::Empty, &due[task].0.name, due[task].0.place),
        TourStep::Unload => Stop::new(StopId(0), Action::Unload, "", place),
    };
    Planning::new(problem).finish().iter().map(|tour| tour.steps.iter().map(stop).collect()).collect()
}

/// All days that can be played have summer time.
fn moment(day: u32, minute: i64) -> Timestamp {
    midnight(date(2025, 4, 7)) + SignedDuration::from_mins(i64::from(day) * DAY_MINUTES + minute)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poor_round_with_the_same_overflows_does_not_hide_a_mixture_of_better_ones() {
        let rounds = [(30.0, 4.0), (28.0, 24.0), (20.0, 44.0)].map(|(km, overflow_h)| Score {
            km,
            overflow_h,
            worked_h: 0.0,
            emptyings: 0.0,
        });
        assert_eq!([0.0, 24.0, 90.0].map(|hours| Score::shortest_mixture(&rounds, hours)[0].km), [30.0, 25.0, 20.0]);
    }
}
