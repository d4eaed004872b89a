//! `kvarter twin confirm`: lets Kvarter steer plants again that a person has checked on site.

use std::time::Duration;

use kvarter_api::v1::{BindingState, PlantRecord};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::output::Output;
use serde_json::json;

use super::plant;
use crate::call::succeed_if;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin confirm works/pump-1
  kvarter twin confirm school/zone-1 school/zone-2 --new-equipment

This can start a machine, because the device gets its held values again: ask the people on site first. It needs the \
role operator.

`kvarter twin get` shows what waits for a confirmation: an override on site, other equipment at the device's address, or \
a value that the connector could not release. An override stays while the plant itself refuses remote control, or has a \
value with a higher priority. The exit code is 1 if a device was refused.")]
pub(crate) struct PlantConfirmation {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_name = "DEVICE", value_parser = crate::device_name::parse, required = true)]
    devices: Vec<DeviceName>,
    /// Accept the equipment that now answers at the device's address, such as a replaced controller
    #[arg(long)]
    new_equipment: bool,
}

impl PlantConfirmation {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        // All twins are read first, so that a misspelt name changes nothing.
        let mut records = Vec::new();
        for device in &self.devices {
            let twin = client.twin(device, Duration::ZERO).await?.twin.unwrap_or_default();
            records.push(plant::record(&twin).cloned().unwrap_or_default());
        }
        let mut is_successful = true;
        for (device, record) in self.devices.iter().zip(records) {
            let findings = plant::findings(&record);
            let mut error = None;
            // An override that begins after the read is not confirmed, since the operator has not seen it.
            if !findings.is_empty() {
                let outcomes = client.confirm_plants(std::slice::from_ref(device), self.new_equipment).await?;
                error = outcomes.into_iter().find(|it| it.state() != BindingState::Done).map(|it| it.error);
            }
            is_successful &= error.is_none();
            let is_confirmed = !findings.is_empty() && error.is_none();
            let answer = json!({
                "device": device.to_string(),
                "confirmed": is_confirmed,
                "plant": crate::json::plant(&record),
                "error": error,
            });
            output.print(&answer, format!("{}: {}", device.short(), outcome(&record, error.as_deref())))?;
        }
        succeed_if(is_successful)
    }
}

fn outcome(record: &PlantRecord, error: Option<&str>) -> String {
    let findings = plant::findings(record).join("; ");
    match error {
        Some(error) => format!("not confirmed: {}", error.replace(char::is_control, " ")),
        None if findings.is_empty() => {
            "nothing to confirm: it is not overridden on site, has its known equipment, and \
                                        nothing was left behind"
                .to_owned()
        }
        None if record.overridden.is_empty() && record.other_identity.is_empty() => format!("confirmed ({findings})"),
        None => format!(
            "confirmed ({findings}); its connector sends the held values again, unless the plant refuses remote control"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_says_what_was_confirmed_or_that_there_was_nothing() {
        let known = PlantRecord { identity: "device 1001".to_owned(), ..PlantRecord::default() };
        assert!(outcome(&known, None).starts_with("nothing to confirm"));
        let overridden = PlantRecord { overridden: vec!["speed".to_owned()], ..known };
        assert!(outcome(&overridden, None).starts_with("confirmed (overridden on site: speed); its connector"));
        assert_eq!(outcome(&overridden, Some("ask an operator")), "not confirmed: ask an operator");
    }
}
