//! Devices that are out of service, or exempt from a service.

use super::Client;
use crate::DeviceName;
use crate::error::ApiError;
use crate::v1::{AvailabilityChange, PutBackInServiceRequest, SetExemptionRequest, TakeOutOfServiceRequest};

impl Client {
    /// A dry run names the holds that need a choice.
    pub async fn take_out_of_service(&self, request: TakeOutOfServiceRequest) -> Result<AvailabilityChange, ApiError> {
        self.call(None, request).await
    }

    /// Ends the kept holds, which can start a pump.
    pub async fn put_back_in_service(&self, request: PutBackInServiceRequest) -> Result<AvailabilityChange, ApiError> {
        self.call(None, request).await
    }

    /// `service` has no district, such as `lighting`.
    pub async fn set_exemption(&self, device: &DeviceName, service: &str, is_exempt: bool) -> Result<(), ApiError> {
        let request =
            SetExemptionRequest { name: device.to_string(), service: service.to_owned(), exempt: Some(is_exempt) };
        self.call(Some(device.district()), request).await.map(drop)
    }
}
