//! Lists retired devices. A filter can select them only by their labels and former districts.

use kvarter_actors::message::{self, DeviceLife, RetiredLives};
use kvarter_api::v1::{Device, KindClass, ListTwinsResponse, Twin};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceId, DeviceName, district_of_short};
use tonic::Status;

use super::list::Selection;
use crate::api::caller::Caller;
use crate::api::conversion::{timestamp, twin};
use crate::api::status;

/// Returns all devices of `selection` that were retired at `since_us` or later.
pub(crate) async fn since(caller: &Caller, selection: &Selection, since_us: i64) -> Result<Vec<DeviceLife>, Status> {
    let mut all = Vec::new();
    for shard in shards(caller, selection).await? {
        let mut next = Some(RetiredLives { since_us, after_id: 0 });
        while let Some(page) = next {
            let (lives, following) = caller.retired_devices(shard, page).await?;
            all.extend(lives.into_iter().filter(|life| is_selected(life, selection)));
            next = following;
        }
    }
    Ok(all)
}

/// Answers `ListTwins` for retired devices. A page has devices of one shard, in the order of their ids.
pub(super) async fn list(
    caller: &Caller,
    selection: &Selection,
    page_token: &str,
    size: u32,
) -> Result<ListTwinsResponse, Status> {
    let (first_shard, after_id) = parse_token(page_token)?;
    let mut shards = shards(caller, selection).await?.into_iter().filter(|shard| *shard >= first_shard);
    let Some(shard) = shards.next() else { return Ok(ListTwinsResponse::default()) };
    let (mut lives, next) = caller.retired_devices(shard, RetiredLives { since_us: i64::MIN, after_id }).await?;
    lives.retain(|life| is_selected(life, selection));
    let size = size as usize;
    let next_after_id = if lives.len() > size { Some(lives[size - 1].id) } else { next.map(|next| next.after_id) };
    let next = next_after_id.map(|after_id| (shard, after_id)).or_else(|| Some((shards.next()?, 0)));
    Ok(ListTwinsResponse {
        twins: lives.into_iter().take(size).map(to_public).collect(),
        next_page_token: next.map_or_else(String::new, |(shard, after_id)| format!("{}-{after_id}", shard.0)),
        age_ms: 0,
    })
}

/// Returns the shard in which a page begins, and the id after which it begins.
fn parse_token(token: &str) -> Result<(ShardId, u64), Status> {
    if token.is_empty() {
        return Ok((ShardId(0), 0));
    }
    let parsed = token.split_once('-').and_then(|(shard, id)| Some((ShardId(shard.parse().ok()?), id.parse().ok()?)));
    parsed.ok_or_else(|| status::invalid("page_token", "the token belongs to no list of retired devices"))
}

/// The shards that can have retired devices of `selection`.
async fn shards(caller: &Caller, selection: &Selection) -> Result<Vec<ShardId>, Status> {
    let mut others = selection.filter.clone().unwrap_or_default();
    others.labels.clear();
    others.former_district.clear();
    others.district.clear();
    others.district_us = 0;
    let has_devices = matches!(selection.class, KindClass::Unspecified | KindClass::Device);
    if has_devices && others == message::TwinFilter::default() {
        selection.shards(caller).await
    } else {
        Ok(Vec::new())
    }
}

fn is_selected(life: &DeviceLife, selection: &Selection) -> bool {
    let passes = |filter: &message::TwinFilter| {
        let mut former_districts = life.names.iter().rev().skip(1).map(|former| district_of_short(&former.name));
        filter.labels.iter().all(|(name, value)| life.labels.get(name) == Some(value))
            && (filter.district.is_empty()
                || kvarter_actors::district_at(life.last_name(), &life.names, filter.district_us) == filter.district)
            && (filter.former_district.is_empty()
                || former_districts.any(|district| district == filter.former_district))
    };
    selection.district.as_ref().is_none_or(|district| district.district() == district_of_short(life.last_name()))
        && (selection.kind.is_empty() || selection.kind == life.kind)
        && selection.filter.as_ref().is_none_or(passes)
}

fn to_public(mut life: DeviceLife) -> Twin {
    let name = DeviceName::in_full(life.last_name());
    let retire_time = life.retired_us().map(timestamp);
    life.names.pop();
    Twin {
        device: Some(Device { name, kind: life.kind, labels: life.labels.into_iter().collect(), ..Device::default() }),
        device_id: DeviceId::to_public(life.id),
        former_names: life.names.iter().map(twin::former_name).collect(),
        earlier_references: twin::earlier_references(&life.label_history),
        retire_time,
        sensor: life.sensor.map(|sensor| Box::new(twin::sensor_to_public(*sensor))),
        ..Twin::default()
    }
}
