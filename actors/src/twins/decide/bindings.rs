//! Binds devices to connectors, and gives them from one connector to another.
//!
//! A bound device is attached only to streams of its connector, so no other gateway gets its orders. To change the
//! connector of a device that can be steered, the binding first names its successor in `next`. The old connector sees
//! that, stops writing to the device, and *yields* it, which makes `next` the binding. If the old connector cannot do
//! that, a person confirms that it has stopped. It is then listed in `previous` until it yields the device after all.
//!
//! [`addresses`] keeps a binding's address in step with the device's sensor and labels, and [`handover`] has the checks
//! for a change of the connector or the address. [`claimants`] decides which connectors may bind a device by themselves.
//! [`plants`] keeps what a connector must remember of a plant.

mod addresses;
mod claimants;
mod handover;
mod plants;

use std::collections::BTreeSet;

use kvarter_access::{Permission, Rights};
use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::district_of_short;

pub(super) use self::addresses::{check_new_sensor, check_registration};
use self::addresses::{inherits_address, may_readdress, with_address, with_tag};
use self::claimants::check_claimant;
use self::handover::{check_new_address, with_previous};
use crate::message::{self, BindingAction, BindingState, ChangeBindings, ConnectorBinding, Failure, FailureReason};
use crate::message::{fact::Fact, shard_reply::Reply};
use crate::twins::decide::Decider;
use crate::twins::state::Stream;
use crate::{DeviceNumber, StreamId, TwinRef};

/// Maximum number of devices in one request.
const DEVICES_MAX: usize = 1_000;
/// Maximum size of the texts in a binding's address together. Twins are stored in pages of bounded size.
const ADDRESS_BYTES_MAX: usize = 1_024;
/// Maximum number of points of one device.
const POINTS_MAX: usize = 256;

/// Whether the device's connector has caused a change of its binding, or has yet to learn of it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ChangedBy {
    ItsConnector,
    Others,
    /// Like `Others`, but the earlier address was mistyped, and never the device's.
    Correction,
    /// Like `Others`, for the news that the present address began at this time.
    Backdating(i64),
}

