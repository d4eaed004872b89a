//! The calls of city-wide services to shards: listing twins, and delivering desired and derived values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kvarter_cluster::{LogIndex, ShardId};
use kvarter_control::{Class, Lookups, Mode, Reach, TwinId, Twins as _};
use kvarter_conventions::district_of_short;

use crate::message::{self, Failure, FailureReason, LogPosition, shard_reply::Reply, shard_request::Request};
use crate::runtime::city::{CallContext, Inner};
use crate::service::ListedTwins;
use crate::twins::decide::STEP_PARTS_MAX;
use crate::{Bearers, CITY, Catalog, City, Criticality};

/// Maximum staleness of listed twins. Allowing some staleness lets any replica answer.
pub(super) const STALENESS_MAX_MS: u32 = 10_000;

const CALL_MAX: Duration = Duration::from_secs(5);

/// Maximum number of twins that one request reads by name. Even at their largest, this many fit into the answer.
const NAMES_PER_CALL: usize = 250;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Listing {
    /// Lists possibly stale twins from any replica. Leaves out records with a closed status, such as finished work
    /// orders.
    Followed,
    /// Lists all twins in their current state, including records with a closed status, such as finished work orders.
    Own,
}

/// Appends the twins of `kind` in `shard` to `twins`. Returns the log index of the state that was listed.
pub(super) async fn list(
    city: &Inner,
    shard: ShardId,
    kind: &str,
    listing: Listing,
    twins: &mut Vec<message::Twin>,
) -> Result<u64, Failure> {
    list_pages(city, shard, list_request(kind, listing), twins).await
}

/// Returns a log index that includes every change that `shard` acknowledged before this call.
pub(super) async fn confirmed_index(city: &Inner, shard: ShardId) -> Result<LogIndex, Failure> {
    // No twin has this device number, so the leader only confirms its leadership and lists nothing.
    let request = message::ListTwins { from_device: u32::MAX, ..Default::default() };
    match call(city, shard, Request::ListTwins(request)).await? {
        Reply::TwinsListed(listed) => Ok(LogIndex(listed.applied)),
        _ => Err(unexpected(shard)),
    }
}

fn list_request(kind: &str, listing: Listing) -> message::ListTwins {
    let skips_closed = listing == Listing::Followed;
    let staleness_max_ms = if skips_closed { STALENESS_MAX_MS } else { 0 };
    let consistency = Some(message::Consistency { staleness_max_ms });
    message::ListTwins { kind: kind.to_owned(), consistency, skips_closed, ..Default::default() }
}

async fn list_pages(
    city: &Inner,
    shard: ShardId,
    first: message::ListTwins,
    twins: &mut Vec<message::Twin>,
) -> Result<u64, Failure> {
    let mut from_device = 0;
    loop {
        let request = message::ListTwins { from_device, ..first.clone() };
        let Reply::TwinsListed(listed) = call(city, shard, Request::ListTwins(request)).await? else {
            return Err(unexpected(shard));
        };
        twins.extend(listed.twins);
        match listed.next_device {
            Some(next) => from_device = next,
            None => return Ok(listed.applied),
        }
        // A local replica answers without ever suspending, so yield to keep a long list from blocking other tasks.
        tokio::task::yield_now().await;
    }
}

/// Reads the twins that a service has asked for by name or by area. A twin that matches both is returned twice.
pub(super) async fn look_up(city: &Inner, lookups: &Lookups) -> Result<Vec<message::Twin>, Failure> {
    let meta = city.cluster.meta();
    let mut twins = Vec::new();
    for shard in meta.shards.keys() {
        let names = lookups.names.iter().filter(|name| meta.districts.get(district_of_short(name)) == Some(shard));
        let names: Vec<String> = names.cloned().collect();
        for names in names.chunks(NAMES_PER_CALL) {
            let request = message::ReadTwins { names: names.to_vec(), consistency: None, with_past: false };
            let Reply::TwinsRead(read) = call(city, *shard, Request::ReadTwins(request)).await? else {
                return Err(unexpected(*shard));
            };
            twins.extend(read.twins);
        }
        for (kind, (centre, radius_m)) in &lookups.areas {
            let circle = message::Circle { center: Some((*centre).into()), radius_m: *radius_m };
            let filter =
                message::TwinFilter { area: Some(message::twin_filter::Area::Circle(circle)), ..Default::default() };
            let request =
                message::ListTwins { filter: Some(Box::new(filter)), ..list_request(kind, Listing::Followed) };
            list_pages(city, *shard, request, &mut twins).await?;
        }
    }
    Ok(twins)
}

/// Reads the stored cursor and state of a service.
pub(super) async fn read_stored(city: &Inner, home: ShardId, service: &str) -> Result<message::ServiceRead, Failure> {
    match call(city, home, Request::ReadService(message::ReadService { name: service.to_owned() })).await? {
        Reply::ServiceRead(stored) => Ok(stored),
        _ => Err(unexpected(home)),
    }
}

pub(super) async fn call(city: &Inner, shard: ShardId, request: Request) -> Result<Reply, Failure> {
    let context = CallContext {
        deadline: CALL_MAX,
        criticality: Some(Criticality::Low),
        traceparent: kvarter_trace::current_traceparent(),
        ..Default::default()
    };
    city.call(Box::new(message::ShardRequest::new(shard, request)), context).await
}

