//! Each method, with each role, on own and on foreign twins. A method that the node serves and the table lacks fails it.
use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_access::Role;
use kvarter_api::v1::IssueCommandRequest;
use prost_reflect::DescriptorPool;
use tonic::Code;

use super::reflected::Reflected;
use super::{Program, device, name, register};
use crate::lamps::set_level;
use crate::test_harness::ProcessCluster;

const OWN: &str = "quay/lamp-1";
const SCOPE: &str = "--district quay --kind luminaire,loud_reports,noise,citizen_reports";
/// Each is outside of the scope for one reason, and has a name that does not exist beside it.
const FOREIGN: [(&str, &str); 3] = [
    ("foreign/lamp-1", "absent/lamp-1"),
    ("quay/foreign-kind", "quay/absent-kind"),
    ("quay/foreign-label", "quay/absent-label"),
];

const ALL: &str = "reader gateway operator crew engineer auditor admin service notifier portal ocpp files vendor backup maintainer part discloser";
const READERS: &str = "reader gateway operator crew engineer admin service notifier vendor discloser";
/// The portal, the connectors for OCPP and files, and parts read only some kinds.
const ANY_READERS: &str =
    "reader gateway operator crew engineer admin service notifier portal ocpp files vendor part discloser";
const INSPECTORS: &str = "reader gateway operator crew engineer admin service notifier vendor maintainer discloser";
const STEERERS: &str = "operator admin vendor";

/// `TWIN` stands for a twin's name, `DEVICE` for its last part, `DISTRICT` and `SHARD` for its place.
struct Rule {
    method: &'static str,
    /// One request on each line.
    request: &'static str,
    /// The roles that are served.
    roles: &'static str,
    /// A binding with a scope is not enough.
    needs_whole_city: bool,
    /// What a call that is served answers: the code, and a part of the text.
    served: (Code, &'static str),
}

fn rule(method: &'static str, roles: &'static str, request: &'static str) -> Rule {
    Rule { method, request, roles, needs_whole_city: false, served: (Code::Ok, "") }
}

impl Rule {
    fn for_whole_city(self) -> Self {
        Self { needs_whole_city: true, ..self }
    }

