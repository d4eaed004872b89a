//! Computes the rows of a table from the days of their meters. Pure.
//!
//! A row's totals have all the use that is known. Its change rests only on the dates for which each of its meters is
//! complete in both years, so a missing file or an exchanged meter never looks like a saving.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use kvarter_conventions::counter::Mark;
use kvarter_conventions::district_of_short;
use serde::{Serialize, Serializer};

use super::daily_use::DailyUse;
use super::inventory::{Formula, RowLayout, Share};
use super::period::{DayRange, Years};
use super::question::{SortColumn, SortOrder};
use super::weather::{DegreeDays, correction};

/// All that is known about the days of a table.
pub(super) struct Evidence {
    pub(super) years: Years,
    /// By the name of the meter.
    pub(super) current: BTreeMap<String, DailyUse>,
    pub(super) before: BTreeMap<String, DailyUse>,
    pub(super) degree_days: Option<DegreeDays>,
    /// The share of the year before's use that does not depend on the weather.
    pub(super) hot_water_percent: u8,
    /// The districts whose meters the caller reads without exception. `None` if no row can have a hidden meter.
    pub(super) whole_districts: Option<BTreeSet<String>>,
    /// The names of the meters that keep no summaries.
    pub(super) without_summaries: BTreeSet<String>,
}

/// A table, with the fields of its JSON.
#[derive(Debug, Default, Serialize)]
pub struct UseTable {
    /// As the option `--use` has it.
    #[serde(rename = "use")]
    pub counter: String,
    /// The symbol of the counter's unit.
    pub unit: String,
    /// The property by which the use is divided.
    pub per: Option<String>,
    pub per_unit: String,
    /// Whether the rows are sums for buildings, and not single devices.
    pub has_buildings: bool,
    pub first_day: String,
    pub last_day: String,
    pub first_day_before: String,
    pub last_day_before: String,
    /// The days of the period that have ended.
    pub days: usize,
    /// Present if the year before is corrected for the weather.
    pub weather: Option<WeatherTotals>,
    /// Retired meters that count in no row, since their buildings are unknown.
    pub unassigned_meters: usize,
    /// Devices that were asked for by id, and are retired or hidden from the caller.
    pub absent_devices: usize,
    /// Whether the caller's roles leave out districts, in which a building could supply a sub-meter.
    pub has_hidden_districts: bool,
    pub rows: Vec<UseRow>,
}

#[derive(Debug, Serialize)]
pub struct WeatherTotals {
    pub base_temperature: f64,
    /// The share of the use that is not corrected.
    pub hot_water_percent: u8,
    /// `None` if a day lacks its temperature.
    pub degree_days: Option<f64>,
    pub degree_days_before: Option<f64>,
    pub days_missing: usize,
    pub days_missing_before: usize,
}

#[derive(Debug, Default, Serialize)]
pub struct UseRow {
    pub device: String,
    pub device_id: String,
    pub title: String,
    /// The meters whose use is added.
    pub meters: Vec<String>,
    /// The known use of the period.
    #[serde(rename = "use")]
    pub used: Option<f64>,
    #[serde(rename = "use_before")]
    pub used_before: Option<f64>,
    /// The row's value of the property `per`.
    pub divisor: Option<f64>,
    /// The use divided by `divisor`, or the use itself in a table without `per`.
    pub value: Option<f64>,
    pub value_before: Option<f64>,
    pub change_percent: Option<f64>,
    /// The dates on which `change_percent` rests.
    pub days_compared: usize,
    /// `value_before` in the weather of the current period.
    pub corrected_before: Option<f64>,
    pub corrected_change_percent: Option<f64>,
    /// Whether `used` is certainly all the use of the whole period.
    pub complete: bool,
    pub complete_before: bool,
    /// The marks of the meters' counters.
    pub marks: BTreeSet<String>,
    pub marks_before: BTreeSet<String>,
    pub flags: Vec<RowFlag>,
}

/// What a reader must know about a row, beside the marks of its counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowFlag {
    Unfinished,
    Restricted,
    HistoryGap,
    NoMeter,
    NoDivisor,
    NoYearBefore,
    NoSummaries,
    NoWeather,
    Mild,
    Subtracted,
    Retired,
}

impl RowFlag {
    /// As JSON and CSV have it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unfinished => "unfinished",
            Self::Restricted => "restricted",
            Self::HistoryGap => "history_gap",
            Self::NoMeter => "no_meter",
            Self::NoDivisor => "no_divisor",
            Self::NoYearBefore => "no_year_before",
            Self::NoSummaries => "no_summaries",
            Self::NoWeather => "no_weather",
            Self::Mild => "mild",
            Self::Subtracted => "subtracted",
            Self::Retired => "retired",
        }
    }
}

