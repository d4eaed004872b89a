//! A pump station behind an OPC UA server. It runs on `asyncua`, or on `node-opcua` if `KVARTER_OPCUA_PEER` says so.
//!
//! It is as awkward as real ones. Its clock is three hours ahead, it advertises a host name that does not exist, it
//! limits the nodes in a read, and it refuses a write that has times or another type than the node's. Its pumps know
//! nothing of holds: each follows its setpoint while its switch says remote, until its watchdog, if it has one, expires.
mod certificates;
mod link;

use std::path::PathBuf;
use std::time::Duration;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use tokio::time::Instant;

use self::link::Link;
pub use self::link::LinkFault;
use crate::process::installation;
use crate::{PeerError, PeerProcess};

const APPLICATION_URI: &str = "urn:example:station-server";
const CLOCK_ERROR_S: u32 = 3 * 3600;
/// The status of a measurement that has no value yet.
const NO_VALUE: &str = "BadWaitingForInitialData";

#[derive(Clone, Debug, Serialize)]
pub struct StationOptions {
    /// The URI that the server states. Its certificate always has the default.
    pub application_uri: &'static str,
    /// The security policies that the server offers, named as in their URIs.
    pub policies: Vec<&'static str>,
    /// The security modes that the server offers: `SignAndEncrypt`, `Sign` or `None`.
    pub modes: Vec<&'static str>,
    /// The only user, with the password. Without it, sessions are anonymous.
    pub login: Option<(&'static str, &'static str)>,
    pub trusts_clients: bool,
    /// Whether the server sends its authority's certificate after its own.
    pub sends_chain: bool,
    /// Whether the endpoints in a new session name the server's application. Only `asyncua` can leave it out.
    pub names_application_in_session: bool,
    /// The number of namespaces that precede the station's own, and so shift its index.
    pub other_namespaces: u32,
    pub read_limit: u32,
    pub announces_read_limit: bool,
    pub channel_lifetime_ms: u32,
    /// The station runs on `asyncua` whatever the environment says, as [`StationFault`] and properties require.
    pub needs_asyncua: bool,
}

/// A fault or a quirk of the server, which lasts until it restarts.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "do", rename_all = "snake_case")]
pub enum StationFault<'a> {
    /// The server waits for each value of these tags, and answers nothing else meanwhile.
    SlowValues { tags: &'a [&'a str], seconds: f64, status: &'a str },
    /// The server refuses each read that includes a value of these tags.
    RefusedReads { tags: &'a [&'a str], status: &'a str },
    /// The server reports this `ServerState`, such as `Test`.
    State { name: &'a str },
    /// The server allows one session, and keeps it when its connection breaks.
    OneSession,
    /// The first page of each list of nodes is empty.
    EmptyPages,
}

/// Counters since the server last started. A read counts only if it includes a node of the station.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct StationCounts {
    /// The number of activations of a session.
    pub sessions: u32,
    pub closed_sessions: u32,
    /// The number of security tokens, which rises with each renewal of a channel.
    pub channel_tokens: u32,
    pub reads: u32,
    pub refused_reads: u32,
    pub values: u64,
}

#[derive(Clone, Debug)]
pub struct StationPump {
    /// Each change of the speed that the pump obeys, oldest first. `None` is local control.
    pub orders: Vec<(Instant, Option<f64>)>,
    /// The number of writes to the pump's remote switch and setpoint.
    pub writes: usize,
}

/// A station that serves until it is dropped. Its synchronous methods block for one exchange with its process.
pub struct UaStation {
    process: PeerProcess,
    link: Link,
    directory: TempDir,
}

impl Default for StationOptions {
    fn default() -> Self {
        Self {
            application_uri: APPLICATION_URI,
            policies: vec!["Basic256Sha256"],
            modes: vec!["SignAndEncrypt"],
            login: None,
            trusts_clients: true,
            sends_chain: false,
            names_application_in_session: true,
            other_namespaces: 0,
            read_limit: 1000,
            announces_read_limit: true,
            channel_lifetime_ms: 3_600_000,
            needs_asyncua: false,
        }
    }
}

impl UaStation {
    /// The station's namespace. Its variables are `nsu=NAMESPACE;s=TAG.POINT`.
    pub const NAMESPACE: &str = "urn:example:pump-station";

