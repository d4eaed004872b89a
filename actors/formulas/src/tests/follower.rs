//! Tests what a follower writes into twins, and what it announces.

use kvarter_actors::message::{self, HistoryChangeCause, fact::Fact};
use kvarter_conventions::time::{MINUTE_US, SECOND_US};

use super::town::{SHARD, Town, hour};
use crate::ResultQuality::{self, Good, Uncertain};
use crate::{ChangedCounters, Follower, Outbox, PastChange, RevisedUse};

/// A follower with the town whose history it reads.
pub(super) struct Live {
    pub(super) town: Town,
    follower: Follower,
    pub(super) announced: Vec<message::HistoryChanged>,
}

impl Live {
    pub(super) fn new(town: Town) -> Self {
        let mut live = Self {
            follower: Follower::new(town.directory(), PastChange::KnownUntil(town.now_us)),
            town,
            announced: Vec::new(),
        };
        live.turn(&message::Facts::default(), live.town.now_us);
        live
    }

    pub(super) fn turn(&mut self, facts: &message::Facts, now_us: i64) {
        self.town.now_us = now_us;
        self.follower.on_entry(SHARD, facts);
        let mut outbox = Outbox::default();
        for job in self.follower.take_jobs(&ChangedCounters::new(), now_us) {
            let past = job.span.clone().map(|span| self.town.evaluate(self.follower.evaluation(), job.subject, span));
            self.follower.complete(&job, &past.unwrap_or_default(), &RevisedUse::new(), now_us, &mut outbox);
        }
        for (_, parcel) in outbox.into_parcels(|_| Some(SHARD)) {
            self.follower.on_stored(&parcel.results);
            self.announced.extend(parcel.request.changes);
        }
    }

    fn wait_until(&mut self, now_us: i64) {
        self.turn(&message::Facts::default(), now_us);
    }

    pub(super) fn shown(&self, name: &str) -> Option<(i64, f64, ResultQuality)> {
        let evaluation = self.follower.evaluation();
        let (_, device) = evaluation.directory().devices().find(|(_, device)| device.name() == name)?;
        device.value(evaluation.formula().attribute.number).map(|it| (it.time_us, it.value, it.quality))
    }
}

fn alarm(kind: &str, text: &str) -> Live {
    let mut town = Town::with(|document| document.severity = "high".to_owned(), kind, text);
    town.register("a/it", kind);
    town.now_us = hour(0);
    Live::new(town)
}

#[test]
fn a_condition_that_lasts_becomes_true_without_a_further_reading_and_stays_while_an_input_is_silent() {
    let mut live = alarm("pump", "speed > 0 and flow < 1 for 5m");
    for (attribute, value) in [("speed", 50.0), ("flow", 0.0)] {
        let facts = live.town.report("a/it", attribute, &[(hour(1), value)]);
        live.turn(&facts, hour(1));
    }
    let due_us = hour(1) + 5 * MINUTE_US;
    live.wait_until(due_us - SECOND_US);
    assert_eq!(live.shown("a/it"), None);
    live.wait_until(due_us);
    assert_eq!(live.shown("a/it"), Some((due_us, 1.0, Good)));
    let facts = live.town.report("a/it", "speed", &[(hour(2), 50.0)]);
    live.turn(&facts, hour(2));
    assert_eq!(live.shown("a/it"), Some((due_us, 1.0, Uncertain)));
    let facts = live.town.report("a/it", "flow", &[(hour(2), 9.0)]);
    live.turn(&facts, hour(2));
    assert_eq!(live.shown("a/it"), Some((hour(2), 0.0, Good)));
}

#[test]
fn a_day_without_use_inside_a_file_is_shown_once_and_announced() {
    let mut live = alarm("heat_meter", "use(energy, 24h) = 0");
    let file: Vec<_> = (1..=48).map(|it| (hour(it), f64::from(!(11..=36).contains(&it)))).collect();
    let facts = live.town.report("a/it", "energy", &file);
    live.turn(&facts, hour(52));
    assert_eq!(live.shown("a/it"), Some((hour(36), 1.0, Good)));
    assert_eq!(
        live.announced.iter().map(|it| (it.first_us, it.cause())).collect::<Vec<_>>(),
        [(hour(1), HistoryChangeCause::Revised)]
    );
    for minutes in 1..3 {
        live.wait_until(hour(52) + minutes * MINUTE_US);
        assert_eq!(live.shown("a/it"), Some((hour(48), 0.0, Good)));
    }
}

