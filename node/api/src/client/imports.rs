//! Imports of old readings that can be listed and undone.

use kvarter_conventions::district_of;

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    ExtendImportRequest, Import, ImportReadingsResponse, ListImportsRequest, ListImportsResponse, UndoImportRequest,
};

impl Client {
    /// Like [`Self::import_readings`], but the readings belong to an import, which the first call creates.
    pub async fn extend_import(&self, request: ExtendImportRequest) -> Result<ImportReadingsResponse, ApiError> {
        let parent = request.parent.clone();
        self.call(district_of(&parent), request).await
    }

    /// The imports of which the caller may read all devices, the newest first.
    pub async fn imports(&self, request: ListImportsRequest) -> Result<ListImportsResponse, ApiError> {
        self.call(None, request).await
    }

    /// Removes the readings of an import from history. Returns its part in each district.
    pub async fn undo_import(&self, request: UndoImportRequest) -> Result<Vec<Import>, ApiError> {
        Ok(self.call(None, request).await?.imports)
    }
}
