//! Chooses how an attribute's history is aggregated, and converts the results of history searches to and from the
//! messages of the public API. This module does no I/O.

use std::sync::Arc;

use kvarter_actors::message::{Failure, FailureReason};
use kvarter_actors::{Attribute, Catalog, Summary, ValueType};
use kvarter_api::v1::{self, HistoryEvent, HistoryPoint, HistoryState, SummarisedSpan, TwinHistory, value::Kind};
use kvarter_cluster::NodeId;
use kvarter_control::StoredReason;
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{SECOND_US, to_seconds};
use kvarter_history::{Aggregation, Event, Found, Gap, Point, Row, State, Stated, Summarised, Value};

use crate::api::{attribute_to_public, microseconds, timestamp};
use crate::wording::Wording;

/// Returns how the values of `attribute` are aggregated. If the attribute is unknown, numbers get their mean and texts
/// their last value.
pub(super) fn aggregation(attribute: Option<&Attribute>) -> Aggregation {
    let Some(attribute) = attribute else { return Aggregation::Mean };
    // Composite values are not aggregated as states, since they rarely repeat and long ones would fill the answer.
    let is_composite = matches!(attribute.value_type, ValueType::Point | ValueType::List | ValueType::Geometry);
    match attribute.summary() {
        Summary::Mean => Aggregation::Mean,
        Summary::State if is_composite || attribute.bytes_max > 0 || attribute.is_reason() => Aggregation::Mean,
        Summary::State => Aggregation::State,
        Summary::Counter => Aggregation::Counter,
        Summary::Balance | Summary::Amount => Aggregation::Balance,
        Summary::Decibel => Aggregation::Decibel,
        Summary::Direction => Aggregation::Direction { minimum: attribute.minimum.unwrap_or(0.0) },
    }
}

/// Converts an attribute for the public API. The result always names how history aggregates its values, even if the
/// kind leaves that to the default.
pub(crate) fn with_summary(attribute: &Attribute) -> v1::Attribute {
    v1::Attribute { summary: attribute.summary().name().to_owned(), ..attribute_to_public(attribute) }
}

pub(super) fn history(found: &Found, attribute: Option<&Attribute>, begins_us: Option<i64>) -> TwinHistory {
    TwinHistory {
        points: found.points.iter().map(point).collect(),
        events: found.events.iter().map(event).collect(),
        first_time: begins_us.map(timestamp),
        attribute: attribute.map(with_summary),
        initial: found.initial.as_ref().map(point),
        events_omitted: found.events_omitted,
        next_time: found.next_us.map(timestamp),
        out_of_range_count: found.out_of_range,
        uncertain_count: found.uncertain,
        summarised_spans: found.summarised.iter().map(summarised_span).collect(),
        ..TwinHistory::default()
    }
}

/// Adds readable sentences to each point in the history of an attribute in which a service gives the reason for its
/// decision.
pub(super) fn add_sentences(history: &mut TwinHistory, found: &Found, catalog: &Catalog, wording: &Wording) {
    let points = history.initial.iter_mut().chain(&mut history.points);
    for (public, point) in points.zip(found.initial.iter().chain(&found.points)) {
        if let Value::Text(reason) = &point.value
            && let Some(reason) = StoredReason::parse(reason)
        {
            public.sentences = wording.sentences(&reason, point.time_us, catalog);
        }
    }
}

/// Adds a warning to `history` for each of the `gaps`, and another if this node is still reading its log. Returns an
/// error if a gap is due to a damaged file, since an operator has to restore or delete that file.
pub(super) fn with_warnings(
    mut history: TwinHistory,
    gaps: &[Gap],
    is_current: bool,
    node: NodeId,
) -> Result<TwinHistory, Failure> {
    for gap in gaps {
        let from = gap.from_us.map(|from_us| format!(" after {}", whole_second(from_us))).unwrap_or_default();
        let until = gap.until_us.map(|until_us| format!(" before {}", whole_second(until_us))).unwrap_or_default();
        if let Some(path) = &gap.damaged {
            let text = format!(
                "{} on {node} is a damaged file with history stored{from}{until}, and no other replica can answer: \
                 restore it under its name without `.damaged` and restart the node, or delete it to accept the gap",
                path.display()
            );
            return Err(Failure::new(FailureReason::Gone, text));
        }
        history.warnings.push(format!("values may be missing: {node} lacks some history stored{from}{until}"));
    }
    if !is_current {
        history.warnings.push(format!("the newest values may be missing: {node} is still reading its log"));
    }
    Ok(history)
}

