//! Polls of mock APIs on this machine, each with a habit that real APIs have.

use std::sync::{Arc, Mutex};

use clap::{Args as _, Command, FromArgMatches as _};
use kvarter_api::v1::ValueType;
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::api::PAGE_BYTES_MAX;
use super::*;
use crate::observation::Observation;
use crate::test_harness::attribute;

const SECRET: &str = "s3cret";
const NOON: &str = "2026-12-25T12:00:00Z";
const MAPPING: &str = "each: /rows\ntime_zone: Europe/Copenhagen\n";

struct Mock {
    origin: String,
    /// Each request's head and body.
    requests: Arc<Mutex<Vec<String>>>,
    dir: TempDir,
    _serving: JoinSet<()>,
}

impl Mock {
    /// `answer` gets a request and the number of earlier ones, and returns the status with any headers, and the body.
    async fn start(answer: impl Fn(&str, usize) -> (String, String) + Send + 'static) -> Self {
        kvarter_testing::use_ring();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let shared = Arc::clone(&requests);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            for index in 0..usize::MAX {
                let mut socket = BufReader::new(listener.accept().await.unwrap().0);
                let request = read_request(&mut socket).await;
                let (head, body) = answer(&request, index);
                shared.lock().unwrap().push(request);
                let length = body.len();
                let reply = format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
                // The connector does not read all of an oversized answer.
                drop(socket.write_all(reply.as_bytes()).await);
            }
        });
        let dir = tempfile::tempdir().unwrap();
        let header = format!("X-Api-Key: {SECRET}");
        for (name, content) in [("mapping", MAPPING), ("header", header.as_str()), ("secret", SECRET)] {
            std::fs::write(dir.path().join(name), content).unwrap();
        }
        Self { origin, requests, dir, _serving: serving }
    }

    /// In `options`, `API` stands for the mock's origin and `DIR` for the directory of its files.
    fn connector(&self, options: &str) -> Poll {
        let words = options.split(' ').map(|word| word.replace("API", &self.origin));
        let words = words.map(|word| word.replace("DIR", self.dir.path().to_str().unwrap()));
        let command = PollArguments::augment_args(Command::new("poll").no_binary_name(true));
        let arguments = PollArguments::from_arg_matches(&command.try_get_matches_from(words).unwrap());
        arguments.unwrap().connector(false).unwrap()
    }

    /// Polls once at the time `now`, with the mock's mapping.
    async fn poll(&self, options: &str, now: &str) -> Result<Vec<Row>, Failure> {
        Ok(Box::pin(self.pages(options, now)).await?.rows)
    }

    async fn pages(&self, options: &str, now: &str) -> Result<Pages, Failure> {
        let poll = self.connector(&format!("--mapping DIR/mapping {options}"));
        Box::pin(poll.fetch(&poll.windows.after(time(now), time(now)), &mut Details::default())).await
    }

    fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }

    fn paths(&self) -> Vec<String> {
        self.requests().iter().map(|request| path(request).to_owned()).collect()
    }
}

async fn read_request(socket: &mut BufReader<TcpStream>) -> String {
    let mut request = String::new();
    while socket.read_line(&mut request).await.unwrap() > "\r\n".len() {}
    let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    socket.take(length.unwrap_or(0)).read_to_string(&mut request).await.unwrap();
    request
}

fn path(request: &str) -> &str {
    request.split(' ').nth(1).unwrap()
}

fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

fn ok(body: &Json) -> (String, String) {
    ("200 OK".to_owned(), body.to_string())
}

fn status(head: &str) -> (String, String) {
    (head.to_owned(), String::new())
}

/// An answer with one row without a time for each of these devices.
fn devices(ids: &[&str]) -> Json {
    json!({ "rows": Vec::from_iter(ids.iter().map(|id| json!({ "id": id, "level": 1 }))) })
}

/// An answer with these times and levels of one device.
fn series(rows: &[(&str, usize)]) -> Json {
    json!({ "rows": Vec::from_iter(rows.iter().map(|(time, level)| json!({ "id": "a", "time": time, "level": level }))) })
}

fn ids(rows: &[Row]) -> Vec<&str> {
    rows.iter().map(|row| row.as_ref().unwrap().address.id.as_str()).collect()
}

fn value(row: &Observation, name: &str) -> Json {
    row.fields.iter().find(|field| field.name == name).unwrap().value.clone().unwrap()
}

