//! Deletions in a mock object store that refuses them, or that confirms them and keeps the objects.

use std::sync::Arc;

use http::header::CONTENT_LENGTH;
use http::{Method, Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use parking_lot::Mutex;

use super::test_harness::{mock_vault, object_response};
use super::*;
use crate::backup::running::{Marker, is_any_running};

#[derive(Clone, Copy, Default)]
enum OnDelete {
    #[default]
    Delete,
    Refuse,
    Pretend,
    /// The object is shown once more after its deletion.
    Lag,
}

#[derive(Default)]
struct MockBucket {
    /// The length of each object, by its key.
    lengths: BTreeMap<String, usize>,
    on_delete: OnDelete,
    refuses_writes: bool,
}

impl MockBucket {
    /// Returns the status and the body of the answer. A listing has all objects, whatever its prefix.
    fn answer(&mut self, method: &Method, key: &str, length: usize) -> (u16, String) {
        let status = match (method.as_str(), self.on_delete) {
            ("GET", _) => return (200, self.listing()),
            ("PUT", _) if !self.refuses_writes => {
                self.lengths.insert(key.to_owned(), length);
                200
            }
            ("HEAD", OnDelete::Lag) => self.lengths.remove(key).map_or(404, |_length| 200),
            ("HEAD", _) if self.lengths.contains_key(key) => 200,
            ("HEAD", _) => 404,
            ("DELETE", OnDelete::Delete) => {
                self.lengths.remove(key);
                204
            }
            ("DELETE", OnDelete::Pretend | OnDelete::Lag) => 204,
            _ => 403,
        };
        (status, String::new())
    }

    fn listing(&self) -> String {
        let time = "<LastModified>2026-12-22T17:00:00Z</LastModified>";
        let row = |(key, length): (&String, &usize)| {
            format!("<Contents><Key>{key}</Key><Size>{length}</Size>{time}</Contents>")
        };
        let rows: Vec<String> = self.lengths.iter().map(row).collect();
        format!("<ListBucketResult>{}</ListBucketResult>", rows.concat())
    }
}

async fn respond(bucket: Arc<Mutex<MockBucket>>, request: Request<Incoming>) -> anyhow::Result<Response<Full<Bytes>>> {
    let method = request.method().clone();
    let key = request.uri().path().trim_start_matches("/city/").to_owned();
    let length = request.into_body().collect().await?.to_bytes().len();
    let (status, body) = bucket.lock().answer(&method, &key, length);
    Ok(object_response().status(status).header(CONTENT_LENGTH, body.len()).body(body.into())?)
}

#[tokio::test]
async fn a_store_that_does_not_delete_is_an_error_and_no_running_backup_is_blamed() {
    let bucket = Arc::new(Mutex::new(MockBucket::default()));
    let served = Arc::clone(&bucket);
    let (plain, _serving) = mock_vault(move |request| respond(Arc::clone(&served), request)).await;
    let vault = Vault { key: Some(key(&[1; KEY_BYTES_MIN]).unwrap()), ..plain };

    for (on_delete, cause) in [(OnDelete::Refuse, "403"), (OnDelete::Pretend, "still has that object")] {
        bucket.lock().on_delete = on_delete;
        let marker = Marker::set(&vault).await.unwrap();
        assert!(is_any_running(&vault).await.unwrap());
        let error = marker.remove().await.unwrap_err();
        assert!(format!("{error:#}").contains(cause), "{error:#}");
        assert!(!is_any_running(&vault).await.unwrap());
        vault.try_writing().await.unwrap();
    }

    bucket.lock().on_delete = OnDelete::Delete;
    Marker::set(&vault).await.unwrap().remove().await.unwrap();
    vault.try_writing().await.unwrap();
    assert_eq!(vault.list("").await.unwrap(), [""; 0]);

    bucket.lock().on_delete = OnDelete::Lag;
    vault.put("a", Vec::new()).await.unwrap();
    vault.delete("a").await.unwrap();

    bucket.lock().refuses_writes = true;
    let error = vault.try_writing().await.unwrap_err();
    assert!(error.to_string().contains("cannot be written"), "{error:#}");
}

#[tokio::test]
async fn the_folders_of_an_object_store_are_those_directly_below_its_place() {
    let store = object_store::memory::InMemory::new();
    let dir = tempfile::tempdir().unwrap();
    let plain = Vault::open_plain(dir.path().to_str().unwrap()).unwrap();
    let vault = Vault { store: Box::new(store), directory: "town/copy".into(), local: None, ..plain };
    for name in ["note", "one/shard-1/a", "two/b"] {
        vault.put(name, Vec::new()).await.unwrap();
    }
    assert_eq!(vault.folders("").await.unwrap(), ["one", "two"]);
    assert_eq!(vault.folders("one").await.unwrap(), ["shard-1"]);
}
