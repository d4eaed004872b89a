//! A trial of `lighting` from its announcement to the council's page, with two weeks of the past at full speed.
use std::ops::Range;
use std::time::{Duration, SystemTime};

use kvarter_api::v1::{
    ErrorReason, StartTrialRequest, Trial, TrialControl, TrialMeasure, TrialState, TrialVerdict, Value,
};
use kvarter_api::{Commit, DeviceName, Gateway};

use crate::access::{Program, run, run_failing};
use crate::test_harness::{ProcessCluster, set};

const SERVICE: &str = "quay/lighting";
const RECORD: &str = "quay/trial-lighting-1";

/// 18:00 UTC on 6 January 2025, after 1970.
const BEGIN: Duration = Duration::from_secs(1_736_186_400);
const FULL_POWER_KW: f64 = 10.0;
const LIT_HOURS: u32 = 12;
/// From the evening at which the street's clock stands during the trial until 12:00 UTC, when a block has just ended.
const NOON_HOURS: u32 = 17;

/// A cabinet and its lamp. The street's clock stands in the evening between the days.
struct Street {
    gateway: Gateway,
    cabinet: DeviceName,
    /// Its readings are the service's time. `None`: it is not fitted yet.
    lamp: Option<DeviceName>,
    hours: u32,
    count_kwh: f64,
}

impl Street {
    async fn report(&self, device: &DeviceName, attribute: &str, value: f64) -> Commit {
        let observed = SystemTime::UNIX_EPOCH + BEGIN + Duration::from_hours(self.hours.into());
        self.gateway.report(device, observed, vec![(attribute.to_owned(), Value::from(value))]).await.unwrap()
    }

    /// Other use varies a little from day to day.
    async fn pass_hour(&mut self, level_percent: f64) -> Vec<Commit> {
        self.hours += 1;
        self.count_kwh += 1.0 + 0.01 * f64::from(self.hours / 24 % 3) + FULL_POWER_KW * level_percent / 100.0;
        let mut commits = vec![self.report(&self.cabinet, "energyConsumed", self.count_kwh).await];
        if let Some(lamp) = &self.lamp {
            commits.push(self.report(lamp, "temperature", f64::from(self.hours % 24)).await);
        }
        commits
    }

    /// A night at this level, and the day after it.
    async fn pass_day(&mut self, level_percent: f64) {
        self.pass_part_of_day(0..24, level_percent).await;
    }

    async fn pass_part_of_day(&mut self, hours: Range<u32>, level_percent: f64) {
        let mut commits = Vec::new();
        for hour in hours {
            commits.extend(self.pass_hour(if hour < LIT_HOURS { level_percent } else { 0.0 }).await);
        }
        for commit in commits {
            commit.await.unwrap();
        }
    }
}

fn request(weeks: u32) -> StartTrialRequest {
    StartTrialRequest {
        service: SERVICE.to_owned(),
        meters: vec!["cabinet-1".to_owned()],
        weeks,
        ..StartTrialRequest::default()
    }
}

async fn trial_when(cluster: &ProcessCluster, what: &str, holds: impl Fn(&Trial) -> bool) -> Trial {
    cluster.eventually(what, async || cluster.client().trial(SERVICE).await.ok().filter(&holds)).await
}

/// The cabinet has nine days of history, and the service dims to half where the previous control gave full light.
async fn street(cluster: &ProcessCluster) -> Street {
    let cabinet = cluster.register("quay/cabinet-1", "cabinet").await;
    let (gateway, _deliveries) = Gateway::open(cluster.client()).await.unwrap();
    gateway.add_one(&cabinet).await.unwrap();
    let mut street = Street { gateway, cabinet, lamp: None, hours: 0, count_kwh: 0.0 };
    for _ in 0..9 {
        street.pass_day(100.0).await;
    }
    let lamp = cluster.register("quay/lamp-1", "luminaire").await;
    run(cluster, "twin set quay/lamp-1 minimumLevel=30").await;
    street.gateway.add_one(&lamp).await.unwrap();
    let settings = ["withoutSensor=timer", "timerLevel=50", "timerFrom=10", "timerUntil=9", "previousControl=full"];
    cluster.succeed(&[&["service", "set", SERVICE][..], &settings[..]].concat()).await;
    street.report(&lamp, "temperature", 5.0).await.await.unwrap();
    cluster.eventually("the baseline", async || cluster.read(SERVICE).await?.value("baseline").map(drop)).await;
    street.lamp = Some(lamp);
    street
}

async fn start(cluster: &ProcessCluster) {
    let start = "trial start quay/lighting --weeks 2 --measure";
    assert!(run_failing(cluster, &format!("{start} cabinet-1")).await.contains("is not automatic"));
    assert!(run_failing(cluster, &format!("{start} lamp-1")).await.contains("these meters: cabinet-1"));
    assert!(
        run_failing(cluster, "trial start --weeks 60 --measure cabinet quay/lighting").await.contains("at most 52")
    );
    cluster.automate(SERVICE).await;

    let stranger = Program::add(cluster, "bo", &["engineer --district park", "reader"]).await;
    let refusal = stranger.client.start_trial(request(2)).await.unwrap_err();
    assert_eq!(refusal.reason(), Some(ErrorReason::Forbidden), "{refusal}");
    let engineer = Program::add(cluster, "anna", &["engineer --district quay"]).await;
    let started = engineer.client.start_trial(request(2)).await.unwrap();
    let plan = started.trial.unwrap().plan.unwrap();
    assert!(started.started && plan.announcement.is_some(), "{:?}", started.warnings);

    assert_eq!(stranger.client.stop_trial(SERVICE).await.unwrap_err().reason(), Some(ErrorReason::Forbidden));
    assert_eq!(cluster.client().start_trial(request(3)).await.unwrap_err().reason(), Some(ErrorReason::Limit));
    for change in ["plan={}", "status=finished"] {
        run_failing(cluster, &format!("twin set {RECORD} {change}")).await;
    }
    let repeated = cluster.client().start_trial(request(2)).await.unwrap();
    assert_eq!((repeated.started, repeated.trial.unwrap().plan), (false, Some(plan)));
}

