//! Logins and sessions, as browsers and command lines see them at two nodes.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use http::header::COOKIE;
use kvarter_login::test_harness::TestProvider;
use kvarter_testing::FrozenTime;
use serde_json::json;

use super::*;
use crate::Session;
use crate::session::PERSONAL_AGE_MAX_S;
use crate::test_harness::{BROWSER, Everybody, Two, links, page, secret, session};

const TOKEN: &str = "kvt_0123456789012345678901234567890123456789";

struct City {
    nodes: Arc<Two>,
    admission: Arc<Everybody>,
    provider: TestProvider,
    pages: [Page; 2],
    _frozen: FrozenTime,
}

struct Answer {
    status: u16,
    /// `name=value` of the first one that it sets.
    cookie: String,
    location: String,
    body: String,
}

impl City {
    async fn new() -> Self {
        let (nodes, admission) = (Arc::default(), Arc::default());
        let provider = TestProvider::start().await;
        let pages = ["one", "two"].map(|name| page(links(name, &nodes), &admission, Some(provider.client())));
        // The tests use links at one node, which then waits for no other.
        nodes.announced.lock().values_mut().for_each(|node| node.is_reachable = false);
        Self { nodes, admission, provider, pages, _frozen: FrozenTime::begin() }
    }

    async fn send(&self, node: usize, request: Request<Body>) -> Answer {
        let (head, body) = self.pages[node].answer(request, BROWSER).await.into_parts();
        let header = |name| head.headers.get(name).map(|value| value.to_str().unwrap()).unwrap_or_default();
        Answer {
            status: head.status.as_u16(),
            cookie: header(SET_COOKIE).split(';').next().unwrap().to_owned(),
            location: header(LOCATION).to_owned(),
            body: String::from_utf8_lossy(&to_bytes(body, usize::MAX).await.unwrap()).into_owned(),
        }
    }

    async fn get(&self, node: usize, address: &str, cookie: &str) -> Answer {
        self.send(node, Request::get(address).header(COOKIE, cookie.as_bytes()).body(Body::empty()).unwrap()).await
    }

    async fn post_token(&self, body: serde_json::Value) -> u16 {
        self.send(0, Request::post("/login/token").body(Body::from(body.to_string())).unwrap()).await.status
    }

    /// Begins at the first node. Returns the address of the callback, and the cookie for it.
    async fn begin(&self, address: &str) -> (String, String) {
        let begun = self.get(0, address, "").await;
        (self.provider.log_in(&begun.location).0, begun.cookie)
    }

