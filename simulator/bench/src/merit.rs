//! Measures the benefit of a service: compares results of the same city in several variants, such as without and with
//! the service.
//!
//! Start at [`Merit`]. Each service has a file that defines what is played and measured, such as `lighting`; the common
//! part is here. Results come from the simulated world where possible, not from the service. `faults` measures
//! whether a service is safe with faulty devices.
mod buildings;
mod buses;
mod charging;
mod congestion;
mod cost;
mod detection;
mod dispatch;
mod faults;
mod fleet;
mod heating;
mod hot_spots;
mod lighting;
mod lock_step;
mod maintenance;
mod parking;
mod playback;
mod signals;
mod transformer;
mod waste;
mod water;

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{ApiError, Client, DistrictName, SendError, v1};
use kvarter_simulator::{
    CityOptions, Dials, EnrollError, PlayEnded, PlayError, PlayOptions, PlayReport, Player, Preset, RecordedBinsError,
    ReplayError, Speed, Steps, World,
};
use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep};

use crate::compare::Tell;
use crate::page::{Page, Plot};
pub use buildings::BuildingsPlan;
pub use buses::BusesPlan;
pub use charging::ChargingPlan;
pub use congestion::CongestionPlan;
pub use cost::CostPlan;
pub(crate) use faults::{Plant, plants};
pub use fleet::FleetPlan;
pub use heating::HeatingPlan;
pub use hot_spots::HotSpotsPlan;
pub use lighting::LightingPlan;
pub use maintenance::MaintenancePlan;
pub use parking::ParkingPlan;
pub use signals::SignalsPlan;
pub use transformer::TransformerPlan;
pub use waste::WastePlan;
pub use water::WaterPlan;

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
const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// The district of services of the whole city.
const CITY: &str = "city";
const DAY: SignedDuration = SignedDuration::from_hours(24);
const LANES: u32 = 3;
const PATIENCE: Duration = Duration::from_secs(30);
const NEWS_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct Merit {
    /// Kind of the service.
    pub service: &'static str,
    /// One sentence on what was played.
    pub played: String,
    /// The compared variants.
    pub ways: Vec<&'static str>,
    pub figures: Vec<Figure>,
    pub plots: Vec<Plot>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    pub name: String,
    pub unit: &'static str,
    /// One for each variant.
    pub values: Vec<f64>,
}

