//! Compares the subject with the control, and each device's history with the readings that it was given.
//!
//! Only these differences are allowed:
//!
//! - The names and the ids.
//! - The figures of a period in or next to which one device has a reading that the other lacks. Such a reading was lost,
//!   refused by an import, undone, or imported by mistake. The number of readings is checked even then.
//!   The correction of an exchange adds such a reading too.
//! - How much detail is left of old readings, since each shard expires its own files. Single readings are compared where
//!   they have not expired, hours where no summaries by day have replaced them, and days always.
//! - Alarms other than that of the kind's fault. They depend on gateways and on what a district's services have learnt.
//! - A few seconds in the time of an alarm, and what a few milliseconds change in a mean.

use std::ops::RangeInclusive;

use anyhow::{Context as _, bail, ensure};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use kvarter_api::v1::{DesiredValue, GetTwinHistoryRequest, HistoryPoint, Twin, TwinHistory, Value};
use kvarter_api::{DeviceName, TwinSelection};
use kvarter_kit::time::{from_message, to_message};

use crate::kinds::Course;
use crate::pair::{INTERVAL, Pair, Tracked};
use crate::steps::Step;
use crate::town::TIME_ZONE;

/// The two devices are not read, and not retired, at exactly the same time.
const RELATIVE_TOLERANCE: f64 = 1e-4;
/// The two devices' shards are not checked for alarms at exactly the same time.
const ALARM_TOLERANCE_S: f64 = 10.0;

/// Returns the first difference after `step` as an error.
pub(crate) async fn compare(pair: &Pair, step: Step) -> anyhow::Result<()> {
    if !pair.subject.is_retired {
        compare_twins(pair).await?;
        compare_alarms(pair).await?;
    }
    if step.can_disturb_history() { compare_history(pair).await } else { Ok(()) }
}

async fn compare_history(pair: &Pair) -> anyhow::Result<()> {
    check_history_by_name(pair).await?;
    let control = Figures::read(pair, &pair.control).await?;
    let subject = Figures::read(pair, &pair.subject).await?;
    subject.check(&pair.subject).context("the subject's history by id")?;
    control.check(&pair.control).context("the control's history by id")?;
    let unequal = unequal_spans(pair);
    compare_figures(pair, &control, &subject, &unequal).context("the control and the subject")?;
    for other in &pair.others {
        let history = read(pair, by_id(other), raw(pair)).await?;
        check_readings(&history, &[other]).with_context(|| format!("the history of {}", other.id))?;
    }
    let equal_from = unequal.iter().map(|span| *span.end()).max().unwrap_or(pair.birth);
    compare_exports(pair, "day", equal_from).await?;
    let hours_from = control.hours_expired_until.max(subject.hours_expired_until).unwrap_or(pair.birth);
    compare_exports(pair, "hour", equal_from.max(hours_from)).await
}

async fn compare_twins(pair: &Pair) -> anyhow::Result<()> {
    let control = pair.control.twin(&pair.town).await?;
    let subject = pair.subject.twin(&pair.town).await?;
    ensure!(control.device_id == pair.control.id, "the control's id has become `{}`", control.device_id);
    ensure!(subject.device_id == pair.subject.id, "the subject's id has become `{}`", subject.device_id);
    let limits = |twin: &Twin| -> Vec<DesiredValue> { twin.desired.iter().chain(&twin.outranked).cloned().collect() };
    ensure_same("limits", &limits(&control), &limits(&subject))?;
    let properties = |twin: &Twin| twin.device.as_ref().map(|device| device.properties.clone());
    ensure_same("properties", &properties(&control), &properties(&subject))?;
    // The reading that a correction adds is a microsecond later than the control's.
    let latest = |twin: &Twin| {
        let reading = twin.reported.iter().find(|it| it.attribute == pair.kind.measured)?;
        Some((reading.value.clone(), reading.quality, reading.observe_time.map(|time| time.seconds)))
    };
    ensure_same("latest readings", &latest(&control), &latest(&subject))
}

fn ensure_same<T: PartialEq + std::fmt::Debug>(what: &str, control: &T, subject: &T) -> anyhow::Result<()> {
    ensure!(control == subject, "the {what} differ: the control has {control:?}, and the subject {subject:?}");
    Ok(())
}

#[derive(Debug)]
pub(crate) struct Alarm {
    pub(crate) record: String,
    raised_s: f64,
    severity: Option<Value>,
    acknowledged: Option<Value>,
}

