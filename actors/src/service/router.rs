//! Decodes a shard's facts once, and sorts them into a batch for each instance of a district's service. Pure.

mod meters;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fnv::FnvHashMap;
use kvarter_cluster::LogIndex;
use kvarter_control::{AttributeKey, Definition, Time, Value};
use kvarter_conventions::district_of_short;
use kvarter_trial::Sample;

use self::meters::TrialMeters;
use crate::message::{self, LogPosition, fact};
use crate::service::district_twins::Members;
use crate::twins::reading::{Reading, ReadingMark};
use crate::{AttributeNumber, Catalog, DeviceNumber, ShardState, ordinals};

/// An instance counts as stalled if it has taken no step for `STALLED_AFTER` while its shard committed more than
/// `STALLED_ENTRIES_MAX` entries. The log is not read again for a stalled instance, since all other instances would
/// have to wait.
const STALLED_AFTER: Duration = Duration::from_mins(10);
const STALLED_ENTRIES_MAX: u64 = 10_000;

/// A batch is due once this many events are waiting, even if no new period has begun. This keeps the batches of a busy
/// instance small.
const WAITING_EVENTS_MAX: usize = 1_000;

/// The events from the shard's log that a service instance receives in one message.
pub(crate) struct Batch {
    /// The events, each with the index of its log entry.
    pub(super) events: Vec<(LogIndex, Event)>,
    /// The log position up to which this batch is complete.
    pub(crate) position: LogPosition,
    pub(crate) members: Arc<Members>,
}

pub(super) enum Event {
    /// A device that is visible to the service has reported a reading, of any quality. Consecutive readings within one
    /// of the service's decision periods produce only one event.
    Observed {
        observed: Time,
        accepted: Time,
    },
    /// A reading of good quality, of an attribute that the service processes.
    Reading {
        device: DeviceNumber,
        key: AttributeKey,
        value: Value,
        observed: Time,
        is_imported: bool,
    },
    /// A meter reading of good quality that is needed by a trial, which measures how much the service saves.
    Metered {
        device: DeviceNumber,
        attribute: &'static str,
        sample: Sample,
    },
    /// A device was registered, or its properties or desired values have changed.
    Changed,
    Retired(DeviceNumber),
    /// The service instance has missed the log entries up to this event's index, because they could not be read or were
    /// skipped.
    Missed,
}

/// Identifies one service in one district (an instance), by indexes into the router's `districts` and `services`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InstanceId {
    district: usize,
    service: usize,
}

pub(crate) struct Router {
    services: Vec<Definition>,
    /// The device kinds that any service reads, each with the indexes of the services that read it.
    kinds: Vec<(String, Vec<usize>)>,
    districts: Vec<District>,
    district_indexes: BTreeMap<String, usize>,
    /// The indexes of each device's district and kind. Every reading is looked up here.
    devices: FnvHashMap<DeviceNumber, (usize, usize)>,
    meters: TrialMeters,
    /// The position up to which the log has been read.
    position: LogPosition,
    /// Number of events that instances have not taken yet.
    backlog: usize,
    /// Counts how often a reading has started a new decision period for a service instance.
    new_periods: u64,
}

struct District {
    name: String,
    members: Arc<Members>,
    /// The route to each service's instance in this district, indexed like the router's `services`.
    routes: Vec<Option<Route>>,
    /// For each service, the log index after which its instance in this district starts reading if it has no stored log
    /// position. This is the entry that registered the instance's first device, or that retired the service's own twin.
    origins: Vec<LogIndex>,
}

struct Route {
    /// The position up to which the instance already has the entries. Only later entries are routed to it.
    after: LogPosition,
    events: Vec<(LogIndex, Event)>,
    /// The start of the service's decision period in which the last [`Event::Observed`] in `events` falls.
    listed_period: Option<Time>,
    /// The start of the decision period in which the last routed reading falls. Unlike `listed_period`, it is kept when
    /// the events are taken.
    last_period: Option<Time>,
    /// Whether the service instance may have to decide now. That is so if it has just started, or if `events` has a
    /// reading from a different decision period than the reading before.
    may_decide: bool,
    latest_period: Time,
}