impl Figure {
    /// The same result of each variant.
    fn of<T: Copy>(name: &str, unit: &'static str, ways: &[T], result: impl Fn(T) -> f64) -> Self {
        Self { name: name.to_owned(), unit, values: ways.iter().copied().map(result).collect() }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum MeritError {
    #[error("{day} is not over yet: choose an earlier day, since a cluster refuses readings from the future")]
    DayNotOver { day: Date },
    #[error("district {district} has no service `{service}` after {} s", SERVICE_MAX.as_secs())]
    NoService { district: String, service: &'static str },
    #[error("the simulated districts have no {kind}: choose another seed")]
    NoDevice { kind: &'static str },
    #[error("service `{service}` does not report `{figure}`")]
    NoFigure { service: &'static str, figure: &'static str },
    #[error("service `{service}` has not used what was reported by {at} after {} s", SETTLE_MAX.as_secs())]
    Behind { service: &'static str, at: Timestamp },
    #[error("the simulation had {errors} errors, and {unanswered} readings were not acknowledged")]
    NotPlayed { errors: u64, unanswered: u64 },
    #[error(
        "the cluster has vehicles already, for which the service would plan too: start one with `kvarter dev --idle --clean`"
    )]
    OtherVehicles,
    #[error(
        "the cluster has services already, whose modes this would change: start one with `kvarter dev --idle --clean`"
    )]
    OtherServices,
    #[error(transparent)]
    Bins(#[from] RecordedBinsError),
    #[error("{} has readings of less than four days", file.display())]
    TooFewDays { file: PathBuf },
    #[error(transparent)]
    Enroll(#[from] EnrollError),
    #[error(transparent)]
    Send(#[from] SendError),
    #[error(transparent)]
    Replay(#[from] ReplayError),
    #[error(transparent)]
    Ended(#[from] PlayEnded),
    #[error(transparent)]
    Play(#[from] PlayError),
    #[error(transparent)]
    Api(#[from] ApiError),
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
    let dials = Dials { ignored_commands: 0.0, slow_acknowledgements: 0.0, ..Dials::measured() };
    CityOptions { seed, preset, dials, ..CityOptions::default() }
}

/// What is played for a service.
struct Scene {
    service: &'static str,
    world: World,
    /// Settings of the service.
    settings: Vec<(&'static str, v1::value::Kind)>,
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
    async fn play(self, client: &Client, turn: Turn, tell: &mut impl Tell) -> Result<PlayReport, MeritError> {
        let Self { service, world, mut settings, districts, from, until, step } = self;
        let (mut at, mut told) = (world.start(), Instant::now());
        let options = PlayOptions { speed: Speed::Max, gateways: LANES, patience: PATIENCE };
        let mut play = Box::pin(Player::prepare(client, world, options)).await?.in_steps();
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
            if told.elapsed() >= NEWS_INTERVAL {
                told = Instant::now();
                let how = if steers { "controls" } else { "observes" };
                tell.tell(&format!("{service} {how}, {at}: {} commands", play.orders()));
            }
        }
        end(play).await
    }
}

/// Ends a play, which must have had no errors.
async fn end(play: Steps) -> Result<PlayReport, MeritError> {
    let report = Box::pin(play.end()).await;
    if report.errors > 0 || report.readings_unanswered > 0 {
        return Err(MeritError::NotPlayed { errors: report.errors, unanswered: report.readings_unanswered });
    }
    Ok(report)
}

fn mode(name: &str) -> (&'static str, v1::value::Kind) {
    ("mode", v1::value::Kind::Text(name.to_owned()))
}

/// Applies the settings to the service in all `districts`, as soon as it exists.
async fn set(
    client: &Client,
    service: &'static str,
    districts: &[String],
    settings: &[(&'static str, v1::value::Kind)],
) -> Result<(), MeritError> {
    for district in districts {
        set_twin(client, service_of(client, district, service).await?, settings).await?;
    }
    Ok(())
}

async fn set_twin(
    client: &Client,
    twin: v1::Twin,
    settings: &[(&'static str, v1::value::Kind)],
) -> Result<(), MeritError> {
    let name = twin.device.unwrap_or_default().name;
    let wish = |(attribute, kind): &(&'static str, v1::value::Kind)| v1::DesiredValue {
        attribute: (*attribute).to_owned(),
        value: Some(v1::Value { kind: Some(kind.clone()) }),
        ..Default::default()
    };
    let set = settings.iter().map(wish).collect();
    client.patch_desired(v1::PatchDesiredRequest { name, set, ..Default::default() }).await?;
    Ok(())
}

/// Parses the step of a play.
fn step(text: &str) -> Result<SignedDuration, String> {
    let step = text.parse().ok().filter(|step| *step >= SignedDuration::from_secs(1));
    step.ok_or_else(|| format!("`{text}` is not a time such as 1m, of at least a second"))
}

/// The twin of a service, as soon as it exists.
async fn service_of(client: &Client, district: &str, service: &'static str) -> Result<v1::Twin, MeritError> {
    let no_service = || MeritError::NoService { district: district.to_owned(), service };
    let name = DistrictName::new(district).map_err(|_malformed| no_service())?;
    let give_up = Instant::now() + SERVICE_MAX;
    loop {
        let own = match client.services(Some(&name), Duration::ZERO).await {
            // The district of the whole city begins with its first service.
            Err(error) if error.is_not_found() => Vec::new(),
            own => own?,
        };
        if let Some(twin) =
            own.into_iter().find(|twin| twin.device.as_ref().is_some_and(|device| device.kind == service))
        {
            return Ok(twin);
        }
        if Instant::now() >= give_up {
            return Err(no_service());
        }
        sleep(LOOK_PAUSE).await;
    }
}

/// What services report after a play, once it no longer changes: they store it some time after the last reading.
async fn settled<T: PartialEq>(mut look: impl AsyncFnMut() -> Result<T, MeritError>) -> Result<T, MeritError> {
    let give_up = Instant::now() + SETTLE_MAX;
    let mut before = None;
    loop {
        match look().await {
            Ok(figures) if before.as_ref() == Some(&figures) => return Ok(figures),
            Err(missing) if Instant::now() >= give_up => return Err(missing),
            unsettled => before = unsettled.ok(),
        }
        sleep(STORED_AFTER).await;
    }
}

/// A number that a service reports.
fn number_of(
    reported: &[v1::ReportedAttribute],
    service: &'static str,
    figure: &'static str,
) -> Result<f64, MeritError> {
    let said = reported.iter().find(|said| said.attribute == figure).and_then(|said| said.value.as_ref());
    match said.and_then(|value| value.kind.as_ref()) {
        Some(v1::value::Kind::Number(number)) => Ok(*number),
        #[expect(clippy::cast_precision_loss, reason = "services count devices and minutes")]
        Some(v1::value::Kind::Integer(integer)) => Ok(*integer as f64),
        _ => Err(MeritError::NoFigure { service, figure }),
    }
}

impl Merit {
    /// A result of one variant.
    pub fn value(&self, figure: &str, way: &str) -> Option<f64> {
        let place = self.ways.iter().position(|known| *known == way)?;
        self.figures.iter().find(|known| known.name == figure)?.values.get(place).copied()
    }

    /// One object for programs.
    pub fn summary(&self) -> Value {
        let figure = |figure: &Figure| {
            let values = self.ways.iter().zip(&figure.values).map(|(way, value)| ((*way).to_owned(), json!(value)));
            let said = [("figure".to_owned(), json!(figure.name)), ("unit".to_owned(), json!(figure.unit))];
            Value::Object(said.into_iter().chain(values).collect::<Map<_, _>>())
        };
        let figures: Vec<Value> = self.figures.iter().map(figure).collect();
        json!({ "service": self.service, "played": self.played, "figures": figures })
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
        let row = |figure: &Figure| {
            let decimals = if figure.values.iter().all(|value| value.fract() == 0.0) { 0 } else { 1 };
            let values = figure.values.iter().map(|value| format!("{value:.decimals$}"));
            [figure.name.clone(), figure.unit.to_owned()].into_iter().chain(values).collect()
        };
        std::iter::once(head).chain(self.figures.iter().map(row)).collect()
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
    fn people_get_a_table_and_programs_one_object() {
        let figures = vec![
            Figure { name: "energy".to_owned(), unit: "kWh", values: vec![100.0, 48.25] },
            Figure { name: "orders".to_owned(), unit: "", values: vec![0.0, 7.0] },
        ];
        let ways = vec!["without", "with"];
        let merit = Merit { service: "lighting", played: "A day.".to_owned(), ways, figures, plots: Vec::new() };
        let table =
            ["A day.", "        unit  without  with", "energy   kWh    100.0  48.2", "orders              0     7", ""];
        assert_eq!(merit.to_string(), table.join("\n"));
        assert_eq!(merit.value("energy", "with"), Some(48.25));
        assert_eq!(merit.summary()["figures"][1]["with"], 7.0);
        assert!(merit.page().contains("<td>48.2</td>"));
    }
}
