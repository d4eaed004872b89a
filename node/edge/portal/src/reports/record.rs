//! A report as the cluster has it.

use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Kind, Twin};
use kvarter_conventions::Point;
use kvarter_records::kinds::{self, report};
use kvarter_records::report::{KEY_LABEL, STREET_LABEL, Update, can_be_reopened, is_open};
use kvarter_records::{Change, Record, new_record};

use crate::{Listed, Problem, Snapshot, Visit};

#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) id: String,
    pub(crate) category: String,
    pub(crate) status: String,
    pub(crate) place: Option<Point>,
    /// From the town's own streets, so it is public.
    pub(crate) street: String,
    pub(crate) reported_at: Timestamp,
    pub(crate) expected_by: Option<Timestamp>,
    pub(crate) answer: String,
    pub(crate) forwarded_to: String,
    pub(crate) updates: Vec<Update>,
    /// Empty until staff have published it.
    pub(crate) public: Account,
    pub(super) is_published: bool,
    pub(super) is_duplicate: bool,
    pub(super) device: String,
    pub(super) known_since: Option<Timestamp>,
    /// Also those that are not public.
    pub(super) photo_ids: Vec<String>,
    pub(super) key_digest: String,
}

/// What the citizen has written and photographed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Account {
    pub(crate) description: String,
    pub(crate) address: String,
    pub(crate) photo_paths: Vec<String>,
    /// The titles and texts of further fields, only for the author.
    pub(super) fields: Vec<(String, String)>,
}

impl Account {
    /// `photos` are ids, or secrets.
    pub(super) fn of(record: &Record<'_, kinds::Report>, id: &str, photos: &[String]) -> Self {
        Self {
            description: record.text(report::DESCRIPTION).to_owned(),
            address: record.text(report::ADDRESS).to_owned(),
            photo_paths: photos.iter().map(|photo| super::photos::path(id, photo)).collect(),
            fields: Vec::new(),
        }
    }
}

impl Listed for Report {
    type Kind = kinds::Report;
    const REFRESH: Duration = Duration::from_secs(3);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let id = id_of(&record.name())?;
        // The links are personal data. Photos end with them.
        let photos = if record.text(report::PHOTO_LINKS).is_empty() { "" } else { record.text(report::PHOTOS) };
        let photo_ids: Vec<_> = photos.split_whitespace().map(str::to_owned).collect();
        let is_published = record.is_public();
        Some(Self {
            category: super::catalog::code(record.text(report::CATEGORY)),
            status: record.status().to_owned(),
            place: record.place(),
            street: record.label(STREET_LABEL).to_owned(),
            reported_at: record.reported_at(),
            expected_by: record.time(report::EXPECTED_BY),
            answer: record.text(report::ANSWER).to_owned(),
            forwarded_to: record.text(report::FORWARDED_TO).to_owned(),
            updates: Vec::new(),
            public: if is_published { Account::of(record, &id, &photo_ids) } else { Account::default() },
            is_published,
            is_duplicate: !record.text(report::DUPLICATE_OF).is_empty(),
            device: record.text(report::DEVICE).to_owned(),
            known_since: record.time(report::KNOWN_SINCE),
            key_digest: record.label(KEY_LABEL).to_owned(),
            photo_ids,
            id,
        })
    }

    fn with_rows(self, twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        Some(Self { updates: Record::<kinds::Report>::of(twin).updates(kind), ..self })
    }
}

impl Report {
    /// From its twin, which is the most recent. In a flood or an outage, from the list.
    pub(crate) async fn find(visit: &Visit, id: &str) -> Result<Snapshot<Self>, Problem> {
        let problem = match twin(visit, id).await {
            Ok(twin) => {
                let report: Self = visit.city().decode((*twin).as_ref()).await?;
                return Ok(Snapshot { value: report.into(), read_at: twin.read_at });
            }
            Err(problem) => problem,
        };
        let all = visit.city().all::<Self>().await?;
        let report = all.iter().find(|report| report.id == id).ok_or(problem)?;
        Ok(Snapshot { value: report.clone().into(), read_at: all.read_at })
    }

    pub(crate) fn is_open(&self) -> bool {
        is_open(&self.status)
    }

    pub(crate) fn can_be_reopened(&self) -> bool {
        can_be_reopened(&self.status)
    }

    pub(crate) fn updated_at(&self) -> Timestamp {
        self.updates.last().map_or(self.reported_at, |update| update.time)
    }

    pub(crate) fn path(&self) -> String {
        format!("/reports/{}", self.id)
    }
}

/// Only a twin of the kind: the role may read others in the same district.
pub(super) async fn twin(visit: &Visit, id: &str) -> Result<Snapshot<Option<Twin>>, Problem> {
    visit.portal.limits.searches.admit(visit.client)?;
    let twin = visit.city().twin(&name_of(id)?).await?;
    let is_report = twin.iter().flat_map(|twin| &twin.device).all(|device| device.kind == Report::KIND);
    if is_report { Ok(twin) } else { Err(Problem::NotFound) }
}

/// `city/report-7` has the id `7`. A report that staff have named `city/hole` has `_hole`.
pub(super) fn id_of(short_name: &str) -> Option<String> {
    let name = short_name.strip_prefix("city/")?;
    Some(name.strip_prefix("report-").map_or_else(|| format!("_{name}"), str::to_owned))
}

pub(super) fn name_of(id: &str) -> Result<DeviceName, Problem> {
    in_city(&id.strip_prefix('_').map_or_else(|| format!("report-{id}"), str::to_owned))
}

pub(crate) fn in_city(name: &str) -> Result<DeviceName, Problem> {
    DeviceName::new(kvarter_model::CITY, name).or(Err(Problem::NotFound))
}

/// A new record, without the texts that are empty.
pub(crate) fn with_given<K: kvarter_control::Kind>(
    name: &DeviceName,
    content: impl IntoIterator<Item = Change>,
) -> Device {
    new_record::<K>(name.as_str(), content.into_iter().filter(|(_, value)| value.text() != Some("")))
}

/// Marks whether a follower or a comment is from the report's author, so that `kvarter erase` finds what a person
/// wrote.
pub(super) fn with_authorship(mut record: Device, is_author: bool) -> Device {
    record.labels.insert(kvarter_conventions::AUTHOR_LABEL.to_owned(), is_author.to_string());
    record
}

#[cfg(test)]
mod tests {
    use kvarter_records::set;

    use super::*;

    #[test]
    fn only_a_published_report_that_is_not_rejected_has_public_content() {
        let public = |is_published: bool, status| {
            let texts = [set(report::DESCRIPTION, "Dark"), set(report::PHOTOS, "1f"), set(report::PHOTO_LINKS, "x")];
            let review = [set(report::STATUS, status), set(report::PUBLISHED, is_published)];
            let record = with_given::<kinds::Report>(&name_of("7").unwrap(), texts.into_iter().chain(review));
            Report::of(&Twin { device: Some(record), ..Twin::default() }).unwrap().public
        };
        assert_eq!(public(true, report::Status::Open).photo_paths, ["/photos/7/1f.jpg"]);
        assert_eq!(public(false, report::Status::Open), Account::default());
        assert_eq!(public(true, report::Status::Rejected), Account::default());
    }
}