impl Route {
    fn new(after: LogIndex) -> Self {
        let after = LogPosition { index: after.0, ordinal: 0 };
        Self {
            after,
            events: Vec::new(),
            listed_period: None,
            last_period: None,
            may_decide: true,
            latest_period: Time::default(),
        }
    }

    fn is_due(&self) -> bool {
        self.may_decide || self.events.len() >= WAITING_EVENTS_MAX
    }
}

impl Router {
    /// Creates a router from the shard's state at index `applied`. It starts reading at the oldest stored cursor of its
    /// instances.
    pub(crate) fn new(services: Vec<Definition>, state: &ShardState, applied: LogIndex) -> Self {
        let mut kinds: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (index, service) in services.iter().enumerate() {
            service.sees.iter().for_each(|kind| kinds.entry(kind.clone()).or_default().push(index));
        }
        let mut router = Self {
            services,
            kinds: kinds.into_iter().collect(),
            districts: Vec::new(),
            district_indexes: BTreeMap::new(),
            devices: FnvHashMap::default(),
            meters: TrialMeters::default(),
            position: LogPosition { index: applied.0, ordinal: 0 },
            backlog: 0,
            new_periods: 0,
        };
        for twin in state.devices(DeviceNumber(0)) {
            router.add_device(twin.number(), twin.name(), twin.kind(), applied);
        }
        router.find_meters(state);
        for id in router.instances() {
            router.route_from_cursor(id, state, applied);
        }
        router
    }

    /// Returns the log index after which reading continues.
    pub(crate) fn position(&self) -> LogIndex {
        LogIndex(self.position.index)
    }

    pub(super) fn backlog(&self) -> usize {
        self.backlog
    }

    pub(super) fn new_periods(&self) -> u64 {
        self.new_periods
    }

    /// Returns the service instances to which events are currently routed.
    pub(crate) fn instances(&self) -> Vec<InstanceId> {
        self.routes().map(|(id, _)| id).collect()
    }

    /// Returns the service instances that need their waiting events now. The other instances would not make a decision
    /// on theirs yet, so those can wait for the next regular batch.
    pub(crate) fn due_instances(&self) -> Vec<InstanceId> {
        self.routes().filter(|(_, route)| route.is_due()).map(|(id, _)| id).collect()
    }

    fn routes(&self) -> impl Iterator<Item = (InstanceId, &Route)> {
        self.districts.iter().enumerate().flat_map(|(district, District { routes, .. })| {
            let routes = routes.iter().enumerate();
            routes.filter_map(move |(service, route)| Some((InstanceId { district, service }, route.as_ref()?)))
        })
    }

    pub(crate) fn definition(&self, id: InstanceId) -> &Definition {
        &self.services[id.service]
    }

    /// Returns the name of the instance's twin: `{district}/{service}`.
    pub(crate) fn name(&self, id: InstanceId) -> String {
        self.definition(id).twin_name(&self.districts[id.district].name)
    }

    pub(crate) fn members(&self, id: InstanceId) -> Arc<Members> {
        Arc::clone(&self.districts[id.district].members)
    }

    /// Returns the log index up to which the instance already has the entries.
    pub(crate) fn seen(&self, id: InstanceId) -> LogIndex {
        self.districts[id.district].routes[id.service]
            .as_ref()
            .map_or(self.position(), |route| LogIndex(route.after.index))
    }

    /// Whether the district has devices for the service.
    pub(super) fn is_needed(&self, id: InstanceId) -> bool {
        runs_with(self.definition(id), &self.districts[id.district].members)
    }

    /// Whether the built-in service must not run, because the town has defined its own kinds in place of built-in ones.
    /// That applies if it has replaced the service's kind, or every device kind that would start the service in this
    /// district.
    pub(super) fn has_only_own_kinds(&self, id: InstanceId, catalog: &Catalog) -> bool {
        let members = &self.districts[id.district].members;
        let mut kinds = self.definition(id).runs_with.iter().filter(|kind| members.contains_key(**kind));
        let is_own = |kind: &&str| catalog.shadows_built_in(kind);
        self.is_needed(id) && (is_own(&self.definition(id).kind) || kinds.all(is_own))
    }

