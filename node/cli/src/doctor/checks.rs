//! The checks of `kvarter doctor`. Pure. A new one is a function and a row in `CHECKS`.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::health::{BACKUP_AGE_MAX_S, BACKUP_AHEAD_MAX_S};
use kvarter_kit::{printable, time};
use kvarter_records::kinds::alarm::text;
use kvarter_records::kinds::{connector, part, receiver};
use kvarter_records::parts::Condition;

use super::Level::{Critical, Healthy, Warning};
use super::facts::Facts;
use super::{Finding, bindings, certificates, profiles, rights, texts};
use crate::cluster::can_stop::REPLICAS_MIN;
use crate::cluster::complaint::{Complaint, Topic, complaints_of};
use crate::cluster::nodes::name_of;
use crate::cluster::parts::PartRecord;
use crate::cluster::{concentration, links, parts, troubles_about};
use crate::role::OPEN_TO_CERTIFICATES;

const BACKUP_AGE_MAX: SignedDuration = SignedDuration::from_secs(BACKUP_AGE_MAX_S);
const AHEAD_MAX: SignedDuration = SignedDuration::from_secs(BACKUP_AHEAD_MAX_S);
const REHEARSAL_AGE_MAX: SignedDuration = SignedDuration::from_hours(183 * 24);
/// After this time without a renewal, no notifier serves a receiver.
const RECEIVER_SILENCE_MAX: SignedDuration = SignedDuration::from_secs(60);
const ERROR_SHOWN_BYTES: usize = 600;

/// What is wrong. The error says why that could not be found out.
pub(super) type Checked<'a> = Result<Vec<Finding>, &'a Finding>;
type Check = fn(&Facts) -> Checked<'_>;

/// The name of each check, and what holds if it finds nothing.
const CHECKS: [(&str, Check, &str); 20] = [
    ("nodes", nodes, "all answer, and none reports a problem"),
    ("links", links_between_nodes, "all running nodes can call each other, and fast enough"),
    ("replicas", replicas, "the town goes on when a node fails"),
    ("placement", placement, "no zone or machine is reported to hold the majority of a shard"),
    ("profile", profiles::check, "its endpoints lead to the present nodes"),
    ("roles", roles, "a certificate alone gives no admin's rights"),
    ("rights", rights::check, "no part and no other program is known to have more than it needs"),
    ("labels", texts::check, "none of the devices that you may read has one that seems to identify a person"),
    ("parts", running_parts, "none is down, failing, or lacks a standby that it could have"),
    ("sources", sources, "no connector reports that its source fails"),
    ("bindings", bindings::check, "no device is bound to a connector or a client that is gone"),
    (
        "backup",
        backup,
        "the latest one is complete and less than a day old, and no damage or failed deletion is reported",
    ),
    ("rehearsal", rehearsal, "a restore was rehearsed within half a year"),
    (
        "receivers",
        receivers,
        "no delivery has failed so far; `kvarter edge check` tries the mail server and the webhooks",
    ),
    ("certificates", certificates::served, "none of a node, a page or a part ends within 14 days"),
    ("authority", certificates::authority, "its certificate does not end within 90 days"),
    ("credentials", certificates::credentials, "none of the clients' ends within 14 days"),
    ("hand-back", hand_back, "all devices of automatic services can be handed back"),
    ("history", history, "no node deletes it early"),
    ("upgrade", upgrade, "none is held or incomplete"),
];

pub(super) fn all(facts: &Facts) -> Vec<(&'static str, Finding)> {
    let mut all = Vec::new();
    for (name, check, ok_text) in CHECKS {
        let mut findings = check(facts).unwrap_or_else(|unknown| vec![unknown.clone()]);
        if findings.is_empty() {
            findings.push(Healthy.of(ok_text));
        }
        all.extend(findings.into_iter().map(|finding| (name, finding)));
    }
    all
}

