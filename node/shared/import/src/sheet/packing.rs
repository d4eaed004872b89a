//! Unpacks a table that is compressed with gzip or zip. The content decides the format, since the name may be wrong.

use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read, Seek as _};
use std::os::unix::fs::FileExt as _;

use anyhow::{Context as _, bail, ensure};
use flate2::bufread::MultiGzDecoder;
use zip::ZipArchive;

use super::{FILE_BYTES_MAX, quoted, too_large};
use crate::remark;

const GZIP_START: &[u8] = b"\x1f\x8b";
pub(super) const ZIP_START: &[u8] = b"PK\x03\x04";
/// An archive with one of these is an `.ods` or `.xlsx` file.
const WORKBOOK_PARTS: [&str; 3] = ["content.xml", "[Content_Types].xml", "_rels/.rels"];
const CHECKSUM_ENDINGS: [&str; 7] = [".md5", ".sha1", ".sha256", ".sha512", ".sig", "md5sums", "sha256sums"];
const DAMAGED: &str =
    "it cannot be unpacked, and may be cut off or damaged, have a password, or use another method than Deflate";

/// Whether `name` is that of a checksum or a signature, which a sender puts beside the file itself.
pub fn is_checksum(name: &str) -> bool {
    let name = name.to_lowercase();
    CHECKSUM_ENDINGS.into_iter().any(|ending| name.ends_with(ending) || name.ends_with(&format!("{ending}sum")))
}

/// Whether a file with this start is compressed or a workbook, and thus has no lines.
pub fn is_container(start: &[u8]) -> bool {
    start.starts_with(GZIP_START) || super::workbook::is_workbook(start)
}

/// Returns a temporary file with what `file` contains, or `None` if it is a text or a workbook.
pub fn unpacked(mut file: &File) -> anyhow::Result<Option<File>> {
    let mut start = [0; ZIP_START.len()];
    file.read_at(&mut start, 0)?;
    if start.starts_with(GZIP_START) {
        let mut decoder = || file.rewind().map(|()| MultiGzDecoder::new(BufReader::new(file)));
        // The first pass only measures, since the temporary directory may be in memory.
        let bytes = io::copy(&mut decoder()?.take(FILE_BYTES_MAX + 1), &mut io::sink()).context(DAMAGED)?;
        check_size(bytes)?;
        return Ok(Some(temporary_copy(decoder()?)?));
    }
    if start != ZIP_START {
        return Ok(None);
    }
    // The reader of workbooks reports an archive that is damaged.
    let Ok(mut archive) = ZipArchive::new(BufReader::new(file)) else { return Ok(None) };
    if WORKBOOK_PARTS.into_iter().any(|part| archive.index_for_name(part).is_some()) {
        return Ok(None);
    }
    let names = archive.file_names_raw().map(|name| String::from_utf8_lossy(name).into_owned());
    let (indexes, names): (Vec<usize>, Vec<String>) = names.enumerate().filter(|(_, name)| is_table(name)).unzip();
    let [index] = indexes[..] else {
        bail!(remark::damaged(format!("the archive must have one file, but has {}: {}", names.len(), quoted(&names))));
    };
    let entry = archive.by_index(index).context(DAMAGED)?;
    check_size(entry.size())?;
    Ok(Some(temporary_copy(entry)?))
}

/// Folders, checksums and the hidden files that macOS adds are none.
fn is_table(path: &str) -> bool {
    let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
    !name.is_empty() && !name.starts_with('.') && !is_checksum(name)
}

/// The size that an archive states can be trusted here, since `zip` fails to read beyond it.
pub(super) fn check_size(bytes: u64) -> anyhow::Result<()> {
    let cause = format_args!("it has more than {} MiB: divide it into several files", FILE_BYTES_MAX >> 20);
    ensure!(bytes <= FILE_BYTES_MAX, too_large(cause));
    Ok(())
}

pub(super) fn temporary_copy(mut source: impl Read) -> anyhow::Result<File> {
    let mut copy =
        tempfile::tempfile().context("a temporary file cannot be created: set TMPDIR to a writable folder")?;
    match io::copy(&mut source, &mut copy) {
        Ok(_) => Ok(copy),
        Err(error) if error.raw_os_error().is_some() => Err(error).context("it cannot be copied to a temporary file"),
        Err(error) => Err(error).context(DAMAGED),
    }
}

/// Whether reading a file has failed since the temporary directory is full, which says nothing about that file.
pub fn is_out_of_space(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| match cause.downcast_ref().map(csv::Error::kind) {
        Some(csv::ErrorKind::Io(cause)) => Some(cause),
        _ => cause.downcast_ref::<io::Error>(),
    });
    causes.any(|it| matches!(it.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge))
}
