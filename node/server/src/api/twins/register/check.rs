//! Finds the devices of a batch that a registration would reject. Changes nothing.
//!
//! Deliberately not here: the capacity of districts, which the reader of a list checks for the whole list.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use kvarter_actors::message;
use kvarter_api::v1::{CheckRegistrationsResponse, Device, DeviceRegistration, RegistrationOutcome};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use tonic::Status;

use super::{DEVICES_MAX, admit};
use crate::api::caller::Caller;
use crate::api::status;
use crate::audit::Outcome;

pub(crate) async fn check(caller: &Caller, devices: Vec<Device>) -> Result<CheckRegistrationsResponse, Status> {
    status::check_count("devices", devices.len(), DEVICES_MAX, "devices")?;
    let mut rejections = Vec::new();
    let mut groups: BTreeMap<ShardId, Vec<message::DeviceRegistration>> = BTreeMap::new();
    for (index, device) in devices.into_iter().enumerate() {
        let given_name = device.name.clone();
        match admit(caller, device, index) {
            Ok((name, registration)) => {
                groups.entry(caller.shard_for_check(name.district())?).or_default().push(registration);
            }
            Err(status) => rejections.push(rejection(given_name, status.message().to_owned())),
        }
    }
    let checks = groups.into_iter().map(async |(shard, devices)| {
        let checked = caller.ask(shard, message::CheckRegistrations { devices }).await?;
        Ok::<_, Status>(checked.refusals)
    });
    // A shard's denial can reveal that a hidden twin has the name, so it is audited like that of a registration.
    let audited = caller.audit().items();
    for (name, failure) in try_join_all(checks).await?.into_iter().flatten() {
        let name = DeviceName::in_full(&name);
        if failure.is_denial {
            audited.note(&name, Outcome::Denied);
        }
        let moved_to = failure.moved.map(|moved| DeviceName::in_full(&moved.to)).unwrap_or_default();
        rejections.push(DeviceRegistration { moved_to, ..rejection(name, failure.message) });
    }
    rejections.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(CheckRegistrationsResponse { rejections, ..Default::default() })
}

fn rejection(name: String, error: String) -> DeviceRegistration {
    DeviceRegistration { name, outcome: RegistrationOutcome::Rejected.into(), error, ..DeviceRegistration::default() }
}
