//! Deletes an object and checks that it is gone, because some stores confirm deletions that they do not carry out.

use std::time::Duration;

use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt as _};

/// The pauses between the checks that a deleted object is gone. Some stores show such an object for a moment longer.
const CHECK_PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(900)];

/// Deletes the object `path`, and returns whether it is gone. An object that did not exist counts as gone. The result is
/// `false` if the store has confirmed the deletion, but still has the object a second later.
pub async fn delete_and_check(store: &dyn ObjectStore, path: &Path) -> object_store::Result<bool> {
    match store.delete(path).await {
        Ok(()) | Err(object_store::Error::NotFound { .. }) => {}
        Err(error) => return Err(error),
    }
    for pause in CHECK_PAUSES {
        if is_gone(store, path).await? {
            return Ok(true);
        }
        tokio::time::sleep(pause).await;
    }
    is_gone(store, path).await
}

async fn is_gone(store: &dyn ObjectStore, path: &Path) -> object_store::Result<bool> {
    match store.head(path).await {
        Ok(_still_there) => Ok(false),
        Err(object_store::Error::NotFound { .. }) => Ok(true),
        Err(error) => Err(error),
    }
}
