//! The network address of a device, and the networks that a connector is allowed to call. Pure.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

use ipnet::IpNet;

use crate::observation::{Refusal, quoted};

const PORT_DEFAULT: u16 = 502;

/// An address of the form `HOST` or `HOST:PORT`. It is normalised, so different spellings of one IP address or name
/// compare equal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Endpoint {
    pub(super) host: String,
    pub(super) port: u16,
}

#[derive(Clone, Debug)]
pub(crate) struct Networks(pub(super) Vec<IpNet>);

impl FromStr for Endpoint {
    type Err = Refusal;

    fn from_str(typed: &str) -> Result<Self, Refusal> {
        let malformed = || format!("{} is no address: write HOST or HOST:PORT, e.g. 10.0.7.21:502", quoted(typed));
        let text = typed.trim().to_lowercase();
        let has_port = text.parse::<Ipv6Addr>().is_err() && !text.ends_with(']');
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if has_port => (host.trim(), port.trim().parse().ok()),
            _ => (text.as_str(), Some(PORT_DEFAULT)),
        };
        let port = port.filter(|port| *port != 0).ok_or_else(malformed)?;
        if let Ok(address) = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>() {
            return Ok(Self { host: address.to_canonical().to_string(), port });
        }
        let is_name = host.chars().all(|sign| sign.is_ascii_alphanumeric() || matches!(sign, '-' | '.' | '_'));
        // Refuse malformed IP addresses. A resolver would read `10.0.7` as 10.0.0.7 and `10.0.7.021` as 10.0.7.17, and
        // so reach a different plant.
        let has_letter = host.contains(|sign: char| sign.is_ascii_alphabetic());
        if is_name && has_letter { Ok(Self { host: host.to_owned(), port }) } else { Err(malformed()) }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&kvarter_resolver::address(&self.host, self.port))
    }
}

impl Networks {
    pub(super) fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address.to_canonical()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them() {
        for (typed, expected) in [
            (" 10.0.7.21 ", "10.0.7.21:502"),
            ("PLC-7.Example:5020", "plc-7.example:5020"),
            ("::1", "[::1]:502"),
            ("[::1]", "[::1]:502"),
            ("[0::1]:503", "[::1]:503"),
            ("[::ffff:10.0.7.21]:502", "10.0.7.21:502"),
        ] {
            assert_eq!(typed.parse::<Endpoint>().unwrap().to_string(), expected);
        }
    }

    #[test]
    fn an_address_that_could_mean_another_plant_is_refused() {
        for typed in ["", "10.0.7", "10.0.7.021", "10.0.7.21:0", "10.0.7.21:70000", "plc:", "http://plc", "a b"] {
            assert!(typed.parse::<Endpoint>().unwrap_err().contains("write HOST or HOST:PORT"), "{typed}");
        }
    }
}
