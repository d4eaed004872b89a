//! Estimates how far a station's clock is off, and decides which of its timestamps can be trusted. Pure.

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value as Json;

/// The earliest plausible timestamp: the start of 2015. A clock that was never set starts in 1970 or 2000.
const EARLIEST: Timestamp = Timestamp::constant(1_420_070_400, 0);
/// Maximum plausible age of a queued message. An older timestamp comes from a wrong clock, such as one that starts at
/// the date of its firmware.
const QUEUED_LONGEST: SignedDuration = SignedDuration::from_hours(365 * 24);
/// A station's clock counts as wrong if it is off by more than this, for example because it sends local time as UTC.
pub(super) const TOLERANCE: SignedDuration = SignedDuration::from_mins(5);
/// Time differences up to this size are ignored, because they may just be transmission delay.
const NOISE: SignedDuration = SignedDuration::from_secs(30);
/// Minimum time between two messages that together show that a station's clock is behind. If both timestamps are
/// equally far in the past (within [`SAME_AGE`]), the cause is the clock, and not a queue of old messages.
const PAUSE_MIN: SignedDuration = SignedDuration::from_secs(10);
const SAME_AGE: SignedDuration = SignedDuration::from_secs(3);

#[derive(Default)]
pub(super) struct StationClock {
    /// How far the station's clock is ahead. Negative if it is behind.
    pub(super) lead: SignedDuration,
    /// An unconfirmed clock offset that is lower than `lead`, and the arrival time of the message that suggested it. A
    /// second message must confirm the offset before it is used.
    suspected: Option<(SignedDuration, Timestamp)>,
}

/// When a message arrived, and how to correct its timestamps.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    now: Timestamp,
    correction: SignedDuration,
    earliest: Timestamp,
}

impl StationClock {
    /// Updates the estimate from a call of the station. Status notifications are not used, because their timestamp may
    /// be that of the last change.
    pub(super) fn on_call(&mut self, action: &str, payload: &Json, now: Timestamp) -> Arrival {
        match action {
            "BootNotification" => *self = Self::default(),
            "MeterValues" | "StartTransaction" | "StopTransaction" | "TransactionEvent" => {
                let objects = payload["meterValue"].as_array().into_iter().flatten().chain([payload]);
                if let Some(latest) = objects.filter_map(|object| timestamp(&object["timestamp"])).max() {
                    self.follow(latest.duration_since(now), now);
                }
            }
            _ => {}
        }
        let correction = if self.lead.abs() > TOLERANCE { self.lead } else { SignedDuration::ZERO };
        Arrival { now, correction, earliest: now - QUEUED_LONGEST }
    }

    /// Updates the estimated clock offset with the offset `seen` in one message. A timestamp in the future proves at
    /// once that the clock is ahead. An old one may come from a queued message, so a second message is needed to show
    /// that the clock is behind.
    fn follow(&mut self, seen: SignedDuration, now: Timestamp) {
        let lead = if (-TOLERANCE..=NOISE).contains(&seen) { SignedDuration::ZERO } else { seen };
        if seen.abs() <= NOISE || lead > self.lead + NOISE {
            *self = Self { lead, suspected: None };
        } else if lead < self.lead - NOISE {
            match self.suspected.filter(|(suspected, _)| (*suspected - seen).abs() <= SAME_AGE) {
                Some((_, since)) if now.duration_since(since) >= PAUSE_MIN => *self = Self { lead, suspected: None },
                Some(_) => {}
                None => self.suspected = Some((seen, now)),
            }
        }
    }
}

impl Arrival {
    /// Returns an `Arrival` that leaves the timestamps of a message as they are. This is for recordings and simulators,
    /// whose times may be years ago.
    pub(super) fn uncorrected(now: Timestamp) -> Self {
        Self { now, correction: SignedDuration::ZERO, earliest: EARLIEST }
    }

    pub(super) fn is_corrected(self) -> bool {
        !self.correction.is_zero()
    }

    /// Returns the corrected `timestamp` of `object`, or `None` if it is implausible.
    pub(super) fn time_of(self, object: &Json) -> Option<Timestamp> {
        let time = timestamp(&object["timestamp"])?.checked_sub(self.correction).ok()?;
        (self.earliest..=self.now + TOLERANCE).contains(&time).then_some(time)
    }
}

/// Parses a timestamp. One without an offset is taken as UTC.
pub(super) fn timestamp(json: &Json) -> Option<Timestamp> {
    let text = json.as_str()?.trim();
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok())
}
