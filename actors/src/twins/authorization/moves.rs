//! Checks the rights to move a device, and to see where a device has moved.

use std::borrow::Cow;
use std::cell::LazyCell;

use kvarter_access::{Permission, Target};

use super::{Authorization, forbidden, name_unavailable, require};
use crate::TwinRef;
use crate::message::{self, Departure, Failure, shard_request::Request};

impl<'a> Authorization<'a> {
    /// Returns the record of the move away from `name`, if the caller was allowed to read the twin that moved.
    pub(crate) fn visible_departure(self, name: &str) -> Option<&'a Departure> {
        let departure = self.state.departure(name)?;
        let may_read = self.rights.allows(Permission::Read, departure.access_target());
        (may_read || departure.is_bound_to(self.rights)).then_some(departure)
    }

    /// Addresses a request about an existing command to the present name of its device, if the caller may read that
    /// device. The name of a command contains that of its device, and has to stay valid after a rename.
    pub(crate) fn follow_command(self, request: &Request) -> Cow<'_, Request> {
        let (Request::IssueCommand(message::IssueCommand { name, id, .. })
        | Request::ReadCommand(message::ReadCommand { name, id })
        | Request::CancelCommand(message::CancelCommand { name, id })
        | Request::UndoCommand(message::UndoCommand { name, id })) = request
        else {
            return Cow::Borrowed(request);
        };
        let is_meant = |twin: &TwinRef<'_>| {
            twin.command(id).is_some() && self.rights.allows(Permission::Read, twin.access_target())
        };
        let Some(twin) = self.state.renamed_from(name).filter(is_meant) else { return Cow::Borrowed(request) };
        let mut request = request.clone();
        if let Request::IssueCommand(message::IssueCommand { name, .. })
        | Request::ReadCommand(message::ReadCommand { name, .. })
        | Request::CancelCommand(message::CancelCommand { name, .. })
        | Request::UndoCommand(message::UndoCommand { name, .. }) = &mut request
        {
            twin.name().clone_into(name);
        }
        Cow::Owned(request)
    }

    pub(super) fn without_hidden_move(self, failure: Failure) -> Failure {
        if failure.moved.is_some() && self.visible_departure(&failure.missing).is_none() {
            return Failure { is_denial: true, ..Failure::device_not_found(&failure.missing) };
        }
        failure
    }

    /// Refuses to register a name that a device has moved away from. Otherwise the device's connector would create a
    /// second twin under the old name.
    pub(super) fn check_is_not_forwarded(self, name: &str) -> Result<(), Failure> {
        if self.state.departure(name).is_none() {
            return Ok(());
        }
        Err(self.visible_departure(name).map_or_else(|| name_unavailable(name), Departure::refusal))
    }

    pub(crate) fn check_move(self, before: Target<'_>, to: &str) -> Result<(), Failure> {
        let after = Target { name: to, kind: before.kind, labels: before.labels };
        require(self.rights, Permission::Configure, before)?;
        require(self.rights, Permission::Configure, after)?;
        let Some(permission) = self.rights.gained(before, after) else { return Ok(()) };
        Err(forbidden(format!(
            "the move would give you the permission `{}` for `{to}`: ask an admin",
            permission.name()
        )))
    }

    /// Checks the new name of each move. If another twin has or had that name, the caller must be allowed to read that
    /// twin, since gateways and history identify devices by name.
    pub(crate) fn check_new_names(self, departures: &[Departure]) -> Vec<Result<(), Failure>> {
        if self.rights.allows_for_all_twins(Permission::Read) {
            return vec![Ok(()); departures.len()];
        }
        let retired = LazyCell::new(|| self.state.retired());
        let check = |Departure { to, .. }: &Departure| {
            let other = self.state.device_named(to).map(TwinRef::access_target);
            let other = other.or_else(|| self.state.departure(to).map(Departure::access_target));
            match other.or_else(|| retired.get(to.as_str()).copied()) {
                Some(other) if !self.rights.allows(Permission::Read, other) => Err(name_unavailable(to)),
                _ => Ok(()),
            }
        };
        departures.iter().map(check).collect()
    }

    pub(super) fn check_freeing(self, name: &str) -> Result<(), Failure> {
        if let Some(departure) = self.visible_departure(name) {
            return require(self.rights, Permission::Configure, departure.access_target());
        }
        // A name without a twin needs rights for the whole district, for two reasons. The kind and labels of a retired
        // twin may be forgotten, and a caller with a narrower scope must not be able to distinguish a free name from a
        // hidden twin.
        let has_district = self.rights.allows(Permission::Configure, Target::without_labels(name, ""));
        match self.twin(name, Permission::Configure) {
            Err(failure) if failure.is_denial || !has_district => Err(failure),
            _ => Ok(()),
        }
    }
}
