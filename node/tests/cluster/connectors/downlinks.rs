//! Desired values and commands reach the peer, but no command after its deadline.
use kvarter_api::CommandName;
use kvarter_api::v1::CommandState;

use super::case::{Case, DISTRICT};
use super::peer::{Dimming, lamp};
use crate::test_harness::ProcessCluster;

/// The level of the commands that expire.
const EXPIRED: f64 = 13.0;

/// A lamp that the connector has registered.
struct Lamp<'a> {
    id: String,
    name: String,
    case: &'a Case,
    cluster: &'a ProcessCluster,
}

/// No device sends anything meanwhile, so a restarted connector has only the twins to find their topics.
pub(super) async fn check(case: &Case, cluster: &ProcessCluster) {
    let [desired, commanded] = [0, 1].map(|index| {
        let id = lamp(&case.dir, index);
        Lamp { name: format!("{DISTRICT}/{id}"), id, case, cluster }
    });
    if case.peer.levels_sent_to(&desired.id).is_none() {
        return;
    }
    desired.set(10.0).await;
    desired.gets(10.0).await;

    case.peer.stop().await;
    commanded.let_command_expire().await;
    case.peer.start().await;
    commanded.command(20.0).await;

    case.kill_connector().await;
    desired.set(30.0).await;
    commanded.let_command_expire().await;
    case.start_connector();
    desired.gets(30.0).await;
    commanded.command(40.0).await;
    assert!(!commanded.levels().contains(&EXPIRED), "{}: {:?}", case.name, commanded.levels());
}

impl Lamp<'_> {
    async fn set(&self, level: f64) {
        let attribute = self.case.peer.dimming().attribute;
        self.cluster.command(&["twin", "set", &self.name, &format!("{attribute}={level}")]).await;
    }

    async fn command(&self, level: f64) {
        self.send(level, "90s", CommandState::Succeeded).await;
        self.gets(level).await;
    }

    async fn let_command_expire(&self) {
        self.send(EXPIRED, "1s", CommandState::Expired).await;
    }

    async fn send(&self, level: f64, timeout: &str, end: CommandState) {
        let Dimming { command, argument, .. } = self.case.peer.dimming();
        let level = format!("{argument}={level}");
        let arguments = ["command", "send", &self.name, command, &level, "--timeout", timeout, "--json"];
        let command = self.cluster.json(&arguments).await;
        let name: CommandName = command["name"].as_str().unwrap().parse().unwrap();
        let has_ended = async || self.cluster.client().command(&name).await.is_ok_and(|command| command.state() == end);
        self.case.eventually(&format!("the command with {level} is {end:?}"), has_ended).await;
    }

    async fn gets(&self, level: f64) {
        self.case.eventually(&format!("{} gets {level}", self.id), async || self.levels().contains(&level)).await;
    }

    fn levels(&self) -> Vec<f64> {
        self.case.peer.levels_sent_to(&self.id).unwrap()
    }
}
