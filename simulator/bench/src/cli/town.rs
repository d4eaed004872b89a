//! `kvarter-sim town`: the load of a town's own devices, from copies that are retired at the end.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use kvarter_api::{Client, ClientConfig, Profile};
use kvarter_conventions::text::Encoding;
use kvarter_kit::output::is_confirmed;
use kvarter_kit::{OUTAGE_MAX, counted, parse_duration};
use serde::Serialize;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{ConnectionArgs, stop_token};
use crate::copies::district_capacity;
use crate::{Copies, Load, LoadOutcome, LoadProgress, LoadReport, ModelSource, TownModel};
use crate::{remove_drill_devices, require_no_drill};

/// Longest wait for acknowledgements at the end.
const END_TIMEOUT: Duration = Duration::from_secs(30);

/// Measure a cluster under the load of your own town, from a device list or a running cluster
///
/// Each device gets a copy that reports generated values at the intervals of its kind, and obeys commands. Copies live
/// in the districts drill-0, drill-1, ..., have no name, place or value of the originals, and count in none of the
/// town's services. They are retired at the end and on Ctrl-C. Latency counts from the time at which a reading was due.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  kvarter-sim town devices.csv --kind fountain.yaml --for 5m
  kvarter-sim town lamps.xlsx --kind luminaire --district harbour --growth 10
  kvarter-sim town --like production.toml --profile staging.toml --growth 1.5

The limit is 500,000 copies. The exit code is 1 if a reading was rejected or not answered.")]
pub(super) struct TownArgs {
    /// Device list, as for `kvarter twin import`: CSV, a workbook or GeoJSON
    #[arg(required_unless_present = "like")]
    list: Option<PathBuf>,
    /// Copy the devices of the cluster with this client profile, which is only read
    #[arg(long, value_name = "PROFILE", conflicts_with_all = ["list", "district", "encoding", "sheet", "map"])]
    like: Option<PathBuf>,
    /// YAML file of a kind that the cluster lacks, which is added for the run; repeat it for more kinds. A name without
    /// a dot or slash is the kind of the rows that have none
    #[arg(long = "kind", value_name = "FILE|NAME")]
    kinds: Vec<String>,
    /// District of the rows that have none
    #[arg(long)]
    district: Option<String>,
    /// Encoding of a CSV file, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Sheet of the workbook; by default the first with a column of ids
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Columns of the fields id, kind and district, if they have other names
    #[arg(long, value_name = "FIELD=COLUMN", value_delimiter = ',')]
    map: Vec<String>,
    /// Copies for each device, e.g. 1.5 for a town with 50 % more
    #[arg(long, value_name = "FACTOR", default_value_t = 1.0)]
    growth: f64,
    /// How long to send, e.g. 5m
    #[arg(long = "for", value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    duration: Duration,
    /// Number of parallel gateway streams
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=64))]
    streams: u32,
    /// Seed of the values, the jitter and the reconnects
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Do not ask for confirmation if the target has real devices
    #[arg(long, short)]
    yes: bool,
    /// Print the result as one line of JSON; progress goes to standard error
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

#[derive(Serialize)]
struct TownResult<'r> {
    copies: usize,
    notes: Vec<String>,
    failures: &'r [String],
    #[serde(flatten)]
    report: &'r LoadReport,
}

impl TownArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        ensure!(!self.duration.is_zero(), "--for must be above zero");
        let defaults = self.connection.connect().await?.config().clone();
        let client = Client::connect(ClientConfig { resume_deadline: OUTAGE_MAX, ..defaults }).await?;
        district_capacity(&client.cluster_status().await?)?;
        let model = self.model(&client).await?;
        model.notes().iter().for_each(|note| log(&format!("note: {note}")));
        self.confirm(&client, &model).await?;
        require_no_drill(&client).await?;
        let added_kinds = model.missing_kinds(&client).await?;

        let mut tasks = JoinSet::new();
        let stop = stop_token(None, &mut tasks)?;
        let code = self.measure(&client, &model, &stop).await.and_then(|outcome| self.show(&model, &outcome));
        log("retiring the copies");
        if let Err(error) = remove_drill_devices(&client, &added_kinds).await {
            log(&format!("error: {error:#}"));
            return code.and(Ok(ExitCode::FAILURE));
        }
        code
    }

    async fn confirm(&self, target: &Client, model: &TownModel) -> anyhow::Result<()> {
        let real = crate::count_real_devices(target).await?;
        if self.yes || real == 0 {
            return Ok(());
        }
        let controls = format!("the cluster controls {}", counted(real, "real device"));
        let question = format!(
            "{controls}; add {} copies with {:.1} readings per second?",
            model.devices(),
            model.readings_per_s()
        );
        ensure!(is_confirmed(question, format!("{controls}: confirm with --yes"))?, "the load was not confirmed");
        Ok(())
    }

    async fn model(&self, target: &Client) -> anyhow::Result<TownModel> {
        let (files, mut names): (Vec<_>, Vec<_>) = self.kinds.iter().cloned().partition(|it| it.contains(['.', '/']));
        let source = if let Some(file) = &self.list {
            ensure!(names.len() <= 1, "--kind: rows without a kind can get only one, not {}", names.join(" and "));
            ModelSource::List(crate::InventoryFile {
                file: file.clone(),
                kind: names.pop(),
                district: self.district.clone(),
                encoding: self.encoding,
                sheet: self.sheet.clone(),
                map: self.map.clone(),
                notation: crate::OptionNotation::CommandLine,
            })
        } else {
            ensure!(names.is_empty(), "with --like, --kind takes only YAML files");
            let profile = self.like.as_ref().expect("the parser requires a list or a profile");
            ModelSource::Cluster(Profile::load(profile)?.connect().await?)
        };
        let files: Vec<_> = files.into_iter().map(PathBuf::from).collect();
        TownModel::read(&source, &files, Some(target)).await?.grown(self.growth)
    }

    async fn measure(
        &self,
        client: &Client,
        model: &TownModel,
        stop: &CancellationToken,
    ) -> anyhow::Result<LoadOutcome> {
        let devices = counted(model.devices(), "device");
        log(&format!("registering {devices}, with {:.1} readings per second in total", model.readings_per_s()));
        // Not interrupted: an abandoned registration could take effect after the clean-up.
        let copies = Copies::prepare(client, model, self.streams, self.seed).await?;
        let show = |LoadProgress { sent, acknowledged, second, .. }| {
            log(&format!(
                "{:>5} s  sent {sent:>10}  acknowledged {acknowledged:>10}  {}",
                second.until_s, second.latency
            ));
        };
        Ok(Load::of_copies(copies, self.duration).run(stop, END_TIMEOUT, show).await)
    }

    fn show(&self, model: &TownModel, outcome: &LoadOutcome) -> anyhow::Result<ExitCode> {
        let LoadOutcome { report, failures, .. } = outcome;
        failures.iter().for_each(|failure| log(&format!("error: {failure}")));
        if report.sent == 0 {
            log("note: no reading was due; raise --for or --growth");
        }
        let result = TownResult { copies: model.devices(), notes: model.notes(), failures, report };
        let line = if self.json { serde_json::to_string(&result)? } else { format!("readings: {report}") };
        writeln!(std::io::stdout(), "{line}")?;
        let is_clean = report.errors == 0 && report.unanswered == 0 && report.rejected == 0;
        Ok(if is_clean { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}

fn log(line: &str) {
    // A closed terminal must not prevent the clean-up.
    drop(writeln!(std::io::stderr(), "{line}"));
}
