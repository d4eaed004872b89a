//! Makes one HTTP call to a provider, with limits on size and time. The request's token is removed from every text that
//! this file returns.

use std::io::Read as _;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use flate2::bufread::GzDecoder;
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, EXPIRES, IF_MODIFIED_SINCE, LAST_MODIFIED};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use jiff::Timestamp;
use kvarter_conventions::text::decode;
use kvarter_kit::{printable, tls};
use kvarter_outbound::{BodyError, Proxies, http_time_s, read_body, retry_at_s};
use reqwest::redirect::{Attempt, Policy};
use url::Url;

use crate::key_error::suspect;

const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a response, both before and after decompression.
const ANSWER_BYTES_MAX: usize = 4 << 20;
const REDIRECTS_MAX: usize = 3;
/// How much of the text of an error answer is quoted.
pub(crate) const EXCERPT_BYTES: usize = 240;
/// The body of an error answer is read only if it is no larger than this.
const ERROR_BYTES_MAX: usize = 64 << 10;

pub(crate) struct Fetcher {
    client: reqwest::Client,
    proxies: Proxies,
}

/// A request to a provider. It does not implement `Debug`, because it may contain a token.
pub(crate) struct Request {
    pub(super) url: Url,
    /// The secret in the URL's query, if any.
    pub(super) token: Option<String>,
    /// Whether the address is always the same, so that `If-Modified-Since` applies.
    pub(super) is_conditional: bool,
}

#[derive(Debug, Default)]
pub(super) struct Answer {
    /// The response body, or `None` if the server answered "Not Modified".
    pub(super) body: Option<String>,
    pub(super) expires_s: Option<i64>,
    pub(super) last_modified: Option<String>,
    /// Whether the status was 203, with which MET Norway announces that a product will be withdrawn.
    pub(super) is_deprecated: bool,
}

/// A response with any status. It does not implement `Debug`, because it may contain a key.
pub(crate) struct Reply {
    /// The address that has answered, after any redirects.
    pub(crate) url: Url,
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
    /// The headers of the request, whose secrets the body may repeat.
    pub(crate) sent: HeaderMap,
}

#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) reason: String,
    pub(crate) kind: FailureKind,
    pub(crate) retry_at_s: Option<i64>,
    /// Whether the server sent an HTTP status, which shows that this machine can reach it.
    pub(crate) is_answered: bool,
    /// The names of the connector's settings, besides the server's address, that may have caused this failure.
    pub(crate) suspected_keys: &'static [&'static str],
}

/// What a caller can do about a failure, apart from trying again later.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum FailureKind {
    /// A request for less may succeed.
    TooLarge,
    RateLimited,
    /// The server may have no data for the request.
    NotFound,
    Other,
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self { reason, kind: FailureKind::Other, retry_at_s: None, is_answered: false, suspected_keys: &[] }
    }
}

impl Failure {
    /// How long the server has asked its client to wait, by `Retry-After`.
    pub(crate) fn asked_pause(&self) -> Duration {
        let pause_s = self.retry_at_s.map_or(0, |at_s| at_s.saturating_sub(Timestamp::now().as_second()));
        Duration::from_secs(pause_s.max(0).unsigned_abs())
    }
}

impl Reply {
    /// Fails unless the status is a success. The error quotes the server's `reason`, which must have no secrets.
    pub(crate) fn check(&self, reason: impl FnOnce() -> String) -> Result<(), Failure> {
        let kind = match self.status {
            status if status.is_success() => return Ok(()),
            StatusCode::PAYLOAD_TOO_LARGE => FailureKind::TooLarge,
            StatusCode::TOO_MANY_REQUESTS => FailureKind::RateLimited,
            StatusCode::NOT_FOUND => FailureKind::NotFound,
            _ => FailureKind::Other,
        };
        let advice = match self.status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ": check the key in --header-file or --url-file",
            status => advice(status),
        };
        Err(Failure {
            reason: explain(self.status, &reason()) + advice,
            kind,
            retry_at_s: retry_at_s(&self.headers, Timestamp::now().as_second()),
            is_answered: true,
            suspected_keys: suspected_keys(self.status),
        })
    }
}

