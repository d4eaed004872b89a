//! Answers of history, and the revisions that they become. Times are seconds since 1970.

use kvarter_api::v1::{HistoryChanged, StatedUse, Value};

use super::RevisionCause::*;
use super::*;
use crate::test_harness::{change, kinds, reported};

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// The use of the ten seconds before `second`.
fn point(second: i64) -> HistoryPoint {
    let stated = StatedUse { begin_time: Some(time::to_message(at(second - 10))), amount: 2.5, ..Default::default() };
    let time = Some(time::to_message(at(second)));
    HistoryPoint { time, value: Some(Value::from(7.0)), stated_use: Some(stated), ..HistoryPoint::default() }
}

fn history(seconds: impl IntoIterator<Item = i64>) -> TwinHistory {
    TwinHistory { points: seconds.into_iter().map(point).collect(), ..TwinHistory::default() }
}

fn messages(change: ChangedSpan, has_neighbours: bool, answer: Vec<TwinHistory>) -> Vec<Json> {
    let mut pager = RevisionPager::new(change, has_neighbours);
    let mut revisions: Vec<_> = answer.into_iter().flat_map(|part| pager.add(part)).collect();
    revisions.extend(pager.finish());
    revisions.iter().map(|revision| serde_json::from_str(&revision.message).unwrap()).collect()
}

/// The begin and the end of each message in whole seconds, and the number of its values.
fn spans(messages: &[Json]) -> Vec<(i64, i64, usize)> {
    let second = |time: &Json| time.as_str().unwrap().parse::<Timestamp>().unwrap().as_second();
    messages
        .iter()
        .map(|it| (second(&it["begin"]), second(&it["end"]), it["values"].as_array().unwrap().len()))
        .collect()
}

#[test]
fn a_revision_has_the_values_and_the_use_of_its_span() {
    let answer = TwinHistory { points: vec![HistoryPoint { estimated: true, ..point(20) }], ..TwinHistory::default() };
    let expected = json!({
        "kvarter": 1, "type": "revision", "cause": "use", "device": "street/bin-1", "device_id": "dev_bin-1",
        "kind": "waste_container", "attribute": "fillingLevel",
        "begin": "1970-01-01T00:00:10Z", "end": "1970-01-01T00:00:21Z",
        "values": [{ "time": "1970-01-01T00:00:20Z", "value": 7, "quality": "uncertain" }],
        "use": [{
            "begin": "1970-01-01T00:00:10Z", "end": "1970-01-01T00:00:20Z", "amount": 2.5,
            "estimated": true, "uncertain": false,
        }],
    });
    assert_eq!(messages(change(10, 21, Use), true, vec![answer]), [expected]);
}

#[test]
fn an_incomplete_sum_is_uncertain_use() {
    let answer = TwinHistory { points: vec![HistoryPoint { uncertain: true, ..point(20) }], ..TwinHistory::default() };
    assert_eq!(messages(change(10, 21, Use), true, vec![answer])[0]["use"][0]["uncertain"], true);
}

#[test]
fn a_wider_answer_adds_only_the_nearest_neighbours() {
    let answer = || vec![history([10, 20]), history([30, 40, 50, 60])];
    assert_eq!(spans(&messages(change(25, 45, Undone), true, answer())), [(20, 50, 4)]);
    assert_eq!(spans(&messages(change(25, 45, Undone), false, answer())), [(25, 45, 2)]);
    assert_eq!(spans(&messages(change(25, 45, Undone), true, vec![history([])])), [(25, 45, 0)]);
}

#[test]
fn a_long_span_becomes_small_revisions_that_cover_it_without_overlap() {
    let answer = (0..3).map(|part| history((1..=400).map(|number| part * 4_000 + number * 10))).collect();
    let messages = messages(change(0, 20_000, Gap), false, answer);
    assert!(messages.iter().all(|message| message.to_string().len() < CONTENT_BYTES + 1_000));
    assert!(messages.array_windows().all(|[one, next]| one["end"] == next["begin"]));
    let spans = spans(&messages);
    assert_eq!((spans[0].0, spans[spans.len() - 1].1), (0, 20_000));
    assert_eq!(spans.iter().map(|(.., count)| count).sum::<usize>(), 1_200);
}

#[test]
fn a_target_keeps_what_history_has_lost_unless_it_is_withdrawn() {
    let expired = TwinHistory { expired_until_time: Some(time::to_message(at(100))), ..history([20, 30, 120]) };
    let of = |cause, answer: &TwinHistory| spans(&messages(change(10, 200, cause), false, vec![answer.clone()]));
    assert_eq!(of(Use, &expired), [(10, 30, 2), (100, 200, 1)]);
    assert_eq!(of(Undone, &expired), [(10, 200, 3)]);

    let incomplete = TwinHistory { warnings: vec!["values may be missing".to_owned()], ..history([20, 120]) };
    assert_eq!(of(Restore, &incomplete), [(10, 20, 1), (110, 120, 1)]);

    let [first_time, last_time] = [50, 80].map(|second| Some(time::to_message(at(second))));
    let summarised_spans = vec![SummarisedSpan { first_time, last_time, ..SummarisedSpan::default() }];
    let summarised = TwinHistory { summarised_spans, ..expired };
    assert_eq!(of(Undone, &summarised), [(10, 50, 2), (80, 200, 1)]);
    assert_eq!(of(Erased, &summarised), [(10, 200, 3)]);
}

#[test]
fn nodes_that_do_not_name_expired_readings_cause_no_withdrawal() {
    let mut pager = RevisionPager::new(change(10, 200, Gap), false).with_unknown_losses();
    assert!(pager.add(history([120, 130])).is_empty());
    let messages = Vec::from_iter(pager.finish().iter().map(|it| serde_json::from_str(&it.message).unwrap()));
    assert_eq!(spans(&messages), [(110, 130, 2)]);
}

#[test]
fn a_device_that_has_left_shows_no_later_neighbour() {
    let change = ChangedSpan { left: Some(at(47)), ..change(25, 45, Erased) };
    assert_eq!(spans(&messages(change, true, vec![history([20, 50])])), [(20, 45, 1)]);
}

#[test]
fn booleans_and_places_have_the_form_of_their_readings() {
    let value = |text: &str, value_type| {
        let point = HistoryPoint { value: Some(text.to_owned().into()), ..point(20) };
        value_of(&point, value_type).unwrap()["value"].clone()
    };
    assert_eq!(value("false", ValueType::Boolean), json!(false));
    assert_eq!(value("56.150000,10.250000", ValueType::Point), json!({ "latitude": 56.15, "longitude": 10.25 }));
    assert_eq!(value("true", ValueType::Text), json!("true"));
}

#[test]
fn imported_use_and_unpublished_attributes_are_not_revised_but_an_undone_import_is() {
    let is_sent = |attribute: &str, cause: HistoryChangeCause, imported| {
        let [begin_time, end_time] = [1, 2].map(|second| Some(time::to_message(at(second))));
        let changed = HistoryChanged { attribute: attribute.to_owned(), begin_time, end_time, cause: cause.into() };
        let fact = Fact { fact: Some(fact::Fact::HistoryChanged(changed)), imported, ..reported("bin-1", "", 1) };
        ChangedSpan::of_fact(&fact, &kinds()).is_some()
    };
    assert!(is_sent("fillingLevel", HistoryChangeCause::UseStated, false));
    assert!(!is_sent("fillingLevel", HistoryChangeCause::UseStated, true));
    assert!(is_sent("fillingLevel", HistoryChangeCause::Undone, true));
    assert!(!is_sent("openings", HistoryChangeCause::Erased, false));
}