/// The active alarms of the kind's fault: those of the control, and those of the subject under any of its names.
pub(crate) async fn active_alarms(pair: &Pair) -> anyhow::Result<[Vec<Alarm>; 2]> {
    let mut alarms = [Vec::new(), Vec::new()];
    let Some(fault) = &pair.kind.fault else { return Ok(alarms) };
    let selection = TwinSelection { kind: Some("alarm".to_owned()), ..TwinSelection::default() };
    for twin in pair.town.client().twins(selection).collect().await? {
        let text = |attribute| twin.value(attribute).and_then(Value::text).unwrap_or_default();
        if text("rule") != fault.rule || text("status") != "active" {
            continue;
        }
        let source = text("alertSource");
        let owner = [&pair.control, &pair.subject].iter().position(|device| device.name.short() == source);
        alarms[owner.with_context(|| format!("an active alarm names {source}, which is no present name"))?].push(
            Alarm {
                record: twin.device.as_ref().context("a twin has no name")?.name.clone(),
                raised_s: twin.value("raisedAt").and_then(Value::number).context("an alarm has no time")?,
                severity: twin.value("severity").cloned(),
                acknowledged: twin.value("acknowledgedAt").cloned(),
            },
        );
    }
    Ok(alarms)
}

/// An alarm that was cleared and raised again has a later time than the control's.
async fn compare_alarms(pair: &Pair) -> anyhow::Result<()> {
    let [control, subject] = active_alarms(pair).await?;
    ensure!(!control.is_empty() || !pair.is_faulty || pair.kind.fault.is_none(), "the control's fault has no alarm");
    let is_same = |(one, other): (&Alarm, &Alarm)| {
        (one.raised_s - other.raised_s).abs() <= ALARM_TOLERANCE_S
            && one.severity == other.severity
            && one.acknowledged == other.acknowledged
    };
    ensure!(
        control.len() == subject.len() && control.iter().zip(&subject).all(is_same),
        "the alarms differ: the control has {control:?}, and the subject {subject:?}"
    );
    Ok(())
}

/// The subject's name leads to all its readings, and to those of the other devices that have had this name.
async fn check_history_by_name(pair: &Pair) -> anyhow::Result<()> {
    let subject = &pair.subject;
    let shared = pair.others.iter().map(|it| &it.name).filter(|name| subject.former_names.contains(name));
    let mut names: Vec<&DeviceName> = shared.chain([&subject.name]).collect();
    names.sort();
    names.dedup();
    for name in names {
        let bearers: Vec<_> = pair.others.iter().filter(|it| it.name == *name).chain([subject]).collect();
        let request = GetTwinHistoryRequest { name: name.to_string(), ..Default::default() };
        let history = read(pair, request, raw(pair)).await?;
        check_readings(&history, &bearers).with_context(|| format!("the history of the name {}", name.short()))?;
    }
    Ok(())
}

/// Checks that `history` has exactly the readings of `devices`, each with its device's id, as far as they have not expired.
fn check_readings(history: &TwinHistory, devices: &[&Tracked]) -> anyhow::Result<()> {
    let expired_until = readings_expired_until(history);
    let mut expected: Vec<_> = devices
        .iter()
        .flat_map(|device| device.readings.iter().map(|(time, value)| (*time, Some(*value), device.id.as_str())))
        .collect();
    let mut found: Vec<_> =
        history.points.iter().map(|point| (time_of(point.time), number_of(point), point.device_id.as_str())).collect();
    for readings in [&mut expected, &mut found] {
        readings.retain(|(time, ..)| Some(*time) > expired_until);
        readings.sort_by_key(|(time, _, id)| (*time, *id));
    }
    if let Some(missing) = expected.iter().find(|reading| !found.contains(reading)) {
        let instead = found.iter().find(|(time, ..)| *time == missing.0);
        bail!("the reading {missing:?} is missing; at its time there is {instead:?}");
    }
    let surplus = found.iter().find(|reading| !expected.contains(reading));
    ensure!(found.len() == expected.len(), "{} readings are too many: {surplus:?}", found.len() - expected.len());
    Ok(())
}

/// The history of one device, read by its id.
pub(crate) struct Figures {
    raw: TwinHistory,
    hours: Periods,
    days: Periods,
    pub(crate) readings_expired_until: Option<Timestamp>,
    hours_expired_until: Option<Timestamp>,
}

