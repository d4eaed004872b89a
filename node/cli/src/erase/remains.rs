//! Says where a person's data can be outside of the cluster's state: `kvarter erase` cannot remove it there, and
//! `kvarter person show` cannot search there.

use jiff::tz::TimeZone;
use kvarter_api::v1::{Erasure, FoundReceiver};
use kvarter_conventions::short;
use kvarter_kit::time;
use serde_json::Value as Json;

use crate::json::fields;

/// A line for each known place that keeps what was found, with the time or the step that ends it.
pub(crate) fn lines(erasure: &Erasure, zone: &TimeZone) -> Vec<String> {
    let mut lines = Vec::new();
    for FoundReceiver { name, host, configured, .. } in &erasure.receivers {
        if *configured {
            lines.push(format!(
                "comes back: the notifier on {host} has this address in its receiver `{name}`, and writes it again when it \
                 runs. Remove the address from edge.toml or the notifier's own file on every server, reload it, and erase again"
            ));
        }
        lines.push(format!(
            "remains: in the name of the file `{name}.ADDRESS.ledger.json` in each notifier's state directory, and in the \
             notifiers' logs, until you delete them"
        ));
    }
    let mut histories = Vec::new();
    for value in erasure.values.iter().filter(|value| value.in_history) {
        histories.push(format!("the history of {} of {}", value.attribute, short(&value.twin)));
    }
    for receiver in &erasure.receivers {
        let record = short(&receiver.twin);
        histories.push(format!("the history of {record} and of its alarms, if release 0.2.0 or earlier has stored it"));
    }
    if histories.is_empty() {
        return lines;
    }
    if let Some(clean) = erasure.history_clean_time {
        let clean = time::show_message(clean, zone);
        lines.extend(histories.iter().map(|history| format!("remains: in {history}, until {clean} at the latest")));
    }
    lines.push(
        "remains: in backups of that history, for their `--keep-days` and two days longer than on the nodes; in \
         `history.copy_to` and in archives of the feed, until you delete those files"
            .to_owned(),
    );
    lines
}

/// The places that the search does not reach.
pub(crate) fn not_searched(erasure: &Erasure, zone: &TimeZone) -> Vec<String> {
    let end = erasure.history_clean_time.map(|clean| time::show_message(clean, zone));
    let end = end.map(|end| format!("; the nodes keep today's history until {end}")).unwrap_or_default();
    vec![
        format!(
            "history, archives and backups. History has no personal attributes, but it has earlier notes and other texts, \
             and the addresses of receivers that release 0.2.0 or earlier has stored{end}"
        ),
        "supports of ideas and ballots, which are stored without a name or an address, and what photos show".to_owned(),
        audit_log(erasure, zone),
        "commands, the titles of imports, the state of services, and the settings and logs of programs".to_owned(),
    ]
}

/// What the audit log can have about a person, and until when.
fn audit_log(erasure: &Erasure, zone: &TimeZone) -> String {
    let end = match erasure.audit_clean_time {
        Some(clean) => format!("until {} at the latest", time::show_message(clean, zone)),
        None => "for `audit.days`".to_owned(),
    };
    format!(
        "the audit log, which no erasure changes. An entry has the caller's pseudonym and network address, and any name \
         by which the call has selected devices. If release 0.3.0 or earlier has written it, it also has the labels of \
         registered devices, and if 0.2.0 or earlier has, any mail address in such a label. These remain on the nodes {end}, in backups for their `--keep-days` and two days longer, and in \
         exports of the log until you delete them"
    )
}

pub(crate) fn receivers_json(erasure: &Erasure) -> Vec<Json> {
    erasure.receivers.iter().map(|receiver| fields!(receiver: twin, name, host, configured)).collect()
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ErasedValue;

    use super::*;

    const RECORD: &str = "districts/city/devices/receiver-anna-1f";

    fn remains(erasure: Erasure) -> String {
        let history_clean_time = Some(prost_types::Timestamp { seconds: 1_800_000_000, nanos: 0 });
        lines(&Erasure { history_clean_time, ..erasure }, &TimeZone::UTC).join("\n")
    }

    #[test]
    fn an_address_comes_back_only_while_a_notifier_has_it() {
        for configured in [true, false] {
            let receiver =
                FoundReceiver { twin: RECORD.to_owned(), name: "anna".to_owned(), host: "kv1".to_owned(), configured };
            let said = remains(Erasure { receivers: vec![receiver], ..Erasure::default() });
            assert_eq!(said.contains("the notifier on kv1 has this address in its receiver `anna`"), configured);
            assert!(said.contains("the history of city/receiver-anna-1f and of its alarms"), "{said}");
            assert!(said.contains("until 2027-01-15") && said.contains("backups"), "{said}");
        }
    }

    #[test]
    fn history_is_named_only_for_values_that_it_has() {
        for in_history in [true, false] {
            let value = ErasedValue {
                twin: RECORD.to_owned(),
                attribute: "error".to_owned(),
                in_history,
                ..Default::default()
            };
            let said = remains(Erasure { values: vec![value], ..Erasure::default() });
            assert_eq!(said.contains("the history of error of city/receiver-anna-1f, until"), in_history);
        }
    }

    #[test]
    fn it_says_what_old_audit_entries_keep_and_until_when() {
        let audit_clean_time = Some(prost_types::Timestamp { seconds: 1_800_000_000, nanos: 0 });
        let said = not_searched(&Erasure { audit_clean_time, ..Erasure::default() }, &TimeZone::UTC).concat();
        assert!(said.contains("any mail address in such a label") && said.contains("until 2027-01-15"), "{said}");
    }
}
