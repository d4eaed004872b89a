//! Where a browser or a program is. Anybody can send `X-Forwarded-For`, so it counts only from the proxies that the settings name.

use std::net::IpAddr;

use http::HeaderMap;
use ipnet::IpNet;

/// An extension of the page's calls to the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrowserAddress(pub IpAddr);

/// The proxies that are trusted to append their client's address to `X-Forwarded-For`.
#[derive(Clone, Debug, Default)]
pub struct Proxies(Vec<IpNet>);

impl Proxies {
    /// Reads addresses such as `10.0.0.7`, and networks such as `10.0.0.0/24`. The error is the text that is neither.
    pub fn parse(texts: &[String]) -> Result<Self, &str> {
        let network = |text: &str| text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
        texts.iter().map(|text| network(text).ok_or(text.as_str())).collect::<Result<_, _>>().map(Self)
    }

    /// Follows the header from its end for as long as trusted proxies have written it.
    pub(crate) fn browser(&self, peer: IpAddr, headers: &HeaderMap) -> BrowserAddress {
        let lines = headers.get_all("x-forwarded-for").iter().map(|line| line.to_str().unwrap_or_default());
        let mut hops = lines.flat_map(|line| line.split(',')).rev();
        let mut address = peer.to_canonical();
        while self.trusts(address)
            && let Some(earlier) = hops.next().and_then(hop_address)
        {
            address = earlier.to_canonical();
        }
        BrowserAddress(address)
    }

    /// Whether a request comes from a trusted proxy, or from this machine without any proxy.
    pub(crate) fn is_local_or_trusted(&self, peer: IpAddr, headers: &HeaderMap) -> bool {
        let peer = peer.to_canonical();
        let is_forwarded = ["forwarded", "x-forwarded-for"].iter().any(|name| headers.contains_key(*name));
        self.trusts(peer) || (peer.is_loopback() && !is_forwarded)
    }

    fn trusts(&self, address: IpAddr) -> bool {
        self.0.iter().any(|proxy| proxy.contains(&address))
    }
}

/// Some proxies add the port.
fn hop_address(hop: &str) -> Option<IpAddr> {
    let hop = hop.trim();
    hop.parse().ok().or_else(|| hop.parse::<std::net::SocketAddr>().ok().map(|socket| socket.ip()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_trusted_proxy_sets_the_address_of_a_browser() {
        let proxies = Proxies::parse(&["10.0.0.0/24".to_owned(), "::1".to_owned()]).unwrap();
        let cases = [
            ("192.0.2.1", "198.51.100.1", "192.0.2.1"),
            ("10.0.0.7", "198.51.100.1, 192.0.2.1", "192.0.2.1"),
            ("::ffff:10.0.0.7", "10.0.0.9, 192.0.2.1:4711, 10.0.0.8", "192.0.2.1"),
            ("::1", "192.0.2.1, unknown", "::1"),
            ("10.0.0.7", "", "10.0.0.7"),
        ];
        for (peer, header, expected) in cases {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", header.parse().unwrap());
            let peer = peer.parse().unwrap();
            assert_eq!(proxies.browser(peer, &headers).0.to_string(), expected, "{header}");
            assert_eq!(Proxies::default().browser(peer, &headers).0, peer.to_canonical());
        }
        assert_eq!(Proxies::parse(&["proxy.example".to_owned()]).unwrap_err(), "proxy.example");
    }
}