/// What `kvarter cluster status` reports, without what has a check of its own.
fn nodes(facts: &Facts) -> Checked<'_> {
    let status = &facts.status;
    let has_stopped = status.shards.iter().any(|shard| shard.stopped_since.is_some());
    let level = if has_stopped || waiting_since(facts).is_some() { Critical } else { Warning };
    let troubles = troubles_about(status, |topic| topic == Topic::Other);
    let mut findings: Vec<Finding> = troubles.into_iter().map(|trouble| level.of(trouble)).collect();
    let of_full = complaints_by_node(facts).into_iter().filter(|(complaint, _)| complaint.topic == Topic::Full);
    findings.extend(of_full.map(|(_, text)| Critical.of(text)));
    if let Some(restore) = status.unconfirmed_restore() {
        findings.push(Critical.of(if restore.holds_orders { text::RESTORE_HOLDS_ORDERS } else { text::RESTORE_WAITS }));
    }
    findings.extend(facts.sees_complaints.clone().err());
    Ok(findings)
}

/// The confirmed time, while a jump of the clocks waits.
pub(super) fn waiting_since(facts: &Facts) -> Option<Timestamp> {
    let calendar = facts.status.calendar?;
    calendar.jump_wait.and(calendar.confirmed_time).map(time::from_message)
}

/// Each complaint, and its text with the name of its node.
pub(super) fn complaints(facts: &Facts) -> Result<Vec<(Complaint<'_>, String)>, &Finding> {
    facts.sees_complaints.as_ref()?;
    Ok(complaints_by_node(facts))
}

/// The complaints that the caller can see. All callers see that a node is full.
fn complaints_by_node(facts: &Facts) -> Vec<(Complaint<'_>, String)> {
    let mut all = Vec::new();
    for node in &facts.status.nodes {
        let name = if node.name.is_empty() { format!("node {}", node.id) } else { node.name.clone() };
        for complaint in complaints_of(node) {
            let text = text::complaint(&name, complaint.text);
            all.push((complaint, text));
        }
    }
    all
}

fn history(facts: &Facts) -> Checked<'_> {
    let of_history = complaints(facts)?.into_iter().filter(|(complaint, _)| complaint.topic == Topic::History);
    Ok(of_history.map(|(_, text)| Warning.of(text)).collect())
}

fn upgrade(facts: &Facts) -> Checked<'_> {
    let status = &facts.status;
    let mut findings = Vec::new();
    let releases: BTreeSet<_> = status.nodes.iter().filter(|node| node.reachable).map(|node| &node.release).collect();
    if releases.len() > 1 {
        findings.push(Warning.of("the nodes run different releases\n  see RELEASE in `kvarter cluster status`"));
    }
    if status.upgrade_held() {
        findings.push(Warning.of(format!(
            "the cluster's version is held at {}\n  once you no longer need to roll back: kvarter cluster upgrade finish",
            status.cluster_version
        )));
    }
    Ok(findings)
}

fn replicas(facts: &Facts) -> Checked<'_> {
    let count = facts.status.shards.iter().map(|shard| shard.replicas.len()).min().unwrap_or(0);
    let lack = lack_of_replicas(facts);
    if count >= REPLICAS_MIN || lack.as_ref().is_some_and(|lack| lack.level == Critical) {
        return Ok(Vec::from_iter(lack));
    }
    let remedy = "use at least three nodes, and restart each with `replication_factor = 3` in its settings";
    Ok(vec![Warning.of(format!("a shard has only {count}, so it stops when a node fails\n  {remedy}"))])
}

/// Only replicas that are up to date and connected protect anything.
fn lack_of_replicas(facts: &Facts) -> Option<Finding> {
    let status = &facts.status;
    let hint = "see `nodes` and `links`";
    match status.shards.iter().map(|shard| shard.spare_nodes).min()? {
        None => Some(Critical.of(format!("a shard has no majority that is up to date and connected\n  {hint}"))),
        Some(0) => {
            let needed: BTreeSet<u64> = status.shards.iter().flat_map(|shard| shard.needed_nodes.clone()).collect();
            let names: Vec<String> = needed.into_iter().map(|id| name_of(status, id)).collect();
            let which = if names.is_empty() { "one more node".to_owned() } else { names.join(" or ") };
            Some(Warning.of(format!("a shard may stop if {which} fails\n  {hint}")))
        }
        Some(_) => None,
    }
}

