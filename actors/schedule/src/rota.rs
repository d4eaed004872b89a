//! On-call rotas: which receiver of alarms is on duty, by the days and hours of schedules.
//!
//! A [`DutyPlan`] is what a record stores, and [`Rota::read`] checks it. `swap_states` finds the swaps that have
//! passed or are overridden, and `past` joins the shifts of earlier plans. Deliberately not here: who gets which alarm.
//! The notifier decides that.

mod past;
mod swap_states;
mod swap_times;

use std::collections::BTreeSet;
use std::ops::Range;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::time::WEEK_H;
use kvarter_conventions::{Calendar, Country, Point};
use kvarter_model::selection::Selection;
use serde::{Deserialize, Serialize};

pub use self::past::{Revision, past_shifts};
pub use self::swap_states::{Extent, SwapState};
use self::swap_times::SwapTimes;
use crate::days::Days;
use crate::error::{Mistake, ScheduleError, check_count};
use crate::hours::Hours;
use crate::times::dates_around;

/// A rota's name follows it in the name of its record.
pub const RECORD_PREFIX: &str = "city/rota-";
pub const RECEIVERS_MAX: usize = 30;
pub const SWAPS_MAX: usize = 100;

/// `Rota` in the API's `rota.proto` describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DutyPlan {
    pub receivers: Vec<String>,
    pub first_day: String,
    pub handover: String,
    pub swaps: Vec<PlannedSwap>,
    /// The code of the country whose public holidays count while the town's calendar is empty; may be empty.
    pub country: String,
    #[serde(skip_serializing_if = "Selection::is_empty")]
    pub selection: Selection,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PlannedSwap {
    pub receiver: String,
    pub days: String,
    pub hours: String,
}

#[derive(Debug)]
pub struct Rota {
    /// At least one.
    receivers: Vec<String>,
    first_day: Date,
    /// From the time of the handover to the same time on the next day.
    duty_day: Hours,
    swaps: Vec<Swap>,
    country: Option<&'static Country>,
    holidays: Calendar,
    selection: Selection,
}

#[derive(Debug)]
struct Swap {
    /// An index of the receivers. `None` makes a gap.
    receiver: Option<usize>,
    times: SwapTimes,
}

#[derive(Debug, PartialEq, Eq)]
pub struct DutyShift {
    pub span: Range<Time>,
    /// The receiver on duty, and then the others as an alarm reaches them. Empty in a gap.
    pub call_order: Vec<String>,
    pub is_swapped: bool,
}

/// A time for which a week or a swap names a receiver.
struct Assignment {
    span: Range<Time>,
    receiver: Option<usize>,
}

impl DutyPlan {
    pub fn parse(text: &str) -> Result<Self, ScheduleError> {
        serde_json::from_str(text).map_err(|error| Mistake::Malformed.of("dutyPlan", "", error.to_string()))
    }

    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("it has only texts")
    }
}

impl Rota {
    /// Reads a plan whose `holidays` are those of the town's calendar.
    pub fn read(plan: &DutyPlan, town: &Calendar) -> Result<Self, ScheduleError> {
        check_receivers(&plan.receivers)?;
        if plan.swaps.len() > SWAPS_MAX {
            return Err(Mistake::TooLong.of("swaps", "", format!("at most {SWAPS_MAX} are allowed: remove past ones")));
        }
        let first_day = match plan.first_day.parse() {
            Ok(Days::Dates(first, last)) if first == last => first,
            _ => return Err(malformed("first_day", &plan.first_day, "write a date such as 2027-01-04")),
        };
        let duty_day = clock_hours(&format!("{0}..{0}", plan.handover))
            .ok_or_else(|| malformed("handover", &plan.handover, "write a time such as 08:00"))?;
        let country = Country::with_code(&plan.country);
        let holidays = if town.is_empty() { Calendar::of_country(&plan.country) } else { town.clone() };
        let selection = plan.selection.clone();
        selection
            .check()
            .map_err(|error| Mistake::Malformed.of(format!("selection.{}", error.field), "", error.message))?;
        let receivers = plan.receivers.clone();
        let mut rota = Self { receivers, first_day, duty_day, swaps: Vec::new(), country, holidays, selection };
        for (index, swap) in plan.swaps.iter().enumerate() {
            rota.swaps.push(rota.read_swap(&format!("swaps[{index}]"), swap)?);
        }
        Ok(rota)
    }

