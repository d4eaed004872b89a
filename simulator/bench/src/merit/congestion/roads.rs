//! Readings of roads, simulated or recorded, with planted jams. All shares and sizes are assumed.
use std::collections::BTreeMap;
use std::path::Path;

use anyhow::ensure;
use jiff::civil::date;
use jiff::{SignedDuration, Timestamp};
use kvarter_simulator::{Draw, midnight, recorded};

use crate::merit::detection::Truth;

pub(super) const STEP: SignedDuration = SignedDuration::from_mins(5);
pub(super) const DAY_STEPS: usize = 288;

const SIMULATED_ROADS: u32 = 40;
const SIMULATED_DAYS: usize = 4;
/// Traffic in each hour of the day, relative to the peak.
const FLOW: [f64; 24] = [
    0.05, 0.03, 0.02, 0.02, 0.05, 0.2, 0.6, 1.0, 0.9, 0.6, 0.55, 0.6, 0.6, 0.65, 0.8, 1.0, 0.95, 0.7, 0.5, 0.35, 0.3,
    0.25, 0.15, 0.1,
];
/// Vehicles that are slow on a free road, such as bicycles and vans that stop.
const SLOW_VEHICLES: f64 = 0.04;
const LOST_REPORTS: f64 = 0.05;

/// Share of a road's days with a planted jam.
const JAM_DAYS: f64 = 0.7;
/// A recorded road was really slow if, within this many steps around a report, most of at least so many vehicles had
/// less than half of the free speed.
const HINDSIGHT_STEPS: usize = 3;
const HINDSIGHT_VEHICLES: f64 = 10.0;

pub(super) struct Traffic {
    pub(super) start: Timestamp,
    /// Whole days.
    pub(super) steps: usize,
    pub(super) roads: Vec<Road>,
}

pub(super) struct Road {
    pub(super) reports: Vec<Option<Report>>,
    pub(super) free_kmh: f64,
    pub(super) truth: Truth,
}

#[derive(Clone, Copy)]
pub(super) struct Report {
    pub(super) vehicles: f64,
    pub(super) kmh: f64,
}

impl Traffic {
    pub(super) fn simulated(seed: u64) -> Self {
        let road = |number| {
            let mut draw = Draw::planted(seed, number);
            Road::new(simulated_reports(&mut draw)).with_jams(&mut draw)
        };
        let roads = (0..SIMULATED_ROADS).map(road).collect();
        Self { start: midnight(date(2025, 9, 1)), steps: SIMULATED_DAYS * DAY_STEPS, roads }
    }

    /// The first and the second half of the recorded days.
    pub(super) fn recorded_halves(dir: &Path, seed: u64) -> anyhow::Result<[Self; 2]> {
        let rows = recorded::read::<recorded::TrafficRow>(dir, recorded::TRAFFIC)?;
        let start = rows.iter().map(|row| row.ts_utc).min().unwrap_or_default();
        let step_of = |at: Timestamp| usize::try_from(at.duration_since(start).as_secs() / STEP.as_secs()).unwrap_or(0);
        let all_steps = rows.iter().map(|row| step_of(row.ts_utc) + 1).max().unwrap_or(0);
        let steps = all_steps.div_ceil(DAY_STEPS) / 2 * DAY_STEPS;
        ensure!(
            steps >= 2 * DAY_STEPS,
            "{} has readings of less than four days",
            dir.join(recorded::TRAFFIC).display()
        );
        let mut segments = BTreeMap::new();
        for row in &rows {
            let reports = segments.entry(row.report_id).or_insert_with(|| vec![None; all_steps.max(2 * steps)]);
            reports[step_of(row.ts_utc)] = Some(Report { vehicles: row.vehicle_count, kmh: row.avg_speed_kmh });
        }
        Ok([0_u8, 1].map(|half| {
            let first = usize::from(half) * steps;
            let road = |(number, reports): (u32, &Vec<Option<Report>>)| {
                let mut draw = Draw::planted(seed, 2 * number + u32::from(half));
                Road::new(reports[first..first + steps].to_vec()).with_real_jams_excused().with_jams(&mut draw)
            };
            let start = start + STEP * i32::try_from(first).expect("there are few steps");
            Self { start, steps, roads: (0..).zip(segments.values()).map(road).collect() }
        }))
    }
}

