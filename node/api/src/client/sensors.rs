//! Exchanging the sensor or the meter of a device.

use super::Client;
use crate::error::ApiError;
use crate::v1::{ExchangeSensorRequest, ExchangeSensorResponse};

impl Client {
    /// The twin, its history and its counters continue. An implausible count fails with the cause
    /// [`UnconfirmedCount`](crate::v1::ErrorCause::UnconfirmedCount), unless the request is `confirmed`.
    pub async fn exchange_sensor(&self, request: ExchangeSensorRequest) -> Result<ExchangeSensorResponse, ApiError> {
        self.call(None, request).await
    }
}
