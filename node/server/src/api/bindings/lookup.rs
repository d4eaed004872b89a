//! Answers `FindDevices`: reads the devices that its addresses may mean from all shards, and lets [`lookup`] decide.

use std::collections::{BTreeSet, HashMap};

use futures::future::{try_join, try_join_all};
use kvarter_access::Permission;
use kvarter_actors::message::{self, AddressFilter, DeviceLife};
use kvarter_api::v1::{
    AddressHistory, AddressSource, Connectivity, FindDevicesRequest, KindClass, SourceAddress, Twin,
};
use kvarter_api::{ADDRESS_BYTES_MAX, ADDRESSES_MAX};
use kvarter_conventions::{DeviceId, DeviceName, address_hash};
use kvarter_records::lookup::{self, KnownDevice};
use tonic::Status;

use super::sensors::may_read;
use crate::api::caller::Caller;
use crate::api::conversion::{timestamp, timestamp_if_any, twin};
use crate::api::status;

/// A device as a shard has it, and when it was retired.
type Found = (message::Twin, Option<i64>);

pub(super) async fn find(caller: &Caller, request: FindDevicesRequest) -> Result<Vec<AddressHistory>, Status> {
    let FindDevicesRequest { source, addresses } = request;
    let source = source.unwrap_or_default();
    status::check_count("addresses", addresses.len(), ADDRESSES_MAX, "addresses")?;
    let texts = addresses.iter().flat_map(|address| [&address.id, &address.district, &address.dev_eui]);
    if texts.chain([&source.id_label]).any(|text| text.len() > ADDRESS_BYTES_MAX) {
        return Err(status::invalid("addresses", format!("a text has at most {ADDRESS_BYTES_MAX} bytes")));
    }
    let hashes = Vec::from_iter(addresses.iter().map(|address| hashes_of(&source, address)));
    let filter = AddressFilter {
        hashes: hashes.iter().flatten().copied().collect::<BTreeSet<_>>().into_iter().collect(),
        label: source.id_label.clone(),
        includes_titles: source.is_file,
    };
    let found = read(caller, &filter).await?;
    let freed_names = if source.is_file { BTreeSet::new() } else { freed_names(caller, &found).await? };
    // Those who only read must not learn which addresses exist outside of their role.
    let counts_hidden =
        [Permission::Report, Permission::Configure].iter().any(|it| caller.rights().allows_somewhere(*it));
    let mut devices = Vec::new();
    let mut by_hash = HashMap::<u64, Vec<usize>>::new();
    for (twin, retired_us) in found {
        let is_hidden = !may_read(caller, &twin);
        if counts_hidden || !is_hidden {
            filter.hashes_of(&twin).for_each(|hash| by_hash.entry(hash).or_default().push(devices.len()));
            let freed = twin.former_names.iter().filter(|former| freed_names.contains(&former.name));
            let freed_names = freed.filter_map(|former| DeviceName::from_short(&former.name).ok()).collect();
            devices.push(KnownDevice { twin: to_public(twin, retired_us), is_hidden, freed_names });
        }
    }
    let mut histories = Vec::new();
    for (address, hashes) in addresses.iter().zip(&hashes) {
        let indexes: BTreeSet<usize> = hashes.iter().filter_map(|hash| by_hash.get(hash)).flatten().copied().collect();
        let candidates = Vec::from_iter(indexes.into_iter().map(|index| &devices[index]));
        histories.push(lookup::find(&source, address, &candidates));
        tokio::task::consume_budget().await;
    }
    Ok(histories)
}

fn hashes_of(source: &AddressSource, address: &SourceAddress) -> Vec<u64> {
    let id = address.id.parse::<DeviceId>().ok().map(|id| DeviceId::to_message(Some(id)));
    lookup::search_texts(source, address).iter().map(|text| address_hash(text)).chain(id).collect()
}

/// Reads the registered, moving and retired devices that pass `filter`. Danger: this ignores the caller's rights.
async fn read(caller: &Caller, filter: &AddressFilter) -> Result<Vec<Found>, Status> {
    let reader = caller.unrestricted();
    let list = message::ListTwins {
        class: KindClass::Device.into(),
        filter: Some(Box::new(message::TwinFilter { addresses: Some(filter.clone()), ..Default::default() })),
        ..Default::default()
    };
    let twins = try_join_all(caller.shards().into_iter().map(|shard| reader.all_twins(shard, list.clone())));
    let lives = try_join_all(caller.shards().into_iter().map(|shard| caller.absent_lives(shard, filter.clone())));
    let (twins, lives) = try_join(twins, lives).await?;
    let absent = |life: DeviceLife| {
        let twin =
            message::Twin { sensor: life.sensor.clone(), binding: life.binding.clone(), ..life.to_absent_twin() };
        (twin, life.retired_us())
    };
    let registered = twins.into_iter().flatten().map(|twin| (twin, None));
    let mut found = Vec::from_iter(registered.chain(lives.into_iter().flatten().map(absent)));
    // Two shards can have a device that is moving. The copy with more names is the newer one.
    found.sort_by_key(|(twin, _)| (twin.id, std::cmp::Reverse(twin.former_names.len())));
    found.dedup_by(|(older, _), (newer, _)| older.id == newer.id && newer.id != 0);
    Ok(found)
}

/// Returns those former names of the devices that lead to no device any more.
async fn freed_names(caller: &Caller, found: &[Found]) -> Result<BTreeSet<String>, Status> {
    let former = found.iter().flat_map(|(twin, _)| twin.former_names.iter().filter(|former| former.name != twin.name));
    let mut names: BTreeSet<String> = former.map(|former| former.name.clone()).collect();
    for record in caller.name_records(names.clone()).await?.iter().filter(|record| record.departure.is_some()) {
        names.remove(&record.name);
    }
    Ok(names)
}

/// Converts the parts of a twin that the lookup reads.
fn to_public(found: message::Twin, retired_us: Option<i64>) -> Twin {
    let change_time = timestamp_if_any(found.connectivity_us);
    let device = twin::device_to_public(&found.name, &found.kind, found.description());
    // A tag is the place of a plant's points, and identifies no sender.
    let without_tag = |mut binding: message::ConnectorBinding| {
        if binding.has_tag() {
            binding.address.clear();
        }
        Box::new(twin::binding_to_public(binding))
    };
    Twin {
        device: Some(device),
        device_id: DeviceId::to_public(found.id),
        former_names: found.former_names.iter().map(twin::former_name).collect(),
        sensor: found.sensor.map(|sensor| Box::new(twin::sensor_to_public(*sensor))),
        binding: found.binding.map(|binding| without_tag(*binding)),
        connectivity: Some(Connectivity { connected: found.connected, change_time, ..Connectivity::default() }),
        retire_time: retired_us.map(timestamp),
        ..Twin::default()
    }
}
