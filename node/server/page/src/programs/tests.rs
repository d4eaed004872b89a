//! What a program gets for its token. Roles and the audit log are tested on a cluster, in `node/tests/cluster/access`.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::Arc;

use axum::Router;
use axum::body::to_bytes;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::request::Builder;
use http_body_util::{BodyExt as _, Full};
use kvarter_api::v1::{HistoryPoint, TwinHistory};
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::Timestamp;
use serde_json::{Value as Json, json};

use super::*;
use crate::session::Purpose;
use crate::test_harness::{BROWSER, config, links, session};
use crate::{PageConfig, Proxies, Session};

const READ: &str = "/kvarter.v1.TwinService/GetTwinHistory";
const WRITE: &str = "/kvarter.v1.TwinService/RetireDevice";
const TOKEN: &str = "Bearer kvt_known";

/// Knows one token and all sessions. Its history has a 0, and a text of the year 33658.
async fn api(request: Request<Body>) -> Response {
    let (head, body) = request.into_parts();
    let has_token = head.headers.get("authorization").is_some_and(|token| token == TOKEN);
    if !has_token && head.extensions.get::<Session>().is_none() {
        return Status::unauthenticated("the token is unknown").into_http();
    }
    to_bytes(body, usize::MAX).await.unwrap();
    let time = Some(Timestamp { seconds: 1_000_000_000_000, nanos: 0 });
    let points = vec![
        HistoryPoint { value: Some(0.0.into()), ..HistoryPoint::default() },
        HistoryPoint { value: Some("open".to_owned().into()), time, ..HistoryPoint::default() },
    ];
    let history = TwinHistory { points, ..TwinHistory::default() };
    let message = if head.uri.path() == READ { history.encode_to_vec() } else { Vec::new() };
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let framed = Bytes::from([&[0][..], &length[..], &message[..]].concat());
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("0"));
    Response::new(Body::new(Full::new(framed).with_trailers(ready(Some(Ok(trailers))))))
}

fn page_with(change: impl FnOnce(&mut PageConfig)) -> Page {
    let mut config = config(&Arc::default(), None);
    config.api = Router::new().fallback(api);
    config.descriptors = kvarter_api::FILE_DESCRIPTOR_SET;
    change(&mut config);
    Page::new(config, links("one", &Arc::default()))
}

fn post(path: &str, authorization: &str) -> Builder {
    Request::post(path).header("authorization", authorization).header("content-type", "application/json")
}

fn basic(password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("anybody:{password}")))
}

async fn send(page: &Page, request: Builder, body: impl Into<Body>) -> Response {
    page.answer(request.body(body.into()).unwrap(), BROWSER).await
}

