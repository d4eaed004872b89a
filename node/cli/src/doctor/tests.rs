//! Each check finds its fault in a town that is otherwise healthy.

mod device_bindings;
mod list_texts;
mod part_rights;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{
    AccessScope, BrokenLink, ClusterStatus, Credential, CredentialState, CredentialType, DesiredValue, NodeStatus,
    Restore, RoleBinding, ShardStatus, SlowLink, Twin,
};
use kvarter_edge::plan::Right;
use kvarter_edge::served::ServedDevices;
use kvarter_kit::time::to_message;
use kvarter_records::kinds::alarm::text;
use kvarter_records::kinds::{connector, part, receiver};
use kvarter_records::{set, set_time};

use super::facts::{ConnectorRecord, PartInFile, ReceiverRecord, backup_arguments};
use super::profiles::LocalProfile;
use super::*;
use crate::cluster::parts::sample;

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

fn in_days(days: i64) -> Timestamp {
    NOW + SignedDuration::from_hours(24 * days)
}

/// `label` is `KEY=VALUE`, or empty.
fn binding(role: &str, client: &str, label: &str) -> RoleBinding {
    let labels = label.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned())).into_iter().collect();
    let scope = Some(AccessScope { labels, ..AccessScope::default() });
    RoleBinding { subject: format!("client:{client}"), role: role.to_owned(), scope, ..RoleBinding::default() }
}

fn receiver_with(error: &str, renewed: Timestamp) -> ReceiverRecord {
    let values =
        [set(receiver::RECEIVER, "on-call"), set(receiver::ERROR, error), set_time(receiver::RENEWED_AT, renewed)];
    let desired = values.map(|(attribute, value)| DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(value),
        ..DesiredValue::default()
    });
    ReceiverRecord::owning(Twin { desired: desired.into(), ..Twin::default() })
}

/// `bins` needs the role `gateway` for its own devices.
fn file_with_bins(is_for_one_server: bool) -> Vec<PartInFile> {
    let needed = [binding("gateway", "", "connector=bins"), binding("part", "", "part=bins")];
    vec![PartInFile {
        name: "bins".to_owned(),
        rights: needed.iter().map(Right::of).collect(),
        servers: Vec::from_iter(is_for_one_server.then(|| "kv1".to_owned())),
        settings_digest: String::new(),
        backup_arguments: None,
    }]
}

/// A profile whose authority ends in `days`.
fn trusting(days: i64) -> Vec<LocalProfile> {
    vec![LocalProfile { authorities: vec![(vec![1], in_days(days))], ..LocalProfile::default() }]
}

fn healthy() -> Facts {
    let node = NodeStatus { id: 1, name: "kv1".to_owned(), reachable: true, ..NodeStatus::default() };
    let status = ClusterStatus {
        nodes: vec![node],
        shards: vec![ShardStatus {
            leader: Some(1),
            replicas: vec![1, 2, 3],
            spare_nodes: Some(1),
            ..ShardStatus::default()
        }],
        latest_backup: Some(to_message(NOW)),
        latest_rehearsal: Some(to_message(in_days(-100))),
        ..ClusterStatus::default()
    };
    let bindings = vec![
        binding("admin", "anna", ""),
        binding("gateway", "edge-bins", ""),
        binding("part", "edge-bins", "part=bins"),
    ];
    Facts {
        now: NOW,
        status,
        sees_complaints: Ok(()),
        bindings: Ok(bindings),
        credentials: Ok(Vec::new()),
        parts: Ok(vec![sample("bins", NOW, Vec::new())]),
        connectors: Ok(Vec::new()),
        served: Ok(ServedDevices::default()),
        list_texts: Ok(texts::ListTexts::default()),
        town_alarms: Ok(Vec::new()),
        receivers: Ok(vec![receiver_with("", NOW)]),
        without_hand_back: Ok(None),
        plan: Ok(None),
        profiles: Ok(trusting(1_000)),
        newest_authority: Ok(vec![1]),
    }
}

