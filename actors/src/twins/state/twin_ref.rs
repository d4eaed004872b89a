//! A view of one twin, combined from the tables of a shard's state.

use std::collections::BTreeMap;

use kvarter_access::Target;
use kvarter_conventions::{HolderKind, Point, sensor_id, stated_sensor_id};

use crate::message::HandBack;
use crate::twins::state::desired_values::DesiredValue;
use crate::twins::state::{ShardState, Stream, TwinValue, commands, page, recent, twins};
use crate::{
    Attribute, AttributeNumber, Class, Description, DeviceNumber, Kind, Priority, ReportedValue, StreamId, message,
};
use kvarter_control::{Identity, Time, Value, resolve};

/// A borrowed view of a twin. Only `ShardState::handed_back` gives one of a retired twin.
#[derive(Clone, Copy)]
pub struct TwinRef<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) number: DeviceNumber,
    pub(crate) twin: &'a twins::Twin,
}

impl<'a> TwinRef<'a> {
    pub fn number(self) -> DeviceNumber {
        self.number
    }

    /// `{district}/{device}`
    pub fn name(self) -> &'a str {
        &self.twin.identity.name
    }

    pub fn kind(self) -> &'a str {
        self.state.kind_name(self.twin.identity.kind)
    }

    /// Returns a copy of the description. Use `location`, `labels`, `title` and `route` to read parts of it without
    /// copying.
    pub fn description(self) -> Description {
        self.twin.identity.description()
    }

    pub fn location(self) -> Option<Point> {
        self.twin.identity.location.map(Into::into)
    }

    pub fn labels(self) -> &'a BTreeMap<String, String> {
        self.twin.identity.labels()
    }

    pub fn title(self) -> Option<&'a str> {
        self.twin.identity.title()
    }

    pub fn route(self) -> Option<&'a message::Route> {
        self.twin.identity.route()
    }

    /// The device's current sensor, or `None` if the sensor was never exchanged.
    pub(crate) fn sensor(self) -> Option<&'a message::Sensor> {
        self.twin.identity.sensor()
    }

    /// The sensor id that was given when the device's sensor was replaced, or else the device's LoRaWAN DevEUI label.
    pub(crate) fn stated_sensor_id(self) -> Option<&'a str> {
        stated_sensor_id(self.sensor().map(|sensor| sensor.id.as_str()), self.labels())
    }

    /// The id under which the device's sensor reports. If none was given explicitly, it is the `{device}` part of the
    /// name that the device had before any renaming.
    pub(crate) fn sensor_id(self) -> &'a str {
        let first_name = self.former_names().first().map_or(self.name(), |former| former.name.as_str());
        sensor_id(self.sensor().map(|sensor| sensor.id.as_str()), self.labels(), first_name)
    }

    /// Fails if this is the twin of a service or a record.
    pub(crate) fn as_device(self) -> Result<Self, message::Failure> {
        if self.twin.identity.class != Class::Device {
            let text = format!("`{}` is a service or a record, not a device", self.name());
            return Err(message::Failure::invalid("name", text));
        }
        Ok(self)
    }

    /// The name, kind and labels, which decide who may see and change the twin.
    pub fn access_target(self) -> Target<'a> {
        Target { name: self.name(), kind: self.kind(), labels: self.labels() }
    }

    /// The twin's identity as services and schedules see it.
    pub(crate) fn identity(self) -> Identity<'a> {
        Identity {
            name: self.name(),
            kind: self.kind(),
            location: self.location(),
            labels: self.labels(),
            registered: Time(self.registered_us()),
            version: self.version(),
        }
    }

    /// When the twin was registered, in microseconds since 1970.
    pub fn registered_us(self) -> i64 {
        self.twin.identity.registered_us
    }

    /// The stream for deliveries to the device: the open one to which it was attached last, otherwise the one that was
    /// closed last.
    pub fn session(self) -> Option<StreamId> {
        if self.twin.sessions().len() <= 1 {
            return self.twin.last_session();
        }
        let closed_us = |id: &StreamId| self.state.stream(*id).map(|stream| stream.state_us);
        self.open_sessions().next().map(|(id, _)| id).or_else(|| self.twin.sessions().max_by_key(closed_us))
    }

    /// The open streams to which the device is attached, the most recently attached first.
    pub(crate) fn open_sessions(self) -> impl Iterator<Item = (StreamId, &'a Stream)> {
        let streams = self.twin.sessions().rev().filter_map(move |id| Some((id, self.state.stream(id)?)));
        streams.filter(|(_, stream)| stream.is_open)
    }

    /// Whether the device's stream is open, and when that last changed (0: never).
    pub fn connectivity(self) -> (bool, i64) {
        match self.session().and_then(|session| self.state.stream(session)) {
            Some(stream) => (stream.is_open, stream.state_us.max(self.twin.session_us)),
            None => (false, self.twin.session_us),
        }
    }

    /// The twin's version, which increases when the twin changes.
    pub fn version(self) -> u64 {
        self.state.version(self.number)
    }

    /// The values that the device has reported, sorted by attribute number.
    pub fn reported(self) -> impl Iterator<Item = ReportedValue<'a>> {
        let (number, slot) = page::place(self.number.0, recent::PER_PAGE);
        self.state.recent.page(number).into_iter().flat_map(move |page| page.all_reported(slot))
    }

    pub fn reported_attribute(self, attribute: AttributeNumber) -> Option<ReportedValue<'a>> {
        let (number, slot) = page::place(self.number.0, recent::PER_PAGE);
        self.state.recent.page(number)?.reported(slot, attribute)
    }

    /// For a device, the time of its latest measurement; values that services compute for it normally do not count. For
    /// a service, this also includes its last commit of decisions. `None` if there is no such time.
    pub(crate) fn last_sign_of_life_us(self, kind: &Kind) -> Option<i64> {
        let is_sign = |reported: &ReportedValue<'_>| {
            kind.attribute(reported.attribute).is_some_and(|attribute| kind.is_sign_of_life(attribute))
        };
        let observed_us = self.reported().filter(is_sign).map(|reported| reported.observed_us).max();
        if kind.class != Class::Service {
            return observed_us;
        }
        observed_us.max(self.state.service(self.name()).map(|service| service.stepped_us))
    }

    /// Whether the twin has reported only properties, which describe the asset, and no measurements. Its gateway then
    /// need not stay connected.
    pub(crate) fn has_reported_only_properties(self, kind: &Kind) -> bool {
        let attributes = self.reported().filter_map(|reported| kind.attribute(reported.attribute));
        let mut own = attributes.filter(|attribute| !attribute.derived).peekable();
        own.peek().is_some() && own.all(|attribute| attribute.property)
    }

    /// The current value of an attribute, normally the reported one. For a property (which describes the asset) or an
    /// attribute of a data record, a value that was set through a request takes precedence.
    pub fn value(self, attribute: &Attribute) -> Option<TwinValue<'a>> {
        let is_stated = attribute.property || self.twin.identity.class == Class::Record;
        let stated = if is_stated { self.in_force(attribute.number) } else { None };
        stated.map(TwinValue::from).or_else(|| Some(self.reported_attribute(attribute.number)?.value))
    }

    /// The desired value in force for `attribute`. For a property, which only describes the asset, this is the value
    /// that was set.
    pub(crate) fn in_force(self, attribute: AttributeNumber) -> Option<&'a Value> {
        Some(&self.twin.desired_values.in_force().find(|desired| desired.attribute == attribute)?.value)
    }

    pub(crate) fn stated_or_label(self, attribute: Option<&Attribute>, name: &str) -> Option<&'a str> {
        let stated = attribute.and_then(|attribute| self.value(attribute)?.text());
        stated.or_else(|| Some(self.labels().get(name)?)).filter(|target| !target.is_empty())
    }

    /// The present full name of the twin that the reference attribute `name` points to. If the attribute
    /// has no value, a label with that name is used.
    pub(crate) fn target(self, kind: &Kind, name: &str) -> Option<String> {
        let attribute = kind.attribute_named(name).filter(|attribute| attribute.is_reference());
        Some(self.state.present_name(resolve(self.stated_or_label(attribute, name)?, self.name())))
    }

    /// The present full name of the twin that the reference `attribute` points to. If the attribute has
    /// no value, a label with its name is used.
    pub(crate) fn target_of(self, attribute: &Attribute) -> Option<String> {
        let written = self.stated_or_label(Some(attribute), &attribute.name)?;
        Some(self.state.present_name(resolve(written, self.name())))
    }

    /// The twin's reference attributes that are set, each with the name of its target.
    pub(crate) fn references(self, kind: &Kind) -> impl Iterator<Item = (&Attribute, String)> {
        let attributes = kind.attributes.iter().filter(|attribute| attribute.is_reference());
        attributes.filter_map(move |attribute| Some((attribute, self.target_of(attribute)?)))
    }

    /// All desired values, including those that only describe the asset (properties), sorted by attribute. For each
    /// attribute, the value in force comes first.
    pub fn desired_values(self) -> &'a [DesiredValue] {
        self.twin.desired_values.all()
    }

    /// The desired value in force for each attribute, which the device should report.
    pub fn desired(self) -> impl Iterator<Item = &'a DesiredValue> {
        self.twin.desired_values.in_force().filter(|desired| !desired.is_property)
    }

    /// The desired values that people or API clients have set, in force or not. Settings are left out, and so are values
    /// set by services, by schedules or by the shard itself.
    pub(crate) fn holds(self, kind: &Kind) -> impl Iterator<Item = &'a DesiredValue> {
        self.desired_values().iter().filter(|desired| {
            let is_of_shard = desired.priority == Priority::Limit || desired.holder.kind() == HolderKind::SafeState;
            !(is_of_shard || desired.is_setting(kind) || desired.is_of_service() || desired.is_of_schedule())
        })
    }

    /// Whether a person or an API client steers the device, by a hold or an open command. A value that has ended, and
    /// only continues until the safe state follows, does not count.
    pub(crate) fn is_held_by_person(self, kind: &Kind) -> bool {
        let has_ended = |hold: &DesiredValue| {
            let is_continued = hold.priority == Priority::Default && hold.holder.kind() == HolderKind::Unknown;
            is_continued && hold.until_us.is_some() && hold.safe_value(kind).is_some()
        };
        let has_hold = self.holds(kind).any(|hold| hold.steers(kind) && !has_ended(hold));
        kind.is_plant() && (has_hold || self.open_commands().any(|command| command.service.is_empty()))
    }

    /// Desired values in force that the device does not report.
    pub fn diverging(self) -> impl Iterator<Item = &'a DesiredValue> {
        self.desired().filter(move |desired| !self.reports(desired))
    }

    /// The value that a caller requested for the attribute of `in_force`, before any bound or rate limit was applied.
    /// Use this for end times, because the end of a limited value only marks when the next change is allowed.
    pub(crate) fn wanted(self, in_force: &DesiredValue) -> Option<&'a DesiredValue> {
        self.twin.desired_values.wanted(in_force.attribute).next()
    }

    /// The releases (hand-backs to local control) that the device's gateway has not confirmed yet.
    pub(crate) fn releases(self) -> &'a [message::Release] {
        self.twin.releases.all()
    }

    /// The open streams whose gateways have declared whether they can hand devices back to local control. Such gateways
    /// track desired values themselves, and end them when the cluster is unreachable.
    pub(crate) fn sessions_keeping_holds(self) -> impl Iterator<Item = (StreamId, &'a Stream)> {
        self.open_sessions().filter(|(_, stream)| stream.hand_back != HandBack::Unspecified)
    }

    /// Whether the device's gateway, or its last one, can hand it back to local control. If several are connected, one
    /// that confirms hand-backs takes precedence.
    pub(crate) fn hand_back(self) -> HandBack {
        if self.open_sessions().any(|(_, stream)| stream.hand_back == HandBack::Confirmed) {
            return HandBack::Confirmed;
        }
        self.session().and_then(|id| self.state.stream(id)).map_or(HandBack::Unspecified, |stream| stream.hand_back)
    }

    /// Whether the device has a release (hand-back to local control) that must be resent until its gateway confirms it.
    pub(crate) fn awaits_confirmation(self) -> bool {
        !self.releases().is_empty() && self.hand_back() != HandBack::Impossible
    }

    /// Whether the device has yet to report a desired value, or to confirm a hand-back to local control. A retired
    /// device can no longer report.
    pub(crate) fn is_diverging(self) -> bool {
        self.awaits_confirmation() || !self.twin.identity.is_retired && self.diverging().next().is_some()
    }

    pub(crate) fn reports(self, desired: &DesiredValue) -> bool {
        let reported = self.reported_attribute(desired.attribute);
        reported.is_some_and(|reported| desired.is_met_by(reported.value.as_ref().fingerprint()))
    }

    /// The open and the ended commands, in the order in which they were issued.
    pub fn commands(self) -> impl Iterator<Item = &'a message::CommandRecord> {
        let (number, slot) = page::place(self.number.0, commands::PER_PAGE);
        self.state.commands.page(number).into_iter().flat_map(move |page| page.of(slot))
    }

    /// Commands that have not ended.
    pub fn open_commands(self) -> impl Iterator<Item = &'a message::CommandRecord> {
        self.commands().filter(|command| command.is_open())
    }

    pub fn command(self, id: &str) -> Option<&'a message::CommandRecord> {
        self.commands().find(|command| command.id == id)
    }

    /// Whether a new connection or a new leader has to deliver something to the device.
    pub fn has_work(self) -> bool {
        self.has_work_if(|desired| self.reports(desired))
    }

    /// Whether a new connection or a new leader has to deliver something to the device. `is_met` decides whether the
    /// device already reports a desired value.
    pub(crate) fn has_work_if(self, is_met: impl Fn(&DesiredValue) -> bool) -> bool {
        self.open_commands().next().is_some()
            || self.awaits_confirmation()
            || self
                .desired()
                .any(|desired| self.wanted(desired).is_some_and(DesiredValue::must_be_known) || !is_met(desired))
    }
}