impl Request {
    pub(super) fn new(base: &Url, path: &str, query: &[(&str, &str)]) -> Self {
        let mut url = base.clone();
        url.set_path(&format!("{}/{path}", base.path().trim_end_matches('/')));
        url.query_pairs_mut().extend_pairs(query);
        // Encode spaces as `%20`, because not every server reads `+` as a space.
        let query = url.query().map(|query| query.replace('+', "%20"));
        url.set_query(query.as_deref());
        Self { url, token: None, is_conditional: false }
    }

    fn without_token(&self, text: &str) -> String {
        self.token.as_ref().map_or_else(|| text.to_owned(), |token| text.replace(token, "TOKEN"))
    }
}

impl Fetcher {
    /// `ca` is the file of the option `--ca`.
    pub(crate) fn new(base: &Url, contact: Option<&str>, ca: Option<&Path>) -> anyhow::Result<Self> {
        let program = concat!("kvarter/", env!("CARGO_PKG_VERSION"));
        let agent = contact.map_or_else(|| program.to_owned(), |contact| format!("{program} ({contact})"));
        let agent = HeaderValue::from_bytes(agent.as_bytes())
            .context(suspect(&["contact"], "--contact must be a mail or web address"))?;
        let origin = base.origin();
        let redirects = Policy::custom(move |attempt: Attempt<'_>| {
            let is_allowed = attempt.url().origin() == origin && attempt.previous().len() <= REDIRECTS_MAX;
            if is_allowed { attempt.follow() } else { attempt.stop() }
        });
        let proxies = Proxies::of_process();
        let client = proxies.client_builder(tls::trust(ca, "--ca")?.tls());
        let client = client.user_agent(agent).timeout(CALL_TIMEOUT).redirect(redirects).referer(false);
        Ok(Self { client: client.build().context("HTTPS cannot be set up")?, proxies })
    }

    /// Downloads `url`. An error quotes nothing from the request or the response, because either may contain a key.
    pub(crate) async fn download(&self, url: &Url, headers: &HeaderMap, bytes_max: usize) -> Result<Vec<u8>, Failure> {
        let reply = self.get(url, headers, bytes_max).await?;
        reply.check(String::new)?;
        Ok(reply.body)
    }

    /// Like [`Fetcher::download`], but leaves it to the caller to check the status.
    pub(crate) async fn get(&self, url: &Url, headers: &HeaderMap, bytes_max: usize) -> Result<Reply, Failure> {
        let call = self.client.get(url.clone()).header(ACCEPT_ENCODING, "gzip").headers(headers.clone());
        let response = self.proxies.send(call).await.map_err(|error| format!("the call failed: {error}"))?;
        let status = response.status();
        let url = response.url().clone();
        let sent = headers.clone();
        let headers = response.headers().clone();
        let body = if status.is_success() {
            read_bytes(response, bytes_max).await?
        } else {
            read_bytes(response, ERROR_BYTES_MAX).await.unwrap_or_default()
        };
        Ok(Reply { url, status, headers, body, sent })
    }

    pub(super) async fn fetch(
        &self,
        request: &Request,
        last_modified: Option<&str>,
        now_s: i64,
    ) -> Result<Answer, Failure> {
        let failure = |reason: String, retry_at_s| Failure {
            retry_at_s,
            is_answered: true,
            ..request.without_token(&reason).into()
        };
        let last_modified = last_modified.filter(|_| request.is_conditional);
        let condition = last_modified.and_then(|time| Some((IF_MODIFIED_SINCE, time.parse().ok()?)));
        let reply = Box::pin(self.get(&request.url, &HeaderMap::from_iter(condition), ANSWER_BYTES_MAX)).await;
        let Reply { status, headers, body, .. } =
            reply.map_err(|failure| Failure { reason: request.without_token(&failure.reason), ..failure })?;
        let body = decode(&body).map_err(|error| format!("the answer cannot be read: {error}"));
        let body = body.map(|body| request.without_token(&body));
        let is_unchanged = status == StatusCode::NOT_MODIFIED && last_modified.is_some();
        if !status.is_success() && !is_unchanged {
            let reason = explain(status, body.as_deref().unwrap_or("")) + advice(status);
            let failure = failure(reason, retry_at_s(&headers, now_s));
            return Err(Failure { suspected_keys: suspected_keys(status), ..failure });
        }
        let expires_s = header(&headers, &EXPIRES).and_then(http_time_s);
        Ok(Answer {
            body: if is_unchanged { None } else { Some(body.map_err(|reason| failure(reason, expires_s))?) },
            expires_s,
            last_modified: header(&headers, &LAST_MODIFIED).map(|time| request.without_token(time)),
            is_deprecated: status == StatusCode::NON_AUTHORITATIVE_INFORMATION,
        })
    }
}

