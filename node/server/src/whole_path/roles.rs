//! Tests who has rights in a new cluster, and what a revocation does with holds.

use std::time::Duration;

use kvarter_api::v1::access_service_client::AccessServiceClient;
use kvarter_api::v1::command_service_client::CommandServiceClient;
use kvarter_api::v1::schedule_service_client::ScheduleServiceClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    AccessScope, Argument, BatchRegisterDevicesRequest, DesiredValue, Device, GetCommandRequest, GetTwinRequest,
    GrantRoleRequest, IssueCommandRequest, ListTwinsRequest, PatchDesiredRequest, Priority, PutScheduleRequest,
    RevocationChoice, RevokeCredentialsRequest, RevokeRoleRequest, RoleBinding, Schedule, Twin, Value,
};
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

use super::test_harness::SimulatedCluster;

const ADMIN: &str = "client:admin";
const VENDOR: &str = "client:pumpco";
const QUAY_PUMP: &str = "districts/quay/devices/pump";
const HILL_PUMP: &str = "districts/hill/devices/pump";

struct Town(SimulatedCluster);

fn scope(district: &str) -> AccessScope {
    AccessScope { districts: vec![format!("districts/{district}")], ..AccessScope::default() }
}

impl Town {
    async fn start(grants: &[&str]) -> Self {
        Self(Box::pin(SimulatedCluster::start(1, Instant::now(), grants)).await)
    }

    /// A town in which [`VENDOR`] has stopped both pumps.
    async fn with_stopped_pumps() -> Self {
        let town = Self::start(&["admin=client:admin"]).await;
        let pump = |name: &str| Device { name: name.to_owned(), kind: "pump".to_owned(), ..Device::default() };
        let request =
            BatchRegisterDevicesRequest { devices: vec![pump(QUAY_PUMP), pump(HILL_PUMP)], ..Default::default() };
        town.twins(ADMIN).batch_register_devices(request).await.unwrap();
        for (district, pump) in [("quay", QUAY_PUMP), ("hill", HILL_PUMP)] {
            town.grant("vendor", VENDOR, Some(scope(district))).await;
            town.stop(pump).await.unwrap();
        }
        town
    }

    fn twins(&self, client: &str) -> TwinServiceClient<axum::Router> {
        TwinServiceClient::new(self.0.nodes[0].api_as(client))
    }

    fn access(&self, client: &str) -> AccessServiceClient<axum::Router> {
        AccessServiceClient::new(self.0.nodes[0].api_as(client))
    }

    async fn grant(&self, role: &str, subject: &str, scope: Option<AccessScope>) {
        let binding = RoleBinding { subject: subject.to_owned(), role: role.to_owned(), scope, ..Default::default() };
        self.access(ADMIN).grant_role(GrantRoleRequest { binding: Some(binding) }).await.unwrap();
    }

    async fn stop(&self, pump: &str) -> Result<(), Status> {
        let speed = DesiredValue { attribute: "speed".to_owned(), value: Some(Value::from(0.0)), ..Default::default() };
        let request = PatchDesiredRequest {
            name: pump.to_owned(),
            set: vec![speed],
            priority: Priority::Operator.into(),
            hold_time: Some(Duration::from_hours(23).try_into().unwrap()),
            ..PatchDesiredRequest::default()
        };
        self.twins(VENDOR).patch_desired(request).await.map(drop)
    }

    /// Registers [`QUAY_PUMP`] with the label `zone`, unless that is empty.
    async fn register(&self, client: &str, zone: &str) -> Result<(), String> {
        let labels = (!zone.is_empty()).then(|| ("zone".to_owned(), zone.to_owned())).into_iter().collect();
        let pump = Device { name: QUAY_PUMP.to_owned(), kind: "pump".to_owned(), labels, ..Device::default() };
        let request = BatchRegisterDevicesRequest { devices: vec![pump], ..Default::default() };
        let error = self
            .twins(client)
            .batch_register_devices(request)
            .await
            .unwrap()
            .into_inner()
            .registrations
            .remove(0)
            .error;
        if error.is_empty() { Ok(()) } else { Err(error) }
    }

    async fn twin(&self, name: &str) -> Twin {
        let request = GetTwinRequest { name: name.to_owned(), consistency: None };
        self.twins(ADMIN).get_twin(request).await.unwrap().into_inner().twin.unwrap()
    }

    async fn hold(&self, pump: &str) -> Option<DesiredValue> {
        self.twin(pump).await.desired.into_iter().find(|held| held.priority() == Priority::Operator)
    }

    async fn has_alarm_about_roles(&self) -> bool {
        let request = ListTwinsRequest {
            parent: "districts/-".to_owned(),
            kind: "alarm".to_owned(),
            ..ListTwinsRequest::default()
        };
        let alarms = self.twins(ADMIN).list_twins(request).await.unwrap().into_inner().twins;
        let alarms = alarms.iter().map(|alarm| format!("{alarm:?}"));
        alarms.filter(|alarm| alarm.contains("revoke admin certificates")).any(|alarm| !alarm.contains("\"cleared\""))
    }
}

fn revocation(role: &str, subject: &str, scope: Option<AccessScope>, holds: RevocationChoice) -> RevokeRoleRequest {
    RevokeRoleRequest { subject: subject.to_owned(), role: role.to_owned(), scope, holds: holds.into() }
}

