//! Turns a span of history into revisions: messages which say that the span now has exactly these values and this use.
//! Pure.
//!
//! A revision deletes what the target has in its span. So it must not cover a time for which history has lost readings,
//! since the target may have the only copy. Where readings have expired or may be missing, a revision covers only the
//! values and intervals that history has, and what an undo or an erasure has withdrawn.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{
    Attribute, Fact, HistoryChangeCause, HistoryPoint, SummarisedSpan, TwinHistory, ValueType, fact,
};
use kvarter_conventions::short;
use kvarter_kit::{json_number, time, value_to_json};
use serde::Serialize;
use serde_json::{Value as Json, json};

use crate::message::FORMAT;
use crate::selection::{PublishedKind, PublishedKinds};

/// A revision ends after this many bytes of values and use. That is enough for a day of quarter hours.
const CONTENT_BYTES: usize = 20_000;
/// What a value and its use take at most, apart from the text of the value.
const POINT_BYTES: usize = 190;
/// The resolution of history's times.
pub(crate) const TICK: SignedDuration = SignedDuration::from_micros(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RevisionCause {
    Use,
    Replaced,
    Undone,
    Erased,
    Gap,
    Restore,
}

/// A span of one attribute of a device that must be sent again.
#[derive(Clone)]
pub(crate) struct ChangedSpan {
    /// The device's full name at the time of the change.
    pub(crate) device: String,
    pub(crate) device_id: String,
    pub(crate) kind: Arc<PublishedKind>,
    pub(crate) attribute: String,
    pub(crate) span: Range<Timestamp>,
    pub(crate) cause: RevisionCause,
    /// When the device left the selection. No later value may be sent.
    pub(crate) left: Option<Timestamp>,
}

pub(crate) struct Revision {
    pub(crate) change: Arc<ChangedSpan>,
    pub(crate) message: String,
}

/// The JSON form of a revision. It has no `id`, since a target must apply a repeated revision too. It has neither
/// `time` nor `value`, by which a target could take it for a reading.
#[derive(Serialize)]
struct RevisionMessage<'a> {
    kvarter: u8,
    r#type: &'static str,
    cause: RevisionCause,
    device: String,
    device_id: &'a str,
    kind: &'a str,
    attribute: &'a str,
    #[serde(skip_serializing_if = "str::is_empty")]
    unit: &'a str,
    begin: String,
    end: String,
    values: Vec<Json>,
    r#use: Vec<Json>,
}

/// Divides the history of one [`ChangedSpan`] into revisions while it arrives.
pub(crate) struct RevisionPager {
    change: Arc<ChangedSpan>,
    /// Whether the nearest point on each side of the span belongs to it. Use that has changed may reach beyond the span.
    has_neighbours: bool,
    /// The time that no revision has covered yet, and its points.
    rest: Range<Timestamp>,
    points: Vec<HistoryPoint>,
    bytes: usize,
    /// From this time on, history has all readings or their summaries.
    complete_from: Timestamp,
    summarised: Vec<Range<Timestamp>>,
}

impl RevisionCause {
    /// Whether the publisher has missed the feed of the span, so that it cannot know what has changed.
    pub(crate) fn is_missed(self) -> bool {
        matches!(self, Self::Gap | Self::Restore)
    }
}

