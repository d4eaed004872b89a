//! Checks and stores what citizens and other systems send: reports, and comments on them. Each can be sent again
//! without effect, since its name follows from its content.

use std::time::Duration;

use bytes::Bytes;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Device};
use kvarter_conventions::Point;
use kvarter_conventions::citizens::{REPORT_RECORDS_MAX, is_discarded};
use kvarter_kit::printable;
use kvarter_records::conversion::value::point_to_public;
use kvarter_records::kinds::{self, report, report_comment, report_follower};
use kvarter_records::report::{KEY_LABEL, STREET_LABEL, reopening};
use kvarter_records::{Record, clear, set};

use super::catalog::Catalog;
use super::followers::{self, Follower};
use super::record::{self, Report};
use super::{photos, secret};
use crate::form::Fields;
use crate::{Language, Listed, Problem, Visit, text};

/// As in Open311.
pub(super) const DESCRIPTION_CHARACTERS_MAX: usize = 4_000;
pub(super) const PHOTOS_MAX: usize = 3;
/// Limits of the kinds.
const DESCRIPTION_BYTES_MAX: usize = 8_000;
const ADDRESS_BYTES_MAX: usize = 256;
const URLS_BYTES_MAX: usize = 1_400;
const LABEL_BYTES: usize = 64;
/// A place this far beyond the town's streets is a mistake, such as swapped coordinates.
const OUTSIDE_M: f64 = 50_000.0;

pub(crate) struct Submission<'a> {
    /// A digest of all that was sent.
    pub(crate) key: &'a str,
    /// Whether the key is secret, and lets its holder see and erase the text.
    pub(crate) has_own_link: bool,
    /// The sender has an API key.
    pub(crate) is_trusted: bool,
    pub(crate) category: &'a str,
    pub(crate) place: Option<Point>,
    pub(crate) address: &'a str,
    pub(crate) description: &'a str,
    pub(crate) email: &'a str,
    /// The form, for the further fields that the kind asks for.
    pub(crate) further: &'a Fields,
    pub(crate) photos: &'a [Bytes],
    /// Photos elsewhere. The portal never fetches them.
    pub(crate) photo_urls: Vec<String>,
}

impl Submission<'_> {
    /// Returns the report's id.
    pub(crate) async fn store(&self, visit: &Visit) -> Result<String, Problem> {
        let catalog = Catalog::read(visit.city(), visit.language).await?;
        catalog.check_offered(self.category)?;
        let id = secret::number(self.key);
        let mut record = self.record(visit, &id).await?;
        self.add_fields(visit, &catalog, &mut record)?;
        let email = if self.email.is_empty() { None } else { Some(followers::address(visit, self.email)?) };
        admit(visit, self.is_trusted).await?;
        match visit.city().current_twin(&record::name_of(&id)?).await? {
            None => {
                photos::store(visit, &id, self.key, self.photos).await?;
                visit.city().register(record).await?;
            }
            Some(earlier) if Record::<kinds::Report>::of(&earlier).place() == self.place => {}
            // Two keys have the same number, about once in a million reports.
            Some(_) => return Err(Problem::Invalid(text!(visit, "portal-send-changed"))),
        }
        if let Some(email) = email {
            followers::subscribe(visit, &id, &email, true).await?;
        }
        Ok(id)
    }

    async fn record(&self, visit: &Visit, id: &str) -> Result<Device, Problem> {
        self.check(visit).await.map_err(Problem::Invalid)?;
        let secrets = photos::secrets(self.key, self.photos.len());
        let photo_ids: Vec<_> = secrets.iter().map(|secret| secret::digest([secret])).collect();
        let own_links = secrets.iter().map(|secret| visit.portal.url(&photos::path(id, secret)));
        let links: Vec<_> = own_links.chain(self.photo_urls.iter().cloned()).collect();
        let texts = [
            set(report::CATEGORY, self.category),
            set(report::DESCRIPTION, &description(visit, self.description)?),
            set(report::ADDRESS, &plain(self.address).replace('\n', " ")),
            set(report::PHOTOS, &photo_ids.join(" ")),
            set(report::PHOTO_LINKS, &links.join(" ")),
        ];
        let mut record = record::with_given::<kinds::Report>(&record::name_of(id)?, texts);
        if self.has_own_link {
            record.labels.insert(KEY_LABEL.to_owned(), secret::digest([self.key]));
        }
        locate(visit, &mut record, self.place).await;
        Ok(record)
    }

    fn add_fields(&self, visit: &Visit, catalog: &Catalog, record: &mut Device) -> Result<(), Problem> {
        for (field, title) in catalog.fields() {
            let text = field_text(visit.language, field, title, self.further.text(&input_name(field)))?;
            if !text.is_empty() {
                record.properties.insert(field.name.clone(), text.as_str().into());
            }
        }
        Ok(())
    }

    async fn check(&self, visit: &Visit) -> Result<(), String> {
        if self.place.is_none() && plain(self.address).is_empty() {
            return Err(text!(visit, "portal-report-no-place"));
        }
        if self.address.len() > ADDRESS_BYTES_MAX {
            return Err(text!(visit, "portal-report-address-too-long", bytes = ADDRESS_BYTES_MAX));
        }
        if self.photos.len() > PHOTOS_MAX {
            return Err(text!(visit, "portal-report-too-many-photos", most = PHOTOS_MAX));
        }
        if self.photo_urls.join(" ").len() > URLS_BYTES_MAX {
            return Err(format!("The links to photos can have {URLS_BYTES_MAX} bytes together."));
        }
        check_in_town(visit, self.place).await
    }
}

