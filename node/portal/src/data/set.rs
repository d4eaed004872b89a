//! A published data set, as its record describes it.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::Twin;

use super::Format;
use crate::{Content as _, Language, Listed};

/// The service `open_data` notes an update at most this late.
const CHECK_LAG: SignedDuration = SignedDuration::from_mins(1);

/// Titles and descriptions fall back on each other, and are never empty.
#[derive(Clone, Default)]
pub(crate) struct DataSet {
    pub(crate) id: String,
    pub(crate) kind: String,
    /// Empty for the whole city.
    pub(crate) district: String,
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
    /// The record's list of that name.
    pub(crate) counts: String,
    pub(crate) issued: Timestamp,
    pub(crate) updated: Option<Timestamp>,
}

impl Listed for DataSet {
    const KIND: &str = "data_set";
    const REFRESH: Duration = Duration::from_millis(500);

    fn of(twin: &Twin) -> Option<Self> {
        if twin.text("status") != "published" {
            return None;
        }
        let first_of = |attributes: &[&str]| {
            let text = attributes.iter().map(|attribute| twin.text(attribute)).find(|text| !text.trim().is_empty());
            text.map_or_else(|| twin.heading(), str::to_owned)
        };
        Some(Self {
            id: twin.name().strip_prefix("city/data-")?.to_owned(),
            kind: twin.value("publishedKind")?.text()?.to_owned(),
            district: twin.text("publishedDistrict").to_owned(),
            attributes: twin.text("publishedAttributes").split_terminator(',').map(str::to_owned).collect(),
            title: twin.heading(),
            title_da: first_of(&["titleDa"]),
            description: first_of(&["description"]),
            description_da: first_of(&["descriptionDa", "description", "titleDa"]),
            publisher: twin.text("publisher").to_owned(),
            contact: twin.text("contact").to_owned(),
            licence: twin.text("licence").to_owned(),
            theme: twin.text("theme").to_owned(),
            interval: SignedDuration::try_from_secs_f64(twin.number("interval")?).ok()?,
            is_counts: twin.text("content") != "values",
            counts: twin.text("counts").to_owned(),
            issued: twin.registered_at(),
            updated: twin.time("updatedAt"),
        })
    }
}

impl DataSet {
    pub(crate) fn record(&self) -> String {
        format!("districts/city/devices/data-{}", self.id)
    }

    pub(crate) fn path(&self) -> String {
        format!("/data/{}", self.id)
    }

    pub(crate) fn file_path(&self, part: Part, format: Format) -> String {
        format!("{}/{}.{}", self.path(), part.stem(), format.extension())
    }

    /// By the clock, so that it also ends when the service stops.
    pub(crate) fn is_fresh(&self, now: Timestamp) -> bool {
        now.duration_since(self.updated.unwrap_or(self.issued)) <= self.interval * 2 + CHECK_LAG
    }

    /// Changes whenever something else is published under its id.
    pub(crate) fn selection(&self) -> String {
        let Self { id, kind, district, attributes, interval, is_counts, .. } = self;
        format!("{id} {kind} {district} {attributes:?} {interval} {is_counts}")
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

    pub(crate) fn title(self, language: Language) -> &'static str {
        match self {
            Self::Current => language.pick("Current state", "Aktuel tilstand"),
            Self::History => language.pick("The last seven days", "De seneste syv dage"),
        }
    }
}
