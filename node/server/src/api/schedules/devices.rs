//! Finds the devices that a schedule currently selects, among those that the caller may read, and infers their kind.

use std::collections::BTreeMap;

use kvarter_actors::{CITY, Catalog, Class, Kind, message};
use kvarter_api::v1::{ScheduleFinding, ScheduleFindingCode as Code, TwinFilter};
use kvarter_conventions::{DeviceName, DistrictName};
use kvarter_schedule::Document;
use tonic::Status;

use super::finding::{self, finding, of_error};
use crate::api::caller::Caller;
use crate::api::twins::batch;
use crate::api::twins::list::{self, Selection};

/// Maximum number of a schedule's devices that are counted and checked for warnings.
pub(super) const CHECKED_MAX: usize = 1_000;

/// Returns the devices that the schedule `document` selects. It lists up to one more than [`CHECKED_MAX`], so that the
/// caller can tell if there are too many. Fills in the schedule's `kind` if that is empty. `district` is the schedule's
/// district, and must exist.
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
    let filter = TwinFilter { labels: document.labels.clone(), ..TwinFilter::default() };
    if is_of_devices(&document.kind, &catalog) {
        return first(caller, parent, &document.kind, &filter, CHECKED_MAX + 1).await;
    }
    if !document.kind.is_empty() || document.labels.is_empty() {
        return Ok(Vec::new());
    }
    // A label such as a street name occurs on many kinds. Prefer the kinds that have all attributes the schedule sets.
    let fits = |kind: &Kind| {
        let has_attributes = document.set.keys().all(|attribute| kind.attribute_named(attribute).is_some());
        kind.class == Class::Device && !document.set.is_empty() && has_attributes
    };
    let kinds: Vec<_> = catalog.kinds().filter(|kind| fits(kind)).collect();
    let mut twins = Vec::new();
    for kind in kinds {
        twins.extend(first(caller, parent, &kind.name, &filter, CHECKED_MAX + 1).await?);
    }
    if twins.is_empty() {
        twins = first(caller, parent, "", &filter, CHECKED_MAX + 1).await?;
        twins.retain(|twin| is_of_devices(&twin.kind, &catalog));
    }
    Ok(of_one_kind(twins, document, errors))
}

/// Reads the twins with these short names (`{district}/{device}`), skipping those that do not exist.
pub(super) async fn read(caller: &Caller, names: &[String]) -> Result<BTreeMap<String, message::Twin>, Status> {
    let names: Vec<_> = names.iter().filter_map(|name| DeviceName::from_short(name).ok()).collect();
    Ok(batch::read(caller, &names, None).await?.0)
}

/// Returns up to `count` twins of `district` that match `filter`. The district `-` means all districts except those
/// reserved for fault drills, and an empty `kind` means any kind.
pub(super) async fn first(
    caller: &Caller,
    district: &str,
    kind: &str,
    filter: &TwinFilter,
    count: usize,
) -> Result<Vec<message::Twin>, Status> {
    let parent = DistrictName::in_full(district);
    let selection = Selection::from_public(&parent, kind.to_owned(), Some(filter.clone()), None, &caller.catalog())?;
    let selection = selection.without_drills();
    let mut twins = Vec::new();
    let mut page_token = String::new();
    loop {
        let page = list::page(caller, &selection, &page_token, finding::count(count - twins.len())).await?;
        twins.extend(page.twins);
        if page.next_page_token.is_empty() || twins.len() >= count {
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

/// Sets the device kind of the schedule `document` to that of `twins[0]`, and returns only the twins of that kind. Adds
/// an error if `twins` has other kinds too.
fn of_one_kind(
    mut twins: Vec<message::Twin>,
    document: &mut Document,
    errors: &mut Vec<ScheduleFinding>,
) -> Vec<message::Twin> {
    document.kind = twins.first().map(|first| first.kind.clone()).unwrap_or_default();
    if let Some(other) = twins.iter().find(|twin| twin.kind != document.kind) {
        let kinds = format!("the kinds `{}` and `{}`", document.kind, other.kind);
        let message = format!("devices of {kinds} have these labels: name one kind");
        errors.push(finding(Code::MixedKinds, "kind", &other.name, &message));
    }
    twins.retain(|twin| twin.kind == document.kind);
    twins
}
