//! Who gets in, and what a browser may load. The whole page is tested in `check/tests`, with a browser and a cluster.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use http::header::{HOST, ORIGIN};

use super::*;
use crate::test_harness::{BROWSER, Two, links, page, secret, session};

/// Opens `link` at `node`, while `other` runs.
async fn redeem(node: &Arc<Links>, link: &str, other: &Arc<Links>) -> Option<Session> {
    tokio::select! {
        session = node.redeem(secret(link)) => session.unwrap(),
        () = Arc::clone(other).follow_neighbours() => unreachable!("it never returns"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_works_once_at_all_nodes_together_and_not_too_late() {
    let nodes = Arc::new(Two::default());
    let (one, two) = (links("one", &nodes), links("two", &nodes));
    let link = one.make(&session(), Duration::from_secs(60));
    assert_eq!(one.session(&[secret(&link).to_owned()]), None, "a link is no session");
    assert_eq!(redeem(&two, &link, &one).await, Some(session()));
    assert_eq!((redeem(&one, &link, &two).await, redeem(&two, &link, &one).await), (None, None));
    let late = one.make(&session(), Duration::from_secs(60));
    nodes.now.store(61, Ordering::Relaxed);
    assert_eq!((redeem(&one, &late, &two).await, one.redeem("").await.unwrap()), (None, None));
}

#[tokio::test(start_paused = true)]
async fn a_used_link_stays_used_at_a_node_that_restarts_alone() {
    for name in ["one", "two"] {
        let nodes = Arc::new(Two::default());
        let (one, two) = (links("one", &nodes), links("two", &nodes));
        let link = if name == "one" { &one } else { &two }.make(&session(), Duration::from_secs(60));
        assert_eq!(redeem(&one, &link, &two).await, Some(session()));
        nodes.announced.lock().clear();
        assert_eq!(links(name, &nodes).redeem(secret(&link)).await.unwrap(), None, "at {name}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_stays_unused_while_its_use_cannot_be_stored() {
    let nodes = Arc::new(Two::default());
    let one = links("one", &nodes);
    let link = one.make(&session(), Duration::from_secs(60));
    std::fs::remove_dir(nodes.disks.path()).unwrap();
    assert_eq!(one.redeem(secret(&link)).await.unwrap_err().kind(), std::io::ErrorKind::NotFound);
    std::fs::create_dir(nodes.disks.path()).unwrap();
    assert_eq!(one.redeem(secret(&link)).await.unwrap(), Some(session()));
}

#[test]
fn sessions_have_the_form_of_earlier_releases() {
    let links = links("one", &Arc::default());
    let released = links.seal(session::Purpose::Session, json!({ "c": "client:ida", "w": true }), 60);
    assert_eq!(links.session(&[released]), Some(Session { identity: String::new(), ..session() }));
    let read: serde_json::Value = links.unseal(session::Purpose::Session, &links.renewed(&session())).unwrap();
    assert_eq!(read, json!({ "c": "client:ida", "w": true, "p": "proof" }));
}

#[test]
fn the_notice_of_an_older_program_is_understood() {
    let neighbour: Neighbour = serde_json::from_str(r#"{"address":"https://a:7403","key":"k","used":["id"]}"#).unwrap();
    assert_eq!((neighbour.used, neighbour.used_until), (vec!["id".to_owned()], vec![]));
}

#[tokio::test(start_paused = true)]
async fn scanners_and_previews_do_not_use_up_a_link() {
    let nodes = Arc::new(Two::default());
    let links = links("one", &nodes);
    let link = links.make(&session(), Duration::from_secs(60));
    let page = page(links, &Arc::default(), None);
    let browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
    let requests = [
        ("HEAD", "user-agent", browser, false),
        ("POST", "user-agent", browser, false),
        ("GET", "sec-purpose", "prefetch;prerender", false),
        ("GET", "user-agent", "Slackbot-LinkExpanding 1.0", false),
        ("GET", "user-agent", "Mozilla/5.0 SkypeUriPreview Preview/0.5", false),
        ("GET", "user-agent", browser, true),
        ("GET", "user-agent", browser, false),
    ];
    for (method, header, value, is_admitted) in requests {
        let request = Request::builder().method(method).uri(&link).header(header, value).body(Body::empty()).unwrap();
        assert_eq!(
            page.answer(request, BROWSER).await.headers().contains_key(SET_COOKIE),
            is_admitted,
            "{method} {value}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_browser_without_a_session_gets_a_notice_in_its_language_and_the_texts_once() {
    let page = page(links("one", &Arc::default()), &Arc::default(), None);
    let get = |path: &str, header: &str, value: &str| {
        page.answer(Request::get(path).header(header, value).body(Body::empty()).unwrap(), BROWSER)
    };
    let notice = get("/open?link=guessed", "accept-language", "tlh, da-DK;q=0.9, en;q=0.8").await;
    let notice = axum::body::to_bytes(notice.into_body(), usize::MAX).await.unwrap();
    let notice = String::from_utf8_lossy(&notice);
    assert!(notice.contains("<html lang=da>") && notice.contains("<p role=alert>Dette link er brugt"), "{notice}");

    let texts = get("/catalogues.js", "accept-encoding", "gzip").await;
    assert_eq!(texts.headers()["content-encoding"], "gzip");
    let again = get("/catalogues.js", "if-none-match", texts.headers()["etag"].to_str().unwrap()).await;
    assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
}

#[test]
fn an_address_is_written_as_browsers_write_its_origin() {
    for address in ["city.example", "City.example:443", "https://city.example/"] {
        assert_eq!(origin_of(address, "https").as_deref(), Some("https://city.example"), "{address}");
    }
    assert_eq!(origin_of("[::1]:7403", "http").as_deref(), Some("http://[::1]:7403"));
    assert_eq!(origin_of("https://city.example:8443", "http").as_deref(), Some("https://city.example:8443"));
    for address in ["", "city.example/kvarter", "city.example:port", "ida@city.example", "ftp://city.example"] {
        assert_eq!(origin_of(address, "https"), None, "{address}");
    }
}

#[test]
fn the_page_may_call_its_node_through_a_proxy() {
    let is_allowed = |host: &'static str, site: &'static str| {
        let request = Request::post("/").header(ORIGIN, "https://city.example").header(HOST, host);
        let request = request.header("sec-fetch-site", site).body(()).unwrap();
        origin::validate(request.headers(), request.uri(), &[]).is_ok()
    };
    assert!(is_allowed("city.example:443", ""));
    assert!(is_allowed("upstream", "same-origin"));
    assert!(!is_allowed("upstream", "same-site"));
    assert!(!is_allowed("city.example:7403", "same-site"));
}

#[test]
fn a_session_is_valid_only_at_nodes_that_know_its_signer() {
    let nodes = Arc::new(Two::default());
    let (one, two, stranger) = (links("one", &nodes), links("two", &nodes), links("three", &Arc::default()));
    let token = vec![one.renewed(&session())];
    assert_eq!([&one, &two, &stranger].map(|links| links.session(&token).is_some()), [true, true, false]);
    let (content, signature) = token[0].split_once('.').unwrap();
    let other = one.renewed(&Session { control: false, ..session() });
    let forged = format!("{}.{signature}", other.split_once('.').unwrap().0);
    for wrong in [forged, content.to_owned(), String::new(), ".".to_owned()] {
        assert_eq!(one.session(std::slice::from_ref(&wrong)), None, "{wrong}");
    }
    nodes.now.store(session::AGE_MAX_S, Ordering::Relaxed);
    assert_eq!(one.session(&token), None);
}

#[test]
fn only_pages_of_the_cluster_may_call() {
    let nodes = Arc::new(Two::default());
    let known = links("one", &nodes).neighbours();
    let allows_origin = |origin: &'static str| {
        let mut headers = HeaderMap::new();
        headers.insert(HOST, HeaderValue::from_static("two.example:7403"));
        headers.insert(ORIGIN, HeaderValue::from_static(origin));
        let mut allowed = HeaderMap::new();
        origin::validate(&headers, &"/".parse().unwrap(), &known).ok()?.allow(&mut allowed);
        Some(allowed.contains_key("access-control-allow-origin"))
    };
    assert_eq!(allows_origin("https://two.example:7403"), Some(false));
    assert_eq!(allows_origin("https://one.example:7403"), Some(true));
    assert_eq!([allows_origin("https://evil.example"), allows_origin("null")], [None, None]);
}

#[test]
fn every_file_of_the_page_is_embedded_in_the_program() {
    fn files(dir: &Path, root: &Path, found: &mut BTreeSet<String>) {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                files(&path, root, found);
            } else {
                found.insert(path.strip_prefix(root).unwrap().to_str().unwrap().to_owned());
            }
        }
    }
    let (root, mut found) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("web"), BTreeSet::new());
    files(&root, &root, &mut found);
    // Types are for the compiler alone.
    found.retain(|name| !name.ends_with(".d.ts"));
    assert_eq!(found, files::names().map(str::to_owned).collect());
}

#[tokio::test(start_paused = true)]
async fn a_directory_serves_new_files_and_none_outside_of_it() {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(root.path().join("web/views")).unwrap();
    for name in ["web/views/new.js", "web/.hidden.js", "outside.js"] {
        std::fs::write(root.path().join(name), "").unwrap();
    }
    let served = files::Files::new(Some(root.path().join("web")), kvarter_languages::test_harness::languages());
    let headers = http::HeaderMap::new();
    assert_eq!(served.get(&Method::GET, "/views/new.js", &headers).await.status(), StatusCode::OK);
    let absolute = format!("/{}", root.path().join("outside.js").display());
    for path in ["/../outside.js", "/views/../../outside.js", "/%2e%2e/outside.js", "/.hidden.js", absolute.as_str()] {
        assert_eq!(served.get(&Method::GET, path, &headers).await.status(), StatusCode::NOT_FOUND, "{path}");
    }
}
