//! Calls a web API with its credentials. `paging.rs` follows its pages.
//!
//! A key may be in a header or anywhere in an address. So errors quote no header and no more of an address than its
//! origin, [`Api::quote`] removes both from the server's texts, and [`Api::call`] sends nothing to another origin.

mod paging;

use std::path::PathBuf;
use std::time::Duration;

use http::header::{ACCEPT, AUTHORIZATION};
use http::{HeaderMap, HeaderValue, StatusCode};
use kvarter_conventions::Backoff;
use kvarter_conventions::time::SECOND;
use kvarter_kit::oauth::OauthClient;
use kvarter_kit::text_file::read_secret;
use kvarter_kit::{log, printable};
use kvarter_outbound::is_safe_address;
use percent_encoding::percent_decode_str;
use tokio::time::sleep;
use url::{Origin, Url};

use self::paging::{CURSOR, OFFSET, PAGE, is_numbered};
pub(super) use self::paging::{Pages, PagingDoubt, Walk};
use super::page::{PAGE_BYTES_MAX, Page, Reader, reason_of, unusable};
use super::window::{SINCE, UNTIL};
use crate::header_file::HeaderFiles;
use crate::key_error::{at_key, require};
use crate::oauth::OauthArguments;
use crate::provider::fetch::{EXCERPT_BYTES, Failure, FailureKind, Fetcher, Reply};

const PLACEHOLDERS: [&str; 5] = [SINCE, UNTIL, PAGE, OFFSET, CURSOR];

/// How long a poll waits for the API's rate limit between two of its calls, and how often it does so for one page. If it
/// began again instead, it might never get past that limit.
const PAGE_PAUSE_MAX: Duration = Duration::from_mins(5);
const PAGE_RETRIES: u32 = 8;
/// The rows wait for their details, so these wait only for a limit on calls per second.
const DETAILS_PAUSE_MAX: Duration = Duration::from_secs(2);
/// A shorter part of an address, such as `json`, is not taken for a key.
const KEY_BYTES_MIN: usize = 6;

#[derive(Debug, clap::Args)]
pub(super) struct ApiArguments {
    /// Address of the API. It may have the ends of a window of time, {since} and {until}, and {page}, {offset} or {cursor}
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// File with that address, if the address has a key in it
    #[arg(long, value_name = "FILE", conflicts_with = "url")]
    url_file: Option<PathBuf>,
    /// Address on the same server with the devices' titles, places and fixed values, which the same mapping reads
    #[arg(long, value_name = "URL")]
    details_url: Option<String>,
    /// JSON pointer to the link to the next page, such as /links/next, or to the token for {cursor}. A `Link` header is followed without it
    #[arg(long, value_name = "POINTER")]
    next_page: Option<String>,
    /// The number of the first page. Default: `1`
    #[arg(long, value_name = "NUMBER")]
    first_page: Option<u16>,
    #[command(flatten)]
    header_files: HeaderFiles,
    #[command(flatten)]
    oauth: OauthArguments,
    /// PEM file with a further authority to trust, or with the server's own self-signed certificate
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
}

/// It does not implement `Debug`, because it contains secrets.
pub(super) struct Api {
    /// The address with its placeholders.
    address: String,
    details_address: Option<String>,
    origin: Origin,
    next_page: Option<String>,
    first_page: Option<u16>,
    headers: HeaderMap,
    oauth: Option<OauthClient>,
    fetcher: Fetcher,
}

impl ApiArguments {
    pub(super) fn api(self) -> anyhow::Result<Api> {
        let (address, key) = match (&self.url, &self.url_file) {
            (Some(address), _) => (address.clone(), "url"),
            (None, Some(file)) => (read_secret(file)?, "url_file"),
            (None, None) => return Err(at_key("url")("say where the API is: --url URL")),
        };
        let url = example_of(&address, &PLACEHOLDERS).map_err(at_key(key))?;
        if let Some(details) = &self.details_url {
            let details = example_of(details, &[PAGE, OFFSET, CURSOR]).map_err(at_key("details_url"))?;
            require(details.origin() == url.origin(), "details_url", "--details-url must be on the server of --url")?;
        }
        if let Some(pointer) = &self.next_page {
            require(pointer.starts_with('/'), "next_page", "--next-page must be a JSON pointer, such as /links/next")?;
            require(!is_numbered(&address), "next_page", "use either --next-page, or {page} or {offset}")?;
        }
        let has_cursor = self.details_url.iter().chain([&address]).any(|address| address.contains(CURSOR));
        require(
            !has_cursor || self.next_page.is_some(),
            "next_page",
            "{cursor} needs --next-page, the token's pointer",
        )?;
        let mut headers = self.header_files.read()?;
        let oauth = self.oauth.client(self.ca.as_deref())?;
        let has_key = self.url_file.is_some() || !headers.is_empty() || oauth.is_some();
        if has_key && !is_safe_address(url.as_str()) {
            log("warning: the key is sent without encryption: use https:// if the vendor offers it");
        }
        headers.entry(ACCEPT).or_insert(HeaderValue::from_static("application/json"));
        Ok(Api {
            address,
            details_address: self.details_url,
            origin: url.origin(),
            next_page: self.next_page,
            first_page: self.first_page,
            headers,
            oauth,
            fetcher: Fetcher::new(&url, None, self.ca.as_deref())?,
        })
    }
}

