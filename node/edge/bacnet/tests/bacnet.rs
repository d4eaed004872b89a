//! The client against a school's controller that runs on another implementation of BACnet.
//!
//! The gate uses bacpypes3. For the second implementation, run `npm install --prefix chaos/peers/bacnet`, and then these
//! tests with `KVARTER_BACNET_PEER=js`.

use std::time::Duration;

use kvarter_bacnet::{
    Client, Controller, ObjectId, Priority, PriorityArray, Property, Reading, Reference, Refusal, RequestError, Value,
    WriteError,
};
use kvarter_peers::bacnet::{Quirks, School};

/// A busy machine must not cause a timeout.
const TIMEOUT: Duration = Duration::from_secs(60);
const SLOT: Priority = Priority::DEFAULT;
const SETPOINT: &str = "analog-value:101";
const WITHOUT_PRIORITIES: &str = "analog-value:102";

async fn client() -> Client {
    Client::bind("127.0.0.1:0".parse().expect("it is an address")).await.expect("a port is free")
}

async fn connect(school: &School) -> Controller {
    client().await.controller(&school.address().parse().expect("it is an address"), TIMEOUT)
}

fn id(text: &str) -> ObjectId {
    text.parse().expect("it is an object")
}

/// The values and flags of the temperature and the CO2 of each zone.
fn sensors(zones: u32) -> Vec<Reference> {
    let objects = (1..=zones).flat_map(|zone| [id(&format!("AI:{zone}01")), id(&format!("AI:{zone}02"))]);
    objects.flat_map(Reading::references).collect()
}

async fn readings(controller: &Controller, references: &[Reference]) -> Vec<Result<Reading, RequestError>> {
    let contents = controller.read(references).await.expect("the controller answers");
    contents.chunks(2).map(|pair| Reading::new(pair[0].clone(), pair[1].clone())).collect()
}

async fn check_sensors(controller: &Controller, zones: u32) {
    let readings = readings(controller, &sensors(zones)).await;
    let numbers: Vec<_> = readings.into_iter().map(|reading| reading.ok()?.value.number()).collect();
    assert_eq!(numbers, [Some(21.3), Some(640.0)].repeat(zones as usize));
}

async fn slots(controller: &Controller, object: &str) -> Option<PriorityArray> {
    PriorityArray::new(controller.read_one(Property::PRIORITY_ARRAY.of(id(object))).await.ok()?.ok()?)
}

#[tokio::test]
async fn values_come_with_their_flags_and_an_unknown_object_spoils_no_other() {
    let school = School::start(1).unwrap();
    school.flag("analog-input:101", true, false).unwrap();
    school.flag("analog-input:102", false, true).unwrap();
    let objects = ["AI:101", "AI:77", "AI:102", "BV:101", "MSO:101"];
    let references = objects.map(|object| Reading::references(id(object))).concat();
    let found: Vec<_> = (readings(&connect(&school).await, &references).await.into_iter())
        .map(|reading| reading.map(|it| (it.value, it.flags.has_fault, it.flags.is_out_of_service)))
        .collect();
    let expected = [
        Ok((Value::Real(21.3), true, false)),
        Err(Refusal::Error { class: 1, code: 31 }.into()),
        Ok((Value::Real(640.0), false, true)),
        Ok((Value::Enumerated(1), false, false)),
        Ok((Value::Unsigned(2), false, false)),
    ];
    assert_eq!(found, expected);
}

#[tokio::test]
async fn a_release_empties_the_slot_and_does_not_write_zero() {
    let school = School::start(1).unwrap();
    let controller = connect(&school).await;
    for (object, own, ordered) in
        [(SETPOINT, 20.0, 17.5), ("binary-value:101", 1.0, 0.0), ("multi-state-output:101", 2.0, 3.0)]
    {
        controller.command(id(object), ordered, SLOT).await.unwrap();
        assert_eq!(school.state(object).unwrap().value, ordered);
        assert_eq!(slots(&controller, object).await.unwrap().slot(SLOT).unwrap().number(), Some(ordered));
        controller.release(id(object), SLOT).await.unwrap();
        assert_eq!(school.state(object).unwrap().value, own);
        assert_eq!(slots(&controller, object).await.unwrap().slot(SLOT), None);
    }
}

