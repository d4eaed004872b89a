//! The town's calendar: the public holidays of its country, and its own days off.

use crate::Country;

/// A local date: the year, the month from 1 to 12, and the day of the month.
pub type CalendarDate = (i16, i8, i8);

/// The days that are holidays in the town. Schedules, rotas, trials and services all ask the same calendar.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Calendar {
    /// The country whose public holidays apply.
    pub country: Option<&'static Country>,
    /// Whether the town has chosen to have the public holidays of no country, not even that of its time zone.
    pub declines_country: bool,
    pub own_days: Vec<OwnDays>,
}

/// Days that the town adds to the public holidays. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnDays {
    /// From a month and day to another in each year. The period may last over the new year.
    Yearly((i8, i8), (i8, i8)),
    Dates(CalendarDate, CalendarDate),
}

impl Calendar {
    /// A calendar without any holidays.
    pub const NONE: &'static Self = &Self { country: None, declines_country: false, own_days: Vec::new() };

    /// The public holidays of the country with this code, such as `DK`. An unknown country has none.
    pub fn of_country(code: &str) -> Self {
        Self { country: Country::with_code(code), ..Self::default() }
    }

    /// Whether the town has decided nothing about its holidays.
    pub fn is_empty(&self) -> bool {
        self == Self::NONE
    }

    /// This calendar, or if it is empty, the public holidays of the country of a time zone such as `Europe/Oslo`.
    /// Schedules, rotas and trials use those until the town has entered its holidays.
    #[must_use]
    pub fn or_of_time_zone(&self, name: Option<&str>) -> Self {
        if self.is_empty() {
            return Self { country: name.and_then(Country::with_time_zone), ..Self::default() };
        }
        self.clone()
    }

    /// The same calendar with one more holiday.
    #[must_use]
    pub fn with_day(mut self, year: i16, month: i8, day: i8) -> Self {
        self.own_days.push(OwnDays::Dates((year, month, day), (year, month, day)));
        self
    }

    /// Whether a local date is a public holiday or one of the town's own days.
    ///
    /// # Panics
    /// If `month` is not 1 to 12.
    pub fn is_holiday(&self, year: i16, month: i8, day: i8) -> bool {
        let is_public = self.country.is_some_and(|country| country.is_holiday(year, month, day));
        is_public || self.own_days.iter().any(|days| days.contains((year, month, day)))
    }
}

impl OwnDays {
    pub fn contains(self, date: CalendarDate) -> bool {
        let (_, month, day) = date;
        match self {
            Self::Yearly(first, last) if first <= last => (first..=last).contains(&(month, day)),
            Self::Yearly(first, last) => (month, day) >= first || (month, day) <= last,
            Self::Dates(first, last) => (first..=last).contains(&date),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_calendar_has_the_holidays_of_its_country_and_its_own_days() {
        let mut calendar = Calendar::of_country("dk").with_day(2027, 6, 5);
        calendar.own_days.push(OwnDays::Yearly((12, 30), (1, 2)));
        for (year, month, day) in [(2027, 3, 29), (2027, 6, 5), (2027, 12, 30), (2028, 1, 2)] {
            assert!(calendar.is_holiday(year, month, day), "{year}-{month}-{day}");
            assert!(!Calendar::NONE.is_holiday(year, month, day));
        }
        for (year, month, day) in [(2027, 3, 30), (2028, 6, 6), (2027, 12, 29), (2028, 1, 3)] {
            assert!(!calendar.is_holiday(year, month, day), "{year}-{month}-{day}");
        }
    }
}
