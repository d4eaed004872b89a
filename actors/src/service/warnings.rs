//! Logs what is wrong with the instances of a service, without flooding the log.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

/// Minimum time between two log lines about the same topic of one service instance.
const INTERVAL: Duration = Duration::from_secs(10 * 60);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Problem,
    Failure,
    Refusals,
}

#[derive(Default)]
pub(super) struct Warnings {
    /// By instance and topic, the text that was logged last, and when.
    logged: BTreeMap<(String, Topic), (String, Instant)>,
}

impl Warnings {
    /// Logs `text` once, as soon as [`INTERVAL`] allows it. An empty text means that nothing is wrong.
    pub(super) fn note(&mut self, service: &str, topic: Topic, text: &str) {
        if self.is_due((service.to_owned(), topic), text, Instant::now()) {
            let message = match topic {
                Topic::Problem => "a service has a problem",
                Topic::Failure => "the steps of a service fail",
                Topic::Refusals => "requests of a service were refused",
            };
            tracing::warn!(service, text, "{message}");
        }
    }

    pub(super) fn note_refusals(&mut self, service: &str, refused: &[String]) {
        self.note(service, Topic::Refusals, &kvarter_control::listed(refused.iter().cloned(), refused.len()));
    }

    fn is_due(&mut self, key: (String, Topic), text: &str, now: Instant) -> bool {
        if self.logged.get(&key).is_some_and(|(last, at)| last == text || now < *at + INTERVAL) {
            return false;
        }
        if text.is_empty() {
            self.logged.remove(&key);
            return false;
        }
        self.logged.insert(key, (text.to_owned(), now));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_logged_once_and_changes_at_most_every_ten_minutes() {
        let (mut warnings, start) = (Warnings::default(), Instant::now());
        let cases = [
            (0, "", false),
            (1, "7 are left out", true),
            (2, "8 are left out", false),
            (3, "", false),
            (4, "9 are left out", false),
            (11, "9 are left out", true),
            (60, "9 are left out", false),
            (61, "", false),
            (62, "9 are left out", true),
        ];
        for (minute, text, is_logged) in cases {
            let key = ("a/leaks".to_owned(), Topic::Problem);
            assert_eq!(warnings.is_due(key, text, start + Duration::from_mins(minute)), is_logged, "minute {minute}");
        }
    }
}