/// Makes a backup when the running block has ended. The cluster counts one more block with a dark night, and is lost.
/// The restored one continues with the hour after the backup.
async fn pass_day_with_restore(
    cluster: ProcessCluster,
    street: &mut Street,
    level_percent: f64,
    place: &str,
) -> ProcessCluster {
    let ended = cluster.client().trial(SERVICE).await.unwrap().block_count + 1;
    street.pass_part_of_day(0..NOON_HOURS, level_percent).await;
    let saved = trial_when(&cluster, "the end of the block", |trial| trial.block_count == ended).await;
    run(&cluster, &format!("backup {place} --unencrypted")).await;
    let saved_hours = street.hours;
    let saved_kwh = street.count_kwh;
    street.pass_day(0.0).await;
    trial_when(&cluster, "the block after the backup", |trial| trial.block_count > ended).await;
    drop(cluster);

    let cluster = ProcessCluster::start_with(|settings| set(settings, "cluster", "restore_from", place)).await;
    cluster.succeed(&["restore", "confirm"]).await;
    assert_eq!(trial_when(&cluster, "the restored trial", |_| true).await, saved);
    let (gateway, _deliveries) = Gateway::open(cluster.client()).await.unwrap();
    gateway.add_one(&street.cabinet).await.unwrap();
    gateway.add_one(street.lamp.as_ref().unwrap()).await.unwrap();
    street.gateway = gateway;
    street.hours = saved_hours;
    street.count_kwh = saved_kwh;
    street.pass_part_of_day(NOON_HOURS..24, level_percent).await;
    cluster
}

fn level_of(control: TrialControl) -> f64 {
    if control == TrialControl::Service { 50.0 } else { 100.0 }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trial_switches_the_lamp_across_a_restore_and_a_killed_leader_and_measures_what_the_service_saves() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start().await;
    let mut street = street(&cluster).await;
    start(&cluster).await;
    // The service sees the trial with its next decision.
    street.pass_hour(50.0).await;
    trial_when(&cluster, "the trial's first noon", |trial| trial.begin_time.is_some()).await;
    street.pass_day(50.0).await;

    for block in 0..14 {
        if block == 7 {
            let leader = cluster.leader_of("quay").await;
            cluster.kill(leader).await;
        }
        let is_in_block = |trial: &Trial| trial.state() == TrialState::Running && trial.block_count == block;
        let trial = trial_when(&cluster, "the next block", is_in_block).await;
        assert_eq!(trial.result, None);
        let level = level_of(trial.control());
        let is_obeyed = async || {
            let lamp = cluster.read("quay/lamp-1").await?;
            (lamp.value("dimmingLevel").and_then(Value::number).unwrap_or(100.0) == level).then_some(())
        };
        cluster.eventually("the level of the block's control", is_obeyed).await;
        if block == 3 {
            cluster =
                Box::pin(pass_day_with_restore(cluster, &mut street, level, place.path().to_str().unwrap())).await;
        } else {
            street.pass_day(level).await;
        }
    }

    let trial = trial_when(&cluster, "the result", |trial| trial.result.is_some()).await;
    assert_eq!(trial.blocks.len(), 14);
    for block in &trial.blocks {
        let lamp_kwh = FULL_POWER_KW * f64::from(LIT_HOURS) * level_of(block.control()) / 100.0;
        assert!((block.energy_kwh.unwrap() - lamp_kwh - 24.0).abs() < 1.0, "it is not counted once: {block:?}");
    }
    let result = trial.result.unwrap();
    assert_eq!((result.verdict(), result.pairs_used), (TrialVerdict::Gain, 7), "{result:?}");
    let energy = result.gains.iter().find(|gain| gain.measure() == TrialMeasure::Energy).unwrap();
    assert!((energy.per_day - 0.5 * FULL_POWER_KW * f64::from(LIT_HOURS)).abs() < 2.0, "{energy:?}");
    let page = cluster.profile().with_file_name("council.html");
    let written = run(&cluster, &format!("trial report {SERVICE} --out {}", page.display())).await;
    assert!(written.contains("a gain was shown"), "{written}");
    assert!(std::fs::read_to_string(page).unwrap().contains(RECORD));

    run(&cluster, &format!("trial start {SERVICE} --measure cabinet-1 --weeks 8 --settling-days 2")).await;
    let stopped = cluster.client().stop_trial(SERVICE).await.unwrap();
    assert_eq!(stopped.plan.unwrap().settling_days, 2);
    cluster.client().start_trial(request(2)).await.unwrap();
    assert_eq!(cluster.client().trial(SERVICE).await.unwrap().stopped_before, [stopped.name]);
}
