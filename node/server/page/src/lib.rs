//! The page for browsers that each node serves: its files, who may open it, and the API as JSON over HTTP.
//!
//! Start at [`Page::answer`]. The page calls the node's own API as the person who opened it, so it can do nothing that
//! the API cannot. `web/` has what browsers get, `login` lets people in, and `programs` answers tokens.
//! Deliberately not here: anything that knows devices or services.

mod admission;
mod browser_address;
mod connect;
mod connection;
mod exports;
mod files;
mod login;
mod notice;
mod openapi;
mod origin;
mod programs;
mod requester;
mod session;
mod streets;
mod used_links;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use futures::{Stream, StreamExt as _};
use http::header::{
    ACCEPT_LANGUAGE, ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, SET_COOKIE, USER_AGENT,
};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode};
use kvarter_languages::{Language, Languages};
use kvarter_login::cookies;
pub use kvarter_login::{Account, OidcConfig, Provider, ProviderError, Refusal, SettingsCheck};
use prost_reflect::DescriptorPool;
use serde_json::json;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub use self::admission::{Admission, ApiAddress, Begun, Evidence};
pub use self::browser_address::{BrowserAddress, Proxies};
use self::connect::{Api, HttpError};
use self::exports::ExportFiles;
pub use self::exports::WriteExport;
use self::files::{Files, Packed};
pub use self::origin::origin_of;
use self::programs::is_for_programs;
pub use self::session::{Links, Neighbour, Nodes, Session};

/// Connections at a time: a browser opens up to six.
const CONNECTIONS_MAX: usize = 2_000;

/// Parts of the user agents that fetch a link to show a preview of it in a chat or a document, in lower case.
const PREVIEW_AGENTS: [&str; 10] =
    ["bot/", "bot-", "bot (", "crawler", "externalhit", "ms-office", "preview", "scanner", "slackbot", "whatsapp"];
/// Headers by which browsers mark what they load before a person has asked for it.
const PREFETCH_HEADERS: [&str; 4] = ["sec-purpose", "purpose", "x-purpose", "x-moz"];

/// Without the charset, Windows PowerShell 5.1 is reported to read JSON as Latin-1.
const JSON_ANSWER: &str = "application/json; charset=utf-8";

const FOREIGN_SITE: &str = "another site may not call this page";

/// What the page needs of its node.
pub struct PageConfig {
    /// Calls of the API. The caller is in the extension [`Session`] or the header `Authorization`, and its address in
    /// [`BrowserAddress`].
    pub api: Router,
    pub write_export: WriteExport,
    pub admission: Arc<dyn Admission>,
    /// Without a provider, people log in only by links. If its settings are unusable, the login page shows the error.
    pub provider: Option<Result<Provider, ProviderError>>,
    pub proxies: Proxies,
    /// Its connections have no TLS.
    pub is_plain: bool,
    /// The encoded descriptors of the API.
    pub descriptors: &'static [u8],
    /// A GeoJSON file with streets and buildings, if the city has one.
    pub map: Option<PathBuf>,
    /// The origin of the portal, from which the page may load citizens' photos.
    pub portal: Option<String>,
    /// Symbols of units by their codes.
    pub units: BTreeMap<&'static str, &'static str>,
    /// The settings of devices, each as the type `DeviceSetting` of `web/types.js`.
    pub device_settings: Vec<serde_json::Value>,
    /// For work on the page: files in this directory replace the built-in ones.
    pub files: Option<PathBuf>,
    pub languages: Languages,
}

/// The page of a node.
pub struct Page {
    api: Api,
    /// In OpenAPI.
    description: OnceLock<Packed>,
    exports: ExportFiles,
    admission: Arc<dyn Admission>,
    provider: Option<Result<Provider, ProviderError>>,
    proxies: Proxies,
    is_plain: bool,
    links: Arc<Links>,
    files: Files,
    languages: Languages,
    portal: Option<String>,
    map: Option<PathBuf>,
    units: BTreeMap<&'static str, &'static str>,
    device_settings: Vec<serde_json::Value>,
}