#[test]
fn a_twin_gets_the_last_result_of_a_file_whose_later_days_have_none() {
    let mut town = Town::new("heat_meter", "1 / use(energy)");
    town.meter("a/it", "school", &[1.0]);
    town.now_us = hour(1);
    let mut live = Live::new(town);
    let file: Vec<_> = (2..=96).map(|it| (hour(it), if it <= 5 { 2.0 } else { 0.0 })).collect();
    let facts = live.town.report("a/it", "energy", &file);
    live.turn(&facts, hour(100));
    assert_eq!(live.shown("a/it"), Some((hour(5), 0.5, Good)));
}

#[test]
fn the_erasure_of_a_member_is_announced_for_its_sum() {
    let mut town = Town::new("building", super::SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/1", "school", &[1.0, 2.0]);
    town.meter("a/2", "school", &[10.0, 20.0]);
    let mut live = Live::new(town);
    assert_eq!((live.shown("a/school"), live.announced.len()), (Some((hour(2), 22.0, Good)), 0));
    live.town.history.remove(&("a/2".to_owned(), "energy".to_owned()));
    let cause = HistoryChangeCause::Erased.into();
    let attributes = vec!["energy".to_owned()];
    let erased = message::HistoryChanged {
        devices: vec![2],
        attributes,
        first_us: hour(0),
        last_us: hour(2),
        cause,
        ..Default::default()
    };
    let facts = vec![message::Fact { fact: Some(Fact::HistoryChanged(erased)), ..Default::default() }];
    live.turn(&message::Facts { facts, ..Default::default() }, live.town.now_us);
    assert_eq!(live.shown("a/school"), Some((hour(2), 2.0, Uncertain)));
    let [announced] = &live.announced[..] else { panic!("{:?}", live.announced) };
    assert_eq!((&announced.devices[..], announced.cause), (&[0][..], cause));
    assert!(announced.first_us <= hour(1) && announced.last_us >= hour(2));
}

#[test]
fn the_hours_that_have_waited_for_a_meter_are_announced_when_it_is_overdue() {
    let mut town = Town::new("building", super::SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/1", "school", &[1.0; 9]);
    town.meter("a/2", "school", &[10.0; 2]);
    town.now_us = hour(10);
    let mut live = Live::new(town);
    assert_eq!(live.shown("a/school"), Some((hour(2), 11.0, Good)));
    live.wait_until(hour(33));
    assert_eq!(live.shown("a/school"), Some((hour(9), 1.0, Uncertain)));
    let [announced] = &live.announced[..] else { panic!("{:?}", live.announced) };
    assert!(announced.first_us == hour(3) && announced.last_us >= hour(9) && !announced.is_imported);
}

#[test]
fn a_sum_of_use_reads_no_history_until_its_last_meter_has_passed_the_hour() {
    let mut town = Town::new("building", super::SCHOOL_USE);
    town.register("a/school", "building");
    ["a/1", "a/2"].into_iter().for_each(|meter| town.meter(meter, "school", &[1.0]));
    town.now_us = hour(1);
    let mut live = Live::new(town);
    for (meter, end) in [("a/1", 2), ("a/1", 3)] {
        live.follower.on_entry(SHARD, &live.town.report(meter, "energy", &[(hour(end), 5.0)]));
        assert!(live.follower.take_jobs(&ChangedCounters::new(), hour(end)).is_empty() && !live.follower.has_backlog());
    }
    let facts = live.town.report("a/2", "energy", &[(hour(2), 1.0)]);
    live.turn(&facts, hour(3));
    assert_eq!(live.shown("a/school"), Some((hour(2), 6.0, Good)));
    live.follower.on_entry(SHARD, &live.town.report("a/1", "energy", &[(hour(4), 5.0)]));
    assert!(live.follower.take_jobs(&ChangedCounters::new(), hour(4)).is_empty());
    live.wait_until(hour(32) + 1);
    assert_eq!(live.shown("a/school"), Some((hour(4), 5.0, Uncertain)));
}
