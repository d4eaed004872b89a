//! Tests of what API clients see when a leader loses power and later returns: readings, roles and the hand-back of
//! devices to local control.

use std::time::Duration;

use futures::future::join_all;
use kvarter_api::v1::access_service_client::AccessServiceClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    AccessScope, BatchRegisterDevicesRequest, CommandAcknowledgements, DesiredAttribute, DesiredValue, Device,
    GetTwinRequest, GrantRoleRequest, HandBack, OpenStream, PatchDesiredRequest, Priority, Reading,
    ReleaseConfirmation, RevocationChoice, RevokeRoleRequest, RoleBinding, Value, connect_request, connect_response,
    reading,
};
use kvarter_cluster::ShardId;
use kvarter_testing::eventually;
use tokio::time::{Instant, timeout};
use tonic::Code;

use super::test_harness::{SimulatedCluster, SimulatedNode};
use super::{HOUR_END_US, TestGateway};

const ADMIN: &str = "client:admin";
const GATEWAY: &str = "client:pumps";
/// A client that starts without any role.
const CLERK: &str = "client:clerk";
const GRANTS: [&str; 2] = ["admin=client:admin", "gateway=client:pumps --kind pump"];

const PUMP: &str = "districts/quay/devices/pump";
const OTHER_PUMP: &str = "districts/hill/devices/pump";
const SPEED: u32 = 1;
/// How long the test's desired value stays in force. It is longer than a failover takes.
const HOLD: Duration = Duration::from_secs(5);
/// How long to wait to be sure that a hand-back notice (release) is not sent again. It is longer than the shard's pause
/// before the second resend.
const REPETITION_MAX: Duration = Duration::from_secs(15);

/// Starts three nodes and registers both pumps. Also returns the shard of [`PUMP`].
async fn town() -> (SimulatedCluster, ShardId) {
    let cluster = Box::pin(SimulatedCluster::start(3, Instant::now(), &GRANTS)).await;
    let pump = |name: &str| Device { name: name.to_owned(), kind: "pump".to_owned(), ..Device::default() };
    let request = BatchRegisterDevicesRequest { devices: vec![pump(PUMP), pump(OTHER_PUMP)], ..Default::default() };
    TwinServiceClient::new(cluster.nodes[0].api_as(ADMIN)).batch_register_devices(request).await.unwrap();
    let shard = cluster.nodes[0].city.shard_of("quay").unwrap();
    (cluster, shard)
}

/// Attaches [`PUMP`] to `stream`, or to a new one if that is empty. Also returns the stream's id.
async fn connect(node: &SimulatedNode, stream: String) -> (TestGateway, String) {
    let open = OpenStream { stream, hand_back: HandBack::Confirmed.into(), ..OpenStream::default() };
    let mut gateway = TestGateway::open(node.api_as(GATEWAY), open, vec![PUMP.to_owned()]).await;
    match gateway.response().await {
        connect_response::Message::Opened(opened) => (gateway, opened.stream),
        other => panic!("{other:?}"),
    }
}

/// Waits for the next delivered desired value or hand-back notice (release) that satisfies `is_awaited`.
async fn desired(gateway: &mut TestGateway, is_awaited: fn(&DesiredAttribute) -> bool) -> DesiredAttribute {
    eventually("a delivery", async || match gateway.response().await {
        connect_response::Message::Desired(state) => state.attributes.into_iter().find(is_awaited),
        _ => None,
    })
    .await
}

/// Returns a reading of `speed`. Higher speeds get later timestamps, so that they count as newer.
fn speed_reading(speed: u8) -> Reading {
    let value = Some(reading::Value::Number(speed.into()));
    Reading { alias: 0, attribute: SPEED, observed_us: HOUR_END_US + i64::from(speed), value }
}

/// Sets the speed of `pump` to 40 for [`HOLD`].
async fn hold(node: &SimulatedNode, client: &str, pump: &str) -> Code {
    let speed =
        DesiredValue { attribute: "speed".to_owned(), value: Some(Value::from(40.0)), ..DesiredValue::default() };
    let request = PatchDesiredRequest {
        name: pump.to_owned(),
        set: vec![speed],
        priority: Priority::Operator.into(),
        hold_time: Some(HOLD.try_into().unwrap()),
        ..PatchDesiredRequest::default()
    };
    let answer = TwinServiceClient::new(node.api_as(client)).patch_desired(request).await;
    answer.map_or_else(|status| status.code(), |_| Code::Ok)
}

#[tokio::test(start_paused = true)]
async fn a_resumed_stream_loses_and_repeats_no_reading_and_the_old_leader_recovers() {
    let (mut cluster, shard) = town().await;
    let leader = cluster.leader(shard).await;
    let (mut gateway, stream) = connect(&cluster.nodes[leader], String::new()).await;
    gateway.report(&[speed_reading(10)]).await;
    gateway.report(&[speed_reading(20)]).await;
    let machine = cluster.cut_power(leader).await;
    drop(gateway);

    // Resend the second batch, as if its acknowledgement had been lost.
    let (mut gateway, _) = connect(&cluster.nodes[0], stream).await;
    gateway.sequence = 1;
    gateway.report(&[speed_reading(20)]).await;
    gateway.report(&[speed_reading(30)]).await;
    assert_eq!(gateway.stored, 3);

    cluster.restart(machine).await;
    let hash = |node: &SimulatedNode| node.city.cluster().shard(shard).unwrap().state_hash();
    eventually("equal replicas", async || cluster.nodes.iter().all(|node| hash(node) == hash(&cluster.nodes[0]))).await;
    for node in &cluster.nodes {
        let request = GetTwinRequest { name: PUMP.to_owned(), consistency: None };
        let read = TwinServiceClient::new(node.api_as(ADMIN)).get_twin(request).await.unwrap().into_inner();
        assert_eq!(read.twin.unwrap().value("speed"), Some(&Value::from(30.0)));
    }
}

