//! The precautions that the town's backups lack: that there are any, that they are encrypted, and that their key is safe.
//! Backups that fail or are late are in `nodes`.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_cluster::Timestamp;
use kvarter_control::kinds::part::text;
use kvarter_conventions::health::BACKUP_AGE_MAX_S;
use kvarter_conventions::time::SECOND_US;

use super::nodes::BACKUP;
use crate::message::Condition;
use crate::recovery::{
    BACKUP_BESIDE_PORTAL, BACKUP_KEY_UNCONFIRMED, BACKUP_UNENCRYPTED, BACKUPS_EXPECTED, LATEST_BACKUP,
};

/// `documents` are those of the meta group.
pub(super) fn conditions(documents: &BTreeMap<String, Bytes>, now: Timestamp) -> Vec<Condition> {
    let has = |prefix: &str| documents.keys().any(|key| key.starts_with(prefix));
    let all = [
        (!has(LATEST_BACKUP) && is_first_backup_due(documents, now), "first backup", text::BACKUP_NONE),
        (has(BACKUP_UNENCRYPTED), "encryption", text::BACKUP_UNENCRYPTED),
        (has(BACKUP_KEY_UNCONFIRMED), "backup key", text::BACKUP_KEY_UNCONFIRMED),
        (has(BACKUP_BESIDE_PORTAL), "portal", text::BACKUP_BESIDE_PORTAL),
    ];
    let present = all.into_iter().filter(|(is_so, ..)| *is_so);
    present.map(|(_, cause, text)| Condition::new(BACKUP, "high", cause, text)).collect()
}

/// A beginning far in the future was noted by a wrong clock, and must not delay the alarm.
fn is_first_backup_due(documents: &BTreeMap<String, Bytes>, now: Timestamp) -> bool {
    let since_us = documents.get(BACKUPS_EXPECTED).and_then(|text| str::from_utf8(text).ok()?.parse::<i64>().ok());
    since_us.is_some_and(|since_us| since_us.abs_diff(now.0) > (BACKUP_AGE_MAX_S * SECOND_US).unsigned_abs())
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR_US;

    use super::*;

    fn causes(keys: &[&str], hour: i64) -> Vec<String> {
        let documents = keys.iter().map(|key| ((*key).to_owned(), Bytes::from("0"))).collect();
        conditions(&documents, Timestamp(hour * HOUR_US)).into_iter().map(|condition| condition.cause).collect()
    }

    #[test]
    fn a_town_that_expects_backups_has_an_alarm_from_its_second_day_until_its_first_backup() {
        assert_eq!(causes(&[BACKUPS_EXPECTED], 23), [""; 0]);
        assert_eq!(causes(&[BACKUPS_EXPECTED], 25), ["first backup"]);
        assert_eq!(causes(&[BACKUPS_EXPECTED], -25), ["first backup"]);
        assert_eq!(causes(&[BACKUPS_EXPECTED, LATEST_BACKUP], 25), [""; 0]);
        assert_eq!(causes(&[], 25), [""; 0]);
    }
}
