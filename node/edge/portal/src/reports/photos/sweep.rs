//! Deletes photos, but never because the cluster does not show their report. Start at [`fate`], which is pure.
//!
//! The cluster retires a closed report, and then nothing says why it is gone. So the portal notes beforehand when the
//! photo expires, as an empty file `expiry/PHOTO.SECONDS`.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::time::DAY_S;
use kvarter_kit::calendar::Calendar;
use kvarter_records::Record;
use kvarter_records::kinds::{self, report};
use tokio::time::sleep;

use super::parts_of;
use crate::reports::record::{self, Report};
use crate::store::Store;
use crate::{Listed, Portal, Problem, town};

/// An erasure reaches its photo after this time.
const SWEEP_PAUSE: Duration = Duration::from_secs(30);
const DELETE_PAUSE: Duration = Duration::from_millis(100);
const NOTES: &str = "expiry";
const KEPT_DAYS_DEFAULT: u32 = 30;
/// The lifetime of `photoLinks`. After it, the report would say in any timeline that the photo has expired.
const LIFETIME_S: i64 = 365 * DAY_S;

/// What a report says about its photos.
#[derive(Clone, Default)]
struct Owner {
    id: String,
    registered_s: i64,
    photo_ids: Vec<String>,
    has_links: bool,
    is_closed: bool,
    closed_at_s: Option<i64>,
}

impl Listed for Owner {
    type Kind = kinds::Report;
    const REFRESH: Duration = Duration::ZERO;

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        if !record.has_its_kind() {
            return None;
        }
        let report = Report::read(record)?;
        Some(Self {
            photo_ids: record.text(report::PHOTOS).split_whitespace().map(str::to_owned).collect(),
            has_links: !record.text(report::PHOTO_LINKS).is_empty(),
            is_closed: !report.is_open(),
            closed_at_s: record.time(report::CLOSED_AT).map(Timestamp::as_second),
            registered_s: record.registered_at().as_second(),
            id: report.id,
        })
    }
}

impl Owner {
    fn names(&self, photo: &str) -> bool {
        self.photo_ids.iter().any(|own| own == photo)
    }

