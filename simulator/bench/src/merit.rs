//! Measures the benefit of a service: compares results of the same city in several variants, such as without and with
//! the service.
//!
//! Start at [`Merit`]. Each service has a file that defines what is played and measured, such as `lighting`; the common
//! part is here. Results come from the simulated world where possible, not from the service. `faults` measures
//! whether a service is safe with faulty devices.
pub mod buildings;
pub mod buses;
pub mod charging;
pub mod congestion;
pub mod cost;
mod detection;
mod dispatch;
mod faults;
pub mod fleet;
pub mod heating;
pub mod hot_spots;
pub mod lighting;
mod lock_step;
pub mod maintenance;
pub mod parking;
mod playback;
pub mod signals;
pub mod transformer;
pub mod trial;
pub mod waste;
pub mod water;

use std::fmt;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, DistrictName, v1};
use kvarter_kit::or_empty;
use kvarter_simulator::{
    CityOptions, FaultProfile, PlayOptions, PlayReport, Player, Preset, Speed, Steps, World, setting,
};
use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep};

use crate::page::{Page, Plot};
pub(crate) use faults::{Plant, plants};

/// Without commands there is nothing to wait for within an hour.
const STEP_WITHOUT: SignedDuration = SignedDuration::from_hours(1);
/// Commands caused by readings arrive within this real time after the acknowledgement: services read the feed ten times
/// a second until nothing more comes. A later command is executed one step later.
const QUIET: Duration = Duration::from_millis(300);
/// A new district has its services within this time.
const SERVICE_MAX: Duration = Duration::from_secs(30);
/// A service has stored its results within this time.
const STORED_AFTER: Duration = Duration::from_secs(4);
const SETTLE_MAX: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The district of services of the whole city.
const CITY: &str = "city";
// The units as jiff's signed durations. `kvarter-conventions` cannot have them, because it does not depend on jiff.
const MINUTE: SignedDuration = SignedDuration::from_mins(1);
const HOUR: SignedDuration = SignedDuration::from_hours(1);
const DAY: SignedDuration = SignedDuration::from_hours(24);
const WEEK: SignedDuration = SignedDuration::from_hours(7 * 24);
const LANES: u32 = 3;
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct Merit {
    /// Kind of the service.
    pub service: &'static str,
    /// One sentence on what was played.
    pub played: String,
    /// The compared variants.
    pub ways: Vec<&'static str>,
    pub metrics: Vec<Metric>,
    plots: Vec<Plot>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Metric {
    pub name: String,
    pub unit: &'static str,
    /// One for each variant.
    pub values: Vec<f64>,
}

impl Metric {
    /// The same result of each variant.
    fn of<T: Copy>(name: &str, unit: &'static str, ways: &[T], result: impl Fn(T) -> f64) -> Self {
        Self { name: name.to_owned(), unit, values: ways.iter().copied().map(result).collect() }
    }
}

/// Failures that several measurements have in common.
#[derive(Debug, thiserror::Error)]
pub enum MeritError {
    #[error("{day} is not over yet: choose an earlier day, since a cluster refuses readings from the future")]
    DayNotOver { day: Date },
    #[error("the simulated districts have no {kind}: choose another seed")]
    NoDevice { kind: &'static str },
    #[error("service `{service}` has not used what was reported by {at} after {} s", SETTLE_MAX.as_secs())]
    Behind { service: &'static str, at: Timestamp },
    #[error(
        "{service} has had a reading with a later time than the town's, e.g. from `kvarter device` or an earlier run, so \
         it no longer steers the past, and its trial has lost the remaining blocks: start again with `kvarter dev --idle \
         --clean`, and give your own devices another district"
    )]
    PastEnded { service: String },
    #[error("the simulation had {errors} errors, and {unanswered} readings were not acknowledged")]
    NotPlayed { errors: u64, unanswered: u64 },
}

/// Whether the service controls devices in this play.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Turn {
    Without,
    With,
}

/// A city whose devices fail as measured. But none ignores or delays a command, because the cluster then pauses such a
/// device for minutes of real time, which are hours here.
fn city(preset: Preset, seed: u64) -> CityOptions {
    let fault_profile = FaultProfile { ignored_commands: 0.0, slow_acknowledgements: 0.0, ..FaultProfile::measured() };
    CityOptions { seed, preset, fault_profile, ..CityOptions::default() }
}

