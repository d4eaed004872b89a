//! The attributes of built-in records that only show what a program does. A person's value would hide the true one, and
//! change nothing.
//!
//! Deliberately not here: values that programs read back, such as the stops of a tour, and the rules of votes and links.

use kvarter_control::AttributeKey;
use kvarter_control::kinds::{
    data_set, incident, incident_step, job, part, past_reports, receiver, schedule, tour, trial,
};

use crate::{Attribute, Catalog, Class, Kind};

/// A program that writes records of one kind.
pub struct Owner {
    /// Distinguishes the kind from one that a town has given the same name before.
    key: AttributeKey,
    attributes: Owned,
    pub program: &'static str,
    /// What people can do instead.
    pub advice: &'static str,
}

enum Owned {
    AllExcept(&'static [AttributeKey]),
    Only(&'static [AttributeKey]),
    Derived,
}

const OWNERS: &[Owner] = &[
    Owner {
        key: receiver::NOTIFIER.key,
        attributes: Owned::AllExcept(&[]),
        program: "the notifier",
        advice: "change the receiver in the notifier's configuration",
    },
    Owner {
        key: part::LEASE_HOLDER.key,
        attributes: Owned::AllExcept(&[]),
        program: "`kvarter edge`",
        advice: "change the part in `edge.toml`",
    },
    Owner {
        key: incident::DOUBTED.key,
        attributes: Owned::Only(&[
            incident::PLAYBOOK.key,
            incident::ALARMS.key,
            incident::REPORTS.key,
            incident::PLACES.key,
            incident::DOUBTED.key,
        ]),
        program: "the service `operations`",
        advice: "add a note, or open another incident",
    },
    Owner {
        key: incident_step::ACTION.key,
        attributes: Owned::AllExcept(&[incident_step::DECISION.key]),
        program: "the service `operations`",
        advice: "approve or skip the step",
    },
    Owner {
        key: tour::STOPS_LEFT.key,
        attributes: Owned::Only(&[
            tour::ASSIGNED_TO.key,
            tour::STOPS_LEFT.key,
            tour::LENGTH.key,
            tour::EXPECTED_BY.key,
        ]),
        program: "the tour's service",
        advice: "change `stops`, or cancel the tour",
    },
    Owner {
        key: job::PICK_UPS.key,
        attributes: Owned::Only(&[job::ASSIGNED_TO.key]),
        program: "the service `fleet`",
        advice: "cancel a vehicle's tour to give its jobs to others",
    },
    Owner {
        key: past_reports::PROMISES.key,
        attributes: Owned::Only(&[past_reports::PROMISES.key]),
        program: "the service `reports`",
        advice: "set `promiseDays` of the category",
    },
    Owner {
        key: data_set::PUBLISHED_KIND.key,
        attributes: Owned::Derived,
        program: "the service `open_data`",
        advice: "change the data set with `kvarter data publish`",
    },
    Owner {
        key: schedule::DOCUMENT.key,
        attributes: Owned::Derived,
        program: "the scheduler",
        advice: "change or pause the schedule",
    },
    Owner {
        key: trial::BLOCKS.key,
        attributes: Owned::Derived,
        program: "the trial's service",
        advice: "start another trial",
    },
];

impl Kind {
    /// The program that alone writes `attribute`. `None` also for attributes that the town has added.
    pub fn owner_of(&self, attribute: &Attribute) -> Option<&'static Owner> {
        let owner = OWNERS.iter().find(|owner| self.class == Class::Record && self.has(owner.key))?;
        let is_among = |keys: &[AttributeKey]| keys.iter().any(|key| key.name == attribute.name);
        let is_owned = match owner.attributes {
            Owned::AllExcept(keys) => !is_among(keys),
            Owned::Only(keys) => is_among(keys),
            Owned::Derived => attribute.derived,
        };
        let is_built_in = Catalog::built_in().kind(&self.name)?.attribute_named(&attribute.name).is_some();
        (is_owned && is_built_in).then_some(owner)
    }
}
