//! Calls a web API with its credentials, and follows its pages.
//!
//! A key may be in a header or anywhere in an address. So errors quote no header and no more of an address than its
//! origin, and [`Api::call`] sends nothing to another origin.

use std::collections::HashSet;
use std::path::PathBuf;
use std::time::Duration;

use http::header::{ACCEPT, AUTHORIZATION, LINK};
use http::{HeaderMap, HeaderValue, StatusCode};
use jiff::Timestamp;
use kvarter_conventions::text::decode;
use kvarter_kit::oauth::OauthClient;
use kvarter_kit::text_file::read_secret;
use kvarter_kit::{counted, log};
use kvarter_outbound::is_safe_address;
use kvarter_records::kinds::connector::text;
use serde_json::Value as Json;
use tokio::time::sleep;
use url::{Origin, Url};

use super::rows::{Row, have_same_devices_and_times};
use super::window::{SINCE, UNTIL};
use crate::header_file::HeaderFiles;
use crate::key_error::{at_key, require};
use crate::mapping::Mapping;
use crate::oauth::OauthArguments;
use crate::observation::shortened;
use crate::provider::fetch::{Failure, Fetcher, Reply};

const PAGE: &str = "{page}";
const OFFSET: &str = "{offset}";
const PLACEHOLDERS: [&str; 4] = [SINCE, UNTIL, PAGE, OFFSET];

/// Maximum size of one page, both before and after decompression.
pub(super) const PAGE_BYTES_MAX: usize = 8 << 20;
/// The limits of one poll, whose rows are all in memory at once.
const POLL_BYTES_MAX: usize = 64 << 20;
const POLL_ROWS_MAX: usize = 200_000;
const PAGES_MAX: usize = 2_000;
/// Some APIs have empty pages between their rows. Others, such as CKAN, link to further empty pages without end.
const EMPTY_PAGES_MAX: usize = 50;
/// The longest `Retry-After` that a poll waits for between two pages, and how often it does so for one page. If it began
/// again instead, it might never get past an API's rate limit.
const PAGE_PAUSE_MAX: Duration = Duration::from_mins(5);
const PAGE_RETRIES: usize = 3;
const FIRST_PAGE_DEFAULT: u16 = 1;
const STEP_ADVICE: &str = "ask for less, for example with a shorter --step";
const FILTER_ADVICE: &str = "ask for less, for example with a filter in the address";
const ENDLESS_ADVICE: &str = "if its links never end, use {offset} or {page} in the address instead";
const REPEAT_ADVICE: &str = "page 2 repeated page 1, so if the API has more pages, check --first-page and the name \
                             of the parameter that has {page} or {offset}";
const PAGE_ZERO_ADVICE: &str =
    "page 0 has other rows than page 1, so set --first-page 0 if the API counts from 0, and --first-page 1 if not";

#[derive(Debug, clap::Args)]
pub(super) struct ApiArguments {
    /// Address of the API. It may have the ends of a window of time, {since} and {until}, and {page} or {offset}
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// File with that address, if the address has a key in it
    #[arg(long, value_name = "FILE", conflicts_with = "url")]
    url_file: Option<PathBuf>,
    /// Address on the same server with the devices' titles, places and fixed values, which the same mapping reads
    #[arg(long, value_name = "URL")]
    details_url: Option<String>,
    /// JSON pointer to the link to the next page, such as /links/next. A `Link` header is followed without it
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

/// One answer, as the mapping has read it.
#[derive(Default)]
pub(super) struct Page {
    json: Json,
    /// The number of its elements, including those that the mapping skips.
    elements: usize,
    pub(super) rows: Vec<Row>,
}

/// All pages of one address.
#[derive(Debug)]
pub(super) struct Pages {
    pub(super) rows: Vec<Row>,
    count: usize,
    pub(super) doubt: Option<PagingDoubt>,
}

/// Why a wrong setting may have cost a poll some of its pages.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum PagingDoubt {
    /// An API that has only one page may answer in the same way.
    #[error("{0}")]
    Possible(String),
    /// The API has shown that it has more.
    #[error("{0}")]
    Loss(String),
}

