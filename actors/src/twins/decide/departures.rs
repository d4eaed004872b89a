//! The steps of a device move that run in the source shard: removing the twin, handling the destination's answer, and
//! freeing the old name.
//!
//! The first step is called the departure. It retires the twin without handing the device back to its local control,
//! and keeps a copy of the twin. [`super::arrivals`] creates the new twin from that copy. A device that stays in its
//! district needs none of these steps: see [`super::renames`].

use kvarter_access::{Permission, Rights};
use kvarter_control::{MOVING_ITEMS, service_name};
use kvarter_conventions::{FORMER_NAMES_MAX, InDistrict as _, district_of_short};

use crate::message::{self, Arrival, Departure, DeviceMove, Failure, FailureReason, MoveOutcome};
use crate::message::{fact::Fact, shard_reply::Reply};
use crate::twins::decide::Decider;
use crate::twins::state::CommandState;
use crate::{DesiredValue, DeviceNumber, StreamId, TwinRef};

impl Decider<'_> {
    pub(super) fn depart_devices(&mut self, request: &message::DepartDevices, rights: &Rights) -> Reply {
        let mut outcomes = Vec::new();
        for asked in &request.moves {
            let mut outcome = self.check_departure(asked, request.dry_run, rights).unwrap_or_else(MoveOutcome::failed);
            if !request.dry_run
                && let Some(departure) = outcome.new_departure()
            {
                if !is_rename(asked) {
                    self.depart(departure.clone());
                } else if let Err(failure) = self.rename(departure, rights) {
                    outcome.failure = Some(failure);
                }
            }
            outcomes.push(outcome);
        }
        Reply::MoveOutcomes(message::MoveOutcomes { outcomes })
    }

    fn check_departure(&self, asked: &DeviceMove, is_dry_run: bool, rights: &Rights) -> Result<MoveOutcome, Failure> {
        let authorization = self.authorization(rights);
        if let Some(earlier) = authorization.visible_departure(&asked.from).filter(|earlier| earlier.to == asked.to) {
            authorization.check_move(earlier.access_target(), &asked.to)?;
            let departure = Some(Departure { copy: None, ..earlier.clone() });
            return Ok(MoveOutcome { is_repeated: true, departure, ..MoveOutcome::default() });
        }
        authorization.twin(&asked.from, Permission::Read)?;
        let twin = self.required_device(&asked.from)?;
        authorization.check_move(twin.access_target(), &asked.to)?;
        authorization.check_removal(twin, "moving or renaming")?;
        authorization.check_moved_member(twin, Some(&asked.to))?;
        check_stays_in_town(asked)?;
        check_has_room_for_name(twin)?;
        if is_rename(asked) {
            return Ok(MoveOutcome { departure: Some(self.departure_of(twin, asked)), ..MoveOutcome::default() });
        }
        check_can_leave(twin)?;
        if !is_dry_run {
            self.check_holds_are_confirmed(twin, asked)?;
        }
        Ok(MoveOutcome {
            holds: twin.holds(self.kind_of(twin)?).map(DesiredValue::to_message).collect(),
            handed_back: twin
                .desired_values()
                .iter()
                .filter(|desired| desired.is_of_service())
                .map(DesiredValue::to_message)
                .collect(),
            departure: Some(self.departure_of(twin, asked)),
            ..MoveOutcome::default()
        })
    }

    fn check_holds_are_confirmed(&self, twin: TwinRef<'_>, asked: &DeviceMove) -> Result<(), Failure> {
        let confirmed: Vec<DesiredValue> =
            asked.confirmed_holds.iter().filter_map(DesiredValue::from_message).collect();
        let is_confirmed =
            |hold: &DesiredValue| confirmed.iter().any(|it| it.place() == hold.place() && it.value == hold.value);
        let kind = self.kind_of(twin)?;
        let Some(hold) = twin.holds(kind).find(|hold| !is_confirmed(hold)) else { return Ok(()) };
        let attribute = kind.attribute(hold.attribute).map_or("", |attribute| &attribute.name);
        let text =
            format!("`{attribute}` of `{}` is held: confirm that the hold comes along, or release it", twin.name());
        Err(Failure::new(FailureReason::Conflict, text))
    }

    fn departure_of(&self, twin: TwinRef<'_>, asked: &DeviceMove) -> Departure {
        let mut former_names = twin.names_until(self.now.0);
        if let Some(left) = former_names.last_mut() {
            left.merged = asked.merges && !is_rename(asked) && self.catalog.knows(crate::version::STATED_USE_VERSION);
        }
        let copy = message::TwinCopy { former_names, properties: asked.properties.clone(), ..Default::default() };
        Departure {
            from: twin.name().to_owned(),
            to: asked.to.clone(),
            device: twin.number().0,
            kind: twin.kind().to_owned(),
            labels: twin.labels().clone(),
            binding: twin.binding().map(|binding| Box::new(binding.owner())),
            time_us: self.now.0,
            copy: Some(Box::new(copy)),
            epoch: self.scratch.epoch().0,
            renames: self.scratch.header().map_or(0, |header| header.renames),
            streams: twin.twin.sessions().map(StreamId::to_message).collect(),
        }
    }

    fn depart(&mut self, mut departure: Departure) {
        let device = DeviceNumber(departure.device);
        for moving in MOVING_ITEMS {
            let service = service_name(district_of_short(&departure.from), moving.service);
            let item = self.scratch.item(&service, device).map(|item| (moving.service.to_owned(), item.clone()));
            departure.copy.get_or_insert_default().items.extend(item);
        }
        self.push(Fact::DeviceDeparted(departure));
        self.retire(device);
    }

    pub(super) fn settle_moves(&mut self, request: &message::SettleMoves) -> Reply {
        for arrival in &request.arrivals {
            self.repeat_lost_departure(arrival);
            let is_awaited =
                |departure: &&Departure| departure.is_pending() && departure.sequence() == arrival.sequence();
            let Some(departure) = self.scratch.departure(&arrival.from).filter(is_awaited) else { continue };
            if arrival.is_refused() {
                self.take_back(departure.clone());
            } else {
                self.push(Fact::MoveSettled(message::MoveSettled { name: arrival.from.clone() }));
            }
        }
        Reply::Done(message::Done::default())
    }

    /// Retires the old twin of a moved device again if a restore has brought it back. A backup may contain this shard
    /// from before the move, and the destination shard from after it.
    fn repeat_lost_departure(&mut self, arrival: &Arrival) {
        let Some(twin) = self.scratch.device_named(&arrival.from) else { return };
        if twin.number().0 == arrival.device && !arrival.is_refused() {
            let asked = DeviceMove { to: arrival.to.clone(), ..DeviceMove::default() };
            let departure =
                Departure { epoch: arrival.epoch, renames: arrival.renames, ..self.departure_of(twin, &asked) };
            self.depart(departure);
        }
    }

    /// Undoes a device move that the destination refused, by recreating the twin under its old name. If that fails, the
    /// move stays pending and this is retried.
    fn take_back(&mut self, mut departure: Departure) {
        departure.to.clone_from(&departure.from);
        departure.copy.get_or_insert_default().properties.clear();
        if let Ok(admitted) = self.admit(&departure, 0) {
            self.arrive(&departure, &admitted);
        }
    }

    pub(super) fn free_name(&mut self, request: &message::FreeName) -> Result<Reply, Failure> {
        let name = &request.name;
        let position = match self.scratch.departure(name) {
            Some(departure) if departure.is_pending() => return Err(departure.refusal()),
            None if self.scratch.device_named(name).is_some() => {
                return Err(Failure::invalid("name", format!("`{name}` is in use: only a former name can be freed")));
            }
            None if !self.scratch.has_former_names(name) => None,
            _ => Some(self.push(Fact::NameFreed(message::NameFreed { name: name.clone() }))),
        };
        Ok(Reply::Done(message::Done { position, ..Default::default() }))
    }
}

