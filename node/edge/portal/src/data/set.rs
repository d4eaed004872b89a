//! A published data set, as its record describes it.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::NOT_PERSONAL_LABEL;
use kvarter_records::kinds::data_set::{self, DESCRIPTION, DESCRIPTION_DA, TITLE_DA};
use kvarter_records::{Record, kinds};

use super::Format;
use crate::{Language, Listed, entered, text};

/// The service `open_data` notes an update at most this late.
const CHECK_LAG: SignedDuration = SignedDuration::from_mins(1);

/// Titles and descriptions fall back on each other, and are never empty.
#[derive(Clone, Default)]
pub(crate) struct DataSet {
    pub(crate) id: String,
    pub(crate) kind: String,
    /// Empty for the whole city.
    pub(crate) district: String,
    /// For a kind about people: the group of its devices that an admin has declared not personal. Otherwise empty.
    pub(crate) group: String,
    pub(crate) attributes: Vec<String>,
    pub(crate) title: String,
    pub(crate) title_da: String,
    pub(crate) description: String,
    pub(crate) description_da: String,
    pub(crate) publisher: String,
    /// A mail address.
    pub(crate) contact: String,
    /// A URL.
    pub(crate) licence: String,
    /// A data theme of the EU, such as `ENVI`.
    pub(crate) theme: String,
    pub(crate) interval: SignedDuration,
    pub(crate) is_counts: bool,
    pub(crate) withholds_titles: bool,
    /// The service `open_data` has found it out of date.
    pub(crate) is_stale: bool,
    /// The record's list of that name.
    pub(crate) counts: String,
    pub(crate) issued: Timestamp,
    pub(crate) updated: Option<Timestamp>,
}

impl Listed for DataSet {
    type Kind = kinds::DataSet;
    const REFRESH: Duration = Duration::from_millis(500);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        if !record.is(data_set::STATUS, data_set::Status::Published) {
            return None;
        }
        let first_of = |attributes: &[_]| {
            let text = attributes.iter().map(|attribute| record.text(*attribute)).find(|text| !text.trim().is_empty());
            text.map_or_else(|| record.heading(), str::to_owned)
        };
        Some(Self {
            id: record.name().strip_prefix("city/data-")?.to_owned(),
            kind: record.get(data_set::PUBLISHED_KIND)?.to_owned(),
            district: record.text(data_set::PUBLISHED_DISTRICT).to_owned(),
            group: record.label(NOT_PERSONAL_LABEL).to_owned(),
            attributes: record.text(data_set::PUBLISHED_ATTRIBUTES).split_terminator(',').map(str::to_owned).collect(),
            title: record.heading(),
            title_da: first_of(&[TITLE_DA]),
            description: first_of(&[DESCRIPTION]),
            description_da: first_of(&[DESCRIPTION_DA, DESCRIPTION, TITLE_DA]),
            publisher: record.text(data_set::PUBLISHER).to_owned(),
            contact: record.text(data_set::CONTACT).to_owned(),
            licence: record.text(data_set::LICENCE).to_owned(),
            theme: record.variant(data_set::THEME).to_owned(),
            interval: SignedDuration::from_secs(record.whole(data_set::INTERVAL)?),
            is_counts: !record.is(data_set::CONTENT, data_set::Content::Values),
            withholds_titles: record.is(data_set::WITH_TITLES, false),
            is_stale: record.is(data_set::FRESH, false),
            counts: record.text(data_set::COUNTS).to_owned(),
            issued: record.registered_at(),
            updated: record.time(data_set::UPDATED_AT),
        })
    }
}

impl DataSet {
    pub(crate) fn record(&self) -> String {
        format!("districts/city/devices/data-{}", self.id)
    }

    pub(crate) fn title_in(&self, language: Language) -> &str {
        entered(language, &self.title, &self.title_da).as_str()
    }

    pub(crate) fn path(&self) -> String {
        format!("/data/{}", self.id)
    }

    pub(crate) fn file_path(&self, part: Part, format: Format) -> String {
        format!("{}/{}.{}", self.path(), part.stem(), format.extension())
    }

    /// Also by the clock, so that it also ends when the service stops.
    pub(crate) fn is_fresh(&self, now: Timestamp) -> bool {
        !self.is_stale && now.duration_since(self.updated.unwrap_or(self.issued)) <= self.interval * 2 + CHECK_LAG
    }

    /// Changes whenever something else is published under its id.
    pub(crate) fn selection(&self) -> String {
        let Self { id, kind, district, group, attributes, interval, is_counts, withholds_titles, .. } = self;
        format!("{id} {kind} {district} {group} {attributes:?} {interval} {is_counts} {withholds_titles}")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Current,
    History,
}

impl Part {
    pub(crate) const ALL: [Self; 2] = [Self::Current, Self::History];

    pub(crate) fn stem(self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::History => "history",
        }
    }

    pub(crate) fn title(self, language: Language) -> String {
        match self {
            Self::Current => text!(language, "portal-data-current"),
            Self::History => text!(language, "portal-data-history"),
        }
    }
}
