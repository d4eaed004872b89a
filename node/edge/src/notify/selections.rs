//! Checks that the kinds, districts and labels in the selections of receivers exist.
//!
//! A notifier has to start without a cluster, and a district may be added later, so such a name cannot be refused with the
//! configuration. The notifier logs it instead, and writes it to the receiver's record, where it raises an alarm.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::ListTwinsRequest;
use kvarter_api::{ApiError, Client, DistrictName};
use kvarter_records::routing::{Selection, SelectionError, label_search};
use tokio::sync::watch;
use tokio::time::sleep;

use super::log::Log;
use super::receiver::Receiver;

const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// What is wrong with the selection of each checked receiver, by its name. An empty text means that it is sound.
pub(super) type Problems = BTreeMap<String, String>;

/// The problems of each receiver's selection. It calls the cluster only for selections with kinds, districts or labels.
pub(super) async fn problems(client: &Client, receivers: &[&Receiver]) -> Result<Problems, ApiError> {
    let needs_kinds = receivers.iter().any(|receiver| !receiver.selection.kinds.is_empty());
    let kinds = if needs_kinds { client.stored_kinds().await? } else { Vec::new() };
    let declared: BTreeMap<&str, &str> = kinds.iter().map(|kind| (kind.name.as_str(), kind.system.as_str())).collect();
    let mut problems = Problems::new();
    for receiver in receivers {
        let mut errors = kind_errors(&receiver.selection, &declared);
        errors.extend(unknown_districts_and_labels(client, &receiver.selection).await?);
        problems.insert(receiver.name.clone(), describe(&errors));
    }
    Ok(problems)
}

fn kind_errors(selection: &Selection, declared: &BTreeMap<&str, &str>) -> Vec<SelectionError> {
    let check =
        |kind: &String| Selection { kinds: vec![kind.clone()], ..selection.clone() }.check_kinds(declared).err();
    selection.kinds.iter().filter_map(check).collect()
}

async fn unknown_districts_and_labels(client: &Client, selection: &Selection) -> Result<Vec<SelectionError>, ApiError> {
    let mut errors = Vec::new();
    for district in &selection.districts {
        let request =
            ListTwinsRequest { parent: DistrictName::in_full(district), page_size: 1, ..ListTwinsRequest::default() };
        match client.twin_page(request).await {
            Ok(_) => {}
            Err(error) if error.is_not_found() => errors.push(SelectionError::no_district(district)),
            Err(error) => return Err(error),
        }
    }
    if !selection.labels.is_empty() {
        let page = client.twin_page(label_search(&selection.labels)).await?;
        if page.twins.is_empty() && page.next_page_token.is_empty() {
            errors.push(SelectionError::unused_labels(&selection.labels));
        }
    }
    Ok(errors)
}

/// Several errors are listed without the advice after their last colon, since the receiver's record has little room.
fn describe(errors: &[SelectionError]) -> String {
    if let [only] = errors {
        return only.message.clone();
    }
    let faults = errors.iter().map(|error| error.message.rsplit_once(": ").map_or(&*error.message, |(fault, _)| fault));
    faults.collect::<Vec<_>>().join("; ")
}

/// Keeps `known` up to date. Ends only if the output cannot be written.
pub(super) async fn follow(
    client: &Client,
    receivers: &[&Receiver],
    known: &watch::Sender<Problems>,
    log: Log,
) -> anyhow::Result<!> {
    loop {
        // The watcher reports a cluster that does not answer.
        if let Ok(found) = problems(client, receivers).await {
            let earlier = known.send_replace(found.clone());
            for (name, problem) in &found {
                if !problem.is_empty() && earlier.get(name) != Some(problem) {
                    log.error(&format!("the selection of the receiver `{name}` is wrong: {problem}"))?;
                }
            }
        }
        sleep(CHECK_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_unknown_names_of_a_selection_are_reported() {
        let kinds = Vec::from(["pumps", "pump", "lamp"].map(str::to_owned));
        let mut errors = kind_errors(&Selection { kinds, ..Selection::default() }, &BTreeMap::from([("pump", "")]));
        errors.push(SelectionError::no_district("harbor"));
        let expected = "there is no kind `pumps`; there is no kind `lamp`; there is no district `harbor`";
        assert_eq!(describe(&errors), expected);
        assert_eq!(describe(&[]), "");
    }
}