/// What is played for a service.
struct Scene {
    service: &'static str,
    world: World,
    /// Settings of the service.
    settings: Vec<(&'static str, v1::Value)>,
    /// Where the service must exist, and becomes automatic in a play with it.
    districts: Vec<String>,
    /// Until this time the service only advises.
    from: Timestamp,
    until: Timestamp,
    /// Maximum simulated delay between the cause of a command and its execution.
    step: SignedDuration,
}

impl Scene {
    /// Plays it as fast as devices execute commands. The devices stay registered.
    async fn play(self, client: &Client, turn: Turn, log: &mut impl FnMut(&str)) -> anyhow::Result<PlayReport> {
        let Self { service, world, mut settings, districts, from, until, step } = self;
        let (mut at, mut logged_at) = (world.start(), Instant::now());
        let mut play = in_steps(client, world, LANES).await?;
        settings.push(mode("advise"));
        set(client, service, &districts, &settings).await?;
        while at < until {
            let steers = turn == Turn::With && at >= from;
            let end = if at < from { from } else { until };
            at = end.min(at + if steers { step } else { STEP_WITHOUT });
            play.go_on(at).await?;
            if steers {
                play.quiet(QUIET).await?;
            } else if at == from && turn == Turn::With {
                set(client, service, &districts, &[mode("automatic")]).await?;
            }
            if logged_at.elapsed() >= PROGRESS_INTERVAL {
                logged_at = Instant::now();
                let how = if steers { "controls" } else { "observes" };
                log(&format!("{service} {how}, {at}: {} commands", play.orders()));
            }
        }
        end(play).await
    }
}

/// Registers the devices of `world`, and attaches them to so many gateways.
async fn in_steps(client: &Client, world: World, gateways: u32) -> anyhow::Result<Steps> {
    let options = PlayOptions { speed: Speed::Max, gateways, drain_timeout: DRAIN_TIMEOUT };
    Ok(Box::pin(Player::prepare(client, world, options)).await?.in_steps())
}

/// Ends a play, which must have had no errors.
async fn end(play: Steps) -> anyhow::Result<PlayReport> {
    let report = Box::pin(play.end()).await;
    if report.errors > 0 || report.readings_unanswered > 0 {
        bail!(MeritError::NotPlayed { errors: report.errors, unanswered: report.readings_unanswered });
    }
    Ok(report)
}

fn mode(name: &str) -> (&'static str, v1::Value) {
    ("mode", name.into())
}

/// Applies the settings to the service in all `districts`, as soon as it exists.
async fn set(
    client: &Client,
    service: &str,
    districts: &[String],
    settings: &[(&str, v1::Value)],
) -> anyhow::Result<()> {
    for district in districts {
        set_twin(client, service_of(client, district, service).await?, settings).await?;
    }
    Ok(())
}

async fn set_twin(client: &Client, twin: v1::Twin, settings: &[(&str, v1::Value)]) -> anyhow::Result<()> {
    let name = twin.device.unwrap_or_default().name;
    client.patch_desired(setting(&name, settings.to_vec())).await?;
    Ok(())
}

/// Parses the step of a play.
fn step(text: &str) -> Result<SignedDuration, String> {
    let step = text.parse().ok().filter(|step| *step >= SignedDuration::from_secs(1));
    step.ok_or_else(|| format!("`{text}` is not a time such as 1m, of at least a second"))
}

/// The twin of a service, as soon as it exists.
async fn service_of(client: &Client, district: &str, service: &str) -> anyhow::Result<v1::Twin> {
    let no_service = || anyhow!("district {district} has no service `{service}` after {} s", SERVICE_MAX.as_secs());
    let name = DistrictName::new(district).map_err(|_malformed| no_service())?;
    let give_up = Instant::now() + SERVICE_MAX;
    loop {
        let own = or_empty(client.services(Some(&name), Duration::ZERO).await)?;
        if let Some(twin) =
            own.into_iter().find(|twin| twin.device.as_ref().is_some_and(|device| device.kind == service))
        {
            return Ok(twin);
        }
        if Instant::now() >= give_up {
            return Err(no_service());
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// What services report after a play, once it no longer changes: they store it some time after the last reading.
async fn settled<T: PartialEq>(mut read: impl AsyncFnMut() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let give_up = Instant::now() + SETTLE_MAX;
    let mut before = None;
    loop {
        match read().await {
            Ok(value) if before.as_ref() == Some(&value) => return Ok(value),
            Err(missing) if Instant::now() >= give_up => return Err(missing),
            unsettled => before = unsettled.ok(),
        }
        sleep(STORED_AFTER).await;
    }
}

/// A number that a service reports.
fn number_of(reported: &[v1::ReportedAttribute], service: &str, metric: &str) -> anyhow::Result<f64> {
    let value = reported.iter().find(|entry| entry.attribute == metric).and_then(|entry| entry.value.as_ref());
    value.and_then(v1::Value::number).with_context(|| format!("service `{service}` does not report `{metric}`"))
}

impl Merit {
    /// A result without plots.
    fn new(service: &'static str, played: String, ways: &[&'static str], metrics: Vec<Metric>) -> Self {
        Self { service, played, ways: ways.to_vec(), metrics, plots: Vec::new() }
    }

    /// A result of one variant.
    pub fn value(&self, metric: &str, way: &str) -> Option<f64> {
        let place = self.ways.iter().position(|known| *known == way)?;
        self.metrics.iter().find(|known| known.name == metric)?.values.get(place).copied()
    }

    /// One object for programs.
    pub fn summary(&self) -> Value {
        let to_json = |metric: &Metric| {
            let values = self.ways.iter().zip(&metric.values).map(|(way, value)| ((*way).to_owned(), json!(value)));
            let fields = [("figure".to_owned(), json!(metric.name)), ("unit".to_owned(), json!(metric.unit))];
            Value::Object(fields.into_iter().chain(values).collect::<Map<_, _>>())
        };
        let metrics: Vec<Value> = self.metrics.iter().map(to_json).collect();
        json!({ "service": self.service, "played": self.played, "figures": metrics })
    }

    /// A page with all results and plots.
    pub fn page(&self) -> String {
        let mut page = Page::new(&format!("Benefit of {}", self.service));
        page.paragraph(&self.played);
        page.table(&self.rows());
        self.plots.iter().for_each(|plot| page.plot(plot));
        page.finish()
    }

    fn rows(&self) -> Vec<Vec<String>> {
        let head = ["", "unit"].into_iter().chain(self.ways.iter().copied()).map(str::to_owned).collect();
        let row = |metric: &Metric| {
            let decimals = if metric.values.iter().all(|value| value.fract() == 0.0) { 0 } else { 1 };
            let values = metric.values.iter().map(|value| format!("{value:.decimals$}"));
            [metric.name.clone(), metric.unit.to_owned()].into_iter().chain(values).collect()
        };
        std::iter::once(head).chain(self.metrics.iter().map(row)).collect()
    }
}

impl fmt::Display for Merit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.played)?;
        write_table(f, &self.rows())
    }
}