#[tokio::test]
async fn a_part_that_is_fenced_off_writes_nothing() {
    let school = School::start(1).unwrap();
    let fence = kvarter_kit::part::Fence::default();
    fence.enter();
    let controller = connect(&school).await;
    controller.command(id(SETPOINT), 17.5, SLOT).await.unwrap();
    fence.close();
    assert!(matches!(controller.release(id(SETPOINT), SLOT).await, Err(WriteError::NotSent(_))));
    assert_eq!(school.state(SETPOINT).unwrap().value, 17.5);
}

#[tokio::test]
async fn an_override_on_site_is_seen_and_outlasts_our_release() {
    let school = School::start(1).unwrap();
    let controller = connect(&school).await;
    school.command(SETPOINT, Some(23.0), 8).unwrap();
    controller.command(id(SETPOINT), 17.0, SLOT).await.unwrap();
    assert_eq!(slots(&controller, SETPOINT).await.unwrap().above(SLOT), Some((8, &Value::Real(23.0))));
    controller.release(id(SETPOINT), SLOT).await.unwrap();
    assert_eq!(school.state(SETPOINT).unwrap().value, 23.0);
}

#[tokio::test]
async fn a_point_without_priorities_gets_neither_a_command_nor_a_null() {
    let school = School::start(1).unwrap();
    let controller = connect(&school).await;
    assert_eq!(controller.command(id(WITHOUT_PRIORITIES), 50.0, SLOT).await, Err(WriteError::NoPriorities));
    assert_eq!(controller.release(id(WITHOUT_PRIORITIES), SLOT).await, Err(WriteError::NoPriorities));
    assert!(school.writes().unwrap().is_empty());

    controller.write(id(WITHOUT_PRIORITIES), 50.0).await.unwrap();
    assert_eq!(school.state(WITHOUT_PRIORITIES).unwrap().value, 50.0);
    assert_eq!(school.writes().unwrap()[0].priority, None);
    let denied = Refusal::Error { class: 2, code: 40 };
    assert_eq!(controller.write(id("AI:101"), 5.0).await, Err(denied.into()));
}

#[tokio::test]
async fn a_point_with_priorities_is_never_written_without_one() {
    let school = School::start(1).unwrap();
    let controller = connect(&school).await;
    assert_eq!(controller.write(id(SETPOINT), 17.0).await, Err(WriteError::HasPriorities));
    controller.signal(id(SETPOINT), 1.0, SLOT).await.unwrap();
    controller.signal(id(WITHOUT_PRIORITIES), 1.0, SLOT).await.unwrap();
    let priorities: Vec<_> = school.writes().unwrap().iter().map(|write| write.priority).collect();
    assert_eq!(priorities, [Some(12), None]);
}

#[tokio::test]
async fn a_read_that_a_small_device_aborts_is_halved_and_the_size_is_remembered() {
    let school = School::start(30).unwrap();
    school.behave(Quirks { answer_bytes_max: Some(200), ..Quirks::default() }).unwrap();
    let controller = connect(&school).await;
    check_sensors(&controller, 30).await;
    let first = school.counts().unwrap();
    assert_eq!(first.aborts, 3, "for 100, 50 and 25 properties");
    check_sensors(&controller, 30).await;
    let second = school.counts().unwrap();
    assert_eq!((second.aborts, second.requests - first.requests), (3, 10));
}