impl Serialize for RowFlag {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl UseTable {
    /// The table without its units, and unsorted.
    pub(super) fn of(layout: &RowLayout<'_>, evidence: &Evidence) -> Self {
        let Years { current, before, .. } = evidence.years;
        let pairs = evidence.years.pairs();
        Self {
            has_buildings: layout.has_buildings,
            first_day: current.first.to_string(),
            last_day: current.last().to_string(),
            first_day_before: before.first.to_string(),
            last_day_before: before.last().to_string(),
            days: current.count(),
            weather: evidence.degree_days.as_ref().map(|days| WeatherTotals::of(days, evidence.hot_water_percent)),
            unassigned_meters: layout.unassigned_count,
            absent_devices: layout.absent_count,
            has_hidden_districts: evidence.whole_districts.is_some(),
            rows: layout.rows.iter().map(|formula| UseRow::of(formula, evidence, &pairs)).collect(),
            ..Self::default()
        }
    }

    /// Divides the use of each row by its value of `property`, whose unit has the symbol `unit`.
    pub(super) fn divide(&mut self, property: String, unit: String) {
        self.per = Some(property);
        self.per_unit = unit;
        for row in &mut self.rows {
            let divisor = row.divisor.filter(|divisor| *divisor > 0.0);
            for value in [&mut row.value, &mut row.value_before, &mut row.corrected_before] {
                *value = value.zip(divisor).map(|(value, divisor)| rounded(value / divisor));
            }
            if divisor.is_none() {
                row.flags.push(RowFlag::NoDivisor);
            }
        }
    }

    /// Rows without a value in the column come last in both directions. Equal rows are in the order of their names.
    pub(super) fn sort(&mut self, column: SortColumn, order: Option<SortOrder>) {
        let usual = if column == SortColumn::Name { SortOrder::Ascending } else { SortOrder::Descending };
        let directed = |ordering: Ordering| match order.unwrap_or(usual) {
            SortOrder::Ascending => ordering,
            SortOrder::Descending => ordering.reverse(),
        };
        let number = |row: &UseRow| match column {
            SortColumn::Name => None,
            SortColumn::Use => row.used,
            SortColumn::Value => row.value,
            SortColumn::Before => row.value_before,
            SortColumn::Change => row.change_percent,
            SortColumn::CorrectedBefore => row.corrected_before,
            SortColumn::CorrectedChange => row.corrected_change_percent,
        };
        self.rows.sort_by(|one, other| {
            let by_column = match (number(one), number(other)) {
                _ if column == SortColumn::Name => directed(one.heading().cmp(other.heading())),
                (Some(first), Some(second)) => directed(first.total_cmp(&second)),
                (first, second) => first.is_none().cmp(&second.is_none()),
            };
            by_column.then_with(|| one.device.cmp(&other.device))
        });
    }
}

impl WeatherTotals {
    fn of(days: &DegreeDays, hot_water_percent: u8) -> Self {
        let [degree_days, degree_days_before] = days.totals().map(|total| total.map(rounded));
        let missing = |days: &[Option<f64>]| days.iter().filter(|day| day.is_none()).count();
        Self {
            base_temperature: days.base_c,
            hot_water_percent,
            degree_days,
            degree_days_before,
            days_missing: missing(&days.current),
            days_missing_before: missing(&days.before),
        }
    }
}

impl UseRow {
    fn of(formula: &Formula<'_>, evidence: &Evidence, pairs: &[(usize, usize)]) -> Self {
        let years = evidence.years;
        let current = sum(formula, &evidence.current, years.current);
        let before = sum(formula, &evidence.before, years.before);
        let is_comparable = |&(now, then): &(usize, usize)| current.complete_days[now] && before.complete_days[then];
        let compared: Vec<(usize, usize)> = pairs.iter().copied().filter(is_comparable).collect();
        let total = |daily: &DailyUse| daily.has_values.then(|| rounded(daily.amounts.iter().sum()));

        let has_gap = current.has_gap || before.has_gap;
        // The property `building` refers within the meter's district.
        let district = district_of_short(&formula.subject.name);
        let is_restricted = evidence.whole_districts.as_ref().is_some_and(|whole| !whole.contains(district));
        let is_whole = !years.is_unfinished && !is_restricted && !has_gap;
        let is_complete = |daily: &DailyUse| is_whole && daily.has_values && !daily.complete_days.contains(&false);
        let counts = |share: &&Share<'_>| {
            let mut periods = [years.current, years.before].into_iter();
            share.days == (Date::MIN..Date::MAX)
                || periods.any(|it| share.days.start < it.end && it.first < share.days.end)
        };
        let (added, subtracted): (Vec<&Share<'_>>, Vec<_>) =
            formula.shares.iter().filter(counts).partition(|it| it.sign > 0.0);
        let mut meters = added.iter().chain(&subtracted).map(|share| share.meter);
        let mut names: Vec<String> = added.iter().map(|share| share.meter.name.clone()).collect();
        names.dedup();
        let conditions = [
            (RowFlag::Unfinished, years.is_unfinished),
            (RowFlag::Restricted, is_restricted),
            (RowFlag::HistoryGap, has_gap),
            (RowFlag::NoMeter, added.is_empty()),
            (RowFlag::NoYearBefore, !added.is_empty() && years.before.count() > 0 && !before.has_values),
            (RowFlag::NoSummaries, meters.any(|meter| evidence.without_summaries.contains(&meter.name))),
            (RowFlag::Subtracted, !subtracted.is_empty()),
            (RowFlag::Retired, formula.subject.is_retired),
        ];
        let mut row = Self {
            device: formula.subject.name.clone(),
            device_id: formula.subject.id.clone(),
            title: formula.subject.title.clone(),
            meters: names,
            used: total(&current),
            used_before: total(&before),
            divisor: formula.subject.divisor,
            value: total(&current),
            value_before: total(&before),
            change_percent: change_percent(&current, &before, &compared, 1.0),
            days_compared: compared.len(),
            complete: is_complete(&current),
            complete_before: is_complete(&before),
            marks: current.marks.clone(),
            marks_before: before.marks.clone(),
            flags: conditions.into_iter().filter(|(_, holds)| *holds).map(|(flag, _)| flag).collect(),
            ..Self::default()
        };
        row.correct(evidence, &current, &before, &compared);
        row
    }

