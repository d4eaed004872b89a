//! Tests the line against loopback servers that misbehave. Each register of these servers contains its own address.

use std::collections::VecDeque;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::*;

const UNIT: u8 = 3;

/// How the test server handles its next request. When the list of these is used up, it answers correctly.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Deed {
    Answer,
    /// Holds the reply back, and sends it in place of the reply to the next request.
    AnswerLate,
    AnswerTwice,
    AnswerAndClose,
    AnswerShort,
    AnswerAsOtherUnit,
    Refuse(u8),
    Close,
}

fn holding(address: u16, count: u16) -> Block {
    Block { first: Register { table: Table::Holding, address }, count }
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    let step = |crc: u16, _: u8| if crc & 1 == 1 { (crc >> 1) ^ 0xA001 } else { crc >> 1 };
    bytes.iter().fold(0xFFFF, |crc: u16, byte| (0..8).fold(crc ^ u16::from(*byte), step)).to_le_bytes()
}

/// Builds the reply to a read, or to a write of one register. Request and reply both start with the unit id.
fn reply(request: &[u8], deed: Deed) -> Vec<u8> {
    let word = |index: usize| u16::from_be_bytes([request[index], request[index + 1]]);
    let unit = request[0] + u8::from(deed == Deed::AnswerAsOtherUnit);
    match (deed, request[1]) {
        (Deed::Refuse(code), function) => vec![unit, function | 0x80, code],
        (Deed::AnswerShort, 6) => vec![unit, 6, 0xFF, 0xFF, 0, 0],
        (_, 6 | 15 | 16) => request.to_vec(),
        (_, function) => {
            let count = word(4) - u16::from(deed == Deed::AnswerShort);
            let words = (word(2)..word(2) + count).flat_map(u16::to_be_bytes);
            [unit, function, u8::try_from(2 * count).unwrap()].into_iter().chain(words).collect()
        }
    }
}

/// Serves one connection at a time. Like a gateway, it gives a late reply the transaction id of the request that is
/// waiting.
async fn serve(listener: &TcpListener, framing: Framing, deeds: &[Deed]) -> ! {
    let mut deeds = VecDeque::from(deeds.to_vec());
    let mut late = None;
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut frame = vec![0_u8; if framing == Framing::Tcp { 12 } else { 8 }];
        while stream.read_exact(&mut frame).await.is_ok() {
            let request = if framing == Framing::Tcp { &frame[6..] } else { &frame[..6] };
            if request[1] == 16 {
                // With function 16, a write of one register is three bytes longer.
                stream.read_exact(&mut [0_u8; 3]).await.unwrap();
            }
            if request[1] == 15 {
                stream.read_exact(&mut [0_u8; 2]).await.unwrap();
            }
            let deed = deeds.pop_front().unwrap_or(Deed::Answer);
            let own = reply(request, deed);
            let body = match deed {
                Deed::Close => break,
                Deed::AnswerLate => {
                    late = Some(own);
                    continue;
                }
                _ => late.take().unwrap_or(own),
            };
            let mut sent = Vec::new();
            if framing == Framing::Tcp {
                sent.extend_from_slice(&frame[..5]);
                sent.push(u8::try_from(body.len()).unwrap());
            }
            sent.extend_from_slice(&body);
            if framing == Framing::Rtu {
                sent.extend(checksum(&body));
            }
            let sent = sent.repeat(if deed == Deed::AnswerTwice { 2 } else { 1 });
            if stream.write_all(&sent).await.is_err() || deed == Deed::AnswerAndClose {
                break;
            }
        }
    }
}

