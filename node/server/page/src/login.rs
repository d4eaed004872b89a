//! Logging in at the identity provider, with a browser or a command line, and logging out.
//!
//! No node remembers a login that is under way, so any node can continue it. The browser keeps its secret in a signed
//! cookie. A command line makes its own token, and sends the digest along as a PKCE challenge. Its browser brings it a
//! signed code, which becomes a session only together with that token.

use std::net::IpAddr;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::header::{LOCATION, SET_COOKIE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Request, StatusCode, Uri};
use kvarter_login::{Attempt, Provider, TokenProof, TokenRequest, TokenResponse, challenge_of, cookies};
use ring::digest::{Digest, SHA256, digest};
use serde::{Deserialize, Serialize};
use tonic::Code;
use url::form_urlencoded;

use crate::session::{Purpose, random};
use crate::{Account, ApiAddress, Begun, BrowserAddress, Evidence, Page, Refusal, json, notice, text, use_not_stored};

pub(crate) const CALLBACK_PATH: &str = "/login/callback";

/// How long a person may take at the identity provider.
const LOGIN_MAX_S: i64 = 15 * 60;
/// A command line redeems its code at once; the clocks of nodes may differ.
const CODE_S: i64 = 120;
/// Nodes cannot know when a token was last used, so a command line's session from a personal link has a fixed length.
const LINKED_TOKEN_MAX: Duration = Duration::from_hours(30 * 24);
/// Fits a code with a thousand groups.
const TOKEN_REQUEST_BYTES_MAX: usize = 256 << 10;
const TOKEN_REQUEST_WAIT: Duration = Duration::from_secs(10);
/// Shorter tokens could be guessed.
const TOKEN_BYTES_MIN: usize = 32;
/// A longer address of a view would not fit into the cookie.
const VIEW_BYTES_MAX: usize = 1_500;
/// How long a link leads to the view that the browser was refused. An admin may first have to make the link.
pub(crate) const VIEW_KEPT_S: i64 = 3600;
/// The session's cookie after a logout. The next login then asks for the password, since computers are shared.
const LOGGED_OUT: &str = "out";

/// The cookie of a login that is under way.
#[derive(Serialize, Deserialize)]
struct Pending {
    secret: String,
    then: Destination,
}

#[derive(Serialize, Deserialize)]
enum Destination {
    View(String),
    /// It listens on a loopback port.
    CommandLine {
        port: u16,
        challenge: String,
    },
}

/// What a command line gets through its browser.
#[derive(Serialize, Deserialize)]
struct LoginCode {
    account: Account,
    challenge: String,
    /// Seconds since 1970.
    issued_s: i64,
}

fn digest_of(token: &str) -> Digest {
    digest(&SHA256, token.as_bytes())
}

impl Page {
    /// Sends the browser to the identity provider.
    pub(crate) async fn begin_login(&self, request: &Parts) -> Response {
        let then = Destination::of(&request.uri);
        let secret = URL_SAFE_NO_PAD.encode(random::<32>());
        let attempt = self.attempt(&secret);
        let has_logged_out = cookies(&request.headers, &self.links.cookie_name()).any(|value| value == LOGGED_OUT);
        // Any program on the person's machine can begin a command line's login (RFC 8252, section 8.6).
        let asks_again = has_logged_out || matches!(then, Destination::CommandLine { .. });
        let address = async { self.provider()?.login_address(&attempt, asks_again, self.links.now()).await };
        let address = match address.await {
            Ok(address) => address,
            Err(refusal) => return self.login_failed(request, &then, &refusal),
        };
        let pending = self.links.seal(Purpose::Login, Pending { secret, then }, LOGIN_MAX_S);
        let mut response = text(StatusCode::SEE_OTHER, "");
        response.headers_mut().insert(LOCATION, HeaderValue::try_from(address.as_str()).expect("a URL is ASCII"));
        response.headers_mut().insert(SET_COOKIE, self.pending_cookie(&attempt, &pending, LOGIN_MAX_S));
        response
    }

    /// Answers the browser that comes back from the identity provider.
    pub(crate) async fn finish_login(&self, request: &Parts, from: IpAddr) -> Response {
        let state = parameter(&request.uri, "state").unwrap_or_default();
        let name = self.pending_cookie_name(&state);
        let pending = cookies(&request.headers, &name)
            .filter_map(|cookie| self.links.unseal::<Pending>(Purpose::Login, cookie))
            .find(|pending| self.attempt(&pending.secret).state == state);
        let Some(Pending { secret, then }) = pending else {
            let problem = format!(
                "this login has taken more than {} minutes, or did not begin in this browser at {}: log in again",
                LOGIN_MAX_S / 60,
                self.links.address()
            );
            return self.login_failed(request, &Destination::View("/".to_owned()), &Refusal::Unauthenticated(problem));
        };
        let attempt = self.attempt(&secret);
        let finished = self.let_in(&request.uri, &attempt, &then, from).await;
        let mut response = finished.unwrap_or_else(|refusal| self.login_failed(request, &then, &refusal));
        response.headers_mut().append(SET_COOKIE, self.pending_cookie(&attempt, "", 0));
        response
    }

