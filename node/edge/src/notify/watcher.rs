//! Polls the cluster for all channels: reads the alarms, maintains the leases, and detects outages.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::v1::{AccessScope, Caller};
use kvarter_api::{ApiError, Client, ClusterClock, ConnectError, ProfileError};
use kvarter_kit::ConnectionArguments;
use kvarter_records::kinds::receiver::Status;
use kvarter_records::{Kind as _, kinds};
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use super::channel::Outcome;
use super::concerns::Concerns;
use super::duty::{Duty, WaitingSince};
use super::glossary::{self, Glossary, Wanted};
use super::incidents::alarms;
use super::lease::{self, Announcement, Lease, Role, leases};
use super::log::Log;
use super::receiver::{Receiver, Topic};
use super::rotas::KnownRotas;
use super::selections::{self, Problems};
use super::work_orders::{self, WorkOrders};
use crate::record::{Alarm, Severity};
use crate::town;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Longer than an election or the restart of a node.
const OUTAGE_DELAY: Duration = Duration::from_secs(30);
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);
/// A standby can follow a holder that is this many different snapshots behind.
const SNAPSHOTS_MAX: usize = 8;

/// Each receiver with the latest outcome of its channel.
pub(super) type Outcomes<'a> = [(&'a Receiver, watch::Receiver<Outcome>)];

/// All alarms at one poll.
pub(super) struct Snapshot {
    pub(super) alarms: Vec<Alarm>,
    pub(super) work_orders: WorkOrders,
    /// The notifier's role may hide some alarms, so one that is missing may still be active.
    pub(super) is_partial: bool,
    /// Covers all that can cause a message.
    pub(super) digest: String,
}

/// What channels know of the cluster. Published after each answer, and after each poll during an outage.
#[derive(Clone, Default)]
pub(super) struct View {
    /// The newest first.
    snapshots: VecDeque<Arc<Snapshot>>,
    /// By the name of the receiver's record.
    roles: BTreeMap<String, Role>,
    pub(super) outage: Option<Alarm>,
    clock: ClusterClock,
}

pub(super) struct Watcher<'a> {
    notifier: &'a str,
    outcomes: &'a Outcomes<'a>,
    view: watch::Sender<View>,
    glossary: &'a watch::Sender<Glossary>,
    log: Log,
    client: Option<Client>,
    rotas: KnownRotas,
    concerns: Concerns,
    /// What was wrong with the receivers' selections at the last poll.
    problems: Problems,
    waiting: WaitingSince,
    answered: Instant,
    /// Whether the notifier's roles covered all alarms after the last poll.
    read_all: bool,
    /// Whether the cluster has said that the notifier's roles hide some alarms. Unlike `read_all`, this keeps its value
    /// when the cluster does not answer.
    has_scope: bool,
    /// The error that was logged last, so that each poll does not repeat it.
    logged: Option<String>,
}

impl Snapshot {
    pub(super) fn new(alarms: Vec<Alarm>, work_orders: WorkOrders) -> Self {
        let essentials = |it: &Alarm| {
            json!([it.name, it.raised_s, it.state, it.severity, it.description]).to_string() + &it.same_cause_as
        };
        let mut content: String = alarms.iter().filter(|it| !it.routing.is_muted).map(essentials).collect();
        for alarm in alarms.iter().filter(|it| !it.routing.is_muted && !it.spared.is_empty()) {
            content += &json!([alarm.name, alarm.spared]).to_string();
        }
        for order in work_orders.as_deref().unwrap_or_default() {
            content += &essentials(order);
            content.extend(order.work_order.as_ref().map(|details| &*details.crew));
            content.extend(order.spared.iter().map(String::as_str));
        }
        Self { digest: format!("{:016x}", xxh3_64(content.as_bytes())), alarms, work_orders, is_partial: false }
    }
}

impl View {
    /// The cluster's time.
    pub(super) fn now_s(&self) -> i64 {
        kvarter_kit::time::of(&self.clock).as_second()
    }

    pub(super) fn latest(&self) -> Option<&Snapshot> {
        self.snapshots.front().map(Arc::as_ref)
    }

