//! `kvarter twin take-over`: makes the caller the holder of another subject's holds on a device, without a gap.

use std::time::Duration;

use anyhow::ensure;
use kvarter_api::v1::{DesiredValue, ErrorReason, PatchDesiredRequest, Twin};
use kvarter_api::{Client, DeviceName};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::catalog::Kinds;
use kvarter_records::holds::{STEPS_MAX, holds_of, next_take_over};
use serde_json::json;

use super::hold_text;
use crate::json;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin take-over harbour/lamp-1 --from client:anna

Each value keeps its priority and its end, so the device notices nothing. You can then change or release it as your \
own. Taking over a bound, such as `speed<=50`, needs the role admin for the whole city. It is safe to repeat.")]
pub(crate) struct TakeOver {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse)]
    device: DeviceName,
    /// The present holder, as `kvarter twin holds` shows it: client:NAME or person:PSEUDONYM
    #[arg(long, value_name = "HOLDER", value_parser = parse_holder)]
    from: String,
}

fn parse_holder(text: &str) -> Result<String, &'static str> {
    let is_pseudonym = text.starts_with("person:") && !text.contains('@');
    if is_pseudonym || text.starts_with("client:") {
        Ok(text.to_owned())
    } else {
        Err("write client:NAME or person:PSEUDONYM, as `kvarter twin holds` shows it")
    }
}

impl TakeOver {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let own = client.caller().await?.subject;
        ensure!(own != self.from, "you are {own} yourself, so there is nothing to take over");
        let kinds = Kinds::new(client.kinds().await?);
        let mut twin = self.read(client).await?;
        let taken: Vec<DesiredValue> = holds_of(&twin, &self.from, &kinds).into_iter().cloned().collect();
        let mut attempts = 0;
        while let Some(step) =
            next_take_over(&twin, &self.from, &own, &kinds, time::of(client.clock()).as_microsecond())?
        {
            attempts += 1;
            ensure!(attempts <= STEPS_MAX, "{} changes too often: repeat this command", self.device.short());
            let request = PatchDesiredRequest { name: self.device.to_string(), if_version: twin.version, ..step };
            match client.patch_desired(request).await {
                Ok(answer) => ensure!(
                    answer.position.is_some(),
                    "a hold of {} stays, perhaps because the node must be upgraded first: see `kvarter twin get {}`",
                    self.from,
                    self.device.short()
                ),
                Err(error) if error.reason() == Some(ErrorReason::VersionConflict) => {}
                Err(error) => return Err(error.into()),
            }
            twin = self.read(client).await?;
        }
        let zone = time::shown_zone(client, output).await;
        let line = |hold: &DesiredValue| {
            let held = hold_text(hold, &value::display(hold.value.as_ref()), &zone);
            format!("you now hold {}, which was held {held}", hold.attribute).replace(char::is_control, " ")
        };
        let mut lines: Vec<_> = taken.iter().map(line).collect();
        if taken.is_empty() {
            lines.push(format!("{} holds nothing on {}", self.from, self.device.short()));
        }
        let taken: Vec<_> = taken.iter().map(json::desired_value).collect();
        Ok(output.print(&json!({ "device": self.device.to_string(), "taken_over": taken }), lines.join("\n"))?)
    }

    async fn read(&self, client: &Client) -> anyhow::Result<Twin> {
        Ok(client.twin(&self.device, Duration::ZERO).await?.twin.unwrap_or_default())
    }
}
