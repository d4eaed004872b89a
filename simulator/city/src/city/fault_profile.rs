//! The faults of devices: all settings in one place, and their effect on a report.
//!
//! Measured defaults are derived from the five-minute traffic feed of Aarhus, 2014 (City of Aarhus, Open Data DK, CC BY
//! 4.0), and from four LoRaWAN bins, 2016 (A. C. Lundin, DTU smart-trash pilot, MIT). The others are marked as assumed.
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::DAY_S;
use kvarter_conventions::time::as_f64::HOUR_S;
use serde::{Deserialize, Serialize};

use crate::device::DeviceIndex;
use crate::draw::{Draw, Subject};
use crate::signal::{Signal, SimulatedKind, Value};

/// Shortest outage, hours.
const OUTAGE_MIN_H: f64 = 1.0;
/// The value that loggers send when a measurement failed.
const ERROR_VALUE: f64 = -999.0;

/// Settings of faults; by default devices never fail. Shares are 0 to 1. A scenario uses the same names in
/// `[change.dials]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultProfile {
    /// Maximum time from observation to arrival of a report, limited to half an interval. Assumed.
    pub jitter_max_s: f64,
    /// Share of lost reports: from the traffic feed, where one was missing.
    pub loss: f64,
    /// Like `loss`, for devices on radio: from the bins, without outages.
    pub radio_loss: f64,
    /// Share of reports that arrive twice. Assumed.
    pub duplicates: f64,
    /// Like `duplicates`, for devices on radio: from the bins, within five seconds.
    pub radio_duplicates: f64,
    /// Share of reports that arrive late, after newer ones. Assumed.
    pub late: f64,
    pub late_max_s: f64,
    /// Outages per day: from gaps above an hour in the traffic feed.
    pub outages: f64,
    /// Maximum duration, hours.
    pub outage_max_h: f64,
    /// Like `outages`, for devices on radio: from the bins.
    pub radio_outages: f64,
    pub radio_outage_max_h: f64,
    /// How much of an outage a wired device stores and reports late afterwards. Assumed.
    pub buffer_s: f64,
    /// After a blackout all devices restart within this time and report all their values. Assumed; full jitter as in
    /// the AWS device library.
    pub reconnect_spread_s: f64,
    /// Share of a device's days on which it repeats one value. Assumed.
    pub stuck: f64,
    /// Share of numbers that are invalid. Assumed.
    pub out_of_range: f64,
    /// Share of devices that use a wrong unit. Assumed.
    pub wrong_unit: f64,
    /// Share of devices with a wrong clock, and the maximum deviation. Assumed.
    pub clock_skew: f64,
    pub clock_skew_max_s: f64,
    /// Share of devices whose firmware sends values that their kind does not allow.
    pub poison: f64,
    /// Share of commands that a device neither executes nor answers. Assumed.
    pub ignored_commands: f64,
    /// Share of commands that are answered late, and the maximum delay in real time. Assumed.
    pub slow_acknowledgements: f64,
    pub slow_acknowledgement_max_s: f64,
}

/// How and when a report arrives.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Arrival {
    /// When the values were measured, in true time.
    pub(crate) measured: Timestamp,
    /// The observation time by the device's clock.
    pub(crate) observed: Timestamp,
    pub(crate) is_doubled: bool,
    /// Delay after the regular arrival.
    pub(crate) delay: Option<SignedDuration>,
}

/// Faults in the values that a device sends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Firmware {
    /// The moment whose values the device keeps repeating.
    pub(crate) stuck_at: Option<Timestamp>,
    pub(crate) has_wrong_unit: bool,
    pub(crate) is_poisoned: bool,
}

impl FaultProfile {
    /// The measured and assumed defaults, without poison.
    pub fn measured() -> Self {
        Self {
            jitter_max_s: 3.0,
            loss: 0.05,
            radio_loss: 0.174,
            duplicates: 0.001,
            radio_duplicates: 0.025,
            late: 0.005,
            late_max_s: 900.0,
            outages: 0.3,
            outage_max_h: 8.0,
            radio_outages: 0.25,
            radio_outage_max_h: 84.0,
            buffer_s: 600.0,
            reconnect_spread_s: 30.0,
            stuck: 0.003,
            out_of_range: 0.0002,
            wrong_unit: 0.001,
            clock_skew: 0.01,
            clock_skew_max_s: 30.0,
            poison: 0.0,
            ignored_commands: 0.002,
            slow_acknowledgements: 0.01,
            slow_acknowledgement_max_s: 5.0,
        }
    }

    /// The arrival of the report that is due at `due`; `None` if it is lost. `signal` is the first of the report, and
    /// distinguishes reports that a device sends at the same moment.
    pub(crate) fn arrival(
        &self,
        seed: u64,
        device: DeviceIndex,
        signal: Signal,
        due: Timestamp,
        interval: SignedDuration,
    ) -> Option<Arrival> {
        let is_radio = is_on_radio(signal.kind());
        let when = due.as_millisecond().wrapping_mul(256) ^ signal as i64;
        let mut draw = Draw::new(seed, Subject::Transport, device.0, when);
        if draw.chance(if is_radio { self.radio_loss } else { self.loss }) {
            return None;
        }
        let jitter_max_s = self.jitter_max_s.min(interval.as_secs_f64() / 2.0);
        let measured = due - milliseconds(jitter_max_s * draw.share());
        let is_doubled = draw.chance(if is_radio { self.radio_duplicates } else { self.duplicates });
        let delay = draw.chance(self.late).then(|| milliseconds(self.late_max_s * draw.share()));
        let skew = milliseconds(self.skew_s(seed, device));
        Some(Arrival { measured, observed: measured + skew, is_doubled, delay })
    }

