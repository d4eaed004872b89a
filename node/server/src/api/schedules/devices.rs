//! The devices that a schedule selects now, as far as the caller may read them, and the kind that follows from them.

use std::collections::BTreeMap;

use kvarter_actors::{CITY, Catalog, Class, message};
use kvarter_api::v1::{ScheduleFinding, ScheduleFindingCode as Code, TwinFilter};
use kvarter_conventions::{DeviceName, DistrictName};
use kvarter_schedule::Document;
use tonic::Status;

use super::finding::{finding, of_error};
use crate::api::caller::Caller;
use crate::api::twins::batch;
use crate::api::twins::list::{self, Selection};

/// Fills in an empty `kind`. `district` is that of the schedule, and exists.
pub(super) async fn select(
    caller: &Caller,
    district: &str,
    document: &mut Document,
    errors: &mut Vec<ScheduleFinding>,
) -> Result<Vec<message::Twin>, Status> {
    if let Err(error) = document.check_selection(district) {
        errors.push(of_error(&error));
        return Ok(Vec::new());
    }
    if !document.devices.is_empty() {
        let names = document.device_names(district);
        return Ok(named(&names, read(caller, &names).await?, document, errors));
    }
    let catalog = caller.catalog();
    let parent = if district == CITY { "-" } else { district };
    if is_of_devices(&document.kind, &catalog) {
        return all(caller, parent, &document.kind, &document.labels).await;
    }
    if !document.kind.is_empty() || document.labels.is_empty() {
        return Ok(Vec::new());
    }
    let twins = all(caller, parent, "", &document.labels).await?;
    Ok(labelled(twins, document, &catalog, errors))
}

/// Those that exist of the twins `{district}/{device}`.
pub(super) async fn read(caller: &Caller, names: &[String]) -> Result<BTreeMap<String, message::Twin>, Status> {
    let names: Vec<_> = names.iter().filter_map(|name| DeviceName::from_short(name).ok()).collect();
    Ok(batch::read(caller, &names, None).await?.0)
}

/// The twins of `district`, or of all for `-`, without what they have reported. An empty `kind` is any.
pub(super) async fn all(
    caller: &Caller,
    district: &str,
    kind: &str,
    labels: &BTreeMap<String, String>,
) -> Result<Vec<message::Twin>, Status> {
    let parent = DistrictName::in_full(district);
    let filter = TwinFilter { labels: labels.clone(), ..TwinFilter::default() };
    let selection = Selection::from_public(&parent, kind.to_owned(), Some(filter), None, &caller.catalog())?;
    let mut twins = Vec::new();
    let mut page_token = String::new();
    loop {
        let page = list::page(caller, &selection, &page_token, list::PAGE_SIZE_MAX).await?;
        twins.extend(page.twins.into_iter().map(|twin| message::Twin { reported: Vec::new(), ..twin }));
        if page.next_page_token.is_empty() {
            return Ok(twins);
        }
        page_token = page.next_page_token;
    }
}

fn is_of_devices(kind: &str, catalog: &Catalog) -> bool {
    catalog.kind(kind).is_some_and(|kind| kind.class == Class::Device)
}

fn named(
    names: &[String],
    mut found: BTreeMap<String, message::Twin>,
    document: &mut Document,
    errors: &mut Vec<ScheduleFinding>,
) -> Vec<message::Twin> {
    let mut devices = Vec::new();
    for (index, name) in names.iter().enumerate().filter(|(index, name)| !names[..*index].contains(name)) {
        let mut refuse =
            |code, message: String| errors.push(finding(code, &format!("devices[{index}]"), name, &message));
        let Some(twin) = found.remove(name) else {
            refuse(Code::UnknownDevice, format!("there is no device `{name}`: see `kvarter twin list`"));
            continue;
        };
        if document.kind.is_empty() {
            document.kind.clone_from(&twin.kind);
        }
        let lacked = document.labels.iter().find(|(key, value)| twin.labels.get(*key) != Some(*value));
        if twin.kind != document.kind {
            let kinds = format!("the kind `{}`, and not `{}`", twin.kind, document.kind);
            refuse(Code::MixedKinds, format!("`{name}` has {kinds}: make a schedule for each kind"));
        } else if let Some((key, value)) = lacked {
            refuse(Code::DeviceExcluded, format!("`{name}` lacks the label {key}={value}: leave out one of the two"));
        } else {
            devices.push(twin);
        }
    }
    devices
}

/// A label such as a street is on many kinds. Those that have the attributes of `set` count first.
fn labelled(
    mut twins: Vec<message::Twin>,
    document: &mut Document,
    catalog: &Catalog,
    errors: &mut Vec<ScheduleFinding>,
) -> Vec<message::Twin> {
    let has_attributes = |twin: &message::Twin| {
        let kind = catalog.kind(&twin.kind);
        kind.is_some_and(|kind| document.set.keys().all(|attribute| kind.attribute_named(attribute).is_some()))
    };
    twins.retain(|twin| is_of_devices(&twin.kind, catalog));
    if twins.iter().any(has_attributes) {
        twins.retain(has_attributes);
    }
    document.kind = twins.first().map(|first| first.kind.clone()).unwrap_or_default();
    if let Some(other) = twins.iter().find(|twin| twin.kind != document.kind) {
        let kinds = format!("the kinds `{}` and `{}`", document.kind, other.kind);
        let message = format!("devices of {kinds} have these labels: name one kind");
        errors.push(finding(Code::MixedKinds, "kind", &other.name, &message));
    }
    twins.retain(|twin| twin.kind == document.kind);
    twins
}
