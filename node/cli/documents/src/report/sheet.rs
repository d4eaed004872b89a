//! A report as CSV: a row for each service, district and day with data. Pure.
//!
//! Possible and rough gains have columns of their own, so that the sum of a column never mixes them with the others.

use std::io;

use kvarter_import::sheet::{Dialect, Writer};
use kvarter_languages::{Language, text};

use super::gains::{Account, Gain, Report};
use super::words::Words;

const COLUMNS: [&str; 17] = [
    "report-csv-day",
    "report-csv-service",
    "report-csv-district",
    "report-csv-measure",
    "report-csv-unit",
    "report-csv-gain",
    "report-csv-money",
    "report-csv-co2",
    "report-csv-possible-gain",
    "report-csv-possible-money",
    "report-csv-possible-co2",
    "report-csv-price",
    "report-csv-baseline",
    "report-csv-rough-gain",
    "report-csv-rough-money",
    "report-csv-rough-co2",
    "report-csv-rough-possible-gain",
];
/// The completeness follows them.
const INDICATOR_COLUMNS: [&str; 6] = [
    "report-csv-name",
    "report-csv-indicator",
    "report-csv-standard",
    "report-csv-summary",
    "report-csv-unit",
    "report-csv-value",
];

pub fn csv(report: &Report, language: Language, dialect: Dialect) -> io::Result<Vec<u8>> {
    let words = Words { report, language };
    let mut content = Vec::new();
    let mut writer = Writer::new(&mut content, dialect)?;
    COLUMNS.into_iter().try_for_each(|id| writer.text(&text!(language, id, code = &report.currency.code)))?;
    writer.end_row()?;
    for service in &report.services {
        for district in &service.districts {
            let days = report.period.days().zip(&district.days).enumerate();
            for (index, (date, day)) in days.filter(|(_, (_, day))| day.has_data) {
                writer.time(date)?;
                let texts = [words.title(service), &district.name, &words.gain_title(service), &words.unit(service)];
                texts.into_iter().try_for_each(|text| writer.text(text))?;
                let gains = [Account::Achieved, Account::Possible].map(|account| account.gain(day));
                let is_unpriced = gains.into_iter().flatten().any(Gain::has_unpriced_part);
                let (summed, rough) = if service.is_rough() { ([None; 2], gains) } else { (gains, [None; 2]) };
                for number in summed.into_iter().flat_map(numbers) {
                    write_number(&mut writer, number.map(rounded))?;
                }
                write_number(&mut writer, if is_unpriced { service.price } else { None })?;
                writer.text(&words.baselines_on(service, district, index).join(" / "))?;
                let [achieved, possible] = rough;
                for number in numbers(achieved).into_iter().chain([possible.map(|gain| gain.amount)]) {
                    write_number(&mut writer, number.map(rounded))?;
                }
                writer.end_row()?;
            }
        }
    }
    writer.finish()?;
    Ok(content)
}

/// A second file, with a row for each indicator.
pub fn indicators_csv(report: &Report, language: Language, dialect: Dialect) -> io::Result<Vec<u8>> {
    let words = Words { report, language };
    let mut content = Vec::new();
    let mut writer = Writer::new(&mut content, dialect)?;
    let completeness = if report.period.is_year() { "report-csv-year-completeness" } else { "report-csv-completeness" };
    INDICATOR_COLUMNS.into_iter().chain([completeness]).try_for_each(|id| writer.text(&text!(language, id)))?;
    writer.end_row()?;
    for indicator in &report.indicators {
        let attribute = &indicator.attribute;
        let title = language.translated(&attribute.title).unwrap_or(&attribute.name);
        let summary = words.summary(attribute);
        let texts = [attribute.name.as_str(), title, &attribute.standard, &summary, &words.symbol(&attribute.unit)];
        texts.into_iter().try_for_each(|text| writer.text(text))?;
        write_number(&mut writer, indicator.value_in(&report.currency).map(rounded))?;
        writer.number(indicator.completeness)?;
        writer.end_row()?;
    }
    writer.finish()?;
    Ok(content)
}

fn numbers(gain: Option<Gain>) -> [Option<f64>; 3] {
    gain.map_or([None; 3], |gain| [Some(gain.amount), gain.money, gain.co2_kg])
}

fn write_number(writer: &mut Writer<impl io::Write>, number: Option<f64>) -> io::Result<()> {
    match number {
        Some(number) => writer.number(number),
        None => writer.text(""),
    }
}

/// To the three decimals that services report, and without a negative zero.
pub fn rounded(number: f64) -> f64 {
    (number * 1e3).round() / 1e3 + 0.0
}
