//! Stores, serves and deletes the photos of reports.
//!
//! A photo has a secret, which is in the links of its author and of staff, and an id, which is the digest of that. The
//! id serves it only while its report is published.

mod encoding;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Path;
use axum::response::IntoResponse as _;
use bytes::Bytes;
use jiff::Timestamp;
use object_store::local::LocalFileSystem;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use url::Url;

pub(super) use self::encoding::SIDE_MAX;
use self::encoding::{MEGAPIXELS_MAX, PhotoError, reencode};
use super::record::{self, Report};
use super::secret;
use crate::city::City;
use crate::limits::SparseLog;
use crate::{Answer, Listed as _, Portal, Problem, Visit, download, say};

/// Time that a photo waits for the decoder, which takes one at a time to bound the memory.
const DECODER_WAIT_MAX: Duration = Duration::from_secs(15);
const STORE_TIMEOUT: Duration = Duration::from_secs(30);
const SWEEP_PAUSE: Duration = Duration::from_hours(1);
const DELETE_PAUSE: Duration = Duration::from_millis(100);
/// A photo is stored before its report, so a new one is left alone.
const NEW_S: i64 = 600;

pub(crate) struct Photos {
    store: Box<dyn ObjectStore>,
    decoder: Arc<Semaphore>,
    log: SparseLog,
}

/// `place` is a directory or a URL. The settings of an object store come from the environment.
pub(crate) fn open_store(place: &str) -> anyhow::Result<Box<dyn ObjectStore>> {
    Ok(if let Ok(url) = Url::parse(place) {
        let (store, prefix) = object_store::parse_url_opts(&url, std::env::vars())?;
        Box::new(PrefixStore::new(store, prefix))
    } else {
        std::fs::create_dir_all(place)?;
        // Fails now if the directory cannot be written.
        tempfile::tempfile_in(place)?;
        Box::new(LocalFileSystem::new_with_prefix(place)?.with_fsync(true))
    })
}

impl Photos {
    pub(crate) fn open(place: &str) -> anyhow::Result<Self> {
        let store = open_store(place)?;
        Ok(Self { store, decoder: Arc::new(Semaphore::new(1)), log: SparseLog::new() })
    }

    async fn call<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> Result<T, Problem> {
        let error = match timeout(STORE_TIMEOUT, call).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        self.log.warn(format_args!("the store of --photos fails: {error}"));
        Err(Problem::Unavailable)
    }

    async fn reencode(&self, visit: &Visit, upload: Bytes) -> Result<Vec<u8>, Problem> {
        let turn = timeout(DECODER_WAIT_MAX, Arc::clone(&self.decoder).acquire_owned()).await;
        visit.portal.limits.decoder.unless(turn.is_ok())?;
        // The turn lasts as long as the work, also if the visitor leaves.
        let work = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            reencode(&upload)
        });
        work.await.unwrap_or(Err(PhotoError::Unreadable)).map_err(|error| match error {
            PhotoError::Unreadable => Problem::Invalid(say!(
                visit,
                "We cannot read that photo. Send it as JPEG or PNG.",
                "Vi kan ikke læse fotoet. Send det som JPEG eller PNG."
            )),
            PhotoError::TooManyPixels => Problem::TooLarge(say!(
                visit,
                "That photo is too large: at most {MEGAPIXELS_MAX} megapixels.",
                "Fotoet er for stort: højst {MEGAPIXELS_MAX} megapixel."
            )),
        })
    }

    /// Deletes the photos that no report has any more. Files with other names are not the portal's.
    async fn sweep(&self, city: &City) -> Result<(), Problem> {
        let mut files = self.call(self.store.list_with_delimiter(None)).await?.objects;
        files.retain(|file| Timestamp::now().as_second() - file.last_modified.timestamp() > NEW_S);
        if files.is_empty() {
            return Ok(());
        }
        let reports = city.all::<Report>().await?;
        let in_use: BTreeSet<_> = reports.iter().flat_map(|report| &report.photo_ids).map(String::as_str).collect();
        for file in files {
            let Some((report, id)) = parts_of(file.location.as_ref()) else { continue };
            let Ok(name) = record::name_of(report) else { continue };
            if in_use.contains(id) {
                continue;
            }
            sleep(DELETE_PAUSE).await;
            let current = city.current_twin(&name).await?.as_ref().and_then(Report::of);
            if current.is_none_or(|report| report.photo_ids.iter().all(|own| own != id)) {
                self.call(if_present(self.store.delete(&file.location))).await?;
            }
        }
        Ok(())
    }
}

/// A file can be missing: another portal has deleted it, or the cluster was restored without its photos.
pub(crate) async fn if_present<T>(
    call: impl Future<Output = object_store::Result<T>>,
) -> object_store::Result<Option<T>> {
    match call.await {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        outcome => outcome.map(Some),
    }
}

fn file_of(report: &str, id: &str) -> object_store::path::Path {
    format!("report-{report}.{id}.jpg").into()
}

fn parts_of(file: &str) -> Option<(&str, &str)> {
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
    let refused = || Problem::Invalid(say!(visit, "This town takes no photos.", "Kommunen modtager ikke fotos."));
    let photos = visit.portal.photos.as_ref().ok_or_else(refused)?;
    let mut jpegs = Vec::new();
    for upload in uploads {
        jpegs.push(photos.reencode(visit, upload.clone()).await?);
    }
    for (jpeg, secret) in jpegs.into_iter().zip(secrets(key, uploads.len())) {
        photos.call(photos.store.put(&file_of(report, &secret::digest([secret])), jpeg.into())).await?;
    }
    Ok(())
}

pub(super) async fn delete(visit: &Visit, report: &Report) -> Result<(), Problem> {
    let Some(photos) = &visit.portal.photos else { return Ok(()) };
    for id in &report.photo_ids {
        photos.call(if_present(photos.store.delete(&file_of(&report.id, id)))).await?;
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
    let jpeg = photos.call(if_present(async { photos.store.get(&file).await?.bytes().await })).await?;
    let jpeg = jpeg.ok_or(Problem::NotFound)?;
    // The staff's page is on another host.
    Ok(([("cross-origin-resource-policy", "cross-origin")], download("image/jpeg", jpeg)).into_response())
}

pub(crate) async fn sweep_hourly(portal: &Portal) -> Infallible {
    loop {
        if let Some(photos) = &portal.photos {
            // The failure is logged, and the next sweep finds what is left.
            drop(photos.sweep(&portal.city).await);
        }
        sleep(SWEEP_PAUSE).await;
    }
}
