//! Reads the standard variables for proxies, and chooses the [`Route`] to a host. Start at [`Proxies::of_process`].

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use url::{Position, Url};

use crate::exceptions::{is_listed, is_local};
use crate::route::Way;
use crate::{ConnectionError, Route};

/// The proxies that a connection may use, and the hosts that are excepted from them.
#[derive(Clone, Debug)]
pub struct Proxies {
    /// The proxy for HTTPS, and for the tunnels of other protocols.
    secure: Option<Arc<Variable>>,
    /// The proxy for plain HTTP.
    plain: Option<Arc<Variable>>,
    exceptions: Option<Arc<Variable>>,
    /// The setting that would let this kind of connection use a proxy, as long as it is not set.
    missing_setting: Option<&'static str>,
}

/// An environment variable. Its value may have a password, so `Debug` shows only its name.
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) value: String,
}

/// A proxy whose address has been checked.
#[derive(Clone)]
pub(crate) struct Proxy {
    /// The address with its user and password.
    pub(crate) url: Url,
    variable: String,
}

impl Proxies {
    /// Follows `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY` of this process, in upper or lower case.
    pub fn of_process() -> Self {
        Self::of_variables(|name| std::env::var(name).ok())
    }

    /// Like [`Proxies::of_process`], but `look_up` gives the value of a variable.
    pub fn of_variables(look_up: impl Fn(&str) -> Option<String>) -> Self {
        let read = |name: &str| {
            let spellings = [name.to_owned(), name.to_ascii_lowercase()];
            let first = spellings.into_iter().find_map(|name| look_up(&name).map(|value| Variable { name, value }));
            first.filter(|variable| !variable.value.trim().is_empty()).map(Arc::new)
        };
        Self {
            secure: read("HTTPS_PROXY").or_else(|| read("ALL_PROXY")),
            plain: read("HTTP_PROXY").or_else(|| read("ALL_PROXY")),
            exceptions: read("NO_PROXY"),
            missing_setting: None,
        }
    }

    /// Uses one proxy for all protocols.
    pub(crate) fn of_one(proxy: Variable, exceptions: Option<Variable>) -> Self {
        let proxy = Some(Arc::new(proxy));
        Self { secure: proxy.clone(), plain: proxy, exceptions: exceptions.map(Arc::new), missing_setting: None }
    }

    /// For connections that are direct unless the operator enables a proxy for them, such as those to a mail server.
    /// Errors name `setting` as the way to do that.
    pub fn only_if(self, is_enabled: bool, setting: &'static str) -> Self {
        if is_enabled { self } else { Self { missing_setting: Some(setting), ..self } }
    }

    /// The route for a protocol other than plain HTTP. Fails if it needs a proxy whose variable is malformed.
    pub fn route(&self, host: &str, port: u16) -> Result<Route, ConnectionError> {
        let way = self.way(self.secure.as_deref(), "HTTPS_PROXY", host, port)?;
        Ok(Route::new(host, port, way))
    }

    /// The route for a request to `url`. Fails if it needs a proxy whose variable is malformed.
    pub fn route_to(&self, url: &Url) -> Result<Route, ConnectionError> {
        let host = url.host_str().unwrap_or_default();
        let port = url.port_or_known_default().unwrap_or_default();
        if url.scheme() != "http" {
            return self.route(host, port);
        }
        let way = self.way(self.plain.as_deref(), "HTTP_PROXY", host, port)?;
        Ok(Route::new(host, port, way))
    }

    /// `usual_name` is the variable that the advice names if `proxy` is not set.
    fn way(&self, proxy: Option<&Variable>, usual_name: &str, host: &str, port: u16) -> Result<Way, ConnectionError> {
        if is_local(host) {
            return Ok(Way::Local);
        }
        let exception = self.exceptions.as_deref().filter(|list| is_listed(&list.value, host, port));
        let remedy = match (self.missing_setting, proxy, exception) {
            (Some(setting), Some(_), _) => format!("set {setting}"),
            (Some(setting), None, _) => format!("set {usual_name} and {setting}"),
            (None, None, _) => format!("set {usual_name}"),
            (None, Some(_), Some(list)) => format!("remove it from {}", list.name),
            (None, Some(proxy), None) => return Proxy::parse(proxy).map(Way::Through),
        };
        Ok(Way::Direct { remedy })
    }
}

