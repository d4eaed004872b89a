//! The part of a device move that runs in the destination shard: it creates a twin from the departed twin's copy, or
//! refuses the move.
//!
//! The shard stores its decision, so that a late duplicate of the request creates no second twin.

use kvarter_access::Rights;
use kvarter_control::MOVING_ITEMS;
use kvarter_conventions::{DeviceId, DeviceName};

use crate::message::{self, Arrival, Departure, Failure, FailureReason, MoveOutcome, fact::Fact, shard_reply::Reply};
use crate::migration::ids::id_by_first_name;
use crate::twins::decide::properties::Changes;
use crate::twins::decide::{Decider, Effect};
use crate::twins::state::recent::RecentPage;
use crate::{AttributeNumber, DesiredValue, DeviceNumber, Kind, StreamId};

/// A moving device that has passed the destination's checks.
pub(super) struct AdmittedDevice<'a> {
    device: DeviceNumber,
    pub(super) kind: &'a Kind,
}

impl<'a> Decider<'a> {
    pub(super) fn check_arrivals(&self, request: &message::CheckArrivals, rights: &Rights) -> Reply {
        let mut expected = request.expected.clone();
        let mut outcomes = Vec::new();
        let permitted = self.authorization(rights).check_new_names(&request.departures);
        for (departure, permitted) in request.departures.iter().zip(permitted) {
            let count = expected.entry(departure.new_district().unwrap_or_default().to_owned()).or_default();
            let failure = permitted.and_then(|()| self.admit(departure, *count)).err();
            *count = count.saturating_add(u32::from(failure.is_none()));
            outcomes.push(MoveOutcome { failure, ..MoveOutcome::default() });
        }
        Reply::MoveOutcomes(message::MoveOutcomes { outcomes })
    }

    pub(super) fn arrive_devices(&mut self, request: &message::ArriveDevices) -> Result<Reply, Failure> {
        if request.departures.iter().any(|departure| departure.copy.as_ref().is_none_or(|copy| copy.record.is_none())) {
            return Err(Failure::invalid("departures", "each needs the copy of its twin"));
        }
        let arrivals = request.departures.iter().filter_map(|departure| self.decide_arrival(departure)).collect();
        Ok(Reply::ArrivalsDecided(message::ArrivalsDecided { arrivals }))
    }

    /// Accepts or refuses a device that is moving to this shard. A repeated request gets the stored decision. Returns
    /// `None` if the shard already knows a later move from the same old name, since the requested move is then
    /// complete.
    fn decide_arrival(&mut self, departure: &Departure) -> Option<Arrival> {
        match self.scratch.name_record(&departure.from).and_then(|record| record.arrival.as_ref()) {
            Some(known) if known.sequence() > departure.sequence() => return None,
            Some(known) if known.sequence() == departure.sequence() => return Some(known.clone()),
            _ => {}
        }
        let mut arrival = Arrival {
            from: departure.from.clone(),
            to: departure.to.clone(),
            epoch: departure.epoch,
            renames: departure.renames,
            device: departure.device,
            refusal: String::new(),
        };
        match self.admit(departure, 0) {
            Ok(admitted) => self.arrive(departure, &admitted),
            Err(failure) => arrival.refusal = failure.message,
        }
        self.push(Fact::ArrivalDecided(arrival.clone()));
        Some(arrival)
    }

