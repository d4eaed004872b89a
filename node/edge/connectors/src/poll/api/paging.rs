//! Follows the pages of an API by links, tokens, numbers or offsets, and finds settings that would miss some.

use std::collections::HashSet;
use std::time::Duration;

use http::header::LINK;
use http::{HeaderMap, StatusCode};
use kvarter_kit::counted;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value as Json;
use url::{Origin, Url};

use super::{Api, DETAILS_PAUSE_MAX, PAGE_PAUSE_MAX, of_details};
use crate::observation::shortened;
use crate::poll::page::{Page, ROWS_MAX, Reader, too_large, unusable};
use crate::poll::rows::{Row, have_same_devices_and_times};
use crate::poll::window::UNTIL;
use crate::provider::fetch::{Failure, FailureKind, Reply};

pub(super) const PAGE: &str = "{page}";
pub(super) const OFFSET: &str = "{offset}";
pub(super) const CURSOR: &str = "{cursor}";

/// With [`ROWS_MAX`], the limits of one portion: the pages whose rows are in memory at once.
const PORTION_BYTES_MAX: usize = 64 << 20;
const PORTION_PAGES_MAX: usize = 2_000;
/// Only a window without an end has several portions, since it cannot be made shorter.
const PORTIONS_MAX: usize = 100;
/// Some APIs have empty pages between their rows. Others, such as CKAN, link to further empty pages without end.
const EMPTY_PAGES_MAX: usize = 50;
const FIRST_PAGE_DEFAULT: u16 = 1;
const ENDLESS_ADVICE: &str = "if its links never end, use {offset} or {page} in the address instead";
const CUT_ADVICE: &str = "if the API limits its pages, ask for less with {until} or a filter in the address";
const REPEAT_ADVICE: &str = "page 2 repeated page 1, so if the API has more pages, check --first-page and the name \
                             of the parameter that has {page} or {offset}";
const PAGE_ZERO_ADVICE: &str =
    "page 0 has other rows than page 1, so set --first-page 0 if the API counts from 0, and --first-page 1 if not";

/// The pages of one address, or a portion of them.
#[derive(Default)]
pub(in crate::poll) struct Pages {
    pub(in crate::poll) rows: Vec<Row>,
    count: usize,
    /// The index of the last page that was called.
    pub(in crate::poll) depth: usize,
    pub(in crate::poll) doubt: Option<PagingDoubt>,
    /// How long the answer stays valid, if it says so.
    pub(in crate::poll) ttl: Option<Duration>,
    /// Where the next portion begins, if there is one.
    pub(in crate::poll) rest: Option<Box<Walk>>,
}

/// How far the pages of an address have been read. It does not implement `Debug`, because it may contain a key.
pub(in crate::poll) struct Walk {
    url: Url,
    index: usize,
    elements: usize,
    portions: usize,
    called: HashSet<Url>,
    last: Option<Reply>,
    longest_page: usize,
    /// Whether the last page was shorter than an earlier one, as only the final page is.
    is_last_short: bool,
    empty_pages: usize,
}

/// Why a poll may lack some of its rows.
#[derive(Clone, Debug, thiserror::Error)]
pub(in crate::poll) enum PagingDoubt {
    /// An API that has no further page may answer in the same way.
    #[error("{0}")]
    Possible(String),
    /// Status 400 came after a full page. That may be the end, or the API's limit on pages.
    #[error("{0}")]
    Cut(String),
    /// The API has shown that it has more.
    #[error("{0}")]
    Loss(String),
}

impl Pages {
    pub(in crate::poll) fn summary(&self) -> String {
        format!("read {} with {}{}", counted(self.count, "page"), counted(self.rows.len(), "row"), self.remark())
    }

    pub(in crate::poll) fn remark(&self) -> String {
        self.doubt.as_ref().map(|doubt| format!("; {doubt}")).unwrap_or_default()
    }
}

pub(super) fn is_numbered(address: &str) -> bool {
    address.contains(PAGE) || address.contains(OFFSET)
}

