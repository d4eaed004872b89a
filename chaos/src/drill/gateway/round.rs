//! The check of one rule: what it can do to the program, and how it waits for it.
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::{CommandDelivery, Priority, SubscribeRequest};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::sleep;

use super::program::Program;
use super::relay::Relays;
use super::tap::{Loss, Tap};
use super::{NORTH, Rule, SOUTH, Testbed, broken};
use crate::check::Violation;
use crate::report::{Outcome, RuleResult};

/// For each thing that the gateway must do, in the seconds of [`Round::wait`].
pub(super) const STEP_MAX_S: u64 = 20;
const START_MAX_S: u64 = 40;
/// For the gateway to notice an outage, and again for it to read its input.
const NOTICE_S: u64 = 2;
const POLLS_PER_S: u32 = 10;

pub(super) struct Round<'a> {
    rule: &'a Rule,
    pub(super) testbed: &'a Testbed<'a>,
    pub(super) relays: Relays,
    program: Program,
    tap: Arc<Mutex<Tap>>,
    /// Counts commands and probes.
    writes: usize,
    is_caused: bool,
}

impl<'a> Round<'a> {
    /// Fails only if the round cannot begin.
    pub(super) async fn run(
        rule: &'a Rule,
        command: &[String],
        testbed: &'a Testbed<'a>,
    ) -> anyhow::Result<RuleResult> {
        testbed.reset().await?;
        let log = testbed.site.path(&format!("{}.log", rule.name));
        let tap = Arc::new(Mutex::new(Tap::new(&log)?));
        let relays = Relays::open(testbed, &tap).await?;
        let profile = testbed.write_profile(&relays.endpoints())?;
        let state = testbed.site.path(&format!("gateway/{}", rule.name));
        std::fs::create_dir(&state)?;
        let program = Program::new(command, &profile, &state, &tap);
        let mut round = Self { rule, testbed, relays, program, tap, writes: 0, is_caused: false };
        let ended = round.cause().await;
        Ok(round.conclude(ended).await)
    }

