//! The notifier's directory: its id, and a file with the ledger of each receiver.

use std::fs::{File, TryLockError};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, bail};
use kvarter_kit::file::replace_file;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep};

use super::ledger::Ledger;
use super::migration;
use super::receiver::Receiver;

const ID_FILE: &str = "notifier.id";
/// Time for a predecessor to exit.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Store {
    pub(super) dir: PathBuf,
    notifier: String,
    _lock: File,
}

impl Store {
    /// Fails if another notifier uses the directory.
    pub(super) async fn open(dir: &Path) -> anyhow::Result<Self> {
        Self::lock(dir).await.with_context(|| dir.display().to_string())
    }

    async fn lock(dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let mut file = File::options().read(true).append(true).create(true).open(dir.join(ID_FILE))?;
        let deadline = Instant::now() + LOCK_TIMEOUT;
        loop {
            match file.try_lock() {
                Ok(()) => break,
                Err(TryLockError::WouldBlock) if Instant::now() < deadline => sleep(LOCK_PAUSE).await,
                Err(TryLockError::WouldBlock) => {
                    bail!("another notifier uses this directory: give each its own --dir or --state-dir")
                }
                Err(TryLockError::Error(error)) => return Err(error.into()),
            }
        }
        let mut notifier = std::io::read_to_string(&file)?;
        if notifier.is_empty() {
            notifier = format!("{:016x}", kvarter_kit::random());
            file.write_all(notifier.as_bytes())?;
        }
        Ok(Self { dir: dir.to_owned(), notifier, _lock: file })
    }

    /// Identifies this notifier across restarts, so that it resumes its leases at once.
    pub(super) fn notifier(&self) -> &str {
        &self.notifier
    }

    /// The ledgers of `receivers`, in their order.
    pub(super) fn load(&self, receivers: &[Receiver]) -> anyhow::Result<Vec<Ledger>> {
        migration::convert_state_files(self, receivers)?;
        receivers.iter().map(|receiver| Ok(read(&self.path(receiver))?.unwrap_or_default())).collect()
    }

    pub(super) fn save(&self, receiver: &Receiver, ledger: &Ledger) -> anyhow::Result<()> {
        let path = self.path(receiver);
        replace_file(&path, &serde_json::to_vec(ledger)?).with_context(|| format!("cannot write {}", path.display()))
    }

    fn path(&self, receiver: &Receiver) -> PathBuf {
        let address = receiver.mail_address().map(|address| format!(".{}", address.replace('/', "%2F")));
        self.dir.join(format!("{}{}.ledger.json", receiver.name, address.unwrap_or_default()))
    }
}

/// `None`: there is no such file.
pub(super) fn read<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    let damaged = || format!("{} is damaged; delete it, and its receiver gets all active alarms again", path.display());
    match std::fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes).with_context(damaged),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| path.display().to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::notice::Event;
    use super::super::test_harness::{alarm, config};
    use super::*;
    use crate::record::{Alarm, Severity, State};

    const TEAM: &str = "[[receiver]]\nname = 'team'\nmail = ['a@example.org', 'b@example.org']
        [mail_server]\nserver = 'smtp://mail.example'\nfrom = 'city@example.org'";

    #[tokio::test]
    async fn a_released_state_file_is_continued_for_each_address() {
        let dir = tempfile::tempdir().unwrap();
        let released = r#"{"active":[5,"raised"],"ends":[5,"raised"],"late":[5,"escalated"],"over":[5,"cleared"]}"#;
        std::fs::write(dir.path().join("team.json"), released).unwrap();
        let in_state = |name, state| Alarm { state, ..alarm(name) };
        let alarms = [
            alarm("active"),
            in_state("ends", State::Cleared),
            in_state("late", State::Escalated),
            in_state("over", State::Cleared),
            alarm("new"),
        ];
        for _start in 0..2 {
            let ledgers = Store::open(dir.path()).await.unwrap().load(&config(TEAM).receivers).unwrap();
            assert_eq!(ledgers.len(), 2);
            for mut ledger in ledgers {
                let changes = ledger.changes(&alarms.each_ref(), Severity::Medium, 100);
                let changes: Vec<_> = changes.iter().map(|change| (change.event, &*change.alarm.name)).collect();
                assert_eq!(changes, [(Event::Raised, "new"), (Event::Cleared, "ends")]);
            }
        }
    }

    #[tokio::test]
    async fn a_damaged_state_file_is_named_and_kept() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("team.json"), "{").unwrap();
        let error = Store::open(dir.path()).await.unwrap().load(&config(TEAM).receivers).unwrap_err();
        assert!(error.to_string().contains("team.json is damaged; delete it"), "{error}");
        assert!(dir.path().join("team.json").exists());
    }

    #[tokio::test(start_paused = true)]
    async fn a_directory_has_one_notifier_at_a_time_and_keeps_its_id() {
        let dir = tempfile::tempdir().unwrap();
        let first = Store::open(dir.path()).await.unwrap();
        let error = Store::open(dir.path()).await.err().unwrap();
        assert!(format!("{error:#}").contains("another notifier uses this directory"));
        let id = first.notifier().to_owned();
        drop(first);
        assert_eq!(Store::open(dir.path()).await.unwrap().notifier(), id);
    }
}
