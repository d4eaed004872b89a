//! Tracks which devices of a shard have an actor. Only devices with work have a slot. Pure.
//!
//! ```text
//!   touch ─► Active ─ idle ─► Passivating ─► (no slot, or Active when it was touched meanwhile)
//!             ▲ └─ failed ─► Backoff ─ over ─► Active    too many failures ─► Quarantined
//! ```
//! To *touch* a device means to signal that it may have work. Nothing is buffered for an actor that does not exist,
//! since it gets all pending deliveries when it starts. Quarantine lasts as long as this node leads the shard.

mod times;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_conventions::Backoff;
use kvarter_conventions::time::{MINUTE_US, SECOND_US};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use self::times::DeviceTimes;
use crate::DeviceNumber;
use crate::runtime::supervision::ActorState;

/// An actor without work is kept for this long, since work for a device often comes in pairs.
const IDLE_MAX_US: i64 = 5 * SECOND_US;

/// Maximum number of waiting devices that get an actor in one call of `tick`. Starting more would keep the node's
/// threads from serving connections for too long.
const TICK_ACTIVATIONS_MAX: usize = 2_500;

const RESTART_BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(60) };

/// This many failures within [`FAILURE_WINDOW_US`] put a device into quarantine.
const FAILURES_MAX: u32 = 5;

const FAILURE_WINDOW_US: i64 = 10 * MINUTE_US;

enum Slot<A> {
    /// The device has an actor. If that is still starting, its messages wait in its mailbox.
    Active {
        actor: A,
        permit: OwnedSemaphorePermit,
    },
    Passivating {
        _permit: OwnedSemaphorePermit,
        is_touched: bool,
    },
    /// The actor has failed, and is started again at the device's next wake-up time.
    Backoff,
    Quarantined,
}

#[derive(Clone, Copy)]
struct Failures {
    count: u32,
    first_us: i64,
}

/// An action for the shard's actor.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SlotAction<A> {
    /// Start an actor and then call [`Slots::activated`].
    Activate(DeviceNumber),
    /// Send the actor its pending deliveries.
    Observe(DeviceNumber, A),
    /// Let the actor process its messages and stop.
    Drain(A),
    /// The device's actor failed too often and is not started again.
    Quarantine(DeviceNumber),
}

/// Tracks which devices of one shard have an actor, and in what state. `A` is the type of an actor reference.
pub(crate) struct Slots<A> {
    slots: BTreeMap<DeviceNumber, Slot<A>>,
    /// Permits for actors, shared by all shards of the node.
    actor_permits: Arc<Semaphore>,
    /// Permits of devices whose actor is about to start.
    granted: BTreeMap<DeviceNumber, OwnedSemaphorePermit>,
    /// Devices that wait for a permit. The set is bounded only by the number of devices in the shard.
    waiting: BTreeSet<DeviceNumber>,
    wakes: DeviceTimes,
    /// For each idle actor, the time since which it has had no work.
    idle: DeviceTimes,
    failures: BTreeMap<DeviceNumber, Failures>,
}

impl<A: Clone> Slots<A> {
    pub(crate) fn new(actor_permits: Arc<Semaphore>) -> Self {
        Self {
            slots: BTreeMap::new(),
            actor_permits,
            granted: BTreeMap::new(),
            waiting: BTreeSet::new(),
            wakes: DeviceTimes::default(),
            idle: DeviceTimes::default(),
            failures: BTreeMap::new(),
        }
    }

    /// Returns the devices that wait for a restart or are in quarantine, with the number of their recent failures.
    pub(crate) fn failed_devices(&self) -> impl Iterator<Item = (DeviceNumber, ActorState, u32)> {
        self.slots.iter().filter_map(|(device, slot)| {
            let recent = self.failures.get(device).map(|failures| failures.count);
            match slot {
                Slot::Backoff => Some((*device, ActorState::Restarting, recent.unwrap_or_default())),
                Slot::Quarantined => Some((*device, ActorState::Quarantined, FAILURES_MAX)),
                Slot::Active { .. } | Slot::Passivating { .. } => None,
            }
        })
    }

    /// Signals that the device may have work. Its actor is notified, or started if there is none.
    pub(crate) fn touch(&mut self, device: DeviceNumber) -> Vec<SlotAction<A>> {
        match self.slots.get_mut(&device) {
            Some(Slot::Active { actor, .. }) => {
                self.idle.set(device, None);
                vec![SlotAction::Observe(device, actor.clone())]
            }
            Some(Slot::Passivating { is_touched, .. }) => {
                *is_touched = true;
                Vec::new()
            }
            Some(Slot::Backoff | Slot::Quarantined) => Vec::new(),
            None => self.activate(device),
        }
    }

    /// Signals a change to the device's actor, but does not start an actor for a device that has none. This is used
    /// when work has ended, such as a command.
    pub(crate) fn touch_if_present(&mut self, device: DeviceNumber) -> Vec<SlotAction<A>> {
        if self.slots.contains_key(&device) { self.touch(device) } else { Vec::new() }
    }

    /// Ends the quarantine of a device that was retired.
    pub(crate) fn release(&mut self, device: DeviceNumber) {
        if let Some(Slot::Quarantined) = self.slots.get(&device) {
            self.slots.remove(&device);
        }
    }

