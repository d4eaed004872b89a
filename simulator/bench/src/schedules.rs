//! Measures schedules: the time to put them, what they cost while none switches, and how late their switchings arrive.
//!
//! Start at [`SchedulesPlan::run`]. `switches.rs` has the devices and their gateways, which run in this process.
mod switches;

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_api::v1::{Schedule, Value};
use kvarter_kit::parse_duration;
use kvarter_local::LocalCluster;
use kvarter_simulator::{LatencySummary, wall_clock};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use self::switches::{GROUP, KIND, LEVEL, Switches};
use crate::resources::Usage;

const DISTRICT_DEVICES: u32 = 5_000;
const CONCURRENT_PUTS: usize = 16;

/// Until the actors of devices have stopped, and the readings of the last deliveries are stored.
const SETTLING: Duration = Duration::from_secs(20);

/// The values of `else`, and of `set` in the two measured switchings.
const OFF: f64 = 0.0;
const ONE_ON: f64 = 1.0;
const ALL_ON: f64 = 2.0;

/// The options of the command line.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct SchedulesPlan {
    /// Number of schedules
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    schedules: u32,
    /// Number of devices; each has one schedule
    #[arg(long, default_value_t = 100_000)]
    devices: u32,
    /// How long to measure the idle nodes, without schedules and with them
    #[arg(long = "for", value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    time: Duration,
    /// Time from the first put until all schedules switch. It must suffice for the puts, `--for`, and two more minutes
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = parse_duration)]
    lead: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct SchedulesResult {
    schedules: u32,
    devices: u32,
    put_s: f64,
    without_schedules: IdleCost,
    with_schedules: IdleCost,
    /// From the time of a switching until the gateway has the value, for each device.
    one_switches: LatencySummary,
    all_switch: LatencySummary,
}

/// Of all nodes together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct IdleCost {
    cores: f64,
    resident_bytes: u64,
}

impl SchedulesPlan {
    pub(crate) async fn run(
        &self,
        client: &Client,
        cluster: &LocalCluster,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<SchedulesResult> {
        let Self { schedules, devices, .. } = *self;
        ensure!(devices >= schedules, "each schedule needs a device: raise --devices");
        ensure!(client.schedules(None).await?.is_empty(), "the cluster has schedules: start a new one");
        let zone = kvarter_kit::time::city_zone(client).await?;
        let groups: Vec<_> = (0..devices).map(|device| device % schedules).map(|it| (self.district(it), it)).collect();
        let mut switches = Box::pin(Switches::connect(client, cluster, groups)).await?;
        let without_schedules = self.idle_cost(cluster).await?;
        log(&format!("{devices} devices without schedules: {without_schedules}"));

        let began = Instant::now();
        let all_time = minute_after(self.lead)?;
        self.put(client, 0..schedules, &hours(all_time, &zone), ALL_ON).await?;
        let put_time = began.elapsed();
        log(&format!("{schedules} schedules are put in {put_time:.1?}"));
        switches.delays(OFF, devices, wall_clock()).await?;
        let with_schedules = self.idle_cost(cluster).await?;
        log(&format!("with schedules: {with_schedules}"));

        let time = minute_after(SETTLING)?;
        ensure!(time < all_time, "the schedules switch before the measurement is ready: raise --lead");
        self.put(client, 0..1, &hours(time, &zone), ONE_ON).await?;
        let one_switches = switches.delays(ONE_ON, devices.div_ceil(schedules), time).await?;
        log(&format!("one schedule switches: {one_switches}"));

        self.put(client, 0..1, &hours(all_time, &zone), ALL_ON).await?;
        log(&format!("all schedules switch at {all_time}"));
        let all_switch = switches.delays(ALL_ON, devices, all_time).await?;
        log(&format!("all schedules switch: {all_switch}"));
        let put_s = put_time.as_secs_f64();
        Ok(SchedulesResult { schedules, devices, put_s, without_schedules, with_schedules, one_switches, all_switch })
    }

    /// That of the schedule with this number, and of its devices.
    fn district(&self, group: u32) -> String {
        format!("scheduled-{}", group % self.devices.div_ceil(DISTRICT_DEVICES))
    }

    async fn put(&self, client: &Client, groups: Range<u32>, hours: &str, level: f64) -> anyhow::Result<()> {
        let schedule = |group: u32| Schedule {
            name: format!("{}/group-{group}", self.district(group)),
            kind: KIND.to_owned(),
            labels: [(GROUP.to_owned(), group.to_string())].into(),
            hours: vec![hours.to_owned()],
            set: [(LEVEL.to_owned(), Value::from(level))].into(),
            otherwise: [(LEVEL.to_owned(), Value::from(OFF))].into(),
            ..Schedule::default()
        };
        let puts = stream::iter(groups).map(|group| Box::pin(client.put_schedule(schedule(group))));
        Ok(puts.buffer_unordered(CONCURRENT_PUTS).map_ok(drop).try_collect::<()>().await?)
    }

    async fn idle_cost(&self, cluster: &LocalCluster) -> anyhow::Result<IdleCost> {
        sleep(SETTLING).await;
        let before = usage(cluster)?;
        sleep(self.time).await;
        let after = usage(cluster)?;
        let cores = (after.cpu - before.cpu).as_secs_f64() / self.time.as_secs_f64();
        Ok(IdleCost { cores, resident_bytes: after.resident_bytes })
    }
}

impl fmt::Display for IdleCost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} % of a core, {:.0} MB", 100.0 * self.cores, self.resident_bytes as f64 / 1e6)
    }
}

fn usage(cluster: &LocalCluster) -> anyhow::Result<Usage> {
    let mut total = Usage::default();
    for node in cluster.nodes()? {
        let usage = Usage::of(node.pid)?;
        total.cpu += usage.cpu;
        total.resident_bytes += usage.resident_bytes;
    }
    Ok(total)
}

/// The first whole minute that is more than `time` from now.
fn minute_after(time: Duration) -> anyhow::Result<Timestamp> {
    let minutes = (wall_clock() + time).as_second() / 60;
    Ok(Timestamp::from_second((minutes + 1) * 60)?)
}

/// An hour from `begin`, by the town's clock.
fn hours(begin: Timestamp, zone: &TimeZone) -> String {
    let clock = |time: Timestamp| zone.to_datetime(time).strftime("%H:%M").to_string();
    format!("{}..{}", clock(begin), clock(begin + SignedDuration::from_hours(1)))
}
