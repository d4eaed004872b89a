//! Degree days from the town's weather stations, and the factor that corrects use for the weather.
//!
//! A day has one degree day for each degree by which its mean temperature is below the base. Danish heat utilities use
//! 17 °C: <https://www.rodovrefjernvarme.dk/forbruger/gode-raad-om-fjernvarme/graddage/>. A day without
//! enough readings has no degree days, and nothing is filled in.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::{GroupAttribute, HistoryGrouping, HistoryPeriod, ReadHistoryRequest};
use kvarter_kit::time;
use kvarter_records::kinds::weather::TEMPERATURE;

use super::period::{DayRange, Years};

/// A day needs temperatures in this many hours, so that its mean covers both day and night.
const HOURS_MIN: u32 = 20;
/// Degree days per day below which use is not corrected. Hot water then dominates, and the ratio of two small numbers
/// would multiply it.
const DAILY_MIN: f64 = 3.0;

/// The degree days of each day of both years.
pub(super) struct DegreeDays {
    pub(super) base_c: f64,
    pub(super) current: Vec<Option<f64>>,
    pub(super) before: Vec<Option<f64>>,
}

impl DegreeDays {
    pub(super) async fn read(client: &Client, base_c: f64, years: Years, zone: &TimeZone) -> anyhow::Result<Self> {
        let current = Box::pin(read_means(client, years.current, zone)).await?;
        let before = Box::pin(read_means(client, years.before, zone)).await?;
        Ok(Self::of(base_c, &current, &before))
    }

    /// Takes the mean temperature of each day.
    pub(super) fn of(base_c: f64, current: &[Option<f64>], before: &[Option<f64>]) -> Self {
        let below_base = |mean_c: &Option<f64>| mean_c.map(|mean_c| (base_c - mean_c).max(0.0));
        Self {
            base_c,
            current: current.iter().map(below_base).collect(),
            before: before.iter().map(below_base).collect(),
        }
    }

    /// The sums of both years. A year that lacks a day has none.
    pub(super) fn totals(&self) -> [Option<f64>; 2] {
        [&self.current, &self.before].map(|days| days.iter().copied().sum::<Option<f64>>())
    }

    /// The degree days of a pair of days, if both have them.
    pub(super) fn of_pair(&self, (current, before): (usize, usize)) -> Option<(f64, f64)> {
        self.current[current].zip(self.before[before])
    }
}

/// The factor that turns the use of the year before into the use that it would have had in the current weather.
/// The share of hot water stays as it is. `None` if either year was too mild.
pub(super) fn correction(current: f64, before: f64, day_count: usize, hot_water_percent: u8) -> Option<f64> {
    let hot_water = f64::from(hot_water_percent) / 100.0;
    let least = DAILY_MIN * day_count.max(1) as f64;
    (current >= least && before >= least).then(|| hot_water + (1.0 - hot_water) * current / before)
}

/// The mean temperature of each day, over the stations that the caller may read.
async fn read_means(client: &Client, days: DayRange, zone: &TimeZone) -> anyhow::Result<Vec<Option<f64>>> {
    if days.count() == 0 {
        return Ok(Vec::new());
    }
    let hours = read_temperatures(client, days, HistoryPeriod::Hour, zone).await?;
    let mut means = means_of_hours(&means_by_day(&hours, days, zone), days.count());
    // Old weather keeps only its days, so their hours cannot be counted.
    let summarised_until = hours.remarks.as_ref().and_then(|remarks| remarks.sums_until_time).map(time::from_message);
    if let Some(until) = summarised_until {
        let last = days.index_of(zone.to_datetime(until).date());
        let whole_days = read_temperatures(client, days, HistoryPeriod::Day, zone).await?;
        for (day, mean_c) in means_by_day(&whole_days, days, zone) {
            if last.is_some_and(|last| day <= last) {
                means[day] = Some(mean_c);
            }
        }
    }
    Ok(means)
}

async fn read_temperatures(
    client: &Client,
    days: DayRange,
    period: HistoryPeriod,
    zone: &TimeZone,
) -> anyhow::Result<GroupAttribute> {
    let request = ReadHistoryRequest {
        parent: "districts/-".to_owned(),
        kind: TEMPERATURE.key.kind.to_owned(),
        attributes: vec![TEMPERATURE.key.name.to_owned()],
        period: period.into(),
        group_by: HistoryGrouping::Selection.into(),
        ..days.request(zone)?
    };
    let (_, mut stream) = client.read_history(request).await?;
    let mut attributes = Vec::new();
    while let Some(message) = stream.next().await? {
        attributes.extend(message.groups.into_iter().flat_map(|group| group.attributes));
    }
    Ok(attributes.pop().unwrap_or_default())
}

/// The mean of each point that has one, with the index of its day.
fn means_by_day(temperatures: &GroupAttribute, days: DayRange, zone: &TimeZone) -> Vec<(usize, f64)> {
    let day_of = |begin: Timestamp| days.index_of(zone.to_datetime(begin).date()).filter(|day| *day < days.count());
    let measured = temperatures.points.iter().filter(|point| point.device_count > 0);
    measured.filter_map(|point| Some((day_of(time::from_message(point.begin_time?))?, point.mean))).collect()
}

fn means_of_hours(hours: &[(usize, f64)], day_count: usize) -> Vec<Option<f64>> {
    let mut sums = vec![(0.0, 0_u32); day_count];
    for &(day, mean_c) in hours {
        let (sum, count) = &mut sums[day];
        *sum += mean_c;
        *count += 1;
    }
    sums.into_iter().map(|(sum, count)| (count >= HOURS_MIN).then(|| sum / f64::from(count))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_with_too_few_hours_has_no_mean() {
        let hours = [vec![(0, 4.0); 12], vec![(0, 8.0); 12], vec![(1, -5.0); 19]].concat();
        assert_eq!(means_of_hours(&hours, 3), [Some(6.0), None, None]);
    }

    #[test]
    fn hot_water_is_not_corrected() {
        assert_eq!(correction(200.0, 100.0, 10, 0), Some(2.0));
        assert_eq!(correction(200.0, 100.0, 10, 25), Some(1.75));
    }

    #[test]
    fn only_days_below_the_base_have_degree_days() {
        let degree_days = DegreeDays::of(17.0, &[Some(10.0), Some(20.0), Some(-5.0)], &[Some(0.0), None, Some(0.0)]);
        assert_eq!(degree_days.totals(), [Some(29.0), None]);
    }
}
