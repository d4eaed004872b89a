//! Lists a folder in an S3 store around the keys that the store's client cannot parse, such as those with `//`.
//!
//! The client fails a whole page for one such key. So a page that fails is asked for again at half the size, until the key
//! is alone on its page. The listing then continues after that key.

use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::{DELIMITER, Error as PathError};
use object_store::{Error, ListResult};

/// The size of a full page in S3.
const PAGE_KEYS: usize = 1_000;
/// Passing one key takes up to twenty requests in each listing, so more keys than this fail it. The limit also ends the
/// listing of a store that ignores the offset.
const UNUSABLE_KEYS_MAX: usize = 20;

#[derive(Default)]
pub(super) struct PagedListing {
    /// Their paths are whole keys.
    pub(super) pages: Vec<ListResult>,
    /// One that ends with a slash stands for all keys that begin with it.
    pub(super) unusable_keys: Vec<String>,
}

/// Returns the key for which the store's client has failed a listing, if that is the cause of `error`.
pub(super) fn unusable_key(error: &Error) -> Option<&str> {
    match error {
        Error::InvalidPath { source: PathError::EmptySegment { path } | PathError::BadSegment { path, .. } } => {
            Some(path)
        }
        _ => None,
    }
}

/// `prefix` is empty or ends with a slash.
pub(super) async fn list(store: &dyn PaginatedListStore, prefix: &str) -> Result<PagedListing, Error> {
    let mut listing = PagedListing::default();
    let mut options = PaginatedListOptions { delimiter: Some(DELIMITER.into()), ..PaginatedListOptions::default() };
    let mut page_keys = PAGE_KEYS;
    loop {
        options.max_keys = Some(page_keys);
        match store.list_paginated(Some(prefix), options.clone()).await {
            Ok(page) => {
                listing.pages.push(page.result);
                let Some(token) = page.page_token else { return Ok(listing) };
                options.page_token = Some(token);
            }
            Err(error) if page_keys > 1 && unusable_key(&error).is_some() => page_keys /= 2,
            Err(error) => {
                let has_room = listing.unusable_keys.len() < UNUSABLE_KEYS_MAX;
                let (Some(key), true) = (unusable_key(&error), has_room) else { return Err(error) };
                options.offset =
                    Some(if key.ends_with(DELIMITER) { format!("{key}{}", char::MAX) } else { key.to_owned() });
                options.page_token = None;
                listing.unusable_keys.push(key.to_owned());
                page_keys = PAGE_KEYS;
            }
        }
    }
}
