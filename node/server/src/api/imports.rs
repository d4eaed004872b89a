//! ImportService: imports historical readings, previews lists of devices, and undoes imports of both.

mod earlier_bearers;
mod restoration;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::Permission;
use kvarter_actors::KEPT_NAMED_MAX;
use kvarter_actors::message::{self, Failure};
use kvarter_api::v1::import_service_server::ImportService;
use kvarter_api::v1::{
    CheckRegistrationsRequest, CheckRegistrationsResponse, ExtendImportRequest, Import, ImportReadingsRequest,
    ImportReadingsResponse, ImportedList, ImportedReading, KeptTwin, ListImportsRequest, ListImportsResponse,
    PreviewListRequest, PreviewListResponse, UndoImportRequest, UndoImportResponse,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceId, DeviceName, district_of_short};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use self::earlier_bearers::EarlierBearers;
use crate::api::ask::Question;
use crate::api::caller::Caller;
use crate::api::conversion::{self, value};
use crate::api::list_preview::ListPreviews;
use crate::api::twins::{batch, register};
use crate::api::{name, status, timestamp};
use crate::audit::Outcome;

/// Maximum number of readings in one request.
const READINGS_MAX: usize = 10_000;
/// Maximum number of imports in one response.
const LISTED_MAX: usize = 5_000;

pub(super) struct Imports(pub(super) ListPreviews);

#[tonic::async_trait]
impl ImportService for Imports {
    async fn import_readings(
        &self,
        request: Request<ImportReadingsRequest>,
    ) -> Result<Response<ImportReadingsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let ImportReadingsRequest { parent, readings } = request;
        let district = name::parse_district(&parent, "parent")?.short();
        admit(&caller, readings.len())?;
        let mut import = message::ImportReadings { readings: from_public(readings, &district, "readings")? };
        let shard = caller.shard_of(&district).await?;
        let earlier = Box::pin(EarlierBearers::find(&caller, &mut import.readings)).await?;
        Box::pin(commit(&caller, shard, import, earlier)).await
    }

    async fn extend_import(
        &self,
        request: Request<ExtendImportRequest>,
    ) -> Result<Response<ImportReadingsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let ExtendImportRequest { parent, id, title, readings, shared_readings, connector } = request;
        let district = name::parse_district(&parent, "parent")?.short();
        admit(&caller, readings.len() + shared_readings.len())?;
        let readings = from_public(readings, &district, "readings")?;
        let shared_readings = from_public(shared_readings, &district, "shared_readings")?;
        let first = readings.iter().chain(&shared_readings).next();
        let shard = match caller.shard_of(&district).await {
            // A connector delivers for its bound devices in any district. The shard checks each of them.
            Err(_) if !connector.is_empty() && may_read_device(&caller, first).await? => {
                caller.shard_of_any(&district).await?
            }
            shard => shard?,
        };
        let mut extend = message::ExtendImport { district, id, title, readings, shared_readings, connector };
        let mut earlier = EarlierBearers::default();
        if extend.connector.is_empty() {
            if extend.readings.iter().chain(&extend.shared_readings).any(|reading| reading.replaces) {
                return Err(status::invalid("connector", "required, since only a delivery can replace readings"));
            }
            earlier = Box::pin(EarlierBearers::find(&caller, &mut extend.readings)).await?;
            Box::pin(EarlierBearers::find(&caller, &mut extend.shared_readings)).await?;
        } else {
            extend.connector = name::parse_device(&extend.connector, "connector")?.short();
        }
        Box::pin(commit(&caller, shard, extend, earlier)).await
    }

    async fn list_imports(
        &self,
        request: Request<ListImportsRequest>,
    ) -> Result<Response<ListImportsResponse>, Status> {
        let (caller, ListImportsRequest { parent, id }) = Caller::of(request)?;
        let (district, shards) = shards_of(&caller, &parent).await?;
        let list = message::ListImports { district, id };
        let mut imports = Vec::new();
        for shard in shards {
            imports.extend(caller.ask(shard, list.clone()).await?.imports);
        }
        let omitted_count = u32::try_from(imports.len().saturating_sub(LISTED_MAX)).unwrap_or(u32::MAX);
        let mut imports = newest_first(imports);
        imports.truncate(LISTED_MAX);
        let history_days = Some(u32::try_from(caller.history_days()).unwrap_or(u32::MAX));
        Ok(Response::new(ListImportsResponse { imports, omitted_count, history_days }))
    }

    async fn undo_import(&self, request: Request<UndoImportRequest>) -> Result<Response<UndoImportResponse>, Status> {
        let (caller, UndoImportRequest { parent, id }) = Caller::of(request)?;
        let (district, shards) = shards_of(&caller, &parent).await?;
        let undo = message::UndoImport { district, id: id.clone(), ..Default::default() };
        let mut imports = Vec::new();
        let mut kept = Vec::new();
        for shard in shards {
            let undone = undo_in(&caller, shard, &undo).await?;
            Box::pin(restoration::follow_undo(&caller, &undone)).await?;
            imports.extend(undone.imports);
            kept.extend(undone.kept.into_iter().map(kept_to_public));
            kept.truncate(KEPT_NAMED_MAX);
        }
        if imports.is_empty() {
            return Err(status::not_found(format!("there is no import `{id}`: see `kvarter import list`")));
        }
        Ok(Response::new(UndoImportResponse { imports: newest_first(imports), kept }))
    }

    async fn preview_list(
        &self,
        request: Request<PreviewListRequest>,
    ) -> Result<Response<PreviewListResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        self.0.preview(&caller, request).await.map(Response::new)
    }

    async fn check_registrations(
        &self,
        request: Request<CheckRegistrationsRequest>,
    ) -> Result<Response<CheckRegistrationsResponse>, Status> {
        let (caller, CheckRegistrationsRequest { devices }) = Caller::of(request)?;
        register::check(&caller, devices).await.map(Response::new)
    }
}

