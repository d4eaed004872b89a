//! The work orders, alarms, doubts, forecast errors or advice of a replay as CSV. Pure.

use std::io;

use kvarter_actors::TwinRef;
use kvarter_actors::replay::{Episode, ForecastScore, Journal, ScoredForecast};
use kvarter_control::Time;
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_import::value::display;
use kvarter_records::conversion::value;

use super::forecasts::{self, Wording};
use super::orders;
use super::outcome::Outcome;

const COLUMNS: [&str; 9] = ["begin", "end", "device", "title", "cause", "severity", "readings", "text", "last_text"];

/// Work orders have these after [`COLUMNS`].
const STAKE_COLUMNS: [&str; 3] = ["rank", "water_lost_m3", "energy_lost_kwh"];

const FORECAST_COLUMNS: [&str; 8] =
    ["forecast", "minutes_ahead", "unit", "device", "title", "month", "cases", "cases_without_forecast"];
/// Forecasts have these after [`FORECAST_COLUMNS`].
const ERROR_COLUMNS: [&str; 6] = ["error", "bias", "plain_error", "plain_bias", "naive_error", "naive_bias"];

type Sheet<'a> = Writer<&'a mut Vec<u8>>;

/// The files of work orders, alarms, doubts and forecasts.
pub(super) fn all(outcome: &Outcome) -> io::Result<[Vec<u8>; 4]> {
    let Journal { alarms, doubts, .. } = &outcome.journal;
    Ok([orders_csv(outcome)?, episodes_csv(outcome, alarms)?, episodes_csv(outcome, doubts)?, forecasts_csv(outcome)?])
}

fn episodes_csv(outcome: &Outcome, episodes: &[Episode]) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut sheet = begin(outcome, &mut bytes, &COLUMNS)?;
    for episode in episodes {
        write_episode(&mut sheet, outcome, episode)?;
        sheet.end_row()?;
    }
    sheet.finish()?;
    Ok(bytes)
}

/// The rows are in the order of time, like those of the other files.
fn orders_csv(outcome: &Outcome) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut sheet = begin(outcome, &mut bytes, &[&COLUMNS[..], &STAKE_COLUMNS[..]].concat())?;
    let mut ranked = orders::ranked(outcome);
    ranked.sort_by_key(|(_, order)| order.begin);
    for (rank, order) in ranked {
        write_episode(&mut sheet, outcome, order)?;
        sheet.number(rank)?;
        write_amount(&mut sheet, order.water_lost_m3)?;
        write_amount(&mut sheet, order.energy_lost_kwh)?;
        sheet.end_row()?;
    }
    sheet.finish()?;
    Ok(bytes)
}

/// The totals come first, then the same cases by device, and then by month.
fn forecasts_csv(outcome: &Outcome) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut sheet = begin(outcome, &mut bytes, &[&FORECAST_COLUMNS[..], &ERROR_COLUMNS[..]].concat())?;
    for (forecast, score) in forecasts::totals(outcome) {
        write_score(&mut sheet, forecast, None, "", score)?;
    }
    for ((forecast, device), score) in forecasts::sums(outcome, |part| (part.forecast, part.device)) {
        write_score(&mut sheet, forecast, outcome.twins.device(device), "", score)?;
    }
    for ((forecast, month), score) in forecasts::sums(outcome, |part| (part.forecast, part.month)) {
        write_score(&mut sheet, forecast, None, &month.strftime("%Y-%m").to_string(), score)?;
    }
    sheet.finish()?;
    Ok(bytes)
}

fn write_episode(sheet: &mut Sheet<'_>, outcome: &Outcome, episode: &Episode) -> io::Result<()> {
    let shown = |time| shown(outcome, time);
    sheet.time(shown(episode.begin))?;
    sheet.time(episode.end.map(shown).unwrap_or_default())?;
    sheet.text(&episode.device)?;
    sheet.text(outcome.twins.device_named(&episode.device).and_then(TwinRef::title).unwrap_or_default())?;
    sheet.text(&episode.cause)?;
    sheet.text(&episode.severity)?;
    if episode.readings > 0 {
        sheet.number(episode.readings)?;
        sheet.number(&episode.text)?;
    } else {
        sheet.text("")?;
        sheet.text(&outcome.description(episode))?;
    }
    sheet.text(&outcome.sentences(&episode.device).translate(&episode.last_text))
}

fn write_score(
    sheet: &mut Sheet<'_>,
    forecast: ScoredForecast,
    device: Option<TwinRef<'_>>,
    month: &str,
    score: ForecastScore,
) -> io::Result<()> {
    let wording = Wording::of(forecast.subject);
    sheet.text(wording.name)?;
    sheet.number(forecast.minutes_ahead)?;
    sheet.text(wording.unit)?;
    sheet.text(device.map_or("", TwinRef::name))?;
    sheet.text(device.and_then(TwinRef::title).unwrap_or_default())?;
    sheet.time(month)?;
    sheet.number(score.cases)?;
    sheet.number(score.unanswered)?;
    for error in score.means().map_or([None; 3], |means| means.map(Some)) {
        write_amount(sheet, error.map(|error| error.absolute))?;
        write_amount(sheet, error.map(|error| error.bias))?;
    }
    sheet.end_row()
}

fn write_amount(sheet: &mut Sheet<'_>, amount: Option<f64>) -> io::Result<()> {
    sheet.number(amount.map(|amount| format!("{amount:.2}")).unwrap_or_default())
}

pub(super) fn advice_csv(outcome: &Outcome) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut sheet = begin(outcome, &mut bytes, &["time", "device", "attribute", "value", "reason"])?;
    for advice in &outcome.journal.advice {
        sheet.time(shown(outcome, advice.time))?;
        sheet.text(&advice.device)?;
        sheet.text(&advice.attribute)?;
        match advice.value.as_ref().number() {
            Some(number) => sheet.number(number)?,
            None => sheet.text(&display(Some(&value::to_public(advice.value.to_message()))))?,
        }
        sheet.text(&outcome.reason_sentence(&advice.reason).unwrap_or_default())?;
        sheet.end_row()?;
    }
    sheet.finish()?;
    Ok(bytes)
}

fn begin<'a>(outcome: &Outcome, bytes: &'a mut Vec<u8>, columns: &[&str]) -> io::Result<Sheet<'a>> {
    let mut sheet = Writer::new(bytes, Dialect { decimal_comma: outcome.language.decimal_separator() == "," })?;
    columns.iter().try_for_each(|column| sheet.text(column))?;
    sheet.end_row()?;
    Ok(sheet)
}

/// The town's time, in the form that spreadsheets convert.
fn shown(outcome: &Outcome, time: Time) -> String {
    outcome.local(time).strftime("%F %T").to_string()
}
