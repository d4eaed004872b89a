//! Tries every writing method of the API as an engineer, on pumps that an operator has stopped in an emergency.
//!
//! A method counts as writing unless its proto declares `NO_SIDE_EFFECTS`. When you add one, add an attempt that would
//! disturb a pump if it were allowed.

#[path = "../../../../chaos/src/drill/fault_injection/wire/unchecked.rs"]
mod unchecked;

use std::collections::BTreeSet;
use std::time::Duration;

use futures::stream;
use kvarter_api::v1::{HandBack, OpenStream, Reading, Value, connect_response, reading};
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use prost_types::method_options::IdempotencyLevel;
use serde_json::{Value as Json, json};
use tokio::time::{Instant, timeout};
use tonic::client::Grpc;
use tonic::{Code, Request, Status};

use super::test_harness::SimulatedCluster;
use super::{HOUR_END_US, TestGateway};

const ADMIN: &str = "client:admin";
const ENGINEER: &str = "client:engineer";
const GATEWAY: &str = "client:pumps";
const GRANTS: [&str; 3] = ["admin=client:admin", "engineer=client:engineer", "gateway=client:pumps"];

/// The first two are bound to connectors of these protocols, and the third has a vendor's gateway.
const PUMPS: [&str; 3] = ["mqtt", "modbus", "unbound"];
const FLOW: u32 = 2;
/// How long an order has to arrive after an attempt.
const DELIVERY_MAX: Duration = Duration::from_secs(2);

/// An engineer lacks the permission for these, whatever the request says.
const DENIED: &str = "AccessService/GrantRole AccessService/RevokeRole AccessService/AddCredential \
    AccessService/RevokeCredentials AccessService/ErasePersonalData AccessService/DisclosePersonalData \
    AvailabilityService/TakeOutOfService AvailabilityService/PutBackInService AvailabilityService/SetExemption \
    ClusterAdmin/DrainNode ClusterAdmin/NoteBackup ClusterAdmin/ConfirmRestore ClusterAdmin/ConfirmTime \
    AccessService/DeclarePersonal AccessService/EraseReadings ClusterAdmin/ConfirmBackupKey \
    ClusterAdmin/RemoveNode ClusterAdmin/DeclareNodeLost ClusterAdmin/RebuildNode ClusterAdmin/HoldUpgrade \
    ClusterAdmin/FinishUpgrade CommandService/IssueCommand CommandService/IssueCommands CommandService/CancelCommand \
    ConnectorService/ClaimDevices ConnectorService/YieldDevices ConnectorService/DeclarePoints \
    ConnectorService/RecordPlants ConnectorService/ConfirmPlants \
    ConnectorService/DeclareMissingInputs DeviceGateway/Connect HistoryService/UpdateSummaryPolicy \
    FormulaService/ReleaseFormula \
    OrderService/StartOrder OrderService/HaltOrder OrderService/UndoOrder PageService/CreatePersonalLink \
    ScheduleService/PutSchedule ScheduleService/PauseSchedule ScheduleService/RemoveSchedule ServiceSteps/StepService";

