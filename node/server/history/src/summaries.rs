//! Reduces a device's expiring readings to a few rows for each hour or day, which give the same summary of that period.
//! Pure.
//!
//! A summary includes only readings of one file and one import, or of no import. It ends wherever another file or import
//! has a different reading, so that the rows of all files together give the same answers as the readings did. Reducing
//! them again, alone or with other rows, changes no summary of a period.

mod counts;
mod pieces;

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use kvarter_conventions::counter::Source;
use kvarter_conventions::time::HOUR_US;

use self::pieces::{Cuts, Piece};
use crate::covers::{self, SPAN_MAX_US};
use crate::neighbours::NamedReadings;
use crate::retention::{Owner, Retention};
use crate::row::{Role, Row, Series, Value};
use crate::summary::{self, Aggregation, Validity};
use crate::sums::Lasting;

/// Number of rows that replace the readings of a period: their minimum, maximum and mean, and the last reading.
const PERIOD_ROWS: usize = 4;
/// Readings that are further apart than this are not combined into one stored mean, since a later upload may add
/// readings between them.
const PAUSE_MAX_US: i64 = 3 * HOUR_US;

/// How the readings of one device attribute are summarised. For a counter, `Source` says whether a physical meter or
/// software (such as a service) keeps the count. `None` if the attribute gets no summaries.
pub type Measured = Option<(Lasting, Source)>;

/// Which hourly and daily summaries replace the expired readings of devices, and how long they are kept.
#[derive(Clone, Copy)]
pub struct Summaries<'a> {
    /// Whether expiring readings are replaced by summaries at all.
    pub are_kept: bool,
    /// The revision of these settings. History files that were summarised under a lower revision are rewritten, without
    /// the summaries that are no longer wanted.
    pub revision: u64,
    /// Returns the kind of the device that has the given name now, and when it was registered.
    pub registration: &'a dyn Fn(&str) -> Option<(String, i64)>,
    /// Returns the kind of a registered or retired device, if the shard has it.
    pub kind_of: &'a dyn Fn(Owner<'_>) -> Option<String>,
    /// Returns what becomes of a device's summaries, given its kind if that is known.
    pub retention: &'a dyn Fn(Option<&str>, Owner<'_>) -> Retention,
    /// Returns how a series (one attribute of one device) is summarised, given the device's kind. With an empty
    /// attribute, the result tells whether to keep the rows that record the device's removal from the city (its
    /// retirement).
    pub measured: &'a dyn Fn(&str, Series<'_>) -> Measured,
    /// Returns the age at which a value is stale, given the device's kind, the device and the attribute. `None`: never.
    pub stale_after_us: &'a dyn Fn(&str, Owner<'_>, &str) -> Option<i64>,
    /// Returns when the device with the given name moved to its district, if it has come from another one.
    pub moved_us: &'a dyn Fn(&str) -> Option<i64>,
    /// Returns the readings within a span that are in no file yet.
    pub unwritten: &'a dyn Fn(&Range<i64>) -> NamedReadings,
    /// Maps a time to a number that identifies its hour in local time.
    pub hour_of: &'a dyn Fn(i64) -> i64,
    pub hours_age: Duration,
    pub days_age: Duration,
    /// Maximum total size of the files with summaries.
    pub bytes: u64,
}

impl Summaries<'_> {
    /// Settings under which no summaries are made, and existing ones never expire.
    pub const NONE: Self = Self {
        are_kept: false,
        revision: 0,
        registration: &|_| None,
        kind_of: &|_| None,
        retention: &|_, _| Retention::Kept,
        measured: &|_, _| None,
        stale_after_us: &|_, _, _| None,
        moved_us: &|_| None,
        unwritten: &|_| NamedReadings::new(),
        hour_of: &|_| 0,
        hours_age: Duration::MAX,
        days_age: Duration::MAX,
        bytes: u64::MAX,
    };
}

/// How the readings of one series are reduced.
pub(crate) struct Thinning<'a> {
    pub(crate) aggregation: Aggregation,
    pub(crate) validity: Validity,
    pub(crate) source: Source,
    /// Maps a time to a number that identifies its hour or day.
    pub(crate) period_of: &'a dyn Fn(i64) -> i64,
    /// Readings before this time may lie between readings that are stored under the device's former name.
    pub(crate) moved_us: i64,
    /// Whether the device has left this name, so that its late readings may be stored under another one.
    pub(crate) has_left: bool,
}