#[tokio::test(start_paused = true)]
async fn the_first_caller_of_a_new_cluster_has_no_rights_even_if_no_admin_is_configured() {
    let town = Town::start(&[]).await;
    let refusal = town.twins(VENDOR).list_twins(ListTwinsRequest::default()).await.unwrap_err();
    assert_eq!(refusal.code(), Code::PermissionDenied);
    assert!(refusal.message().contains("access.grants"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn an_alarm_lasts_while_every_certificate_is_an_admin() {
    let town = Town::start(&["admin=client:admin"]).await;
    sleep(Duration::from_mins(1)).await;
    assert!(!town.has_alarm_about_roles().await);
    town.grant("admin", "certificates", None).await;
    sleep(Duration::from_mins(1)).await;
    assert!(town.has_alarm_about_roles().await);
    town.access(ADMIN)
        .revoke_role(revocation("admin", "certificates", None, RevocationChoice::Unspecified))
        .await
        .unwrap();
    sleep(Duration::from_mins(2)).await;
    eventually("the alarm clears", async || !town.has_alarm_about_roles().await).await;
}

#[tokio::test(start_paused = true)]
async fn revoking_a_client_with_holds_lists_them_and_needs_a_choice() {
    let town = Town::with_stopped_pumps().await;
    let mut request = RevokeCredentialsRequest { subject: VENDOR.to_owned(), ..Default::default() };
    let refusal = town.access(ADMIN).revoke_credentials(request.clone()).await.unwrap_err();
    assert!(refusal.message().contains("quay/pump: speed=0") && refusal.message().contains("hill/pump"), "{refusal}");
    town.stop(QUAY_PUMP).await.expect("nothing was revoked");

    request.set_holds(RevocationChoice::End);
    let answer = town.access(ADMIN).revoke_credentials(request).await.unwrap().into_inner();
    assert_eq!(answer.holds.unwrap().count, 2);
    assert_eq!((town.hold(QUAY_PUMP).await, town.hold(HILL_PUMP).await), (None, None));
    assert_eq!(town.stop(QUAY_PUMP).await.unwrap_err().code(), Code::Unauthenticated);
}

#[tokio::test(start_paused = true)]
async fn a_districts_admin_takes_over_only_the_holds_that_the_revoked_role_allowed() {
    let town = Town::with_stopped_pumps().await;
    town.grant("admin", "client:harbour", Some(scope("quay"))).await;
    town.grant("reader", VENDOR, None).await;
    town.access(ADMIN).revoke_role(revocation("reader", VENDOR, None, RevocationChoice::Unspecified)).await.unwrap();
    let before = town.hold(QUAY_PUMP).await.unwrap();
    let revoke = async |holds| {
        town.access("client:harbour").revoke_role(revocation("vendor", VENDOR, Some(scope("quay")), holds)).await
    };
    let refusal = revoke(RevocationChoice::Unspecified).await.unwrap_err();
    assert!(refusal.message().contains("quay/pump") && !refusal.message().contains("hill"), "{refusal}");

    revoke(RevocationChoice::TakeOver).await.unwrap();
    let after = town.hold(QUAY_PUMP).await.unwrap();
    assert_eq!((&*after.holder, &after.value), ("client:harbour", &before.value));
    assert!(after.until_time.unwrap().seconds.abs_diff(before.until_time.unwrap().seconds) <= 1);
    assert_eq!(town.hold(HILL_PUMP).await.unwrap().holder, VENDOR);
    assert!(town.stop(QUAY_PUMP).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_waiting_command_of_a_revoked_client_is_cancelled_or_taken_over() {
    for (choice, callers) in [(RevocationChoice::End, &[][..]), (RevocationChoice::TakeOver, &[ADMIN])] {
        let town = Town::start(&["admin=client:admin"]).await;
        town.register(ADMIN, "").await.unwrap();
        town.grant("vendor", VENDOR, None).await;
        let commands = |client| CommandServiceClient::new(town.0.nodes[0].api_as(client));
        let start = IssueCommandRequest {
            device: QUAY_PUMP.to_owned(),
            action: "set_speed".to_owned(),
            arguments: vec![Argument { name: "speed".to_owned(), value: Some(Value::from(80.0)) }],
            timeout: Some(Duration::from_hours(1).try_into().unwrap()),
            hold_time: Some(Duration::from_hours(1).try_into().unwrap()),
            ..IssueCommandRequest::default()
        };
        commands(VENDOR).issue_command(start).await.unwrap();
        let revoke = async |holds| town.access(ADMIN).revoke_role(revocation("vendor", VENDOR, None, holds)).await;
        let refusal = revoke(RevocationChoice::Unspecified).await.unwrap_err();
        assert!(refusal.message().contains("quay/pump: set_speed"), "{refusal}");

        revoke(choice).await.unwrap();
        let mut open = Vec::new();
        for name in town.twin(QUAY_PUMP).await.open_commands {
            let request = GetCommandRequest { name };
            open.push(commands(ADMIN).get_command(request).await.unwrap().into_inner().caller);
        }
        assert_eq!(open, callers);
    }
}

#[tokio::test(start_paused = true)]
async fn a_label_that_adds_a_pump_to_a_schedule_of_the_city_needs_an_operator() {
    const ENGINEER: &str = "client:engineer";
    let town = Town::start(&["admin=client:admin", "engineer=client:engineer"]).await;
    town.register(ADMIN, "high").await.unwrap();
    let schedule = Schedule {
        name: "city/night".to_owned(),
        kind: "pump".to_owned(),
        labels: [("zone".to_owned(), "low".to_owned())].into(),
        set: [("speed".to_owned(), Value::from(80.0))].into(),
        ..Schedule::default()
    };
    let put = PutScheduleRequest { schedule: Some(schedule), ..PutScheduleRequest::default() };
    ScheduleServiceClient::new(town.0.nodes[0].api_as(ADMIN)).put_schedule(put).await.unwrap();
    town.register(ENGINEER, "middle").await.unwrap();
    assert!(town.register(ENGINEER, "low").await.unwrap_err().contains("`operator`"));
    town.grant("operator", ENGINEER, None).await;
    town.register(ENGINEER, "low").await.unwrap();
}
