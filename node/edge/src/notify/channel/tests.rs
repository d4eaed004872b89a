//! A channel against a local webhook, with views that the tests supply.

use kvarter_api::v1::{DesiredValue, Device, Twin};
use serde_json::Value;
use tempfile::TempDir;

use super::super::config::Config;
use super::super::test_harness::{HttpServer, alarm, config};
use super::*;
use crate::record::State;

struct Setup {
    server: HttpServer,
    config: Config,
    store: Store,
    dir: TempDir,
    view: watch::Sender<View>,
    glossary: watch::Sender<Glossary>,
}

impl Setup {
    async fn new(format: &str, statuses: &[&str]) -> Self {
        let server = HttpServer::start(statuses).await;
        let config = config(&format!("[[receiver]]\nname = 'room'\nformat = '{format}'\nwebhook = '{}'", server.url));
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).await.unwrap();
        Self { server, config, store, dir, view: watch::Sender::default(), glossary: watch::Sender::default() }
    }

    /// A channel as after a restart.
    fn channel(&self) -> Channel<'_> {
        let ledger = self.store.load(&self.config.receivers).unwrap().remove(0);
        let outcome = watch::Sender::new(Outcome::Unknown);
        Channel::new(&self.config.receivers[0], &self.store, &self.glossary, ledger, outcome, Log::Part)
    }

    async fn poll(&self, channel: &mut Channel<'_>, alarms: &[Alarm], role: Role) -> anyhow::Result<()> {
        let roles = [(self.config.receivers[0].record.clone(), role)].into();
        self.view.send_modify(|view| view.advance(Snapshot::new(alarms.to_vec(), None), roles));
        channel.catch_up(&self.view.subscribe()).await
    }

    /// Polls as a notifier whose role has a scope, in which there are `alarms`.
    async fn poll_with_scope(&self, channel: &mut Channel<'_>, alarms: Vec<Alarm>) {
        let snapshot = Snapshot { is_partial: true, ..Snapshot::new(alarms, None) };
        self.view.send_modify(|view| view.advance(snapshot, [].into()));
        channel.catch_up(&self.view.subscribe()).await.unwrap();
    }

    /// The changes in each request, such as `raised a`.
    fn received(&self) -> Vec<String> {
        let change = |it: &Value| format!("{} {}", it["event"], it["alarm"]["name"]).replace('"', "");
        let changes = |body: &Value| body["news"].as_array().unwrap().iter().map(change).collect::<Vec<_>>().join(", ");
        self.server.bodies().iter().map(changes).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_is_the_same_request_also_after_a_restart_and_more_alarms() {
    let setup = Setup::new("kvarter", &["503 Busy"]).await;
    setup.poll(&mut setup.channel(), &[alarm("a")], Role::Holder).await.unwrap_err();
    setup.glossary.send_modify(|glossary| glossary.configured_page = Some("https://kvarter.example".to_owned()));
    let grown = Alarm { member_count: 5, ..alarm("a") };
    setup.poll(&mut setup.channel(), &[grown, alarm("b")], Role::Holder).await.unwrap();
    assert_eq!(setup.received(), ["raised a", "raised a", "raised b"]);
    assert_eq!(setup.server.bodies()[0], setup.server.bodies()[1]);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_is_too_large_is_divided() {
    let setup = Setup::new("kvarter", &["413 Content Too Large"]).await;
    setup.poll(&mut setup.channel(), &[alarm("a"), alarm("b")], Role::Holder).await.unwrap();
    assert_eq!(setup.received(), ["raised a, raised b", "raised a", "raised b"]);
}

#[tokio::test(start_paused = true)]
async fn an_acknowledgement_sends_no_message() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    for state in [State::Active, State::Acknowledged, State::Acknowledged, State::Cleared] {
        setup.poll(&mut channel, &[Alarm { state, ..alarm("a") }], Role::Holder).await.unwrap();
    }
    assert_eq!(setup.received(), ["raised a", "cleared a"]);
}

#[tokio::test(start_paused = true)]
async fn a_standby_that_takes_over_sends_only_the_undelivered_alarms() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    let standby = |alarms: &[Alarm]| Role::Standby { delivered: Snapshot::new(alarms.to_vec(), None).digest };
    let alarms = [alarm("a"), alarm("b")];
    setup.poll(&mut channel, &alarms[..1], standby(&[])).await.unwrap();
    setup.poll(&mut channel, &alarms, standby(&alarms[..1])).await.unwrap();
    setup.poll(&mut channel, &alarms, Role::Holder).await.unwrap();
    assert_eq!(setup.received(), ["raised b"]);
}