/// Each row's time of day in UTC, and its level.
fn levels(rows: &[Row]) -> Vec<String> {
    rows.iter().flatten().map(|row| format!("{} {}", row.time.unwrap().strftime("%R"), value(row, "level"))).collect()
}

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
async fn an_outage_is_caught_up_in_steps_that_overlap() {
    let windows = Mock::start(|_, _| status("204 No Content")).await.connector("--url API/{since}").windows;
    let first = windows.after(time("2026-12-24T00:00:00Z"), time(NOON));
    assert_eq!(first, Window { since: time("2026-12-23T23:55:00Z"), until: time("2026-12-25T00:00:00Z") });
    let second = windows.after(first.until, time(NOON));
    assert_eq!(second, Window { since: time("2026-12-24T23:55:00Z"), until: time(NOON) });
}

#[tokio::test]
async fn a_position_that_a_wrong_clock_has_put_into_the_future_is_not_trusted() {
    let windows =
        Mock::start(|_, _| status("204 No Content")).await.connector("--url API/{since} --backfill 6h").windows;
    let since =
        |stored: &str| windows.after(windows.resumed_position(Some(time(stored)), time(NOON)), time(NOON)).since;
    assert_eq!(since("2026-12-25T11:00:00Z"), time("2026-12-25T10:55:00Z"));
    assert_eq!(since("2026-12-25T12:00:03Z"), time("2026-12-25T11:55:00Z"), "clocks may differ by seconds");
    assert_eq!(since("2027-12-25T12:00:00Z"), time("2026-12-25T05:55:00Z"));
}

