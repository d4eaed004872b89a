//! `kvarter twin unlabel`: removes labels or titles from many devices, such as those that a list of customers has set.

use anyhow::ensure;
use kvarter_api::Client;
use kvarter_api::v1::{Device, KindClass};
use kvarter_kit::counted;
use kvarter_kit::output::Output;
use serde_json::json;

use crate::query::Query;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin unlabel kunde cpr --kind water_meter --dry-run
  kvarter twin unlabel navn --titles --kind waste_container --district east

Roles and schedules that select devices by a removed label no longer cover them. The command cannot be undone, and is \
safe to repeat.")]
pub(crate) struct Unlabel {
    /// The labels to remove
    #[arg(value_name = "NAME", required_unless_present = "titles")]
    keys: Vec<String>,
    /// Remove the devices' titles
    #[arg(long)]
    titles: bool,
    #[command(flatten)]
    query: Query,
    /// Only count the devices that would change
    #[arg(long)]
    dry_run: bool,
}

impl Unlabel {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        ensure!(!self.query.is_all(), "select the devices, for example with --kind or --district");
        let mut selection = self.query.selection(client).await?;
        if selection.kind.is_none() {
            selection.class = KindClass::Device;
        }
        let mut pages = client.twins(selection);
        let mut count = 0;
        while let Some(twins) = pages.next().await? {
            let devices: Vec<_> = twins.into_iter().filter_map(|twin| self.registration(twin.device?)).collect();
            count += if self.dry_run { devices.len() } else { client.register_all(devices).await?? };
        }
        let verb = if self.dry_run { "would change" } else { "changed" };
        let text = format!("{verb} {}", counted(count, "device"));
        Ok(output.print(&json!({ "changed": count, "dry_run": self.dry_run }), text)?)
    }

    /// The registration that removes the texts from `device`, or `None` if it has none of them.
    fn registration(&self, device: Device) -> Option<Device> {
        let Device { name, kind, location, mut labels, title, .. } = device;
        let count = labels.len();
        labels.retain(|key, _| !self.keys.contains(key));
        // An empty title removes the stored one, and an absent one keeps it.
        let title = (self.titles && title.is_some()).then(String::new);
        let is_changed = labels.len() < count || title.is_some();
        is_changed.then(|| Device { name, kind, location, labels, title, ..Device::default() })
    }
}
