//! A device's claim on an address, and the order of claims.

use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_api::DeviceName;

use super::KnownDevice;
use super::addresses::replaced_us;

pub(super) const ALWAYS: Range<i64> = i64::MIN..i64::MAX;

/// What connects a device with an address. The best clue is the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Clue {
    PermanentId,
    /// The device is bound to the source with this address.
    Binding,
    /// An exchange has given the device the sensor of this sender.
    Exchange,
    /// The source has served the device under the name that follows from the address, so that twin has the history.
    ServedName,
    /// A label has the address. In a file, also the exact name and the id from an exchange.
    Id,
    /// The sender is a sensor that was taken out of the device.
    FormerSensor,
    Name,
    FormerName,
    /// A sensor's id that was not meant for this source: it is in another district, or in a file.
    Sensor,
    /// The device gets the address later. An exchange is often entered days after the work.
    Upcoming,
    /// The device has a fitting name or label, but is served under another address.
    OtherAddress,
    Title,
    Retired,
}

#[derive(Clone)]
pub(super) struct Claim<'a> {
    pub(super) device: &'a KnownDevice,
    pub(super) clue: Clue,
    /// Microseconds since 1970.
    pub(super) times: Range<i64>,
    /// The name under which the source knows the device. `None`: its present name.
    pub(super) name: Option<DeviceName>,
    /// Why the address is refused if this claim wins.
    pub(super) refusal: Option<String>,
    /// A binding or an exchange has given the address to the device. Any other claim is a guess.
    pub(super) is_given: bool,
    /// The device is bound to the source.
    pub(super) is_own: bool,
    /// The device has never been in the source's district.
    pub(super) is_distant: bool,
    /// The device has moved, and is not served in the sender's district.
    pub(super) is_newcomer: bool,
    pub(super) is_by_name: bool,
    pub(super) is_by_dev_eui: bool,
}

impl<'a> Claim<'a> {
    pub(super) fn new(device: &'a KnownDevice, is_own: bool) -> Self {
        Self {
            device,
            clue: Clue::Id,
            times: ALWAYS,
            name: None,
            refusal: None,
            is_given: false,
            is_own: is_own && device.retired_us().is_none(),
            is_distant: false,
            is_newcomer: false,
            is_by_name: false,
            is_by_dev_eui: false,
        }
    }

    pub(super) fn guess(&self, clue: Clue, times: Range<i64>) -> Self {
        Self { clue, times, ..self.clone() }
    }

    pub(super) fn given(&self, clue: Clue, times: Range<i64>) -> Self {
        Self { is_given: true, is_distant: false, ..self.guess(clue, times) }
    }

    pub(super) fn refusing(&self, clue: Clue, since_us: i64, refusal: String) -> Self {
        Self { refusal: Some(refusal), is_own: false, ..self.guess(clue, since_us..i64::MAX) }
    }

    /// Whether the device has the address now.
    pub(super) fn is_present(&self) -> bool {
        self.times.end == i64::MAX && self.refusal.is_none() && self.device.retired_us().is_none()
    }

    /// When the device gave the address up. A guess can hold for longer, but only until another device is given the
    /// address: a meter's label may have its serial number, or the number of its place, which outlasts an exchange.
    pub(super) fn end_us(&self) -> i64 {
        let replaced_us = if self.is_given { None } else { replaced_us(&self.device.twin) };
        [replaced_us, self.device.retired_us()].into_iter().flatten().fold(self.times.end, i64::min)
    }

    /// The lowest rank wins.
    fn rank(&self) -> impl Ord {
        let is_weak = self.clue > Clue::Upcoming;
        (self.device.is_hidden, is_weak, !self.is_own, self.is_distant, self.clue, self.is_by_dev_eui, self.is_newcomer)
    }
}

/// Lets each device that was given the address claim the time before that too, back to the end of the last other claim.
pub(super) fn add_upcoming(claims: &mut Vec<Claim<'_>>) {
    let mut upcoming = Vec::new();
    for claim in claims.iter().filter(|claim| claim.is_given && claim.times.start > i64::MIN) {
        let others = claims.iter().filter(|other| other.times.start < claim.times.start && other.refusal.is_none());
        let others = others.filter(|other| other.is_given || other.device.name() != claim.device.name());
        let free_since_us = others.map(Claim::end_us).filter(|end_us| *end_us < i64::MAX).max().unwrap_or(i64::MIN);
        if free_since_us < claim.times.start {
            // A person's binding also decides among the guesses for earlier times. An exchange says when it began.
            let mut own_claims = claims.iter().filter(|other| std::ptr::eq(other.device, claim.device));
            let is_exchanged = own_claims.clone().any(|it| it.is_given && it.is_present() && it.clue != Clue::Binding);
            let is_chosen = claim.clue == Clue::Binding && claim.is_present() && !is_exchanged;
            let clue = if is_chosen && own_claims.any(|it| !it.is_given) { Clue::Binding } else { Clue::Upcoming };
            upcoming.push(Claim { is_own: is_chosen, ..claim.given(clue, free_since_us..claim.times.start) });
        }
    }
    claims.extend(upcoming);
}

/// Returns the claims that are best at `time_us`, one for each device.
pub(super) fn best<'c, 'a>(claims: &'c [Claim<'a>], time_us: i64) -> Vec<&'c Claim<'a>> {
    let mut best = Vec::from_iter(claims.iter().filter(|claim| claim.times.contains(&time_us)));
    let given = Vec::from_iter(best.iter().filter(|claim| claim.is_given).map(|claim| claim.device.name()));
    best.retain(|claim| time_us < claim.end_us() || given.iter().all(|name| *name == claim.device.name()));
    let lowest = best.iter().map(|claim| claim.rank()).min();
    let mut devices = BTreeSet::new();
    best.retain(|claim| {
        Some(claim.rank()) == lowest && devices.insert((claim.device.name(), &claim.device.twin.device_id))
    });
    best.sort_by_key(|claim| claim.device.name());
    best
}
