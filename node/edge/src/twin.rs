//! A part's twin: its name, and its content as supervisors read and write it. What they write is decided in `lease`.

use kvarter_api::v1::{Device, PatchDesiredRequest, Twin};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::name_part;
use kvarter_kit::time;
use kvarter_records::kinds::part::Status;
use kvarter_records::kinds::{self, part};
pub(crate) use kvarter_records::rows::part::Instances as Instance;
use kvarter_records::{Record, new_record, parts, patch, set, set_time};
use serde_json::json;

use crate::plan::PlannedPart;

/// The statuses of an [`Instance`].
pub(crate) const RUNNING: &str = "running";
pub(crate) const FAILING: &str = "failing";
pub(crate) const STANDBY: &str = "standby";

/// Capacity of the twin.
pub(crate) const INSTANCES_MAX: usize = 16;
pub(crate) const SERVER_BYTES_MAX: usize = 63;
pub(crate) const FAILURE_BYTES_MAX: usize = 600;

/// The full name of the twin of `part`.
pub(crate) fn twin_name(part: &str) -> String {
    DeviceName::in_full(&parts::record_name(part))
}

/// The twin of a part that has not run yet. It has no `holder`, so registering it again frees no lease.
pub(crate) fn new_twin(planned: &PlannedPart) -> Device {
    let name = &planned.settings.name;
    let content = [set(part::STATUS, Status::Waiting), set(part::SORT, planned.sort.table)];
    let alias = planned.settings.table.get("name").and_then(toml::Value::as_str);
    let alias = alias.map(|alias| (parts::ALIAS_LABEL.to_owned(), name_part(alias)));
    let labels = std::iter::once((parts::LABEL.to_owned(), name.clone())).chain(alias).collect();
    // Alarms name their source by its title.
    Device { labels, title: Some(name.clone()), ..new_record::<kinds::Part>(&twin_name(name), content) }
}

/// A [`new_twin`] as it is registered: with the cluster's time, from which its alarm counts.
pub(crate) fn dated(twin: &Device, client: &Client) -> Device {
    let mut twin = twin.clone();
    let (attribute, value) = set_time(part::RENEWED_AT, time::of(client.clock()));
    twin.properties.insert(attribute.to_owned(), value);
    twin
}

/// The attributes of the kind `part` that supervisors change. Times are seconds since 1970, by the cluster's time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Content {
    pub(crate) version: u64,
    pub(crate) status: Option<Status>,
    pub(crate) restarts: i64,
    pub(crate) last_failure: String,
    pub(crate) failed_s: i64,
    pub(crate) holder: String,
    pub(crate) renewed_s: i64,
    pub(crate) renewals: i64,
    pub(crate) instances: Vec<Instance>,
    pub(crate) settings_digest: String,
    pub(crate) certificate_end_s: Option<i64>,
}

impl Content {
    pub(crate) fn of(twin: &Twin) -> Self {
        let record = Record::<kinds::Part>::of(twin);
        Self {
            version: twin.version,
            status: record.get(part::STATUS),
            restarts: record.whole(part::RESTARTS).unwrap_or(0),
            last_failure: record.text(part::LAST_FAILURE).to_owned(),
            failed_s: record.whole(part::FAILED_AT).unwrap_or(0),
            holder: record.text(part::LEASE_HOLDER).to_owned(),
            renewed_s: record.whole(part::RENEWED_AT).unwrap_or(0),
            renewals: record.whole(part::RENEWALS).unwrap_or(0),
            instances: record.rows::<Instance>(None),
            settings_digest: record.text(part::SETTINGS_DIGEST).to_owned(),
            certificate_end_s: record.whole(part::CERTIFICATE_ENDS_AT),
        }
    }

    /// Writes it to the twin with the full `name`, unless that has another version by then.
    pub(crate) fn to_request(&self, name: &str) -> PatchDesiredRequest {
        let cells = |row: &Instance| [json!(row.server), json!(row.status), json!(row.seen_at)];
        let instances: serde_json::Value = self.instances.iter().flat_map(cells).collect();
        let changes = [
            set(part::STATUS, self.status.unwrap_or(Status::Waiting)),
            set(part::SERVER, &self.servers()),
            set(part::STANDBY, &self.servers_with(&[STANDBY])),
            set(part::RESTARTS, self.restarts),
            set(part::LAST_FAILURE, &self.last_failure),
            set(part::FAILED_AT, self.failed_s),
            set(part::LEASE_HOLDER, &self.holder),
            set(part::RENEWED_AT, self.renewed_s),
            set(part::RENEWALS, self.renewals),
            set(part::INSTANCES, &instances.to_string()),
            set(part::SETTINGS_DIGEST, &self.settings_digest),
        ];
        let certificate = self.certificate_end_s.map(|end_s| set(part::CERTIFICATE_ENDS_AT, end_s));
        let changes = changes.into_iter().chain(certificate);
        PatchDesiredRequest { if_version: self.version, ..patch(name, changes) }
    }

    /// Where the part runs or restarts.
    pub(crate) fn servers(&self) -> String {
        self.servers_with(&[RUNNING, FAILING])
    }

    fn servers_with(&self, statuses: &[&str]) -> String {
        let rows = self.instances.iter().filter(|row| statuses.contains(&row.status.as_str()));
        rows.map(|row| row.server.as_str()).collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_of_a_part_twin_reads_back_unchanged() {
        let row = |server: &str, status: &str| Instance { server: server.into(), status: status.into(), seen_at: 90 };
        let content = Content {
            version: 7,
            status: Some(Status::Failing),
            restarts: 2,
            last_failure: "no broker".to_owned(),
            failed_s: 80,
            holder: "1f".to_owned(),
            renewed_s: 90,
            renewals: 5,
            instances: vec![row("kv1", FAILING), row("kv2", STANDBY), row("kv3", STANDBY)],
            settings_digest: "2e".to_owned(),
            certificate_end_s: Some(99),
        };
        let request = content.to_request(&twin_name("bins"));
        assert_eq!(request.name, "districts/city/devices/part-bins");
        let twin = Twin { version: request.if_version, desired: request.set, ..Twin::default() };
        assert_eq!(Content::of(&twin), content);
        let record = Record::<kinds::Part>::of(&twin);
        assert_eq!([record.text(part::SERVER), record.text(part::STANDBY)], ["kv1", "kv2, kv3"]);
    }
}