fn links_between_nodes(facts: &Facts) -> Checked<'_> {
    Ok(links::troubles(&facts.status).into_iter().map(|trouble| Warning.of(trouble)).collect())
}

fn placement(facts: &Facts) -> Checked<'_> {
    let with_remedy = |warning: String| Warning.of(format!("{warning}\n  {}", concentration::REMEDY));
    Ok(concentration::warnings(&facts.status).into_iter().map(with_remedy).collect())
}

fn roles(facts: &Facts) -> Checked<'_> {
    Ok(Vec::from_iter(facts.status.open_to_certificates.then(|| Critical.of(OPEN_TO_CERTIFICATES))))
}

fn running_parts(facts: &Facts) -> Checked<'_> {
    let enrolled = facts.parts.as_ref()?;
    let in_file = facts.parts_in_file().unwrap_or_default();
    let mut findings = Vec::new();
    for name in in_file.iter().map(|part| &part.name) {
        if enrolled.iter().all(|part| part.part_name() != name) {
            findings.push(Critical.of(format!("the part `{name}` is not enrolled\n  kvarter edge enrol")));
        }
    }
    for part in enrolled {
        let name = part.part_name();
        let allowed = in_file.iter().find(|part| part.name == name).map(|part| part.servers.as_slice());
        let is_for_one_server = matches!(allowed, Some([_]));
        findings.extend(facts.difference(name).map(|difference| Warning.of(format!("the part `{name}` {difference}"))));
        let [servers, standby] = parts::servers(part, facts.now);
        if part.condition(facts.now) == Condition::Nowhere {
            findings.push(Critical.of(format!("the part `{name}` runs nowhere\n  {}", troubleshooting_hint(allowed))));
        } else if let Some(trouble) = parts::trouble(part, facts.now) {
            let runs_elsewhere = servers.len() > 1;
            findings.push(if runs_elsewhere { Warning.of(trouble) } else { Critical.of(trouble) });
        } else if servers.len() == 1 && standby.is_empty() && !is_for_one_server {
            findings.push(Warning.of(format!(
                "the part `{name}` runs on {}, and has no standby\n  start `kvarter edge` on another server; if \
                 `servers` in edge.toml allows only this one, name that file with --config",
                servers[0]
            )));
        }
    }
    Ok(findings)
}

/// `allowed` are the `servers` of a part that runs nowhere, if the file has it.
fn troubleshooting_hint(allowed: Option<&[String]>) -> String {
    let servers = match allowed {
        None => "a server that its `servers` in edge.toml allows".to_owned(),
        Some([]) => "a server".to_owned(),
        Some(named) => format!("{}, which its `servers` names", named.join(" or ")),
    };
    format!(
        "start or reload `kvarter edge` on {servers}; its log says why the part does not start: \
         journalctl -u kvarter-edge -u kvarter-edge-portal"
    )
}

fn sources(facts: &Facts) -> Checked<'_> {
    let mut findings = Vec::new();
    for record in facts.connectors.as_ref()?.iter().filter(|it| it.is(connector::STATUS, connector::Status::Failing)) {
        let cause = printable(record.text(connector::ERROR), ERROR_SHOWN_BYTES);
        let remedy = "`kvarter edge check` on a server tries its address and its password";
        findings.push(Warning.of(format!("the source of {} fails: {cause}\n  {remedy}", record.name())));
    }
    Ok(findings)
}

