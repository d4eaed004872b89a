//! One connector under test: its process, its peer, and the counts of its messages.
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::join;
use futures::{StreamExt as _, stream};
use kvarter_api::v1::{FeedFilter, SubscribeRequest, Twin, fact};
use kvarter_api::{Client, DeviceName, Subscription};
use kvarter_local::start_logged;
use kvarter_testing::eventually;
use prost_types::Timestamp;
use tokio::process::Child;
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

use super::peer::{CONNECTOR_LOG, Flaw, Peer, read_log};
use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter};

/// Of all cases, so that one node leads them all.
pub(super) const DISTRICT: &str = "street";
/// Messages that a source sends at the same time.
const CONCURRENT: usize = 8;

pub(super) struct Case {
    pub(super) name: &'static str,
    pub(super) peer: Box<dyn Peer>,
    pub(super) dir: PathBuf,
    /// Of the admin.
    client: Client,
    connector: RefCell<Option<Child>>,
    /// The facts of the connector's devices.
    feed: Mutex<Subscription>,
    /// Messages are numbered from 0.
    sent: Cell<u32>,
    acknowledged: watch::Sender<u32>,
    /// For each number, the times of its readings in the feed. A provider's value is reported anew with each step of the
    /// clock.
    stored: RefCell<BTreeMap<u32, Vec<Option<Timestamp>>>>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Counts {
    pub(super) sent: u32,
    pub(super) acknowledged: u32,
    pub(super) stored: u32,
    pub(super) doubled: u32,
}

/// Adds the connector's client: a gateway of nothing but the twins with its label. Changes of the policy conflict with
/// each other, so call it for one connector at a time.
pub(super) async fn add_client(name: &str, cluster: &ProcessCluster, dir: &Path) {
    let subject = format!("client:{name}");
    cluster.command(&["client", "add", name, "--out", dir.join("client.toml").to_str().unwrap()]).await;
    if name.starts_with("ocpp") {
        cluster.command(&["role", "grant", "ocpp", &subject, "--district", DISTRICT]).await;
    }
    cluster
        .command(&["role", "grant", "gateway", &subject, "--label", &format!("connector={name}"), "--about-people"])
        .await;
}

impl Case {
    /// Starts the connector, after [`add_client`].
    pub(super) async fn start(name: &'static str, peer: Box<dyn Peer>, cluster: &ProcessCluster, dir: PathBuf) -> Self {
        let client = cluster.client().clone();
        let labels = [("connector".to_owned(), name.to_owned())].into();
        let filter = Some(FeedFilter { labels, ..FeedFilter::default() });
        let feed = client.subscribe(SubscribeRequest { filter, ..SubscribeRequest::default() }).await.unwrap();
        let case = Self {
            name,
            peer,
            dir,
            client,
            connector: RefCell::default(),
            feed: feed.into(),
            sent: Cell::default(),
            acknowledged: watch::Sender::default(),
            stored: RefCell::default(),
        };
        case.start_connector();
        case.eventually("it is ready", async || case.peer.is_ready()).await;
        case
    }

    pub(super) fn twin(&self) -> DeviceName {
        DeviceName::new(DISTRICT, self.name).unwrap()
    }

    pub(super) fn start_connector(&self) {
        let mut command = kvarter();
        command.arg("connect").args(self.peer.arguments()).args(["--district", DISTRICT, "--name", self.name]);
        command.arg("--profile").arg(self.dir.join("client.toml"));
        self.connector.replace(Some(start_logged(&mut command, &self.dir.join(CONNECTOR_LOG)).unwrap()));
    }

    /// With SIGKILL.
    pub(super) async fn kill_connector(&self) {
        self.check_connector_runs();
        self.connector.take().expect("it was started").kill().await.unwrap();
    }

    pub(super) async fn restart_connector(&self) {
        self.kill_connector().await;
        self.start_connector();
    }

    pub(super) async fn restart_peer(&self) {
        self.peer.stop().await;
        self.peer.start().await;
    }

    /// Sends the next messages, each until it is acknowledged, and waits until all are in the feed.
    pub(super) async fn flow(&self) {
        let first = self.sent.replace(self.sent.get() + self.peer.flow_length());
        let send = async |number| {
            self.eventually("a message is acknowledged", async || self.peer.send(number).await).await;
            self.acknowledged.send_modify(|count| *count += 1);
        };
        stream::iter(first..self.sent.get()).for_each_concurrent(CONCURRENT, send).await;
        if timeout(TIMEOUT, self.read_feed()).await.is_err() {
            self.fail(&format!("messages are lost: {:?}", self.counts()));
        }
    }

    /// A flow with `fault` after its first third.
    pub(super) async fn flow_during(&self, fault: impl Future<Output = ()>) {
        let third = self.sent.get() + self.peer.flow_length() / 3;
        let interruption = async {
            self.acknowledged.subscribe().wait_for(|count| *count >= third).await.unwrap();
            fault.await;
        };
        join(self.flow(), interruption).await;
    }