#[tokio::test]
async fn neither_a_link_nor_a_redirect_takes_the_credentials_to_another_host() {
    let other = Mock::start(|_, _| ok(&devices(&["b"]))).await;
    let elsewhere = format!("{}/?key={SECRET}", other.origin);
    let mock = Mock::start(move |request, _| match path(request) {
        "/body" => ok(&json!({ "rows": [], "next": elsewhere })),
        "/header" => status(&format!("200 OK\r\nlink: <{elsewhere}>; rel=next")),
        _ => status(&format!("302 Found\r\nlocation: {elsewhere}")),
    })
    .await;
    for (path, cause) in [("body", "is not on"), ("header", "is not on"), ("redirect", "only redirects within")] {
        let options = format!("--url API/{path} --next-page /next --header-file DIR/header");
        let reason = mock.poll(&options, NOON).await.unwrap_err().reason;
        assert!(reason.contains(cause) && !reason.contains(SECRET), "{reason}");
    }
    assert!(mock.requests().iter().all(|request| request.contains("x-api-key: s3cret\r\n")));
    assert_eq!(other.requests(), Vec::<String>::new());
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
async fn pages_are_followed_by_links_numbers_and_offsets() {
    let mock = Mock::start(|request, _| match path(request) {
        "/body" => ok(&json!({ "rows": devices(&["a", "b"])["rows"], "next": "?after=b" })),
        "/header" => {
            let links = "200 OK\r\nlink: </first>; rel=\"prev\", </last?a,b>; rel=\"last next\"; title=\"Næste\"";
            (links.to_owned(), devices(&["a", "b"]).to_string())
        }
        "/page/1" | "/offset/0" | "/clamped/0" => ok(&devices(&["a", "b"])),
        "/body?after=b" | "/last?a,b" | "/page/2" | "/offset/2" | "/clamped/1" | "/clamped/2" => ok(&devices(&["c"])),
        "/offset/3" => ok(&devices(&[])),
        _ => status("404 Not Found"),
    })
    .await;
    for options in
        ["body --next-page /next", "header", "page/{page}", "offset/{offset}", "clamped/{page} --first-page 0"]
    {
        assert_eq!(ids(&mock.poll(&format!("--url API/{options}"), NOON).await.unwrap()), ["a", "b", "c"], "{options}");
    }
}

#[tokio::test]
async fn empty_pages_are_passed_but_endless_ones_are_refused_with_advice() {
    let mock = Mock::start(|request, index| match path(request) {
        "/sparse?1" => ok(&devices(&["a"])),
        _ => ok(&json!({ "rows": [], "next": format!("?{}", index + 1) })),
    })
    .await;
    assert_eq!(ids(&mock.poll("--url API/sparse --next-page /next", NOON).await.unwrap()), ["a"]);
    let reason = mock.poll("--url API/endless --next-page /next", NOON).await.unwrap_err().reason;
    assert!(reason.contains("50 empty pages in a row: if its links never end, use {offset}"), "{reason}");
}

#[tokio::test]
async fn retry_after_delays_the_next_poll_and_a_later_page_is_asked_for_again() {
    let in_two_hours = (Timestamp::now() + 2 * HOUR).strftime("%a, %d %b %Y %T GMT").to_string();
    for value in ["7200".to_owned(), in_two_hours] {
        let mock = Mock::start(move |_, _| status(&format!("429 Too Many Requests\r\nretry-after: {value}"))).await;
        let failure = mock.poll("--url API", NOON).await.unwrap_err();
        let pause = mock.connector("--url API").pause_after(&failure, 1);
        assert!(pause > HOUR && pause <= 2 * HOUR, "{pause:?}");
    }
    let answers = [ok(&devices(&["a"])), status("503 Busy\r\nretry-after: 0"), ok(&devices(&["b"])), ok(&devices(&[]))];
    let mock = Mock::start(move |_, index| answers[index].clone()).await;
    assert_eq!(ids(&mock.poll("--url API/{page}", NOON).await.unwrap()), ["a", "b"]);
    assert_eq!(mock.paths(), ["/1", "/2", "/2", "/3"]);
}

#[tokio::test]
async fn an_oauth_token_is_kept_and_is_replaced_when_the_api_refuses_it() {
    let mock = Mock::start(|request, index| match path(request) {
        "/token" => ok(&json!({ "access_token": format!("token-{index}"), "expires_in": 3600 })),
        "/expired" => ("401 Unauthorized".to_owned(), json!({ "error": format!("{SECRET} has expired") }).to_string()),
        "/1" if request.contains("Bearer token-2") => ok(&devices(&["a"])),
        "/2" if request.contains("Bearer token-2") => ok(&devices(&[])),
        _ => status("401 Unauthorized"),
    })
    .await;
    let options = "--url API/{page} --oauth-client-id town --oauth-secret-file DIR/secret --oauth-token-url";
    assert_eq!(ids(&mock.poll(&format!("{options} API/token --oauth-scope read"), NOON).await.unwrap()), ["a"]);
    assert_eq!(mock.paths(), ["/token", "/1", "/token", "/1", "/2"]);
    assert!(
        mock.requests()[0].ends_with("grant_type=client_credentials&client_id=town&client_secret=s3cret&scope=read")
    );

    let reason = mock.poll(&format!("{options} API/expired --oauth-basic"), NOON).await.unwrap_err().reason;
    assert!(reason.contains("SECRET has expired") && !reason.contains(SECRET), "{reason}");
    let basic = mock.requests().pop().unwrap();
    assert!(basic.contains("Basic dG93bjpzM2NyZXQ=") && !basic.contains(SECRET), "{basic}");
}

#[tokio::test]
async fn oversized_malformed_and_endless_answers_are_refused_without_quoting_the_key() {
    let mock = Mock::start(|request, _| match path(request).split('?').next().unwrap() {
        "/large" => ("200 OK".to_owned(), " ".repeat(PAGE_BYTES_MAX + 1)),
        "/html" => ("200 OK".to_owned(), format!("<html>{SECRET}")),
        "/nested" => ("200 OK".to_owned(), "[".repeat(100_000)),
        "/other" => ok(&json!({ "error": SECRET })),
        "/circle" => ok(&json!({ "rows": [], "next": "/circle" })),
        _ => ("500 Broken".to_owned(), SECRET.to_owned()),
    })
    .await;
    let cases = [
        ("large", "more than 8388608 bytes"),
        ("html", "not JSON"),
        ("nested", "not JSON"),
        ("other", "no array at `/rows`"),
        ("circle", "leads to an earlier one"),
        ("broken", "answered 500"),
    ];
    for (path, cause) in cases {
        let options = format!("--url API/{path}?key={SECRET} --next-page /next");
        let reason = mock.poll(&options, NOON).await.unwrap_err().reason;
        assert!(reason.contains(cause) && !reason.contains(SECRET), "{reason}");
        assert_eq!(mock.connector(&options).describe().source, format!("JSON from {}", mock.origin));
    }
}

#[tokio::test]
async fn gbfs_2_and_3_give_installed_stations_with_their_counts_places_and_capacities() {
    let versions = [
        ("num_bikes_available", json!(1_798_200_000), json!("Harbour")),
        (
            "num_vehicles_available",
            json!("2026-12-25T13:00:00+01:00"),
            json!([{ "text": "Harbour", "language": "en" }]),
        ),
    ];
    for (count, reported, name) in versions {
        // Large systems have more stations than a message may have elements.
        let station = |id: usize| json!({ "station_id": id.to_string(), count: 4, "is_installed": id > 0, "last_reported": reported });
        let counts = json!({ "data": { "stations": Vec::from_iter((0..1_500).map(station)) } });
        let harbour = json!({ "station_id": "1", "name": name, "lat": 56.15, "lon": 10.21, "capacity": 20 });
        let information = json!({ "data": { "stations": [harbour] } });
        let mock =
            Mock::start(move |request, _| ok(if path(request) == "/status" { &counts } else { &information })).await;
        let poll = mock.connector("--format gbfs --url API/status --details-url API/information");
        let window = poll.windows.after(time(NOON), time(NOON));
        let mut details = Details::default();
        Box::pin(poll.fetch(&window, &mut details)).await.unwrap();
        let rows = Box::pin(poll.fetch(&window, &mut details)).await.unwrap().rows;
        assert_eq!(mock.paths(), ["/status", "/information", "/status"]);
        assert_eq!(rows.len(), 1_499);
        let first = rows[0].as_ref().unwrap();
        assert_eq!([first.kind.as_deref(), first.title.as_deref()], [Some("sharing_station"), Some("Harbour")]);
        assert_eq!(first.location.map(|place| [place.latitude, place.longitude]), Some([56.15, 10.21]));
        assert_eq!([value(first, "numVehiclesAvailable"), value(first, "capacity")], [json!(4), json!(20)]);
        assert_eq!(first.time, Some(time(NOON)));
    }
}

#[tokio::test]
async fn gbfs_says_with_booleans_or_numbers_whether_a_station_is_open() {
    let stations = json!([
        { "station_id": "1", "num_bikes_available": 4, "is_renting": false, "is_returning": true },
        { "station_id": "2", "num_bikes_available": 4, "is_renting": 1, "is_returning": 0 },
        { "station_id": "3", "num_bikes_available": 4 },
    ]);
    let answer = json!({ "last_updated": 1_798_200_000, "data": { "stations": stations } });
    let mock = Mock::start(move |_, _| ok(&answer)).await;
    let poll = mock.connector("--format gbfs --url API/status");
    let window = poll.windows.after(time(NOON), time(NOON));
    let mut details = Details::default();
    let rows = Box::pin(poll.fetch(&window, &mut details)).await.unwrap().rows;
    let attributes = vec![
        attribute("numVehiclesAvailable", ValueType::Integer),
        attribute("isRenting", ValueType::Boolean),
        attribute("isReturning", ValueType::Boolean),
    ];
    let kind = kvarter_api::v1::Kind { name: "sharing_station".to_owned(), attributes, ..Default::default() };
    let expected = [
        json!({ "numVehiclesAvailable": 4, "isRenting": false, "isReturning": true }),
        json!({ "numVehiclesAvailable": 4, "isRenting": true, "isReturning": false }),
        json!({ "numVehiclesAvailable": 4 }),
    ];
    assert_eq!(rows.len(), expected.len());
    for (row, expected) in rows.iter().zip(expected) {
        let fitted = row.as_ref().unwrap().fit(&kind);
        let values = fitted.values.iter().map(|it| (it.attribute.name.clone(), kvarter_kit::value_to_json(&it.value)));
        assert_eq!(values.collect::<Json>(), expected);
        assert!(fitted.refusals.is_empty(), "{:?}", fitted.refusals);
    }
}

#[tokio::test]
async fn a_wrong_setting_for_pages_is_named() {
    let mock = Mock::start(|request, _| match path(request) {
        "/gone" => status("404 Not Found"),
        _ => ok(&json!({ "rows": devices(&["a", "b"])["rows"], "links": { "next": "/gone" } })),
    })
    .await;
    for (pointer, cause) in [("/link/next", "has no `/link`"), ("/links/next", "page 2 (see --next-page): ")] {
        let reason = mock.poll(&format!("--url API --next-page {pointer}"), NOON).await.unwrap_err().reason;
        assert!(reason.contains(cause), "{reason}");
    }
    let doubts = [
        ("--url API --next-page /links/nxt", "--next-page found nothing at `/links/nxt`"),
        ("--url API/{page}", "page 2 repeated page 1"),
    ];
    for (options, doubt) in doubts {
        let summary = mock.pages(options, NOON).await.unwrap().summary();
        assert!(summary.starts_with(&format!("read 1 page with 2 rows; {doubt}")), "{summary}");
    }
}

#[tokio::test]
async fn a_mistyped_link_is_a_loss_but_a_last_page_without_a_link_is_not() {
    let mock = Mock::start(|request, _| {
        let links = if path(request) == "/more" { json!({ "next": "/2" }) } else { json!({ "self": "/last" }) };
        ok(&json!({ "rows": devices(&["a"])["rows"], "links": links }))
    })
    .await;
    let doubt = mock.pages("--url API/more --next-page /links/nxt", NOON).await.unwrap().doubt;
    assert!(matches!(&doubt, Some(PagingDoubt::Loss(text)) if text.ends_with("there is `/links/next`")), "{doubt:?}");
    let doubt = mock.pages("--url API/last --next-page /links/next", NOON).await.unwrap().doubt;
    assert!(matches!(doubt, Some(PagingDoubt::Possible(_))), "{doubt:?}");
}

#[tokio::test]
async fn a_page_with_the_previous_rows_ends_the_poll_even_if_its_link_differs() {
    let mock =
        Mock::start(|request, _| ok(&json!({ "rows": devices(&["a", "b"])["rows"], "next": path(request) }))).await;
    let summary = mock.pages("--url API/?Page={page}", NOON).await.unwrap().summary();
    assert!(summary.starts_with("read 1 page with 2 rows; page 2 repeated page 1"), "{summary}");
    assert_eq!(mock.paths(), ["/?Page=1", "/?Page=2"]);
}

#[tokio::test]
async fn pages_whose_rows_are_all_refused_do_not_end_the_poll() {
    let mock = Mock::start(|request, index| match path(request) {
        "/1" | "/2" => ok(&json!({ "rows": [{ "level": index }] })),
        "/3" => ok(&devices(&["a"])),
        _ => status("404 Not Found"),
    })
    .await;
    mock.poll("--url API/{page}", NOON).await.unwrap();
    assert_eq!(mock.paths(), ["/1", "/2", "/3", "/4"]);
}

#[tokio::test]
async fn a_shorter_step_is_advised_only_for_an_address_with_a_window() {
    let padding = " ".repeat(PAGE_BYTES_MAX - 100);
    let mock = Mock::start(move |request, _| {
        ("200 OK".to_owned(), format!("{}{padding}", devices(&[path(request).rsplit('/').next().unwrap()])))
    })
    .await;
    for (address, advice) in [("{page}", "a filter in the address"), ("{since}/{until}/{page}", "a shorter --step")] {
        let reason = mock.poll(&format!("--url API/{address}"), NOON).await.unwrap_err().reason;
        assert!(reason.ends_with(advice), "{reason}");
    }
}

#[tokio::test]
async fn a_page_0_with_other_rows_is_a_loss_in_each_poll_and_a_sound_api_is_not_asked_again() {
    let mock = Mock::start(|request, _| match path(request) {
        "/zero/0" | "/single/0" => ok(&devices(&["a"])),
        "/zero/1" | "/clamped/0" | "/clamped/1" | "/strict/1" => ok(&devices(&["b"])),
        "/strict/0" => status("400 Bad Request"),
        _ => ok(&devices(&[])),
    })
    .await;
    for (api, is_loss) in [("zero", true), ("strict", false)] {
        let poll = mock.connector(&format!("--mapping DIR/mapping --url API/{api}/{{page}}"));
        let window = poll.windows.after(time(NOON), time(NOON));
        let mut checked_at = None;
        for _ in 0..2 {
            let pages =
                Box::pin(poll.fetch_and_check(&window, &mut Details::default(), &mut checked_at)).await.unwrap();
            assert_eq!(matches!(pages.doubt, Some(PagingDoubt::Loss(_))), is_loss, "{api}");
        }
    }
    assert_eq!(mock.paths().iter().filter(|path| *path == "/strict/0").count(), 1);

    let cases = [
        ("zero/{page}", true),
        ("zero/{page} --first-page 0", false),
        ("zero/{page} --first-page 1", false),
        ("clamped/{page}", false),
        ("strict/{page}", false),
    ];
    for (options, warns) in cases {
        let poll = mock.connector(&format!("--mapping DIR/mapping --url API/{options}"));
        let (_, summary) = Box::pin(poll.live_messages()).await.unwrap();
        assert_eq!(summary.contains("set --first-page 0"), warns, "{options}: {summary}");
    }

    let poll = mock.connector("--mapping DIR/mapping --url API/single/{page}");
    let error = Box::pin(poll.live_messages()).await.unwrap_err().to_string();
    assert!(error.starts_with("the answer has no rows; page 0 has other rows"), "{error}");
}

#[tokio::test]
async fn a_row_of_a_window_is_refused_if_its_time_is_not_found() {
    let mock = Mock::start(|_, _| ok(&series(&[(NOON, 1)]))).await;
    std::fs::write(mock.dir.path().join("mapping"), "each: /rows\ntime: /at\n").unwrap();
    let rows = mock.poll("--url API/{since}", NOON).await.unwrap();
    assert_eq!(rows[0].as_ref().unwrap_err(), "it has no time at `/at`: check `time` in the mapping");
    assert_eq!(ids(&mock.poll("--url API", NOON).await.unwrap()), ["a"]);
}
