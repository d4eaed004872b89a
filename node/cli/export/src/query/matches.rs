//! Whether a selection has any twin, and which label may be mistyped if it has none.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Twin, TwinFilter};
use kvarter_api::{ApiError, Client, TwinSelection};
use kvarter_kit::{has_scope, or_empty, similar};

use crate::mistake::Mistake;

/// The first twins of a selection; none only if it has none.
pub async fn first(selection: TwinSelection, client: &Client) -> Result<Vec<Twin>, ApiError> {
    let mut pages = client.twins(selection);
    while let Some(twins) = or_empty(pages.next().await)? {
        if !twins.is_empty() {
            return Ok(twins);
        }
    }
    Ok(Vec::new())
}

/// Whether `twin` is bound to the selection's connector, if that has one. The cluster also lists the devices that the
/// connector is about to get, or has lost without knowing it.
pub fn has_connector(twin: &Twin, selection: &TwinSelection) -> bool {
    let wanted = &selection.filter.connector;
    wanted.is_empty() || twin.binding.as_ref().is_some_and(|binding| binding.connector == *wanted)
}

/// What a command prints when its selection is empty.
pub async fn none_text(selection: &TwinSelection, client: &Client) -> String {
    none(selection, client).await.to_string()
}

pub(crate) async fn none(selection: &TwinSelection, client: &Client) -> Mistake {
    let has_scope = has_scope(client).await.is_ok_and(|has_scope| has_scope);
    let readable = if has_scope { "that you may read " } else { "" };
    let cause = format!("no device {readable}matches");
    match label_hint(selection, client).await {
        Some(hint) => Mistake { cause: format!("{cause}: {hint}"), advice: None },
        None => Mistake { cause, advice: Some("check the options with `kvarter twin list`") },
    }
}

/// Names a label that is like one of the selection. It reads only a few pages, and gives up if they cannot be read.
pub async fn label_hint(selection: &TwinSelection, client: &Client) -> Option<String> {
    let wanted = &selection.filter.labels;
    if wanted.is_empty() {
        return None;
    }
    let mut labels = BTreeSet::new();
    // A search ignores the case and the name of a label. The empty one finds mistyped values among the first twins.
    for search in wanted.values().cloned().chain([String::new()]) {
        let filter = TwinFilter { search, ..TwinFilter::default() };
        let twins = first(TwinSelection { filter, ..selection.clone() }, client).await.ok()?;
        let devices = twins.into_iter().filter_map(|twin| twin.device);
        labels.extend(devices.flat_map(|device| device.labels).map(|(name, value)| format!("{name}={value}")));
    }
    similar_label(wanted, &labels)
}

fn similar_label(wanted: &BTreeMap<String, String>, labels: &BTreeSet<String>) -> Option<String> {
    let wanted = wanted.iter().map(|(name, value)| format!("{name}={value}"));
    wanted.filter(|label| !labels.contains(label)).find_map(|label| {
        let similar = similar::closest(&label, labels.iter().map(String::as_str))?;
        Some(format!("a label similar to `{label}` is `{}`", similar.replace(char::is_control, " ")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_label_that_no_twin_has_gets_a_hint() {
        let labels = ["street=Algade", "vendor=lumen", "pole=1", "pole=2"].map(str::to_owned).into();
        let hint = |name: &str, value: &str| similar_label(&[(name.to_owned(), value.to_owned())].into(), &labels);
        assert_eq!(hint("street", "algade").unwrap(), "a label similar to `street=algade` is `street=Algade`");
        assert_eq!(hint("vender", "lumen").unwrap(), "a label similar to `vender=lumen` is `vendor=lumen`");
        assert_eq!(hint("pole", "1"), None);
        assert_eq!(hint("street", "Havnegade"), None);
    }
}
