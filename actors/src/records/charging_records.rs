//! The rules for the records of charging stations: sessions have a limit of their own, and use renews a card.

use kvarter_control::kinds::{ChargingSession, ChargingToken};
use kvarter_control::{Kind as _, Value};

use crate::message::{NamedValue, PatchDesired};
use crate::twins::state::desired_values::Place;
use crate::{Catalog, Class, Kind, Priority, ShardState, TwinRef};

/// A district may have this many charging sessions for each other record that it may have. Sessions are kept for years,
/// and must not leave the district without room for work orders.
const SESSIONS_PER_RECORD: u32 = 50;

/// How many twins a district has, and may have, among those that share a limit.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) count: u32,
    pub(crate) limit: u32,
}

impl Usage {
    /// Returns the usage of the limit that applies to a twin of `kind`. `limit` is the district's maximum number of devices.
    pub(crate) fn of_kind(state: &ShardState, catalog: &Catalog, district: &str, kind: &Kind, limit: u32) -> Self {
        match kind.class {
            Class::Record if is_session(kind) => Self::of_sessions(state, catalog, district, limit),
            Class::Record => Self::of_other_records(state, catalog, district, limit),
            Class::Device | Class::Service => Self { count: count_of(state, kind.class, district), limit },
        }
    }

    pub(crate) fn of_sessions(state: &ShardState, catalog: &Catalog, district: &str, limit: u32) -> Self {
        let kind = catalog.kind(ChargingSession::NAME).filter(|kind| is_session(kind));
        let count = kind.map_or(0, |kind| state.count_of_kind_in(&kind.name, district));
        Self { count, limit: limit.saturating_mul(SESSIONS_PER_RECORD) }
    }

    pub(crate) fn of_other_records(state: &ShardState, catalog: &Catalog, district: &str, limit: u32) -> Self {
        let sessions = Self::of_sessions(state, catalog, district, limit).count;
        Self { count: count_of(state, Class::Record, district).saturating_sub(sessions), limit }
    }
}

fn count_of(state: &ShardState, class: Class, district: &str) -> u32 {
    state.header().map_or(0, |header| header.count_of(class, district))
}

pub(crate) fn is_session(kind: &Kind) -> bool {
    kind.class == Class::Record && kind.name == ChargingSession::NAME
}

/// Whether a patch only repeats personal values that a charging card has. That starts their lifetime again, and needs
/// no right to edit the card, so that a connector can renew the cards that are used but cannot create or unblock any.
pub(crate) fn is_card_renewal(kind: &Kind, patch: &PatchDesired, card: TwinRef<'_>) -> bool {
    let is_repeated = |named: &NamedValue| {
        let attribute = kind.attribute_named(&named.name).filter(|attribute| attribute.is_personal())?;
        let place = Place::exact(attribute.number, Priority::from_message(patch.priority)?);
        let stored = &card.twin.desired_values.at(&place)?.value;
        Some(named.bound == 0 && Value::from_message(named.value.as_ref()?)? == *stored)
    };
    kind.name == ChargingToken::NAME
        && patch.clear.is_empty()
        && patch.for_ms == 0
        && patch.set.iter().all(|named| is_repeated(named) == Some(true))
}
