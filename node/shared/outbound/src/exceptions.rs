//! Decides which hosts are called without a proxy: those that no proxy can reach, and those that `NO_PROXY` lists.
//!
//! A name is never resolved for this decision, so a network in the list matches only hosts that are given as addresses.

use std::net::IpAddr;

use ipnet::IpNet;

/// Google's name for its link-local service for credentials.
const GOOGLE_METADATA: &str = "metadata.google.internal";
/// Amazon's services for credentials have their IPv6 addresses in `fd00:ec2::/32`.
const AMAZON_METADATA_PREFIX: [u16; 2] = [0xfd00, 0xec2];

/// Whether `host` is this machine, or on its own link. A proxy would take either for one of its own.
pub(crate) fn is_local(host: &str) -> bool {
    let is_this_machine = match ip_address(host) {
        Some(address) => address.is_loopback() || address.is_unspecified(),
        None => is_in_domain(host, "localhost"),
    };
    is_this_machine || is_on_own_link(host)
}

/// Whether `host` has an address that is not routed, as a cloud's service for credentials has.
pub(crate) fn is_on_own_link(host: &str) -> bool {
    match ip_address(host) {
        Some(IpAddr::V4(address)) => address.is_link_local(),
        Some(IpAddr::V6(address)) => {
            address.is_unicast_link_local() || address.segments().starts_with(&AMAZON_METADATA_PREFIX)
        }
        None => is_in_domain(host, GOOGLE_METADATA),
    }
}

/// Whether an entry of `list` matches. Commas or white space separate the entries, as in `.example, 10.0.0.0/8`.
pub(crate) fn is_listed(list: &str, host: &str, port: u16) -> bool {
    list.split(',').flat_map(str::split_whitespace).any(|entry| is_match(entry, host, port))
}

fn is_match(entry: &str, host: &str, port: u16) -> bool {
    let (pattern, only_port) = split_port(entry);
    if only_port.is_some_and(|only| only != port) {
        return false;
    }
    if pattern == "*" {
        return true;
    }
    match ip_address(host) {
        Some(address) => match pattern.parse::<IpNet>() {
            Ok(network) => network.contains(&address),
            Err(_no_network) => ip_address(pattern) == Some(address),
        },
        None => is_in_domain(host, pattern.trim_start_matches(['*', '.'])),
    }
}

/// An IPv6 address has a port only after brackets.
fn split_port(entry: &str) -> (&str, Option<u16>) {
    let Some((host, port)) = entry.rsplit_once(':') else { return (entry, None) };
    let is_whole_host = !host.contains(':') || host.ends_with(']');
    match port.parse() {
        Ok(port) if is_whole_host => (host, Some(port)),
        _ => (entry, None),
    }
}

/// Whether `host` is `domain` or a name below it.
fn is_in_domain(host: &str, domain: &str) -> bool {
    let with_dot = |name: &str| format!(".{}", name.trim_end_matches('.').to_ascii_lowercase());
    with_dot(host).ends_with(&with_dot(domain))
}

fn ip_address(host: &str) -> Option<IpAddr> {
    let address: IpAddr = host.trim_matches(['[', ']']).parse().ok()?;
    Some(address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_usual_form_of_an_exception_is_understood() {
        for (list, host, expected) in [
            ("*", "192.0.2.7", true),
            ("*.town.example", "s3.town.example", true),
            (".town.example", "town.example", true),
            ("town.example", "A.S3.Town.Example.", true),
            ("town.example", "downtown.example", false),
            ("*.town.example", "town.example.org", false),
            ("other.example, s3.town.example:443", "s3.town.example", true),
            ("s3.town.example:9000", "s3.town.example", false),
            ("192.0.2.0/24", "192.0.2.7", true),
            ("192.0.2.0/24", "198.51.100.7", false),
            ("192.0.2.7:443", "192.0.2.7", true),
            ("2.7", "192.0.2.7", false),
            ("2001:db8::/32", "[2001:db8::7]", true),
            ("2001:db8::7", "[2001:db8::7]", true),
            ("[2001:db8::7]:443", "2001:db8::7", true),
            ("[2001:db8::7]:80", "2001:db8::7", false),
            ("other.example,\n\ttown.example\n", "town.example", true),
            (",", "town.example", false),
        ] {
            assert_eq!(is_listed(list, host, 443), expected, "{host} in {list}");
        }
    }

    #[test]
    fn the_clouds_services_for_credentials_are_local() {
        for host in ["169.254.170.2", "[fd00:ec2::23]", GOOGLE_METADATA] {
            assert!(is_local(host), "{host}");
        }
        assert!(!is_local("[fd00:1::23]"));
    }

    #[test]
    fn every_spelling_of_this_machine_is_local() {
        for host in ["localhost", "LOCALHOST.", "s3.localhost", "127.0.0.2", "[::1]", "::ffff:127.0.0.1", "[fe80::7]"] {
            assert!(is_local(host), "{host}");
        }
        for host in ["localhost.example", "notlocalhost", "192.0.2.7"] {
            assert!(!is_local(host), "{host}");
        }
    }
}
