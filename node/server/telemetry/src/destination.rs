//! Where and how one signal is sent. Errors quote neither URLs nor headers, which can contain secrets.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT;

use crate::variables::{OTLP, OtelVariables, USE_PROXY, pairs};

const GRPC_PORT: u16 = 4317;
const HTTP_PORT: u16 = 4318;

#[derive(Clone, Copy, Debug)]
pub(crate) enum OtlpSignal {
    Traces,
    Metrics,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OtlpProtocol {
    Grpc,
    Http,
}

/// A file, with the variable that names it.
pub(crate) struct PemFile {
    pub(crate) variable: String,
    pub(crate) path: PathBuf,
}

pub(crate) struct OtlpDestination {
    pub(crate) signal: OtlpSignal,
    pub(crate) protocol: OtlpProtocol,
    pub(crate) url: Uri,
    pub(crate) headers: HeaderMap,
    /// Of one export with its retries.
    pub(crate) timeout: Duration,
    pub(crate) is_compressed: bool,
    pub(crate) uses_proxy: bool,
    /// `None`: those of the system.
    pub(crate) authorities: Option<PemFile>,
    /// The client's certificate and its key.
    pub(crate) identity: Option<(PemFile, PemFile)>,
}

impl OtlpSignal {
    fn exporter_variable(self) -> &'static str {
        match self {
            Self::Traces => "OTEL_TRACES_EXPORTER",
            Self::Metrics => "OTEL_METRICS_EXPORTER",
        }
    }

    fn timeout_variable(self) -> &'static str {
        match self {
            Self::Traces => "OTEL_BSP_EXPORT_TIMEOUT",
            Self::Metrics => "OTEL_METRIC_EXPORT_TIMEOUT",
        }
    }

    /// The signal's own variable for an option of the exporter if that is set, or else the general one.
    fn variable(self, option: &str, variables: &OtelVariables) -> String {
        let own = format!("{OTLP}{self}_{option}").to_ascii_uppercase();
        if variables.text(&own).is_some() { own } else { format!("{OTLP}{option}") }
    }

    fn is_enabled(self, variables: &OtelVariables) -> anyhow::Result<bool> {
        let mut is_enabled = false;
        for exporter in variables.text(self.exporter_variable()).unwrap_or("otlp").to_ascii_lowercase().split(',') {
            match (exporter.trim(), self) {
                ("otlp", _) => is_enabled = true,
                ("none", _) | ("prometheus", Self::Metrics) => {}
                _ => bail!("{} must be otlp or none", self.exporter_variable()),
            }
        }
        Ok(is_enabled)
    }
}

