//! The report on an incident: one HTML page without scripts or other files, for the screen and for A4. Pure.

use kvarter_languages::text;
use kvarter_records::kinds::incident::CLOSED_AT;
use maud::{DOCTYPE, PreEscaped, html};

use super::Dossier;

/// That of the monthly report, with tables for words instead of numbers.
const STYLE: &str = concat!(
    include_str!("../report/page.css"),
    "table { break-inside: auto; } tr { break-inside: avoid; }\n",
    "th, td { text-align: left; vertical-align: top; white-space: normal; }\n",
    "td:first-child, th:first-child { padding-left: 0; white-space: nowrap; }\n",
);

pub fn html(dossier: &Dossier) -> String {
    let number = dossier.incident.local_name().trim_start_matches("incident-");
    let kicker = text!(dossier.language, "incident-title", number = number);
    let caution = text!(dossier.language, "incident-provisional");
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
