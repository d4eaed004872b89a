//! Finds out from which time history must be sent again after a gap.
//!
//! Sending all history again would take days. So a gap reaches back by a fixed time, and beyond that only as far as the
//! files that were delivered or undone during it.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Import, ListImportsRequest, Twin};
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::district_of;
use kvarter_kit::{through_outages, time};

use crate::device_histories::if_readable;

/// The list of imports has neither late readings of gateways and polls, nor the files that a restore has lost. These are
/// mostly about the last month for a meter's use, and otherwise about the day before.
pub(crate) const COUNTER_LOOKBACK: SignedDuration = SignedDuration::from_hours(35 * 24);
pub(crate) const LOOKBACK: SignedDuration = SignedDuration::from_hours(2 * 24);
/// A delivery that began this long before a gap may have been completed within it.
const DELIVERY_TIME_MAX: SignedDuration = SignedDuration::from_hours(24);

/// The earliest reading of the files that one gap has missed, by district and attribute.
#[derive(Default)]
pub(crate) struct MissedFiles(BTreeMap<String, BTreeMap<String, Timestamp>>);

impl MissedFiles {
    /// The time from which `attribute` of `twin` is sent again, if the gap began at `gap`.
    pub(crate) async fn begin(
        &mut self,
        client: &Client,
        gap: Timestamp,
        twin: &Twin,
        attribute: &str,
        is_counter: bool,
    ) -> anyhow::Result<Timestamp> {
        let mut begin = gap.checked_sub(if is_counter { COUNTER_LOOKBACK } else { LOOKBACK })?;
        let names = twin.former_names.iter().map(|former| &former.name).chain(twin.device.iter().map(|it| &it.name));
        for district in names.filter_map(|name| district_of(name)) {
            if !self.0.contains_key(district) {
                let request = ListImportsRequest { parent: DistrictName::in_full(district), id: String::new() };
                let listed = if_readable(Box::pin(through_outages(|| client.imports(request.clone()))).await)?;
                self.0.insert(district.to_owned(), earliest_changes(listed.unwrap_or_default().imports, gap));
            }
            begin = self.0[district].get(attribute).map_or(begin, |first| begin.min(*first));
        }
        Ok(begin)
    }
}

/// Whether `import` has readings, and may have been stored or undone in a gap that began at `gap`.
pub(crate) fn is_changed_since(import: &Import, gap: Timestamp) -> bool {
    let changed = import.undo_time.or(import.create_time).map(time::from_message);
    import.list.is_none() && changed.is_some_and(|changed| gap.duration_since(changed) <= DELIVERY_TIME_MAX)
}

fn earliest_changes(imports: Vec<Import>, gap: Timestamp) -> BTreeMap<String, Timestamp> {
    let mut earliest = BTreeMap::new();
    // What a person imports is not sent in messages, but its undo is.
    let is_sent = |import: &Import| !import.connector.is_empty() || import.undo_time.is_some();
    for import in imports.into_iter().filter(|import| is_sent(import) && is_changed_since(import, gap)) {
        let Some(first) = import.first_time.map(time::from_message) else { continue };
        for attribute in import.attributes {
            earliest.entry(attribute).and_modify(|known| *known = first.min(*known)).or_insert(first);
        }
    }
    earliest
}