async fn json_of(response: Response) -> Json {
    assert_eq!(response.headers()["content-type"], "application/json; charset=utf-8");
    serde_json::from_slice(&to_bytes(response.into_body(), usize::MAX).await.unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn json_for_a_token_includes_zeros_and_omits_only_unset_fields() {
    let page = page_with(|_| {});
    let history = json_of(send(&page, post(READ, TOKEN), "\u{feff}{}").await).await;
    let (zero, text) = (&history["points"][0], &history["points"][1]);
    assert_eq!([&zero["mean"], &zero["count"], &zero["uncertain"]], [&json!(0.0), &json!("0"), &json!(false)]);
    assert_eq!(history["events"], json!([]));
    assert_eq!([zero.get("increase"), text.get("mean"), text.get("minimum"), history.get("initial")], [None; 4]);
    assert_eq!(text["time"], "9999-12-31T23:59:59Z");

    let pass = format!("Bearer {}", page.links.pass(&session()));
    let history = json_of(send(&page, post(READ, &pass), "{}").await).await;
    assert_eq!(history["points"][0], json!({ "value": { "number": 0.0 } }));
}

#[tokio::test(start_paused = true)]
async fn a_token_as_a_password_only_reads_and_does_not_replace_a_session() {
    let page = page_with(|_| {});
    let password = basic("kvt_known");
    let cookie = format!("kvarter-1={}", page.links.renewed(&session()));
    let cases = [
        (post(READ, &password), 200),
        (post(READ, &basic("kvt_guessed")), 401),
        (post(WRITE, &password), 403),
        (post(WRITE, &password).header("cookie", cookie), 200),
        (post(WRITE, "bearer  kvt_known"), 200),
    ];
    for (index, (request, status)) in cases.into_iter().enumerate() {
        assert_eq!(send(&page, request, "{}").await.status().as_u16(), status, "case {index}");
    }
}

#[tokio::test(start_paused = true)]
async fn every_error_is_json_with_a_fitting_status() {
    let page = page_with(|_| {});
    let get = |path: &str| Request::get(path).header("authorization", TOKEN);
    let too_long = " ".repeat(5 << 20);
    let expired = format!("Bearer {}", page.links.seal(Purpose::Session, session(), 0));
    let cases = [
        (Request::get(format!("{READ}?access_token=kvt_known")), "", 401, "no token"),
        (post(READ, &expired), "{}", 401, "no token"),
        (post(READ, "Bearer kvt_guessed"), "not read", 401, "unknown"),
        (post(READ, TOKEN).header("origin", "https://elsewhere.example"), "{}", 403, "another site"),
        (post("/kvarter.v1.TwinService/Guess", TOKEN), "{}", 501, "no such method"),
        (post("/kvarter.v1.FeedService/Subscribe", TOKEN), "{}", 501, "needs gRPC"),
        (get(WRITE), "", 405, "only POST"),
        (post("/twins.csv", TOKEN), "", 405, "only GET"),
        (post(READ, TOKEN), too_long.as_str(), 413, "4 MiB"),
        (Request::post(READ).header("authorization", TOKEN), "{}", 415, "Content-Type"),
        (get(&format!("{READ}?name=a")), "", 400, "unknown parameter"),
        (post(READ, TOKEN), r#"{"nmae": "a"}"#, 400, "nmae"),
        (post(READ, TOKEN), r#"{"beginTime": "yesterday"}"#, 400, "malformed"),
        (post(READ, TOKEN), "{} {}", 400, "trailing"),
    ];
    for (request, body, status, cause) in cases {
        let response = send(&page, request, body.to_owned()).await;
        assert_eq!(response.status().as_u16(), status, "{cause}");
        assert_eq!(response.headers().contains_key("allow"), status == 405, "{cause}");
        assert_eq!(response.headers().contains_key(WWW_AUTHENTICATE), status == 401, "{cause}");
        let error = json_of(response).await;
        assert!(error["code"].is_string() && error["message"].as_str().unwrap().contains(cause), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_exports_make_a_browser_ask_for_a_password() {
    let page = page_with(|_| {});
    for (path, expected) in [("/history.csv", vec![BASIC, BEARER]), (READ, vec![BEARER])] {
        let response = send(&page, Request::get(path), "").await;
        let challenges = response.headers().get_all(WWW_AUTHENTICATE).iter().map(|it| it.to_str().unwrap());
        assert_eq!(challenges.collect::<Vec<_>>(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_program_may_ask_for_the_head_of_a_file() {
    let response = send(&page_with(|_| {}), Request::head("/twins.csv").header("authorization", TOKEN), "").await;
    assert_eq!(response.headers()["content-type"], "text/csv; charset=utf-8");
    assert!(to_bytes(response.into_body(), usize::MAX).await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_port_without_tls_takes_tokens_only_from_its_machine_and_trusted_proxies() {
    let page = page_with(|config| {
        config.is_plain = true;
        config.proxies = Proxies::parse(&["127.0.0.2".to_owned()]).unwrap();
    });
    let forwarded = || post(READ, TOKEN).header("x-forwarded-for", "192.0.2.1");
    let cases = [
        ("127.0.0.1", post(READ, TOKEN), 200),
        ("127.0.0.2", forwarded(), 200),
        ("127.0.0.1", forwarded(), 403),
        ("192.0.2.1", post(READ, TOKEN), 403),
    ];
    for (peer, request, status) in cases {
        let response = page.answer(request.body(Body::empty()).unwrap(), peer.parse().unwrap()).await;
        assert_eq!(response.status().as_u16(), status, "from {peer}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_is_not_fetched_delays_only_the_files_of_its_token() {
    let page = page_with(|_| {});
    let get = |token: &str| Request::get("/twins.csv").header("authorization", basic(token));
    let unfetched = send(&page, get("kvt_slow"), "").await;
    assert_eq!(unfetched.headers()["content-type"], "text/csv; charset=utf-8");
    let refused = send(&page, get("kvt_slow"), "").await;
    assert_eq!(refused.status(), StatusCode::TOO_MANY_REQUESTS);
    assert!(refused.headers().contains_key("retry-after"));
    assert_eq!(send(&page, get("kvt_other"), "").await.status(), StatusCode::OK);
    drop(unfetched);
    assert_eq!(send(&page, get("kvt_slow"), "").await.status(), StatusCode::OK);
}

#[tokio::test(start_paused = true)]
async fn a_download_that_stalls_loses_its_turn_and_fails() {
    let page = page_with(|_| {});
    let get = || Request::get("/twins.csv").header("authorization", TOKEN);
    let stalled = send(&page, get(), "").await;
    assert_eq!(send(&page, get(), "").await.status(), StatusCode::TOO_MANY_REQUESTS);
    tokio::time::advance(std::time::Duration::from_secs(120)).await;
    let next = send(&page, get(), "").await;
    assert_eq!(to_bytes(next.into_body(), usize::MAX).await.unwrap(), "device\n");
    to_bytes(stalled.into_body(), usize::MAX).await.unwrap_err();
}

#[tokio::test]
async fn a_stream_that_fails_after_its_first_part_does_not_end_like_a_whole_file() {
    let page = page_with(|_| {});
    let body_of = async |address: &str| {
        let response = send(&page, Request::get(address).header("authorization", TOKEN), "").await;
        to_bytes(response.into_body(), usize::MAX).await
    };
    assert_eq!(body_of("/history.parquet").await.unwrap(), "device\n");
    body_of("/history.parquet?fails").await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn the_description_has_each_unary_method_and_all_that_they_refer_to() {
    let description = json_of(send(&page_with(|_| {}), Request::get(DESCRIPTION), "").await).await;
    let mut paths = description["paths"].as_object().unwrap().clone();
    let files = ["/twins.csv", "/twins.parquet", "/history.csv", "/history.parquet", "/compare.csv", "/compare.json"];
    assert!(files.iter().all(|file| paths.remove(*file).unwrap()["get"].is_object()));
    let ids: BTreeSet<_> = paths.values().map(|path| path["post"]["operationId"].as_str().unwrap()).collect();
    assert!(ids.len() == paths.len() && ids.contains("TwinService_ListTwins"), "{ids:?}");
    assert!(!ids.contains("FeedService_Subscribe") && !ids.contains("DeviceGateway_Connect"));
    assert!(paths[READ]["post"]["description"].as_str().unwrap().starts_with("Reads the values of an attribute"));
    let schemas = &description["components"]["schemas"];
    for rest in description.to_string().split("#/components/schemas/").skip(1) {
        let name = rest.split('"').next().unwrap();
        assert!(schemas[name]["type"].is_string(), "{name}");
    }

    let point = &schemas["HistoryPoint"];
    assert_eq!(point["properties"]["count"]["type"], "string");
    assert_eq!(point["properties"]["time"]["format"], "date-time");
    assert_eq!(point["properties"]["sentences"]["additionalProperties"]["type"], "string");
    let is_required = |field: &str| point["required"].as_array().unwrap().contains(&json!(field));
    assert_eq!(["count", "mean", "increase"].map(is_required), [true, false, false]);
    assert_eq!(schemas["Value"]["dependentSchemas"]["text"]["properties"]["number"], false);
    assert_eq!(schemas["GetTwinRequest"].get("required"), None);
}