impl Page {
    /// `links` decides who may open the page.
    ///
    /// # Panics
    /// If the descriptors are damaged.
    pub fn new(config: PageConfig, links: Arc<Links>) -> Self {
        let pool = DescriptorPool::decode(config.descriptors).expect("the API's own descriptors decode");
        Self {
            api: Api { router: config.api, pool },
            description: OnceLock::new(),
            exports: ExportFiles::new(config.write_export),
            admission: config.admission,
            provider: config.provider,
            proxies: config.proxies,
            is_plain: config.is_plain,
            links,
            files: Files::new(config.files, config.languages),
            languages: config.languages,
            portal: config.portal,
            map: config.map,
            units: config.units,
            device_settings: config.device_settings,
        }
    }

    /// Answers browsers until `stop`. Each connection comes with the address of its other end.
    pub async fn serve<IO>(self, connections: impl Stream<Item = (IO, IpAddr)> + Send, stop: CancellationToken)
    where
        IO: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let page = Arc::new(self);
        let mut background = JoinSet::new();
        background.spawn(Arc::clone(&page.links).follow_neighbours());
        if let Some(file) = page.map.clone() {
            // A wrong file is logged at the start, not only when somebody opens the map.
            background.spawn(async { drop(streets::answer(file).await) });
        }
        let (mut connections, mut open) = (pin!(connections), JoinSet::new());
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                Some(_ended) = open.join_next() => {}
                connection = connections.next(), if open.len() < CONNECTIONS_MAX => {
                    let Some((connection, peer)) = connection else { return };
                    let page = Arc::clone(&page);
                    open.spawn(connection::serve(connection, move |request| {
                        let page = Arc::clone(&page);
                        async move { page.answer(request, peer).await }
                    }));
                    if open.len() == CONNECTIONS_MAX {
                        tracing::warn!(CONNECTIONS_MAX, "the page accepts no connection until another one ends");
                    }
                }
            }
        }
    }

    /// Answers a request of a browser or a program. Without a session, a browser can only log in.
    pub async fn answer(&self, request: Request<Body>, peer: IpAddr) -> Response {
        let neighbours = self.links.neighbours();
        let origin = match origin::validate(request.headers(), request.uri(), &neighbours) {
            Ok(origin) => origin,
            Err(origin::Foreign) if is_for_programs(request.uri().path()) => {
                return HttpError::from(tonic::Status::permission_denied(FOREIGN_SITE)).into_response();
            }
            Err(origin::Foreign) => return text(StatusCode::FORBIDDEN, FOREIGN_SITE),
        };
        let from = self.proxies.browser(peer, request.headers());
        let mut response = match (request.method(), request.uri().path()) {
            (&Method::OPTIONS, _) => text(StatusCode::NO_CONTENT, ""),
            // The notices for browsers without a session have the icon too, and texts are no secret.
            (&Method::GET, path @ ("/icon.svg" | "/catalogues.js")) => {
                self.files.get(&Method::GET, path, request.headers()).await
            }
            (_, "/open") => self.open(request).await,
            (&Method::GET, "/login") => self.begin_login(&request.into_parts().0).await,
            (&Method::GET, login::CALLBACK_PATH) => self.finish_login(&request.into_parts().0, from.0).await,
            (&Method::POST, "/login/token") => self.admit_token(request, from.0).await,
            (&Method::POST, "/logout") => self.log_out(&request.into_parts().0, from).await,
            (_, path) if is_for_programs(path) => Box::pin(self.answer_program(request, peer)).await,
            _ => self.answer_session(request, &neighbours).await,
        };
        let headers = response.headers_mut();
        origin.allow(headers);
        headers.insert(CONTENT_SECURITY_POLICY, origin::content_policy(&neighbours, self.portal.as_deref()));
        headers.insert("x-content-type-options", HeaderValue::from_static("nosniff"));
        headers.insert("referrer-policy", HeaderValue::from_static("no-referrer"));
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
        response
    }

    async fn answer_session(&self, request: Request<Body>, neighbours: &[Neighbour]) -> Response {
        let (request, _) = request.into_parts();
        let Some(session) = self.session(&request.headers) else { return self.refuse(&request, None) };
        if let Err(refusal) = self.admission.check(&session).await {
            return self.refuse(&request, Some(&refusal));
        }
        match request.uri.path() {
            "/session" => self.session_response(&session, neighbours),
            "/streets.geojson" => match &self.map {
                Some(file) => streets::answer(file.clone()).await,
                None => text(StatusCode::NO_CONTENT, ""),
            },
            path => self.files.get(&request.method, path, &request.headers).await,
        }
    }

    /// The signed session that a browser shows: in its cookie, or from the page of another node as a pass.
    fn session(&self, headers: &HeaderMap) -> Option<Session> {
        let pass = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let name = self.links.cookie_name();
        self.links.session(&pass.into_iter().chain(cookies(headers, &name)).map(str::to_owned).collect::<Vec<_>>())
    }

    /// The answer to a browser without a session, or with one that no longer counts.
    fn refuse(&self, request: &Parts, refusal: Option<&Refusal>) -> Response {
        if request.method != Method::GET || !is_view(request.uri.path()) {
            return match refusal {
                Some(refusal) => text(notice::status_of(refusal), refusal.to_string()),
                None => text(StatusCode::UNAUTHORIZED, "no session: log in, or open the page with `kvarter page open`"),
            };
        }
        let view = login::own_view(request.uri.path_and_query().map_or("/", |view| view.as_str()));
        // A link on another site comes without the strict cookie. A view changes nothing, so it may be opened with it.
        if refusal.is_none() && is_cross_site(&request.headers) {
            return notice::forward(view);
        }
        let mut response = self.refusal_notice(&request.headers, refusal, view);
        if view != "/" {
            response.headers_mut().insert(SET_COOKIE, self.view_cookie(view, login::VIEW_KEPT_S));
        }
        response
    }

    /// `view` is where a login leads.
    fn refusal_notice(&self, headers: &HeaderMap, refusal: Option<&Refusal>, view: &str) -> Response {
        notice::refused(self.language(headers), refusal, self.provider.is_some().then_some(view))
    }

    fn language(&self, headers: &HeaderMap) -> Language {
        let accepted = headers.get(ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        accepted.and_then(|tags| self.languages.preferred(tags)).unwrap_or(self.languages.english())
    }

    /// Exchanges a link's secret for a cookie.
    async fn open(&self, request: Request<Body>) -> Response {
        let (request, _) = request.into_parts();
        if let Some(response) = answer_to_scanner(&request.method, &request.headers) {
            return response;
        }
        let secret = request.uri.query().and_then(|query| query.strip_prefix("link=")).unwrap_or_default();
        // The browser has withheld the strict cookie, and sends it when this page leads to the link again.
        if is_cross_site(&request.headers) {
            return notice::forward(&format!("/open?link={secret}"));
        }
        if self.would_displace_person(secret, &request.headers).await {
            return notice::logged_in(self.language(&request.headers));
        }
        let view = self.refused_view(&request.headers);
        match self.redeem(secret).await {
            Ok(session) => {
                let mut response = notice::forward(&view);
                response.headers_mut().insert(SET_COOKIE, self.cookie(&session));
                if view != "/" {
                    response.headers_mut().append(SET_COOKIE, self.view_cookie("", 0));
                }
                response
            }
            // A browser that already has the cookie may open a used link again.
            Err(Refusal::UnusableLink | Refusal::SessionEnded(_)) if self.session(&request.headers).is_some() => {
                notice::forward("/")
            }
            Err(refusal) => self.refusal_notice(&request.headers, Some(&refusal), &view),
        }
    }

    /// Uses up a link, unless its session does not count. A person who gets a role later then needs no new link.
    async fn redeem(&self, link: &str) -> Result<Session, Refusal> {
        self.admission.check(&self.links.peek(link).ok_or(Refusal::UnusableLink)?).await?;
        self.links.redeem(link).await.map_err(|error| use_not_stored(&error))?.ok_or(Refusal::UnusableLink)
    }

    /// Whether `link` would replace a person's session that still counts, other than by a new one of her own.
    async fn would_displace_person(&self, link: &str, headers: &HeaderMap) -> bool {
        let Some(present) = self.session(headers).filter(|present| present.is_personal) else { return false };
        let is_other = |linked: Session| !linked.is_personal || linked.client != present.client;
        self.links.peek_unused(link).await.is_some_and(is_other) && self.admission.check(&present).await.is_ok()
    }

    /// Who the browser is, and where else it finds the page. Renews the session.
    fn session_response(&self, session: &Session, neighbours: &[Neighbour]) -> Response {
        let nodes: Vec<_> = neighbours.iter().map(|it| json!({ "id": it.node, "address": it.address })).collect();
        let answer = json!({
            "client": session.client,
            "control": session.control,
            "node": self.links.node(),
            "nodes": nodes,
            "pass": self.links.pass(session),
            "portal": self.portal,
            "streets": self.map.is_some(),
            "units": self.units,
            "deviceSettings": self.device_settings,
        });
        let mut response = json(&answer);
        response.headers_mut().insert(SET_COOKIE, self.cookie(session));
        response
    }

    fn cookie(&self, session: &Session) -> HeaderValue {
        self.session_cookie(&self.links.renewed(session), session.age_max_s())
    }

    fn session_cookie(&self, value: &str, age_s: i64) -> HeaderValue {
        self.set_cookie(&format!("{}={value}; Path=/; Max-Age={age_s}; SameSite=Strict", self.links.cookie_name()))
    }

    fn set_cookie(&self, cookie: &str) -> HeaderValue {
        let secure = if self.links.is_encrypted() { "; Secure" } else { "" };
        HeaderValue::from_bytes(format!("{cookie}; HttpOnly{secure}").as_bytes()).expect("a cookie is plain text")
    }
}

