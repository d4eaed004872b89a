//! Tests that a directory and an object store behave alike, and that a directory follows no link.

use std::collections::BTreeMap;
use std::io::{Read as _, Seek as _};
use std::os::unix::fs::symlink;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::*;

/// Has signs that URLs escape.
const NAME: &str = "varme å 100% #1.csv";

async fn names(folder: &Folder, subfolder: &'static str) -> Vec<String> {
    folder.list(subfolder).await.unwrap().iter().map(FolderEntry::name).collect()
}

#[tokio::test]
async fn a_file_is_listed_read_replaced_moved_and_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let bucket = Bucket::open(&"memory:///".parse().unwrap(), &[]).unwrap();
    for folder in [Folder::Directory(dir.path().to_owned()), Folder::Bucket(bucket)] {
        folder.write(Path::new(NAME), "first".to_owned()).await.unwrap();
        let entry = folder.list("").await.unwrap().remove(0);
        assert!(folder.has(&entry).await.unwrap());
        let copy = Arc::new(tempfile::tempfile().unwrap());
        assert!(folder.download(&entry, Arc::clone(&copy)).await.unwrap());
        let mut text = String::new();
        (&*copy).rewind().unwrap();
        (&*copy).read_to_string(&mut text).unwrap();
        assert_eq!(text, "first");

        folder.write(Path::new(NAME), "second".to_owned()).await.unwrap();
        assert!(!folder.has(&entry).await.unwrap());

        assert!(names(&folder, "done").await.is_empty());
        let moved = Path::new("done").join(NAME);
        folder.rename(&entry.path, &moved).await.unwrap();
        assert_eq!(names(&folder, "").await, ["done"]);
        assert_eq!(names(&folder, "done").await, [NAME]);
        folder.delete(&moved).await.unwrap();
        assert_eq!(folder.entry(&moved).await.unwrap(), None);
    }
}

#[tokio::test]
async fn a_link_is_neither_read_nor_used_as_a_subfolder() {
    let dir = tempfile::tempdir().unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    std::fs::write(elsewhere.path().join("other.csv"), "other").unwrap();
    symlink(elsewhere.path().join("other.csv"), dir.path().join("link.csv")).unwrap();
    symlink(elsewhere.path(), dir.path().join("done")).unwrap();
    let folder = Folder::Directory(dir.path().to_owned());

    let link = folder.entry(Path::new("link.csv")).await.unwrap().unwrap();
    assert!(!link.is_file);
    folder.download(&link, Arc::new(tempfile::tempfile().unwrap())).await.unwrap_err();
    let refusal = folder.rename(&link.path, Path::new("done/link.csv")).await.unwrap_err();
    assert!(refusal.to_string().contains("instead of a directory"), "{refusal}");
    folder.list("done").await.unwrap_err();
}

/// Answers a request for a listing with a delimiter, as S3 does. `keys` are sorted.
fn s3_listing(keys: &[&str], request: &Url) -> String {
    let query: BTreeMap<_, _> = request.query_pairs().collect();
    let parameter = |name: &str| query.get(name).map_or("", AsRef::as_ref);
    let prefix = parameter("prefix");
    let later = keys.iter().filter(|key| key.starts_with(prefix) && **key > parameter("start-after"));
    let grouped = later.map(|key| key[prefix.len()..].find('/').map_or(*key, |slash| &key[..=prefix.len() + slash]));
    let mut items: Vec<&str> = grouped.filter(|item| *item > parameter("continuation-token")).collect();
    items.dedup();
    let (page, rest) = items.split_at(items.len().min(parameter("max-keys").parse().unwrap_or(1_000)));
    let (folders, objects): (Vec<&str>, Vec<&str>) =
        page.iter().partition(|item| item.ends_with('/') && **item != prefix);
    let facts = "<Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified>";
    let mut elements =
        Vec::from_iter(objects.iter().map(|key| format!("<Contents><Key>{key}</Key>{facts}</Contents>")));
    elements.extend(folders.iter().map(|key| format!("<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>")));
    if !rest.is_empty() {
        elements.push(format!("<NextContinuationToken>{}</NextContinuationToken>", page[page.len() - 1]));
    }
    format!("<ListBucketResult>{}</ListBucketResult>", elements.concat())
}

#[tokio::test]
async fn keys_that_the_client_of_s3_cannot_parse_block_no_other_file() {
    const KEYS: [&str; 9] = [
        "heat/",
        "heat/-first.csv",
        "heat//a.csv",
        "heat//b.csv",
        "heat/done//c.csv",
        "heat/done/d.csv",
        "heat/e.csv",
        "heat/f\tg.csv",
        "heat/h.csv",
    ];
    kvarter_testing::use_ring();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let base: Url = endpoint.parse().unwrap();
    let mut serving = JoinSet::new();
    serving.spawn(async move {
        loop {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
            let body = s3_listing(&KEYS, &base.join(head.split(' ').nth(1).unwrap()).unwrap());
            let answer =
                format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    let variables = [
        ("AWS_ENDPOINT", endpoint.as_str()),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_ACCESS_KEY_ID", "name"),
        ("AWS_SECRET_ACCESS_KEY", "secret"),
    ];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let folder = Folder::Bucket(Bucket::open(&"s3://town/heat".parse().unwrap(), &variables).unwrap());

    let mut listed = names(&folder, "").await;
    listed.sort();
    assert_eq!(listed, [r#""heat//""#, r#""heat/f\tg.csv""#, "-first.csv", "done", "e.csv", "h.csv"]);
    let stored = folder.list("done").await.unwrap();
    let files = stored.iter().filter(|entry| entry.is_file).map(|entry| entry.path.as_path());
    assert_eq!(Vec::from_iter(files), [Path::new("done/d.csv")]);
}

#[test]
fn a_key_that_fails_the_listing_is_named_with_its_invisible_characters() {
    for (key, shown) in [("heat//", r#""heat//""#), ("heat/a\tb.csv", r#""heat/a\tb.csv""#)] {
        let error = object_store::path::Path::parse(key).unwrap_err();
        let message = bucket::listing_error(error.into()).to_string();
        assert!(message.starts_with("rename or delete") && message.contains(shown), "{message}");
    }
}