fn diagnosis(change: impl FnOnce(&mut Facts)) -> Diagnosis {
    let mut facts = healthy();
    change(&mut facts);
    Diagnosis::new(checks::all(&facts))
}

/// The level and the check of each finding that is not healthy.
fn faults(change: impl FnOnce(&mut Facts)) -> Vec<String> {
    let found = diagnosis(change).0.into_iter().filter(|(_, finding)| finding.level != Level::Healthy);
    found.map(|(check, finding)| format!("{} {check}", finding.level.name())).collect()
}

#[test]
fn a_healthy_town_gets_a_list_of_the_checks() {
    let diagnosis = diagnosis(|_| {});
    assert_eq!(diagnosis.level().exit_code(), 0);
    assert!(diagnosis.text().starts_with("OK: 20 ok\n\nok        nodes: "), "{}", diagnosis.text());
}

#[test]
fn a_cluster_that_does_not_answer_is_critical_and_a_missing_profile_is_not() {
    let source = kvarter_api::ConnectError::NoEndpoints;
    let unanswered = ProfileError::Unanswered { endpoints: "kv1:7400".to_owned(), source };
    let finding = of_failure(unanswered.into());
    assert!(finding.level == Level::Critical && finding.text.contains("--endpoint"), "{finding:?}");
    assert_eq!(of_failure(ProfileError::Missing { file: "client.toml".into() }.into()).level, Level::Unknown);
}

#[test]
fn a_failed_read_is_reported_as_could_not_be_checked() {
    let error = ApiError::Unknown { reason: None, message: "no answer".to_owned() };
    assert_eq!(of_failure(error.into()).text, "could not be checked: no answer");
}

#[test]
fn only_replicas_that_are_known_to_be_up_to_date_and_connected_count() {
    assert_eq!(faults(|facts| facts.status.shards[0].spare_nodes = Some(0)), ["warning replicas"]);
    assert_eq!(faults(|facts| facts.status.shards[0].spare_nodes = None), ["critical replicas"]);
}

#[test]
fn a_shard_with_few_replicas_is_a_warning_and_critical_once_it_has_no_majority() {
    let with_two_replicas = |spare_nodes| {
        faults(|facts| {
            facts.status.shards[0].replicas.truncate(2);
            facts.status.shards[0].spare_nodes = spare_nodes;
        })
    };
    assert_eq!(with_two_replicas(Some(0)), ["warning replicas"]);
    assert_eq!(with_two_replicas(None), ["critical replicas"]);
}

#[test]
fn backups_without_a_key_or_a_confirmed_copy_of_it_are_a_warning() {
    for alarm in [part::text::BACKUP_UNENCRYPTED, part::text::BACKUP_KEY_UNCONFIRMED] {
        assert_eq!(faults(|facts| facts.town_alarms = Ok(vec![alarm.to_owned()])), ["warning backup"]);
    }
}

#[test]
fn a_broken_or_slow_link_is_a_warning() {
    assert_eq!(faults(|facts| facts.status.broken_links = vec![BrokenLink::default()]), ["warning links"]);
    assert_eq!(faults(|facts| facts.status.slow_links = vec![SlowLink::default()]), ["warning links"]);
}

#[test]
fn the_worst_finding_comes_first_and_decides_the_exit_code() {
    let diagnosis = diagnosis(|facts| {
        facts.status.latest_rehearsal = None;
        facts.status.latest_backup = None;
    });
    assert_eq!(diagnosis.summary(), "CRITICAL: 1 critical (backup), 1 warning (rehearsal), 18 ok");
    assert_eq!(diagnosis.level().exit_code(), 2);
    assert_eq!(diagnosis.json()["findings"][0]["check"], "backup");
}

