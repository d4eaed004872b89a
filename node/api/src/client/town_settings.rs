//! The settings that all districts inherit from the town, and the town's calendar of holidays.

use super::Client;
use crate::DeviceName;
use crate::error::ApiError;
use crate::v1::{
    GetServiceSettingsRequest, GetTownSettingsRequest, ServiceSetting, TownCalendar, TownSettings,
    UpdateCalendarRequest, UpdateTownSettingsRequest,
};

impl Client {
    /// The town's calendar and its values for services.
    pub async fn town_settings(&self) -> Result<TownSettings, ApiError> {
        self.call(None, GetTownSettingsRequest {}).await
    }

    /// Sets or removes the town's values for one service. Districts keep their own values.
    pub async fn update_town_settings(&self, request: UpdateTownSettingsRequest) -> Result<TownSettings, ApiError> {
        self.call(None, request).await
    }

    /// Changes the town's holidays, and returns the whole calendar.
    pub async fn update_calendar(&self, request: UpdateCalendarRequest) -> Result<TownCalendar, ApiError> {
        self.call(None, request).await
    }

    /// Each setting of a service with its value in force, and where that value comes from.
    pub async fn service_settings(&self, service: &DeviceName) -> Result<Vec<ServiceSetting>, ApiError> {
        let request = GetServiceSettingsRequest { name: service.to_string() };
        Ok(self.call(Some(service.district()), request).await?.settings)
    }
}