    async fn read_feed(&self) {
        let mut feed = self.feed.lock().await;
        while self.counts().stored < self.sent.get() {
            let message = feed.next().await.unwrap();
            assert_eq!(message.gap, None);
            for fact in message.facts {
                let Some(fact::Fact::AttributeReported(reading)) = fact.fact else { continue };
                if reading.attribute != self.peer.attribute() {
                    continue;
                }
                let number: u32 = reading.value.as_ref().unwrap().number().unwrap().to_string().parse().unwrap();
                assert!(number < self.sent.get(), "{}: {reading:?} was not sent", self.name);
                self.stored.borrow_mut().entry(number).or_default().push(reading.observe_time);
            }
        }
    }

    pub(super) fn counts(&self) -> Counts {
        let stored = self.stored.borrow();
        let repeats = |times: &Vec<_>| times.len() - times.iter().collect::<HashSet<_>>().len();
        Counts {
            sent: self.sent.get(),
            acknowledged: *self.acknowledged.borrow(),
            stored: stored.len().try_into().unwrap(),
            doubled: stored.values().map(repeats).sum::<usize>().try_into().unwrap(),
        }
    }

    /// Waits until the connector has confirmed all messages, and counts them. Only possible before the first fault.
    pub(super) async fn settled(&self) -> Option<usize> {
        let is_settled = async || self.peer.traffic().is_none_or(|it| it.delivered == it.confirmed);
        self.eventually("it confirms all messages", is_settled).await;
        self.confirmed()
    }

    pub(super) async fn holds_messages(&self) {
        let has_unconfirmed = async || self.peer.traffic().is_none_or(|it| it.delivered > it.confirmed);
        self.eventually("it has a message to commit", has_unconfirmed).await;
    }

    pub(super) fn confirmed(&self) -> Option<usize> {
        self.peer.traffic().map(|traffic| traffic.confirmed)
    }

    /// The feed has only devices with the connector's label, and nobody else has registered any.
    pub(super) async fn check_first_sight(&self) {
        self.flow().await;
        self.shows("its devices and messages", |twin| {
            count(twin, "devices") > 0.0 && count(twin, "messagesAccepted") >= f64::from(self.sent.get())
        })
        .await;
    }

    /// Bad messages of devices are counted and listed. A provider's bad answer is the twin's `error` while it lasts.
    pub(super) async fn check_bad_messages(&self) {
        let mut refusals = Vec::new();
        for flaw in [Flaw::NotJson, Flaw::Oversized, Flaw::WrongType, Flaw::UnknownFields] {
            let reason = self.peer.send_bad(flaw).await;
            match self.peer.traffic() {
                Some(_) => refusals.push(reason),
                None => self.shows_error(reason).await,
            }
        }
        if self.peer.error_attribute().is_some() {
            self.peer.start().await;
        }
        self.flow().await;
        self.shows(&format!("the refusals {refusals:?}"), |twin| {
            let are_listed = refusals.iter().all(|reason| text(twin, "refusals").contains(reason));
            are_listed && count(twin, "messagesRefused") == refusals.len() as f64
        })
        .await;
    }

    async fn shows_error(&self, reason: &str) {
        let (id, attribute) = self.peer.error_attribute().unwrap_or_else(|| (self.name.to_owned(), "error"));
        let name = DeviceName::new(DISTRICT, &id).unwrap();
        self.shows_in(&name, reason, |twin| text(twin, attribute).contains(reason)).await;
    }

    async fn shows(&self, what: &str, is_shown: impl Fn(&Twin) -> bool) {
        self.shows_in(&self.twin(), what, is_shown).await;
    }

    async fn shows_in(&self, name: &DeviceName, what: &str, is_shown: impl Fn(&Twin) -> bool) {
        let twin = async || self.client.twin(name, Duration::ZERO).await.ok()?.twin;
        self.eventually(&format!("{name} shows {what}"), async || twin().await.is_some_and(|it| is_shown(&it))).await;
    }

    /// Fails with the connector's log, and at once if the connector has ended by itself.
    pub(super) async fn eventually(&self, what: &str, is_reached: impl AsyncFn() -> bool) {
        let poll = async || {
            self.check_connector_runs();
            is_reached().await
        };
        eventually(std::fmt::from_fn(|f| f.write_str(&self.with_log(what))), poll).await;
    }

    fn check_connector_runs(&self) {
        if let Some(status) = self.connector.borrow_mut().as_mut().and_then(|process| process.try_wait().unwrap()) {
            self.fail(&format!("it has ended with {status}"));
        }
    }

    fn fail(&self, what: &str) -> ! {
        panic!("{}", self.with_log(what));
    }

    fn with_log(&self, what: &str) -> String {
        format!("{}: {what}\n{}", self.name, read_log(&self.dir.join(CONNECTOR_LOG)))
    }
}

fn text<'a>(twin: &'a Twin, attribute: &str) -> &'a str {
    twin.value(attribute).and_then(|value| value.text()).unwrap_or_default()
}

fn count(twin: &Twin, attribute: &str) -> f64 {
    twin.value(attribute).and_then(|value| value.number()).unwrap_or_default()
}
