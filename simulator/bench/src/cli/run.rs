//! `kvarter-sim run`: plays a city or a replay, with a status line every second.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use jiff::Timestamp;
use kvarter_kit::parse_duration;
use kvarter_simulator::{
    CityOptions, FaultProfile, PlayOptions, PlayReport, PlayStatus, Player, Preset, Scenario, Speed, World, WorldClock,
    town_start, wall_clock,
};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, interval_at};

use super::{ConnectionArgs, SpanArgs, stop_token};
use crate::mqtt_town::{MqttCounts, MqttStatus, MqttTown, TOPIC_PATTERN};

/// Simulate a city, or replay recorded readings with `--replay`
///
/// Registers the devices of the city, sends their readings, and lets them execute commands. Simulated time never passes
/// real time: a city begins 30 days ago, and slows down when it reaches the present.
#[derive(Debug, Args)]
pub(super) struct RunArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    /// City to simulate: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "village", conflicts_with = "replay")]
    preset: Preset,
    /// Total number of devices, of the same kinds as in the preset; by default the preset's own number. Road segments
    /// are additional
    #[arg(long, value_name = "N", conflicts_with = "replay", value_parser = clap::value_parser!(u32).range(21..=10_000_000))]
    devices: Option<u32>,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 1, conflicts_with = "replay")]
    seed: u64,
    /// Streets of a real town instead of simulated ones: GeoJSON, e.g. from OpenStreetMap. Without `--devices`, their
    /// length decides how many devices there are
    #[arg(long, value_name = "FILE")]
    streets: Option<PathBuf>,
    /// File with planned changes in the city; see simulator/scenarios
    #[arg(long, value_name = "FILE", conflicts_with = "replay")]
    scenario: Option<PathBuf>,
    /// Time at which the city begins, e.g. 2026-01-15T00:00:00Z; by default 30 days ago
    #[arg(long, value_name = "TIME", conflicts_with_all = ["replay", "clock"])]
    start: Option<Timestamp>,
    /// Directory with the Aarhus files: aarhus_traffic_5min.csv, aarhus_traffic_sensors.csv, aarhus_parking.csv
    #[arg(long, value_name = "DIR")]
    replay: Option<PathBuf>,
    #[command(flatten)]
    span: SpanArgs,
    /// Simulated seconds per second, or `max`: as fast as the cluster accepts readings
    #[arg(long, default_value = "60")]
    speed: Speed,
    /// Stop after this time, e.g. 60s; by default at the end of the replay, or with Ctrl-C
    #[arg(long = "for", value_name = "TIME", value_parser = parse_duration)]
    duration: Option<Duration>,
    /// Time at the beginning that is left out of the latencies
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration, conflicts_with = "mqtt")]
    warm_up: Duration,
    /// Before the city begins, let every device report all its values, also those that it reports only daily
    #[arg(long, conflicts_with_all = ["replay", "mqtt"])]
    fill: bool,
    /// Number of parallel gateway streams
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=64))]
    streams: u32,
    /// Publish the readings as JSON to this MQTT broker instead, and obey the `set` topics. They reach the cluster
    /// through `kvarter connect mqtt --broker URL --topic 'town/{district}/{kind}/{device}'`
    #[arg(long, value_name = "URL", conflicts_with_all = ["replay", "streams"])]
    mqtt: Option<String>,
    /// File that stores the city's clock, so that the next run continues from there
    #[arg(long, value_name = "FILE", conflicts_with = "replay")]
    clock: Option<PathBuf>,
    /// Longest wait at the end for acknowledgements and commands
    #[arg(long = "patience", value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    drain_timeout: Duration,
    /// End with one line of JSON
    #[arg(long)]
    json: bool,
}

