//! Tests of the exchange, against a socket that sends what no correct controller would: late, foreign and damaged replies.

mod failed_values;
mod identity;

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use tokio::join;
use tokio::net::UdpSocket;

use super::*;
use crate::client::Client;
use crate::frame;
use crate::priority::Priority;
use crate::property::{Property, Reference};

/// The timeout for requests that are answered. It is long enough for a busy machine.
const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(20);

struct Device(UdpSocket);

/// A request as the device has received it.
struct Received {
    client: SocketAddr,
    id: u8,
    service: u8,
    body: Vec<u8>,
}

async fn client() -> Client {
    Client::bind(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0)).await.unwrap()
}

fn value_of(instance: u8) -> Reference {
    Property::PRESENT_VALUE.of(ObjectId(instance.into()))
}

fn number(number: u64) -> Result<Content, RequestError> {
    Ok(Ok(vec![Value::Unsigned(number)]))
}

async fn skip(time: Duration) {
    tokio::time::pause();
    // `advance` moves the clock when it is first polled, and then yields. A caller that was dropped at that point would
    // leave the clock paused.
    tokio::select! {
        biased;
        () = tokio::time::advance(time) => {}
        () = std::future::ready(()) => {}
    }
    tokio::time::resume();
}

impl Device {
    async fn start() -> Self {
        Self(UdpSocket::bind("127.0.0.1:0").await.unwrap())
    }

    fn address(&self, route: &str) -> Address {
        format!("{}{route}", self.0.local_addr().unwrap()).parse().unwrap()
    }

    async fn next(&self) -> Received {
        let mut datagram = [0; 1500];
        let (length, client) = self.0.recv_from(&mut datagram).await.unwrap();
        let is_routed = datagram[5] & 0x20 != 0;
        let apdu = &datagram[if is_routed { 11 } else { 6 }..length];
        match *apdu {
            [_, _, id, service, ref body @ ..] => Received { client, id, service, body: body.to_vec() },
            _ => Received { client, id: 0, service: apdu[1], body: Vec::new() },
        }
    }

    async fn send(&self, to: &Received, apdu: &[u8]) {
        self.0.send_to(&frame::encode(None, false, apdu), to.client).await.unwrap();
    }

    /// Sends a network layer header of its own, and what follows it.
    async fn send_npdu(&self, to: &Received, npdu: &[u8]) {
        let link = [0x81, 0x0a, 0, u8::try_from(npdu.len() + 4).unwrap()];
        self.0.send_to(&[&link, npdu].concat(), to.client).await.unwrap();
    }

    /// Answers with `answer` until `work` ends. If `answer` gives nothing, the client's clock jumps to its timeout.
    async fn serving<T>(
        &self,
        mut answer: impl FnMut(&Received) -> Option<Vec<u8>>,
        work: impl Future<Output = T>,
    ) -> T {
        let serve = async {
            loop {
                let request = self.next().await;
                if let Some(apdu) = answer(&request) {
                    self.send(&request, &apdu).await;
                } else {
                    skip(LONG / 2 + SHORT).await;
                }
            }
        };
        tokio::select! {
            biased;
            outcome = Box::pin(work) => outcome,
            never = Box::pin(serve) => never,
        }
    }

    /// Answers the read that precedes a write: analog-input:1 is a real number with an empty slot 12.
    async fn answer_inspection(&self) {
        let request = self.next().await;
        let properties = [0x29, 85, 0x4e, 0x44, 0, 0, 0, 0, 0x4f, 0x29, 87, 0x39, 12, 0x4e, 0, 0x4f, 0x1f];
        self.send(&request, &[&[0x30, request.id, 14, 0x0c, 0, 0, 0, 1, 0x1e][..], &properties].concat()).await;
    }
}

impl Received {
    /// The answer to a ReadProperty request.
    fn value(&self, encoded: &[u8]) -> Vec<u8> {
        [&[0x30, self.id, 12][..], &self.body, &[0x3e], encoded, &[0x3f]].concat()
    }

