//! Reads from history the period's value of each indicator of the city, and how complete its data were.

use anyhow::Context as _;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::Timestamp;
use kvarter_api::v1::{Attribute, HistoryPoint, Kind, Title, Twin, TwinHistory, ValueType};
use kvarter_api::{Client, DeviceName};
use kvarter_control::{completeness_of, mean};
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::history_pages::{HISTORY_SEARCHES_MAX, HistoryPages};
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::gain::may_have_changed;

use super::currency::{Currency, EUR};
use super::sheet::rounded;

pub struct Indicator {
    pub attribute: Attribute,
    pub(super) group: Title,
    /// The increase of a total; else the mean of the days, weighted by their completeness.
    pub value: Option<f64>,
    /// Percent, over all days that have begun.
    pub completeness: f64,
    /// Days on which its counter was reset or has jumped, so that a part of the total is missing.
    pub marked_days: usize,
}

/// The indicators of a service, group after group. Most services have none.
pub(super) async fn read(
    client: &Client,
    kind: &Kind,
    twin: &Twin,
    borders: &[Timestamp],
) -> anyhow::Result<Vec<Indicator>> {
    let name: DeviceName = twin.device.as_ref().context("a twin has no name")?.name.parse()?;
    if name.district() != CITY {
        return Ok(Vec::new());
    }
    let search = async |attribute: &str| {
        if !may_have_changed(twin, attribute, borders[0].as_microsecond()) {
            let reported = twin.reported.iter().find(|reported| reported.attribute == attribute);
            let initial = reported.map(|reported| HistoryPoint { value: reported.value.clone(), ..Default::default() });
            return Ok(TwinHistory { initial, ..Default::default() });
        }
        let history = HistoryPages::periods(client, &name, attribute, borders).next().await;
        history.map_err(explained_if_of_a_call)?.context("the period has no days")
    };
    let read_one = async |attribute: &Attribute| {
        let values = search(&attribute.name).await?;
        let completeness = search(&completeness_of(&attribute.name)).await?;
        anyhow::Ok(Indicator::new(kind, attribute, &values, &completeness, borders))
    };
    let mut attributes: Vec<_> = kind.attributes.iter().filter(|attribute| !attribute.group.is_empty()).collect();
    attributes.sort_by_key(|attribute| kind.attributes.iter().position(|first| first.group == attribute.group));
    let reads = attributes.into_iter().map(|attribute| read_one(attribute));
    stream::iter(reads).buffered(HISTORY_SEARCHES_MAX).try_collect().await
}

pub(super) fn is_total(attribute: &Attribute) -> bool {
    matches!(attribute.summary.as_str(), "counter" | "balance")
}

impl Indicator {
    fn new(
        kind: &Kind,
        attribute: &Attribute,
        values: &TwinHistory,
        completeness: &TwinHistory,
        borders: &[Timestamp],
    ) -> Self {
        let days = daily_means(values, borders).zip(daily_means(completeness, borders));
        let days: Vec<(f64, f64)> = days.map(|(value, weight)| value.zip(weight).unwrap_or_default()).collect();
        let weights: f64 = days.iter().map(|(_, weight)| weight).sum();
        let value = if is_total(attribute) {
            values.points.iter().map(HistoryPoint::increase).sum()
        } else {
            days.iter().map(|(value, weight)| value * weight).sum::<f64>() / weights
        };
        let value = if attribute.r#type() == ValueType::Integer { value.round() } else { value };
        Self {
            attribute: attribute.clone(),
            group: kind.texts.get(&attribute.group).cloned().unwrap_or_default(),
            value: (weights > 0.0).then(|| rounded(value)),
            completeness: mean(days.iter().map(|(_, weight)| *weight)).map_or(0.0, rounded),
            marked_days: values.points.iter().filter(|day| !day.marks.is_empty()).count(),
        }
    }

    /// Money is converted from euros.
    pub(super) fn value_in(&self, currency: &Currency) -> Option<f64> {
        let rate = if self.attribute.unit == EUR { currency.per_eur } else { 1.0 };
        self.value.map(|value| value * rate)
    }
}

/// Services store only changes, so a value holds on the days without one.
fn daily_means(history: &TwinHistory, borders: &[Timestamp]) -> impl Iterator<Item = Option<f64>> {
    let last_value = |point: &HistoryPoint| point.value.as_ref()?.number();
    let mut held = history.initial.as_ref().and_then(last_value);
    borders.windows(2).map(move |day| {
        let is_of_day =
            |point: &&HistoryPoint| point.time.is_some_and(|at| (day[0]..day[1]).contains(&time::from_message(at)));
        let Some(point) = history.points.iter().find(is_of_day) else { return held };
        held = last_value(point);
        Some(point.mean)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_without_data_lower_the_completeness_and_not_the_mean() {
        let borders: Vec<_> = (0..=5).map(|day| Timestamp::from_second(day * 86_400).unwrap()).collect();
        let history = |changes: &[(usize, f64)]| {
            let point = |&(day, mean): &(usize, f64)| {
                let time = Some(time::to_message(borders[day]));
                HistoryPoint { time, mean, value: Some(mean.into()), ..Default::default() }
            };
            TwinHistory { points: changes.iter().map(point).collect(), ..Default::default() }
        };
        let values = history(&[(1, 10.0), (3, 40.0)]);
        let month = |completeness: &[(usize, f64)]| {
            let month =
                Indicator::new(&Kind::default(), &Attribute::default(), &values, &history(completeness), &borders);
            (month.value, month.completeness)
        };
        assert_eq!(month(&[(1, 100.0), (4, 0.0)]), (Some(20.0), 60.0));
        assert_eq!(month(&[(0, 0.0)]), (None, 0.0));
        let count = Attribute { r#type: ValueType::Integer.into(), ..Default::default() };
        let counted =
            Indicator::new(&Kind::default(), &count, &history(&[(0, 2.84)]), &history(&[(0, 100.0)]), &borders);
        assert_eq!(counted.value, Some(3.0));
    }
}
