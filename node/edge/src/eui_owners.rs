//! Finds the devices that share an EUI, since only one of them gets its readings.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{AddressSource, SourceAddress, Twin};
use kvarter_api::{ApiError, Client};
use kvarter_conventions::{InDistrict as _, eui, sensor_id, short};
use kvarter_kit::counted;

/// Shared EUIs that get a warning of their own.
const SHARED_EUIS_MAX: usize = 10;

/// The short names of the devices that have each EUI. The copies in drills do not count.
#[derive(Default)]
pub struct EuiOwners(BTreeMap<String, Vec<String>>);

impl EuiOwners {
    /// Adds the EUIs that the device states: its address, and the id of its sensor.
    pub fn add_twin(&mut self, twin: &Twin) {
        let Some(device) = &twin.device else { return };
        let exchanged = twin.sensor.as_ref().map(|sensor| sensor.id.as_str());
        let first_name = twin.former_names.first().map_or(&device.name, |former| &former.name);
        let sensor = sensor_id(exchanged, &device.labels, first_name);
        let address = twin.binding.as_ref().map(|binding| binding.address.as_str());
        for id in address.into_iter().chain([sensor]).filter_map(eui) {
            self.add(id, short(&device.name));
        }
    }

    fn add(&mut self, id: String, device: String) {
        if !device.counts_for_town() {
            return;
        }
        let devices = self.0.entry(id).or_default();
        if !devices.contains(&device) {
            devices.push(device);
        }
    }

    /// Replaces the owners of each EUI by those that the cluster finds. The `planned` devices, by their short names, keep
    /// what was added for them, since the cluster does not know their changes yet.
    pub async fn look_up(&mut self, client: &Client, planned: &BTreeSet<String>) -> Result<(), ApiError> {
        let source = AddressSource { has_sensor_ids: true, ..AddressSource::default() };
        let addresses = Vec::from_iter(self.0.keys().map(|id| SourceAddress { id: id.clone(), ..Default::default() }));
        for (owners, history) in self.0.values_mut().zip(client.find_devices(&source, &addresses).await?) {
            owners.retain(|owner| planned.contains(owner));
            let named =
                |name: &String| if name.is_empty() { "a device outside of your role".to_owned() } else { short(name) };
            owners.extend(history.holders.iter().map(named).filter(|holder| !planned.contains(holder)));
        }
        Ok(())
    }

    /// Names the devices that share an EUI, and the remedy.
    pub fn warnings(&self) -> Vec<String> {
        let warning = |(id, devices): (&String, &Vec<String>)| {
            format!(
                "{} share the DevEUI {id}, so only one of them gets its readings\n  retire the wrong one, or correct \
                 it: kvarter twin set DEVICE --label dev_eui=EUI, or kvarter twin bind DEVICE --connector CONNECTOR \
                 --address EUI",
                devices.join(" and ")
            )
        };
        let mut shared = self.0.iter().filter(|(_, devices)| devices.len() > 1);
        let mut warnings: Vec<_> = shared.by_ref().take(SHARED_EUIS_MAX).map(warning).collect();
        let more = shared.count();
        if more > 0 {
            warnings.push(format!("devices share {} in all", counted(SHARED_EUIS_MAX + more, "DevEUI")));
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::served::tests::bound;

    #[test]
    fn devices_that_share_an_eui_are_named_unless_one_is_in_a_drill() {
        let mut addressed = bound("quay/a", "pump");
        addressed.binding.as_mut().unwrap().address = "24E124136B324566".to_owned();
        let mut owners = EuiOwners::default();
        owners.add_twin(&addressed);
        owners.add_twin(&addressed);
        owners.add_twin(&bound("drill-1/24e124136b324566", "pump"));
        assert!(owners.warnings().is_empty());
        owners.add_twin(&bound("quay/24e124136b324566", "pump"));
        assert!(owners.warnings()[0].starts_with("quay/a and quay/24e124136b324566 share the DevEUI"));
    }
}
