//! `kvarter twin retire`: retires one device, or all that match.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::time::Duration;

use futures::stream::{self, StreamExt as _};
use kvarter_access::Permission;
use kvarter_api::v1::{Device, Effect, EffectType, KindClass, Twin};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_conventions::{HolderKind, short};
use kvarter_edge::served::{ServedDevices, connector_of};
use kvarter_kit::output::{self, Output};
use serde_json::json;

use super::effects;
use crate::call::{Unsuccessful, succeed_if};
use crate::json;
use crate::permissions::Permissions;
use crate::query::{Query, matches};

/// What is retired.
#[derive(Debug, clap::Args)]
pub(crate) struct Retirement {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse, conflicts_with = "Query", required_unless_present = "Query")]
    device: Option<DeviceName>,
    #[command(flatten)]
    query: Query,
    /// Retire the matching devices without asking for confirmation
    #[arg(long)]
    yes: bool,
    /// Also retire devices that a person holds. That ends the holds, which can start a pump, and needs the role `operator`
    #[arg(long)]
    with_holds: bool,
    /// Retire nothing; list what depends on the devices
    #[arg(long)]
    dry_run: bool,
    /// Let another device have this old name of a device that was moved and then retired
    #[arg(long, conflicts_with_all = ["Query", "dry_run", "with_holds"])]
    free_name: bool,
}

impl Retirement {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        if let Some(device) = &self.device {
            if self.free_name {
                client.free_name(device).await?;
                let text = format!("{} no longer leads to a moved device", device.short());
                return Ok(output.print(&json!({ "device": device.to_string() }), text)?);
            }
            if self.dry_run {
                // A misspelt name would seem to have no dependents.
                let twin = client.twin(device, Duration::ZERO).await?.twin;
                Box::pin(warn_of_devices(twin.as_slice(), client)).await?;
                return preview(vec![device.to_string()], refusals(twin.as_slice()), client, output).await;
            }
            // If the twin cannot be read, the retirement reports the error.
            let twin = client.twin(device, Duration::ZERO).await.ok().and_then(|found| found.twin);
            Box::pin(warn_of_devices(twin.as_slice(), client)).await?;
            warn(vec![device.to_string()], client).await?;
            let retired =
                if self.with_holds { client.retire_with_holds(device).await? } else { client.retire(device).await? };
            let position = json::position(retired.position.as_ref());
            let text = format!("{} is retired", device.short());
            return Ok(output.print(&json!({ "device": device.to_string(), "position": position }), text)?);
        }
        let selection = TwinSelection {
            class: if self.query.kind.is_some() { KindClass::Unspecified } else { KindClass::Device },
            ..self.query.selection(client).await?
        };
        let twins = client.twins(selection.clone()).collect().await?;
        Box::pin(warn_of_devices(&twins, client)).await?;
        let refusals = refusals(&twins);
        let devices: Vec<Device> = twins.into_iter().filter_map(|twin| twin.device).collect();
        // It is no failure, since a repeated call finds none either.
        if devices.is_empty() {
            let text = format!("nothing is retired; {}", matches::none_text(&selection, client).await);
            return Ok(output.print(&json!({ "retired": 0, "failed": 0 }), text)?);
        }
        let names = devices.iter().map(|device| device.name.clone()).collect();
        if self.dry_run {
            return preview(names, refusals, client, output).await;
        }
        warn(names, client).await?;
        if !self.yes && !is_confirmed(devices.len())? {
            output.print(&json!({ "retired": 0, "failed": 0 }), "nothing is retired")?;
            return Err(Unsuccessful.into());
        }
        let (mut retired, mut failed) = (0_u64, 0_u64);
        let permissions = Permissions::read(client).await?;
        let (mut permitted, mut refused) = (Vec::new(), Vec::new());
        for device in devices {
            let name: DeviceName = device.name.parse()?;
            match permissions.check(Permission::Configure, &device) {
                Ok(()) => permitted.push(name),
                Err(refusal) => refused.push((name, Err(refusal))),
            }
        }
        let mut retirements = stream::iter(refused).chain(client.retire_all(permitted, self.with_holds));
        while let Some((device, answer)) = retirements.next().await {
            match answer {
                Ok(was_registered) => retired += u64::from(was_registered),
                Err(error) => {
                    failed += 1;
                    let text = format!("  {}  {error}", device.short());
                    output.print(&json!({ "device": device.to_string(), "error": error.to_string() }), text)?;
                }
            }
        }
        let text = format!("{retired} devices are retired, {failed} failed");
        output.print(&json!({ "retired": retired, "failed": failed }), text)?;
        succeed_if(failed == 0)
    }
}

/// Fails if there are `refusals`, as the retirement would.
async fn preview(names: Vec<String>, refusals: Vec<Effect>, client: &Client, output: Output) -> anyhow::Result<()> {
    let is_refused = !refusals.is_empty();
    let all = [refusals, client.dependents(names).await?].concat();
    let mut lines = effects::lines(&all, client).await;
    lines.push("nothing is retired".to_owned());
    output.print(&json!({ "effects": effects::to_json(&all) }), lines.join("\n"))?;
    succeed_if(!is_refused)
}

/// The cluster refuses to retire such a device, since that would hand it back during its repair.
fn has_kept_hold(twin: &Twin) -> bool {
    twin.desired.iter().any(|desired| HolderKind::of(&desired.holder) == HolderKind::Repair)
}