    /// The end of the outage during which `device` is silent at `moment`.
    pub(crate) fn outage_end(
        &self,
        seed: u64,
        device: DeviceIndex,
        kind: SimulatedKind,
        moment: Timestamp,
    ) -> Option<Timestamp> {
        let (outages, max_h) = if is_on_radio(kind) {
            (self.radio_outages, self.radio_outage_max_h)
        } else {
            (self.outages, self.outage_max_h)
        };
        if outages <= 0.0 || max_h < OUTAGE_MIN_H {
            return None;
        }
        let second = moment.as_second();
        let today = second.div_euclid(DAY_S);
        let ends = (0..=whole(max_h / 24.0) + 1).filter_map(|days_ago| {
            let day = today - days_ago;
            let mut draw = Draw::new(seed, Subject::Outage, device.0, day);
            if !draw.chance(outages) {
                return None;
            }
            let start = day * DAY_S + i64::from(draw.below(86_400));
            let end = start + whole(OUTAGE_MIN_H * (max_h / OUTAGE_MIN_H).powf(draw.share()) * HOUR_S);
            (start..end).contains(&second).then_some(end)
        });
        ends.max().and_then(|end| Timestamp::from_second(end).ok())
    }

    pub(crate) fn firmware(&self, seed: u64, device: DeviceIndex, moment: Timestamp) -> Firmware {
        let mut build = Draw::new(seed, Subject::Build, device.0, -1);
        let (unit, vendor) = (build.share(), build.share());
        let day = moment.as_second().div_euclid(DAY_S);
        let is_stuck = Draw::new(seed, Subject::Day, device.0, -day).chance(self.stuck);
        Firmware {
            stuck_at: Timestamp::from_second(day * DAY_S).ok().filter(|_| is_stuck),
            has_wrong_unit: unit < self.wrong_unit,
            is_poisoned: vendor < self.poison,
        }
    }

    /// The value that the device sends instead of `value`.
    pub(crate) fn spoil(&self, firmware: &Firmware, signal: Signal, value: Value, draw: &mut Draw) -> Value {
        match value {
            _ if firmware.is_poisoned => Value::Poison,
            Value::Number(_) if draw.chance(self.out_of_range) => Value::Number(ERROR_VALUE),
            Value::Number(number) if firmware.has_wrong_unit => Value::Number(in_wrong_unit(signal, number)),
            value => value,
        }
    }

    /// How a device reacts to the command number `number`.
    pub(crate) fn obedience(&self, seed: u64, device: DeviceIndex, number: i64) -> Obedience {
        let mut draw = Draw::new(seed, Subject::Order, device.0, number);
        if draw.chance(self.ignored_commands) {
            Obedience::Ignored
        } else if draw.chance(self.slow_acknowledgements) {
            Obedience::Slow(milliseconds(self.slow_acknowledgement_max_s * draw.share()))
        } else {
            Obedience::Prompt
        }
    }

    /// Seconds by which a device's clock is fast.
    fn skew_s(&self, seed: u64, device: DeviceIndex) -> f64 {
        if self.clock_skew <= 0.0 {
            return 0.0;
        }
        let mut draw = Draw::new(seed, Subject::Build, device.0, -2);
        if draw.chance(self.clock_skew) { draw.between(-self.clock_skew_max_s, self.clock_skew_max_s) } else { 0.0 }
    }
}

/// How a device reacts to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obedience {
    Prompt,
    /// It executes the command and answers after this delay.
    Slow(SignedDuration),
    /// It neither executes nor answers the command.
    Ignored,
}

/// Whether the kind runs on battery and radio, or is a phone on which people report. Assumed for each kind.
pub(crate) fn is_on_radio(kind: SimulatedKind) -> bool {
    matches!(
        kind,
        SimulatedKind::ParkingBay
            | SimulatedKind::WasteContainer
            | SimulatedKind::FloodLevel
            | SimulatedKind::WaterMeter
            | SimulatedKind::HeatMeter
            | SimulatedKind::CitizenReports
    )
}

/// Typical mistakes of integrators: percent for a share, a share for percent, Fahrenheit, watts for kilowatts, and m/s
/// for km/h.
fn in_wrong_unit(signal: Signal, number: f64) -> f64 {
    if signal.attribute().to_lowercase().contains("temperature") {
        return number * 1.8 + 32.0;
    }
    match signal.range() {
        Some((0.0, 1.0)) => number * 100.0,
        Some((0.0, 100.0)) => number / 100.0,
        Some((0.0, 150.0 | 250.0)) => number / 3.6,
        _ => number * 1_000.0,
    }
}