impl Pages {
    pub(super) fn summary(&self) -> String {
        format!("read {} with {}{}", counted(self.count, "page"), counted(self.rows.len(), "row"), self.remark())
    }

    pub(super) fn remark(&self) -> String {
        self.doubt.as_ref().map(|doubt| format!("; {doubt}")).unwrap_or_default()
    }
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
            let details = example_of(details, &[PAGE, OFFSET]).map_err(at_key("details_url"))?;
            require(details.origin() == url.origin(), "details_url", "--details-url must be on the server of --url")?;
        }
        if let Some(pointer) = &self.next_page {
            require(pointer.starts_with('/'), "next_page", "--next-page must be a JSON pointer, such as /links/next")?;
            require(!is_numbered(&address), "next_page", "use either --next-page, or {page} or {offset}")?;
        }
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

fn is_numbered(address: &str) -> bool {
    address.contains(PAGE) || address.contains(OFFSET)
}

/// A failure that is caused by what the API has answered.
fn unusable(cause: impl std::fmt::Display) -> Failure {
    Failure { is_answered: true, ..Failure::from(format!("the answer cannot be used: {cause}")) }
}

pub(super) fn of_details(mut failure: Failure) -> Failure {
    failure.reason.insert_str(0, "--details-url: ");
    failure.suspected_keys = &["details_url"];
    failure
}

impl Page {
    /// An empty body, as with status 204, has no rows.
    pub(super) fn read(body: &[u8], mapping: &Mapping, now: Timestamp) -> Result<Self, String> {
        if body.is_empty() {
            return Ok(Self::default());
        }
        let body = decode(body).map_err(text::not_json)?;
        let json: Json = serde_json::from_str(&body).map_err(text::not_json)?;
        let elements = mapping.observe_answer(&json, POLL_ROWS_MAX, now)?;
        Ok(Self { json, elements: elements.len(), rows: elements.into_iter().flatten().collect() })
    }

    /// Whether this page has exactly these `rows`. Rows that the mapping skips or refuses prove nothing, since
    /// different ones look alike.
    fn repeats(&self, rows: &[Row]) -> bool {
        self.rows.iter().any(Result::is_ok) && self.rows == rows
    }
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

    /// Reads the first page of `address`, and that of the details.
    pub(super) async fn probe(&self, address: &str, mapping: &Mapping, now: Timestamp) -> Result<(), Failure> {
        Box::pin(self.read_first_page(address, mapping, now)).await?;
        let Some(details) = self.details_address() else { return Ok(()) };
        Box::pin(self.read_first_page(details, mapping, now)).await.map_err(of_details)
    }

    async fn read_first_page(&self, address: &str, mapping: &Mapping, now: Timestamp) -> Result<(), Failure> {
        let reply = self.call(&self.page_url(address, 0, 0)?).await?;
        reply.check()?;
        let page = Page::read(&reply.body, mapping, now).map_err(unusable)?;
        self.check_next_page(address, &page, &reply).map(drop)
    }

    /// Returns a doubt if the API seems to count its pages from 0, although `--first-page` is not set.
    ///
    /// An API that counts from 1 may refuse page 0 in any way, so a failure raises no doubt.
    pub(super) async fn check_page_zero(
        &self,
        address: &str,
        mapping: &Mapping,
        now: Timestamp,
    ) -> Option<PagingDoubt> {
        if self.first_page.is_some() || !address.contains(PAGE) {
            return None;
        }
        let zero = Box::pin(self.rows_of_page(address, "0", mapping, now)).await.ok()?;
        if !zero.iter().any(Result::is_ok) {
            return None;
        }
        // Page 1 is read again, so that the API's values have little time to change between the two.
        let one = Box::pin(self.rows_of_page(address, "1", mapping, now)).await.ok()?;
        (!have_same_devices_and_times(&zero, &one)).then(|| PagingDoubt::Loss(PAGE_ZERO_ADVICE.to_owned()))
    }