fn refusals(twins: &[Twin]) -> Vec<Effect> {
    let refusal = |device: &Device| Effect {
        r#type: EffectType::Refused.into(),
        subject: short(&device.name),
        detail: "retiring it is refused while a repair keeps its hold; `kvarter twin put-back` ends the kept hold"
            .to_owned(),
        devices: vec![short(&device.name)],
        device_count: 1,
        blocking: true,
        ..Effect::default()
    };
    twins.iter().filter(|twin| has_kept_hold(twin)).filter_map(|twin| twin.device.as_ref()).map(refusal).collect()
}

/// Warns on standard error of the devices that retiring the `twins` hands back, or leaves without a connector.
async fn warn_of_devices(twins: &[Twin], client: &Client) -> io::Result<()> {
    warn_of_hand_back(twins)?;
    let connectors: BTreeSet<String> = twins.iter().filter_map(connector_of).collect();
    if connectors.is_empty() {
        return Ok(());
    }
    let retired: BTreeSet<&str> = twins.iter().filter_map(|twin| Some(twin.device.as_ref()?.name.as_str())).collect();
    let warnings = match ServedDevices::read_without(&retired, client).await {
        Ok(served) => abandoned_devices(&connectors, &served),
        Err(error) => vec![format!("cannot check whether devices are still bound to the connector: {error}")],
    };
    warnings.iter().try_for_each(|warning| writeln!(io::stderr(), "warning: {warning}"))
}

/// A connector that runs on several servers is only gone with its last twin.
fn abandoned_devices(connectors: &BTreeSet<String>, served: &ServedDevices) -> Vec<String> {
    let mut warnings = Vec::new();
    for (owner, devices) in &served.bound {
        if connectors.contains(&owner.connector) && !served.has_twin(&owner.connector) {
            let described = owner.describe(devices);
            let remedy = owner.replacement(devices);
            warnings.push(format!("{described}, and retiring its twin does not change that\n  {remedy}"));
        }
    }
    warnings
}

/// Warns on standard error if some of the `twins` are steered, and have had a gateway.
fn warn_of_hand_back(twins: &[Twin]) -> io::Result<()> {
    let had_gateway = |twin: &Twin| twin.connectivity.as_ref().is_some_and(|it| it.change_time.is_some());
    let is_handed_back = |twin: &&Twin| !twin.desired.is_empty() && had_gateway(twin) && !has_kept_hold(twin);
    let held = match twins.iter().filter(is_handed_back).count() {
        0 => return Ok(()),
        1 => "a held device".to_owned(),
        count => format!("{count} held devices"),
    };
    writeln!(
        io::stderr(),
        "warning: retiring hands {held} back to local control or the safe state, which can start a pump"
    )
}

/// Names the dependents on standard error. Retiring also works while another shard is down.
async fn warn(names: Vec<String>, client: &Client) -> io::Result<()> {
    let lines = match client.dependents(names).await {
        Ok(dependents) => effects::lines(&dependents, client).await,
        Err(error) => vec![format!("cannot list the dependents: {error}")],
    };
    lines.iter().try_for_each(|line| writeln!(io::stderr(), "note: {line}"))
}

pub(super) async fn devices(selection: TwinSelection, client: &Client) -> anyhow::Result<Vec<Device>> {
    let mut pages = client.twins(selection);
    let mut devices = Vec::new();
    while let Some(twins) = pages.next().await? {
        devices.extend(twins.into_iter().filter_map(|twin| twin.device));
    }
    Ok(devices)
}

/// Asks for confirmation at the terminal.
fn is_confirmed(count: usize) -> anyhow::Result<bool> {
    let advice = format!("{count} devices match: add --yes to retire them");
    output::is_confirmed(format!("{count} devices match. Retire them?"), advice)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{ConnectorBinding, DesiredValue};

    use super::*;

    /// A twin that is bound to the connector `quay/pumps`.
    fn bound(name: &str, kind: &str) -> Twin {
        let device = Device { name: DeviceName::in_full(name), kind: kind.to_owned(), ..Device::default() };
        let binding = ConnectorBinding { connector: DeviceName::in_full("quay/pumps"), ..ConnectorBinding::default() };
        Twin { device: Some(device), binding: Some(Box::new(binding)), ..Twin::default() }
    }

    #[test]
    fn only_retiring_the_last_twin_of_a_connector_warns_of_its_devices() {
        let connectors = BTreeSet::from_iter(connector_of(&bound("quay/pumps-kv1", "connector")));
        let mut served = ServedDevices::default();
        served.add(bound("quay/p1", "pump"));
        let warning = abandoned_devices(&connectors, &served).concat();
        assert!(warning.contains("1 device (quay/p1)") && warning.contains("bind --from quay/pumps"), "{warning}");
        served.add(bound("quay/pumps-kv2", "connector"));
        assert!(abandoned_devices(&connectors, &served).is_empty());
    }

    #[test]
    fn a_dry_run_lists_the_devices_with_the_kept_hold_of_a_repair_as_refused() {
        let held = |name: &str, holder: &str| Twin {
            desired: vec![DesiredValue { holder: holder.to_owned(), ..DesiredValue::default() }],
            ..bound(name, "pump")
        };
        let found = refusals(&[held("quay/p1", "client:anna"), held("quay/p2", "repair")]);
        assert_eq!(Vec::from_iter(found.iter().map(|effect| effect.subject.as_str())), ["quay/p2"]);
    }
}