/// Checks on each node that [`CLERK`] gets the status `codes` when setting the speed of [`PUMP`] and [`OTHER_PUMP`].
async fn clerk_gets(cluster: &SimulatedCluster, codes: [Code; 2]) {
    for node in &cluster.nodes {
        eventually(codes[0], async || hold(node, CLERK, PUMP).await == codes[0]).await;
        assert_eq!(hold(node, CLERK, OTHER_PUMP).await, codes[1]);
    }
}

#[tokio::test(start_paused = true)]
async fn every_node_enforces_a_change_of_roles_when_the_call_returns() {
    let (cluster, _) = town().await;
    let binding = RoleBinding { subject: CLERK.to_owned(), role: "operator".to_owned(), ..RoleBinding::default() };
    let grant = GrantRoleRequest { binding: Some(binding.clone()) };
    let revocation = RevokeRoleRequest {
        subject: binding.subject,
        role: binding.role,
        scope: None,
        holds: RevocationChoice::End.into(),
    };
    let codes_of_all_nodes = async || join_all(cluster.nodes.iter().map(|node| hold(node, CLERK, PUMP))).await;
    for node in &cluster.nodes {
        let mut access = AccessServiceClient::new(node.api_as(ADMIN));
        access.grant_role(grant.clone()).await.unwrap();
        assert_eq!(codes_of_all_nodes().await, [Code::Ok; 3]);
        access.revoke_role(revocation.clone()).await.unwrap();
        assert_eq!(codes_of_all_nodes().await, [Code::PermissionDenied; 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_grant_and_its_revocation_are_enforced_on_every_node_across_a_failover() {
    let without_role = [Code::PermissionDenied; 2];
    // Twins outside the scope of a role are hidden.
    let with_role = [Code::Ok, Code::NotFound];
    let (mut cluster, _) = town().await;
    clerk_gets(&cluster, without_role).await;
    let leader = cluster.leader(ShardId::META).await;
    let scope = Some(AccessScope { districts: vec!["districts/quay".to_owned()], ..AccessScope::default() });
    let binding =
        RoleBinding { subject: CLERK.to_owned(), role: "operator".to_owned(), scope, ..RoleBinding::default() };
    let grant = GrantRoleRequest { binding: Some(binding.clone()) };
    AccessServiceClient::new(cluster.nodes[leader].api_as(ADMIN)).grant_role(grant).await.unwrap();
    clerk_gets(&cluster, with_role).await;

    let machine = cluster.cut_power(leader).await;
    let successor = cluster.leader(ShardId::META).await;
    clerk_gets(&cluster, with_role).await;
    let revocation = RevokeRoleRequest {
        subject: binding.subject,
        role: binding.role,
        scope: binding.scope,
        holds: RevocationChoice::End.into(),
    };
    // A revocation lists holds in all shards.
    for shard in 1..=3 {
        cluster.leader(ShardId(shard)).await;
    }
    AccessServiceClient::new(cluster.nodes[successor].api_as(ADMIN)).revoke_role(revocation).await.unwrap();
    cluster.restart(machine).await;
    clerk_gets(&cluster, without_role).await;
}

#[tokio::test(start_paused = true)]
async fn a_hold_ends_on_time_after_its_leader_has_died_and_the_release_is_repeated_until_it_is_confirmed() {
    let (mut cluster, shard) = town().await;
    let leader = cluster.leader(shard).await;
    let (mut gateway, _) = connect(&cluster.nodes[(leader + 1) % 3], String::new()).await;
    let began = Instant::now();
    assert_eq!(hold(&cluster.nodes[leader], ADMIN, PUMP).await, Code::Ok);
    let held = desired(&mut gateway, |value| !value.released).await;
    assert_eq!(held.value, Some(Value::from(40.0)));
    gateway.report(&[speed_reading(40)]).await;
    let _machine = cluster.cut_power(leader).await;

    let release = desired(&mut gateway, |value| value.released).await;
    let held_for = began.elapsed();
    assert!((HOLD..HOLD + Duration::from_secs(2)).contains(&held_for), "{held_for:?}");
    assert_eq!(release.attribute, SPEED);
    assert_eq!(desired(&mut gateway, |value| value.released).await, release);

    let releases = vec![ReleaseConfirmation { alias: 0, attribute: SPEED, until_time: release.until_time }];
    let confirmation = CommandAcknowledgements { acknowledgements: Vec::new(), releases };
    gateway.send(connect_request::Message::Acknowledgements(confirmation)).await;
    assert_eq!(timeout(REPETITION_MAX, desired(&mut gateway, |_| true)).await.ok(), None);
}
