//! The `OTEL_*` variables. As OpenTelemetry specifies, an empty one is unset, and a wrong one is ignored with a warning.
//!
//! Those that say where data goes must not fall back to a default, so `destination` checks them.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry_sdk::trace::Sampler;
use percent_encoding::percent_decode_str;

pub(crate) const OTLP: &str = "OTEL_EXPORTER_OTLP_";
/// Kvarter's own variable, with which exports follow `HTTPS_PROXY` and the like.
pub(crate) const USE_PROXY: &str = "OTEL_KVARTER_USE_PROXY";
const SAMPLERS: &[&str] = &[
    "always_on",
    "always_off",
    "traceidratio",
    "parentbased_always_on",
    "parentbased_always_off",
    "parentbased_traceidratio",
];
/// The SDK allocates its whole queue at the start.
const QUEUE_SIZES: Syntax = Syntax::Number { min: 1, max: 262_144 };

/// It has no `Debug`, since headers are secret.
#[derive(Default)]
pub struct OtelVariables {
    values: BTreeMap<String, String>,
    warnings: Vec<String>,
}

#[derive(Clone, Copy)]
enum Syntax {
    Text,
    OneOf(&'static [&'static str]),
    Number {
        min: u32,
        max: u32,
    },
    Milliseconds,
    Ratio,
    Pairs,
    /// A list that has `tracecontext`. The standard's default adds `baggage`, which is accepted and has no effect.
    Propagators,
}

impl Syntax {
    /// `None` if the variable is not supported.
    fn of(name: &str) -> Option<Self> {
        if name == "OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE" {
            return Some(Self::OneOf(&["cumulative", "delta", "lowmemory"]));
        }
        if let Some(option) = name.strip_prefix(OTLP) {
            return match option.strip_prefix("TRACES_").or(option.strip_prefix("METRICS_")).unwrap_or(option) {
                "ENDPOINT" | "PROTOCOL" | "HEADERS" | "CERTIFICATE" | "CLIENT_CERTIFICATE" | "CLIENT_KEY" => {
                    Some(Self::Text)
                }
                "INSECURE" => Some(Self::OneOf(&["true", "false"])),
                "COMPRESSION" => Some(Self::OneOf(&["gzip", "none"])),
                "TIMEOUT" => Some(Self::Milliseconds),
                _ => None,
            };
        }
        Some(match name.strip_prefix("OTEL_")? {
            "SDK_DISABLED" | "KVARTER_USE_PROXY" => Self::OneOf(&["true", "false"]),
            "SERVICE_NAME" | "TRACES_EXPORTER" | "METRICS_EXPORTER" => Self::Text,
            "LOGS_EXPORTER" => Self::OneOf(&["none"]),
            "PROPAGATORS" => Self::Propagators,
            "RESOURCE_ATTRIBUTES" => Self::Pairs,
            "TRACES_SAMPLER" => Self::OneOf(SAMPLERS),
            "TRACES_SAMPLER_ARG" => Self::Ratio,
            "BSP_SCHEDULE_DELAY" | "BSP_EXPORT_TIMEOUT" | "METRIC_EXPORT_INTERVAL" | "METRIC_EXPORT_TIMEOUT" => {
                Self::Milliseconds
            }
            "BSP_MAX_QUEUE_SIZE" | "BSP_MAX_EXPORT_BATCH_SIZE" => QUEUE_SIZES,
            "SPAN_ATTRIBUTE_COUNT_LIMIT" | "SPAN_EVENT_COUNT_LIMIT" | "SPAN_LINK_COUNT_LIMIT" => {
                Self::Number { min: 0, max: u32::MAX }
            }
            _ => return None,
        })
    }

    fn accepts(self, value: &str) -> bool {
        match self {
            Self::Text => true,
            Self::OneOf(words) => words.iter().any(|word| word.eq_ignore_ascii_case(value)),
            Self::Number { min, max } => value.parse().is_ok_and(|number| (min..=max).contains(&number)),
            Self::Milliseconds => value.parse::<u32>().is_ok_and(|number| number > 0),
            Self::Ratio => value.parse().is_ok_and(|ratio| (0.0..=1.0).contains(&ratio)),
            Self::Pairs => pairs(value).all(|pair| pair.is_some()),
            Self::Propagators => {
                let names: Vec<String> = value.split(',').map(|name| name.trim().to_ascii_lowercase()).collect();
                let has_trace_context = names.iter().any(|name| name == "tracecontext");
                has_trace_context && names.iter().all(|name| name == "tracecontext" || name == "baggage")
            }
        }
    }

