//! Warnings to the public.

use super::Client;
use crate::error::ApiError;
use crate::v1::{ListWarningsRequest, ListWarningsResponse, PrepareWarningRequest, PreparedWarning};

impl Client {
    /// The messages of the incident with this full name.
    pub async fn warnings(&self, incident: String) -> Result<ListWarningsResponse, ApiError> {
        self.call(None, ListWarningsRequest { incident, consistency: None }).await
    }

    /// Changes nothing: [`Client::register`] sends the message.
    pub async fn prepare_warning(&self, request: PrepareWarningRequest) -> Result<PreparedWarning, ApiError> {
        self.call(None, request).await
    }
}
