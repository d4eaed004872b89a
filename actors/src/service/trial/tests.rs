//! Tests whole trials (experiments that measure what a service saves), using the real code of a service instance and a
//! shard.

use jiff::tz::TimeZone;
use kvarter_cluster::Timestamp;
use kvarter_control::kinds::{self, Luminaire, cabinet, lighting, luminaire};
use kvarter_control::{AttributeKey, Gain, Gains, Kind as _, Scope, Service, TrialDesign, ValueRef};
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_trial::test_harness::plan;
use kvarter_trial::{Arm, Mark, Quantity, Trial, TrialPlan, TrialState, Verdict};
use prost::Message;

use crate::Priority;
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::service::has_new_settings;
use crate::service::test_harness::{SERVICE, TestShard};
use crate::twins::request::samples;

const RECORD: &str = "a/trial-lighting-1";

/// The hours at which the trial begins and ends. It starts at the first noon and lasts twelve days.
const BEGIN_H: i64 = 12;
const END_H: i64 = BEGIN_H + 12 * 24;

/// The true daily saving: the lamp draws 10 kW at full brightness, and the service dims it to 40 %.
const GAIN_PER_DAY_KWH: f64 = 6.0 * 24.0;

/// A test service that dims the lamp, and estimates its own saving at 5 kW.
#[derive(Clone, PartialEq, Message)]
struct Dimmer {
    #[prost(message, required, tag = "1")]
    gains: Gains,
    #[prost(double, optional, tag = "2")]
    decided_s: Option<f64>,
}

impl Service for Dimmer {
    type Kind = kinds::Lighting;
    type Item = ();
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const TRIAL: Option<TrialDesign> = Some(TrialDesign {
        settling_days: 0,
        measured_days: 1,
        gains_money: false,
        meters: &[cabinet::ENERGY_CONSUMED.key],
        side_effects: &[lighting::LAMPS.key],
    });

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let level = if scope.runs_baseline() { 100.0 } else { 40.0 };
        for lamp in scope.twins::<Luminaire>() {
            scope.set(lamp, luminaire::DIMMING_LEVEL, level);
        }
        scope.report(lighting::LAMPS, i64::from(scope.runs_baseline()));
        let now_s = scope.now.seconds();
        let hours = (now_s - self.decided_s.unwrap_or(now_s)) / HOUR_S;
        self.decided_s = Some(now_s);
        scope.count_gain(&mut self.gains, Gain::of(5.0 * hours));
    }
}

/// A district with a lamp, its cabinet and a trial.
struct Town {
    shard: TestShard,
    hour: i64,
    count_kwh: f64,
    cabinet: &'static str,
}

impl Town {
    fn new() -> Self {
        let mut shard = TestShard::automatic::<Dimmer>();
        shard.register("lamp", "luminaire");
        shard.register("cabinet", "cabinet");
        let plan = TrialPlan { side_effects: vec!["lamps".to_owned()], ..plan(0, 1, 6) }.encode();
        let values = [("status", "active"), ("plan", plan.as_str())];
        let properties = values.map(|(name, text)| (name.to_owned(), ValueRef::Text(text).to_message())).into();
        let record = message::DeviceRegistration { properties, ..samples::device(RECORD, "trial") };
        let Reply::DevicesRegistered(registered) = shard.ask(samples::register([record])) else { panic!("no reply") };
        assert_eq!(registered.outcomes[0].error, "");
        Self { shard, hour: 0, count_kwh: 0.0, cabinet: "cabinet" }
    }

    /// Lets the devices report the next hour, without running the service.
    fn report_hour(&mut self) {
        self.hour += 1;
        let other_load_kw = (self.hour * self.hour % 7) as f64 / 10.0;
        self.count_kwh += self.level() / 10.0 + other_load_kw;
        let now = Timestamp(samples::NOW_US + self.hour * 3_600_000_000);
        self.shard.observe(self.cabinet, "energyConsumed", self.count_kwh, now);
        let level = self.shard.in_force("lamp").map_or(100.0, |(level, _)| level);
        self.shard.observe("lamp", "dimmingLevel", level, now);
    }

