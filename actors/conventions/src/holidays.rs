//! Public holidays: those that hold in a whole country, by the rules of 2026. Regional ones are not here.
//!
//! A new country is a row of `COUNTRIES`. `actors/schedule/fixtures/generate.py` writes the dates that test it.

use Rule::{Dates, Easter, EveryFifthYear, FirstFrom, OrSaturdayBefore};

/// Weekdays are days after Sunday.
const SUNDAY: i16 = 0;
const MONDAY: i16 = 1;
const THURSDAY: i16 = 4;
const FRIDAY: i16 = 5;
const SATURDAY: i16 = 6;

/// In a year that is no leap year.
const DAYS_BEFORE_MONTH: [i16; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];

type MonthAndDay = (i8, i8);

#[derive(Debug, PartialEq, Eq)]
enum Rule {
    Dates(&'static [MonthAndDay]),
    /// Days after Easter Sunday: -3 is Maundy Thursday, 39 Ascension Day, 49 Whit Sunday, and 60 Corpus Christi.
    Easter(&'static [i16]),
    /// The first day with this weekday, from the date on.
    FirstFrom(i16, MonthAndDay),
    /// The date, or the day before if it is a Sunday.
    OrSaturdayBefore(MonthAndDay),
    EveryFifthYear(MonthAndDay),
}

/// A country whose public holidays are known.
#[derive(Debug, PartialEq, Eq)]
pub struct Country {
    /// As in ISO 3166-1 alpha-2.
    pub code: &'static str,
    /// IANA name.
    time_zone: &'static str,
    rules: &'static [Rule],
}

const fn country(code: &'static str, time_zone: &'static str, rules: &'static [Rule]) -> Country {
    Country { code, time_zone, rules }
}

#[rustfmt::skip]
static COUNTRIES: [Country; 13] = [
    country("AT", "Europe/Vienna", &[
        Dates(&[(1, 1), (1, 6), (5, 1), (8, 15), (10, 26), (11, 1), (12, 8), (12, 25), (12, 26)]),
        Easter(&[1, 39, 50, 60]),
    ]),
    country("BE", "Europe/Brussels", &[
        Dates(&[(1, 1), (5, 1), (7, 21), (8, 15), (11, 1), (11, 11), (12, 25)]),
        Easter(&[0, 1, 39, 49, 50]),
    ]),
    country("CZ", "Europe/Prague", &[
        Dates(&[(1, 1), (5, 1), (5, 8), (7, 5), (7, 6), (9, 28), (10, 28), (11, 17), (12, 24), (12, 25), (12, 26)]),
        Easter(&[-2, 1]),
    ]),
    country("DE", "Europe/Berlin", &[
        Dates(&[(1, 1), (5, 1), (10, 3), (12, 25), (12, 26)]),
        Easter(&[-2, 1, 39, 50]),
    ]),
    country("DK", "Europe/Copenhagen", &[
        Dates(&[(1, 1), (12, 25), (12, 26)]),
        Easter(&[-3, -2, 0, 1, 39, 49, 50]),
    ]),
    country("EE", "Europe/Tallinn", &[
        Dates(&[(1, 1), (2, 24), (5, 1), (6, 23), (6, 24), (8, 20), (12, 24), (12, 25), (12, 26)]),
        Easter(&[-2, 0, 49]),
    ]),
    country("FI", "Europe/Helsinki", &[
        Dates(&[(1, 1), (1, 6), (5, 1), (12, 6), (12, 24), (12, 25), (12, 26)]),
        Easter(&[-2, 0, 1, 39, 49]),
        FirstFrom(FRIDAY, (6, 19)), FirstFrom(SATURDAY, (6, 20)), FirstFrom(SATURDAY, (10, 31)),
    ]),
    country("FR", "Europe/Paris", &[
        Dates(&[(1, 1), (5, 1), (5, 8), (7, 14), (8, 15), (11, 1), (11, 11), (12, 25)]),
        Easter(&[1, 39, 50]),
    ]),
    country("IS", "Atlantic/Reykjavik", &[
        Dates(&[(1, 1), (5, 1), (6, 17), (12, 25), (12, 26)]),
        Easter(&[-3, -2, 0, 1, 39, 49, 50]),
        FirstFrom(THURSDAY, (4, 19)), FirstFrom(MONDAY, (8, 1)),
    ]),
    country("NL", "Europe/Amsterdam", &[
        Dates(&[(1, 1), (12, 25), (12, 26)]),
        Easter(&[-2, 0, 1, 39, 49, 50]),
        OrSaturdayBefore((4, 27)), EveryFifthYear((5, 5)),
    ]),
    country("NO", "Europe/Oslo", &[
        Dates(&[(1, 1), (5, 1), (5, 17), (12, 25), (12, 26)]),
        Easter(&[-3, -2, 0, 1, 39, 49, 50]),
    ]),
    country("PL", "Europe/Warsaw", &[
        Dates(&[(1, 1), (1, 6), (5, 1), (5, 3), (8, 15), (11, 1), (11, 11), (12, 24), (12, 25), (12, 26)]),
        Easter(&[0, 1, 49, 60]),
    ]),
    country("SE", "Europe/Stockholm", &[
        Dates(&[(1, 1), (1, 6), (5, 1), (6, 6), (12, 25), (12, 26)]),
        Easter(&[-2, 0, 1, 39, 49]),
        FirstFrom(SATURDAY, (6, 20)), FirstFrom(SATURDAY, (10, 31)),
    ]),
];

impl Country {
    /// In the order of their codes.
    pub fn all() -> &'static [Self] {
        &COUNTRIES
    }

    /// In any letter case.
    pub fn with_code(code: &str) -> Option<&'static Self> {
        COUNTRIES.iter().find(|country| country.code.eq_ignore_ascii_case(code))
    }