    /// Adds the figures that are corrected for the weather, if the table has them. The change leaves out the dates
    /// without weather.
    fn correct(&mut self, evidence: &Evidence, current: &DailyUse, before: &DailyUse, compared: &[(usize, usize)]) {
        let Some(weather) = &evidence.degree_days else { return };
        let mut is_mild = false;
        if let [Some(now), Some(then)] = weather.totals() {
            let factor = correction(now, then, weather.current.len(), evidence.hot_water_percent);
            is_mild = factor.is_none() && !weather.current.is_empty();
            self.corrected_before = self.value_before.zip(factor).map(|(value, factor)| rounded(value * factor));
        } else {
            self.flags.push(RowFlag::NoWeather);
        }
        let known: Vec<_> = compared.iter().copied().filter(|pair| weather.of_pair(*pair).is_some()).collect();
        let degree_days = || known.iter().filter_map(|pair| weather.of_pair(*pair));
        let now: f64 = degree_days().map(|(now, _)| now).sum();
        let then: f64 = degree_days().map(|(_, then)| then).sum();
        match correction(now, then, known.len(), evidence.hot_water_percent) {
            Some(factor) => self.corrected_change_percent = change_percent(current, before, &known, factor),
            None => is_mild |= !known.is_empty(),
        }
        if is_mild {
            self.flags.push(RowFlag::Mild);
        }
    }

    /// Its title, or else its name.
    pub fn heading(&self) -> &str {
        if self.title.is_empty() { &self.device } else { &self.title }
    }
}

/// The days of a row. One is complete if the row has a meter then, and it is complete for each of them.
fn sum(formula: &Formula<'_>, uses: &BTreeMap<String, DailyUse>, days: DayRange) -> DailyUse {
    let mut total = DailyUse::new(days.count());
    if formula.shares.iter().all(|share| share.sign < 0.0) {
        return total;
    }
    let index = |day: Date| DayRange { end: day.clamp(days.first, days.end.max(days.first)), ..days }.count();
    let indexes = |share: &Share<'_>| index(share.days.start)..index(share.days.end);
    for share in formula.shares.iter().filter(|share| share.sign > 0.0) {
        total.complete_days[indexes(share)].fill(true);
    }
    for share in formula.shares.iter().filter(|share| !indexes(share).is_empty()) {
        let Some(daily) = uses.get(&share.meter.name) else {
            total.complete_days[indexes(share)].fill(false);
            continue;
        };
        for day in indexes(share) {
            total.amounts[day] += share.sign * daily.amounts[day];
            total.complete_days[day] &= daily.complete_days[day];
        }
        total.has_values |= daily.has_values && share.sign > 0.0;
        total.has_gap |= daily.has_gap;
        total.marks.extend(daily.marks.iter().cloned());
    }
    if total.complete_days.contains(&false) {
        total.marks.insert(Mark::Missing.name().to_owned());
    }
    total
}

/// The change over these pairs of days, with the year before multiplied by `factor`.
fn change_percent(current: &DailyUse, before: &DailyUse, pairs: &[(usize, usize)], factor: f64) -> Option<f64> {
    let now: f64 = pairs.iter().map(|(day, _)| current.amounts[*day]).sum();
    let then = factor * pairs.iter().map(|(_, day)| before.amounts[*day]).sum::<f64>();
    (then > 0.0).then(|| rounded(100.0 * (now - then) / then))
}

/// Rounds to six decimals, which hides the errors of sums. Adding 0 turns a negative zero into a plain one.
fn rounded(value: f64) -> f64 {
    (value * 1e6).round() / 1e6 + 0.0
}

#[cfg(test)]
mod tests;