/// Aligns the first column to the left, and all others to the right.
fn write_table(f: &mut fmt::Formatter<'_>, rows: &[Vec<String>]) -> fmt::Result {
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
    let widths: Vec<usize> = (0..).map_while(width).collect();
    for row in rows {
        write!(f, "{:<1$}", row[0], widths[0])?;
        for (cell, width) in row.iter().zip(&widths).skip(1) {
            write!(f, "  {cell:>width$}")?;
        }
        writeln!(f)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_rendered_as_a_table_as_json_and_as_a_page() {
        let metrics = vec![
            Metric { name: "energy".to_owned(), unit: "kWh", values: vec![100.0, 48.25] },
            Metric { name: "orders".to_owned(), unit: "", values: vec![0.0, 7.0] },
        ];
        let ways = vec!["without", "with"];
        let merit = Merit { service: "lighting", played: "A day.".to_owned(), ways, metrics, plots: Vec::new() };
        let table =
            ["A day.", "        unit  without  with", "energy   kWh    100.0  48.2", "orders              0     7", ""];
        assert_eq!(merit.to_string(), table.join("\n"));
        assert_eq!(merit.value("energy", "with"), Some(48.25));
        assert_eq!(merit.summary()["figures"][1]["with"], 7.0);
        assert!(merit.page().contains("<td>48.2</td>"));
    }
}