    fn error(&self, class: u8, code: u8) -> Vec<u8> {
        vec![0x50, self.id, self.service, 0x91, class, 0x91, code]
    }

    /// The answer that the present value of an analog input is `number`.
    fn answer(&self, instance: u8, number: u8) -> Vec<u8> {
        vec![0x30, self.id, 12, 0x0c, 0, 0, 0, instance, 0x19, 85, 0x3e, 0x21, number, 0x3f]
    }
}

#[tokio::test]
async fn the_late_answer_to_a_dropped_request_is_not_taken_for_a_later_one() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let dropped = tokio::select! {
        request = device.next() => request,
        _ = controller.read_one(value_of(1)) => panic!("nothing has answered"),
    };
    // More requests than there are invoke ids.
    for _ in 0..300 {
        let answering = async {
            let request = device.next().await;
            device.send(&dropped, &dropped.answer(1, 99)).await;
            device.send(&request, &request.answer(1, 5)).await;
        };
        assert_eq!(join!(controller.read_one(value_of(1)), answering).0, number(5));
    }
}

#[tokio::test]
async fn a_reply_counts_only_from_the_right_device_and_for_the_right_object() {
    let router = Device::start().await;
    let stranger = Device(UdpSocket::bind("127.0.0.2:0").await.unwrap());
    let controller = client().await.controller(&router.address("/9:12"), LONG);
    let from = |network: u8, mac: u8, apdu: Vec<u8>| [vec![1, 0x08, 0, network, 1, mac], apdu].concat();
    let answering = async {
        let request = router.next().await;
        stranger.send_npdu(&request, &from(9, 12, request.answer(1, 91))).await;
        router.send(&request, &request.answer(1, 92)).await;
        router.send_npdu(&request, &from(8, 12, request.answer(1, 93))).await;
        router.send_npdu(&request, &from(9, 13, request.answer(1, 94))).await;
        router.send_npdu(&request, &from(9, 12, request.answer(2, 95))).await;
        router.send_npdu(&request, &from(9, 12, request.answer(1, 5))).await;
    };
    assert_eq!(join!(controller.read_one(value_of(1)), answering).0, number(5));
}

#[tokio::test]
async fn requests_to_one_controller_take_turns_and_a_silent_one_delays_no_other() {
    let client = client().await;
    let silent = Device::start().await;
    let device = Device::start().await;
    let read = async |device: &Device, instance| {
        client.controller(&device.address(""), LONG).read_one(value_of(instance)).await
    };
    let answering = async {
        for instance in [1, 2] {
            let request = device.next().await;
            assert!(device.0.try_recv(&mut [0; 100]).is_err(), "a second request has not waited");
            device.send(&request, &request.answer(instance, instance)).await;
        }
    };
    tokio::select! {
        biased;
        _ = read(&silent, 1) => panic!("nothing has answered"),
        (first, second, ()) = async { join!(biased; read(&device, 1), read(&device, 2), answering) } => {
            assert_eq!([first, second], [number(1), number(2)]);
        }
    }
}

#[tokio::test]
async fn a_reply_from_another_port_counts_unless_another_controller_could_have_sent_it() {
    let client = client().await;
    let device = Device::start().await;
    let other_port = Device::start().await;
    let controller = client.controller(&device.address(""), LONG);
    let answering = async || {
        let request = device.next().await;
        other_port.send(&request, &request.answer(1, 5)).await;
    };
    assert_eq!(join!(controller.read_one(value_of(1)), answering()).0, number(5));

    let neighbour = Device::start().await;
    let second = client.controller(&neighbour.address(""), LONG);
    let answering_both = async {
        answering().await;
        let request = neighbour.next().await;
        neighbour.send(&request, &request.answer(1, 6)).await;
    };
    let reading_second = async {
        assert_eq!(second.read_one(value_of(1)).await, number(6));
        tokio::time::pause();
    };
    let (read, (), ()) = join!(biased; controller.read_one(value_of(1)), reading_second, answering_both);
    assert_eq!(read, Err(RequestError::OtherPort(other_port.0.local_addr().unwrap().port())));
}

