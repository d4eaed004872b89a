//! Credentials, errors and limits.

use super::*;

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
async fn retry_after_delays_the_next_poll_and_a_later_page_is_asked_for_again() {
    let in_two_hours = (Timestamp::now() + 2 * HOUR).strftime("%a, %d %b %Y %T GMT").to_string();
    for value in ["7200".to_owned(), in_two_hours] {
        let mock = Mock::start(move |_, _| status(&format!("429 Too Many Requests\r\nretry-after: {value}"))).await;
        let failure = mock.poll("--url API", NOON).await.unwrap_err();
        let pause = mock.connector("--url API").adjusted_pause(Duration::ZERO, &Err(failure));
        assert!(pause > HOUR && pause <= 2 * HOUR, "{pause:?}");
    }
    for limit in ["503 Busy\r\nretry-after: 0", "429 Too Many Requests"] {
        let answers = [ok(&devices(&["a"])), status(limit), ok(&devices(&["b"])), ok(&devices(&[]))];
        let mock = Mock::start(move |_, index| answers[index].clone()).await;
        assert_eq!(ids(&mock.poll("--url API/{page}", NOON).await.unwrap()), ["a", "b"]);
        assert_eq!(mock.paths(), ["/1", "/2", "/2", "/3"]);
    }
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
    let rows = mock.poll(&format!("{options} API/token --oauth-scope read --oauth-audience bins"), NOON).await;
    assert_eq!(ids(&rows.unwrap()), ["a"]);
    assert_eq!(mock.paths(), ["/token", "/1", "/token", "/1", "/2"]);
    assert!(
        mock.requests()[0]
            .ends_with("grant_type=client_credentials&client_id=town&client_secret=s3cret&scope=read&audience=bins")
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
        "/tiny" => ("200 OK".to_owned(), format!("[{}{{}}]", r#"{"a":1},"#.repeat(1_000_000))),
        "/nested" => ("200 OK".to_owned(), "[".repeat(100_000)),
        "/other" => ok(&json!({ "message": SECRET })),
        "/circle" => ok(&json!({ "rows": [], "next": "/circle" })),
        _ => ("500 Broken".to_owned(), SECRET.to_owned()),
    })
    .await;
    let cases = [
        ("large", "more than 8388608 bytes"),
        ("tiny", "bytes of memory"),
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
async fn an_error_has_the_servers_reason_and_says_what_may_help() {
    let arcgis =
        json!({ "error": { "code": 400, "message": "Invalid query", "details": [format!("Bad key {SECRET}")] } });
    let cases = [
        ("200 OK", arcgis.to_string(), "(Bad key …; Invalid query)", FailureKind::Other),
        ("200 OK", json!({ "rows": null, "error": "No database" }).to_string(), "(No database)", FailureKind::Other),
        ("200 OK", json!({ "rows": [], "error": "No database" }).to_string(), "(No database)", FailureKind::Other),
        ("200 OK", json!({ "rows": null, "message": "Down" }).to_string(), "`null` (Down)", FailureKind::NotFound),
        ("200 OK", json!({ "message": "ok" }).to_string(), "`/rows` (ok)", FailureKind::NotFound),
        ("200 OK", "{}".to_owned(), "no array at `/rows`", FailureKind::NotFound),
        ("200 OK", " ".repeat(PAGE_BYTES_MAX + 1), "more than", FailureKind::TooLarge),
        ("400 Bad Request", json!({ "detail": "At most 7 days" }).to_string(), "(At most 7 days)", FailureKind::Other),
        ("403 Forbidden", format!("{SECRET} has expired"), "(… has expired): check the key", FailureKind::Other),
        ("404 Not Found", "<html>".to_owned(), "404 Not Found: check --url", FailureKind::NotFound),
        ("413 Payload Too Large", "At most 20 rows".to_owned(), "(At most 20 rows)", FailureKind::TooLarge),
        ("429 Too Many Requests", "Slow down".to_owned(), "(Slow down)", FailureKind::RateLimited),
    ];
    for (head, body, reason, kind) in cases {
        let mock = Mock::start(move |_, _| (head.to_owned(), body.clone())).await;
        let failure = mock.poll("--url API/{since} --header-file DIR/header", NOON).await.unwrap_err();
        assert!(failure.reason.contains(reason) && failure.kind == kind && failure.is_answered, "{failure:?}");
    }
    let mock = Mock::start(move |_, _| ok(&arcgis)).await;
    std::fs::write(mock.dir.path().join("mapping"), "device: /name").unwrap();
    assert!(mock.poll("--url API", NOON).await.unwrap_err().reason.contains("Invalid query"), "also without `each`");
}

#[tokio::test]
async fn a_present_window_that_is_not_found_is_no_failure_while_the_last_rows_are_found() {
    let mock =
        Mock::start(|_, index| if index == 1 { ok(&series(&[(NOON, 1)])) } else { status("404 Not Found") }).await;
    let poll = mock.connector("--mapping DIR/mapping --url API/{since}/{until}");
    let mut progress = Progress::new(poll.limits, Some(time(NOON)), time(NOON));
    let with_rows = progress.next(time(NOON));
    progress.record(with_rows, Outcome::Rows, time(NOON), 0);
    let now = time(NOON) + poll.limits.every;
    let present = progress.next(now);
    let fetched = Err(Box::pin(poll.fetch(present, None, &mut Memory::default())).await.err().unwrap());
    progress.record(present, poll.outcome(&fetched), now, 0);
    assert!(Box::pin(poll.is_quiet(present, &fetched, &progress)).await);
    assert_eq!(mock.paths()[1], format!("/2026-12-25T11:55:00Z/{NOON}"));
    assert!(!Box::pin(poll.is_quiet(present, &fetched, &progress)).await, "a proxy finds neither window");
    assert_eq!(progress.position(), time(NOON));
}