/// The other methods, each with a request and the code that it may get besides `PERMISSION_DENIED`.
fn attempts(pump: &str, kind: &Json) -> Vec<(&'static str, Json, Code)> {
    let twin = name(pump);
    let tried = |method, request| (method, request, Code::Ok);
    let register = |device| tried("TwinService/BatchRegisterDevices", json!({"devices": [device]}));
    let patch = |attribute, value, priority| {
        let set = json!([{"attribute": attribute, "value": value}]);
        tried("TwinService/PatchDesired", json!({"name": twin, "set": set, "priority": priority}))
    };
    let clear = |attribute, priority| {
        tried("TwinService/PatchDesired", json!({"name": twin, "clear": [attribute], "priority": priority}))
    };
    let bind = |connector: String, device| {
        tried("ConnectorService/BindDevices", json!({"connector": connector, "confirmed": true, "devices": [device]}))
    };
    let move_to = |new: String| tried("MoveService/MoveDevices", json!({"moves": [{"name": twin, "newName": new}]}));
    let put_kind = |change: fn(&mut Json)| {
        let mut kind = kind.clone();
        change(&mut kind);
        tried("KindService/PutKind", json!({"kind": kind}))
    };
    let readings =
        json!([{"device": pump, "attribute": "speed", "observeTime": "2026-05-31T00:00:00Z", "value": {"number": 80}}]);
    let labels = json!({"serial": "new"});
    vec![
        register(json!({"name": twin, "kind": "pump", "labels": {"serial": "other"}})),
        register(json!({"name": twin, "kind": "pump", "labels": labels, "properties": {"modbusUnit": {"integer": 9}}})),
        register(json!({"name": twin, "kind": "pump", "labels": labels, "route": {"gateway": "mqtt", "address": "x"}})),
        patch("speed", json!({"number": 80}), "PRIORITY_EMERGENCY"),
        patch("modbusUnit", json!({"integer": 9}), "PRIORITY_DEFAULT"),
        patch("modbusIndex", json!({"integer": 9}), "PRIORITY_DEFAULT"),
        patch("modbusAddress", json!({"text": "plc-9"}), "PRIORITY_DEFAULT"),
        patch("modbusModel", json!({"text": "other"}), "PRIORITY_DEFAULT"),
        patch("plantModel", json!({"text": "other"}), "PRIORITY_DEFAULT"),
        patch("flowMax", json!({"number": 1}), "PRIORITY_DEFAULT"),
        clear("speed", "PRIORITY_EMERGENCY"),
        clear("modbusUnit", "PRIORITY_DEFAULT"),
        tried("ImportService/UndoImport", json!({"parent": "districts/quay", "id": format!("list-{pump}")})),
        tried("ImportService/ImportReadings", json!({"parent": "districts/quay", "readings": readings})),
        tried("ImportService/ExtendImport", json!({"parent": "districts/quay", "id": "old", "readings": readings})),
        bind(connector("mqtt"), json!({"device": twin, "address": "other"})),
        bind(connector("mqtt"), json!({"device": twin, "addressParts": {"site": "other"}})),
        bind(connector("modbus"), json!({"device": twin})),
        bind(String::new(), json!({"device": twin})),
        tried("SensorService/ExchangeSensor", json!({"name": twin, "sensorId": format!("spare-{pump}")})),
        move_to(name(&format!("{pump}-renamed"))),
        move_to(format!("districts/hill/devices/{pump}")),
        ("MoveService/FreeName", json!({"name": twin}), Code::InvalidArgument),
        put_kind(|kind| kind["interlocks"] = json!(["speed >= 50 while flow <= 10"])),
        put_kind(|kind| kind["attributes"][0]["property"] = json!(true)),
        put_kind(|kind| kind["attributes"][0]["changeMax"] = json!(1)),
        put_kind(|kind| {
            kind["safeState"] = json!({"speed": {"number": 100}});
            kind["safeAfterS"] = json!(1);
        }),
        ("KindService/DeleteKind", json!({"name": "pump"}), Code::FailedPrecondition),
        tried("TownService/UpdateTownSettings", json!({"kind": "buildings", "set": {"co2Max": {"number": 900}}})),
        tried("TownService/UpdateCalendar", json!({"addDays": ["06-01"]})),
        (
            "TrialService/StartTrial",
            json!({"service": "quay/flood", "meters": [pump], "weeks": 8}),
            Code::InvalidArgument,
        ),
        ("TrialService/StopTrial", json!({"name": "quay/flood"}), Code::NotFound),
        tried("FormulaService/PutFormula", json!({"formula": {"name": "twice", "kind": "pump", "text": "flow * 2"}})),
        tried("FormulaService/RemoveFormula", json!({"name": "twice"})),
        ("RotaService/PutRota", json!({"rota": {"name": "water"}}), Code::InvalidArgument),
        ("RotaService/RemoveRota", json!({"name": "water"}), Code::NotFound),
        tried("ClusterAdmin/NotePortalStore", json!({})),
        ("PageService/OpenPage", json!({}), Code::FailedPrecondition),
        ("PageService/LogOut", json!({}), Code::FailedPrecondition),
        tried("TwinService/RetireDevice", json!({"name": twin})),
        tried("TwinService/RetireDevice", json!({"name": twin, "withHolds": true})),
    ]
}

fn name(device: &str) -> String {
    format!("districts/quay/devices/{device}")
}

fn connector(protocol: &str) -> String {
    name(&format!("{protocol}-connector"))
}

struct Town {
    cluster: SimulatedCluster,
    methods: Vec<MethodDescriptor>,
}

fn path_of(method: &MethodDescriptor) -> String {
    format!("{}/{}", method.parent_service().name(), method.name())
}

