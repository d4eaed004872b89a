//! Erases the readings of a device, and finds the devices whose readings belong to a person.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt as _;
use kvarter_access::Permission;
use kvarter_actors::erasures::{CutInterval, ReadingErasure};
use kvarter_actors::message::DeviceLife;
use kvarter_actors::version::STATED_USE_VERSION;
use kvarter_actors::{Bearers, City, Summary};
use kvarter_api::v1::{EraseReadingsRequest, EraseReadingsResponse, ErasedValue, Erasure, PersonalReadings};
use kvarter_conventions::time::{EARLIEST_US, to_micros};
use kvarter_conventions::{DeviceId, DeviceName, district_of_short, short};
use tonic::Status;

use super::{declarations, erasure};
use crate::access::erased_readings;
use crate::api::caller::Caller;
use crate::api::conversion::{microseconds, timestamp};
use crate::api::{name, status};
use crate::audit::Outcome;
use crate::history::{ERASED_WITHIN, HistoryQuery, answer};
use crate::migration::history_rows;

pub(super) async fn erase(caller: &Caller, request: EraseReadingsRequest) -> Result<EraseReadingsResponse, Status> {
    let city = caller.whole_city(&[Permission::Erase])?;
    // An erased span is kept for good, so a clock that has jumped ahead must not set its end.
    let now_us = caller.access().certificate_time_us();
    let begin_us = request.begin_time.map_or(EARLIEST_US, microseconds).max(EARLIEST_US);
    let end_us = request.end_time.map_or(now_us + 1, microseconds);
    if end_us > now_us + 1 {
        return Err(status::invalid("end_time", "it is in the future: leave it out to erase until now"));
    }
    if begin_us >= end_us {
        return Err(status::invalid("begin_time", "the span must begin before its end, and end after the year 1999"));
    }
    let Chosen { mut life, has_id, bearers } = Box::pin(choose(caller, city, &request, now_us)).await?;
    let catalog = caller.catalog();
    if !catalog.knows(STATED_USE_VERSION) {
        return Err(status::limit(catalog.refusal("erasures of readings", STATED_USE_VERSION)));
    }
    let names = if has_id { caller.name_periods(&mut life).await? } else { history_rows::stand_in_periods(&life) };
    let is_other_in_span = |id: &DeviceId| {
        let times_us = bearers.times_of(*id);
        Some(*id) != life.device_id() && times_us.start < end_us && begin_us < times_us.end
    };
    let others = bearers.lives().iter().filter_map(DeviceLife::device_id).filter(is_other_in_span);
    let response = EraseReadingsResponse {
        name: DeviceName::in_full(life.last_name()),
        device_id: DeviceId::to_public(life.id),
        begin_time: Some(timestamp(begin_us)),
        end_time: Some(timestamp(end_us)),
        other_device_ids: others.map(|id| id.to_string()).collect(),
        files_clean_time: Some(timestamp(now_us + to_micros(ERASED_WITHIN.max(caller.scrubbed_within())))),
    };
    if request.confirm {
        caller.formula_source().wait_for_summaries(&life.kind).await?;
        // Only a device with an id can have stated use.
        let cut_intervals =
            if has_id { Box::pin(cut_intervals(caller, &life, [begin_us, end_us])).await? } else { Vec::new() };
        let erasure = ReadingErasure { id: life.id, begin_us, end_us, erased_us: now_us, names, cut_intervals };
        caller.access().note_erased_readings(&erasure).await.map_err(status::of_access_error)?;
        caller.audit().items().note(response.name.as_str(), Outcome::Done);
        let carried_out = if has_id {
            // An earlier call may have failed after it recorded its erasure, which alone has the intervals that it cut.
            let overlaps = |it: &ReadingErasure| it.id == life.id && it.begin_us < end_us && begin_us < it.end_us;
            let recorded = erased_readings::recorded(city, overlaps);
            let recorded = recorded.map_err(|error| erasure::incomplete(&status::limit(error.to_string())))?;
            erased_readings::carry_out(city, &recorded).await
        } else {
            erased_readings::erase_in_shards(city, &life, &erasure).await
        };
        carried_out.map_err(|failure| erasure::incomplete(&status::of_failure(&failure)))?;
    }
    Ok(response)
}

/// The device that a request for an erasure means.
struct Chosen {
    life: DeviceLife,
    /// This is false if the id only stands in for that of a device which was retired before it could get one.
    has_id: bool,
    /// These devices have had the name in the request, or else the device's last name.
    bearers: Bearers,
}