    /// Only INVALID, or a [`Violation`] after [`Self::mark_caused`], breaks the rule. Other errors leave it unchecked.
    async fn conclude(mut self, ended: anyhow::Result<()>) -> RuleResult {
        let has_exited = matches!(self.program.exit(), Ok(Some(_)));
        let killed = self.program.kill().await;
        if let Some(refusal) = &self.tap().invalid {
            let mut seen = vec![format!("the node refused a request with {refusal}")];
            seen.extend(ended.err().map(|error| format!("{error:#}")));
            return RuleResult { outcome: Outcome::Failed, seen, ..self.rule.unchecked() };
        }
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
        let mut feed = self.testbed.target.client.subscribe(SubscribeRequest::default()).await?;
        let tap = Arc::clone(&self.tap);
        let following = async {
            loop {
                for fact in feed.next().await.context("the feed has ended")?.facts {
                    tap.lock().readings.on_fact(fact);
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
    pub(super) async fn wait(&mut self, seconds: u64, is_met: impl Fn(&Tap) -> bool) -> anyhow::Result<bool> {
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
            self.testbed.probe(self.writes).await?;
        }
        Ok(is_met(&self.tap()))
    }

    pub(super) async fn pass(&mut self, seconds: u64) -> anyhow::Result<()> {
        self.wait(seconds, |_| false).await.map(drop)
    }

    /// `missing` says what did not happen.
    pub(super) async fn expect(&mut self, missing: &str, is_met: impl Fn(&Tap) -> bool) -> anyhow::Result<()> {
        self.expect_within(STEP_MAX_S, missing, is_met).await
    }

    pub(super) async fn expect_within(
        &mut self,
        seconds: u64,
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
        self.relays.cut();
        Ok(())
    }

    /// Returns the index of a connection after `lost` that has both pumps.
    pub(super) async fn expect_connection_after(&mut self, lost: usize) -> anyhow::Result<usize> {
        let missing = "the gateway did not connect and attach its devices again";
        self.expect(missing, |tap| tap.attached().is_some_and(|(index, _)| index > lost)).await?;
        Ok(self.tap().attached().context("there is no connection")?.0)
    }

    pub(super) async fn report(&mut self, pump: &'static str) -> anyhow::Result<()> {
        let flow = self.tap().readings.next_flow(pump);
        self.program.write(&format!("report {pump} {flow}")).await
    }

    /// Begins an outage, and reports `count` readings of each pump, so that the gateway can batch them.
    pub(super) async fn report_in_outage(&mut self, count: u32) -> anyhow::Result<()> {
        self.relays.block();
        self.pass(NOTICE_S).await?;
        for _ in 0..count {
            self.report(NORTH).await?;
            self.report(SOUTH).await?;
        }
        self.pass(NOTICE_S).await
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
        self.wait(STEP_MAX_S, |tap| tap.readings.are_settled()).await?;
        let tap = self.tap();
        tap.readings.check(tap.connections.len())
    }

    /// Issues a command, and returns its delivery.
    pub(super) async fn deliver(&mut self, pump: &str) -> anyhow::Result<CommandDelivery> {
        self.writes += 1;
        let id = format!("{}-{}", self.rule.name, self.writes);
        self.testbed.issue_command(pump, &id).await?;
        self.expect("the gateway had no connection for a command", |tap| tap.commands.contains_key(&id)).await?;
        Ok(self.tap().commands[&id].clone())
    }

    pub(super) async fn expect_execution(&mut self, pump: &str, id: &str) -> anyhow::Result<()> {
        let missing = format!("the program did not print `execute {pump} {id}`");
        self.expect(&missing, |tap| tap.output.has_executed(pump, id)).await
    }

    /// Issues a command, and returns its delivery when the pump has executed it.
    pub(super) async fn execute(&mut self, pump: &str) -> anyhow::Result<CommandDelivery> {
        let command = self.deliver(pump).await?;
        self.expect_execution(pump, &command.id).await?;
        Ok(command)
    }

    /// Sets an operator's speed that lasts for `length` from its delivery, and returns that period when the pump has the speed.
    pub(super) async fn hold(&mut self, pump: &str, speed: f64, length: Duration) -> anyhow::Result<Range<Duration>> {
        self.tap().shorten_holds(length);
        self.testbed.set(pump, Priority::Operator, speed).await?;
        self.expect("the gateway had no connection for a hold", |tap| tap.hold_start(pump, speed).is_some()).await?;
        let start = self.tap().hold_start(pump, speed).expect("it was delivered");
        let missing = format!("the program did not print `set {pump} {speed}`");
        self.expect(&missing, |tap| !tap.output.orders_since(pump, speed, start).is_empty()).await?;
        Ok(start..start + length)
    }

    /// Waits until the pump's last order is this speed, or a release.
    pub(super) async fn expect_order(&mut self, pump: &str, speed: Option<f64>) -> anyhow::Result<()> {
        if self.wait(STEP_MAX_S, |tap| tap.output.follows(pump, speed)).await? {
            return Ok(());
        }
        let line =
            |speed: Option<f64>| speed.map_or_else(|| format!("`release {pump}`"), |it| format!("`set {pump} {it}`"));
        let last = self.tap().output.orders(pump).last().map_or_else(|| "none".to_owned(), |order| line(order.value));
        let wanted = line(speed);
        bail!(broken(format!("the pump's last order did not become {wanted} within {STEP_MAX_S} s: it was {last}")))
    }

    /// A relay would answer pings in the place of its node, so it stops too.
    pub(super) async fn freeze(&self, node: u64) -> anyhow::Result<()> {
        self.tap().on_fault(format_args!("freezes node {node} and its relay"));
        self.testbed.freeze(node).await?;
        self.relays.silence(node);
        Ok(())
    }

    /// The leader's relay still answers pings, so this does not depend on the rule `frozen-node`.
    pub(super) async fn depose_leader(&self, shard: u32) -> anyhow::Result<()> {
        self.tap().on_fault(format_args!("freezes the leader of shard {shard} until another node leads it"));
        self.testbed.depose_leader(shard).await
    }
}
