//! The OCPP connector: a central system for charging stations with OCPP 1.6J or 2.0.1.
//!
//! ```text
//!   admission ─► link ─► answer ─► readings (outlet), sessions and tokens (records)
//!                  ▲
//!                  └──── steering ◄─ commands, and the limits in the twins
//! ```
//!
//! `frame`, `request`, `clock`, `meter`, `outlet`, `counter`, `fault`, `session`, `call`, `allowance`, `profile` and
//! `renewal` are pure. What OCPP 1.6 calls a connector, and 2.0.1 an EVSE, is an *outlet* here. Each outlet has a twin.
//! `sharing` is for a connector that runs on several servers.

mod admission;
mod allowance;
mod answer;
mod call;
mod clock;
mod counter;
mod fault;
mod frame;
mod link;
mod meter;
mod outlet;
mod presence;
mod profile;
mod records;
mod renewal;
mod request;
mod session;
mod sharing;
mod station;
mod steering;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::v1::Value;
use kvarter_api::{ApiError, Confirmation, Delivery, DesiredSetting, DeviceCommand, Gateway, HandBackOptions};
use kvarter_conventions::text::decode_file;
use kvarter_kit::part::{Grant, Placement};
use kvarter_kit::tls::KeyPair;
use kvarter_kit::{http_server, log, text_file, tls};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use self::admission::{Gate, Passwords};
use self::clock::Arrival;
use self::frame::Frame;
use self::outlet::Outlet;
use self::records::Records;
use self::request::StationRequest;
use self::sharing::{CLAIMS_QUEUED, Claim};
use self::station::Stations;
use crate::arguments::grant;
use crate::bindings::Owner;
use crate::connector::{CITY, Connector, Description, Kinds, Kit, Order, kind_named};
use crate::health::Health;
use crate::intake::Intake;
use crate::key_error::require;
use crate::observation::{Message, Refusal};

const CHARGER_KIND: &str = "ev_charger";
/// Maximum number of open connections. Further stations wait until one is closed.
const OCPP_CONNECTIONS_MAX: u32 = 20_000;
/// Maximum number of results that wait to be sent to the cluster: results of commands, and confirmations that a
/// charging limit was lifted.
const COMPLETIONS_QUEUED: usize = 1_024;

const EXAMPLES: &str = "\
Examples:
  kvarter connect ocpp --district garage
  kvarter connect ocpp --district garage --listen '[::]:9000' --certificate host.pem --key host.key \\
    --password-file stations

A station connects to ws://ADDRESS/ocpp/ID, or wss:// with a certificate. Connector 1 of the station CP7 becomes the \
twin garage/cp7-1.

  kvarter twin register garage/card-1 --kind charging_token token=04A1B2C3    let a card charge
  kvarter twin list garage --kind charging_session --csv                      export the sessions";

/// Be the central system of charging stations with OCPP 1.6J or 2.0.1
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct OcppArguments {
    /// Address and port to listen on; port 0 takes a free one. Any but a loopback address needs --certificate, and
    /// --password-file or --station-ca
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9000")]
    listen: SocketAddr,
    /// Certificate for TLS, PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    certificate: Option<PathBuf>,
    /// Private key of that certificate, PEM
    #[arg(long, value_name = "FILE", requires = "certificate")]
    key: Option<PathBuf>,
    /// File with a line for each station: its id, a space, and its password (security profile 2)
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Authority of the stations' certificates, whose common name is the station's id, PEM (security profile 3)
    #[arg(long, value_name = "FILE", requires = "certificate")]
    station_ca: Option<PathBuf>,
    /// Let every token charge, instead of those that are registered as `charging_token`
    #[arg(long)]
    any_token: bool,
    /// Also send each limit as a TxProfile, for stations that apply a TxDefaultProfile only to their next session
    #[arg(long)]
    tx_profile: bool,
    /// For simulators with their own clock: what has no time gets that of its twin's last reading
    #[arg(long)]
    simulated_time: bool,
}

pub(crate) struct Ocpp {
    arguments: OcppArguments,
    gate: Gate,
    kind_safe_w: Option<f64>,
}

