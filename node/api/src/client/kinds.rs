//! The catalog of kinds.

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    DeleteKindRequest, GetKindRequest, Kind, ListKindsRequest, PutKindRequest, RecogniseTextsRequest, RecognisedText,
};

impl Client {
    /// Gets the kind called `name`.
    pub async fn kind(&self, name: &str) -> Result<Kind, ApiError> {
        self.call(None, GetKindRequest { name: name.to_owned() }).await
    }

    /// Lists all kinds, ordered by name.
    pub async fn kinds(&self) -> Result<Vec<Kind>, ApiError> {
        Ok(self.call(None, ListKindsRequest::default()).await?.kinds)
    }

    /// Lists all kinds without the translations that nodes add, to edit them or to copy them to another cluster.
    pub async fn stored_kinds(&self) -> Result<Vec<Kind>, ApiError> {
        Ok(self.call(None, ListKindsRequest { as_stored: true }).await?.kinds)
    }

    /// The codes and arguments of texts that the cluster stores in English, such as the descriptions of alarms.
    pub async fn recognise_texts(&self, texts: Vec<String>) -> Result<Vec<RecognisedText>, ApiError> {
        Ok(self.call(None, RecogniseTextsRequest { texts }).await?.texts)
    }

    /// Adds a kind or extends one. Safe to repeat, and retried automatically.
    pub async fn put_kind(&self, kind: Kind) -> Result<Kind, ApiError> {
        self.call(None, PutKindRequest { kind: Some(kind) }).await
    }

    /// Removes the kind called `name`, which must have no devices. Safe to repeat, and retried automatically.
    pub async fn delete_kind(&self, name: &str) -> Result<(), ApiError> {
        self.call(None, DeleteKindRequest { name: name.to_owned() }).await.map(|_deleted| ())
    }
}
