//! TwinService: devices and their twins.

pub(crate) mod batch;
pub(crate) mod history;
pub(crate) mod list;
pub(crate) mod register;
pub(crate) mod retired;

use kvarter_access::{Permission, Proof, Rights, Role, Target};
use kvarter_actors::{Criticality, Priority, message};
use kvarter_api::v1::twin_service_server::TwinService;
use kvarter_api::v1::{
    BatchGetTwinsRequest, BatchGetTwinsResponse, BatchRegisterDevicesRequest, BatchRegisterDevicesResponse,
    GetTwinHistoryRequest, GetTwinRequest, GetTwinResponse, ListTwinsRequest, ListTwinsResponse, PatchDesiredRequest,
    PatchDesiredResponse, Position, RetireDeviceRequest, RetireDeviceResponse, TwinHistory,
};
use kvarter_records::kinds::Part;
use kvarter_records::{Kind as _, parts};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{self, command, twin};
use crate::api::{ask, name, status};

/// The kind of the records in which notifiers (the programs that send alarm notifications) renew their leases every few
/// seconds.
const LEASE_KIND: &str = "receiver";

/// The kind of the records for citizens' voting rounds.
const ROUND_KIND: &str = "idea_round";

pub(crate) struct Twins;

#[tonic::async_trait]
impl TwinService for Twins {
    async fn batch_register_devices(
        &self,
        request: Request<BatchRegisterDevicesRequest>,
    ) -> Result<Response<BatchRegisterDevicesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let registrations = register::register(&caller, request).await?;
        Ok(Response::new(BatchRegisterDevicesResponse { registrations }))
    }

    async fn get_twin(&self, request: Request<GetTwinRequest>) -> Result<Response<GetTwinResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        get(&caller, request).await.map(Response::new)
    }

    async fn get_twin_history(&self, request: Request<GetTwinHistoryRequest>) -> Result<Response<TwinHistory>, Status> {
        let (caller, request) = Caller::of(request)?;
        history::get(&caller, request).await.map(Response::new)
    }

    async fn batch_get_twins(
        &self,
        request: Request<BatchGetTwinsRequest>,
    ) -> Result<Response<BatchGetTwinsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        batch::get_with_moved(&caller, request).await.map(Response::new)
    }

    async fn list_twins(&self, request: Request<ListTwinsRequest>) -> Result<Response<ListTwinsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        list::list(&caller, request).await.map(Response::new)
    }

    async fn patch_desired(
        &self,
        request: Request<PatchDesiredRequest>,
    ) -> Result<Response<PatchDesiredResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        patch(&caller, request).await.map(Response::new)
    }

    async fn retire_device(
        &self,
        request: Request<RetireDeviceRequest>,
    ) -> Result<Response<RetireDeviceResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let device = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(device.district()).await?;
        let retire = message::RetireDevice { name: device.short(), with_holds: request.with_holds };
        let message::Done { position, .. } = caller.ask(shard, retire).await?;
        let position = position.map(|at| conversion::position(shard, at));
        Ok(Response::new(RetireDeviceResponse { position }))
    }
}

pub(super) async fn get(caller: &Caller, request: GetTwinRequest) -> Result<GetTwinResponse, Status> {
    let GetTwinRequest { name: public, consistency } = request;
    let device = name::parse_device(&public, "name")?;
    let shard = caller.shard_of(device.district()).await?;
    let consistency = Some(twin::consistency_from_public(consistency));
    let read = message::ReadTwin { name: device.short(), consistency };
    // Shards give reads of the record of an edge part (a program beside the cluster that keeps its lease there) the
    // highest criticality. Lower it for all other callers, so that under overload they cannot keep edge parts from
    // reading their leases.
    let is_onlooker = read.name.starts_with(parts::RECORD_PREFIX) && !has_role_part(caller);
    let capped = is_onlooker.then(|| caller.with_criticality_max(Criticality::Normal));
    let message::TwinRead { twin, index, age_ms } = capped.as_ref().unwrap_or(caller).ask(shard, read).await?;
    let found = twin.ok_or_else(|| ask::unexpected(shard))?;
    let catalog = caller.catalog();
    // The returned twin includes everything in the log entry at `index`, so its feed position is the end of that entry.
    let position = Some(Position { shard: shard.0, index, ordinal: conversion::ORDINAL_LAST });
    let twin = twin::to_public(found, &catalog, &caller.wording(), caller.now_s());
    Ok(GetTwinResponse { twin: Some(twin), position, age_ms })
}

pub(super) async fn patch(caller: &Caller, request: PatchDesiredRequest) -> Result<PatchDesiredResponse, Status> {
    if let Some(foreign) = &request.clear_for {
        check_foreign_clear(caller, &foreign.subject, request.set.len() + request.clear.len())?;
    }
    patch_for_anybody(caller, request).await
}