/// Of a further field. It differs from those of the form's own inputs.
pub(super) fn input_name(field: &Attribute) -> String {
    format!("field-{}", field.name)
}

pub(super) fn bytes_max(field: &Attribute) -> usize {
    if field.bytes_max == 0 { kvarter_control::TEXT_BYTES_MAX } else { field.bytes_max as usize }
}

/// The kind's limit is in bytes, but the citizen is told how many of the typed characters fit.
fn field_text(language: Language, field: &Attribute, title: &str, typed: &str) -> Result<String, Problem> {
    let text = plain(typed).replace('\n', " ");
    if text.len() <= bytes_max(field) {
        return Ok(text);
    }
    let count = text[..text.floor_char_boundary(bytes_max(field))].chars().count();
    Err(Problem::Invalid(text!(language, "portal-report-field-too-long", field = title, count = count)))
}

/// Gives a record its location and its street.
pub(crate) async fn locate(visit: &Visit, record: &mut Device, place: Option<Point>) {
    if let Some(place) = place {
        record.location = Some(point_to_public(place));
        if let Some(street) = visit.streets().await.name_near(place) {
            record.labels.insert(STREET_LABEL.to_owned(), printable(street, LABEL_BYTES));
        }
    }
}

pub(crate) async fn check_in_town(visit: &Visit, place: Option<Point>) -> Result<(), String> {
    if let Some((place, town)) = place.zip(visit.streets().await.bounds())
        && place.distance_m(town.centre()) > town.diagonal_m() / 2.0 + OUTSIDE_M
    {
        return Err(text!(visit, "portal-place-outside"));
    }
    Ok(())
}

/// Only staff see it.
pub(crate) struct Comment<'a> {
    /// The same when it is sent again.
    pub(crate) key: &'a str,
    pub(crate) is_trusted: bool,
    pub(crate) text: &'a str,
    /// `solved`, `unsolved` or empty.
    pub(crate) claim: &'a str,
    pub(crate) reopens: bool,
}

/// Comments are only counted.
struct StoredComment {
    is_discarded: bool,
}

impl Listed for StoredComment {
    type Kind = kinds::ReportComment;
    const REFRESH: Duration = Duration::from_secs(60);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Some(Self { is_discarded: is_discarded(Self::KIND, record.variant(report_comment::STATUS)) })
    }
}