    async fn let_in(
        &self,
        uri: &Uri,
        attempt: &Attempt,
        then: &Destination,
        from: IpAddr,
    ) -> Result<Response, Refusal> {
        let Some(code) = parameter(uri, "code") else {
            let reason = parameter(uri, "error_description").or_else(|| parameter(uri, "error"));
            let reason = reason.unwrap_or_else(|| "it gives no reason".to_owned());
            return Err(Refusal::Unauthenticated(format!("the identity provider has refused the login: {reason}")));
        };
        let provider = self.provider()?;
        let account = provider.account(&code, attempt, self.links.now()).await?;
        match then {
            Destination::View(view) => {
                // A browser's session has a signature instead of a token.
                let unknown = digest(&SHA256, &random::<32>());
                let claims_seen = account.claims_seen.clone();
                let begun = self.admission.begin(Evidence::Account(account), unknown, provider.session_length(), from);
                let session = begun.await.map_err(|refusal| refusal.with_claims(&claims_seen))?.session;
                let mut response = notice::forward(view);
                response.headers_mut().insert(SET_COOKIE, self.cookie(&session));
                Ok(response)
            }
            Destination::CommandLine { port, challenge } => {
                let code = LoginCode { account, challenge: challenge.clone(), issued_s: self.links.now() };
                let code = self.links.seal_for_one_use(Purpose::Code, code, CODE_S);
                Ok(to_command_line(*port, challenge, "code", &code))
            }
        }
    }

    fn login_failed(&self, request: &Parts, then: &Destination, refusal: &Refusal) -> Response {
        match then {
            Destination::View(view) => self.refusal_notice(&request.headers, Some(refusal), view),
            Destination::CommandLine { port, challenge } => {
                to_command_line(*port, challenge, "error", &refusal.to_string())
            }
        }
    }

    /// Makes a command line's token a session.
    pub(crate) async fn admit_token(&self, request: Request<Body>, from: IpAddr) -> Response {
        let body = tokio::time::timeout(TOKEN_REQUEST_WAIT, to_bytes(request.into_body(), TOKEN_REQUEST_BYTES_MAX));
        let request = body.await.ok().and_then(|body| serde_json::from_slice::<TokenRequest>(&body.ok()?).ok());
        let Some(request) = request.filter(|request| request.token.len() >= TOKEN_BYTES_MIN) else {
            let problem =
                format!("send JSON with a `token` of {TOKEN_BYTES_MIN} bytes or more, and a `code` or `link`");
            return text(StatusCode::BAD_REQUEST, problem);
        };
        match self.begin_token_session(request, from).await {
            Ok(response) => json(&response),
            Err(refusal) => text(notice::status_of(&refusal), refusal.to_string()),
        }
    }

    async fn begin_token_session(&self, request: TokenRequest, from: IpAddr) -> Result<TokenResponse, Refusal> {
        let ApiAddress { endpoints, ca_pem } = self.admission.api_address().await?;
        let begun = match &request.proof {
            TokenProof::Code(code) => self.begin_by_code(code, &request.token, from).await?,
            TokenProof::Link(link) => self.begin_by_link(link, &request.token, from).await?,
        };
        Ok(TokenResponse { name: begun.name, until: begun.until, endpoints, ca_pem })
    }

    async fn begin_by_code(&self, code: &str, token: &str, from: IpAddr) -> Result<Begun, Refusal> {
        let problem = "the login is used, has expired, or belongs to another command: log in again";
        let unusable = || Refusal::Unauthenticated(problem.to_owned());
        // Somebody who has only seen the code must not use it up.
        let peeked = self.links.unseal::<LoginCode>(Purpose::Code, code);
        if peeked.is_none_or(|code| code.challenge != challenge_of(token)) {
            return Err(unusable());
        }
        let taken = self.links.take(Purpose::Code, code).await.map_err(|error| use_not_stored(&error))?;
        let LoginCode { account, issued_s, .. } = taken.ok_or_else(unusable)?;
        let length = self.provider()?.session_length();
        let claims_seen = account.claims_seen.clone();
        let begun = self.admission.begin(Evidence::Code(account, issued_s), digest_of(token), length, from).await;
        begun.map_err(|refusal| refusal.with_claims(&claims_seen))
    }

    /// The link is used up last, so that it still works if the session cannot be stored.
    async fn begin_by_link(&self, link: &str, token: &str, from: IpAddr) -> Result<Begun, Refusal> {
        let linked = self.links.peek_unused(link).await.ok_or(Refusal::UnusableLink)?;
        if !linked.is_personal {
            let problem = "this link is for a browser: ask an admin for one from `kvarter page open --for NAME`";
            return Err(Refusal::Forbidden(problem.to_owned()));
        }
        self.admission.check(&linked).await?;
        let begun = self.admission.begin(Evidence::Link(linked), digest_of(token), LINKED_TOKEN_MAX, from).await?;
        // The link's session is replaced, so the link lets nobody in even if this fails.
        if let Err(error) = self.links.redeem(link).await {
            tracing::error!(%error, "the used links of the page cannot be stored");
        }
        Ok(begun)
    }

