//! A report as the cluster has it.

use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Twin, Value};
use kvarter_conventions::Point;
use serde_json::Value as Json;

use crate::{Content as _, Listed, Problem, Snapshot, Visit};

/// The label with the digest of the key in the citizen's own link.
pub(crate) const KEY_LABEL: &str = "key_digest";
pub(crate) const STREET_LABEL: &str = "street";
/// As statuses, and as events.
const CLOSING: [&str; 4] = ["done", "dismissed", "forwarded", "rejected"];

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
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Update {
    pub(crate) number: i64,
    pub(crate) time: Timestamp,
    pub(crate) event: String,
    pub(crate) expected_by: Option<Timestamp>,
    pub(crate) answer: String,
    /// Whether the report was open after it.
    pub(crate) is_open: bool,
}

impl Account {
    /// `photos` are ids, or secrets.
    pub(super) fn of(twin: &Twin, id: &str, photos: &[String]) -> Self {
        Self {
            description: twin.text("description").to_owned(),
            address: twin.text("address").to_owned(),
            photo_paths: photos.iter().map(|photo| super::photos::path(id, photo)).collect(),
        }
    }
}

impl Listed for Report {
    const KIND: &str = "report";
    const REFRESH: Duration = Duration::from_secs(3);

    fn of(twin: &Twin) -> Option<Self> {
        let id = id_of(&twin.name())?;
        let label = |key| twin.device.as_ref().and_then(|device| device.labels.get(key)).cloned().unwrap_or_default();
        // The links are personal data. Photos end with them.
        let photos = if twin.text("photoLinks").is_empty() { "" } else { twin.text("photos") };
        let photo_ids: Vec<_> = photos.split_whitespace().map(str::to_owned).collect();
        let is_published = twin.flag("published") && twin.text("status") != "rejected";
        Some(Self {
            category: super::catalog::code(twin.text("category")),
            status: status(twin).to_owned(),
            place: twin.place(),
            street: label(STREET_LABEL),
            reported_at: twin.time("reportedAt").unwrap_or_else(|| twin.registered_at()),
            expected_by: twin.time("expectedBy"),
            answer: twin.text("answer").to_owned(),
            forwarded_to: twin.text("forwardedTo").to_owned(),
            updates: updates(twin.text("updates")),
            public: if is_published { Account::of(twin, &id, &photo_ids) } else { Account::default() },
            is_published,
            is_duplicate: !twin.text("duplicateOf").is_empty(),
            device: twin.text("device").to_owned(),
            known_since: twin.time("knownSince"),
            key_digest: label(KEY_LABEL),
            photo_ids,
            id,
        })
    }
}

impl Report {
    /// From its twin, which is the most recent. In a flood or an outage, from the list.
    pub(crate) async fn find(visit: &Visit, id: &str) -> Result<Snapshot<Self>, Problem> {
        let problem = match twin(visit, id).await {
            Ok(twin) => {
                let report = (*twin).as_ref().and_then(Self::of).ok_or(Problem::NotFound)?;
                return Ok(Snapshot { value: report.into(), read_at: twin.read_at });
            }
            Err(problem) => problem,
        };
        let all = visit.city().all::<Self>().await?;
        let report = all.iter().find(|report| report.id == id).ok_or(problem)?;
        Ok(Snapshot { value: report.clone().into(), read_at: all.read_at })
    }

    pub(crate) fn is_open(&self) -> bool {
        !CLOSING.contains(&&*self.status)
    }

    pub(crate) fn can_be_reopened(&self) -> bool {
        matches!(&*self.status, "done" | "dismissed")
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
    DeviceName::new("city", name).or(Err(Problem::NotFound))
}

/// A new record with those of `texts` that are not empty.
pub(crate) fn with_texts(name: &DeviceName, kind: &str, texts: &[(&str, &str)]) -> Device {
    let given = texts.iter().filter(|(_, text)| !text.is_empty());
    let properties = given.map(|(attribute, text)| ((*attribute).to_owned(), (*text).into())).collect();
    Device { name: name.to_string(), kind: kind.to_owned(), properties, ..Device::default() }
}

/// Says of a follower or a comment whether it is from the report's author, so that `kvarter erase` finds what a person wrote.
pub(super) fn with_authorship(mut record: Device, is_author: bool) -> Device {
    record.labels.insert(kvarter_conventions::AUTHOR_LABEL.to_owned(), is_author.to_string());
    record
}

/// A report is open from the moment of its reopening, although the service takes seconds to notice.
fn status(twin: &Twin) -> &str {
    let is_reopened = twin.time("closedAt").is_some_and(|closed| twin.time("reopenedAt") > Some(closed));
    match twin.text("status") {
        "" => "open",
        "done" | "dismissed" if is_reopened => "open",
        status => status,
    }
}

fn updates(list: &str) -> Vec<Update> {
    let cells: Vec<Json> = serde_json::from_str(list).unwrap_or_default();
    let timestamp = |cell: &Json| Timestamp::try_from(Value::from(cell.as_f64()?).time()?).ok();
    let mut is_open = true;
    let rows = cells.as_chunks().0.iter().filter_map(|[number, time, event, expected_by, answer]| {
        let event = event.as_str()?;
        // Staff may answer a closed report.
        if event != "answered" {
            is_open = !CLOSING.contains(&event);
        }
        Some(Update {
            number: number.as_i64()?,
            time: timestamp(time)?,
            event: event.to_owned(),
            expected_by: timestamp(expected_by),
            answer: answer.as_str()?.to_owned(),
            is_open,
        })
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_published_report_that_is_not_rejected_has_public_content() {
        let public = |is_published: bool, status| {
            let texts = [("description", "Dark"), ("photos", "1f"), ("photoLinks", "x"), ("status", status)];
            let mut record = with_texts(&name_of("7").unwrap(), Report::KIND, &texts);
            record.properties.insert("published".to_owned(), is_published.into());
            Report::of(&Twin { device: Some(record), ..Twin::default() }).unwrap().public
        };
        assert_eq!(public(true, "open").photo_paths, ["/photos/7/1f.jpg"]);
        assert_eq!(public(false, "open"), Account::default());
        assert_eq!(public(true, "rejected"), Account::default());
    }

    #[test]
    fn an_answer_leaves_a_closed_report_closed() {
        let rows =
            updates(r#"[1,10,"received",99.0,"",2,20,"done",0,"",3,30,"answered",0,"Thanks",4,40,"reopened",0,""]"#);
        assert_eq!(rows.iter().map(|row| row.is_open).collect::<Vec<_>>(), [true, false, false, true]);
        assert_eq!([rows[0].expected_by, rows[1].expected_by], [Timestamp::from_second(99).ok(), None]);
    }
}