#[tokio::test]
async fn a_write_goes_before_the_reads_that_have_not_been_sent() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let answer_read = async |instance| {
        let request = device.next().await;
        device.send(&request, &request.answer(instance, instance)).await;
    };
    let answering = async {
        answer_read(1).await;
        device.answer_inspection().await;
        let write = device.next().await;
        assert_eq!(write.service, 15);
        device.send(&write, &[0x20, write.id, 15]).await;
        answer_read(2).await;
    };
    let read = |instance| controller.read_one(value_of(instance));
    let write = controller.command(ObjectId(1), 21.0, Priority::DEFAULT);
    let (first, second, written, ()) = join!(biased; read(1), read(2), write, answering);
    assert_eq!((first, second, written), (number(1), number(2), Ok(())));
}

#[tokio::test]
async fn an_unanswered_read_is_sent_twice() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), SHORT);
    assert_eq!(controller.read_one(value_of(1)).await, Err(RequestError::NoAnswer));
    assert_eq!(device.next().await.id, device.next().await.id);
}

#[tokio::test]
async fn a_damaged_answer_and_a_routers_rejection_fail_without_waiting() {
    let client = client().await;
    let device = Device::start().await;
    let answering = async {
        // The second request tests whether the controller can answer at all.
        for _ in 0..2 {
            let request = device.next().await;
            device.send(&request, &request.answer(1, 5)[..12]).await;
        }
        device.send_npdu(&device.next().await, &[1, 0x80, 3, 1, 0, 9]).await;
    };
    let reading = async {
        let damaged = client.controller(&device.address(""), LONG).read_one(value_of(1)).await;
        assert_eq!(damaged, Err(RequestError::Malformed(DecodeError::Truncated)));
        let rejected = client.controller(&device.address("/9:12"), LONG).read_one(value_of(1)).await;
        assert_eq!(rejected, Err(Refusal::Router { reason: 1, network: 9 }.into()));
    };
    join!(reading, answering);
}

#[tokio::test]
async fn a_refused_write_is_told_from_one_that_may_have_been_applied() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let write = || controller.command(ObjectId(1), 21.0, Priority::DEFAULT);
    let refusing = async {
        device.answer_inspection().await;
        let request = device.next().await;
        device.send(&request, &[0x50, request.id, 15, 0x91, 2, 0x91, 40]).await;
    };
    assert_eq!(join!(write(), refusing).0, Err(WriteError::Refused(Refusal::Error { class: 2, code: 40 })));

    let ignoring = async {
        device.answer_inspection().await;
        assert_eq!(device.next().await.service, 15);
        tokio::time::pause();
    };
    assert_eq!(join!(write(), ignoring).0, Err(WriteError::Unconfirmed(RequestError::NoAnswer)));
    assert!(device.0.try_recv(&mut [0; 100]).is_err(), "the write was repeated");
    assert_eq!(write().await, Err(WriteError::NotSent(RequestError::NoAnswer)));
}

#[tokio::test]
async fn a_slot_is_released_even_if_the_object_cannot_be_read() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let answering = async {
        let read = device.next().await;
        device.send(&read, &[0x50, read.id, 14, 0x91, 0, 0x91, 3]).await;
        let write = device.next().await;
        device.send(&write, &[0x20, write.id, 15]).await;
    };
    assert_eq!(join!(controller.release(ObjectId(1), Priority::DEFAULT), answering).0, Ok(()));
}

#[tokio::test]
async fn the_first_request_through_a_router_fits_an_ms_tp_network() {
    const HEADERS_BYTES: usize = 11;
    let router = Device::start().await;
    let controller = client().await.controller(&router.address("/9:12"), LONG);
    let references: Vec<_> = (0..100).flat_map(|instance| Reading::references(ObjectId(instance))).collect();
    let mut datagram = [0; 1500];
    let length = tokio::select! {
        length = router.0.recv(&mut datagram) => length.unwrap(),
        _ = controller.read(&references) => panic!("nothing has answered"),
    };
    assert!(length - HEADERS_BYTES <= 480, "{length}");
}
