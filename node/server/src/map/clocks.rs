//! Detects which gateways play recorded or simulated data, and how far their clocks are behind. This module does no
//! I/O.
//!
//! Each gateway has its own clock, so that live and simulated devices can be on one map.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_actors::message::GatewayClock;
use kvarter_conventions::time::HOUR_US;

/// If a gateway's newest data is older than this on arrival, the gateway is assumed to play a recording or a
/// simulation.
const RECORDED_US: i64 = HOUR_US;

#[derive(Default)]
pub(super) struct Clocks {
    /// The lag of each gateway that plays recorded data, in microseconds, by the id of its stream.
    recorded: BTreeMap<Bytes, i64>,
    is_mostly_recorded: bool,
}

impl Clocks {
    /// Updates how far each gateway's clock is behind, from what the shards have reported (`parts`). Returns whether
    /// any gateway's clock has jumped.
    pub(super) fn update(&mut self, parts: &[GatewayClock]) -> bool {
        let mut lags: BTreeMap<&Bytes, Option<i64>> = BTreeMap::new();
        for part in parts {
            let least_us = lags.entry(&part.stream).or_default();
            *least_us = least_us.iter().copied().chain(part.behind_us).min();
        }
        let mut has_jumped = false;
        let mut recorded = BTreeMap::new();
        for (stream, lag_us) in lags {
            let before_us = self.recorded.get(stream).copied().unwrap_or(0);
            // If a gateway is not sending, assume that its clock is as far behind as before.
            let lag_us = lag_us.unwrap_or(before_us);
            has_jumped |= (lag_us - before_us).abs() > RECORDED_US;
            if lag_us > RECORDED_US {
                recorded.insert(stream.clone(), lag_us);
            }
        }
        let devices = |part: &GatewayClock| u64::from(part.devices);
        let recorded_devices: u64 = parts.iter().filter(|part| recorded.contains_key(&part.stream)).map(devices).sum();
        self.is_mostly_recorded = 2 * recorded_devices > parts.iter().map(devices).sum();
        self.recorded = recorded;
        has_jumped
    }

    pub(super) fn recorded(&self) -> Vec<GatewayClock> {
        let clock = |(stream, lag_us): (&Bytes, &i64)| GatewayClock {
            stream: stream.clone(),
            behind_us: Some(*lag_us),
            devices: 0,
        };
        self.recorded.iter().map(clock).collect()
    }

    /// Returns the smallest lag of the gateways that play recorded data, or 0 if there is none.
    pub(super) fn recorded_behind_us(&self) -> i64 {
        self.recorded.values().copied().min().unwrap_or(0)
    }

    /// Returns how far the clock of most devices is behind: 0 if most are live, and otherwise the lag of the recorded
    /// data.
    pub(super) fn city_behind_us(&self) -> i64 {
        if self.is_mostly_recorded { self.recorded_behind_us() } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::DAY_US;

    use super::*;

    fn part(stream: &'static str, behind_us: Option<i64>, devices: u32) -> GatewayClock {
        GatewayClock { stream: stream.into(), behind_us, devices }
    }

    #[test]
    fn a_live_device_does_not_change_the_clock_of_a_simulated_town() {
        let mut clocks = Clocks::default();
        assert!(clocks.update(&[part("town", Some(DAY_US), 500)]));
        assert!(!clocks.update(&[part("town", Some(DAY_US), 500), part("own", Some(2_000), 1)]));
        assert_eq!((clocks.city_behind_us(), clocks.recorded()), (DAY_US, vec![part("town", Some(DAY_US), 0)]));
        assert!(!clocks.update(&[part("town", None, 500), part("own", Some(2_000), 1)]));
        assert_eq!(clocks.city_behind_us(), DAY_US);
    }

    #[test]
    fn a_few_recorded_devices_keep_their_clock_in_a_live_city() {
        let mut clocks = Clocks::default();
        clocks.update(&[part("replay", Some(DAY_US), 5), part("city", Some(2_000), 500)]);
        assert_eq!((clocks.city_behind_us(), clocks.recorded_behind_us()), (0, DAY_US));
    }

    #[test]
    fn a_gateway_is_live_if_its_devices_in_any_shard_are() {
        let mut clocks = Clocks::default();
        clocks.update(&[part("city", Some(DAY_US), 500), part("city", Some(2_000), 1), part("city", None, 1)]);
        assert_eq!(clocks.recorded(), []);
    }
}
