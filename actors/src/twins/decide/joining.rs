//! Merges the readings that several gateway streams contribute to one log entry into a single fact (an event in the
//! entry). Pure.
//!
//! For each fact with readings, every replica decodes, keeps and frees six columns, which costs more than a few
//! readings do. Joining only moves readings ahead of the facts with other streams' totals. So the readings keep their
//! order, and all other facts that the feed shows keep their positions.
//!
//! Joining shrinks an entry of 300 requests with one number each from 20.1 to 12.6 kB, and makes decoding it four times
//! as fast.

use crate::message::{self, fact::Fact};
use crate::twins::reading::ReadingMark;

/// Larger facts are not joined: copying their readings would cost more than it saves.
const PART_READINGS_MAX: usize = 32;

/// Joins neighbouring facts with readings. The result has the same effect as `facts`.
pub(super) fn join_readings(facts: Vec<message::Fact>) -> Vec<message::Fact> {
    let mut joined: Vec<message::Fact> = Vec::with_capacity(facts.len());
    // The index of the fact (log event) that further readings may be appended to: the last one that is not a
    // `ReadingsAccepted`, which only holds a stream's counters.
    let mut open = 0;
    for mut fact in facts {
        let follows_totals = open + 1 < joined.len();
        match &mut fact.fact {
            Some(Fact::ReadingsAccepted(_)) => {}
            Some(Fact::ReadingsReported(part)) if follows_totals => {
                if take(&mut joined[open], part) {
                    continue;
                }
                open = joined.len();
            }
            _ => open = joined.len(),
        }
        joined.push(fact);
    }
    joined
}

/// Moves the readings of `part` to the end of `fact`, and returns whether that was possible.
fn take(fact: &mut message::Fact, part: &mut message::ReadingsReported) -> bool {
    let Some(Fact::ReadingsReported(whole)) = &mut fact.fact else { return false };
    if part.mark.len() > PART_READINGS_MAX || is_import(whole) || is_import(part) {
        return false;
    }
    let (Some(readings), Some(added)) = (&mut whole.readings, &mut part.readings) else { return false };
    // Times of readings are stored as offsets from `base_us`. Do not append if that is negative, because the offsets
    // could overflow.
    if readings.base_us < 0 {
        return false;
    }
    readings.append(std::mem::take(added));
    whole.mark.append(&mut part.mark);
    true
}

/// Whether the fact has imported or delivered readings. It is never joined, because the history assigns all its
/// readings to one import.
fn is_import(reported: &message::ReadingsReported) -> bool {
    reported.mark.first().copied().map(ReadingMark).is_some_and(|mark| mark.is_imported() || mark.is_delivered())
}

#[cfg(test)]
mod tests {
    use kvarter_control::ValueRef;
    use proptest::prelude::*;

    use super::*;
    use crate::twins::request::samples::NOW_US;
    use crate::{AttributeNumber, DeviceNumber, ordinals};

    fn fact(fact: Fact) -> message::Fact {
        message::Fact { fact: Some(fact), ..message::Fact::default() }
    }

    fn totals() -> message::Fact {
        fact(Fact::ReadingsAccepted(message::ReadingsAccepted::default()))
    }

    /// A fact with `count` readings of one device, alternating between texts and numbers.
    fn reported(device: u32, count: u16, base_us: i64, mark: ReadingMark) -> message::Fact {
        let mut readings = message::Readings { base_us, ..message::Readings::default() };
        for row in 0..count {
            let text = format!("{device}/{row}");
            let value = if row % 2 == 0 { ValueRef::Text(&text) } else { ValueRef::Number(row.into()) };
            readings.push(DeviceNumber(device), AttributeNumber(row), NOW_US + i64::from(row), value);
        }
        let mark = vec![mark.0; count.into()];
        fact(Fact::ReadingsReported(message::ReadingsReported { readings: Some(readings), mark }))
    }

    fn any_fact() -> impl Strategy<Value = message::Fact> {
        let marks = [ReadingMark::new(true, false), ReadingMark::new(false, true), ReadingMark::imported(true)];
        let bases = prop::sample::select(vec![i64::MIN, 0, NOW_US, i64::MAX]);
        let readings = (0..9u32, 1..40u16, bases, prop::sample::select(marks.to_vec()));
        prop_oneof![
            4 => readings.prop_map(|(device, count, base_us, mark)| reported(device, count, base_us, mark)),
            4 => Just(totals()),
            1 => Just(fact(Fact::LeadershipBegan(message::LeadershipBegan::default()))),
        ]
    }

    /// Describes what a subscriber would see of `facts`: each reading with its flags and whether it is imported, and
    /// each other event with its position in the log entry. The streams' counters (`ReadingsAccepted`) are left out.
    fn shown(facts: &[message::Fact]) -> Vec<String> {
        let mut shown = Vec::new();
        let mut ordinal = 0;
        for fact in facts {
            match &fact.fact {
                Some(Fact::ReadingsReported(reported)) => {
                    let rows = reported.readings.iter().flat_map(message::Readings::iter).zip(&reported.mark);
                    shown.extend(rows.map(|row| format!("{row:?} {}", is_import(reported))));
                }
                Some(Fact::ReadingsAccepted(_)) => {}
                other => shown.push(format!("{other:?} {ordinal}")),
            }
            ordinal += ordinals(fact);
        }
        shown.push(format!("{ordinal} in all"));
        shown
    }

    #[test]
    fn single_readings_of_many_streams_become_one_fact_before_their_totals() {
        let request = |device| [reported(device, 1, NOW_US, ReadingMark::new(true, false)), totals()];
        let joined = join_readings((0..3).flat_map(request).collect());
        assert_eq!(joined.iter().map(ordinals).collect::<Vec<_>>(), [3, 1, 1, 1]);
    }

    proptest! {
        #[test]
        fn joining_changes_no_reading_and_no_position_of_another_fact(facts in prop::collection::vec(any_fact(), 0..12)) {
            prop_assert_eq!(shown(&join_readings(facts.clone())), shown(&facts));
        }
    }
}
