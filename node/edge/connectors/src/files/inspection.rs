//! For `kvarter edge check`: whether the recent files of a folder are in the connector's encoding. It changes nothing.

use std::cmp::Reverse;
use std::sync::Arc;

use kvarter_conventions::text::Encoding;
use kvarter_import::remark::LikelyEncoding;
use kvarter_import::sheet::{FILE_BYTES_MAX, is_garbled_utf_8, malformed_line};
use kvarter_kit::part::{Fault, Inspection};

use super::copy::LocalCopy;
use super::delivery::encoding_key;
use super::folder::{Folder, FolderEntry};
use super::names::{DONE, NamePattern, REFUSED, is_ignored, is_selected};

/// Two weeks of nightly files. A single file may be valid UTF-8 only because it has no letter beyond ASCII.
const RECENT_FILES: usize = 14;

/// Names the newest file that the connector would refuse or garble because of its encoding.
pub(super) async fn run(folder: &Folder, patterns: &[NamePattern], encoding: Encoding) -> Inspection {
    let mut inspection = Inspection::default();
    let mut files = Vec::new();
    for subfolder in ["", DONE, REFUSED] {
        // The probe reports a folder that cannot be listed.
        files.extend(folder.list(subfolder).await.unwrap_or_default());
    }
    files.retain(|file| file.is_file && file.bytes <= FILE_BYTES_MAX && !is_ignored(&file.name()));
    files.retain(|file| is_selected(&file.name(), patterns));
    files.sort_by_key(|file| Reverse(file.modified_us));
    for file in files.iter().take(RECENT_FILES) {
        let name = file.name();
        match Box::pin(fault_of(folder, file, encoding)).await {
            Ok(None) => {}
            Ok(Some(cause)) => {
                inspection.faults.push(Fault::new("encoding", format!("{folder} has recent files {cause}")));
                break;
            }
            Err(error) => inspection.untested.push(format!("the encoding of `{name}`: {error:#}")),
        }
    }
    inspection
}

async fn fault_of(folder: &Folder, file: &FolderEntry, encoding: Encoding) -> anyhow::Result<Option<String>> {
    let copy = LocalCopy(Arc::new(tempfile::tempfile()?));
    let is_readable = folder.download(file, Arc::clone(&copy.0)).await?;
    anyhow::ensure!(is_readable, "its permissions do not let this user read it");
    let (name, expected) = (file.name(), encoding.name());
    if let Some(line) = malformed_line(&copy.path(), encoding)? {
        let hint = LikelyEncoding::instead_of(expected).map(|likely| likely.remedy(&encoding_key)).unwrap_or_default();
        return Ok(Some(format!(
            "that are not {expected}, such as `{name}` in line {line}: name their encoding{hint}. Then run this check \
             again, which finds the files that the encoding would garble"
        )));
    }
    Ok(is_garbled_utf_8(&copy.path(), encoding)?.then(|| {
        format!(
            "in UTF-8, such as `{name}`, whose letters {expected} would garble: give each encoding a folder and a \
             connector of its own"
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_folder_is_named_until_the_encoding_of_its_stored_files_is_set() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join(DONE)).unwrap();
        std::fs::write(dir.path().join("letter.pdf"), b"%PDF-1.4\n\xe2\xe3").unwrap();
        let folder = Folder::Directory(dir.path().to_owned());
        assert_eq!(run(&folder, &[], Encoding::default()).await.faults, []);
        std::fs::write(dir.path().join("done/monday.csv"), b"id;vej\n1;M\xf8llestien\n").unwrap();
        let cause = run(&folder, &[], Encoding::default()).await.faults.remove(0).cause;
        assert!(cause.contains("`monday.csv` in line 2") && cause.contains("windows-1252"), "{cause}");
        assert_eq!(run(&folder, &[], "windows-1252".parse().unwrap()).await.faults, []);
    }

    #[tokio::test]
    async fn a_file_in_utf_8_is_named_if_the_encoding_would_garble_it() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, encoding) = (Folder::Directory(dir.path().to_owned()), "windows-1252".parse().unwrap());
        std::fs::write(dir.path().join("plain.csv"), "id;vej\n1;Algade\n").unwrap();
        std::fs::write(dir.path().join("marked.csv"), "\u{feff}id;vej\n1;Møllestien\n").unwrap();
        assert_eq!(run(&folder, &[], encoding).await.faults, []);
        std::fs::write(dir.path().join("other.csv"), "id;vej\n1;Møllestien\n").unwrap();
        let cause = run(&folder, &[], encoding).await.faults.remove(0).cause;
        assert!(cause.contains("in UTF-8, such as `other.csv`"), "{cause}");
    }
}
