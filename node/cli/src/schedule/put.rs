//! `kvarter schedule put`: its options, and what it prints about a schedule before and after storing it.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::{Kind, Point, PreviewScheduleRequest, Schedule, ScheduleFindingCode, SchedulePreview, Value};
use kvarter_conventions::text::Encoding;
use kvarter_import::value::{self, parse_kind_name};
use kvarter_kit::arguments::{label, labels};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;

use super::{Named, Period, portable, show};
use crate::twin::read_value;

#[derive(Debug, clap::Args)]
pub(crate) struct Put {
    #[command(flatten)]
    named: Named,
    /// A name for people, e.g. 'Fountain in summer'
    #[arg(long)]
    title: Option<String>,
    /// This device, e.g. fountain-1, or DISTRICT/DEVICE in city/NAME; repeat it for more
    #[arg(long = "device", value_name = "DEVICE", value_delimiter = ',')]
    devices: Vec<String>,
    /// The devices with this label, also later ones, e.g. use=christmas; repeat it for more labels, which must all match
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    /// The devices of this kind, also later ones. Default: the kind of --device or --label
    #[arg(long, value_parser = parse_kind_name, required_unless_present_any = ["devices", "labels"])]
    kind: Option<String>,
    /// Only these days: months (may..sep), MONTH-DAY of each year (12-24, 05-01..09-30), dates (2027-06-01..2027-06-14), or holidays
    #[arg(long, value_delimiter = ',')]
    days: Vec<String>,
    /// Only these weekdays, e.g. mon..fri or sat,sun,holidays
    #[arg(long, value_delimiter = ',')]
    weekdays: Vec<String>,
    /// Not these days, written as for --days, e.g. 06-05,holidays
    #[arg(long, value_name = "DAYS", value_delimiter = ',')]
    except: Vec<String>,
    /// Whose public holidays count, e.g. DK. Default: the country of `kvarter calendar`
    #[arg(long, value_name = "CODE")]
    country: Option<String>,
    /// Only these hours, e.g. 08:00..22:00, 22:00..06:00 or sunset-20m..23:00; also sunrise, dawn and dusk. Default: all day
    #[arg(long, value_name = "BEGIN..END", value_delimiter = ',')]
    hours: Vec<String>,
    /// The place for the sun, e.g. 56.15,10.21. Default: that of a device, the district or the town
    #[arg(long, value_name = "LAT,LON", value_parser = value::parse_place, allow_hyphen_values = true)]
    at: Option<Point>,
    /// Only while 'DEVICE.ATTRIBUTE > LIMIT' holds, or < or =, optionally with `hysteresis NUMBER`, `for TIME` and
    /// `clear_after TIME`; repeat it for more conditions, which must all hold
    #[arg(long, value_name = "CONDITION")]
    when: Vec<String>,
    /// A value while it is on; repeat it for more attributes
    #[arg(long, value_name = "ATTRIBUTE=VALUE", value_parser = value::parse_assignment, required = true)]
    set: Vec<(String, String)>,
    /// A value while it is off. Without it, the device is released then
    #[arg(long = "else", value_name = "ATTRIBUTE=VALUE", value_parser = value::parse_assignment)]
    otherwise: Vec<(String, String)>,
    /// Encoding of a CSV file in @FILE, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Check it and list its switchings, and store nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    period: Period,
}

impl Put {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let has_period = self.period.first_day.is_some() || self.period.day_count.is_some();
        anyhow::ensure!(
            self.dry_run || !has_period,
            "--from and --for go with --dry-run; a schedule's own days are --days"
        );
        let kind = self.kind(client).await?;
        let schedule = self.schedule(&kind, &time::zone_for(&kind.attributes, client).await?)?;
        let preview = self.preview(schedule.clone(), client).await?;
        // The cluster records a denial only if it is asked to store.
        let is_only_denied = preview.errors.iter().all(|error| error.code() == ScheduleFindingCode::NotAllowed);
        if !preview.errors.is_empty() && (self.dry_run || !is_only_denied) {
            let errors: Vec<_> = preview.errors.iter().map(show::error).collect();
            anyhow::bail!("{}", errors.join("\n  "));
        }
        if self.dry_run {
            let change = if preview.exists { "would be replaced" } else { "would be stored" };
            let text = format!("{}\n\n{}", show::described(change, &preview, None), show::days(&preview));
            return Ok(output.print(&show::preview_json(&preview), text)?);
        }
        let put = client.put_schedule(schedule).await?;
        let change = match (put.changed, preview.exists) {
            (false, _) => "is unchanged",
            (true, true) => "is replaced",
            (true, false) => "is stored",
        };
        let json = json!({
            "name": self.named.name,
            "schedule": put.schedule.as_ref().map(portable::to_json),
            "changed": put.changed,
            "device_count": put.device_count,
            "warnings": show::findings_json(&put.warnings),
        });
        let now = time::now();
        let mut switchings = preview.switchings.iter().chain(&preview.later_switching);
        let next = switchings.find(|switching| switching.time.is_some_and(|time| time::from_message(time) > now));
        Ok(output.print(&json, show::described(change, &preview, next))?)
    }

    /// The kind that gives the typed values their types. Empty if there is none, which the preview then explains.
    async fn kind(&self, client: &Client) -> anyhow::Result<Kind> {
        let mut schedule = self.schedule(&Kind::default(), &TimeZone::UTC)?;
        if schedule.kind.is_empty() {
            schedule = self.preview(schedule, client).await?.schedule.unwrap_or_default();
        }
        Ok(client.kinds().await?.into_iter().find(|kind| kind.name == schedule.kind).unwrap_or_default())
    }

    async fn preview(&self, schedule: Schedule, client: &Client) -> anyhow::Result<SchedulePreview> {
        Ok(client
            .preview_schedule(PreviewScheduleRequest { schedule: Some(schedule), ..self.period.request() })
            .await?)
    }

    fn schedule(&self, kind: &Kind, zone: &TimeZone) -> anyhow::Result<Schedule> {
        Ok(Schedule {
            name: self.named.name.clone(),
            title: self.title.clone().unwrap_or_default(),
            paused: None,
            kind: self.kind.clone().unwrap_or_default(),
            devices: self.devices.clone(),
            labels: labels(&self.labels)?,
            days: self.days.clone(),
            weekdays: self.weekdays.clone(),
            except: self.except.clone(),
            country: self.country.clone().unwrap_or_default(),
            hours: self.hours.clone(),
            at: self.at,
            when: self.when.clone(),
            set: values("--set", &self.set, kind, zone, self.encoding)?,
            otherwise: values("--else", &self.otherwise, kind, zone, self.encoding)?,
        })
    }
}

fn values(
    option: &str,
    typed: &[(String, String)],
    kind: &Kind,
    zone: &TimeZone,
    encoding: Encoding,
) -> anyhow::Result<BTreeMap<String, Value>> {
    let mut values = BTreeMap::new();
    for (name, text) in typed {
        let is_first = values.insert(name.clone(), read_value(kind, name, text, zone, encoding)?).is_none();
        anyhow::ensure!(is_first, "{option} {name} is given twice: make a schedule for each value");
    }
    Ok(values)
}