/// Checks an address that may have these `placeholders`, and returns it with a value for each.
fn example_of(address: &str, placeholders: &[&str]) -> Result<Url, String> {
    let filled = placeholders.iter().fold(address.to_owned(), |address, name| address.replace(*name, "0"));
    let mut names = filled.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    if names.any(|name| name.chars().all(|sign| sign.is_alphanumeric() || sign == '_')) {
        return Err(format!("the address may have only these names in braces: {}", placeholders.join(", ")));
    }
    let url = Url::parse(&filled).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or_else(|| "the address must begin with https:// or http://; for a file, use --try".to_owned())
}

pub(super) fn of_details(mut failure: Failure) -> Failure {
    failure.reason.insert_str(0, "--details-url: ");
    failure.suspected_keys = &["details_url"];
    failure
}

impl Api {
    pub(super) fn origin(&self) -> String {
        self.origin.ascii_serialization()
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    pub(super) fn details_address(&self) -> Option<&str> {
        self.details_address.as_deref()
    }

    pub(super) fn has_window(&self) -> bool {
        self.address.contains(SINCE)
    }

    fn read(&self, reply: &Reply, reader: Reader<'_>) -> Result<Page, Failure> {
        self.check(reply)?;
        Page::read(&reply.body, reader, |text| self.quote(text, reply))
    }

    fn check(&self, reply: &Reply) -> Result<(), Failure> {
        reply.check(|| self.quote(&reason_of(&reply.body), reply))
    }

    /// Shortens a `text` from `reply`, and removes from it whatever may be a key.
    fn quote(&self, text: &str, reply: &Reply) -> String {
        let addresses = self.details_address.iter().chain([&self.address]);
        let parts = addresses.flat_map(|address| address.split(['?', '&'])).flat_map(|part| {
            // The names of parameters stay, since errors often name them.
            let value = part.split_once('=').map_or(part, |(_, value)| value);
            value.split(['/', ':', '@']).chain([value]).filter(|part| part.len() >= KEY_BYTES_MIN)
        });
        let mut keys: Vec<_> =
            parts.flat_map(|part| [part.into(), percent_decode_str(part).decode_utf8_lossy()]).collect();
        let headers = reply.sent.values().filter(|value| value.is_sensitive());
        let headers = headers.filter_map(|value| str::from_utf8(value.as_bytes()).ok());
        keys.extend(
            headers.flat_map(|value| value.split([' ', ';', '=', '"'])).filter(|key| !key.is_empty()).map(Into::into),
        );
        keys.sort_by_key(|key| std::cmp::Reverse(key.len()));
        printable(&keys.iter().fold(text.to_owned(), |text, key| text.replace(&**key, "…")), EXCERPT_BYTES)
    }

    /// Calls `url` within a poll that is under way, and so waits for a rate limit or a `Retry-After` up to `pause_max`.
    async fn call_again(&self, url: &Url, pause_max: Duration) -> Result<Reply, Failure> {
        let mut reply = self.call(url).await?;
        for attempt in 1..=PAGE_RETRIES {
            let Err(failure) = reply.check(String::new) else { break };
            let is_limit = failure.kind == FailureKind::RateLimited || failure.retry_at_s.is_some();
            let pause = failure.asked_pause().max(Backoff { first: SECOND, max: PAGE_PAUSE_MAX }.longest(attempt));
            if !is_limit || pause > pause_max {
                break;
            }
            sleep(pause).await;
            reply = self.call(url).await?;
        }
        Ok(reply)
    }

    /// Calls `url` with the credentials. If the API refuses a token, which it may have revoked, a new one is tried once.
    async fn call(&self, url: &Url) -> Result<Reply, Failure> {
        if url.origin() != self.origin {
            return Err(unusable(format!("its next page is not on {}, so it is not called", self.origin())));
        }
        let reply = Box::pin(self.call_once(url)).await?;
        let (Some(oauth), StatusCode::UNAUTHORIZED) = (&self.oauth, reply.status) else { return Ok(reply) };
        oauth.forget_token().await;
        let reply = Box::pin(self.call_once(url)).await?;
        match reply.check(String::new) {
            Err(failure) if reply.status == StatusCode::UNAUTHORIZED => Err(Failure {
                reason: format!(
                    "the server refuses a new OAuth token: check --oauth-scope and --oauth-audience. {}",
                    self.quote(&reason_of(&reply.body), &reply)
                ),
                ..failure
            }),
            _ => Ok(reply),
        }
    }

    async fn call_once(&self, url: &Url) -> Result<Reply, Failure> {
        let mut headers = self.headers.clone();
        if let Some(oauth) = &self.oauth {
            let failure = |error: anyhow::Error| Failure {
                suspected_keys: &["oauth_token_url"],
                ..Failure::from(format!("{error:#}"))
            };
            headers.insert(AUTHORIZATION, oauth.bearer().await.map_err(failure)?);
        }
        self.fetcher.get(url, &headers, PAGE_BYTES_MAX).await
    }
}