impl Api {
    /// Reads the first page of `address`, and that of the details.
    pub(in crate::poll) async fn probe(&self, address: &str, reader: Reader<'_>) -> Result<(), Failure> {
        Box::pin(self.read_first_page(address, reader)).await?;
        let Some(details) = self.details_address() else { return Ok(()) };
        Box::pin(self.read_first_page(details, reader)).await.map(drop).map_err(of_details)
    }

    /// Returns whether the first page of `address` has rows.
    pub(in crate::poll) async fn read_first_page(&self, address: &str, reader: Reader<'_>) -> Result<bool, Failure> {
        let reply = self.call(&self.page_url(address, 0, 0)?).await?;
        let page = self.read(&reply, reader)?;
        self.check_next_page(address, &page, &reply)?;
        Ok(page.elements > 0)
    }

    /// Returns a doubt if the API seems to count its pages from 0, although `--first-page` is not set.
    ///
    /// An API that counts from 1 may refuse page 0 in any way, so a failure raises no doubt.
    pub(in crate::poll) async fn check_page_zero(&self, address: &str, reader: Reader<'_>) -> Option<PagingDoubt> {
        if self.first_page.is_some() || !address.contains(PAGE) {
            return None;
        }
        let zero = Box::pin(self.rows_of_page(address, "0", reader)).await.ok()?;
        if !zero.iter().any(Result::is_ok) {
            return None;
        }
        // Page 1 is read again, so that the API's values have little time to change between the two.
        let one = Box::pin(self.rows_of_page(address, "1", reader)).await.ok()?;
        (!have_same_devices_and_times(&zero, &one)).then(|| PagingDoubt::Loss(PAGE_ZERO_ADVICE.to_owned()))
    }

