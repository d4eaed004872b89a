//! Runs a station (a task) for each line, and gives the stations their devices, commands
//! and desired values.

mod member;
mod records;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::LocalBoxFuture;
use futures::stream::FuturesUnordered;
use kvarter_api::v1::Kind;
use kvarter_api::{Delivery, DeviceCommand, DeviceName};
use kvarter_conventions::time::HOUR_MS;
use kvarter_kit::counted;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;

use self::member::Member;
use super::condition::LineStatus;
use super::model::Held;
use super::protocol::{Location, Protocol, Terms};
use super::record::Remembered;
use super::restore::WaitingOrders;
use super::roster::{Assigner, Assignment, ListedTwin, Listing, Unserved};
use super::station::{Served, Station};
use super::turn::Rhythm;
use super::uplink::{RECORD_PAUSE, Uplink};
use crate::connector::{Kinds, Order};
use crate::trace::OrderTrace;

/// Upper bound for the random offset that shifts the polls of one server in time. It equals the longest poll interval.
const OFFSET_MS: u64 = HOUR_MS;
/// How long a stopping connector waits for the writes that return devices to local control. It is slightly shorter than
/// the connector's stop timeout.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(4);
/// How long it then waits for the cluster to store the devices' records.
const RECORD_TIMEOUT: Duration = Duration::from_millis(700);
/// The connector's error begins with these words while none of its devices answers.
const NO_ANSWER: &str = "no answer from its";

pub(super) struct Stations<'a, P: Protocol> {
    protocol: &'a P,
    mappings: &'a [Arc<P::Mapping>],
    kinds: &'a Kinds,
    uplink: &'a Uplink<'a>,
    started_at: Instant,
    /// Gives each server its random offset.
    offsets: RandomState,
    /// The station of each line.
    stations: BTreeMap<String, Rc<Station<P>>>,
    running: FuturesUnordered<LocalBoxFuture<'a, ()>>,
    members: BTreeMap<DeviceName, Member<P>>,
    /// The devices that are not served, and whose twins show a fault that this connector has reported.
    faulty: BTreeMap<DeviceName, Arc<Kind>>,
    /// When the last listing began.
    listed_at: Instant,
    waiting: WaitingOrders<Order>,
    /// Whether no device answered before the connector was restarted. The first listing passes this on to the devices.
    resumes_failure: bool,
}

impl<'a, P: Protocol> Stations<'a, P> {
    pub(super) fn new(
        protocol: &'a P,
        mappings: &'a [Arc<P::Mapping>],
        kinds: &'a Kinds,
        uplink: &'a Uplink<'a>,
    ) -> Self {
        let earlier_error = uplink.directory.health.earlier_error();
        let resumes_failure = earlier_error.starts_with(NO_ANSWER);
        if resumes_failure {
            uplink.directory.health.fail_at_source(earlier_error);
        }
        Self {
            protocol,
            mappings,
            kinds,
            uplink,
            started_at: Instant::now(),
            offsets: RandomState::new(),
            stations: BTreeMap::new(),
            running: FuturesUnordered::new(),
            members: BTreeMap::new(),
            faulty: BTreeMap::new(),
            listed_at: Instant::now(),
            waiting: WaitingOrders::new(),
            resumes_failure,
        }
    }

