//! Tests that one pass over many series gives the same results as a separate search of each.

use std::cell::Cell;
use std::collections::BTreeSet;

use kvarter_conventions::counter::Source;
use kvarter_conventions::time::DAY_US;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use tempfile::TempDir;

use super::*;
use crate::{Aggregation, Draft, Event, Found, Query, Value};

const DAYS: i64 = 120;
const DEVICES: i64 = 12;
const ATTRIBUTES: [(&str, Aggregation); 4] = [
    ("absent", Aggregation::Mean),
    ("energy", Aggregation::Counter),
    ("gain", Aggregation::Balance),
    ("state", Aggregation::State),
];

fn device(number: i64) -> String {
    format!("quay/{number:02}")
}

/// Builds a history with a file for every third day. Devices report at different rates, and some pause for weeks,
/// report late or are retired.
fn town() -> (TempDir, SegmentStore, Draft) {
    let dir = tempfile::tempdir().unwrap();
    let mut store = SegmentStore::open(dir.path()).unwrap();
    let mut draft = Draft::after(0);
    for day in 0..DAYS {
        for number in (0..DEVICES).filter(|number| number % 3 != 1 || !(10..10 + number * 10).contains(&day)) {
            let [energy, gain, state, whole] =
                ["energy", "gain", "state", ""].map(|name| draft.named_series(&device(number), name));
            let reports = if number == 5 { 30 } else { 1 + number % 3 };
            for report in 0..reports {
                let time_us = (day - number % 2) * DAY_US + report * DAY_US / reports + 1;
                let count = if (day + number) % 17 == 0 { 0 } else { 900 + day * reports + report };
                draft.push_reading(energy, time_us, &Value::Number(count as f64), false);
                if day % 10 == number {
                    draft.assign_last_reading("undone");
                }
            }
            draft.push_reading(gain, day * DAY_US, &Value::Number(day as f64), false);
            draft.push_reading(state, day * DAY_US, &Value::Text((day % 3).to_string().into()), false);
            if day == 40 + number && number % 4 == 0 {
                draft.push(whole, Event::Retired, day * DAY_US + 5, &Value::Text("meter".into()), "");
            }
        }
        draft.reach(draft.last() + 1, day * DAY_US);
        if day % 3 == 0 {
            store.add(&draft).unwrap();
            draft = Draft::after(draft.last());
        }
    }
    (dir, store, draft)
}

fn assert_same(
    store: &SegmentStore,
    draft: &Draft,
    reach: &Reach,
    find: &dyn Fn(Aggregation, Search<'_>) -> Result<Found, SearchError>,
) {
    let devices: Vec<_> = (0..DEVICES).map(device).collect();
    let all: Vec<_> =
        devices.iter().flat_map(|device| ATTRIBUTES.map(|(attribute, _)| Series { device, attribute })).collect();
    let undone_imports = &WithdrawnReadings {
        ids: [("quay".to_owned(), BTreeSet::from(["undone".to_owned()]))].into(),
        ..Default::default()
    };
    let find =
        |index: usize, search: Search<'_>| find(ATTRIBUTES[index % 4].1, search.counted_by(Source::meter("KWH")));
    let mut done = 0;
    while done < all.len() {
        let mut recent = vec![Vec::new(); all.len() - done];
        draft.find_many(&all[done..], &mut recent);
        let many = ManySeries {
            store,
            series: &all[done..],
            recent: &recent,
            undone_imports,
            claim: &|_, _| true,
            is_cancelled: &|| false,
        };
        for found in many.search(reach, &|index, search| find(done + index, search)).unwrap() {
            let alone = Search::new(store, draft.find(all[done]), all[done], &|| false).without_imports(undone_imports);
            let alone = find(done, alone).unwrap();
            // Searching many series at once may return a longer page than searching one alone, so compare only the
            // points that both have.
            let length = if alone.next_us.is_some() { alone.points.len().min(found.points.len()) } else { usize::MAX };
            assert!(found.points.iter().take(length).eq(alone.points.iter().take(length)), "{:?}", all[done]);
            assert_eq!(found.initial, alone.initial);
            done += 1;
        }
    }
}

fn of_days(store: &SegmentStore, draft: &Draft, days: Range<i64>) {
    let borders_us: Vec<i64> = (days.start..=days.end).map(|day| day * DAY_US).collect();
    let span = days.start * DAY_US..days.end * DAY_US;
    let find = |aggregation, search: Search<'_>| {
        let (from_us, until_us, now_us) = (span.start, span.end, DAYS * DAY_US);
        let query = Query {
            from_us,
            until_us,
            now_us,
            points_max: 1,
            aggregation,
            minimum: None,
            maximum: None,
            stale_after_us: None,
        };
        search.summarize_periods(query, &borders_us)
    };
    assert_same(store, draft, &Reach::Counters(span.clone()), &find);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(3) })]

    #[test]
    fn one_pass_returns_the_same_periods_and_pages_as_separate_searches(first in 0..DAYS, days in 1..30_i64) {
        let (_dir, store, draft) = town();
        of_days(&store, &draft, first..first + days);
        let span = first * DAY_US..(first + days) * DAY_US;
        assert_same(&store, &draft, &Reach::Span(span.clone()), &|_, search| search.page(span.clone()));
    }
}

#[test]
fn visited_pages_have_the_readings_of_a_page() {
    let (_dir, store, draft) = town();
    let span = 5 * DAY_US..50 * DAY_US;
    let check = |aggregation, search: Search<'_>| {
        let query = Query {
            from_us: span.start,
            until_us: span.end,
            now_us: span.end,
            points_max: 1,
            aggregation,
            minimum: None,
            maximum: Some(920.0),
            stale_after_us: None,
        };
        let mut page = search.page(span.clone())?;
        page.mark_out_of_range(query);
        let end_us = page.next_us.unwrap_or(span.end);
        let mut visited = Vec::new();
        let mut next_us = Some(span.start);
        while let Some(from_us) = next_us {
            let visit = |time_us, value: &Value, is_trusted| visited.push((time_us, value.clone(), is_trusted));
            next_us = search.visit_page(from_us..end_us, query, 7, visit)?.next_us;
        }
        assert_eq!(
            visited,
            Vec::from_iter(page.points.iter().map(|it| (it.time_us, it.value.clone(), !it.is_out_of_range)))
        );
        Ok(page)
    };
    assert_same(&store, &draft, &Reach::Span(span.clone()), &check);
}

#[test]
fn a_pass_opens_each_file_once_for_all_series_and_stops_when_it_is_cancelled() {
    let (_dir, store, _) = town();
    let devices = [0, 2, 3, 6].map(device);
    let series = devices.each_ref().map(|device| Series { device, attribute: "gain" });
    let span = 31 * DAY_US..60 * DAY_US;
    let opened = Cell::new(0);
    let search = |files_max: usize| {
        let is_cancelled = &|| opened.replace(opened.get() + 1) >= files_max;
        let recent = &vec![Vec::new(); series.len()];
        let many = ManySeries {
            store: &store,
            series: &series,
            recent,
            undone_imports: WithdrawnReadings::NONE,
            claim: &|_, _| true,
            is_cancelled,
        };
        many.search(&Reach::Span(span.clone()), &|_, search| search.page(0..0))
    };
    assert!(matches!(search(3), Err(SearchError::Cancelled)));
    assert_eq!(opened.replace(0), 4);
    assert!(search(usize::MAX).is_ok_and(|found| !found.is_empty()));
    assert_eq!(opened.get(), 10);
}