#[tokio::test(start_paused = true)]
async fn a_standby_reports_an_outage_and_its_end() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    setup.view.send_modify(|view| view.outage = Some(alarm(Alarm::OUTAGE)));
    channel.catch_up(&setup.view.subscribe()).await.unwrap();
    setup.poll(&mut channel, &[], Role::Standby { delivered: String::new() }).await.unwrap();
    assert_eq!(setup.received(), ["raised cluster_unreachable", "cleared cluster_unreachable"]);
}

#[tokio::test(start_paused = true)]
async fn an_outage_that_could_not_be_reported_in_time_is_sent_only_as_ended() {
    for role in [Role::Holder, Role::Standby { delivered: String::new() }] {
        let setup = Setup::new("kvarter", &["503 Busy"]).await;
        let mut channel = setup.channel();
        setup.view.send_modify(|view| view.outage = Some(alarm(Alarm::OUTAGE)));
        channel.catch_up(&setup.view.subscribe()).await.unwrap_err();
        setup.poll(&mut channel, &[], role).await.unwrap();
        assert_eq!(setup.received()[1..], ["cleared cluster_unreachable"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_ledger_that_cannot_be_written_delays_and_repeats_nothing_and_is_written_later() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    std::fs::remove_dir_all(setup.dir.path()).unwrap();
    for _ in 0..2 {
        setup.poll(&mut channel, &[alarm("a")], Role::Holder).await.unwrap();
    }
    std::fs::create_dir(setup.dir.path()).unwrap();
    setup.poll(&mut channel, &[alarm("a")], Role::Holder).await.unwrap();
    assert_eq!(std::fs::read_dir(setup.dir.path()).unwrap().count(), 1);
    assert_eq!(setup.received(), ["raised a"]);
}

#[tokio::test(start_paused = true)]
async fn alertmanager_gets_firing_alerts_again() {
    let setup = Setup::new("alertmanager", &[]).await;
    let mut channel = setup.channel();
    setup.poll(&mut channel, &[alarm("a")], Role::Holder).await.unwrap();
    tokio::time::advance(REFRESH_INTERVAL).await;
    setup.poll(&mut channel, &[alarm("a")], Role::Holder).await.unwrap();
    let names: Vec<_> = setup.server.bodies().iter().map(|body| body[0]["labels"]["alarm"].clone()).collect();
    assert_eq!(names, ["a", "a"]);
}

/// The same alarm after its device has got the name `source`.
fn moved_to(source: &str, alarm: &Alarm) -> Alarm {
    Alarm { source: source.to_owned(), first_source: alarm.source.clone(), ..alarm.clone() }
}

#[tokio::test(start_paused = true)]
async fn an_alarm_that_leaves_the_scope_is_neither_cleared_nor_raised_again_when_it_returns() {
    let setup = Setup::new("kvarter", &[]).await;
    let returned = moved_to("quay/well", &alarm("a"));
    let cleared = Alarm { state: State::Cleared, ..returned.clone() };
    for alarms in [vec![alarm("a")], vec![], vec![], vec![returned], vec![]] {
        setup.poll_with_scope(&mut setup.channel(), alarms).await;
        assert_eq!(setup.received(), ["raised a"]);
    }
    setup.poll_with_scope(&mut setup.channel(), vec![cleared]).await;
    assert_eq!(setup.received(), ["raised a", "cleared a"]);
}

#[tokio::test(start_paused = true)]
async fn a_missing_alarm_is_cleared_once_the_notifier_reads_all_alarms() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    setup.poll_with_scope(&mut channel, vec![alarm("a")]).await;
    setup.poll_with_scope(&mut channel, vec![]).await;
    setup.poll(&mut channel, &[], Role::Holder).await.unwrap();
    assert_eq!(setup.received(), ["raised a", "cleared a"]);
}

#[tokio::test(start_paused = true)]
async fn an_alert_that_leaves_the_scope_is_neither_resolved_nor_repeated() {
    let setup = Setup::new("alertmanager", &[]).await;
    let mut channel = setup.channel();
    setup.poll_with_scope(&mut channel, vec![alarm("leaves"), alarm("stays")]).await;
    tokio::time::advance(REFRESH_INTERVAL).await;
    setup.poll_with_scope(&mut channel, vec![alarm("stays")]).await;
    let alerts = setup.server.bodies()[1].as_array().unwrap().clone();
    assert_eq!(Vec::from_iter(alerts.iter().map(|alert| &alert["labels"]["alarm"])), ["stays"]);
}

#[tokio::test(start_paused = true)]
async fn an_alert_has_the_same_labels_whenever_a_notifier_first_sees_it() {
    let first = alarm("a");
    let life =
        [first.clone(), moved_to("quay/well", &first), moved_to("dike/well", &first), moved_to("quay/pump", &first)];
    for start in 0..life.len() {
        let setup = Setup::new("alertmanager", &[]).await;
        for alarm in &life[start..] {
            setup.poll(&mut setup.channel(), std::slice::from_ref(alarm), Role::Holder).await.unwrap();
        }
        let bodies = setup.server.bodies();
        let sources = bodies.iter().flat_map(|body| body.as_array().unwrap()).map(|alert| &alert["labels"]["source"]);
        assert_eq!(Vec::from_iter(sources), vec!["quay/pump"; life.len() - start]);
    }
}

fn work_order(version: u64, crew: &str, status: &str) -> Alarm {
    let content = [("assignedTo", crew), ("status", status), ("device", "lamp"), ("description", "Dark")];
    let value = |(name, text): (&str, &str)| DesiredValue {
        attribute: name.to_owned(),
        value: Some(text.into()),
        ..DesiredValue::default()
    };
    let twin = Twin {
        device: Some(Device { name: "districts/quay/devices/order".to_owned(), ..Device::default() }),
        desired: content.map(value).to_vec(),
        register_time: Some(prost_types::Timestamp::default()),
        version,
        ..Twin::default()
    };
    super::super::work_orders::read(&twin).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_crew_gets_each_change_of_its_own_work_orders_once_across_restarts() {
    let mut setup = Setup::new("kvarter", &[]).await;
    setup.config.receivers[0].topic = Topic::WorkOrders { crew: Some("Hold Øst".to_owned()) };
    let life = [("", "open"), ("hold øst", "open"), ("hold øst", "done"), ("hold øst", "open"), ("Vest", "open")];
    for (version, (crew, status)) in (1..).zip(life) {
        for orders in [None, Some([work_order(version, crew, status)].into())] {
            setup.view.send_modify(|view| view.advance(Snapshot::new(vec![alarm("a")], orders), [].into()));
            setup.channel().catch_up(&setup.view.subscribe()).await.unwrap();
        }
    }
    let bodies = setup.server.bodies();
    let headlines: Vec<_> = bodies.iter().filter_map(|body| body["text"].as_str()?.lines().next()).collect();
    let events = ["to do", "closed (done)", "to do", "reassigned or removed"];
    assert_eq!(headlines, events.map(|event| format!("Work order {event}: Dark – quay/lamp")));
    assert_ne!(bodies[0]["id"], bodies[2]["id"], "a reopened order is no repeat");
    assert!(!bodies[0].to_string().contains("hold"));
}

#[tokio::test(start_paused = true)]
async fn messages_are_spaced_only_during_a_storm_and_none_is_lost() {
    let setup = Setup::new("kvarter", &[]).await;
    let mut channel = setup.channel();
    let mut member = Alarm { raised_s: kvarter_kit::time::now().as_second(), ..alarm("member") };
    member.routing.incident = "city/incident-1".to_owned();
    member.routing.is_muted = true;
    let mut alarms = vec![member; 20];
    for name in ["a", "b", "c", "d", "e", "f"] {
        alarms.push(alarm(name));
        setup.poll(&mut channel, &alarms, Role::Holder).await.unwrap();
    }
    assert_eq!(setup.server.bodies().len(), 4);
    setup.poll(&mut channel, &alarms[1..], Role::Holder).await.unwrap();
    assert_eq!(setup.server.bodies()[4]["news"].as_array().unwrap().len(), 2);
}