/// Runs `test` with each framing. It gets two settings: a short timeout for requests that must fail, and a long one for
/// the others.
async fn against(deeds: &[Deed], test: impl AsyncFn(&mut Line, &LineSettings, &LineSettings)) {
    for framing in [Framing::Tcp, Framing::Rtu] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut line = Line::new(listener.local_addr().unwrap().to_string().parse().unwrap(), None);
        let long_timeout = LineSettings { framing, timeout: Duration::from_secs(60), ..LineSettings::default() };
        let short_timeout = LineSettings { timeout: Duration::from_millis(200), ..long_timeout };
        let calls = async {
            // Connect first, so that no request has to connect within the short timeout.
            assert_eq!(line.read(UNIT, holding(1, 1), &long_timeout).await, Ok(vec![1]));
            test(&mut line, &short_timeout, &long_timeout).await;
        };
        let deeds = [[Deed::Answer].as_slice(), deeds].concat();
        tokio::select! {
            () = Box::pin(calls) => {}
            never = Box::pin(serve(&listener, framing, &deeds)) => match never {},
        }
    }
}

#[tokio::test]
async fn a_late_reply_on_the_next_connection_is_not_taken_for_other_registers() {
    against(&[Deed::AnswerLate], async |line, short_timeout, _| {
        assert_eq!(
            line.read(UNIT, holding(10, 2), short_timeout).await,
            Err(LineError::Timeout(short_timeout.timeout))
        );
        let next = line.read(UNIT, holding(20, 2), short_timeout).await;
        assert!(next.is_err(), "{next:?}");
    })
    .await;
}

#[tokio::test]
async fn a_device_that_turns_connections_away_after_a_timeout_is_called_again() {
    against(&[Deed::Close, Deed::Close], async |line, _, long_timeout| {
        line.busy_until = Some(Instant::now() + long_timeout.timeout);
        assert_eq!(line.read(UNIT, holding(10, 2), long_timeout).await, Ok(vec![10, 11]));
    })
    .await;
}

#[tokio::test]
async fn a_short_reply_or_a_reply_from_another_unit_is_rejected() {
    for deed in [Deed::AnswerShort, Deed::AnswerAsOtherUnit] {
        against(&[deed], async |line, short_timeout, long_timeout| {
            let wrong = line.read(UNIT, holding(10, 2), short_timeout).await;
            assert!(matches!(wrong, Err(LineError::WrongReply(_) | LineError::Timeout(_))), "{wrong:?}");
            assert_eq!(line.read(UNIT, holding(20, 2), long_timeout).await, Ok(vec![20, 21]));
        })
        .await;
    }
}

#[tokio::test]
async fn a_duplicate_reply_or_a_closed_connection_does_not_fail_a_read() {
    for deed in [Deed::AnswerTwice, Deed::AnswerAndClose, Deed::Close] {
        against(&[deed], async |line, _, long_timeout| {
            for address in [10, 20] {
                assert_eq!(line.read(UNIT, holding(address, 1), long_timeout).await, Ok(vec![address]), "{deed:?}");
            }
        })
        .await;
    }
}

#[tokio::test]
async fn a_gateway_exception_is_distinguished_from_a_unit_exception() {
    against(&[Deed::Refuse(2), Deed::Refuse(11)], async |line, _, long_timeout| {
        let refused = line.read(UNIT, holding(10, 1), long_timeout).await;
        assert_eq!(refused, Err(LineError::Exception(ExceptionCode::IllegalDataAddress)));
        let dead = line.read(UNIT, holding(10, 1), long_timeout).await;
        assert_eq!(dead.unwrap_err().to_string(), "its gateway cannot reach the unit (exception 11)");
    })
    .await;
}

#[tokio::test]
async fn a_write_counts_only_with_the_echo_of_its_register() {
    against(&[Deed::Answer, Deed::AnswerShort], async |line, short_timeout, long_timeout| {
        let write = Write { first: holding(10, 1).first, words: vec![80] };
        assert_eq!(line.write(UNIT, &write, long_timeout).await, Ok(()));
        assert!(line.write(UNIT, &write, short_timeout).await.is_err());
    })
    .await;
}

