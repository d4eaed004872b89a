//! The cells that say which time a row covers. Pure.
//!
//! `time` is local and has whole seconds, since spreadsheets read nothing else as a time. Later columns make it exact.

use std::io::{self, Write};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::HistoryOutline;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_import::sheet::Writer;
use kvarter_kit::time;

use super::span::Resolution;

const LOCAL_TIME: &str = "%Y-%m-%d %H:%M:%S";

pub(super) struct Times {
    pub(super) resolution: Resolution,
    pub(super) zone: TimeZone,
    /// The begin of each period with its cell, and the end of the last one.
    borders: Vec<(Timestamp, String)>,
}

impl Times {
    pub(super) fn new(resolution: Resolution, zone: TimeZone, outline: &HistoryOutline) -> Self {
        let mut times = Self { resolution, zone, borders: Vec::new() };
        let borders = outline.border_times.iter().copied().map(time::from_message);
        times.borders = borders.map(|border| (border, times.cell(border))).collect();
        times
    }

    /// Of the columns that [`Self::write_exact`] fills.
    pub(super) fn exact_headings(&self) -> &'static [&'static str] {
        match self.resolution {
            Resolution::Raw => &["utc_offset", "microsecond"],
            Resolution::Hour => &["utc_offset"],
            Resolution::Day | Resolution::Month => &["hours"],
        }
    }

    pub(super) fn write_local(&self, writer: &mut Writer<impl Write>, time: Timestamp) -> io::Result<()> {
        match self.index(time) {
            Some(index) => writer.time(&self.borders[index].1),
            None => writer.time(self.cell(time)),
        }
    }

    pub(super) fn write_exact(&self, writer: &mut Writer<impl Write>, time: Timestamp) -> io::Result<()> {
        let offset_hours = || f64::from(self.zone.to_offset(time).seconds()) / HOUR_S;
        match self.resolution {
            Resolution::Raw => {
                writer.number(offset_hours())?;
                writer.number(time.subsec_microsecond())
            }
            Resolution::Hour => writer.number(offset_hours()),
            Resolution::Day | Resolution::Month => {
                let end = self.index(time).and_then(|index| self.borders.get(index + 1)).map_or(time, |(end, _)| *end);
                writer.number(end.duration_since(time).as_secs_f64() / HOUR_S)
            }
        }
    }

    fn index(&self, time: Timestamp) -> Option<usize> {
        self.borders.binary_search_by_key(&time, |(border, _)| *border).ok()
    }

    fn cell(&self, time: Timestamp) -> String {
        let format = match self.resolution {
            Resolution::Raw | Resolution::Hour => LOCAL_TIME,
            Resolution::Day => "%Y-%m-%d",
            Resolution::Month => "%Y-%m",
        };
        self.zone.to_datetime(time).strftime(format).to_string()
    }
}