/// A result to report to the cluster: a command has finished, or a charging limit that has ended was lifted at the
/// station.
enum Completion {
    Command(DeviceCommand, Result<(), Refusal>),
    Release(DesiredSetting),
}

/// What the connections of all stations share.
struct Central {
    owner: Owner,
    arguments: OcppArguments,
    gate: Gate,
    /// The default charging limit, in watts, to which an `ev_charger` falls back when no other limit applies (its safe
    /// state).
    kind_safe_w: Option<f64>,
    stations: Stations,
    records: Records,
    intake: Intake,
    health: Health,
    completions: mpsc::Sender<Completion>,
    /// Whether other servers run this connector too, and accept the same stations.
    is_shared: bool,
    claims: mpsc::Sender<Claim>,
    stop: CancellationToken,
}

impl OcppArguments {
    pub(crate) fn connector(self) -> anyhow::Result<Ocpp> {
        let authenticates = self.password_file.is_some() || self.station_ca.is_some();
        let is_guarded = self.listen.ip().is_loopback() || (authenticates && self.certificate.is_some());
        let cause = format!(
            "on {}, stations have to authenticate over TLS: set --certificate and --key, and --password-file or \
             --station-ca",
            self.listen
        );
        require(is_guarded, "listen", &cause)?;
        let passwords = match &self.password_file {
            Some(file) => Passwords::parse(&text_file::read(file)?)
                .with_context(|| text_file::UnusableFile::new(file, "cannot be used"))?,
            None => Passwords::default(),
        };
        let pair = KeyPair::of(self.certificate.as_deref(), self.key.as_deref());
        let tls = pair.map(|pair| tls::acceptor_for_clients_of(self.station_ca.as_deref(), pair)).transpose()?;
        Ok(Ocpp { arguments: self, gate: Gate { tls, passwords, authenticates }, kind_safe_w: None })
    }
}

impl Ocpp {
    fn url(&self, address: SocketAddr) -> String {
        format!("{}://{address}/ocpp", if self.gate.tls.is_some() { "wss" } else { "ws" })
    }
}

impl Connector for Ocpp {
    fn describe(&self) -> Description {
        let address = self.arguments.listen;
        // With port 0, the URL is not known until the connector listens. `run` logs it then.
        let place = if address.port() == 0 { format!("a free port of {}", address.ip()) } else { self.url(address) };
        Description {
            name: "ocpp".to_owned(),
            protocol: "ocpp",
            source: format!("charging stations at {place}"),
            kind: Some(CHARGER_KIND.to_owned()),
            has_fixed_kind: true,
            placement: Placement::Everywhere,
            listen: Some(self.arguments.listen),
            ..Description::default()
        }
    }

    fn grants(&self, district: &str) -> Vec<Grant> {
        let tokens_of_city = grant("ocpp", &[CITY.to_owned()], &["charging_token".to_owned()]);
        vec![grant("ocpp", &[district.to_owned()], &[]), tokens_of_city]
    }