impl Decider<'_> {
    pub(super) fn change_bindings(&mut self, request: &ChangeBindings, rights: &Rights) -> Result<Reply, Failure> {
        if request.devices.len() > DEVICES_MAX {
            let text = format!("{} devices in one request, at most {DEVICES_MAX} are allowed", request.devices.len());
            return Err(Failure::invalid("devices", text));
        }
        let mut outcomes = Vec::new();
        for message::NamedBinding { name, binding } in &request.devices {
            let asked = binding.clone().unwrap_or_default();
            let warning = self.required_device(name).ok().and_then(|twin| handover::warning(twin, &asked));
            let result = check_size(&asked).and_then(|()| match request.action() {
                BindingAction::Bind => self.bind(name, asked, request, rights),
                BindingAction::Claim => self.claim(name, asked, rights),
                BindingAction::Yield => self.yield_device(name, &asked.connector, rights),
                BindingAction::Declare => self.amend(name, &asked.connector, rights, |it| it.points = asked.points),
                BindingAction::NameRivals => self.amend(name, &asked.connector, rights, |it| it.rival = asked.rival),
                BindingAction::DeclareMissingInputs => {
                    self.declare_missing_inputs(name, &asked.connector, asked.missing_inputs, rights)
                }
                BindingAction::RecordPlants => self.record_plant(name, asked, rights),
                BindingAction::ConfirmPlants => self.confirm_plant(name, request.confirmed, rights),
                BindingAction::Unspecified => Err(Failure::invalid("action", "it is missing")),
            });
            outcomes.push(match result {
                Ok(state) => {
                    message::BindingOutcome { state: state.into(), failure: None, warning: warning.unwrap_or_default() }
                }
                Err(failure) => message::BindingOutcome {
                    state: BindingState::Refused.into(),
                    failure: Some(failure),
                    warning: String::new(),
                },
            });
        }
        Ok(Reply::BindingsChanged(message::BindingsChanged { outcomes }))
    }

    /// Gives a device to the connector in `asked`, on behalf of a person.
    fn bind(
        &mut self,
        name: &str,
        asked: ConnectorBinding,
        request: &ChangeBindings,
        rights: &Rights,
    ) -> Result<BindingState, Failure> {
        self.authorization(rights).twin(name, Permission::Configure)?;
        let twin = self.required_device(name)?;
        let kind = self.kind_of(twin)?;
        let wanted = completed(asked, twin.binding());
        let changes_owner = match twin.binding() {
            Some(present) => wanted.as_ref().is_none_or(|wanted| wanted.owner() != present.owner()),
            None => wanted.as_ref().is_some_and(|wanted| twin.streams().any(|(_, it)| !wanted.keeps_stream(it))),
        };
        if wanted.as_ref() != twin.binding()
            && (twin.binding().is_some() || changes_owner || twin.is_held_by_person(kind))
        {
            self.authorization(rights).check_rebinding(name)?;
        }
        if changes_owner {
            handover::check(twin, kind, wanted.as_ref(), request)?;
        } else if let Some(wanted) = &wanted {
            check_new_address(twin, kind, wanted).map_err(|cause| Failure::new(FailureReason::Conflict, cause))?;
        }
        let may_be_steered = kind.is_steerable() && twin.twin.session_us != 0;
        let can_yield = twin.open_sessions().any(|(_, stream)| stream.is_connector);
        let (state, binding) = match wanted {
            Some(next) if changes_owner && may_be_steered && !request.confirmed => {
                let Some(present) = twin.binding().filter(|_| can_yield) else { return Ok(BindingState::Unconfirmed) };
                (BindingState::Waiting, Some(ConnectorBinding { next: Some(Box::new(next)), ..present.clone() }))
            }
            wanted => (BindingState::Done, wanted.map(|wanted| with_previous(wanted, twin))),
        };
        if !request.dry_run {
            self.store_binding(twin.number(), binding, ChangedBy::Others);
        }
        Ok(state)
    }

    /// Binds an unbound device to the calling connector, or updates the address and delay of one that it has.
    fn claim(&mut self, name: &str, asked: ConnectorBinding, rights: &Rights) -> Result<BindingState, Failure> {
        let twin = self.device_to_attach(name, rights)?.as_device()?;
        let mut binding = match self.own_binding(twin, &asked.connector, rights)? {
            Some(present) => present,
            // People choose connectors by name, so a gateway must not use one from a district that is not its own.
            None if !rights.allows_in(Permission::Report, district_of_short(&asked.connector)) => {
                return Ok(BindingState::Contested);
            }
            None => {
                check_claimant(twin, &asked.connector)?;
                if self.is_contested(twin, &asked) {
                    return Ok(BindingState::Contested);
                }
                asked.owner()
            }
        };
        // An admin's credential needs no rights from a binding, and is often replaced by a client of its own later.
        if !rights.is_unrestricted {
            binding.client.clone_from(&self.caller);
        }
        binding.protocol.clone_from(&asked.protocol);
        // A connector reports its own status without delay.
        if twin.kind() != kinds::Connector::NAME {
            binding.expected_delay_s = asked.expected_delay_s;
        }
        if binding.has_tag() {
            binding = with_tag(binding, &asked.address_label, twin);
        } else if may_readdress(&binding, &asked) {
            binding = with_address(binding, asked);
        }
        let replaces_client = twin.binding().is_some_and(|it| !it.client.is_empty() && it.client != binding.client);
        if replaces_client {
            self.store_binding(twin.number(), Some(with_previous(binding, twin)), ChangedBy::Others);
        } else {
            self.store_binding(twin.number(), Some(binding), ChangedBy::ItsConnector);
        }
        Ok(BindingState::Done)
    }

    /// Whether another gateway serves the unbound device or may return to it, so that a person has to decide who gets it.
    fn is_contested(&self, twin: TwinRef<'_>, asked: &ConnectorBinding) -> bool {
        twin.streams().any(|(_, stream)| {
            let has_other_client = *stream.client != *self.caller;
            if asked.names(stream) {
                return stream.is_open && has_other_client;
            }
            // A closed stream without a name may be one of this connector, which a release before 0.3.0 has stored.
            stream.is_open || has_other_client || !stream.gateway.is_empty()
        })
    }

    /// Records that `connector` no longer writes to a device that a person has given to another one.
    fn yield_device(&mut self, name: &str, connector: &str, rights: &Rights) -> Result<BindingState, Failure> {
        let present_name = self.scratch.renamed_from(name).map_or(name, TwinRef::name);
        let twin = self.authorization(rights).twin(present_name, Permission::Read);
        let twin =
            twin.map_err(|failure| Failure { is_denial: failure.is_denial, ..Failure::device_not_found(name) })?;
        let Some(binding) = twin.binding() else { return Ok(BindingState::Done) };
        let is_caller = |owner: &ConnectorBinding| self.is_called_by(twin, owner, connector, rights);
        let mut settled = match &binding.next {
            Some(next) if is_caller(binding) => ConnectorBinding::clone(next),
            _ => binding.clone(),
        };
        settled.previous = binding.previous.iter().filter(|previous| !is_caller(previous)).cloned().collect();
        self.store_binding(twin.number(), Some(settled), ChangedBy::Others);
        Ok(BindingState::Done)
    }

    /// Stores which promised attributes one of the calling connector's devices has never delivered.
    fn declare_missing_inputs(
        &mut self,
        name: &str,
        connector: &str,
        mut inputs: Vec<String>,
        rights: &Rights,
    ) -> Result<BindingState, Failure> {
        let kind = self.kind_of(self.device_to_attach(name, rights)?)?;
        let mut seen = BTreeSet::new();
        inputs.retain(|input| seen.insert(input.clone()));
        if inputs.iter().any(|input| kind.attribute_named(input).is_none()) {
            return Err(Failure::invalid("attributes", format!("they must be attributes of the kind `{}`", kind.name)));
        }
        self.amend(name, connector, rights, |binding| binding.missing_inputs = inputs)
    }

    /// Applies `change` to the binding of one of the calling connector's devices.
    fn amend(
        &mut self,
        name: &str,
        connector: &str,
        rights: &Rights,
        change: impl FnOnce(&mut ConnectorBinding),
    ) -> Result<BindingState, Failure> {
        let twin = self.device_to_attach(name, rights)?;
        let Some(mut binding) = self.own_binding(twin, connector, rights)? else {
            return Err(Failure::new(FailureReason::Conflict, format!("`{name}` is not bound: claim it first")));
        };
        change(&mut binding);
        self.store_binding(twin.number(), Some(binding), ChangedBy::ItsConnector);
        Ok(BindingState::Done)
    }

    /// Returns the device's binding, if it has one. Fails unless the caller, which goes by the name `connector`, owns it.
    fn own_binding(
        &self,
        twin: TwinRef<'_>,
        connector: &str,
        rights: &Rights,
    ) -> Result<Option<ConnectorBinding>, Failure> {
        match twin.binding() {
            Some(other) if !self.is_called_by(twin, other, connector, rights) => {
                Err(bound_to_other(twin.name(), other))
            }
            own => Ok(own.cloned()),
        }
    }

    /// Whether the caller, which goes by the name `connector`, is the owner of `binding`.
    fn is_called_by(&self, twin: TwinRef<'_>, binding: &ConnectorBinding, connector: &str, rights: &Rights) -> bool {
        binding.connector == connector && twin.accepts_client(binding, &self.caller, rights)
    }

    /// Refuses to attach a bound device to a stream of any other gateway.
    pub(super) fn check_binding(&self, twin: TwinRef<'_>, stream: StreamId, rights: &Rights) -> Result<(), Failure> {
        let Some((binding, stream)) = twin.binding().zip(self.scratch.stream(stream)) else { return Ok(()) };
        if binding.names(stream) && twin.accepts_client(binding, &stream.client, rights) {
            return Ok(());
        }
        Err(bound_to_other(twin.name(), binding))
    }

    /// Whether `stream` may be attached to the device without having asked for that.
    pub(super) fn fits_binding(&self, device: DeviceNumber, stream: &Stream) -> bool {
        let Some(twin) = self.scratch.device(device) else { return false };
        twin.binding().is_none_or(|binding| binding.keeps_stream(stream))
    }

    /// Makes connectors list their devices again, because one of them may have an outdated idea of this one.
    pub(super) fn announce_binding(&mut self, device: DeviceNumber) {
        let binding = self.scratch.device(device).and_then(|twin| twin.description().binding);
        self.push(Fact::BindingChanged(message::BindingChanged { device: device.0, binding, raises_revision: true }));
    }

    /// Stores a binding. If its owner is new, detaches the device from the streams of other gateways.
    fn store_binding(&mut self, device: DeviceNumber, mut binding: Option<ConnectorBinding>, changed_by: ChangedBy) {
        let Some(twin) = self.scratch.device(device) else { return };
        // An override on site outlasts a change of the connector.
        if let Some(binding) = binding.as_mut().filter(|binding| binding.plant.is_none()) {
            binding.plant = twin.plant_record().cloned().map(Box::new);
        }
        if let Some(binding) = &mut binding {
            self.date_address(binding, twin, changed_by);
        }
        if twin.binding() == binding.as_ref() {
            return;
        }
        let keeps_owner = twin.binding().map(ConnectorBinding::owner) == binding.as_ref().map(ConnectorBinding::owner);
        let raises_revision = changed_by != ChangedBy::ItsConnector;
        let binding = binding.map(Box::new);
        self.push(Fact::BindingChanged(message::BindingChanged { device: device.0, binding, raises_revision }));
        if keeps_owner {
            return;
        }
        let streams = self.scratch.device(device).into_iter().flat_map(TwinRef::streams);
        let foreign: Vec<_> =
            streams.filter(|(_, stream)| !self.fits_binding(device, stream)).map(|(id, _)| id).collect();
        for stream in foreign {
            self.detach(stream, &[device].into());
        }
    }
}

