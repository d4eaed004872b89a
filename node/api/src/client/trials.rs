//! Trials: what a service saves, measured against the town's previous control. A trial is named by its record,
//! `{district}/trial-{service}-{number}`, or by `{district}/{service}` for the latest one of that service.

use kvarter_conventions::{DistrictName, district_of_short};

use super::Client;
use crate::error::ApiError;
use crate::v1::{GetTrialRequest, ListTrialsRequest, StartTrialRequest, StartTrialResponse, StopTrialRequest, Trial};

/// A node reads the blocks of each trial in a page, though it does not send them.
const PAGE_SIZE: u32 = 100;

impl Client {
    /// Fixes the plan of a trial and starts it. With `validate_only`, it only announces what the trial could show.
    pub async fn start_trial(&self, request: StartTrialRequest) -> Result<StartTrialResponse, ApiError> {
        let district = district_of_short(&request.service).to_owned();
        self.call(Some(&district), request).await
    }

    /// Stops a trial early. It then never has a result.
    pub async fn stop_trial(&self, name: &str) -> Result<Trial, ApiError> {
        self.call(Some(district_of_short(name)), StopTrialRequest { name: name.to_owned() }).await
    }

    /// A trial with its blocks.
    pub async fn trial(&self, name: &str) -> Result<Trial, ApiError> {
        self.call(Some(district_of_short(name)), GetTrialRequest { name: name.to_owned() }).await
    }

    /// All trials of a district, or of all districts, without their blocks.
    pub async fn trials(&self, district: Option<&DistrictName>) -> Result<Vec<Trial>, ApiError> {
        let parent = district.map_or("districts/-", DistrictName::as_str).to_owned();
        let mut request = ListTrialsRequest { parent, page_size: PAGE_SIZE, page_token: String::new() };
        let mut trials = Vec::new();
        loop {
            let page = self.call(district.map(DistrictName::district), request.clone()).await?;
            trials.extend(page.trials);
            if page.next_page_token.is_empty() {
                return Ok(trials);
            }
            request.page_token = page.next_page_token;
        }
    }
}
