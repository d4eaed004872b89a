//! Tests of how a controller's device object and its last restart are found, and for how long they are reused.

use super::*;

const WHO_IS: u8 = 8;

fn identifier(instance: u8) -> [u8; 5] {
    [0xc4, 2, 0, 0, instance]
}

/// Answers as a device that knows the wildcard instance, and whose restart has the sequence number `restart`.
fn device_with(instance: u8, restart: u8) -> impl Fn(&Received) -> Option<Vec<u8>> {
    move |request| match request.body[..] {
        [.., asked, _, _] if asked != instance && asked != u8::MAX => Some(request.error(1, 31)),
        [.., 75] => Some(request.value(&identifier(instance))),
        [.., 203] => Some(request.value(&[0x19, restart])),
        _ => None,
    }
}

fn identity(instance: u8, restart: Option<u8>) -> Identity {
    Identity { device: format!("device:{instance}").parse().ok(), restart: restart.map(|it| vec![0x19, it]) }
}

#[tokio::test]
async fn a_restart_and_another_device_at_the_address_are_noticed() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    for (instance, restart) in [(1, 7), (1, 8), (2, 8)] {
        let found = device.serving(device_with(instance, restart), controller.identity()).await;
        assert_eq!(found, Ok(identity(instance, Some(restart))));
        skip(LONG).await;
    }
    assert_eq!(device.serving(|_| None, controller.identity()).await, Err(RequestError::NoAnswer));
}

#[tokio::test]
async fn a_nameless_controller_in_place_of_a_known_one_is_another_device() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    assert_eq!(device.serving(device_with(1, 7), controller.identity()).await, Ok(identity(1, Some(7))));
    skip(LONG).await;
    let nameless = |request: &Received| (request.service != WHO_IS).then(|| request.error(1, 31));
    let found = device.serving(nameless, controller.identity()).await;
    assert_eq!(found.unwrap().device, Some(ObjectId::THIS_DEVICE));
}

#[tokio::test]
async fn an_identity_is_reused_until_a_request_goes_unanswered() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let anonymous = |request: &Received| (request.service != WHO_IS).then(|| request.error(1, 31));
    assert_eq!(device.serving(anonymous, controller.identity()).await, Ok(Identity::default()));
    assert_eq!(device.serving(device_with(1, 7), controller.identity()).await, Ok(Identity::default()));
    tokio::select! {
        _ = device.next() => {}
        _ = controller.read_one(value_of(1)) => panic!("nothing has answered"),
    }
    assert_eq!(device.serving(device_with(1, 7), controller.identity()).await, Ok(identity(1, Some(7))));
}

#[tokio::test]
async fn a_device_that_does_not_know_the_wildcard_instance_gets_only_one_who_is() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let mut announcements = 0;
    let mut answer = |request: &Received| match request.body[..] {
        [] => {
            announcements += 1;
            Some([&[0x10, 0][..], &identifier(1)].concat())
        }
        [.., 1, _, 75] => Some(request.value(&identifier(1))),
        _ => Some(request.error(1, 31)),
    };
    for _ in 0..2 {
        assert_eq!(device.serving(&mut answer, controller.identity()).await, Ok(identity(1, None)));
        skip(LONG).await;
    }
    assert_eq!(announcements, 1);
}
