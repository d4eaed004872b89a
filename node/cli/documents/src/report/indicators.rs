//! Reads from history the period's value of each indicator of the city, and how complete its data were.

use std::collections::BTreeMap;

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::v1::{
    Attribute, HistoryPeriod, HistoryPoint, Kind, Quality, ReadHistoryRequest, Title, Twin, Value, ValueType,
};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_control::completeness_of;
use kvarter_kit::failure::explained;
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::gain::may_have_changed;

use super::currency::{Currency, EUR};
use super::period::Period;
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
pub(super) async fn read(client: &Client, kind: &Kind, twin: &Twin, period: &Period) -> anyhow::Result<Vec<Indicator>> {
    let name: DeviceName = twin.device.as_ref().context("a twin has no name")?.name.parse()?;
    let mut attributes: Vec<_> = kind.attributes.iter().filter(|attribute| !attribute.group.is_empty()).collect();
    if name.district() != CITY || attributes.is_empty() {
        return Ok(Vec::new());
    }
    attributes.sort_by_key(|attribute| kind.attributes.iter().position(|first| first.group == attribute.group));
    let request = ReadHistoryRequest {
        name: name.to_string(),
        attributes: attributes.iter().flat_map(|it| [it.name.clone(), completeness_of(&it.name)]).collect(),
        begin_time: Some(time::to_message(period.borders()[0])),
        end_time: Some(time::to_message(period.borders()[period.day_count()])),
        period: HistoryPeriod::Day.into(),
        time_zone: period.now.time_zone().iana_name().unwrap_or_default().to_owned(),
        ..ReadHistoryRequest::default()
    };
    let mut days = read_days(client, request).await.map_err(explained)?;
    for (attribute, points) in days.iter_mut().filter(|(_, points)| points.is_empty()) {
        *points = unchanged_days(twin, attribute, &period.borders()[..period.day_count()]);
    }
    let days_of = |name: &str| days.get(name).map_or(&[][..], Vec::as_slice);
    let indicator = |attribute: &Attribute| {
        let completeness = days_of(&completeness_of(&attribute.name));
        Indicator::new(kind, attribute, days_of(&attribute.name), completeness, period.day_count())
    };
    Ok(attributes.into_iter().map(indicator).collect())
}

/// Services store only changes, so history may have no row of a value that has held since before the period.
/// `begins` has the start of each day. An uncertain value holds on none of them.
fn unchanged_days(twin: &Twin, attribute: &str, begins: &[Timestamp]) -> Vec<HistoryPoint> {
    let is_uncertain = twin.reported.iter().any(|it| it.attribute == attribute && it.quality() == Quality::Uncertain);
    match twin.value(attribute).and_then(Value::number) {
        Some(mean) if !is_uncertain && !may_have_changed(twin, attribute, begins[0].as_microsecond()) => {
            let day = |begin| HistoryPoint { begin_time: Some(time::to_message(begin)), mean, ..Default::default() };
            begins.iter().copied().map(day).collect()
        }
        _ => Vec::new(),
    }
}

/// The points of one twin, by attribute.
async fn read_days(
    client: &Client,
    request: ReadHistoryRequest,
) -> Result<BTreeMap<String, Vec<HistoryPoint>>, ApiError> {
    let (outline, mut stream) = client.read_history(request).await?;
    let mut days = BTreeMap::<_, Vec<_>>::new();
    while let Some(message) = stream.next().await? {
        for slice in message.devices {
            let attributes = outline.kinds.iter().flat_map(|kind| &kind.attributes);
            for (attribute, history) in attributes.zip(slice.attributes) {
                days.entry(attribute.name.clone()).or_default().extend(history.points);
            }
        }
    }
    Ok(days)
}

pub(super) fn is_total(attribute: &Attribute) -> bool {
    matches!(attribute.summary.as_str(), "counter" | "balance")
}

impl Indicator {
    /// `values` and `completeness` have a point for each of the `day_count` days on which they are known.
    fn new(
        kind: &Kind,
        attribute: &Attribute,
        values: &[HistoryPoint],
        completeness: &[HistoryPoint],
        day_count: usize,
    ) -> Self {
        let weight_of = |day: &HistoryPoint| {
            completeness.iter().find(|known| known.begin_time == day.begin_time).map_or(0.0, |known| known.mean)
        };
        let (value, weights) = if is_total(attribute) {
            (values.iter().map(HistoryPoint::increase).sum(), completeness.iter().map(|day| day.mean).sum())
        } else {
            let weights: f64 = values.iter().map(weight_of).sum();
            (values.iter().map(|day| day.mean * weight_of(day)).sum::<f64>() / weights, weights)
        };
        let value = if attribute.r#type() == ValueType::Integer { value.round() } else { value };
        Self {
            attribute: attribute.clone(),
            group: kind.texts.get(&attribute.group).cloned().unwrap_or_default(),
            value: (weights > 0.0).then(|| rounded(value)),
            completeness: rounded(weights / day_count as f64),
            marked_days: values.iter().filter(|day| !day.marks.is_empty()).count(),
        }
    }

    /// Money is converted from euros.
    pub(super) fn value_in(&self, currency: &Currency) -> Option<f64> {
        let rate = if self.attribute.unit == EUR { currency.per_eur } else { 1.0 };
        self.value.map(|value| value * rate)
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ReportedAttribute;

    use super::*;

    /// From the day `first` on.
    fn days(first: i64, means: &[f64]) -> Vec<HistoryPoint> {
        let point = |(day, mean): (i64, &f64)| {
            let begin_time = Some(time::to_message(Timestamp::from_second(day * 86_400).unwrap()));
            HistoryPoint { begin_time, mean: *mean, ..Default::default() }
        };
        (first..).zip(means).map(point).collect()
    }

    #[test]
    fn an_unchanged_value_fills_the_days_unless_it_is_uncertain() {
        let day_count = |quality: Quality| {
            let value = Some(Value::from(5.0));
            let share = ReportedAttribute {
                attribute: "share".to_owned(),
                value,
                quality: quality.into(),
                ..Default::default()
            };
            let twin = Twin { reported: vec![share], ..Twin::default() };
            unchanged_days(&twin, "share", &[Timestamp::UNIX_EPOCH]).len()
        };
        assert_eq!([Quality::Good, Quality::Uncertain].map(day_count), [1, 0]);
    }

    #[test]
    fn days_without_data_lower_the_completeness_and_not_the_mean() {
        let values = days(1, &[10.0, 10.0, 40.0, 40.0]);
        let month = |completeness: &[HistoryPoint]| {
            let month = Indicator::new(&Kind::default(), &Attribute::default(), &values, completeness, 5);
            (month.value, month.completeness)
        };
        assert_eq!(month(&days(1, &[100.0, 100.0, 100.0, 0.0])), (Some(20.0), 60.0));
        assert_eq!(month(&days(0, &[0.0; 5])), (None, 0.0));
        let count = Attribute { r#type: ValueType::Integer.into(), ..Default::default() };
        let counted = Indicator::new(&Kind::default(), &count, &days(0, &[2.84]), &days(0, &[100.0]), 5);
        assert_eq!(counted.value, Some(3.0));
    }
}