pub(crate) fn milliseconds(seconds: f64) -> SignedDuration {
    SignedDuration::from_millis(whole(seconds * 1_000.0))
}

#[expect(clippy::cast_possible_truncation, reason = "saturates; times of a device are some days")]
fn whole(number: f64) -> i64 {
    number as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: SignedDuration = SignedDuration::from_mins(5);

    fn moments(count: i64) -> impl Iterator<Item = Timestamp> {
        (0..count).map(|report| Timestamp::from_second(1_740_000_000 + report * 300).unwrap())
    }

    #[test]
    fn a_feed_is_as_complete_as_the_measured_one() {
        let fault_profile = FaultProfile::measured();
        let (mut due, mut here) = (0.0, 0.0);
        for device in (0..200).map(DeviceIndex) {
            for moment in moments(288 * 14) {
                due += 1.0;
                let kind = SimulatedKind::TrafficFlowSensor;
                if fault_profile.outage_end(5, device, kind, moment).is_none()
                    && fault_profile.arrival(5, device, Signal::TrafficFlowSensorIntensity, moment, INTERVAL).is_some()
                {
                    here += 1.0;
                }
            }
        }
        let completeness: f64 = here / due;
        assert!((completeness - 0.91).abs() < 0.015, "{completeness}: measured 0.910");
    }

    #[test]
    fn bin_readings_are_duplicated_and_lost_at_the_measured_rates() {
        let fault_profile = FaultProfile::measured();
        let arrivals = |of: fn(&Arrival) -> bool| {
            let all = moments(40_000).filter_map(|due| {
                fault_profile.arrival(5, DeviceIndex(1), Signal::WasteContainerFillingLevel, due, INTERVAL)
            });
            let arrived: Vec<_> = all.collect();
            (arrived.len() as f64, arrived.iter().filter(|arrival| of(arrival)).count() as f64)
        };
        let (arrived, doubled) = arrivals(|arrival| arrival.is_doubled);
        assert!((arrived / 40_000.0 - 0.826).abs() < 0.01 && (doubled / arrived - 0.025).abs() < 0.004);
        let (_, late) = arrivals(|arrival| arrival.delay.is_some());
        assert!((late / arrived - 0.005).abs() < 0.002);
    }

    #[test]
    fn without_faults_everything_arrives_as_it_was_measured() {
        let fault_profile = FaultProfile::default();
        for due in moments(500) {
            let arrival = Arrival { measured: due, observed: due, is_doubled: false, delay: None };
            assert_eq!(fault_profile.arrival(5, DeviceIndex(3), Signal::BusSpeed, due, INTERVAL), Some(arrival));
            let healthy = Firmware { stuck_at: None, has_wrong_unit: false, is_poisoned: false };
            assert_eq!(fault_profile.firmware(5, DeviceIndex(3), due), healthy);
            assert_eq!(fault_profile.outage_end(5, DeviceIndex(3), SimulatedKind::Bus, due), None);
        }
        assert_eq!(fault_profile.obedience(5, DeviceIndex(3), 9), Obedience::Prompt);
    }

    #[test]
    fn each_setting_has_an_effect() {
        let whole = FaultProfile {
            stuck: 1.0,
            out_of_range: 1.0,
            wrong_unit: 1.0,
            clock_skew: 1.0,
            clock_skew_max_s: 60.0,
            jitter_max_s: 20.0,
            ..FaultProfile::default()
        };
        let (device, due) = (DeviceIndex(3), moments(9).last().unwrap());
        let firmware = whole.firmware(5, device, due);
        assert!(
            firmware
                .stuck_at
                .is_some_and(|stuck| stuck <= due && due.duration_since(stuck) < SignedDuration::from_hours(24))
        );
        let mut draw = Draw::new(5, Subject::Noise, 3, 0);
        let spoiled = whole.spoil(&firmware, Signal::BusSpeed, Value::Number(36.0), &mut draw);
        assert_eq!(spoiled, Value::Number(ERROR_VALUE));
        let sane = FaultProfile { out_of_range: 0.0, ..whole.clone() };
        assert_eq!(sane.spoil(&firmware, Signal::BusSpeed, Value::Number(36.0), &mut draw), Value::Number(10.0));
        let arrival = whole.arrival(5, device, Signal::BusSpeed, due, INTERVAL).unwrap();
        assert!(arrival.measured < due && arrival.observed != arrival.measured);
        let poisoned = FaultProfile { poison: 1.0, ..FaultProfile::default() };
        let firmware = poisoned.firmware(5, device, due);
        assert_eq!(poisoned.spoil(&firmware, Signal::BusSpeed, Value::Number(1.0), &mut draw), Value::Poison);
        let deaf = FaultProfile { ignored_commands: 1.0, ..FaultProfile::default() };
        assert_eq!(deaf.obedience(5, device, 1), Obedience::Ignored);
        let slow =
            FaultProfile { slow_acknowledgements: 1.0, slow_acknowledgement_max_s: 9.0, ..FaultProfile::default() };
        assert!(matches!(slow.obedience(5, device, 1), Obedience::Slow(_)));
    }
}
