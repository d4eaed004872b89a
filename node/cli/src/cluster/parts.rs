//! The parts of `kvarter edge`, as `kvarter cluster status` and `kvarter doctor` show them.

use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_access::Permission;
use kvarter_api::v1::{ClusterStatus, Twin};
use kvarter_api::{ApiError, Client, TwinSelection};
use kvarter_conventions::short;
use kvarter_edge::record::records;
use kvarter_kit::{or_empty, printable, time};
use kvarter_model::CITY;
use kvarter_records::kinds::alarm::text;
use kvarter_records::kinds::{self, connector, part};
use kvarter_records::parts::Condition;
use kvarter_records::{Kind as _, Record};
use serde_json::{Value as Json, json};

use crate::table::Table;

/// The status of the nodes must not wait long for a shard that is in trouble.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
const FAILURE_SHOWN_BYTES: usize = 600;

pub(crate) type PartRecord = Record<'static, kinds::Part>;

/// A part as `kvarter cluster status` shows it.
pub(crate) struct ShownPart {
    record: PartRecord,
    /// Why its source fails. The connector goes on trying, so this is no failure of the part.
    source_failure: Option<String>,
}

impl ShownPart {
    fn new(record: PartRecord, connectors: &[Twin]) -> Self {
        let source_failure = connectors.iter().find_map(|twin| {
            let source = Record::<kinds::Connector>::of(twin);
            let is_own = record.connector_name() == Some(source.label("connector"));
            let is_connected = twin.connectivity.as_ref().is_some_and(|connectivity| connectivity.connected);
            let is_failing = is_own && is_connected && source.is(connector::STATUS, connector::Status::Failing);
            is_failing.then(|| printable(source.text(connector::ERROR), FAILURE_SHOWN_BYTES))
        });
        Self { record, source_failure }
    }

    pub(super) fn trouble(&self, now: Timestamp) -> Option<String> {
        let of_source = |cause: &String| format!("the source of the part `{}` fails: {cause}", self.record.part_name());
        trouble(&self.record, now).or_else(|| self.source_failure.as_ref().map(of_source))
    }

    fn status(&self, now: Timestamp) -> &'static str {
        match self.record.condition(now) {
            Condition::Running if self.source_failure.is_some() => "source fails",
            condition => condition.name(),
        }
    }
}

/// Ordered by name.
pub(crate) async fn read(client: &Client) -> Result<Vec<PartRecord>, ApiError> {
    let twins = records(client, kinds::Part::NAME).await?;
    let mut parts: Vec<PartRecord> =
        twins.into_iter().map(PartRecord::owning).filter(PartRecord::is_enrolled).collect();
    parts.sort_by(|one, other| one.part_name().cmp(other.part_name()));
    Ok(parts)
}

/// `None` if the caller may read no twins, or they cannot be read at once. Makes no call that would be denied, since
/// denials fill the audit log.
pub(super) async fn read_if_possible(client: &Client, status: &ClusterStatus) -> Option<Vec<ShownPart>> {
    let Some(city) = status.districts.iter().find(|district| short(&district.name) == CITY) else {
        return Some(Vec::new());
    };
    if status.shards.iter().any(|shard| shard.shard == city.shard && shard.leader.is_none()) {
        return None;
    }
    let reading = async {
        let permissions = client.caller().await.ok()?.permissions;
        let may_read = permissions.iter().any(|it| it.permission == Permission::Read.name() && !it.scopes.is_empty());
        if may_read { read(client).await.ok() } else { None }
    };
    let parts = tokio::time::timeout(READ_TIMEOUT, Box::pin(reading)).await.ok()??;
    let has_connectors = parts.iter().any(|part| part.connector_name().is_some());
    let connectors = if has_connectors { connectors(client).await.unwrap_or_default() } else { Vec::new() };
    Some(parts.into_iter().map(|part| ShownPart::new(part, &connectors)).collect())
}

/// `None` if they cannot be read at once. They are in all districts, and the status names a shard without a leader.
async fn connectors(client: &Client) -> Option<Vec<Twin>> {
    tokio::time::timeout(READ_TIMEOUT, Box::pin(connector_twins(client))).await.ok()?.ok()
}

pub(crate) async fn connector_twins(client: &Client) -> Result<Vec<Twin>, ApiError> {
    let selection = TwinSelection { kind: Some(kinds::Connector::NAME.to_owned()), ..TwinSelection::default() };
    or_empty(client.twins(selection).collect().await)
}

/// What is wrong with a part, and what helps.
pub(crate) fn trouble(part: &PartRecord, now: Timestamp) -> Option<String> {
    let what = match part.condition(now) {
        Condition::Running => return None,
        Condition::Failing => {
            let cause = printable(part.text(part::LAST_FAILURE), FAILURE_SHOWN_BYTES);
            format!("keeps failing, so {}", text::part_failing(cause))
        }
        Condition::Nowhere => format!("runs nowhere: {}", text::PART_DOWN),
    };
    Some(format!("the part `{}` {what}", part.part_name()))
}