    /// Stops routing events to the instance until it is resumed or a device is registered for it.
    pub(super) fn suspend(&mut self, id: InstanceId) {
        let route = self.districts[id.district].routes[id.service].take();
        self.backlog -= route.map_or(0, |route| route.events.len());
    }

    /// Routes all entries after the instance's stored cursor to it again. [`Self::position`] may move back for that.
    pub(super) fn resume(&mut self, id: InstanceId, state: &ShardState) {
        // The other instances must not get the same entries again.
        let read = self.position();
        let routes = self.districts.iter_mut().flat_map(|district| district.routes.iter_mut().flatten());
        routes.filter(|route| route.after.index < read.0).for_each(|route| route.after = self.position);
        self.route_from_cursor(id, state, read);
    }

    /// Starts routing entries to the instance from its stored log position. An instance that has been stalled for a
    /// long time skips ahead to `read` instead, the index up to which the log has been read.
    fn route_from_cursor(&mut self, id: InstanceId, state: &ShardState, read: LogIndex) {
        self.suspend(id);
        let is_far_back = |index: u64| read.0.saturating_sub(index) > STALLED_ENTRIES_MAX;
        // A service whose very first commit has failed has a record, but no log position (cursor) in it yet.
        let cursor = if let Some(record) = state.service(&self.name(id)).filter(|record| record.cursor.index > 0) {
            let idle = Time(state.time().0).since(Time(record.stepped_us));
            if record.stepped_us > 0 && idle > STALLED_AFTER && is_far_back(record.cursor.index) {
                return self.route_with_gap(id, read);
            }
            record.cursor
        } else {
            let origin = self.districts[id.district].origins[id.service];
            LogPosition { index: if is_far_back(origin.0) { read.0 } else { origin.0 }, ordinal: 0 }
        };
        self.districts[id.district].routes[id.service] = Some(Route::new(LogIndex(cursor.index)));
        if cursor.index < self.position.index {
            self.position = cursor;
        }
    }

    /// Resumes the instance at the current position, and notifies it that it has missed the earlier entries.
    pub(super) fn resume_here(&mut self, id: InstanceId) {
        self.suspend(id);
        self.route_with_gap(id, self.position());
    }

    fn route_with_gap(&mut self, id: InstanceId, after: LogIndex) {
        let mut route = Route::new(after);
        route.events.push((after, Event::Missed));
        self.backlog += 1;
        self.districts[id.district].routes[id.service] = Some(route);
    }

    /// Skips the unreadable entries up to `index`. If `is_loss` is set, the instances that had not seen them are
    /// notified that they missed entries.
    pub(super) fn skip_to(&mut self, index: LogIndex, is_loss: bool, state: &ShardState) {
        // Devices may have been registered or retired in the skipped entries, so update them from the state.
        for twin in state.devices(DeviceNumber(0)) {
            self.add_device(twin.number(), twin.name(), twin.kind(), index);
        }
        self.find_meters(state);
        let known = self.districts.iter().flat_map(|district| district.members.values().flatten());
        for device in known.copied().filter(|device| state.device(*device).is_none()).collect::<Vec<_>>() {
            self.remove_device(index, device);
        }
        let routes = self.districts.iter_mut().flat_map(|district| district.routes.iter_mut().flatten());
        for route in routes.filter(|route| is_loss && route.after.index < index.0) {
            route.events.push((index, Event::Missed));
            self.backlog += 1;
        }
        self.position = LogPosition { index: index.0, ordinal: 0 };
    }

    /// Takes the instance's events since its last batch.
    pub(crate) fn batch(&mut self, id: InstanceId) -> Batch {
        let mut events = Vec::new();
        let mut position = self.position;
        if let Some(route) = &mut self.districts[id.district].routes[id.service] {
            events = std::mem::take(&mut route.events);
            route.listed_period = None;
            route.may_decide = false;
            // While the log is being read again for another instance, this instance may be ahead of the router's
            // position.
            if route.after.index > position.index {
                position = route.after;
            }
        }
        self.backlog -= events.len();
        Batch { events, position, members: self.members(id) }
    }