#[test]
fn what_could_not_be_checked_is_never_healthy() {
    let forbidden = || Level::Unknown.of("forbidden");
    let hidden = |facts: &mut Facts| facts.sees_complaints = Err(forbidden());
    assert_eq!(faults(hidden), ["unknown nodes", "unknown certificates", "unknown history"]);
    assert_eq!(faults(|facts| facts.plan = Err(forbidden())), ["unknown rights"]);
    let with_warning = diagnosis(|facts| {
        facts.bindings = Err(forbidden());
        facts.status.shards[0].replicas = vec![1];
    });
    assert_eq!(with_warning.level().exit_code(), 3);
}

fn complain(facts: &mut Facts, complaint: &str) {
    facts.status.nodes[0].complaints = vec![complaint.to_owned()];
    facts.status.nodes[0].complaint_codes = vec![kvarter_records::sentences::complaint_code(complaint)];
}

#[test]
fn each_problem_in_the_status_is_reported_once() {
    let complaining = |complaint: &str| faults(|facts| complain(facts, complaint));
    assert_eq!(complaining(text::DISK_FILLING), ["warning nodes"]);
    assert_eq!(complaining(text::DISK_FULL), ["critical nodes"]);
    assert_eq!(complaining(text::MEMORY_SHORT), ["critical nodes"]);
    assert_eq!(complaining(&text::oidc_unusable("`oidc.ca` cannot be used")), ["warning nodes"]);
    assert_eq!(complaining(text::HISTORY_LACKS_ROOM), ["warning history"]);
    assert_eq!(complaining(&text::certificate_ends(NOW)), ["warning certificates"]);
    for expired in [text::certificate_expired(NOW), text::page_certificate_expired(NOW), text::authority_expired(NOW)] {
        assert_eq!(complaining(&expired), ["critical certificates"]);
    }
    assert_eq!(complaining(&text::client_certificate_ends("lamps", NOW)), [""; 0], "`credentials` has it");
    assert_eq!(faults(|facts| facts.status.restores = vec![Restore::default()]), ["critical nodes"]);
    assert_eq!(faults(|facts| facts.status.open_to_certificates = true), ["critical roles"]);
    assert_eq!(faults(|facts| facts.status.shards[0].replicas = vec![1]), ["warning replicas"]);
}

#[test]
fn a_complaint_is_classified_by_its_code_and_not_by_its_words() {
    let complaining = |complaint: &str, code: &str| {
        faults(|facts| {
            facts.status.nodes[0].complaints = vec![complaint.to_owned()];
            facts.status.nodes[0].complaint_codes = vec![code.to_owned()];
        })
    };
    assert_eq!(complaining("reworded", "certificate_expired"), ["critical certificates"]);
    assert_eq!(complaining("reworded", "authority_ends"), ["warning certificates"]);
    assert_eq!(complaining("reworded", "history_damaged"), ["warning history"]);
    assert_eq!(complaining(&text::certificate_expired(NOW), "disk_filling"), ["warning nodes"]);
}

#[test]
fn a_backup_must_be_recent_complete_and_rehearsed() {
    let old = |facts: &mut Facts| {
        facts.status.latest_backup = Some(to_message(in_days(-2)));
        complain(facts, text::BACKUP_OLD);
    };
    assert_eq!(faults(old), ["critical backup"]);
    assert_eq!(faults(|facts| facts.status.latest_backup = Some(to_message(in_days(57)))), ["critical backup"]);
    assert_eq!(faults(|facts| facts.status.latest_rehearsal = Some(to_message(in_days(57)))), ["warning rehearsal"]);
    assert_eq!(faults(|facts| facts.status.latest_backup_lacks = vec!["photos".to_owned()]), ["warning backup"]);
    assert_eq!(faults(|facts| facts.status.failed_backup = Some(to_message(NOW))), ["warning backup"]);
    assert_eq!(faults(|facts| facts.status.backups_undeleted_since = Some(to_message(NOW))), ["warning backup"]);
    assert_eq!(faults(|facts| facts.status.latest_rehearsal = Some(to_message(in_days(-200)))), ["warning rehearsal"]);
}

