//! The work orders, alarms or doubts of a replay as CSV. Pure.

use std::io;

use kvarter_actors::TwinRef;
use kvarter_actors::replay::Episode;
use kvarter_import::sheet::{Dialect, Writer};

use super::outcome::Outcome;

const COLUMNS: [&str; 9] = ["begin", "end", "device", "title", "cause", "severity", "readings", "text", "last_text"];

/// Times are the town's, in the form that spreadsheets convert.
pub(super) fn csv(outcome: &Outcome, episodes: &[Episode]) -> io::Result<Vec<u8>> {
    let shown = |time| outcome.local(time).strftime("%F %T").to_string();
    let mut bytes = Vec::new();
    let mut sheet = Writer::new(&mut bytes, Dialect { decimal_comma: outcome.language.decimal_separator() == "," })?;
    COLUMNS.into_iter().try_for_each(|column| sheet.text(column))?;
    sheet.end_row()?;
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