/// Reads the body, and decompresses it if the server has compressed it.
async fn read_bytes(response: reqwest::Response, bytes_max: usize) -> Result<Vec<u8>, Failure> {
    // RFC 9110, section 8.4.1: codings ignore case, and `x-gzip` means `gzip`.
    let coding = header(response.headers(), &CONTENT_ENCODING).unwrap_or_default().to_ascii_lowercase();
    let is_compressed = coding.split(',').any(|coding| matches!(coding.trim(), "gzip" | "x-gzip"));
    let bytes = read_body(response, bytes_max).await.map_err(cause)?;
    if is_compressed && !bytes.is_empty() { decompress(&bytes, bytes_max) } else { Ok(bytes) }
}

/// Reads all members of `gzip`. Unlike `MultiGzDecoder`, it ignores other bytes after them, such as a line break.
pub(crate) fn decompress(mut gzip: &[u8], bytes_max: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    while bytes.len() <= bytes_max {
        let mut member = GzDecoder::new(&mut gzip).take((bytes_max + 1 - bytes.len()) as u64);
        member.read_to_end(&mut bytes).map_err(|error| format!("the answer cannot be decompressed: {error}"))?;
        if bytes.len() <= bytes_max && !gzip.starts_with(b"\x1f\x8b") {
            return Ok(bytes);
        }
    }
    Err(cause(BodyError::TooLong { bytes_max }))
}

fn cause(error: BodyError) -> Failure {
    match error {
        BodyError::TooLong { .. } => {
            Failure { kind: FailureKind::TooLarge, is_answered: true, ..error.to_string().into() }
        }
        BodyError::Interrupted(error) if error.is_timeout() => {
            format!("no complete answer within {} s", CALL_TIMEOUT.as_secs()).into()
        }
        BodyError::Interrupted(error) => format!("the call failed: {}", anyhow::Error::new(error).root_cause()).into(),
    }
}

fn suspected_keys(status: StatusCode) -> &'static [&'static str] {
    match status {
        StatusCode::UNAUTHORIZED => &["token_file", "header_file", "oauth_client_id"],
        StatusCode::FORBIDDEN => &["contact", "token_file", "header_file", "oauth_client_id"],
        _ => &[],
    }
}

fn advice(status: StatusCode) -> &'static str {
    match status {
        StatusCode::UNAUTHORIZED => ": check --token-file",
        StatusCode::FORBIDDEN => ": check --contact or --token-file",
        StatusCode::NOT_FOUND => ": check --url",
        _ if status.is_redirection() => ": only redirects within the server are followed, so set --url",
        _ => "",
    }
}

fn explain(status: StatusCode, body: &str) -> String {
    // ENTSO-E gives the reason in a `text` element deep inside an XML document.
    let text = body.split_once("<text>").and_then(|(_, rest)| rest.split('<').next()).unwrap_or(body).trim();
    let is_readable = !text.is_empty() && !text.starts_with('<');
    let excerpt = if is_readable { format!(" ({})", printable(text, EXCERPT_BYTES)) } else { String::new() };
    format!("the server answered {status}{excerpt}")
}

