//! Opens object stores, with the same rule for proxies and certificates as all other connections.
//!
//! Kvarter deletes one object at a time. The library would still send each deletion as a bulk request, which some
//! S3-compatible stores lack, so single requests are the default here. For Azure, the library has only bulk requests.

mod connector;
mod deletion;
mod error;
#[cfg(test)]
mod tests;

use std::str::FromStr;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::list::PaginatedListStore;
use object_store::path::Path;
use object_store::{ClientConfigKey, ObjectStore, ObjectStoreScheme};
use url::Url;

use self::connector::{Cloud, StoreConnector, parse_flag};
pub use self::deletion::delete_and_check;
pub use self::error::StoreError;

/// Why a store cannot be opened. No request has been sent.
#[derive(Debug, thiserror::Error)]
pub enum UnusableStore {
    #[error(
        "an object store is written s3://BUCKET/PATH, az://CONTAINER/PATH or gs://BUCKET/PATH; for your own \
         S3-compatible store, put its address into the variable AWS_ENDPOINT, such as https://s3.town.example"
    )]
    UnknownAddress,
    #[error("AWS_ENDPOINT must be the store's address, beginning with https:// or http://")]
    EndpointWithoutScheme,
    #[error("{}", Cloud::Amazon.plain_http_advice())]
    PlainHttp,
    #[error(transparent)]
    Refused(StoreError),
}

impl From<object_store::Error> for UnusableStore {
    fn from(error: object_store::Error) -> Self {
        Self::Refused(error.into())
    }
}

/// Replaces [`object_store::parse_url_opts`]. `variables` are those of the environment; of two that set the same
/// option, the later one counts. Spaces and line breaks around a value are ignored. Returns the store, and the path
/// that `url` names within it.
///
/// Convert the errors of its requests to [`StoreError`] before they are shown.
pub fn open_store(
    url: &Url,
    variables: impl Iterator<Item = (String, String)>,
) -> Result<(Box<dyn ObjectStore>, Path), UnusableStore> {
    let variables = trimmed(variables);
    let (scheme, path) = ObjectStoreScheme::parse(url).map_err(object_store::Error::from)?;
    let store: Box<dyn ObjectStore> = match scheme {
        ObjectStoreScheme::AmazonS3 => Box::new(open_s3(url, &variables)?),
        ObjectStoreScheme::GoogleCloudStorage => {
            let mut builder = GoogleCloudStorageBuilder::new().with_url(url.as_str()).with_disable_bulk_delete(true);
            for (key, value) in known(&variables) {
                builder = builder.with_config(key, value);
            }
            Box::new(builder.with_http_connector(StoreConnector::new(Cloud::Google, &variables)).build()?)
        }
        ObjectStoreScheme::MicrosoftAzure => {
            let mut builder = MicrosoftAzureBuilder::new().with_url(url.as_str());
            for (key, value) in known(&variables) {
                builder = builder.with_config(key, value);
            }
            Box::new(builder.with_http_connector(StoreConnector::new(Cloud::Azure, &variables)).build()?)
        }
        ObjectStoreScheme::Http => return Err(UnusableStore::UnknownAddress),
        _ => return Ok(object_store::parse_url_opts(url, variables)?),
    };
    Ok((store, path))
}

/// Like [`open_store`], for a caller that lists an S3 store page by page. Returns `None` for any other store.
pub fn open_s3_pages(
    url: &Url,
    variables: impl Iterator<Item = (String, String)>,
) -> Result<Option<Box<dyn PaginatedListStore>>, UnusableStore> {
    if !matches!(ObjectStoreScheme::parse(url), Ok((ObjectStoreScheme::AmazonS3, _))) {
        return Ok(None);
    }
    Ok(Some(Box::new(open_s3(url, &trimmed(variables))?)))
}

fn trimmed(variables: impl Iterator<Item = (String, String)>) -> Vec<(String, String)> {
    variables.map(|(name, value)| (name, value.trim().to_owned())).collect()
}

fn open_s3(url: &Url, variables: &[(String, String)]) -> Result<AmazonS3, UnusableStore> {
    let mut builder = AmazonS3Builder::new().with_url(url.as_str()).with_disable_bulk_delete(true);
    for (key, value) in known(variables) {
        builder = builder.with_config(key, value);
    }
    let option = |key: AmazonS3ConfigKey| builder.get_config_value(&key);
    if let Some(endpoint) = option(AmazonS3ConfigKey::S3Endpoint).or_else(|| option(AmazonS3ConfigKey::Endpoint)) {
        let allows_http = option(AmazonS3ConfigKey::Client(ClientConfigKey::AllowHttp));
        let allows_http = allows_http.as_deref().and_then(parse_flag) == Some(true);
        match endpoint.to_ascii_lowercase().split_once("://") {
            Some(("http", _)) if !allows_http => return Err(UnusableStore::PlainHttp),
            Some(("http" | "https", _)) => {}
            _ => return Err(UnusableStore::EndpointWithoutScheme),
        }
    }
    Ok(builder.with_http_connector(StoreConnector::new(Cloud::Amazon, variables)).build()?)
}

/// The variables whose names are keys of the type `K`. The others are unrelated to the store.
fn known<K: FromStr>(variables: &[(String, String)]) -> Vec<(K, String)> {
    let parse = |(name, value): &(String, String)| Some((name.to_ascii_lowercase().parse::<K>().ok()?, value.clone()));
    variables.iter().filter_map(parse).collect()
}
