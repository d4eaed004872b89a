//! Repairs the times that a service has stored while the clocks were ahead.
//!
//! A service names its times with [`crate::stored_times`]. The repair needs only the current time, and changes nothing in
//! a valid state. So it also works on a state that an older program has stored.

use std::collections::BTreeMap;

use kvarter_conventions::time::SECOND_US;

use crate::{Time, Unstored};

/// A correct time may be this far ahead of the cluster's clock, seconds: clocks differ, and shards allow readings a lead.
const LEAD_MAX_S: f64 = 30.0;

impl Time {
    /// Whether an event with this time cannot have happened yet, so that a wrong clock has dated it.
    pub fn is_ahead_of(self, now: Self) -> bool {
        self > now.plus_seconds(LEAD_MAX_S)
    }
}

/// One pass over a stored state.
pub struct Correction {
    pub now: Time,
    pub(crate) has_changed: bool,
}

/// A part of a stored state that contains times.
pub trait StoredTimes {
    fn correct(&mut self, correction: &mut Correction);
}

/// Implements [`StoredTimes`]. Each field names the method of [`Correction`] that repairs it:
/// `stored_times!(Tank { observed_s: forget, jumped_s: restart, profile: nested })`.
#[macro_export]
macro_rules! stored_times {
    ($Type:ty { $($field:ident: $method:ident $(($argument:expr))?),+ $(,)? }) => {
        impl $crate::StoredTimes for $Type {
            fn correct(&mut self, correction: &mut $crate::Correction) {
                $(correction.$method(&mut self.$field $(, $argument)?);)+
            }
        }
    };
}

impl Correction {
    pub fn new(now: Time) -> Self {
        Self { now, has_changed: false }
    }

    /// For the beginning of something that lasts: if that is ahead, it begins now.
    pub fn restart(&mut self, field: &mut impl TimeField) {
        self.limit(field, 0.0);
    }

    /// For the end of something that lasts at most `duration_max_s`.
    pub fn limit(&mut self, field: &mut impl TimeField, duration_max_s: f64) {
        let latest = self.now.plus_seconds(duration_max_s);
        self.has_changed |= field.replace_ahead(latest, latest);
    }

    /// For the time of a sample: if that is ahead, it becomes 1970, so that no rate is computed from the sample.
    pub fn forget(&mut self, field: &mut impl TimeField) {
        self.has_changed |= field.replace_ahead(self.now, Time::default());
    }

    pub fn nested(&mut self, part: &mut impl StoredTimes) {
        part.correct(self);
    }

    /// Resets a part that has nothing learnt, if one of its times is ahead.
    pub fn discard<T: StoredTimes + Default>(&mut self, part: &mut T) {
        let mut own = Self::new(self.now);
        part.correct(&mut own);
        if own.has_changed {
            *part = T::default();
            self.has_changed = true;
        }
    }
}

/// Times since 1970: microseconds in an `i64`, and seconds in other numbers.
pub trait TimeField {
    /// Returns whether a time was ahead of `latest`.
    fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool;
}

impl TimeField for i64 {
    fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool {
        let is_ahead = Time(*self).is_ahead_of(latest);
        if is_ahead {
            *self = replacement.0;
        }
        is_ahead
    }
}

impl TimeField for f64 {
    fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool {
        let is_ahead = Time::from_seconds(*self).is_ahead_of(latest);
        if is_ahead {
            *self = replacement.seconds();
        }
        is_ahead
    }
}

impl TimeField for u32 {
    fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool {
        let is_ahead = Time::from_seconds((*self).into()).is_ahead_of(latest);
        if is_ahead {
            *self = Self::try_from(replacement.0 / SECOND_US).unwrap_or_default();
        }
        is_ahead
    }
}

impl TimeField for Time {
    fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool {
        self.0.replace_ahead(latest, replacement)
    }
}

macro_rules! collection {
    ($Collection:ty, $elements:ident $(, $Key:ident)?) => {
        impl<T: TimeField $(, $Key)?> TimeField for $Collection {
            fn replace_ahead(&mut self, latest: Time, replacement: Time) -> bool {
                self.$elements().fold(false, |was_ahead, time| time.replace_ahead(latest, replacement) | was_ahead)
            }
        }

        impl<T: StoredTimes $(, $Key)?> StoredTimes for $Collection {
            fn correct(&mut self, correction: &mut Correction) {
                self.$elements().for_each(|part| part.correct(correction));
            }
        }
    };
}

collection!(Option<T>, iter_mut);
collection!(Vec<T>, iter_mut);
collection!(BTreeMap<K, T>, values_mut, K);

impl<T: StoredTimes> StoredTimes for Unstored<T> {
    fn correct(&mut self, correction: &mut Correction) {
        self.0.correct(correction);
    }
}