async fn may_read_device(caller: &Caller, reading: Option<&message::ImportedReading>) -> Result<bool, Status> {
    let device = reading.and_then(|reading| DeviceName::from_short(&reading.device).ok());
    let (twins, _) = batch::read(caller, device.as_slice(), None).await?;
    Ok(!twins.is_empty())
}

/// Stores the readings of `import`, and then announces those of `earlier` bearers.
async fn commit(
    caller: &Caller,
    shard: ShardId,
    import: impl Question<Answer = message::Done>,
    earlier: EarlierBearers,
) -> Result<Response<ImportReadingsResponse>, Status> {
    let message::Done { position, erased_count } = caller.ask(shard, import).await?;
    earlier.announce(caller).await?;
    let position = position.map(|at| conversion::position(shard, at));
    Ok(Response::new(ImportReadingsResponse { position, erased_count }))
}

/// Checks the number of readings against the limit per request, and charges them to the caller's rate limit.
fn admit(caller: &Caller, count: usize) -> Result<(), Status> {
    if !(1..=READINGS_MAX).contains(&count) {
        return Err(status::invalid("readings", format!("{count} readings, not 1 to {READINGS_MAX}")));
    }
    if let Some(until) = caller.spend_readings(0) {
        let text = "you send more readings a second than this node's `access.readings_per_second`";
        return Err(status::of_failure(&Failure::overloaded(text, until.duration_since(Instant::now()))));
    }
    caller.spend_readings(count);
    Ok(())
}

/// Returns the district that `parent` names, or an empty string for all districts, and the shards to ask.
async fn shards_of(caller: &Caller, parent: &str) -> Result<(String, Vec<ShardId>), Status> {
    let district = name::parse_parent(parent, "parent")?.map(|district| district.short());
    let shards = match &district {
        Some(district) => vec![caller.shard_of(district).await?],
        None => caller.shards(),
    };
    Ok((district.unwrap_or_default(), shards))
}

/// Undoes an import in one shard. An imported list of devices may take several requests, each of which undoes some of
/// its devices. The answer to the last request covers the whole list.
async fn undo_in(
    caller: &Caller,
    shard: ShardId,
    undo: &message::UndoImport,
) -> Result<message::ImportsListed, Status> {
    let mut request = undo.clone();
    loop {
        let undone = undo_part(caller, shard, request).await?;
        if !undone.is_unfinished {
            return Ok(undone);
        }
        request = match undone.to_follow {
            Some(part) => Box::pin(follow_moves(caller, undo, part)).await?,
            None => undo.clone(),
        };
    }
}

async fn undo_part(
    caller: &Caller,
    shard: ShardId,
    undo: message::UndoImport,
) -> Result<message::ImportsListed, Status> {
    let undone = caller.ask(shard, undo).await?;
    let audited = caller.audit().items();
    for name in &undone.reverted {
        audited.note(DeviceName::in_full(name), Outcome::Done);
    }
    Ok(undone)
}

/// Undoes the changes that an imported list made to devices that have since moved, in the shards where they are now.
/// `part` is the portion of the list that is being undone. Returns the request that finishes this portion in the shard
/// that stores the import.
///
/// That shard remembers the changes until it gets the returned request, so an undo that fails here can be repeated.
async fn follow_moves(
    caller: &Caller,
    undo: &message::UndoImport,
    part: Box<message::ListPart>,
) -> Result<message::UndoImport, Status> {
    let FollowedPart { new_names, retired } = FollowedPart::find(caller, &part).await?;
    let mut kept = Vec::new();
    let mut by_shard = BTreeMap::<_, Vec<_>>::new();
    for change in &part.moved {
        if retired.contains(&(change.name.clone(), change.device)) {
            let reason = message::KeptReason::Gone.into();
            kept.push(message::KeptTwin { name: change.name.clone(), reason, ..Default::default() });
            continue;
        }
        let name = new_names.get(&change.name).unwrap_or(&change.name);
        let district = district_of_short(name);
        if !caller.rights().allows_in(Permission::Configure, district) {
            let text = format!("device `{}` has moved out of your districts: ask an admin for the undo", change.name);
            return Err(status::forbidden(text));
        }
        let shard = caller.shard_of(district).await?;
        by_shard.entry(shard).or_default().push(change.clone());
    }
    let request = message::UndoImport { new_names, ..undo.clone() };
    for (shard, moved) in by_shard {
        kept.extend(undo_part(caller, shard, message::UndoImport { moved, ..request.clone() }).await?.kept);
    }
    Ok(message::UndoImport { followed: Some(part), kept, ..request })
}

