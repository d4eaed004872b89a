//! Calls a station: configures its meter, passes on commands, and keeps its profiles as its twins say.
//!
//! Limits are read from the twins, since deliveries do not have the safe state. So a limit is renewed only while the
//! cluster answers.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::DeviceCommand;
use kvarter_api::v1::Value;
use serde_json::Value as Json;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::answer::transaction_at;
use super::call::{self, CentralCall, StationSetting};
use super::link::{CallReply, StationLink};
use super::outlet::OutletReport;
use super::presence::OFFLINE;
use super::profile::{self, Allowance, ProfileForm, RENEWAL, Stack};
use super::{frame, meter};
use crate::observation::Refusal;
use crate::retry::random;

/// A station that has sent nothing for this long has reconnected without a boot.
const BOOT_TIMEOUT: Duration = Duration::from_secs(3);
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Between two looks at a station's twins, unless something is delivered for it.
const POLL_PAUSE: Duration = Duration::from_secs(30);
/// The service `charging` expects the power this often.
const SAMPLE_INTERVAL_S: u32 = 60;

pub(super) struct Steering<'a> {
    link: &'a StationLink,
    replies: mpsc::Receiver<CallReply>,
    /// Those that the station may accept. Empty before it was asked, and one once it has accepted a limit.
    forms: Vec<ProfileForm>,
    /// What each outlet has accepted on this connection, and when.
    accepted: BTreeMap<u32, (Allowance, Timestamp)>,
}

#[derive(Debug, thiserror::Error)]
enum SteeringError {
    /// Certainly not done.
    #[error("{0}")]
    Refused(Refusal),
    /// Perhaps done.
    #[error("the station does not answer")]
    Unanswered,
    /// The connection or the connector is ending.
    #[error(transparent)]
    Ended(#[from] anyhow::Error),
}

impl<'a> Steering<'a> {
    pub(super) fn new(link: &'a StationLink, replies: mpsc::Receiver<CallReply>) -> Self {
        Self { link, replies, forms: Vec::new(), accepted: BTreeMap::new() }
    }

    pub(super) async fn run(mut self) -> anyhow::Result<Infallible> {
        let station = &self.link.station;
        drop(timeout(BOOT_TIMEOUT, self.link.answered.notified()).await);
        let has_booted = station.state().has_booted;
        if !has_booted {
            let asked = self.ask_for_status().await;
            self.settle("a request for the status", asked)?;
        }
        loop {
            let has_booted = std::mem::take(&mut station.state().has_booted);
            if has_booted {
                self.forms.clear();
                self.accepted.clear();
            }
            for outlet in station.twins().into_keys() {
                let followed = self.follow_twin(outlet).await;
                self.settle("a charging profile", followed)?;
            }
            if has_booted {
                let configured = self.configure_meter().await;
                self.settle("the meter's settings", configured)?;
            }
            while let Some((outlet, command)) = station.next_command() {
                let result = match self.execute(outlet, &command).await {
                    Ok(()) => Ok(()),
                    Err(SteeringError::Refused(refusal)) => Err(refusal),
                    // It expires, since its result is not known.
                    unknown => {
                        self.settle("a command", unknown)?;
                        continue;
                    }
                };
                self.link.central.results.send((command, result)).await?;
            }
            drop(timeout(POLL_PAUSE, station.changed.notified()).await);
        }
    }

    /// Lists a refusal in the connector's twin.
    fn settle(&self, what: &str, result: Result<(), SteeringError>) -> anyhow::Result<()> {
        match result {
            Err(SteeringError::Ended(error)) => return Err(error),
            Err(error) => {
                self.link.central.health.keep_refusal(&format!("{what} for {}", self.link.id), &error.to_string())
            }
            Ok(()) => {}
        }
        Ok(())
    }

    async fn call(&mut self, (action, payload): CentralCall) -> Result<Json, SteeringError> {
        let id = format!("{:016x}", random());
        self.link.send(&frame::call(&id, action, &payload)).await?;
        self.link.central.health.count_sent();
        let reply = async {
            loop {
                let (replied_id, result) = self.replies.recv().await.context("the connection has ended")?;
                if replied_id == id {
                    return result.map_err(|code| SteeringError::Refused(format!("the station answers {code}")));
                }
            }
        };
        timeout(CALL_TIMEOUT, reply).await.unwrap_or(Err(SteeringError::Unanswered))
    }

    async fn request(&mut self, call: CentralCall) -> Result<(), SteeringError> {
        call::check_accepted(&self.call(call).await?).map_err(SteeringError::Refused)
    }

