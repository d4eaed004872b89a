//! Promise 16: a part moves in time when its server fails, and a move takes no device from its hold.
use serde::Serialize;

use super::hand_back::{EXPIRY_MAX, violation_of_release};
use super::{PlantHistory, Violation, Violations};

/// From a fault of the server that holds a part until a reading comes through another server.
const MOVE_MAX_MS: u64 = 30_000;

/// What followed one fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct PartMove {
    pub(crate) round: String,
    /// The servers that held the part before and after.
    pub(crate) from: String,
    pub(crate) to: String,
    /// From the fault until a twin had a reading that was published after it.
    pub(crate) reading_ms: u64,
    /// From an order until the pump had it: the longer time of one after the move, and one after the repair.
    pub(crate) order_ms: u64,
    /// How often the pump was handed back.
    pub(crate) releases: usize,
}

/// `pump` was held throughout, and each order had a higher speed. Its hold has an end only if it expired.
pub(crate) fn check_edge(moves: &[PartMove], pump: &PlantHistory) -> Violations {
    let mut found = Violations::default();
    for PartMove { round, from, to, reading_ms, .. } in moves {
        if from == to {
            found.broken(format!("{round}: the part has not left {from}"));
        }
        if *reading_ms > MOVE_MAX_MS {
            found.broken(format!("{round}: the move took {reading_ms} ms, and the limit is {MOVE_MAX_MS} ms"));
        }
    }
    let speeds: Vec<f64> = pump.orders.iter().filter_map(|order| order.value).collect();
    found.require("edge", "orders at the pump", speeds.len() as u64, 1);
    if let Some([held, got]) = speeds.windows(2).find(|pair| pair[1] < pair[0]) {
        let device = pump.device.clone();
        found.add(Violation::WrongValueDelivered { device, got: got.to_string(), held: held.to_string() });
    }
    if let Some(violation) = violation_of_release(pump, pump.end.map(|end| end.latest + EXPIRY_MAX)) {
        found.add(violation);
    }
    found
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::check::{Ending, HoldEnd, PlantOrder};

    const RELEASE: Option<f64> = None;
    const VALID: [(u64, Option<f64>); 4] = [(1, Some(10.0)), (3, Some(10.0)), (50, Some(11.0)), (104, RELEASE)];

    /// Its hold expires in second 100.
    fn pump(orders: &[(u64, Option<f64>)]) -> PlantHistory {
        let order =
            |(time_s, value): &(u64, Option<f64>)| PlantOrder { time: Duration::from_secs(*time_s), value: *value };
        let time = Duration::from_secs(100);
        let end = Some(HoldEnd { ending: Ending::Expiry, earliest: time, latest: time });
        PlantHistory { end, orders: orders.iter().map(order).collect(), ..PlantHistory::default() }
    }

    #[test]
    fn a_part_must_leave_its_server_within_half_a_minute() {
        let moved = |to: &str, reading_ms| PartMove {
            from: "kv1".to_owned(),
            to: to.to_owned(),
            reading_ms,
            ..PartMove::default()
        };
        let moves = [moved("kv2", 30_000), moved("kv2", 30_001), moved("kv1", 100)];
        assert_eq!(moves.map(|one| check_edge(&[one], &pump(&VALID)).count), [0, 1, 1]);
    }

    #[test]
    fn a_moved_pump_gets_no_outdated_order_and_a_release_only_at_the_end_of_its_hold() {
        let violations = |orders: &[(u64, Option<f64>)]| check_edge(&[], &pump(orders)).first;
        let outdated = violations(&[(1, Some(11.0)), (50, Some(10.0)), (104, RELEASE)]);
        assert!(matches!(outdated[..], [Violation::WrongValueDelivered { .. }]));
        let needless = violations(&[(1, Some(10.0)), (40, RELEASE), (41, Some(10.0)), (104, RELEASE)]);
        assert!(matches!(needless[..], [Violation::ReleasedEarly { .. }]));
        assert!(matches!(violations(&VALID[..3])[..], [Violation::NotHandedBack { .. }]));
        assert!(matches!(violations(&VALID[3..])[..], [Violation::TooLittleSeen { .. }]));
    }
}