#[test]
fn a_backup_that_is_damaged_or_not_verified_in_time_is_not_sound() {
    let with =
        |change: kvarter_records::Change| faults(|facts| facts.parts = Ok(vec![sample("bins", NOW, vec![change])]));
    assert_eq!(with(set_time(part::VERIFICATION_DEADLINE, in_days(1))), [""; 0]);
    assert_eq!(with(set_time(part::VERIFICATION_DEADLINE, in_days(-1))), ["warning backup"]);
    assert_eq!(with(set(part::VERIFICATION_FAILURE, "no answer")), ["warning backup"]);
    assert_eq!(with(set(part::DAMAGED_OBJECTS, 1)), ["critical backup"]);
}

#[test]
fn a_part_needs_a_standby_unless_the_file_names_its_one_server() {
    let alone = |plan: Option<Vec<PartInFile>>| {
        faults(|facts| {
            facts.parts = Ok(vec![sample("bins", NOW, vec![set(part::STANDBY, "")])]);
            facts.bindings = Ok(Vec::new());
            facts.plan = Ok(plan);
        })
    };
    assert_eq!(alone(None), ["warning parts"]);
    assert_eq!(alone(Some(file_with_bins(false))), ["warning parts"]);
    assert_eq!(alone(Some(file_with_bins(true))), [""; 0]);
    assert_eq!(faults(|facts| facts.parts = Ok(vec![sample("bins", in_days(-1), Vec::new())])), ["critical parts"]);
}

#[test]
fn a_part_in_the_file_must_be_enrolled() {
    let found = faults(|facts| {
        facts.parts = Ok(Vec::new());
        facts.bindings = Ok(Vec::new());
        facts.plan = Ok(Some(file_with_bins(false)));
    });
    assert_eq!(found, ["critical parts"]);
}

fn served(twins: impl IntoIterator<Item = Twin>) -> ServedDevices {
    let mut served = ServedDevices::default();
    twins.into_iter().for_each(|twin| served.add(twin));
    served
}

#[test]
fn alarms_must_reach_somebody() {
    let with = |receivers: Vec<ReceiverRecord>| faults(|facts| facts.receivers = Ok(receivers));
    assert_eq!(with(Vec::new()), ["critical receivers"]);
    assert_eq!(with(vec![receiver_with("", in_days(-1))]), ["critical receivers"]);
    assert_eq!(with(vec![receiver_with("503", NOW), receiver_with("", NOW)]), ["warning receivers"]);
}

#[test]
fn a_credential_may_end_only_if_it_has_a_successor() {
    let certificate = |days| Credential {
        subject: "client:anna".to_owned(),
        r#type: CredentialType::Certificate.into(),
        state: CredentialState::Valid.into(),
        end_time: Some(to_message(in_days(days))),
        ..Credential::default()
    };
    assert_eq!(faults(|facts| facts.credentials = Ok(vec![certificate(3)])), ["warning credentials"]);
    assert_eq!(faults(|facts| facts.credentials = Ok(vec![certificate(300), certificate(3)])), [""; 0]);
    assert_eq!(faults(|facts| facts.profiles = Ok(trusting(60))), ["warning authority"]);
    assert_eq!(faults(|facts| facts.profiles = Ok(trusting(3))), ["critical authority"]);
    assert_eq!(faults(|facts| facts.newest_authority = Ok(vec![2])), ["warning authority"]);
    let ended = |state: CredentialState| Ok(vec![Credential { state: state.into(), ..certificate(-30) }]);
    assert_eq!(faults(|facts| facts.credentials = ended(CredentialState::Expired)), ["critical credentials"]);
    assert_eq!(faults(|facts| facts.credentials = ended(CredentialState::Revoked)), [""; 0]);
}

