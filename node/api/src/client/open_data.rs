//! What data sets publish.

use kvarter_conventions::district_of;

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    BatchGetPublishedHistoryRequest, GetPublishedHistoryRequest, ListPublishedTwinsRequest, ListTwinsResponse,
    PublishedHistory, TwinHistory,
};

impl Client {
    /// One page of a data set's twins, with only what it publishes.
    pub async fn published_twins(&self, request: ListPublishedTwinsRequest) -> Result<ListTwinsResponse, ApiError> {
        self.call(None, request).await
    }

    /// The last good value of a published attribute in each period.
    pub async fn published_history(&self, request: GetPublishedHistoryRequest) -> Result<TwinHistory, ApiError> {
        let name = request.name.clone();
        self.call(district_of(&name), request).await
    }

    /// The same for several twins and attributes. It may take six deadlines.
    pub async fn published_histories(
        &self,
        request: BatchGetPublishedHistoryRequest,
    ) -> Result<Vec<PublishedHistory>, ApiError> {
        Ok(self.call(None, request).await?.twins)
    }
}