    async fn rows_of_page(&self, address: &str, number: &str, reader: Reader<'_>) -> Result<Vec<Row>, Failure> {
        let reply = self.call_again(&self.page_url(&address.replace(PAGE, number), 0, 0)?, PAGE_PAUSE_MAX).await?;
        Ok(self.read(&reply, reader)?.rows)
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

    /// Returns the rows of the pages of `address`, or none if a page fails. `rest` is from the previous portion.
    pub(in crate::poll) async fn pages(
        &self,
        address: &str,
        reader: Reader<'_>,
        rest: Option<Box<Walk>>,
    ) -> Result<Pages, Failure> {
        let url = self.page_url(address, 0, 0)?;
        let mut walk = rest.unwrap_or_else(|| Box::new(Walk::new(url)));
        let pages = Box::pin(self.read_portion(address, reader, &mut walk)).await;
        let (mut pages, is_complete) = pages.map_err(|failure| self.of_page(walk.index, failure))?;
        walk.portions += 1;
        pages.depth = walk.index;
        if is_complete {
            return Ok(pages);
        }
        let is_open_ended = self.has_window() && !self.address.contains(UNTIL);
        if !is_open_ended || self.details_address() == Some(address) || walk.portions == PORTIONS_MAX {
            let size = format!("{} rows on {} pages", walk.elements, walk.index);
            return Err(too_large(format!("it has more than {size}: ask for less with a filter in the address")));
        }
        pages.rest = Some(walk);
        Ok(pages)
    }

    /// Reads pages until they end or the portion is full. Also returns whether they have ended.
    async fn read_portion(&self, address: &str, reader: Reader<'_>, walk: &mut Walk) -> Result<(Pages, bool), Failure> {
        let is_numbered = is_numbered(address);
        let is_details = self.details_address() == Some(address);
        let pause_max = if is_details { DETAILS_PAUSE_MAX } else { PAGE_PAUSE_MAX };
        let mut pages = Pages::default();
        let elements_max = walk.elements + ROWS_MAX;
        let mut last_page_start = 0;
        let mut bytes = 0;
        while walk.elements <= elements_max && bytes <= PORTION_BYTES_MAX && pages.count < PORTION_PAGES_MAX {
            let reply = if walk.index == 0 && !is_details {
                Box::pin(self.call(&walk.url)).await?
            } else {
                Box::pin(self.call_again(&walk.url, pause_max)).await?
            };
            // For a page after the last one, APIs answer with no rows, with an error, or with the last page again.
            let last = walk.last.as_ref().filter(|_| is_numbered);
            if last.is_some() && matches!(reply.status, StatusCode::NOT_FOUND | StatusCode::BAD_REQUEST) {
                pages.doubt = Box::pin(self.check_end(&reply, walk, reader, pause_max)).await?;
                return Ok((pages, true));
            }
            let mut page = self.read(&reply, reader)?;
            // The rest of an answer may differ although its rows do not, for example in a link that repeats the query.
            if last.is_some_and(|last| reply.body == last.body || page.repeats(&pages.rows[last_page_start..])) {
                pages.doubt = (walk.index == 1).then(|| PagingDoubt::Possible(REPEAT_ADVICE.to_owned()));
                return Ok((pages, true));
            }
            if walk.index == 0 {
                pages.doubt = self.check_next_page(address, &page, &reply)?;
                pages.ttl = page.ttl;
            }
            last_page_start = pages.rows.len();
            pages.rows.extend(std::mem::take(&mut page.rows));
            pages.count += 1;
            bytes += reply.body.len();
            let next = match is_numbered {
                true if page.elements == 0 => None,
                true => Some(self.page_url(address, walk.index + 1, walk.elements + page.elements)?),
                false => self.linked_page(address, &page.json, &reply, &walk.url)?,
            };
            let Some(next) = next else {
                match page.null_list {
                    Some(_) if walk.index > 0 => _ = Box::pin(self.check_end(&reply, walk, reader, pause_max)).await?,
                    Some(failure) if self.has_window() || is_details => return Err(failure),
                    _ => {}
                }
                return Ok((pages, true));
            };
            walk.advance(next, page.elements, reply)?;
        }
        Ok((pages, false))
    }

    /// Checks that the error or the `null` in `reply` can mean the end of the pages.
    async fn check_end(
        &self,
        reply: &Reply,
        walk: &Walk,
        reader: Reader<'_>,
        pause_max: Duration,
    ) -> Result<Option<PagingDoubt>, Failure> {
        if walk.is_last_short {
            return Ok(None);
        }
        // A proxy that has lost its API answers the last page with an error too. Only a window would lose rows by that.
        if let Some(last) = walk.last.as_ref().filter(|_| self.has_window()) {
            self.read(&self.call_again(&last.url, pause_max).await?, reader)?.null_list.map_or(Ok(()), Err)?;
        }
        let may_be_limit = reply.status == StatusCode::BAD_REQUEST && walk.index > 1;
        let cut = |failure: Failure| {
            PagingDoubt::Cut(format!("after {} full pages, {}: {CUT_ADVICE}", walk.index, failure.reason))
        };
        Ok(if may_be_limit { self.check(reply).err().map(cut) } else { None })
    }

    /// Names the page with this `index` in its `failure`, unless it is the first one.
    fn of_page(&self, index: usize, mut failure: Failure) -> Failure {
        if index > 0 {
            let advice = if self.next_page.is_some() { " (see --next-page)" } else { "" };
            failure.reason = format!("page {}{advice}: {}", index + 1, failure.reason);
            failure.kind = match failure.kind {
                // The window has rows, and more pages than the API's quota allows at once.
                FailureKind::RateLimited | FailureKind::TooLarge => FailureKind::TooLarge,
                FailureKind::NotFound | FailureKind::Other => FailureKind::Other,
            };
        }
        failure
    }

    /// The first page has no token, so a parameter with `{cursor}` is left out.
    fn page_url(&self, address: &str, index: usize, offset: usize) -> Result<Url, Failure> {
        let number = usize::from(self.first_page.unwrap_or(FIRST_PAGE_DEFAULT)) + index;
        let mut address = address.replace(PAGE, &number.to_string()).replace(OFFSET, &offset.to_string());
        if let Some((path, query)) = address.split_once('?').filter(|(_, query)| query.contains(CURSOR)) {
            let others: Vec<_> = query.split('&').filter(|parameter| !parameter.contains(CURSOR)).collect();
            address = format!("{path}?{}", others.join("&"));
        }
        let url = Url::parse(&address.replace(CURSOR, ""));
        Ok(url.map_err(|error| format!("the address is not valid: {error}"))?)
    }

    /// Returns the address of the page after `url`, from the answer's body or else from its `Link` header.
    fn linked_page(&self, address: &str, json: &Json, reply: &Reply, url: &Url) -> Result<Option<Url>, Failure> {
        let found = self.next_page.as_ref().and_then(|pointer| json.pointer(pointer));
        let link = match found {
            None | Some(Json::Null | Json::Bool(false)) => next_link(&reply.headers),
            Some(Json::String(text)) if text.is_empty() => None,
            Some(token @ (Json::String(_) | Json::Number(_))) if address.contains(CURSOR) => {
                let token = token.as_str().map_or_else(|| token.to_string(), str::to_owned);
                let token = utf8_percent_encode(&token, NON_ALPHANUMERIC).to_string();
                let next = self.page_url(&address.replace(CURSOR, &token), 0, 0)?;
                // Some APIs end by repeating their last token.
                return Ok((next != *url).then_some(next));
            }
            Some(Json::String(link)) => Some(link.as_str()),
            Some(_) => return Err(unusable("what --next-page points to is not a link; a token needs {cursor}")),
        };
        let url = link.map(|link| reply.url.join(link).map(|url| secured(url, &self.origin))).transpose();
        url.map_err(|error| unusable(format!("its link to the next page is not valid: {error}")))
    }
}

impl Walk {
    fn new(url: Url) -> Self {
        Self {
            url,
            index: 0,
            elements: 0,
            portions: 0,
            called: HashSet::new(),
            last: None,
            longest_page: 0,
            is_last_short: false,
            empty_pages: 0,
        }
    }

