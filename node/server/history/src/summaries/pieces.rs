//! Decides which readings and summaries of a series may be joined into one summary. Pure.
//!
//! A summary hides all other rows in the time that it covers (see [`crate::covers`]). So a new summary must not reach
//! across a reading that it lacks. It also leaves open the gaps that late readings are likely to fill.

use std::collections::BTreeSet;
use std::iter::repeat_n;

use crate::row::Row;

/// A period with more gaps than this is joined regardless, since each open gap takes up to four more rows.
const GAPS_MAX: usize = 8;
/// How many intervals a summary counts as, when the usual interval of a period is estimated.
const SUMMARY_INTERVALS: usize = 4;

/// A single reading, the rows of one summary, or different readings with the same time.
#[derive(Clone, Copy)]
pub(super) struct Piece<'a> {
    pub(super) rows: &'a [Row],
    pub(super) first_us: i64,
    pub(super) last_us: i64,
}

impl<'a> Piece<'a> {
    /// Divides the resolved rows of one import, or of none, into pieces.
    pub(super) fn all(mut rows: &'a [Row]) -> Vec<Self> {
        let mut pieces = Vec::new();
        while let Some(first) = rows.first() {
            let mut last_us = first.time_us;
            let mut count = 0;
            while let Some(row) = rows.get(count).filter(|row| row.time_us <= last_us) {
                last_us = row.covers_until_us().unwrap_or(last_us);
                count += 1;
            }
            pieces.push(Self { rows: &rows[..count], first_us: first.time_us, last_us });
            rows = &rows[count..];
        }
        pieces
    }

    fn is_summary(self) -> bool {
        self.first_us < self.last_us
    }

    /// Whether a summary that includes this piece would also stand for `other`.
    fn includes(self, other: Self) -> bool {
        if self.is_summary() {
            let is_within = self.first_us <= other.first_us && other.last_us <= self.last_us;
            return is_within && other.last_us - other.first_us < self.last_us - self.first_us;
        }
        let own = &self.rows[0];
        let is_same = |row: &Row| row.value == own.value && row.is_after_gap() == own.is_after_gap();
        (other.first_us, other.last_us) == (self.first_us, self.last_us) && other.rows.iter().all(is_same)
    }

    /// The mean interval between the readings of a summary.
    fn interval_us(self) -> Option<i64> {
        let readings: u64 = self.rows.iter().map(|row| row.role().readings()).sum();
        (self.last_us - self.first_us).checked_div(readings.cast_signed() - 1).filter(|interval_us| *interval_us > 0)
    }
}

/// Times at which summaries must end. No new summary has both a time before a cut and one at or after it.
#[derive(Default)]
pub(super) struct Cuts(BTreeSet<i64>);

impl Cuts {
    pub(super) fn separate(&self, one: Piece<'_>, next: Piece<'_>) -> bool {
        self.0.range(one.first_us + 1..=next.last_us).next().is_some()
    }

    /// Keeps new summaries from reaching across the start or the end of `piece`. One within it begins later than the
    /// piece does, so that the piece hides it.
    fn around(&mut self, piece: Piece<'_>) {
        self.0.extend([piece.first_us, piece.first_us + 1, piece.last_us + 1]);
    }

    /// Cuts around different readings with the same time, which a summary cannot begin or end with. Also cuts around
    /// corrections and estimates, since a summary would lose their markers.
    pub(super) fn around_exceptions(&mut self, own: &[Piece<'_>]) {
        for piece in own.iter().filter(|piece| !piece.is_summary()) {
            if piece.rows.len() > 1 || piece.rows[0].is_correction() || piece.rows[0].is_estimated() {
                self.around(*piece);
            }
        }
    }

    /// Cuts around the pieces of another file or import. Those that `own` includes are ignored.
    pub(super) fn around_others(&mut self, own: &[Piece<'_>], others: &[Piece<'_>]) {
        for other in others {
            let nearest = own.get(own.partition_point(|piece| piece.last_us < other.first_us));
            if !nearest.is_some_and(|piece| piece.includes(*other)) {
                self.around(*other);
            }
        }
    }

    /// Cuts where readings are missing from `period`, if they otherwise come at regular intervals. With
    /// `is_unlimited`, any number of gaps stays open.
    pub(super) fn at_missing_readings(&mut self, period: &[Piece<'_>], is_unlimited: bool) {
        let intervals_us = intervals_us(period);
        let Some(&usual_us) = intervals_us.get(intervals_us.len().saturating_sub(1) / 2) else { return };
        let regular = intervals_us.iter().filter(|interval_us| (*interval_us - usual_us).abs() <= usual_us / 10);
        if 2 * regular.count() >= intervals_us.len() && (is_unlimited || gaps(period, usual_us).count() <= GAPS_MAX) {
            self.0.extend(gaps(period, usual_us));
        }
    }

    /// Cuts wherever readings of `period` are clearly further apart than its closest ones.
    pub(super) fn at_all_gaps(&mut self, period: &[Piece<'_>]) {
        if let Some(&shortest_us) = intervals_us(period).first() {
            self.0.extend(gaps(period, shortest_us));
        }
    }
}

/// Returns the intervals between the readings of `pieces`, the shortest first.
fn intervals_us(pieces: &[Piece<'_>]) -> Vec<i64> {
    let within = pieces.iter().filter_map(|piece| piece.interval_us()).flat_map(|it| repeat_n(it, SUMMARY_INTERVALS));
    let between = pieces.windows(2).map(|pair| pair[1].first_us - pair[0].last_us);
    let mut intervals_us: Vec<i64> = within.chain(between).collect();
    intervals_us.sort_unstable();
    intervals_us
}

/// Returns the end of each pause that is more than one and a half times `interval_us`.
fn gaps(pieces: &[Piece<'_>], interval_us: i64) -> impl Iterator<Item = i64> {
    let is_gap = move |pair: &&[Piece<'_>]| pair[1].first_us - pair[0].last_us > interval_us + interval_us / 2;
    pieces.windows(2).filter(is_gap).map(|pair| pair[1].first_us)
}
