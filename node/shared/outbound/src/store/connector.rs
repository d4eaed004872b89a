//! Gives the library of object stores its HTTP clients. The library's own know neither our exceptions from proxies nor
//! self-signed servers, so this file builds them from the same options.

use std::time::Duration;

use http::Uri;
use jiff::{Span, SpanRelativeTo};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientConfigKey as Key, ClientOptions};
use reqwest::ClientBuilder;
use url::Url;

use crate::error::tls_error;
use crate::exceptions::is_on_own_link;
use crate::proxies::Variable;
use crate::{ConnectionError, Proxies, Route, Trust};

const USER_AGENT: &str = concat!("kvarter/", env!("CARGO_PKG_VERSION"));

type SetDuration = fn(ClientBuilder, Duration) -> ClientBuilder;

/// The kind of a store, which decides how its variables are named.
#[derive(Clone, Copy, Debug)]
pub(super) enum Cloud {
    Amazon,
    Azure,
    Google,
}

impl Cloud {
    /// The variable for an option, such as `AWS_TIMEOUT` for `timeout`.
    fn variable(self, option: &str) -> String {
        let prefix = match self {
            Self::Amazon => "AWS",
            Self::Azure => "AZURE",
            Self::Google => "GOOGLE",
        };
        format!("{prefix}_{}", option.to_ascii_uppercase())
    }

    pub(super) fn plain_http_advice(self) -> String {
        format!("the store's endpoint is not encrypted: use https://, or set {}=true", self.variable("allow_http"))
    }

    fn credentials(self) -> &'static str {
        match self {
            Self::Amazon => "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
            Self::Azure => "AZURE_STORAGE_ACCOUNT_KEY",
            Self::Google => "GOOGLE_SERVICE_ACCOUNT",
        }
    }
}

#[derive(Debug)]
pub(super) struct StoreConnector {
    cloud: Cloud,
    proxies: Proxies,
    /// The file that a variable such as `AWS_CA_BUNDLE` names.
    ca_bundle: Option<String>,
}

impl StoreConnector {
    pub(super) fn new(cloud: Cloud, variables: &[(String, String)]) -> Self {
        let look_up = |name: &str| variables.iter().rfind(|(set, _)| set == name).map(|(_, value)| value.clone());
        let ca_bundle = look_up(&cloud.variable("ca_bundle")).filter(|file| !file.is_empty());
        Self { cloud, proxies: Proxies::of_variables(look_up), ca_bundle }
    }

    fn client(&self, options: &ClientOptions) -> Result<StoreClient, ConnectionError> {
        let options = Options { cloud: self.cloud, all: options };
        // A store's own proxy, as in `AWS_PROXY_URL`, replaces the standard variables.
        let proxies = match options.variable(Key::ProxyUrl) {
            Some(proxy) => Proxies::of_one(proxy, options.variable(Key::ProxyExcludes)),
            None => self.proxies.clone(),
        };
        let mut builder = options.tune(proxies.client_builder_without_trust())?;
        let mut tls = self.trust(&options)?.tls();
        if options.flag(Key::Http2Only)? {
            builder = builder.http2_prior_knowledge();
            tls.alpn_protocols.push(b"h2".to_vec());
        } else if options.flag(Key::Http1Only)? {
            builder = builder.http1_only();
            tls.alpn_protocols.push(b"http/1.1".to_vec());
        } else {
            tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        }
        builder = if options.flag(Key::AllowInvalidCertificates)? {
            builder.tls_danger_accept_invalid_certs(true)
        } else {
            builder.tls_backend_preconfigured(tls)
        };
        let allows_http = options.flag(Key::AllowHttp)?;
        let client = builder.https_only(!allows_http).build().map_err(|error| ConnectionError::of(&error))?;
        Ok(StoreClient { cloud: self.cloud, client, proxies, allows_http })
    }

    fn trust(&self, options: &Options<'_>) -> Result<Trust, ConnectionError> {
        let setting = self.cloud.variable("ca_bundle");
        let mut trust = Trust::system(&setting);
        if let Some(file) = &self.ca_bundle {
            let unusable = |problem: String| ConnectionError::new(format!("the file in {setting} {problem}"));
            let pem = std::fs::read(file).map_err(|error| unusable(format!("cannot be read: {error}")))?;
            trust = trust.adding(&pem).map_err(|error| unusable(error.to_string()))?;
        }
        if let Some(Variable { name, value }) = options.variable(Key::ProxyCaCertificate) {
            trust = trust.adding(value.as_bytes()).map_err(|error| ConnectionError::new(format!("{name} {error}")))?;
        }
        Ok(if options.flag(Key::NoSystemCertificates)? { trust.without_system() } else { trust })
    }
}

impl HttpConnector for StoreConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        match self.client(options) {
            Ok(client) => Ok(HttpClient::new(client)),
            Err(error) => Err(object_store::Error::Generic { store: "HTTP client", source: Box::new(error) }),
        }
    }
}