    fn run_until(&mut self, hour: i64) {
        while self.hour < hour {
            self.report_hour();
            self.shard.run();
        }
    }

    fn level(&self) -> f64 {
        self.shard.ordered("lamp", "dimmingLevel").unwrap_or(100.0)
    }

    fn set(&mut self, twin: &str, attribute: &str, value: ValueRef<'_>) {
        let reply =
            self.shard.ask(Request::PatchDesired(samples::desiring(twin, attribute, value, Priority::Operator)));
        assert!(matches!(reply, Reply::DesiredPatched(_)), "{reply:?}");
        self.shard.run();
    }

    fn trial(&self) -> Trial {
        let record = self.shard.state.device_named(RECORD).unwrap();
        let kind = self.shard.catalog.kind("trial").unwrap();
        Trial::read(
            |key: AttributeKey| record.value(kind.attribute_named(key.name)?).map(crate::TwinValue::to_value),
            &TimeZone::UTC,
        )
        .unwrap()
    }

    /// Runs the trial until one hour into its first baseline block, in which the previous control runs.
    fn run_into_baseline(&mut self) {
        let block = i64::from(self.trial().plan.arm(0) == Arm::Service);
        self.run_until(BEGIN_H + 24 * block + 1);
        assert_eq!(self.level(), 100.0);
    }
}

#[test]
fn a_trial_measures_the_true_gain_and_has_no_result_before_its_end() {
    let mut town = Town::new();
    town.run_until(BEGIN_H - 1);
    assert_eq!(town.trial().state, TrialState::Waiting);
    town.run_until(END_H - 1);
    let running = town.trial();
    assert_eq!((running.state, running.result), (TrialState::Running, None));
    assert_eq!(running.blocks.iter().filter(|block| block.consumption.is_some()).count(), 11);

    town.run_until(END_H + 1);
    let result = town.trial().result.unwrap();
    assert_eq!((result.verdict(Quantity::Energy), result.pairs), (Verdict::GainShown, 6));
    let gain = result.energy.unwrap();
    assert!((gain.per_day - GAIN_PER_DAY_KWH).abs() < 1.0, "{gain:?}");
    assert_eq!(gain.estimated_per_day, Some(5.0 * 23.0), "it counts a block's last period in the next block");
    assert_eq!((result.side_effects[0].service, result.side_effects[0].baseline), (Some(0.0), Some(1.0)));
    assert_eq!(result.money, None, "no price is known");
    assert_eq!(town.level(), 40.0);
}

#[test]
fn restarts_of_the_instance_change_no_block_and_no_result() {
    let mut steady = Town::new();
    steady.run_until(END_H);
    let mut failing = Town::new();
    while failing.hour < END_H {
        failing.report_hour();
        if failing.hour % 5 == 0 || failing.hour % 24 == BEGIN_H {
            failing.shard.restart();
        }
        failing.shard.run();
    }
    assert_eq!(failing.trial().state, TrialState::Finished);
    assert_eq!(failing.trial(), steady.trial());
}

#[test]
fn a_baseline_block_continues_with_new_settings_and_ends_when_the_trial_is_stopped() {
    let mut town = Town::new();
    town.run_into_baseline();
    town.set(SERVICE, "minimumLevel", ValueRef::Number(10.0));
    assert_eq!(town.level(), 100.0);
    town.set(RECORD, "status", ValueRef::Text("stopped"));
    assert_eq!(town.level(), 40.0);
    let trial = town.trial();
    assert_eq!((trial.state, trial.result), (TrialState::Stopped, None));
}

#[test]
fn a_service_has_new_settings_until_it_has_decided_with_them() {
    let mut town = Town::new();
    town.run_into_baseline();
    let is_new =
        |shard: &TestShard| has_new_settings(shard.state.device_named(SERVICE).unwrap(), &shard.state, &shard.catalog);
    assert!(!is_new(&town.shard));
    let patch = samples::desiring(SERVICE, "minimumLevel", ValueRef::Number(10.0), Priority::Operator);
    town.shard.ask(Request::PatchDesired(patch));
    assert!(is_new(&town.shard));
    town.shard.run();
    assert!(!is_new(&town.shard));
}

