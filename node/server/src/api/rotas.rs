//! RotaService: reads and writes the records of on-call rotas. `kvarter_schedule::rota` validates them and computes
//! their shifts. `past` finds their earlier plans, `selection` checks which alarms they select, and `route` answers who
//! would be told about an alarm.

mod past;
mod route;
mod selection;

use std::collections::BTreeMap;

use kvarter_actors::{CITY, message};
use kvarter_api::v1::rota_service_server::RotaService;
use kvarter_api::v1::{
    self, AlarmReceiver, BatchGetTwinsRequest, ListRotasRequest, ListRotasResponse, ListTwinsRequest,
    PatchDesiredRequest, PutRotaRequest, PutRotaResponse, RemoveRotaRequest, RemoveRotaResponse, RotaShift, RotaSwap,
    RotaSwapState, StoredRota, Value,
};
use kvarter_control::kinds::{self, alarms, receiver, rota};
use kvarter_control::{Kind, Time};
use kvarter_conventions::addresses::split_receiver;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_conventions::time::{DAY_US, SECOND_US};
use kvarter_conventions::{Country, DeviceName};
use kvarter_records::conversion::kind_to_public;
use kvarter_records::routing::{Wants, selection_from_public, selection_to_public};
use kvarter_records::{Record, patch, set};
use kvarter_schedule::rota::{DutyPlan, DutyShift, Extent, PlannedSwap, RECORD_PREFIX, Rota, SwapState};
use tonic::{Code, Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::schedules::record::register;
use crate::api::status;
use crate::api::twins::{self, batch, list};

const DAYS_DEFAULT: u32 = 35;
const DAYS_MAX: u32 = 366;
/// A receiver counts as served for this long after its lease was renewed, as for the alarm `unserved`.
const SERVED_S: u64 = 60;

pub(crate) struct Rotas;

/// A stored rota that has not been removed.
struct RotaRecord {
    name: String,
    version: u64,
    plan: DutyPlan,
}

#[tonic::async_trait]
impl RotaService for Rotas {
    async fn list_rotas(&self, request: Request<ListRotasRequest>) -> Result<Response<ListRotasResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let days = status::checked_size("days", request.days, DAYS_DEFAULT, DAYS_MAX)?;
        let past_days = status::checked_size("past_days", request.past_days, 0, DAYS_MAX)?;
        let now = Time(caller.now_s() * SECOND_US);
        let end = now.plus_seconds(f64::from(days) * DAY_S);
        let mut rotas = Vec::new();
        for record in stored(&caller).await? {
            let mut listed = StoredRota::default();
            // A rota whose plan is invalid is listed without shifts. All of its receivers are then notified.
            if let Ok(rota) = Rota::read(&record.plan, caller.catalog().calendar()) {
                listed.shifts = rota.shifts(now..end, caller.time_zone()).into_iter().map(shift_to_public).collect();
                listed.swap_states = rota.swap_states(now, caller.time_zone()).iter().map(state_to_public).collect();
            }
            if past_days > 0 {
                let begin = Time(now.0 - i64::from(past_days) * DAY_US);
                listed.past = Some(Box::pin(past::read(&caller, &record, begin..now)).await?);
            }
            listed.rota = Some(record.into_public());
            rotas.push(listed);
        }
        let receivers = receivers(&caller).await?;
        let escalate_after = escalate_after(&caller).await?;
        let kind_systems = selection::kind_systems(&caller);
        let stores_selections = selection::is_stored_for_receivers(&caller);
        Ok(Response::new(ListRotasResponse { rotas, receivers, escalate_after, kind_systems, stores_selections }))
    }

    async fn put_rota(&self, request: Request<PutRotaRequest>) -> Result<Response<PutRotaResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let public = request.rota.ok_or_else(|| status::invalid("rota", "it is required"))?;
        let old = stored(&caller).await?.into_iter().find(|it| it.name == public.name);
        let old = old.map(|it| it.plan).unwrap_or_default();
        let public = Box::pin(selection::settle(&caller, public, &old.selection)).await?;
        let new = RotaRecord::from_public(public, &caller);
        let record = record_of(&new.name)?;
        require_kind(&caller)?;
        let checked = Rota::read(&new.plan, caller.catalog().calendar())
            .map_err(|error| status::invalid(error.field, error.message))?;
        let canonical = checked.to_plan();
        let plan = canonical.encode();
        let values = [rota::STATUS.with(rota::Status::Active), rota::DUTY_PLAN.with(&plan)];
        let registration = message::DeviceRegistration {
            name: record.short(),
            kind: kinds::Rota::NAME.to_owned(),
            properties: values.into_iter().map(|(name, value)| (name.to_owned(), value.to_message())).collect(),
            ..message::DeviceRegistration::default()
        };
        caller.check_may_register(&registration).map_err(|failure| status::of_failure(&failure))?;
        check_new_receivers(&caller, &canonical, &old).await?;
        let states = checked.swap_states(Time(caller.now_s() * SECOND_US), caller.time_zone());
        let added = canonical.swaps.iter().zip(&states).filter(|(swap, _)| !old.swaps.contains(swap));
        let mut warnings: Vec<String> = added.filter_map(|(swap, state)| past_warning(swap, state.passed)).collect();
        warnings.extend(override_warnings(&caller, &canonical, &states, &old));
        let response = PutRotaResponse { warnings, swap_states: states.iter().map(state_to_public).collect() };
        if request.dry_run {
            caller.audit().mark_as_routine();
            return Ok(Response::new(response));
        }
        if new.version == 0 {
            register(&caller, registration, true).await?;
        } else {
            let change = patch(record.as_str(), [set(rota::DUTY_PLAN, &plan)]);
            twins::patch(&caller, PatchDesiredRequest { if_version: new.version, ..change }).await?;
        }
        Ok(Response::new(response))
    }

    async fn remove_rota(&self, request: Request<RemoveRotaRequest>) -> Result<Response<RemoveRotaResponse>, Status> {
        let (caller, RemoveRotaRequest { name }) = Caller::of(request)?;
        let record = record_of(&name)?;
        if !stored(&caller).await?.iter().any(|it| it.name == name) {
            return Err(status::not_found(format!("there is no rota `{name}`: see `kvarter rota list`")));
        }
        twins::patch(&caller, patch(record.as_str(), [set(rota::STATUS, rota::Status::Removed)])).await?;
        Ok(Response::new(RemoveRotaResponse {}))
    }

    async fn route_alarm(
        &self,
        request: Request<v1::RouteAlarmRequest>,
    ) -> Result<Response<v1::RouteAlarmResponse>, Status> {
        // The answer is computed from the same listing that notifiers poll.
        let listing =
            Request::from_parts(request.metadata().clone(), request.extensions().clone(), ListRotasRequest::default());
        let (caller, request) = Caller::of(request)?;
        let listed = self.list_rotas(listing).await?.into_inner();
        Ok(Response::new(Box::pin(route::answer(&caller, &listed, &request)).await?))
    }
}