    fn read_swap(&self, field: &str, swap: &PlannedSwap) -> Result<Swap, ScheduleError> {
        let receiver = self.receivers.iter().position(|name| *name == swap.receiver);
        if receiver.is_none() && !swap.receiver.is_empty() {
            let advice = format!("name one of the rota's receivers: {}", self.receivers.join(", "));
            return Err(malformed(field, &swap.receiver, &advice));
        }
        Ok(Swap { receiver, times: SwapTimes::read(field, swap, self)? })
    }

    /// With each text in its canonical form.
    pub fn to_plan(&self) -> DutyPlan {
        let planned = |swap: &Swap| {
            let receiver = swap.receiver.map(|index| self.receivers[index].clone()).unwrap_or_default();
            let (days, hours) = swap.times.texts(self.duty_day);
            PlannedSwap { receiver, days, hours }
        };
        DutyPlan {
            receivers: self.receivers.clone(),
            first_day: self.first_day.to_string(),
            handover: self.duty_day.begin_text(),
            swaps: self.swaps.iter().map(planned).collect(),
            country: self.country.map_or("", |country| country.code).to_owned(),
            selection: self.selection.clone(),
        }
    }

    /// They cover `span` exactly, in the order of time.
    pub fn shifts(&self, span: Range<Time>, zone: &TimeZone) -> Vec<DutyShift> {
        let dates: Vec<Date> = dates_around(&span, zone).collect();
        let assign = |date: &Date| {
            Some(Assignment { span: self.duty_day.on(*date, zone, Point::default())?, receiver: self.turn(*date) })
        };
        let weekly: Vec<_> = dates.iter().filter_map(assign).collect();
        let swapped = self.assignments(&self.swaps, &dates, zone);
        let edges = weekly.iter().chain(&swapped).flat_map(|it| [it.span.start, it.span.end]);
        let begins: BTreeSet<Time> = edges.chain([span.start]).filter(|time| span.contains(time)).collect();

        let mut shifts: Vec<DutyShift> = Vec::new();
        for begin in begins {
            let regular = weekly.iter().find(|it| it.span.contains(&begin)).and_then(|it| it.receiver);
            let on_duty = swapped.iter().rfind(|it| it.span.contains(&begin)).map_or(regular, |it| it.receiver);
            let call_order = self.call_order(on_duty, regular);
            let is_swapped = on_duty != regular;
            if let Some(last) = shifts.last_mut() {
                if last.call_order == call_order && last.is_swapped == is_swapped {
                    continue;
                }
                last.span.end = begin;
            }
            shifts.push(DutyShift { span: begin..span.end, call_order, is_swapped });
        }
        shifts
    }

    /// The times that `swaps` assign on the `dates`, in the order of the swaps.
    fn assignments(&self, swaps: &[Swap], dates: &[Date], zone: &TimeZone) -> Vec<Assignment> {
        let mut assignments = Vec::new();
        for swap in swaps {
            let spans = swap.times.spans(dates, zone, &self.holidays);
            assignments.extend(spans.into_iter().map(|span| Assignment { span, receiver: swap.receiver }));
        }
        assignments
    }

    /// The index of the receiver whose week has `date`. `None` before the first day.
    fn turn(&self, date: Date) -> Option<usize> {
        let week = date.duration_since(self.first_day).as_hours().div_euclid(WEEK_H);
        Some(usize::try_from(week).ok()? % self.receivers.len())
    }

    fn call_order(&self, on_duty: Option<usize>, regular: Option<usize>) -> Vec<String> {
        let Some(first) = on_duty else { return Vec::new() };
        let mut order: Vec<usize> = (first..self.receivers.len()).chain(0..first).collect();
        // A person who has given the duty away is the least likely to answer.
        order[1..].sort_by_key(|index| Some(*index) == regular);
        order.into_iter().map(|index| self.receivers[index].clone()).collect()
    }
}

fn check_receivers(receivers: &[String]) -> Result<(), ScheduleError> {
    check_count("receivers", receivers.len(), RECEIVERS_MAX)?;
    if receivers.is_empty() || receivers.iter().any(String::is_empty) {
        return Err(Mistake::Malformed.of("receivers", "", "name at least one, and leave no name empty"));
    }
    let mut seen = BTreeSet::new();
    match receivers.iter().find(|name| !seen.insert(*name)) {
        Some(name) => Err(malformed("receivers", name, "name each receiver only once")),
        None => Ok(()),
    }
}

fn clock_hours(text: &str) -> Option<Hours> {
    text.parse::<Hours>().ok().filter(|hours| !hours.uses_sun())
}

fn malformed(field: &str, text: &str, advice: &str) -> ScheduleError {
    Mistake::Malformed.of(field, text, format!("`{text}`: {advice}"))
}

#[cfg(test)]
mod tests;
