//! Converts the state files of the first notifiers into ledgers.

use std::collections::BTreeMap;

use anyhow::Context as _;

use super::ledger::Ledger;
use super::notice::{Change, Event};
use super::receiver::Receiver;
use super::store::{Store, read};
use crate::record::{Alarm, Severity, State};

/// When each alarm was raised, and its last event. All addresses of a receiver shared one file.
type StateFile = BTreeMap<String, (i64, Event)>;

/// Stores a ledger for each of `receivers` that has a state file, and then deletes those files.
pub(super) fn convert_state_files(store: &Store, receivers: &[Receiver]) -> anyhow::Result<()> {
    let path_of = |receiver: &Receiver| store.dir.join(format!("{}.json", receiver.name));
    for receiver in receivers {
        if let Some(file) = read(&path_of(receiver))? {
            store.save(receiver, &ledger_of(file, receiver.severity))?;
        }
    }
    for path in receivers.iter().map(path_of).filter(|path| path.exists()) {
        std::fs::remove_file(&path).with_context(|| path.display().to_string())?;
    }
    Ok(())
}

/// The descriptions stay empty until the next list of alarms supplies them.
fn ledger_of(file: StateFile, severity: Severity) -> Ledger {
    let mut ledger = Ledger::default();
    ledger.has_baseline = true;
    for (name, (raised_s, event)) in file {
        let state = if event == Event::Escalated { State::Escalated } else { State::Active };
        let alarm = Alarm { raised_s, state, ..Alarm::local(&name, severity, &name, String::new()) };
        ledger.confirm(&Change { event, alarm });
    }
    ledger
}
