//! The check of one rule: what it can do to the program and the cluster, and how it waits.
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::{
    Argument, CommandDelivery, DesiredValue, Device, IssueCommandRequest, PatchDesiredRequest, Priority,
    SubscribeRequest, Value, fact,
};
use kvarter_api::{Client, Profile};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::sleep;

use super::program::Program;
use super::relay::Relay;
use super::tap::{Loss, Tap};
use super::{PROFILE, Rule};
use crate::check::Violation;
use crate::drill::{RECOVERY_MAX, Site, until};
use crate::report::{Outcome, RuleResult};

pub(super) const KIND: &str = "pump";
/// The first two districts are in different shards.
pub(super) const NORTH: &str = "districts/north/devices/pump-1";
pub(super) const SOUTH: &str = "districts/south/devices/pump-2";
/// A device without a gateway. Writing to it shows that the cluster works.
const PROBE: &str = "districts/north/devices/probe";
const SPEED: &str = "speed";
pub(super) const SPEED_NUMBER: u32 = 1;
const FLOW: &str = "flow";
/// Above all speeds, which a gateway may report too.
pub(super) const FIRST_FLOW: f64 = 101.0;
/// Percent.
const COMMANDED_SPEED: f64 = 50.0;
/// Of commands and holds; longer than any round.
const VALIDITY: prost_types::Duration = prost_types::Duration { seconds: 3_600, nanos: 0 };

/// For each thing that the gateway must do, in the seconds of [`Round::wait`].
pub(super) const PATIENCE_S: u32 = 20;
const START_MAX_S: u32 = 40;
const POLLS_PER_S: u32 = 20;

pub(super) struct Round<'a> {
    rule: &'a Rule,
    client: &'a Client,
    pub(super) relay: Relay,
    program: Program,
    tap: Arc<Mutex<Tap>>,
    /// The flows that the program was given, which all differ.
    reported: Vec<(&'static str, f64)>,
    /// Counts commands and probes.
    writes: u32,
    is_caused: bool,
}

pub(super) fn broken(what: impl Into<String>) -> Violation {
    Violation::Broken { what: what.into() }
}

impl<'a> Round<'a> {
    /// Registers the pumps anew, so that no value or command of an earlier round remains.
    pub(super) async fn prepare(
        rule: &'a Rule,
        command: &[String],
        site: &Site,
        client: &'a Client,
    ) -> anyhow::Result<Self> {
        for name in [NORTH, SOUTH, PROBE] {
            let renew = async || {
                client
                    .retire(&name.parse()?)
                    .await
                    .map(drop)
                    .or_else(|it| it.is_not_found().then_some(()).ok_or(it))?;
                let device = Device { name: name.to_owned(), kind: KIND.to_owned(), ..Device::default() };
                client.register_all(vec![device]).await?.map_err(|refused| anyhow::anyhow!(refused.reason))
            };
            until(RECOVERY_MAX, renew).await.with_context(|| format!("cannot register {name}"))?;
        }
        let tap = Arc::new(Mutex::new(Tap::new(&site.path(&format!("{}.log", rule.name)))?));
        let profile = Profile::load(&site.path(PROFILE))?;
        let relay = Relay::open(&site.fleet(), &tap).await?;
        std::fs::write(site.path(PROFILE), toml::to_string(&profile.at(&relay.endpoints()))?)?;
        let state = site.path(&format!("gateway/{}", rule.name));
        std::fs::create_dir(&state)?;
        let program = Program::new(command, &site.path(PROFILE), &state, &tap);
        Ok(Self { rule, client, relay, program, tap, reported: Vec::new(), writes: 0, is_caused: false })
    }

    /// Only a [`Violation`] after [`Self::mark_caused`] breaks the rule. Any other error leaves it unchecked.
    pub(super) async fn run(mut self) -> RuleResult {
        let ended = self.cause().await;
        let has_exited = matches!(self.program.exit(), Ok(Some(_)));
        let killed = self.program.kill().await;
        let Err(error) = ended.and(killed) else {
            let outcome = if self.is_caused { Outcome::Passed } else { Outcome::Incomplete };
            return RuleResult { outcome, ..self.rule.unchecked() };
        };
        let outcome = if self.is_caused && error.is::<Violation>() { Outcome::Failed } else { Outcome::Incomplete };
        let mut seen = vec![format!("{error:#}")];
        let tap = self.tap();
        seen.extend(tap.refusal.iter().map(|refusal| format!("the node's last refusal was: {refusal}")));
        if has_exited || !tap.is_disturbed {
            seen.extend(tap.output.clues());
        }
        RuleResult { outcome, seen, ..self.rule.unchecked() }
    }

