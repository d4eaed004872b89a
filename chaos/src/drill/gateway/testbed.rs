//! The throw-away cluster of the check: what an operator does in it, and the faults of its nodes.
//!
//! These calls do not pass the relays. Their errors are never the gateway's fault.
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use kvarter_api::Profile;
use kvarter_api::v1::{Argument, DesiredValue, Device, IssueCommandRequest, PatchDesiredRequest, Priority};

use super::{NORTH, SOUTH};
use crate::drill::health::Health;
use crate::drill::{RECOVERY_MAX, Site, until};
use crate::journal::Journal;
use crate::remote::Action;
use crate::target::Target;

/// The two pumps must be in different shards. A new district gets the emptiest one, and the cluster may create the
/// district `city` for its alarms at any moment, so there is a shard for each of the three.
const CLUSTER: &str = "nodes = 3\nshards = 3";
const NODE_SETTINGS: &[(&str, &str)] = &[
    // Slower than the defaults, so that a busy machine causes few elections.
    ("KVARTER_NODE__CLUSTER__HEARTBEAT_MS", "1000"),
    ("KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MIN_MS", "2000"),
    ("KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MAX_MS", "3000"),
    // These save CPU time and disk writes.
    ("KVARTER_NODE__DISK__BALLAST_BYTES", "0"),
    ("KVARTER_NODE__HISTORY__DAYS", "0"),
    ("TOKIO_WORKER_THREADS", "1"),
];
/// The profile of the client `gateway`, in the site.
const TOKEN_PROFILE: &str = "gateway/token.toml";
/// The profile that the program gets.
const PROGRAM_PROFILE: &str = "gateway/client.toml";
const KIND: &str = "pump";
const SPEED: &str = "speed";
/// A device without a gateway in the shard of each pump.
const PROBES: [&str; 2] = ["districts/north/devices/probe", "districts/south/devices/probe"];
/// Percent.
const COMMANDED_SPEED: f64 = 50.0;
/// Of commands and holds; longer than any round.
const VALIDITY: prost_types::Duration = prost_types::Duration { seconds: 3_600, nanos: 0 };

pub(crate) struct Testbed<'a> {
    pub(super) site: &'a Site,
    pub(super) target: Target,
    journal: Journal,
    /// With the program's token or certificate.
    profile: Profile,
    /// It has only the role `gateway`.
    pub(super) token: String,
}

impl<'a> Testbed<'a> {
    pub(crate) async fn start(site: &'a mut Site, journal: Journal, uses_certificate: bool) -> anyhow::Result<Self> {
        site.node_settings = NODE_SETTINGS;
        let target = Target::throw_away(site, &toml::from_str(CLUSTER)?, &BTreeSet::new()).await?;
        site.run(&["client", "add", "gateway", "--out", TOKEN_PROFILE]).await?;
        site.run(&["role", "grant", "gateway", "client:gateway", "--kind", KIND]).await?;
        let with_token = Profile::load(&site.path(TOKEN_PROFILE))?;
        let token = std::fs::read_to_string(with_token.token.as_ref().context("the new client has no token")?)?;
        // `kvarter dev` issues only this certificate. The relays give it the rights of the token.
        let profile = if uses_certificate { Profile::load(&site.cluster().client_profile())? } else { with_token };
        let testbed = Self { site, target, journal, profile, token: token.trim().to_owned() };
        testbed.register_anew(PROBES).await?;
        Ok(testbed)
    }

    /// Writes the program's profile, and returns its path.
    pub(super) fn write_profile(&self, endpoints: &[String]) -> anyhow::Result<PathBuf> {
        let file = self.site.path(PROGRAM_PROFILE);
        let profile = self.profile.clone().at(endpoints);
        std::fs::write(&file, toml::to_string(&profile)?)?;
        Ok(file)
    }

    /// Leaves no fault, value or command of an earlier round, on any node.
    pub(super) async fn reset(&self) -> anyhow::Result<()> {
        self.journal.heal().await?;
        let health = self.health()?;
        health.wait_until_whole(RECOVERY_MAX).await?;
        self.register_anew([NORTH, SOUTH]).await?;
        health.wait_until_in_step(RECOVERY_MAX).await
    }

