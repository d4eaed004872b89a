//! The two headers of each datagram: the virtual link (BVLC, annex J) and the network layer (NPDU, clause 6).

use crate::address::{MAC_BYTES_MAX, Remote};
use crate::tag::{DecodeError, Reader};

const BACNET_IP: u8 = 0x81;
const ORIGINAL_UNICAST: u8 = 0x0a;
const ORIGINAL_BROADCAST: u8 = 0x0b;
const LINK_HEADER_BYTES: usize = 4;
const VERSION: u8 = 1;
/// Bits of the network layer's control byte.
const NETWORK_MESSAGE: u8 = 0x80;
const HAS_DESTINATION: u8 = 0x20;
const HAS_SOURCE: u8 = 0x08;
const EXPECTS_REPLY: u8 = 0x04;
const HOPS_MAX: u8 = 255;
const ALL_NETWORKS: u16 = 0xffff;
const REJECT_MESSAGE_TO_NETWORK: u8 = 0x03;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Frame<'a> {
    /// A message of a device. It has a `source` if it has come through a router.
    Application { source: Option<Remote>, apdu: &'a [u8] },
    /// A router has not passed a message on to `network`.
    Rejection { reason: u8, network: u16 },
    /// Traffic between routers, or for another network.
    Other,
}

pub(crate) fn encode(destination: Option<&Remote>, expects_reply: bool, apdu: &[u8]) -> Vec<u8> {
    let control = if expects_reply { EXPECTS_REPLY } else { 0 };
    let mut npdu = vec![VERSION];
    match destination {
        Some(Remote { network, mac }) => {
            npdu.push(control | HAS_DESTINATION);
            npdu.extend(network.to_be_bytes());
            npdu.push(u8::try_from(mac.len()).expect("a MAC address is short"));
            npdu.extend(mac);
            npdu.push(HOPS_MAX);
        }
        None => npdu.push(control),
    }
    let length = u16::try_from(LINK_HEADER_BYTES + npdu.len() + apdu.len()).expect("a request fits a datagram");
    [&[BACNET_IP, ORIGINAL_UNICAST][..], &length.to_be_bytes(), &npdu, apdu].concat()
}

pub(crate) fn decode(datagram: &[u8]) -> Result<Frame<'_>, DecodeError> {
    let mut reader = Reader(datagram);
    if reader.byte()? != BACNET_IP {
        return Err(DecodeError::OtherProtocol);
    }
    let function = reader.byte()?;
    if usize::from(reader.word()?) != datagram.len() {
        return Err(DecodeError::WrongLength);
    }
    if ![ORIGINAL_UNICAST, ORIGINAL_BROADCAST].contains(&function) {
        return Ok(Frame::Other);
    }
    if reader.byte()? != VERSION {
        return Err(DecodeError::OtherProtocol);
    }
    let control = reader.byte()?;
    let destination = (control & HAS_DESTINATION != 0).then(|| decode_remote(&mut reader)).transpose()?;
    let source = (control & HAS_SOURCE != 0).then(|| decode_remote(&mut reader)).transpose()?;
    if let Some(destination) = destination {
        let _hops = reader.byte()?;
        if destination.network != ALL_NETWORKS {
            return Ok(Frame::Other);
        }
    }
    if control & NETWORK_MESSAGE == 0 {
        return Ok(Frame::Application { source, apdu: reader.0 });
    }
    match reader.byte()? {
        REJECT_MESSAGE_TO_NETWORK => Ok(Frame::Rejection { reason: reader.byte()?, network: reader.word()? }),
        _ => Ok(Frame::Other),
    }
}

fn decode_remote(reader: &mut Reader<'_>) -> Result<Remote, DecodeError> {
    let network = reader.word()?;
    let length = usize::from(reader.byte()?);
    if length > MAC_BYTES_MAX {
        return Err(DecodeError::WrongLength);
    }
    Ok(Remote { network, mac: reader.bytes(length)?.to_vec() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_through_a_router_names_the_network_and_the_mac_address() {
        let remote = Remote { network: 2001, mac: vec![12] };
        assert_eq!(encode(Some(&remote), true, &[0xaa]), [0x81, 0x0a, 0, 12, 1, 0x24, 0x07, 0xd1, 1, 12, 255, 0xaa]);
        assert_eq!(encode(None, false, &[0xaa]), [0x81, 0x0a, 0, 7, 1, 0, 0xaa]);
    }

    #[test]
    fn a_routed_broadcast_has_its_source_and_a_message_for_another_network_is_ignored() {
        let mut datagram = [0x81, 0x0b, 0, 15, 1, 0x28, 0xff, 0xff, 0, 0x07, 0xd1, 1, 12, 254, 0xaa];
        let source = Some(Remote { network: 2001, mac: vec![12] });
        assert_eq!(decode(&datagram), Ok(Frame::Application { source, apdu: &[0xaa] }));
        datagram[6] = 0;
        assert_eq!(decode(&datagram), Ok(Frame::Other));
        assert_eq!(decode(&datagram[..14]), Err(DecodeError::WrongLength));
    }
}
