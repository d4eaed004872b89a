//! Where a controller is: at an IP address, or on another network behind the router at that address.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::str::FromStr;

use data_encoding::HEXLOWER;

/// The standard UDP port.
pub const PORT: u16 = 47_808;
/// The longest MAC address of any BACnet network: an IPv6 address with its port.
pub(crate) const MAC_BYTES_MAX: usize = 18;

/// Written as `IP[:PORT]`, or as `IP[:PORT]/NETWORK:MAC` for a device behind a router. A MAC address is a number up to 254
/// (MS/TP), hexadecimal bytes after `0x`, or `IP[:PORT]`. No address means a broadcast to all devices.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    pub(crate) socket: SocketAddrV4,
    pub(crate) remote: Option<Remote>,
}

/// A device on another network.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Remote {
    pub(crate) network: u16,
    pub(crate) mac: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidAddress {
    #[error(
        "write an IPv4 address such as 10.20.3.5 or 10.20.3.5:47809, or 10.20.3.1/2001:12 for a device behind a router"
    )]
    Socket,
    #[error("write the address of one device, since broadcasts are not supported")]
    Broadcast,
    #[error("after the router's address, write the network number (1 to 65534) and the MAC address, as in /2001:12")]
    Network,
    #[error("write the MAC address as a number from 0 to 254, as bytes such as 0x00a1b2, or as an IPv4 address")]
    Mac,
}

impl Address {
    /// The address of the device itself, or of its router.
    pub fn socket(&self) -> SocketAddrV4 {
        self.socket
    }
}

fn parse_socket(text: &str) -> Result<SocketAddrV4, InvalidAddress> {
    let with_default_port = || text.parse::<Ipv4Addr>().ok().map(|ip| SocketAddrV4::new(ip, PORT));
    let socket = text.parse().ok().or_else(with_default_port).ok_or(InvalidAddress::Socket)?;
    if socket.port() == 0 {
        return Err(InvalidAddress::Socket);
    }
    if socket.ip().is_broadcast() || socket.ip().is_multicast() || socket.ip().is_unspecified() {
        return Err(InvalidAddress::Broadcast);
    }
    Ok(socket)
}

fn parse_mac(text: &str) -> Option<Vec<u8>> {
    if let Some(digits) = text.strip_prefix("0x") {
        let digits: Vec<u32> = digits.chars().map(|digit| digit.to_digit(16)).collect::<Option<_>>()?;
        let (pairs, []) = digits.as_chunks::<2>() else { return None };
        return pairs.iter().map(|[high, low]| u8::try_from(high * 16 + low).ok()).collect();
    }
    if let Ok(number) = text.parse::<u8>() {
        return Some(vec![number]);
    }
    let socket = parse_socket(text).ok()?;
    Some([&socket.ip().octets()[..], &socket.port().to_be_bytes()].concat())
}

fn parse_remote(text: &str) -> Result<Remote, InvalidAddress> {
    let (network, mac) = text.split_once(':').ok_or(InvalidAddress::Network)?;
    let network = network.parse().ok().filter(|it| (1..u16::MAX).contains(it)).ok_or(InvalidAddress::Network)?;
    let mac = parse_mac(mac).filter(|it| (1..=MAC_BYTES_MAX).contains(&it.len())).ok_or(InvalidAddress::Mac)?;
    if mac.iter().all(|byte| *byte == u8::MAX) {
        return Err(InvalidAddress::Broadcast);
    }
    Ok(Remote { network, mac })
}

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, InvalidAddress> {
        match text.trim().split_once('/') {
            Some((router, remote)) => Ok(Self { socket: parse_socket(router)?, remote: Some(parse_remote(remote)?) }),
            None => Ok(Self { socket: parse_socket(text.trim())?, remote: None }),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.socket.port() {
            PORT => write!(f, "{}", self.socket.ip())?,
            _ => write!(f, "{}", self.socket)?,
        }
        let Some(Remote { network, mac }) = &self.remote else { return Ok(()) };
        if let [number] = mac[..] {
            return write!(f, "/{network}:{number}");
        }
        write!(f, "/{network}:0x{}", HEXLOWER.encode(mac))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_one_spelling_however_it_was_written() {
        for (written, shown) in [
            ("10.20.3.5:47808", "10.20.3.5"),
            (" 10.20.3.5:47809", "10.20.3.5:47809"),
            ("10.20.3.1/2001:12", "10.20.3.1/2001:12"),
            ("10.20.3.1/2001:0x0C", "10.20.3.1/2001:12"),
            ("10.20.3.1:47809/7:10.30.0.1", "10.20.3.1:47809/7:0x0a1e0001bac0"),
        ] {
            let address: Address = written.parse().unwrap();
            assert_eq!(address.to_string(), shown);
            assert_eq!(shown.parse(), Ok(address));
        }
    }

    #[test]
    fn broadcasts_and_incomplete_addresses_are_refused() {
        for (written, error) in [
            ("255.255.255.255", InvalidAddress::Broadcast),
            ("0.0.0.0", InvalidAddress::Broadcast),
            ("10.20.3.1/2001:255", InvalidAddress::Broadcast),
            ("10.20.3.1/65535:1", InvalidAddress::Network),
            ("10.20.3.0/24", InvalidAddress::Network),
            ("10.20.3.1/2001:", InvalidAddress::Mac),
            ("10.20.3.1/2001:0x", InvalidAddress::Mac),
            ("10.20.3.1/2001:0xabc", InvalidAddress::Mac),
            ("10.20.3.1/2001:300", InvalidAddress::Mac),
            ("10.20.3.5:0", InvalidAddress::Socket),
            ("school", InvalidAddress::Socket),
        ] {
            assert_eq!(written.parse::<Address>(), Err(error), "{written}");
        }
    }
}