impl RotaRecord {
    fn of(record: &Record<'_, kinds::Rota>) -> Option<Self> {
        if !record.is(rota::STATUS, rota::Status::Active) {
            return None;
        }
        let name = record.name().strip_prefix(RECORD_PREFIX)?.to_owned();
        let plan = DutyPlan::parse(record.text(rota::DUTY_PLAN)).unwrap_or_default();
        Some(Self { name, version: record.version, plan })
    }

    fn from_public(public: v1::Rota, caller: &Caller) -> Self {
        let v1::Rota { name, receivers, first_day, handover, swaps, version, selection } = public;
        let selection = selection_from_public(selection);
        let swaps = swaps.into_iter().map(|RotaSwap { receiver, days, hours }| PlannedSwap { receiver, days, hours });
        let country = caller.time_zone().iana_name().and_then(Country::with_time_zone);
        let country = country.map_or("", |country| country.code).to_owned();
        Self {
            name,
            version,
            plan: DutyPlan { receivers, first_day, handover, swaps: swaps.collect(), country, selection },
        }
    }

    fn into_public(self) -> v1::Rota {
        let DutyPlan { receivers, first_day, handover, swaps, selection, .. } = self.plan;
        let selection = selection_to_public(selection);
        let swaps = swaps.into_iter().map(|PlannedSwap { receiver, days, hours }| RotaSwap { receiver, days, hours });
        v1::Rota {
            name: self.name,
            receivers,
            first_day,
            handover,
            swaps: swaps.collect(),
            version: self.version,
            selection,
        }
    }
}

