//! Checks the selection of a rota against the cluster's kinds, districts and labels, so that a mistyped name is refused.

use std::collections::BTreeMap;

use kvarter_api::v1::Rota;
use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, receiver};
use kvarter_records::routing::{Selection, SelectionError, label_search, selection_from_public, selection_to_public};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::status;
use crate::api::twins::list;

/// Returns `rota` with the selection to store. A request without one keeps the `old` selection. An unchanged
/// selection is not checked again, so that a kind that has been removed does not block a swap.
pub(super) async fn settle(caller: &Caller, mut rota: Rota, old: &Selection) -> Result<Rota, Status> {
    if rota.selection.is_none() {
        rota.selection = selection_to_public(old.clone());
        return Ok(rota);
    }
    let new = selection_from_public(rota.selection.clone());
    if new == *old || new.is_empty() {
        return Ok(rota);
    }
    let catalog = caller.catalog();
    new.check().map_err(refusal)?;
    let declared: BTreeMap<&str, &str> = catalog
        .kinds()
        .filter(|kind| !kind.is_retired)
        .map(|kind| (kind.name.as_str(), kind.system.as_str()))
        .collect();
    new.check_kinds(&declared).map_err(refusal)?;
    for district in &new.districts {
        if caller.shard_of(district).await.is_err() {
            return Err(refusal(SelectionError::no_district(district)));
        }
    }
    if !new.labels.is_empty() {
        let page = Box::pin(list::list(caller, label_search(&new.labels))).await?;
        if page.twins.is_empty() && page.next_page_token.is_empty() {
            return Err(refusal(SelectionError::unused_labels(&new.labels)));
        }
    }
    Ok(rota)
}

fn refusal(error: SelectionError) -> Status {
    status::invalid(format!("selection.{}", error.field), error.message)
}

/// The field `system` of the kinds that set it, by their names.
pub(super) fn kind_systems(caller: &Caller) -> BTreeMap<String, String> {
    let catalog = caller.catalog();
    let declaring = catalog.kinds().filter(|kind| !kind.system.is_empty());
    declaring.map(|kind| (kind.name.clone(), kind.system.clone())).collect()
}

/// Whether the cluster's kind `receiver` has the attributes for selections.
pub(super) fn is_stored_for_receivers(caller: &Caller) -> bool {
    let catalog = caller.catalog();
    let Some(kind) = catalog.kind(kinds::Receiver::NAME) else { return false };
    [receiver::WANTS.key.name, receiver::SELECTION_PROBLEM.key.name]
        .into_iter()
        .all(|name| kind.attribute_named(name).is_some())
}
