//! A service's view of its district or of the city during one run, and its decisions there.

mod price;
mod reports;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_conventions::Point;
use kvarter_conventions::time::HOUR_US;
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

use crate::controller::Memory;
use crate::doubt::{self, RunResults};
use crate::guard::{Setting, relative_name};
use crate::kinds::alarm::text;
use crate::twin::{View, follow_rename, resolve};
use crate::weekly::{WeeklyProfile, local_us};
use crate::{
    Attribute, Change, Class, Context, Decisions, DesiredChange, DeviceKey, Explained, Forecast, Identity, Kind,
    LocalDays, Mode, NewRecord, Numeric, REASON, Reach, Reason, Service, StoredReason, Text, Time, Twin, TwinId, Type,
    Typical, Value, ValueRef,
};

/// The values of a city's service end after this time unless it renews them, since other shards do not see whether it
/// runs.
const CITY_HOLD: Duration = Duration::from_mins(10);

pub struct Scope<'a, S: Service> {
    pub now: Time,
    /// Time since the previous decision. Zero at first, and after so long without observations that the events of that
    /// time are unknown.
    pub elapsed: Duration,
    ctx: &'a Context<'a>,
    view: &'a View<'a>,
    items: &'a BTreeMap<TwinId, Memory<S::Item>>,
    released: BTreeSet<TwinId>,
    /// Those of them for which the service has given the reason.
    explained_releases: BTreeSet<TwinId>,
    pub(crate) decisions: Decisions,
    results: RunResults,
    pub(crate) stored: Vec<(TwinId, S::Item)>,
    pub(crate) fallbacks: Vec<String>,
    pub(crate) gain_remarks: Vec<String>,
    /// Why the service itself has released devices.
    pub(crate) left_out: Vec<String>,
}

/// Reading.
impl<'a, S: Service> Scope<'a, S> {
    pub(crate) fn new(
        ctx: &'a Context<'a>,
        view: &'a View<'a>,
        items: &'a BTreeMap<TwinId, Memory<S::Item>>,
        released: BTreeSet<TwinId>,
    ) -> Self {
        Self {
            now: ctx.now,
            elapsed: ctx.elapsed,
            ctx,
            view,
            items,
            released,
            decisions: Decisions { input_time: view.now, ..Decisions::default() },
            results: RunResults::default(),
            stored: Vec::new(),
            fallbacks: Vec::new(),
            gain_remarks: Vec::new(),
            left_out: Vec::new(),
            explained_releases: BTreeSet::new(),
        }
    }

