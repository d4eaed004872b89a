//! The files of the page, which the program includes and `build.rs` lists, and its texts in the node's languages.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, ETAG, IF_NONE_MATCH};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use kvarter_languages::{Language, Languages};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_128;

use crate::connect::compressed;
use crate::text;

const FILES: &[(&str, &[u8])] = &include!(concat!(env!("OUT_DIR"), "/files.rs"));

#[cfg(test)]
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    FILES.iter().map(|(name, _)| *name)
}

/// How the lines begin that define a text of the page, or a term that one may use.
const OF_PAGE: [&str; 3] = ["page-", "format-locale", "-"];

pub(crate) struct Packed {
    name: &'static str,
    content: Bytes,
    compressed: Bytes,
    tag: HeaderValue,
}

impl Packed {
    pub(crate) fn new(name: &'static str, content: Bytes) -> Self {
        Self { name, compressed: compressed(&content), tag: tag(&content), content }
    }

    pub(crate) fn answer(&self, headers: &HeaderMap) -> Response {
        if headers.get(IF_NONE_MATCH) == Some(&self.tag) {
            return unchanged(&self.tag);
        }
        let accepts_gzip = takes_gzip(headers);
        let body = if accepts_gzip { &self.compressed } else { &self.content };
        let mut response = answer(self.name, body.clone());
        response.headers_mut().insert(ETAG, self.tag.clone());
        if accepts_gzip {
            response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        response
    }
}

static PACKED: LazyLock<Vec<Packed>> =
    LazyLock::new(|| FILES.iter().map(|&(name, content)| Packed::new(name, Bytes::from_static(content))).collect());

/// The module that `web/catalogues.d.ts` declares.
fn catalogues(languages: Languages) -> Packed {
    let is_of_page = |content: &&str| content.lines().any(|line| OF_PAGE.iter().any(|start| line.starts_with(start)));
    let catalogue = |language: Language| {
        let fluent = language.layers().flat_map(Language::files).filter(|file| file.path.ends_with(".ftl"));
        let files: Vec<_> = fluent.map(|file| file.content.as_str()).filter(is_of_page).collect();
        let is_local = language.code() == languages.local_tag();
        json!({ "tag": language.code(), "name": language.name(), "isLocal": is_local, "files": files })
    };
    let all: Value = languages.iter().map(catalogue).collect();
    Packed::new("catalogues.js", format!("export default {all};\n").into())
}

pub(crate) struct Files {
    /// The files here are served instead of the built-in ones.
    dir: Option<PathBuf>,
    catalogues: Packed,
}

impl Files {
    pub(crate) fn new(dir: Option<PathBuf>, languages: Languages) -> Self {
        Self { dir, catalogues: catalogues(languages) }
    }

    /// Views have addresses of their own, without a dot. All of them are the same file.
    pub(crate) async fn get(&self, method: &Method, path: &str, headers: &HeaderMap) -> Response {
        if method != Method::GET {
            return text(StatusCode::METHOD_NOT_ALLOWED, "only GET is answered");
        }
        let name = Some(path.trim_start_matches('/')).filter(|name| name.contains('.')).unwrap_or("index.html");
        if name == self.catalogues.name {
            return self.catalogues.answer(headers);
        }
        if let Some(dir) = &self.dir
            && is_plain(name)
        {
            return from_disk(&dir.join(name)).await;
        }
        match PACKED.iter().find(|packed| packed.name == name) {
            Some(packed) => packed.answer(headers),
            None => text(StatusCode::NOT_FOUND, "there is no such file"),
        }
    }
}

/// Whether a path can name neither a file outside of its directory nor a hidden one.
fn is_plain(path: &str) -> bool {
    let has_plain_characters = path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte));
    has_plain_characters && path.split('/').all(|part| !part.is_empty() && !part.starts_with('.'))
}

async fn from_disk(path: &Path) -> Response {
    let (owned, name) = (path.to_owned(), path.to_string_lossy().into_owned());
    match tokio::task::spawn_blocking(move || std::fs::read(owned)).await {
        Ok(Ok(content)) => answer(&name, content.into()),
        Ok(Err(error)) => {
            tracing::warn!(file = name, %error, "a file of the page cannot be read");
            text(StatusCode::NOT_FOUND, "the file cannot be read; the node's log says why")
        }
        Err(_cancelled) => text(StatusCode::SERVICE_UNAVAILABLE, "the node stops"),
    }
}

pub(crate) fn answer(name: &str, content: Bytes) -> Response {
    let media = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        Some("json") => crate::JSON_ANSWER,
        Some("geojson") => "application/geo+json; charset=utf-8",
        _ => "application/octet-stream",
    };
    let mut response = crate::answer(StatusCode::OK, media, content);
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    response
}

pub(crate) fn takes_gzip(headers: &HeaderMap) -> bool {
    headers.get(ACCEPT_ENCODING).is_some_and(|value| value.to_str().is_ok_and(|value| value.contains("gzip")))
}

/// A tag that changes with the content.
pub(crate) fn tag(content: &[u8]) -> HeaderValue {
    HeaderValue::try_from(format!("\"{:032x}\"", xxh3_128(content))).expect("digits")
}

/// The browser has it already.
pub(crate) fn unchanged(tag: &HeaderValue) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NOT_MODIFIED;
    response.headers_mut().insert(ETAG, tag.clone());
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    response
}
