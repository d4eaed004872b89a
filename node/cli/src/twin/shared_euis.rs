//! Warns of added devices that have the `DevEUI` of another device, since only one of them gets its readings.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{Device, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::DEV_EUI_LABEL;
use kvarter_edge::eui_owners::EuiOwners;
use kvarter_kit::or_empty;

use super::connector::TWINS_PER_READ;

/// A device, and the label `dev_eui` that it gets, if any. In a dry run, its twin is missing or lacks that label.
type AddedDevice = (DeviceName, Option<String>);

/// The registration matters more than this check, so a failure of the check is only a warning.
pub(super) async fn warnings(devices: &[AddedDevice], client: &Client) -> Vec<String> {
    Box::pin(check(devices, client)).await.unwrap_or_else(|error| {
        vec![format!("the check for shared DevEUIs failed ({error}); `kvarter doctor` repeats it")]
    })
}

async fn check(devices: &[AddedDevice], client: &Client) -> Result<Vec<String>, ApiError> {
    let mut owners = EuiOwners::default();
    for devices in devices.chunks(TWINS_PER_READ) {
        let names: Vec<DeviceName> = devices.iter().map(|(name, _)| name.clone()).collect();
        let twins = or_empty(client.twins_named(&names, Duration::ZERO).await)?;
        add_owners(&mut owners, devices, twins);
    }
    owners.look_up(client, &devices.iter().map(|(name, _)| name.short()).collect()).await?;
    Ok(owners.warnings())
}

/// Adds the `devices` as they are after their registration. `twins` are those of the registered ones.
fn add_owners(owners: &mut EuiOwners, devices: &[AddedDevice], twins: Vec<Twin>) {
    let mut twins: BTreeMap<String, Twin> =
        twins.into_iter().filter_map(|twin| Some((twin.device.as_ref()?.name.clone(), twin))).collect();
    for (name, label) in devices {
        let mut twin = twins.remove(name.as_str()).unwrap_or_default();
        let device = twin.device.get_or_insert_with(|| Device { name: name.to_string(), ..Device::default() });
        if let Some(label) = label {
            device.labels.insert(DEV_EUI_LABEL.to_owned(), label.clone());
        }
        owners.add_twin(&twin);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dev_eui_in_a_list_counts_before_it_is_registered() {
        let name = |device: &str| DeviceName::from_short(device).unwrap();
        let labels = BTreeMap::from([(DEV_EUI_LABEL.to_owned(), "24e124713d320000".to_owned())]);
        let device = Device { name: name("quay/changed").to_string(), labels, ..Device::default() };
        let devices = [
            (name("quay/changed"), Some("24E124713D320001".to_owned())),
            (name("quay/new"), Some("24E124713D320000".to_owned())),
            (name("quay/24e124713d320001"), None),
        ];
        let mut owners = EuiOwners::default();
        add_owners(&mut owners, &devices, vec![Twin { device: Some(device), ..Twin::default() }]);
        let [warning] = &owners.warnings()[..] else { panic!("{:?}", owners.warnings()) };
        assert!(warning.starts_with("quay/changed and quay/24e124713d320001 share"), "{warning}");
    }
}
