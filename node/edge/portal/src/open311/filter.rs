//! The filters and pages of lists. One that cannot be read is an error, never ignored. Pure.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;

use axum::response::AppendHeaders;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use crate::Visit;
use crate::form::Fields;
use crate::reports::record::Report;

/// How far a list reaches back without `start_date`.
const REQUESTS_SPAN: SignedDuration = SignedDuration::from_hours(90 * 24);
const UPDATES_SPAN: SignedDuration = SignedDuration::from_hours(24);

type Span = RangeInclusive<Timestamp>;

/// An empty set matches all.
pub(super) enum Filter {
    Ids(BTreeSet<String>),
    Fields { codes: BTreeSet<String>, statuses: BTreeSet<String>, reported: Span, updated: Span },
}

impl Filter {
    pub(super) fn parse(query: &Fields, zone: &TimeZone, now: Timestamp) -> Result<Self, String> {
        let ids = list(query, "service_request_id");
        if !ids.is_empty() {
            return Ok(Self::Ids(ids));
        }
        let statuses = list(query, "status");
        if statuses.iter().any(|status| status != "open" && status != "closed") {
            return Err("status must be open or closed.".to_owned());
        }
        // A client that follows changes wants those of old reports, too.
        let length = if query.get("updated_after").is_some() { SignedDuration::MAX } else { REQUESTS_SPAN };
        Ok(Self::Fields {
            codes: list(query, "service_code"),
            statuses,
            reported: span(query, ["start_date", "end_date"], length, zone, now)?,
            updated: span(query, ["updated_after", "updated_before"], SignedDuration::MAX, zone, now)?,
        })
    }

    pub(super) fn matches(&self, report: &Report) -> bool {
        match self {
            Self::Ids(ids) => ids.contains(&report.id),
            Self::Fields { codes, statuses, reported, updated } => {
                (codes.is_empty() || codes.contains(&report.category))
                    && (statuses.is_empty() || statuses.contains(super::status(report.is_open())))
                    && reported.contains(&report.reported_at)
                    && updated.contains(&report.updated_at())
            }
        }
    }
}

/// The values of a parameter that has commas or is repeated, in lower case.
pub(super) fn list(query: &Fields, name: &str) -> BTreeSet<String> {
    let values = query.iter().filter(|(own, _)| *own == name).flat_map(|(_, values)| values.split(','));
    values.map(|value| value.trim().to_lowercase()).filter(|value| !value.is_empty()).collect()
}

pub(super) fn span_of_updates(query: &Fields, zone: &TimeZone, now: Timestamp) -> Result<Span, String> {
    span(query, ["start_date", "end_date"], UPDATES_SPAN, zone, now)
}

/// Without a start, it has the `length`.
fn span(
    query: &Fields,
    [start_name, end_name]: [&str; 2],
    length: SignedDuration,
    zone: &TimeZone,
    now: Timestamp,
) -> Result<Span, String> {
    let end = time(query, end_name, zone)?;
    let default_start = end.unwrap_or(now).min(now).checked_sub(length).unwrap_or(Timestamp::MIN);
    let span = time(query, start_name, zone)?.unwrap_or(default_start)..=end.unwrap_or(Timestamp::MAX);
    if span.is_empty() { Err(format!("{start_name} is after {end_name}.")) } else { Ok(span) }
}

/// A time without a zone is in the town's, and a date is its first moment.
pub(super) fn time(fields: &Fields, name: &str, zone: &TimeZone) -> Result<Option<Timestamp>, String> {
    let Some(text) = fields.get(name) else { return Ok(None) };
    // The plus of an offset arrives as a space if the client has not encoded it.
    let text = if text.contains('T') { text.replace(' ', "+") } else { text.to_owned() };
    let time = text.parse().or_else(|_| zone.to_timestamp(text.parse::<DateTime>()?));
    time.map(Some).map_err(|_malformed| format!("{name} must be a time such as 2027-01-31T12:00:00+01:00."))
}

#[derive(Clone, Copy)]
pub(super) struct Paging {
    /// From 1.
    page: usize,
    size: usize,
}

impl Paging {
    pub(super) fn parse(query: &Fields, size_max: usize) -> Result<Self, String> {
        let number = |name, default| match query.get(name) {
            Some(text) => text
                .parse()
                .map(NonZeroUsize::get)
                .map_err(|_malformed| format!("{name} must be a whole number from 1.")),
            None => Ok(default),
        };
        Ok(Self { page: number("page", 1)?, size: number("page_size", size_max)?.min(size_max) })
    }

    pub(super) fn of<T>(self, all: &[T]) -> impl Iterator<Item = &T> {
        all.iter().skip(self.size.saturating_mul(self.page - 1)).take(self.size)
    }

    /// The body has no place to say that there is more.
    pub(super) fn headers(self, visit: &Visit, total: usize) -> AppendHeaders<Vec<(&'static str, Vec<u8>)>> {
        let mut headers = vec![("x-total-count", total.to_string().into_bytes())];
        if self.size.saturating_mul(self.page) < total {
            let query = visit.query.with(&[("page", &(self.page + 1).to_string())]);
            // As a text, the value would have to be ASCII, which the town's address need not be.
            let link = format!("<{}{query}>; rel=\"next\"", visit.portal.url(visit.uri.path()));
            headers.push(("link", link.into_bytes()));
        }
        AppendHeaders(headers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(query: &str) -> Result<String, String> {
        let report = |id: &str, category: &str, status: &str, day: &str| {
            let mut report = Report::default();
            report.id = id.into();
            report.category = category.into();
            report.status = status.into();
            report.reported_at = format!("2027-{day}T12:00:00Z").parse().unwrap();
            report
        };
        let reports = [
            report("a", "lamp", "open", "01-01"),
            report("b", "lamp", "forwarded", "05-01"),
            report("c", "bin", "started", "05-02"),
        ];
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        let filter = Filter::parse(&Fields::parse(query.as_bytes()), &zone, "2027-06-01T00:00:00Z".parse().unwrap())?;
        Ok(reports.iter().filter(|report| filter.matches(report)).map(|report| &*report.id).collect())
    }

    #[test]
    fn filters_work_as_specified() {
        let cases = [
            ("jurisdiction_id=x&status=", "bc"),
            ("status=CLOSED", "b"),
            ("service_code=tree,bin&status=open,closed", "c"),
            ("service_request_id=a,c&status=closed&start_date=never", "ac"),
            ("start_date=2027-05-01T14:00:00+02:00", "bc"),
            ("start_date=2027-05-01T14:00:01", "c"),
            ("end_date=2027-02-01", "a"),
            ("updated_after=2026-01-01T00:00:00Z&updated_before=2027-05-02", "ab"),
        ];
        for (query, ids) in cases {
            assert_eq!(found(query).as_deref(), Ok(ids), "{query}");
        }
    }

    #[test]
    fn a_filter_that_cannot_be_read_is_named() {
        for query in ["status=fixed", "end_date=31/1/2027", "start_date=2027-02-01&end_date=2027-01-01"] {
            assert!(found(query).unwrap_err().starts_with(query.split('=').next().unwrap()), "{query}");
        }
    }
}