    /// The twins of a kind that are not released, in the order of their registration.
    pub fn twins<K: Kind>(&self) -> Vec<Twin<'a, K>> {
        self.all().into_iter().filter(|twin| !self.is_released(*twin)).collect()
    }

    /// The same with the released ones. They still draw power or water, and their trusted values can be read.
    pub fn all<K: Kind>(&self) -> Vec<Twin<'a, K>> {
        self.view.twins.of_kind(K::NAME).into_iter().map(|id| Twin::new(self.view, id)).collect()
    }

    /// The twins of one of the [`Service::further_kinds`], or of a kind in the [`Service::lookups`].
    pub fn identities(&self, kind: &str) -> Vec<Identity<'a>> {
        self.view.twins.of_kind(kind).into_iter().map(|id| self.view.twins.identity(id)).collect()
    }

    /// For one of [`Self::identities`]: the last valid value of an attribute at any age, and when it was observed.
    pub fn observation(&self, twin: &str, attribute: &str) -> Option<(ValueRef<'a>, Time)> {
        let reported = self.view.twins.reported(self.view.twins.find(twin)?, attribute)?;
        (reported.quality == crate::Quality::Good).then_some((reported.value, reported.observed))
    }

    /// Whether the stored kind has the attribute. During an upgrade, it may be that of the earlier program.
    pub fn has_attribute(&self, key: crate::AttributeKey) -> bool {
        self.view.twins.role(key.kind, key.name).is_some()
    }

    /// Whether twins of a kind report the attribute themselves.
    pub fn is_measured(&self, kind: &str, attribute: &str) -> bool {
        self.view.twins.role(kind, attribute) == Some(crate::Role::Measured)
    }

    /// Whether it is left to its local control. Desired values for it are discarded.
    pub fn is_released<K: Kind>(&self, twin: Twin<'_, K>) -> bool {
        self.released.contains(&twin.id)
    }

    /// The twin `{district}/{device}`, or `{device}` in the service's own district. It may be released, or renamed.
    pub fn find<K: Kind>(&self, name: &str) -> Option<Twin<'a, K>> {
        let id = self.view.twins.find(&resolve(name, self.ctx.service))?;
        (self.view.twins.identity(id).kind == K::NAME).then(|| Twin::new(self.view, id))
    }

    /// The present name of a twin that a record names, in the same form. A name stays as it is if
    /// the service does not see its twin.
    pub fn present_name<'n>(&self, name: &'n str) -> &'n str
    where
        'a: 'n,
    {
        follow_rename(self.view.twins, name, self.ctx.service)
    }

    /// The key of a device that a record or a reference names. It has a district if `name` has one. If the service does not
    /// see the device, `name` counts as its stable name.
    pub fn key_of(&self, name: &str) -> DeviceKey {
        let twins = self.view.twins;
        let stable = twins.find(&resolve(name, self.ctx.service)).map_or(name, |id| twins.stable_name(id));
        DeviceKey(if name.contains('/') { stable } else { relative_name(stable, self.ctx.service) }.to_owned())
    }

    /// The twin that a reference of `twin` names.
    pub fn linked<K: Kind, O: Kind>(&self, twin: Twin<'_, K>, reference: Attribute<K, Text>) -> Option<Twin<'a, O>> {
        self.find(&twin.target(reference)?)
    }

    /// A setting of the service: its desired value, or the kind's default.
    pub fn setting<T: Type>(&self, attribute: Attribute<S::Kind, T>) -> Option<T::Value<'a>> {
        T::read(self.own_setting(attribute.key.name).value()?)
    }

    /// Whether a required setting still has the value that an earlier release assumed, and not one that a person chose.
    pub fn is_assumed<T: Type>(&self, attribute: Attribute<S::Kind, T>) -> bool {
        matches!(self.own_setting(attribute.key.name), Setting::Default(_) | Setting::Unconfirmed(_))
    }

    pub fn mode(&self) -> Mode {
        Mode::named(self.own_setting(Mode::ATTRIBUTE).value())
    }

    /// Whether a trial has given this period to the town's previous control. The service then runs that control, or ends
    /// its desired values if the devices run it themselves. It still protects against overload and keeps reserves.
    pub fn runs_baseline(&self) -> bool {
        self.ctx.runs_baseline
    }

    fn own_setting(&self, attribute: &str) -> Setting<'a> {
        Setting::of(self.view.twins, self.ctx.service, S::Kind::NAME, attribute)
    }

    /// Whether [`Service::SWITCH`] is on for a device. `None`: that depends on a twin which the service does not see.
    pub fn is_switched_on<K: Kind>(&self, twin: Twin<'_, K>) -> Option<bool> {
        S::SWITCH.map_or(Some(true), |switch| switch.is_on(self.view.twins, twin.id))
    }

    /// The service's stored state about a device.
    pub fn item<K: Kind>(&self, twin: Twin<'_, K>) -> Option<&'a S::Item> {
        self.items.get(&twin.id).map(|memory| &memory.item)
    }

    /// The typical value at `at` of an attribute in [`Service::READS`]. Its kind must declare a weekly profile.
    /// A holiday has the values of a Sunday.
    pub fn typical<K: Kind, T: Numeric>(
        &self,
        twin: Twin<'_, K>,
        attribute: Attribute<K, T>,
        at: Time,
    ) -> Option<Typical> {
        self.profile(twin.id, attribute.key.number)?.at(at, self.days())
    }

    /// Like [`Self::typical`], but ignores holidays. It is for devices that have rules of their own for those.
    pub fn typical_of_weekday<K: Kind, T: Numeric>(
        &self,
        twin: Twin<'_, K>,
        attribute: Attribute<K, T>,
        at: Time,
    ) -> Option<Typical> {
        self.profile(twin.id, attribute.key.number)?.at(at, LocalDays::WITHOUT_HOLIDAYS)
    }

    fn profile(&self, id: TwinId, attribute: u32) -> Option<&'a WeeklyProfile> {
        self.items.get(&id)?.profiles.iter().find(|profile| profile.is_of(attribute))
    }

    /// The town's holidays and days off.
    pub fn days(&self) -> LocalDays<'a> {
        LocalDays(self.ctx.calendar)
    }

    /// The time at which the ages of inputs are measured. For a service of the city, it is behind `now` in a replay.
    pub fn input_time(&self) -> Time {
        self.view.now
    }

    /// What was due by this time may be closed, counted or deleted. It is `now`, except while the clocks are in doubt. It
    /// can fall back, so a service must not undo anything because of it.
    pub fn confirmed_time(&self) -> Time {
        self.now.min(self.ctx.confirmed)
    }

    pub fn is_time_confirmed(&self) -> bool {
        self.now.is_confirmed_by(self.ctx.confirmed)
    }

    /// Whether the time of an event, in seconds since 1970, comes from a clock that was ahead.
    pub fn is_ahead(&self, event_s: f64) -> bool {
        Time::from_seconds(event_s).is_ahead_of(self.ctx.clock)
    }

    pub fn forecast(&self) -> &'a Forecast {
        self.ctx.forecast
    }

    pub fn in_hours(&self, hours: f64) -> Time {
        self.now.plus_seconds(hours * HOUR_S)
    }

    /// The city's.
    pub fn time_zone(&self) -> &'a jiff::tz::TimeZone {
        self.ctx.time_zone
    }

    /// Whole hours since 1970 in the city's time zone.
    pub fn local_hour(&self, at: Time) -> i64 {
        local_us(at, self.ctx.time_zone).div_euclid(HOUR_US)
    }

    /// Hours since Monday at midnight in the city's time zone.
    pub fn hour_of_week(&self, at: Time) -> f64 {
        // 1970 began on a Thursday.
        let since_monday_s = Time(local_us(at, self.ctx.time_zone)).seconds() + 3.0 * DAY_S;
        since_monday_s.rem_euclid(7.0 * DAY_S) / HOUR_S
    }
}

