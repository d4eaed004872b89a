//! Removes from the difference of each pair what weather, calendar and price explain.
//!
//! The slopes for a pair come from the single days of all other pairs. So they do not depend on its coin, and the mean of
//! the adjusted differences has no bias, however wrong the model is (Wu and Gagnon-Bartsch, 2021: the P-LOOP estimator).

use std::array::from_fn;
use std::collections::BTreeSet;

use kvarter_control::mean;

use crate::Covariate::{self, HeatingDegrees, NightLength, Price, Sunshine, WorkingDays};
use crate::Quantity;
use crate::account::{Account, Day};

/// A number that a day's use may be proportional to.
struct Term {
    covariates: &'static [Covariate],
    value: fn(&Day) -> Option<f64>,
}

/// A day runs from noon to noon, and a working morning needs more heat than a working afternoon. Heat pumps lose
/// efficiency in the cold, which the square stands for.
const TERMS: [Term; 9] = [
    Term { covariates: &[HeatingDegrees], value: |day| day.heating_k.mean() },
    Term { covariates: &[HeatingDegrees], value: |day| Some(day.heating_k.mean()?.powi(2)) },
    Term { covariates: &[WorkingDays], value: |day| Some(day.begins_working.into()) },
    Term { covariates: &[WorkingDays], value: |day| Some(day.ends_working.into()) },
    Term { covariates: &[HeatingDegrees, WorkingDays], value: |day| heating_k_if(day, day.begins_working) },
    Term { covariates: &[HeatingDegrees, WorkingDays], value: |day| heating_k_if(day, day.ends_working) },
    Term { covariates: &[Sunshine], value: |day| day.sunshine.mean() },
    Term { covariates: &[NightLength], value: |day| day.night_h },
    Term { covariates: &[Price], value: |day| day.price.mean() },
];

/// The columns of a day: the terms, 1 under the previous control, and the use.
const CONTROL: usize = TERMS.len();
const USE: usize = CONTROL + 1;
const COLUMNS: usize = USE + 1;

type Row = [f64; COLUMNS];

/// A term is used if its F statistic exceeds this. Chance alone does so in about one case of ten.
const F_MIN: f64 = 3.0;

/// With few days, chance often explains much. So the limit grows by this ÷ the degrees of freedom.
const F_FEW_DAYS: f64 = 30.0;

/// A term must leave this many degrees of freedom, which show whether it explains anything.
const DEGREES_MIN: usize = 3;

/// Less than this share of a column's squares is a rounding error.
const ROUNDING: f64 = 1e-9;

fn heating_k_if(day: &Day, is_working: bool) -> Option<f64> {
    Some(day.heating_k.mean()? * f64::from(is_working))
}

/// Two blocks that both count.
pub(crate) struct Pair<'a> {
    pub(crate) baseline: &'a Account,
    pub(crate) service: &'a Account,
    /// This and the next: the use on one measured day.
    pub(crate) difference: f64,
    pub(crate) mean: f64,
    /// The previous control's mean of each term minus the service's.
    contrast: Row,
    /// The sums over all days, also those for settling, about the pair's own means.
    products: Products,
}

impl<'a> Pair<'a> {
    pub(crate) fn new(quantity: Quantity, baseline: &'a Account, service: &'a Account) -> Option<Self> {
        let measured_days = baseline.days.iter().filter(|day| !day.is_settling).count() as f64;
        let before = baseline.usable(quantity)? / measured_days;
        let after = service.usable(quantity)? / measured_days;
        let blocks = [(baseline, 1.0), (service, 0.0)];
        let days = blocks.iter().flat_map(|(block, control)| block.days.iter().map(|day| (day, *control)));
        let days: Vec<_> = days.filter_map(|(day, control)| Some((day, row(day, control, quantity)?))).collect();
        // A term that is unknown on one of the days is constant in this pair.
        let is_known: [bool; COLUMNS] = from_fn(|column| days.iter().all(|(_, row)| row[column].is_some()));
        let filled = |row: &[Option<f64>; COLUMNS]| -> Row {
            from_fn(|column| if is_known[column] { row[column].unwrap_or_default() } else { 0.0 })
        };
        let measured_mean = |control: f64| {
            let measured = days.iter().filter(|(day, row)| !day.is_settling && row[CONTROL] == Some(control));
            mean_row(&measured.map(|(_, row)| filled(row)).collect::<Vec<_>>())
        };
        let mut contrast = minus(&measured_mean(1.0), &measured_mean(0.0), 1.0);
        contrast[CONTROL] = 0.0;
        contrast[USE] = before - after;
        let products = Products::of(&days.iter().map(|(_, row)| filled(row)).collect::<Vec<_>>());
        Some(Self { baseline, service, difference: before - after, mean: before.midpoint(after), contrast, products })
    }
}

