//! A private copy of a delivered file, and the id of its delivery.
//!
//! The id and the values both come from the copy, so they agree even if the sender replaces the file meanwhile. The copy
//! has no name on the disk, so a crash leaves no personal data behind.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use data_encoding::HEXLOWER;
use kvarter_api::DeviceName;
use kvarter_import::sheet::{self, FILE_BYTES_MAX};
use ring::digest::{Context as Hasher, SHA256};
use tokio::task::spawn_blocking;

use super::folder::{Folder, FolderEntry};
use super::names::ID_DIGITS;

/// The reader refuses a longer line in any encoding.
const LAST_LINE_BYTES_MAX: u64 = 8 << 20;
/// A file that was undone and stored again more often than this is taken for its first delivery.
const UNDOS_MAX: usize = 100;

/// What the connector has got of a file.
pub(super) struct FetchedFile {
    /// The id of the file's delivery.
    pub(super) id: String,
    /// The copy, or the reason why the file is refused unread.
    pub(super) copy: Result<LocalCopy, String>,
    /// Whether the file is empty, or is a text whose last line has no line break.
    pub(super) ends_within_line: bool,
}

impl FetchedFile {
    pub(super) fn unread(id: String, reason: String) -> Self {
        Self { id, copy: Err(reason), ends_within_line: false }
    }
}

#[derive(Clone)]
pub(super) struct LocalCopy(pub(super) Arc<File>);

impl LocalCopy {
    /// Copies and unpacks a file or a pipe of this machine.
    pub(super) fn of(path: &Path) -> anyhow::Result<Self> {
        let copy = Self::of_bytes(File::open(path)?.take(FILE_BYTES_MAX + 1))?;
        ensure!(copy.0.metadata()?.len() <= FILE_BYTES_MAX, too_large());
        copy.unpacked()
    }

    fn unpacked(&self) -> anyhow::Result<Self> {
        Ok(sheet::unpacked(&self.0)?.map_or_else(|| self.clone(), |file| Self(Arc::new(file))))
    }

    fn of_bytes(mut source: impl io::Read) -> io::Result<Self> {
        let mut file = tempfile::tempfile()?;
        io::copy(&mut source, &mut file)?;
        file.rewind()?;
        Ok(Self(Arc::new(file)))
    }

    /// Returns a copy without the last line, if that has no line break.
    pub(super) fn finished_lines(&self) -> io::Result<Option<Self>> {
        let mut file = &*self.0;
        if !ends_within_line(file)? {
            return Ok(None);
        }
        let start = file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(LAST_LINE_BYTES_MAX)))?;
        let mut finished_bytes = 0;
        for (position, byte) in (start..).zip(BufReader::new(file).bytes()) {
            let byte = byte?;
            // In UTF-16, a zero may follow the line break.
            if matches!(byte, b'\n' | b'\r') || (byte == 0 && position == finished_bytes) {
                finished_bytes = position + 1;
            }
        }
        file.rewind()?;
        let finished = Self::of_bytes(file.take(finished_bytes))?;
        file.rewind()?;
        Ok(Some(finished))
    }

    /// Replaces the path of the copy in a message of the reader by `name`.
    pub(super) fn named(&self, message: &str, name: &str) -> String {
        message.replace(&self.path().display().to_string(), name)
    }

    /// A path that opens the copy for as long as this value exists.
    pub(super) fn path(&self) -> PathBuf {
        format!("/dev/fd/{}", self.0.as_raw_fd()).into()
    }
}

/// Computes the ids of one connector's deliveries. They depend on its options, so that a file counts anew when it is put
/// back after those were corrected.
#[derive(Clone)]
pub(super) struct DeliveryIds(Hasher);

impl DeliveryIds {
    pub(super) fn new(connector: &DeviceName, options: &[String]) -> Self {
        let mut hasher = Hasher::new(&SHA256);
        hasher.update(format!("{}\0{}\0\0", connector.short(), options.join("\0")).as_bytes());
        Self(hasher)
    }

    fn of_content(mut self, mut file: &File) -> io::Result<String> {
        file.rewind()?;
        let mut reader = BufReader::new(file);
        while !reader.fill_buf()?.is_empty() {
            self.0.update(reader.buffer());
            reader.consume(reader.buffer().len());
        }
        // On some systems, the reader of the copy shares this position.
        file.rewind()?;
        Ok(self.finish())
    }

    /// Identifies one arrival of a file, whatever its content is. It is also the id of a file that cannot be read.
    pub(super) fn of_arrival(&self, entry: &FolderEntry) -> String {
        let FolderEntry { bytes, modified_us, placed_us, tag, .. } = entry;
        let mut ids = self.clone();
        ids.0.update(format!("\0{}\0{bytes} {modified_us} {placed_us} {tag}", entry.name()).as_bytes());
        ids.finish()
    }

    /// The id of a file that a person has put back to be stored again after its delivery `earlier_id`. `id` is that of
    /// its content.
    pub(super) fn again(&self, id: &str, earlier_id: &str) -> String {
        let mut ids = self.clone();
        ids.0.update(format!("\0{id} after {earlier_id}").as_bytes());
        ids.finish()
    }

    /// The id of a file whose content has `id`. That is the id in its name, if it got that one by [`Self::again`].
    pub(super) fn of_returned(&self, id: &str, named_id: &str) -> String {
        let ids = std::iter::successors(Some(id.to_owned()), |earlier_id| Some(self.again(id, earlier_id)));
        ids.take(UNDOS_MAX).find(|id| id == named_id).unwrap_or_else(|| id.to_owned())
    }

