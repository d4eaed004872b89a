//! The report on an incident: one HTML page without scripts or other files, for the screen and for A4. Pure.

use kvarter_languages::text;
use kvarter_records::kinds::incident::CLOSED_AT;
use maud::html;

use super::IncidentReport;

/// That of the monthly report, with tables for words instead of numbers.
const STYLE: &str = concat!(
    include_str!("../report/page.css"),
    "table { break-inside: auto; } tr { break-inside: avoid; }\n",
    "th, td { text-align: left; vertical-align: top; white-space: normal; }\n",
    "td:first-child, th:first-child { padding-left: 0; white-space: nowrap; }\n",
);

pub fn html(report: &IncidentReport) -> String {
    let number = report.incident.local_name().trim_start_matches("incident-");
    let kicker = text!(report.language, "incident-title", number = number);
    let caution = text!(report.language, "incident-provisional");
    let body = html! {
        body {
            header { p { (kicker) } h1 { (report.cause()) } }
            @if !report.incident.has(CLOSED_AT) { p.caution { (caution) } }
            table { @for (label, value) in report.facts() { tr { th scope="row" { (label) } td { (value) } } } }
            @for section in report.sections() {
                h2 { (section.title) }
                table {
                    thead { tr { @for title in section.heading { th scope="col" { (title) } } } }
                    tbody { @for row in section.rows { tr { @for cell in row { td { (cell) } } } } }
                }
            }
        }
    };
    kvarter_plots::page(report.language.code(), &format!("{kicker}: {}", report.cause()), STYLE, &body)
}
