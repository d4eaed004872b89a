//! Plays in simulated time what follows when a service releases a device.
//!
//! A device that has missed the release returns to its local control when the hold time of its last value is over. One
//! whose kind has `safe_after_s` gets the safe state after that time. Both run in real time, of which a play takes almost
//! none. A value that a service neither renews nor releases looks like one that it still wants, and stays.
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, v1};
use kvarter_simulator::{DeviceIndex, Signal, World, setting, wall_clock};

use super::twins_of;

#[derive(Default)]
pub(super) struct Holds {
    actuators: Vec<(Signal, v1::Kind)>,
    /// By full name.
    devices: BTreeMap<String, DeviceIndex>,
    held: BTreeMap<(DeviceIndex, Signal), Hold>,
    /// The values in force after the last step.
    in_force: BTreeMap<(DeviceIndex, Signal), Option<v1::Value>>,
    /// How many desired values the services have ended.
    pub(super) releases: u32,
}

/// A service's desired value.
#[derive(Clone, Copy, Debug, Default)]
struct Hold {
    /// `None`: it has no end.
    time: Option<SignedDuration>,
    released: Option<Timestamp>,
}

impl Holds {
    pub(super) async fn new(client: &Client, world: &World, signals: &[Signal]) -> anyhow::Result<Self> {
        let mut actuators = Vec::new();
        for signal in signals {
            actuators.push((*signal, client.kind(signal.kind().name()).await?));
        }
        let devices = world.devices().map(|device| device.name).zip((0..).map(DeviceIndex)).collect();
        Ok(Self { actuators, devices, ..Self::default() })
    }

    /// Ends what is over at `at`, and returns how many new desired values are on their way to devices.
    pub(super) async fn follow(&mut self, client: &Client, world: &mut World, at: Timestamp) -> anyhow::Result<u64> {
        let mut deliveries = 0;
        let mut twins = BTreeMap::new();
        for (signal, kind) in &self.actuators {
            let of_kind = match twins.entry(signal.kind()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(unknown) => unknown.insert(twins_of(client, world, &kind.name).await?),
            };
            for twin in &*of_kind {
                let name = twin.device.as_ref().map_or("", |device| &device.name);
                let Some(device) = self.devices.get(name).copied() else { continue };
                let key = (device, *signal);
                let in_force = twin.desired.iter().find(|it| it.attribute == signal.attribute());
                let value = in_force.and_then(|it| it.value.clone());
                let is_new = self.in_force.insert(key, value.clone()).flatten() != value;
                deliveries += u64::from(is_new && value.is_some() && value.as_ref() != reported(twin, *signal));

                let mut all = twin.desired.iter().chain(&twin.outranked);
                let own = all.find(|it| it.attribute == signal.attribute() && it.priority() == v1::Priority::Service);
                if let Some(own) = own {
                    let hold = self.held.entry(key).or_default();
                    *hold = Hold { time: hold.time.max(time_left(own)), released: None };
                    continue;
                }
                let Some(hold) = self.held.get_mut(&key) else { continue };
                self.releases += u32::from(hold.released.is_none());
                let released_for = at.duration_since(*hold.released.get_or_insert(at));
                let is_kept = in_force.is_some_and(|it| it.priority() == v1::Priority::Default);
                let safe_value = kind.safe_state.get(signal.attribute()).filter(|_| is_kept);
                if let Some(value) = safe_value
                    && released_for.as_secs() >= i64::from(kind.safe_after_s)
                {
                    client.patch_desired(setting(name, [(signal.attribute(), value.clone())])).await?;
                    deliveries += u64::from(safe_value != reported(twin, *signal));
                    self.held.remove(&key);
                } else if !is_kept && hold.time.is_some_and(|time| released_for >= time) {
                    world.release(device, *signal, at);
                    self.held.remove(&key);
                }
            }
        }
        Ok(deliveries)
    }
}

fn reported(twin: &v1::Twin, signal: Signal) -> Option<&v1::Value> {
    twin.reported.iter().find(|it| it.attribute == signal.attribute())?.value.as_ref()
}

fn time_left(desired: &v1::DesiredValue) -> Option<SignedDuration> {
    let until = Timestamp::from_second(desired.until_time?.seconds).ok()?;
    Some(until.duration_since(wall_clock()))
}