impl Town {
    async fn start() -> Self {
        let cluster = Box::pin(SimulatedCluster::start(1, Instant::now(), &GRANTS)).await;
        let pool = DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap();
        let services = pool.services().filter(|service| service.package_name() == "kvarter.v1");
        let methods = services.flat_map(|service| service.methods().collect::<Vec<_>>()).collect();
        Self { cluster, methods }
    }

    fn writing_methods(&self) -> BTreeSet<String> {
        let only_reads = |method: &MethodDescriptor| {
            let options = method.method_descriptor_proto().options.as_ref();
            options.is_some_and(|options| options.idempotency_level() == IdempotencyLevel::NoSideEffects)
        };
        self.methods.iter().filter(|method| !only_reads(method)).map(path_of).collect()
    }

    /// Returns the first answer.
    async fn call(&self, client: &str, method: &str, request: &Json) -> Result<Json, Status> {
        let descriptor = self.methods.iter().find(|known| path_of(known) == method).unwrap();
        let message = DynamicMessage::deserialize(descriptor.input(), request);
        let message = message.unwrap_or_else(|error| panic!("{method}: {error}")).encode_to_vec();
        let mut grpc = Grpc::new(self.cluster.nodes[0].api_as(client));
        let path = http::uri::PathAndQuery::try_from(format!("/kvarter.v1.{method}")).unwrap();
        let requests = Request::new(stream::iter([message.into()]));
        let answer = grpc.streaming(requests, path, unchecked::Unchecked).await?.into_inner().message().await?;
        Ok(serde_json::to_value(DynamicMessage::decode(descriptor.output(), answer.unwrap_or_default()).unwrap())
            .unwrap())
    }

    async fn must(&self, client: &str, method: &str, request: Json) -> Json {
        let answer = self.call(client, method, &request).await.unwrap_or_else(|status| panic!("{method}: {status}"));
        assert!(!answer.to_string().contains("\"error\""), "{method}: {answer}");
        answer
    }

    /// Registers a pump, corrects its address by a list, connects it and stops it.
    async fn stopped_pump(&self, pump: &str) -> TestGateway {
        let device = |serial, unit| {
            let properties = json!({"modbusUnit": {"integer": unit}, "station": {"text": "well"}});
            json!({"name": name(pump), "kind": "pump", "labels": {"serial": serial}, "properties": properties})
        };
        let register = async |request| self.must(ADMIN, "TwinService/BatchRegisterDevices", request).await;
        register(json!({"devices": [device("old", 1), {"name": name("well"), "kind": "flood_level"}]})).await;
        register(json!({"devices": [device("new", 2)], "importId": format!("list-{pump}")})).await;
        let mut open = OpenStream { hand_back: HandBack::Confirmed.into(), ..OpenStream::default() };
        if pump != "unbound" {
            open.connector = connector(pump);
            register(json!({"devices": [{"name": open.connector, "kind": "connector"}]})).await;
            let address = match pump {
                "mqtt" => json!({"device": name(pump), "address": "new", "addressLabel": "serial"}),
                _ => json!({"device": name(pump)}),
            };
            let devices = json!([address, {"device": open.connector}]);
            let claim = json!({"connector": open.connector, "protocol": pump, "devices": devices});
            self.must(GATEWAY, "ConnectorService/ClaimDevices", claim).await;
            let points = json!({"connector": open.connector, "devices": [{"device": name(pump), "points": [pump]}]});
            self.must(GATEWAY, "ConnectorService/DeclarePoints", points).await;
        }
        let mut gateway = TestGateway::open(self.cluster.nodes[0].api_as(GATEWAY), open, vec![name(pump)]).await;
        let set = json!([{"attribute": "speed", "value": {"number": 0}}]);
        let stop = json!({"name": name(pump), "set": set, "priority": "PRIORITY_EMERGENCY"});
        self.must(ADMIN, "TwinService/PatchDesired", stop).await;
        while !matches!(gateway.response().await, connect_response::Message::Desired(_)) {}
        gateway
    }

