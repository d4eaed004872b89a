//! The work orders, alarms, doubts or advice of a replay as CSV. Pure.

use std::io;

use kvarter_actors::TwinRef;
use kvarter_actors::replay::Episode;
use kvarter_control::Time;
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_import::value::display;
use kvarter_records::conversion::value;

use super::outcome::Outcome;

const COLUMNS: [&str; 9] = ["begin", "end", "device", "title", "cause", "severity", "readings", "text", "last_text"];

pub(super) fn csv(outcome: &Outcome, episodes: &[Episode]) -> io::Result<Vec<u8>> {
    let shown = |time| shown(outcome, time);
    let mut bytes = Vec::new();
    let mut sheet = begin(outcome, &mut bytes, &COLUMNS)?;
    for episode in episodes {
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
            sheet.text(&outcome.sentences(&episode.device).translate(&episode.text))?;
        }
        sheet.text(&outcome.sentences(&episode.device).translate(&episode.last_text))?;
        sheet.end_row()?;
    }
    sheet.finish()?;
    Ok(bytes)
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

fn begin<'a>(outcome: &Outcome, bytes: &'a mut Vec<u8>, columns: &[&str]) -> io::Result<Writer<&'a mut Vec<u8>>> {
    let mut sheet = Writer::new(bytes, Dialect { decimal_comma: outcome.language.decimal_separator() == "," })?;
    columns.iter().try_for_each(|column| sheet.text(column))?;
    sheet.end_row()?;
    Ok(sheet)
}

/// The town's time, in the form that spreadsheets convert.
fn shown(outcome: &Outcome, time: Time) -> String {
    outcome.local(time).strftime("%F %T").to_string()
}
