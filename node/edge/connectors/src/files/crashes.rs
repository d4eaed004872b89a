//! Finds a file that ends the process, such as by taking all memory, so that it cannot stop the later files for ever.
//!
//! While the connector works on a file, a hidden mark lies in the folder, where other servers see it too. A mark that
//! is left behind stands for one crash. The connector withdraws its mark when it is stopped, and while it waits for the
//! cluster or the lease, since the file is then not to blame. Marks name the arrival of a file, so a file that is put
//! back starts anew.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_kit::through_outages;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::copy::DeliveryIds;
use super::folder::{Folder, FolderEntry};
use crate::directory::Directory;
use crate::lease::Lease;

pub(super) const REFUSAL: &str = "the connector has ended twice while it worked on this file, perhaps for lack of memory, \
                                  and may have stored a part of it: divide the file, or add memory and put it back";
const CRASHES_MAX: usize = 2;
/// The name of a mark is this prefix, the id of the arrival, a hyphen and the number of the attempt.
const MARK_PREFIX: &str = ".reading-";
const MARK_TEXT: &str = "Kvarter is reading a file of this folder, or has ended while it did.\n";
/// The pause between two calls that test the cluster, and the time after which one counts as an outage.
const PROBE_PAUSE: Duration = Duration::from_secs(1);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct CrashMarks<'a> {
    folder: &'a Folder,
    directory: &'a Directory<'a>,
    lease: &'a Lease,
    /// The mark that this process has in the folder.
    own: watch::Sender<Option<PathBuf>>,
}

impl<'a> CrashMarks<'a> {
    pub(super) fn new(folder: &'a Folder, directory: &'a Directory<'a>, lease: &'a Lease) -> Self {
        Self { folder, directory, lease, own: watch::Sender::new(None) }
    }

    /// Returns the mark for the next attempt at a file, or `None` if the file is to be refused.
    pub(super) async fn next(&self, arrival: &str) -> anyhow::Result<Option<PathBuf>> {
        for attempt in 1..=CRASHES_MAX {
            let mark = PathBuf::from(format!("{MARK_PREFIX}{arrival}-{attempt}"));
            if self.folder.entry(&mark).await?.is_none() {
                return Ok(Some(mark));
            }
        }
        Ok(None)
    }

    /// Runs `work` with `mark` in the folder. If this future is dropped, call [`Self::withdraw`].
    pub(super) async fn during<T>(&self, mark: &Path, work: impl Future<Output = T>) -> T {
        self.place_if_ready(mark).await;
        let probing = async {
            loop {
                sleep(PROBE_PAUSE).await;
                self.place_if_ready(mark).await;
            }
        };
        let outcome = tokio::select! {
            outcome = work => outcome,
            never = probing => never,
        };
        self.withdraw().await;
        outcome
    }

    async fn place_if_ready(&self, mark: &Path) {
        let own_name = std::slice::from_ref(self.directory.health.twin());
        let probe = Box::pin(through_outages(|| self.directory.client.twins_following_all(own_name)));
        if timeout(PROBE_TIMEOUT, probe).await.is_err() || !self.lease.is_held() {
            self.withdraw().await;
        } else if self.own.send_replace(Some(mark.to_owned())).is_none() {
            self.note(Box::pin(self.folder.write(mark, MARK_TEXT.to_owned())).await);
        }
    }

    pub(super) async fn withdraw(&self) {
        let Some(mark) = self.own.borrow().clone() else { return };
        self.note(Box::pin(self.folder.delete(&mark)).await);
        self.own.send_replace(None);
    }

    /// Deletes the marks in a listing whose files have changed or gone.
    pub(super) async fn delete_outdated(&self, listed: &[FolderEntry], ids: &DeliveryIds) {
        let arrival_of =
            |mark: &FolderEntry| Some(mark.name().strip_prefix(MARK_PREFIX)?.split_once('-')?.0.to_owned());
        let mut arrivals = None;
        for (mark, arrival) in Vec::from_iter(listed.iter().filter_map(|mark| Some((mark, arrival_of(mark)?)))) {
            let present = || BTreeSet::from_iter(listed.iter().map(|entry| ids.of_arrival(entry)));
            if !arrivals.get_or_insert_with(present).contains(&arrival) {
                self.lease.held().await;
                self.note(self.folder.delete(&mark.path).await);
            }
        }
    }

    /// A folder that takes no marks must not hold up its files.
    fn note(&self, outcome: anyhow::Result<()>) {
        if let Err(error) = outcome {
            let notice = format!("the connector cannot note in the folder which file it reads: {error:#}");
            self.directory.health.keep_notice("the folder", &notice);
        }
    }
}
