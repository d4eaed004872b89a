//! Validates the plan of an order (a durable bulk command), which says what to send to which devices, and finds those
//! devices.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_access::{Permission, Target};
use kvarter_actors::{Catalog, LabelLimits, TITLE_BYTES_MAX, check_hold, message};
use kvarter_api::v1::{OrderPlan, OrderPreview};
use kvarter_conventions::{DeviceName, district_of_short};
use prost::Message as _;
use tonic::Status;

use super::checkpoint::Queued;
use crate::api::caller::Caller;
use crate::api::commands::wave::{self, Template};
use crate::api::conversion::{command, twin};
use crate::api::twins::batch;
use crate::api::twins::list::{self, Selection};
use crate::api::{name, status};

/// Maximum number of devices that an order (a bulk command) may select with a filter. All of them must be checked
/// within one call.
const SELECTED_MAX: u32 = 20_000;
/// Maximum number of devices that an order (a bulk command) or its preview may list by name. The names must fit into
/// the stored order.
pub(super) const LISTED_MAX: usize = 500;
/// Maximum encoded size of the definition of a bulk command, without its list of devices. The definition is stored with
/// the command.
pub(super) const PLAN_BYTES_MAX: usize = 2_048;
/// Maximum timeout of the individual commands in a bulk command. Each group of them (a wave) must end long before
/// shards forget its commands, or repeating the wave would issue them twice.
const TIMEOUT_MAX: Duration = Duration::from_secs(600);

const PAGE_SIZE: u32 = 1_000;

/// A validated bulk command that the caller is allowed to send, with the devices that it selects.
#[derive(Default)]
pub(super) struct Selected {
    pub(super) preview: OrderPreview,
    /// The devices that the plan lists by name. Empty if the plan has a filter.
    pub(super) listed: Vec<Queued>,
    /// The labels that all selected devices share. They decide who may see the order.
    pub(super) labels: BTreeMap<String, String>,
    command: message::IssueCommand,
}

pub(super) async fn select(caller: &Caller, mut plan: OrderPlan) -> Result<Selected, Status> {
    let catalog = caller.catalog();
    let names = std::mem::take(&mut plan.devices);
    let plan = completed(plan, &catalog)?;
    let mut selected = Selected { command: command(&plan, &catalog)?, ..Selected::default() };
    if names.is_empty() {
        selected.add_matching(caller, &selection(&plan, &catalog)?.without_drills()).await?;
    } else if plan.parent.is_empty() && plan.filter.is_none() {
        selected.add_listed(caller, &names, &plan.kind).await?;
    } else {
        return Err(status::invalid("devices", "give either devices, or `parent` and `filter`"));
    }
    selected.labels = LabelLimits::COPIED.fit(selected.labels);
    let declared = wave::kind_named(&catalog, &plan.kind)?.command(&plan.action);
    selected.preview.undoable = declared.is_some_and(|declared| !declared.sets.is_empty());
    selected.preview.plan = Some(plan);
    Ok(selected)
}

pub(super) fn selection(plan: &OrderPlan, catalog: &Catalog) -> Result<Selection, Status> {
    Selection::from_public(&plan.parent, plan.kind.clone(), plan.filter.clone(), None, catalog)
}

/// Returns the command that each device gets, with the device name and command id left empty.
pub(super) fn command(plan: &OrderPlan, catalog: &Catalog) -> Result<message::IssueCommand, Status> {
    let OrderPlan { action, arguments, timeout, priority, hold_time, .. } = plan.clone();
    let template = Template { action, arguments, timeout, priority, hold_time };
    let command = template.checked(wave::kind_named(catalog, &plan.kind)?)?;
    Ok(message::IssueCommand { is_undoable: true, ..command })
}

pub(super) fn access_target(twin: &message::Twin) -> Target<'_> {
    Target { name: &twin.name, kind: &twin.kind, labels: &twin.labels }
}

pub(super) async fn queued(caller: &Caller, twin: &message::Twin) -> Result<Queued, Status> {
    let shard = caller.shard_of(district_of_short(&twin.name)).await?;
    Ok(Queued { shard: shard.0, device: twin.device })
}