    /// Checks the new name, the properties, and that the district still has capacity after `expected` other devices
    /// have arrived.
    pub(super) fn admit(&self, departure: &Departure, expected: u32) -> Result<AdmittedDevice<'a>, Failure> {
        let name = DeviceName::from_short(&departure.to).map_err(|error| Failure::invalid("to", error.to_string()))?;
        let kind: &Kind = self.catalog.kind(&departure.kind).ok_or_else(|| Failure::kind_not_found(&departure.kind))?;
        self.check_name_is_free(departure)?;
        self.new_properties(departure, kind).map_err(|text| Failure::invalid("properties", text))?;
        let devices_max = self.limits.district_devices_max;
        let count = self.scratch.header().map_or(0, |header| header.count_of(kind.class, name.district()));
        if departure.new_district().is_some() && count.saturating_add(expected) >= devices_max {
            let text = format!("district `{}` would have more than {devices_max} devices, its limit", name.district());
            return Err(Failure::new(FailureReason::Limit, text));
        }
        let number =
            self.next_number(&name, kind, u32::MAX).map_err(|text| Failure::new(FailureReason::Limit, text))?;
        Ok(AdmittedDevice { device: DeviceNumber(number), kind })
    }

    /// Checks that no other device has or had the new name. A device may return to a name that it has left itself.
    fn check_name_is_free(&self, departure: &Departure) -> Result<(), Failure> {
        let name = &departure.to;
        if self.scratch.device_named(name).is_some() {
            return Err(Failure::new(FailureReason::Conflict, format!("`{name}` exists: choose another name")));
        }
        if self.scratch.has_former_names(name) {
            let text = format!("gateways of a retired device are led to `{name}`: choose another name, or free it");
            return Err(Failure::new(FailureReason::Conflict, text));
        }
        let Some(earlier) = self.scratch.departure(name) else { return Ok(()) };
        let mut former_names = departure.copy.iter().flat_map(|copy| &copy.former_names);
        if former_names.any(|former| former.name == *name && former.device == earlier.device) {
            return Ok(());
        }
        let text = format!("`{name}` is a former name of another device: choose another name");
        Err(Failure::new(FailureReason::Conflict, text))
    }

    fn new_properties(&self, departure: &Departure, kind: &Kind) -> Result<Changes, String> {
        let properties = departure.copy.as_ref().map(|copy| copy.properties.clone()).unwrap_or_default();
        let registration = message::DeviceRegistration { name: departure.to.clone(), properties, ..Default::default() };
        self.property_changes(kind, &registration, self.scratch.device_named(&departure.to))
    }

    pub(super) fn arrive(&mut self, departure: &Departure, admitted: &AdmittedDevice<'_>) {
        let AdmittedDevice { device, kind } = *admitted;
        let Some(copy) = &departure.copy else { return };
        let Some(record) = &copy.record else { return };
        let streams = self.scratch.departure(&departure.to).map(|earlier| earlier.streams.clone()).unwrap_or_default();
        // A device that left its shard before that had ids gets the id that it would have got there.
        let id = DeviceId::from_message(record.id).or_else(|| id_by_first_name(&copy.former_names));
        self.push(Fact::DeviceRegistered(message::DeviceRegistered {
            device: device.0,
            id: DeviceId::to_message(id),
            name: departure.to.clone(),
            kind: departure.kind.clone(),
            ..record.description().into()
        }));
        // A value that a service has derived is only copied together with the item that it follows from. Nothing would
        // update the others.
        let moving = MOVING_ITEMS.iter().filter(|moving| copy.items.contains_key(moving.service));
        let derived: Vec<&str> = moving.flat_map(|moving| moving.derived).map(|key| key.name).collect();
        let is_copied = |number: AttributeNumber| {
            kind.attribute(number).is_none_or(|it| !it.derived || it.is_computed() || derived.contains(&&*it.name))
        };
        self.push(Fact::DeviceArrived(message::DeviceArrived {
            device: device.0,
            former_names: copy.former_names.clone(),
            earlier_labels: record.earlier_labels.clone(),
            recent: RecentPage::decode(&copy.recent).map(|page| page.export(0, &is_copied)).unwrap_or_default(),
            releases: record.releases.clone(),
            expired_holds: record.expired_holds.clone(),
            had_session: record.session_us != 0,
            items: copy.items.clone(),
        }));
        self.adopt_values(device, &record.desired);
        // The services of the new district have not set the safe states that the device brings along.
        if departure.new_district().is_some() {
            self.restore_safe_states(device, &self.safe_states_of_kind(device));
        }
        self.set_new_properties(device, departure, kind);
        self.prepare_price_choice(device);
        self.attach_returned(device, streams);
        // A connector that has just listed its devices may have missed this one, which was between two shards.
        if record.binding.is_some() {
            self.announce_binding(device);
        }
    }

    /// Sets the properties that a move states, such as references whose text depends on the device's district.
    pub(super) fn set_new_properties(&mut self, device: DeviceNumber, departure: &Departure, kind: &Kind) {
        if let Ok(changes) = self.new_properties(departure, kind)
            && !changes.is_empty()
        {
            self.write_desired_after_move(device, Some(&departure.from), &changes.set, &changes.ended);
        }
    }

    /// Copies a moved device's desired values to its new twin. Then ends those that services have set, so that the
    /// device returns to local control or to its safe state.
    fn adopt_values(&mut self, device: DeviceNumber, values: &[message::DesiredAttribute]) {
        if values.is_empty() {
            return;
        }
        let copied = message::DesiredChanged { device: device.0, set: values.to_vec(), ..Default::default() };
        self.push(Fact::DesiredChanged(copied));
        for desired in values.iter().filter_map(DesiredValue::from_message).filter(DesiredValue::is_of_service) {
            self.release_now(device, &desired);
        }
    }

    /// When a device moves back to a former name, attaches it to the gateway streams that it had under that name. Those
    /// gateways may never have learned that the device had moved.
    fn attach_returned(&mut self, device: DeviceNumber, streams: Vec<bytes::Bytes>) {
        for stream in streams {
            let known = StreamId::from_message(&stream).and_then(|id| self.scratch.stream(id));
            if known.is_some_and(|known| self.may_report(known.rights(), device) && self.fits_binding(device, known)) {
                let opened = message::SessionsOpened { stream, device: vec![device.0], keeps_earlier: true };
                self.push(Fact::SessionsOpened(opened));
                self.effects.push(Effect::Activate(device));
            }
        }
    }
}
