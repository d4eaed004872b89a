//! How far a station's clock is off, and which of its times can be believed. Pure.

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value as Json;

/// The start of 2015. A clock that was never set begins in 1970 or 2000.
const EARLIEST: Timestamp = Timestamp::constant(1_420_070_400, 0);
/// No station queues a message for longer. Some begin at the date of their firmware.
const QUEUED_LONGEST: SignedDuration = SignedDuration::from_hours(365 * 24);
/// A clock that is further off is wrong, as when local time is sent as UTC.
pub(super) const TOLERANCE: SignedDuration = SignedDuration::from_mins(5);
/// A smaller difference may be the message's time on its way.
const NOISE: SignedDuration = SignedDuration::from_secs(30);
/// Messages that arrive this far apart, and whose ages differ by at most [`SAME_AGE`], were not queued.
const PAUSE_MIN: SignedDuration = SignedDuration::from_secs(10);
const SAME_AGE: SignedDuration = SignedDuration::from_secs(3);

#[derive(Default)]
pub(super) struct StationClock {
    /// Negative if the clock is behind.
    pub(super) lead: SignedDuration,
    /// A lower lead that a message has suggested, and when that arrived.
    suspected: Option<(SignedDuration, Timestamp)>,
}

/// When a message has arrived, and how to read its times.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    now: Timestamp,
    correction: SignedDuration,
    earliest: Timestamp,
}

impl StationClock {
    /// Learns from a call of the station. The time of a status is no evidence: it may be that of the last change.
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

    /// A message from the future proves a lead at once. An old one may have been queued, so a lag takes two.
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
    /// For recordings and simulators, whose times may be years ago.
    pub(super) fn uncorrected(now: Timestamp) -> Self {
        Self { now, correction: SignedDuration::ZERO, earliest: EARLIEST }
    }

    pub(super) fn is_corrected(self) -> bool {
        !self.correction.is_zero()
    }

    /// The `timestamp` of `object` by a right clock. `None` if it cannot be believed.
    pub(super) fn time_of(self, object: &Json) -> Option<Timestamp> {
        let time = timestamp(&object["timestamp"])?.checked_sub(self.correction).ok()?;
        (self.earliest..=self.now + TOLERANCE).contains(&time).then_some(time)
    }
}

/// A time without an offset is UTC.
pub(super) fn timestamp(json: &Json) -> Option<Timestamp> {
    let text = json.as_str()?.trim();
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok())
}