struct Periods {
    borders: Vec<Timestamp>,
    points: Vec<HistoryPoint>,
}

impl Figures {
    pub(crate) async fn read(pair: &Pair, device: &Tracked) -> anyhow::Result<Self> {
        let raw = read(pair, by_id(device), raw(pair)).await?;
        Ok(Self {
            hours: Periods::read(pair, device, Span::new().hours(1)).await?,
            days: Periods::read(pair, device, Span::new().days(1)).await?,
            readings_expired_until: readings_expired_until(&raw),
            hours_expired_until: raw.sums_until_time.map(from_message),
            raw,
        })
    }

    /// Checks the single readings, and that each period counts every reading once.
    fn check(&self, device: &Tracked) -> anyhow::Result<()> {
        check_readings(&self.raw, &[device])?;
        for (periods, expired_until) in [(&self.hours, self.hours_expired_until), (&self.days, None)] {
            for (begin, end) in periods.spans().filter(|(begin, _)| Some(*begin) > expired_until) {
                let found = periods.point(begin).map_or(0, |point| point.count);
                let expected = device.readings.range(begin..end).count() as u64;
                ensure!(found == expected, "from {begin} to {end}, it counts {found} readings instead of {expected}");
            }
        }
        Ok(())
    }
}

impl Periods {
    async fn read(pair: &Pair, device: &Tracked, length: Span) -> anyhow::Result<Self> {
        let mut border = pair.birth.to_zoned_datetime(TimeZone::get(TIME_ZONE)?).start_of_day()?;
        let mut borders = vec![border.timestamp()];
        while border.timestamp() <= pair.town.now() {
            border = border.checked_add(length)?;
            borders.push(border.timestamp());
        }
        let border_times = borders.iter().copied().map(to_message).collect();
        let history = read(pair, by_id(device), GetTwinHistoryRequest { border_times, ..Default::default() }).await?;
        Ok(Self { borders, points: history.points })
    }

    fn spans(&self) -> impl Iterator<Item = (Timestamp, Timestamp)> {
        self.borders.windows(2).map(|borders| (borders[0], borders[1]))
    }

    fn point(&self, begin: Timestamp) -> Option<&HistoryPoint> {
        let begin = Some(to_message(begin));
        self.points.iter().find(|point| point.begin_time == begin)
    }
}

/// Compares the hours and the days, except those that touch one of the `unequal` spans.
pub(crate) fn compare_figures(
    pair: &Pair,
    one: &Figures,
    other: &Figures,
    unequal: &[RangeInclusive<Timestamp>],
) -> anyhow::Result<()> {
    let hours_expired_until = one.hours_expired_until.max(other.hours_expired_until);
    for (one, other, expired_until) in [(&one.hours, &other.hours, hours_expired_until), (&one.days, &other.days, None)]
    {
        for (begin, end) in one.spans().filter(|(begin, _)| Some(*begin) > expired_until) {
            if unequal.iter().any(|span| *span.start() < end && begin <= *span.end()) {
                continue;
            }
            let [one, other] = [one, other].map(|periods| periods.point(begin).map(|point| describe(pair, point)));
            ensure!(
                one.is_some() == other.is_some() && one.iter().zip(&other).all(|(one, other)| is_same_row(one, other)),
                "the period from {begin} to {end} differs: {one:?} and {other:?}"
            );
        }
    }
    Ok(())
}

/// The figures of a period, as cells that are separated by commas.
fn describe(pair: &Pair, point: &HistoryPoint) -> String {
    let HistoryPoint { count, minimum, mean, maximum, marks, .. } = point;
    let last = number_of(point).unwrap_or(f64::NAN);
    match pair.kind.course {
        Course::Counter => format!("count,{count},last,{last},use,{},{marks:?}", point.increase.unwrap_or(f64::NAN)),
        Course::Level { .. } => format!("count,{count},last,{last},min,{minimum},mean,{mean},max,{maximum}"),
    }
}

fn is_same_row(one: &str, other: &str) -> bool {
    let is_same = |(one, other): (&str, &str)| match (one.parse::<f64>(), other.parse::<f64>()) {
        (Ok(one), Ok(other)) if one.is_finite() => (one - other).abs() <= RELATIVE_TOLERANCE * one.abs().min(100.0),
        _ => one == other,
    };
    one.split(',').count() == other.split(',').count() && one.split(',').zip(other.split(',')).all(is_same)
}