/// Converts an age to seconds, rounded up.
pub(super) fn age_in_seconds(age_us: i64) -> u32 {
    u32::try_from(age_us.saturating_add(SECOND_US - 1) / SECOND_US).unwrap_or(u32::MAX)
}

fn whole_second(time_us: i64) -> prost_types::Timestamp {
    prost_types::Timestamp { nanos: 0, ..timestamp(time_us) }
}

fn point(point: &Point) -> HistoryPoint {
    let state = |state: &State| HistoryState { value: value(&state.value), duration_s: to_seconds(state.duration_us) };
    HistoryPoint {
        time: Some(timestamp(point.time_us)),
        value: value(&point.value),
        minimum: point.minimum,
        mean: point.mean,
        uncertain: point.is_uncertain,
        out_of_range: point.is_out_of_range,
        import_id: point.import.clone().unwrap_or_default(),
        after_gap: point.is_after_gap || point.is_correction && point.stated.is_some(),
        estimated: point.is_estimated,
        corrected: point.is_correction,
        summed: point.is_summed,
        stated_use: point.stated.map(|stated| v1::StatedUse {
            revision: 0,
            confirmed: point.is_confirmed,
            ..stated_use(stated)
        }),
        maximum: point.maximum,
        count: point.count,
        begin_time: Some(timestamp(point.from_us)),
        end_time: Some(timestamp(point.until_us)),
        increase: point.increase,
        marks: point.marks.iter().map(|mark| mark.name().to_owned()).collect(),
        states: point.states.iter().map(state).collect(),
        device_id: public_id(point.device_id),
        ..HistoryPoint::default()
    }
}

pub(crate) fn erased_span(span: &std::ops::Range<i64>) -> v1::ErasedSpan {
    v1::ErasedSpan { begin_time: Some(timestamp(span.start)), end_time: Some(timestamp(span.end)) }
}

fn summarised_span(span: &Summarised) -> SummarisedSpan {
    SummarisedSpan {
        first_time: Some(timestamp(span.first_us)),
        last_time: Some(timestamp(span.last_us)),
        import_id: span.import.clone().unwrap_or_default(),
    }
}

fn event(row: &Row) -> HistoryEvent {
    HistoryEvent {
        time: Some(timestamp(row.time_us)),
        event: row.event.name().to_owned(),
        value: value(&row.value),
        who: row.who.to_string(),
        device_id: public_id(row.device_id),
        stated_use: row.stated.map(stated_use),
    }
}

fn stated_use(Stated { start_us, amount, revision }: Stated) -> v1::StatedUse {
    v1::StatedUse { begin_time: Some(timestamp(start_us)), amount, revision, confirmed: false }
}

fn public_id(id: Option<DeviceId>) -> String {
    DeviceId::to_public(DeviceId::to_message(id))
}

/// Converts the events of a history response from the public API back into rows as the history stores them.
pub(crate) fn rows(events: Vec<HistoryEvent>) -> Vec<Row> {
    let row = |event: HistoryEvent| {
        let value = match event.value.and_then(|value| value.kind) {
            Some(Kind::Number(number)) => Value::Number(number),
            Some(Kind::Text(text)) => Value::Text(text.into()),
            _ => Value::None,
        };
        Some(Row {
            time_us: microseconds(event.time?),
            event: Event::ALL.into_iter().find(|known| known.name() == event.event)?,
            value,
            // The default `Arc` for an empty name needs no allocation.
            who: if event.who.is_empty() { Arc::default() } else { event.who.into() },
            device_id: if event.device_id.is_empty() { None } else { Some(event.device_id.parse().ok()?) },
            stated: event.stated_use.map(|v1::StatedUse { begin_time, amount, revision, .. }| Stated {
                start_us: begin_time.map_or(0, microseconds),
                amount,
                revision,
            }),
        })
    };
    events.into_iter().filter_map(row).collect()
}

fn value(value: &Value) -> Option<v1::Value> {
    let kind = match value {
        Value::Number(number) => Kind::Number(*number),
        Value::Text(text) => Kind::Text(text.to_string()),
        Value::None => return None,
    };
    Some(v1::Value { kind: Some(kind) })
}
