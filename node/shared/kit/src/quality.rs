//! The words with which exports and databases state the quality of a reading.

use kvarter_api::v1::{HistoryPoint, Quality};

/// Such as `good` or `out_of_range`.
pub fn name(quality: Quality) -> &'static str {
    match quality {
        Quality::Unspecified => "unspecified",
        Quality::Good => "good",
        Quality::Stale => "stale",
        Quality::OutOfRange => "out_of_range",
        Quality::Uncertain => "uncertain",
    }
}

/// The quality of a single reading in history.
pub fn of_point(point: &HistoryPoint) -> &'static str {
    if point.out_of_range {
        "out_of_range"
    } else if point.uncertain {
        "uncertain"
    } else if point.estimated {
        "estimated"
    } else {
        "good"
    }
}
