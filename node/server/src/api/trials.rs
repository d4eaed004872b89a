//! TrialService. A trial measures how much a service saves (its gain). In blocks of days, it alternates between the
//! service and the way the devices were controlled before.
//!
//! `start` makes the plan, `meters` finds the meters to measure, `announcement` reads their history, `usage` checks
//! that history, `record` reads and writes the trial's record, and `public` converts it. Deliberately not here: the
//! switching and the analysis, which the service's instance does with `kvarter_trial`.

mod announcement;
mod meters;
mod public;
mod record;
mod start;
mod usage;

use kvarter_api::v1::trial_service_server::TrialService;
use kvarter_api::v1::{
    GetTrialRequest, ListTrialsRequest, ListTrialsResponse, StartTrialRequest, StartTrialResponse, StopTrialRequest,
    Trial,
};
use kvarter_trial::TrialState;
use tonic::{Request, Response, Status};

use self::record::TrialRecord;
use crate::api::caller::Caller;
use crate::api::twins::list::{self, Selection};
use crate::api::{name, status};

const PAGE_SIZE_DEFAULT: u32 = 100;

pub(crate) struct Trials;

#[tonic::async_trait]
impl TrialService for Trials {
    async fn start_trial(&self, request: Request<StartTrialRequest>) -> Result<Response<StartTrialResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        Box::pin(start::start(&caller, request)).await.map(Response::new)
    }

    async fn stop_trial(&self, request: Request<StopTrialRequest>) -> Result<Response<Trial>, Status> {
        let (caller, request) = Caller::of(request)?;
        let mut stored = TrialRecord::required(&caller, &request.name).await?;
        if stored.is_active() {
            record::stop(&caller, &stored.name).await?;
            stored.trial.state = TrialState::Stopped;
        }
        Ok(Response::new(public::trial(&stored, &caller)))
    }

    async fn get_trial(&self, request: Request<GetTrialRequest>) -> Result<Response<Trial>, Status> {
        let (caller, request) = Caller::of(request)?;
        let stored = TrialRecord::required(&caller, &request.name).await?;
        let stopped_before = stored.stopped_before(&caller).await?;
        Ok(Response::new(Trial { stopped_before, ..public::trial(&stored, &caller) }))
    }

    async fn list_trials(&self, request: Request<ListTrialsRequest>) -> Result<Response<ListTrialsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let size = status::checked_size("page_size", request.page_size, PAGE_SIZE_DEFAULT, list::PAGE_SIZE_MAX)?;
        name::parse_parent(&request.parent, "parent")?;
        let Ok(kind) = record::kind(&caller) else { return Ok(Response::new(ListTrialsResponse::default())) };
        let selection = Selection::from_public(&request.parent, kind, None, None, &caller.catalog())?;
        let list::Page { twins, next_page_token, .. } =
            list::page(&caller, &selection.without_drills(), &request.page_token, size).await?;
        let mut trials = Vec::new();
        for twin in &twins {
            let stored = TrialRecord::of(twin, caller.time_zone())?;
            trials.push(Trial { blocks: Vec::new(), ..public::trial(&stored, &caller) });
        }
        Ok(Response::new(ListTrialsResponse { trials, next_page_token }))
    }
}