/// Deciding.
impl<S: Service> Scope<'_, S> {
    /// Sets a desired value for as long as the service steers the twin. Values with a higher priority stay in force.
    /// Consecutive values for one twin are set at once.
    pub fn set<K: Kind, T: Type>(&mut self, twin: Twin<'_, K>, attribute: Attribute<K, T>, value: T::Value<'_>) {
        let is_renewed = S::REACH == Reach::City && K::CLASS != Class::Record;
        self.set_value(twin.id, attribute.key.name, T::write(value), is_renewed.then_some(CITY_HOLD));
    }

    /// The same for a limited time. The device is told when it ends, and then returns to its local control. The service
    /// must set the value again after half of the time at the latest.
    pub fn set_for<K: Kind, T: Type>(
        &mut self,
        twin: Twin<'_, K>,
        attribute: Attribute<K, T>,
        value: T::Value<'_>,
        hold: Duration,
    ) {
        self.set_value(twin.id, attribute.key.name, T::write(value), Some(hold));
    }

    /// For one of [`Self::identities`]: sets these desired values, and ends the service's others. Returns whether the twin
    /// had any.
    pub fn set_only(&mut self, twin: &str, values: &BTreeMap<&str, Value>) -> bool {
        let twins = self.view.twins;
        let Some(id) = twins.find(twin) else { return false };
        let steered = twins.steered_attributes(id);
        for attribute in steered.iter().filter(|attribute| !values.contains_key(**attribute)) {
            self.change(id, attribute, Change::Release);
        }
        for (attribute, value) in values {
            // The shard stores a whole number in the type of its attribute.
            let is_same = |own: &ValueRef<'_>| own.number().is_some() && own.number() == value.as_ref().number();
            let stored = twins.desired(id, attribute).own.filter(is_same);
            self.set_value(id, attribute, stored.unwrap_or(value.as_ref()), Some(CITY_HOLD));
        }
        !steered.is_empty()
    }

    /// For services of the city: whether the attribute is a text or an enum.
    pub fn takes_text(&self, kind: &str, attribute: &str) -> bool {
        self.view.twins.takes_text(kind, attribute)
    }

    fn set_value(&mut self, id: TwinId, attribute: &str, value: ValueRef<'_>, hold: Option<Duration>) {
        let desired = self.view.twins.desired(id, attribute);
        let must_renew = hold.zip(desired.own_until).is_some_and(|(hold, end)| end.since(self.ctx.clock) <= hold / 2);
        if desired.own != Some(value) || must_renew {
            self.change(id, attribute, Change::Set { value: value.to_value(), hold });
        }
    }

    /// Sets the value that applies in place of the kind's safe state when the device is released or the service is gone.
    /// Only for services of a district. It is also set for a released device, but not for an excluded one.
    pub fn set_safe_state<K: Kind, T: Type>(
        &mut self,
        twin: Twin<'_, K>,
        attribute: Attribute<K, T>,
        value: T::Value<'_>,
    ) {
        let value = T::write(value);
        if !twin.is_excluded() && self.view.twins.desired(twin.id, attribute.key.name).own_safe_state != Some(value) {
            self.change(twin.id, attribute.key.name, Change::SetSafeState(value.to_value()));
        }
    }

    /// Ends the service's desired value for one attribute, if it has one. That is no fault.
    pub fn unset<K: Kind, T: Type>(&mut self, twin: Twin<'_, K>, attribute: Attribute<K, T>) {
        if self.view.twins.desired(twin.id, attribute.key.name).own.is_some() {
            self.change(twin.id, attribute.key.name, Change::Release);
        }
    }

    /// Releases a device in this run for a fault that no input can declare, as if it lacked a required input. `cause`
    /// follows its name: "draws more than its limit".
    pub fn leave_out<K: Kind>(&mut self, twin: Twin<'_, K>, cause: &str) {
        self.released.insert(twin.id);
        if !twin.is_excluded() {
            self.left_out.push(text::about(relative_name(twin.full_name(), self.ctx.service), cause));
        }
    }

    fn change(&mut self, id: TwinId, attribute: &str, change: Change) {
        let twin = self.view.twins.identity(id).name.to_owned();
        self.decisions.desired.push(DesiredChange { twin, attribute: attribute.to_owned(), change });
    }

    /// Ensures that the record `name` of the service's district exists and has this content; see [`Attribute::with`].
    /// Entries by people stay in force until the record is closed and retired.
    pub fn keep_record<K: Kind>(&mut self, name: &str, location: Option<Point>, content: &[(&'static str, Value)]) {
        if let Some(record) = self.find::<K>(name) {
            for (attribute, value) in content {
                self.set_value(record.id, attribute, value.as_ref(), None);
            }
            return;
        }
        let name = resolve(name, self.ctx.service);
        for (attribute, value) in content {
            let change = Change::Set { value: value.clone(), hold: None };
            self.decisions.desired.push(DesiredChange { twin: name.clone(), attribute: (*attribute).into(), change });
        }
        self.decisions.records.push(NewRecord { name, kind: K::NAME, location, labels: BTreeMap::new() });
    }

    /// Replaces the labels of a record that exists, or that this run has just kept.
    pub fn label_record<K: Kind>(&mut self, name: &str, labels: BTreeMap<String, String>) {
        let full_name = resolve(name, self.ctx.service);
        match self.find::<K>(name) {
            Some(record) if *record.labels() == labels => {}
            Some(record) => {
                let location = self.view.twins.identity(record.id).location;
                self.decisions.records.push(NewRecord { name: full_name, kind: K::NAME, location, labels });
            }
            None => {
                if let Some(record) = self.decisions.records.iter_mut().rfind(|record| record.name == full_name) {
                    record.labels = labels;
                }
            }
        }
    }

    /// Sets a derived attribute of a device, also while the service only advises. [`crate::Derivation`] says when it
    /// is uncertain.
    pub fn derive<K: Kind, T: Type>(&mut self, twin: Twin<'_, K>, attribute: Attribute<K, T>, value: T::Value<'_>) {
        self.results.derived.push((twin.id, attribute.key.name));
        self.derive_value(twin.id, attribute.key.name, T::write(value));
    }

    /// Makes a value that this run has derived uncertain, for a fault that its sources do not show.
    pub fn doubt<K: Kind, T: Type>(&mut self, twin: Twin<'_, K>, attribute: Attribute<K, T>) {
        self.results.derived.retain(|derived| *derived != (twin.id, attribute.key.name));
    }

    /// Gives the results of this run the quality of their inputs. A city-wide service also runs while it is off, and
    /// then none of its derived values counts.
    pub(crate) fn mark_doubts(&mut self) {
        let mut results = std::mem::take(&mut self.results);
        if S::REACH == Reach::City && self.mode() == Mode::Off {
            for (id, attribute) in results.derived.drain(..) {
                self.decisions.take_derived(self.view.twins.identity(id).name, attribute);
            }
        }
        doubt::mark(S::Kind::NAME, self.ctx.service, self.view, results, &mut self.decisions);
    }

    fn derive_value(&mut self, id: TwinId, attribute: &'static str, value: ValueRef<'_>) {
        let twins = self.view.twins;
        let identity = twins.identity(id);
        // A cluster that is being upgraded may still have the kinds of the older program.
        if twins.role(identity.kind, attribute).is_none() {
            return;
        }
        let stored = twins.reported(id, attribute);
        let is_stored = stored.is_some_and(|known| known.value == value && known.quality != crate::Quality::Uncertain);
        let mut pending = self.decisions.derived.remove(identity.name).unwrap_or_default();
        pending.retain(|(name, _)| *name != attribute);
        if !is_stored {
            pending.push((attribute, value.to_value()));
        }
        if !pending.is_empty() {
            self.decisions.derived.insert(identity.name.to_owned(), pending);
        }
    }

    /// Records why it has decided as it did for a twin. Each change is a reading of the twin, so the numbers of a
    /// reason should not change much more often than the decision.
    pub fn explain<K: Explained>(&mut self, twin: Twin<'_, K>, reason: Reason<S::Kind>) {
        let stored = reason.stored(self.mode() != Mode::Automatic);
        self.derive_value(twin.id, REASON, ValueRef::Text(&stored));
    }

    /// Records why it leaves out a twin, which otherwise gets a general reason.
    pub fn explain_release<K: Explained>(&mut self, twin: Twin<'_, K>, reason: Reason<S::Kind>) {
        self.explained_releases.insert(twin.id);
        self.explain(twin, reason);
    }

    /// Discards new desired values for the released twins, ends those that they have, and replaces its other reasons.
    pub(crate) fn release(&mut self) {
        self.decisions.has_released = self.released.iter().any(|id| self.view.twins.exclusion(*id).is_none());
        let twins = self.view.twins;
        let names: BTreeSet<&str> = self.released.iter().map(|id| twins.identity(*id).name).collect();
        let stays = |one: &DesiredChange| matches!(one.change, Change::SetSafeState(_)) || !names.contains(&*one.twin);
        self.decisions.desired.retain(stays);
        for id in self.released.clone() {
            for attribute in twins.steered_attributes(id) {
                self.change(id, attribute, Change::Release);
            }
        }
        let released = Reason::<S::Kind>::released().stored(false);
        for id in &self.released - &self.explained_releases {
            let pending = self.decisions.derived.get(twins.identity(id).name);
            let has_new = pending.is_some_and(|values| values.iter().any(|(name, _)| *name == REASON));
            let stored = twins.reported(id, REASON).and_then(|known| StoredReason::parse(Text::read(known.value)?));
            if has_new || stored.is_some_and(|reason| reason.service == S::Kind::NAME) {
                self.derive_value(id, REASON, ValueRef::Text(&released));
            }
        }
    }

    /// Publishes a plan in a derived list with the columns of a time and a number. Each value holds from its time until
    /// the next. Values are rounded to one decimal, and those that repeat the previous one are left out.
    pub fn publish_plan<K: Kind>(
        &mut self,
        twin: Twin<'_, K>,
        attribute: Attribute<K, Text>,
        plan: impl IntoIterator<Item = (Time, f64)>,
    ) {
        let round = |(time, value): (Time, f64)| [time.seconds().round(), (value * 10.0).round() / 10.0 + 0.0];
        let mut rows: Vec<[f64; 2]> = plan.into_iter().map(round).collect();
        rows.dedup_by_key(|row| row[1]);
        let cells: Vec<String> = rows.iter().flatten().map(f64::to_string).collect();
        self.derive(twin, attribute, &format!("[{}]", cells.join(",")));
    }

    /// Replaces the service's stored state about a device, after this run.
    pub fn store<K: Kind>(&mut self, twin: Twin<'_, K>, item: S::Item) {
        self.stored.push((twin.id, item));
    }
}