    async fn rows_of_page(
        &self,
        address: &str,
        number: &str,
        mapping: &Mapping,
        now: Timestamp,
    ) -> Result<Vec<Row>, Failure> {
        let url = self.page_url(&address.replace(PAGE, number), 0, 0)?;
        let reply = self.call(&url).await?;
        reply.check()?;
        Ok(Page::read(&reply.body, mapping, now).map_err(unusable)?.rows)
    }

    /// Checks `--next-page` against the first page of `address`, and returns a doubt if it finds nothing there.
    ///
    /// Many APIs leave out the link on their last page, so only a pointer whose parent is missing too is a failure.
    /// An answer without rows proves nothing, and the details need not have pages.
    fn check_next_page(&self, address: &str, first: &Page, reply: &Reply) -> Result<Option<PagingDoubt>, Failure> {
        let Some(pointer) = &self.next_page else { return Ok(None) };
        let has_link = first.json.pointer(pointer).is_some() || next_link(&reply.headers).is_some();
        if has_link || first.elements == 0 || self.details_address() == Some(address) {
            return Ok(None);
        }
        let parent = pointer.rsplit_once('/').map_or("", |(parent, _)| parent);
        let Some(fields) = first.json.pointer(parent) else {
            let failure = unusable(format!("--next-page is `{pointer}`, but the first page has no `{parent}`"));
            return Err(Failure { suspected_keys: &["next_page"], ..failure });
        };
        let is_next_link = |(name, value): &(&String, &Json)| {
            name.to_lowercase().contains("next") && value.as_str().is_some_and(|link| !link.is_empty())
        };
        let nothing = format!("--next-page found nothing at `{pointer}`");
        Ok(Some(match fields.as_object().into_iter().flatten().find(is_next_link) {
            Some((name, _)) => PagingDoubt::Loss(format!("{nothing}, but there is `{parent}/{}`", shortened(name))),
            None => PagingDoubt::Possible(format!("{nothing}, so check it if the API has more pages")),
        }))
    }

    /// Names the page with this `index` in its `failure`, unless it is the first one.
    fn of_page(&self, index: usize, mut failure: Failure) -> Failure {
        if index > 0 {
            let advice = if self.next_page.is_some() { " (see --next-page)" } else { "" };
            failure.reason = format!("page {}{advice}: {}", index + 1, failure.reason);
        }
        failure
    }

    /// Returns the rows of all pages of `address`, or none if a page fails.
    pub(super) async fn pages(&self, address: &str, mapping: &Mapping, now: Timestamp) -> Result<Pages, Failure> {
        let is_numbered = is_numbered(address);
        let mut url = self.page_url(address, 0, 0)?;
        let mut called = HashSet::new();
        let mut rows: Vec<Row> = Vec::new();
        let mut last_body: Vec<u8> = Vec::new();
        let mut last_page_start = 0;
        let mut elements = 0;
        let mut empty_pages = 0;
        let mut bytes = 0;
        for index in 0..PAGES_MAX {
            let of_page = move |failure: Failure| self.of_page(index, failure);
            let reply = Box::pin(self.call_page(&url, index)).await.map_err(of_page)?;
            // For a page after the last one, APIs answer with no rows, with status 404, or with the last page again.
            let may_be_past_end = is_numbered && index > 0;
            if may_be_past_end && reply.status == StatusCode::NOT_FOUND {
                return Ok(Pages { rows, count: index, doubt: None });
            }
            reply.check().map_err(of_page)?;
            let mut page = Page::read(&reply.body, mapping, now).map_err(unusable).map_err(of_page)?;
            // The rest of an answer may differ although its rows do not, for example in a link that repeats the query.
            if may_be_past_end && (reply.body == last_body || page.repeats(&rows[last_page_start..])) {
                let doubt = (index == 1).then(|| PagingDoubt::Possible(REPEAT_ADVICE.to_owned()));
                return Ok(Pages { rows, count: index, doubt });
            }
            let doubt = if index == 0 { self.check_next_page(address, &page, &reply)? } else { None };
            last_page_start = rows.len();
            rows.append(&mut page.rows);
            elements += page.elements;
            bytes += reply.body.len();
            if elements > POLL_ROWS_MAX || bytes > POLL_BYTES_MAX {
                let limits = format!("{POLL_ROWS_MAX} rows or {POLL_BYTES_MAX} bytes");
                return Err(unusable(format!("its pages have more than {limits}: {}", self.size_advice(address))));
            }
            let next = match is_numbered {
                true if page.elements == 0 => None,
                true => Some(self.page_url(address, index + 1, elements)?),
                false => self.linked_page(&page.json, &reply).map_err(of_page)?,
            };
            let Some(next) = next else { return Ok(Pages { rows, count: index + 1, doubt }) };
            empty_pages = if page.elements == 0 { empty_pages + 1 } else { 0 };
            if empty_pages == EMPTY_PAGES_MAX {
                return Err(unusable(format!("it has {EMPTY_PAGES_MAX} empty pages in a row: {ENDLESS_ADVICE}")));
            }
            called.insert(url);
            if called.contains(&next) {
                return Err(unusable("its link to the next page leads to an earlier one"));
            }
            url = next;
            last_body = reply.body;
        }
        Err(unusable(format!("it has more than {PAGES_MAX} pages: {}", self.size_advice(address))))
    }