    fn description(self) -> String {
        match self {
            Self::Text => "a text".to_owned(),
            Self::OneOf(words) => words.join(" or "),
            Self::Number { min, max } => format!("a whole number from {min} to {max}"),
            Self::Milliseconds => "a positive number of milliseconds, such as 5000".to_owned(),
            Self::Ratio => "a number from 0 to 1, such as 0.05".to_owned(),
            Self::Pairs => "key=value pairs, separated by commas".to_owned(),
            Self::Propagators => "tracecontext or tracecontext,baggage".to_owned(),
        }
    }
}

impl OtelVariables {
    pub fn of_process() -> Self {
        Self::new(std::env::vars_os().map(|(name, value)| (name.display().to_string(), value.display().to_string())))
    }

    pub(crate) fn new(environment: impl Iterator<Item = (String, String)>) -> Self {
        let given: BTreeMap<_, _> =
            environment.filter(|(name, value)| name.starts_with("OTEL_") && !value.trim().is_empty()).collect();
        let mut variables = Self::default();
        for (name, value) in &given {
            match Syntax::of(name) {
                Some(syntax) if syntax.accepts(value.trim()) => {
                    variables.values.insert(name.clone(), value.trim().to_owned());
                }
                Some(syntax) => {
                    variables.warnings.push(format!("{name} is ignored: it must be {}", syntax.description()))
                }
                None if is_service_link(name, &given) => {}
                None => variables.warnings.push(format!("{name} is ignored: it is misspelt or not supported")),
            }
        }
        // A ratio sampler without its argument would sample everything.
        let has_wrong_ratio =
            given.contains_key("OTEL_TRACES_SAMPLER_ARG") && variables.text("OTEL_TRACES_SAMPLER_ARG").is_none();
        if has_wrong_ratio && variables.sampler_name().ends_with("ratio") {
            variables.values.remove("OTEL_TRACES_SAMPLER");
        }
        variables
    }

    /// They name variables, and quote no values.
    pub(crate) fn warnings(&self) -> &[String] {
        &self.warnings
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    pub(crate) fn is(&self, name: &str, word: &str) -> bool {
        self.text(name).is_some_and(|value| value.eq_ignore_ascii_case(word))
    }

    pub(crate) fn number<N: FromStr>(&self, name: &str) -> Option<N> {
        self.text(name)?.parse().ok()
    }

    pub(crate) fn duration(&self, name: &str) -> Option<Duration> {
        self.number(name).map(Duration::from_millis)
    }

    pub(crate) fn resource_attributes(&self) -> impl Iterator<Item = KeyValue> {
        let attributes = pairs(self.text("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default());
        attributes.flatten().map(|(key, value)| KeyValue::new(key, value))
    }

    pub(crate) fn sampler(&self, ratio_default: f64) -> Sampler {
        let name = self.sampler_name();
        let ratio = self.number("OTEL_TRACES_SAMPLER_ARG");
        let root = match name.trim_start_matches("parentbased_") {
            "always_on" => Sampler::AlwaysOn,
            "always_off" => Sampler::AlwaysOff,
            "traceidratio" => Sampler::TraceIdRatioBased(ratio.unwrap_or(1.0)),
            _ => Sampler::TraceIdRatioBased(ratio.unwrap_or(ratio_default)),
        };
        if name.is_empty() || name.starts_with("parentbased_") { Sampler::ParentBased(Box::new(root)) } else { root }
    }

    fn sampler_name(&self) -> String {
        self.text("OTEL_TRACES_SAMPLER").unwrap_or_default().to_ascii_lowercase()
    }
}

/// The entries of `a=1,b=2`, percent-decoded. A malformed one is `None`.
pub(crate) fn pairs(text: &str) -> impl Iterator<Item = Option<(String, String)>> {
    let decode = |text: &str| Some(percent_decode_str(text.trim()).decode_utf8().ok()?.into_owned());
    text.split(',').filter(|entry| !entry.trim().is_empty()).map(move |entry| {
        let (key, value) = entry.split_once('=').filter(|(key, _)| !key.trim().is_empty())?;
        Some((decode(key)?, decode(value)?))
    })
}

/// Kubernetes sets variables such as `OTEL_COLLECTOR_PORT` for a Service named `otel-collector`.
fn is_service_link(name: &str, given: &BTreeMap<String, String>) -> bool {
    let services = given.keys().filter_map(|other| other.strip_suffix("_SERVICE_HOST"));
    let mut suffixes = services.filter_map(|service| name.strip_prefix(service));
    suffixes.any(|suffix| suffix.starts_with("_PORT") || suffix.starts_with("_SERVICE_"))
}
