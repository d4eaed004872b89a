//! Measures the forecasts of parking guidance: it observes recorded data of eight garages over half a year, and reports
//! its errors.
use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::{ReplayError, World, recorded, wall_clock};

use super::{Merit, Metric, Scene, Turn, WEEK, number_of, service_of, settled};
use crate::page::Plot;

const SERVICE: &str = "parking_guidance";
/// Minutes ahead, and the service's attribute with the mean absolute error for them.
const AHEAD: [(i32, &str); 3] = [(15, "errorIn15Minutes"), (30, "errorIn30Minutes"), (60, "errorIn60Minutes")];
/// If two reports are further apart, the values between them are unknown.
const GAP_MAX: SignedDuration = SignedDuration::from_mins(62);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub struct ParkingPlan {
    /// Directory with aarhus_parking.csv: columns update_time, garage_code, vehicle_count, total_spaces
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub replay: PathBuf,
}

impl ParkingPlan {
    /// Plays all recorded data into the cluster of `client`, as devices of a new district.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let garages = garages(&self.replay)?;
        let district = format!("parking-{}", wall_clock().as_second());
        let world = World::garages(&self.replay, &district)?;
        let until = garages.values().filter_map(|garage| garage.last()).map(|last| last.0).max().unwrap_or_default();
        let reports: usize = garages.values().map(Vec::len).sum();
        let played = format!("{} garages from {} to {until}, {reports} reports.", garages.len(), world.start());
        let scene = Scene {
            service: SERVICE,
            settings: Vec::new(),
            districts: vec![district.clone()],
            from: world.start(),
            world,
            until,
            step: WEEK,
        };
        Box::pin(scene.play(client, Turn::Without, log)).await?;

        let own = own_errors(client, &district).await?;
        let others = AHEAD.map(|(minutes, _)| baselines(&garages, SignedDuration::from_mins(i64::from(minutes))));
        let ways = vec!["expected", "as now", "as a week ago"];
        let metrics = own.into_iter().zip(others).zip(AHEAD).map(|((own, [now, week]), (minutes, _))| Metric {
            name: format!("mean error after {minutes} minutes"),
            unit: "places",
            values: vec![own, now, week],
        });
        let metrics: Vec<Metric> = metrics.collect();
        let line = |plot: Plot, way: usize| {
            let points =
                AHEAD.iter().zip(&metrics).map(|((minutes, _), metric)| (f64::from(*minutes), metric.values[way]));
            plot.line(ways[way], points)
        };
        let plot = (0..ways.len()).fold(Plot::over("How far off", "minutes ahead", "places"), line);
        Ok(Merit { service: SERVICE, played, ways, metrics, plots: vec![plot] })
    }
}

/// The errors that the service reports.
async fn own_errors(client: &Client, district: &str) -> anyhow::Result<Vec<f64>> {
    settled(async || {
        let reported = service_of(client, district, SERVICE).await?.reported;
        AHEAD.iter().map(|(_, metric)| number_of(&reported, SERVICE, metric)).collect()
    })
    .await
}

/// Number of cars by time.
type Garage = Vec<(Timestamp, f64)>;

fn garages(dir: &std::path::Path) -> Result<BTreeMap<String, Garage>, ReplayError> {
    let mut garages: BTreeMap<String, Garage> = BTreeMap::new();
    for row in recorded::read::<recorded::ParkingRow>(dir, recorded::GARAGES)? {
        garages.entry(row.garage_code).or_default().push((row.update_time, row.vehicle_count));
    }
    garages.values_mut().for_each(|garage| garage.sort_by_key(|(at, _)| *at));
    Ok(garages)
}

/// Mean absolute errors of the forecasts "as now" and "as a week ago", wherever both are known.
fn baselines(garages: &BTreeMap<String, Garage>, ahead: SignedDuration) -> [f64; 2] {
    let errors = garages.values().flat_map(|garage| {
        garage.iter().filter_map(move |(now, cars)| {
            let (then, week_ago) = (cars_at(garage, *now + ahead)?, cars_at(garage, *now + ahead - WEEK)?);
            Some([(cars - then).abs(), (week_ago - then).abs()])
        })
    });
    let (count, sums) =
        errors.fold((0.0, [0.0; 2]), |(count, sums), [now, week]| (count + 1.0, [sums[0] + now, sums[1] + week]));
    sums.map(|sum| sum / f64::max(count, 1.0))
}

/// Interpolates linearly between two reports.
fn cars_at(garage: &Garage, at: Timestamp) -> Option<f64> {
    let after = garage.partition_point(|(known, _)| *known < at);
    let ((from, before), (to, then)) = (garage.get(after.checked_sub(1)?)?, garage.get(after)?);
    let gap = to.duration_since(*from);
    let share = at.duration_since(*from).as_secs_f64() / gap.as_secs_f64();
    (gap <= GAP_MAX).then(|| before + (then - before) * share)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_week_predicts_a_garage_with_a_weekly_pattern_exactly() {
        let at = |half_hour: i32| Timestamp::UNIX_EPOCH + SignedDuration::from_mins(i64::from(half_hour) * 30);
        // One more car in each half hour of a day.
        let garage: Garage = (0..4 * 7 * 48).map(|number| (at(number), f64::from(number % 48))).collect();
        assert_eq!(cars_at(&garage, at(3) + SignedDuration::from_mins(15)), Some(3.5));
        let [now, week] = baselines(&BTreeMap::from([("a".to_owned(), garage)]), SignedDuration::from_mins(60));
        assert!(week < 1e-9 && (now - 2.0).abs() < 2.0, "{now}, {week}");
    }
}
