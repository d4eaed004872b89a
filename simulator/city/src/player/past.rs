//! Leads a [`crate::World::live`] to the present, in a small part of the readings that its devices would have sent.
//!
//! ```text
//!   three weeks: hourly imports to learn from   │ days: services steer, a report each half hour │ the present
//!        two weeks: `lighting` advises        │                                               │
//! ```
//! The world needs one gateway stream: a service decides on the first reading of a period, so all readings of a moment
//! must arrive in one batch.
mod signals;

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, SystemTime};

use jiff::{SignedDuration, Timestamp};
use kvarter_api::{ApiError, Client, DeviceName, v1};
use kvarter_conventions::time::{DAY_S, HOUR_S};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::townspeople::Townspeople;
use super::{PlayError, Player};
use crate::clock::wall_clock;
use crate::signal::{Signal, TimedReading};

/// `leaks` needs three whole weeks.
const LEARNING_S: i64 = 22 * DAY_S;
/// `lighting` advises for so long before it steers. It decides on the readings themselves, so they can come in large
/// batches. The other services decide on twins, and would need a round trip for each step.
const ADVISED_S: i64 = 14 * DAY_S;
/// A batch ends at this time after midnight in UTC, and its gain counts for that day. It is the last step of a Danish
/// day in summer.
const BATCH_END_S: i64 = 22 * HOUR_S - STEP_S;
/// The longest time between two decisions for which services count a gain.
const STEP_S: i64 = 30 * 60;
/// The time of the daily reports, after midnight in UTC. It is light then all year.
const NOON_S: i64 = 11 * HOUR_S;

/// Imported together, since `leaks` learns all weeks anew after each import.
const IMPORT_S: i64 = 8 * DAY_S;
/// The API's limit for one call.
const IMPORT_READINGS_MAX: usize = 10_000;

/// The town waits for the decisions of these services, and assumes that the others are quicker.
const SLOWEST: [&str; 2] = [LIGHTING, "grid"];
const LIGHTING: &str = "lighting";
/// If services take longer, the town goes on, and they catch up as in a fast replay.
const DECISION_MAX: Duration = Duration::from_secs(5);
const POLL_PAUSE: Duration = Duration::from_millis(30);
/// Devices have got their desired values when none has come for this long.
const QUIET: Duration = Duration::from_millis(30);

/// The past of a new town.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Past {
    /// This and the next: seconds since 1970, at a full hour.
    advised_from_s: i64,
    steered_from_s: i64,
}

impl Past {
    /// Services steer for at least the last `steered` before `now`. With less than a day, no weeks of advice come first.
    pub fn before(now: Timestamp, steered: Duration) -> Self {
        let steered_s = i64::try_from(steered.as_secs()).unwrap_or(i64::MAX);
        let steered_from_s = (now.as_second().saturating_sub(steered_s) / HOUR_S * HOUR_S).max(LEARNING_S);
        let advised_s = if steered_s < DAY_S { 0 } else { ADVISED_S };
        Self { advised_from_s: steered_from_s - advised_s, steered_from_s }
    }

    /// The start of its world.
    pub fn start(self) -> Timestamp {
        moment(self.steered_from_s - LEARNING_S)
    }
}

impl Player {
    /// Plays the weeks from which services learn. They must not steer yet, since devices report too seldom.
    pub async fn play_weeks(&mut self, past: Past) -> Result<(), PlayError> {
        let mut imports = JoinSet::new();
        for begin_s in (past.start().as_second()..past.steered_from_s).step_by(seconds(IMPORT_S)) {
            let mut readings = Vec::new();
            for second in (begin_s..past.steered_from_s.min(begin_s + IMPORT_S)).step_by(seconds(STEP_S)) {
                if second % HOUR_S == 0 {
                    readings.extend(self.stage.world.report_together(signals::IMPORTED, moment(second)));
                }
                if second % DAY_S == NOON_S {
                    self.report(signals::DAILY, moment(second));
                }
                if second == past.advised_from_s {
                    self.report(signals::RATINGS, moment(second));
                }
                if second >= past.advised_from_s {
                    self.report(signals::ADVISED, moment(second));
                    if second % DAY_S == BATCH_END_S || second + STEP_S == past.steered_from_s {
                        self.await_decisions(&[LIGHTING], moment(second)).await?;
                    }
                }
            }
            self.finish_imports(&mut imports).await?;
            for (parent, readings) in self.by_district(readings) {
                imports.spawn(import(self.client.clone(), parent, readings));
            }
        }
        self.finish_imports(&mut imports).await?;
        let at = moment(past.steered_from_s);
        self.step(&signals::all(signals::has_past), at).await
    }

    /// Plays the days in which services steer, up to the last half hour before now.
    pub async fn play_days(&mut self, past: Past) -> Result<(), PlayError> {
        let mut second = past.steered_from_s + STEP_S;
        while second < wall_clock().as_second() {
            let mut reported = signals::EACH_STEP.to_vec();
            if second % HOUR_S == 0 {
                reported.extend(signals::HOURLY);
            }
            if second % DAY_S == NOON_S {
                reported.extend(signals::DAILY);
            }
            self.step(&reported, moment(second)).await?;
            second += STEP_S;
        }
        Ok(())
    }

