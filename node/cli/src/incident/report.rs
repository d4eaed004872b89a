//! The report on an incident: one HTML page without scripts or other files, for the screen and for A4. Pure.

use kvarter_records::kinds::incident::CLOSED_AT;
use maud::{DOCTYPE, PreEscaped, html};

use super::dossier::Dossier;

/// That of the monthly report, with tables for words instead of numbers.
const STYLE: &str = concat!(
    include_str!("../report/page.css"),
    "table { break-inside: auto; } tr { break-inside: avoid; }\n",
    "th, td { text-align: left; vertical-align: top; white-space: normal; }\n",
    "td:first-child, th:first-child { padding-left: 0; white-space: nowrap; }\n",
);

pub(super) fn html(dossier: &Dossier) -> String {
    let number = dossier.incident.local_name().trim_start_matches("incident-");
    let kicker = format!("{} {number}", dossier.pick("Report on incident", "Rapport om hændelse"));
    let caution = dossier.pick(
        "This report is provisional: the incident is not closed.",
        "Rapporten er foreløbig: hændelsen er ikke afsluttet.",
    );
    let page = html! {
        (DOCTYPE)
        html lang=(dossier.language.code()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (kicker) ": " (dossier.cause()) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                header { p { (kicker) } h1 { (dossier.cause()) } }
                @if !dossier.incident.has(CLOSED_AT) { p.caution { (caution) } }
                table { @for (label, value) in dossier.facts() { tr { th scope="row" { (label) } td { (value) } } } }
                @for section in dossier.sections() {
                    h2 { (section.title) }
                    table {
                        thead { tr { @for title in section.heading { th scope="col" { (title) } } } }
                        tbody { @for row in section.rows { tr { @for cell in row { td { (cell) } } } } }
                    }
                }
            }
        }
    };
    page.into_string()
}
