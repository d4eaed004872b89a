//! ScheduleService. `check` completes a schedule and finds its errors, `warnings` finds what would keep it from taking
//! effect, and `record` reads and writes its record. Deliberately not here: controlling the devices, which the
//! scheduler of each shard does.

mod check;
mod conditions;
mod devices;
mod finding;
mod outranked;
pub(crate) mod record;
mod rivals;
mod timeline;
mod warnings;

use kvarter_api::v1::schedule_service_server::ScheduleService;
use kvarter_api::v1::{
    GetScheduleRequest, ListSchedulesRequest, ListSchedulesResponse, PauseScheduleRequest, PauseScheduleResponse,
    PreviewScheduleRequest, PutScheduleRequest, PutScheduleResponse, RemoveScheduleRequest, RemoveScheduleResponse,
    SchedulePreview, StoredSchedule,
};
use kvarter_control::Time;
use kvarter_control::kinds::schedule::Status as RecordStatus;
use kvarter_conventions::Country;
use tokio::task::spawn_blocking;
use tonic::{Request, Response, Status};

use self::check::Check;
use self::record::ScheduleRecord;
use crate::api::caller::Caller;
use crate::api::twins::list::{self, Selection};
use crate::api::{name, status};

const PAGE_SIZE_DEFAULT: u32 = 100;
/// Maximum number of devices that a preview lists by name.
const NAMED_DEVICES_MAX: usize = 20;

pub(crate) struct Schedules;

#[tonic::async_trait]
impl ScheduleService for Schedules {
    async fn put_schedule(
        &self,
        request: Request<PutScheduleRequest>,
    ) -> Result<Response<PutScheduleResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let PutScheduleRequest { schedule, create_only } = request;
        let mut schedule = schedule.ok_or_else(|| status::invalid("schedule", "it is required"))?;
        if create_only {
            schedule.paused = Some(schedule.paused());
        }
        let mut check = Check::of(&caller, schedule).await?;
        check.require_rights(&caller);
        if let Some(error) = check.errors.first() {
            return Err(finding::to_status(error));
        }
        let warnings = warnings::of(&caller, &check).await?;
        let status = record::status_of(check.is_paused);
        let changed = record::write(&caller, &check.name, status, Some(&check.document), create_only).await?;
        let device_count = finding::count(check.devices.len());
        Ok(Response::new(PutScheduleResponse { schedule: Some(check.to_public()), warnings, device_count, changed }))
    }

    async fn preview_schedule(
        &self,
        request: Request<PreviewScheduleRequest>,
    ) -> Result<Response<SchedulePreview>, Status> {
        let (caller, request) = Caller::of(request)?;
        let dates = timeline::dates(&request.first_day, request.days, now(&caller), caller.time_zone())?;
        let check = match (request.schedule, request.name.is_empty()) {
            (Some(schedule), true) => {
                let mut check = Check::of(&caller, schedule).await?;
                check.require_rights(&caller);
                check
            }
            (None, false) => {
                let stored = ScheduleRecord::required(&caller, &request.name).await?;
                Check::of(&caller, stored.to_public()).await?
            }
            _ => return Err(status::invalid("schedule", "give either `schedule` or `name`")),
        };
        let warnings = warnings::of(&caller, &check).await?;
        let timeline = timeline::of(&check, &dates, caller.time_zone());
        Ok(Response::new(SchedulePreview {
            schedule: Some(check.to_public()),
            warnings,
            device_count: finding::count(check.devices.len()),
            devices: check.devices.iter().take(NAMED_DEVICES_MAX).map(|device| device.name.clone()).collect(),
            time_zone: caller.time_zone().iana_name().unwrap_or("UTC").to_owned(),
            exists: check.exists,
            countries: Country::all().iter().map(|country| country.code.to_owned()).collect(),
            errors: check.errors,
            conditions: check.conditions.meanings,
            ..timeline
        }))
    }

    async fn get_schedule(&self, request: Request<GetScheduleRequest>) -> Result<Response<StoredSchedule>, Status> {
        let (caller, request) = Caller::of(request)?;
        let record = ScheduleRecord::required(&caller, &request.name).await?;
        let mut stored = record.with_state(now(&caller), caller.time_zone(), caller.catalog().calendar());
        outranked::add(&caller, std::slice::from_mut(&mut stored)).await;
        Ok(Response::new(stored))
    }

    async fn list_schedules(
        &self,
        request: Request<ListSchedulesRequest>,
    ) -> Result<Response<ListSchedulesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let size = status::checked_size("page_size", request.page_size, PAGE_SIZE_DEFAULT, list::PAGE_SIZE_MAX)?;
        name::parse_parent(&request.parent, "parent")?;
        let Ok(kind) = record::kind(&caller) else { return Ok(Response::new(ListSchedulesResponse::default())) };
        let selection = Selection::from_public(&request.parent, kind, None, None, &caller.catalog())?;
        let list::Page { twins, next_page_token, .. } =
            list::page(&caller, &selection, &request.page_token, size).await?;

        let time = now(&caller);
        let zone = caller.time_zone().clone();
        let catalog = caller.catalog();
        // Run on a blocking thread, because the search for a schedule's next switching time may cover years.
        let schedules = spawn_blocking(move || {
            let records = twins.iter().filter_map(ScheduleRecord::of);
            records.map(|record| record.with_state(time, &zone, catalog.calendar())).collect::<Vec<_>>()
        });
        let mut schedules = schedules.await.map_err(|error| status::broken_contract(error.to_string()))?;
        outranked::add(&caller, &mut schedules).await;
        Ok(Response::new(ListSchedulesResponse { schedules, next_page_token }))
    }

    async fn pause_schedule(
        &self,
        request: Request<PauseScheduleRequest>,
    ) -> Result<Response<PauseScheduleResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let stored = ScheduleRecord::required(&caller, &request.name).await?;
        record::write(&caller, &stored.name, record::status_of(request.paused), None, false).await?;
        Ok(Response::new(PauseScheduleResponse {}))
    }

    async fn remove_schedule(
        &self,
        request: Request<RemoveScheduleRequest>,
    ) -> Result<Response<RemoveScheduleResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let stored = ScheduleRecord::required(&caller, &request.name).await?;
        record::write(&caller, &stored.name, RecordStatus::Removed, None, false).await?;
        Ok(Response::new(RemoveScheduleResponse {}))
    }
}

fn now(caller: &Caller) -> Time {
    Time(caller.ports().clock.now().0)
}
