//! A file that occupies the space on a node's disk, to simulate a full disk. The disk must belong to the node alone.
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::disks::{BALLAST, Disks};
use super::{on, remove_if_there};

const FILLER: &str = "filler";
/// The nodes' threshold: with a smaller share of free space, a disk is full.
const FREE_MIN_PERCENT: u64 = 5;
/// The last part is filled in small pieces, since the file system needs some space itself.
const LAST_BYTES: u64 = 4 << 20;
const PIECE_BYTES: usize = 4096;

/// The space that is left free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FreeSpace {
    /// Less than a node needs to accept data.
    Little,
    Nothing,
}

/// The filler in one directory, usually that of a node.
#[derive(Clone, Debug)]
pub(crate) struct Filler {
    directory: PathBuf,
}

impl Filler {
    pub(crate) fn of(data: &Path, node: u64) -> Self {
        Self::within(Disks::of(data).directory(node))
    }

    pub(crate) fn within(directory: PathBuf) -> Self {
        Self { directory }
    }

    /// Occupies everything except `free_space`.
    pub(crate) fn fill(&self, free_space: FreeSpace) -> anyhow::Result<()> {
        on(&self.file(), self.take(free_space))
    }

    fn take(&self, free_space: FreeSpace) -> io::Result<()> {
        let file = OpenOptions::new().create(true).append(true).open(self.file())?;
        let (free, total) = self.space()?;
        let left = match free_space {
            FreeSpace::Little => total / 100 * (FREE_MIN_PERCENT - 2),
            FreeSpace::Nothing => LAST_BYTES,
        };
        if free > left {
            fallocate(&file, FallocateFlags::empty(), file.metadata()?.len(), free - left)?;
        }
        match free_space {
            FreeSpace::Little => Ok(()),
            FreeSpace::Nothing => write_until_full(file),
        }
    }

    /// Whether the disk has less free space than a node needs.
    pub(crate) fn is_full(&self) -> anyhow::Result<bool> {
        let (free, total) = on(&self.directory, self.space())?;
        Ok(free < total / 100 * FREE_MIN_PERCENT)
    }

    /// Frees the space. Idempotent.
    pub(crate) fn remove(&self) -> anyhow::Result<()> {
        remove_if_there(&self.file())
    }

    pub(crate) fn has_ballast(&self) -> bool {
        self.directory.join(BALLAST).exists()
    }

    /// Free and total bytes.
    fn space(&self) -> io::Result<(u64, u64)> {
        let disk = statvfs(&self.directory)?;
        Ok((disk.f_bavail * disk.f_frsize, disk.f_blocks * disk.f_frsize))
    }

    fn file(&self) -> PathBuf {
        self.directory.join(FILLER)
    }
}

fn write_until_full(mut file: File) -> io::Result<()> {
    loop {
        match file.write_all(&[0; PIECE_BYTES]) {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::StorageFull => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}