    /// Ends a person's session on all nodes. Any other one is only removed from this browser, since its credential is
    /// that of the link's author.
    pub(crate) async fn log_out(&self, request: &Parts, from: BrowserAddress) -> Response {
        let ended = match self.session(&request.headers) {
            Some(session) if session.is_personal => self.api.log_out(&session, from).await,
            _ => Ok(()),
        };
        let mut response = match ended {
            Err(status) if status.code() != Code::Unauthenticated => {
                let problem = format!(
                    "this browser is logged out, but the cluster could not revoke the session: {}",
                    status.message()
                );
                text(StatusCode::SERVICE_UNAVAILABLE, problem)
            }
            _ => text(StatusCode::NO_CONTENT, ""),
        };
        response.headers_mut().insert(SET_COOKIE, self.session_cookie(LOGGED_OUT, crate::session::PERSONAL_AGE_MAX_S));
        response
    }

    fn provider(&self) -> Result<&Provider, Refusal> {
        let problem = "this node has no identity provider: ask an admin for a personal link";
        let provider = self.provider.as_ref().ok_or_else(|| Refusal::Unauthenticated(problem.to_owned()))?;
        provider.as_ref().map_err(|error| Refusal::from(error.clone()))
    }

    fn attempt(&self, secret: &str) -> Attempt {
        Attempt::new(secret, format!("{}{CALLBACK_PATH}", self.links.address()))
    }

    /// Remembers a view that was refused, until the browser opens a link.
    pub(crate) fn view_cookie(&self, view: &str, age_s: i64) -> HeaderValue {
        let value = URL_SAFE_NO_PAD.encode(view);
        self.set_cookie(&format!("{}={value}; Path=/open; Max-Age={age_s}; SameSite=Strict", self.view_cookie_name()))
    }

    /// The view of [`Self::view_cookie`], or else the first view.
    pub(crate) fn refused_view(&self, headers: &HeaderMap) -> String {
        let name = self.view_cookie_name();
        let decoded = |value: &str| String::from_utf8(URL_SAFE_NO_PAD.decode(value).ok()?).ok();
        let view = cookies(headers, &name).filter_map(decoded).find(|view| own_view(view) == view.as_str());
        view.unwrap_or_else(|| "/".to_owned())
    }

    fn view_cookie_name(&self) -> String {
        format!("{}-view", self.links.cookie_name())
    }

    /// Each tab's login has a cookie of its own.
    fn pending_cookie_name(&self, state: &str) -> String {
        format!("{}-{}", self.links.cookie_name(), state.get(..8).unwrap_or_default())
    }

    /// Not strict, since the browser comes back from another site.
    fn pending_cookie(&self, attempt: &Attempt, value: &str, age_s: i64) -> HeaderValue {
        let name = self.pending_cookie_name(&attempt.state);
        self.set_cookie(&format!("{name}={value}; Path={CALLBACK_PATH}; Max-Age={age_s}; SameSite=Lax"))
    }
}

impl Destination {
    fn of(uri: &Uri) -> Self {
        let port = parameter(uri, "port").and_then(|port| port.parse().ok());
        let is_digest = |text: &String| URL_SAFE_NO_PAD.decode(text).is_ok_and(|it| it.len() == SHA256.output_len());
        match (port, parameter(uri, "challenge").filter(is_digest)) {
            (Some(port), Some(challenge)) => Self::CommandLine { port, challenge },
            _ => Self::View(own_view(&parameter(uri, "view").unwrap_or_default()).to_owned()),
        }
    }
}

/// `view` if it is the address of a view of this page, or else the first view.
pub(crate) fn own_view(view: &str) -> &str {
    let is_plain = view.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    let is_path = view.starts_with('/') && !view.starts_with("//");
    // Otherwise a link from another site could lead through a login to a call of the API, or to another session.
    let path = view.split(['?', '#']).next().unwrap_or_default();
    let is_view = crate::is_view(path) && !path.to_ascii_lowercase().contains("%2e");
    if is_plain && is_path && is_view && view.len() <= VIEW_BYTES_MAX { view } else { "/" }
}

fn to_command_line(port: u16, challenge: &str, name: &str, value: &str) -> Response {
    let mut query = form_urlencoded::Serializer::new(String::new());
    let query = query.append_pair("state", challenge).append_pair(name, value).finish();
    notice::forward(&format!("http://127.0.0.1:{port}/?{query}"))
}

pub(crate) fn parameter(uri: &Uri, name: &str) -> Option<String> {
    let mut pairs = form_urlencoded::parse(uri.query()?.as_bytes());
    pairs.find(|(key, _)| key == name).map(|(_, value)| value.into_owned())
}

#[cfg(test)]
mod tests;
