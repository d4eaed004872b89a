//! `kvarter summaries`: which devices keep hours and days when their readings expire.

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{SummaryPolicy, UpdateSummaryPolicyRequest};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::{DeviceId, short};
use kvarter_kit::counted;
use kvarter_kit::output::{self, Output};
use serde_json::json;

use crate::call::Call;
use crate::query::Query;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum SummariesCommand {
    /// Show whether summaries are kept, for how long, and the selected devices
    Show,
    /// Keep summaries from now on; a new town does already
    On,
    /// Keep no summaries of devices, and delete those that exist
    Off {
        /// Do not ask
        #[arg(long)]
        yes: bool,
    },
    /// Keep summaries of devices that stay personal; for public buildings, use `kvarter twin declare` instead
    #[command(after_help = "\
Examples:
  kvarter summaries add --kind electricity_meter --label consent=yes
  kvarter summaries add north/meter-17 north/meter-18

Devices about people, such as the meters of households, keep no summaries unless they are selected here. Other devices \
need no selection. A filter selects the devices that match now, so run it again after you have registered more. A device \
stays selected when it is renamed, moved or retired. Readings that have already expired do not come back.")]
    Add(Devices),
    /// Accept that the other devices about people keep no summaries, which ends the alarm about them
    Confirm,
    /// Delete the summaries of devices, and keep no further ones until they are added again
    Remove {
        #[command(flatten)]
        devices: Devices,
        /// Do not ask
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Devices {
    /// DISTRICT/DEVICE, or the id of a device, which may be retired. A filter such as --label can replace them
    #[arg(value_name = "DEVICE", value_parser = parse_name_or_id)]
    names: Vec<String>,
    #[command(flatten)]
    query: Query,
}

impl Call for SummariesCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let before = client.summary_policy().await?;
        let mut request = UpdateSummaryPolicyRequest::default();
        match self {
            Self::Show => {
                output.print(&to_json(&before), describe(&before))?;
                let mut devices = before.devices.iter().filter(|_| !output.is_json());
                return Ok(devices.try_for_each(|device| output.line(format!("  {}", shown(device))))?);
            }
            Self::On => request.enabled = Some(true),
            Self::Off { yes } => {
                confirm(yes || !before.enabled, "all devices")?;
                request.enabled = Some(false);
            }
            Self::Confirm => request.confirm = true,
            Self::Add(devices) => request.add = devices.list(client).await?,
            Self::Remove { devices, yes } => {
                request.remove = devices.list(client).await?;
                request.remove.retain(|name| !before.removed_devices.contains(name));
                confirm(yes || request.remove.is_empty(), &counted(request.remove.len(), "device"))?;
            }
        }
        let asked = request.add.clone();
        let after = client.update_summary_policy(request).await?;
        let needless =
            asked.iter().filter(|name| !DeviceId::is_meant_by(name) && !after.devices.contains(name)).count();
        if needless > 0 {
            output.note(format!("not about people, so no selection is needed: {}", counted(needless, "device")))?;
        }
        Ok(output.print(&to_json(&after), describe(&after))?)
    }
}

impl Devices {
    async fn list(self, client: &Client) -> anyhow::Result<Vec<String>> {
        ensure!(
            self.names.is_empty() != self.query.is_all(),
            "name either devices, or a filter such as --kind or --label"
        );
        let mut names = self.names;
        if names.is_empty() {
            let mut pages = client.twins(self.query.selection(client).await?);
            while let Some(page) = pages.next().await? {
                names.extend(page.into_iter().filter_map(|twin| Some(twin.device?.name)));
            }
            names.first().context("no device matches: try the filter with `kvarter twin list`")?;
        }
        Ok(names)
    }
}

fn parse_name_or_id(text: &str) -> anyhow::Result<String> {
    Ok(if DeviceId::is_meant_by(text) {
        text.parse::<DeviceId>()?.to_string()
    } else {
        DeviceName::from_typed(text)?.into()
    })
}

/// The policy gives a device by id if another device has its name by now.
fn shown(device: &str) -> String {
    if DeviceId::is_meant_by(device) { device.to_owned() } else { short(device) }
}

fn confirm(is_confirmed: bool, whose: &str) -> anyhow::Result<()> {
    let question = format!("The summaries of {whose} will be deleted for good. Continue?");
    let advice = format!("nothing was changed: add --yes to delete the summaries of {whose}");
    ensure!(is_confirmed || output::is_confirmed(question, advice)?, "nothing was changed");
    Ok(())
}

fn describe(policy: &SummaryPolicy) -> String {
    let SummaryPolicy { enabled, hourly_days, daily_days, bytes, bytes_max, ref devices, ref removed_devices } =
        *policy;
    let mebibytes = |bytes: u64| bytes as f64 / f64::from(1 << 20);
    let state = if enabled {
        format!(
            "summaries are kept: hours for {hourly_days} days, and days for {daily_days}\n\
             they take {:.1} of {:.1} MiB on the answering node",
            mebibytes(bytes),
            mebibytes(bytes_max)
        )
    } else {
        "no summaries of devices are kept: start them with `kvarter summaries on`".to_owned()
    };
    let [removed, selected] = [removed_devices, devices].map(|names| counted(names.len(), "device"));
    format!("{state}\nremoved: {removed}\nselected of kinds about people: {selected}")
}

fn to_json(policy: &SummaryPolicy) -> serde_json::Value {
    let SummaryPolicy { enabled, hourly_days, daily_days, bytes, bytes_max, devices, removed_devices } = policy;
    let [devices, removed] =
        [devices, removed_devices].map(|names| Vec::from_iter(names.iter().map(|name| shown(name))));
    json!({ "enabled": enabled, "hourly_days": hourly_days, "daily_days": daily_days, "bytes": bytes, "bytes_max": bytes_max, "devices": devices, "removed_devices": removed })
}
