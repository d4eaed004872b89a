//! Reading, writing and browsing.
use std::time::Duration;

use futures::future::join_all;
use kvarter_opcua::{
    UaClient, UaDescription, UaError, UaNodeId, UaReading, UaStatus, UaValue, UaWriteError, Unwritable,
};
use kvarter_peers::{StationFault, StationOptions};
use kvarter_testing::eventually;
use serde_json::json;

use crate::test_harness::{POWER_KW, Site, node, power, reads_again};

#[tokio::test]
async fn each_value_comes_with_its_status_and_a_constant_one_comes_each_time() {
    let site = Site::start(StationOptions::default()).await;
    let variables = [("State", "String", json!("running")), ("Dump", "String", json!("x".repeat(2 << 20)))];
    site.station.add_variables(&["Well"], &variables).unwrap();
    site.station.offer("P1.Speed", 0.1, "UncertainLastUsableValue").unwrap();
    site.station.offer("P1.Flow", 3, "BadSensorFailure").unwrap();
    let good = |value| UaReading { value, status: UaStatus::Good };
    let bad = |reason: &str| UaReading { value: UaValue::Null, status: UaStatus::Bad(reason.to_owned()) };
    let missing = |reason: &str| UaReading { value: UaValue::Null, status: UaStatus::Missing(reason.to_owned()) };
    let uncertain = UaStatus::Uncertain("UncertainLastUsableValue".to_owned());
    let (nodes, expected): (Vec<_>, Vec<_>) = [
        ("nsu=urn:example:absent;i=1".parse().unwrap(), missing("the server has no namespace urn:example:absent")),
        (node("P1.Power"), good(UaValue::Number(POWER_KW))),
        (node("P1.Remote"), good(UaValue::Boolean(false))),
        (node("Well.State"), good(UaValue::Text("running".to_owned()))),
        (node("P1.Speed"), UaReading { value: UaValue::Number(0.1), status: uncertain }),
        (node("P1.Flow"), bad("BadSensorFailure")),
        (node("P9.Flow"), missing("BadNodeIdUnknown")),
    ]
    .into_iter()
    .unzip();
    let client = site.client();
    for _ in 0..3 {
        assert_eq!(client.read(&nodes).await.unwrap(), expected);
    }

    let beside_oversized = client.read(&[node("Well.Dump"), node("P1.Power")]).await.unwrap();
    assert!(matches!(beside_oversized[0].status, UaStatus::Bad(_)), "{:?}", beside_oversized[0].status);
    assert_eq!(beside_oversized[1], good(UaValue::Number(POWER_KW)));
}

#[tokio::test]
async fn a_namespace_is_found_again_after_its_index_has_changed() {
    let mut site = Site::start(StationOptions::default()).await;
    let client = site.client();
    client.write(&node("P1.Setpoint"), UaValue::Number(40.0)).await.unwrap();
    site.station.restart(StationOptions { other_namespaces: 2, ..StationOptions::default() }).await.unwrap();
    site.add_pump();
    reads_again(&client).await;
    client.write(&node("P1.Setpoint"), UaValue::Number(60.0)).await.unwrap();
    assert_eq!(site.station.value("P1.Setpoint").unwrap(), 60);
}

#[tokio::test]
async fn a_write_has_no_times_and_the_exact_type_of_its_node() {
    let site = Site::start(StationOptions::default()).await;
    let client = site.client();
    let whole = ["SByte", "Byte", "Int16", "UInt16", "Int32", "UInt32", "Int64", "UInt64", "ServerState"];
    let mut cases = Vec::from(whole.map(|name| (name, json!(0), UaValue::Integer(3))));
    cases.extend(["Float", "Double", "Duration", "Number"].map(|name| (name, json!(0), UaValue::Number(3.1))));
    cases.push(("Boolean", json!(false), UaValue::Boolean(true)));
    cases.push(("String", json!(""), UaValue::Text("auto".to_owned())));
    let variables: Vec<_> = cases.iter().map(|(name, first, _)| (*name, *name, first.clone())).collect();
    site.station.add_variables(&["Types"], &variables).unwrap();
    for (name, _, value) in cases {
        let target = [node(&format!("Types.{name}"))];
        assert_eq!(client.write(&target[0], value.clone()).await, Ok(()), "{name}");
        assert_eq!(client.read(&target).await.unwrap()[0].value, value, "{name}");
    }

    let wrapping = client.write(&node("P1.Setpoint"), UaValue::Number(65_576.0)).await.unwrap_err();
    assert!(matches!(wrapping, UaWriteError::NotApplied(UaError::DoesNotFit { .. })), "{wrapping}");
    assert_eq!(site.station.pump("P1").unwrap().writes, 0);
}