#[test]
fn a_block_with_an_operators_setting_counts_and_one_in_another_mode_does_not() {
    let mut town = Town::new();
    town.set("a/lamp", "daytimeLevel", ValueRef::Number(0.0));
    town.set("a/lamp", "minimumLevel", ValueRef::Number(20.0));
    town.run_until(BEGIN_H + 1);
    town.set(SERVICE, "mode", ValueRef::Text("off"));
    town.run_until(BEGIN_H + 3);
    town.set(SERVICE, "mode", ValueRef::Text("automatic"));
    town.run_until(END_H - 5);
    town.set("a/lamp", "dimmingLevel", ValueRef::Number(70.0));
    town.run_until(END_H);
    let trial = town.trial();
    let marks = |block: usize| trial.blocks[block].marks.iter().collect::<Vec<_>>();
    assert_eq!([marks(0), marks(1), marks(11)], [vec![Mark::NotAutomatic], vec![], vec![Mark::Operator]]);
    assert_eq!(trial.result.unwrap().pairs, 5);
}

#[test]
fn a_silent_meter_among_others_is_named_as_a_problem_of_the_service() {
    let mut town = Town::new();
    town.shard.register("dead", "cabinet");
    town.shard.observe("dead", "energyConsumed", 7.0, Timestamp(samples::NOW_US));
    town.run_until(BEGIN_H + 1);
    assert!(!town.shard.problem().contains("trial"), "{}", town.shard.problem());
    town.run_until(BEGIN_H + 24);
    assert!(town.shard.problem().contains("the readings of dead are missing"), "{}", town.shard.problem());
}

#[test]
fn a_jump_of_the_clocks_ends_a_trial_only_once_it_is_confirmed() {
    let mut town = Town::new();
    town.run_until(BEGIN_H + 1);
    let has_result = |town: &Town| {
        let result = town.shard.catalog.kind("trial").unwrap().attribute_named("result").unwrap();
        town.shard.state.device_named(RECORD).unwrap().value(result).is_some()
    };
    town.shard.confirmed.0 = town.shard.now.0;
    town.hour += 2 * END_H;
    town.run_until(town.hour + 2);
    assert!(!has_result(&town));
    town.shard.confirmed.0 = i64::MAX;
    town.run_until(town.hour + 1);
    assert!(has_result(&town));
}

#[test]
fn only_the_pair_of_blocks_in_which_a_lamp_is_taken_out_of_service_is_excluded() {
    let mut town = Town::new();
    town.shard.register("spare", "luminaire");
    town.run_until(BEGIN_H + 5);
    let name = "a/spare".to_owned();
    let holds = vec![message::HoldChoice { device: name.clone(), attribute: "dimmingLevel".into(), kept: None }];
    let step = message::TakeOutOfService { name, holds, note: "mast".into(), expected_ms: 1, ..Default::default() };
    town.shard.ask(Request::TakeOutOfService(step));
    town.run_until(END_H);
    let trial = town.trial();
    let marks = |block: usize| trial.blocks[block].marks.iter().collect::<Vec<_>>();
    assert_eq!([marks(0), marks(2)], [vec![Mark::OtherDevices], vec![]]);
    assert_eq!(trial.result.unwrap().pairs, 5);
}

#[test]
fn renaming_a_meter_before_or_during_the_blocks_changes_no_result() {
    let outcome = |renames: &[(i64, &'static str)]| {
        let mut town = Town::new();
        town.shard.assign_ids();
        for (hour, name) in renames {
            town.run_until(*hour);
            town.shard.move_device(&format!("a/{}", town.cabinet), &format!("a/{name}"));
            town.cabinet = name;
        }
        town.run_until(END_H + 30);
        let record = town.shard.state.device_named(RECORD).unwrap();
        Vec::from_iter(record.reported().map(|reported| reported.value.to_value()))
    };
    assert_eq!(outcome(&[(2, "box"), (BEGIN_H + 50, "feeder")]), outcome(&[]));
}