#[tokio::test]
async fn a_unit_that_has_refused_function_6_gets_16_until_it_refuses_that() {
    against(&[Deed::Refuse(1), Deed::Answer, Deed::Refuse(1)], async |line, _, long_timeout| {
        let write = Write { first: holding(10, 1).first, words: vec![80] };
        assert_eq!(line.write(UNIT, &write, long_timeout).await, Ok(()));
        // The error shows that function 16 was used. Had function 6 been refused, the line would have retried, and
        // succeeded.
        assert_eq!(
            line.write(UNIT, &write, long_timeout).await,
            Err(LineError::Exception(ExceptionCode::IllegalFunction))
        );
        assert!(line.multiple_only.is_empty());
    })
    .await;
}

#[tokio::test]
async fn a_coil_is_written_with_function_15_after_a_refusal_or_on_request() {
    let write = Write { first: Register { table: Table::Coil, address: 4 }, words: vec![1] };
    assert_eq!(multiple_write(&write), Request::WriteMultipleCoils(4, vec![true].into()));
    against(&[Deed::Answer, Deed::Refuse(1)], async |line, _, long_timeout| {
        let stated = LineSettings { coil_function: Some(WriteFunction::Multiple), ..*long_timeout };
        for settings in [&stated, long_timeout, long_timeout] {
            assert_eq!(line.write(UNIT, &write, settings).await, Ok(()));
        }
        assert_eq!(line.multiple_only, [(UNIT, Table::Coil)].into());
    })
    .await;
}

#[tokio::test]
async fn an_address_outside_of_the_networks_is_not_called() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    let networks = Networks(vec!["127.0.0.2/32".parse().unwrap()]);
    let mut line = Line::new(address.to_string().parse().unwrap(), Some(networks));
    let refused = line.read(UNIT, holding(10, 1), &LineSettings::default()).await;
    assert_eq!(refused, Err(LineError::NotAllowed(address.ip())));
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_read_waits_for_markers_until_no_reply_of_its_length_can_follow() {
    let now = Instant::now();
    let mut unanswered = Unanswered::default();
    unanswered.note_request(UNIT, Sent::Read(holding(10, 2)), now);
    unanswered.note_request(UNIT, Sent::Read(holding(20, 1)), now);
    assert_eq!(unanswered.marker(UNIT + 1, holding(30, 1), now), None);
    // A Modbus exception does not show which read it answers, and may be the late reply to the oldest unanswered one.
    // So each exception settles only that read, and two are needed.
    for count in [3, 2] {
        assert_eq!(unanswered.marker(UNIT, holding(30, 1), now), Some(holding(30, count)));
        unanswered.note_request(UNIT, Sent::Read(holding(30, count)), now);
        unanswered.note_reply(UNIT, Sent::Read(holding(30, count)), true);
    }
    assert_eq!(unanswered.marker(UNIT, holding(30, 1), now), None);
    assert_eq!(unanswered.marker(UNIT, holding(40, 2), now + Duration::from_secs(60)), None);
}

#[test]
fn a_marker_reads_registers_that_the_unit_has_and_the_echo_of_a_write_replaces_it() {
    let now = Instant::now();
    let mut unanswered = Unanswered::default();
    unanswered.note_request(UNIT, Sent::Read(holding(0, 2)), now);
    unanswered.note_reply(UNIT, Sent::Read(holding(0, 2)), false);
    unanswered.note_request(UNIT, Sent::Write(2), now);
    unanswered.note_request(UNIT, Sent::Read(holding(10, 1)), now);
    // Two writes must be acknowledged before replies can be trusted again, because the first acknowledgement may be the
    // late reply to the earlier, unanswered write.
    for _ in 0..2 {
        assert_eq!(unanswered.marker(UNIT, holding(20, 1), now), Some(holding(0, 2)));
        unanswered.note_request(UNIT, Sent::Write(2), now);
        unanswered.note_reply(UNIT, Sent::Write(2), false);
    }
    assert_eq!(unanswered.marker(UNIT, holding(20, 1), now), None);
}
