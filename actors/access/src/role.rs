//! The built-in roles, and what each allows.

use crate::Permission::{
    self, Audit, BackUp, Configure, EditKinds, EditRecords, ManageNodes, Read, ReadPersonal, Register, Report,
    RunService, Steer,
};

/// A set of permissions with a name.
#[derive(Debug, PartialEq, Eq)]
pub struct Role {
    pub name: &'static str,
    /// Who it is for.
    pub purpose: &'static str,
    /// Permissions, each set with the only kinds for which it holds; no kinds: all.
    pub parts: &'static [(&'static [Permission], &'static [&'static str])],
}

impl Role {
    pub const ADMIN: &str = "admin";
    /// It only reads. `kvarter publish` sends data about people only for a client that has it.
    pub const DISCLOSER: &str = "discloser";
    pub const FILES: &str = "files";
    /// Its renewals of leases are not audited.
    pub const PART: &str = "part";
    /// Only it writes ballots and the results of rounds.
    pub const PORTAL: &str = "portal";
    /// Its permission to steer is limited: see [`crate::Rights::hold_max`].
    pub const VENDOR: &str = "vendor";

    pub const ALL: [Self; 17] = [
        Self { name: "reader", purpose: "people and programs that only read", parts: &[(&[Read], &[])] },
        Self { name: "gateway", purpose: "programs that connect devices", parts: &[(&[Read, Report, Register], &[])] },
        Self {
            name: "operator",
            purpose: "the control room",
            parts: &[(&[Read, ReadPersonal, Steer, EditRecords], &[])],
        },
        Self {
            name: "crew",
            purpose: "people who do the work in the street",
            parts: &[(&[Read], &[]), (&[Read, ReadPersonal, EditRecords], &["job", "tour", "work_order"])],
        },
        Self {
            name: "engineer",
            purpose: "people who set up devices, kinds and services",
            parts: &[(&[Read, Register, EditRecords, Configure, EditKinds], &[])],
        },
        Self { name: "auditor", purpose: "people who check who did what", parts: &[(&[Audit], &[])] },
        Self {
            name: Self::ADMIN,
            purpose: "people who manage access and the cluster",
            parts: &[(&Permission::ALL, &[])],
        },
        Self {
            name: "service",
            purpose: "services that run outside of the cluster",
            parts: &[(&[Read, RunService], &[])],
        },
        Self {
            name: "notifier",
            purpose: "`kvarter alarm notify`",
            // An alarm may be about a twin of any kind, and its message has that twin's title.
            parts: &[(&[Read], &[]), (&[EditRecords], &["receiver"]), (&[ReadPersonal], &["work_order"])],
        },
        Self {
            name: Self::PORTAL,
            purpose: "`kvarter portal`",
            parts: &[
                (&[Read], &["alarm", "district", "road_segment", "warning"]),
                (&[Read], &["bus", "bus_line", "bus_stop", "garage", "parking_bay", "public_transport", "timetable"]),
                (&[Read], &["fleet_vehicle", "job", "tour", "waste_container"]),
                (&[Read], &["data_set", "report_category"]),
                (&[Read, ReadPersonal, EditRecords], &["report", "report_comment", "report_follower"]),
                (&[Read, ReadPersonal, EditRecords], &["ballot_box", "idea", "idea_round"]),
                (&[Read, ReadPersonal], &["link"]),
                (&[Read, ReadPersonal, EditRecords], &["logbook", "work_order"]),
            ],
        },
        Self {
            name: "ocpp",
            purpose: "`kvarter connect ocpp`, beside the role `gateway`",
            parts: &[
                (&[Read, ReadPersonal], &["charging_token"]),
                (&[Read, ReadPersonal, EditRecords], &["charging_session"]),
            ],
        },
        Self {
            name: Self::FILES,
            purpose: "`kvarter connect files`, beside the role `gateway`",
            parts: &[(&[Read, EditRecords], &["file_delivery"])],
        },
        Self {
            name: Self::VENDOR,
            purpose: "firms that steer their devices, for a limited time and never as an emergency",
            parts: &[(&[Read, Steer], &[])],
        },
        Self { name: "backup", purpose: "`kvarter backup`", parts: &[(&[BackUp], &[])] },
        Self { name: "maintainer", purpose: "scripts that drain and remove nodes", parts: &[(&[ManageNodes], &[])] },
        Self {
            name: Self::PART,
            purpose: "parts of `kvarter edge`, beside the roles for their work",
            parts: &[(&[Read, EditRecords], &["part"])],
        },
        Self {
            name: Self::DISCLOSER,
            purpose: "`kvarter publish`, to send data about people to another system",
            parts: &[(&[Read], &[])],
        },
    ];

    pub fn named(name: &str) -> Option<&'static Self> {
        Self::ALL.iter().find(|role| role.name.eq_ignore_ascii_case(name))
    }

    pub fn permissions(&self) -> impl Iterator<Item = Permission> {
        self.parts.iter().flat_map(|(permissions, _)| *permissions).copied()
    }

    /// The names of the roles with `permission`, as `a, b or c`.
    pub fn names_with(permission: Permission) -> String {
        Self::names_where(|role| role.permissions().any(|own| own == permission))
    }

    /// Like [`Self::names_with`], but without the roles that have `permission` only for other kinds.
    pub fn names_for_kind(permission: Permission, kind: &str) -> String {
        Self::names_where(|role| {
            role.parts
                .iter()
                .any(|(own, kinds)| own.contains(&permission) && (kinds.is_empty() || kinds.contains(&kind)))
        })
    }

    fn names_where(is_wanted: impl Fn(&Self) -> bool) -> String {
        let names: Vec<_> = Self::ALL.iter().filter(|role| is_wanted(role)).map(|role| role.name).collect();
        match names.split_last() {
            Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
            _ => names.concat(),
        }
    }
}
