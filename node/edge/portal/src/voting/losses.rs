//! Finds and reports which confirmed ballots a count lacks.
//!
//! Each ballot leaves an empty file, named by its receipt, in a directory of its round. That outlasts a restore to a
//! time before the round had its key. A restored store lacks the latest notes, so the periods of restores are shown
//! too.

use std::collections::BTreeSet;
use std::ops::Range;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::Restore;
use kvarter_conventions::portal_store::VOTES;
use serde::{Deserialize, Serialize};

use super::migration;
use super::round::Round;
use crate::store::Store;
use crate::{Language, Problem, secret, text};

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Losses {
    ballots: usize,
    /// Earlier releases noted boxes instead of ballots.
    pub(super) boxes: usize,
    /// When ballots may have been cast that a restore has lost, in seconds since 1970.
    periods: Vec<Range<i64>>,
    /// The count is of another timeline, and no key was left to repeat it.
    pub(super) predates_restore: bool,
}

pub(super) async fn note_ballot(store: &Store, round: &Round, receipt: &str) -> Result<(), Problem> {
    store.write(&format!("{}/{receipt}", notes_of(round)), "").await
}

/// A later round of the same name has its own.
fn notes_of(round: &Round) -> String {
    format!("{VOTES}/cast/{}", secret::digest([&round.id, &round.registered_at().as_second().to_string()]))
}

impl Losses {
    /// `receipts` are those of the counted ballots, and `filled` the names of their boxes.
    pub(super) async fn find(
        store: &Store,
        round: &Round,
        receipts: &BTreeSet<String>,
        filled: &[String],
        restores: &[Restore],
    ) -> Result<Self, Problem> {
        let ballots = store.list(&notes_of(round)).await?.iter().filter(|note| !receipts.contains(*note)).count();
        let boxes = migration::find_lost_boxes(store, round, filled).await?;
        Ok(Self { ballots, boxes, periods: periods(&round.open_time(), restores), predates_restore: false })
    }

    /// Empty if nothing is lost.
    pub(super) fn in_words(&self, language: Language, zone: &TimeZone) -> Vec<String> {
        let Self { ballots, boxes, periods, predates_restore } = self;
        let mut sentences = Vec::new();
        if *ballots > 0 {
            sentences.push(text!(language, "portal-result-lost-ballots", ballots = *ballots));
        }
        if *boxes > 0 {
            sentences.push(text!(language, "portal-result-lost-boxes", boxes = *boxes));
        }
        for period in periods {
            let [from, until] = [period.start, period.end].map(|time_s| moment(time_s, zone));
            sentences.push(text!(language, "portal-result-restored", from = from, until = until));
        }
        if *predates_restore {
            sentences.push(text!(language, "portal-result-before-restore"));
        }
        sentences
    }
}

fn moment(time_s: i64, zone: &TimeZone) -> String {
    let time = Timestamp::from_second(time_s).unwrap_or_default();
    time.to_zoned_datetime(zone.clone()).strftime("%Y-%m-%d %H:%M %Z").to_string()
}

/// The parts of `open` that lie between the state of a restore and its confirmation.
fn periods(open: &Range<Timestamp>, restores: &[Restore]) -> Vec<Range<i64>> {
    let mut periods = Vec::<Range<i64>>::new();
    for restore in restores {
        let start = restore.state_time.map_or(0, |time| time.seconds).max(open.start.as_second());
        // One that was never confirmed is an ancestor of the next, and is lost until that ends.
        let later = restores.iter().skip_while(|other| !std::ptr::eq(*other, restore));
        let confirmed = later.filter_map(|later| later.confirm_time).next();
        let end = confirmed.map_or(i64::MAX, |time| time.seconds).min(open.end.as_second());
        match periods.last_mut() {
            _ if start >= end => {}
            Some(last) if start <= last.end => *last = last.start.min(start)..last.end.max(end),
            _ => periods.push(start..end),
        }
    }
    periods
}

#[cfg(test)]
mod tests {
    use super::super::round::tests::round;
    use super::*;
    use crate::store::tests::claimed;

    fn restore(state_s: i64, confirm_s: Option<i64>) -> Restore {
        let mut restore = Restore::default();
        restore.state_time.get_or_insert_default().seconds = state_s;
        if let Some(confirm_s) = confirm_s {
            restore.confirm_time.get_or_insert_default().seconds = confirm_s;
        }
        restore
    }

    #[test]
    fn only_the_time_in_which_the_round_was_open_is_shown() {
        let open = Timestamp::constant(100, 0)..Timestamp::constant(200, 0);
        let outside = [restore(10, Some(100)), restore(200, Some(300))];
        assert_eq!(periods(&open, &outside), []);
        let inside = [restore(90, Some(110)), restore(130, None), restore(140, Some(150)), restore(190, Some(300))];
        assert_eq!(periods(&open, &inside), [100..110, 130..150, 190..200]);
    }

    #[tokio::test(start_paused = true)]
    async fn ballots_under_an_earlier_key_are_lost_but_those_cast_again_or_without_a_note_are_not() {
        let directory = tempfile::tempdir().unwrap();
        let store = claimed(&directory);
        let before = round(&[("ballotKey", "1f")], &[]);
        let after = round(&[("ballotKey", "2e")], &[("sealedAt", 7_200)]);
        for (round, receipt) in [(&before, "A"), (&before, "B"), (&after, "C"), (&after, "C")] {
            note_ballot(&store, round, receipt).await.unwrap();
        }
        let counted = ["C".to_owned(), "D".to_owned()].into();
        let losses = Losses::find(&store, &after, &counted, &[], &[restore(60, Some(9_000))]).await.unwrap();
        let text = losses.in_words(kvarter_languages::test_harness::language("en"), &TimeZone::UTC).join(" ");
        assert!(text.contains("lost before the count: 2."), "{text}");
        assert!(text.contains("from 1970-01-01 00:01 UTC to 1970-01-01 02:00 UTC"), "{text}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_box_of_an_earlier_release_that_is_gone_or_was_begun_again_is_lost() {
        let directory = tempfile::tempdir().unwrap();
        let store = claimed(&directory);
        let round = round(&[("ballotKey", "1f")], &[]);
        let filled = ["city/kept", "city/again", "city/unnoted"].map(str::to_owned);
        for (name, boxes) in [("city/kept", 0), ("city/again", 0), ("city/again", 1), ("city/gone", 2)] {
            store.write(&format!("votes/1f/{}.{}", secret::random(), secret::digest([name])), "").await.unwrap();
            let losses = Losses::find(&store, &round, &BTreeSet::new(), &filled, &[]).await;
            assert_eq!(losses, Ok(Losses { boxes, ..Losses::default() }));
        }
    }
}
