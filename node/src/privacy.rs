//! Keeps the town's data from the other users of a machine or of a shared disk, whatever the umask of the shell.
//!
//! Libraries create most files, such as those of backups, photos and the copy of history, so the process's umask is the
//! one place that covers them all. The group keeps its rights, since servers share directories through it.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{Mode, chmod};
use rustix::process::{geteuid, umask};

/// Denies other users all access to the files and directories that this process and its children create from now on.
pub(crate) fn protect_new_files() {
    let earlier = umask(Mode::RWXG | Mode::RWXO);
    umask(earlier | Mode::RWXO);
}

/// Like [`protect_new_files`], unless that would hide the new files from the owner of `directory`. If root takes a backup
/// by hand, the user of the regular backups must still read it. The directory itself is then closed to other users.
pub(crate) fn protect_new_files_in(directory: &Path) {
    let is_closed_instead = directory.metadata().is_ok_and(|found| {
        let mode = Mode::from_raw_mode(found.mode());
        let would_hide_from_owner = found.uid() != 0 && found.uid() != geteuid().as_raw() && !mode.contains(Mode::SGID);
        would_hide_from_owner && (!mode.intersects(Mode::RWXO) || chmod(directory, mode - Mode::RWXO).is_ok())
    });
    if !is_closed_instead {
        protect_new_files();
    }
}
