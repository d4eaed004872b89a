//! ServiceSteps: lets services that run outside the cluster read their inputs and commit steps (batches of decisions),
//! just as built-in services do.

use kvarter_actors::message;
use kvarter_api::v1::service_steps_server::ServiceSteps;
use kvarter_api::v1::{
    GetServiceInputsRequest, GetServiceStateRequest, RefusedWish, ServiceInputs, ServiceState, StepServiceRequest,
    StepServiceResponse,
};
use kvarter_conventions::DeviceName;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::step::{check_is_external, inputs_to_public, step_from_public};
use crate::api::{conversion, name};

pub(crate) struct Services;

#[tonic::async_trait]
impl ServiceSteps for Services {
    async fn get_service_state(
        &self,
        request: Request<GetServiceStateRequest>,
    ) -> Result<Response<ServiceState>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(service.district()).await?;
        let read = message::ReadService { name: service.short() };
        let message::ServiceRead { cursor, state, step, holder } = caller.ask(shard, read).await?;
        let cursor = Some(conversion::position(shard, cursor.unwrap_or_default()));
        Ok(Response::new(ServiceState { cursor, state, step, holder }))
    }

    async fn get_service_inputs(
        &self,
        request: Request<GetServiceInputsRequest>,
    ) -> Result<Response<ServiceInputs>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        check_is_external(&caller.catalog(), &request.kind)?;
        let shard = caller.shard_of(service.district()).await?;
        let replay_us = request.replay_time.map(conversion::microseconds);
        let read = message::ReadTrustedInputs { name: service.short(), kind: request.kind, replay_us };
        Ok(Response::new(inputs_to_public(caller.ask(shard, read).await?)))
    }

    async fn step_service(
        &self,
        request: Request<StepServiceRequest>,
    ) -> Result<Response<StepServiceResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(service.district()).await?;
        let step = step_from_public(request, &service, shard, &caller.catalog())?;
        let devices = step.wishes.iter().map(|patch| &patch.name).chain(step.commands.iter().map(|order| &order.name));
        let devices = devices.chain(step.records.iter().map(|record| &record.name));
        let devices = devices.chain(step.derived.iter().map(|about| &about.name));
        let devices: Vec<String> = devices.map(|device| DeviceName::in_full(device)).collect();
        let message::ServiceStepTaken { steered, refused, step } = caller.ask(shard, step).await?;
        let refused = refused.into_iter().map(|part| RefusedWish {
            device: devices.get(part.place as usize).cloned().unwrap_or_default(),
            reason: part.failure.unwrap_or_default().message,
            attribute: part.attribute,
            transient: part.transient,
        });
        Ok(Response::new(StepServiceResponse { steered, refused: refused.collect(), step }))
    }
}
