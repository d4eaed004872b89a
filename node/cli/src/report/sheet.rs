//! A report as CSV: a row for each service, district and day with data. Pure.
//!
//! Possible gains have columns of their own, so that the sum of a column never mixes them with achieved ones.

use std::io;

use kvarter_import::sheet::{Dialect, Writer};

use super::gains::{Account, Gain, Report};
use super::indicators::is_total;
use super::words::Words;
use crate::language::{Language, say};

pub(super) fn csv(report: &Report, language: Language, dialect: Dialect) -> io::Result<Vec<u8>> {
    let words = Words { report, language };
    let mut content = Vec::new();
    let mut writer = Writer::new(&mut content, dialect)?;
    headings(words).iter().try_for_each(|heading| writer.text(heading))?;
    writer.end_row()?;
    for service in &report.services {
        for district in &service.districts {
            for (date, day) in report.month.days().zip(&district.days).filter(|(_, day)| day.has_data) {
                writer.time(date)?;
                let texts = [words.title(service), &district.name, words.gain_title(service), words.unit(service)];
                texts.into_iter().try_for_each(|text| writer.text(text))?;
                let gains = [Account::Achieved, Account::Possible].map(|account| day.gain(account));
                let is_unpriced = gains.into_iter().flatten().any(Gain::has_unpriced_part);
                for figure in gains.into_iter().flat_map(figures) {
                    write_figure(&mut writer, figure.map(rounded))?;
                }
                write_figure(&mut writer, if is_unpriced { service.price } else { None })?;
                writer.text(words.baseline(service))?;
                writer.end_row()?;
            }
        }
    }
    writer.finish()?;
    Ok(content)
}

/// A second file, with a row for each indicator.
pub(super) fn indicators_csv(report: &Report, language: Language, dialect: Dialect) -> io::Result<Vec<u8>> {
    let words = Words { report, language };
    let mut content = Vec::new();
    let mut writer = Writer::new(&mut content, dialect)?;
    let headings = words.pick(
        ["name", "indicator", "standard", "summary", "unit", "value", "completeness of the month (%)"],
        ["navn", "nøgletal", "standard", "opgørelse", "enhed", "værdi", "datadækning for måneden (%)"],
    );
    headings.into_iter().try_for_each(|heading| writer.text(heading))?;
    writer.end_row()?;
    for indicator in &report.indicators {
        let attribute = &indicator.attribute;
        let title = words.translated(&attribute.title).unwrap_or(&attribute.name);
        let summary = if is_total(attribute) { words.pick("total", "i alt") } else { words.pick("mean", "gennemsnit") };
        let texts = [attribute.name.as_str(), title, &attribute.standard, summary, words.symbol(&attribute.unit)];
        texts.into_iter().try_for_each(|text| writer.text(text))?;
        write_figure(&mut writer, indicator.value_in(&report.currency).map(rounded))?;
        writer.number(indicator.completeness)?;
        writer.end_row()?;
    }
    writer.finish()?;
    Ok(content)
}

fn headings(words: Words<'_>) -> [String; 13] {
    let code = &words.report.currency.code;
    [
        say!(words, "day", "dato"),
        say!(words, "service", "tjeneste"),
        say!(words, "district", "distrikt"),
        say!(words, "measure", "måltal"),
        say!(words, "unit", "enhed"),
        say!(words, "estimated gain", "skønnet gevinst"),
        say!(words, "estimated money ({code})", "skønnet beløb ({code})"),
        say!(words, "estimated CO2 (kg)", "skønnet CO2 (kg)"),
        say!(words, "possible gain", "mulig gevinst"),
        say!(words, "possible money ({code})", "muligt beløb ({code})"),
        say!(words, "possible CO2 (kg)", "mulig CO2 (kg)"),
        say!(words, "assumed price ({code})", "antaget pris ({code})"),
        say!(words, "compared with", "sammenlignet med"),
    ]
}

fn figures(gain: Option<Gain>) -> [Option<f64>; 3] {
    gain.map_or([None; 3], |gain| [Some(gain.amount), gain.money, gain.co2_kg])
}

fn write_figure(writer: &mut Writer<impl io::Write>, figure: Option<f64>) -> io::Result<()> {
    match figure {
        Some(figure) => writer.number(figure),
        None => writer.text(""),
    }
}

/// To the three decimals that services report, and without a negative zero.
pub(super) fn rounded(number: f64) -> f64 {
    (number * 1e3).round() / 1e3 + 0.0
}
