//! A value with its time and quality, and the rules by which quality passes from inputs to results.

use kvarter_actors::formula::{Program, Total, TotalFunction};

/// As a binary fraction, 99.9 % is a little more than 999 of 1,000.
const SHARE_TOLERANCE: f64 = 1e-12;

/// From the best to the worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ResultQuality {
    #[default]
    Good,
    /// A supplier has estimated the use. It counts in totals, as it does in history.
    Estimated,
    Uncertain,
    /// There should be a value, but there is none.
    Missing,
    /// No value is expected: the device did not exist, or a selection is empty.
    Absent,
    /// The use of this hour has not arrived yet, and is not overdue.
    Pending,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Sample {
    /// For use, the end of its hour.
    pub time_us: i64,
    /// Meaningless unless [`Self::number`] gives it.
    pub value: f64,
    pub quality: ResultQuality,
    /// Whether an input has a reading at this time. Only then is the sample a result; the others mark where a value has
    /// become stale, or a member has come or gone.
    pub is_reading: bool,
    /// The members that totals have left out.
    pub missing: u32,
    /// The fewest devices about people that a part of the value is made of, or 0 if it tells of no people.
    pub households: u16,
}

impl Sample {
    pub fn reading(time_us: i64, value: f64, quality: ResultQuality) -> Self {
        Self { time_us, value, quality, is_reading: true, ..Self::default() }
    }

    pub fn without_value(time_us: i64, quality: ResultQuality) -> Self {
        Self { time_us, quality, ..Self::default() }
    }

    pub fn number(&self) -> Option<f64> {
        (self.quality <= ResultQuality::Uncertain).then_some(self.value)
    }

    pub fn is_result(&self) -> bool {
        self.is_reading && self.number().is_some()
    }

    pub fn is_true(&self) -> bool {
        self.quality == ResultQuality::Good && self.value != 0.0
    }

    /// The same value at a later time.
    pub(crate) fn held_until(self, time_us: i64) -> Self {
        Self { time_us, is_reading: self.is_reading && self.time_us == time_us, ..self }
    }

    /// The value of `program` at `time_us`, given the last sample of each of its terms.
    pub(crate) fn of_program(program: &Program, terms: &[Self], time_us: i64) -> Self {
        let worst = terms.iter().map(|term| term.quality).max().unwrap_or_default();
        let value = program.value(&|index| terms[index].number());
        let quality = match value {
            Some(_) if worst != ResultQuality::Pending => worst.min(ResultQuality::Uncertain),
            _ => worst.max(ResultQuality::Missing),
        };
        Self {
            time_us,
            value: value.unwrap_or_default(),
            quality,
            is_reading: terms.iter().any(|term| term.is_reading && term.time_us == time_us),
            missing: terms.iter().map(|term| term.missing).fold(0, u32::saturating_add),
            households: fewest_households(terms),
        }
    }
}

/// The [`Sample::households`] of a value that is computed from `parts`.
pub(crate) fn fewest_households(parts: &[Sample]) -> u16 {
    parts.iter().map(|part| part.households).filter(|count| *count > 0).min().unwrap_or(0)
}

/// What some members contribute to a total at one time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tally {
    /// The sum, the minimum or the maximum of the present members.
    value: f64,
    present: u32,
    left_out: u32,
    /// What the totals within the present members have left out.
    left_out_within: u32,
    households: u16,
    is_estimated: bool,
    is_pending: bool,
    pub(crate) is_reading: bool,
}

impl Tally {
    /// `sign` is −1 for a sub-meter whose use belongs to somebody else.
    pub(crate) fn of(sample: &Sample, sign: f64) -> Self {
        let none = Self { is_reading: sample.is_reading, ..Self::default() };
        match sample.quality {
            ResultQuality::Good | ResultQuality::Estimated => Self {
                value: sign * sample.value,
                present: 1,
                left_out_within: sample.missing,
                households: sample.households,
                is_estimated: sample.quality == ResultQuality::Estimated,
                ..none
            },
            ResultQuality::Uncertain | ResultQuality::Missing => Self { left_out: 1, ..none },
            ResultQuality::Pending => Self { left_out: 1, is_pending: true, ..none },
            ResultQuality::Absent => none,
        }
    }

    pub(crate) fn and(self, other: Self, function: TotalFunction) -> Self {
        let value = match function {
            TotalFunction::Minimum if self.present > 0 && other.present > 0 => self.value.min(other.value),
            TotalFunction::Maximum if self.present > 0 && other.present > 0 => self.value.max(other.value),
            _ => self.value + other.value,
        };
        Self {
            value,
            present: self.present + other.present,
            left_out: self.left_out + other.left_out,
            left_out_within: self.left_out_within.saturating_add(other.left_out_within),
            households: self.households.saturating_add(other.households),
            is_estimated: self.is_estimated || other.is_estimated,
            is_pending: self.is_pending || other.is_pending,
            is_reading: self.is_reading || other.is_reading,
        }
    }

    pub(crate) fn sample(self, total: &Total, time_us: i64) -> Sample {
        let present = f64::from(self.present);
        let is_enough =
            self.present > 0 && present / (present + f64::from(self.left_out)) >= total.share - SHARE_TOLERANCE;
        let quality = match (is_enough, self.present, self.left_out) {
            (true, ..) if self.is_estimated => ResultQuality::Estimated,
            (true, ..) => ResultQuality::Good,
            _ if self.is_pending => ResultQuality::Pending,
            (_, 0, 0) => ResultQuality::Absent,
            (_, 0, _) => ResultQuality::Missing,
            _ => ResultQuality::Uncertain,
        };
        Sample {
            time_us,
            value: if total.function == TotalFunction::Mean { self.value / present.max(1.0) } else { self.value },
            quality,
            is_reading: self.is_reading,
            missing: self.left_out.saturating_add(self.left_out_within),
            households: self.households,
        }
    }
}
