//! Reconstructs the kinds and the town's settings for a restore to a time between two backups, by taking those of the
//! later backup and undoing the changes made after that time. Pure.

use std::ops::RangeInclusive;

use bytes::Bytes;
use kvarter_actors::kind_changes::{KindChange, KindChanges};
use kvarter_actors::{Catalog, Kind, town};
use kvarter_conventions::upgrade::HOLD_KIND;
use prost::Message as _;

use super::later::Documents;
use super::time;

/// The key of the meta group's stored document that changes when a new release extends the built-in kinds.
const BUILT_IN: &str = "built-in-kinds";

/// Undoes the changes to kinds that were made after `until_us`. `documents` are the meta group's stored documents from
/// the first backup after that time, and `earlier` those from the backup before. `between_us` is the time span between
/// the two backups. Returns a warning for each kind that may differ from what it was at `until_us`.
pub(super) fn go_back(
    documents: &mut Documents,
    earlier: &Documents,
    between_us: &RangeInclusive<i64>,
    until_us: i64,
) -> anyhow::Result<Vec<String>> {
    let known = KindChanges::of(earlier).changes;
    let mut changes = KindChanges::of(documents).changes;
    changes.retain(|change| !known.contains(change));
    let is_upgraded = documents.get(BUILT_IN) != earlier.get(BUILT_IN);
    let unknown = format!("it was changed at an unknown time after the backup of {}", time(*between_us.start()));
    let mut sentences = Vec::new();
    for (key, document) in documents {
        let own: Vec<_> = changes.iter().filter(|change| change.key == *key).collect();
        let is_dated = own.iter().all(|change| between_us.contains(&change.time_us));
        let past = if is_dated { PastKind::of(earlier.get(key), &own, document, until_us) } else { PastKind::Unknown };
        if let Some(name) = key.strip_prefix(town::DOCUMENT_PREFIX) {
            match past {
                PastKind::Known(past) => *document = past,
                // An empty document has no values and no holidays.
                PastKind::Absent => document.clear(),
                PastKind::Unknown => sentences.push(format!("warning: check the town's settings `{name}`: {unknown}")),
            }
            continue;
        }
        let Some(name) = key.strip_prefix(Kind::DOCUMENT_PREFIX).filter(|name| *name != HOLD_KIND) else { continue };
        let reason = match past {
            PastKind::Unknown => unknown.as_str(),
            PastKind::Absent => "it was added later",
            PastKind::Known(past) if past == *document => continue,
            PastKind::Known(_) if is_upgraded && Catalog::built_in().kind(name).is_some() => {
                "its later change stays, since an upgrade has extended the built-in kinds"
            }
            PastKind::Known(past) if reveals_personal_data(key, &past, document)? => {
                "its later change stays, since that marks attributes as personal"
            }
            PastKind::Known(past) => {
                *document = past;
                continue;
            }
        };
        sentences.push(format!("warning: check the kind `{name}`, which may differ from that of the time: {reason}"));
    }
    Ok(sentences)
}

/// Returns the meta group's `documents` from a backup, with the kinds as they were at `until_us`. Taking the backup
/// lasted for the span `copying_us`, so it may include changes made after `until_us`, which are undone here.
pub(super) fn baseline(documents: &Documents, copying_us: &RangeInclusive<i64>, until_us: i64) -> Documents {
    let mut baseline = documents.clone();
    let mut recorded = KindChanges::of(documents);
    while let Some(change) = recorded.changes.pop_if(|it| it.time_us > until_us && copying_us.contains(&it.time_us)) {
        match change.before {
            Some(before) => baseline.insert(change.key, before),
            None => baseline.remove(&change.key),
        };
    }
    baseline.insert(KindChanges::DOCUMENT.to_owned(), recorded.encode_to_vec().into());
    baseline
}

enum PastKind {
    Known(Bytes),
    Absent,
    Unknown,
}

