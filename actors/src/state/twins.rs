//! Twins without what readings and commands change: identity, desired values, sessions. 64 devices per page.

use std::sync::Arc;

use kvarter_cluster::{DamagedBytes, PageContent};

use crate::kind::Class;
use crate::state::header::KindIndex;
use crate::state::page;
use crate::state::releases::Releases;
use crate::state::wishes::{Wish, Wishes};
use crate::{Description, StreamId, message};

pub(crate) const PER_PAGE: u32 = 64;

/// The identity of a device, kept as long as facts about it may exist.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Identity {
    pub(crate) name: Box<str>,
    pub(crate) kind: KindIndex,
    pub(crate) description: Description,
    pub(crate) registered_us: i64,
    pub(crate) is_retired: bool,
    pub(crate) class: Class,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Twin {
    pub(crate) identity: Arc<Identity>,
    pub(crate) wishes: Wishes,
    pub(crate) releases: Releases,
    /// The last stream to which the device was attached.
    pub(crate) session: Option<StreamId>,
    /// Earlier streams that it is still attached to, in order.
    pub(crate) earlier_sessions: Box<[StreamId]>,
    /// When the session was opened or lost; 0: never had one.
    pub(crate) session_us: i64,
    /// When it will be retired, or if it is, when its name is deleted.
    pub(crate) until_us: Option<i64>,
}

impl Twin {
    /// All streams to which the device is attached, the last one last.
    pub(crate) fn sessions(&self) -> impl DoubleEndedIterator<Item = StreamId> {
        self.earlier_sessions.iter().copied().chain(self.session)
    }

    /// When the sweep next has to end something, microseconds since 1970.
    fn due_us(&self) -> Option<i64> {
        self.wishes.due_us().into_iter().chain(self.until_us).min()
    }
}

#[derive(Clone, Default)]
pub(crate) struct TwinsPage {
    /// A bit for each slot that has a twin. Other slots take no memory, since one device may outlive 63 records.
    occupied: u64,
    /// In the order of their slots.
    twins: Vec<Twin>,
    /// Earliest end of a desired value or twin; derived.
    due_us: Option<i64>,
    /// The [`kind_bit`] of each twin that it has had; derived.
    kinds: u128,
}

/// Several kinds may share a bit.
fn kind_bit(kind: KindIndex) -> u128 {
    1 << (u32::from(kind.0) % u128::BITS)
}

impl TwinsPage {
    pub(crate) fn twin(&self, slot: usize) -> Option<&Twin> {
        self.find(slot).ok().map(|position| &self.twins[position])
    }

    pub(crate) fn twin_mut(&mut self, slot: usize) -> Option<&mut Twin> {
        self.find(slot).ok().map(|position| &mut self.twins[position])
    }

    /// The position of the twin of `slot`, or else where it belongs.
    fn find(&self, slot: usize) -> Result<usize, usize> {
        if self.occupied == u64::MAX {
            return Ok(slot);
        }
        let bit = 1 << slot;
        let position = (self.occupied & (bit - 1)).count_ones() as usize;
        if self.occupied & bit == 0 { Err(position) } else { Ok(position) }
    }

    /// Applies a change that may affect when something in the twin ends.
    pub(crate) fn change_ends(&mut self, slot: usize, change: impl FnOnce(&mut Twin)) {
        let Some(twin) = self.twin_mut(slot) else { return };
        let due_us = twin.due_us();
        change(twin);
        if twin.due_us() != due_us {
            self.update_due();
        }
    }

    pub(crate) fn forget(&mut self, slot: usize) {
        if let Ok(position) = self.find(slot) {
            self.occupied &= !(1 << slot);
            self.twins.remove(position);
            self.twins.shrink_to_fit();
        }
        self.update_due();
    }

    /// When the sweep next has to end something on this page, microseconds since 1970.
    pub(crate) fn due_us(&self) -> Option<i64> {
        self.due_us
    }

