//! Registers a batch of devices: grouped by shard, all shards at once, with one outcome per device.

mod check;

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};
use kvarter_access::Permission;
use kvarter_actors::message::{self, Failure};
use kvarter_api::v1::{BatchRegisterDevicesRequest, Device, DeviceRegistration, RegistrationOutcome};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceName, NOT_PERSONAL_LABEL};
use tonic::Status;

use crate::api::access::declarations;
use crate::api::caller::Caller;
use crate::api::conversion::{self, twin};
use crate::api::{ask, links, outcome, status};
use crate::audit::Outcome;
pub(crate) use check::check;

/// Maximum number of devices in one request.
pub(crate) const DEVICES_MAX: usize = 1_000;

/// Registers devices, and returns the outcomes in their order. Repeating the same call is safe.
///
/// A malformed name or a missing right refuses only its device. When a shard does not answer, the whole call fails.
pub(crate) async fn register(
    caller: &Caller,
    request: BatchRegisterDevicesRequest,
) -> Result<Vec<DeviceRegistration>, Status> {
    let BatchRegisterDevicesRequest { devices, import_id, import_title } = request;
    let is_import = !import_id.is_empty() || !import_title.is_empty();
    let list = is_import.then_some(message::ListName { id: import_id, title: import_title });
    status::check_count("devices", devices.len(), DEVICES_MAX, "devices")?;
    let mut names = BTreeSet::new();
    if let Some(twice) = devices.iter().position(|device| !names.insert(device.name.as_str())) {
        return Err(status::invalid(format!("devices[{twice}].name"), "the device is listed twice"));
    }
    let mut outcomes: Vec<_> = devices
        .iter()
        .map(|device| DeviceRegistration { name: device.name.clone(), ..DeviceRegistration::default() })
        .collect();
    let may_declare = caller.rights().allows_everywhere(Permission::Erase);
    let declares: Vec<bool> =
        devices.iter().map(|it| may_declare && it.labels.contains_key(NOT_PERSONAL_LABEL)).collect();
    let audited = caller.audit().items();
    let mut accepted = Vec::with_capacity(devices.len());
    for (place, device) in devices.into_iter().enumerate() {
        match admit(caller, device, place) {
            Ok((name, registration)) => accepted.push((place, name.district().to_owned(), registration)),
            Err(status) => {
                if let Ok(name) = outcomes[place].name.parse::<DeviceName>() {
                    audited.note(name, Outcome::of(&status));
                }
                outcomes[place].outcome = RegistrationOutcome::Rejected.into();
                outcomes[place].error = status.message().to_owned();
            }
        }
    }
    let shards = assign(caller, accepted.iter().map(|(_, district, _)| district.as_str()).collect()).await?;
    // The devices of each shard, with their positions in the request.
    let mut groups: BTreeMap<ShardId, (Vec<usize>, Vec<message::DeviceRegistration>)> = BTreeMap::new();
    for (place, district, registration) in accepted {
        let (places, devices) = groups.entry(shards[&district]).or_default();
        places.push(place);
        devices.push(registration);
    }
    let registered = groups.into_iter().map(async |(shard, (places, devices))| {
        match caller.try_ask(shard, message::RegisterDevices { devices, create_only: false, list: list.clone() }).await
        {
            Ok(registered) if registered.outcomes.len() == places.len() => Ok((places, registered.outcomes)),
            Ok(_) => Err(ask::unexpected(shard)),
            Err(failure) => Err(status::of_failure(&failure)),
        }
    });
    for registered in join_all(registered).await {
        let (places, registered) = registered.map_err(|failed| outcome::of_part(failed, caller.writes()))?;
        for (place, registered) in places.into_iter().zip(registered) {
            outcomes[place].outcome = conversion::named::<RegistrationOutcome>(registered.outcome).into();
            outcomes[place].error = registered.error;
            outcomes[place].reuses_name = registered.reuses_name;
            outcomes[place].moved_to = registered.moved.map(|moved| DeviceName::in_full(&moved.to)).unwrap_or_default();
            let outcome = match outcomes[place].outcome() {
                RegistrationOutcome::Unchanged => continue,
                RegistrationOutcome::Registered => Outcome::Done,
                RegistrationOutcome::Rejected if registered.is_denial => Outcome::Denied,
                RegistrationOutcome::Rejected => Outcome::Refused,
                RegistrationOutcome::Unspecified => Outcome::Unknown,
            };
            audited.note(&outcomes[place].name, outcome);
        }
    }
    let declared = outcomes
        .iter()
        .zip(declares)
        .filter(|(it, declares)| *declares && it.outcome() != RegistrationOutcome::Rejected);
    let declared: Vec<_> = declared.map(|(it, _)| it.name.clone()).collect();
    let noted = Box::pin(declarations::note_not_personal(caller, &declared)).await;
    noted.map_err(|failed| outcome::of_part(failed, caller.writes()))?;
    Ok(outcomes)
}

/// Converts the device at `index` of a request, and checks the caller's rights as far as that needs no shard.
fn admit(caller: &Caller, device: Device, index: usize) -> Result<(DeviceName, message::DeviceRegistration), Status> {
    let (name, mut registration) = twin::registration_from_public(device, &format!("devices[{index}]"))?;
    caller.check_may_register(&registration).map_err(|failure| status::of_failure(&failure))?;
    links::add_author(caller, &mut registration)?;
    Ok((name, registration))
}

/// Returns the shard of each district, creating the districts that do not exist yet.
async fn assign(caller: &Caller, districts: BTreeSet<&str>) -> Result<BTreeMap<String, ShardId>, Status> {
    let assigned = try_join_all(districts.into_iter().map(|district| async move {
        let shard = caller.assign_district(district).await?;
        Ok::<_, Failure>((district.to_owned(), shard))
    }));
    Ok(assigned.await.map_err(|failure| status::of_failure(&failure))?.into_iter().collect())
}
