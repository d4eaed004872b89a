//! What a vendor's streams carry while labels and bindings change.
use kvarter_api::v1::{
    Attachment, ListTwinsRequest, Reading, ReadingRejectionReason, RegistrationOutcome, SubscribeRequest, fact, reading,
};
use kvarter_api::{GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream};
use kvarter_cluster::Ports;
use tokio::time::timeout;

use super::{Program, device, name, register, run};
use crate::test_harness::{ProcessCluster, TIMEOUT};

/// Reports a value of the probe with this alias, and returns why it was rejected, if it was.
pub(super) async fn report(stream: &GatewayStream, events: &mut GatewayEvents, alias: u32) -> ReadingRejectionReason {
    let observed_us = Ports::system().clock.now().0;
    let reading = Reading { alias, attribute: 1, observed_us, value: Some(reading::Value::Number(1.0)) };
    stream.send(vec![reading]).await.unwrap();
    loop {
        if let GatewayEvent::Acknowledged(batch) = timeout(TIMEOUT, events.next()).await.unwrap().unwrap() {
            return batch.readings[0].rejection;
        }
    }
}

pub(super) async fn attach(stream: &GatewayStream, devices: &[&str]) -> Vec<bool> {
    let attachment =
        |(alias, device): (u32, &&str)| Attachment { alias, device: name(device).to_string(), first: false };
    let attached = stream.attach((0..).zip(devices).map(attachment).collect()).await.unwrap();
    attached.iter().map(|device| device.error.is_empty()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_device_that_changes_its_vendor_leaves_the_streams_of_the_old_one() {
    let cluster = ProcessCluster::start().await;
    let admin = cluster.client();
    register(
        admin,
        [device("quay/kept", "probe", "a"), device("quay/sold", "probe", "a"), device("quay/other", "probe", "b")],
    )
    .await;
    let vendor = Program::add(&cluster, "vendor", &["gateway --label vendor=a"]).await.client;
    let mut feed = vendor.subscribe(SubscribeRequest { from_beginning: true, ..Default::default() }).await.unwrap();
    let (stream, mut events) = GatewayStream::open(&vendor, GatewayOptions::default()).await.unwrap();
    assert_eq!(attach(&stream, &["quay/kept", "quay/sold", "quay/other"]).await, [true, true, false]);
    let taken =
        vendor.register(vec![device("quay/other", "probe", "a"), device("quay/sold", "probe", "b")]).await.unwrap();
    assert!(taken.iter().all(|it| it.outcome() == RegistrationOutcome::Rejected), "{taken:?}");

    register(admin, [device("quay/sold", "probe", "b")]).await;
    // If the node has attached the device again meanwhile, as after a change of leader, it is no longer attached.
    let rejection = report(&stream, &mut events, 1).await;
    assert!(
        [ReadingRejectionReason::Forbidden, ReadingRejectionReason::UnknownDevice].contains(&rejection),
        "{rejection:?}"
    );
    let is_connected = async |device| cluster.read(device).await.unwrap().connectivity.unwrap().connected;
    assert!(is_connected("quay/kept").await && !is_connected("quay/sold").await);
    let (buyer, mut bought) = GatewayStream::open(admin, GatewayOptions::default()).await.unwrap();
    attach(&buyer, &["quay/sold"]).await;
    assert_eq!(report(&buyer, &mut bought, 0).await, ReadingRejectionReason::Unspecified);
    assert_eq!(report(&stream, &mut events, 0).await, ReadingRejectionReason::Unspecified);
    let first_reading = 'feed: loop {
        for seen in timeout(TIMEOUT, feed.next()).await.unwrap().unwrap().facts {
            assert!(!seen.device.ends_with("other"), "{seen:?}");
            if matches!(seen.fact, Some(fact::Fact::AttributeReported(_))) {
                break 'feed seen.device;
            }
        }
    };
    assert_eq!(first_reading, name("quay/kept").as_str());

    // The open stream takes over the new binding, and loses what the old one gave.
    run(&cluster, "role grant gateway client:vendor --district school").await;
    run(&cluster, "role revoke gateway client:vendor --label vendor=a").await;
    let is_refused =
        async || (report(&stream, &mut events, 0).await == ReadingRejectionReason::UnknownDevice).then_some(());
    cluster.eventually("readings are rejected", is_refused).await;
    assert!(!is_connected("quay/kept").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vendor_sees_the_alarms_of_its_own_devices_only() {
    let cluster = ProcessCluster::start().await;
    let lamps = ["quay/lamp-a", "quay/lamp-b"];
    register(cluster.client(), [device(lamps[0], "luminaire", "a"), device(lamps[1], "luminaire", "b")]).await;
    let vendor =
        Program::add(&cluster, "vendor", &["reader --district quay --kind luminaire --label vendor=a"]).await.client;
    let kind = vendor.kind("luminaire").await.unwrap();
    let attribute = kind.attributes.iter().find(|attribute| attribute.name == "status").unwrap().number;
    let (stream, _events) = GatewayStream::open(cluster.client(), GatewayOptions::default()).await.unwrap();
    attach(&stream, &lamps).await;
    let observed_us = Ports::system().clock.now().0;
    let defective = |alias| Reading {
        alias,
        attribute,
        observed_us,
        value: Some(reading::Value::Text("defectiveLamp".to_owned())),
    };
    stream.send(vec![defective(0), defective(1)]).await.unwrap();

    let request =
        ListTwinsRequest { parent: "districts/city".to_owned(), kind: "alarm".to_owned(), ..Default::default() };
    let alarms =
        async |client: &kvarter_api::Client| Some(format!("{:?}", client.twin_page(request.clone()).await.ok()?.twins));
    let has_both =
        async || alarms(cluster.client()).await.filter(|alarms| lamps.iter().all(|lamp| alarms.contains(lamp)));
    cluster.eventually("both alarms", has_both).await;
    let seen = alarms(&vendor).await.unwrap();
    assert!(seen.contains(lamps[0]) && !seen.contains(lamps[1]), "{seen}");

    register(cluster.client(), [device(lamps[0], "luminaire", "b")]).await;
    cluster
        .eventually("the alarm follows its lamp", async || alarms(&vendor).await.filter(|alarms| alarms == "[]"))
        .await;
}
