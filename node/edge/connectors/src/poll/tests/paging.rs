//! The ways in which APIs divide an answer into pages.

use super::*;

#[tokio::test]
async fn pages_are_followed_by_links_tokens_numbers_and_offsets() {
    let mock = Mock::start(|request, _| match path(request) {
        "/body" => ok(&json!({ "rows": devices(&["a", "b"])["rows"], "next": "?after=b" })),
        "/header" => {
            let links = "200 OK\r\nlink: </first>; rel=\"prev\", </last?a,b>; rel=\"last next\"; title=\"Næste\"";
            (links.to_owned(), devices(&["a", "b"]).to_string())
        }
        "/page/1" | "/strict/1" | "/offset/0" | "/clamped/0" => ok(&devices(&["a", "b"])),
        "/body?after=b" | "/last?a,b" | "/page/2" | "/strict/2" | "/offset/2" | "/clamped/1" | "/clamped/2" => {
            ok(&devices(&["c"]))
        }
        "/offset/3" => ok(&devices(&[])),
        "/token?size=2" => ok(&json!({ "rows": devices(&["a", "b"])["rows"], "next": "b+/=" })),
        "/token?after=b%2B%2F%3D&size=2" => ok(&json!({ "rows": devices(&["c"])["rows"], "next": "b+/=" })),
        "/strict/3" => status("400 Bad Request"),
        _ => status("404 Not Found"),
    })
    .await;
    for options in [
        "body --next-page /next",
        "header",
        "page/{page}",
        "offset/{offset}",
        "clamped/{page} --first-page 0",
        "strict/{page}",
        "token?after={cursor}&size=2 --next-page /next",
    ] {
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
        let mut memory = Memory::default();
        for _ in 0..2 {
            let pages = Box::pin(poll.fetch(window(&poll, NOON), None, &mut memory)).await.unwrap();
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
async fn an_error_after_a_full_page_does_not_lose_the_rest_of_a_window() {
    let proxy = Mock::start(|_, index| if index == 0 { ok(&devices(&["a"])) } else { status("404 Not Found") }).await;
    assert_eq!(proxy.poll("--url API/{since}/{page}", NOON).await.unwrap_err().kind, FailureKind::Other);

    for (outage, is_complete) in [(1..2, true), (1..3, false)] {
        let null = json!({ "rows": null });
        let mock =
            Mock::start(move |_, index| if outage.contains(&index) { ok(&null) } else { ok(&devices(&["a"])) }).await;
        assert_eq!(mock.poll("--url API/{since}/{page}", NOON).await.is_ok(), is_complete);
    }
}

#[tokio::test]
async fn status_400_after_full_pages_completes_a_window_only_if_the_api_has_served_more_pages() {
    for url in ["API/{since}/{page}", "API/{since}/{until}/{page}"] {
        // The first poll has three pages, the second has two, and the third has three again.
        let mock = Mock::start(|request, index| match path(request).rsplit('/').next().unwrap() {
            _ if [3, 7, 12].contains(&index) => status("400 Bad Request"),
            page => ok(&devices(&[page])),
        })
        .await;
        let poll = mock.connector(&format!("--mapping DIR/mapping --url {url} --first-page 1"));
        let mut memory = Memory::default();
        for outcome in [Outcome::TooLarge, Outcome::Rows, Outcome::TooLarge] {
            let doubt = Box::pin(poll.fetch(window(&poll, NOON), None, &mut memory)).await.unwrap().doubt;
            assert_eq!(poll.outcome(&Ok(Stored { has_rows: true, doubt, ttl: None })), outcome, "{url}");
        }
    }
}

#[tokio::test]
async fn too_many_pages_shorten_a_window_or_are_read_in_portions_if_it_has_no_end() {
    let padding = " ".repeat(PAGE_BYTES_MAX - 100);
    let mock = Mock::start(move |request, _| match path(request).rsplit('/').next().unwrap() {
        "11" => ok(&devices(&[])),
        page => ("200 OK".to_owned(), format!("{}{padding}", devices(&[page]))),
    })
    .await;
    assert_eq!(mock.poll("--url API/{since}/{until}/{page}", NOON).await.unwrap_err().kind, FailureKind::TooLarge);

    let options = "--url API/{since}/{page} --first-page 1";
    let first = mock.pages(options, NOON).await.unwrap();
    let poll = mock.connector(&format!("--mapping DIR/mapping {options}"));
    let second = Box::pin(poll.fetch(window(&poll, NOON), first.rest, &mut Memory::default())).await.unwrap();
    assert_eq!((first.rows.len(), ids(&second.rows), second.rest.is_none()), (9, vec!["10"], true));
}
