//! Registers and retires many devices with concurrent calls.

use futures::stream::{self, Stream, StreamExt as _};
use kvarter_conventions::{DeviceName, district_of};

use super::Client;
use crate::error::ApiError;
use crate::v1::{Device, RegistrationOutcome, RetireDeviceRequest};

/// Few enough that a call meets its deadline even when the cluster is busy with other calls.
const DEVICES_PER_CALL: usize = 500;
/// A call creates new districts one after the other, each with a round of the meta group.
const DISTRICTS_PER_CALL: usize = 50;
/// Concurrent registrations: enough that every shard has work while others are in transit.
const REGISTRATIONS_MAX: usize = 24;
/// Concurrent retirements, of one device each.
const RETIREMENTS_MAX: usize = 64;

/// A device that the cluster did not accept.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{device}: {reason}")]
pub struct RefusedDevice {
    /// The full name.
    pub device: String,
    pub reason: String,
}

impl Client {
    /// Registers devices, and returns how many were new or changed, or else one that was refused. Safe to repeat.
    /// [`Client::register`] has the outcome of each device.
    ///
    /// Several calls run concurrently, each with whole districts where possible, so that a call is one batch of one
    /// shard. After a failure or refusal no further call begins, and any of the other devices may be registered.
    pub async fn register_all(&self, devices: Vec<Device>) -> Result<Result<usize, RefusedDevice>, ApiError> {
        self.register_in_calls(devices, false).await
    }

    /// [`Client::register_all`] for a gateway's own list of devices: one that has moved stays as it is, under its new name.
    pub async fn register_unless_moved(&self, devices: Vec<Device>) -> Result<Result<usize, RefusedDevice>, ApiError> {
        self.register_in_calls(devices, true).await
    }

    async fn register_in_calls(
        &self,
        devices: Vec<Device>,
        skips_moved: bool,
    ) -> Result<Result<usize, RefusedDevice>, ApiError> {
        let mut answers = first_alone(calls(devices), |devices| self.register(devices), REGISTRATIONS_MAX);
        let mut changed = 0;
        while let Some(registrations) = answers.next().await {
            for registration in registrations? {
                let is_skipped = skips_moved && !registration.moved_to.is_empty();
                if registration.outcome() == RegistrationOutcome::Rejected && !is_skipped {
                    return Ok(Err(RefusedDevice { device: registration.name, reason: registration.error }));
                }
                changed += usize::from(registration.outcome() == RegistrationOutcome::Registered);
            }
        }
        Ok(Ok(changed))
    }

    /// Retires devices while the stream is read, and yields their outcomes in any order: `false` for a device that was
    /// no longer registered.
    pub fn retire_each(&self, names: Vec<DeviceName>) -> impl Stream<Item = (DeviceName, Result<bool, ApiError>)> {
        self.retire_all(names, false)
    }

    /// Like [`Self::retire_each`]. If `with_holds` is true, it ends the holds of people too, which can start pumps.
    pub fn retire_all(
        &self,
        names: Vec<DeviceName>,
        with_holds: bool,
    ) -> impl Stream<Item = (DeviceName, Result<bool, ApiError>)> {
        let retire = move |name: DeviceName| async move {
            match self.call(Some(name.district()), RetireDeviceRequest { name: name.to_string(), with_holds }).await {
                Err(error) if !error.is_not_found() => (name, Err(error)),
                answer => (name, Ok(answer.is_ok())),
            }
        };
        first_alone(names, retire, RETIREMENTS_MAX)
    }
}

/// Runs the first call, and then the others concurrently. So a caller without the permission, who stops at the first
/// error, is denied once: many denials raise an alarm.
fn first_alone<T, F: Future>(
    inputs: Vec<T>,
    call: impl Fn(T) -> F + Copy,
    concurrent_max: usize,
) -> impl Stream<Item = F::Output> {
    let mut inputs = inputs.into_iter();
    let first = stream::iter(Vec::from_iter(inputs.next())).map(call).buffer_unordered(1);
    first.chain(stream::iter(inputs).map(call).buffer_unordered(concurrent_max))
}

/// Distributes the devices over calls, sorted by district.
fn calls(mut devices: Vec<Device>) -> Vec<Vec<Device>> {
    // Names without a district are left for the cluster to refuse.
    devices.sort_by(|left, right| district_of(&left.name).cmp(&district_of(&right.name)));
    let mut calls: Vec<Vec<Device>> = Vec::new();
    let mut districts = 0;
    for device in devices {
        let call = calls.last_mut().filter(|call| call.len() < DEVICES_PER_CALL);
        let is_same = call.as_ref().and_then(|call| call.last()).is_some_and(|last| same_district(last, &device));
        match call {
            Some(call) if is_same || districts < DISTRICTS_PER_CALL => {
                districts += usize::from(!is_same);
                call.push(device);
            }
            Some(_) | None => {
                districts = 1;
                calls.push(vec![device]);
            }
        }
    }
    calls
}

fn same_district(left: &Device, right: &Device) -> bool {
    district_of(&left.name) == district_of(&right.name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn devices(count: usize, districts: usize) -> Vec<Device> {
        let name = |number: usize| format!("districts/{}/devices/{number}", number % districts);
        (0..count).map(|number| Device { name: name(number), ..Device::default() }).collect()
    }

    #[test]
    fn calls_hold_every_device_once_and_keep_districts_together() {
        let calls = calls(devices(3_000, 4));
        let of_call =
            |call: &Vec<Device>| call.iter().map(|device| district_of(&device.name).map(str::to_owned)).collect();
        let districts: Vec<BTreeSet<Option<String>>> = calls.iter().map(of_call).collect();
        assert!(calls.iter().all(|call| call.len() <= DEVICES_PER_CALL));
        assert!(districts.iter().all(|districts| districts.len() <= 2), "{districts:?}");
        let names: BTreeSet<_> = calls.into_iter().flatten().map(|device| device.name).collect();
        assert_eq!(names.len(), 3_000);
    }

    #[test]
    fn a_call_has_a_limited_number_of_districts() {
        let calls = calls(devices(1_000, 1_000));
        assert_eq!(calls.iter().map(Vec::len).max(), Some(DISTRICTS_PER_CALL));
        assert_eq!(calls.iter().map(Vec::len).sum::<usize>(), 1_000);
    }
}