impl Proxy {
    fn parse(variable: &Variable) -> Result<Self, ConnectionError> {
        let text = variable.value.trim();
        let scheme = if text.contains("://") { "" } else { "http://" };
        // A `/` or `#` in a password ends the authority early, and a part of the password would pass for the host.
        let is_usable =
            |url: &Url| matches!(url.scheme(), "http" | "https") && !url[Position::BeforePath..].contains('@');
        match Url::parse(&format!("{scheme}{text}")) {
            Ok(url) if is_usable(&url) => Ok(Self { url, variable: variable.name.clone() }),
            _ => Err(ConnectionError::new(format!(
                "{} must be an HTTP proxy such as http://USER:PASSWORD@HOST:PORT, with the special characters of the \
                 user and the password percent-encoded, such as %23 for #",
                variable.name
            ))),
        }
    }

    pub(crate) fn host(&self) -> &str {
        self.url.host_str().expect("an HTTP address has a host")
    }

    pub(crate) fn port(&self) -> u16 {
        self.url.port_or_known_default().expect("HTTP has a default port")
    }

    /// The value of the header `Proxy-Authorization`, if the address has a user or a password.
    pub(crate) fn authorization(&self) -> Option<String> {
        if self.url.username().is_empty() && self.url.password().is_none() {
            return None;
        }
        let encoded = format!("{}:{}", self.url.username(), self.url.password().unwrap_or_default());
        let credentials: Vec<u8> = percent_decode_str(&encoded).collect();
        Some(format!("Basic {}", STANDARD.encode(credentials)))
    }

    /// What to check if a connection to `target` through this proxy fails.
    pub(crate) fn advice(&self, target: &str) -> String {
        let credentials = match self.authorization() {
            Some(_) => "its user and password",
            None => "whether it needs http://USER:PASSWORD@HOST:PORT",
        };
        format!(
            "the connection goes through {self:?}: check {credentials}, and the spelling of {target}; otherwise \
             check the proxy's address and what it admits, or add the host to NO_PROXY"
        )
    }
}

impl fmt::Debug for Variable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// The debug output leaves out the user and the password.
impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the proxy {}:{} of {}", self.host(), self.port(), self.variable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_harness::proxies;

    fn advice(proxies: &Proxies, url: &str) -> String {
        proxies.route_to(&url.parse().unwrap()).unwrap().advice().unwrap_or_default()
    }

    #[test]
    fn the_variables_choose_the_route_and_its_advice_names_them() {
        for (variables, url, expected) in [
            ("HTTPS_PROXY=a.invalid:1 https_proxy=b.invalid:2", "https://chat.invalid", "a.invalid:1 of HTTPS_PROXY"),
            ("https_proxy=b.invalid:2 ALL_PROXY=c.invalid:3", "https://chat.invalid", "b.invalid:2 of https_proxy"),
            ("HTTPS_PROXY= all_proxy=c.invalid:3", "https://chat.invalid", "c.invalid:3 of all_proxy"),
            ("http_proxy=http://a.invalid", "http://chat.invalid", "a.invalid:80 of http_proxy"),
            ("HTTPS_PROXY=a.invalid:1", "http://chat.invalid", "set HTTP_PROXY"),
            ("", "https://chat.invalid", "set HTTPS_PROXY"),
            ("", "https://chat.invalid", "check the spelling of chat.invalid; if"),
            ("HTTPS_PROXY=a.invalid:1 no_proxy=*.invalid", "https://chat.invalid", "remove it from no_proxy"),
        ] {
            let advice = advice(&proxies(variables), url);
            assert!(advice.contains(expected), "{variables}: {advice}");
        }
    }

    #[test]
    fn loopback_never_goes_through_a_proxy() {
        for url in ["http://localhost:1", "https://127.0.0.1:1", "https://[::1]:1"] {
            let route = proxies("ALL_PROXY=a.invalid:1").route_to(&url.parse().unwrap()).unwrap();
            assert!(route.is_direct() && route.advice().is_none(), "{url}");
        }
    }

    #[test]
    fn a_connection_with_a_setting_of_its_own_is_direct_until_that_is_set() {
        let route = |is_enabled| {
            proxies("HTTPS_PROXY=a.invalid:1").only_if(is_enabled, "--use-proxy").route("mail.invalid", 587).unwrap()
        };
        assert!(route(false).is_direct() && !route(true).is_direct());
        assert!(route(false).advice().unwrap().ends_with("set --use-proxy"));
    }

    #[test]
    fn a_malformed_proxy_is_named_without_its_password() {
        for address in ["http://me:s3cret#1@a.invalid:1", "http://me:12/s3cret@a.invalid:1", "socks5://a.invalid:1"] {
            let error = proxies(&format!("HTTPS_PROXY={address}")).route("chat.invalid", 443).unwrap_err().to_string();
            assert!(error.starts_with("HTTPS_PROXY must be") && !error.contains("s3cret"), "{error}");
        }
    }
}