impl Thinning<'_> {
    /// Returns the times within which the sorted `rows` might be joined.
    pub(crate) fn spans(&self, rows: &[Row]) -> Vec<Range<i64>> {
        let periods = rows.chunk_by(|one, next| (self.period_of)(one.time_us) == (self.period_of)(next.time_us));
        periods.filter(|rows| rows.len() > 2).map(|rows| rows[0].time_us..rows[rows.len() - 1].time_us + 1).collect()
    }

    /// Reduces `rows` to a few for each period. They must be numeric readings and summaries of one attribute of one
    /// twin, sorted by time, and neither uncertain nor out of range. `neighbours` are the rows across which no
    /// summary may reach, such as those of other files.
    pub(crate) fn thin(&self, rows: &[Row], neighbours: &[Row]) -> Vec<Row> {
        let neighbours = by_import(neighbours);
        let neighbours: Vec<_> = neighbours.iter().flat_map(|(_, rows)| Piece::all(rows)).collect();
        // Summarise each import separately, since one of them may be undone later.
        let mut imports = by_import(rows);
        for index in 0..imports.len() {
            let own = Piece::all(&imports[index].1);
            let mut cuts = Cuts::default();
            cuts.around_others(&own, &neighbours);
            for (_, (_, other)) in imports.iter().enumerate().filter(|(other, _)| *other != index) {
                cuts.around_others(&own, &Piece::all(other));
            }
            imports[index].1 = self.join(&own, cuts);
        }
        in_order_of(rows, imports)
    }

    fn join(&self, pieces: &[Piece<'_>], mut cuts: Cuts) -> Vec<Row> {
        let is_same_period =
            |one: &Piece<'_>, next: &Piece<'_>| (self.period_of)(one.first_us) == (self.period_of)(next.last_us);
        cuts.around_exceptions(pieces);
        for period in pieces.chunk_by(is_same_period) {
            if period[0].first_us < self.moved_us {
                cuts.at_all_gaps(period);
            } else {
                cuts.at_missing_readings(period, self.has_left);
            }
        }
        let is_counter = self.aggregation == Aggregation::Counter;
        let is_joined = |one: &Piece<'_>, next: &Piece<'_>| {
            let continues = is_counter || is_same_period(one, next) && next.first_us - one.last_us <= PAUSE_MAX_US;
            continues && !next.rows[0].is_after_gap() && !cuts.separate(*one, *next)
        };
        let mut kept = Vec::new();
        for run in pieces.chunk_by(is_joined) {
            if let [single] = run {
                kept.extend_from_slice(single.rows);
                continue;
            }
            let rows: Vec<Row> = run.iter().flat_map(|piece| piece.rows).cloned().collect();
            let mut thinned = match self.aggregation {
                Aggregation::Counter => counts::thin(&rows, self.source, self.period_of),
                aggregation => of_period(&rows, aggregation, self.validity),
            };
            state_spans(&mut thinned);
            kept.append(&mut thinned);
        }
        kept
    }
}

/// The rows of one import, or those of no import.
type Imported<'a> = (Option<&'a str>, Vec<Row>);

/// Groups `rows` by their import, and resolves each group. What a group hides of its own rows can never count again.
fn by_import(rows: &[Row]) -> Vec<Imported<'_>> {
    let mut imports: Vec<Imported<'_>> = Vec::new();
    for run in rows.chunk_by(|one, next| one.import() == next.import()) {
        match imports.iter_mut().find(|(import, _)| *import == run[0].import()) {
            Some((_, rows)) => rows.extend_from_slice(run),
            None => imports.push((run[0].import(), run.to_vec())),
        }
    }
    imports.iter_mut().for_each(|(_, rows)| covers::resolve(rows));
    imports
}

/// Merges the reduced rows of `imports` in the order of the `original` rows, since the order of readings with the same
/// time decides which one holds.
fn in_order_of(original: &[Row], imports: Vec<Imported<'_>>) -> Vec<Row> {
    let mut imports: Vec<_> = imports.into_iter().map(|(import, rows)| (import, VecDeque::from(rows))).collect();
    let mut merged = Vec::new();
    for row in original {
        let Some((_, rest)) = imports.iter_mut().find(|(import, _)| *import == row.import()) else { continue };
        while let Some(next) = rest.pop_front_if(|next| next.time_us <= row.time_us) {
            let is_extreme = matches!(next.role(), Role::Minimum | Role::Maximum);
            merged.push(next);
            if !is_extreme {
                break;
            }
        }
    }
    merged
}

/// Marks the first row of each summary with its span. `rows` must be the rows of one series as they were reduced
/// together, so that the next row of the same import is the summary's last reading.
pub(crate) fn state_spans(rows: &mut [Row]) {
    for index in 0..rows.len() {
        let row = &rows[index];
        let mut near = rows[index + 1..].iter().take_while(|next| next.time_us - row.time_us <= SPAN_MAX_US);
        let Some(next) = near.find(|next| next.import() == row.import()) else { continue };
        let is_mean = matches!(row.role(), Role::Mean(_)) && next.role().is_observed();
        if (is_mean || matches!(next.role(), Role::Last(_))) && row.time_us < next.time_us {
            rows[index] = row.with_span(Some(next.time_us - row.time_us));
        }
    }
}

fn of_period(rows: &[Row], aggregation: Aggregation, validity: Validity) -> Vec<Row> {
    let [first, .., last] = rows else { return rows.to_vec() };
    if rows.len() <= PERIOD_ROWS {
        return rows.to_vec();
    }
    let (summary, held_us) = summary::of_readings(rows, aggregation, validity);
    let stand_in = |role: Role, number: f64| Row { value: Value::Number(number), ..first.with_role(role) };
    let mut kept = Vec::new();
    for (role, number) in [(Role::Minimum, summary.minimum), (Role::Maximum, summary.maximum)] {
        if number != summary.mean && Some(number) != last.value.number() {
            kept.push(stand_in(role, number));
        }
    }
    let mean = stand_in(Role::Mean(summary.count.saturating_sub(last.role().readings())), summary.mean);
    kept.push(mean.with_held_share(held_us / (last.time_us - first.time_us) as f64));
    kept.push(last.clone());
    kept
}

#[cfg(test)]
mod tests;
