//! Open data: the list of data sets, their pages, and their files.
//!
//! ```text
//!   city::published ─► table ─► files (CSV, GeoJSON, Parquet, schema) ─► response (ETag, Range, CORS)
//! ```
//!
//! Nothing here decides what is open: the cluster gives the portal only that.

mod files;
mod pages;
mod response;
mod set;
mod span;
mod table;

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use http::header::CONTENT_DISPOSITION;
use http::{HeaderMap, HeaderValue};
use kvarter_api::v1::Twin;

pub(crate) use self::files::{Files, Format};
pub(crate) use self::response::{preflight, public};
pub(crate) use self::set::{DataSet, Part};
pub(crate) use self::span::Span;
pub(crate) use self::table::{Table, doubt_code};
use crate::{Answer, Entry, Module, Problem, Snapshot, Visit, text};

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/data", icon: "database", title: "portal-data-title" }),
    assets: &[("data.css", include_str!("../web/data.css"))],
};

fn routes() -> Router {
    Router::new()
        .route("/data", get(pages::list))
        .route("/data/{id}", get(pages::data_set))
        .route("/data/{id}/{file}", get(file).options(preflight))
}

/// The published parts of a data set's twins; none for counts.
pub(crate) async fn twins(visit: &Visit, set: &DataSet) -> Result<Snapshot<Vec<Twin>>, Problem> {
    let current = visit.city().published(set).await?;
    Ok(Snapshot { value: Arc::clone(&current.twins), read_at: current.read_at })
}

async fn file(visit: Visit, Path((id, name)): Path<(String, String)>, request: HeaderMap) -> Answer {
    let (stem, extension) = name.split_once('.').ok_or(Problem::NotFound)?;
    let format = Format::ALL.into_iter().find(|format| format.extension() == extension).ok_or(Problem::NotFound)?;
    let set = visit.city().data_set(&id).await?;
    let mut is_incomplete = false;
    let file = if stem == Part::Current.stem() {
        visit.city().published(&set).await?.files.get(format)
    } else {
        let span = Span::named(stem, visit.now).ok_or(Problem::NotFound)?;
        let files = visit.city().published_history(&set, span).await?;
        is_incomplete = files.is_incomplete();
        files.get(format)
    };
    let too_large = || Problem::TooLarge(text!(visit, "portal-data-file-too-large"));
    let mut response = file.ok_or_else(too_large)?.respond(&request);
    let is_fresh = if set.is_fresh(visit.now) { "true" } else { "false" };
    response.headers_mut().insert("kvarter-fresh", HeaderValue::from_static(is_fresh));
    if is_incomplete {
        mark_incomplete(response.headers_mut(), stem, format);
    }
    Ok(response)
}

/// CSV has no place for a remark, so the name of a download says it, too.
fn mark_incomplete(headers: &mut HeaderMap, stem: &str, format: Format) {
    headers.insert("kvarter-incomplete", HeaderValue::from_static("true"));
    let disposition = format!("inline; filename=\"{stem}-incomplete.{}\"", format.extension());
    if let Ok(disposition) = disposition.parse() {
        headers.insert(CONTENT_DISPOSITION, disposition);
    }
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::language;

    use super::*;

    #[test]
    fn incomplete_history_is_marked_in_every_format() {
        for is_incomplete in [false, true] {
            let files = Files::of(Table { is_incomplete, ..Table::of_history(&[]) }, language("en"));
            assert_eq!(files.is_incomplete(), is_incomplete);
            for format in [Format::GeoJson, Format::Parquet, Format::Schema] {
                let bytes = files.get(format).unwrap().bytes;
                assert_eq!(String::from_utf8_lossy(&bytes).contains("incomplete"), is_incomplete, "{format:?}");
            }
        }
        let mut headers = HeaderMap::new();
        mark_incomplete(&mut headers, "2026-11", Format::Csv);
        assert_eq!(headers[CONTENT_DISPOSITION], "inline; filename=\"2026-11-incomplete.csv\"");
    }
}