impl Comment<'_> {
    fn id_and_name(report: &Report, key: &str) -> Result<(String, DeviceName), Problem> {
        let id = secret::digest([&report.id, key]);
        let name = record::in_city(&format!("comment-{id}"))?;
        Ok((id, name))
    }

    /// Erases the text of the comment with this key, if there is one.
    pub(super) async fn erase(visit: &Visit, report: &Report, key: &str) -> Result<(), Problem> {
        let (_, name) = Self::id_and_name(report, key)?;
        match &*visit.city().twin(&name).await? {
            Some(twin) if Record::of(twin).has(report_comment::DESCRIPTION) => {
                visit.city().patch(twin, [clear(report_comment::DESCRIPTION)]).await
            }
            _ => Ok(()),
        }
    }

    /// Returns the comment's id.
    pub(crate) async fn store(&self, visit: &Visit, report: &Report) -> Result<String, Problem> {
        let city = visit.city();
        let (id, name) = Self::id_and_name(report, self.key)?;
        let report = record::name_of(&report.id)?;
        let text = description(visit, self.text)?;
        admit(visit, self.is_trusted).await?;
        // The text is stored first, since a report that is open again takes none from its author.
        let stored_at =
            city.current_twin(&name).await?.map(|earlier| Record::<kinds::ReportComment>::of(&earlier).registered_at());
        if stored_at.is_none() {
            let claim = (report_comment::CLAIM.key.name, self.claim.into());
            let texts = [set(report_comment::REPORT, &report.short()), set(report_comment::DESCRIPTION, &text), claim];
            // Without an API key, only the author can reopen a report.
            let is_author = self.reopens && !self.is_trusted;
            let comment = record::with_given::<kinds::ReportComment>(&name, texts);
            city.register(record::with_authorship(comment, is_author)).await?;
        }
        if self.reopens
            && let Some(twin) = city.current_twin(&report).await?
            && Report::of(&twin).is_some_and(|report| report.can_be_reopened())
            // A repeat completes the first attempt, but does not undo a later repair.
            && (stored_at.is_none() || Record::of(&twin).time(report::CLOSED_AT) <= stored_at)
        {
            city.patch(&twin, reopening(visit.now)).await?;
        }
        Ok(id)
    }
}

/// Whether this client may add a record now.
pub(super) async fn admit(visit: &Visit, is_trusted: bool) -> Result<(), Problem> {
    let limits = &visit.portal.limits;
    if !is_trusted {
        limits.reports.admit(visit.client)?;
    }
    limits.posts.admit(visit.client)?;
    let city = visit.city();
    let (reports, comments, followers) = tokio::try_join!(
        city.count(|report: &Report| !is_discarded(Report::KIND, &report.status)),
        city.count(|comment: &StoredComment| !comment.is_discarded),
        city.count(|follower: &Follower| follower.consent != report_follower::Status::Ended),
    )?;
    limits.records.unless(reports + comments + followers < REPORT_RECORDS_MAX)
}

fn description(visit: &Visit, typed: &str) -> Result<String, Problem> {
    let text = plain(typed);
    if text.chars().count() > DESCRIPTION_CHARACTERS_MAX || text.len() > DESCRIPTION_BYTES_MAX {
        return Err(Problem::Invalid(text!(
            visit,
            "portal-report-description-too-long",
            characters = DESCRIPTION_CHARACTERS_MAX,
            bytes = DESCRIPTION_BYTES_MAX
        )));
    }
    Ok(text)
}

/// Without the characters that control a terminal or the direction of text. Line breaks stay.
pub(crate) fn plain(typed: &str) -> String {
    let is_directional = |character| matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let is_dropped = |character: char| (character.is_control() && character != '\n') || is_directional(character);
    typed.replace('\t', " ").replace(is_dropped, "").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::language;

    use super::*;

    #[test]
    fn the_limit_of_a_field_is_stated_in_characters() {
        let field = Attribute { bytes_max: 7, ..Attribute::default() };
        let stored = |typed| field_text(language("en"), &field, "Pole", typed);
        assert_eq!(stored("øøø1"), Ok("øøø1".to_owned()));
        assert_eq!(stored("øøøø"), Err(Problem::Invalid("“Pole” is too long. Shorten it to 3 characters.".into())));
    }
}
