//! The switchings of a year as `fixtures/generate.py` computes them, for the tests of this crate and of the scheduler.

use std::ops::Range;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use kvarter_control::Time;

use crate::{Document, Switching};

/// 2027, in UTC.
pub const YEAR: Range<Time> = Time(1_798_761_600_000_000)..Time(1_830_297_600_000_000);

/// A schedule for all pumps or all luminaires, with `else`, and what it does in [`YEAR`].
pub struct ExpectedYear {
    pub name: &'static str,
    pub zone: TimeZone,
    pub is_on_before: bool,
    pub document: Document,
    pub switchings: Vec<Switching>,
}

impl ExpectedYear {
    pub fn all() -> Vec<Self> {
        include_str!("../fixtures/year.txt").split("\nschedule ").skip(1).map(Self::read).collect()
    }

    fn read(text: &'static str) -> Self {
        let mut lines = text.lines();
        let head: Vec<_> = lines.next().unwrap_or_default().splitn(4, ' ').collect();
        let [name, zone, state, document]: [&str; 4] = head.try_into().expect("a schedule has four fields");
        let of_month = |line: &'static str| {
            let (month, cells) = line.split_once(' ').expect("a month has switchings");
            cells.split(' ').map(move |cell| switching(month, cell))
        };
        Self {
            name,
            zone: TimeZone::get(zone).expect("the time zone exists"),
            is_on_before: state == "on",
            document: Document::parse(document).expect("the document is valid"),
            switchings: lines.flat_map(of_month).collect(),
        }
    }

    /// # Panics
    /// Unless `found` are the expected switchings. A time of the sun may be rounded to the neighbouring minute.
    pub fn assert_matches(&self, found: &[Switching]) {
        let tolerance_us = if self.document.uses_sun() { 60_000_000 } else { 0 };
        for (found, expected) in found.iter().zip(&self.switchings) {
            let is_same = found.is_on == expected.is_on && found.time.0.abs_diff(expected.time.0) <= tolerance_us;
            assert!(is_same, "{}: {found:?} instead of {expected:?}", self.name);
        }
        assert_eq!(found.len(), self.switchings.len(), "{}", self.name);
    }
}

/// `2027-05` and `01+0600`.
fn switching(month: &str, cell: &str) -> Switching {
    let text = format!("{month}-{}T{}:{}", &cell[..2], &cell[3..5], &cell[5..]);
    let time = text.parse::<DateTime>().and_then(|time| TimeZone::UTC.to_timestamp(time)).expect("a time");
    Switching { time: Time(time.as_microsecond()), is_on: cell.contains('+') }
}