/// Where it runs, and who would take it over. The record of a part that runs nowhere may still name servers.
pub(crate) fn servers(part: &PartRecord, now: Timestamp) -> [Vec<&str>; 2] {
    if part.condition(now) == Condition::Nowhere {
        return [Vec::new(), Vec::new()];
    }
    [part::SERVER, part::STANDBY].map(|list| part.text(list).split(", ").filter(|name| !name.is_empty()).collect())
}

pub(super) fn table(parts: &[ShownPart], now: Timestamp, zone: &TimeZone) -> Table {
    let mut table = Table::new(&["PART", "RUNS ON", "STANDBY", "STATUS", "RESTARTS", "LAST FAILURE"]);
    for shown in parts {
        let part = &shown.record;
        let [servers, standby] =
            servers(part, now).map(|names| if names.is_empty() { "-".to_owned() } else { names.join(",") });
        let restarts = part.whole(part::RESTARTS).unwrap_or(0);
        let failure = match part.time(part::FAILED_AT) {
            Some(failed) => format!("{} {}", time::show(failed, zone), part.text(part::LAST_FAILURE)),
            None => "-".to_owned(),
        };
        table.row([&part.part_name(), &servers, &standby, &shown.status(now), &restarts, &failure]);
    }
    table
}

pub(super) fn json(shown: &ShownPart, now: Timestamp) -> Json {
    let part = &shown.record;
    let [servers, standby] = servers(part, now);
    json!({
        "name": part.part_name(),
        "sort": part.text(part::SORT),
        "status": part.condition(now).name(),
        "servers": servers,
        "standby": standby,
        "restarts": part.whole(part::RESTARTS).unwrap_or(0),
        "last_failure": part.text(part::LAST_FAILURE),
        "failure_time": part.time(part::FAILED_AT).map(|failed| failed.to_string()),
        "source_failure": shown.source_failure,
    })
}

/// The record of a connector that runs on `kv1`, and was renewed at `now`. A change replaces one of its values.
#[cfg(test)]
pub(crate) fn sample(name: &str, now: Timestamp, changes: Vec<kvarter_records::Change>) -> PartRecord {
    use kvarter_api::v1::{DesiredValue, Device};
    use kvarter_records::{parts, set, set_time};

    let mut values = std::collections::BTreeMap::from([
        set(part::STATUS, part::Status::Running),
        set(part::SORT, "connect"),
        set(part::SERVER, "kv1"),
        set(part::STANDBY, "kv2, kv3"),
        set_time(part::RENEWED_AT, now),
    ]);
    values.extend(changes);
    let desired = values.into_iter().map(|(attribute, value)| DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(value),
        ..DesiredValue::default()
    });
    let labels = [(parts::LABEL.to_owned(), name.to_owned())].into();
    let device =
        Device { name: kvarter_api::DeviceName::in_full(&parts::record_name(name)), labels, ..Device::default() };
    PartRecord::owning(Twin { device: Some(device), desired: desired.collect(), ..Twin::default() })
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{DesiredValue, Device};
    use kvarter_records::{set, set_time};

    use super::*;

    const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

    #[test]
    fn a_part_shows_its_servers_only_while_it_runs() {
        let failure = vec![
            set(part::STATUS, part::Status::Failing),
            set(part::RESTARTS, 4),
            set(part::LAST_FAILURE, "no broker"),
            set_time(part::FAILED_AT, NOW),
        ];
        let parts = [sample("bins", NOW, failure), sample("lamps", Timestamp::UNIX_EPOCH, Vec::new())];
        let parts = parts.map(|part| ShownPart::new(part, &[]));
        let shown = "\
PART   RUNS ON  STANDBY  STATUS   RESTARTS  LAST FAILURE
bins   kv1      kv2,kv3  failing  4         2027-01-15 08:00:00+00:00 no broker
lamps  -        -        nowhere  0         -";
        assert_eq!(table(&parts, NOW, &TimeZone::UTC).to_string(), shown);
        assert_eq!(json(&parts[0], NOW)["standby"], json!(["kv2", "kv3"]));
        assert!(parts[0].trouble(NOW).unwrap().ends_with(": no broker"));
        assert!(parts[1].trouble(NOW).unwrap().starts_with("the part `lamps` runs nowhere: "));
    }

    #[test]
    fn a_part_shows_the_failure_of_its_own_source_while_its_connector_is_connected() {
        let values = [set(connector::STATUS, connector::Status::Failing), set(connector::ERROR, "no broker")];
        let desired = values.map(|(attribute, value)| DesiredValue {
            attribute: attribute.to_owned(),
            value: Some(value),
            ..DesiredValue::default()
        });
        let device = Device { labels: [("connector".to_owned(), "bins".to_owned())].into(), ..Device::default() };
        let mut twins = [Twin { device: Some(device), desired: desired.into(), ..Twin::default() }];
        let shown = |name: &str, twins: &[Twin]| ShownPart::new(sample(name, NOW, Vec::new()), twins);
        assert_eq!(shown("bins", &twins).status(NOW), "running");
        twins[0].connectivity.get_or_insert_default().connected = true;
        assert_eq!(shown("bins", &twins).status(NOW), "source fails");
        assert_eq!(shown("bins", &twins).trouble(NOW).unwrap(), "the source of the part `bins` fails: no broker");
        assert_eq!(shown("lamps", &twins).trouble(NOW), None);
    }
}