    /// `None`: the station does not say.
    async fn read(&mut self, setting: &StationSetting) -> anyhow::Result<Option<String>> {
        match self.call(setting.read(self.link.version)).await {
            Ok(result) => Ok(setting.value_in(&result)),
            Err(SteeringError::Ended(error)) => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// A station that merely reconnects does not repeat its status, which a new connector needs.
    async fn ask_for_status(&mut self) -> Result<(), SteeringError> {
        let station = &self.link.station;
        if station.twins().is_empty() {
            return self.request(call::trigger_status(self.link.version, None)).await;
        }
        for outlet in station.twins().into_keys() {
            if !station.state().outlets[&outlet].has_state() {
                self.request(call::trigger_status(self.link.version, Some(outlet))).await?;
            }
        }
        Ok(())
    }

    /// As delivered, many stations send only their energy, or nothing.
    async fn configure_meter(&mut self) -> Result<(), SteeringError> {
        let version = self.link.version;
        let interval_s = self.read(&call::SAMPLE_INTERVAL).await?.and_then(|text| text.parse().ok());
        if interval_s.is_some_and(|interval_s: u32| interval_s == 0 || interval_s > SAMPLE_INTERVAL_S) {
            let written = self.request(call::SAMPLE_INTERVAL.write(version, &SAMPLE_INTERVAL_S.to_string())).await;
            self.settle("the meter's interval", written)?;
        }
        if let Some(measurands) = self.read(&call::MEASURANDS).await?.filter(|list| !list.contains(meter::POWER)) {
            let measurands = format!("{measurands},{}", meter::POWER);
            self.request(call::MEASURANDS.write(version, measurands.trim_start_matches(','))).await?;
        }
        Ok(())
    }

    async fn execute(&mut self, outlet: u32, command: &DeviceCommand) -> Result<(), SteeringError> {
        let StationLink { station, version, central, .. } = self.link;
        let refused = |reason: &str| SteeringError::Refused(reason.to_owned());
        let twin = self.link.twin(outlet).await?;
        if command.deadline <= SystemTime::from(Timestamp::now()) {
            return Err(refused("its deadline has passed"));
        }
        let call = match command.action.as_str() {
            "start_charging" => call::start(*version, outlet, &station.make_start_token(outlet), random() >> 33),
            "stop_charging" => {
                let call = transaction_at(&twin).and_then(|id| call::stop(*version, id));
                call.ok_or_else(|| refused("it has no session"))?
            }
            "unlock_connector" => {
                let plug = station.state().outlets.get(&outlet).and_then(|outlet| outlet.occupied_plug);
                call::unlock(*version, outlet, plug.unwrap_or(1))
            }
            "reset" => call::reset(*version),
            "set_availability" => {
                call::change_availability(*version, outlet, command.arguments.get("available") == Some(&true.into()))
            }
            "set_charging_limit" => {
                let limit_w = command.arguments.get("limit").and_then(Value::number);
                let limit_w = limit_w.ok_or_else(|| refused("it has no limit"))?;
                return self.allow(outlet, Allowance::with_limit(limit_w, &twin, central.kind_safe_w)).await;
            }
            _ => return Err(refused("OCPP has no message for it")),
        };
        self.request(call).await
    }

    async fn follow_twin(&mut self, outlet: u32) -> Result<(), SteeringError> {
        let twin = self.link.twin(outlet).await?;
        if twin.value(OFFLINE) == Some(&true.into()) {
            self.link.report(outlet, OutletReport { has_returned: true, ..OutletReport::default() }).await?;
        }
        let Some(wanted) = Allowance::desired_by(&twin, self.link.central.kind_safe_w) else {
            return Ok(());
        };
        match self.accepted.get(&outlet) {
            Some((accepted, at)) if *accepted == wanted && Timestamp::now() < *at + RENEWAL => Ok(()),
            _ => self.allow(outlet, wanted).await,
        }
    }

    /// Sets the profiles in the first form that the station accepts, and then reports the limit.
    async fn allow(&mut self, outlet: u32, allowance: Allowance) -> Result<(), SteeringError> {
        if self.forms.is_empty() {
            let units = self.read(&call::RATE_UNITS).await?;
            let stack_level_max = self.read(&call::STACK_LEVEL).await?;
            self.forms = ProfileForm::candidates(units.as_deref(), stack_level_max.as_deref());
        }
        let mut forms = self.forms.clone().into_iter().peekable();
        let form = loop {
            let form = forms.next().expect("there are candidates, and the last one ends the loop");
            match self.set_profiles(outlet, allowance, form).await {
                Err(SteeringError::Refused(_)) if forms.peek().is_some() => {}
                result => break result.map(|()| form)?,
            }
        };
        if form.stack == Stack::Flat && self.forms.first().is_some_and(|best| best.stack != Stack::Flat) {
            // A limit from an earlier connection would be above it.
            self.call(profile::clear(self.link.version, outlet, 1)).await?;
        }
        self.forms = vec![form];
        self.accepted.insert(outlet, (allowance, Timestamp::now()));
        let is_paused = allowance.rate(allowance.limit_w, form.unit) == 0.0;
        let limit_w = Some(if is_paused { 0.0 } else { allowance.limit_w });
        Ok(self.link.report(outlet, OutletReport { limit_w, ..OutletReport::default() }).await?)
    }

    async fn set_profiles(
        &mut self,
        outlet: u32,
        allowance: Allowance,
        form: ProfileForm,
    ) -> Result<(), SteeringError> {
        let mut calls = allowance.calls(self.link.version, outlet, form, Timestamp::now());
        let before = self.accepted.remove(&outlet);
        if before.is_some_and(|(before, _)| before.safe_w == allowance.safe_w && before.phases == allowance.phases) {
            calls.drain(..calls.len() - 1);
        }
        for call in calls {
            self.request(call).await?;
        }
        Ok(())
    }
}