async fn choose(caller: &Caller, city: &City, request: &EraseReadingsRequest, now_us: i64) -> Result<Chosen, Status> {
    let EraseReadingsRequest { device, device_id, .. } = request;
    let parse_id = |text: &str, field| text.parse::<DeviceId>().map_err(|it| status::invalid(field, it.to_string()));
    let (name, id) = if !DeviceId::is_meant_by(device) {
        let id = (!device_id.is_empty()).then(|| parse_id(device_id, "device_id")).transpose()?;
        (name::parse_device(device, "device")?.short(), id)
    } else if device_id.is_empty() {
        let found = declarations::find(city, std::slice::from_ref(device), "device", now_us).await?;
        let life = found.into_values().next().expect("a device that is not found is an error");
        (life.last_name().to_owned(), life.device_id())
    } else {
        return Err(status::invalid("device_id", "it needs a name in `device`"));
    };
    let with_ids = caller.bearers(BTreeSet::from([name.clone()])).await?.remove(&name).unwrap_or_default();
    let stand_ins = caller.stand_ins(&name, &with_ids).await?;
    let bearers = Bearers::new(&name, with_ids.lives().iter().chain(&stand_ins));
    let life = match id {
        Some(id) => bearers.with_id(id).ok_or_else(|| format!("no device called `{name}` has the id `{id}`")),
        None => bearers.at(now_us).ok_or_else(|| format!("no device has had the name `{name}`")),
    };
    let life = life.map_err(status::not_found)?.clone();
    Ok(Chosen { has_id: !stand_ins.contains(&life), life, bearers })
}

/// Finds the intervals of stated use that end at or reach across one of the `borders_us` of an erasure.
async fn cut_intervals(caller: &Caller, life: &DeviceLife, borders_us: [i64; 2]) -> Result<Vec<CutInterval>, Status> {
    let catalog = caller.catalog();
    let attributes = catalog.kind(&life.kind).into_iter().flat_map(|kind| &kind.attributes);
    let counters: Vec<_> = attributes.filter(|attribute| attribute.summary() == Summary::Counter).collect();
    if counters.is_empty() || caller.history_days() == 0 {
        return Ok(Vec::new());
    }
    let shard = caller.shard_of_any(district_of_short(life.last_name())).await?;
    let past = caller.own_pasts(std::slice::from_ref(life)).await?.remove(0);
    let mut found = BTreeSet::new();
    for counter in counters {
        for from_us in borders_us {
            let span = HistoryQuery { from_us, until_us: from_us + 1, is_raw: true, ..HistoryQuery::default() };
            let query = HistoryQuery { with_previous: true, with_next: true, ..span };
            let history = caller.histories(shard, query, vec![past.of_attribute(&counter.name)]).try_next().await?;
            let points = history.into_iter().flat_map(|history| history.points);
            let intervals = points.filter_map(|it| Some([it.stated_use?.begin_time?, it.time?].map(microseconds)));
            let cut = intervals.filter(|[start_us, end_us]| *start_us < from_us && from_us <= *end_us);
            found.extend(cut.map(|[start_us, end_us]| CutInterval {
                attribute: counter.name.clone(),
                start_us,
                end_us,
            }));
        }
    }
    Ok(found.into_iter().collect())
}

/// Lists the devices, registered or retired, among the twins in which a search has `found` a person.
pub(super) async fn of_person(caller: &Caller, found: &Erasure) -> Result<Vec<PersonalReadings>, Status> {
    let values = || found.values.iter().chain(&found.mentions);
    let bearers = caller.bearers(values().map(|value| short(&value.twin)).collect()).await?;
    let names = |value: &ErasedValue, life: &DeviceLife| match value.register_time {
        Some(_) => !life.is_retired && life.last_name() == short(&value.twin),
        None => value.attribute.strip_prefix("label:").and_then(|key| life.labels.get(key)) == Some(&value.text),
    };
    let mut lives = BTreeMap::new();
    for value in values() {
        let named = bearers[&short(&value.twin)].lives().iter().filter(|life| names(value, life));
        lives.extend(named.map(|life| ((life.last_name(), life.id), life)));
    }
    let catalog = caller.catalog();
    let to_public = |life: &DeviceLife| PersonalReadings {
        name: DeviceName::in_full(life.last_name()),
        device_id: DeviceId::to_public(life.id),
        kind: life.kind.clone(),
        retired: life.is_retired,
        erased_spans: catalog.erasures().spans.of(life.device_id(), "").iter().map(answer::erased_span).collect(),
    };
    Ok(lives.into_values().map(to_public).collect())
}