impl MoveOutcome {
    pub(crate) fn failed(failure: Failure) -> Self {
        Self { failure: Some(failure), ..Self::default() }
    }

    /// The departure to perform, or `None` if the move was refused or the device has already left.
    pub(crate) fn new_departure(&self) -> Option<&Departure> {
        if self.failure.is_some() || self.is_repeated { None } else { self.departure.as_ref() }
    }
}

/// Refuses to move a real device into a district that is reserved for drills, where it would raise no alarms.
fn check_stays_in_town(asked: &DeviceMove) -> Result<(), Failure> {
    if asked.to.counts_for_town() || !asked.from.counts_for_town() {
        return Ok(());
    }
    let district = district_of_short(&asked.to);
    let text = format!("`{district}` is reserved for drills, and its devices raise no alarms: choose another district");
    Err(Failure::invalid("moves", text))
}

fn check_has_room_for_name(twin: TwinRef<'_>) -> Result<(), Failure> {
    if twin.former_names().len() < FORMER_NAMES_MAX {
        return Ok(());
    }
    let text = format!("`{}` has been moved {FORMER_NAMES_MAX} times, its limit", twin.name());
    Err(Failure::new(FailureReason::Limit, text))
}

/// Refuses to replace the twin of a device while a repair or a command depends on it.
fn check_can_leave(twin: TwinRef<'_>) -> Result<(), Failure> {
    let name = twin.name();
    // The device was taken out of service as part of a whole station. Refuse the move, because the station would later
    // be put back in service without this device.
    if twin.station_under_repair().is_some() {
        let text = format!("`{name}` is out of service with its station: move it after the repair");
        return Err(Failure::new(FailureReason::Conflict, text));
    }
    // Refuse the move while a command may still be answered. The answer would find no twin, so the values that the
    // command set on the device would never be tracked or ended.
    let may_be_answered = |command: &&message::CommandRecord| {
        command.service.is_empty() || command.state == CommandState::Delivered.to_message() || twin.connectivity().0
    };
    let Some(command) = twin.open_commands().find(may_be_answered) else { return Ok(()) };
    let text = format!("`{name}` has the open command `{}`: wait for its answer or its deadline", command.id);
    Err(Failure::new(FailureReason::Conflict, text))
}

/// Whether a move stays in its district, and so keeps the twin.
fn is_rename(asked: &DeviceMove) -> bool {
    district_of_short(&asked.from) == district_of_short(&asked.to)
}
