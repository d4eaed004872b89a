//! The bindings of devices to connectors. Each method takes any number of devices, and returns their outcomes in order.

use prost::Message as _;

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    AddressHistory, AddressSource, BindDevicesRequest, BindingOutcome, BindingOutcomes, BindingRevision,
    ClaimDevicesRequest, ConfirmPlantsRequest, DeclareMissingInputsRequest, DeclarePointsRequest, DeviceAddress,
    DeviceInputs, DevicePlant, DevicePoints, FindDevicesRequest, FindSensorsRequest, FoundSensor,
    GetBindingRevisionRequest, RecordPlantsRequest, SourceAddress, YieldDevicesRequest,
};
use crate::{ADDRESSES_MAX, DeviceName, REQUEST_BYTES_MAX};

/// Maximum number of devices in one request.
const DEVICES_MAX: usize = 1_000;

impl Client {
    /// Gives devices to a connector. Repeat the call for those whose outcome is `Waiting`.
    pub async fn bind_devices(&self, mut request: BindDevicesRequest) -> Result<BindingOutcomes, ApiError> {
        let mut all = BindingOutcomes::default();
        for devices in std::mem::take(&mut request.devices).chunks(DEVICES_MAX) {
            let part = self.call(None, BindDevicesRequest { devices: devices.to_vec(), ..request.clone() }).await?;
            all.outcomes.extend(part.outcomes);
            all.is_unknown_connector = part.is_unknown_connector;
        }
        Ok(all)
    }

    /// Fails if the caller may not give any device to `connector`. Changes nothing.
    pub async fn check_may_bind_to(&self, connector: &DeviceName) -> Result<(), ApiError> {
        let request = BindDevicesRequest { connector: connector.to_string(), dry_run: true, ..Default::default() };
        self.call(None, request).await.map(drop)
    }

    /// Binds unbound devices to the calling `connector`, and stores the addresses of its own. `expected_delay_s` says
    /// how old the connector's readings may be when they arrive, and is 0 if they have no delay.
    pub async fn claim_devices(
        &self,
        connector: &DeviceName,
        protocol: &str,
        expected_delay_s: u32,
        devices: &[DeviceAddress],
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        let mut outcomes = Vec::new();
        for devices in devices.chunks(DEVICES_MAX) {
            let request = ClaimDevicesRequest {
                connector: connector.to_string(),
                protocol: protocol.to_owned(),
                expected_delay_s,
                devices: devices.to_vec(),
            };
            outcomes.extend(self.call(None, request).await?.outcomes);
        }
        Ok(outcomes)
    }

    /// States that `connector` writes nothing more to these devices, which a person has given to another one.
    pub async fn yield_devices(
        &self,
        connector: &DeviceName,
        names: &[String],
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        let mut outcomes = Vec::new();
        for names in names.chunks(DEVICES_MAX) {
            let request = YieldDevicesRequest { connector: connector.to_string(), names: names.to_vec() };
            outcomes.extend(self.call(None, request).await?.outcomes);
        }
        Ok(outcomes)
    }

    /// States where `connector` writes the orders of its devices.
    pub async fn declare_points(
        &self,
        connector: &DeviceName,
        devices: &[DevicePoints],
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        let mut outcomes = Vec::new();
        for devices in devices.chunks(DEVICES_MAX) {
            let request = DeclarePointsRequest { connector: connector.to_string(), devices: devices.to_vec() };
            outcomes.extend(self.call(None, request).await?.outcomes);
        }
        Ok(outcomes)
    }

    /// States which attributes `connector` expects from its devices, but has never got.
    pub async fn declare_missing_inputs(
        &self,
        connector: &DeviceName,
        devices: &[DeviceInputs],
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        let mut outcomes = Vec::new();
        for devices in devices.chunks(DEVICES_MAX) {
            let request = DeclareMissingInputsRequest { connector: connector.to_string(), devices: devices.to_vec() };
            outcomes.extend(self.call(None, request).await?.outcomes);
        }
        Ok(outcomes)
    }

    /// Stores what `connector` must remember of its plants.
    pub async fn record_plants(
        &self,
        connector: &DeviceName,
        devices: &[DevicePlant],
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        // A request with this many of the largest records still fits into a message.
        const RECORDS_MAX: usize = 100;
        let mut outcomes = Vec::new();
        for devices in devices.chunks(RECORDS_MAX) {
            let request = RecordPlantsRequest { connector: connector.to_string(), devices: devices.to_vec() };
            outcomes.extend(self.call(None, request).await?.outcomes);
        }
        Ok(outcomes)
    }

    /// Lets connectors steer plants again that a person has checked. `new_equipment` also accepts another identity.
    pub async fn confirm_plants(
        &self,
        names: &[DeviceName],
        new_equipment: bool,
    ) -> Result<Vec<BindingOutcome>, ApiError> {
        let request = ConfirmPlantsRequest { names: names.iter().map(ToString::to_string).collect(), new_equipment };
        Ok(self.call(None, request).await?.outcomes)
    }

    /// Returns numbers that change when bindings do.
    pub async fn binding_revision(&self) -> Result<BindingRevision, ApiError> {
        self.call(None, GetBindingRevisionRequest {}).await
    }

    /// Finds the devices of the whole city that have sensors with these EUIs.
    pub async fn find_sensors(&self, ids: &[String]) -> Result<Vec<FoundSensor>, ApiError> {
        let mut sensors = Vec::new();
        for ids in ids.chunks(DEVICES_MAX) {
            sensors.extend(self.call(None, FindSensorsRequest { ids: ids.to_vec() }).await?.sensors);
        }
        Ok(sensors)
    }

    /// Says which device each address means at each time.
    pub async fn find_devices(
        &self,
        source: &AddressSource,
        addresses: &[SourceAddress],
    ) -> Result<Vec<AddressHistory>, ApiError> {
        let longest_bytes = addresses.iter().map(SourceAddress::encoded_len).fold(1, usize::max);
        let mut histories = Vec::new();
        for addresses in addresses.chunks((REQUEST_BYTES_MAX / 2 / longest_bytes).clamp(1, ADDRESSES_MAX)) {
            let request = FindDevicesRequest { source: Some(source.clone()), addresses: addresses.to_vec() };
            histories.extend(self.call(None, request).await?.addresses);
        }
        Ok(histories)
    }
}
