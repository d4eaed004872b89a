//! Numbers, dates and times, by the rules in a language's `formats.ftl`.

use fluent_bundle::FluentValue;
use jiff::civil::{Date, Time};

use crate::{Language, text};

// Fluent calls its formatter without the language, so numbers get these noncharacters first.
const GROUP_PLACEHOLDER: char = '\u{fdd0}';
const DECIMAL_PLACEHOLDER: char = '\u{fdd1}';

/// As in `Intl.NumberFormat`, which formats the page's numbers.
const DECIMALS_DEFAULT: usize = 3;
const DECIMALS_MAX: usize = 20;

pub(crate) fn with_placeholders<M>(value: &FluentValue, _memoizer: &M) -> Option<String> {
    let FluentValue::Number(number) = value else { return None };
    let least = number.options.minimum_fraction_digits.unwrap_or(0).min(DECIMALS_MAX);
    let most = number.options.maximum_fraction_digits.unwrap_or(DECIMALS_DEFAULT).clamp(least, DECIMALS_MAX);
    Some(digits(number.value, least, most))
}

fn digits(number: f64, decimals_min: usize, decimals_max: usize) -> String {
    let plain = format!("{:.decimals_max$}", number.abs());
    let (whole, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    let is_negative = number < 0.0 && plain.contains(|digit| ('1'..='9').contains(&digit));
    let mut text = String::from(if is_negative { "−" } else { "" });
    for (index, digit) in whole.chars().enumerate() {
        if index > 0 && (whole.len() - index).is_multiple_of(3) {
            text.push(GROUP_PLACEHOLDER);
        }
        text.push(digit);
    }
    let fraction = fraction.trim_end_matches('0');
    if !fraction.is_empty() || decimals_min > 0 {
        text += &format!("{DECIMAL_PLACEHOLDER}{fraction:0<decimals_min$}");
    }
    text
}

impl Language {
    pub(crate) fn with_separators(self, text: &str) -> String {
        let group_separator = self.lookup("format-group-separator", None).unwrap_or_default();
        text.replace(GROUP_PLACEHOLDER, &group_separator).replace(DECIMAL_PLACEHOLDER, &self.decimal_separator())
    }

    pub fn decimal_separator(self) -> String {
        self.lookup("format-decimal-separator", None).unwrap_or_else(|| ".".to_owned())
    }

    /// `−1,234.50`, with exactly this many decimals.
    pub fn number(self, number: f64, decimals: usize) -> String {
        self.with_separators(&digits(number, decimals, decimals))
    }

    /// `Thursday`
    pub fn weekday(self, day: Date) -> String {
        text!(self, "format-weekday", weekday = day.weekday().to_monday_one_offset())
    }

    /// `December 2026`
    pub fn month(self, day: Date) -> String {
        text!(self, "format-month", month = day.month(), year = day.year().to_string())
    }

    /// `24 December 2026`
    pub fn date(self, day: Date) -> String {
        text!(self, "format-date", day = day.day(), month = day.month(), year = day.year().to_string())
    }

    /// `06:05`
    pub fn time(self, time: Time) -> String {
        text!(self, "format-time", hour = format!("{:02}", time.hour()), minute = format!("{:02}", time.minute()))
    }
}