    fn update_due(&mut self) {
        self.due_us = self.twins.iter().filter_map(Twin::due_us).min();
    }

    pub(crate) fn insert(&mut self, slot: usize, mut twin: Twin) {
        let mut known_labels = self.twins.iter().rev().map(|known| &known.identity.description.labels);
        if let Some(same) = known_labels.find(|known| **known == twin.identity.description.labels) {
            Arc::make_mut(&mut twin.identity).description.labels = Arc::clone(same);
        }
        self.kinds |= kind_bit(twin.identity.kind);
        match self.find(slot) {
            Ok(position) => self.twins[position] = twin,
            Err(position) => self.twins.insert(position, twin),
        }
        self.occupied |= 1 << slot;
    }

    pub(crate) fn may_have(&self, kind: KindIndex) -> bool {
        self.kinds & kind_bit(kind) != 0
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (usize, &Twin)> {
        self.slots().map(|slot| slot as usize).zip(&self.twins)
    }

    fn slots(&self) -> impl Iterator<Item = u32> {
        (0..PER_PAGE).filter(|slot| self.occupied & (1 << slot) != 0)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::TwinsPage| page.format)?;
        let mut result = Self::default();
        for record in decoded.twins {
            if record.slot >= PER_PAGE {
                return Err(page::damaged(format!("twin in slot {}", record.slot)));
            }
            result.insert(record.slot as usize, from_record(record)?);
        }
        result.update_due();
        Ok(result)
    }
}

impl PageContent for TwinsPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let twins = self.slots().zip(&self.twins).map(|(slot, twin)| to_record(slot, twin)).collect();
        page::append(&message::TwinsPage { format: page::FORMAT, twins }, buffer);
    }
}

fn to_record(slot: u32, twin: &Twin) -> message::TwinRecord {
    message::TwinRecord {
        slot,
        name: twin.identity.name.to_string(),
        kind: u32::from(twin.identity.kind.0),
        registered_us: twin.identity.registered_us,
        retired: twin.identity.is_retired,
        desired: twin.wishes.all().iter().map(Wish::to_message).collect(),
        releases: twin.releases.all().to_vec(),
        session: twin.session.map(StreamId::to_message).unwrap_or_default(),
        session_us: twin.session_us,
        class: twin.identity.class.to_message(),
        until_us: twin.until_us.unwrap_or_default(),
        earlier_sessions: twin.earlier_sessions.iter().copied().map(StreamId::to_message).collect(),
        ..twin.identity.description.clone().into()
    }
}

fn from_record(record: message::TwinRecord) -> Result<Twin, DamagedBytes> {
    let kind = u16::try_from(record.kind).map_err(|error| page::damaged(format!("kind index: {error}")))?;
    let stream = |id: &[u8]| StreamId::from_message(id).ok_or_else(|| page::damaged("stream id without 16 bytes"));
    let session = if record.session.is_empty() { None } else { Some(stream(&record.session)?) };
    let earlier_sessions = record.earlier_sessions.iter().map(|id| stream(id)).collect::<Result<_, _>>()?;
    let mut wishes = Wishes::default();
    for desired in &record.desired {
        let wish = Wish::from_message(desired);
        wishes.put(wish.ok_or_else(|| page::damaged(format!("desired attribute of `{}`", record.name)))?);
    }
    Ok(Twin {
        identity: Arc::new(Identity {
            description: record.description(),
            name: record.name.into(),
            kind: KindIndex(kind),
            registered_us: record.registered_us,
            is_retired: record.retired,
            class: Class::from_message(record.class).ok_or_else(|| page::damaged(format!("class {}", record.class)))?,
        }),
        wishes,
        releases: record.releases.into_iter().collect(),
        session,
        earlier_sessions,
        session_us: record.session_us,
        until_us: (record.until_us != 0).then_some(record.until_us),
    })
}
