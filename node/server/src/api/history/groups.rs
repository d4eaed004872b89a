//! Sums and averages the history points of devices by group. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::{Attribute, Summary};
use kvarter_api::v1::{DeviceHistory, GroupAttribute, GroupHistory, GroupPoint, HistoryPoint, TwinHistory};
use tonic::Status;

use super::periods::Periods;
use super::selection::{Selected, SelectedDevice};
use crate::api::conversion::{microseconds, timestamp};
use crate::api::status;

/// Maximum of groups × attributes × periods in one request. That many points take about 60 MB.
pub(super) const GROUP_POINTS_MAX: usize = 1_000_000;

pub(super) struct Groups<'a> {
    selected: &'a Selected,
    borders_us: &'a [i64],
    /// The attributes of all selected kinds, with one entry for each distinct name.
    attributes: Vec<&'a Attribute>,
    by_name: BTreeMap<&'a str, Group>,
}

struct Group {
    device_count: u32,
    /// For each attribute, the merged metadata of its histories (such as warnings) and a running aggregate for each
    /// period.
    attributes: Vec<(TwinHistory, Vec<Tally>)>,
}

#[derive(Clone, Default)]
struct Tally {
    /// Sum of the devices' values. Decibels are converted to energy before they are added.
    sum: f64,
    minimum: f64,
    maximum: f64,
    device_count: u32,
    marks: BTreeSet<String>,
}

impl<'a> Groups<'a> {
    pub(super) fn new(selected: &'a Selected, periods: &'a Periods) -> Result<Self, Status> {
        let mut attributes: Vec<&Attribute> = Vec::new();
        for attribute in selected.kinds.values().flat_map(|kind| &kind.attributes) {
            match attributes.iter().find(|known| known.name == attribute.name) {
                None => attributes.push(attribute),
                Some(known) if known.unit == attribute.unit && known.summary() == attribute.summary() => {}
                Some(known) => {
                    let problem =
                        format!("`{}` does not mean the same in all these kinds: select one kind", known.name);
                    return Err(status::invalid("attributes", problem));
                }
            }
        }
        let mut counts = BTreeMap::<&str, u32>::new();
        selected.devices.iter().for_each(|device| *counts.entry(&device.group).or_default() += 1);
        let period_count = periods.borders_us.len() - 1;
        if counts.len() * attributes.len() * period_count > GROUP_POINTS_MAX {
            let text = format!("groups × attributes × periods are above {GROUP_POINTS_MAX}: ask for fewer of them");
            return Err(status::limit(text));
        }
        let empty = vec![(TwinHistory::default(), vec![Tally::default(); period_count]); attributes.len()];
        let group = |(name, device_count)| (name, Group { device_count, attributes: empty.clone() });
        Ok(Self {
            selected,
            borders_us: &periods.borders_us,
            by_name: counts.into_iter().map(group).collect(),
            attributes,
        })
    }

    pub(super) fn add(&mut self, device: &SelectedDevice, slice: DeviceHistory) {
        let group = self.by_name.get_mut(device.group.as_str()).expect("each device has its group");
        for (attribute, mut history) in self.selected.attributes_of(device).iter().zip(slice.attributes) {
            let index = self.attributes.iter().position(|known| known.name == attribute.name).expect("all are known");
            let (remarks, tallies) = &mut group.attributes[index];
            for point in std::mem::take(&mut history.points) {
                let begin_us = point.begin_time.map_or(0, microseconds);
                if let Some(tally) =
                    self.borders_us.binary_search(&begin_us).ok().and_then(|period| tallies.get_mut(period))
                {
                    tally.add(point, attribute.summary());
                }
            }
            remarks.add_remarks(history);
        }
    }

    pub(super) fn finish(self) -> impl Iterator<Item = GroupHistory> {
        let Self { borders_us, attributes, by_name, .. } = self;
        by_name.into_iter().map(move |(name, group)| {
            let of_attribute = |(attribute, (remarks, tallies)): (&&Attribute, (TwinHistory, Vec<Tally>))| {
                let periods = tallies.into_iter().zip(borders_us.windows(2));
                let points = periods.filter_map(|(tally, span_us)| tally.point(span_us, attribute.summary())).collect();
                GroupAttribute { attribute: attribute.name.clone(), points, remarks: Some(remarks) }
            };
            let attributes = attributes.iter().zip(group.attributes).map(of_attribute).collect();
            GroupHistory { name: name.to_owned(), device_count: group.device_count, attributes }
        })
    }
}

impl Tally {
    fn add(&mut self, point: HistoryPoint, summary: Summary) {
        self.marks.extend(point.marks);
        let value = if matches!(summary, Summary::Counter | Summary::Balance | Summary::Amount) {
            point.increase
        } else {
            Some(point.mean)
        };
        let Some(value) = value else { return };
        self.sum += if summary == Summary::Decibel { 10_f64.powf(value / 10.0) } else { value };
        self.minimum = if self.device_count == 0 { value } else { self.minimum.min(value) };
        self.maximum = if self.device_count == 0 { value } else { self.maximum.max(value) };
        self.device_count += 1;
    }

    fn point(self, span_us: &[i64], summary: Summary) -> Option<GroupPoint> {
        let Self { sum, minimum, maximum, device_count, marks } = self;
        let shown = |amount: f64| match summary {
            _ if device_count == 0 => 0.0,
            Summary::Decibel => 10.0 * amount.log10(),
            _ => amount,
        };
        (device_count > 0 || !marks.is_empty()).then(|| GroupPoint {
            begin_time: Some(timestamp(span_us[0])),
            end_time: Some(timestamp(span_us[1])),
            sum: shown(sum),
            mean: shown(sum / f64::from(device_count)),
            minimum,
            maximum,
            device_count,
            marks: marks.into_iter().collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn combined(summary: Summary, points: &[HistoryPoint]) -> (f64, f64, u32, Vec<String>) {
        let mut tally = Tally::default();
        points.iter().for_each(|point| tally.add(point.clone(), summary));
        let point = tally.point(&[0, 1], summary).unwrap();
        (point.sum.round(), point.mean.round(), point.device_count, point.marks)
    }

    #[test]
    fn a_meter_with_unknown_use_adds_only_its_mark_and_decibels_add_as_energy() {
        let used = |increase| HistoryPoint { increase, mean: 5e3, ..HistoryPoint::default() };
        let exchanged = HistoryPoint { marks: vec!["jump".to_owned()], ..used(None) };
        let meters = [used(Some(10.0)), exchanged, used(Some(30.0))];
        assert_eq!(combined(Summary::Counter, &meters), (40.0, 20.0, 2, vec!["jump".to_owned()]));
        let levels = [60.0, 60.0].map(|mean| HistoryPoint { mean, ..HistoryPoint::default() });
        assert_eq!(combined(Summary::Decibel, &levels), (63.0, 60.0, 2, Vec::new()));
    }
}
