//! Makes devices personal again. That is an erasure of their label `not_personal`, so a restored cluster repeats it.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::message::{EraseValues, PastErasure, PersonalDevice};
use kvarter_api::v1::{DeclarePersonalRequest, DeclarePersonalResponse};
use kvarter_conventions::{DeviceName, NOT_PERSONAL_LABEL};
use tonic::Status;

use crate::api::call_context::own_context;
use crate::api::caller::Caller;
use crate::api::status;
use crate::api::twins::register::DEVICES_MAX;
use crate::audit::Outcome;

pub(super) async fn declare_personal(
    caller: &Caller,
    request: &DeclarePersonalRequest,
) -> Result<DeclarePersonalResponse, Status> {
    let city = caller.whole_city(&[kvarter_access::Permission::Erase])?;
    status::check_count("devices", request.devices.len(), DEVICES_MAX, "devices")?;
    let mut names = BTreeSet::new();
    for name in &request.devices {
        let name: DeviceName = name.parse().map_err(|error| status::invalid("devices", format!("{error}")))?;
        names.insert(name.short());
    }
    let bearers = city.bearers(names, None, own_context()).await.map_err(|failure| status::of_failure(&failure))?;
    let time_us = caller.access().now_us();
    let mut declared = BTreeMap::new();
    for (name, bearers) in &bearers {
        let life = bearers.at(time_us);
        let life = life.ok_or_else(|| status::not_found(format!("no device has had the name `{name}`")))?;
        if life.labels.contains_key(NOT_PERSONAL_LABEL) {
            declared.insert(life.id, life);
        }
    }
    let erasures = declared.values().map(|life| {
        let names = life.names.iter().map(|period| period.name.clone()).collect();
        PastErasure { time_us, personal_device: Some(PersonalDevice { id: life.id, names }), ..PastErasure::default() }
    });
    let request = EraseValues { past: erasures.collect(), ..EraseValues::default() };
    caller.access().note_erasures(&request.past).await.map_err(status::of_access_error)?;

    // A repeated call finds a device by its own label, so the shards that have one of the devices come last.
    let homes = city.names_by_shard(declared.values().map(|life| life.last_name().to_owned()));
    let others = caller.shards().into_iter().filter(|shard| !homes.is_empty() && !homes.contains_key(shard));
    for shard in others.chain(homes.keys().copied()) {
        while caller.ask(shard, request.clone()).await?.remaining > 0 {}
    }
    let audited = caller.audit().items();
    declared.values().for_each(|life| audited.note(DeviceName::in_full(life.last_name()), Outcome::Done));
    Ok(DeclarePersonalResponse { changed_count: u32::try_from(declared.len()).unwrap_or(u32::MAX) })
}