    /// Starts a station that has no equipment yet.
    pub async fn start(options: StationOptions) -> Result<Self, PeerError> {
        let directory = TempDir::with_prefix("kvarter-station-")?;
        let path = directory.path().to_owned();
        blocking(move || Ok(certificates::create(&path, APPLICATION_URI)?)).await?;
        let (process, port) = start_server(&options, &directory).await?;
        Ok(Self { process, link: Link::open(port).await?, directory })
    }

    /// Restarts the server with the same address and certificate, but without its equipment.
    pub async fn restart(&mut self, options: StationOptions) -> Result<(), PeerError> {
        let (process, port) = start_server(&options, &self.directory).await?;
        self.process = process;
        self.link.lead_to(port);
        Ok(())
    }

    pub fn url(&self) -> String {
        format!("opc.tcp://{}", self.link.address())
    }

    /// The file with the server's certificate, which names the host 127.0.0.1.
    pub fn certificate_file(&self) -> PathBuf {
        self.directory.path().join("server.pem")
    }

    /// The file with the certificate of the authority that has signed the server's certificate.
    pub fn authority_file(&self) -> PathBuf {
        self.directory.path().join("authority.pem")
    }

    /// Adds pumps. Each has `Speed`, `Power` and `Flow`, which have no value yet, and the writable `Setpoint`, `Remote`
    /// and `Heartbeat`. With a `watchdog`, a pump returns to local control when its heartbeat stops for that long.
    pub fn add_pumps(&self, tags: &[&str], watchdog: Option<Duration>) -> Result<(), PeerError> {
        let points = [
            point("Speed", "Float", "Float", &json!(0), NO_VALUE, false),
            point("Power", "Double", "Double", &json!(0), NO_VALUE, false),
            point("Flow", "Double", "Double", &json!(0), NO_VALUE, false),
            point("Setpoint", "UInt16", "UInt16", &json!(0), "Good", true),
            point("Remote", "Boolean", "Boolean", &json!(false), "Good", true),
            point("Heartbeat", "UInt16", "UInt16", &json!(0), "Good", true),
        ];
        let watchdog_s = watchdog.map(|timeout| timeout.as_secs_f64());
        self.order(&json!({ "do": "add", "tags": tags, "points": points, "is_pump": true, "watchdog_s": watchdog_s }))
    }

    /// A file for `kvarter connect opcua` that serves these pumps, with a poll and a heartbeat each second.
    pub fn pump_mapping(watchdog: Option<Duration>) -> String {
        let node = |point: &str| format!("node: 'nsu={};s={{tag}}.{point}'", Self::NAMESPACE);
        let [speed, power, flow, setpoint, remote, heartbeat] =
            ["Speed", "Power", "Flow", "Setpoint", "Remote", "Heartbeat"].map(node);
        let fed =
            |timeout: Duration| format!(", watchdog: {{{heartbeat}, every_s: 1, timeout_s: {}}}", timeout.as_secs());
        let watchdog = watchdog.map_or_else(|| ", accept_no_heartbeat: true".to_owned(), fed);
        format!(
            "kind: pump\npoll_s: 1\nattributes:\n  \
            speed: {{{speed}, down: {{{setpoint}}}}}\n  \
            activePower: {{{power}}}\n  \
            flow: {{{flow}}}\n\
            down: {{control: {{{remote}}}{watchdog}}}\n"
        )
    }

    /// Gives each tag writable variables, of which each has a name, a data type of the standard and a value.
    pub fn add_variables(&self, tags: &[&str], variables: &[(&str, &str, Json)]) -> Result<(), PeerError> {
        let described = |(name, data_type, value): &(&str, &str, Json)| {
            let built_in = match *data_type {
                "Duration" | "Number" => "Double",
                "ServerState" => "Int32",
                other => other,
            };
            point(name, data_type, built_in, value, "Good", true)
        };
        let points: Vec<_> = variables.iter().map(described).collect();
        self.order(&json!({ "do": "add", "tags": tags, "points": points, "is_pump": false }))
    }

    /// Gives the variable `TAG.POINT` the property `EngineeringUnits`, and ranges such as `EURange`.
    pub fn add_properties(&self, name: &str, unit_id: i32, ranges: &[(&str, f64, f64)]) -> Result<(), PeerError> {
        self.order(&json!({ "do": "add_properties", "name": name, "unit_id": unit_id, "ranges": ranges }))
    }

    pub fn add_fault(&self, fault: &StationFault<'_>) -> Result<(), PeerError> {
        self.order(&json!(fault))
    }