    fn answers(self, code: Code, text: &'static str) -> Self {
        Self { served: (code, text), ..self }
    }
}

fn rules_of_the_cluster() -> Vec<Rule> {
    let grant = r#"{"binding": {"subject": "client:x", "role": "reader", "scope": {"districts": ["districts/quay"], "kinds": ["noise"], "labels": {"vendor": "a"}}}}"#;
    let token = r#"{"subject": "client:x", "tokenSha256": "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}"#;
    let kind = r#"{"kind": {"name": "fountain", "description": "A fountain.", "source": "none"}}"#;
    let no_node = |method| {
        rule(method, "admin maintainer", r#"{"node": 99}"#).for_whole_city().answers(Code::NotFound, "there is no node")
    };
    vec![
        rule("AccessService/GetCaller", ALL, "{}"),
        rule(
            "AccessService/GetPerson",
            "operator crew auditor admin notifier portal ocpp",
            r#"{"subject": "person:3f9a01c2b7de"}"#,
        ),
        rule("AccessService/ListBindings", ALL, "{}"),
        rule("AccessService/ExplainAccess", ALL, r#"{"permission": "read"}"#),
        rule("AccessService/GrantRole", "admin", grant),
        rule("AccessService/RevokeRole", "admin", r#"{"subject": "client:x", "role": "reader"}"#),
        rule("AccessService/ListCredentials", "admin auditor", "{}").for_whole_city(),
        rule("AccessService/AddCredential", "admin", token).for_whole_city(),
        rule("AccessService/RevokeCredentials", "admin", r#"{"subject": "client:y"}"#).for_whole_city(),
        rule("HistoryService/GetSummaryPolicy", READERS, "{}").for_whole_city(),
        rule("HistoryService/UpdateSummaryPolicy", "admin", "{}").for_whole_city(),
        rule("AccessService/ErasePersonalData", "admin", r#"{"text": "nobody"}"#).for_whole_city(),
        rule("AccessService/DeclarePersonal", "admin", "{}").for_whole_city(),
        rule("AccessService/EraseReadings", "admin", r#"{"device": "TWIN"}"#).for_whole_city(),
        rule("AccessService/DisclosePersonalData", "admin", r#"{"text": "nobody"}"#).for_whole_city(),
        rule("AuditService/ListAuditEntries", "admin auditor", "{}").for_whole_city(),
        rule("ClusterAdmin/GetClusterStatus", ALL, "{}"),
        rule("ClusterAdmin/ListLocalReplicas", INSPECTORS, "{}").for_whole_city(),
        rule("ClusterAdmin/ListLocalActors", INSPECTORS, "{}").for_whole_city(),
        rule("ClusterAdmin/GetNodeReport", "admin maintainer", "{}").for_whole_city(),
        rule("ClusterAdmin/BackUpShard", "admin backup", r#"{"shard": 1}"#).for_whole_city(),
        rule("ClusterAdmin/NoteBackup", "admin backup", r#"{"beginTime": "2026-01-01T00:00:00Z"}"#).for_whole_city(),
        rule("ClusterAdmin/ConfirmBackupKey", "admin", "{}").for_whole_city().answers(Code::NotFound, "no backup"),
        rule("ClusterAdmin/NotePortalStore", "operator engineer admin portal", "{}").for_whole_city(),
        rule("ClusterAdmin/ListBackupFiles", "admin backup", "{}").for_whole_city(),
        rule("ClusterAdmin/ReadBackupFile", "admin backup", r#"{"shard": 1}"#).for_whole_city(),
        rule("ClusterAdmin/ConfirmRestore", "admin", "{}").for_whole_city().answers(Code::NotFound, "not restored"),
        rule("ClusterAdmin/ConfirmTime", "admin maintainer", "{}")
            .for_whole_city()
            .answers(Code::InvalidArgument, "is required"),
        rule("ClusterAdmin/HoldUpgrade", "admin maintainer", "{}").for_whole_city(),
        rule("ClusterAdmin/FinishUpgrade", "admin maintainer", "{}").for_whole_city(),
        no_node("ClusterAdmin/DrainNode"),
        no_node("ClusterAdmin/RemoveNode"),
        no_node("ClusterAdmin/DeclareNodeLost"),
        no_node("ClusterAdmin/RebuildNode"),
        rule("KindService/GetKind", ALL, r#"{"name": "pump"}"#),
        rule("KindService/ListKinds", ALL, "{}"),
        rule("KindService/RecogniseTexts", ALL, r#"{"texts": ["reports nothing"]}"#),
        rule("KindService/PutKind", "engineer admin", kind).for_whole_city(),
        rule("KindService/DeleteKind", "engineer admin", r#"{"name": "fountain"}"#).for_whole_city(),
        rule("PageService/OpenPage", ANY_READERS, "{}"),
        rule("PageService/CreatePersonalLink", "admin", r#"{"person": "person:x"}"#).for_whole_city(),
        rule("PageService/LogOut", ALL, "{}").answers(Code::FailedPrecondition, "has no session"),
    ]
}

fn rules_of_twins() -> Vec<Rule> {
    let command = r#"{"name": "TWIN/commands/first"}"#;
    let issue = r#"{"device": "TWIN", "requestId": "second", "holdTime": "60s", "action": "set_level", "arguments": [{"name": "level", "value": {"number": 50}}]}"#;
    let issue_all = r#"{"parent": "districts/-", "kind": "luminaire", "requestId": "all", "dryRun": true, "holdTime": "60s", "action": "set_level", "arguments": [{"name": "level", "value": {"number": 50}}]}"#;
    let connect = concat!(r#"{"open": {}}"#, "\n", r#"{"attach": {"devices": [{"device": "TWIN"}]}}"#);
    let import = r#"{"parent": "districts/DISTRICT", "readings": [{"device": "DEVICE", "attribute": "dimmingLevel", "observeTime": "2025-01-01T00:00:00Z", "value": {"number": 5}}]}"#;
    let extend = r#"{"parent": "districts/DISTRICT", "id": "lamps", "readings": [{"device": "DEVICE", "attribute": "dimmingLevel", "observeTime": "2025-01-02T00:00:00Z", "value": {"number": 5}}]}"#;
    // A CSV file with the row `quay/lamp-1,luminaire,a`.
    let list = r#"{"content": "ZGV2aWNlLGtpbmQsdmVuZG9yCnF1YXkvbGFtcC0xLGx1bWluYWlyZSxhCg=="}"#;
    let service = r#"{"name": "districts/DISTRICT/devices/loud-reports", "kind": "loud_reports"}"#;
    let step = r#"{"name": "districts/DISTRICT/devices/loud-reports", "kind": "loud_reports", "expected": {"shard": SHARD}, "cursor": {"shard": SHARD}}"#;
    let patch = r#"{"name": "TWIN", "priority": "PRIORITY", "holdTime": "60s", "set": [{"attribute": "dimmingLevel", "value": {"number": 30}}]}"#;
    let registration = r#"{"devices": [{"name": "TWIN", "kind": "luminaire", "labels": {"vendor": "a"}}]}"#;
    let preview = r#"{"plan": {"parent": "districts/-", "kind": "luminaire", "holdTime": "60s", "action": "set_level", "arguments": [{"name": "level", "value": {"number": 50}}]}}"#;
    let start = r#"{"requestId": "DISTRICT-DEVICE", "plan": {"devices": ["TWIN"], "kind": "luminaire", "holdTime": "60s", "action": "set_level", "arguments": [{"name": "level", "value": {"number": 50}}]}}"#;
    let check = r#"{"services": [{"name": "districts/DISTRICT/devices/lighting", "kind": "lighting"}]}"#;
    let gains = r#"{"names": ["TWIN"], "borderTimes": ["2025-01-01T00:00:00Z", "2099-01-01T00:00:00Z"]}"#;
    let no_order =
        |method, roles| rule(method, roles, r#"{"name": "TWIN"}"#).answers(Code::NotFound, "there is no order");
    vec![
        rule("CommandService/GetCommand", READERS, command),
        rule("CommandService/WatchCommand", READERS, command),
        rule("CommandService/IssueCommand", STEERERS, issue),
        rule("CommandService/IssueCommands", STEERERS, issue_all).answers(Code::Ok, "devices/lamp-1"),
        // A vendor cancels only its own.
        rule("CommandService/CancelCommand", "operator admin", command),
        rule("DeviceGateway/Connect", "gateway admin", connect).answers(Code::Ok, "shard"),
        rule("FeedService/Subscribe", ANY_READERS, "{}"),
        rule("ImportService/ImportReadings", "engineer admin", import),
        rule("ImportService/ExtendImport", "engineer admin", extend),
        rule("ImportService/ListImports", READERS, r#"{"parent": "districts/-"}"#).answers(Code::Ok, "lamps"),
        rule("ImportService/UndoImport", "engineer admin", r#"{"parent": "districts/DISTRICT", "id": "lamps"}"#),
        rule("ImportService/PreviewList", "gateway engineer admin", list).answers(Code::Ok, "UNCHANGED"),
        rule("ImportService/CheckRegistrations", ANY_READERS, registration),
        rule("MapService/WatchMap", READERS, "{}").answers(Code::Ok, OWN),
        rule("OrderService/PreviewOrder", STEERERS, preview).answers(Code::Ok, "devices/lamp-1"),
        rule("OrderService/StartOrder", STEERERS, start),
        rule("OrderService/ListOrders", READERS, "{}").answers(Code::Ok, "devices/order-"),
        no_order("OrderService/GetOrder", ANY_READERS),
        no_order("OrderService/HaltOrder", STEERERS),
        no_order("OrderService/UndoOrder", STEERERS),
        rule("ServiceResults/CheckInputs", READERS, check).answers(Code::Ok, OWN),
        rule("ServiceResults/ListGains", READERS, gains).answers(Code::Ok, "retentionDays"),
        rule("AvailabilityService/TakeOutOfService", "operator admin", r#"{"name": "TWIN", "dryRun": true}"#),
        rule("AvailabilityService/PutBackInService", "operator admin", r#"{"name": "TWIN"}"#),
        rule(
            "AvailabilityService/SetExemption",
            "operator admin",
            r#"{"name": "TWIN", "service": "lighting", "exempt": false}"#,
        ),
        rule("WarningService/ListWarnings", ANY_READERS, r#"{"incident": "TWIN"}"#),
        rule("WarningService/PrepareWarning", READERS, r#"{"step": "TWIN", "messageType": "Alert"}"#)
            .answers(Code::NotFound, "is no incident_step"),
        rule("ServiceSteps/StepService", "service admin", step),
        rule("ServiceSteps/GetServiceInputs", "service admin", service),
        rule("ServiceSteps/GetServiceState", "service admin", r#"{"name": "districts/DISTRICT/devices/loud-reports"}"#),
        rule("OpenDataService/ListPublishedTwins", READERS, r#"{"dataSet": "TWIN"}"#)
            .answers(Code::NotFound, "no data set"),
        rule("OpenDataService/GetPublishedHistory", READERS, r#"{"dataSet": "TWIN"}"#)
            .answers(Code::NotFound, "no data set"),
        rule("OpenDataService/BatchGetPublishedHistory", READERS, r#"{"dataSet": "TWIN"}"#)
            .answers(Code::NotFound, "no data set"),
        rule("HistoryService/ReadHistory", READERS, r#"{"name": "TWIN"}"#).answers(Code::Ok, "dimmingLevel"),
        rule("TwinService/GetTwin", READERS, r#"{"name": "TWIN"}"#),
        rule("TwinService/BatchGetTwins", READERS, r#"{"names": ["TWIN"]}"#).answers(Code::Ok, "luminaire"),
        rule("TwinService/ListTwins", READERS, r#"{"parent": "districts/-"}"#).answers(Code::Ok, "devices/lamp-1"),
        rule("TwinService/GetTwinHistory", READERS, r#"{"name": "TWIN", "attribute": "dimmingLevel"}"#),
        rule("TwinService/PatchDesired", STEERERS, patch),
        rule("TwinService/BatchRegisterDevices", "gateway engineer admin", registration).answers(Code::Ok, "UNCHANGED"),
        // From here on, the own twin has no holds.
        rule("TwinService/RetireDevice", "engineer admin", r#"{"name": "TWIN"}"#),
        rule(
            "SensorService/ExchangeSensor",
            "engineer admin",
            r#"{"name": "TWIN", "sensorId": "new", "dryRun": true}"#,
        ),
    ]
}

/// The scopes of this test lack the kind `schedule`. `schedules.rs` has one that contains it.
fn rules_of_schedules() -> Vec<Rule> {
    let put = r#"{"schedule": {"name": "DISTRICT/night", "paused": true, "devices": ["DEVICE"], "set": {"dimmingLevel": {"number": 30}}}}"#;
    let preview = r#"{"firstDay": "2027-05-01", "schedule": {"name": "DISTRICT/night", "devices": ["DEVICE"], "set": {"dimmingLevel": {"number": 30}}}}"#;
    let pause = r#"{"name": "DISTRICT/night", "paused": true}"#;
    vec![
        rule("ScheduleService/PutSchedule", "operator admin", put).for_whole_city(),
        rule("ScheduleService/PreviewSchedule", READERS, preview).answers(Code::Ok, "luminaire"),
        rule("ScheduleService/GetSchedule", READERS, r#"{"name": "DISTRICT/night"}"#).for_whole_city(),
        rule("ScheduleService/ListSchedules", READERS, r#"{"parent": "districts/-"}"#)
            .for_whole_city()
            .answers(Code::Ok, "quay/night"),
        rule("ScheduleService/PauseSchedule", "operator admin", pause).for_whole_city(),
        rule("ScheduleService/RemoveSchedule", STEERERS, r#"{"name": "DISTRICT/none"}"#)
            .answers(Code::NotFound, "there is no schedule"),
    ]
}

/// `notifications.rs` of the cluster's tests stores one.
fn rules_of_rotas() -> Vec<Rule> {
    let put = r#"{"rota": {"name": "water", "receivers": ["anna"], "firstDay": "2027-01-04", "handover": "08:00"}}"#;
    vec![
        rule("RotaService/ListRotas", ANY_READERS, "{}"),
        rule("RotaService/RouteAlarm", READERS, r#"{"name": "districts/city/devices/none"}"#)
            .for_whole_city()
            .answers(Code::NotFound, "there is no alarm"),
        rule("RotaService/PutRota", "operator engineer admin", put)
            .for_whole_city()
            .answers(Code::InvalidArgument, "no notifier has"),
        rule(
            "RotaService/RemoveRota",
            "operator crew engineer admin notifier portal ocpp files part",
            r#"{"name": "none"}"#,
        )
        .answers(Code::NotFound, "there is no rota"),
    ]
}

fn rules_of_the_town() -> Vec<Rule> {
    let update = r#"{"kind": "buildings", "set": {"co2Max": {"number": 900}}}"#;
    vec![
        rule("TownService/GetTownSettings", ANY_READERS, "{}"),
        rule("TownService/UpdateTownSettings", "engineer admin", update).for_whole_city(),
        rule("TownService/UpdateCalendar", "engineer admin", r#"{"addDays": ["12-24"]}"#).for_whole_city(),
        rule("TownService/GetServiceSettings", READERS, r#"{"name": "TWIN"}"#)
            .answers(Code::InvalidArgument, "is not a service"),
    ]
}

fn rules_of_formulas() -> Vec<Rule> {
    let unknown = r#"{"formula": {"name": "none", "kind": "noise", "text": "nothing"}}"#;
    let no_formula =
        |method, roles| rule(method, roles, r#"{"name": "none"}"#).answers(Code::NotFound, "there is no formula");
    vec![
        rule("FormulaService/ListFormulas", ANY_READERS, "{}"),
        rule("FormulaService/ListFormulaInputs", READERS, r#"{"name": "TWIN"}"#),
        rule("FormulaService/PreviewFormula", ANY_READERS, unknown),
        rule("FormulaService/PutFormula", "engineer admin", unknown).answers(Code::InvalidArgument, "has no attribute"),
        no_formula("FormulaService/RemoveFormula", "engineer admin"),
        no_formula("FormulaService/ReleaseFormula", "admin").for_whole_city(),
    ]
}

fn rules_of_moves() -> Vec<Rule> {
    let rename = r#"{"moves": [{"name": "TWIN", "newName": "TWIN-b"}], "dryRun": true}"#;
    vec![
        rule("MoveService/MoveDevices", "engineer admin", rename),
        rule("MoveService/ListDependents", ANY_READERS, r#"{"names": ["TWIN"]}"#),
        rule("MoveService/FreeName", "engineer admin", r#"{"name": "TWIN"}"#)
            .answers(Code::InvalidArgument, "is in use"),
    ]
}

/// `trials.rs` of the cluster's tests starts one.
fn rules_of_trials() -> Vec<Rule> {
    let start = r#"{"service": "DISTRICT/DEVICE", "meters": ["cabinet"], "weeks": 8}"#;
    let no_trial = |method, roles| {
        rule(method, roles, r#"{"name": "DISTRICT/DEVICE"}"#).answers(Code::NotFound, "there is no trial")
    };
    vec![
        rule("TrialService/StartTrial", "engineer admin", start)
            .answers(Code::InvalidArgument, "cannot run a previous control"),
        no_trial("TrialService/StopTrial", "engineer admin"),
        no_trial("TrialService/GetTrial", ANY_READERS),
        rule("TrialService/ListTrials", ANY_READERS, r#"{"parent": "districts/-"}"#),
    ]
}

/// They come last, because the claim may bind the own twin, which no other gateway could then attach.
fn rules_of_connectors() -> Vec<Rule> {
    let unbind = r#"{"devices": [{"device": "TWIN"}], "dryRun": true}"#;
    let own = r#"{"connector": "districts/quay/devices/lamps", "devices": [{"device": "TWIN"}]}"#;
    let lost = r#"{"connector": "districts/quay/devices/lamps", "names": ["TWIN"]}"#;
    vec![
        rule("ConnectorService/BindDevices", "engineer admin", unbind).answers(Code::Ok, "BINDING_STATE_DONE"),
        rule("ConnectorService/GetBindingRevision", "gateway admin", "{}").answers(Code::Ok, "hasBindings"),
        rule("ConnectorService/FindDevices", ANY_READERS, r#"{"addresses": [{"id": "24e124713d320001"}]}"#),
        rule("ConnectorService/FindSensors", "gateway engineer admin", r#"{"ids": ["24e124713d320001"]}"#),
        rule("ConnectorService/YieldDevices", "gateway admin", lost).answers(Code::Ok, "BINDING_STATE_DONE"),
        rule("ConnectorService/DeclarePoints", "gateway admin", own).answers(Code::Ok, "claim it first"),
        rule("ConnectorService/DeclareMissingInputs", "gateway admin", own).answers(Code::Ok, "claim it first"),
        rule("ConnectorService/RecordPlants", "gateway admin", own).answers(Code::Ok, "claim it first"),
        rule("ConnectorService/ConfirmPlants", "operator vendor admin", r#"{"names": ["TWIN"]}"#),
        rule("ConnectorService/ClaimDevices", "gateway admin", own),
    ]
}

struct Subject {
    role: &'static str,
    is_scoped: bool,
    connection: Reflected,
}

/// Each role for the whole city, and within the scope if it can have one.
async fn subjects(cluster: &ProcessCluster) -> Vec<Subject> {
    let pool = DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap();
    let mut subjects = Vec::new();
    for role in ALL.split(' ') {
        // The twins of services have no labels, and services are not limited by labels.
        let scoped = match role {
            "service" => vec![format!("{role} {SCOPE}")],
            _ => vec![
                format!("{role} {SCOPE} --label vendor=a"),
                // A crew reads personal data only in kinds such as `tour`.
                format!("{role} --district quay --kind loud_reports,noise,citizen_reports,tour"),
            ],
        };
        let may_have_scope = READERS.contains(role) && role != "notifier";
        for (is_scoped, grants) in [(false, vec![role.to_owned()]), (true, scoped)] {
            if may_have_scope || !is_scoped {
                let grants: Vec<_> = grants.iter().map(String::as_str).collect();
                let program = Program::add(cluster, &format!("{role}-{is_scoped}"), &grants).await;
                let connection = Reflected::connect(program.client.config(), pool.clone()).await;
                subjects.push(Subject { role, is_scoped, connection });
            }
        }
    }
    subjects
}

async fn set_up(cluster: &ProcessCluster) {
    let kind = concat!(env!("CARGO_MANIFEST_DIR"), "/api/python/examples/loud_reports.yaml");
    cluster.command(&["kind", "put", kind]).await;
    let lamps =
        [device(OWN, "luminaire", "a"), device(FOREIGN[0].0, "luminaire", "a"), device(FOREIGN[2].0, "luminaire", "b")];
    register(cluster.client(), lamps.clone().into_iter().chain([device(FOREIGN[1].0, "probe", "a")])).await;
    for lamp in lamps {
        let timeout = Some(Duration::from_secs(600).try_into().unwrap());
        let request = IssueCommandRequest { request_id: "first".to_owned(), timeout, ..set_level(&lamp.name, 20.0) };
        cluster.client().issue_command(request).await.unwrap();
    }
}

/// Whatever a call could change about the foreign twins.
async fn foreign_state(cluster: &ProcessCluster) -> String {
    let twins = cluster.client().twins_named(&FOREIGN.map(|(twin, _)| name(twin)), Duration::ZERO).await.unwrap();
    let states = twins.iter().map(|twin| (&twin.device, &twin.desired, &twin.open_commands, &twin.binding));
    format!("{:?}", states.collect::<Vec<_>>())
}

impl Subject {
    async fn call(&self, rule: &Rule, twin: &str, shard: u32) -> (Code, String) {
        let (district, device) = twin.split_once('/').unwrap();
        let request = rule.request.replace("TWIN", name(twin).as_str()).replace("DEVICE", device);
        // A vendor cannot replace the value of another subject.
        let priority = match (self.role, self.is_scoped) {
            ("vendor", true) => "PRIORITY_OPERATOR",
            ("vendor", false) => "PRIORITY_SCHEDULE",
            _ => "PRIORITY_DEFAULT",
        };
        let request = request.replace("PRIORITY", priority);
        self.connection
            .call(rule.method, &request.replace("DISTRICT", district).replace("SHARD", &shard.to_string()))
            .await
    }

    /// What is wrong with its answers to one method.
    async fn faults(&self, rule: &Rule, shard: u32) -> Vec<String> {
        let mut faults = Vec::new();
        let (code, text) = self.call(rule, OWN, shard).await;
        let is_allowed =
            rule.roles.split(' ').any(|role| role == self.role) && !(self.is_scoped && rule.needs_whole_city);
        if is_allowed != (code == rule.served.0 && text.contains(rule.served.1)) {
            faults.push(format!("is allowed: {is_allowed}, but got {code:?} {text}"));
        }
        let foreign = FOREIGN.iter().filter(|(twin, _)| self.role != "service" || !twin.ends_with("label"));
        for (twin, absent) in foreign.filter(|_| self.is_scoped) {
            let (district, device) = twin.split_once('/').unwrap();
            let names_twin = rule.request.contains("TWIN") || rule.request.contains("DEVICE");
            if !names_twin && (district != "foreign" || !rule.request.contains("DISTRICT")) {
                if text.contains(if district == "foreign" { "foreign/" } else { device }) || text.contains("/foreign\"")
                {
                    faults.push(format!("shows {twin}: {text}"));
                }
                continue;
            }
            let (code, text) = self.call(rule, twin, shard).await;
            // A name that does not exist would be registered.
            let is_hidden = if rule.method.ends_with("RegisterDevices") || rule.method.ends_with("CheckRegistrations") {
                code == Code::PermissionDenied || text.contains("REJECTED")
            } else {
                (code, text.replace("foreign", "absent")) == self.call(rule, absent, shard).await
            };
            if !is_hidden {
                faults.push(format!("treats {twin} unlike a twin that does not exist: {code:?} {text}"));
            }
        }
        let scope = if self.is_scoped { "with a scope" } else { "everywhere" };
        faults.iter().map(|fault| format!("{}, {} {scope}: {fault:.400}", rule.method, self.role)).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_method_serves_its_roles_and_hides_foreign_twins() {
    assert_eq!(Role::ALL.map(|role| role.name).join(" "), ALL);
    let cluster = ProcessCluster::start().await;
    set_up(&cluster).await;
    let subjects = subjects(&cluster).await;
    let rules = [
        rules_of_the_cluster(),
        rules_of_twins(),
        rules_of_schedules(),
        rules_of_rotas(),
        rules_of_the_town(),
        rules_of_formulas(),
        rules_of_moves(),
        rules_of_trials(),
        rules_of_connectors(),
    ];
    let rules: Vec<_> = rules.into_iter().flatten().collect();
    let with_rules: BTreeSet<_> = rules.iter().map(|rule| rule.method.to_owned()).collect();
    assert_eq!(subjects[0].connection.methods().await, with_rules);

    let districts = cluster.client().cluster_status().await.unwrap().districts;
    let shard = districts.iter().find(|district| district.name == "districts/quay").unwrap().shard;
    let before = foreign_state(&cluster).await;
    let mut faults = Vec::new();
    for rule in &rules {
        for subject in &subjects {
            if rule.method.ends_with("RetireDevice") {
                cluster.client().retire_with_holds(&name(OWN)).await.unwrap();
                register(cluster.client(), [device(OWN, "luminaire", "a")]).await;
            }
            faults.extend(subject.faults(rule, shard).await);
            if rule.method.ends_with("RetireDevice") {
                register(cluster.client(), [device(OWN, "luminaire", "a")]).await;
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert_eq!(foreign_state(&cluster).await, before);
}
