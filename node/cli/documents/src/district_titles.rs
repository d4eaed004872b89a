//! What reports call districts: the same as the control-room page.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_api::v1::Twin;
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_languages::Language;
use kvarter_records::catalog::Kinds;
use kvarter_records::titles::Titles;

/// The records `{district}/district`, as [`Titles`] takes them.
#[derive(Default)]
pub struct DistrictTitles(BTreeMap<DeviceName, Option<Twin>>);

impl DistrictTitles {
    pub async fn read(client: &Client, districts: &BTreeSet<&str>) -> anyhow::Result<Self> {
        let mut names = Vec::new();
        for district in districts {
            names.push(DeviceName::from_short(&format!("{district}/district"))?);
        }
        let records = match client.twins_named(&names, Duration::ZERO).await {
            // The caller may not read them.
            Err(ApiError::Rejected { .. }) => Vec::new(),
            records => records?,
        };
        Ok(Self::new(records))
    }

    pub(crate) fn new(records: Vec<Twin>) -> Self {
        let by_name = |record: Twin| {
            let name = DeviceName::from_typed(&record.device.as_ref()?.name).ok()?;
            Some((name, Some(record)))
        };
        Self(records.into_iter().filter_map(by_name).collect())
    }

    /// The title of its record, or else its name in words.
    pub(crate) fn of(&self, district: &str, language: Language) -> String {
        let kinds = Kinds::default();
        let titles = Titles { language, kinds: &kinds, zone: None, twins: Some(&self.0) };
        titles.district(district)
    }
}
