//! The rules for writing each protected kind of record. Start at [`RULES`]. Pure.
//!
//! Services and the scheduler act on records with the cluster's permissions. So a caller who writes a record that
//! triggers an action must have the permission for that action. Deliberately not here: those actions.

mod data_set;
mod link;
mod ownership;
mod playbook;
mod rota;
mod schedule;
mod trial;
mod voting;
mod warning;
mod write;

use kvarter_access::{Permission, Rights};
use kvarter_cluster::Timestamp;
use kvarter_control::kinds::{self, incident, incident_entry, incident_step};

pub(crate) use self::link::check_is_for_services;
#[cfg(test)]
pub(crate) use self::playbook::read_playbook;
pub use self::schedule::check_may_schedule;
pub(crate) use self::voting::check_may_derive;
pub(crate) use self::write::RecordWrite;
use crate::message::Failure;
use crate::twins::authorization::forbidden;
use crate::twins::state::desired_values::Place;
use crate::{Catalog, Kind, ShardState, TwinRef};

/// What the rules may know besides the write.
#[derive(Clone, Copy)]
pub(crate) struct RecordContext<'a> {
    pub(crate) catalog: &'a Catalog,
    pub(crate) state: &'a ShardState,
    pub(crate) now: Timestamp,
    /// The latest time that the cluster has confirmed by comparing its clocks.
    pub(crate) confirmed: Timestamp,
    /// Empty if the cluster itself writes.
    pub(crate) caller: &'a str,
}

type RightsCheck = fn(&RecordWrite<'_>, &Rights, &ShardState, &Catalog) -> Result<(), String>;

/// The checks of one kind, in the order in which a write meets them.
struct Rules {
    /// Recognises the built-in kind. Its name is not enough, since a town may have an older kind of the same name.
    applies_to: fn(&Kind) -> bool,
    /// What a caller needs besides the permission to edit the record. Services cannot write a kind with this check.
    rights: Option<RightsCheck>,
    /// Why no caller may write or command the record.
    only_cluster: Option<&'static str>,
    /// Checks the values of a registration or a patch, as the caller has written them.
    content: fn(&RecordWrite<'_>, RecordContext<'_>) -> Result<(), String>,
    /// Checks what the write would change. Returns the slots of other desired values that must end with it.
    change: fn(&RecordWrite<'_>, RecordContext<'_>) -> Result<Vec<Place>, Failure>,
    retirement: fn(&Kind, TwinRef<'_>, RecordContext<'_>) -> Result<(), Failure>,
}

const NONE: Rules = Rules {
    applies_to: |_| false,
    rights: None,
    only_cluster: None,
    content: |_, _| Ok(()),
    change: |_, _| Ok(Vec::new()),
    retirement: |_, _, _| Ok(()),
};

const RULES: [Rules; 12] = [
    Rules {
        applies_to: |kind| kind.has(kinds::data_set::PUBLISHED_KIND.key),
        rights: Some(|_, rights, _, _| data_set::check_rights(rights)),
        content: data_set::check,
        ..NONE
    },
    Rules { applies_to: Kind::is_schedule, rights: Some(schedule::check_rights), content: schedule::check, ..NONE },
    Rules {
        applies_to: Kind::is_trial,
        rights: Some(|write, rights, state, _| trial::check_rights(write, rights, state)),
        content: trial::check,
        retirement: |_, record, _| Err(trial::refusal_to_retire(record)),
        ..NONE
    },
    // A rota controls no device, so the permission to edit its record is enough.
    Rules { applies_to: Kind::is_rota, rights: Some(|_, _, _, _| Ok(())), content: rota::check, ..NONE },
    Rules {
        applies_to: |kind| kind.has(playbook::DOCUMENT),
        rights: Some(|write, rights, _, _| playbook::check_rights(write, rights)),
        content: playbook::check,
        ..NONE
    },
    Rules {
        applies_to: |kind| kind.has(kinds::warning::MESSAGE_TYPE.key),
        rights: Some(|_, rights, _, _| check_may_lead(rights)),
        content: warning::check,
        ..NONE
    },
    Rules {
        applies_to: |kind| {
            [incident::PLAYBOOK.key, incident_step::ACTION.key, incident_entry::EVENT.key]
                .iter()
                .any(|key| kind.has(*key))
        },
        rights: Some(|_, rights, _, _| check_may_lead(rights)),
        ..NONE
    },
    // The record of an order (a command to many devices) states with whose permissions the order acts.
    Rules {
        applies_to: |kind| kind.name == kvarter_access::ORDER_KIND,
        only_cluster: Some(
            "only the cluster writes the record of an order: start, halt or undo it with `kvarter order`",
        ),
        ..NONE
    },
    Rules { applies_to: |kind| kind.has(link::AUTHOR), change: link::check, ..NONE },
    Rules {
        applies_to: |kind| kind.has(voting::ROUND),
        rights: Some(|write, rights, _, _| voting::check_rights(write, rights)),
        change: voting::check_round,
        retirement: voting::check_round_retirement,
        ..NONE
    },
    Rules {
        applies_to: |kind| kind.has(voting::BOX),
        change: voting::check_ballot_box,
        retirement: voting::check_box_retirement,
        ..NONE
    },
    Rules { applies_to: |kind| kind.has(voting::IDEA), change: voting::check_idea, ..NONE },
];

fn rules_of(kind: &Kind) -> &'static Rules {
    RULES.iter().find(|rules| (rules.applies_to)(kind)).unwrap_or(&NONE)
}

/// Whether writing a record of `kind` needs rights that a service does not have.
pub(crate) fn needs_rights(kind: &Kind) -> bool {
    rules_of(kind).rights.is_some()
}

pub(crate) fn check_rights(
    write: &RecordWrite<'_>,
    rights: &Rights,
    state: &ShardState,
    catalog: &Catalog,
) -> Result<(), Failure> {
    rules_of(write.kind).rights.map_or(Ok(()), |check| check(write, rights, state, catalog)).map_err(forbidden)
}

impl RecordContext<'_> {
    pub(crate) fn check_caller(self, kind: &Kind) -> Result<(), Failure> {
        if self.caller.is_empty() {
            return Ok(());
        }
        rules_of(kind).only_cluster.map_or(Ok(()), |text| Err(forbidden(text)))
    }

    pub(crate) fn check_content(self, write: &RecordWrite<'_>) -> Result<(), String> {
        let rules = rules_of(write.kind);
        // The check of rights reads one value for each attribute.
        require(rules.rights.is_none() || !write.names_an_attribute_twice(), "an attribute is named twice")?;
        (rules.content)(write, self)
    }

    /// Returns the slots of other desired values that the caller must end together with the change.
    pub(crate) fn check_change(self, write: &RecordWrite<'_>) -> Result<Vec<Place>, Failure> {
        self.check_owner(write)?;
        (rules_of(write.kind).change)(write, self)
    }

    pub(crate) fn check_retirement(self, record: TwinRef<'_>) -> Result<(), Failure> {
        let Some(kind) = self.catalog.kind(record.kind()) else { return Ok(()) };
        self.check_caller(kind)?;
        (rules_of(kind).retirement)(kind, record, self)
    }
}

/// The role `vendor` does not count. A vendor may only set temporary values that override nobody else's, and the steps
/// of an incident do not keep to these limits.
fn check_may_lead(rights: &Rights) -> Result<(), String> {
    let text = "to lead incidents and release warnings, you need the role operator or admin for the whole city";
    require(rights.without_vendor().allows_everywhere(Permission::Steer), text)
}

fn require(holds: bool, fault: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(fault.to_owned()) }
}