    /// Every device reports all its values now, as after connecting, and regularly once the player runs.
    pub async fn begin_present(&mut self) -> Result<(), PlayError> {
        let now = wall_clock();
        self.stage.world.begin_present(now);
        // The inputs of services come first, so that they are in one batch.
        let mut reported = [signals::EACH_STEP, signals::HOURLY].concat();
        let others: Vec<Signal> = signals::all(|_| true).into_iter().filter(|it| !reported.contains(it)).collect();
        reported.extend(others);
        self.report(&reported, now);
        self.stage.townspeople = Some(Townspeople::new(self.client.clone(), &mut self.stage.world, now));
        self.settle(now).await
    }

    fn report(&mut self, signals: &[Signal], at: Timestamp) {
        let readings = self.stage.world.report_together(signals, at);
        self.stage.send(at, readings);
    }

    /// Reports, and waits until services have decided and devices have followed.
    async fn step(&mut self, signals: &[Signal], at: Timestamp) -> Result<(), PlayError> {
        self.report(signals, at);
        self.await_decisions(&SLOWEST, at).await?;
        self.while_playing(sleep(QUIET)).await?;
        while let Some(left) = QUIET.checked_sub(self.stage.ordered_at.elapsed()) {
            self.while_playing(sleep(left)).await?;
        }
        Ok(())
    }

    /// Waits until these services of all districts have taken a step after the report of `at`, which was just sent.
    async fn await_decisions(&mut self, services: &[&str], at: Timestamp) -> Result<(), PlayError> {
        let sent = wall_clock();
        self.settle(at).await?;
        let mut names = Vec::new();
        for district in self.stage.world.all_district_names() {
            names
                .extend(services.iter().map(|it| DeviceName::new(&district, it).expect("the cluster has accepted it")));
        }
        Ok(self.while_playing(await_steps(self.client.clone(), names, sent)).await??)
    }

    /// Waits until everything up to `at` has its outcome.
    async fn settle(&mut self, at: Timestamp) -> Result<(), PlayError> {
        while !self.stage.is_at(at) {
            self.stage.turn(false).await;
            self.stage.check_streams()?;
        }
        Ok(())
    }

    /// Waits for `work`, while readings are sent and devices follow their desired values.
    async fn while_playing<T>(&mut self, work: impl Future<Output = T>) -> Result<T, PlayError> {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return Ok(done),
                () = self.stage.turn(false) => self.stage.check_streams()?,
            }
        }
    }

    async fn finish_imports(&mut self, imports: &mut JoinSet<Result<(), ApiError>>) -> Result<(), PlayError> {
        while let Some(imported) = self.while_playing(imports.join_next()).await? {
            imported.expect("a call does not panic and is not aborted")?;
        }
        Ok(())
    }

    /// By `districts/{district}`.
    fn by_district(&self, readings: Vec<TimedReading>) -> BTreeMap<String, Vec<v1::ImportedReading>> {
        let mut names = BTreeMap::new();
        let mut districts: BTreeMap<String, Vec<v1::ImportedReading>> = BTreeMap::new();
        for TimedReading { observed, device, signal, value } in readings {
            let name = names.entry(device).or_insert_with(|| self.stage.world.device(device).name);
            let (parent, device) = name.split_once("/devices/").expect("a full name");
            districts.entry(parent.to_owned()).or_default().push(v1::ImportedReading {
                device: device.to_owned(),
                attribute: signal.attribute().to_owned(),
                observe_time: SystemTime::try_from(observed).ok().map(Into::into),
                value: Some(value.encode(signal)),
                ..v1::ImportedReading::default()
            });
        }
        districts
    }
}

async fn import(client: Client, parent: String, mut readings: Vec<v1::ImportedReading>) -> Result<(), ApiError> {
    while !readings.is_empty() {
        let readings = readings.drain(..readings.len().min(IMPORT_READINGS_MAX)).collect();
        client.import_readings(v1::ImportReadingsRequest { parent: parent.clone(), readings }).await?;
    }
    Ok(())
}

/// Waits until those of these services that exist have taken a step after `since`.
async fn await_steps(client: Client, mut services: Vec<DeviceName>, since: Timestamp) -> Result<(), ApiError> {
    let give_up = Instant::now() + DECISION_MAX;
    let has_stepped = |twin: &v1::Twin| {
        let stepped = twin.activity.and_then(|activity| activity.step_time);
        stepped.is_some_and(|time| (time.seconds, time.nanos) > (since.as_second(), since.subsec_nanosecond()))
    };
    while !services.is_empty() && Instant::now() < give_up {
        sleep(POLL_PAUSE).await;
        let twins = client.twins_named(&services, Duration::ZERO).await?;
        let awaited = twins.into_iter().filter(|twin| !has_stepped(twin));
        services = awaited.filter_map(|twin| twin.device?.name.parse().ok()).collect();
    }
    Ok(())
}

fn moment(second: i64) -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_secs(second)
}

fn seconds(time_s: i64) -> usize {
    usize::try_from(time_s).expect("a few days")
}
