//! `kvarter dev`: a real cluster on this machine, by default of three nodes, with a simulated or replayed city.
//!
//! Start at [`run`]. `home` is the data directory, `supervision` keeps the node processes running, `play` plays the
//! city, and `session` controls them. `metrics` observes the cluster; `status`, `summary` and `console` show it. No
//! other code in this crate uses the simulator. What other programs share to find and stop such a cluster is in
//! `kvarter-local`.
mod console;
mod home;
mod ideas;
mod interrupt;
mod metrics;
mod play;
mod portal;
mod session;
mod status;
mod summary;
mod supervision;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use kvarter_cluster::Ports;
use kvarter_languages::Source;
use kvarter_simulator::{LoadedStreets, ReplaySpan, Speed};
use tokio::task::JoinSet;

pub(crate) use home::NODES_MAX;
pub use home::{Authority, Home, HomeOptions, Map, NodeAddresses, Reservation, free_address};
use interrupt::Interrupts;
use kvarter_cli::duration;
use kvarter_server::{Config, StopSignals};
use play::{Play, Scenario, Timing, generated_map};
use session::{Ending, Session};

const EXAMPLES: &str = "\
Examples:
  kvarter dev                                        simulate a small town until Ctrl-C
  kvarter dev --clean --past 30d                     delete old data; a month of gains, after a longer start
  kvarter dev --clean --speed 60                     a town that begins a month ago; a minute passes per second
  kvarter dev --for 60s --json                       run for one minute, then print JSON
  kvarter dev --clean --streets aarhus.geojson       a town on real streets
  kvarter dev --clean --scenario cloudburst          an incident to lead; see `kvarter incident list`
  kvarter dev --idle                                 no town: a cluster for your own programs
  kvarter dev --replay data --speed max              recorded readings, as fast as possible
  kvarter dev --replay data --day 2014-09-02 --json  one day of them, then print JSON

A new town first simulates its history: three weeks in which the services learn, followed by the period of --past, in \
which they control the devices. Then it runs in real time.

Ctrl-C waits until everything sent is acknowledged, and drains the nodes; a second Ctrl-C kills them. The next start \
continues with the same data. A node that ends is restarted after 10 s, unless it was removed from the cluster: try \
`kill -9` with a process id from fleet.json. Other `kvarter` commands find this cluster when you run them in the same \
directory.

A replay reads three files. File names and columns can be as below, or as published by Open Data DK \
(trafficData*.csv, trafficMetaData.csv):
  aarhus_traffic_5min.csv     ts_utc, report_id, vehicle_count, avg_speed_kmh, median_travel_s
  aarhus_traffic_sensors.csv  report_id, lat1, lon1, lat2, lon2, distance_m, road_type, street1, postal_code
  aarhus_parking.csv          update_time, garage_code, vehicle_count, total_spaces

When a replay is over, the cluster runs on until Ctrl-C. With --json or --for, the program ends with the replay.";

/// Start a cluster of three nodes and a simulated town on this machine
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct DevArguments {
    /// Directory of the cluster: stores, certificates, logs, and client.toml for other commands
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DIR)]
    data: PathBuf,
    /// Delete the data of earlier runs first
    #[arg(long)]
    clean: bool,
    /// Stop after this time, e.g. 60s, 5m, 1h; the exit code is 0 if all went well
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse)]
    play_time: Option<Duration>,
    /// Print the metrics of the run as one JSON object, in the last line of standard output
    #[arg(long)]
    json: bool,
    /// Simulate nothing: run the cluster for other programs until Ctrl-C
    #[arg(long, conflicts_with_all = ["play_time", "json", "replay", "speed", "seed", "streets", "past"])]
    idle: bool,
    /// Replay the Aarhus files in this directory instead of simulating a town
    #[arg(long, value_name = "DIR")]
    replay: Option<PathBuf>,
    /// Replay only this day (UTC), e.g. 2014-09-02
    #[arg(long, value_name = "DATE", requires = "replay")]
    day: Option<ReplaySpan>,
    /// For how long the services of a new town have been steering, up to 60d; 0s: no past at all [default: 1d; 0s on real streets]
    #[arg(long, value_name = "TIME", value_parser = parse_past, conflicts_with_all = ["replay", "speed"])]
    past: Option<Duration>,
    /// Simulated seconds per second, or `max`. A new town then begins a month ago, without a past; simulated time never passes real time [default: real time; 60 in a replay]
    #[arg(long, value_name = "N")]
    speed: Option<Speed>,
    /// Let an incident happen in the town now, as an exercise for the control room
    #[arg(long, value_enum, value_name = "NAME", conflicts_with_all = ["idle", "replay", "speed", "past"])]
    scenario: Option<Scenario>,
    /// Seed of the town: the same seed builds the same town
    #[arg(long, value_name = "N", default_value_t = 7, conflicts_with = "replay")]
    seed: u64,
    /// Real streets instead of simulated ones: a GeoJSON file, such as an extract of OpenStreetMap
    #[arg(long, value_name = "FILE")]
    streets: Option<PathBuf>,
    /// Nodes of a new cluster; an existing one keeps its number
    #[arg(long, value_name = "N", default_value_t = DEFAULT_NODES, value_parser = clap::value_parser!(u64).range(1..=NODES_MAX))]
    nodes: u64,
    /// Shards of a new cluster; an existing one keeps its number
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=256))]
    shards: u32,
    /// For fault tests: start each node through this program. It gets the number of the node and its command line, may
    /// set up a namespace or an environment, and must then replace itself with that command
    #[arg(long, value_name = "FILE")]
    launcher: Option<PathBuf>,
}