impl ChangedSpan {
    /// `None` unless `fact` changes the past of an attribute that is published, or removes the results of a formula.
    ///
    /// Imported history is not sent. Its undo is, since other revisions include the imported values in their spans.
    pub(crate) fn of_fact(fact: &Fact, kinds: &PublishedKinds) -> Option<Self> {
        let Some(fact::Fact::HistoryChanged(changed)) = &fact.fact else { return None };
        let kind = kinds.get(&fact.kind)?;
        if !kind.attributes.contains_key(&changed.attribute) && changed.cause() != HistoryChangeCause::Removed {
            return None;
        }
        let cause = match changed.cause() {
            HistoryChangeCause::Undone | HistoryChangeCause::Removed => RevisionCause::Undone,
            HistoryChangeCause::Erased => RevisionCause::Erased,
            _ if fact.imported => return None,
            HistoryChangeCause::UseStated => RevisionCause::Use,
            HistoryChangeCause::Revised | HistoryChangeCause::Unspecified => RevisionCause::Replaced,
        };
        let left = fact.leave_time.map(time::from_message);
        let mut span = time::from_message(changed.begin_time?)..time::from_message(changed.end_time?);
        if let Some(left) = left
            && cause != RevisionCause::Erased
        {
            span.end = span.end.min(after(left));
        }
        Some(Self {
            device: fact.device.clone(),
            device_id: fact.device_id.clone(),
            kind: Arc::clone(kind),
            attribute: changed.attribute.clone(),
            span,
            cause,
            left,
        })
    }
}

impl RevisionPager {
    pub(crate) fn new(change: ChangedSpan, has_neighbours: bool) -> Self {
        Self {
            rest: change.span.clone(),
            change: Arc::new(change),
            has_neighbours,
            points: Vec::new(),
            bytes: 0,
            complete_from: Timestamp::MIN,
            summarised: Vec::new(),
        }
    }

    /// Makes the pager assume that history may have lost any reading, for answers that do not name their losses.
    pub(crate) fn with_unknown_losses(self) -> Self {
        Self { complete_from: Timestamp::MAX, ..self }
    }

    /// Takes the next part of an answer, which may cover more than the span. Returns the revisions that are complete.
    pub(crate) fn add(&mut self, history: TwinHistory) -> Vec<Revision> {
        self.note_losses(&history);
        let span = self.change.span.clone();
        let mut revisions = Vec::new();
        let left = self.change.left.unwrap_or(Timestamp::MAX);
        for point in history.points.into_iter().filter(|point| time_of(point) <= left) {
            let time = time_of(&point);
            let last_time = self.points.last().map(time_of);
            let is_after_neighbour = time >= self.rest.end && self.rest.end > span.end;
            if !span.contains(&time) && (!self.has_neighbours || is_after_neighbour) {
                continue;
            }
            if time < span.start && last_time != Some(time) {
                self.points.clear();
                self.bytes = 0;
                self.rest.start = time;
            } else if let Some(last_time) = last_time.filter(|last| *last < time && self.bytes >= CONTENT_BYTES) {
                revisions.extend(self.take_until(after(last_time)));
            }
            self.rest.end = self.rest.end.max(after(time));
            self.bytes += POINT_BYTES + point.value.as_ref().and_then(|value| value.text()).map_or(0, str::len);
            self.points.push(point);
        }
        revisions
    }

    /// Returns the last revisions, after the whole answer was added.
    pub(crate) fn finish(mut self) -> Vec<Revision> {
        self.take_until(self.rest.end)
    }

    fn note_losses(&mut self, history: &TwinHistory) {
        let times = |span: &SummarisedSpan| {
            Some(time::from_message(span.first_time?)..after(time::from_message(span.last_time?)))
        };
        self.summarised.extend(history.summarised_spans.iter().filter_map(times));
        if let Some(expired) = history.expired_until_time.map(time::from_message) {
            // Once a series has a summary, its later readings get one too.
            let complete_from = self.summarised.iter().map(|span| span.start).fold(after(expired), Timestamp::min);
            self.complete_from = self.complete_from.max(complete_from);
        }
        if !history.warnings.is_empty() {
            self.complete_from = Timestamp::MAX;
        }
    }

    fn take_until(&mut self, end: Timestamp) -> Vec<Revision> {
        let spans = self.certain_spans(self.rest.start..end);
        let revisions = spans.into_iter().map(|span| self.revision(span)).collect();
        self.points.clear();
        self.bytes = 0;
        self.rest.start = end;
        revisions
    }