/// The library's options for one client. It gives them out only as text.
struct Options<'a> {
    cloud: Cloud,
    all: &'a ClientOptions,
}

impl Options<'_> {
    fn variable(&self, key: Key) -> Option<Variable> {
        let value = self.all.get_config_value(&key)?;
        Some(Variable { name: self.cloud.variable(key.as_ref()), value })
    }

    /// `expected` describes the values that `parse` accepts.
    fn parsed<T>(&self, key: Key, parse: fn(&str) -> Option<T>, expected: &str) -> Result<Option<T>, ConnectionError> {
        let Some(Variable { name, value }) = self.variable(key) else { return Ok(None) };
        parse(&value).map(Some).ok_or_else(|| ConnectionError::new(format!("{name} must be {expected}")))
    }

    fn flag(&self, key: Key) -> Result<bool, ConnectionError> {
        Ok(self.parsed(key, parse_flag, "true or false")? == Some(true))
    }

    /// Applies the options that concern neither the route nor TLS.
    fn tune(&self, mut builder: ClientBuilder) -> Result<ClientBuilder, ConnectionError> {
        let durations: [(Key, SetDuration); 6] = [
            (Key::Timeout, ClientBuilder::timeout),
            (Key::ConnectTimeout, ClientBuilder::connect_timeout),
            (Key::ReadTimeout, ClientBuilder::read_timeout),
            (Key::PoolIdleTimeout, |builder, duration| builder.pool_idle_timeout(duration)),
            (Key::Http2KeepAliveInterval, |builder, duration| builder.http2_keep_alive_interval(duration)),
            (Key::Http2KeepAliveTimeout, ClientBuilder::http2_keep_alive_timeout),
        ];
        for (key, set) in durations {
            if let Some(duration) = self.parsed(key, parse_duration, "a duration such as 30s or 5m")? {
                builder = set(builder, duration);
            }
        }
        if let Some(count) = self.parsed(Key::PoolMaxIdlePerHost, |text| text.parse::<usize>().ok(), "a number")? {
            builder = builder.pool_max_idle_per_host(count);
        }
        let frame_bytes = self.parsed(Key::Http2MaxFrameSize, |text| text.parse::<u32>().ok(), "a number")?;
        let agent = self.all.get_config_value(&Key::UserAgent).unwrap_or_else(|| USER_AGENT.to_owned());
        let pings_while_idle = self.flag(Key::Http2KeepAliveWhileIdle)?;
        // An object that is stored compressed must arrive as it is.
        let builder = builder.no_gzip().no_brotli().no_zstd().no_deflate();
        Ok(builder.user_agent(agent).http2_max_frame_size(frame_bytes).http2_keep_alive_while_idle(pings_while_idle))
    }
}

/// Accepts the same words as the library.
pub(super) fn parse_flag(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "true" | "on" | "yes" | "y" => Some(true),
        "0" | "false" | "off" | "no" | "n" => Some(false),
        _ => None,
    }
}

fn parse_duration(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    let span: Span = text.parse().ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    Duration::try_from(duration).ok()
}

/// Sends a store's requests, and adds advice to their errors.
#[derive(Debug)]
struct StoreClient {
    cloud: Cloud,
    client: reqwest::Client,
    proxies: Proxies,
    allows_http: bool,
}

impl StoreClient {
    fn route(&self, address: &Uri) -> Result<Route, ConnectionError> {
        let url = Url::parse(&address.to_string()).map_err(|error| ConnectionError::of(&error))?;
        if url.scheme() == "http" && !self.allows_http {
            return Err(ConnectionError::new(self.cloud.plain_http_advice()));
        }
        self.proxies.route_to(&url)
    }

    fn explain(&self, error: HttpError, host: &str, route: &Route) -> HttpError {
        if !matches!(error.kind(), HttpErrorKind::Connect | HttpErrorKind::Timeout) {
            return error;
        }
        let mut explained = route.explain(&error);
        if tls_error(&error).is_some() {
            return lasting(explained);
        }
        if is_on_own_link(host) {
            // The library asks the cloud's own service if it has no credentials.
            explained = explained.advising(&format!("outside of the store's cloud, set {}", self.cloud.credentials()));
        } else if host.ends_with(".amazonaws.com") {
            explained = explained.advising("for a store that is not Amazon's, set AWS_ENDPOINT");
        }
        HttpError::new(error.kind(), explained)
    }
}

#[async_trait::async_trait]
impl HttpService for StoreClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let route = self.route(request.uri()).map_err(lasting)?;
        let host = request.uri().host().unwrap_or_default().to_owned();
        let response = HttpService::call(&self.client, request).await;
        let response = response.map_err(|error| self.explain(error, &host, &route))?;
        route.check_status(response.status()).map_err(lasting)?;
        Ok(response)
    }
}

/// Wraps an error that only a change of settings can fix, so that the library does not repeat the request.
fn lasting(error: ConnectionError) -> HttpError {
    HttpError::new(HttpErrorKind::InvalidRequest, error)
}