    async fn cause(&mut self) -> anyhow::Result<()> {
        let mut feed = self.client.subscribe(SubscribeRequest::default()).await?;
        let tap = Arc::clone(&self.tap);
        let following = async {
            loop {
                for fact in feed.next().await.context("the feed has ended")?.facts {
                    if let Some(fact::Fact::AttributeReported(reading)) = fact.fact
                        && reading.attribute == FLOW
                    {
                        let flow = reading.value.as_ref().and_then(Value::number);
                        tap.lock().readings.stored.extend(flow.map(|flow| (fact.device, flow)));
                    }
                }
            }
        };
        tokio::select! {
            ended = (self.rule.cause)(self) => ended,
            failed = following => failed,
        }
    }

    pub(super) fn tap(&self) -> MutexGuard<'_, Tap> {
        self.tap.lock()
    }

    pub(super) fn mark_caused(&mut self) {
        self.is_caused = true;
    }

    /// Returns whether `is_met` within `seconds`. A second counts only when the cluster has committed a write after it, and
    /// its polls do not catch up. So the limit stretches on a busy machine, and a slow cluster is not the gateway's fault.
    async fn wait(&mut self, seconds: u32, is_met: impl Fn(&Tap) -> bool) -> anyhow::Result<bool> {
        for _ in 0..seconds {
            for _ in 0..POLLS_PER_S {
                let exit = self.program.exit()?;
                if is_met(&self.tap()) {
                    return Ok(true);
                }
                if let Some(status) = exit {
                    bail!(broken(format!("the program has ended ({status})")));
                }
                sleep(Duration::from_secs(1) / POLLS_PER_S).await;
            }
            self.writes += 1;
            self.set(PROBE, Priority::Default, Some(f64::from(self.writes % 100))).await?;
        }
        Ok(is_met(&self.tap()))
    }

    pub(super) async fn pass(&mut self, seconds: u32) -> anyhow::Result<()> {
        self.wait(seconds, |_| false).await.map(drop)
    }

    /// `missing` says what did not happen.
    pub(super) async fn expect(&mut self, missing: &str, is_met: impl Fn(&Tap) -> bool) -> anyhow::Result<()> {
        self.expect_within(PATIENCE_S, missing, is_met).await
    }

    pub(super) async fn expect_within(
        &mut self,
        seconds: u32,
        missing: &str,
        is_met: impl Fn(&Tap) -> bool,
    ) -> anyhow::Result<()> {
        ensure!(self.wait(seconds, is_met).await?, broken(format!("{missing} within {seconds} s")));
        Ok(())
    }

    /// Starts the program, and waits until it has attached both pumps.
    pub(super) async fn expect_start(&mut self) -> anyhow::Result<()> {
        let earlier = self.tap().connections.len();
        self.program.start()?;
        let missing = "no call of `Connect` with an `open` arrived";
        self.expect_within(START_MAX_S, missing, |tap| tap.connections.len() > earlier).await?;
        let missing = format!("the gateway did not attach {NORTH} and {SOUTH}");
        self.expect(&missing, |tap| tap.attached().is_some_and(|(index, _)| index >= earlier)).await
    }

    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        self.program.kill().await?;
        self.relay.cut();
        Ok(())
    }

    /// Returns the index of a connection after `lost` that has both pumps.
    pub(super) async fn expect_connection_after(&mut self, lost: usize) -> anyhow::Result<usize> {
        let missing = "the gateway did not connect and attach its devices again";
        self.expect(missing, |tap| tap.attached().is_some_and(|(index, _)| index > lost)).await?;
        Ok(self.tap().attached().context("there is no connection")?.0)
    }

    pub(super) async fn report(&mut self, pump: &'static str) -> anyhow::Result<()> {
        let flow = self.reported.last().map_or(FIRST_FLOW, |(_, last)| last + 1.0);
        self.reported.push((pump, flow));
        self.program.write(&format!("report {pump} {flow}")).await
    }

    /// Reports a reading, and ends the connection at `loss`. Returns the index of that connection.
    pub(super) async fn lose_reading(&mut self, loss: Loss) -> anyhow::Result<usize> {
        self.tap().faults.loss = Some(loss);
        self.report(NORTH).await?;
        self.expect("the reading was not sent", |tap| tap.faults.loss.is_none()).await?;
        Ok(self.tap().lost_connection)
    }

    /// Reports another reading of each pump. Then all readings of the round must be in the feed once, with their first time.
    pub(super) async fn expect_readings(&mut self) -> anyhow::Result<()> {
        self.report(NORTH).await?;
        self.report(SOUTH).await?;
        for (pump, flow) in self.reported.clone() {
            let is_stored = |tap: &Tap| tap.readings.times_stored(pump, flow) > 0;
            self.wait(PATIENCE_S, |tap| is_stored(tap) || tap.readings.rejection(flow).is_some()).await?;
            let tap = self.tap();
            if let Some(rejection) = tap.readings.rejection(flow) {
                bail!(broken(format!("the reading {flow} of {pump} was rejected with {rejection}")));
            }
            if let Some((first, last)) = tap.readings.changed_time(flow) {
                bail!(broken(format!(
                    "the reading {flow} of {pump} had `observed_us` {first}, and was sent again with {last}"
                )));
            }
            if !is_stored(&tap) {
                let fate = tap.readings.fate(flow, tap.connections.len());
                bail!(broken(format!("the reading {flow} of {pump} was not stored within {PATIENCE_S} s: {fate}")));
            }
        }
        for (pump, flow) in &self.reported {
            let times = self.tap().readings.times_stored(pump, *flow);
            ensure!(times == 1, broken(format!("the reading {flow} of {pump} was stored {times} times")));
        }
        Ok(())
    }

    /// Issues a command, and returns its first delivery.
    pub(super) async fn deliver(&mut self, pump: &str) -> anyhow::Result<CommandDelivery> {
        self.writes += 1;
        let id = format!("{}-{}", self.rule.name, self.writes);
        let request = IssueCommandRequest {
            device: pump.to_owned(),
            action: "set_speed".to_owned(),
            arguments: vec![Argument { name: SPEED.to_owned(), value: Some(COMMANDED_SPEED.into()) }],
            timeout: Some(VALIDITY),
            request_id: id.clone(),
            ..IssueCommandRequest::default()
        };
        until(RECOVERY_MAX, async || Ok(self.client.issue_command(request.clone()).await?)).await?;
        self.expect("the gateway had no connection for a command", |tap| tap.commands.contains_key(&id)).await?;
        Ok(self.tap().commands[&id].clone())
    }

    pub(super) async fn expect_execution(&mut self, pump: &str, id: &str) -> anyhow::Result<()> {
        self.expect(&format!("the program did not print `execute {pump} {id}`"), |tap| {
            tap.output.executions(pump, id) > 0
        })
        .await
    }

    /// Sets the desired speed, or clears it. An operator's value has an end.
    pub(super) async fn set(&self, pump: &str, priority: Priority, speed: Option<f64>) -> anyhow::Result<()> {
        let mut request =
            PatchDesiredRequest { name: pump.to_owned(), priority: priority.into(), ..PatchDesiredRequest::default() };
        if let Some(speed) = speed {
            let value = Some(speed.into());
            request.set.push(DesiredValue { attribute: SPEED.to_owned(), value, ..DesiredValue::default() });
            request.hold_time = (priority == Priority::Operator).then_some(VALIDITY);
        } else {
            request.clear.push(SPEED.to_owned());
        }
        let patched = until(RECOVERY_MAX, async || Ok(self.client.patch_desired(request.clone()).await?)).await;
        patched.map(drop).context("the cluster accepts no writes")
    }

    /// Waits until the pump's last order is this speed, or a release.
    pub(super) async fn expect_order(&mut self, pump: &str, speed: Option<f64>) -> anyhow::Result<()> {
        if self.wait(PATIENCE_S, |tap| tap.output.follows(pump, speed)).await? {
            return Ok(());
        }
        let line =
            |speed: Option<f64>| speed.map_or_else(|| format!("`release {pump}`"), |it| format!("`set {pump} {it}`"));
        let last = self.tap().output.orders(pump).last().map_or_else(|| "none".to_owned(), |order| line(order.value));
        let wanted = line(speed);
        bail!(broken(format!("the pump's last order did not become {wanted} within {PATIENCE_S} s: it was {last}")))
    }

    pub(super) async fn is_release_pending(&self, pump: &str) -> anyhow::Result<bool> {
        let read = until(RECOVERY_MAX, async || Ok(self.client.twin(&pump.parse()?, Duration::ZERO).await?)).await?;
        Ok(read.twin.is_some_and(|twin| !twin.releases.is_empty()))
    }
}
