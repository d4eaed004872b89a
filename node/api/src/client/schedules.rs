//! Schedules: values for devices by the calendar, the clock, the sun and readings. Names are `{district}/{name}`.

use kvarter_conventions::{DistrictName, district_of_short};

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    GetScheduleRequest, ListSchedulesRequest, PauseScheduleRequest, PreviewScheduleRequest, PutScheduleRequest,
    PutScheduleResponse, RemoveScheduleRequest, Schedule, SchedulePreview, StoredSchedule,
};

/// The largest that nodes allow.
const PAGE_SIZE: u32 = 1_000;

impl Client {
    /// Stores a schedule, or replaces the one of its name.
    pub async fn put_schedule(&self, schedule: Schedule) -> Result<PutScheduleResponse, ApiError> {
        let district = district_of_short(&schedule.name).to_owned();
        self.call(Some(&district), PutScheduleRequest { schedule: Some(schedule), create_only: false }).await
    }

    /// Checks a schedule and lists its times. Changes nothing. What is wrong with it is in `errors` of the preview.
    pub async fn preview_schedule(&self, request: PreviewScheduleRequest) -> Result<SchedulePreview, ApiError> {
        self.call(None, request).await
    }

    pub async fn schedule(&self, name: &str) -> Result<StoredSchedule, ApiError> {
        self.call(Some(district_of_short(name)), GetScheduleRequest { name: name.to_owned() }).await
    }

    /// All schedules of a district, or of all districts.
    pub async fn schedules(&self, district: Option<&DistrictName>) -> Result<Vec<StoredSchedule>, ApiError> {
        let parent = district.map_or("districts/-", DistrictName::as_str).to_owned();
        let mut request = ListSchedulesRequest { parent, page_size: PAGE_SIZE, page_token: String::new() };
        let mut schedules = Vec::new();
        loop {
            let page = self.call(district.map(DistrictName::district), request.clone()).await?;
            schedules.extend(page.schedules);
            if page.next_page_token.is_empty() {
                return Ok(schedules);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Pauses a schedule, which releases its devices, or resumes it.
    pub async fn pause_schedule(&self, name: &str, paused: bool) -> Result<(), ApiError> {
        self.call(Some(district_of_short(name)), PauseScheduleRequest { name: name.to_owned(), paused }).await.map(drop)
    }

    /// Removes a schedule, which releases its devices.
    pub async fn remove_schedule(&self, name: &str) -> Result<(), ApiError> {
        self.call(Some(district_of_short(name)), RemoveScheduleRequest { name: name.to_owned() }).await.map(drop)
    }
}
