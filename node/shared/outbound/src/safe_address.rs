//! Decides whether secrets may be sent to an address.

use url::{Host, Url};

/// Whether secrets may be sent to `address`: by HTTPS, or within this machine.
pub fn is_safe_address(address: &str) -> bool {
    Url::parse(address).is_ok_and(|url| url.scheme() == "https" || url.scheme() == "http" && is_loopback(&url))
}

/// Whether the host of `url` is certain to be this machine.
pub fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_safe_only_within_this_machine() {
        for safe in ["https://id.invalid", "http://localhost:1", "http://127.0.0.2", "http://[::1]:1"] {
            assert!(is_safe_address(safe), "{safe}");
        }
        for other in ["http://id.invalid", "http://localhost.invalid", "ftp://localhost", "localhost"] {
            assert!(!is_safe_address(other), "{other}");
        }
    }
}