#[tokio::test]
async fn a_part_that_is_fenced_off_writes_nothing() {
    let site = Site::start(StationOptions::default()).await;
    let fence = kvarter_kit::part::Fence::default();
    fence.enter();
    let client = site.client();
    client.write(&node("P1.Setpoint"), UaValue::Integer(40)).await.unwrap();
    fence.close();
    client.write(&node("P1.Setpoint"), UaValue::Integer(80)).await.unwrap_err();
    assert_eq!(site.station.value("P1.Setpoint").unwrap(), 40);
}

#[tokio::test]
async fn a_refused_write_is_told_from_one_that_may_be_applied() {
    let mut site = Site::start(StationOptions::default()).await;
    site.settings.timeout = Duration::from_secs(3);
    let client = site.client();
    reads_again(&client).await;
    let write = async |name, value| client.write(&node(name), UaValue::Number(value)).await.unwrap_err();
    assert!(matches!(write("P1.Power", 1.0).await, UaWriteError::NotApplied(UaError::Refused(_))));
    assert!(matches!(write("P9.Power", 1.0).await, UaWriteError::NotApplied(UaError::Refused(_))));

    site.station.answer_writes(Some("BadCommunicationError")).unwrap();
    assert!(matches!(write("P1.Setpoint", 30.0).await, UaWriteError::PerhapsApplied(UaError::Refused(_))));
    site.station.answer_writes(None).unwrap();

    site.station.delay(Duration::from_secs(60)).unwrap();
    assert!(matches!(write("P1.Setpoint", 40.0).await, UaWriteError::PerhapsApplied(UaError::Timeout(_))));
    assert_eq!(site.station.value("P1.Setpoint").unwrap(), 40);
}

/// 200 callers read five nodes each, and each gets its own values.
async fn read_many(site: &Site, client: &UaClient) {
    let tags: Vec<_> = (0..200).map(|number| format!("W{number}")).collect();
    let points = ["A", "B", "C", "D", "E"];
    let variables = points.map(|name| (name, "Int32", json!(-1)));
    site.station.add_variables(&Vec::from_iter(tags.iter().map(String::as_str)), &variables).unwrap();
    for (number, tag) in (0..).zip(&tags) {
        site.station.offer(&format!("{tag}.D"), number, "Good").unwrap();
    }
    let read = async |tag: &String| client.read(&points.map(|point| node(&format!("{tag}.{point}")))).await.unwrap();
    for (number, readings) in (0..).zip(join_all(tags.iter().map(read)).await) {
        let values: Vec<_> = readings.into_iter().map(|reading| reading.value).collect();
        assert_eq!(values, [-1, -1, -1, number, -1].map(UaValue::Integer));
    }
}

#[tokio::test]
async fn concurrent_reads_are_joined_up_to_the_limit_that_the_server_names() {
    let site = Site::start(StationOptions { read_limit: 20, ..StationOptions::default() }).await;
    read_many(&site, &site.client()).await;
    let counts = site.station.counts().unwrap();
    assert_eq!((counts.reads, counts.refused_reads), (50, 0));
}

#[tokio::test]
async fn reads_stay_small_although_the_server_allows_large_ones() {
    let site = Site::start(StationOptions::default()).await;
    read_many(&site, &site.client()).await;
    assert_eq!(site.station.counts().unwrap().reads, 20);
}

#[tokio::test]
async fn a_read_is_halved_for_a_server_that_hides_its_limit() {
    let site = Site::start(StationOptions { read_limit: 20, announces_read_limit: false, ..Default::default() }).await;
    read_many(&site, &site.client()).await;
    assert_eq!(site.station.counts().unwrap().refused_reads, 2, "50 and 25 nodes are too many");
}

#[tokio::test]
async fn queued_reads_neither_time_out_nor_delay_a_write() {
    let mut site = Site::start(StationOptions { read_limit: 1, ..StationOptions::default() }).await;
    site.settings.timeout = Duration::from_secs(5);
    let client = site.client();
    reads_again(&client).await;
    site.station.delay(Duration::from_millis(200)).unwrap();
    let writing = async {
        eventually("reads are under way", async || site.station.counts().unwrap().reads > 2).await;
        client.write(&node("P1.Setpoint"), UaValue::Number(40.0)).await.unwrap();
        site.station.counts().unwrap().reads
    };
    let (values, reads_before_write) = tokio::join!(join_all((0..35).map(|_| power(&client))), writing);
    assert_eq!(values, vec![Ok(UaValue::Number(POWER_KW)); 35]);
    assert!(reads_before_write < 20, "{reads_before_write}");
}

