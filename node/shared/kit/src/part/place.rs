//! Where a part keeps lasting data: in a directory, or in an object store.

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use reqwest::Url;

use super::Fault;

const OBJECT_STORE_SCHEMES: [&str; 10] = ["s3", "s3a", "gs", "az", "adl", "azure", "abfs", "abfss", "http", "https"];

/// `None` for a URL.
pub fn directory(place: &str) -> Option<&Path> {
    Url::parse(place).is_err().then_some(Path::new(place))
}

/// Refuses other URLs, such as `file:///srv`, which would pass for a store that all servers reach.
pub fn check(key: &str, place: &str) -> Result<(), Fault> {
    let is_valid = match Url::parse(place) {
        Ok(url) => OBJECT_STORE_SCHEMES.contains(&url.scheme()) && url.has_host(),
        Err(_no_url) => !place.is_empty() && !place.contains("://"),
    };
    let cause = format!("`{key}` must be the path of a directory, or an object store such as s3://BUCKET/PATH");
    if is_valid { Ok(()) } else { Err(Fault::new(key, cause)) }
}

/// Creates an empty file in `directory`, and removes it. A missing directory is no fault, since a start creates it.
pub fn try_writing(directory: &Path) -> anyhow::Result<()> {
    let file = directory.join(format!(".probe-{:016x}", crate::random()));
    let tried = match File::create_new(&file).map(drop) {
        Ok(()) => std::fs::remove_file(&file),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    };
    tried.with_context(|| format!("this user cannot write to {}", directory.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_a_directory_or_an_object_store() {
        for (place, is_directory) in [("/srv/photos", true), ("photos", true), ("s3://city/photos", false)] {
            assert_eq!(check("photos", place), Ok(()));
            assert_eq!(directory(place).is_some(), is_directory);
        }
        for place in ["", "file:///srv/photos", "memory:///", "s3:/city", "https://"] {
            assert_eq!(check("photos", place).unwrap_err().key, "photos", "{place}");
        }
    }

    #[test]
    fn trying_a_directory_leaves_nothing_and_creates_nothing() {
        let dir = tempfile::tempdir().unwrap();
        try_writing(dir.path()).unwrap();
        try_writing(&dir.path().join("later")).unwrap();
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
        std::fs::write(dir.path().join("file"), "").unwrap();
        assert!(try_writing(&dir.path().join("file")).unwrap_err().to_string().contains("cannot write to"));
    }
}