/// `None`: the day's use is unknown.
fn row(day: &Day, control: f64, quantity: Quantity) -> Option<[Option<f64>; COLUMNS]> {
    let used = day.used(quantity)?;
    Some(from_fn(|column| match column {
        CONTROL => Some(control),
        USE => Some(used),
        _ if TERMS[column].covariates == [Price] && quantity != Quantity::Money => None,
        _ => (TERMS[column].value)(day),
    }))
}

/// The adjusted difference of each pair, and what any of them is adjusted for.
pub(crate) fn adjust(pairs: &[Pair<'_>]) -> (Vec<f64>, BTreeSet<Covariate>) {
    let all = pairs.iter().fold(Products::default(), |sum, pair| sum.plus(&pair.products));
    let mut adjusted_for = BTreeSet::new();
    let mut differences = Vec::new();
    for pair in pairs {
        let mut others = all.without(&pair.products);
        let mut contrast = pair.contrast;
        others.remove(CONTROL, &mut contrast);
        while let Some(term) = others.best_term(&all) {
            others.remove(term, &mut contrast);
            adjusted_for.extend(TERMS[term].covariates);
        }
        differences.push(contrast[USE]);
    }
    (differences, adjusted_for)
}

/// Sums of the products of each two columns, from which least squares works.
#[derive(Default)]
struct Products {
    sums: [Row; COLUMNS],
    degrees_of_freedom: usize,
}

impl Products {
    /// About the means of the columns.
    fn of(rows: &[Row]) -> Self {
        // Differences from the first row are exactly zero in a constant column.
        let shifted: Vec<Row> = rows.iter().map(|row| minus(row, &rows[0], 1.0)).collect();
        let means = mean_row(&shifted);
        let mut sums = [Row::default(); COLUMNS];
        for row in shifted.iter().map(|row| minus(row, &means, 1.0)) {
            sums = from_fn(|column| minus(&sums[column], &row, -row[column]));
        }
        Self { sums, degrees_of_freedom: rows.len().saturating_sub(1) }
    }

    fn plus(&self, other: &Self) -> Self {
        let sums = from_fn(|column| minus(&self.sums[column], &other.sums[column], -1.0));
        Self { sums, degrees_of_freedom: self.degrees_of_freedom + other.degrees_of_freedom }
    }

    fn without(&self, part: &Self) -> Self {
        let sums = from_fn(|column| minus(&self.sums[column], &part.sums[column], 1.0));
        Self { sums, degrees_of_freedom: self.degrees_of_freedom - part.degrees_of_freedom }
    }

    /// Subtracts what a column explains from all columns, and with the same slopes from `contrast` (Gaussian elimination).
    fn remove(&mut self, column: usize, contrast: &mut Row) {
        let pivot = self.sums[column];
        *contrast = minus(contrast, &pivot, contrast[column] / pivot[column]);
        self.sums = self.sums.map(|row| minus(&row, &pivot, row[column] / pivot[column]));
        self.degrees_of_freedom = self.degrees_of_freedom.saturating_sub(1);
    }

    /// The term that explains most of the remaining use, if chance is unlikely to do as much.
    fn best_term(&self, all: &Self) -> Option<usize> {
        let varies = |column: &usize| self.sums[*column][*column] > ROUNDING * all.sums[*column][*column];
        if self.degrees_of_freedom <= DEGREES_MIN || !varies(&USE) {
            return None;
        }
        let explained = |term: usize| self.sums[term][USE].powi(2) / self.sums[term][term];
        let best =
            (0..TERMS.len()).filter(varies).max_by(|one, other| explained(*one).total_cmp(&explained(*other)))?;
        let degrees = (self.degrees_of_freedom - 1) as f64;
        let variance = (self.sums[USE][USE] - explained(best)) / degrees;
        (explained(best) > (F_MIN + F_FEW_DAYS / degrees) * variance).then_some(best)
    }
}

/// `row − factor × other`
fn minus(row: &Row, other: &Row, factor: f64) -> Row {
    from_fn(|column| row[column] - factor * other[column])
}

fn mean_row(rows: &[Row]) -> Row {
    from_fn(|column| mean(rows.iter().map(|row| row[column])).unwrap_or_default())
}