    /// `--step` makes an answer smaller only if its `address` has both ends of a window.
    fn size_advice(&self, address: &str) -> &'static str {
        let has_both_ends = self.has_window() && self.address.contains(UNTIL);
        if has_both_ends && self.details_address() != Some(address) { STEP_ADVICE } else { FILTER_ADVICE }
    }

    fn page_url(&self, address: &str, index: usize, offset: usize) -> Result<Url, Failure> {
        let number = usize::from(self.first_page.unwrap_or(FIRST_PAGE_DEFAULT)) + index;
        let address = address.replace(PAGE, &number.to_string());
        let url = Url::parse(&address.replace(OFFSET, &offset.to_string()));
        Ok(url.map_err(|error| format!("the address is not valid: {error}"))?)
    }

    /// Returns the address of the next page, from the answer's body or else from its `Link` header.
    fn linked_page(&self, json: &Json, reply: &Reply) -> Result<Option<Url>, Failure> {
        let link = match self.next_page.as_ref().and_then(|pointer| json.pointer(pointer)) {
            Some(Json::String(link)) => Some(link.as_str()).filter(|link| !link.is_empty()),
            None | Some(Json::Null | Json::Bool(false)) => next_link(&reply.headers),
            Some(_) => return Err(unusable("what --next-page points to is not a link")),
        };
        let url = link.map(|link| reply.url.join(link)).transpose();
        url.map_err(|error| unusable(format!("its link to the next page is not valid: {error}")))
    }

    /// Calls the page with this `index`. After the first page, it waits for a short `Retry-After`.
    async fn call_page(&self, url: &Url, index: usize) -> Result<Reply, Failure> {
        let mut reply = self.call(url).await?;
        for _ in 0..PAGE_RETRIES {
            let asked = reply.check().err().filter(|failure| failure.retry_at_s.is_some());
            match asked.map(|failure| failure.asked_pause()) {
                Some(pause) if index > 0 && pause <= PAGE_PAUSE_MAX => sleep(pause).await,
                _ => break,
            }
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
        match reply.check() {
            Err(failure) if reply.status == StatusCode::UNAUTHORIZED => Err(Failure {
                reason: "the server refuses a new OAuth token: check --oauth-scope".to_owned(),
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

/// Finds the link with the relation `next` in headers such as `Link: </a?page=2>; rel="next"` (RFC 8288).
fn next_link(headers: &HeaderMap) -> Option<&str> {
    let values = headers.get_all(LINK).into_iter().filter_map(|value| str::from_utf8(value.as_bytes()).ok());
    let mut links = values.flat_map(|value| value.split('<').skip(1)).filter_map(|link| link.split_once('>'));
    let is_next = |parameter: &str| {
        parameter.split_once('=').is_some_and(|(name, relations)| {
            name.trim().eq_ignore_ascii_case("rel")
                && relations.split(['"', ' ', ',']).any(|relation| relation.eq_ignore_ascii_case("next"))
        })
    };
    links.find(|(_, parameters)| parameters.split(';').any(is_next)).map(|(link, _)| link)
}
