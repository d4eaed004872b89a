//! The fields of a query or of a posted form, read within limits of size, time and memory.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use futures::StreamExt as _;
use http::header::CONTENT_TYPE;
use hyper::body::Body as _;
use kvarter_conventions::text::decode;
use tokio::time::timeout;
use url::form_urlencoded;

use crate::limits::Share;
use crate::{Language, Problem, Visit, secret, text};

/// A form without files, and all names and texts of one with files.
const FORM_BYTES_MAX: usize = 64 << 10;
/// A form with its files.
pub(crate) const UPLOAD_BYTES_MAX: usize = 12 << 20;
const FIELDS_MAX: usize = 200;
/// Time without a byte of the body.
const STALL_TIMEOUT: Duration = Duration::from_secs(20);
/// An upload is kept in pieces, which are freed one by one while the parser copies them.
const PIECE_BYTES: usize = 256 << 10;

#[derive(Clone, Debug, Default)]
pub(crate) struct Fields(Vec<(String, String)>);

impl Fields {
    pub(crate) fn parse(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().take(FIELDS_MAX + 1).collect())
    }

    pub(crate) fn check_count(&self, language: Language) -> Result<(), Problem> {
        if self.0.len() > FIELDS_MAX {
            return Err(Problem::Invalid(text!(language, "portal-form-too-many-fields", most = FIELDS_MAX)));
        }
        Ok(())
    }

    /// Names and trimmed values. An empty field is the same as none.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.trim())).filter(|(_, value)| !value.is_empty())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.iter().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    /// Empty if there is no such field.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.get(name).unwrap_or_default()
    }

    /// A query with these fields and `changes`, beginning with `?`. An empty value removes its field.
    pub(crate) fn with(&self, changes: &[(&str, &str)]) -> String {
        let kept = self.iter().filter(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        let added = changes.iter().filter(|(_, value)| !value.is_empty());
        format!("?{}", form_urlencoded::Serializer::new(String::new()).extend_pairs(kept).extend_pairs(added).finish())
    }
}

pub(crate) struct Form {
    fields: Fields,
    /// Without empty ones, which browsers send if no file is chosen.
    pub(crate) files: Vec<Bytes>,
    _share: Share,
}

impl std::ops::Deref for Form {
    type Target = Fields;

    fn deref(&self) -> &Fields {
        &self.fields
    }
}

impl<S: Sync> FromRequest<S> for Form {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (head, body) = request.into_parts();
        let visit = head.extensions.get::<Visit>().expect("the server adds it to each request");
        let language = visit.language;
        let content_type = head.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let boundary = multer::parse_boundary(content_type).ok();
        if boundary.is_none() && (content_type.contains("json") || content_type.contains("xml")) {
            return Err(Problem::Invalid(
                "Send a form: application/x-www-form-urlencoded or multipart/form-data.".into(),
            ));
        }
        let bytes_max = if boundary.is_some() { UPLOAD_BYTES_MAX } else { FORM_BYTES_MAX };
        if body.size_hint().lower() > bytes_max as u64 {
            return Err(too_large(language));
        }
        let mut share = visit.portal.limits.uploads.take(visit.client, 0)?;
        let mut chunks = body.into_data_stream();
        let mut pieces: Vec<Vec<u8>> = Vec::new();
        let mut received = 0;
        while let Some(chunk) = timeout(STALL_TIMEOUT, chunks.next()).await.map_err(|_elapsed| incomplete(language))? {
            let chunk = chunk.map_err(|_broken| incomplete(language))?;
            received += chunk.len();
            if received > bytes_max {
                return Err(too_large(language));
            }
            // Small forms pass while uploads have taken the whole quota.
            if received > FORM_BYTES_MAX {
                share.grow(chunk.len())?;
            }
            match pieces.last_mut().filter(|piece| piece.len() + chunk.len() <= PIECE_BYTES) {
                Some(piece) => piece.extend_from_slice(&chunk),
                None => pieces.push(chunk.to_vec()),
            }
        }
        let (fields, files) = match boundary {
            Some(boundary) => parts(pieces, boundary, language).await?,
            None => (Fields::parse(&pieces.concat()), Vec::new()),
        };
        fields.check_count(language)?;
        Ok(Self { fields, files, _share: share })
    }
}

impl Form {
    /// Adds the fields of the query, where some clients put theirs.
    pub(crate) fn with_query(mut self, query: &Fields) -> Self {
        self.fields.0.extend_from_slice(&query.0);
        self
    }

    /// The same for the same fields, in any order, and files.
    pub(crate) fn digest(&self) -> String {
        self.digest_without(&[])
    }

    pub(crate) fn digest_without(&self, names: &[&str]) -> String {
        let fields: BTreeSet<_> = self.iter().filter(|(name, _)| !names.contains(name)).collect();
        let texts = fields.into_iter().flat_map(|(name, value)| [name.as_bytes(), value.as_bytes()]);
        secret::digest(texts.chain(self.files.iter().map(AsRef::as_ref)))
    }
}

/// The fields and files of a multipart form.
async fn parts(pieces: Vec<Vec<u8>>, boundary: String, language: Language) -> Result<(Fields, Vec<Bytes>), Problem> {
    let mut parts = multer::Multipart::new(futures::stream::iter(pieces).map(Ok::<_, !>), boundary);
    let mut fields = Fields::default();
    let mut files = Vec::new();
    let mut text_bytes = 0;
    while let Some(part) = parts.next_field().await.map_err(|_malformed| incomplete(language))? {
        let name = part.name().unwrap_or_default().to_owned();
        let is_file = part.file_name().is_some();
        let content = part.bytes().await.map_err(|_malformed| incomplete(language))?;
        let text: &[u8] = if is_file { &[] } else { &content };
        // Handlers decode, escape and copy texts outside of the quota.
        text_bytes += name.len() + text.len();
        if text_bytes > FORM_BYTES_MAX {
            return Err(too_large(language));
        }
        fields.0.push((name, decode(text).map_err(|_malformed| incomplete(language))?));
        fields.check_count(language)?;
        if is_file && !content.is_empty() {
            files.push(content);
        }
    }
    Ok((fields, files))
}

fn too_large(language: Language) -> Problem {
    let megabytes = UPLOAD_BYTES_MAX >> 20;
    let kilobytes = FORM_BYTES_MAX >> 10;
    Problem::TooLarge(text!(language, "portal-form-too-large", megabytes = megabytes, kilobytes = kilobytes))
}

fn incomplete(language: Language) -> Problem {
    Problem::Invalid(text!(language, "portal-form-incomplete"))
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::language;

    use super::*;

    async fn count_files(parameters: &str, content_bytes: usize) -> Result<usize, Problem> {
        let content = "x".repeat(content_bytes);
        let part = format!("--b\r\nContent-Disposition: form-data; {parameters}\r\n\r\n{content}\r\n");
        let body = part.repeat(2) + "--b--\r\n";
        parts(vec![body.into_bytes()], "b".to_owned(), language("en")).await.map(|(_, files)| files.len())
    }

    #[tokio::test(start_paused = true)]
    async fn the_names_and_texts_of_a_form_share_one_limit() {
        let half = FORM_BYTES_MAX / 2;
        assert_eq!(count_files("name=a", half - 1).await, Ok(0));
        assert_eq!(count_files("name=a", half).await, Err(too_large(language("en"))));
        assert_eq!(count_files("name=a; filename=b", FORM_BYTES_MAX).await, Ok(2));
    }
}
