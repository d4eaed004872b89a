//! Reports as one HTML file, which needs no script and no network. `timeline` draws the chart.
mod plot;
mod timeline;

use maud::{Html, html};

use super::summary::without_controls;
use super::table::{self, Cell, Table};
use super::{Outcome, Report};

/// A cell of up to this many characters, such as a duration, stays on one line.
const SHORT_CELL: usize = 13;

pub(crate) fn page(reports: &[Report]) -> String {
    let passed = reports.iter().filter(|report| report.outcome == Outcome::Passed).count();
    let title = match reports {
        [report] => format!("{}: {}", report.outcome.title(), report.name),
        _ => format!("{passed} of {} drills passed", reports.len()),
    };
    let body = html! {
        body {
            @if reports.len() != 1 { article { h1 { (title) } (overview(reports)) } }
            @for (index, report) in reports.iter().enumerate() { article id={ "drill-" (index) } { (drill(report)) } }
            @if reports.iter().any(|report| !report.faults.is_empty() || !report.expectations.is_empty()) {
                (definitions())
            }
        }
    };
    without_controls(&kvarter_plots::page("en", &title, include_str!("page/style.css"), &body))
}

fn overview(reports: &[Report]) -> Html {
    html! {
        table.wide {
            thead { tr { th { "drill" } th { "result" } th { "checks" } th { "outage" } th { "recovery" } } }
            @for (index, report) in reports.iter().enumerate() {
                tbody { tr {
                    td data-column="drill" { a href={ "#drill-" (index) } { (report.name) } }
                    td.short data-column="result" { b.badge.(class(report.outcome)) { (report.outcome.title()) } }
                    td data-column="checks" { (report.reason.clone().unwrap_or_else(|| report.tally())) }
                    @for key in ["outage", "recovery"] { (cell(&table::measured(report, key), key)) }
                } }
            }
        }
    }
}

fn class(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Passed => "passed",
        Outcome::Failed => "failed",
        Outcome::NotRun | Outcome::Incomplete => "undecided",
    }
}

fn drill(report: &Report) -> Html {
    html! {
        h1 { (report.name) }
        p.muted { (report.subtitle()) }
        div.verdict.(class(report.outcome)) {
            b { (report.headline()) }
            @for cause in report.causes() { p { (prose(&cause)) } }
        }
        @for note in report.notes.iter().filter(|note| !note.is_empty()) { p.note { b { "Note: " } (prose(note)) } }
        (timeline::timeline(report))
        div.pair { (section(&table::expectations(report))) (section(&table::promises(report))) }
        (section(&table::rules(report)))
        (section(&table::faults(report)))
        (section(&table::links(report)))
        (section(&table::shards(report)))
        @if !report.script.is_empty() || !report.command.is_empty() {
            details {
                summary { @if report.script.is_empty() { "The" } @else { "The script, and the" } " command that repeats this run" }
                @if !report.command.is_empty() { pre { (report.command) } }
                @if !report.script.is_empty() { pre { @for line in report.script.lines() { span { (line) "\n" } } } }
            }
        }
        @if let Some(bytes) = report.runner_memory_bytes {
            p.muted { "The runner's memory peaked at " (bytes.div_ceil(1 << 20)) " MiB." }
        }
    }
}

fn section(table: &Table) -> Html {
    if table.rows.is_empty() {
        return Html::default();
    }
    html! {
        section {
            h2 { (table.title) }
            table.wide[table.columns.len() > 5] {
                thead { tr { @for column in table.columns { th { (column) } } } }
                @for row in &table.rows {
                    tbody {
                        tr { @for (content, column) in row.cells.iter().zip(table.columns) { (cell(content, column)) } }
                        @for detail in &row.details { tr { td.detail.muted colspan=(row.cells.len()) { (prose(detail)) } } }
                    }
                }
            }
        }
    }
}

/// Shows what is between backticks as code, unless one of them has no partner.
fn prose(text: &str) -> Html {
    if !text.matches('`').count().is_multiple_of(2) {
        return html! { (text) };
    }
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index.is_multiple_of(2) { (part) } @else { code { (part) } }
        }
    }
}

fn cell(cell: &Cell, column: &str) -> Html {
    html! {
        td.short[cell.text().chars().count() <= SHORT_CELL] data-column=(column) {
            @match cell {
                Cell::Plain(text) => { (text) }
                Cell::Good(text) => { span.mark.good { "✓ " } (text) }
                Cell::Bad(text) => { b.bad { span.mark { "✗ " } (text) } }
            }
        }
    }
}

fn definitions() -> Html {
    html! {
        footer.muted {
            p { b { "Outage: " } "a write waited for 250 ms or more, and its shard acknowledged none in that time." }
            p {
                b { "Recovery: " } "from the end of a fault until its nodes are back and have caught up, "
                "all shards accept writes, and the readings that were due until its end are acknowledged."
            }
            p {
                b { "Latency " } "counts from the time at which a reading or command was due. "
                "The chart shows the answers of each second, and a gap where none arrived. "
                "Limits apply to the whole run, so a single second may exceed them."
            }
        }
    }
}