fn use_not_stored(error: &std::io::Error) -> Refusal {
    tracing::error!(%error, "the used links of the page cannot be stored");
    Refusal::Unavailable(format!("this node cannot store that the link or code is used: {error}. Try another node"))
}

fn is_cross_site(headers: &HeaderMap) -> bool {
    headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site")
}

/// Whether a person opens `path`, and not the page's scripts.
fn is_view(path: &str) -> bool {
    !path.contains('.') && !matches!(path, "/session" | "/open" | "/logout") && !path.starts_with("/login")
}

/// The answer to a request for a link that does not come from a person who opens it.
fn answer_to_scanner(method: &Method, headers: &HeaderMap) -> Option<Response> {
    const HINT: &str = "Open this link in a browser.";
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default().to_lowercase();
    if PREFETCH_HEADERS.iter().any(|name| headers.contains_key(*name)) {
        // After a success the browser would show this answer instead of asking again.
        Some(text(StatusCode::SERVICE_UNAVAILABLE, HINT))
    } else if method == Method::HEAD || PREVIEW_AGENTS.iter().any(|part| agent.contains(part)) {
        Some(text(StatusCode::OK, HINT))
    } else if method != Method::GET {
        let mut response = text(StatusCode::METHOD_NOT_ALLOWED, HINT);
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        Some(response)
    } else {
        None
    }
}

fn json(content: &impl serde::Serialize) -> Response {
    answer(StatusCode::OK, JSON_ANSWER, serde_json::to_vec(content).expect("plain data"))
}

fn text(status: StatusCode, text: impl Into<Body>) -> Response {
    answer(status, "text/plain; charset=utf-8", text)
}

fn answer(status: StatusCode, media_type: &'static str, body: impl Into<Body>) -> Response {
    (status, [(CONTENT_TYPE, HeaderValue::from_static(media_type))], body.into()).into_response()
}

#[cfg(test)]
mod test_harness;
#[cfg(test)]
mod tests;
