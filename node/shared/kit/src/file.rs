//! Files that are replaced atomically.
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Replaces the content of `file`. A reader, also after a crash, sees either the old or the new bytes. They are on disk
/// when this returns.
pub fn replace_file(file: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(file, bytes, File::options().create(true).truncate(true).write(true))
}

/// Like [`replace_file`], for a file that only its owner may read, such as a key.
pub fn replace_private_file(file: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(file, bytes, File::options().create(true).truncate(true).write(true).mode(0o600))
}

fn replace_with(file: &Path, bytes: &[u8], options: &OpenOptions) -> io::Result<()> {
    let mut fresh = file.as_os_str().to_owned();
    fresh.push(".new");
    let mut written = options.open(&fresh)?;
    written.write_all(bytes)?;
    // Synced before the rename: a file system may keep the new name and lose the bytes.
    written.sync_all()?;
    std::fs::rename(&fresh, file)?;
    File::open(directory_of(file))?.sync_all()
}

pub fn directory_of(file: &Path) -> &Path {
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_file_without_a_directory_is_in_the_current_one() {
        assert_eq!(directory_of(Path::new("fleet.json")), Path::new("."));
        assert_eq!(directory_of(Path::new("/data/fleet.json")), Path::new("/data"));
    }

    #[test]
    fn a_file_is_replaced_and_leaves_nothing_beside_it() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("fleet.json");
        for bytes in [b"long ago".as_slice(), b"now"] {
            replace_file(&file, bytes).unwrap();
            assert_eq!(std::fs::read(&file).unwrap(), bytes);
        }
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_private_file_is_for_its_owner_alone() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("node.key");
        replace_private_file(&file, b"secret").unwrap();
        assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
