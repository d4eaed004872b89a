//! The records of device moves, by name: where a device went, which names it had before, and whether its arrival was
//! accepted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Target;
use kvarter_cluster::{DamagedBytes, LogIndex, PageContent};
use kvarter_conventions::district_of_short;
use xxhash_rust::xxh3::xxh3_64;

use crate::message::{self, Arrival, Departure, Failure, FailureCause, FailureReason, FormerName, NameRecord};
use crate::twins::state::page;
use crate::{ShardState, TwinRef};

const PAGES: u64 = 4_096;

/// How long a caller should wait before retrying a request for a device that is being moved. A move usually takes three
/// commits.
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

    /// Returns the records of device moves (renames), one per name. With `Some(index)`, only the storage pages that
    /// were changed after that log entry are read.
    pub fn name_records(&self, index: Option<LogIndex>) -> impl Iterator<Item = &NameRecord> {
        self.moves.changed_after(index).flat_map(|(_, page)| page.records.values().map(Arc::as_ref))
    }

    /// Looks at the devices that were moved (renamed) more than once, and returns the latest time at which one got an
    /// intermediate name. For moves from A to B to C, that is when the device became B.
    pub fn intermediate_arrival_us(&self) -> Option<i64> {
        self.name_records(None).flat_map(|record| record.former_names.iter().skip(1)).map(|it| it.since_us).max()
    }

    pub(crate) fn departure(&self, name: &str) -> Option<&Departure> {
        self.name_record(name)?.departure.as_ref()
    }

    /// Returns the records of all devices that were moved away from a name in this shard. This scans the records of all
    /// moves.
    pub(crate) fn departures(&self) -> impl Iterator<Item = &Departure> {
        self.name_records(None).filter_map(|record| record.departure.as_ref())
    }

    /// Whether the device called `name`, retired or not, got that name by being moved from another one.
    pub(crate) fn has_former_names(&self, name: &str) -> bool {
        self.name_record(name).is_some_and(|record| !record.former_names.is_empty())
    }

    /// Applies `change` to the record of `name`. Creates the record if necessary, and deletes it if the change leaves
    /// it empty.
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
    /// The names that the device had before its moves, the oldest first.
    pub fn former_names(self) -> &'a [FormerName] {
        self.state.name_record(self.name()).map_or(&[], |record| &record.former_names)
    }

    /// Whether the device had a gateway before it was moved to its current name, and no gateway has connected it since.
    /// A move marks this case by setting `session_us` to the registration time.
    pub(crate) fn awaits_gateway(self) -> bool {
        self.twin.session_us == self.registered_us() && self.session().is_none() && !self.former_names().is_empty()
    }
}

impl Departure {
    /// Whether the source shard has yet to learn that the device has arrived.
    pub fn is_pending(&self) -> bool {
        self.copy.is_some()
    }

    /// A key for ordering the moves away from one name: a later move has a higher key. Only a rename can give the name
    /// to a device with a lower number than its previous bearer had.
    pub(crate) fn sequence(&self) -> (u64, u64, u32) {
        (self.epoch, self.renames, self.device)
    }

    /// The district that the device moves into, or `None` if it stays in its district.
    pub(crate) fn new_district(&self) -> Option<&str> {
        Some(district_of_short(&self.to)).filter(|district| *district != district_of_short(&self.from))
    }

    /// The name, kind and labels of the twin that has left, for permission checks.
    pub(crate) fn access_target(&self) -> Target<'_> {
        Target { name: &self.from, kind: &self.kind, labels: &self.labels }
    }

    pub(crate) fn moved(&self) -> message::Moved {
        message::Moved { to: self.to.clone(), is_pending: self.is_pending() }
    }

    /// The failure with which a request for the old name is answered.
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
    /// Returns a key for ordering a device's moves: a later move has a higher key. The source shard has the same key
    /// for this move.
    pub(crate) fn sequence(&self) -> (u64, u64, u32) {
        (self.epoch, self.renames, self.device)
    }

    pub(crate) fn is_refused(&self) -> bool {
        !self.refusal.is_empty()
    }
}