fn backup(facts: &Facts) -> Checked<'_> {
    let status = &facts.status;
    let mut findings = Vec::new();
    match status.latest_backup.map(time::from_message) {
        None => {
            findings.push(Critical.of("there is none\n  add `[backup]` to edge.toml or `backup.to` to the chart's values, or run `kvarter backup PLACE --key-file FILE`"))
        }
        Some(begun) if facts.now.duration_since(begun) > BACKUP_AGE_MAX => findings.push(Critical.of(text::BACKUP_OLD)),
        Some(begun) if begun.duration_since(facts.now) > AHEAD_MAX => findings.push(Critical.of(text::BACKUP_AHEAD)),
        Some(_) => {}
    }
    findings.extend(status.failed_backup.map(|_time| Warning.of(text::BACKUP_FAILS)));
    findings.extend(status.backups_undeleted_since.map(|_time| Warning.of(text::BACKUP_UNDELETED)));
    if !status.latest_backup_lacks.is_empty() {
        let lacks = status.latest_backup_lacks.join(", ");
        let remedy = format!("`kvarter check-backup {}` says why", facts.backup_arguments());
        findings.push(Warning.of(format!("the latest one lacks: {lacks}\n  {remedy}")));
    }
    let alarms = facts.town_alarms.as_deref().unwrap_or_default();
    for risk in [part::text::BACKUP_UNENCRYPTED, part::text::BACKUP_KEY_UNCONFIRMED, part::text::BACKUP_BESIDE_PORTAL] {
        if alarms.iter().any(|alarm| alarm.contains(risk)) {
            findings.push(Warning.of(risk));
        }
    }
    match facts.town_alarms.as_ref().and(facts.parts.as_ref()) {
        Ok(enrolled) => findings.extend(enrolled.iter().flat_map(|record| verification(record, facts.now))),
        Err(unknown) => findings.push(unknown.clone()),
    }
    Ok(findings)
}

/// What the backup part has found by verifying the latest backup. Other parts have no findings.
fn verification(record: &PartRecord, now: Timestamp) -> Vec<Finding> {
    let mut findings = Vec::new();
    if record.whole(part::DAMAGED_OBJECTS).is_some_and(|count| count > 0) {
        findings.push(Critical.of(text::BACKUP_DAMAGED));
    }
    let is_overdue = record.time(part::VERIFICATION_DEADLINE).is_some_and(|deadline| deadline < now);
    let cause = printable(record.text(part::VERIFICATION_FAILURE), ERROR_SHOWN_BYTES);
    match (is_overdue, cause.is_empty()) {
        (true, true) => findings.push(Warning.of(text::BACKUP_UNVERIFIED)),
        (true, false) => findings.push(Warning.of(text::backup_unreadable(cause))),
        (false, false) => findings.push(Warning.of(format!("its verification waits for the store: {cause}"))),
        (false, true) => {}
    }
    findings
}

fn rehearsal(facts: &Facts) -> Checked<'_> {
    let fault = match facts.status.latest_rehearsal.map(time::from_message) {
        None => "no restore was ever rehearsed".to_owned(),
        Some(latest) if latest.duration_since(facts.now) > AHEAD_MAX => {
            "the last rehearsal is dated in the future".to_owned()
        }
        Some(latest) if facts.now.duration_since(latest) > REHEARSAL_AGE_MAX => {
            format!("a restore was last rehearsed at {}", facts.show(latest))
        }
        Some(_) => return Ok(Vec::new()),
    };
    let command = format!("kvarter restore {} --rehearse --profile ADMIN", facts.backup_arguments());
    Ok(vec![Warning.of(format!("{fault}\n  with an admin's profile as ADMIN: {command}"))])
}

fn receivers(facts: &Facts) -> Checked<'_> {
    let all = facts.receivers.as_ref()?;
    if all.is_empty() {
        let text = "alarms reach nobody\n  add a `[[notifier.receiver]]` to edge.toml, or run `kvarter alarm notify`";
        return Ok(vec![Critical.of(text)]);
    }
    let mut faults = Vec::new();
    for record in all {
        let renewed = record.time(receiver::RENEWED_AT).unwrap_or(record.registered_at());
        let cause = if facts.now.duration_since(renewed) > RECEIVER_SILENCE_MAX {
            text::no_notifier(record.name())
        } else {
            printable(record.text(receiver::ERROR), ERROR_SHOWN_BYTES)
        };
        if !cause.is_empty() {
            faults.push(text::undelivered(record.text(receiver::RECEIVER), cause));
        }
    }
    let level = if faults.len() == all.len() { Critical } else { Warning };
    Ok(faults.into_iter().map(|fault| level.of(fault)).collect())
}

fn hand_back(facts: &Facts) -> Checked<'_> {
    Ok(facts.without_hand_back.as_ref()?.iter().map(|warning| Warning.of(warning)).collect())
}
