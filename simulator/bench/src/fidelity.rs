//! Compares the simulated city with measured data: the same statistics of both, and their distance as a number.
//!
//! Start at [`all_fits`]. `measured` reads the files, `simulated` runs a city with the same devices at the same
//! season and without faults, `statistics` computes the statistics of both, `page` draws them. Curves that were derived
//! from a file match it by design. The comparison shows that the devices' reports still match.
mod measured;
mod page;
mod simulated;
mod statistics;

use std::path::Path;

use kvarter_simulator::ReplayError;
use kvarter_simulator::recorded::{GARAGES, TRAFFIC};

pub(crate) use page::page;

/// How two statistics are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Measure {
    /// Mean difference divided by the mean of the measured values.
    Profile,
    /// Half the sum of the differences of the shares (total variation).
    Shares,
    /// Largest difference of the cumulative shares (Kolmogorov and Smirnov).
    Distribution,
}

/// One statistic, measured and simulated.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Fit {
    pub title: &'static str,
    /// The file with the measured data.
    pub file: &'static str,
    pub unit: &'static str,
    pub measure: Measure,
    pub positions: Vec<f64>,
    pub measured: Vec<f64>,
    pub simulated: Vec<f64>,
    /// 0 if they are equal.
    pub distance: f64,
}

/// Reads the files in `dir`, and simulates the city of `seed` for `days` days; its prices always cover a year.
pub(crate) fn all_fits(dir: &Path, seed: u64, days: u32) -> Result<Vec<Fit>, ReplayError> {
    let by_file = [
        fits(TRAFFIC, measured::traffic(dir)?, simulated::traffic(seed, days)),
        fits(GARAGES, measured::garages(dir)?, simulated::garages(seed, days)),
        fits(measured::BINS, measured::bins(dir)?, simulated::bins(seed, days)),
        fits(measured::SESSIONS, measured::sessions(dir)?, simulated::sessions(seed, days)),
        fits(measured::PRICES, measured::prices(dir)?, simulated::prices(seed)),
        fits(measured::WATER, measured::water(dir)?, simulated::water(seed, days)),
    ];
    Ok(by_file.concat())
}

#[derive(Clone, Debug, PartialEq)]
struct Statistic {
    title: &'static str,
    unit: &'static str,
    content: Content,
}

#[derive(Clone, Debug, PartialEq)]
enum Content {
    /// Mean for each local hour.
    Hours(Means),
    /// Share of the events in each local hour.
    HourShares(Means),
    Values(Vec<f64>),
}

/// Means by local hour.
#[derive(Clone, Debug, Default, PartialEq)]
struct Means {
    sums: [f64; 24],
    counts: [f64; 24],
}

impl Means {
    fn add(&mut self, hour: f64, value: f64) {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "0 to 23")]
        let hour = hour.clamp(0.0, 23.0) as usize;
        self.sums[hour] += value;
        self.counts[hour] += 1.0;
    }

    fn means(&self) -> Vec<f64> {
        self.sums.iter().zip(&self.counts).map(|(sum, count)| if *count > 0.0 { sum / count } else { 0.0 }).collect()
    }

    /// Of all values.
    fn mean(&self) -> f64 {
        self.sums.iter().sum::<f64>() / self.counts.iter().sum::<f64>().max(1.0)
    }

    fn shares(&self) -> Vec<f64> {
        let all = self.counts.iter().sum::<f64>().max(1.0);
        self.counts.iter().map(|count| count / all).collect()
    }

    /// Divides all means by the overall mean.
    fn normalized(mut self) -> Self {
        let mean = self.mean();
        if mean > 0.0 {
            self.sums.iter_mut().for_each(|sum| *sum /= mean);
        }
        self
    }
}

/// The statistics of one file, measured and simulated.
fn fits(file: &'static str, measured: Vec<Statistic>, simulated: Vec<Statistic>) -> Vec<Fit> {
    let both = measured.into_iter().zip(simulated);
    both.map(|(measured, simulated)| compare(file, measured, simulated.content)).collect()
}

fn compare(file: &'static str, statistic: Statistic, simulated: Content) -> Fit {
    let Statistic { title, unit, content } = statistic;
    let (measure, measured, simulated) = match (content, simulated) {
        (Content::Values(measured), Content::Values(simulated)) => {
            let positions: Vec<f64> = (1..20_u32).map(|step| f64::from(step) * 5.0).collect();
            let (own, theirs) = (sorted(measured), sorted(simulated));
            let distance = largest_gap(&own, &theirs);
            let read = |values: &[f64]| positions.iter().map(|percent| quantile(values, *percent)).collect();
            let (measured, simulated) = (read(&own), read(&theirs));
            return Fit { title, file, unit, measure: Measure::Distribution, positions, measured, simulated, distance };
        }
        (Content::HourShares(own), Content::HourShares(theirs)) => (Measure::Shares, own.shares(), theirs.shares()),
        (Content::Hours(own), Content::Hours(theirs)) => (Measure::Profile, own.means(), theirs.means()),
        _ => unreachable!("one function of `statistics` computes both sides"),
    };
    let differences: f64 = measured.iter().zip(&simulated).map(|(one, other)| (one - other).abs()).sum();
    let distance = match measure {
        Measure::Shares => differences / 2.0,
        Measure::Profile | Measure::Distribution => {
            let size: f64 = measured.iter().map(|value| value.abs()).sum();
            // Without measured data, the distance is 1.
            if size > 0.0 { differences / size } else { 1.0 }
        }
    };
    let positions = (0..24_u32).map(f64::from).collect();
    Fit { title, file, unit, measure, positions, measured, simulated, distance }
}

fn sorted(mut values: Vec<f64>) -> Vec<f64> {
    values.sort_by(f64::total_cmp);
    values
}

/// The percentile of `values`, which must be sorted.
fn quantile(values: &[f64], percent: f64) -> f64 {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a place in the list")]
    let place = (percent / 100.0 * values.len() as f64) as usize;
    values.get(place).or(values.last()).copied().unwrap_or(0.0)
}

/// Largest difference between the cumulative shares; both lists must be sorted.
fn largest_gap(one: &[f64], other: &[f64]) -> f64 {
    if one.is_empty() || other.is_empty() {
        return 1.0;
    }
    let below = |values: &[f64], value: f64| values.partition_point(|own| *own <= value) as f64 / values.len() as f64;
    one.iter().chain(other).map(|value| (below(one, *value) - below(other, *value)).abs()).fold(0.0, f64::max)
}

#[cfg(test)]
mod tests;
