//! Tests of the connector against a minimal controller on a UDP socket.

use std::time::Duration;

use serde_json::Value as Json;
use tokio::net::UdpSocket;

use super::*;
use crate::named_points::{Part, PointProtocol as _};

/// A busy machine must not cause a timeout.
const TIMEOUT: Duration = Duration::from_secs(60);

async fn socket() -> (UdpSocket, SocketAddrV4) {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap().to_string().parse().unwrap();
    (socket, address)
}

fn bacnet(controller: SocketAddrV4, listen: Option<SocketAddrV4>) -> Bacnet {
    let controllers = vec![format!("school={controller}").parse().unwrap()];
    Bacnet { controllers, priority: Priority::DEFAULT, socket: SocketArguments { listen } }
}

/// Answers on `socket` until `work` ends, and returns the priorities that were written. Only `AV:1` has priorities.
async fn serving(socket: &UdpSocket, work: impl Future<Output = ()>) -> Vec<u8> {
    let mut priorities = Vec::new();
    let serve = async {
        let mut datagram = [0; 1500];
        loop {
            let (length, client) = socket.recv_from(&mut datagram).await.unwrap();
            let (id, service, body) = (datagram[8], datagram[9], &datagram[10..length]);
            let value = |value: &[u8]| [&[0x30, id, 12][..], body, &[0x3e], value, &[0x3f]].concat();
            let apdu = match (service, body[4], body[6]) {
                (12, _, 75) => value(&[0xc4, 2, 0, 0x03, 0xe9]),
                (12, _, 85) => value(&[0x21, 5]),
                (12, 1, 87) => value(&[0]),
                (12, ..) => vec![0x50, id, 12, 0x91, 2, 0x91, 32],
                (15, ..) => {
                    priorities.extend(body.last());
                    vec![0x20, id, 15]
                }
                _ => vec![0x60, id, 9],
            };
            let header = [0x81, 0x0a, 0, u8::try_from(apdu.len() + 6).unwrap(), 1, 0];
            socket.send_to(&[&header[..], &apdu].concat(), client).await.unwrap();
        }
    };
    tokio::select! {
        () = Box::pin(work) => {}
        () = Box::pin(serve) => {}
    }
    priorities
}

#[tokio::test]
async fn the_check_and_the_commands_ask_from_another_port_while_the_fixed_one_is_in_use() {
    let (controller, address) = socket().await;
    let (_connector, fixed) = socket().await;
    let bacnet = bacnet(address, Some(fixed));
    let asking = async {
        let untested = bacnet.ask_controllers().await.unwrap().unwrap();
        assert!(untested.contains("All have answered"), "{untested}");
        let client = bacnet.socket.open_for_command().await.unwrap();
        let device = client.controller(&bacnet.controllers[0].address, TIMEOUT).identify().await;
        assert_eq!(device.unwrap().instance(), 1001);
    };
    Box::pin(serving(&controller, asking)).await;
    assert!(bacnet.socket.open().await.is_err(), "a connector needs the fixed port");
}

#[tokio::test(start_paused = true)]
async fn a_silent_controller_is_untested_while_the_fixed_port_is_in_use_and_a_fault_otherwise() {
    let (_controller, address) = socket().await;
    let (_connector, fixed) = socket().await;
    let untested = bacnet(address, Some(fixed)).ask_controllers().await.unwrap().unwrap();
    assert!(untested.contains(&format!("Not tested, since no answer came: school ({address})")), "{untested}");
    let fault = bacnet(address, None).ask_controllers().await.unwrap_err().to_string();
    assert!(fault.starts_with("school: no answer"), "{fault}");
}

#[tokio::test]
async fn a_former_slot_is_only_emptied_and_never_one_for_life_safety() {
    let (controller, address) = socket().await;
    let bacnet = bacnet(address, None);
    let address = bacnet.controllers[0].address.clone();
    let NamedPoints(controllers) = bacnet.open().await.unwrap();
    let write = async |object: &str, slot, value: Json| {
        controllers.write(&address, (&object.parse().unwrap(), Part::FormerSlot(slot)), &value, TIMEOUT).await
    };
    let writing = async {
        assert_eq!(write("AV:1", 11, Json::Null).await, Ok(()));
        assert_eq!(write("AV:2", 10, Json::Null).await, Ok(()));
        assert!(write("AV:1", 1, Json::Null).await.unwrap_err().is_refusal());
        assert!(write("AV:1", 9, 21.into()).await.unwrap_err().is_refusal());
    };
    assert_eq!(Box::pin(serving(&controller, writing)).await, [11]);
}

#[tokio::test]
async fn a_controller_names_its_device_and_each_object_gets_its_own_facts() {
    let (controller, address) = socket().await;
    let bacnet = bacnet(address, None);
    let address = bacnet.controllers[0].address.clone();
    let NamedPoints(controllers) = bacnet.open().await.unwrap();
    let asking = async {
        let equipment = controllers.equipment(&address, TIMEOUT).await.unwrap();
        assert_eq!((equipment.identity.as_deref(), equipment.started), (Some("device 1001"), None));
        let objects = ["BV:1", "PIV:1", "MSV:1"].map(|object| object.parse().unwrap());
        let facts = controllers.describe(&address, &objects.each_ref(), TIMEOUT).await.unwrap();
        let ranges: Vec<_> = facts.into_iter().filter_map(|facts| facts.range).collect();
        assert_eq!(ranges, [0.0..=1.0, 0.0..=u32::MAX.into(), 1.0..=u32::MAX.into()]);
    };
    Box::pin(serving(&controller, asking)).await;
}
