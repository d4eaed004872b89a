//! Downloads the feeds from the operator's server. An API key may be in a header or anywhere in the URL, so messages
//! from this file never quote a header, a response, or more of the URL than its origin.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use http::header::ACCEPT;
use http::{HeaderMap, HeaderValue};
use kvarter_kit::gtfs_realtime::FeedMessage;
use kvarter_kit::log;
use kvarter_kit::text_file::read_secret;
use kvarter_outbound::is_loopback;
use prost::Message as _;
use url::Url;

use crate::header_file::HeaderFiles;
use crate::key_error::at_key;
use crate::provider::fetch::{Failure, Fetcher, decompress};

/// Maximum size of a feed, both before and after decompression.
const FEED_BYTES_MAX: usize = 16 << 20;
/// The `Accept` header. Some servers answer with JSON unless the request asks for protobuf.
const MEDIA_TYPES: &str =
    "application/x-protobuf, application/protobuf;q=0.9, application/octet-stream;q=0.8, */*;q=0.1";
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

#[derive(Debug, clap::Args)]
pub(super) struct SourceArguments {
    /// Address of the feed of vehicle positions
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// File with that address, if the address has a key in it
    #[arg(long, value_name = "FILE", conflicts_with = "url")]
    url_file: Option<PathBuf>,
    /// Address of the feed of trip updates, from which cancelled trips and skipped stops are read. It may be the same as --url
    #[arg(long, value_name = "URL")]
    trip_updates_url: Option<String>,
    /// File with that address, if the address has a key in it
    #[arg(long, value_name = "FILE", conflicts_with = "trip_updates_url")]
    trip_updates_url_file: Option<PathBuf>,
    #[command(flatten)]
    header_files: HeaderFiles,
    /// PEM file with a further authority to trust, or with the server's own self-signed certificate
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
}

/// What a feed is expected to have.
#[derive(Clone, Copy)]
pub(super) enum Content {
    Positions,
    TripUpdates,
    Both,
}

pub(super) struct FeedServer {
    url: Url,
    content: Content,
    headers: HeaderMap,
    fetcher: Fetcher,
}

pub(super) struct Feeds {
    pub(super) positions: FeedServer,
    /// `None` if there is no such feed, or if `positions` has both.
    pub(super) trip_updates: Option<FeedServer>,
}

impl SourceArguments {
    pub(super) fn has_trip_updates(&self) -> bool {
        self.trip_updates_url.is_some() || self.trip_updates_url_file.is_some()
    }

    pub(super) fn feeds(&self) -> anyhow::Result<Feeds> {
        let positions = address(self.url.as_deref(), self.url_file.as_deref(), ["url", "url_file"])?;
        let positions = positions.context("say where the feed is: --url URL")?;
        let keys = ["trip_updates_url", "trip_updates_url_file"];
        let updates = address(self.trip_updates_url.as_deref(), self.trip_updates_url_file.as_deref(), keys)?;
        if updates.as_ref() == Some(&positions) {
            return Ok(Feeds { positions: self.server(positions, Content::Both)?, trip_updates: None });
        }
        Ok(Feeds {
            positions: self.server(positions, Content::Positions)?,
            trip_updates: updates.map(|url| self.server(url, Content::TripUpdates)).transpose()?,
        })
    }

    fn server(&self, url: Url, content: Content) -> anyhow::Result<FeedServer> {
        let mut headers = self.header_files.read()?;
        let has_key = self.url_file.is_some() || self.trip_updates_url_file.is_some() || !headers.is_empty();
        if has_key && url.scheme() == "http" && !is_loopback(&url) {
            log("warning: the key is sent without encryption: use https:// if the operator offers it");
        }
        headers.entry(ACCEPT).or_insert(HeaderValue::from_static(MEDIA_TYPES));
        Ok(FeedServer { fetcher: Fetcher::new(&url, None, self.ca.as_deref())?, url, content, headers })
    }
}

/// Returns the address that was typed or is in `file`. `keys` are the names of these two settings.
fn address(typed: Option<&str>, file: Option<&Path>, keys: [&'static str; 2]) -> anyhow::Result<Option<Url>> {
    let [typed_key, file_key] = keys;
    let (address, key) = match (typed, file) {
        (Some(address), _) => (address.to_owned(), typed_key),
        (None, Some(file)) => (read_secret(file)?, file_key),
        (None, None) => return Ok(None),
    };
    let url = Url::parse(&address).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or("the feed's address must begin with https:// or http://; for a file, use --try");
    let url = url.map_err(at_key(key))?;
    Ok(Some(url))
}

impl FeedServer {
    pub(super) fn origin(&self) -> String {
        self.url.origin().ascii_serialization()
    }

    pub(super) async fn call(&self) -> Result<FeedMessage, Failure> {
        let bytes = self.fetcher.download(&self.url, &self.headers, FEED_BYTES_MAX).await?;
        decode(&bytes, self.content).map_err(Failure::from)
    }
}

/// Decodes a feed, which may be compressed with gzip.
pub(super) fn decode(bytes: &[u8], content: Content) -> Result<FeedMessage, String> {
    let plain = bytes.starts_with(&GZIP_MAGIC).then(|| decompress(bytes, FEED_BYTES_MAX));
    let plain = plain.transpose().map_err(|failure| failure.reason)?;
    let bytes = plain.as_deref().unwrap_or(bytes);
    let cause = match FeedMessage::decode(bytes) {
        Ok(feed) if feed.header.is_some() => {
            let has_positions = feed.entity.iter().any(|entity| entity.vehicle.is_some());
            let has_updates = feed.entity.iter().any(|entity| entity.trip_update.is_some());
            let is_empty = feed.entity.iter().all(|entity| entity.is_deleted());
            match content {
                Content::Positions if !has_positions && !is_empty => "it has only trip updates or alerts".to_owned(),
                Content::TripUpdates if has_positions && !has_updates => "it has only vehicle positions".to_owned(),
                _ => return Ok(feed),
            }
        }
        _ if bytes.starts_with(b"PK") => "it is an archive, perhaps the timetable".to_owned(),
        _ if matches!(bytes.trim_ascii_start(), [b'<' | b'{' | b'[', ..]) => {
            "it is HTML, XML or JSON instead of Protocol Buffers; ask the operator for the address of that format, or for \
             the `Accept` header to put in --header-file"
                .to_owned()
        }
        Ok(_) => "it has no header".to_owned(),
        Err(error) => error.to_string(),
    };
    let expected = match content {
        Content::Positions | Content::Both => "vehicle positions",
        Content::TripUpdates => "trip updates",
    };
    Err(format!("the answer is no GTFS-Realtime feed of {expected}: {cause}"))
}
