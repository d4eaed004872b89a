//! Counts a shard's services, alarms, receivers of alarm notifications, and the programs that `kvarter edge` runs
//! beside the nodes (such as connectors). The counts are grouped by state, for metrics. Pure.
//!
//! Twins are looked up by kind, so the cost does not grow with the number of devices. Only the count of alarms depends
//! on the `alarms` service. The other counts show a fault even while that service is stopped or the alarm is shelved.

use std::collections::BTreeMap;

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::{self, alarm, receiver};
use kvarter_control::{AttributeKey, Kind as _, Mode, Value};
use kvarter_conventions::InDistrict as _;
use kvarter_conventions::alarm::is_shelved;
use kvarter_conventions::time::to_seconds;
use kvarter_model::part::RECORD_PREFIX;

use super::{parts, receivers};
use crate::kind::{Class, Kind};
use crate::twins::decide::SERVICE_GONE_US;
use crate::twins::setting;
use crate::twins::state::{ShardState, TwinRef};
use crate::{Catalog, DeviceNumber};

/// Counts grouped by a name, and within each name by a state or a severity.
pub type CountsByName = BTreeMap<String, BTreeMap<String, u64>>;

/// The health metrics of the whole installation, summed over the districts passed to `add`.
#[derive(Debug, Default)]
pub struct TownHealth {
    pub parts: CountsByName,
    /// Number of alarm receivers in each state. They are not counted by name, because they may be named after
    /// people.
    pub receivers: BTreeMap<&'static str, u64>,
    /// Number of services by kind and state.
    pub services: CountsByName,
    /// Number of active alarms that are not shelved, by rule and severity.
    pub alarms: CountsByName,
    /// Number of devices or other causes that the active, unshelved alarms cover, by rule and severity.
    pub alarm_members: CountsByName,
}

impl TownHealth {
    pub const RECEIVER_STATES: [&str; 3] = ["served", "failing", "unserved"];

    /// Adds the counts of one district, whose shard has this `state`. Districts that only hold the test devices of
    /// fault drills are skipped.
    pub fn add(&mut self, state: &ShardState, district: &str, catalog: &Catalog, now: Timestamp) {
        if !district.counts_for_town() {
            return;
        }
        for kind in catalog.kinds() {
            let add = match (kind.class, &*kind.name) {
                (Class::Service, _) => Self::add_service,
                (Class::Record, kinds::Part::NAME) => Self::add_part,
                (Class::Record, kinds::Receiver::NAME) => Self::add_receiver,
                (Class::Record, kinds::Alarm::NAME) => Self::add_alarm,
                _ => continue,
            };
            let twins = state.of_kind_in(&kind.name, district, DeviceNumber(0));
            twins.filter(|twin| !setting::is_closed(kind, *twin)).for_each(|twin| add(self, kind, twin, now));
        }
    }

    fn add_part(&mut self, kind: &Kind, record: TwinRef<'_>, now: Timestamp) {
        let Some(name) = record.name().strip_prefix(RECORD_PREFIX) else { return };
        let state = match parts::condition(kind, record, now) {
            None => "running",
            Some(condition) if condition.rule == "part_down" => "down",
            Some(_) => "failing",
        };
        count(&mut self.parts, name, state, 1);
    }

    fn add_receiver(&mut self, kind: &Kind, record: TwinRef<'_>, now: Timestamp) {
        let was_served = setting::value(kind, Some(record), receiver::RENEWED_AT.key.name).is_some();
        let state = match receivers::undelivered(kind, record, now) {
            None if was_served => "served",
            Some(condition) if condition.rule == "undelivered" => "failing",
            _ => "unserved",
        };
        *self.receivers.entry(state).or_default() += 1;
    }

    fn add_service(&mut self, kind: &Kind, twin: TwinRef<'_>, now: Timestamp) {
        count(&mut self.services, &kind.name, service_state(kind, twin, now), 1);
    }

    fn add_alarm(&mut self, kind: &Kind, record: TwinRef<'_>, now: Timestamp) {
        let value = |key: AttributeKey| setting::value(kind, Some(record), key.name);
        let shelved_until_s = value(alarm::SHELVED_UNTIL.key).and_then(|until| until.as_ref().number());
        let is_out_of_service = value(alarm::OUT_OF_SERVICE.key) == Some(&Value::Boolean(true));
        if is_shelved(shelved_until_s, is_out_of_service, to_seconds(now.0)) {
            return;
        }
        let rule = value(alarm::RULE.key).and_then(Value::text).unwrap_or_default();
        let severity = value(alarm::SEVERITY.key).and_then(Value::text).unwrap_or_default();
        count(&mut self.alarms, rule, severity, 1);
        if let Some(Value::Integer(members)) = value(alarm::MEMBER_COUNT.key) {
            count(&mut self.alarm_members, rule, severity, members.unsigned_abs());
        }
    }
}

fn service_state(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> &'static str {
    if setting::mode(kind, Some(twin)) == Mode::Off {
        return "off";
    }
    let condition = crate::service::conditions(kind, twin, now).next();
    let stepped_us = twin.state.service(twin.name()).map_or(0, |record| record.stepped_us.max(record.steered_us));
    match condition {
        Some(condition) if condition.rule == "service_failed" => "failed",
        _ if stepped_us == 0 => "waiting",
        _ if now.0.saturating_sub(stepped_us) >= SERVICE_GONE_US => "stopped",
        Some(_) => "problem",
        None => "running",
    }
}

fn count(counts: &mut CountsByName, name: &str, state: &str, number: u64) {
    let sum = counts.entry(name.to_owned()).or_default().entry(state.to_owned()).or_default();
    *sum = sum.saturating_add(number);
}
