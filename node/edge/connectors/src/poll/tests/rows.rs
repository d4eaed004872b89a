//! Which rows of an answer are stored, and with which times.

use super::*;

#[tokio::test]
async fn an_hour_that_is_repeated_when_summer_time_begins_is_stored_once() {
    let answer = series(&[("2026-03-29T01:00", 1), ("2026-03-29T02:00", 2), ("2026-03-29T03:00", 3)]);
    let mock = Mock::start(move |_, _| ok(&answer)).await;
    assert_eq!(levels(&mock.poll("--url API", "2026-03-29T06:00:00Z").await.unwrap()), ["00:00 1", "01:00 3"]);
}

#[tokio::test]
async fn the_hour_that_occurs_twice_when_summer_time_ends_keeps_both_values_in_either_order() {
    let mut rows = [("2026-10-25T01:00", 1), ("2026-10-25T02:00", 2), ("2026-10-25T02:00", 3), ("2026-10-25T03:00", 4)];
    for _order in ["oldest first", "newest first"] {
        let mock = Mock::start(move |_, _| ok(&series(&rows))).await;
        let polled = mock.poll("--url API", "2026-10-25T06:00:00Z").await.unwrap();
        assert_eq!(levels(&polled), ["23:00 1", "00:00 2", "01:00 3", "02:00 4"]);
        rows.reverse();
    }
}

#[tokio::test]
async fn a_window_never_has_equal_dates_or_a_local_time_that_occurs_twice() {
    let mock = Mock::start(|_, _| status("204 No Content")).await;
    let url = "--url API/{since}/{until}";
    let local = format!("{url} --window-zone Europe/Copenhagen --window-format");
    mock.poll(&format!("{local} %F"), NOON).await.unwrap();
    mock.poll(&format!("{local} %FT%R"), "2026-10-25T01:02:00Z").await.unwrap();
    mock.poll(&format!("{url} --delay 2d"), NOON).await.unwrap();
    let expected =
        ["/2026-12-25/2026-12-26", "/2026-10-25T01:57/2026-10-25T03:02", "/2026-12-23T11:55:00Z/2026-12-25T12:00:00Z"];
    assert_eq!(mock.paths(), expected);
}

#[tokio::test]
async fn a_source_that_repeats_its_old_values_is_silent_and_then_fails() {
    let mock = Mock::start(|request, _| match path(request) {
        "/timed" => ok(&series(&[(NOON, 1)])),
        _ => ok(&devices(&["a"])),
    })
    .await;
    for options in ["--url API/timed", "--url API/untimed"] {
        let poll = mock.connector(options);
        let mut seen = Seen::default();
        let polls = [(NOON, 1, false), ("2026-12-25T12:30:00Z", 0, false), ("2026-12-25T13:01:00Z", 0, true)];
        for (now, new_rows, is_stale) in polls {
            assert_eq!(seen.new_rows(mock.poll(options, now).await.unwrap(), time(now)).len(), new_rows);
            assert_eq!(poll.staleness(seen.newest().unwrap(), time(now)).is_some(), is_stale, "{options} at {now}");
        }
    }
}

#[tokio::test]
async fn of_overlapping_answers_only_new_late_and_unstored_rows_are_submitted() {
    let [ten, eleven] = ["2026-12-25T10:00:00Z", "2026-12-25T11:00:00Z"];
    let answers = [series(&[(eleven, 2)]), series(&[(NOON, 3), (eleven, 2), (ten, 1)])];
    let mock = Mock::start(move |_, index| ok(&answers[index.min(1)])).await;
    let mut seen = Seen::default();
    for expected in [&["11:00 2"][..], &["10:00 1", "12:00 3"][..], &["10:00 1"][..]] {
        let rows = seen.new_rows(mock.poll("--url API", NOON).await.unwrap(), time(NOON));
        assert_eq!(levels(&rows), expected);
        if rows.len() == 2 {
            seen.offer_again(fingerprint(rows[0].as_ref().unwrap()));
        }
    }
}

#[tokio::test]
async fn a_row_that_an_answer_has_twice_is_not_submitted_again() {
    let answers = [series(&[(NOON, 3)]), series(&[(NOON, 3), (NOON, 3)])];
    let mock = Mock::start(move |_, index| ok(&answers[index % 2])).await;
    let mut seen = Seen::default();
    for expected in [1, 0, 0] {
        assert_eq!(seen.new_rows(mock.poll("--url API", NOON).await.unwrap(), time(NOON)).len(), expected);
    }
}

#[tokio::test]
async fn a_row_is_refused_if_its_time_is_null_or_if_a_window_does_not_find_it() {
    let rows = json!([
        { "id": "null", "last": { "at": null }, "level": 1 },
        { "id": "never", "last": null, "level": 1 },
        { "id": "absent", "level": 1 },
    ]);
    let mock = Mock::start(move |_, _| ok(&json!({ "rows": rows, "updated": NOON }))).await;
    let cases = [
        ("time: /last/at", "API", &["absent"][..]),
        ("time: /last/at", "API/{since}", &[]),
        ("time: [/last/at, /updated]", "API/{since}", &["absent", "never", "null"]),
        ("", "API", &["absent", "never", "null"]),
    ];
    for (time, url, accepted) in cases {
        std::fs::write(mock.dir.path().join("mapping"), format!("each: /rows\n{time}")).unwrap();
        let mut rows = mock.poll(&format!("--url {url}"), NOON).await.unwrap();
        assert_eq!(rows.len(), 3);
        rows.retain(Result::is_ok);
        assert_eq!(ids(&rows), accepted, "{time} with {url}");
    }
}

#[tokio::test]
async fn a_null_in_a_row_does_not_take_the_value_of_the_whole_answer() {
    let rows = json!([{ "id": "a", "cars": null }, { "id": "b" }]);
    let mock = Mock::start(move |_, _| ok(&json!({ "rows": rows, "cars": 900 }))).await;
    std::fs::write(mock.dir.path().join("mapping"), "each: /rows\nattributes: {level: /cars}").unwrap();
    let rows = mock.poll("--url API", NOON).await.unwrap();
    assert_eq!(Vec::from_iter(rows.iter().flatten().map(|row| value(row, "level"))), [Json::Null, json!(900)]);
}

#[tokio::test]
async fn a_saved_answer_is_read_like_a_live_one() {
    for body in [format!("\u{feff}{}", devices(&["Mølle"])), json!({ "rows": null }).to_string(), "<html>".to_owned()]
    {
        let sent = body.clone();
        let mock = Mock::start(move |_, _| ("200 OK".to_owned(), sent.clone())).await;
        let live = mock.poll("--url API", NOON).await.map(|rows| ids(&rows).join(" ")).map_err(|it| it.reason);
        let saved = mock.connector("--mapping DIR/mapping --url API").recorded(body.as_bytes());
        let saved = saved.map(|messages| messages.into_iter().map(|message| message.origin).collect::<String>());
        assert_eq!(saved.map_err(|error| error.to_string()), live);
    }
}
