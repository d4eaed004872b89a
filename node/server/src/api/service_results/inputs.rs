//! Reads the twins that services take as inputs, one district after another. `kvarter_records::input_check` inspects
//! them.

use std::collections::BTreeSet;
use std::sync::Arc;

use kvarter_api::v1::{CheckInputsRequest, CheckedService, InputCheck, ListTwinsRequest, Twin};
use kvarter_control::{Class, Time};
use kvarter_records::catalog::Kinds;
use kvarter_records::conversion::kind_to_public;
use kvarter_records::input_check::{Service, Snapshot};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tonic::{Code, Status};

use crate::api::caller::Caller;
use crate::api::twins::list;
use crate::api::{name, status};

/// Maximum number of twins of one kind in a check. By default, a district has fewer.
const TWINS_MAX: usize = 50_000;
/// Once this many twins have been read, no further district is added to the response.
const ENOUGH_TWINS: usize = 10_000;
/// Maximum number of services whose inputs are checked as one group. All built-in services of a district fit into one.
/// A call that runs out of time can stop only between two groups.
const RUN_LENGTH: usize = 32;

struct Instance {
    /// The service's name, `{district}/{service}`.
    name: String,
    /// The `parent` under which the service's input twins are listed: its district, or all districts.
    parent: String,
    service: Service,
}

/// Checks the inputs of the requested services. The list may be cut short: no services are added after the time
/// `enough`.
pub(super) async fn check(
    caller: &Caller,
    request: CheckInputsRequest,
    turns: &Arc<Semaphore>,
    enough: Instant,
) -> Result<Vec<InputCheck>, Status> {
    let names_max = if request.names_max == 0 { usize::MAX } else { request.names_max as usize };
    let catalog = caller.catalog();
    let mut checks = Vec::new();
    let mut twin_count = 0;
    for instances in neighbours(requested(caller, &request.services)?) {
        let turn = Arc::clone(turns).acquire_owned().await.expect("it is never closed");
        let seen: BTreeSet<&str> = instances.iter().flat_map(|instance| instance.service.kinds_to_read()).collect();
        let kinds: Vec<_> = seen.into_iter().filter_map(|kind| Some(kind_to_public(catalog.kind(kind)?))).collect();
        let mut twins = Vec::new();
        let mut partial_kinds = Vec::new();
        for kind in &kinds {
            if !read(caller, &instances[0].parent, &kind.name, &mut twins).await? {
                partial_kinds.push(kind.name.clone());
            }
        }
        twin_count += twins.len();
        let clock = Time(caller.ports().clock.now().0);
        let inspected = spawn_blocking(move || {
            let _turn = turn;
            let kinds = Kinds::new(kinds);
            let snapshot = Snapshot::new(&kinds, twins);
            let check = |Instance { name, service, .. }: &Instance| InputCheck {
                partial: service.sees.iter().any(|kind| partial_kinds.contains(kind)),
                ..service.check(name, &snapshot, clock, names_max)
            };
            instances.iter().map(check).collect::<Vec<_>>()
        });
        checks.extend(inspected.await.map_err(|error| status::broken_contract(error.to_string()))?);
        if twin_count >= ENOUGH_TWINS || Instant::now() > enough {
            break;
        }
    }
    Ok(checks)
}

fn requested(caller: &Caller, services: &[CheckedService]) -> Result<Vec<Instance>, Status> {
    let catalog = caller.catalog();
    let built_in = kvarter_services::all();
    let mut instances = Vec::new();
    for (index, CheckedService { name, kind }) in services.iter().enumerate() {
        let name = name::parse_device(name, &format!("services[{index}].name"))?;
        let Some(kind) = catalog.kind(kind).filter(|kind| kind.class == Class::Service) else {
            return Err(status::invalid(format!("services[{index}].kind"), "is no kind of service"));
        };
        let service = Service::of(&kind_to_public(kind), &built_in);
        let parent = format!("districts/{}", if service.is_city_wide { "-" } else { name.district() });
        instances.push(Instance { name: name.short(), parent, service });
    }
    Ok(instances)
}

/// Groups consecutive services that read the same district, so that its twins are read only once per group.
fn neighbours(instances: Vec<Instance>) -> Vec<Vec<Instance>> {
    let mut runs: Vec<Vec<Instance>> = Vec::new();
    for instance in instances {
        match runs.last_mut() {
            Some(run) if run[0].parent == instance.parent && run.len() < RUN_LENGTH => run.push(instance),
            _ => runs.push(vec![instance]),
        }
    }
    runs
}

/// Adds the twins of `kind` to `twins`. Returns false if there were too many to add them all.
async fn read(caller: &Caller, parent: &str, kind: &str, twins: &mut Vec<Twin>) -> Result<bool, Status> {
    let end = twins.len() + TWINS_MAX;
    let mut request = ListTwinsRequest {
        parent: parent.to_owned(),
        kind: kind.to_owned(),
        page_size: list::PAGE_SIZE_MAX,
        ..ListTwinsRequest::default()
    };
    while twins.len() < end {
        let page = match list::without_drills(caller, request.clone()).await {
            // A district does not exist until it has its first device, so a missing one is simply empty.
            Err(status) if status.code() == Code::NotFound => return Ok(true),
            page => page?,
        };
        twins.extend(page.twins);
        if page.next_page_token.is_empty() {
            return Ok(true);
        }
        request.page_token = page.next_page_token;
    }
    twins.truncate(end);
    Ok(false)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Kind;

    use super::*;

    #[test]
    fn services_are_grouped_by_district_up_to_the_maximum_group_size() {
        let instance = |parent: &str| Instance {
            name: String::new(),
            parent: parent.to_owned(),
            service: Service::of(&Kind::default(), &[]),
        };
        let parents = std::iter::repeat_n("quay", RUN_LENGTH + 2).chain(["park"]);
        let lengths: Vec<_> = neighbours(parents.map(instance).collect()).iter().map(Vec::len).collect();
        assert_eq!(lengths, [RUN_LENGTH, 2, 1]);
    }
}
