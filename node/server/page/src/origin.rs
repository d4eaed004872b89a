//! Which sites may call the page: itself, and the pages of the other nodes, so that a page goes on when its node is
//! gone.

use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_MAX_AGE,
    HOST, ORIGIN, VARY,
};
use http::{HeaderMap, HeaderValue, Uri};
use url::Url;

use crate::session::Neighbour;

/// A call from a site that has nothing to do with this cluster.
pub(crate) struct Foreign;

/// The page of another node that calls this one; `None`: the page calls its own node.
pub(crate) struct Caller(Option<HeaderValue>);

/// `address` as browsers name it in the header `Origin`: with a scheme, in lower case, and without a default port.
/// `None` unless it is `[http[s]://]host[:port]`.
pub fn origin_of(address: &str, default_scheme: &str) -> Option<String> {
    let url = if address.contains("://") { address.to_owned() } else { format!("{default_scheme}://{address}") };
    let url = Url::parse(&url).ok()?;
    let origin = url.origin().ascii_serialization();
    let is_only_origin = url.as_str().strip_suffix('/') == Some(&*origin);
    (is_only_origin && matches!(url.scheme(), "http" | "https")).then_some(origin)
}

pub(crate) fn validate(headers: &HeaderMap, uri: &Uri, neighbours: &[Neighbour]) -> Result<Caller, Foreign> {
    let Some(origin) = headers.get(ORIGIN) else { return Ok(Caller(None)) };
    let host = headers.get(HOST).and_then(|host| host.to_str().ok()).or(uri.authority().map(|it| it.as_str()));
    let text = origin.to_str().unwrap_or_default();
    let is_host =
        |(scheme, _): (&str, &str)| host.and_then(|host| origin_of(host, scheme)).is_some_and(|own| own == text);
    // A proxy may replace `Host`. Scripts cannot set `Sec-Fetch-Site`.
    let is_same_origin = headers.get("sec-fetch-site").is_some_and(|site| site == "same-origin");
    if is_same_origin || text.split_once("://").is_some_and(is_host) {
        Ok(Caller(None))
    } else if neighbours.iter().any(|node| node.address == text) {
        Ok(Caller(Some(origin.clone())))
    } else {
        Err(Foreign)
    }
}

impl Caller {
    pub(crate) fn allow(self, headers: &mut HeaderMap) {
        headers.insert(VARY, HeaderValue::from_static("origin, accept-encoding"));
        let Self(Some(origin)) = self else { return };
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        let allowed = "authorization, connect-accept-encoding, connect-protocol-version, connect-timeout-ms, \
            content-type, traceparent, tracestate";
        headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, HeaderValue::from_static(allowed));
        headers.insert(ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("GET, POST"));
        headers.insert(ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("600"));
    }
}

/// The page loads and calls nothing but nodes and the portal's images, and runs no other scripts.
pub(crate) fn content_policy(neighbours: &[Neighbour], portal: Option<&str>) -> HeaderValue {
    let photos = portal.map(|origin| format!(" {}", policy_source(origin))).unwrap_or_default();
    let nodes: Vec<_> = neighbours.iter().map(|node| policy_source(&node.address)).collect();
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self' blob: data:{photos}; \
         connect-src 'self' {}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        nodes.join(" ")
    );
    HeaderValue::from_bytes(policy.as_bytes()).unwrap_or(HeaderValue::from_static("default-src 'none'"))
}

/// How a policy names `origin`. Its syntax has no form for an IPv6 address, and browsers ignore such an entry. So
/// `https://[fd00::2]:7403` becomes `https://*:7403`, which allows that port of any host.
fn policy_source(origin: &str) -> String {
    match (origin.split_once('['), origin.split_once(']')) {
        (Some((scheme, _)), Some((_, port))) => format!("{scheme}*{port}"),
        _ => origin.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use crate::session::Neighbour;

    #[test]
    fn the_policy_allows_nodes_and_portals_at_ipv6_addresses() {
        let node = |address: &str| Neighbour { address: address.to_owned(), ..Neighbour::default() };
        let nodes = [node("https://kv1.example:7403"), node("https://[fd00::2]:7403")];
        let policy = super::content_policy(&nodes, Some("https://[fd00::3]:8443"));
        let policy = policy.to_str().unwrap();
        assert!(policy.contains("connect-src 'self' https://kv1.example:7403 https://*:7403;"), "{policy}");
        assert!(policy.contains("data: https://*:8443;"), "{policy}");
    }

    #[test]
    fn the_policy_names_a_portal_whose_address_is_not_ascii() {
        let policy = super::content_policy(&[], Some("https://århus.example"));
        assert!(String::from_utf8_lossy(policy.as_bytes()).contains("data: https://århus.example;"));
    }
}