/// Validates `plan`, and returns it with its defaults filled in.
fn completed(plan: OrderPlan, catalog: &Catalog) -> Result<OrderPlan, Status> {
    let issue = command(&plan, catalog)?;
    if Duration::from_millis(issue.timeout_ms.into()) > TIMEOUT_MAX {
        return Err(status::invalid("timeout", format!("an order waits at most {TIMEOUT_MAX:?} for a device")));
    }
    if plan.title.len() > TITLE_BYTES_MAX {
        return Err(status::invalid("title", format!("is above {TITLE_BYTES_MAX} bytes")));
    }
    if plan.encoded_len() > PLAN_BYTES_MAX {
        return Err(status::invalid("filter", format!("it makes the plan longer than {PLAN_BYTES_MAX} bytes")));
    }
    let hold_ms = check_hold(wave::kind_named(catalog, &plan.kind)?, &plan.action, issue.hold_ms, issue.priority);
    let hold_ms = hold_ms.map_err(|failure| status::of_failure(&failure))?;
    Ok(OrderPlan {
        timeout: Some(command::duration(issue.timeout_ms.into())),
        priority: twin::priority_to_public(issue.priority).into(),
        hold_time: (hold_ms > 0).then(|| command::duration(hold_ms)),
        wave_size: wave::size_from_public(plan.wave_size)?,
        ..plan
    })
}

impl Selected {
    async fn add_matching(&mut self, caller: &Caller, selection: &Selection) -> Result<(), Status> {
        let mut token = String::new();
        loop {
            let page = list::page(caller, selection, &token, PAGE_SIZE).await?;
            for twin in &page.twins {
                self.add(caller, twin)?;
            }
            if page.next_page_token.is_empty() {
                return Ok(());
            }
            token = page.next_page_token;
        }
    }

    async fn add_listed(&mut self, caller: &Caller, names: &[String], kind: &str) -> Result<(), Status> {
        if names.len() > LISTED_MAX {
            let problem = format!("{} devices, at most {LISTED_MAX} can be named: use a filter", names.len());
            return Err(status::invalid("devices", problem));
        }
        let devices = name::parse_distinct_devices(names, "devices")?;
        let (twins, _age_ms) = batch::read(caller, &devices, None).await?;
        for (index, device) in devices.iter().enumerate() {
            let name = device.short();
            let twin = twins.get(&name).ok_or_else(|| status::not_found(format!("there is no device `{name}`")))?;
            if twin.kind != kind {
                let problem = format!("`{name}` is a {}, and the order is for the kind {kind}", twin.kind);
                return Err(status::invalid(format!("devices[{index}]"), problem));
            }
            self.add(caller, twin)?;
            self.listed.push(queued(caller, twin).await?);
        }
        Ok(())
    }

    fn add(&mut self, caller: &Caller, twin: &message::Twin) -> Result<(), Status> {
        let target = access_target(twin);
        if !caller.rights().allows(Permission::Steer, target) {
            let text =
                format!("you lack the permission `steer` for `{}`: select only devices of your scope", twin.name);
            return Err(status::forbidden(text));
        }
        wave::check_vendor(caller, twin, &self.command)?;
        if self.preview.device_count == SELECTED_MAX {
            return Err(status::limit(format!(
                "an order selects at most {SELECTED_MAX} devices: divide it by district"
            )));
        }
        if self.preview.device_count == 0 {
            self.labels = target.alarm_labels();
        }
        self.labels.retain(|key, value| target.has_alarm_label(key, value));
        self.preview.device_count += 1;
        if self.preview.devices.len() < LISTED_MAX {
            self.preview.devices.push(twin::device_to_public(&twin.name, &twin.kind, twin.description()));
        }
        if wave::is_out_of_service(twin) {
            self.preview.skipped_count += 1;
            if self.preview.skipped.len() < LISTED_MAX {
                self.preview.skipped.push(DeviceName::in_full(&twin.name));
            }
        }
        Ok(())
    }
}
