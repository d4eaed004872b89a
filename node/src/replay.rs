//! `kvarter replay`: plays a town's own files through the services, and writes what they would have reported.
//!
//! A throw-away node takes the lists (`registry`) and the timetable (`transit`). `play` then runs its devices on the
//! recording's clock, and `page` and `sheet` show the `outcome`. `lacks` says what the services were missing.

mod close_up;
mod forecasts;
mod lacks;
mod orders;
mod outcome;
mod page;
mod play;
mod plot;
mod program;
mod registry;
mod settings;
mod sheet;
mod summary;
mod transit;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use kvarter_actors::Kind;
use kvarter_actors::replay::ReplayTown;
use kvarter_actors::town::TownSettings;
use kvarter_import::devices::ReplayLists;
use kvarter_import::readings::{FileArgument, ReadingsOptions, RecordedFiles};
use kvarter_kit::output::Output;
use kvarter_kit::{text_file, time};
use kvarter_languages::{Source, text};

use self::lacks::Lack;
use self::outcome::Outcome;
use self::program::ServiceProcess;
use self::registry::Registry;
use self::settings::Setting;
use self::transit::TimetableOptions;

const HELP: &str = "\
Examples:
  kvarter replay inflow.xlsx --attribute inflow --unit inflow=l/s   a column for each meter
  kvarter replay north.csv south.csv --map inflow=Flow              a file for each meter
  kvarter replay activePower=power.csv temperature=heat.csv --kind solar --unit activePower=W
  kvarter replay --timetable gtfs.zip positions.csv
  kvarter replay --devices bins.csv --kind waste_container 2024.csv 2025.csv --language da
  kvarter replay --devices monitors.csv noise.csv --set hot_spots.noiseLimit=60 --out stricter.html
  kvarter replay --devices park.csv soil.csv --kind-file irrigation.yaml -- python -m kvarter.replay irrigation.py

Devices of one kind need no list. The smallest list has the columns `id` and `kind`, such as water_gauge, \
waste_container, noise or air_quality. Readings have the columns device, time and one for each attribute, or any other \
form that `kvarter import readings` reads. If no column names a device, the file's name does.

It needs no running cluster, and calls none. It writes one HTML page, and beside it CSV files of all work orders, alarms, \
uncertain readings and forecast errors. Plants do not react in a recording, so services that steer only advise.";

/// The ends of the names of the CSV files, in the order of [`sheet::all`].
const SHEETS: [&str; 4] = ["orders.csv", "alarms.csv", "doubts.csv", "forecasts.csv"];

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(crate) struct ReplayArguments {
    /// CSV files or workbooks with the readings. ATTRIBUTE=FILE sets --attribute for one file
    #[arg(value_name = "READINGS", required = true)]
    files: Vec<FileArgument>,
    /// File of the page; the CSV files begin with the same name. Earlier ones are replaced
    #[arg(long, value_name = "FILE", default_value = "replay.html")]
    out: PathBuf,
    /// Language of the page and the CSV, e.g. da
    #[arg(long, default_value = "en")]
    language: String,
    /// Time zone of the town, by which services know nights and weekdays [default: --time-zone if that names a place, or
    /// else that of the timetable, or else Europe/Copenhagen]
    #[arg(long, value_name = "ZONE", value_parser = time::parse_zone)]
    town_zone: Option<TimeZone>,
    /// A setting of a service, e.g. hot_spots.noiseLimit=60; repeat it for more
    #[arg(long = "set", value_name = "SERVICE.SETTING=VALUE")]
    settings: Vec<Setting>,
    /// The town's holidays: the code of a country and further days, as for `kvarter calendar`, e.g. DK,06-05,12-24
    /// [default: none]
    #[arg(long, value_name = "COUNTRY,DAYS", value_delimiter = ',')]
    holidays: Vec<String>,
    /// Time between two runs of the services and alarms, 1s to 15m [default: the interval of the fastest sensor, within 1m
    /// to 15m; 10s with a timetable]
    #[arg(long, value_name = "TIME", value_parser = play::parse_step)]
    step: Option<Duration>,
    /// A kind of your own, as for `kvarter kind put`; repeat it for more
    #[arg(long = "kind-file", value_name = "FILE")]
    kind_files: Vec<PathBuf>,
    /// The program of a service of your own, whose kind is among those files. What it would have set is written to a
    /// further CSV file
    #[arg(last = true, value_name = "PROGRAM", requires = "kind_files")]
    program: Vec<OsString>,
    /// Print the figures as JSON; the page and the CSV files are still written
    #[arg(long)]
    json: bool,
    #[command(flatten, next_help_heading = "The list")]
    lists: ReplayLists,
    #[command(flatten, next_help_heading = "The timetable")]
    timetable: TimetableOptions,
    #[command(flatten, next_help_heading = "The readings")]
    readings: ReadingsOptions,
}

