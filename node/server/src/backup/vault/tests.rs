//! Backups in a directory, and in a slow object store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONTENT_RANGE, RANGE};
use http::{Method, Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use parking_lot::Mutex;

use super::test_harness::{mock_vault, object_response};
use super::*;

#[tokio::test]
async fn an_encrypted_object_opens_only_with_its_key_and_under_its_own_name() {
    let directory = tempfile::tempdir().unwrap();
    let open = |key: u8| {
        let file = directory.path().join("key");
        std::fs::write(&file, [key; KEY_BYTES_MIN]).unwrap();
        Vault::open(directory.path().join("backups").to_str().unwrap(), Some(&file)).unwrap()
    };
    let vault = open(1);
    vault.put("shard-1/a", b"lamp-9 is lit".to_vec()).await.unwrap();
    assert_eq!(vault.get("shard-1/a").await.unwrap(), b"lamp-9 is lit");
    assert_eq!(vault.list("shard-1").await.unwrap(), ["shard-1/a"]);
    let backups = directory.path().join("backups/shard-1");
    std::fs::copy(backups.join("a"), backups.join("b")).unwrap();
    assert!(!std::fs::read(backups.join("a")).unwrap().windows(4).any(|part| part == b"lamp"));
    let error = vault.get("shard-1/b").await.unwrap_err().to_string();
    assert!(error.contains("the key does not open"), "{error}");
    assert!(open(2).get("shard-1/a").await.is_err());
}

#[tokio::test]
async fn a_byte_order_mark_stays_part_of_the_key_and_is_named_if_the_key_does_not_fit() {
    let directory = tempfile::tempdir().unwrap();
    let open = |mark: &str| {
        let file = directory.path().join("key");
        std::fs::write(&file, format!("{mark}{}", "k".repeat(KEY_BYTES_MIN))).unwrap();
        Vault::open(directory.path().join("backups").to_str().unwrap(), Some(&file)).unwrap()
    };
    open("").put("a", b"lamp-9 is lit".to_vec()).await.unwrap();
    let error = open("\u{feff}").get("a").await.unwrap_err().to_string();
    assert!(error.contains("byte order mark"), "{error}");
}

#[tokio::test]
async fn the_cause_of_a_failed_request_is_reported_once() {
    let directory = tempfile::tempdir().unwrap();
    let vault = Vault::open_plain(directory.path().to_str().unwrap()).unwrap();
    let error = vault.get("missing").await.unwrap_err();
    assert_eq!(format!("{error:#}").matches("os error 2").count(), 1, "{error:#}");
    assert!(!Vault::is_out_of_order(&error));
}

/// A slow mock object store on this machine, which keeps the content of its objects by path.
#[derive(Clone, Default)]
struct SlowStore(Arc<Mutex<BTreeMap<String, Vec<u8>>>>);

impl SlowStore {
    /// The delay of each request. It is longer than the default timeout of the object store client.
    const DELAY: Duration = Duration::from_secs(60);

    async fn answer(self, request: Request<Incoming>) -> anyhow::Result<Response<Full<Bytes>>> {
        let (method, path) = (request.method().clone(), request.uri().path().to_owned());
        let query = request.uri().query().unwrap_or_default().to_owned();
        let range = request.headers().get(RANGE).map(|range| range.to_str().unwrap().to_owned());
        let body = request.into_body().collect().await?.to_bytes();
        assert!(body.len() <= PART_BYTES, "{} bytes in one request", body.len());
        tokio::time::advance(Self::DELAY).await;
        let mut objects = self.0.lock();
        let answer = object_response();
        let text = match (method, query.as_str()) {
            (Method::POST, "uploads" | "uploads=") => {
                "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>"
            }
            (Method::POST, _) => {
                let whole = objects.remove(&format!("{path}.parts")).unwrap();
                objects.insert(path, whole);
                "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>"
            }
            (Method::PUT, query) => {
                let path = if query.contains("uploadId=7") { format!("{path}.parts") } else { path };
                objects.entry(path).or_default().extend_from_slice(&body);
                ""
            }
            (_, _) => {
                let object = objects.get(&path).unwrap();
                let Some(range) = range else { return Ok(answer.body(object.clone().into())?) };
                let (begin, last) = range.strip_prefix("bytes=").unwrap().split_once('-').unwrap();
                let part = object[begin.parse()?..=last.parse()?].to_vec();
                let answer = answer.status(206).header(CONTENT_RANGE, format!("bytes {begin}-{last}/{}", object.len()));
                return Ok(answer.body(part.into())?);
            }
        };
        Ok(answer.body(text.into())?)
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_to_a_slow_store_does_not_time_out() {
    let _frozen = kvarter_testing::FrozenTime::begin();
    let store = SlowStore::default();
    let served = store.clone();
    let (vault, _serving) = mock_vault(move |request| served.clone().answer(request)).await;
    for length in [100, 2 * PART_BYTES + 1] {
        let (name, bytes) = (format!("shard-1/{length}"), (0..=250).cycle().take(length).collect::<Vec<u8>>());
        vault.put(&name, bytes.clone()).await.unwrap();
        assert!(vault.get(&name).await.unwrap() == bytes, "{length} bytes came back as others");
    }
    assert_eq!(store.0.lock().len(), 2, "no parts are left");
}

#[test]
fn urls_of_all_three_cloud_stores_are_accepted() {
    kvarter_testing::use_ring();
    let variables =
        [("AZURE_STORAGE_ACCOUNT_NAME", "city"), ("AZURE_STORAGE_ACCOUNT_KEY", "c2VjcmV0"), ("AWS_REGION", "here")];
    for place in ["s3://city/backups", "az://city/backups", "gs://city/backups"] {
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let vault = Vault::connect(place, variables.into_iter()).expect(place);
        assert_eq!(vault.name("shard-1/a").as_ref(), "backups/shard-1/a");
    }
}