    fn link(&self, is_personal: bool) -> String {
        self.pages[0].links.make(&Session { is_personal, ..session() }, Duration::from_secs(60))
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_ends_at_another_node_and_leads_to_the_view_that_was_asked_for() {
    let city = City::new().await;
    let refused = city.get(0, "/devices?kind=pump", "").await;
    let address = refused.body.split('\'').find(|part| part.starts_with("/login?")).expect("a link");
    let (callback, cookie) = city.begin(address).await;
    let finished = city.get(1, &callback, &cookie).await;
    assert!(finished.body.contains("url=/devices?kind=pump"), "{}", finished.body);
    assert_eq!(city.get(0, "/session", &finished.cookie).await.status, 200);
    assert!(city.get(1, &callback, &cookie).await.body.contains("invalid_grant"), "a code works once");
}

#[tokio::test(start_paused = true)]
async fn a_link_leads_to_the_view_that_was_refused_and_to_no_other_site() {
    let city = City::new().await;
    let refused = city.get(0, "/alarms/hot-quay-pump-1", "").await.cookie;
    let foreign = format!("kvarter-1-view={}", URL_SAFE_NO_PAD.encode("//a.example"));
    for (cookie, view) in [(refused.as_str(), "/alarms/hot-quay-pump-1"), (foreign.as_str(), "/"), ("", "/")] {
        let opened = city.get(0, &city.link(true), cookie).await;
        assert!(opened.body.contains(&format!("url={view}\"")), "{}", opened.body);
    }
}

#[tokio::test(start_paused = true)]
async fn foreign_cookies_affect_neither_a_login_nor_a_session_nor_a_link() {
    let city = City::new().await;
    let among_foreign = |ours: &str| {
        let name = ours.split_once('=').unwrap().0;
        format!("by=Århus; {name}=abcd; {name}=; nameless;{ours}; {name}=YWJj")
    };
    let (callback, cookie) = city.begin("/login").await;
    let session = city.get(0, &callback, &among_foreign(&cookie)).await.cookie;
    assert_eq!(city.get(0, "/session", &among_foreign(&session)).await.status, 200);

    let view = city.get(0, "/alarms", "").await.cookie;
    let opened = city.get(0, &city.link(true), &among_foreign(&view)).await;
    assert!(opened.body.contains("url=/alarms\""), "{}", opened.body);
}

#[tokio::test(start_paused = true)]
async fn a_callback_counts_only_in_the_browser_that_began_it_and_in_time() {
    let city = City::new().await;
    let (callback, cookie) = city.begin("/login").await;
    let (_, other) = city.begin("/login").await;
    let renamed = format!("{}={}", cookie.split_once('=').unwrap().0, other.split_once('=').unwrap().1);
    for wrong in ["", &other, &renamed] {
        assert_eq!(city.get(0, &callback, wrong).await.status, 401);
    }
    city.nodes.now.store(LOGIN_MAX_S, Ordering::Relaxed);
    assert_eq!(city.get(0, &callback, &cookie).await.status, 401);
    assert!(city.admission.begun.lock().is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_providers_refusal_is_shown_as_text() {
    let city = City::new().await;
    let (callback, cookie) = city.begin("/login").await;
    let refused = city.get(0, &callback.replace("code=", "error_description=%3Cb%3E"), &cookie).await;
    assert!(refused.body.contains("has refused the login: &lt;b&gt;"), "{}", refused.body);
    assert!(refused.body.contains("<p role=alert>The login has failed"), "{}", refused.body);
}

#[tokio::test(start_paused = true)]
async fn a_person_without_a_role_is_shown_the_names_of_the_claims() {
    let city = City::new().await;
    *city.admission.store_refusal.lock() = Some(Refusal::Forbidden("no role".into()));
    let (callback, cookie) = city.begin("/login").await;
    let refused = city.get(0, &callback, &cookie).await;
    assert!(refused.body.contains("<code>/email_verified</code>"), "{}", refused.body);
    assert!(!refused.body.contains("ida@"), "{}", refused.body);
}

#[test]
fn a_login_leads_only_to_views_of_this_page() {
    assert_eq!(own_view("/devices?search=a.b"), "/devices?search=a.b");
    let foreign =
        ["", "https://a.example", "//a", "/\\a", "/\t/a", "/open?link=x", "/login", "/x/%2E%2E/open", "/a.js"];
    assert_eq!(foreign.map(own_view), ["/"; 9]);
}

#[tokio::test(start_paused = true)]
async fn a_code_becomes_a_session_once_and_only_with_the_token_of_its_command_line() {
    let city = City::new().await;
    let (callback, cookie) = city.begin(&format!("/login?port=4711&challenge={}", challenge_of(TOKEN))).await;
    let finished = city.get(1, &callback, &cookie).await;
    assert!(finished.body.contains("url=http://127.0.0.1:4711/?state=") && finished.cookie.ends_with('='));
    let code = finished.body.split_once("code=").unwrap().1.split_once('"').unwrap().0;
    assert_eq!(city.post_token(json!({ "token": TOKEN.replace('0', "x"), "code": code })).await, 401);
    assert_eq!(city.post_token(json!({ "token": "short", "code": code })).await, 400);
    assert_eq!(city.get(0, "/session", &format!("kvarter-1={code}")).await.status, 401);
    assert!(city.admission.begun.lock().is_empty());
    for (now_s, status) in [(CODE_S, 401), (1, 200), (1, 401)] {
        city.nodes.now.store(now_s, Ordering::Relaxed);
        assert_eq!(city.post_token(json!({ "token": TOKEN, "code": code })).await, status);
    }
    assert!(matches!(city.admission.begun.lock()[..], [Evidence::Code(_, 0)]));
}

#[tokio::test(start_paused = true)]
async fn a_command_line_can_use_a_personal_link_once_and_no_other_link() {
    let city = City::new().await;
    let (personal, other) = (city.link(true), city.link(false));
    for (link, status) in [(&other, 403), (&personal, 200), (&personal, 401)] {
        assert_eq!(city.post_token(json!({ "token": TOKEN, "link": secret(link) })).await, status);
    }
    assert_eq!([city.get(0, &personal, "").await.status, city.get(0, &other, "").await.status], [401, 200]);
}

#[tokio::test(start_paused = true)]
async fn a_personal_session_lasts_for_thirty_days_after_each_use() {
    let city = City::new().await;
    let first = city.get(0, &city.link(true), "").await.cookie;
    city.nodes.now.store(PERSONAL_AGE_MAX_S - 1, Ordering::Relaxed);
    let renewed = city.get(1, "/session", &first).await.cookie;
    city.nodes.now.store(PERSONAL_AGE_MAX_S, Ordering::Relaxed);
    assert_eq!([city.get(0, "/", &first).await.status, city.get(0, "/", &renewed).await.status], [401, 200]);
}

#[tokio::test(start_paused = true)]
async fn a_session_that_no_longer_counts_gets_nothing_and_is_not_renewed() {
    let city = City::new().await;
    let cookie = city.get(0, &city.link(true), "").await.cookie;
    let unused = city.link(true);
    for refusal in [Refusal::SessionEnded("it was revoked".into()), Refusal::Forbidden("it was revoked".into())] {
        *city.admission.refusal.lock() = Some(refusal.clone());
        for address in ["/", "/session", "/streets.geojson", "/app.js"] {
            let answer = city.get(1, address, &cookie).await;
            assert_eq!(
                (answer.status, answer.cookie.as_str()),
                (notice::status_of(&refusal).as_u16(), ""),
                "{address}"
            );
            assert!(answer.body.contains("was revoked"), "{address}");
        }
        assert_eq!(city.get(0, &unused, "").await.cookie, "");
    }
    *city.admission.refusal.lock() = None;
    assert_eq!(city.get(0, &unused, "").await.status, 200, "a refusal does not use up a link");
}

#[tokio::test(start_paused = true)]
async fn the_login_of_a_command_line_always_asks_the_person() {
    let city = City::new().await;
    let of_command_line = city.get(0, &format!("/login?port=4711&challenge={}", challenge_of(TOKEN)), "").await;
    let of_browser = city.get(0, "/login", "").await;
    assert_eq!([of_command_line, of_browser].map(|begun| begun.location.contains("prompt=login")), [true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_link_stays_unused_while_the_session_of_a_command_line_cannot_be_stored() {
    let city = City::new().await;
    let link = city.link(true);
    for (refusal, status) in [(Some(Refusal::Unavailable("no quorum".into())), 503), (None, 200)] {
        *city.admission.store_refusal.lock() = refusal;
        assert_eq!(city.post_token(json!({ "token": TOKEN, "link": secret(&link) })).await, status);
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_replaces_a_personal_session_only_by_one_of_the_same_person() {
    let city = City::new().await;
    let personal = city.get(0, &city.link(true), "").await.cookie;
    let other = city.get(0, &city.link(false), "").await.cookie;
    let bo = Session { client: "person:bo".to_owned(), is_personal: true, ..session() };
    for link in [city.link(false), city.pages[0].links.make(&bo, Duration::from_secs(60))] {
        let from_mail = Request::get(&link).header("sec-fetch-site", "cross-site").body(Body::empty()).unwrap();
        let forwarded = city.send(0, from_mail).await;
        assert!(forwarded.cookie.is_empty() && forwarded.body.contains(&format!("url=/open?link={}", secret(&link))));
        let kept = city.get(0, &link, &personal).await;
        assert_eq!((kept.status, kept.cookie.as_str()), (409, ""));
        assert_ne!(city.get(0, &link, &other).await.cookie, "");
    }
    assert_ne!(city.get(0, &city.link(true), &personal).await.cookie, "");
}

#[tokio::test]
async fn unusable_settings_are_not_mistaken_for_a_missing_provider() {
    let (nodes, admission) = (Arc::<Two>::default(), Arc::<Everybody>::default());
    let mut page = page(links("one", &nodes), &admission, None);
    page.provider = Some(Err(crate::ProviderError::Setting { key: "ca", reason: "it is missing".to_owned() }));
    assert!(matches!(page.provider(), Err(Refusal::Misconfigured(detail)) if detail.contains("`oidc.ca`")));
}