    /// Processes the entry after [`Self::position`].
    pub(crate) fn read(&mut self, index: LogIndex, facts: &message::Facts, state: &ShardState, catalog: &Catalog) {
        let all = facts.facts.iter().filter_map(|fact| fact.fact.as_ref());
        if all.clone().any(|fact| self.meters.is_changed_by(fact)) {
            self.find_meters(state);
        }
        for fact in all {
            match fact {
                fact::Fact::ReadingsReported(reported) => {
                    self.route_readings(index, Time(facts.time_us), reported, catalog);
                    self.route_meters(index, Time(facts.time_us), reported, catalog);
                }
                fact::Fact::DeviceRegistered(new) if state.device(DeviceNumber(new.device)).is_some() => {
                    self.add_device(DeviceNumber(new.device), &new.name, &new.kind, index);
                    self.announce(index, DeviceNumber(new.device), || Event::Changed);
                }
                fact::Fact::DesiredChanged(changed) => {
                    self.announce(index, DeviceNumber(changed.device), || Event::Changed)
                }
                fact::Fact::DeviceRetired(retired) => {
                    self.remove_device(index, DeviceNumber(retired.device));
                    if let Some(id) =
                        state.identity(DeviceNumber(retired.device)).and_then(|twin| self.instance_of(twin))
                    {
                        let origin = &mut self.districts[id.district].origins[id.service];
                        *origin = index.max(*origin);
                    }
                }
                _ => {}
            }
        }
        let count: u32 = facts.facts.iter().map(ordinals).sum();
        self.position = LogPosition { index: index.0, ordinal: count.saturating_sub(1) };
    }

    /// The instance whose twin has this name and kind.
    fn instance_of(&self, (name, kind): (&str, &str)) -> Option<InstanceId> {
        let service = self.services.iter().position(|service| service.kind == kind)?;
        Some(InstanceId { district: *self.district_indexes.get(district_of_short(name))?, service })
    }

    /// Adds a device. Services that start because of it begin reading after the entry `index`.
    fn add_device(&mut self, device: DeviceNumber, name: &str, kind: &str, index: LogIndex) {
        let Ok(kind_index) = self.kinds.binary_search_by(|(known, _)| known.as_str().cmp(kind)) else { return };
        let district_index = self.district_index(district_of_short(name));
        if self.devices.insert(device, (district_index, kind_index)).is_some() {
            return;
        }
        let district = &mut self.districts[district_index];
        for (origin, service) in district.origins.iter_mut().zip(&self.services) {
            if !runs_with(service, &district.members) {
                *origin = index;
            }
        }
        let members = Arc::make_mut(&mut district.members);
        if let Some(numbers) = members.get_mut(kind) {
            numbers.insert(device);
        } else {
            members.insert(kind.to_owned(), BTreeSet::from([device]));
        }
        for (route, service) in district.routes.iter_mut().zip(&self.services) {
            if route.is_none() && service.runs_with.contains(&kind) {
                *route = Some(Route::new(index));
            }
        }
    }

    fn district_index(&mut self, name: &str) -> usize {
        if let Some(index) = self.district_indexes.get(name) {
            return *index;
        }
        let routes = self.services.iter().map(|_| None).collect();
        let origins = vec![LogIndex(0); self.services.len()];
        self.districts.push(District { name: name.to_owned(), members: Arc::default(), routes, origins });
        self.district_indexes.insert(name.to_owned(), self.districts.len() - 1);
        self.districts.len() - 1
    }

    fn remove_device(&mut self, index: LogIndex, device: DeviceNumber) {
        self.announce(index, device, || Event::Retired(device));
        let Some((district, kind)) = self.devices.remove(&device) else { return };
        if let Some(numbers) = Arc::make_mut(&mut self.districts[district].members).get_mut(&self.kinds[kind].0) {
            numbers.remove(&device);
        }
    }

