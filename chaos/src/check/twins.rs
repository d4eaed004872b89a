//! Promise 1 for twins: no twin is older than the last acknowledged reading of its device, and each shows a value that
//! was sent.
use std::collections::HashMap;

use kvarter_bench::{Ledger, Serial, Turns};

use super::{Violation, Violations};

/// A twin's value of the attribute that the load reports.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TwinObservation {
    /// `districts/{district}/devices/{device}`
    pub(crate) device: String,
    /// Observation time; `None` if the twin has no value.
    pub(crate) observed_us: Option<i64>,
    /// Also `None` if it is not a number.
    pub(crate) value: Option<f64>,
}

/// Compares every device of `ledgers` with its twin. A missing twin counts as one without a value. If several ledgers
/// have a device, each must begin after the one before, and the last one determines the allowed values.
pub(crate) fn check_twins(ledgers: &[Ledger], twins: &[TwinObservation]) -> Violations {
    let shown: HashMap<&str, &TwinObservation> = twins.iter().map(|twin| (twin.device.as_str(), twin)).collect();
    let mut begins: HashMap<&str, i64> = HashMap::new();
    for ledger in ledgers {
        for device in ledger.devices() {
            let begin = begins.entry(device).or_insert(i64::MIN);
            *begin = (*begin).max(ledger.observed_us(Serial(0)));
        }
    }
    let mut violations = Violations::default();
    let mut compared = 0;
    for ledger in ledgers {
        let begin_us = ledger.observed_us(Serial(0));
        for (turn, device) in ledger.devices().iter().enumerate() {
            let twin = shown.get(device.as_str());
            let twin_us = twin.and_then(|twin| twin.observed_us);
            // An older value is from before the ledger, and is reported as outdated.
            if let Some(twin_us) = twin_us.filter(|twin_us| *twin_us >= begin_us && begins[device.as_str()] == begin_us)
            {
                let value = twin.and_then(|twin| twin.value);
                match ledger.find(turn, twin_us).map(Turns::value) {
                    None => violations.add(Violation::TwinInvented { device: device.clone(), twin_us }),
                    Some(sent) if value != Some(sent) => {
                        let (device, shown) = (device.clone(), value.map(|value| value.to_string()));
                        violations.add(Violation::TwinChanged { device, twin_us, shown, sent: sent.to_string() });
                    }
                    Some(_as_sent) => {}
                }
            }
            let Some(acknowledged) = ledger.newest_accepted(turn) else { continue };
            compared += 1;
            let acknowledged_us = ledger.observed_us(acknowledged);
            if twin_us.is_none_or(|twin_us| twin_us < acknowledged_us) {
                violations.add(Violation::TwinBehind { device: device.clone(), twin_us, acknowledged_us });
            }
        }
    }
    violations.require("twins", "devices with an acknowledged reading", compared, 1);
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two devices with three readings each. The outcome of the last reading of each is unknown.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::new(vec!["a".to_owned(), "b".to_owned()], 1_000);
        for number in 0..6 {
            let serial = ledger.send();
            if number < 4 {
                ledger.accept(serial);
            }
        }
        ledger
    }

    fn check(a: Option<i64>, b: Option<i64>) -> Vec<Violation> {
        check_twins(&[ledger()], &[twin(0, "a", a), twin(1, "b", b)]).first
    }

    /// With the value that was sent at that time.
    fn twin(turn: usize, device: &str, observed_us: Option<i64>) -> TwinObservation {
        let value = observed_us.and_then(|observed_us| ledger().find(turn, observed_us)).map(Turns::value);
        TwinObservation { device: device.to_owned(), observed_us, value }
    }

    #[test]
    fn twins_at_the_acknowledged_or_a_newer_sent_reading_pass() {
        let ledger = ledger();
        assert_eq!(check(Some(ledger.observed_us(Serial(2))), Some(ledger.observed_us(Serial(5)))), []);
    }

    #[test]
    fn a_twin_behind_or_without_value_is_caught() {
        let behind = |device: &str, twin_us| Violation::TwinBehind {
            device: device.to_owned(),
            twin_us,
            acknowledged_us: 2_000,
        };
        assert_eq!(check(Some(1_000), None), [behind("a", Some(1_000)), behind("b", None)]);
    }

    #[test]
    fn a_value_that_was_never_sent_is_caught() {
        let invented = Violation::TwinInvented { device: "a".to_owned(), twin_us: 2_500 };
        assert_eq!(check(Some(2_500), Some(2_000)), [invented]);
    }

    #[test]
    fn another_value_than_was_sent_is_caught() {
        let sent = Turns::value(Serial(2));
        for value in [Some(sent + 1.0), Some(Turns::value(Serial(0))), None] {
            let changed = TwinObservation { value, ..twin(0, "a", Some(2_000)) };
            let (device, shown) = ("a".to_owned(), value.map(|value| value.to_string()));
            let expected = Violation::TwinChanged { device, twin_us: 2_000, shown, sent: sent.to_string() };
            assert_eq!(check_twins(&[ledger()], &[changed, twin(1, "b", Some(2_000))]).first, [expected]);
        }
    }

    #[test]
    fn a_twin_with_two_senders_is_checked_against_the_later_one() {
        let mut later = Ledger::new(vec!["a".to_owned()], 50_000);
        let serial = later.send();
        later.accept(serial);
        let ledgers = [ledger(), later];
        let check = |a: TwinObservation| check_twins(&ledgers, &[a, twin(1, "b", Some(2_000))]).first;
        let value = Some(Turns::value(Serial(0)));
        assert_eq!(check(TwinObservation { device: "a".to_owned(), observed_us: Some(50_000), value }), []);
        let behind = Violation::TwinBehind { device: "a".to_owned(), twin_us: Some(2_000), acknowledged_us: 50_000 };
        assert_eq!(check(twin(0, "a", Some(2_000))), [behind]);
    }

    #[test]
    fn a_check_without_devices_fails() {
        assert!(matches!(check_twins(&[], &[]).first[..], [Violation::TooLittleSeen { checker: "twins", .. }]));
    }
}
