//! Reads from history how the counters of one service in one district changed on each day.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::v1::{Twin, TwinHistory};
use kvarter_api::{Client, DeviceName};
use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS};

use crate::failure::explained_if_of_a_call;
use crate::time;
use crate::twin::HistoryPages;

/// It rises whenever a district's service gets readings, also on a day without any gain.
const READINGS_HEARD: &str = "readingsHeard";

#[derive(Default)]
pub(super) struct Counters {
    pub(super) district: String,
    /// For each day, whether the service got readings or counted something.
    pub(super) has_data: Vec<bool>,
    /// By counter and index of the day; only those that are not 0.
    pub(super) changes: BTreeMap<(&'static str, usize), f64>,
    pub(super) extent: Extent,
}

/// How much history there is.
#[derive(Default)]
pub(super) struct Extent {
    /// Of the shard whose history begins last.
    pub(super) begin: Option<Timestamp>,
    pub(super) retention_days: u64,
    /// Why values may be missing.
    pub(super) warnings: BTreeSet<String>,
}

impl Extent {
    pub(super) fn add(&mut self, other: Self) {
        self.begin = self.begin.max(other.begin);
        self.retention_days = self.retention_days.max(other.retention_days);
        self.warnings.extend(other.warnings);
    }
}

impl Counters {
    /// `borders` are those of the days. A search reads each file of the month, so those that can find nothing are
    /// left out.
    pub(super) async fn read(client: &Client, twin: &Twin, borders: &[Timestamp]) -> anyhow::Result<Self> {
        let name: DeviceName = twin.device.as_ref().context("a twin has no name")?.name.parse()?;
        let search = async |attribute: &str| {
            if !may_have_changed(twin, attribute, borders[0]) {
                return Ok(None);
            }
            let history = HistoryPages::periods(client, &name, attribute, borders).next().await;
            history.map_err(explained_if_of_a_call).with_context(|| format!("the history of {}", name.short()))
        };
        let has_data = vec![false; borders.len() - 1];
        let mut counters = Self { district: name.district().to_owned(), has_data, ..Self::default() };
        for metrics in [GAIN_METRICS, POSSIBLE_GAIN_METRICS] {
            for metric in metrics {
                let Some(history) = search(metric).await? else { continue };
                // Money and CO2 are only ever reported together with the gain itself.
                let is_unused = metric == metrics[0] && history.points.is_empty();
                counters.add(metric, history, borders);
                if is_unused {
                    break;
                }
            }
        }
        if counters.has_data.contains(&false)
            && let Some(history) = search(READINGS_HEARD).await?
        {
            counters.add(READINGS_HEARD, history, borders);
        }
        Ok(counters)
    }

    fn add(&mut self, metric: &'static str, history: TwinHistory, borders: &[Timestamp]) {
        for point in history.points.iter().filter(|point| point.count > 0) {
            let begin = point.begin_time.map(time::from_message);
            let Some(day) = borders.windows(2).position(|day| Some(day[0]) == begin) else { continue };
            self.has_data[day] = true;
            if point.increase() != 0.0 {
                self.changes.insert((metric, day), point.increase());
            }
        }
        // Until a shard has written its first file, it answers with the first time of each attribute.
        self.extent.begin = self.extent.begin.into_iter().chain(history.first_time.map(time::from_message)).min();
        self.extent.retention_days = history.retention_days;
        self.extent.warnings.extend(history.warnings);
    }
}

/// Whether history can have a value of the attribute from `begin` or later. A twin that was registered since then may
/// have replaced a retired one.
pub(super) fn may_have_changed(twin: &Twin, attribute: &str, begin: Timestamp) -> bool {
    let reported = twin.reported.iter().find(|reported| reported.attribute == attribute);
    let observed = reported.and_then(|reported| reported.observe_time);
    [twin.register_time, observed].into_iter().flatten().any(|time| time::from_message(time) >= begin)
}
