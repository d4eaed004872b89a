//! `kvarter connect files`: watches a folder, and stores each file of readings that is put there.
//!
//! Start at [`watcher`], which has the order of the steps. [`inbox`] decides when a file is complete, [`copy`] reads it
//! from the [`folder`] and gives it its id, and [`delivery`] stores its values. [`records`] lists the files in the
//! cluster, [`punctuality`] decides whether one is missing, and [`coverage`] whether it lacks devices. [`expiry`]
//! deletes old files, and [`crashes`] finds a file that ends the process.
//! The reader of the files is in `node/shared/import`.

mod copy;
mod coverage;
mod crashes;
mod delivery;
mod expiry;
mod folder;
mod inbox;
mod inspection;
mod names;
mod options;
mod punctuality;
mod records;
mod undone;
mod watcher;

use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_conventions::time::DAY;
use kvarter_import::readings::Devices;
use kvarter_kit::part::{Grant, Inspection, Needs};
use kvarter_kit::{ConnectionArguments, parse_duration, time};
use kvarter_records::lookup::FILES_PROTOCOL;

use self::copy::LocalCopy;
use self::crashes::CrashMarks;
use self::folder::Folder;
use self::names::NamePattern;
use self::options::FileOptions;
use self::punctuality::Cadence;
use self::watcher::Watcher;
use crate::arguments::{CommonArguments, grant, positive_duration};
use crate::connector::{Connector, Description, Kinds, Kit};
use crate::key_error::{at_key, require};
use crate::observation::Message;

const FOLDER_KEY: &str = "folder";
/// By default, a file may be late by `--every` divided by this: six hours for a nightly file.
const GRACE_DIVISOR: u32 = 4;

const DEFAULT_NAME: &str = "files";

const EXAMPLES: &str = "\
Examples:
  kvarter connect files --try monday.csv --district schools
  kvarter connect files --folder /srv/sftp/heat/in --name heat --district schools
  kvarter connect files --folder s3://town/power --name power --map totalActiveEnergyImport=Forbrug --per-interval
  kvarter import deliveries                                                   list the files that have arrived

The files may be compressed with gzip or zip. They are read as by `kvarter import readings`, and their devices must be registered. Without --district, they may \
be in any district. Unlike imported values, these enter the twins and raise alarms.

A stored file moves to done/, and one that cannot be read to refused/. A file that comes twice counts once. A later \
file corrects the values of an earlier one, and `kvarter import undo` takes a file back.";

/// Store the readings in each file that arrives in a folder, such as a utility's nightly file
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct FilesArguments {
    /// The directory in which the files arrive, or an object store such as s3://BUCKET/PATH
    #[arg(long, value_name = "PLACE")]
    folder: Option<String>,
    /// Read only the files with such a name, such as 'heat-*.csv'; repeat it for several [default: all but checksums
    /// and temporary files]
    #[arg(long, value_name = "PATTERN")]
    pattern: Vec<NamePattern>,
    /// How often a file with new values is expected; one that is missing raises an alarm
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = positive_duration)]
    every: Duration,
    /// How much later than expected a file may come [default: a quarter of --every]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    grace: Option<Duration>,
    /// Files come at no regular times, so none is ever missing
    #[arg(long, conflicts_with_all = ["every", "grace"])]
    irregular: bool,
    /// How old a device's newest value may be when it arrives
    #[arg(long, value_name = "TIME", default_value = "2d", value_parser = parse_duration)]
    delay: Duration,
    /// How long a file must stay unchanged before it is read
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = positive_duration)]
    settle: Duration,
    /// Delete the files in done/ after this time, such as 30d [default: when their readings expire from history]
    #[arg(long, value_name = "TIME", value_parser = positive_duration)]
    keep_done: Option<Duration>,
    #[command(flatten)]
    options: FileOptions,
}

pub(crate) struct Files {
    folder: Folder,
    patterns: Vec<NamePattern>,
    options: FileOptions,
    /// `None` if files come at no regular times.
    cadence: Option<Cadence>,
    delay: Duration,
    settle: Duration,
    keep_done: Option<Duration>,
}

impl FilesArguments {
    pub(crate) fn connector(self, common: &CommonArguments) -> anyhow::Result<Files> {
        let options = self.options_with(common)?;
        let missing = "say where the files arrive: --folder DIRECTORY, or --folder s3://BUCKET/PATH";
        let place = self.folder.ok_or(missing).map_err(at_key(FOLDER_KEY))?;
        let cadence = Cadence { every: self.every, grace: self.grace.unwrap_or(self.every / GRACE_DIVISOR) };
        Ok(Files {
            folder: Folder::open(&place).map_err(at_key(FOLDER_KEY))?,
            patterns: self.pattern,
            options,
            cadence: if self.irregular { None } else { Some(cadence) },
            delay: self.delay,
            settle: self.settle,
            keep_done: self.keep_done,
        })
    }

