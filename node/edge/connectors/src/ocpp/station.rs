//! What the connector remembers of each station from one connection to the next. Sessions and limits are in the cluster.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::Priority;
use kvarter_api::v1::{Connectivity, Twin};
use kvarter_api::{Delivery, DesiredSetting, DeviceCommand, DeviceName};
use kvarter_kit::random;
use kvarter_kit::time::system_time;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::allowance::{Allowance, LIMIT};
use super::clock::StationClock;
use super::fault::OutletErrors;
use super::outlet::Outlet;
use crate::connector::Order;
use crate::observation::Address;
use crate::trace::OrderTrace;

/// How long a driver has to plug in after the command `start_charging`.
const START_TIMEOUT: Duration = Duration::from_mins(15);
/// A station that was silent for longer than this may have received other limits from another server. A connected
/// station is pinged every minute.
const SILENCE_MAX: SignedDuration = SignedDuration::from_mins(2);

/// All known stations, by lower-case id.
#[derive(Default)]
pub(super) struct Stations(Mutex<HashMap<String, Arc<Station>>>);

#[derive(Default)]
pub(super) struct Station {
    state: Mutex<StationState>,
    /// Notified when there may be something to send to the station.
    pub(super) changed: Notify,
}

#[derive(Default)]
pub(super) struct StationState {
    pub(super) outlets: BTreeMap<u32, Outlet>,
    /// Whether the station has booted and has not been configured since.
    pub(super) has_booted: bool,
    /// Whether the station has booted or reported its own status. If so, the error codes stored in its outlets' twins
    /// are outdated, and are not restored from there.
    pub(super) has_new_errors: bool,
    pub(super) clock: StationClock,
    /// What each outlet may draw while the cluster is out of reach.
    pub(super) allowances: BTreeMap<u32, Allowance>,
    /// For each outlet, a charging limit that has ended, until the connector has lifted it at the station and confirmed
    /// that to the cluster.
    pub(super) releases: BTreeMap<u32, DesiredSetting>,
    /// For each outlet, the telemetry trace of a desired value that was delivered and waits until the connector next
    /// reads the twin.
    pub(super) traces: BTreeMap<u32, OrderTrace>,
    /// The commands that wait to be sent, with their outlet numbers. The queue is bounded because the cluster limits
    /// the open commands of a device.
    commands: VecDeque<(u32, DeviceCommand, OrderTrace)>,
    /// For each outlet, the token of its last remote start, and when that was made.
    start_tokens: BTreeMap<u32, (String, Instant)>,
    /// The cancellation token of the station's latest connection since the connector started. It is cancelled when that
    /// connection ends.
    connection: Option<CancellationToken>,
    is_reported_offline: bool,
    /// When the station last connected to this server or sent a frame.
    pub(super) last_seen_at: Option<Timestamp>,
    /// The connectivity of each outlet's twin just after this connector last attached it. A change shows that a gateway
    /// has attached or detached it since.
    pub(super) claimed: BTreeMap<u32, Connectivity>,
    /// For each outlet, the twin's connectivity at the time when the station was last pinged to check that it is still
    /// connected here. It prevents a second ping for the same change.
    asked: BTreeMap<u32, Connectivity>,
    /// Whether a ping that checks if the station is still connected here is unanswered. The station's next frame then
    /// triggers a check of its twins.
    is_asked: bool,
}

pub(super) fn address(station: &str, outlet: u32) -> Address {
    Address { id: format!("{station}-{outlet}"), parts: Vec::new() }
}

impl Stations {
    /// Adds the outlets of twins that are registered already, because a station that merely reconnects does not list its
    /// outlets. If a station is not connected here, they are reported as offline.
    pub(super) fn add_outlets(&self, twins: impl IntoIterator<Item = (DeviceName, Address)>) {
        for (twin, address) in twins {
            if let Some((station, number)) = self.at(&address) {
                let mut state = station.state();
                state.outlets.entry(number).or_default().twin.get_or_insert(twin);
                state.is_reported_offline = false;
            }
        }
    }

    pub(super) fn named(&self, id: &str) -> Arc<Station> {
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(id.to_ascii_lowercase()).or_default())
    }

    /// Returns the disconnected stations, each only once per outage. With `includes_unseen`, also returns those that
    /// have not connected since the connector started.
    pub(super) fn take_gone(&self, includes_unseen: bool) -> Vec<Arc<Station>> {
        let mut gone = Vec::new();
        #[expect(clippy::iter_over_hash_type, reason = "each station is reported by itself")]
        for station in self.0.lock().unwrap_or_else(PoisonError::into_inner).values() {
            let mut state = station.state();
            let is_gone = state.connection.as_ref().map_or(includes_unseen, CancellationToken::is_cancelled);
            if is_gone && !state.is_reported_offline {
                state.is_reported_offline = true;
                gone.push(Arc::clone(station));
            }
        }
        gone
    }

    fn at(&self, address: &Address) -> Option<(Arc<Station>, u32)> {
        let (id, outlet) = address.id.rsplit_once('-')?;
        Some((self.named(id), outlet.parse().ok()?))
    }

    /// Passes a command or desired values to their station. A command waits for the station until its deadline. Desired
    /// values only trigger a read of the twin. The end of a limit (a release) is kept until the station has applied it.
    pub(super) fn deliver(&self, mut order: Order, now: Timestamp) {
        let Some((station, outlet)) = self.at(&order.address) else { return };
        // If the station is offline, end the trace now. The command or limit still waits, but its spans would not be
        // exported until the station is back.
        if station.state().connection.as_ref().is_none_or(CancellationToken::is_cancelled) {
            order.trace.fail("offline");
        }
        match order.delivery {
            Delivery::Command(command) => station.state().open_commands(now).push_back((outlet, command, order.trace)),
            Delivery::Desired { settings, .. } => {
                if order.trace.is_sampled() {
                    station.state().traces.entry(outlet).or_default().supersede(order.trace);
                }
                match settings.into_iter().find(|setting| setting.attribute == LIMIT) {
                    // A safe state counts as the end of a limit, since the twin that has it may be retired already.
                    Some(limit) if limit.is_released || limit.priority == Priority::Default => {
                        station.state().releases.insert(outlet, limit);
                    }
                    Some(_) => drop(station.state().releases.remove(&outlet)),
                    None => {}
                }
            }
            _ => {}
        }
        station.changed.notify_one();
    }
}

