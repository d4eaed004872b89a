//! Compares live and past results with a model that looks at all readings for each result.

use std::collections::BTreeMap;

use kvarter_actors::message::{self, HistoryChangeCause, fact::Fact};
use kvarter_conventions::time::MINUTE_US;
use proptest::prelude::*;

use super::follower::Live;
use super::town::{BEGIN_US, Town, hour};
use crate::ResultQuality::{self, Good, Uncertain};
use crate::Sample;

const PUMPS: usize = 4;
/// Three intervals of a pump.
const HOLDS_FOR_US: i64 = 15 * MINUTE_US;
const FORMULA: &str = "sum(flow of pump, at least 50%) / flow";

type Result = Option<(i64, f64, ResultQuality)>;

/// The result of the first pump at `time_us`.
fn model(readings: &[(usize, Sample)], time_us: i64) -> Result {
    let flow = |pump: usize| {
        let last = readings.iter().rfind(|(of, it)| *of == pump && it.time_us <= time_us);
        last.map(|(_, it)| *it).filter(|it| time_us - it.time_us <= HOLDS_FOR_US)
    };
    let present: Vec<f64> = (0..PUMPS).filter_map(flow).filter(|it| it.quality == Good).map(|it| it.value).collect();
    let own = flow(0).filter(|own| own.value != 0.0 && !present.is_empty())?;
    let quality = if own.quality == Good && 2 * present.len() >= PUMPS { Good } else { Uncertain };
    Some((time_us, (present.iter().sum::<f64>() / own.value * 1e9).round() / 1e9, quality))
}

const METERS: usize = 3;
const HOURS: i64 = 8;
const USE_FORMULA: &str = "use(sum(use(energy) of heat_meter where building = this, at least 60%), 2h)";

/// The use of all meters in the two hours before `end`. `uses` is by meter and by the end of the hour.
fn use_model(uses: &BTreeMap<(usize, i64), f64>, end: i64) -> Result {
    let hours = [end - 1, end].map(|end| Vec::from_iter((0..METERS).filter_map(|meter| uses.get(&(meter, end)))));
    let quality = match hours.iter().map(Vec::len).min()? {
        0 => return None,
        1 => Uncertain,
        _ => Good,
    };
    Some((hour(end), hours.into_iter().flatten().sum(), quality))
}

/// Makes history have the `uses` of one meter, and returns the fact that one of its hours has changed.
fn revise(town: &mut Town, uses: &BTreeMap<(usize, i64), f64>, meter: usize, end: i64) -> message::Facts {
    let own =
        uses.range((meter, 0)..(meter + 1, 0)).map(|((_, end), amount)| Sample::reading(hour(*end), *amount, Good));
    let name = format!("a/{meter}");
    town.history.insert((name.clone(), "energy".to_owned()), own.collect());
    let changed = message::HistoryChanged {
        devices: vec![town.twin(&name).device],
        attributes: vec!["energy".to_owned()],
        first_us: hour(end - 1),
        last_us: hour(end),
        cause: HistoryChangeCause::Revised.into(),
        ..Default::default()
    };
    let facts = vec![message::Fact { fact: Some(Fact::HistoryChanged(changed)), ..Default::default() }];
    message::Facts { facts, ..Default::default() }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_window_over_a_sum_of_use_follows_corrections_and_announces_each_changed_result(
        corrections in prop::collection::vec((0..METERS, 1..=HOURS, prop::option::weighted(0.5, 0..9u8)), 1..30),
    ) {
        let mut town = Town::new("building", USE_FORMULA);
        town.register("a/school", "building");
        (0..METERS).for_each(|meter| town.meter(&format!("a/{meter}"), "school", &Vec::from_iter((0..HOURS).map(|_| 1.0))));
        let mut uses = BTreeMap::from_iter((0..METERS).flat_map(|meter| (1..=HOURS).map(move |end| ((meter, end), 1.0))));
        let results = |uses: &BTreeMap<_, _>| Vec::from_iter((1..=HOURS).map(|end| use_model(uses, end)));
        let mut live = Live::new(town);
        for (meter, end, amount) in corrections {
            let before = results(&uses);
            uses.remove(&(meter, end));
            uses.extend(amount.map(|amount| ((meter, end), amount.into())));
            let facts = revise(&mut live.town, &uses, meter, end);
            live.turn(&facts, live.town.now_us);
            let after = results(&uses);
            prop_assert_eq!(live.town.results("a/school"), Vec::from_iter(after.iter().flatten().copied()));
            prop_assert_eq!(live.shown("a/school"), after.iter().flatten().next_back().copied());
            let announced = live.announced.pop().unwrap();
            for (end, _) in (1..).zip(before.iter().zip(&after)).filter(|(_, (was, is))| was != is) {
                prop_assert!((announced.first_us..=announced.last_us).contains(&hour(end)));
            }
        }
    }

    #[test]
    fn live_and_past_results_are_those_of_the_model(
        steps in prop::collection::vec((0..PUMPS, 1..12i64, 0..4u8, prop::bool::weighted(0.85)), 1..40),
        cut in 0..200i64,
    ) {
        let mut town = Town::new("pump", FORMULA);
        (0..PUMPS).for_each(|pump| town.register(&format!("a/{pump}"), "pump"));
        let mut live = Live::new(town);
        let (mut readings, mut time_us) = (Vec::new(), BEGIN_US);
        for (pump, minutes, flow, is_good) in steps {
            time_us += minutes * MINUTE_US;
            let sample = Sample::reading(time_us, flow.into(), if is_good { Good } else { Uncertain });
            readings.push((pump, sample));
            let facts = live.town.report_samples(&format!("a/{pump}"), "flow", &[sample]);
            live.turn(&facts, time_us);
            prop_assert_eq!(live.shown("a/0"), model(&readings, time_us));
        }
        let expected: Vec<_> = readings.iter().filter_map(|(_, it)| model(&readings, it.time_us)).collect();
        prop_assert_eq!(&live.town.results("a/0"), &expected);

        // The results do not depend on where a query begins.
        let cut_us = BEGIN_US + cut * MINUTE_US;
        let evaluation = crate::Evaluation::new(live.town.directory());
        let subject = evaluation.directory().with_id(1).unwrap();
        let later = live.town.evaluate(&evaluation, subject, cut_us..cut_us.max(time_us) + 1);
        let later: Vec<_> = later.iter().filter(|it| it.is_result()).map(|it| (it.time_us, it.value, it.quality)).collect();
        prop_assert_eq!(later, expected.into_iter().filter(|(time_us, ..)| *time_us >= cut_us).collect::<Vec<_>>());
    }
}