    fn activate(&mut self, device: DeviceNumber) -> Vec<SlotAction<A>> {
        if self.granted.contains_key(&device) {
            return Vec::new();
        }
        if let Ok(permit) = Arc::clone(&self.actor_permits).try_acquire_owned() {
            self.waiting.remove(&device);
            self.granted.insert(device, permit);
            return vec![SlotAction::Activate(device)];
        }
        self.waiting.insert(device);
        self.passivate_longest_idle().into_iter().collect()
    }

    /// Records that the actor requested by [`SlotAction::Activate`] has started. The caller must then send it its
    /// pending deliveries.
    pub(crate) fn activated(&mut self, device: DeviceNumber, actor: A) {
        if let Some(permit) = self.granted.remove(&device) {
            self.slots.insert(device, Slot::Active { actor, permit });
        }
    }

    /// Returns the device's actor, if it is active and accepts messages.
    pub(crate) fn actor(&self, device: DeviceNumber) -> Option<&A> {
        match self.slots.get(&device)? {
            Slot::Active { actor, .. } => Some(actor),
            Slot::Passivating { .. } | Slot::Backoff | Slot::Quarantined => None,
        }
    }

    /// Records the actor's next wake-up, and whether it has work.
    pub(crate) fn reported(&mut self, device: DeviceNumber, wake_at: Option<Timestamp>, is_idle: bool, now: Timestamp) {
        if self.actor(device).is_none() {
            // Ignore a late report from an actor that is already stopping.
            return;
        }
        let idle_since_us = is_idle.then(|| self.idle.of(device).unwrap_or(now.0));
        self.idle.set(device, idle_since_us);
        self.wakes.set(device, wake_at.map(|wake_at| wake_at.0));
    }

    fn clear_times(&mut self, device: DeviceNumber) {
        self.wakes.set(device, None);
        self.idle.set(device, None);
    }

    /// Handles a device's actor that has stopped. It is started again if the device got new work meanwhile.
    pub(crate) fn stopped(&mut self, device: DeviceNumber) -> Vec<SlotAction<A>> {
        self.clear_times(device);
        match self.slots.remove(&device) {
            Some(Slot::Passivating { is_touched: true, .. } | Slot::Active { .. }) => self.activate(device),
            Some(kept @ (Slot::Backoff | Slot::Quarantined)) => {
                self.slots.insert(device, kept);
                Vec::new()
            }
            Some(Slot::Passivating { .. }) | None => Vec::new(),
        }
    }

    /// Handles a device's actor that panicked or returned an error: schedules a restart, or quarantines the device.
    pub(crate) fn failed(&mut self, device: DeviceNumber, now: Timestamp, random: u64) -> Vec<SlotAction<A>> {
        self.clear_times(device);
        self.granted.remove(&device);
        let before = self.failures.get(&device).filter(|failures| now.0 - failures.first_us < FAILURE_WINDOW_US);
        let mut failures = before.copied().unwrap_or(Failures { count: 0, first_us: now.0 });
        failures.count += 1;
        self.failures.insert(device, failures);
        if failures.count >= FAILURES_MAX {
            self.slots.insert(device, Slot::Quarantined);
            return vec![SlotAction::Quarantine(device)];
        }
        let until_us = now.0.saturating_add(RESTART_BACKOFF.delay_us(failures.count, random));
        self.slots.insert(device, Slot::Backoff);
        self.wakes.set(device, Some(until_us));
        Vec::new()
    }

    /// Handles what is due: wake-ups, passivation, ends of backoffs, permits for waiting devices.
    pub(crate) fn tick(&mut self, now: Timestamp) -> Vec<SlotAction<A>> {
        let mut actions = Vec::new();
        while let Some(device) = self.wakes.take_first(now.0) {
            if let Some(Slot::Backoff) = self.slots.get(&device) {
                self.slots.remove(&device);
            }
            actions.extend(self.touch(device));
        }
        while let Some(device) = self.idle.take_first(now.0.saturating_sub(IDLE_MAX_US)) {
            actions.extend(self.passivate(device));
        }
        for _ in 0..self.actor_permits.available_permits().min(TICK_ACTIVATIONS_MAX) {
            let Some(device) = self.waiting.pop_first() else { break };
            actions.extend(self.activate(device));
        }
        actions
    }

    fn passivate_longest_idle(&mut self) -> Option<SlotAction<A>> {
        let device = self.idle.take_first(i64::MAX)?;
        self.passivate(device)
    }

    fn passivate(&mut self, device: DeviceNumber) -> Option<SlotAction<A>> {
        match self.slots.remove(&device)? {
            Slot::Active { actor, permit } => {
                self.clear_times(device);
                self.slots.insert(device, Slot::Passivating { _permit: permit, is_touched: false });
                Some(SlotAction::Drain(actor))
            }
            other => {
                self.slots.insert(device, other);
                None
            }
        }
    }

    /// The numbers of actors and of quarantined devices.
    #[cfg(test)]
    fn count(&self) -> (usize, usize) {
        let quarantined = self.slots.values().filter(|slot| matches!(slot, Slot::Quarantined)).count();
        let resting = self.slots.values().filter(|slot| matches!(slot, Slot::Backoff)).count();
        (self.slots.len() - quarantined - resting, quarantined)
    }
}

#[cfg(test)]
mod tests;
