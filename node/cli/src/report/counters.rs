//! Reads from history how the counters of one service in one district changed on each day.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{GetTwinHistoryRequest, Twin, TwinHistory, Value};
use kvarter_api::{Client, DeviceName};
use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS};
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::history_pages::HistoryPages;
use kvarter_kit::time;

/// It rises whenever a district's service gets readings, also on a day without any gain.
const READINGS_HEARD: &str = "readingsHeard";

/// The history of a new cluster begins with its first reading, which may come this long after the first twins.
const FIRST_READING_DELAY: SignedDuration = SignedDuration::from_hours(24);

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
    /// The earliest time that any answer knew of.
    pub(super) begin: Option<Timestamp>,
    pub(super) retention_days: u64,
    /// Why values may be missing.
    pub(super) warnings: BTreeSet<String>,
}

impl Extent {
    pub(super) fn add(&mut self, other: Self) {
        self.begin = self.begin.into_iter().chain(other.begin).min();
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
                let Some(mut history) = search(metric).await? else { continue };
                count_from_zero(client, twin, metric, &mut history).await?;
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
        self.extent.add(Extent {
            begin: history.first_time.map(time::from_message),
            retention_days: history.retention_days,
            warnings: history.warnings.into_iter().collect(),
        });
    }
}

/// History counts from the first value that it has. If that is the first of the twin, it is itself a gain.
async fn count_from_zero(client: &Client, twin: &Twin, metric: &str, history: &mut TwinHistory) -> anyhow::Result<()> {
    if history.initial.is_some() || !covers_life(history, twin, time::now()) {
        return Ok(());
    }
    let Some(first) = history.points.first_mut() else { return Ok(()) };
    let total = first.value.as_ref().and_then(Value::number);
    if total == first.increase {
        return Ok(());
    }
    // A value from before the registration is simulated or replayed, or else it is of a retired twin.
    if first.time.map(time::from_message) < twin.register_time.map(time::from_message) {
        let request = GetTwinHistoryRequest {
            name: twin.device.as_ref().map(|device| device.name.clone()).unwrap_or_default(),
            attribute: metric.to_owned(),
            begin_time: first.begin_time,
            points_max: 1,
            ..GetTwinHistoryRequest::default()
        };
        if client.twin_history(request).await?.events.iter().any(|event| event.event == "retired") {
            return Ok(());
        }
    }
    first.increase = total;
    Ok(())
}

/// Whether nothing that the twin has reported can have expired.
pub(super) fn covers_life(history: &TwinHistory, twin: &Twin, now: Timestamp) -> bool {
    let Some((begin, registered)) = history.first_time.zip(twin.register_time) else { return false };
    let registered = time::from_message(registered);
    let age_days = now.duration_since(registered).as_hours().unsigned_abs() / 24;
    time::from_message(begin).duration_since(registered) <= FIRST_READING_DELAY && age_days < history.retention_days
}

/// Whether history can have a value of the attribute from `begin` or later. A twin that was registered since then may
/// have replaced a retired one.
pub(super) fn may_have_changed(twin: &Twin, attribute: &str, begin: Timestamp) -> bool {
    let reported = twin.reported.iter().find(|reported| reported.attribute == attribute);
    let observed = reported.and_then(|reported| reported.observe_time);
    [twin.register_time, observed].into_iter().flatten().any(|time| time::from_message(time) >= begin)
}