/// Like [`patch`], but allows `clear_for` to every caller who may steer the device.
pub(super) async fn patch_for_anybody(
    caller: &Caller,
    request: PatchDesiredRequest,
) -> Result<PatchDesiredResponse, Status> {
    let PatchDesiredRequest {
        name: public,
        set,
        clear,
        if_version,
        priority,
        hold_time,
        as_portal,
        clear_for,
        corrects_past,
    } = request;
    let (subject, clear) = match clear_for {
        Some(foreign) => (foreign.subject, foreign.attributes),
        None => (caller.identity().subject.clone(), clear),
    };
    let device = name::parse_device(&public, "name")?;
    if set.len() + clear.len() > twin::PATCH_ATTRIBUTES_MAX {
        let problem = format!("more than {} attributes", twin::PATCH_ATTRIBUTES_MAX);
        return Err(status::invalid("set", problem));
    }
    let set = twin::desired_from_public(set, "set")?;
    let shard = caller.shard_of(device.district()).await?;
    let name = device.short();
    let priority = command::priority_from_public(priority, "priority")?;
    let for_ms = twin::hold_time_from_public(hold_time, "hold_time")?;
    // Decide whether to store the caller as the holder (owner) of these desired values. A request without a
    // priority gets no holder. A vendor's values always get one, since a vendor may change only its own.
    let has_holder = priority != Priority::Default.to_message() || caller.rights().is_vendor();
    let holder = if has_holder { subject } else { String::new() };
    let is_of_portal = has_role_portal(caller, &name) || as_portal && caller.rights().is_unrestricted;
    let may_be_renewal = if_version != 0 && name.starts_with(parts::RECORD_PREFIX) && has_role_part(caller);
    let patch =
        message::PatchDesired { name, set, clear, if_version, priority, holder, for_ms, is_of_portal, corrects_past };
    let answer: Result<message::DesiredPatched, Status> = caller.ask(shard, patch).await;
    let is_routine = match &answer {
        Ok(patched) if patched.kind == LEASE_KIND => may_be_notifier(caller),
        Ok(patched) => may_be_renewal && patched.kind == Part::NAME,
        // Do not audit failed lease renewals either. The processes of an edge part (a program beside the cluster) often
        // conflict over its lease, and each retries within seconds.
        Err(_) => may_be_renewal,
    };
    if is_routine {
        caller.audit().mark_as_routine();
    }
    let answer = answer?;
    caller.access().note_cleared(device.short(), answer.erased).await;
    let position = answer.position.map(|at| conversion::position(shard, at));
    let catalog = caller.catalog();
    let kind = catalog.kind(&answer.kind).map(AsRef::as_ref);
    let outranked_by = answer.outranked_by.into_iter().map(|desired| twin::desired_to_public(desired, kind));
    Ok(PatchDesiredResponse { version: answer.version, position, outranked_by: outranked_by.collect() })
}

/// Checks that the caller may clear attributes for `subject`, in a request that has `other_changes` beside that.
fn check_foreign_clear(caller: &Caller, subject: &str, other_changes: usize) -> Result<(), Status> {
    if !caller.rights().is_unrestricted {
        return Err(status::forbidden("only an admin of the whole city can end the bounds of another subject"));
    }
    if other_changes > 0 {
        return Err(status::invalid("clear_for", "cannot be combined with `set` or `clear`"));
    }
    if !subject.starts_with("client:") && !subject.starts_with("person:") {
        return Err(status::invalid("clear_for.subject", "write client:NAME or person:PSEUDONYM"));
    }
    Ok(())
}

/// Whether the caller has the role `portal`, meant for the citizens' web portal, and that role lets it edit the voting
/// rounds in the district of `twin`.
fn has_role_portal(caller: &Caller, twin: &str) -> bool {
    let policy = caller.access().policy();
    let mut bindings = policy.bindings_of(caller.identity(), caller.access().now_us());
    bindings.retain(|binding| binding.role == Role::PORTAL);
    Rights::of(bindings).allows(Permission::EditRecords, Target::without_labels(twin, ROUND_KIND))
}

/// Whether the caller could be a notifier, the program that sends alarm notifications. That is so if the only records
/// that the caller may edit are leases, or if it has a certificate with all rights, as notifiers of earlier releases
/// do.
fn may_be_notifier(caller: &Caller) -> bool {
    let rights = caller.rights();
    let is_lease = |kinds: &[String]| kinds == [LEASE_KIND] || kinds == [Part::NAME];
    let edits_only_leases = rights.scopes(Permission::EditRecords).all(|scope| is_lease(&scope.kinds));
    edits_only_leases || rights.is_unrestricted && caller.identity().proof() == Proof::Certificate
}

/// Whether the caller was granted the role `part`, which edge parts (programs beside the cluster) use to renew their
/// leases. An admin's rights do not count, so that an admin's writes to a lease record are still audited.
fn has_role_part(caller: &Caller) -> bool {
    let policy = caller.access().policy();
    let bindings = policy.bindings_of(caller.identity(), caller.access().now_us());
    bindings.iter().any(|binding| binding.role == Role::PART)
}
