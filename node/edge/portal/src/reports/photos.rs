//! Stores and serves the photos of reports. `sweep` decides when one is deleted.
//!
//! A photo has a secret, which is in the links of its author and of staff, and an id, which is the digest of that. The
//! id serves it only while its report is published.

mod encoding;
pub(crate) mod sweep;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Path;
use axum::response::IntoResponse as _;
use bytes::Bytes;
use kvarter_conventions::portal_store;
use tokio::time::timeout;

pub(super) use self::encoding::SIDE_MAX;
use self::encoding::{MEGAPIXELS_MAX, PhotoError, reencode};
use super::record::{self, Report};
use super::secret;
use crate::{Answer, Listed as _, Problem, Visit, download, text, town};

/// Time that a photo waits for the decoder, which takes one at a time to bound the memory.
const DECODER_WAIT_MAX: Duration = Duration::from_secs(15);

async fn reencode_in_turn(visit: &Visit, upload: Bytes) -> Result<Vec<u8>, Problem> {
    let limits = &visit.portal.limits;
    let turn = timeout(DECODER_WAIT_MAX, Arc::clone(&limits.decoding).lock_owned()).await;
    limits.decoder.unless(turn.is_ok())?;
    // The turn lasts as long as the work, also if the visitor leaves.
    let work = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        reencode(&upload)
    });
    work.await.unwrap_or(Err(PhotoError::Unreadable)).map_err(|error| match error {
        PhotoError::Unreadable => Problem::Invalid(text!(visit, "portal-photo-unreadable")),
        PhotoError::TooManyPixels => {
            Problem::TooLarge(text!(visit, "portal-photo-too-large", megapixels = MEGAPIXELS_MAX))
        }
    })
}

fn file_of(report: &str, id: &str) -> String {
    portal_store::photo(&format!("report-{report}"), id)
}

/// The ids of the report and of the photo. Files with other names are not photos of the portal.
pub(crate) fn parts_of(file: &str) -> Option<(&str, &str)> {
    file.strip_prefix("report-")?.strip_suffix(".jpg")?.split_once('.').filter(|(_, id)| secret::is_well_formed(id))
}

pub(super) fn path(report: &str, id_or_secret: &str) -> String {
    format!("/photos/{report}/{id_or_secret}.jpg")
}

/// The secrets of the photos of the report with this key.
pub(super) fn secrets(key: &str, count: usize) -> Vec<String> {
    (0..count).map(|index| secret::digest(["photo", key, &index.to_string()])).collect()
}

/// Stores none if one cannot be read.
pub(super) async fn store(visit: &Visit, report: &str, key: &str, uploads: &[Bytes]) -> Result<(), Problem> {
    if uploads.is_empty() {
        return Ok(());
    }
    let refused = || Problem::Invalid(text!(visit, "portal-photo-refused"));
    let photos = visit.portal.photos.as_ref().ok_or_else(refused)?;
    let mut jpegs = Vec::new();
    for upload in uploads {
        jpegs.push(reencode_in_turn(visit, upload.clone()).await?);
    }
    for (jpeg, secret) in jpegs.into_iter().zip(secrets(key, uploads.len())) {
        photos.write(&file_of(report, &secret::digest([secret])), jpeg).await?;
    }
    Ok(())
}

/// For a citizen who withdraws them. That holds in every timeline, so it does not wait for a restore's confirmation.
pub(super) async fn delete(visit: &Visit, report: &Report) -> Result<(), Problem> {
    let Some(photos) = &visit.portal.photos else { return Ok(()) };
    for id in &report.photo_ids {
        town::ask(&visit.portal).await?;
        photos.erase(&file_of(&report.id, id)).await?;
    }
    Ok(())
}

pub(super) async fn serve(visit: Visit, Path((report, file)): Path<(String, String)>) -> Answer {
    let photos = visit.portal.photos.as_ref().ok_or(Problem::NotFound)?;
    let twin = record::twin(&visit, &report).await?;
    let report = (*twin).as_ref().and_then(Report::of).ok_or(Problem::NotFound)?;
    let given = file.trim_end_matches(".jpg");
    let is_given = |id: &&String| **id == secret::digest([given]) || (report.is_published && *id == given);
    let file = file_of(&report.id, report.photo_ids.iter().find(is_given).ok_or(Problem::NotFound)?);
    let jpeg = photos.read(&file).await?.ok_or(Problem::NotFound)?;
    // The staff's page is on another host.
    Ok(([("cross-origin-resource-policy", "cross-origin")], download("image/jpeg", jpeg)).into_response())
}
