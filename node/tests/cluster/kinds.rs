//! Kinds are created, used, removed and created again.
use kvarter_api::v1::{Device, ErrorReason, Kind};
use kvarter_api::{ApiError, DeviceName};

use crate::test_harness::{NODES, ProcessCluster};

#[tokio::test(flavor = "multi_thread")]
async fn a_kind_can_be_removed_once_it_has_no_devices() {
    let cluster = ProcessCluster::start().await;
    let client = cluster.only(1);
    let luminaire = client.kind("luminaire").await.expect("a built-in kind");
    let bench = client.put_kind(Kind { name: "bench".to_owned(), ..luminaire }).await.expect("a new kind");
    let name = DeviceName::new("harbour", "bench-1").unwrap();
    let device = Device { name: name.to_string(), kind: bench.name.clone(), ..Device::default() };
    let registrations = client.register(vec![device.clone()]).await.expect("an answer");
    assert_eq!(registrations[0].error, "");

    let in_use = client.delete_kind("bench").await.expect_err("it has a device");
    assert_eq!(in_use.reason(), Some(ErrorReason::KindInUse), "{in_use}");
    assert!(matches!(&in_use, ApiError::Rejected { message, .. } if message.contains("1 devices")), "{in_use}");
    let has = async |node: u64| match cluster.only(node).kind("bench").await {
        Ok(_) => true,
        Err(error) if error.is_not_found() => false,
        Err(error) => panic!("{error}"),
    };
    for node in NODES {
        cluster.eventually("the kind is as it was", async || has(node).await.then_some(())).await;
    }

    client.retire(&name).await.expect("retired");
    cluster.command(&["kind", "delete", "bench"]).await;
    for node in NODES {
        cluster.eventually("the kind is gone", async || (!has(node).await).then_some(())).await;
        let kinds = cluster.only(node).kinds().await.expect("a list");
        assert!(kinds.iter().all(|kind| kind.name != "bench") && kinds.len() > 1);
    }
    client.delete_kind("bench").await.expect("harmless");
    assert_eq!(client.put_kind(bench.clone()).await.expect("it is back"), bench);
    assert_eq!(client.register(vec![device]).await.expect("an answer")[0].error, "");
}
