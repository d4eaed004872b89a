//! Responses that any cache may keep and any site may read, with conditional and partial requests (RFC 9110).

use std::ops::Range;

use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http::header::{CONTENT_RANGE, ETAG, IF_MATCH, IF_NONE_MATCH, IF_RANGE, RANGE};
use http::{HeaderMap, StatusCode};

use crate::{download, secret};

const HEADERS: [(&str, &str); 5] = [
    ("cache-control", "public, max-age=60"),
    ("accept-ranges", "bytes"),
    ("access-control-allow-origin", "*"),
    ("access-control-allow-headers", "*"),
    ("access-control-expose-headers", "*"),
];

#[derive(Clone)]
pub(super) struct PublicFile {
    media_type: &'static str,
    pub(super) bytes: Bytes,
    /// From the content, so that all portals agree.
    tag: String,
}

pub(crate) fn public(request: &HeaderMap, media_type: &'static str, bytes: Bytes) -> Response {
    PublicFile::new(media_type, bytes).respond(request)
}

pub(crate) async fn preflight() -> Response {
    (StatusCode::NO_CONTENT, HEADERS).into_response()
}

impl PublicFile {
    pub(super) fn new(media_type: &'static str, bytes: Bytes) -> Self {
        Self { media_type, tag: format!("\"{}\"", secret::digest([&bytes])), bytes }
    }

    pub(super) fn respond(self, request: &HeaderMap) -> Response {
        let header = |name| request.get(name).and_then(|value| value.to_str().ok());
        let has_tag = |tags: &str| tags == "*" || tags.contains(&self.tag);
        if !header(IF_MATCH).is_none_or(has_tag) {
            return StatusCode::PRECONDITION_FAILED.into_response();
        }
        let length = self.bytes.len();
        let may_be_partial = header(IF_RANGE).is_none_or(|tag| tag == self.tag);
        let response = match header(RANGE).and_then(|text| range(text, length)) {
            _ if header(IF_NONE_MATCH).is_some_and(has_tag) => StatusCode::NOT_MODIFIED.into_response(),
            Some(range) if may_be_partial && range.is_empty() => {
                (StatusCode::RANGE_NOT_SATISFIABLE, [(CONTENT_RANGE, format!("bytes */{length}"))]).into_response()
            }
            Some(range) if may_be_partial => {
                let part = [(CONTENT_RANGE, format!("bytes {}-{}/{length}", range.start, range.end - 1))];
                (StatusCode::PARTIAL_CONTENT, part, download(self.media_type, self.bytes.slice(range))).into_response()
            }
            _ => download(self.media_type, self.bytes),
        };
        (HEADERS, [(ETAG, self.tag)], response).into_response()
    }
}

/// `None` for anything but one range of bytes; the answer is then the whole file.
fn range(header: &str, length: usize) -> Option<Range<usize>> {
    Some(match header.strip_prefix("bytes=")?.split_once('-')? {
        ("", count) => length.saturating_sub(count.parse().ok()?)..length,
        (first, "") => first.parse().ok()?..length,
        (first, last) => first.parse().ok()?..last.parse::<usize>().ok()?.saturating_add(1).min(length),
    })
}
