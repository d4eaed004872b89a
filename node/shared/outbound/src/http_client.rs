//! HTTP clients that follow the rule for proxies, and resolve names with [`resolve_external`].

use kvarter_resolver::resolve_external;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::{Action, Attempt, Policy};
use reqwest::{Client, ClientBuilder, Proxy, RequestBuilder, Response};
use rustls::ClientConfig;
use url::Url;

use crate::exceptions::is_local;
use crate::{ConnectionError, Proxies, refused_tunnel};

impl Proxies {
    /// Replaces [`Client::builder`]. `tls` comes from [`Trust`](crate::Trust). Send the client's requests with
    /// [`Proxies::send`], so that their errors name the setting that would help.
    pub fn client_builder(&self, mut tls: ClientConfig) -> ClientBuilder {
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        self.client_builder_without_trust().tls_backend_preconfigured(tls)
    }

    pub(crate) fn client_builder_without_trust(&self) -> ClientBuilder {
        let proxies = self.clone();
        let choose = move |url: &Url| -> Option<Url> {
            // A malformed variable is reported before the request is sent.
            let route = proxies.route_to(url).ok()?;
            route.proxy().map(|proxy| proxy.url.clone())
        };
        Client::builder().dns_resolver(ExternalResolver).proxy(Proxy::custom(choose)).redirect(Policy::custom(redirect))
    }

    /// Replaces [`RequestBuilder::send`], for a client that was built with these proxies.
    pub async fn send(&self, request: RequestBuilder) -> Result<Response, ConnectionError> {
        let (client, request) = request.build_split();
        let request = request.map_err(|error| ConnectionError::of(&error.without_url()))?;
        let route = self.route_to(request.url())?;
        match client.execute(request).await.map_err(reqwest::Error::without_url) {
            Ok(response) => route.check_status(response.status()).map(|()| response),
            Err(error) if refused_tunnel::is_cause_of(&error) => Err(refused_tunnel::explain(&route).await),
            // A firewall that drops packets shows only as a timeout.
            Err(error) if error.is_connect() || error.is_timeout() => Err(route.explain(&error)),
            Err(error) => Err(ConnectionError::of(&error)),
        }
    }
}

/// Keeps another system from sending a request on to this machine, or to its cloud's service for credentials.
fn redirect(attempt: Attempt<'_>) -> Action {
    let has_local_host = |url: &Url| url.host_str().is_some_and(is_local);
    if has_local_host(attempt.url()) && !attempt.previous().iter().all(has_local_host) {
        return attempt.error("the server redirects to a local address, which is not followed");
    }
    Policy::default().redirect(attempt)
}

struct ExternalResolver;

impl Resolve for ExternalResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            // The client sets the port.
            let addresses: Addrs = Box::new(resolve_external(name.as_str(), 0).await?.into_iter());
            Ok(addresses)
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::Trust;
    use crate::test_harness::{MockProxy, SelfSigned, proxies};

    async fn get(variables: &str, trust: Trust, url: &str) -> Result<u16, String> {
        let proxies = proxies(variables);
        let client = proxies.client_builder(trust.tls()).build().unwrap();
        let response = proxies.send(client.get(url)).await;
        response.map(|response| response.status().as_u16()).map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn a_request_passes_a_proxy_with_a_password_to_a_server_whose_certificate_is_named() {
        let server = SelfSigned::new(&["chat.invalid"]);
        let proxy = MockProxy::start(Some(&server)).await;
        let variables = format!("HTTPS_PROXY={}", proxy.url_with_password());
        let trust = Trust::system("ca_file").adding(&server.pem).unwrap();
        assert_eq!(get(&variables, trust, "https://chat.invalid/hook").await, Ok(204));
        assert_eq!(proxy.requests(), ["CONNECT chat.invalid:443 HTTP/1.1", "GET /hook HTTP/1.1"]);

        let error = get(&variables, Trust::system("ca_file"), "https://chat.invalid/hook").await.unwrap_err();
        assert!(error.starts_with("invalid peer certificate") && error.contains("in ca_file"), "{error}");
        assert!(!error.contains("NO_PROXY"), "{error}");
    }

    #[tokio::test]
    async fn a_refused_tunnel_is_described_by_the_status_of_the_proxy() {
        let proxy = MockProxy::start(None).await;
        let variables = format!("HTTPS_PROXY={}", proxy.url_with_password());
        let error = get(&variables, Trust::system("ca_file"), "https://forbidden.invalid/hook").await.unwrap_err();
        assert!(error.starts_with("the proxy answered 403 Forbidden"), "{error}");
        assert!(error.contains("the spelling of forbidden.invalid:443"), "{error}");
        assert_eq!(proxy.requests().len(), 2);

        let again = get(&variables, Trust::system("ca_file"), "https://forbidden.invalid/hook").await.unwrap_err();
        assert!(again.contains("answered 403 Forbidden within the last hour"), "{again}");
        let other = get(&variables, Trust::system("ca_file"), "https://forbidden.invalid:8443/").await.unwrap_err();
        assert!(other.starts_with("the proxy refused the tunnel; "), "{other}");
        assert_eq!(proxy.requests().len(), 4, "the proxy is asked for its status only once");
    }

    #[tokio::test]
    async fn only_a_local_server_may_redirect_to_a_local_address() {
        let proxy = MockProxy::start(None).await;
        let variables = format!("HTTP_PROXY={}", proxy.url_with_password());
        let error = get(&variables, Trust::system("ca_file"), "http://s3.invalid/moved").await.unwrap_err();
        assert!(error.contains("redirects to a local address"), "{error}");
        let local = format!("http://{}/moved", proxy.address);
        assert_eq!(get(&variables, Trust::system("ca_file"), &local).await, Ok(204));
    }

    #[tokio::test]
    async fn a_proxy_that_wants_a_password_is_named_with_its_variable() {
        let proxy = MockProxy::start(None).await;
        for url in ["http://chat.invalid/s3cret", "https://chat.invalid/s3cret"] {
            let error = get(&format!("ALL_PROXY={}", proxy.address), Trust::system("ca_file"), url).await.unwrap_err();
            assert!(error.contains("of ALL_PROXY") && error.contains("USER:PASSWORD"), "{error}");
            assert!(!error.contains("s3cret"), "{error}");
        }
        let variables = format!("ALL_PROXY={}", proxy.url_with_password());
        assert_eq!(get(&variables, Trust::system("ca_file"), "http://chat.invalid/hook").await, Ok(204));
    }
}
