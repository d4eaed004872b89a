//! `kvarter twin declare`: an admin's decision whether devices are about people.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Device, KindClass};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::{DeviceId, NOT_PERSONAL_LABEL, short};
use kvarter_kit::output::{self, Output};
use kvarter_kit::{counted, text_file, time};
use serde_json::json;

use crate::query::Query;

const DEVICES_PER_REQUEST: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Decision {
    NotPersonal,
    Personal,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin declare not-personal --label use=school --group schools
  kvarter twin declare not-personal --list public-meters.txt
  kvarter twin declare personal north/caretaker-meter

Meters, buildings, chargers and other devices of kinds about people are personal until an admin of the whole city \
declares otherwise. A device that is not personal keeps summaries, and roles cover it without --about-people. Data \
sets and publishers select such devices by their group.")]
pub(crate) struct Declaration {
    /// What the devices are
    decision: Decision,
    /// DISTRICT/DEVICE. A list, or a filter such as --label, can replace them. A filter selects no retired device
    #[arg(value_name = "DEVICE", value_parser = crate::device_name::parse)]
    names: Vec<DeviceName>,
    /// With `personal`: the permanent id of a retired device whose name another one has now. Can be repeated
    #[arg(long = "device-id", value_name = "ID")]
    ids: Vec<DeviceId>,
    /// A file with one DISTRICT/DEVICE on each line
    #[arg(long, value_name = "FILE")]
    list: Option<PathBuf>,
    #[command(flatten)]
    query: Query,
    /// The group to put them in, which adds them to its data sets and publishers. Default: a new group
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: Option<String>,
    /// Declare the devices that a filter selects without asking
    #[arg(long)]
    yes: bool,
}

impl Declaration {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let names = self.names()?;
        match self.decision {
            Decision::Personal => self.declare_personal(&names, client, output).await,
            Decision::NotPersonal => self.declare_not_personal(&names, client, output).await,
        }
    }

    async fn declare_personal(&self, names: &[DeviceName], client: &Client, output: Output) -> anyhow::Result<()> {
        ensure!(self.group.is_none(), "only devices that are not personal have a --group");
        let mut names: Vec<String> = names.iter().map(ToString::to_string).collect();
        names.extend(self.ids.iter().map(ToString::to_string));
        if names.is_empty() {
            names.extend(self.devices(&[], client).await?.into_iter().map(|device| device.name));
        }
        let mut changed = 0;
        for some in names.chunks(DEVICES_PER_REQUEST) {
            changed += client.declare_personal(some).await? as usize;
        }
        report(output, changed, names.len(), None)
    }

    async fn declare_not_personal(&self, names: &[DeviceName], client: &Client, output: Output) -> anyhow::Result<()> {
        ensure!(self.ids.is_empty(), "only registered devices can be declared not personal: give their names");
        let new_group = || time::of(client.clock()).strftime("%Y%m%d-%H%M%S%.3f").to_string();
        let group = self.group.clone().unwrap_or_else(new_group);
        let mut devices = self.devices(names, client).await?;
        let selected = devices.len();
        devices.retain(|device| match device.labels.get(NOT_PERSONAL_LABEL) {
            Some(present) => self.group.as_ref().is_some_and(|wanted| wanted != present),
            None => true,
        });
        let changed = devices.len();
        if !(self.yes || self.query.is_all() || devices.is_empty()) {
            let count = counted(changed, "device");
            let first: Vec<_> = devices.iter().take(5).map(|device| short(&device.name)).collect();
            let question =
                format!("Every reader will see the past of {count}, such as {}. Continue?", first.join(", "));
            let advice = format!("nothing was changed: add --yes to declare {count} not personal");
            ensure!(output::is_confirmed(question, advice)?, "nothing was changed");
        }
        let declared = |Device { name, kind, location, mut labels, .. }: Device| {
            labels.insert(NOT_PERSONAL_LABEL.to_owned(), group.clone());
            Device { name, kind, location, labels, ..Device::default() }
        };
        client.register_all(devices.into_iter().map(declared).collect()).await??;
        report(output, changed, selected, Some(&group))
    }

    /// The devices that are named, or none if a filter selects them.
    fn names(&self) -> anyhow::Result<Vec<DeviceName>> {
        let mut names = BTreeSet::from_iter(self.names.iter().cloned());
        if let Some(path) = &self.list {
            for line in text_file::read(path)?.lines().map(str::trim).filter(|line| !line.is_empty()) {
                names.insert(DeviceName::from_typed(line)?);
            }
        }
        let is_named = !names.is_empty() || !self.ids.is_empty();
        ensure!(is_named == self.query.is_all(), "name either devices, or a filter such as --label");
        Ok(Vec::from_iter(names))
    }

    /// Returns the devices of kinds about people that have these `names`. Without names, the filter selects them.
    async fn devices(&self, names: &[DeviceName], client: &Client) -> anyhow::Result<Vec<Device>> {
        let mut devices = Vec::new();
        if names.is_empty() {
            let mut pages = client.twins(self.query.selection(client).await?);
            while let Some(page) = pages.next().await? {
                devices.extend(page.into_iter().filter_map(|twin| twin.device));
            }
            ensure!(!devices.is_empty(), "the filter selects no device: try it with `kvarter twin list`");
        } else {
            let twins = client.twins_following(names).await?;
            for name in names {
                let twin = twins.get(name).with_context(|| format!("there is no device `{}`", name.short()))?;
                devices.extend(twin.device.clone());
            }
        }
        let mut kinds = client.kinds().await?;
        kinds.retain(|kind| kind.is_about_people() && kind.class() != KindClass::Record);
        devices.retain(|device| kinds.iter().any(|kind| kind.name == device.kind));
        ensure!(!devices.is_empty(), "no selected device has a kind about people: see `kvarter twin list`");
        Ok(devices)
    }
}

/// Prints the result. `group` is that of devices that were declared not personal.
fn report(output: Output, changed: usize, selected: usize, group: Option<&str>) -> anyhow::Result<()> {
    let unchanged = selected - changed;
    let count = counted(changed, "device");
    let text = match group {
        _ if changed == 0 => format!("nothing has changed for {}", counted(unchanged, "device")),
        None => format!("personal again: {count}"),
        Some(group) => format!("not personal, in the group {group}: {count}"),
    };
    let group = group.filter(|_| changed > 0);
    Ok(output.print(&json!({ "changed": changed, "unchanged": unchanged, "group": group }), text)?)
}