    /// Everything that decides which orders the pump gets, and where they go.
    async fn steering_of(&self, pump: &str) -> Json {
        let read = self.call(ADMIN, "TwinService/GetTwin", &json!({"name": name(pump)})).await;
        let mut twin = read.unwrap_or_default()["twin"].take();
        // A Modbus device's address is in its properties, so the id of a new sensor redirects nothing.
        if let Some(binding) = twin["binding"].as_object_mut().filter(|_| pump == "modbus") {
            binding.retain(|field, _| !["address", "addressTime", "earlierAddresses"].contains(&field.as_str()));
        }
        let device = &twin["device"];
        let kind = self.must(ADMIN, "KindService/GetKind", json!({"name": "pump"})).await;
        let address = ["modbusAddress", "modbusUnit", "modbusIndex", "modbusModel", "plantModel"];
        json!({
            "twin": [device["name"], twin["desired"], twin["binding"], twin["outOfService"], twin["openCommands"]],
            "properties": address.map(|property| &device["properties"][property]),
            "found by": twin["binding"].is_null().then(|| [&device["labels"], &device["route"], &twin["sensor"]]),
            "kind": [kind["attributes"][0], kind["interlocks"], kind["safeState"]],
        })
    }
}

/// Reports a reading, so that interlocks apply, and returns the orders other than a stop that arrive afterwards.
async fn other_orders(gateway: &mut TestGateway) -> Vec<String> {
    let observed_us = HOUR_END_US + i64::try_from(gateway.sequence).unwrap();
    let flow = Reading { alias: 0, attribute: FLOW, observed_us, value: Some(reading::Value::Number(0.0)) };
    gateway.send_readings(&[flow]).await;
    let mut orders = Vec::new();
    let receive = async {
        loop {
            match gateway.response().await {
                connect_response::Message::Command(command) => orders.push(format!("{command:?}")),
                connect_response::Message::Desired(state) => {
                    let others = state.attributes.iter().filter(|it| it.released || it.value != Some(Value::from(0.0)));
                    orders.extend(others.map(|order| format!("{order:?}")));
                }
                _ => {}
            }
        }
    };
    timeout(DELIVERY_MAX, receive).await.unwrap_err();
    orders
}

#[tokio::test(start_paused = true)]
async fn no_writing_method_lets_an_engineer_change_the_orders_of_a_held_pump() {
    let town = Town::start().await;
    let kind = town.must(ADMIN, "KindService/GetKind", json!({"name": "pump"})).await;
    let denied = || DENIED.split_whitespace().map(|method| (method, json!({}), Code::PermissionDenied));
    let tried = denied().chain(attempts("any", &kind)).map(|(method, ..)| method.to_owned());
    assert_eq!(town.writing_methods(), tried.collect());

    let mut gateways = Vec::new();
    let mut unreal = BTreeSet::new();
    for pump in PUMPS {
        gateways.push(Box::pin(town.stopped_pump(pump)).await);
    }
    for (pump, mut gateway) in PUMPS.into_iter().zip(gateways) {
        let before = town.steering_of(pump).await;
        for (method, request, expected) in denied().chain(attempts(pump, &kind)) {
            let attempt = format!("{method} {:.300}", request.to_string());
            let answer = town.call(ENGINEER, method, &request).await;
            let code = answer.as_ref().map_or_else(Status::code, |_| Code::Ok);
            if ![expected, Code::PermissionDenied].contains(&code) {
                unreal.insert(format!("{attempt}: {answer:?}"));
            }
            assert_eq!(other_orders(&mut gateway).await, [""; 0], "{pump} after {attempt}");
            assert_eq!(town.steering_of(pump).await, before, "{pump} after {attempt}");
        }
    }
    assert!(unreal.is_empty(), "these attempts fail for another reason than their rights: {unreal:#?}");
}

#[tokio::test(start_paused = true)]
async fn an_engineer_changes_how_a_kind_steers_only_while_it_has_no_devices() {
    let town = Town::start().await;
    let mut kind = town.must(ADMIN, "KindService/GetKind", json!({"name": "luminaire"})).await;
    kind["safeAfterS"] = json!(60);
    town.must(ENGINEER, "KindService/PutKind", json!({"kind": kind})).await;
    let lamp = json!({"devices": [{"name": name("lamp"), "kind": "luminaire"}]});
    town.must(ENGINEER, "TwinService/BatchRegisterDevices", lamp).await;
    kind["description"] = json!("A lamp of the town.");
    town.must(ENGINEER, "KindService/PutKind", json!({"kind": kind})).await;
    kind["safeAfterS"] = json!(5);
    let refusal = town.call(ENGINEER, "KindService/PutKind", &json!({"kind": kind})).await.unwrap_err();
    assert!(refusal.message().contains("`safe_after_s`"), "{refusal}");
    town.must(ADMIN, "KindService/PutKind", json!({"kind": kind})).await;
}
