//! Keeps the town's data from the other users of a machine or of a shared disk, whatever the umask of the shell.
//!
//! Libraries create most files, such as those of backups, photos and the copy of history, so the process's umask is the
//! one place that covers them all. The group keeps its rights, since servers share directories through it.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::{geteuid, umask};

/// Denies other users all access to the files and directories that this process and its children create from now on.
pub(crate) fn protect_new_files() {
    let earlier = umask(Mode::RWXG | Mode::RWXO);
    umask(earlier | Mode::RWXO);
}

/// Like [`protect_new_files`], unless that would hide the new files from the owner of `directory`. If root takes a backup
/// by hand, the user of the regular backups must still read it. The mode of the directory then protects the files.
pub(crate) fn protect_new_files_in(directory: &Path) {
    let would_hide_from_owner = directory.metadata().is_ok_and(|found| {
        let passes_on_group = Mode::from_raw_mode(found.mode()).contains(Mode::SGID);
        found.uid() != 0 && found.uid() != geteuid().as_raw() && !passes_on_group
    });
    if !would_hide_from_owner {
        protect_new_files();
    }
}