fn header<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::GzEncoder;
    use kvarter_testing::FrozenTime;
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    const MODIFIED: &str = "Thu, 01 Jan 1970 00:01:00 GMT";

    /// Calls a local server that sends this response. Returns the result and the head of the request that the server
    /// received.
    async fn exchange(head: &str, body: &[u8]) -> (Result<Answer, Failure>, String) {
        kvarter_testing::use_ring();
        let _frozen = FrozenTime::begin();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base: Url = format!("http://{}/mirror/", listener.local_addr().unwrap()).parse().unwrap();
        let request = Request::new(&base, "api", &[("key", "s3cret"), ("sort", "a b")]);
        let request = Request { token: Some("s3cret".to_owned()), is_conditional: true, ..request };
        let server = async {
            let mut socket = BufReader::new(listener.accept().await.unwrap().0);
            let mut asked = String::new();
            while socket.read_line(&mut asked).await.unwrap() > 2 {}
            let head = format!("HTTP/1.1 {head}\r\ncontent-length: {}\r\n\r\n", body.len());
            // Ignore a write error: the client disconnects if the response is too large.
            drop(socket.write_all(&[head.as_bytes(), body].concat()).await);
            asked
        };
        let fetcher = Fetcher::new(&base, Some("it@example.org"), None).unwrap();
        tokio::join!(Box::pin(fetcher.fetch(&request, Some(MODIFIED), 1_000)), server)
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_names_its_contact_and_asks_only_for_changes() {
        let (answer, asked) = exchange("304 Not Modified\r\nexpires: Thu, 01 Jan 1970 01:00:00 GMT", b"").await;
        assert!(asked.starts_with("GET /mirror/api?key=s3cret&sort=a%20b "), "{asked}");
        assert!(asked.contains("user-agent: kvarter/") && asked.contains(" (it@example.org)\r\n"), "{asked}");
        assert!(asked.contains(&format!("if-modified-since: {MODIFIED}\r\n")), "{asked}");
        let answer = answer.unwrap();
        assert_eq!((answer.body, answer.expires_s), (None, Some(3_600)));
    }

    #[tokio::test(start_paused = true)]
    async fn retry_after_is_read_as_a_pause_or_a_time() {
        for (value, expected_s) in [("90", Some(1_090)), (MODIFIED, Some(60)), ("soon", None)] {
            let (answer, _) = exchange(&format!("429 Too Many Requests\r\nretry-after: {value}"), b"").await;
            assert_eq!(answer.unwrap_err().retry_at_s, expected_s);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_token_that_the_server_repeats_is_removed() {
        let (answer, _) = exchange("401 Unauthorized", b"<a><text>s3cret is unknown</text></a>").await;
        let expected = "the server answered 401 Unauthorized (TOKEN is unknown): check --token-file";
        assert_eq!(answer.unwrap_err().reason, expected);
        let (answer, _) = exchange("200 OK\r\ncontent-encoding: GZIP", &gzip(b"no data for s3cret")).await;
        assert_eq!(answer.unwrap().body.unwrap(), "no data for TOKEN");
    }

    #[test]
    fn all_members_of_a_compressed_answer_are_read_and_count_towards_its_limit() {
        let members = [gzip(b"one "), gzip(b"two"), b"\n".to_vec()].concat();
        assert_eq!(decompress(&members, 7).unwrap(), b"one two");
        assert_eq!(decompress(&members, 6).unwrap_err().kind, FailureKind::TooLarge);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_beyond_the_limit_fails_also_if_it_is_compressed() {
        let large = vec![b' '; ANSWER_BYTES_MAX + 1];
        for (head, body) in [("200 OK\r\ncontent-encoding: gzip", gzip(&large)), ("200 OK", large)] {
            let (answer, _) = exchange(head, &body).await;
            assert_eq!(answer.unwrap_err().reason, "the answer has more than 4194304 bytes");
        }
    }
}
