//! What was read from a file of streets, and what was left out or repaired.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::Serialize;

/// A note names this many reasons, the most frequent ones.
const REASONS_MAX: usize = 8;

#[derive(Clone, Debug, Default, Serialize)]
pub struct StreetSummary {
    pub features: usize,
    /// Features that are streets.
    pub streets: usize,
    pub crs: String,
    /// West, south, east and north, in degrees.
    pub extent: [f64; 4],
    /// Whether the streets have the classes of OpenStreetMap.
    #[serde(skip)]
    pub has_classes: bool,
    /// Features that are not streets, by their class or another reason.
    pub left_out: BTreeMap<String, usize>,
    /// Values that were ignored, by `key=value`.
    pub ignored: BTreeMap<String, usize>,
    /// Segments that were merged with another one that has the same line.
    pub duplicates: usize,
    /// Places where lines without a common position were joined.
    pub joined: usize,
    /// Places where lines cross without meeting.
    pub overpasses: usize,
    /// Segments that are not connected to the largest part of the network.
    pub unconnected: usize,
}

impl StreetSummary {
    /// One line for each thing that was left out or repaired. What happens to unconnected segments is up to the caller.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        notes.extend(self.left_out_text().map(|text| format!("features left out: {text}")));
        notes.extend(by_frequency(&self.ignored).map(|text| format!("values ignored: {text}")));
        for (what, count) in [
            ("segments merged with their reverse or a copy", self.duplicates),
            ("places where lines were joined that had no common point", self.joined),
            ("places where lines cross without meeting, as at a bridge or tunnel", self.overpasses),
        ] {
            if count > 0 {
                notes.push(format!("{what}: {count}"));
            }
        }
        notes
    }

    /// Counts a value that cannot be used, given as `key=value`.
    pub fn ignore(&mut self, tag: String) {
        *self.ignored.entry(tag).or_default() += 1;
    }

    pub(super) fn leave_out(&mut self, reason: &str) {
        *self.left_out.entry(reason.to_owned()).or_default() += 1;
    }

    pub(super) fn left_out_text(&self) -> Option<String> {
        by_frequency(&self.left_out)
    }
}

fn by_frequency(counts: &BTreeMap<String, usize>) -> Option<String> {
    let mut counts: Vec<_> = counts.iter().collect();
    counts.sort_by_key(|(_, count)| Reverse(**count));
    let (named, others) = counts.split_at(counts.len().min(REASONS_MAX));
    let mut texts: Vec<_> =
        named.iter().map(|(reason, count)| format!("{count} × {}", reason.escape_debug())).collect();
    if !others.is_empty() {
        texts.push(format!("{} others", others.iter().map(|(_, count)| **count).sum::<usize>()));
    }
    (!texts.is_empty()).then(|| texts.join(", "))
}
