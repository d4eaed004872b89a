//! The files in the program: the modules' styles and scripts, and the font and icons from `node/assets`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use axum::body::Body;
use axum::extract::Path;
use axum::response::{IntoResponse as _, Response};
use http::header::CONTENT_TYPE;
use maud::{Html, html};

use crate::{Answer, MODULES, Problem};

const FONT: &[u8] = include_bytes!("../../../assets/inter.woff2");

/// Path data by name. The file has a line `"name":"data",` for each.
static ICONS: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    let lines = include_str!("../../../assets/icons.js").lines();
    lines.filter_map(|line| line.strip_prefix('"')?.strip_suffix("\",")?.split_once("\":\"")).collect()
});

/// A decoration of 24 by 24 units; a pin if there is no icon with the name.
pub(crate) fn icon(name: &str) -> Html {
    let data = ICONS.get(name).or_else(|| ICONS.get("map-pin"));
    html! { svg.icon viewBox="0 0 24 24" width="20" height="20" aria-hidden="true" { path d=[data] {} } }
}

/// A response that is not a page. Every type of JSON gets its charset here, since some clients would assume Latin-1.
pub(crate) fn download(content_type: &'static str, body: impl Into<Body>) -> Response {
    let charset = if content_type.ends_with("json") { "; charset=utf-8" } else { "" };
    ([(CONTENT_TYPE, format!("{content_type}{charset}"))], body.into()).into_response()
}

pub(crate) async fn serve(Path(name): Path<String>) -> Answer {
    let texts = MODULES.iter().flat_map(|module| module.assets).map(|(name, text)| (*name, text.as_bytes()));
    let (_, content) = texts.chain([("inter.woff2", FONT)]).find(|(own, _)| *own == name).ok_or(Problem::NotFound)?;
    let content_type = match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        _ => "text/plain; charset=utf-8",
    };
    let headers = [("cache-control", "public, max-age=600"), ("service-worker-allowed", "/")];
    Ok((headers, download(content_type, content)).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_of_json_names_its_charset() {
        for json in ["application/json", "application/ld+json", "application/geo+json"] {
            assert_eq!(download(json, "{}").headers()[CONTENT_TYPE], format!("{json}; charset=utf-8"));
        }
        assert_eq!(download("image/jpeg", "").headers()[CONTENT_TYPE], "image/jpeg");
    }
}