    async fn register_anew(&self, names: [&str; 2]) -> anyhow::Result<()> {
        let client = &self.target.client;
        for name in names {
            let register = async || {
                if let Err(error) = client.retire_with_holds(&name.parse()?).await {
                    ensure!(error.is_not_found(), error);
                }
                let device = Device { name: name.to_owned(), kind: KIND.to_owned(), ..Device::default() };
                client.register_all(vec![device]).await?.map_err(|refused| anyhow!(refused.reason))
            };
            until(RECOVERY_MAX, register).await.with_context(|| format!("cannot register {name}"))?;
        }
        Ok(())
    }

    fn health(&self) -> anyhow::Result<Health<'_>> {
        Health::new(&self.target.client, &self.site.cluster())
    }

    /// Stops the node's process with SIGSTOP, until the next [`Self::reset`].
    pub(super) async fn freeze(&self, id: u64) -> anyhow::Result<()> {
        let node = self.target.nodes.iter().find(|node| node.id == id).context("there is no such node")?;
        self.journal.note([self.target.resumption(node)?])?;
        self.target.act(node, Action::Pause).await?;
        until(RECOVERY_MAX, async || self.target.require_paused(node).await).await
    }

    /// Freezes the leader of `shard` until the other nodes have elected a new one.
    pub(super) async fn depose_leader(&self, shard: u32) -> anyhow::Result<()> {
        let health = self.health()?;
        let leader = async || {
            let leaderships = health.leaderships().await?;
            leaderships.get(&shard).and_then(|(leader, _term)| *leader).context("the shard has no leader")
        };
        // A node that is behind could name an earlier leader.
        health.wait_until_in_step(RECOVERY_MAX).await?;
        let deposed = until(RECOVERY_MAX, leader).await?;
        self.freeze(deposed).await?;
        let is_replaced = async || {
            ensure!(leader().await? != deposed, "node {deposed} still leads shard {shard}");
            Ok(())
        };
        until(RECOVERY_MAX, is_replaced).await?;
        self.journal.heal().await?;
        Ok(())
    }

    /// Returns when a shard has committed a write. Consecutive numbers probe the shards in turn.
    pub(super) async fn probe(&self, number: usize) -> anyhow::Result<()> {
        let speed = (number % 100) as f64;
        self.set(PROBES[number % PROBES.len()], Priority::Default, speed).await
    }

    pub(super) async fn issue_command(&self, pump: &str, id: &str) -> anyhow::Result<()> {
        let request = IssueCommandRequest {
            device: pump.to_owned(),
            action: "set_speed".to_owned(),
            arguments: vec![Argument { name: SPEED.to_owned(), value: Some(COMMANDED_SPEED.into()) }],
            timeout: Some(VALIDITY),
            request_id: id.to_owned(),
            ..IssueCommandRequest::default()
        };
        let issue = async || Ok(self.target.client.issue_command(request.clone()).await?);
        until(RECOVERY_MAX, issue).await.context("the cluster accepts no commands")?;
        Ok(())
    }

    /// Sets the desired speed. An operator's value has an end.
    pub(super) async fn set(&self, pump: &str, priority: Priority, speed: f64) -> anyhow::Result<()> {
        let value = DesiredValue { attribute: SPEED.to_owned(), value: Some(speed.into()), ..DesiredValue::default() };
        let request = PatchDesiredRequest {
            name: pump.to_owned(),
            priority: priority.into(),
            set: vec![value],
            hold_time: (priority == Priority::Operator).then_some(VALIDITY),
            ..PatchDesiredRequest::default()
        };
        self.patch(request).await
    }

    /// Ends the operator's hold.
    pub(super) async fn release(&self, pump: &str) -> anyhow::Result<()> {
        let request = PatchDesiredRequest {
            name: pump.to_owned(),
            priority: Priority::Operator.into(),
            clear: vec![SPEED.to_owned()],
            ..PatchDesiredRequest::default()
        };
        self.patch(request).await
    }

    async fn patch(&self, request: PatchDesiredRequest) -> anyhow::Result<()> {
        let patch = async || Ok(self.target.client.patch_desired(request.clone()).await?);
        until(RECOVERY_MAX, patch).await.context("the cluster accepts no writes")?;
        Ok(())
    }

    pub(super) async fn is_release_pending(&self, pump: &str) -> anyhow::Result<bool> {
        let read = async || Ok(self.target.client.twin(&pump.parse()?, Duration::ZERO).await?);
        let twin = until(RECOVERY_MAX, read).await?.twin;
        Ok(twin.is_some_and(|twin| !twin.releases.is_empty()))
    }
}