#[tokio::test]
async fn a_description_has_the_unit_the_narrowest_range_and_the_reason_against_a_write() {
    /// The id of the unit with the code `MQH`.
    const CUBIC_METRES_PER_HOUR: i32 = 5_067_080;
    let site = Site::start(StationOptions { needs_asyncua: true, ..StationOptions::default() }).await;
    let variables = [("State", "String", json!("")), ("Key", "ByteString", json!(null))];
    site.station.add_variables(&["Well"], &variables).unwrap();
    let ranges = [("EURange", 0.0, 80.0), ("InstrumentRange", -10.0, 100.0)];
    site.station.add_properties("P1.Setpoint", CUBIC_METRES_PER_HOUR, &ranges).unwrap();
    site.station.add_properties("P1.Power", -1, &[("EURange", 0.0, 15.0), ("InstrumentRange", 0.0, 0.0)]).unwrap();
    let mut nodes = vec!["nsu=urn:example:absent;i=1".parse().unwrap(), "i=2255".parse().unwrap()];
    nodes.extend(["P1.Setpoint", "P1.Power", "P1.Remote", "Well.State", "Well.Key", "P9.Setpoint"].map(node));
    let described = site.client().describe(&nodes).await.unwrap();
    let [no_namespace, array, setpoint, power, remote, state, key, unknown] = described.try_into().unwrap();

    assert_eq!([no_namespace, unknown], [UaDescription::default(), UaDescription::default()]);
    assert_eq!(setpoint.unit.unwrap().code.as_deref(), Some("MQH"));
    assert_eq!((setpoint.range, setpoint.unwritable), (Some(0.0..=100.0), None));
    assert_eq!(power.unit.unwrap().code, None);
    assert_eq!((power.usual_range, power.unwritable), (Some(0.0..=15.0), Some(Unwritable::ReadOnly)));
    assert_eq!(remote, UaDescription { range: Some(0.0..=1.0), ..UaDescription::default() });
    assert_eq!(state, UaDescription { is_text: true, ..UaDescription::default() });
    assert_eq!(array.unwritable, Some(Unwritable::Array));
    assert_eq!(key.unwritable, Some(Unwritable::OtherType("ByteString".to_owned())));
}

#[tokio::test]
async fn an_empty_page_does_not_end_browsing() {
    let site = Site::start(StationOptions { needs_asyncua: true, ..StationOptions::default() }).await;
    site.station.add_fault(&StationFault::EmptyPages).unwrap();
    assert_eq!(site.client().browse(&node("P1"), 1).await.unwrap().nodes.len(), 6);
}

#[tokio::test]
async fn browsing_lists_the_equipment_with_its_types_and_values() {
    let site = Site::start(StationOptions::default()).await;
    let names: Vec<_> = (0..600).map(|number| format!("V{number}")).collect();
    let variables: Vec<_> = names.iter().map(|name| (name.as_str(), "Byte", json!(1))).collect();
    site.station.add_variables(&["Wide"], &variables).unwrap();
    let client = site.client();
    let top = client.browse(&UaNodeId::objects(), 1).await.unwrap().nodes;
    assert!(top.iter().any(|found| found.id == node("P1")) && top.iter().all(|found| found.depth == 1), "{top:?}");

    let tree = client.browse(&UaNodeId::objects(), 2).await.unwrap();
    let variable = |name| tree.nodes.iter().find(|found| found.id == node(name)).unwrap().variable.clone().unwrap();
    let (power, setpoint) = (variable("P1.Power"), variable("P1.Setpoint"));
    assert_eq!((power.data_type.as_str(), power.is_writable), ("Double", false));
    assert_eq!(power.reading.value, UaValue::Number(POWER_KW));
    assert_eq!((setpoint.data_type.as_str(), setpoint.is_writable), ("UInt16", true));
    assert_eq!(tree.nodes.iter().filter(|found| names.contains(&found.name)).count(), names.len());
    assert_eq!(client.browse(&node("P9"), 1).await, Err(UaError::Refused("BadNodeIdUnknown".to_owned())));
}
