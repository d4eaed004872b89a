//! `kvarter twin erase-readings`: erases what a device has reported, for a period or altogether.

use anyhow::ensure;
use jiff::tz::TimeZone;
use kvarter_api::v1::{EraseReadingsRequest, EraseReadingsResponse, ReadHistoryRequest};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::{DeviceId, short};
use kvarter_kit::output::{self, Output};
use kvarter_kit::time;

use super::read_time;
use crate::erase::late_nodes;
use crate::json::{self, fields};

/// The places that an erasure does not reach.
const REMAINS: [&str; 7] = [
    "backups, until those from before the files are clean have expired. A restore repeats the erasure once a backup has it",
    "delivered files, in the connector's `done/` and its other folders, and the files that people have imported",
    "archives of the feed, exports, and earlier versions of objects if the store of `history.copy_to` keeps them",
    "publishers' targets, unless the publisher still runs with the same selection and its target acts on the withdrawal",
    "published data sets, sent reports, alarms, and what services have learnt from the readings",
    "the hourly summaries of released totals, from which somebody who may read all other members can work out this one's use",
    "the device's labels, its meter exchanges with their counts, and its desired values and commands",
];

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("span").required(true).multiple(true))]
#[command(after_help = "\
Examples:
  kvarter twin erase-readings north/meter-17 --until 2026-03-01 --dry-run
  kvarter twin erase-readings north/meter-17 --since 2024-08-01 --until 2026-03-01
  kvarter twin erase-readings --device-id dev_3f9a0c41d2b87e65 --all --yes

It erases the readings of all attributes, also under the device's former names. Nothing can be stored for that time \
again. It needs the role `admin` for the whole city. An erasure cannot be undone, and is safe to repeat.")]
pub(crate) struct ReadingsErasure {
    /// DISTRICT/DEVICE. It means the last device that has had this name
    #[arg(value_parser = crate::device_name::parse, required_unless_present = "id")]
    device: Option<DeviceName>,
    /// The permanent id of the device. With a name, it chooses among the devices that have had that name
    #[arg(long = "device-id", value_name = "ID")]
    id: Option<DeviceId>,
    /// The start of the period, e.g. 2024-08-01. Default: the first reading
    #[arg(long, value_name = "TIME", group = "span")]
    since: Option<String>,
    /// The end of the period, which is not included. Default: now
    #[arg(long, value_name = "TIME", group = "span")]
    until: Option<String>,
    /// Erase all readings so far
    #[arg(long, group = "span", conflicts_with_all = ["since", "until"])]
    all: bool,
    /// Only show what would be erased
    #[arg(long)]
    dry_run: bool,
    /// Erase without asking
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
}

impl ReadingsErasure {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let now = time::city_now(client).await?;
        let zone = now.time_zone();
        let read =
            |text: &Option<String>| text.as_ref().map(|text| read_time(text, &now).map(time::to_message)).transpose();
        let id = self.id.map(|id| id.to_string()).unwrap_or_default();
        let (device, device_id) = match &self.device {
            Some(name) => (name.to_string(), id),
            None => (id, String::new()),
        };
        let request = EraseReadingsRequest {
            device,
            device_id,
            begin_time: read(&self.since)?,
            end_time: read(&self.until)?,
            confirm: false,
        };
        let mut erased = client.erase_readings(request.clone()).await?;
        let name = self.device.map_or_else(|| erased.name.clone(), |name| name.to_string());
        let mut what = describe(&erased, self.since.is_some(), zone);
        if !has_readings(client, &erased).await {
            what += ", of which history has none";
        }
        let mut lines = vec![format!("{} {what}", if self.dry_run { "would erase" } else { "erased" })];
        if !self.dry_run {
            let question = format!("Erase {what}? This cannot be undone.");
            let advice = format!("nothing was changed: add --yes to erase {what}");
            ensure!(self.yes || output::is_confirmed(question, advice)?, "nothing was changed");
            let status = client.cluster_status().await?;
            let confirmed =
                EraseReadingsRequest { device: name.clone(), device_id: erased.device_id, confirm: true, ..request };
            erased = client.erase_readings(confirmed).await?;
            let clean = time::show_message(erased.files_clean_time.unwrap_or_default(), zone);
            lines.push(format!(
                "they are in no answer now, and leave the nodes' files and `history.copy_to` by {clean}"
            ));
            lines.extend(late_nodes(&status));
        }
        for id in &erased.other_device_ids {
            lines.push(format!(
                "left: the readings of another device that had this name: erase them with {} --device-id {id}",
                short(&name)
            ));
        }
        lines.extend(REMAINS.map(|place| format!("remains: {place}")));
        let json = fields!(erased: name, device_id, other_device_ids;
            "dry_run": self.dry_run,
            "begin_time": json::time(erased.begin_time.as_ref()),
            "end_time": json::time(erased.end_time.as_ref()),
            "files_clean_time": json::time(erased.files_clean_time.as_ref()),
            "remains": REMAINS,
        );
        Ok(output.print(&json, lines.join("\n"))?)
    }
}

/// A mistyped year would otherwise look like a finished erasure.
async fn has_readings(client: &Client, erased: &EraseReadingsResponse) -> bool {
    let EraseReadingsResponse { device_id, begin_time, end_time, .. } = erased.clone();
    let request = ReadHistoryRequest { device_id, begin_time, end_time, ..ReadHistoryRequest::default() };
    // An erasure must not depend on history, which nodes may not keep.
    let Ok((_outline, mut messages)) = client.read_history(request).await else { return true };
    while let Ok(message) = messages.next().await {
        let Some(message) = message else { return false };
        if message.devices.iter().flat_map(|device| &device.attributes).any(|history| !history.points.is_empty()) {
            break;
        }
    }
    true
}

fn describe(erased: &EraseReadingsResponse, has_start: bool, zone: &TimeZone) -> String {
    let [begin, end] = [erased.begin_time, erased.end_time].map(|it| time::show_message(it.unwrap_or_default(), zone));
    let span = if has_start { format!("from {begin} until {end}") } else { format!("before {end}") };
    format!("the readings of {} ({}) {span}", short(&erased.name), erased.device_id)
}