/// Returns the binding that a person has asked for. What they have left out is taken from the `present` binding. Returns
/// `None` if they remove the binding.
fn completed(asked: ConnectorBinding, present: Option<&ConnectorBinding>) -> Option<ConnectorBinding> {
    if asked.connector.is_empty() && asked.client.is_empty() {
        return None;
    }
    let Some(present) = present else { return Some(asked) };
    let is_same_owner =
        asked.connector == present.connector && (asked.client.is_empty() || asked.client == present.client);
    let mut kept = if is_same_owner {
        ConnectorBinding { next: None, ..present.clone() }
    } else if inherits_address(&asked, present) {
        with_address(asked.clone(), present.clone())
    } else {
        asked.clone()
    };
    kept.address_parts.extend(asked.address_parts);
    if asked.address.is_empty() || asked.address == kept.address {
        return Some(kept);
    }
    Some(ConnectorBinding { address: asked.address, address_label: String::new(), ..kept })
}

fn check_size(binding: &ConnectorBinding) -> Result<(), Failure> {
    let parts = binding.address_parts.iter().flat_map(|(name, value)| [name, value]);
    let ConnectorBinding { address, address_district, address_label, client, protocol, .. } = binding;
    let texts = parts.chain([address, address_district, address_label, client, protocol]);
    if texts.map(String::len).sum::<usize>() > ADDRESS_BYTES_MAX {
        return Err(Failure::invalid("address", format!("an address has at most {ADDRESS_BYTES_MAX} bytes")));
    }
    if binding.points.len() > POINTS_MAX {
        return Err(Failure::invalid("points", format!("a device has at most {POINTS_MAX} points")));
    }
    Ok(())
}

fn bound_to_other(name: &str, binding: &ConnectorBinding) -> Failure {
    let owner = match (binding.connector.as_str(), binding.client.as_str()) {
        ("", client) => format!("`{client}`"),
        (connector, "") => format!("the connector `{connector}`"),
        (connector, client) => format!("the connector `{connector}` of `{client}`"),
    };
    let text =
        format!("`{name}` is bound to {owner}, so no other gateway may serve it: see `kvarter twin bind --help`");
    Failure::new(FailureReason::Conflict, text)
}
