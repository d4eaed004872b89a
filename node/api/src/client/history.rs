//! The history of many devices, and the summaries that outlive it.

use prost_types::Timestamp;

use super::Client;
use super::answers::Answers;
use crate::error::ApiError;
use crate::v1::{
    GetSummaryPolicyRequest, HistoryOutline, ReadHistoryRequest, ReadHistoryResponse, SummaryPolicy, TwinHistory,
    UpdateSummaryPolicyRequest,
};

/// The messages of one [`Client::read_history`] after its outline. Dropping it stops the node's work.
#[derive(Debug)]
pub struct HistoryStream {
    request: ReadHistoryRequest,
    answers: Answers<ReadHistoryResponse>,
    is_over: bool,
}

impl Client {
    /// Begins to read the history of a selection of devices. It tries other nodes until one has sent the outline.
    pub async fn read_history(&self, request: ReadHistoryRequest) -> Result<(HistoryOutline, HistoryStream), ApiError> {
        let mut answers = Answers::new(self);
        loop {
            match answers.next(None, &request).await {
                Ok(ReadHistoryResponse { outline: Some(outline), .. }) => {
                    return Ok((outline, HistoryStream { request, answers, is_over: false }));
                }
                Ok(_) => return Err(answers.broken_contract("its history begins without an outline")),
                Err(error) => answers.fail(error).await?,
            }
        }
    }

    /// Which devices keep summaries when their readings expire.
    pub async fn summary_policy(&self) -> Result<SummaryPolicy, ApiError> {
        self.call(None, GetSummaryPolicyRequest {}).await
    }

    /// Changes that. Summaries that are no longer wanted are deleted for good.
    pub async fn update_summary_policy(&self, request: UpdateSummaryPolicyRequest) -> Result<SummaryPolicy, ApiError> {
        self.call(None, request).await
    }
}

impl HistoryStream {
    /// `None` after the last message, and after an error: the stream cannot be continued on another node.
    pub async fn next(&mut self) -> Result<Option<ReadHistoryResponse>, ApiError> {
        if self.is_over {
            return Ok(None);
        }
        let next = self.answers.next(None, &self.request).await;
        self.is_over = !next.as_ref().is_ok_and(|message| !message.complete);
        next.map(Some)
    }
}

impl TwinHistory {
    /// Adds what another history has beside its points and events: its counts, its warnings, and how far back it goes.
    pub fn add_remarks(&mut self, other: Self) {
        let key = |time: &Timestamp| (time.seconds, time.nanos);
        self.first_time = self.first_time.into_iter().chain(other.first_time).min_by_key(key);
        self.sums_until_time = self.sums_until_time.into_iter().chain(other.sums_until_time).max_by_key(key);
        self.hours_until_time = self.hours_until_time.into_iter().chain(other.hours_until_time).max_by_key(key);
        self.retention_days = self.retention_days.max(other.retention_days);
        self.out_of_range_count += other.out_of_range_count;
        self.uncertain_count += other.uncertain_count;
        for warning in other.warnings {
            if !self.warnings.contains(&warning) {
                self.warnings.push(warning);
            }
        }
    }
}