impl Station {
    pub(super) fn state(&self) -> MutexGuard<'_, StationState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a new connection and ends the previous one, which a mobile network often leaves open. The next
    /// connection cancels the returned token.
    pub(super) fn connect(&self, now: Timestamp) -> CancellationToken {
        let mut state = self.state();
        for outlet in state.outlets.values_mut() {
            outlet.reconnect(now);
        }
        if let Some(before) = &state.connection {
            before.cancel();
        }
        state.is_reported_offline = false;
        state.last_seen_at = Some(now);
        state.connection.insert(CancellationToken::new()).clone()
    }

    pub(super) fn on_frame(&self, now: Timestamp) {
        let mut state = self.state();
        state.last_seen_at = Some(now);
        if std::mem::take(&mut state.is_asked) {
            self.changed.notify_one();
        }
    }

    pub(super) fn twins(&self) -> BTreeMap<u32, DeviceName> {
        self.state().outlets.iter().filter_map(|(number, outlet)| Some((*number, outlet.twin.clone()?))).collect()
    }

    pub(super) fn next_command(&self, now: Timestamp) -> Option<(u32, DeviceCommand, OrderTrace)> {
        self.state().open_commands(now).pop_front()
    }

    /// Generates a one-off token for a remote start, of the 20 characters that OCPP 1.6 allows. A driver's token is not
    /// used, because the arguments of commands are kept in the history.
    pub(super) fn make_start_token(&self, outlet: u32) -> String {
        let token = format!("REMOTE{:014X}", random() >> 8);
        self.state().start_tokens.insert(outlet, (token.clone(), Instant::now()));
        token
    }

    pub(super) fn has_start_token(&self, token: &str) -> bool {
        let state = self.state();
        state.start_tokens.values().any(|(own, made)| own.eq_ignore_ascii_case(token) && made.elapsed() < START_TIMEOUT)
    }
}

impl StationState {
    /// Returns the outlet with this number, creating it if needed. A new outlet inherits the errors of the whole
    /// station.
    pub(super) fn outlet(&mut self, number: u32) -> &mut Outlet {
        let of_station = self.outlets.values().next().map(|other| other.errors.station.clone());
        self.outlets.entry(number).or_insert_with(|| {
            let mut outlet = Outlet::default();
            outlet.errors.station = of_station.unwrap_or_default();
            outlet
        })
    }

    pub(super) fn restore(&mut self, number: u32, twin: &Twin) {
        let has_new_errors = self.has_new_errors;
        self.outlet(number).restore(twin, has_new_errors);
    }

    /// Discards the state of the outlets so that it is restored from their twins, because the station may have been
    /// connected to another server.
    pub(super) fn forget_progress(&mut self, now: Timestamp) {
        for outlet in self.outlets.values_mut() {
            let twin = outlet.twin.take();
            *outlet = Outlet::default();
            outlet.twin = twin;
        }
        self.has_new_errors = false;
        if self.last_seen_at.is_some_and(|last_seen_at| now.duration_since(last_seen_at) > SILENCE_MAX) {
            self.allowances.clear();
        }
    }

    /// Returns whether the station must be pinged, because another gateway has newly attached the outlet's twin.
    pub(super) fn note_attachment(&mut self, outlet: u32, connectivity: Connectivity) -> bool {
        if self.claimed.get(&outlet) == Some(&connectivity) {
            return false;
        }
        let is_new = self.asked.insert(outlet, connectivity) != Some(connectivity);
        self.is_asked |= is_new;
        is_new
    }

    /// Clears the known errors, because after a boot the station reports those that it still has.
    pub(super) fn on_boot(&mut self) {
        self.has_booted = true;
        self.has_new_errors = true;
        for outlet in self.outlets.values_mut() {
            outlet.errors = OutletErrors::default();
        }
    }

    fn open_commands(&mut self, now: Timestamp) -> &mut VecDeque<(u32, DeviceCommand, OrderTrace)> {
        let now = system_time(now);
        self.commands.retain(|(_, command, _)| command.deadline > now);
        &mut self.commands
    }
}