    /// The country of the time zone with this IANA name.
    pub fn with_time_zone(name: &str) -> Option<&'static Self> {
        COUNTRIES.iter().find(|country| country.time_zone == name)
    }

    /// # Panics
    /// If `month` is not 1 to 12.
    pub fn is_holiday(&self, year: i16, month: i8, day: i8) -> bool {
        let today = (month, day);
        let days_since = |date: MonthAndDay| day_of_year(year, today) - day_of_year(year, date);
        let after_easter = days_since((3, 1)) + 1 - easter_in_march(year);
        let weekday = after_easter.rem_euclid(7);
        self.rules.iter().any(|rule| match *rule {
            Dates(dates) => dates.contains(&today),
            Easter(days) => days.contains(&after_easter),
            FirstFrom(wanted, date) => weekday == wanted && (0..7).contains(&days_since(date)),
            OrSaturdayBefore(date) if weekday == SATURDAY => (-1..=0).contains(&days_since(date)),
            OrSaturdayBefore(date) => date == today && weekday != SUNDAY,
            EveryFifthYear(date) => date == today && year % 5 == 0,
        })
    }
}

fn day_of_year(year: i16, (month, day): MonthAndDay) -> i16 {
    let is_leap_year = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let leap_day = i16::from(is_leap_year && month > 2);
    DAYS_BEFORE_MONTH[usize::from(month.unsigned_abs()) - 1] + leap_day + i16::from(day)
}

/// Easter Sunday as a day of March, where 32 is 1 April. Gauss's formula in Lichtenberg's form.
fn easter_in_march(year: i16) -> i16 {
    let century = year / 100;
    let skipped_leap_days = (3 * century + 3) / 4;
    let moon_shift = 15 + skipped_leap_days - (8 * century + 13) / 25;
    let golden = year % 19;
    let moon = (19 * golden + moon_shift) % 30;
    let full_moon = 21 + moon - (moon + golden / 11) / 29;
    let first_sunday = 7 - (year + year / 4 + 2 - skipped_leap_days) % 7;
    full_moon + 7 - (full_moon - first_sunday) % 7
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn easter_matches_the_almanac() {
        assert_eq!([2026, 2027, 2038, 2049].map(easter_in_march), [31 + 5, 28, 31 + 25, 31 + 18]);
    }
}
