//! What moves leave behind, by name: where a device went, where one came from, and what was decided about arrivals.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Target;
use kvarter_cluster::{DamagedBytes, LogIndex, PageContent};
use kvarter_conventions::district_of_short;
use xxhash_rust::xxh3::xxh3_64;

use crate::message::{self, Arrival, Departure, Failure, FailureCause, FailureReason, FormerName, NameRecord};
use crate::state::page;
use crate::{ShardState, TwinRef};

const PAGES: u64 = 4_096;

/// A move usually takes three commits.
const PENDING_RETRY: Duration = Duration::from_millis(100);

#[derive(Clone, Default)]
pub(crate) struct MovesPage {
    records: BTreeMap<String, Arc<NameRecord>>,
}

impl MovesPage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::MovesPage| page.format)?;
        Ok(Self { records: decoded.records.into_iter().map(|it| (it.name.clone(), Arc::new(it))).collect() })
    }
}

impl PageContent for MovesPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let records = self.records.values().map(|record| NameRecord::clone(record)).collect();
        page::append(&message::MovesPage { format: page::FORMAT, records }, buffer);
    }
}

fn page_of(name: &str) -> u32 {
    (xxh3_64(name.as_bytes()) % PAGES) as u32
}

impl ShardState {
    pub fn name_record(&self, name: &str) -> Option<&NameRecord> {
        self.moves.page(page_of(name))?.records.get(name).map(Arc::as_ref)
    }

    /// Those on the pages that entries after `index` have changed. `None`: all.
    pub fn name_records(&self, index: Option<LogIndex>) -> impl Iterator<Item = &NameRecord> {
        self.moves.changed_after(index).flat_map(|(_, page)| page.records.values().map(Arc::as_ref))
    }

    /// The latest arrival of a moved device under a name that it has left again.
    pub fn intermediate_arrival_us(&self) -> Option<i64> {
        self.name_records(None).flat_map(|record| record.former_names.iter().skip(1)).map(|it| it.since_us).max()
    }

    pub(crate) fn departure(&self, name: &str) -> Option<&Departure> {
        self.name_record(name)?.departure.as_ref()
    }

    /// Scans all names.
    pub(crate) fn departures(&self) -> impl Iterator<Item = &Departure> {
        self.name_records(None).filter_map(|record| record.departure.as_ref())
    }

    /// Whether a device has moved to this name, and has it still or was retired under it.
    pub(crate) fn has_former_names(&self, name: &str) -> bool {
        self.name_record(name).is_some_and(|record| !record.former_names.is_empty())
    }

    /// Creates the record if necessary, and deletes it if the change leaves it empty.
    pub(crate) fn change_name_record(&mut self, name: &str, index: LogIndex, change: impl FnOnce(&mut NameRecord)) {
        let records = &mut self.moves.page_mut(page_of(name), index).records;
        let empty = NameRecord { name: name.to_owned(), ..NameRecord::default() };
        let mut record = records.remove(name).map_or_else(|| empty.clone(), Arc::unwrap_or_clone);
        change(&mut record);
        if record != empty {
            records.insert(empty.name, Arc::new(record));
        }
    }
}

impl<'a> TwinRef<'a> {
    /// The oldest first.
    pub fn former_names(self) -> &'a [FormerName] {
        self.state.name_record(self.name()).map_or(&[], |record| &record.former_names)
    }

    /// Whether it had a gateway before its move, and none has attached it since. Its arrival sets both times.
    pub(crate) fn awaits_gateway(self) -> bool {
        self.twin.session_us == self.registered_us() && self.session().is_none() && !self.former_names().is_empty()
    }
}

impl Departure {
    /// Whether its shard has yet to learn that the device has arrived.
    pub fn is_pending(&self) -> bool {
        self.copy.is_some()
    }

    /// Rises from one departure from a name to the next.
    pub(crate) fn sequence(&self) -> (u64, u32) {
        (self.epoch, self.device)
    }

    /// The district in which the device needs room. `None`: it stays in its own.
    pub(crate) fn new_district(&self) -> Option<&str> {
        Some(district_of_short(&self.to)).filter(|district| *district != district_of_short(&self.from))
    }

    /// That of the twin that has left.
    pub(crate) fn access_target(&self) -> Target<'_> {
        Target { name: &self.from, kind: &self.kind, labels: &self.labels }
    }

    pub(crate) fn moved(&self) -> message::Moved {
        message::Moved { to: self.to.clone(), is_pending: self.is_pending() }
    }

    /// The answer to a request for the old name.
    pub fn refusal(&self) -> Failure {
        let Self { from, to, .. } = self;
        let failure = if self.is_pending() {
            Failure::overloaded(format!("device `{from}` is being moved to `{to}`: try again"), PENDING_RETRY)
        } else {
            let text = format!("device `{from}` has moved to `{to}`: use that name");
            Failure { cause: FailureCause::Moved.into(), ..Failure::new(FailureReason::NotFound, text) }
        };
        Failure { missing: from.clone(), moved: Some(Box::new(self.moved())), ..failure }
    }
}

impl Arrival {
    /// That of its departure.
    pub(crate) fn sequence(&self) -> (u64, u32) {
        (self.epoch, self.device)
    }

    pub(crate) fn is_refused(&self) -> bool {
        !self.refusal.is_empty()
    }
}