impl DevArguments {
    /// As `--idle --data DIR`.
    pub(crate) fn idle(data: PathBuf) -> Self {
        let command = <Self as clap::Args>::augment_args(clap::Command::new("dev"));
        let defaults = <Self as clap::FromArgMatches>::from_arg_matches(&command.get_matches_from(["dev", "--idle"]));
        Self { data, ..defaults.expect("all other arguments have defaults") }
    }
}

pub(crate) const DEFAULT_DIR: &str = ".kvarter/dev";
pub(crate) const DEFAULT_NODES: u64 = 3;
/// What a debug build on two cores plays within a minute of its start.
const PAST: Duration = Duration::from_hours(24);
/// With the weeks before it, this is within the 90 days of a node's history.
const PAST_MAX: Duration = Duration::from_hours(60 * 24);
const REPLAY_SPEED: Speed = Speed::Times(60.0);

fn parse_past(text: &str) -> Result<Duration, String> {
    let past = duration::parse(text)?;
    if past > PAST_MAX { Err("write at most 60d".to_owned()) } else { Ok(past) }
}

/// Runs until it is interrupted or its time is over. All processes that it started have ended when it returns.
/// `languages` have the texts of the example playbooks and data sets, which an idle cluster does not get.
pub async fn run(arguments: DevArguments, languages: &Source) -> anyhow::Result<ExitCode> {
    let interrupts = Interrupts::default();
    let mut listeners = JoinSet::new();
    listeners.spawn(interrupts.clone().follow(StopSignals::listen(false)?));

    let random = &*Ports::system().random;
    let DevArguments { clean, nodes, shards, .. } = arguments;
    let streets = arguments.streets.as_deref().map(LoadedStreets::load).transpose()?;
    let streets = streets.as_ref();
    for note in streets.iter().flat_map(|streets| &streets.notes) {
        writeln!(std::io::stderr(), "{note}")?;
    }
    // The page cannot draw a projected file. It draws the town's road segments then.
    let file = streets.filter(|streets| streets.is_in_degrees).map(|streets| streets.file.as_path());
    let is_generated = streets.is_none() && arguments.replay.is_none() && !arguments.idle;
    let generated = is_generated.then(|| generated_map(arguments.seed));
    let map = file.map(Map::File).or(generated.as_deref().map(Map::GeoJson));
    let options = HomeOptions { clean, nodes, shards, random, map };
    let home = Home::open(&arguments.data, &options)?;
    home.check_addresses()?;
    // The nodes inherit the environment, and would report a mistake in it only in their logs.
    for node in home.nodes() {
        Config::load(Some(&home.cluster().node_settings(node.0)), crate::server::environment())?;
    }
    // Real towns have tens of thousands of devices.
    let past = arguments.past.unwrap_or(if is_generated { PAST } else { Duration::ZERO });
    let live = arguments.scenario.map_or(Timing::Live { past }, Timing::Scenario);
    let timing = arguments.speed.map_or(live, Timing::Paced);
    let play = match &arguments.replay {
        _ if arguments.idle => None,
        Some(dir) => Some(Play::replay(dir, arguments.day, streets, arguments.speed.unwrap_or(REPLAY_SPEED))?),
        None => Some(Play::town(arguments.seed, streets, timing, home.clock_file())?),
    };
    let program = std::env::current_exe().context("cannot find the path of this program")?;
    let ending = Ending { play_time: arguments.play_time, with_play: arguments.json || arguments.play_time.is_some() };
    let session = Session::start(home, &program, arguments.launcher.as_deref(), ending, interrupts);
    let Some(summary) = Box::pin(session.run(play, languages)).await? else {
        return Ok(ExitCode::SUCCESS);
    };
    if arguments.json {
        writeln!(std::io::stdout(), "{}", serde_json::to_string(&summary)?)?;
    }
    let faults = summary.faults();
    anyhow::ensure!(faults.is_empty(), "the run failed: {}", faults.join("; "));
    Ok(ExitCode::SUCCESS)
}
