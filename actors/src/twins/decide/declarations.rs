//! Guards the label with which an admin declares a device not personal.

use std::borrow::Cow;

use kvarter_conventions::NOT_PERSONAL_LABEL;

use crate::message::{self, DeviceRegistration, LabelErased, RegisterDevices, fact::Fact};
use crate::twins::decide::Decider;
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

/// Number of labels that one log entry removes, which bounds its size.
const REMOVALS_PER_ENTRY: usize = 200;

impl ShardState {
    pub(crate) fn has_unguarded_declarations(&self, catalog: &Catalog) -> bool {
        catalog.knows(SAFE_DEFAULTS_VERSION) && !self.header().is_some_and(|header| header.guards_declarations)
    }
}

impl Decider<'_> {
    /// Removes the labels from before cluster version 13, which a leader of an earlier release let any engineer set.
    /// This happens once in each shard, and may take several log entries.
    pub fn guard_declarations(&mut self) {
        if !self.scratch.has_unguarded_declarations(self.catalog) {
            return;
        }
        let removals: Vec<Fact> = removals(&self.scratch).take(REMOVALS_PER_ENTRY).collect();
        let is_complete = removals.len() < REMOVALS_PER_ENTRY;
        for removal in removals {
            self.push(removal);
        }
        if is_complete {
            self.push(Fact::DeclarationsGuarded(message::DeclarationsGuarded {}));
        }
    }

    /// Adds the label to each registration that leaves it out, since gateways and lists do not know of it.
    pub(super) fn with_kept_declarations<'r>(&self, mut request: Cow<'r, RegisterDevices>) -> Cow<'r, RegisterDevices> {
        for index in 0..request.devices.len() {
            let device = &request.devices[index];
            let stored = self.scratch.device_named(&device.name).and_then(|twin| twin.labels().get(NOT_PERSONAL_LABEL));
            if let (None, Some(group)) = (device.labels.get(NOT_PERSONAL_LABEL), stored) {
                request.to_mut().devices[index].labels.insert(NOT_PERSONAL_LABEL.to_owned(), group.clone());
            }
        }
        request
    }

    /// Refuses a declaration while a node of an earlier release could lead the shard, and let anybody change it.
    /// Only `erasure/declarations.rs` ends a declaration, since that removes its copies too.
    pub(super) fn check_declaration(&self, device: &DeviceRegistration) -> Result<(), String> {
        if device.labels.get(NOT_PERSONAL_LABEL).is_some_and(String::is_empty) {
            return Err(format!("to remove the label `{NOT_PERSONAL_LABEL}`, run `kvarter twin declare personal`"));
        }
        let known = self.scratch.device_named(&device.name);
        if device.changes_declaration(known) && !self.catalog.knows(SAFE_DEFAULTS_VERSION) {
            return Err(self.catalog.refusal("devices that are declared not personal", SAFE_DEFAULTS_VERSION));
        }
        Ok(())
    }
}

/// Returns a fact that removes the label for each device that has it. Retired devices keep their labels for their history.
fn removals(state: &ShardState) -> impl Iterator<Item = Fact> {
    let registered = state.devices(DeviceNumber(0)).filter(|twin| twin.labels().contains_key(NOT_PERSONAL_LABEL));
    let registered = registered.map(|twin| {
        let mut described = message::DeviceRegistered {
            device: twin.number().0,
            name: twin.name().to_owned(),
            kind: twin.kind().to_owned(),
            class: twin.twin.identity.class.to_message(),
            ..twin.description().into()
        };
        described.labels.remove(NOT_PERSONAL_LABEL);
        Fact::DeviceRegistered(described)
    });
    let retired = state.retired_lives().filter(|life| life.labels.contains_key(NOT_PERSONAL_LABEL));
    let retired = retired.map(|life| {
        let name = life.last_name().to_owned();
        Fact::LabelErased(LabelErased { name, id: life.id, key: NOT_PERSONAL_LABEL.to_owned() })
    });
    registered.chain(retired)
}

impl DeviceRegistration {
    /// Whether it sets, changes or removes the declaration of the `known` twin. A new twin inherits none.
    pub(crate) fn changes_declaration(&self, known: Option<TwinRef<'_>>) -> bool {
        self.labels.get(NOT_PERSONAL_LABEL) != known.and_then(|twin| twin.labels().get(NOT_PERSONAL_LABEL))
    }
}