fn shift_to_public(shift: DutyShift) -> RotaShift {
    let time = |time: Time| Some(prost_types::Timestamp { seconds: time.0 / SECOND_US, nanos: 0 });
    RotaShift {
        begin_time: time(shift.span.start),
        end_time: time(shift.span.end),
        call_order: shift.call_order,
        swapped: shift.is_swapped,
    }
}

fn state_to_public(state: &SwapState) -> RotaSwapState {
    RotaSwapState {
        passed: state.passed == Extent::All,
        partly_passed: state.passed == Extent::Part,
        overridden: state.overridden == Extent::All,
        partly_overridden: state.overridden == Extent::Part,
    }
}

fn past_warning(swap: &PlannedSwap, passed: Extent) -> Option<String> {
    let days = &swap.days;
    match passed {
        Extent::Nothing => None,
        Extent::Part => Some(format!("the swap of {days} begins in the past, and changes the duty only from now on")),
        Extent::All => {
            Some(format!("the swap of {days} lies in the past, so it changes no duty: check the date and its year"))
        }
    }
}

/// A sentence for each stored swap that a newly added one overrides, unless its time has passed.
fn override_warnings(caller: &Caller, new: &DutyPlan, states: &[SwapState], old: &DutyPlan) -> Vec<String> {
    let now = Time(caller.now_s() * SECOND_US);
    let mut warnings = Vec::new();
    for (index, (swap, state)) in new.swaps.iter().zip(states).enumerate() {
        if !old.swaps.contains(swap) || state.passed == Extent::All || state.overridden == Extent::Nothing {
            continue;
        }
        // Other stored swaps are left out, since they have overridden it before.
        let added = new.swaps[index + 1..].iter().filter(|later| !old.swaps.contains(later));
        let compared = DutyPlan { swaps: std::iter::once(swap).chain(added).cloned().collect(), ..new.clone() };
        let Ok(rota) = Rota::read(&compared, caller.catalog().calendar()) else { continue };
        let extent = match rota.swap_states(now, caller.time_zone())[0].overridden {
            Extent::Nothing => continue,
            Extent::Part => "partly overridden",
            Extent::All => "overridden",
        };
        warnings.push(format!("the earlier swap of {} is now {extent}, since the later swap counts", swap.days));
    }
    warnings
}

fn record_of(name: &str) -> Result<DeviceName, Status> {
    match DeviceName::from_short(&format!("{RECORD_PREFIX}{name}")) {
        Ok(record) if !name.is_empty() => Ok(record),
        _ => Err(status::invalid("name", "write up to 58 of a-z, 0-9 and hyphens, such as `water`")),
    }
}

fn require_kind(caller: &Caller) -> Result<(), Status> {
    match caller.catalog().kind(kinds::Rota::NAME) {
        Some(kind) if kind.is_rota() => Ok(()),
        Some(_) => Err(status::limit("the town has a kind `rota` of its own, which hides the built-in one")),
        None => Err(status::not_leader("the built-in kind `rota` is not stored yet: try again")),
    }
}

