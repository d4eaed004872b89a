//! Finds devices in the whole city by the EUIs of their sensors, so that no sensor gets two twins.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Permission, Target};
use kvarter_actors::message;
use kvarter_api::v1::FoundSensor;
use kvarter_conventions::{DeviceName, eui, without_drills};
use tonic::Status;

use super::{Asked, DEVICES_MAX, search};
use crate::api::caller::Caller;
use crate::api::status;

pub(super) async fn find(caller: &Caller, ids: &[String]) -> Result<Vec<FoundSensor>, Status> {
    status::check_count("ids", ids.len(), DEVICES_MAX, "ids")?;
    let euis = ids.iter().map(|id| eui(id).ok_or_else(|| status::invalid("ids", "each must be an EUI")));
    let euis: BTreeSet<_> = euis.collect::<Result<_, _>>()?;
    let mut sensors = Vec::new();
    for twin in without_drills(&twins_with(caller, &euis).await?) {
        let device = if may_read(caller, twin) { DeviceName::in_full(&twin.name) } else { String::new() };
        let own: BTreeSet<_> = address(twin).into_iter().chain([sensor_id(twin)]).filter_map(eui).collect();
        sensors.extend(own.intersection(&euis).map(|id| FoundSensor { id: id.clone(), device: device.clone() }));
    }
    Ok(sensors)
}

/// Refuses to give a device an EUI as its address if another device reports under that EUI.
pub(super) async fn check_are_free(caller: &Caller, devices: &[Asked]) -> Result<(), Status> {
    status::check_count("devices", devices.len(), DEVICES_MAX, "devices")?;
    let mut wanted = BTreeMap::new();
    for (name, binding) in devices.iter().filter(|(_, binding)| !binding.has_tag()) {
        if let Some(other) = eui(&binding.address).and_then(|id| wanted.insert(id, name.short())) {
            return Err(taken(&binding.address, &format!("`{other}`")));
        }
    }
    let twins = twins_with(caller, &wanted.keys().cloned().collect()).await?;
    let sender = |twin: &message::Twin| eui(address(twin).unwrap_or_else(|| sensor_id(twin)));
    let senders: Vec<_> = without_drills(&twins).filter_map(|twin| Some((sender(twin)?, twin))).collect();
    // A device that has the EUI already keeps it, also if an earlier release has registered its sensor twice.
    for (id, twin) in &senders {
        if wanted.get(id) == Some(&twin.name) {
            wanted.remove(id);
        }
    }
    match senders.iter().find(|(id, _)| wanted.contains_key(id)) {
        Some((id, twin)) if may_read(caller, twin) => Err(taken(id, &format!("`{}`", twin.name))),
        Some((id, _)) => Err(taken(id, "a device outside of your role")),
        None => Ok(()),
    }
}

fn taken(id: &str, owner: &str) -> Status {
    let text = format!("`{id}` is the address of {owner}: give that device another one first, or retire it");
    status::invalid("devices.address", text)
}

async fn twins_with(caller: &Caller, euis: &BTreeSet<String>) -> Result<Vec<message::Twin>, Status> {
    if euis.is_empty() {
        return Ok(Vec::new());
    }
    search(caller, message::TwinFilter { sensor_keys: euis.iter().cloned().collect(), ..Default::default() }).await
}

/// Returns the id of the device's sender, if its binding has one.
fn address(twin: &message::Twin) -> Option<&str> {
    let binding = twin.binding.as_ref().filter(|binding| !binding.has_tag() && !binding.address.is_empty())?;
    Some(&binding.address)
}

fn sensor_id(twin: &message::Twin) -> &str {
    let exchanged = twin.sensor.as_ref().map(|sensor| sensor.id.as_str());
    let first_name = twin.former_names.first().map_or(&twin.name, |former| &former.name);
    kvarter_conventions::sensor_id(exchanged, &twin.labels, first_name)
}

pub(super) fn may_read(caller: &Caller, twin: &message::Twin) -> bool {
    let message::Twin { name, kind, labels, binding, .. } = twin;
    let is_bound = binding.as_ref().is_some_and(|binding| binding.gives_rights_to(caller.rights()));
    is_bound || caller.rights().allows(Permission::Read, Target { name, kind, labels })
}