/// The devices of a portion of an imported list, as they are now.
#[derive(Default)]
struct FollowedPart {
    /// The devices' current names, by their names in the list.
    new_names: BTreeMap<String, String>,
    /// The changed devices that have been retired, by their names and numbers in the list.
    retired: BTreeSet<(String, u32)>,
}

impl FollowedPart {
    /// Finds the devices that had the names in `part` when the list was imported.
    async fn find(caller: &Caller, part: &message::ListPart) -> Result<Self, Status> {
        let names = part.moved.iter().map(|change| &change.name).chain(&part.targets).cloned().collect();
        let bearers = caller.bearers(names).await?;
        let mut followed = Self::default();
        for name in &part.targets {
            // Without a time, the name means its last bearer.
            let time_us = if part.began_us == 0 { i64::MAX } else { part.began_us };
            if let Some(life) = bearers[name].at(time_us) {
                followed.add(name, life)?;
            }
        }
        for message::ListChange { name, device, .. } in &part.moved {
            match bearers[name].lives().iter().find(|life| life.was_twin(name, *device) && !life.is_retired) {
                Some(life) => followed.add(name, life)?,
                None => {
                    followed.retired.insert((name.clone(), *device));
                }
            }
        }
        Ok(followed)
    }

    fn add(&mut self, name: &str, life: &message::DeviceLife) -> Result<(), Status> {
        let is_moving = !life.is_retired && life.left_name_us(life.last_name()).is_some();
        if is_moving {
            return Err(being_moved());
        }
        self.new_names.insert(name.to_owned(), life.last_name().to_owned());
        Ok(())
    }
}

fn being_moved() -> Status {
    let text = "a device of the import is being moved: repeat the undo";
    status::of_failure(&Failure::new(message::FailureReason::Conflict, text))
}

fn kept_to_public(kept: message::KeptTwin) -> KeptTwin {
    KeptTwin { name: DeviceName::in_full(&kept.name), reason: kept.reason, fields: kept.fields, refusal: kept.refusal }
}

fn newest_first(mut imports: Vec<message::Import>) -> Vec<Import> {
    imports.sort_by_key(|import| Reverse(import.began_us));
    imports.into_iter().map(to_public).collect()
}

fn to_public(import: message::Import) -> Import {
    let has_readings = !import.is_list();
    Import {
        list: import.list.map(|counts| ImportedList {
            added_count: counts.added,
            unrecorded_count: counts.unrecorded,
            kept_count: counts.kept,
        }),
        undo_time: import.is_undone().then(|| timestamp(import.undone_us)),
        undo_caller: import.undone_by,
        connector: if import.connector.is_empty() { String::new() } else { DeviceName::in_full(&import.connector) },
        parent: format!("districts/{}", import.district),
        id: import.id,
        title: import.title,
        caller: import.caller,
        create_time: Some(timestamp(import.began_us)),
        device_count: import.device_count,
        attributes: import.attributes,
        value_count: import.values,
        first_time: has_readings.then(|| timestamp(import.first_us)),
        last_time: has_readings.then(|| timestamp(import.last_us)),
    }
}

fn from_public(
    readings: Vec<ImportedReading>,
    district: &str,
    field: &str,
) -> Result<Vec<message::ImportedReading>, Status> {
    let convert = |(index, reading): (usize, ImportedReading)| {
        let ImportedReading {
            device,
            attribute,
            observe_time,
            value,
            after_gap,
            device_id,
            uncertain,
            estimated,
            replaces,
            summed,
            starting_count,
            stated_use,
        } = reading;
        let id = name::parse_device_id(&device_id, &format!("{field}[{index}].device_id"))?;
        let observed =
            observe_time.ok_or_else(|| status::invalid(format!("{field}[{index}].observe_time"), "absent"))?;
        Ok(message::ImportedReading {
            device: format!("{district}/{device}"),
            attribute,
            observed_us: conversion::microseconds(observed),
            value: Some(value::from_public(value, &format!("{field}[{index}].value")).map_err(status::of_invalid)?),
            after_gap,
            uncertain,
            estimated,
            replaces,
            summed,
            starting_count,
            stated_use: stated_use.map(|stated| message::StatedUse {
                start_us: stated.begin_time.map_or(i64::MIN, conversion::microseconds),
                amount: stated.amount,
            }),
            id: DeviceId::to_message(id),
            earlier: None,
        })
    };
    readings.into_iter().enumerate().map(convert).collect()
}