impl PastKind {
    /// Determines what a kind was at `until_us`. `changes` led from its version `first` to its version `last`, but some
    /// changes may not have been recorded.
    fn of(first: Option<&Bytes>, changes: &[&KindChange], last: &Bytes, until_us: i64) -> Self {
        let count = changes.iter().rposition(|change| change.time_us <= until_us).map_or(0, |index| index + 1);
        let (done, later) = changes.split_at(count);
        let past = later.first().map_or(Some(last), |change| change.before.as_ref());
        let is_certain = match done.last() {
            Some(change) => past.is_some_and(|past| change.has_written(past)),
            None => past == first,
        };
        if is_certain { past.cloned().map_or(Self::Absent, Self::Known) } else { Self::Unknown }
    }
}

/// Whether some attribute is marked as personal data in the `later` version of a kind, but not in its `past` version. A
/// restore must keep that mark: it erases personal data again that was erased after the backup, but only in marked
/// attributes.
fn reveals_personal_data(key: &str, past: &[u8], later: &[u8]) -> anyhow::Result<bool> {
    let past = Kind::from_document(key, past)?;
    let later = Kind::from_document(key, later)?;
    let mut numbers = past.attributes.iter().map(|attribute| u32::from(attribute.number.0));
    Ok(numbers.any(|number| later.is_personal(number) && !past.is_personal(number)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "kinds/fountain";

    fn fountain(description: &str) -> Bytes {
        let yaml = format!("{{name: fountain, description: {description}, source: '', attributes: []}}");
        Kind::from_yaml(&yaml).unwrap().to_document()
    }

    #[test]
    fn the_towns_settings_go_back_to_the_time() {
        let mut latest = Documents::new();
        for (content, time_us) in [("first", 10), ("second", 20)] {
            let writes = KindChanges::put(&latest, town::CALENDAR_KEY, Bytes::from(content), time_us);
            latest.extend(writes.into_iter().map(|(key, document)| (key, document.unwrap())));
        }
        for (until_us, content) in [(5, ""), (15, "first"), (25, "second")] {
            let mut documents = latest.clone();
            assert!(go_back(&mut documents, &Documents::new(), &(0..=30), until_us).unwrap().is_empty());
            assert_eq!(documents[town::CALENDAR_KEY], content);
        }
    }

    fn changed(documents: &Documents, description: &str, time_us: i64) -> Documents {
        let writes = KindChanges::put(documents, KEY, fountain(description), time_us);
        documents.clone().into_iter().chain(writes.into_iter().map(|(key, it)| (key, it.unwrap()))).collect()
    }

    /// Restores the kind as of `until_us`, from backups taken at the times 10 and 40. Returns it with the warnings.
    fn restored(earlier: &Documents, mut next: Documents, until_us: i64) -> (Bytes, String) {
        let sentences = go_back(&mut next, earlier, &(10..=40), until_us).unwrap();
        (next[KEY].clone(), sentences.concat())
    }

    #[test]
    fn a_restore_has_the_kind_of_its_time_even_if_no_backup_was_taken_with_that_version() {
        let earlier = changed(&Documents::new(), "first", 999);
        let next = changed(&changed(&earlier, "guarded", 20), "mistaken", 30);
        for (until_us, expected) in [(15, "first"), (25, "guarded"), (35, "mistaken")] {
            assert_eq!(restored(&earlier, next.clone(), until_us), (fountain(expected), String::new()));
        }
    }

    #[test]
    fn a_kind_that_cannot_be_set_back_causes_a_warning() {
        let none = Documents::new();
        let first = changed(&none, "first", 5);
        let cases = [
            (&first, [(KEY.to_owned(), fountain("later"))].into(), "unknown time"),
            (&first, changed(&first, "later", 999), "unknown time"),
            (&none, changed(&none, "later", 30), "added later"),
        ];
        for (earlier, next, reason) in cases {
            let (kind, sentence) = restored(earlier, next, 25);
            assert_eq!(kind, fountain("later"));
            assert!(sentence.contains("`fountain`") && sentence.contains(reason), "{sentence}");
        }
    }

    #[test]
    fn a_change_during_a_backup_is_undone_unless_its_date_is_wrong() {
        let first = changed(&Documents::new(), "first", 5);
        for (changed_us, until_us, expected) in [(12, 10, "first"), (12, 12, "second"), (999, 10, "second")] {
            let copied = changed(&first, "second", changed_us);
            let earlier = baseline(&copied, &(10..=14), until_us);
            assert_eq!(restored(&earlier, copied, until_us), (fountain(expected), String::new()));
        }
    }
}
