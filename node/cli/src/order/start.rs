//! `kvarter order start`: turns the options into a plan, and previews or starts it.

use std::time::Duration;

use kvarter_api::v1::{OrderPlan, Priority, StartOrderRequest};
use kvarter_api::{Client, DeviceName};
use kvarter_import::value;
use kvarter_kit::output::Output;

use super::{finish, show};
use crate::command::{hold_message, priority, read_arguments};
use crate::duration::{self, HoldTime};
use crate::query::{Query, matches};
use crate::twin;

#[derive(Debug, clap::Args)]
pub(crate) struct Start {
    /// Name of the command in the devices' kind
    action: String,
    /// Arguments of the command; `kvarter kind get KIND` shows their types
    #[arg(value_name = "NAME=VALUE", value_parser = value::parse_assignment)]
    arguments: Vec<(String, String)>,
    #[command(flatten)]
    query: Query,
    /// This device, instead of those that the options above select; repeat it for more devices of the same kind
    #[arg(long = "device", value_name = "DEVICE", value_parser = crate::device_name::parse)]
    devices: Vec<DeviceName>,
    /// What the order is for, as others see it in lists
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// How long to hold the values that the command sets, e.g. 2h; `forever`: until they are released. Default: the
    /// time that the kind gives, or 4h. With the priority `emergency`, it is `forever`
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse_hold)]
    hold_time: Option<HoldTime>,
    /// Time for a device to execute its command, counted from the start of its wave (1s to 10m)
    #[arg(long, value_name = "TIME", value_parser = duration::parse, default_value = "30s")]
    timeout: Duration,
    /// Priority of the command: the highest wins
    #[arg(long, value_parser = priority(), default_value = "operator")]
    priority: Priority,
    /// Devices in a wave; the next wave begins when all commands of this one have ended
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=200))]
    wave: u32,
    /// Halt when more commands than this have failed, expired or been refused
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    failures_max: u32,
    /// Id of this call: repeating it with the same id starts no second order
    #[arg(long)]
    id: Option<String>,
    /// Start nothing; show the devices and the hold time
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Wait until the order has ended
    #[arg(long)]
    wait: bool,
}

impl Start {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let kind = match (&self.query.kind, self.devices.first()) {
            (Some(kind), _) => client.kind(kind).await?,
            (None, Some(device)) => twin::kind_of(device, client).await?,
            (None, None) => anyhow::bail!("select devices, e.g. with --kind luminaire or --device harbour/lamp-1"),
        };
        let selection = self.query.selection(client).await?;
        let mut plan = OrderPlan {
            title: self.title.unwrap_or_default(),
            arguments: read_arguments(self.arguments, &kind, &self.action, client).await?,
            kind: kind.name,
            devices: self.devices.iter().map(ToString::to_string).collect(),
            action: self.action,
            timeout: Some(self.timeout.try_into()?),
            priority: self.priority.into(),
            hold_time: hold_message(self.hold_time)?,
            wave_size: self.wave,
            failures_max: self.failures_max,
            ..OrderPlan::default()
        };
        if plan.devices.is_empty() {
            plan.parent = self.query.district.map_or_else(|| "districts/-".to_owned(), String::from);
            plan.filter = Some(selection.filter.clone());
        } else {
            let has_filter = self.query.district.is_some() || selection.filter != Default::default();
            anyhow::ensure!(!has_filter, "give either --device, or options that select devices");
        }
        if self.dry_run {
            let preview = client.preview_order(plan).await?;
            anyhow::ensure!(preview.device_count > 0, matches::none_text(&selection, client).await);
            show::preview(&preview, output)?;
            return Ok(());
        }
        let request = StartOrderRequest { plan: Some(plan), request_id: self.id.unwrap_or_default() };
        finish(client.start_order(request).await?, self.wait, client, output).await
    }
}
