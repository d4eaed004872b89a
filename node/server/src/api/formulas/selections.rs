//! Finds the selections of a formula that select nothing, so that a misspelt label does not go unnoticed.

use std::collections::BTreeSet;

use kvarter_actors::formula::{DeviceSelection, Formula};
use kvarter_actors::message::{ListTwins, TwinFilter};
use kvarter_api::v1::EmptySelection;
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::route;

/// Such a formula is valid, since its devices may get their labels later.
pub(super) async fn empty(caller: &Caller, formula: &Formula) -> Result<Vec<EmptySelection>, Status> {
    let own = formula.document.device.is_none().then(|| formula.document.selection());
    let all: BTreeSet<_> = formula.sources.iter().map(|source| &source.selection).chain(&own).collect();
    let mut empty = Vec::new();
    for selection in all {
        if !selection.labels.is_empty() && !has_device(caller, selection).await? {
            let DeviceSelection { kind, district, labels } = selection.clone();
            empty.push(EmptySelection {
                kind,
                parent: super::parent_of(&district),
                labels: labels.into_iter().collect(),
            });
        }
    }
    Ok(empty)
}

async fn has_device(caller: &Caller, selection: &DeviceSelection) -> Result<bool, Status> {
    let DeviceSelection { kind, district, labels } = selection.clone();
    let filter = Some(Box::new(TwinFilter { labels, ..TwinFilter::default() }));
    let first = ListTwins { kind, district, filter, limit: 1, ..ListTwins::default() };
    for shard in route::shards(&caller.formula_source().city) {
        let mut next = Some(0);
        while let Some(from_device) = next {
            let listed = caller.ask(shard, ListTwins { from_device, ..first.clone() }).await?;
            if !listed.twins.is_empty() {
                return Ok(true);
            }
            next = listed.next_device;
        }
    }
    Ok(false)
}
