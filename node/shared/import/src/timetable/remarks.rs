//! What an import leaves out of a feed, or changes in it. The user is told all of it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use kvarter_kit::counted;

use super::calendar::DAYS_MAX;

/// Examples that a sentence names.
const EXAMPLES_MAX: usize = 3;
const EXAMPLE_BYTES_MAX: usize = 40;

#[derive(Default)]
pub(super) struct Remarks {
    /// Ids of trips.
    pub(super) left_out: BTreeMap<Omission, Vec<String>>,
    /// The feed's last day, if it is later than the last imported one.
    pub(super) calendar_end: Option<Date>,
    cut_texts: BTreeSet<String>,
}

/// Why a trip is not imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Omission {
    OnDemand,
    NoStopTimes,
    NeverRuns,
    TooLong,
}

impl Omission {
    fn phrase(self) -> &'static str {
        match self {
            Self::OnDemand => "on demand",
            Self::NoStopTimes => "with no stop times, or only one",
            Self::NeverRuns => "with no departure on any imported day",
            Self::TooLong => "with too many stops or too long an id for a timetable",
        }
    }
}

impl Remarks {
    pub(super) fn leave_out(&mut self, omission: Omission, trip: String) {
        self.left_out.entry(omission).or_default().push(trip);
    }

    /// The beginning of `text` that fits; notes if that is not all of it.
    pub(super) fn cut(&mut self, text: &str, bytes_max: usize) -> String {
        if text.len() > bytes_max {
            self.cut_texts.insert(text.to_owned());
        }
        text[..text.floor_char_boundary(bytes_max)].to_owned()
    }

    pub(super) fn sentences(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for (omission, trips) in &self.left_out {
            let count = counted(trips.len(), "trip");
            sentences.push(format!("left out: {count} {} ({})", omission.phrase(), examples(trips)));
        }
        if !self.cut_texts.is_empty() {
            let count = counted(self.cut_texts.len(), "long text");
            sentences.push(format!("cut to fit: {count} ({})", examples(&self.cut_texts)));
        }
        if let Some(end) = self.calendar_end {
            sentences
                .push(format!("a timetable holds {DAYS_MAX} days: import the feed again later for those up to {end}"));
        }
        sentences
    }
}

/// The first few, in quotes.
pub(super) fn examples<'a>(texts: impl IntoIterator<Item = &'a String>) -> String {
    let mut texts = texts.into_iter();
    let quoted = |text: &String| match text.floor_char_boundary(EXAMPLE_BYTES_MAX) {
        end if end < text.len() => format!("`{}…`", &text[..end]),
        _ => format!("`{text}`"),
    };
    let first = texts.by_ref().take(EXAMPLES_MAX).map(quoted).collect::<Vec<_>>().join(", ");
    match texts.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