#[test]
fn a_device_that_cannot_be_handed_back_is_a_warning() {
    assert_eq!(faults(|facts| facts.without_hand_back = Ok(Some("quay/pump".to_owned()))), ["warning hand-back"]);
}

#[test]
fn an_edge_file_that_differs_from_the_running_parts_gives_only_a_parts_warning() {
    for (file, difference) in [(file_with_bins(false), "runs with other settings"), (Vec::new(), "lacks it")] {
        let found = diagnosis(|facts| {
            facts.parts = Ok(vec![sample("bins", NOW, vec![set(part::SETTINGS_DIGEST, "other")])]);
            facts.plan = Ok(Some(file));
        });
        assert_eq!(found.summary(), "WARNING: 1 warning (parts), 19 ok");
        assert!(found.text().contains(difference), "{}", found.text());
    }
}

#[test]
fn a_source_that_fails_is_a_warning() {
    let with = |status: connector::Status| {
        let (attribute, value) = set(connector::STATUS, status);
        let desired = DesiredValue { attribute: attribute.to_owned(), value: Some(value), ..DesiredValue::default() };
        let record = ConnectorRecord::owning(Twin { desired: vec![desired], ..Twin::default() });
        faults(|facts| facts.connectors = Ok(vec![record]))
    };
    assert_eq!(with(connector::Status::Failing), ["warning sources"]);
    assert_eq!(with(connector::Status::Stopped), [""; 0]);
}

#[test]
fn remedies_name_the_servers_the_place_and_the_key_of_the_file() {
    let mut file = file_with_bins(true);
    file[0].backup_arguments = backup_arguments(&"place = 's3://city/b'\nkey_file = '/etc/b.key'".parse().unwrap());
    let found = diagnosis(|facts| {
        facts.status.latest_rehearsal = None;
        facts.parts = Ok(vec![sample("bins", in_days(-1), Vec::new())]);
        facts.plan = Ok(Some(file));
    });
    for remedy in
        ["restore s3://city/b --key-file /etc/b.key --rehearse", "on kv1, which its `servers`", "-edge-portal"]
    {
        assert!(found.text().contains(remedy), "{}", found.text());
    }
}

#[test]
fn a_held_or_incomplete_upgrade_is_a_warning() {
    let hold = |facts: &mut Facts| facts.status.upgrade_held = Some(true);
    assert_eq!(faults(hold), ["warning upgrade"]);
    assert!(diagnosis(hold).text().contains("kvarter cluster upgrade finish"));
    let newer = NodeStatus { id: 2, reachable: true, release: "0.2.0".to_owned(), ..NodeStatus::default() };
    assert_eq!(faults(|facts| facts.status.nodes.push(newer)), ["warning upgrade"]);
}

#[test]
fn an_outdated_profile_gets_its_right_line_and_a_load_balancer_stands_for_all_nodes() {
    let found = |endpoints: &str, gone: &str| {
        let list = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let state = kvarter_api::v1::node_status::State::Member.into();
        let node = |api_address| NodeStatus { api_address, state, ..NodeStatus::default() };
        let mut facts = healthy();
        facts.status.nodes = list("kv1:1 kv4:1").into_iter().map(node).collect();
        let file = "client.toml".to_owned();
        facts.profiles =
            Ok(vec![LocalProfile { file, endpoints: list(endpoints), gone: list(gone), authorities: Vec::new() }]);
        profiles::check(&facts).unwrap().pop().map(|finding| finding.text)
    };
    assert_eq!(
        found("kv1:1 kv3:1", "kv3:1").unwrap(),
        "client.toml is out of date: no node is at kv3:1; it lacks kv4:1\n  write: endpoints = [\"kv1:1\", \"kv4:1\"]"
    );
    for healthy in ["kv4:1 kv1:1", "balancer:1", "kv1:1 balancer:1"] {
        assert_eq!(found(healthy, ""), None);
    }
}
