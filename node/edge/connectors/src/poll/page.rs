//! Reads one answer of an API, live or from a file: its rows, or the server's reason for an error. Pure.

use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::text::decode;
use kvarter_records::kinds::connector::text;
use serde_json::Value as Json;

use super::rows::Row;
use crate::mapping::{Mapping, Untimed};
use crate::provider::fetch::{Failure, FailureKind};

/// Maximum size of one page, both before and after decompression.
pub(super) const PAGE_BYTES_MAX: usize = 8 << 20;
/// The most rows that are in memory at once.
pub(super) const ROWS_MAX: usize = 200_000;
/// The most memory that a parsed page may take. A page of tiny objects would take a hundred times its size.
const PARSED_BYTES_MAX: usize = 140 << 20;
/// The fields in which APIs explain an error, such as those of ArcGIS, OAuth and RFC 9457.
const REASON_FIELDS: [&str; 9] =
    ["error", "errors", "message", "msg", "title", "detail", "details", "error_description", "reason"];

/// How the answers of one call are read.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    pub(super) mapping: &'a Mapping,
    pub(super) untimed: Untimed,
    /// A local time that occurs twice is read as the one nearer to this.
    pub(super) reference: Timestamp,
}

/// One answer, as the mapping has read it.
#[derive(Default)]
pub(super) struct Page {
    /// The answer, without the rows after the first.
    pub(super) json: Json,
    /// The number of its elements, including those that the mapping skips.
    pub(super) elements: usize,
    pub(super) rows: Vec<Row>,
    /// How long the answer stays valid, if it says so.
    pub(super) ttl: Option<Duration>,
    /// Set if the list is `null`, which APIs send both for no rows and for an error. It is the failure in the second case.
    pub(super) null_list: Option<Failure>,
}

/// A failure that is caused by what the API has answered.
pub(super) fn unusable(cause: impl std::fmt::Display) -> Failure {
    Failure { is_answered: true, ..Failure::from(format!("the answer cannot be used: {cause}")) }
}

pub(super) fn too_large(cause: impl std::fmt::Display) -> Failure {
    Failure { kind: FailureKind::TooLarge, ..unusable(cause) }
}

impl Page {
    /// An empty body, as with status 204, has no rows. `quote` makes a text of the server fit for an error.
    pub(super) fn read(body: &[u8], reader: Reader<'_>, quote: impl Fn(&str) -> String) -> Result<Self, Failure> {
        if body.is_empty() {
            return Ok(Self::default());
        }
        let mut json = parse(body)?;
        let Reader { mapping, untimed, reference } = reader;
        let error = ["error", "errors"].iter().find_map(|field| reason_in(json.get(field)?));
        let reported = |reason: String| unusable(format!("it reports an error ({})", quote(&reason)));
        let not_found = |lack: &str| {
            let reason = reason_in(&json).map(|reason| format!(" ({})", quote(&reason))).unwrap_or_default();
            Failure { kind: FailureKind::NotFound, ..unusable(format!("{lack}{reason}")) }
        };
        let elements = match (mapping.rows_in(&json), error) {
            (Ok(Some(elements)), _) if elements > ROWS_MAX => {
                return Err(too_large(format!("it has {elements} rows, and the limit is {ROWS_MAX}")));
            }
            (Ok(Some(_)), Some(reason)) if mapping.is_row_without_device(&json) => return Err(reported(reason)),
            (Ok(Some(0) | None) | Err(_), Some(reason)) => return Err(reported(reason)),
            (Ok(elements), _) => elements,
            // Servers in Go leave out an empty list, which looks like a wrong mapping until another window has rows.
            (Err(lack), None) => return Err(not_found(&lack)),
        };
        let null_list = elements.is_none().then(|| not_found("its list of rows is `null`"));
        let elements = elements.unwrap_or(0);
        let rows = mapping.observe_rows(&mut json, elements, untimed, reference);
        Ok(Self { ttl: mapping.ttl_of(&json), json, elements, rows, null_list })
    }

    /// Whether this page has exactly these `rows`. Rows that the mapping skips or refuses prove nothing, since
    /// different ones look alike.
    pub(super) fn repeats(&self, rows: &[Row]) -> bool {
        self.rows.iter().any(Result::is_ok) && self.rows == rows
    }
}

fn parse(body: &[u8]) -> Result<Json, Failure> {
    if body.len() > PAGE_BYTES_MAX {
        return Err(too_large(format!("it has more than {PAGE_BYTES_MAX} bytes")));
    }
    let body = decode(body).map_err(|error| unusable(text::not_json(error)))?;
    if parsed_bytes(&body) > PARSED_BYTES_MAX {
        return Err(too_large(format!("its values would take more than {PARSED_BYTES_MAX} bytes of memory")));
    }
    serde_json::from_str(&body).map_err(|error| unusable(text::not_json(error)))
}

/// Estimates the memory that `json` takes as a [`Json`], from the signs that begin an object, a list or a value.
fn parsed_bytes(json: &str) -> usize {
    let mut total = 0;
    let mut is_in_text = false;
    let mut signs = json.bytes();
    while let Some(sign) = signs.next() {
        match sign {
            b'"' => is_in_text = !is_in_text,
            b'\\' => _ = signs.next(),
            _ if is_in_text => {}
            b'{' => total += 640,
            b'[' => total += 144,
            b':' => total += 96,
            b',' => total += 64,
            _ => {}
        }
    }
    total
}

/// The server's explanation in the `body` of an error, which may be JSON or plain text.
pub(super) fn reason_of(body: &[u8]) -> String {
    match parse(body) {
        Ok(json) => reason_in(&json).unwrap_or_else(|| json.to_string()),
        Err(_) => String::from_utf8_lossy(body).into_owned(),
    }
}

fn reason_in(json: &Json) -> Option<String> {
    let is_reason = |name: &str| REASON_FIELDS.iter().any(|field| field.eq_ignore_ascii_case(name));
    let reasons: Vec<String> = match json {
        Json::String(text) => vec![text.trim().to_owned()],
        Json::Array(items) => items.iter().filter_map(reason_in).collect(),
        Json::Object(fields) => fields.iter().filter(|it| is_reason(it.0)).filter_map(|it| reason_in(it.1)).collect(),
        _ => Vec::new(),
    };
    Some(reasons.join("; ")).filter(|reason| !reason.is_empty())
}