    pub(super) fn snapshot(&self, digest: &str) -> Option<&Snapshot> {
        self.snapshots.iter().find(|snapshot| snapshot.digest == digest).map(Arc::as_ref)
    }

    /// Without a usable lease every notifier delivers, since the holder may be gone.
    pub(super) fn role(&self, record: &str) -> Role {
        match self.roles.get(record) {
            Some(role) if self.outage.is_none() => role.clone(),
            _ => Role::Holder,
        }
    }

    /// Nobody can acknowledge alarms during an outage, so those that wait for it go to all who select them.
    pub(super) fn note_outage(&mut self, outage: Alarm) {
        if self.outage.is_some() {
            return;
        }
        if let Some(latest) = self.latest() {
            let mut alarms = latest.alarms.clone();
            alarms.iter_mut().filter(|it| it.is_unacknowledged()).for_each(|it| it.spared.clone_from(&it.unselected));
            let snapshot =
                Snapshot { is_partial: latest.is_partial, ..Snapshot::new(alarms, latest.work_orders.clone()) };
            self.advance(snapshot, self.roles.clone());
        }
        self.outage = Some(outage);
    }

    /// Takes in an answer of the cluster.
    pub(super) fn advance(&mut self, snapshot: Snapshot, roles: BTreeMap<String, Role>) {
        self.snapshots.retain(|older| older.digest != snapshot.digest);
        self.snapshots.push_front(Arc::new(snapshot));
        self.snapshots.truncate(SNAPSHOTS_MAX);
        self.roles = roles;
        self.outage = None;
    }
}

impl<'a> Watcher<'a> {
    pub(super) fn new(
        notifier: &'a str,
        outcomes: &'a Outcomes<'a>,
        view: watch::Sender<View>,
        glossary: &'a watch::Sender<Glossary>,
        log: Log,
    ) -> Self {
        Self {
            notifier,
            outcomes,
            view,
            glossary,
            log,
            client: None,
            rotas: KnownRotas::default(),
            concerns: Concerns::default(),
            problems: Problems::new(),
            waiting: WaitingSince::new(),
            answered: Instant::now(),
            read_all: false,
            has_scope: false,
            logged: None,
        }
    }