#[tokio::test]
async fn a_list_that_does_not_fit_is_read_by_index() {
    // The first list exceeds what any message holds, and the second only what this controller sends.
    let school = School::start(40).unwrap();
    let controller = connect(&school).await;
    let references = [Property::OBJECT_NAME, Property::OBJECT_LIST].map(|property| property.of(id("device:3001")));
    let objects = controller.read(&references).await.unwrap().pop().unwrap().unwrap();
    assert!(school.counts().unwrap().requests < 20, "the long list has made all later requests small");
    assert_eq!(objects.len(), 1 + 40 * 10);
    assert_eq!(objects.last(), Some(&Value::Object(id("MSO:4001"))));

    school.behave(Quirks { answer_bytes_max: Some(24), ..Quirks::default() }).unwrap();
    school.command(SETPOINT, Some(23.0), 8).unwrap();
    assert_eq!(slots(&controller, SETPOINT).await.unwrap().above(SLOT), Some((8, &Value::Real(23.0))));
    assert!(school.counts().unwrap().aborts > 0);
}

#[tokio::test]
async fn a_device_without_read_property_multiple_is_read_one_property_at_a_time() {
    let school = School::start(2).unwrap();
    school.behave(Quirks { lacks_read_multiple: true, ..Quirks::default() }).unwrap();
    let controller = connect(&school).await;
    check_sensors(&controller, 2).await;
    check_sensors(&controller, 2).await;
    assert_eq!(school.counts().unwrap().requests, 1 + 2 * sensors(2).len());
}

#[tokio::test]
async fn a_read_that_a_device_ignores_for_its_size_is_halved() {
    let school = School::start(2).unwrap();
    school.behave(Quirks { objects_max: Some(2), ..Quirks::default() }).unwrap();
    let controller = client().await.controller(&school.address().parse().unwrap(), Duration::from_secs(4));
    check_sensors(&controller, 2).await;
}

#[tokio::test]
async fn a_write_that_is_answered_late_counts_as_perhaps_applied() {
    let school = School::start(1).unwrap();
    let client = client().await;
    let address = school.address().parse().unwrap();
    school.behave(Quirks { delay_s: Some(1.0), ..Quirks::default() }).unwrap();
    let controller = client.controller(&address, TIMEOUT);
    let is_applied = async {
        while school.writes().unwrap().is_empty() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        // The client's clock jumps past the timeout, while the answer is still held back.
        tokio::time::pause();
        tokio::time::advance(TIMEOUT).await;
        tokio::time::resume();
    };
    let (written, ()) = tokio::join!(controller.command(id(SETPOINT), 17.0, SLOT), is_applied);
    assert_eq!(written, Err(WriteError::Unconfirmed(RequestError::NoAnswer)));
    // The late acknowledgement arrives during this read.
    assert_eq!(slots(&controller, SETPOINT).await.unwrap().slot(SLOT), Some(&Value::Real(17.0)));
}

#[tokio::test]
async fn a_device_is_identified_even_if_its_i_am_is_a_broadcast_that_gets_lost() {
    let school = School::start(1).unwrap();
    let controller = connect(&school).await;
    school.behave(Quirks { hides_i_am: true, ..Quirks::default() }).unwrap();
    assert_eq!(controller.identify().await, Ok(id("device:3001")));
}

#[tokio::test]
async fn a_controller_states_its_identity() {
    let school = School::start(1).unwrap();
    assert_eq!(connect(&school).await.identity().await.unwrap().device, Some(id("device:3001")));
}

#[tokio::test]
async fn a_routed_device_is_reached_only_with_its_network_number_and_mac_address() {
    let school = School::start_behind_router(1).unwrap();
    let controller = connect(&school).await;
    assert_eq!(controller.identify().await, Ok(id("device:3001")));
    check_sensors(&controller, 1).await;
    controller.command(id(SETPOINT), 17.0, SLOT).await.unwrap();
    assert_eq!(school.state(SETPOINT).unwrap().slots[&12], 17.0);

    for wrong in ["", "/2001:13"] {
        let address = school.address().replace("/2001:12", wrong).parse().unwrap();
        let controller = client().await.controller(&address, Duration::from_millis(300));
        assert_eq!(controller.read(&sensors(1)).await, Err(RequestError::NoAnswer), "{address}");
    }
}