    /// Sets the variable `TAG.POINT`, and returns whether it has been read with this content.
    pub fn offer(&self, name: &str, value: impl Into<Json>, status: &str) -> Result<bool, PeerError> {
        let request = json!({ "do": "set", "name": name, "value": value.into(), "status": status });
        Ok(self.process.ask::<Json>(&request)?["is_read"] == true)
    }

    pub fn value(&self, name: &str) -> Result<Json, PeerError> {
        Ok(self.process.ask::<Json>(&json!({ "do": "get", "name": name }))?["value"].take())
    }

    pub fn pump(&self, tag: &str) -> Result<StationPump, PeerError> {
        #[derive(Deserialize)]
        struct Answer {
            /// Each order as its age in seconds and its speed.
            orders: Vec<(f64, Option<f64>)>,
            writes: usize,
        }
        let Answer { orders, writes } = self.process.ask(&json!({ "do": "pump", "tag": tag }))?;
        let now = Instant::now();
        let orders = orders.into_iter().map(|(age_s, speed)| (now - Duration::from_secs_f64(age_s), speed)).collect();
        Ok(StationPump { orders, writes })
    }

    /// Delays the server's answers to writes and to reads of its equipment. Writes still take effect at once.
    pub fn delay(&self, delay: Duration) -> Result<(), PeerError> {
        self.order(&json!({ "do": "delay", "seconds": delay.as_secs_f64() }))
    }

    /// If `status` is given, the server answers each write with it and applies none.
    pub fn answer_writes(&self, status: Option<&str>) -> Result<(), PeerError> {
        self.order(&json!({ "do": "answer_writes", "status": status }))
    }

    /// Makes the server drop its sessions without telling their clients.
    pub fn end_sessions(&self) -> Result<(), PeerError> {
        self.order(&json!({ "do": "end_sessions" }))
    }

    pub fn counts(&self) -> Result<StationCounts, PeerError> {
        self.process.ask(&json!({ "do": "counts" }))
    }

    /// Disturbs the network in front of the server, or with `None` repairs it.
    pub fn disturb(&self, fault: Option<LinkFault>) {
        self.link.disturb(fault);
    }

    /// Connections that have suffered from a [`LinkFault`].
    pub fn disturbed_connections(&self) -> usize {
        self.link.disturbed()
    }

    /// Whether somebody on the network could have read `text` among the first bytes that clients have sent.
    pub fn has_overheard(&self, text: &str) -> bool {
        self.link.has_carried(text.as_bytes())
    }

    fn order(&self, request: &Json) -> Result<(), PeerError> {
        self.process.ask::<IgnoredAny>(request).map(drop)
    }
}

fn point(name: &str, data_type: &str, built_in: &str, value: &Json, status: &str, is_writable: bool) -> Json {
    json!({
        "name": name, "data_type": data_type, "built_in": built_in, "value": value, "status": status,
        "is_writable": is_writable,
    })
}

/// Starts the server, and returns its process and its port.
async fn start_server(options: &StationOptions, directory: &TempDir) -> Result<(PeerProcess, u16), PeerError> {
    #[derive(Deserialize)]
    struct Answer {
        port: u16,
    }
    let peer = if options.needs_asyncua { None } else { std::env::var("KVARTER_OPCUA_PEER").ok() };
    let mut options = json!(options);
    options["directory"] = json!(directory.path());
    options["installation"] = json!(std::path::absolute(installation())?);
    options["namespace"] = json!(UaStation::NAMESPACE);
    options["clock_error_s"] = json!(CLOCK_ERROR_S);
    let arguments = [options.to_string()];
    let process = match peer.as_deref() {
        None | Some("asyncua") => PeerProcess::python("opcua/station.py", &arguments)?,
        Some("node-opcua") => PeerProcess::node("opcua/station.mjs", &arguments)?,
        Some(_) => return Err(std::io::Error::other("KVARTER_OPCUA_PEER must be asyncua or node-opcua").into()),
    };
    blocking(move || {
        let Answer { port } = process.ask(&json!({ "do": "port" }))?;
        Ok((process, port))
    })
    .await
}

/// Runs a blocking step that takes seconds, without stalling other plants on the same thread.
async fn blocking<T: Send + 'static>(
    step: impl FnOnce() -> Result<T, PeerError> + Send + 'static,
) -> Result<T, PeerError> {
    tokio::task::spawn_blocking(step).await.map_err(std::io::Error::other)?
}