impl RunArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        if let Some(broker) = &self.mqtt {
            return self.run_over_mqtt(broker).await;
        }
        let world = self.world()?;
        let client = self.connection.connect().await?;
        let options = PlayOptions { speed: self.speed, gateways: self.streams, drain_timeout: self.drain_timeout };
        let mut player = Player::prepare(&client, world, options).await?.with_warm_up(self.warm_up);
        if self.fill {
            player.fill().await?;
            writeln!(std::io::stderr(), "filled the twins with {} readings", player.readings_acknowledged())?;
        }

        let mut tasks = JoinSet::new();
        let stop = stop_token(self.duration, &mut tasks)?;
        let (status_tx, mut status) = watch::channel(PlayStatus::default());
        let playing = player.run(&stop, &status_tx);
        tokio::pin!(playing);
        let mut lines = interval(Duration::from_secs(1));
        let report = loop {
            tokio::select! {
                report = &mut playing => break report,
                _ = lines.tick() => self.show_status(&status.borrow_and_update())?,
            }
        };
        self.save_clock(report.simulated_until)?;
        self.show(&report)?;
        Ok(if report.errors == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    async fn run_over_mqtt(&self, broker: &str) -> anyhow::Result<ExitCode> {
        anyhow::ensure!(
            self.speed != Speed::Max,
            "--speed max needs the cluster's acknowledgements, but a broker acknowledges at once and drops what its \
             queue cannot hold: with --mqtt, give a number such as --speed 60"
        );
        let world = self.world()?;
        let town = MqttTown::prepare(&self.connection.connect().await?, world, broker).await?;
        writeln!(std::io::stderr(), "read it with: kvarter connect mqtt --broker {broker} --topic '{TOPIC_PATTERN}'")?;

        let mut tasks = JoinSet::new();
        let stop = stop_token(self.duration, &mut tasks)?;
        let (status_tx, status) = watch::channel(MqttStatus::default());
        let playing = town.run(self.speed, self.drain_timeout, &stop, &status_tx);
        tokio::pin!(playing);
        let second = Duration::from_secs(1);
        let mut lines = interval_at(Instant::now() + second, second);
        loop {
            tokio::select! {
                ended = &mut playing => break ended?,
                _ = lines.tick(), if !self.json => show_mqtt_status(*status.borrow())?,
            }
        }
        let last = *status.borrow();
        self.save_clock(last.simulated)?;
        if self.json {
            let mut report = serde_json::to_value(last.counts)?;
            report["simulated_until"] = last.simulated.to_string().into();
            writeln!(std::io::stdout(), "{report}")?;
        } else {
            show_mqtt_status(last)?;
        }
        Ok(ExitCode::SUCCESS)
    }

    fn save_clock(&self, simulated: Timestamp) -> std::io::Result<()> {
        self.clock.as_ref().map_or(Ok(()), |file| WorldClock { world: self.world_name(), simulated }.save(file))
    }

    fn world_name(&self) -> String {
        let devices = self.devices.map(|devices| format!(" of {devices}")).unwrap_or_default();
        let streets = self.streets.as_ref().map(|file| format!(" along {}", file.display())).unwrap_or_default();
        format!("{}{devices} {}{streets}", self.preset, self.seed)
    }

    fn world(&self) -> anyhow::Result<World> {
        let streets = self.streets.as_deref().map(super::streets::load).transpose()?;
        if let Some(dir) = &self.replay {
            let span = self.span.span()?;
            return Ok(match &streets {
                Some(map) => World::replay_along(map, dir, span)?,
                None => World::replay(dir, span)?,
            });
        }
        let stored = self.clock.as_deref().map(WorldClock::load).transpose()?.flatten();
        let going_on = stored.filter(|clock| clock.world == self.world_name()).map(|clock| clock.simulated);
        let start = self.start.or(going_on).unwrap_or_else(|| town_start(wall_clock()));
        let scenario = self.scenario.as_deref().map(Scenario::load).transpose()?;
        let options = CityOptions {
            seed: self.seed,
            preset: self.preset,
            devices: self.devices,
            fault_profile: FaultProfile::measured(),
            scenario,
            streets,
        };
        Ok(World::city(&options, start))
    }

    fn show_status(&self, status: &PlayStatus) -> std::io::Result<()> {
        if self.json {
            return Ok(());
        }
        let PlayStatus { simulated, totals, latency, commands_executed, disconnects, .. } = status;
        writeln!(
            std::io::stdout(),
            "{simulated:.0}  sent {:>9}  acknowledged {:>9}  p50 {:>7.1} ms  p99 {:>7.1} ms  commands {commands_executed:>6}  \
             lost connections {disconnects}",
            totals.sent,
            totals.acknowledged,
            latency.p50_ms,
            latency.p99_ms,
        )
    }

    fn show(&self, report: &PlayReport) -> anyhow::Result<()> {
        let mut out = std::io::stdout().lock();
        if self.json {
            writeln!(out, "{}", serde_json::to_string(report)?)?;
            return Ok(());
        }
        writeln!(out)?;
        writeln!(out, "played until          {}", report.simulated_until)?;
        writeln!(out, "readings sent         {:>10}", report.readings_sent)?;
        writeln!(out, "  stored              {:>10}", report.readings_stored)?;
        writeln!(out, "  late                {:>10}", report.readings_late)?;
        writeln!(out, "  duplicate           {:>10}", report.readings_duplicate)?;
        writeln!(out, "  rejected            {:>10}", report.readings_rejected)?;
        writeln!(out, "  unanswered          {:>10}", report.readings_unanswered)?;
        writeln!(out, "acknowledged in       {:>10.1} ms (p50), {:.1} ms (p99)", report.ack_p50_ms, report.ack_p99_ms)?;
        writeln!(
            out,
            "commands executed     {:>10}, failed {}, ignored {}",
            report.commands_executed, report.commands_failed, report.commands_ignored
        )?;
        if !report.expected.is_empty() {
            let verdict =
                if report.is_as_expected() { "as predicted from the files" } else { "NOT as predicted from the files" };
            writeln!(out, "outcomes              {verdict}")?;
        }
        for failure in &report.failures {
            writeln!(out, "stream ended          {failure}")?;
        }
        Ok(())
    }
}

fn show_mqtt_status(MqttStatus { simulated, counts }: MqttStatus) -> std::io::Result<()> {
    let MqttCounts { messages_sent, readings_sent, commands_executed, commands_failed, commands_ignored } = counts;
    writeln!(
        std::io::stdout(),
        "{simulated:.0}  messages {messages_sent:>9}  readings {readings_sent:>9}  commands {commands_executed:>6}, \
         failed {commands_failed}, ignored {commands_ignored}"
    )
}
