//! Object stores against a mock: how they delete, which way they take, and what their errors say.

use std::error::Error as _;
use std::io;

use object_store::ObjectStoreExt as _;

use super::*;
use crate::test_harness::{MockProxy, SelfSigned, variables};

const CREDENTIALS: &str = "AWS_ACCESS_KEY_ID=name AWS_SECRET_ACCESS_KEY=s3cret";

async fn delete(place: &str, assignments: &str) -> Result<(), String> {
    let variables = variables(&format!("{CREDENTIALS} {assignments}"));
    let (store, path) =
        open_store(&place.parse().unwrap(), variables.into_iter()).map_err(|error| error.to_string())?;
    store.delete(&path).await.map_err(|error| StoreError::from(error).to_string())
}

#[tokio::test]
async fn an_object_is_deleted_without_a_bulk_request() {
    let store = MockProxy::start(None).await;
    let endpoint = format!("AWS_ENDPOINT=http://{} AWS_ALLOW_HTTP=true AWS_TIMEOUT=5m", store.address);
    assert_eq!(delete("s3://city/old", &endpoint).await, Ok(()));
    assert_eq!(store.requests(), ["DELETE /city/old HTTP/1.1"]);
}

#[tokio::test]
async fn spaces_and_line_breaks_around_a_variable_are_ignored() {
    let server = MockProxy::start(None).await;
    let plain = variables(&format!("{CREDENTIALS} AWS_ENDPOINT=http://{} AWS_ALLOW_HTTP=true", server.address));
    let padded = plain.into_iter().map(|(name, value)| (name, format!(" {value}\r\n")));
    let (store, path) = open_store(&"s3://city/old".parse().unwrap(), padded).unwrap();
    store.delete(&path).await.unwrap();
    assert_eq!(server.requests(), ["DELETE /city/old HTTP/1.1"]);
}

#[tokio::test]
async fn a_store_is_reached_through_the_proxy_with_the_certificate_in_its_bundle() {
    let server = SelfSigned::new(&["s3.invalid"]);
    let proxy = MockProxy::start(Some(&server)).await;
    let bundle = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(bundle.path(), &server.pem).unwrap();
    for proxy_variable in ["HTTPS_PROXY", "AWS_PROXY_URL"] {
        let route = format!("AWS_ENDPOINT=https://s3.invalid {proxy_variable}={}", proxy.url_with_password());
        let error = delete("s3://city/old", &route).await.unwrap_err();
        assert_eq!(error.matches("in AWS_CA_BUNDLE").count(), 1, "{error}");
        let trusting = format!("{route} AWS_CA_BUNDLE={}", bundle.path().display());
        assert_eq!(delete("s3://city/old", &trusting).await, Ok(()));
    }
}

#[tokio::test]
async fn the_check_of_certificates_can_still_be_turned_off() {
    kvarter_testing::use_ring();
    let proxy = MockProxy::start(Some(&SelfSigned::new(&["s3.invalid"]))).await;
    let route = format!("AWS_ENDPOINT=https://s3.invalid HTTPS_PROXY={}", proxy.url_with_password());
    assert_eq!(delete("s3://city/old", &format!("{route} AWS_ALLOW_INVALID_CERTIFICATES=true")).await, Ok(()));
}

#[tokio::test]
async fn a_refused_request_is_described_once_and_names_the_credentials() {
    let store = MockProxy::start(None).await;
    let endpoint = format!("AWS_ENDPOINT=http://{} AWS_ALLOW_HTTP=true", store.address);
    let error = delete("s3://city/forbidden", &endpoint).await.unwrap_err();
    assert_eq!(error.matches("403 Forbidden").count(), 1, "{error}");
    assert!(error.contains("check the credentials"), "{error}");
}

#[test]
fn the_error_of_a_disk_keeps_its_number_and_has_no_source_to_repeat() {
    let source = Box::new(io::Error::from_raw_os_error(5));
    let error = StoreError::from(object_store::Error::Generic { store: "directory", source });
    assert_eq!(error.raw_os_error(), Some(5));
    assert!(error.source().is_none());
}

#[test]
fn a_wrong_setting_of_a_store_is_named() {
    for (place, assignments, expected) in [
        ("https://s3.invalid/city/old", "", "AWS_ENDPOINT"),
        ("s3://city/old", "AWS_ENDPOINT=http://s3.invalid", "AWS_ALLOW_HTTP=true"),
        ("s3://city/old", "AWS_ENDPOINT=s3.invalid:9000", "AWS_ENDPOINT must be"),
        ("s3://city/old", "AWS_CA_BUNDLE=/dev/null", "AWS_CA_BUNDLE has no certificate"),
        ("s3://city/old", "AWS_TIMEOUT=soon", "AWS_TIMEOUT must be a duration"),
    ] {
        let variables = variables(&format!("{CREDENTIALS} {assignments}"));
        let error = open_store(&place.parse().unwrap(), variables.into_iter()).map(drop).unwrap_err();
        assert!(error.to_string().contains(expected) && error.source().is_none(), "{assignments}: {error}");
    }
}