    fn hand_back(&self) -> HandBackOptions {
        HandBackOptions { confirmation: Confirmation::Explicit, outage_max: None }
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        let kind = kind_named(kinds, CHARGER_KIND).map_err(anyhow::Error::msg)?;
        self.kind_safe_w = kind.safe_state.get(allowance::LIMIT).and_then(Value::number);
        Ok(())
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let recording = decode_file(recording.to_vec())?;
        let lines = recording.lines().map(str::trim).filter(|line| !line.is_empty());
        let mut outlets = BTreeMap::new();
        let convert = |line: &str| {
            let (station, frame) = line.split_once(' ').context("write each line as: STATION [2, ID, ACTION, {…}]")?;
            let message = recorded_message(station, frame, &mut outlets);
            Ok(message.unwrap_or_else(|refusal| Message::refused(station, refusal)))
        };
        lines.map(convert).collect()
    }

    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()> {
        let Kit { twin, intake, health, orders, directory, stop, .. } = kit;
        let gateway = directory.gateway;
        let (records, reads) = Records::open(directory.client, twin.district(), &health).await?;
        let address = self.arguments.listen;
        let listener = listen(address).with_context(|| format!("cannot listen on {address}"))?;
        log(format_args!("listening on {}", self.url(listener.local_addr()?)));
        let stations = Stations::default();
        stations.add_outlets(directory.members());
        let (completions, completions_rx) = mpsc::channel(COMPLETIONS_QUEUED);
        let (claims, claims_rx) = mpsc::channel(CLAIMS_QUEUED);
        let is_shared = directory.is_shared;
        let has_real_time = !self.arguments.simulated_time;
        let Self { arguments, gate, kind_safe_w } = self;
        let central = Arc::new(Central {
            arguments,
            gate,
            kind_safe_w,
            owner: directory.owner.clone(),
            stations,
            records,
            intake,
            health,
            completions,
            is_shared,
            claims,
            stop,
        });
        tokio::select! {
            () = accept_all(listener, &central) => Ok(()),
            Err(error) = pass_orders(orders, completions_rx, &central, gateway) => Err(error.into()),
            // Skip offline reports in simulated time, because a reading with the real time would move the simulator's
            // clock.
            Err(error) = presence::report_offline(&central, directory), if has_real_time => Err(error),
            Err(error) = sharing::claim_all(claims_rx, directory) => Err(error.into()),
            Err(error) = central.records.run(reads) => Err(error.into()),
        }
    }
}

/// Converts one recorded frame for a dry run. `outlets` keeps the state of each outlet between frames, by id.
fn recorded_message(station: &str, frame: &str, outlets: &mut BTreeMap<String, Outlet>) -> Result<Message, Refusal> {
    let mut observations = Vec::new();
    if let Frame::Call { action, payload, .. } = Frame::parse(frame.as_bytes())? {
        let now = Timestamp::now();
        let request = StationRequest::parse(&action, &payload, Arrival::uncorrected(now));
        for (number, report) in request.map_err(|error| error.to_string())?.into_reports() {
            let address = station::address(station, number);
            observations.extend(outlets.entry(address.id.clone()).or_default().observe(&address, report, now));
        }
    }
    Ok(Message { origin: station.to_owned(), bytes: frame.len(), observations })
}

/// Listens with a backlog that fits all stations, because they all reconnect at once after an outage.
fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = kvarter_resolver::listener::bind(address)?;
    socket.set_nodelay(true)?;
    socket.listen(OCPP_CONNECTIONS_MAX)
}

async fn accept_all(listener: TcpListener, central: &Arc<Central>) {
    let connections_max = crate::open_files::raise_limit_for(OCPP_CONNECTIONS_MAX);
    let mut connections = JoinSet::new();
    loop {
        let has_capacity = (connections.len() as u64) < connections_max;
        if !has_capacity {
            let refusal = format!("{connections_max} are open, which is the limit of the connector or of open files");
            central.health.keep_refusal("further connections", &refusal);
        }
        tokio::select! {
            () = central.stop.cancelled() => break,
            Some(_ended) = connections.join_next() => {}
            (tcp, _) = http_server::accept(&listener), if has_capacity => {
                connections.spawn(link::serve(tcp, Arc::clone(central)));
            }
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

async fn pass_orders(
    mut orders: mpsc::Receiver<Order>,
    mut completions: mpsc::Receiver<Completion>,
    central: &Central,
    gateway: &Gateway,
) -> Result<!, ApiError> {
    loop {
        tokio::select! {
            Some(order) = orders.recv() => {
                confirm_unsent(&order, gateway);
                central.stations.deliver(order, central.intake.now());
            }
            Some(completion) = completions.recv() => match completion {
                Completion::Command(command, result) => gateway.complete(&command, result).await?,
                Completion::Release(setting) => gateway.confirm_release(&setting),
            },
        }
    }
}

/// When a desired value of an attribute other than the charging limit ends, confirms that to the cluster at once. An
/// operator may add writable attributes to the kind, but OCPP never sends them, so there is nothing to undo at the
/// station.
fn confirm_unsent(order: &Order, gateway: &Gateway) {
    if let Delivery::Desired { settings, .. } = &order.delivery {
        for setting in settings.iter().filter(|it| it.is_released && it.attribute != allowance::LIMIT) {
            gateway.confirm_release(setting);
        }
    }
}