    /// Moves on to `next` from the page in `reply`, which had this many `elements`.
    fn advance(&mut self, next: Url, elements: usize, reply: Reply) -> Result<(), Failure> {
        self.empty_pages = if elements == 0 { self.empty_pages + 1 } else { 0 };
        if self.empty_pages == EMPTY_PAGES_MAX {
            return Err(unusable(format!("it has {EMPTY_PAGES_MAX} empty pages in a row: {ENDLESS_ADVICE}")));
        }
        self.called.insert(std::mem::replace(&mut self.url, next));
        if self.called.contains(&self.url) {
            return Err(unusable("its link to the next page leads to an earlier one"));
        }
        self.index += 1;
        self.elements += elements;
        self.is_last_short = elements < self.longest_page;
        self.longest_page = self.longest_page.max(elements);
        self.last = Some(reply);
        Ok(())
    }
}

/// An API behind a proxy that ends TLS writes its own links with `http://`. Such a link gets the `origin` of the API.
fn secured(mut link: Url, origin: &Origin) -> Url {
    if let Origin::Tuple(scheme, host, port) = origin
        && scheme == "https"
        && link.scheme() == "http"
        && link.host().is_some_and(|own| own == *host)
    {
        link.set_scheme(scheme).and_then(|()| link.set_port(Some(*port))).expect("both schemes have a host and a port");
    }
    link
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_link_to_the_same_host_is_called_with_tls() {
        let origin = Url::parse("https://api.example:8443/").unwrap().origin();
        let secured = |link: &str| secured(link.parse().unwrap(), &origin).to_string();
        assert_eq!(secured("http://api.example/a?page=2"), "https://api.example:8443/a?page=2");
        assert_eq!(secured("http://other.example/a"), "http://other.example/a");
    }
}