    /// Runs `--try`: prints how `file` would be read and what its delivery would do, and changes nothing.
    pub(crate) fn try_file(
        &self,
        common: &CommonArguments,
        connection: &ConnectionArguments,
        file: &Path,
    ) -> anyhow::Result<()> {
        let options = self.options_with(common)?;
        let name = file.display().to_string();
        let source = if file == Path::new("-") { Path::new("/dev/stdin") } else { file };
        let copy = LocalCopy::of(source).with_context(|| format!("{name} cannot be read"))?;
        let outcome = Needs::default().runtime()?.block_on(Box::pin(async {
            let client = Box::pin(connection.connect()).await?;
            let connector =
                common.connector(&Description { name: DEFAULT_NAME.to_owned(), ..Description::default() })?;
            let mut devices = Devices::new(&client, options.readings.district.as_ref(), Some(&connector)).await?;
            let now = time::city_now(&client).await?;
            let read = |devices: &Devices| delivery::read(&copy, &options.readings, devices, &now);
            let report = match Box::pin(devices.read_with(&client, read)).await {
                Ok(delivered) => Box::pin(delivered.dry_run(&client, &devices)).await?,
                Err(reason) => bail!("{}", copy.named(&format!("{reason:#}"), &name)),
            };
            anyhow::Ok(copy.named(&report, &name))
        }));
        Ok(writeln!(std::io::stdout(), "{}", outcome?)?)
    }

    /// Adds the connector's district to the options for reading, and refuses the common options that have no effect here.
    fn options_with(&self, common: &CommonArguments) -> anyhow::Result<FileOptions> {
        let by_name = "--id-label cannot be used: files name a device by its name, its label `id` or its DevEUI";
        require(common.id_label.is_none(), "id_label", by_name)?;
        require(common.at.is_none(), "at", "--at cannot be used, since this connector registers no devices")?;
        let district = common.district().map(|district| DistrictName::new(&district));
        let mut options = self.options.clone();
        options.readings.district = district.transpose().map_err(at_key("district"))?;
        Ok(options)
    }
}

impl Connector for Files {
    fn describe(&self) -> Description {
        // A device's expected delay allows for a day between two files. Rarer files need that much more.
        let beyond_a_day = self.cadence.as_ref().map_or(Duration::ZERO, |cadence| cadence.every.saturating_sub(DAY));
        Description {
            name: DEFAULT_NAME.to_owned(),
            protocol: FILES_PROTOCOL,
            source: self.folder.to_string(),
            has_districts: self.options.readings.district.is_none(),
            has_no_senders: true,
            expected_delay: Some(self.delay.max(DAY).saturating_add(beyond_a_day)),
            directory_key: self.folder.is_directory().then_some(FOLDER_KEY),
            ..Description::default()
        }
    }

    fn grants(&self, district: &str) -> Vec<Grant> {
        vec![grant("files", &[district.to_owned()], &[])]
    }

    /// Any kind of device can have values in a file.
    fn check(&mut self, _kinds: &Kinds) -> anyhow::Result<()> {
        Ok(())
    }

    async fn probe(&self) -> anyhow::Result<()> {
        self.folder.probe().await.map_err(at_key(FOLDER_KEY))
    }

    async fn inspect(self, _cluster: Option<(Client, DeviceName)>) -> Inspection {
        Box::pin(inspection::run(&self.folder, &self.patterns, self.options.readings.encoding)).await
    }

    fn recorded(&self, _recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        bail!("a file of readings has no messages: try it with `kvarter connect files --try`")
    }

    async fn run(self, mut kit: Kit<'_>) -> anyhow::Result<()> {
        kit.orders.close();
        let crash_marks = CrashMarks::new(&self.folder, kit.directory, kit.lease);
        // A stop may interrupt any step, since the next start continues as after a crash.
        let watching = Box::pin(async {
            let watcher = Box::pin(Watcher::start(&self, kit.directory, kit.lease, &crash_marks)).await?;
            match Box::pin(watcher.run()).await {}
        });
        let ended = kit.stop.run_until_cancelled(watching).await.unwrap_or(anyhow::Ok(()));
        Box::pin(crash_marks.withdraw()).await;
        ended
    }
}
