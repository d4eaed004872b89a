//! AvailabilityService: takes devices out of service, puts them back, and exempts them from services. The device's
//! shard decides each change and enforces it afterwards.

use kvarter_actors::message;
use kvarter_api::v1::availability_service_server::AvailabilityService;
use kvarter_api::v1::hold_choice::Choice;
use kvarter_api::v1::{
    self, AvailabilityChange, PutBackInServiceRequest, SetExemptionRequest, SetExemptionResponse,
    TakeOutOfServiceRequest,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{twin, value};
use crate::api::{name, status};
use crate::audit::Outcome;

const HOLD_CHOICES_MAX: usize = 4_000;

pub(crate) struct Availability;

#[tonic::async_trait]
impl AvailabilityService for Availability {
    async fn take_out_of_service(
        &self,
        request: Request<TakeOutOfServiceRequest>,
    ) -> Result<Response<AvailabilityChange>, Status> {
        let (caller, request) = Caller::of(request)?;
        let TakeOutOfServiceRequest { name, station, note, expected_duration, holds, dry_run } = request;
        status::check_count("holds", holds.len(), HOLD_CHOICES_MAX, "choices")?;
        let holds = holds.into_iter().map(choice_from_public).collect::<Result<_, _>>()?;
        let expected_ms = twin::hold_time_from_public(expected_duration, "expected_duration")?;
        let (shard, name) = locate(&caller, &name).await?;
        let changed =
            caller.ask(shard, message::TakeOutOfService { name, station, note, expected_ms, holds, dry_run }).await?;
        Ok(answer(&caller, changed, dry_run))
    }

    async fn put_back_in_service(
        &self,
        request: Request<PutBackInServiceRequest>,
    ) -> Result<Response<AvailabilityChange>, Status> {
        let (caller, PutBackInServiceRequest { name, station, dry_run }) = Caller::of(request)?;
        let (shard, name) = locate(&caller, &name).await?;
        let changed = caller.ask(shard, message::PutBackInService { name, station, dry_run }).await?;
        Ok(answer(&caller, changed, dry_run))
    }

    async fn set_exemption(
        &self,
        request: Request<SetExemptionRequest>,
    ) -> Result<Response<SetExemptionResponse>, Status> {
        let (caller, SetExemptionRequest { name, service, exempt }) = Caller::of(request)?;
        let exempt = exempt.ok_or_else(|| status::invalid("exempt", "it is required"))?;
        let (shard, name) = locate(&caller, &name).await?;
        caller.ask(shard, message::SetExemption { name, service, exempt }).await?;
        Ok(Response::new(SetExemptionResponse {}))
    }
}

/// Returns the shard of the device with the name `public`, and the device's short name.
async fn locate(caller: &Caller, public: &str) -> Result<(ShardId, String), Status> {
    let device = name::parse_device(public, "name")?;
    Ok((caller.shard_of(device.district()).await?, device.short()))
}

fn choice_from_public(public: v1::HoldChoice) -> Result<message::HoldChoice, Status> {
    let device = name::parse_device(&public.device, "holds.device")?.short();
    let kept = match public.choice {
        Some(Choice::Keep(kept)) => Some(value::from_public(Some(kept), "holds.keep").map_err(status::of_invalid)?),
        Some(Choice::HandBack(true)) => None,
        _ => return Err(status::invalid("holds", "each needs either `keep` or `hand_back`")),
    };
    Ok(message::HoldChoice { device, attribute: public.attribute, kept })
}

fn answer(caller: &Caller, changed: message::AvailabilityChanged, is_dry_run: bool) -> Response<AvailabilityChange> {
    // Changing one device can affect others in its pumping station that the request does not name. So write audit
    // entries for the affected devices instead of one for the request.
    caller.audit().mark_as_routine();
    if !is_dry_run {
        let items = caller.audit().items();
        changed.devices.iter().for_each(|device| items.note(DeviceName::in_full(&device.name), Outcome::Done));
    }
    let catalog = caller.catalog();
    let to_public = |affected: message::AffectedDevice| {
        let kind = catalog.kind(&affected.kind).map(AsRef::as_ref);
        let title = Some(affected.title).filter(|title| !title.is_empty());
        v1::AffectedDevice {
            holds: affected.holds.into_iter().map(|desired| twin::desired_to_public(desired, kind)).collect(),
            device: Some(v1::Device {
                name: DeviceName::in_full(&affected.name),
                kind: affected.kind,
                title,
                ..v1::Device::default()
            }),
            alarm_rules: affected.alarm_rules,
        }
    };
    Response::new(AvailabilityChange { devices: changed.devices.into_iter().map(to_public).collect() })
}
