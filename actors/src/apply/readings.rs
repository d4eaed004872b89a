//! Facts about readings. This is the hot path of every replica.

use kvarter_cluster::LogIndex;

use crate::reading::ReadingMark;
use crate::state::commands::Moment;
use crate::state::{page, recent};
use crate::{AttributeNumber, ShardState, StreamId, message};

impl ShardState {
    pub(super) fn apply_readings_reported(&mut self, index: LogIndex, fact: &message::ReadingsReported) {
        let Some(readings) = &fact.readings else { return };
        let marked = readings.iter().zip(fact.mark.iter().copied().map(ReadingMark));
        let mut rows = marked.filter(|(_, mark)| !mark.is_imported()).peekable();
        while let Some((first, _)) = rows.peek() {
            let (number, slot) = page::place(first.device.0, recent::PER_PAGE);
            if self.recent.page(number).is_none_or(|page| page.kind(slot).is_none()) {
                rows.next();
                continue;
            }
            // Taking a page for a change costs more than a reading, so successive readings of a page do it once.
            let page = self.recent.page_mut(number, index);
            while let Some((reading, mark)) = rows.next_if(|(next, _)| next.device.0 / recent::PER_PAGE == number) {
                let (_, slot) = page::place(reading.device.0, recent::PER_PAGE);
                if page.kind(slot).is_some()
                    && let Some(attribute) = AttributeNumber::from_message(reading.attribute)
                    && let Some(value) = reading.value
                {
                    page.report(slot, attribute, reading.observed_us, value, mark);
                }
            }
        }
    }

    pub(super) fn apply_readings_accepted(&mut self, moment: Moment, fact: &message::ReadingsAccepted) {
        let counters = &mut self.header_mut(moment.index).counters;
        counters.readings_stored += fact.stored;
        counters.readings_late += fact.late;
        counters.readings_duplicate += fact.duplicate;
        counters.readings_rejected += fact.rejected;
        let id = StreamId::from_message(&fact.stream);
        let Some(stream) = id.and_then(|id| self.stream_mut(id, moment.index)) else { return };
        stream.used_us = moment.time_us;
        let totals = &mut stream.totals;
        totals.sequence = totals.sequence.max(fact.sequence);
        totals.stored += fact.stored;
        totals.late += fact.late;
        totals.duplicate += fact.duplicate;
        totals.rejected += fact.rejected;
    }
}