    fn finish(self) -> String {
        HEXLOWER.encode(&self.0.finish().as_ref()[..ID_DIGITS / 2])
    }
}

/// Copies and unpacks the file of `entry`. Returns `None` if it has changed or gone since it was listed.
pub(super) async fn fetch(
    folder: &Folder,
    entry: &FolderEntry,
    ids: &DeliveryIds,
) -> anyhow::Result<Option<FetchedFile>> {
    let unread = |reason: String| FetchedFile::unread(ids.of_arrival(entry), reason);
    if entry.bytes > FILE_BYTES_MAX {
        return Ok(Some(unread(too_large())));
    }
    let file = Arc::new(tempfile::tempfile().context("the temporary directory cannot take a copy")?);
    let downloaded = folder.download(entry, Arc::clone(&file)).await;
    if !folder.has(entry).await? {
        return Ok(None);
    }
    if !downloaded? {
        return Ok(Some(unread("its permissions do not let the connector's user read it".to_owned())));
    }
    let ids = ids.clone();
    let examine = move || -> anyhow::Result<FetchedFile> {
        let ends_within_line = ends_within_line(&file)?;
        let copy = match LocalCopy(Arc::clone(&file)).unpacked() {
            Err(error) if sheet::is_out_of_space(&error) => return Err(error),
            copy => copy.map_err(|error| format!("{error:#}")),
        };
        // The same content is compressed to other bytes each time, and must still count once.
        let id = ids.of_content(copy.as_ref().map_or(&file, |copy| &copy.0))?;
        Ok(FetchedFile { id, copy, ends_within_line })
    };
    Ok(Some(spawn_blocking(examine).await??))
}

fn too_large() -> String {
    format!("it has more than {FILE_BYTES_MAX} bytes: have it sent in several files")
}

fn ends_within_line(file: &File) -> io::Result<bool> {
    let mut start = [0; 4];
    file.read_at(&mut start, 0)?;
    let mut end = [0; 2];
    file.read_at(&mut end, file.metadata()?.len().saturating_sub(2))?;
    // In UTF-16, a zero may follow the line break.
    let has_line_break = matches!(end, [_, b'\n' | b'\r'] | [b'\n' | b'\r', 0]);
    Ok(!has_line_break && !sheet::is_container(&start))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(connector: &str, options: &[&str]) -> DeliveryIds {
        let options: Vec<String> = options.iter().map(ToString::to_string).collect();
        DeliveryIds::new(&DeviceName::from_short(connector).unwrap(), &options)
    }

    async fn fetched(name: &str, content: &[u8], ids: &DeliveryIds) -> FetchedFile {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(name), content).unwrap();
        let folder = Folder::Directory(dir.path().to_owned());
        fetch(&folder, &folder.list("").await.unwrap()[0], ids).await.unwrap().unwrap()
    }

    #[tokio::test]
    async fn the_id_depends_on_the_content_the_connector_and_its_options_but_not_on_the_name() {
        let heat = ids("schools/heat", &[]);
        let first = fetched("a.csv", b"1\n", &heat).await;
        assert_eq!(first.id, "f9f6891bd0a0a541");
        assert_eq!(std::fs::read(first.copy.as_ref().unwrap().path()).unwrap(), b"1\n");
        assert_eq!(fetched("b.csv", b"1\n", &heat).await.id, first.id);
        assert_ne!(fetched("a.csv", b"2\n", &heat).await.id, first.id);
        for other in [ids("schools/water", &[]), ids("schools/heat", &["--per-interval"])] {
            assert_ne!(fetched("a.csv", b"1\n", &other).await.id, first.id);
        }
    }

    #[tokio::test]
    async fn only_a_text_without_a_final_line_break_ends_within_a_line() {
        let cases: [(&[u8], bool); 5] =
            [(b"a,1\r\n", false), (b"1\0\n\0", false), (b"PK\x03\x04..", false), (b"a,1\nb,", true), (b"", true)];
        for (content, expected) in cases {
            assert_eq!(fetched("a", content, &ids("a/b", &[])).await.ends_within_line, expected, "{content:?}");
        }
    }

    #[test]
    fn the_finished_lines_end_with_the_last_line_break() {
        let finished = |content: &[u8]| {
            let copy = LocalCopy::of_bytes(content).unwrap().finished_lines().unwrap()?;
            Some(std::fs::read(copy.path()).unwrap())
        };
        assert_eq!(finished(b"a,1\r\nb,5").unwrap(), b"a,1\r\n");
        assert_eq!(finished(b"1\0\n\x005\0").unwrap(), b"1\0\n\0");
        assert_eq!(finished(b"a,1\n"), None);
    }

    #[tokio::test]
    async fn a_file_that_has_changed_or_gone_since_the_listing_is_not_fetched() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::Directory(dir.path().to_owned());
        folder.write(Path::new("a.csv"), "1\n".to_owned()).await.unwrap();
        let entry = folder.list("").await.unwrap().remove(0);
        folder.write(&entry.path, "1\n2\n".to_owned()).await.unwrap();
        assert!(fetch(&folder, &entry, &ids("a/b", &[])).await.unwrap().is_none());
        folder.delete(&entry.path).await.unwrap();
        assert!(fetch(&folder, &entry, &ids("a/b", &[])).await.unwrap().is_none());
    }
}