    /// A report's name and its photos' ids follow from one key, so a report of this name began with photos.
    fn has_erased(&self, photo: &str, terms: Terms) -> bool {
        let may_be_hidden = terms.unconfirmed_s.is_some_and(|time_s| self.registered_s + terms.links_kept_s <= time_s);
        self.photo_ids.is_empty() || (self.names(photo) && !self.has_links && !may_be_hidden)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Delete,
    Keep,
    /// Seconds since 1970. It is deleted after that once no report names it.
    Expire(i64),
}

#[derive(Clone, Copy)]
struct Terms {
    confirmed_s: i64,
    /// The cluster's time while that is unconfirmed.
    unconfirmed_s: Option<i64>,
    /// How long the cluster keeps `photoLinks`.
    links_kept_s: i64,
    /// How long the cluster keeps a closed report.
    kept_s: i64,
}

fn fate(photo: &str, owner: Option<&Owner>, noted_s: Option<i64>, terms: Terms) -> Fate {
    let Terms { confirmed_s, kept_s, .. } = terms;
    if owner.is_some_and(|owner| owner.has_erased(photo, terms)) {
        return Fate::Delete;
    }
    let is_named = owner.is_some_and(|owner| owner.names(photo));
    if !is_named && noted_s.is_some_and(|end_s| end_s <= confirmed_s) {
        return Fate::Delete;
    }
    match owner {
        Some(Owner { is_closed: true, closed_at_s: Some(closed_at_s), .. }) => Fate::Expire(closed_at_s + kept_s),
        Some(Owner { is_closed: false, .. }) if is_named => Fate::Keep,
        // No retention begins at a time that may be wrong.
        _ if terms.unconfirmed_s.is_some() => noted_s.map_or(Fate::Keep, Fate::Expire),
        Some(Owner { is_closed: true, .. }) => Fate::Expire(noted_s.unwrap_or(i64::MAX).min(confirmed_s + kept_s)),
        _ => Fate::Expire(noted_s.unwrap_or(confirmed_s + LIFETIME_S)),
    }
}

pub(crate) async fn run(portal: &Portal) -> ! {
    loop {
        if portal.store.is_claimed() {
            // A failure is logged, and the next sweep finds what is left.
            drop(sweep(portal).await);
        }
        sleep(SWEEP_PAUSE).await;
    }
}

async fn sweep(portal: &Portal) -> Result<(), Problem> {
    let Portal { store, city, .. } = portal;
    let mut notes = read_notes(store).await?;
    let mut files = store.list("").await?;
    files.retain(|file| parts_of(file).is_some());
    if files.is_empty() && notes.is_empty() {
        portal.metrics.orphaned_photos.set(0);
        return Ok(());
    }
    let listed_in = town::ask(portal).await?.cluster;
    let owners = city.current_all::<Owner>().await?;
    let owners: BTreeMap<_, _> = owners.iter().map(|owner| (&*owner.id, owner)).collect();
    let is_orphan = |(report, photo): &(&str, &str)| owners.get(report).is_none_or(|owner| !owner.names(photo));
    let mut orphans = files.iter().filter_map(|file| parts_of(file)).filter(is_orphan).count() as i64;
    portal.metrics.orphaned_photos.set(orphans);
    let current_terms = async || {
        let status = town::may_destroy(portal, Report::KIND).await?;
        if status.cluster == listed_in { terms_of(portal, Calendar::of(&status)).await } else { Err(Problem::Busy) }
    };
    let terms = current_terms().await?;
    for file in &files {
        let Some((report, photo)) = parts_of(file) else { continue };
        let noted = notes.remove(file).unwrap_or_default();
        let noted_s = noted.iter().copied().max();
        match fate(photo, owners.get(report).copied(), noted_s, terms) {
            Fate::Keep => replace_notes(store, file, &noted, None).await?,
            Fate::Expire(end_s) => replace_notes(store, file, &noted, Some(end_s)).await?,
            Fate::Delete => {
                let Ok(name) = record::name_of(report) else { continue };
                sleep(DELETE_PAUSE).await;
                let owner = city.current_twin(&name).await?.as_ref().and_then(Owner::of);
                let terms = current_terms().await?;
                if fate(photo, owner.as_ref(), noted_s, terms) == Fate::Delete {
                    store.erase(file).await?;
                    replace_notes(store, file, &noted, None).await?;
                    orphans -= i64::from(is_orphan(&(report, photo)));
                    portal.metrics.orphaned_photos.set(orphans);
                }
            }
        }
    }
    for (withdrawn, noted) in notes {
        replace_notes(store, &withdrawn, &noted, None).await?;
    }
    Ok(())
}

async fn terms_of(portal: &Portal, calendar: Calendar) -> Result<Terms, Problem> {
    let kinds = portal.city.kinds().await?;
    let kept_days = kinds.named(Report::KIND).ok_or(Problem::NotFound)?.kept_days;
    let kept_days = if kept_days == 0 { KEPT_DAYS_DEFAULT } else { kept_days };
    let links = kinds.attribute(Report::KIND, report::PHOTO_LINKS.key.name);
    Ok(Terms {
        confirmed_s: calendar.confirmed.as_second(),
        unconfirmed_s: portal.town.unconfirmed_time.latest().map(Timestamp::as_second),
        links_kept_s: links.map_or(0, |links| i64::from(links.personal_days) * DAY_S),
        kept_s: i64::from(kept_days) * DAY_S,
    })
}

/// By the photo's file. A restore or a second portal can leave several for one photo.
async fn read_notes(store: &Store) -> Result<BTreeMap<String, Vec<i64>>, Problem> {
    let mut notes = BTreeMap::<_, Vec<_>>::new();
    for name in store.list(NOTES).await? {
        let Some((file, end_s)) = name.rsplit_once('.') else { continue };
        notes.entry(file.to_owned()).or_default().extend(end_s.parse::<i64>());
    }
    Ok(notes)
}

async fn replace_notes(store: &Store, file: &str, noted: &[i64], wanted: Option<i64>) -> Result<(), Problem> {
    let note = |end_s: i64| format!("{NOTES}/{file}.{end_s}");
    if let Some(end_s) = wanted.filter(|end_s| !noted.contains(end_s)) {
        store.write(&note(end_s), "").await?;
    }
    for end_s in noted {
        if Some(*end_s) != wanted {
            store.delete(&note(*end_s)).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TERMS: Terms = Terms { confirmed_s: 1_000, unconfirmed_s: None, links_kept_s: 5_000, kept_s: 30 };

    fn open() -> Owner {
        Owner { photo_ids: vec!["1f".into()], has_links: true, ..Owner::default() }
    }

    #[test]
    fn a_photo_goes_at_once_only_if_its_report_requires_it() {
        let erased = Owner { photo_ids: Vec::new(), has_links: false, ..open() };
        let expired = Owner { has_links: false, ..open() };
        assert_eq!(fate("1f", Some(&erased), None, TERMS), Fate::Delete);
        assert_eq!(fate("1f", Some(&expired), None, TERMS), Fate::Delete);
        assert_eq!(fate("1f", Some(&open()), None, TERMS), Fate::Keep);
        for owner in [None, Some(&open()), Some(&expired)] {
            assert_eq!(fate("2e", owner, None, TERMS), Fate::Expire(1_000 + LIFETIME_S));
        }
    }

    #[test]
    fn the_photo_of_a_retired_report_goes_after_the_retention_that_the_portal_has_noted() {
        let closed = Owner { is_closed: true, closed_at_s: Some(900), ..open() };
        assert_eq!(fate("1f", Some(&closed), None, TERMS), Fate::Expire(930));
        assert_eq!(fate("1f", Some(&closed), Some(930), TERMS), Fate::Expire(930));
        assert_eq!(fate("1f", None, Some(930), TERMS), Fate::Delete);
        assert_eq!(fate("1f", None, Some(1_001), TERMS), Fate::Expire(1_001));
    }

    #[test]
    fn reopening_or_closing_a_report_replaces_the_noted_expiry_of_its_photo() {
        assert_eq!(fate("1f", Some(&open()), Some(930), TERMS), Fate::Keep);
        let closed = Owner { is_closed: true, ..open() };
        assert_eq!(fate("1f", Some(&closed), Some(LIFETIME_S), TERMS), Fate::Expire(1_030));
        assert_eq!(fate("1f", Some(&closed), Some(1_010), TERMS), Fate::Expire(1_010));
    }

    #[test]
    fn an_unconfirmed_time_deletes_no_photo_but_an_erasure_does() {
        let jumped = Terms { unconfirmed_s: Some(5_000), ..TERMS };
        let hidden = Owner { has_links: false, ..open() };
        assert_eq!(fate("1f", Some(&hidden), None, jumped), Fate::Keep);
        assert_eq!(fate("1f", None, Some(1_001), jumped), Fate::Expire(1_001));
        assert_eq!(fate("1f", None, None, jumped), Fate::Keep);
        let erased = Owner { registered_s: 900, ..hidden };
        assert_eq!(fate("1f", Some(&erased), None, jumped), Fate::Delete);
    }
}