/// Returns the devices that have or had each of `names`.
pub(super) async fn bearers(city: &Arc<Inner>, names: BTreeSet<String>) -> Result<BTreeMap<String, Bearers>, Failure> {
    let context = CallContext { deadline: CALL_MAX, ..CallContext::default() };
    City { inner: Arc::clone(city) }.bearers(names, None, context).await
}

/// Returns the kinds of the city-wide services that are switched off, or that were still off when they last ran.
pub(super) async fn services_off(city: &Inner, catalog: &Catalog) -> Result<Vec<String>, Failure> {
    let Some(home) = city.cluster.meta().districts.get(CITY).copied() else { return Ok(Vec::new()) };
    let class = Class::Service as i32 + 1;
    let request = message::ListTwins { district: CITY.to_owned(), class, ..list_request("", Listing::Followed) };
    let mut services = Vec::new();
    list_pages(city, home, request, &mut services).await?;
    let is_off = |twin: &&message::Twin| {
        let own = ListedTwins::new(std::slice::from_ref(*twin), catalog, "");
        let of_last_step = own.reported(TwinId(0), Mode::ATTRIBUTE).map(|reported| reported.value);
        own.content(TwinId(0), Mode::ATTRIBUTE) == Mode::Off.name() || Mode::named(of_last_step) == Mode::Off
    };
    let is_city_wide = |kind: &String| city.config.services.iter().any(|it| it.kind == kind && it.reach == Reach::City);
    Ok(services.iter().filter(is_off).map(|twin| twin.kind.clone()).filter(is_city_wide).collect())
}

pub(super) fn unexpected(shard: ShardId) -> Failure {
    Failure::new(FailureReason::Unknown, format!("{shard} answered with the wrong type"))
}

/// Sends the desired and derived values that a city-wide service has decided to their shards. If some were not set,
/// returns the reason. The values are split into requests of limited size. A shard applies each request atomically, at
/// most once, and never after one from a later decision.
pub(super) async fn deliver(city: &Inner, delivery: &message::StepService) -> Option<String> {
    let meta = city.cluster.meta();
    let mut by_shard = BTreeMap::new();
    let shard_of = |twin: &str| meta.districts.get(district_of_short(twin)).copied();
    for patch in delivery.releases.iter().chain(&delivery.wishes) {
        let Some(shard) = shard_of(&patch.name) else { continue };
        let part = part_with_capacity(by_shard.entry(shard).or_default(), delivery);
        let list = if patch.set.is_empty() { &mut part.releases } else { &mut part.wishes };
        list.push(patch.clone());
    }
    for derived in &delivery.derived {
        let Some(shard) = shard_of(&derived.name) else { continue };
        part_with_capacity(by_shard.entry(shard).or_default(), delivery).derived.push(derived.clone());
    }
    for doubted in &delivery.doubted {
        let Some(shard) = shard_of(&doubted.name) else { continue };
        part_with_capacity(by_shard.entry(shard).or_default(), delivery).doubted.push(doubted.clone());
    }
    let deliveries = by_shard.into_iter().map(async |(shard, parts)| {
        for part in parts {
            deliver_part(city, shard, part).await?;
        }
        Ok(())
    });
    join_all(deliveries).await.into_iter().filter_map(Result::err).min()
}

/// Returns the request to which further values for a shard are added: the last of `parts`, or a new one if there is
/// none or the last one is full.
fn part_with_capacity<'a>(
    parts: &'a mut Vec<message::StepService>,
    delivery: &message::StepService,
) -> &'a mut message::StepService {
    let is_full = |part: &message::StepService| {
        part.releases.len() + part.wishes.len() + part.derived.len() + part.doubted.len() >= STEP_PARTS_MAX
    };
    if parts.last().is_none_or(is_full) {
        let ordinal = u32::try_from(parts.len()).expect("a delivery has few parts");
        parts.push(message::StepService {
            name: delivery.name.clone(),
            cursor: Some(LogPosition { ordinal, ..delivery.cursor.unwrap_or_default() }),
            observed_us: delivery.observed_us,
            is_delivery: true,
            ..Default::default()
        });
    }
    parts.last_mut().expect("there is one")
}

async fn deliver_part(city: &Inner, shard: ShardId, part: message::StepService) -> Result<(), String> {
    let taken = match call(city, shard, Request::StepService(Box::new(part))).await {
        Ok(Reply::ServiceStepTaken(taken)) => taken,
        Ok(_) => return Err(unexpected(shard).message),
        Err(failure) => return Err(format!("{shard}: {}", failure.message)),
    };
    let mut failures = taken.refused.into_iter().filter_map(|part| part.failure);
    failures.find(is_lasting_refusal).map_or(Ok(()), |failure| Err(failure.message))
}

/// Whether a refusal should be reported. `NOT_FOUND` is not, since the twin may have been retired after it was listed.
fn is_lasting_refusal(failure: &Failure) -> bool {
    failure.reason() != FailureReason::NotFound
}
