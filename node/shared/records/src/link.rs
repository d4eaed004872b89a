//! A link of a driver or a crew, read from its record.
//!
//! The page's `secrets.js` makes the same links, so that no node sees a secret. Both are tested with
//! `node/tests/codes-and-links.json`.

use data_encoding::HEXLOWER;
use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Twin, Value};
use kvarter_model::CITY;

use crate::Record;
use crate::kinds::{self, link};

pub const KIND: &str = "link";

/// What a link shows, and all that it can change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assignment {
    /// Its tour of the day.
    Vehicle(DeviceName),
    /// The work orders that are assigned to this name.
    Crew(String),
}

#[derive(Clone, Debug)]
pub struct Link {
    pub name: DeviceName,
    pub digest: String,
    pub assignment: Assignment,
    pub expires: Timestamp,
    /// The address of the portal for which it was made.
    pub portal: String,
    /// The subject that made it; empty for a link of an earlier release.
    pub author: String,
    status: String,
}

impl Link {
    /// `None` if the record is incomplete, or could have been made with a role for only some districts or labels. Such
    /// a link would reach further than its maker.
    pub fn of(twin: &Twin) -> Option<Self> {
        let record = twin.device.as_ref()?;
        let name = DeviceName::from_typed(&record.name).ok()?;
        if name.district() != CITY || !record.labels.is_empty() {
            return None;
        }
        let content = Record::<kinds::Link>::of(twin);
        let text = |attribute| Some(content.text(attribute)).filter(|text| !text.trim().is_empty());
        let assignment = match text(link::VEHICLE) {
            Some(vehicle) => Assignment::Vehicle(DeviceName::from_typed(vehicle).ok()?),
            // The name may be erased, or hidden from the caller.
            None => Assignment::Crew(text(link::CREW).unwrap_or_default().to_owned()),
        };
        Some(Self {
            name,
            digest: text(link::DIGEST)?.to_owned(),
            assignment,
            expires: content.time(link::EXPIRES_AT)?,
            portal: text(link::PORTAL).unwrap_or_default().to_owned(),
            author: text(link::AUTHOR).unwrap_or_default().to_owned(),
            status: content.value(link::STATUS).and_then(Value::text).unwrap_or("expired").to_owned(),
        })
    }

    /// `active`, `expired` or `revoked`.
    pub fn status(&self, now: Timestamp) -> &str {
        if self.status == "active" && now >= self.expires { "expired" } else { &self.status }
    }

    pub fn is_active(&self, now: Timestamp) -> bool {
        self.status(now) == "active"
    }
}

/// SHA-256 in hexadecimal digits. A secret has 128 random bits, so it needs no salt.
pub fn digest(secret: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, secret.as_bytes());
    HEXLOWER.encode(digest.as_ref())
}

/// Of the record in the district `city`.
pub fn record_name(digest: &str) -> String {
    format!("link-{digest:.12}")
}

/// Whether the `assignedTo` of a work order names the crew. An empty name is no crew.
pub fn is_same_crew(crew: &str, assigned_to: &str) -> bool {
    !crew.trim().is_empty() && crew.trim().to_lowercase() == assigned_to.trim().to_lowercase()
}
