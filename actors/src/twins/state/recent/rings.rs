//! The last accepted observations of each device, by which a leader recognises duplicates.
//!
//! Most of these observations are still the reported value of their attribute. For those, a page stores only the
//! attribute number, and it copies the observation once a newer one replaces it. [`Ring`] is the plain form, for
//! observations that a leader has accepted but not yet applied.

use super::SLOTS;
use crate::AttributeNumber;

/// Number of observations that are kept per device.
const LENGTH: usize = 8;

const _: () = assert!(SLOTS * LENGTH <= u128::BITS as usize, "`PageRings::used` has a bit for each observation");

/// Identifies an observation of a device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(Rust, packed(2))]
pub(crate) struct Observation {
    pub(crate) observed_us: i64,
    pub(crate) fingerprint: u64,
    pub(crate) attribute: AttributeNumber,
}

/// The last accepted observations of a device.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ring {
    observations: [Observation; LENGTH],
    /// Number of observations that were ever added.
    pushed: usize,
}

impl Ring {
    pub(crate) fn push(&mut self, observation: Observation) {
        self.observations[self.pushed % LENGTH] = observation;
        self.pushed += 1;
    }

    pub(super) fn contains(&self, observation: &Observation) -> bool {
        self.observations[..self.len()].contains(observation)
    }

    pub(super) fn len(&self) -> usize {
        self.pushed.min(LENGTH)
    }
}

/// An observation as a page's ring stores it.
#[derive(Clone, Copy)]
pub(super) enum Kept {
    /// The observation is the current reported value of this attribute.
    Reported(AttributeNumber),
    /// The observation was replaced by a newer one, or arrived late.
    Earlier(Observation),
}

/// One of the last observations of a device, packed into 16 bits. It is 0 if there is none. If the observation is still
/// the reported value of an attribute, it is that attribute's number. Otherwise it is [`RingLink::EARLIER`] plus the
/// index of a copy in [`PageRings::earlier`].
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct RingLink(u16);

impl RingLink {
    const NONE: Self = Self(0);
    const EARLIER: u16 = AttributeNumber::MAX.0 + 1;

    fn earlier_index(self) -> Option<usize> {
        self.0.checked_sub(Self::EARLIER).map(usize::from)
    }
}

/// The rings of the devices of one page.
#[derive(Clone, Default)]
pub(super) struct PageRings {
    /// The ring of each slot, oldest entry first. A ring that is not full begins with [`RingLink::NONE`].
    links: [[RingLink; LENGTH]; SLOTS],
    earlier: Vec<Observation>,
    /// A bit for each element of `earlier` that a ring links to. The other elements are zeroed, and are reused.
    used: u128,
}

impl PageRings {
    /// Number of observations in all rings of the page.
    pub(super) fn len(&self) -> usize {
        self.links.as_flattened().iter().filter(|link| **link != RingLink::NONE).count()
    }

    /// The observations that the ring of `slot` would still have after `pushes` further ones, oldest first. `pushes`
    /// must not exceed [`LENGTH`].
    pub(super) fn remaining(&self, slot: usize, pushes: usize) -> impl Iterator<Item = Kept> {
        self.links[slot][pushes..].iter().filter(|link| **link != RingLink::NONE).map(|link| {
            match link.earlier_index() {
                Some(index) => Kept::Earlier(self.earlier[index]),
                None => Kept::Reported(AttributeNumber(link.0)),
            }
        })
    }

    /// Adds the newest observation. A full ring loses its oldest.
    pub(super) fn push(&mut self, slot: usize, kept: Kept) {
        self.release(self.links[slot][0]);
        self.links[slot].copy_within(1.., 0);
        self.links[slot][LENGTH - 1] = match kept {
            Kept::Reported(attribute) => RingLink(attribute.0),
            Kept::Earlier(observation) => self.store(observation),
        };
    }

    /// Copies a reported value into the device's ring of recent observations, if the ring only links to that value.
    /// Call this before the reported value is overwritten.
    pub(super) fn keep_replaced(&mut self, slot: usize, replaced: Observation) {
        let attribute = replaced.attribute;
        for position in 0..LENGTH {
            if self.links[slot][position] == RingLink(attribute.0) {
                self.links[slot][position] = self.store(replaced);
            }
        }
    }

    pub(super) fn clear(&mut self, slot: usize) {
        for link in std::mem::take(&mut self.links[slot]) {
            self.release(link);
        }
    }

    fn store(&mut self, observation: Observation) -> RingLink {
        let free = u16::try_from(self.used.trailing_ones()).expect("at most 128");
        let index = usize::from(free);
        if index == self.earlier.len() {
            // Grow by one observation for each device of the page. The devices are mostly of one kind, so the others
            // will soon need the space too.
            self.earlier.reserve_exact(SLOTS);
            self.earlier.resize(index + SLOTS, Observation::default());
        }
        self.earlier[index] = observation;
        self.used |= 1 << index;
        RingLink(RingLink::EARLIER + free)
    }

    fn release(&mut self, link: RingLink) {
        if let Some(index) = link.earlier_index() {
            self.earlier[index] = Observation::default();
            self.used &= !(1 << index);
        }
    }
}