/// Checks that each receiver (a recipient of alarm notifications) newly added to a rota is configured in a notifier. A
/// receiver that is no longer configured may stay in the rota, so that it does not block a swap of shifts.
async fn check_new_receivers(caller: &Caller, new: &DutyPlan, old: &DutyPlan) -> Result<(), Status> {
    let known: Vec<String> = receivers(caller).await?.into_iter().map(|it| it.name).collect();
    let Some(name) = new.receivers.iter().find(|name| !known.contains(name) && !old.receivers.contains(name)) else {
        return Ok(());
    };
    let problem =
        format!("no notifier has a receiver `{name}`: add it to edge.toml and reload, or see `kvarter rota list`");
    Err(status::invalid("receivers", problem))
}

async fn stored(caller: &Caller) -> Result<Vec<RotaRecord>, Status> {
    if require_kind(caller).is_err() {
        return Ok(Vec::new());
    }
    Ok(records::<kinds::Rota>(caller).await?.iter().filter_map(RotaRecord::of).collect())
}

/// A receiver has a record for each address, and for each configuration that notifiers have for it. The settings are
/// those that were renewed last, and an error of any record counts.
async fn receivers(caller: &Caller) -> Result<Vec<AlarmReceiver>, Status> {
    let mut found = records::<kinds::Receiver>(caller).await?;
    found.retain(|record| record.has(receiver::RECEIVER) && !record.is(receiver::STATUS, receiver::Status::Removed));
    found.sort_by_key(|record| std::cmp::Reverse(record.whole(receiver::RENEWED_AT)));
    let mut by_name: BTreeMap<String, AlarmReceiver> = BTreeMap::new();
    for record in &found {
        let (name, _) = split_receiver(record.text(receiver::RECEIVER));
        let known = by_name.entry(name.to_owned()).or_insert_with(|| receiver_to_public(name, record, caller.now_s()));
        // Of several errors, the same one is shown whichever record was renewed last.
        if known.error.as_str() < record.text(receiver::ERROR) {
            record.text(receiver::ERROR).clone_into(&mut known.error);
        }
    }
    Ok(by_name.into_values().collect())
}

fn receiver_to_public(name: &str, record: &Record<'_, kinds::Receiver>, now_s: i64) -> AlarmReceiver {
    let Wants { severity, work_orders, crew_digest, selection } = Wants::parse(record.text(receiver::WANTS));
    AlarmReceiver {
        name: name.to_owned(),
        error: String::new(),
        severity,
        work_orders,
        crew_digest,
        selection: selection_to_public(selection),
        served: record.whole(receiver::RENEWED_AT).is_some_and(|renewed_s| renewed_s.abs_diff(now_s) <= SERVED_S),
        selection_problem: record.text(receiver::SELECTION_PROBLEM).to_owned(),
    }
}

async fn escalate_after(caller: &Caller) -> Result<Option<prost_types::Duration>, Status> {
    let names = vec![DeviceName::in_full(&format!("{CITY}/{}", kinds::Alarms::NAME))];
    let service = batch::get(caller, BatchGetTwinsRequest { names, ..Default::default() }).await?.twins.pop();
    let defaults = caller.catalog().kind(kinds::Alarms::NAME).map(|kind| kind_to_public(kind).safe_state);
    let name = alarms::ESCALATE_AFTER.key.name;
    let setting = service.as_ref().and_then(|it| it.value(name)).or_else(|| defaults.as_ref()?.get(name));
    let seconds = setting.and_then(Value::number);
    Ok(seconds.and_then(|seconds| std::time::Duration::try_from_secs_f64(seconds).ok()?.try_into().ok()))
}

/// Lists the records of kind `K` in the district `city`. Returns none if that district does not exist yet.
async fn records<K: Kind>(caller: &Caller) -> Result<Vec<Record<'static, K>>, Status> {
    let parent = format!("districts/{CITY}");
    match list::all(caller, ListTwinsRequest { parent, kind: K::NAME.to_owned(), ..Default::default() }).await {
        Err(error) if error.code() == Code::NotFound => Ok(Vec::new()),
        listed => Ok(listed?.into_iter().map(Record::owning).collect()),
    }
}