impl OtlpDestination {
    /// `None` if the signal is disabled or has no endpoint.
    pub(crate) fn read(
        signal: OtlpSignal,
        variables: &OtelVariables,
        endpoint_default: &str,
    ) -> anyhow::Result<Option<Self>> {
        if variables.is("OTEL_SDK_DISABLED", "true") || !signal.is_enabled(variables)? {
            return Ok(None);
        }
        let name = |option| signal.variable(option, variables);
        let endpoint_variable = name("ENDPOINT");
        let (source, endpoint) = match variables.text(&endpoint_variable) {
            Some(endpoint) => (endpoint_variable.as_str(), endpoint),
            None => ("telemetry.otlp_endpoint", endpoint_default),
        };
        if endpoint.is_empty() {
            ensure!(
                variables.text(signal.exporter_variable()).is_none(),
                "set {endpoint_variable}, which has no default"
            );
            return Ok(None);
        }
        let protocol = match variables.text(&name("PROTOCOL")).map(str::to_ascii_lowercase).as_deref() {
            None | Some("grpc") => OtlpProtocol::Grpc,
            Some("http/protobuf") => OtlpProtocol::Http,
            Some(_) => bail!("{} must be grpc or http/protobuf", name("PROTOCOL")),
        };
        let is_base = endpoint_variable == "OTEL_EXPORTER_OTLP_ENDPOINT";
        let url = match protocol {
            OtlpProtocol::Http if is_base => with_signal_path(endpoint, signal),
            OtlpProtocol::Http => endpoint.to_owned(),
            OtlpProtocol::Grpc if endpoint.contains("://") => endpoint.to_owned(),
            OtlpProtocol::Grpc if variables.is(&name("INSECURE"), "true") => format!("http://{endpoint}"),
            OtlpProtocol::Grpc => format!("https://{endpoint}"),
        };
        let file = |option| PemFile::named_by(name(option), variables);
        let identity = match (file("CLIENT_CERTIFICATE")?, file("CLIENT_KEY")?) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => bail!("set both {} and {}, or neither", name("CLIENT_CERTIFICATE"), name("CLIENT_KEY")),
        };
        let timeout = variables.duration(&name("TIMEOUT")).unwrap_or(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT);
        Ok(Some(Self {
            signal,
            protocol,
            url: parse_url(&url, protocol).context(source.to_owned())?,
            headers: parse_headers(variables.text(&name("HEADERS")).unwrap_or_default()).context(name("HEADERS"))?,
            timeout: timeout.min(variables.duration(signal.timeout_variable()).unwrap_or(timeout)),
            is_compressed: variables.is(&name("COMPRESSION"), "gzip"),
            uses_proxy: variables.is(USE_PROXY, "true"),
            authorities: file("CERTIFICATE")?,
            identity,
        }))
    }

    pub(crate) fn has_tls(&self) -> bool {
        self.url.scheme_str() == Some("https")
    }

    /// What to try when exports fail.
    pub(crate) fn remedy(&self) -> String {
        match (self.protocol, self.url.port_u16()) {
            (OtlpProtocol::Grpc, Some(HTTP_PORT)) => format!("that port usually needs {OTLP}PROTOCOL=http/protobuf"),
            (OtlpProtocol::Http, Some(GRPC_PORT)) => format!("that port usually needs {OTLP}PROTOCOL=grpc"),
            _ => format!(
                "check the collector, its OTLP port and whether it needs http:// or https://, or set {}=none if it accepts no {}",
                self.signal.exporter_variable(),
                self.signal
            ),
        }
    }
}

impl PemFile {
    fn named_by(variable: String, variables: &OtelVariables) -> anyhow::Result<Option<Self>> {
        let Some(path) = variables.text(&variable) else { return Ok(None) };
        // The program may change its working directory.
        Ok(Some(Self { path: std::path::absolute(path).context(variable.clone())?, variable }))
    }
}

fn with_signal_path(endpoint: &str, signal: OtlpSignal) -> String {
    let (base, query) = endpoint.split_at(endpoint.find('?').unwrap_or(endpoint.len()));
    format!("{}/v1/{signal}{query}", base.trim_end_matches('/'))
}

fn parse_url(text: &str, protocol: OtlpProtocol) -> anyhow::Result<Uri> {
    const EXPECTED: &str = "it must be a URL such as http://HOST:PORT or https://HOST:PORT";
    // `Uri` alone accepts any text as a port.
    let url = reqwest::Url::parse(text).context(EXPECTED)?;
    ensure!(matches!(url.scheme(), "http" | "https"), EXPECTED);
    ensure!(url.username().is_empty() && url.password().is_none(), "put its credentials into {OTLP}HEADERS");
    ensure!(
        protocol == OtlpProtocol::Http || url.path() == "/",
        "a URL with a path needs {OTLP}PROTOCOL=http/protobuf"
    );
    text.parse().context(EXPECTED)
}

fn parse_headers(text: &str) -> anyhow::Result<HeaderMap> {
    let header = |(name, value): (String, String)| {
        let mut value = HeaderValue::try_from(value).ok()?;
        value.set_sensitive(true);
        Some((HeaderName::try_from(name).ok()?, value))
    };
    let entries = pairs(text).zip(1..);
    entries
        .map(|(pair, number)| pair.and_then(header).with_context(|| format!("entry {number} must be name=value")))
        .collect()
}

impl fmt::Display for OtlpSignal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Traces => "traces",
            Self::Metrics => "metrics",
        })
    }
}

/// Without the URL's path and query.
impl fmt::Display for OtlpDestination {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = self.url.scheme_str().unwrap_or_default();
        let authority = self.url.authority().map_or("", |authority| authority.as_str());
        let protocol = match self.protocol {
            OtlpProtocol::Grpc => "grpc",
            OtlpProtocol::Http => "http/protobuf",
        };
        write!(formatter, "{scheme}://{authority} ({protocol})")
    }
}
