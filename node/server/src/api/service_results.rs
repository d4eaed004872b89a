//! ServiceResults: checks the inputs of services, and lists their gains (savings, such as energy). Both read only
//! through the handlers for twins and history.

mod gains;
mod inputs;

use std::sync::Arc;

use kvarter_api::SERVICES_MAX;
use kvarter_api::v1::service_results_server::ServiceResults;
use kvarter_api::v1::{CheckInputsRequest, CheckInputsResponse, ListGainsRequest, ListGainsResponse};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::status;

/// Maximum number of `CheckInputs` calls that a node runs at once. Each holds the twins of a district, or of the city,
/// in memory.
const CHECKS_MAX: usize = 2;

pub(crate) struct Results {
    checks: Arc<Semaphore>,
}

impl Results {
    pub(crate) fn new() -> Self {
        Self { checks: Arc::new(Semaphore::new(CHECKS_MAX)) }
    }
}

#[tonic::async_trait]
impl ServiceResults for Results {
    async fn check_inputs(
        &self,
        request: Request<CheckInputsRequest>,
    ) -> Result<Response<CheckInputsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        status::check_count("services", request.services.len(), SERVICES_MAX, "services")?;
        let checks = in_time(&caller, inputs::check(&caller, request, &self.checks, enough(&caller))).await?;
        Ok(Response::new(CheckInputsResponse { checks }))
    }

    async fn list_gains(&self, request: Request<ListGainsRequest>) -> Result<Response<ListGainsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        status::check_count("names", request.names.len(), SERVICES_MAX, "services")?;
        let services = in_time(&caller, gains::list(&caller, &request, enough(&caller))).await?;
        Ok(Response::new(ListGainsResponse { services }))
    }
}

/// Returns the time after which a call that reports on many services starts on no further one. The rest of the call's
/// deadline is left for finishing the current service.
fn enough(caller: &Caller) -> Instant {
    Instant::now() + caller.deadline() / 4
}

async fn in_time<T>(caller: &Caller, work: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let answer = timeout(caller.deadline(), Box::pin(work)).await;
    answer.map_err(|_elapsed| status::limit("the node could not read one service within the call's deadline"))?
}