impl ReplayArguments {
    pub(crate) fn run(self, languages: &Source) -> anyhow::Result<ExitCode> {
        self.check_paths()?;
        let languages = languages.load();
        let language = languages.find(&self.language)?;
        let own_kinds = self.kind_files.iter().map(|file| read_kind(file)).collect::<Result<Vec<_>, _>>()?;
        let calendar = kvarter_cli::parse_calendar(&self.holidays).context("--holidays")?;
        // A wrong setting is refused before the files are read, which can take long.
        settings::catalog(&self.settings, &own_kinds, &[])?;
        let program = ServiceProcess::start(&self.program, &own_kinds)?;
        let mut files = RecordedFiles::open(&self.files, &self.readings)?;
        let transit = self.timetable.read(&mut files, !self.lists.devices.is_empty())?;
        let zone_name = self.zone_name()?.or_else(|| transit.as_ref()?.zone.iana_name());
        let registered =
            Box::pin(Registry::read(&own_kinds, &self.lists, &mut files, &self.readings, transit.as_ref(), zone_name));
        let Registry { kinds, zone, mut recording, devices, listed, buses } =
            crate::arguments::runtime()?.block_on(registered)?;
        recording.add(buses.series, &buses.description);

        let default_step = if transit.is_some() { play::BUS_STEP } else { play::default_step(&recording) };
        let step = self.step.unwrap_or(default_step);
        let services = settings::services();
        let catalog = settings::catalog(&self.settings, &own_kinds, &devices)?;
        let catalog = catalog.with_town(TownSettings { calendar, ..TownSettings::default() });
        let town = ReplayTown { catalog, services, time_zone: zone.clone(), devices };
        let (journal, twins) = play::play(town, &buses.names, program, &recording, step)?;
        let outcome =
            Outcome { recording, journal, twins, listed, kinds, zone, step, language }.without_lone_district();

        write(&self.out, page::html(&outcome, &self.settings).as_bytes())?;
        for (end, content) in SHEETS.into_iter().zip(sheet::all(&outcome)?) {
            write(&self.out.with_extension(end), &content)?;
        }
        if let Some(path) = self.advice_path() {
            write(&path, &sheet::advice_csv(&outcome)?)?;
        }
        let written: Vec<String> = self.outputs().map(|path| path.display().to_string()).collect();
        let mut json = outcome.to_json();
        json["written"] = written.clone().into();
        let lacks = lacks::find(&outcome);
        json["missing"] = lacks.iter().map(Lack::to_json).collect();
        let mut lines = vec![outcome.to_string()];
        if outcome.services().next().is_none() {
            lines.push(text!(languages.english(), "replay-no-service"));
        }
        lines.extend(lacks.iter().map(|lack| lack.sentence(languages.english())));
        lines.push(format!("wrote {}", written.join(", ")));
        Output::new(self.json).print(&json, lines.join("\n"))?;
        Ok(ExitCode::SUCCESS)
    }

    fn outputs(&self) -> impl Iterator<Item = PathBuf> {
        std::iter::once(self.out.clone())
            .chain(SHEETS.map(|end| self.out.with_extension(end)))
            .chain(self.advice_path())
    }

    fn advice_path(&self) -> Option<PathBuf> {
        (!self.program.is_empty()).then(|| self.out.with_extension("advice.csv"))
    }

    fn check_paths(&self) -> anyhow::Result<()> {
        kvarter_cli::check_page_path(&self.out)?;
        let replaced: Vec<PathBuf> = self.outputs().filter_map(|path| path.canonicalize().ok()).collect();
        for file in self.lists.devices.iter().chain(self.files.iter().map(|file| &file.path)) {
            file.metadata().with_context(|| format!("cannot read {}", file.display()))?;
            let is_replaced = file.canonicalize().is_ok_and(|path| replaced.contains(&path));
            ensure!(!is_replaced, "{} would be replaced: leave it out, or choose another --out", file.display());
        }
        Ok(())
    }

    /// `None`: the default of a node.
    fn zone_name(&self) -> anyhow::Result<Option<&str>> {
        match &self.town_zone {
            Some(zone) => zone.iana_name().map(Some).context("--town-zone needs a name, such as Europe/Rome"),
            None => {
                Ok(self.readings.time_zone.as_ref().and_then(TimeZone::iana_name).filter(|name| name.contains('/')))
            }
        }
    }
}

fn read_kind(file: &Path) -> anyhow::Result<Kind> {
    Kind::from_yaml(&text_file::read(file)?).with_context(|| file.display().to_string())
}

fn write(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    std::fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}
