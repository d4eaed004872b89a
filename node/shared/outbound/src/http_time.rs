//! The times in the headers of HTTP answers, in seconds since 1970.

use http::HeaderMap;
use http::header::RETRY_AFTER;
use jiff::fmt::rfc2822::DateTimeParser;

/// Reads a date such as `Wed, 21 Oct 2026 07:28:00 GMT`.
pub fn http_time_s(text: &str) -> Option<i64> {
    Some(DateTimeParser::new().parse_timestamp(text).ok()?.as_second())
}

/// The time that `Retry-After` names, as a date or as a pause.
pub fn retry_at_s(headers: &HeaderMap, now_s: i64) -> Option<i64> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?;
    text.parse().ok().map(|pause_s| now_s.saturating_add(pause_s)).or_else(|| http_time_s(text))
}
