//! The cases of a car park: its free spaces 15, 30 and 60 minutes ahead, at most once in each half hour. Pure.
//!
//! The plain rule adds the usual change at that time of day to the present count. The naive forecast is no change. The
//! true value lies on a straight line between the readings before and after the time in question.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::civil::{Date, Weekday};
use kvarter_control::kinds::garage;
use kvarter_control::{AttributeKey, Time};

use super::{Case, ForecastSubject, Sample, ScoredForecast, Scores, published, weekday};
use crate::DeviceNumber;
use crate::replay::shard::Shard;

/// The minutes ahead, and the attribute with that forecast.
const HORIZONS: [(u32, AttributeKey); 3] = [
    (15, garage::AVAILABLE_IN15_MINUTES.key),
    (30, garage::AVAILABLE_IN30_MINUTES.key),
    (60, garage::AVAILABLE_IN60_MINUTES.key),
];

/// The count between two readings that are further apart is unknown. Hourly readings may be a little late.
const GAP_MAX: Duration = Duration::from_mins(62);

/// A reading belongs to the nearest half hour, since counters report shortly before or after it.
const HALF_SLOT_S: f64 = 15.0 * 60.0;

/// The weight of the same weekday in the blend; days of the same type have the rest. It was tuned on car parks in
/// Birmingham, as was the memory.
const WEEKDAY_WEIGHT: f64 = 0.3;
/// A usual change is the mean of about this many days.
const MEMORY_DAYS: f64 = 4.0;

#[derive(Default)]
pub(super) struct CarPark {
    /// The free spaces at the last reading.
    free: Option<Sample>,
    /// Whether the services have run since that reading.
    is_seen: bool,
    /// The day and the half hour of the last cases.
    last_slot: Option<(Date, i8)>,
    open: Vec<OpenCase>,
    profile: BTreeMap<ProfileSlot, UsualChange>,
}

struct OpenCase {
    case: Case,
    due: Time,
    /// The parts of the profile that learn from it.
    slots: [ProfileSlot; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ProfileSlot {
    days: SimilarDays,
    half_hour: i8,
    minutes_ahead: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SimilarDays {
    /// Monday is 0.
    Weekday(i8),
    WorkingDays,
    Saturdays,
    Sundays,
}

#[derive(Default)]
struct UsualChange {
    spaces: f64,
    days: f64,
}

impl CarPark {
    pub(super) fn on_count(&mut self, device: DeviceNumber, cars: Sample, shard: &Shard, scores: &mut Scores) {
        let Some(spaces) = spaces(device, shard) else { return };
        // Counters drift, so there may be more cars than spaces.
        let free = Sample { value: (spaces - cars.value).max(0.0), ..cars };
        self.is_seen = false;
        let Some(before) = self.free.replace(free) else { return };
        let gap = free.time.since(before.time);
        for OpenCase { case, due, slots } in self.open.extract_if(.., |open| open.due <= free.time) {
            if gap > GAP_MAX {
                continue;
            }
            let actual = before.value + (free.value - before.value) * due.since(before.time).div_duration_f64(gap);
            scores.record(case, actual);
            for slot in slots {
                self.profile.entry(slot).or_default().learn(actual - case.naive);
            }
        }
    }

    pub(super) fn open_cases(&mut self, device: DeviceNumber, shard: &Shard, scores: &Scores) {
        if self.is_seen {
            return;
        }
        self.is_seen = true;
        let Some(free) = self.free else { return };
        let Some(spaces) = spaces(device, shard) else { return };
        let local = scores.local(free.time.plus_seconds(HALF_SLOT_S));
        let half_hour = local.hour() * 2 + local.minute() / 30;
        if self.last_slot == Some((local.date(), half_hour)) {
            return;
        }
        self.last_slot = Some((local.date(), half_hour));

        let similar_days = SimilarDays::of(weekday(local.date(), shard));
        for (minutes_ahead, attribute) in HORIZONS {
            let slots = similar_days.map(|days| ProfileSlot { days, half_hour, minutes_ahead });
            let case = Case {
                forecast: ScoredForecast { subject: ForecastSubject::FreeSpaces, minutes_ahead },
                device,
                issued: shard.now,
                published: published(shard, device, attribute),
                plain: (free.value + self.usual_change(slots)).min(spaces).max(0.0),
                naive: free.value,
            };
            self.open.push(OpenCase { case, due: shard.now.plus_seconds(f64::from(minutes_ahead) * 60.0), slots });
        }
    }

    fn usual_change(&self, slots: [ProfileSlot; 2]) -> f64 {
        let [on_weekday, on_type] = slots.map(|slot| self.profile.get(&slot).map(|usual| usual.spaces));
        let on_type = on_type.unwrap_or_default();
        WEEKDAY_WEIGHT * on_weekday.unwrap_or(on_type) + (1.0 - WEEKDAY_WEIGHT) * on_type
    }
}

impl SimilarDays {
    /// The same weekday, and the days of the same type.
    fn of(weekday: Weekday) -> [Self; 2] {
        let of_type = match weekday {
            Weekday::Saturday => Self::Saturdays,
            Weekday::Sunday => Self::Sundays,
            _ => Self::WorkingDays,
        };
        [Self::Weekday(weekday.to_monday_zero_offset()), of_type]
    }
}

impl UsualChange {
    fn learn(&mut self, spaces: f64) {
        self.days = (self.days + 1.0).min(MEMORY_DAYS);
        self.spaces += (spaces - self.spaces) / self.days;
    }
}

fn spaces(device: DeviceNumber, shard: &Shard) -> Option<f64> {
    let twin = shard.state.device(device)?;
    let attribute = shard.catalog.kind(twin.kind())?.attribute_named(garage::TOTAL_SPOT_NUMBER.key.name)?;
    twin.value(attribute)?.as_ref().number()
}
