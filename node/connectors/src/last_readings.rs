//! What a device has reported last, in short. Pure.
//!
//! Many sources count whole seconds, in which a state can change and change back. A node would take the third reading
//! for a repeat of the first. So a value that differs from the last one of its time is stored a microsecond later.
//! Such a time is found again for a message that a broker repeats only while it is the twin's last: see
//! [`LastReadings::follow`].

use std::hash::Hasher as _;
use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Twin, Value};
use prost::Message as _;

use crate::observation::OFFLINE;

#[derive(Debug, Default)]
pub(crate) struct LastReadings {
    /// One for each attribute.
    readings: Vec<LastReading>,
    /// When the device's last message arrived, if one has since the connector started.
    pub(crate) last_seen_at: Option<Timestamp>,
    /// The number of that message, and whether a value of it got another time.
    message: u64,
    is_shifted: bool,
}

#[derive(Clone, Copy, Debug)]
struct LastReading {
    /// Hashes, since a connector may have 200,000 devices.
    attribute: u64,
    value: u64,
    stated_us: i64,
    stored_us: i64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Placement {
    /// It is the newest reading, and is to be stored with this time.
    Newest(Timestamp),
    /// The twin has a value that is this much newer.
    Late(SignedDuration),
}

impl LastReadings {
    pub(crate) fn of(twin: &Twin) -> Self {
        let readings = twin.reported.iter().filter_map(|reported| {
            let observed = SystemTime::try_from(reported.observe_time?).ok()?;
            let stored_us = Timestamp::try_from(observed).ok()?.as_microsecond();
            Some(LastReading {
                attribute: hashed(reported.attribute.as_bytes()),
                value: hashed(&reported.value.as_ref()?.encode_to_vec()),
                // An earlier run may have added microseconds.
                stated_us: stored_us - stored_us.rem_euclid(1_000),
                stored_us,
            })
        });
        Self { readings: readings.collect(), ..Self::default() }
    }

    /// Whether this is the last value of the attribute.
    pub(crate) fn has(&self, attribute: &str, value: &Value) -> bool {
        let attribute = hashed(attribute.as_bytes());
        self.readings.iter().any(|last| last.attribute == attribute && last.value == hashed(&value.encode_to_vec()))
    }

    /// Whether the device is offline by a report from before `time`.
    pub(crate) fn was_offline_before(&self, time: Timestamp) -> bool {
        let attribute = hashed(OFFLINE.as_bytes());
        let is_earlier = |last: &LastReading| last.attribute == attribute && last.stored_us < time.as_microsecond();
        self.readings.iter().any(is_earlier) && self.has(OFFLINE, &true.into())
    }

    /// Notes a message whose values are placed, and returns the one that has to be acknowledged before it is reported.
    ///
    /// Around a shifted time, a device has one message in flight. A broker then repeats only the one that was stored
    /// last, which is recognised. An earlier one would count as a further change.
    pub(crate) fn follow(&mut self, message: u64, is_shifted: bool) -> Option<u64> {
        if message == self.message {
            self.is_shifted |= is_shifted;
            return None;
        }
        let earlier = (is_shifted || self.is_shifted).then_some(self.message);
        self.message = message;
        self.is_shifted = is_shifted;
        earlier
    }

    /// Takes the next reading in the order of arrival.
    pub(crate) fn place(&mut self, attribute: &str, value: &Value, time: Timestamp, arrived: Timestamp) -> Placement {
        let stated_us = time.as_microsecond();
        let next = LastReading {
            attribute: hashed(attribute.as_bytes()),
            value: hashed(&value.encode_to_vec()),
            stated_us,
            stored_us: stated_us,
        };
        let Some(last) = self.readings.iter_mut().find(|last| last.attribute == next.attribute) else {
            self.readings.push(next);
            return Placement::Newest(time);
        };
        if (last.stated_us..=last.stored_us).contains(&stated_us) {
            last.stored_us += i64::from(last.value != next.value);
            last.value = next.value;
            return Placement::Newest(Timestamp::from_microsecond(last.stored_us).unwrap_or(time));
        }
        // A reading from the future gives way, as it does in the twin.
        if stated_us < last.stated_us && last.stated_us <= arrived.as_microsecond() {
            return Placement::Late(SignedDuration::from_micros(last.stored_us - stated_us));
        }
        *last = next;
        Placement::Newest(time)
    }
}

fn hashed(bytes: &[u8]) -> u64 {
    let mut hash = fnv::FnvHasher::default();
    hash.write(bytes);
    hash.finish()
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ReportedAttribute;

    use super::*;

    const NOON_US: i64 = 1_798_200_000_000_000;

    fn after_noon(us: i64) -> Timestamp {
        Timestamp::from_microsecond(NOON_US + us).unwrap()
    }

    fn place(last: &mut LastReadings, state: &str, us: i64) -> Placement {
        last.place("powerState", &state.into(), after_noon(us), after_noon(5_000_000))
    }

    #[test]
    fn of_states_with_one_time_the_last_to_arrive_is_the_newest_and_a_repeat_keeps_its_time() {
        let mut last = LastReadings::default();
        let placements = ["on", "off", "on", "on"].map(|state| place(&mut last, state, 0));
        assert_eq!(placements, [0, 1, 2, 2].map(|us| Placement::Newest(after_noon(us))));
        assert_eq!(place(&mut last, "off", 1_000_000), Placement::Newest(after_noon(1_000_000)));
        assert_eq!(place(&mut last, "on", 0), Placement::Late(SignedDuration::from_secs(1)));
        assert!(last.has("powerState", &"off".into()));
    }

    #[test]
    fn a_message_with_a_shifted_time_and_the_next_one_wait_for_the_one_before() {
        let mut last = LastReadings::default();
        let messages = [(1, false), (4, false), (5, true), (5, false), (8, false), (9, false)];
        let awaited = messages.map(|(message, is_shifted)| last.follow(message, is_shifted));
        assert_eq!(awaited, [None, None, Some(4), None, Some(5), None]);
    }

    #[test]
    fn only_a_message_from_after_it_went_offline_shows_that_a_device_is_back() {
        let mut last = LastReadings::default();
        last.place(OFFLINE, &true.into(), after_noon(5), after_noon(5));
        assert_eq!([0, 9].map(|us| last.was_offline_before(after_noon(us))), [false, true]);
    }

    #[test]
    fn a_restarted_connector_goes_on_after_the_twin() {
        let reported = ReportedAttribute {
            attribute: "powerState".to_owned(),
            value: Some("on".into()),
            observe_time: Some(SystemTime::from(after_noon(2)).into()),
            ..ReportedAttribute::default()
        };
        let mut last = LastReadings::of(&Twin { reported: vec![reported], ..Twin::default() });
        let placements = ["on", "off"].map(|state| place(&mut last, state, 0));
        assert_eq!(placements, [2, 3].map(|us| Placement::Newest(after_noon(us))));
    }
}