    /// The parts of `page` in which a target may delete what history does not have.
    fn certain_spans(&self, page: Range<Timestamp>) -> Vec<Range<Timestamp>> {
        let ChangedSpan { span, cause, .. } = &*self.change;
        let mut known: Vec<_> = self.points.iter().map(times_of).collect();
        known.push(self.complete_from..Timestamp::MAX);
        if *cause == RevisionCause::Undone {
            known.push(span.clone());
        }
        let has = |spans: &[Range<Timestamp>], time| spans.iter().any(|span| span.contains(&time));
        let is_erased = |time| *cause == RevisionCause::Erased && span.contains(&time);
        let is_certain = |time| is_erased(time) || has(&known, time) && !has(&self.summarised, time);

        let all = known.iter().chain(&self.summarised).chain([span, &page]);
        let mut borders: Vec<_> = all.flat_map(|span| [span.start, span.end]).collect();
        borders.retain(|time| (page.start..=page.end).contains(time));
        borders.sort_unstable();
        borders.dedup();
        let mut spans: Vec<Range<Timestamp>> = Vec::new();
        for &[start, end] in borders.array_windows().filter(|[start, _]| is_certain(*start)) {
            match spans.last_mut() {
                Some(last) if last.end == start => last.end = end,
                _ => spans.push(start..end),
            }
        }
        spans
    }

    fn revision(&self, span: Range<Timestamp>) -> Revision {
        let ChangedSpan { device, device_id, kind, attribute, cause, .. } = &*self.change;
        let definition = kind.attributes.get(attribute);
        let value_type = definition.map_or(ValueType::Unspecified, Attribute::r#type);
        let points = || self.points.iter().filter(|point| span.contains(&time_of(point)));
        let message = RevisionMessage {
            kvarter: FORMAT,
            r#type: "revision",
            cause: *cause,
            device: short(device),
            device_id,
            kind: &kind.name,
            attribute,
            unit: definition.map_or("", |definition| &definition.unit),
            begin: span.start.to_string(),
            end: span.end.to_string(),
            values: points().filter_map(|point| value_of(point, value_type)).collect(),
            r#use: points().filter_map(use_of).collect(),
        };
        let message = serde_json::to_string(&message).expect("it has only texts and JSON");
        Revision { change: Arc::clone(&self.change), message }
    }
}

fn time_of(point: &HistoryPoint) -> Timestamp {
    time::from_message(point.time.unwrap_or_default())
}

fn after(time: Timestamp) -> Timestamp {
    time.checked_add(TICK).unwrap_or(Timestamp::MAX)
}

/// The times at which `point` leaves no room for another one.
fn times_of(point: &HistoryPoint) -> Range<Timestamp> {
    let begin = point.stated_use.and_then(|stated| stated.begin_time).map(time::from_message);
    begin.map_or(time_of(point), after)..after(time_of(point))
}

/// The value and the quality are those of the reading, although history has booleans and places as texts.
fn value_of(point: &HistoryPoint, value_type: ValueType) -> Option<Json> {
    let stored = point.value.as_ref()?;
    let place = |text: &str| {
        let (latitude, longitude) = text.split_once(',')?;
        Some(json!({ "latitude": latitude.parse::<f64>().ok()?, "longitude": longitude.parse::<f64>().ok()? }))
    };
    let typed = match value_type {
        ValueType::Boolean => stored.text().map(|text| json!(text == "true")),
        ValueType::Point => stored.text().and_then(place),
        _ => None,
    };
    let quality = if point.out_of_range {
        "out_of_range"
    } else if point.uncertain || point.estimated {
        "uncertain"
    } else {
        "good"
    };
    let value = typed.unwrap_or_else(|| value_to_json(stored));
    Some(json!({ "time": time_of(point).to_string(), "value": value, "quality": quality }))
}

fn use_of(point: &HistoryPoint) -> Option<Json> {
    let stated = point.stated_use?;
    Some(json!({
        "begin": time::from_message(stated.begin_time?).to_string(),
        "end": time_of(point).to_string(),
        "amount": json_number(stated.amount),
        "estimated": point.estimated,
        "uncertain": point.uncertain,
    }))
}
