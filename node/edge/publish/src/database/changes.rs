//! Gathers what some facts of the feed mean for the database, and writes it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{AttributeReported, Fact, HistoryChangeCause, HistoryChanged, fact};
use kvarter_kit::time;
use tokio_postgres::Transaction;

use super::catalog::StoredCatalog;
use super::devices::{self, Retirement};
use super::erasure::{self, ErasedValues};
use super::pending::{self, PendingSpan, SpanCause};
use super::rows::{self, CurrentRow, DeviceKey, ReadingRow, SeriesKey, device_key, quality_name};
use crate::history::hull;
use crate::missed::LOOKBACK;
use crate::revision::TICK;
use crate::source::CLOCK_MARGIN;

/// An older reading is taken from history, which names its import. Only then could an undo find it after its expiry.
const DIRECT_AGE_MAX: SignedDuration = SignedDuration::from_hours(24);

#[derive(Default)]
pub(super) struct FeedChanges {
    readings: BTreeMap<(SeriesKey, SystemTime), ReadingRow>,
    values: BTreeMap<SeriesKey, CurrentRow>,
    /// The times of the readings that only history can place, by device and attribute.
    late: BTreeMap<(DeviceKey, String), Range<Timestamp>>,
    spans: Vec<PendingSpan>,
    erasures: Vec<ErasedValues>,
    retirements: Vec<Retirement>,
    /// The devices whose twins have to be read again.
    pub(super) outdated: BTreeSet<DeviceKey>,
}

impl FeedChanges {
    pub(super) fn reading_count(&self) -> usize {
        self.readings.len()
    }

    pub(super) fn add(&mut self, fact: &Fact, catalog: &StoredCatalog) {
        let Some(device) = device_key(&fact.device_id) else { return };
        let is_published = catalog.kinds.contains_key(&fact.kind);
        match &fact.fact {
            Some(fact::Fact::AttributeReported(reported)) => {
                if let Some(number) = catalog.number(&fact.kind, &reported.attribute) {
                    self.add_reading(fact, (device, number), reported);
                }
            }
            Some(fact::Fact::HistoryChanged(changed)) => self.add_change(fact, device, changed),
            Some(fact::Fact::DeviceRetired(_)) if fact.moved_to.is_empty() => {
                self.retirements.push(Retirement { key: device, retire_time: time_of(fact) });
            }
            Some(fact::Fact::DeviceRegistered(_) | fact::Fact::DeviceRetired(_)) if is_published => {
                self.outdated.insert(device);
                // It may have been outside of the selection too briefly for a census to notice.
                if fact.entered {
                    let span = time_of(fact) - LOOKBACK..time_of(fact) + CLOCK_MARGIN;
                    self.spans.extend(PendingSpan::of_all(device, &catalog.kinds[&fact.kind], &span, SpanCause::Added));
                }
            }
            Some(fact::Fact::DesiredChanged(changed)) if is_published => {
                let names = changed.set.iter().chain(&changed.ended).map(|it| &it.attribute).chain(&changed.clear);
                let mut attributes = names.filter_map(|name| catalog.kinds[&fact.kind].attributes.get(name));
                self.outdated.extend(attributes.any(|attribute| attribute.property).then_some(device));
            }
            _ => {}
        }
    }

    fn add_reading(&mut self, fact: &Fact, series: SeriesKey, reported: &AttributeReported) {
        let Some((value, observed)) = reported.value.as_ref().zip(reported.observe_time) else { return };
        let observed = time::from_message(observed);
        let row = ReadingRow::new(series, observed, value, quality_name(reported.quality()));
        if !reported.late {
            let mut current = CurrentRow::new(row.clone());
            current.open_from =
                self.values.get(&series).map_or(current.open_from, |it| it.open_from.min(current.open_from));
            self.values.insert(series, current);
        }
        if reported.late || fact.imported || time_of(fact).duration_since(observed) > DIRECT_AGE_MAX {
            let span = observed..observed + TICK;
            let known = self.late.entry((series.0, reported.attribute.clone())).or_insert_with(|| span.clone());
            *known = hull(known, &span);
        } else {
            self.readings.insert((series, row.time), row);
        }
    }

    fn add_change(&mut self, fact: &Fact, device: DeviceKey, changed: &HistoryChanged) {
        let Some((begin, end)) = changed.begin_time.zip(changed.end_time) else { return };
        let [begin, end] = [begin, end].map(time::from_message);
        let cause = match changed.cause() {
            HistoryChangeCause::Erased | HistoryChangeCause::Removed => {
                self.erasures.push(ErasedValues::new(device, &fact.kind, Some(&changed.attribute), [begin, end]));
                SpanCause::Withdrawn
            }
            HistoryChangeCause::Undone => SpanCause::Withdrawn,
            _ => SpanCause::Replaced,
        };
        // The twin may have lost its current value.
        self.outdated.extend((cause == SpanCause::Withdrawn).then_some(device));
        self.spans.push(PendingSpan::new(device, &changed.attribute, &(begin..end), cause));
    }

    /// Leaves out the readings before `kept_from`.
    pub(super) async fn write(mut self, transaction: &Transaction<'_>, kept_from: Timestamp) -> anyhow::Result<()> {
        self.readings.retain(|(_, time), _| *time >= time::system_time(kept_from));
        rows::add_partitions(transaction, self.readings.values()).await?;
        rows::merge(transaction, self.readings.values()).await?;
        rows::merge(transaction, self.values.values()).await?;
        erasure::apply(transaction, &self.erasures).await?;
        devices::retire(transaction, &self.retirements).await?;
        let late =
            self.late.iter().map(|((device, name), span)| PendingSpan::new(*device, name, span, SpanCause::Added));
        self.spans.extend(late);
        pending::add(transaction, &self.spans).await
    }
}

pub(super) fn time_of(fact: &Fact) -> Timestamp {
    time::from_message(fact.time.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_harness::{kinds, reported};

    #[test]
    fn only_new_readings_are_stored_directly_and_the_others_are_left_to_history() {
        let catalog = StoredCatalog::numbered(kinds());
        let level =
            |number| Fact { device_id: "dev_0000000000000007".to_owned(), ..reported("bin", "fillingLevel", number) };
        let mut changes = FeedChanges::default();
        for fact in [level(8), level(9), Fact { imported: true, ..level(5) }, Fact { imported: true, ..level(2) }] {
            changes.add(&fact, &catalog);
        }
        changes.add(&Fact { device_id: level(0).device_id, ..reported("bin", "fullAt", 9) }, &catalog);
        assert_eq!(changes.reading_count(), 2);
        let [two, five] = [2, 5].map(|second| Timestamp::from_second(second).unwrap());
        assert_eq!(Vec::from_iter(changes.late), [((7, "fillingLevel".to_owned()), two..five + TICK)]);
    }
}