/// For each reading that only one of the two has, the time from the common reading before it to the one after it.
fn unequal_spans(pair: &Pair) -> Vec<RangeInclusive<Timestamp>> {
    let (control, subject) = (&pair.control.readings, &pair.subject.readings);
    let is_common = |time: &Timestamp| control.contains_key(time) && subject.contains_key(time);
    let around = |time: &Timestamp| {
        let before = control.range(..time).map(|(time, _)| *time).rfind(is_common);
        let after = control.range(time..).map(|(time, _)| *time).find(is_common);
        before.unwrap_or(Timestamp::MIN)..=after.unwrap_or(Timestamp::MAX)
    };
    control.keys().chain(subject.keys()).filter(|time| !is_common(time)).map(around).collect()
}

/// Compares the files of `/history.csv`, for the periods that begin after `from`.
async fn compare_exports(pair: &Pair, period: &str, from: Timestamp) -> anyhow::Result<()> {
    let length = if period == "day" { Span::new().days(1) } else { Span::new().hours(1) };
    let until = pair.town.now();
    let since = from.min(until).to_zoned_datetime(TimeZone::get(TIME_ZONE)?).checked_add(length)?.timestamp();
    if since >= until {
        return Ok(());
    }
    let span = format!("by={period}&since={since}&until={until}&attribute={}", pair.kind.measured);
    let control = export(pair, &pair.control, &span).await?;
    let subject = export(pair, &pair.subject, &span).await?;
    let has_readings = pair.control.readings.range(since..).next().is_some();
    ensure!(!control.is_empty() || !has_readings, "the control's export with {span} is empty");
    let differing = control.iter().zip(&subject).find(|(one, other)| !is_same_row(one, other));
    ensure!(differing.is_none(), "the exports with {span} differ: {differing:?}");
    ensure_same(&format!("numbers of rows in the exports with {span}"), &control.len(), &subject.len())
}

/// Exports the name of `device`, and returns the device's own rows without its name and id.
async fn export(pair: &Pair, device: &Tracked, span: &str) -> anyhow::Result<Vec<String>> {
    let address = format!("/history.csv?device={}&{span}", device.name.short());
    let file = kvarter_export::address::csv(address.parse()?, pair.town.api()).await.context(address)?;
    let file = String::from_utf8(file)?;
    let is_of_other = |row: &&str| pair.others.iter().any(|other| row.contains(&other.id));
    let figures = |row: &str| {
        let cells = row.split(',').skip(1).filter(|cell| *cell != device.id);
        cells.collect::<Vec<_>>().join(",")
    };
    Ok(file.lines().skip(1).filter(|row| !is_of_other(row)).map(figures).collect())
}

fn by_id(device: &Tracked) -> GetTwinHistoryRequest {
    GetTwinHistoryRequest { device_id: device.id.clone(), ..Default::default() }
}

/// Asks for every reading of the life.
fn raw(pair: &Pair) -> GetTwinHistoryRequest {
    let begin_time = Some(to_message(pair.birth));
    let end_time = Some(to_message(pair.town.now() + INTERVAL));
    GetTwinHistoryRequest { raw: true, begin_time, end_time, ..Default::default() }
}

/// Reads the history of the name or the id in `whose`, over the span in `span`.
async fn read(pair: &Pair, whose: GetTwinHistoryRequest, span: GetTwinHistoryRequest) -> anyhow::Result<TwinHistory> {
    let attribute = pair.kind.measured.to_owned();
    let request = GetTwinHistoryRequest { name: whose.name, device_id: whose.device_id, attribute, ..span };
    let history = pair.town.client().twin_history(request).await?;
    ensure!(
        history.warnings.is_empty() && history.next_time.is_none(),
        "history is incomplete: {:?}",
        history.warnings
    );
    Ok(history)
}

fn readings_expired_until(history: &TwinHistory) -> Option<Timestamp> {
    history.hours_until_time.into_iter().chain(history.sums_until_time).map(from_message).max()
}

fn time_of(time: Option<prost_types::Timestamp>) -> Timestamp {
    time.map_or(Timestamp::UNIX_EPOCH, from_message)
}

fn number_of(point: &HistoryPoint) -> Option<f64> {
    point.value.as_ref().and_then(Value::number)
}
