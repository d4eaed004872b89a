//! ServiceControl: presents the twins of services in the format of the first release, for clients that still call it.

use futures::future::try_join_all;
use kvarter_actors::message;
use kvarter_api::v1::service_control_server::ServiceControl;
use kvarter_api::v1::{
    DesiredValue, GetTwinRequest, KindClass, ListServicesRequest, ListServicesResponse, ListTwinsRequest,
    PatchDesiredRequest, Priority, Service, ServiceMode, SetServiceModeRequest, Twin, Value, value::Kind,
};
use kvarter_conventions::{DeviceName, ServiceName};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::twins::{self, list};
use crate::api::{conversion, name, status};

const MODE: &str = "mode";
/// Maps attributes of a service's twin to the metric names that the first release used.
const METRICS: [(&str, &str); 3] =
    [("energySaved", "energy_saved_kwh"), ("energyUsed", "energy_used_kwh"), ("lamps", "lamps")];

pub(crate) struct ServicesAsReleased;

#[tonic::async_trait]
impl ServiceControl for ServicesAsReleased {
    async fn list_services(
        &self,
        request: Request<ListServicesRequest>,
    ) -> Result<Response<ListServicesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let (parent, class) = (request.parent, KindClass::Service.into());
        let twins = list::all(&caller, ListTwinsRequest { parent, class, ..ListTwinsRequest::default() }).await?;
        let services = twins.into_iter().map(|twin| service(&caller, twin));
        let mut services = try_join_all(services).await?;
        services.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Response::new(ListServicesResponse { services }))
    }

    async fn set_service_mode(&self, request: Request<SetServiceModeRequest>) -> Result<Response<Service>, Status> {
        let (caller, request) = Caller::of(request)?;
        let SetServiceModeRequest { name, mode } = request;
        let name = DeviceName::in_full(&name::parse::<ServiceName>(&name, "name")?.short());
        let wanted = match ServiceMode::try_from(mode) {
            Ok(ServiceMode::Active) => "automatic",
            Ok(ServiceMode::Observe) => "advise",
            Ok(ServiceMode::Unspecified) | Err(_) => return Err(status::invalid("mode", "neither active nor observe")),
        };
        // The service is read before the change, so that no later failure can suggest that nothing was changed.
        let read = GetTwinRequest { name: name.clone(), ..GetTwinRequest::default() };
        let read = twins::get(&caller, read).await?;
        let service = service(&caller, read.twin.unwrap_or_default()).await?;
        let value = Some(Value { kind: Some(Kind::Text(wanted.to_owned())) });
        let set = vec![DesiredValue { attribute: MODE.to_owned(), value, ..DesiredValue::default() }];
        let priority = Priority::Operator.into();
        let patch = PatchDesiredRequest { name, set, priority, ..PatchDesiredRequest::default() };
        let patched = twins::patch(&caller, patch).await?;
        let is_in_force = patched.outranked_by.is_empty();
        Ok(Response::new(if is_in_force { Service { mode, ..service } } else { service }))
    }
}

async fn service(caller: &Caller, twin: Twin) -> Result<Service, Status> {
    let name = name::parse_device(&twin.device.unwrap_or_default().name, "name")?;
    let shard = caller.shard_of(name.district()).await?;
    let read = message::ReadService { name: name.short() };
    let message::ServiceRead { cursor, .. } = caller.ask(shard, read).await?;
    let reported = |attribute: &str| {
        let one = twin.reported.iter().find(|one| one.attribute == attribute)?;
        one.value.as_ref()?.kind.as_ref()
    };
    let metric = |(attribute, name): (&str, &str)| match reported(attribute)? {
        Kind::Number(number) => Some((name.to_owned(), *number)),
        Kind::Integer(integer) => Some((name.to_owned(), *integer as f64)),
        _ => None,
    };
    let desired = twin.desired.iter().find(|desired| desired.attribute == MODE);
    let mode = desired.and_then(|desired| desired.value.as_ref()?.kind.as_ref()).or_else(|| reported(MODE));
    let is_active = matches!(mode, Some(Kind::Text(mode)) if mode == "automatic");
    let observed = twin.reported.iter().filter_map(|one| one.observe_time);
    Ok(Service {
        name: ServiceName::in_full(&name.short()),
        mode: if is_active { ServiceMode::Active } else { ServiceMode::Observe }.into(),
        figures: METRICS.into_iter().filter_map(metric).collect(),
        cursor: cursor.map(|cursor| conversion::position(shard, cursor)),
        observe_time: observed.max_by_key(|time| (time.seconds, time.nanos)),
    })
}