    pub(super) async fn run(
        mut self,
        mut listings: mpsc::Receiver<Listing>,
        mut orders: mpsc::Receiver<Order>,
        stop: &CancellationToken,
    ) {
        let lease = self.uplink.lease;
        let mut upkeep = interval(RECORD_PAUSE);
        upkeep.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let has_lease = lease.is_held();
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                () = lease.lost(), if has_lease => self.stations.values().for_each(|station| station.wake()),
                () = lease.held(), if !has_lease => self.stations.values().for_each(|station| station.wake()),
                Some(Listing { began_at, confirmed_cluster, twins }) = listings.recv() => {
                    self.follow(&twins, began_at);
                    for order in self.waiting.on_listing(confirmed_cluster) {
                        self.accept(order);
                    }
                }
                _ = upkeep.tick() => {
                    self.sweep_leftovers();
                    self.store_records();
                }
                Some(order) = orders.recv(), if !self.waiting.is_full() => self.accept(order),
                Some(()) = self.running.next() => {}
            }
        }
        self.uplink.directory.health.note("stopping; this takes up to 15 s if a plant or the cluster does not answer");
        self.stations.values().for_each(|station| station.stop());
        drop(timeout(RELEASE_TIMEOUT, self.running.by_ref().count()).await);
        self.store_records();
        drop(timeout(RECORD_TIMEOUT, self.uplink.send_records()).await);
    }

    fn follow(&mut self, twins: &[(DeviceName, ListedTwin)], began_at: Instant) {
        self.listed_at = began_at;
        let uplink = self.uplink;
        let mut assigner = Assigner::new(self.protocol, self.mappings, self.kinds);
        let mut served = BTreeSet::new();
        let mut refused = BTreeSet::new();
        let mut points = BTreeMap::new();
        for (name, twin) in twins {
            // The device is served again once it is attached.
            if uplink.directory.has_lost(name) {
                continue;
            }
            match assigner.assign(name, twin) {
                Ok(assignment) => {
                    points.insert(name.clone(), assignment.location.written.clone());
                    self.serve(assignment, twin, began_at);
                    self.faulty.remove(name);
                    served.insert(name);
                }
                Err(Unserved::OtherKind) if twin.is_bound && self.kinds.contains_key(&twin.kind) => {
                    let notice = format!("{} is bound here, but no mapping has its kind `{}`", name.short(), twin.kind);
                    uplink.directory.health.keep_notice("other kinds", &notice);
                }
                Err(Unserved::OtherKind) => {}
                Err(Unserved::OtherModel(cause)) => {
                    let notice = format!("{} is left to another connector: {cause}", name.short());
                    uplink.directory.health.keep_notice("other models", &notice);
                }
                Err(Unserved::Refused(refusal)) => {
                    self.faulty.insert(name.clone(), Arc::clone(&self.kinds[&twin.kind]));
                    refused.insert(name);
                    let condition = LineStatus::Failing.because(&refusal);
                    let is_shown = twin.status == condition.status.name() && twin.error == condition.error;
                    if !is_shown && uplink.lease.is_held() {
                        uplink.directory.health.keep_refusal(&name.short(), &refusal);
                        uplink.report(name, condition.fields(P::TERMS.attributes, None, &self.kinds[&twin.kind]));
                    }
                }
            }
        }
        for (name, member) in self.members.iter_mut().filter(|(name, _)| !served.contains(*name)) {
            if uplink.directory.has_lost(name) {
                member.change(Served::abandon);
                *member = Member::default();
                self.faulty.remove(name);
            }
            let Some(Assignment { kind, .. }) = &member.assignment else { continue };
            if member.with_served(|served| served.shows_fault()) == Some(true) {
                self.faulty.insert(name.clone(), Arc::clone(kind));
            }
            member.leave();
        }
        // Clear the fault of a device whose address was removed, because nothing else would end its alarm.
        if uplink.lease.is_held() {
            let ok = LineStatus::Ok.because("");
            self.faulty.retain(|name, kind| {
                refused.contains(name) || !uplink.report(name, ok.fields(P::TERMS.attributes, None, kind))
            });
        }
        self.members.retain(|name, member| !member.is_gone() || twins.iter().any(|(listed, _)| listed == name));
        uplink.points.replace(points);
        self.resumes_failure = false;
        self.end_vacant_stations();
        self.report_health(served.len());
    }

    fn end_vacant_stations(&mut self) {
        self.stations.retain(|_, station| {
            // A count of 2 means that only this map and the station's own task refer to the station, and no device
            // does.
            let is_unused = Rc::strong_count(station) == 2 && station.is_vacant();
            if is_unused {
                station.stop();
            }
            !is_unused
        });
    }

    fn serve(&mut self, assignment: Assignment<P>, twin: &ListedTwin, listed_at: Instant) {
        let station = self.station(&assignment.location);
        let member = self.members.entry(assignment.name.clone()).or_default();
        if self.resumes_failure {
            member.resume_failure();
        }
        let is_dead = member.is_dead();
        member.has_failed_earlier &= is_dead;
        member.is_expected = !twin.is_out_of_service && member.should_answer(is_dead, twin.is_in_silent_hours);
        // End the desired values that the twin no longer has. After a restore from a backup, or after the name was
        // registered anew, the cluster does not announce that they have ended.
        member.end_holds(|hold, delivered_at| delivered_at < listed_at && !twin.held.contains(&hold.attribute));
        let is_abandoned = member.with_served(|served| served.steering().is_leaving()) == Some(true);
        let now = Instant::now();
        if member.assignment.as_ref().is_some_and(|current| current.is_same(&assignment)) && !is_abandoned {
            member.with_served(|served| served.compare_status(&twin.status));
            member.with_served(|served| served.report_gaps(&twin.trusted, self.uplink));
            return member.follow(twin, self.uplink.lease.is_held(), now);
        }
        member.leave();
        member.withhold_releases(false);
        let index = station.add(assignment.clone(), twin.budget(assignment.mapping.as_ref()));
        let remembered = member.remembered.get_or_insert_with(|| Remembered::of(&twin.record));
        station.with_served(index, |served| remembered.resume(&mut served.device, twin, now));
        member.place = Some((station, index));
        member.assignment = Some(assignment);
        member.follow(twin, self.uplink.lease.is_held(), now);
        member.change(|served| member.holds.iter().for_each(|(hold, _)| served.accept_setting(hold)));
    }

    fn station(&mut self, location: &Location<P::Address>) -> Rc<Station<P>> {
        if let Some(station) = self.stations.get(&location.line) {
            return Rc::clone(station);
        }
        let offset = Duration::from_millis(self.offsets.hash_one(&location.server) % OFFSET_MS);
        let station = Rc::new(Station::new(Rhythm { start: self.started_at, offset }));
        self.running.push(Box::pin(Rc::clone(&station).run(self.protocol.line(location), self.uplink)));
        self.stations.insert(location.line.clone(), Rc::clone(&station));
        station
    }

    /// Reports the connector as failing only if all its devices are dead and at least one of them should answer.
    fn report_health(&self, served: usize) {
        let health = self.uplink.directory.health;
        let assigned = || self.members.values().filter(|member| member.assignment.is_some());
        if served == 0 {
            health.keep_notice(
                "devices",
                &format!("none has the kind of a mapping and a usable {} yet", P::TERMS.address),
            );
            health.succeed();
        } else if assigned().all(Member::is_dead) && assigned().any(|member| member.is_expected) {
            health.fail(format_args!(
                "{NO_ANSWER} {}: see their `{}`",
                counted(served, "device"),
                P::TERMS.attributes.error
            ));
        } else {
            health.succeed();
        }
    }

    /// Delivers an order, or lets it wait until the addresses of the cluster that has sent it are known.
    fn accept(&mut self, order: Order) {
        if let Delivery::Command(DeviceCommand { device, .. }) = &order.delivery
            && self.members.get(device).is_none_or(|member| member.assignment.is_none())
            && self.is_new(device)
        {
            return self.waiting.push_early(order);
        }
        if !self.waiting.must_wait(&self.uplink.directory.client.cluster_id()) {
            return self.deliver(order.delivery, order.trace);
        }
        // A hold in force must still end on time, because a restore may stay unconfirmed for hours.
        if let Delivery::Desired { device, settings, .. } = &order.delivery
            && let Some(member) = self.members.get_mut(device)
        {
            member.end_holds(|hold, _| settings.iter().any(|it| it.is_released && it.attribute == hold.attribute));
        }
        self.waiting.push(order);
    }

    fn deliver(&mut self, delivery: Delivery, mut trace: OrderTrace) {
        match delivery {
            Delivery::Command(command) => self.deliver_command(command, trace),
            Delivery::Desired { device, kind, mut settings } => {
                // Properties are meant for services and have no place in the plant. So when a desired value of one
                // ends, confirm that to the cluster without writing anything.
                let is_property = |name: &str| kind.attributes.iter().any(|it| it.name == name && it.property);
                for property in settings.extract_if(.., |setting| is_property(&setting.attribute)) {
                    self.uplink.directory.gateway.confirm_release(&property);
                }
                if settings.is_empty() {
                    return;
                }
                let is_new = self.is_new(&device);
                let member = self.members.entry(device.clone()).or_default();
                let is_unserved = member.assignment.is_none()
                    && (member.place.is_none() || settings.iter().any(|it| !it.is_released));
                if is_unserved && !is_new {
                    trace.refuse("not_served", || self.uplink.refuse(&device, &not_served(P::TERMS)));
                }
                member.with_served(|served| served.trace.supersede(trace));
                for setting in settings {
                    member.change(|served| served.accept_setting(&setting));
                    member.holds.retain(|(hold, _)| hold.attribute != setting.attribute);
                    if !setting.is_released {
                        member.holds.push((setting, Instant::now()));
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns whether `device` was attached after the last listing began. It then gets its orders with the next one.
    fn is_new(&self, device: &DeviceName) -> bool {
        self.uplink.directory.contact(device).is_some_and(|it| it.attached_at > self.listed_at)
    }

    fn deliver_command(&self, command: DeviceCommand, trace: OrderTrace) {
        let described = command.kind.commands.iter().filter(|described| described.name == command.action);
        let sets = described.flat_map(|described| &described.sets);
        let values: Held = sets
            .filter_map(|(argument, attribute)| Some((attribute.clone(), command.arguments.get(argument)?.clone())))
            .collect();
        match self.members.get(&command.device).filter(|member| member.assignment.is_some()) {
            None => self.uplink.complete(command, Err(not_served(P::TERMS))),
            Some(_) if values.is_empty() => {
                self.uplink
                    .complete(command, Err(format!("{} carries only commands that set an attribute", P::TERMS.title)));
            }
            Some(member) => member.change(|served| {
                served.accept_command(command, trace, values, kvarter_kit::time::system_time(self.uplink.intake.now()))
            }),
        }
    }
}

fn not_served(Terms { title, address, attributes, .. }: Terms) -> String {
    format!("the {title} connector does not serve it: see its {address} and `{}`", attributes.error)
}
