//! Promise 1 for history: every replica returns each acknowledged reading once, as it was sent, and no other.
use kvarter_bench::{Bits, Ledger, Serial, Turns};

use super::Violations;

/// A value in the history that a node returned.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct HistoryValue {
    pub(crate) observed_us: i64,
    /// `None` if it is not a number.
    pub(crate) value: Option<f64>,
    /// Above 1 if a point summarizes several values.
    pub(crate) count: u64,
}

/// Compares `node`'s history of the device at `turn` of the ledger, since its first reading there, with what it sent.
pub(crate) fn check_history(ledger: &Ledger, turn: usize, node: u64, values: &[HistoryValue]) -> Violations {
    let (mut violations, mut seen) = (Violations::default(), Bits::default());
    let (device, devices) = (&ledger.devices()[turn], ledger.devices().len());
    let mut broken = |observed_us: i64, what: &str| {
        violations.broken(format!("{device}, observed at {observed_us} µs: {what} in the history of node {node}"));
    };
    for HistoryValue { observed_us, value, count } in values {
        match ledger.find(turn, *observed_us) {
            None => broken(*observed_us, "never sent, but"),
            Some(serial) if !seen.set(serial.0) || *count != 1 => broken(*observed_us, "more than once"),
            Some(serial) if ledger.is_rejected(serial) => broken(*observed_us, "rejected, but"),
            Some(serial) if *value != Some(Turns::value(serial)) => broken(*observed_us, "with another value"),
            Some(_as_sent) => {}
        }
    }
    let sent = (turn as u64..ledger.sent()).step_by(devices).map(Serial);
    for serial in sent.filter(|serial| ledger.is_accepted(*serial) && !seen.is_set(serial.0)) {
        broken(ledger.observed_us(serial), "acknowledged, but not");
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two devices and three rounds. Of the first device's readings, one is accepted, one refused, one unanswered.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::new(["a", "b"].map(str::to_owned).to_vec(), 5_000);
        for _ in 0..6 {
            ledger.send();
        }
        ledger.accept(Serial(0));
        ledger.reject(Serial(2));
        ledger
    }

    fn entry(number: u64) -> HistoryValue {
        let serial = Serial(number);
        HistoryValue { observed_us: ledger().observed_us(serial), value: Some(Turns::value(serial)), count: 1 }
    }

    fn check(values: &[HistoryValue]) -> Vec<String> {
        let found = check_history(&ledger(), 0, 3, values).first;
        found.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_history_must_have_acknowledged_readings_and_may_have_unanswered_ones() {
        assert_eq!(check(&[entry(0)]), [""; 0]);
        assert_eq!(check(&[entry(0), entry(4)]), [""; 0]);
    }

    #[test]
    fn missing_repeated_rejected_invented_and_changed_readings_are_caught() {
        let is = |what: &str, at: i64| format!("a, observed at {at} µs: {what} in the history of node 3");
        assert_eq!(check(&[]), [is("acknowledged, but not", 5_000)]);
        assert_eq!(check(&[entry(0), entry(0)]), [is("more than once", 5_000)]);
        assert_eq!(check(&[HistoryValue { count: 2, ..entry(0) }]), [is("more than once", 5_000)]);
        assert_eq!(check(&[entry(0), entry(2)]), [is("rejected, but", 6_000)]);
        assert_eq!(check(&[entry(0), HistoryValue { observed_us: 8_000, ..entry(4) }]), [is("never sent, but", 8_000)]);
        for value in [None, Some(-1.0)] {
            assert_eq!(check(&[HistoryValue { value, ..entry(0) }]), [is("with another value", 5_000)]);
        }
    }
}
