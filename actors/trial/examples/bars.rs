//! Measures the statistics of trials on a recorded series, and prints the rows of a Markdown table.
//!
//! ```text
//! cargo run --release -p kvarter-trial --example bars -- FILE.csv ZONE [DAYS [SETTLING+MEASURED]...]
//! ```
//!
//! After its header, the file has a row for each hour: its end (`2026-01-05T13:00:00Z`), its use, and optionally the
//! outdoor temperature. The defaults are 56 days, and the blocks `0+1` and `1+2`. Each cell has three values: for the
//! plain series, with a step, and with gaps. All but the width are percent.
#![expect(clippy::print_stdout, reason = "the table is its output")]

use std::error::Error;
use std::path::Path;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_trial::test_harness::{Bars, Recording, Variant, plan};
use kvarter_trial::{MeterHistory, Sample};

const USAGE: &str = "usage: bars FILE.csv ZONE [DAYS [SETTLING+MEASURED]...]";
const TRIALS: u32 = 400;

/// Before each trial, for its announcement.
const HISTORY_DAYS: u32 = 30;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [file, zone, rest @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let recording = read(file, TimeZone::get(zone)?)?;
    let days: u16 = rest.first().map_or(Ok(56), |days| days.parse())?;
    let given: Vec<&str> = rest.iter().skip(1).map(String::as_str).collect();
    let name = Path::new(file).file_stem().unwrap_or_default().display();
    println!(
        "| series | days | block | false claims | covered | found | width | announced | too few pairs | not announced |"
    );
    println!("|---|---|---|---|---|---|---|---|---|---|");
    for block in if given.is_empty() { vec!["0+1", "1+2"] } else { given } {
        let (settling, measured) = block.split_once('+').ok_or(USAGE)?;
        let mut plan = plan(settling.parse()?, measured.parse()?, 0);
        plan.pairs = u16::try_from(u32::from(days) / (2 * plan.block_days()).max(1))?;
        plan.check()?;
        let variants = [Variant::Plain, Variant::Step, Variant::Gaps].into_iter();
        let all: Option<Vec<Bars>> = variants.map(|variant| recording.bars(&plan, variant, TRIALS)).collect();
        println!("| {name} | {days} | {block} | {} |", cells(&all.ok_or("the series is shorter than a trial")?));
    }
    Ok(())
}

fn cells(variants: &[Bars]) -> String {
    let cell = |value: fn(&Bars) -> Option<f64>, scale: f64, decimals: usize| {
        let shown = |bars: &Bars| value(bars).map_or("-".to_owned(), |value| format!("{:.decimals$}", scale * value));
        variants.iter().map(shown).collect::<Vec<_>>().join(" / ")
    };
    let cells = [
        cell(|bars| bars.false_claims, 100.0, 1),
        cell(|bars| bars.coverage, 100.0, 1),
        cell(|bars| bars.power, 100.0, 0),
        cell(|bars| bars.width, 1.0, 2),
        cell(|bars| bars.announced_percent, 1.0, 0),
        cell(|bars| bars.too_few, 100.0, 0),
        cell(|bars| bars.unannounced, 100.0, 0),
    ];
    cells.join(" | ")
}

fn read(file: &str, zone: TimeZone) -> Result<Recording, Box<dyn Error>> {
    let mut recording =
        Recording { uses: Vec::new(), surroundings: MeterHistory::default(), zone, history_days: HISTORY_DAYS };
    for (index, row) in std::fs::read_to_string(file)?.lines().enumerate().skip(1) {
        add_row(&mut recording, row).map_err(|error| format!("{file}, line {}: {error}", index + 1))?;
    }
    Ok(recording)
}

fn add_row(recording: &mut Recording, row: &str) -> Result<(), Box<dyn Error>> {
    let mut cells = row.split(',').map(str::trim);
    let time = Time(cells.next().unwrap_or_default().parse::<Timestamp>()?.as_microsecond());
    let value: f64 = cells.next().unwrap_or_default().parse()?;
    if value < 0.0 || recording.uses.last().is_some_and(|last| last.time >= time) {
        return Err("times must rise, and a use cannot be negative".into());
    }
    recording.uses.push(Sample { time, value });
    if let Some(temperature) = cells.next().filter(|cell| !cell.is_empty()) {
        recording.surroundings.temperatures.push(Sample { time, value: temperature.parse()? });
    }
    Ok(())
}