    /// Gives an event to the instances that see the device.
    fn announce(&mut self, index: LogIndex, device: DeviceNumber, event: impl Fn() -> Event) {
        let Some((district, kind)) = self.devices.get(&device).copied() else { return };
        for service in &self.kinds[kind].1 {
            let Some(route) = self.districts[district].routes[*service].as_mut() else { continue };
            let event = event();
            let is_repeated = matches!((&event, route.events.last()), (Event::Changed, Some((_, Event::Changed))));
            if index.0 > route.after.index && !is_repeated {
                route.events.push((index, event));
                self.backlog += 1;
            }
        }
    }

    fn route_readings(
        &mut self,
        index: LogIndex,
        accepted: Time,
        reported: &message::ReadingsReported,
        catalog: &Catalog,
    ) {
        for (device, readings) in reported.runs() {
            let Some((district, kind)) = self.devices.get(&device).copied() else { continue };
            let (kind, services) = &self.kinds[kind];
            let Some(kind) = catalog.kind(kind) else { continue };
            for (reading, mark) in readings.filter(|(_, mark)| mark.is_for_services()) {
                let attribute = AttributeNumber::from_message(reading.attribute).and_then(|it| kind.attribute(it));
                let Some(attribute) = attribute else { continue };
                for service in services {
                    let route = self.districts[district].routes[*service].as_mut();
                    let Some(route) = route.filter(|route| index.0 > route.after.index) else { continue };
                    let definition = &self.services[*service];
                    let count = route.events.len();
                    // A reading from a device whose clock is ahead counts as made when it was accepted, so that it
                    // cannot advance the event time of the whole district.
                    let is_ahead = Reading::is_ahead(reading.observed_us, accepted.0);
                    let observed = if is_ahead { accepted } else { Time(reading.observed_us) };
                    // Values that services have computed (derived values) do not advance the time that the receiving
                    // service sees. City-wide services date them by their own clock, which may be ahead of replayed
                    // readings.
                    let is_observation = !mark.is_imported() && !attribute.derived;
                    // A delivered reading may be days old. If it set the time, the service would take it for fresh.
                    let present = if mark.is_delivered() { accepted } else { observed };
                    if is_observation && route.observe(index, present, accepted, definition.period) {
                        self.new_periods += 1;
                    }
                    if let Some(key) = definition.read_attribute(&kind.name, &attribute.name) {
                        route.events.extend(reading_event(&reading, mark, key, observed).map(|event| (index, event)));
                    }
                    self.backlog += route.events.len() - count;
                }
            }
        }
    }
}

impl Route {
    /// Records that a reading was made at `observed`. Returns whether that time starts a new decision period of the
    /// service.
    fn observe(&mut self, index: LogIndex, observed: Time, accepted: Time, period: Duration) -> bool {
        let begin = observed.floor(period);
        if self.listed_period.replace(begin) != Some(begin) {
            self.events.push((index, Event::Observed { observed, accepted }));
        }
        self.may_decide |= self.last_period != Some(begin);
        self.last_period = Some(begin);
        if self.latest_period.is_ahead_of(accepted) {
            self.latest_period = Time::default();
        }
        let is_new = begin > self.latest_period;
        self.latest_period = self.latest_period.max(begin);
        is_new
    }
}

fn reading_event(reading: &Reading<'_>, mark: ReadingMark, key: AttributeKey, observed: Time) -> Option<Event> {
    // A count that was summed from a file goes on unchanged after a gap, which would look like a time without use.
    if mark.is_after_gap() && (mark.is_imported() || mark.is_delivered()) {
        return None;
    }
    let value = reading.value.filter(|_| mark.is_good())?.to_value();
    Some(Event::Reading { device: reading.device, key, value, observed, is_imported: mark.is_imported() })
}

/// Whether a service runs in a district with these devices.
pub(crate) fn runs_with(service: &Definition, members: &Members) -> bool {
    service.runs_with.iter().any(|kind| members.get(*kind).is_some_and(|numbers| !numbers.is_empty()))
}

#[cfg(test)]
mod tests;