/// A sensor sees from 2 to 30 vehicles in five minutes of the rush hour, which slows them by up to 40 %.
fn simulated_reports(draw: &mut Draw) -> Vec<Option<Report>> {
    let free_kmh = draw.between(35.0, 100.0);
    let peak_vehicles = 2.0 * 15_f64.powf(draw.share());
    let rush_loss = draw.between(0.05, 0.4);
    let repeats_speed = draw.chance(0.5);
    let mut reports = Vec::new();
    let mut kmh = 0.0;
    for step in 0..SIMULATED_DAYS * DAY_STEPS {
        let flow = FLOW[step % DAY_STEPS * FLOW.len() / DAY_STEPS];
        let vehicles = draw.count(peak_vehicles * flow);
        if vehicles > 0.0 {
            let slow_share = (draw.count(vehicles * SLOW_VEHICLES) / vehicles).min(1.0);
            let others = (1.0 - rush_loss * flow * flow) * draw.around_one(0.05 + 0.15 / vehicles.sqrt());
            kmh = (free_kmh * (slow_share * draw.between(0.1, 0.35) + (1.0 - slow_share) * others)).round();
        } else if !repeats_speed {
            kmh = 0.0;
        }
        reports.push((!draw.chance(LOST_REPORTS)).then_some(Report { vehicles, kmh }));
    }
    reports
}

impl Road {
    fn new(reports: Vec<Option<Report>>) -> Self {
        Self { free_kmh: speed_percentile(&reports, 85), reports, truth: Truth::default() }
    }

    /// Nobody has recorded the real jams, so they are identified with hindsight.
    fn with_real_jams_excused(mut self) -> Self {
        for step in 0..self.reports.len() {
            let around =
                self.reports.iter().take(step + HINDSIGHT_STEPS + 1).skip(step.saturating_sub(HINDSIGHT_STEPS));
            let all: f64 = around.clone().flatten().map(|report| report.vehicles).sum();
            let slow: f64 = around.flatten().filter(|it| it.kmh < self.free_kmh / 2.0).map(|it| it.vehicles).sum();
            if all >= HINDSIGHT_VEHICLES && slow > all / 2.0 {
                self.truth.excused.push(step..step + HINDSIGHT_STEPS);
            }
        }
        self
    }

    /// A jam begins from 5 to 19 hours into a day, lasts 20 to 90 minutes, and has 12 to 38 % of the free speed.
    fn with_jams(mut self, draw: &mut Draw) -> Self {
        let median_kmh = speed_percentile(&self.reports, 50).max(1.0);
        for day in 0..self.reports.len() / DAY_STEPS {
            if !draw.chance(JAM_DAYS) {
                continue;
            }
            let first = day * DAY_STEPS + 60 + draw.below(168) as usize;
            let jam = first..first + 4 + draw.below(15) as usize;
            let factor = draw.between(0.12, 0.38) * self.free_kmh / median_kmh;
            for report in self.reports[jam.clone()].iter_mut().flatten().filter(|report| report.vehicles > 0.0) {
                report.kmh = (report.kmh * factor).round();
            }
            self.truth.excused.push(jam.end..jam.end + 2);
            self.truth.events.push(jam);
        }
        self
    }
}

/// Of the reports with vehicles; 0 without any.
fn speed_percentile(reports: &[Option<Report>], percent: usize) -> f64 {
    let mut speeds: Vec<f64> = reports.iter().flatten().filter(|it| it.vehicles > 0.0).map(|it| it.kmh).collect();
    speeds.sort_by(f64::total_cmp);
    speeds.get(speeds.len() * percent / 100).copied().unwrap_or(0.0)
}