    /// Ends only if the client profile is unusable, or the output or `dir` cannot be written.
    pub(super) async fn run(&mut self, connection: &ConnectionArguments, dir: &Path) -> anyhow::Result<!> {
        let client = self.connect(connection, dir).await?;
        self.client = Some(client.clone());
        let orders = watch::Sender::default();
        let wants_orders = self.outcomes.iter().any(|(receiver, _)| receiver.topic != Topic::Alarms);
        let following = work_orders::follow(&client, &orders, self.log);
        let (wanted_tx, wanted) = watch::channel(Wanted::default());
        let looking_up = Box::pin(glossary::follow(&client, wanted, self.glossary, self.log));
        let receivers: Vec<&Receiver> = self.outcomes.iter().map(|(receiver, _)| *receiver).collect();
        let problems = watch::Sender::new(Problems::new());
        let checking = Box::pin(selections::follow(&client, &receivers, &problems, self.log));
        let polling = async {
            loop {
                self.problems.clone_from(&problems.borrow());
                let latest = orders.borrow().clone();
                self.poll(&client, latest, &wanted_tx).await?;
                sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            ended = polling => ended,
            ended = looking_up => ended,
            ended = checking => ended,
            ended = following, if wants_orders => ended,
            never = connection.follow_certificate(&client) => match never {},
        }
    }

    /// A cluster that is down at the start is an outage like any other.
    async fn connect(&mut self, connection: &ConnectionArguments, dir: &Path) -> anyhow::Result<Client> {
        loop {
            let error = match connection.connect().await {
                Ok(client) => match town::keep(&client, dir).await {
                    Ok(()) => return Ok(client),
                    Err(error) => error,
                },
                Err(error) => error,
            };
            match error.downcast_ref() {
                Some(ProfileError::Unanswered { endpoints, .. }) => {
                    self.on_failure(&format!("no node answers at {endpoints}"))?
                }
                Some(ProfileError::Untrusted { .. }) => self.on_failure(&error.to_string())?,
                None if error.is::<ApiError>() => self.on_failure(&error.to_string())?,
                None if error.is::<ConnectError>() => self.on_failure(&format!("{error:#}"))?,
                _ => return Err(error),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn poll(
        &mut self,
        client: &Client,
        orders: WorkOrders,
        wanted: &watch::Sender<Wanted>,
    ) -> std::io::Result<()> {
        let mut alarms = match alarms(client).await {
            Ok(alarms) => alarms,
            // Whether it was applied says nothing about a read.
            Err(ApiError::NotApplied { message, .. } | ApiError::Unknown { message, .. }) => {
                return self.on_failure(&message);
            }
            Err(error) => return self.on_failure(&error.to_string()),
        };
        self.answered = Instant::now();
        Box::pin(self.rotas.refresh(client, self.log)).await?;
        let orders = Box::pin(self.route(client, &mut alarms, orders)).await;
        let mut snapshot = Snapshot::new(alarms, orders);
        let mut roles = BTreeMap::new();
        let ((), maintained, caller) = tokio::join!(
            glossary::look_up(&snapshot, wanted, self.glossary),
            self.maintain_leases(client, &mut roles),
            timeout(POLL_INTERVAL, client.caller())
        );
        // Roles can change, so the list is only known to be complete between two answers that say so.
        let mut reads_all = false;
        if let Ok(Ok(caller)) = caller {
            reads_all = reads_all_alarms(&caller);
            self.has_scope = !reads_all;
        }
        snapshot.is_partial = !(self.read_all && reads_all);
        self.read_all = reads_all;
        match maintained {
            Ok(()) => self.logged = None,
            Err(error) => {
                self.log_once(format!("delivering without a lease, so messages may arrive twice: {error:#}"))?
            }
        }
        self.log_new_standby_roles(&roles)?;
        self.view.send_modify(|view| {
            view.clock = client.clock().clone();
            view.advance(snapshot, roles);
        });
        Ok(())
    }

    /// Marks the receivers that each alarm spares, and returns the work orders with the same marks.
    async fn route(&mut self, client: &Client, alarms: &mut [Alarm], mut orders: WorkOrders) -> WorkOrders {
        let mut own = Vec::new();
        for (receiver, outcome) in self.outcomes {
            own.push((*receiver, !matches!(*outcome.borrow(), Outcome::Failed(_))));
        }
        let now_s = kvarter_kit::time::of(client.clock()).as_second();
        let duty = Duty::new(&self.rotas.listed, &own, now_s);
        if duty.has_selections() {
            let records: Vec<&Alarm> = alarms.iter().chain(orders.as_deref().unwrap_or_default()).collect();
            self.concerns.refresh(client, &records).await;
            self.concerns.assign(alarms, now_s);
            if let Some(listed) = &mut orders {
                let mut routed = listed.to_vec();
                self.concerns.assign(&mut routed, now_s);
                duty.route_orders(&mut routed);
                *listed = routed.into();
            }
        }
        self.waiting = duty.route(alarms, &self.waiting);
        orders
    }

    fn on_failure(&mut self, error: &str) -> std::io::Result<()> {
        if self.answered.elapsed() >= OUTAGE_DELAY {
            let host = self.glossary.borrow().host.clone();
            let description = format!("does not answer the notifier on {host}, so alarms cannot be read: {error}");
            let outage = Alarm::local(Alarm::OUTAGE, Severity::Critical, "cluster", description);
            let outage = Alarm { call_error: Some(error.to_owned()), ..outage };
            self.view.send_modify(|view| view.note_outage(outage));
        }
        self.log_once(format!("cannot read the alarms: {error}"))
    }

    /// Adds the role for each receiver whose lease is usable, also if others fail.
    async fn maintain_leases(&self, client: &Client, roles: &mut BTreeMap<String, Role>) -> anyhow::Result<()> {
        let mut known = leases(client).await?;
        let receivers = self.outcomes.iter().map(|(receiver, _)| *receiver);
        let missing: Vec<_> = receivers.filter(|receiver| !known.contains_key(&receiver.record)).collect();
        if !missing.is_empty() {
            lease::register(client, &missing).await?;
            known = leases(client).await?;
        }
        let own: Vec<_> = self.outcomes.iter().filter_map(|it| Some((it, known.remove(&it.0.record)?))).collect();
        let maintained = own.iter().map(async |((receiver, outcome), lease)| {
            let outcome = outcome.borrow().clone();
            let selection_problem = self.problems.get(&receiver.name).map(String::as_str);
            let announcement = Announcement { selection_problem, has_scope: self.has_scope };
            let announcement = self.rotas.listed.stores_selections.then_some(announcement);
            (receiver.record.clone(), lease.maintain(client, receiver, self.notifier, &outcome, announcement).await)
        });
        let mut failure = Ok(());
        for (record, role) in join_all(maintained).await {
            match role {
                Ok(role) => drop(roles.insert(record, role)),
                Err(error) => failure = Err(error),
            }
        }
        // The others are not in the configuration. This notifier closes those that it was the last to serve.
        for (record, lease) in known.iter().filter(|(_, lease)| lease.was_last_held_by(self.notifier)) {
            lease.end(client, record, Status::Removed, &Outcome::Unknown).await?;
        }
        Ok(failure?)
    }

    /// Lets another notifier take over at once. If that fails, the leases expire.
    pub(super) async fn release_leases(&self) {
        let Some(client) = &self.client else { return };
        let release = async {
            let Ok(known) = leases(client).await else { return };
            let held = |record| known.get(record).filter(|lease: &&Lease| lease.is_held_by(self.notifier));
            let released = self.outcomes.iter().map(async |(receiver, outcome)| {
                let outcome = outcome.borrow().clone();
                Some(held(&receiver.record)?.end(client, &receiver.record, Status::Released, &outcome).await)
            });
            join_all(released).await;
        };
        drop(timeout(RELEASE_TIMEOUT, release).await);
    }

    fn log_new_standby_roles(&self, roles: &BTreeMap<String, Role>) -> std::io::Result<()> {
        let is_standby = |role: Option<&Role>| matches!(role, Some(Role::Standby { .. }));
        for (receiver, _) in self.outcomes {
            if is_standby(roles.get(&receiver.record)) && !is_standby(self.view.borrow().roles.get(&receiver.record)) {
                let message = "standing by, since another notifier delivers";
                self.log.write(&receiver.log_entry("message", message), format!("{receiver}: {message}"))?;
            }
        }
        Ok(())
    }

    fn log_once(&mut self, error: String) -> std::io::Result<()> {
        if self.logged.as_ref() != Some(&error) {
            self.log.error(&error)?;
            self.logged = Some(error);
        }
        Ok(())
    }
}

fn reads_all_alarms(caller: &Caller) -> bool {
    let has_all = |scope: &AccessScope| {
        let has_kind = scope.kinds.is_empty() || scope.kinds.iter().any(|kind| kind == kinds::Alarm::NAME);
        has_kind && scope.districts.is_empty() && scope.labels.is_empty()
    };
    caller.permissions.iter().any(|granted| granted.permission == "read" && granted.scopes.iter().any(has_all))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ScopedPermission;

    use super::*;

    #[test]
    fn only_a_role_without_districts_labels_and_device_kinds_reads_all_alarms() {
        let of_kind = |kind: &str| AccessScope { kinds: vec![kind.to_owned()], ..AccessScope::default() };
        let of_district = AccessScope { districts: vec!["districts/quay".to_owned()], ..of_kind("alarm") };
        let of_label = AccessScope { labels: [("owner".into(), "port".into())].into(), ..AccessScope::default() };
        for (permission, scope, expected) in [
            ("read", AccessScope::default(), true),
            ("read", of_kind("alarm"), true),
            ("read", of_kind("pump"), false),
            ("read", of_district, false),
            ("read", of_label, false),
            ("audit", AccessScope::default(), false),
        ] {
            let permissions = vec![ScopedPermission { permission: permission.to_owned(), scopes: vec![scope] }];
            let caller = Caller { permissions, ..Caller::default() };
            assert_eq!(reads_all_alarms(&caller), expected, "{caller:?}");
        }
    }
}
