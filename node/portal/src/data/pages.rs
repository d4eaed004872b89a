//! The list of data sets, and the page of each.

use axum::extract::Path;
use maud::{Markup, html};

use super::table::as_text;
use super::{DataSet, Files, Format, Part};
use crate::{Answer, Page, Visit, icon, say};

pub(super) async fn list(visit: Visit) -> Answer {
    let sets = visit.city().all::<DataSet>().await?;
    let mut sorted: Vec<_> = sets.iter().collect();
    sorted.sort_by_key(|set| visit.pick(&set.title, &set.title_da).to_lowercase());
    Ok(Page::new(&visit, visit.pick("Open data", "Åbne data")).read_at(sets.read_at).render(html! {
        @if sorted.is_empty() {
            section { p { (visit.pick("The town has not published any data yet.", "Kommunen har endnu ikke udgivet data.")) } }
        } @else {
            ul.rows {
                @for set in sorted {
                    li { a href=(set.path()) {
                        div.grow {
                            strong { (visit.pick(&set.title, &set.title_da)) }
                            p.quiet { (last_update(&visit, set)) }
                        }
                        @if !set.is_fresh(visit.now) { span.warning { (visit.pick("Out of date", "Forældet")) } }
                        (icon("chevron-right"))
                    } }
                }
            }
            section { p.quiet {
                (visit.pick("The catalogue for other portals (DCAT-AP): ", "Kataloget til andre portaler (DCAT-AP): "))
                a href="/data/catalog.ttl" { "Turtle" } ", " a href="/data/catalog.jsonld" { "JSON-LD" }
            } }
        }
    }))
}

pub(super) async fn data_set(visit: Visit, Path(id): Path<String>) -> Answer {
    let set = visit.city().data_set(&id).await?;
    let current = visit.city().published(&set).await;
    let title = visit.pick(&set.title, &set.title_da);
    let description = visit.pick(&set.description, &set.description_da);
    let read_at = current.as_ref().map_or(visit.now, |current| current.read_at);
    Ok(Page::new(&visit, title).subtitle(last_update(&visit, &set)).read_at(read_at).asset("data.css").render(html! {
        section {
            @if !set.is_fresh(visit.now) {
                p.notice { (icon("clock")) (visit.pick(
                    "This data set is out of date: new data have not arrived as promised.",
                    "Datasættet er forældet: Der er ikke kommet nye data som lovet.",
                )) }
            }
            @if description != title { p { (description) } }
            dl.card.facts {
                dt { (visit.pick("Publisher", "Udgiver")) } dd { (set.publisher) }
                dt { (visit.pick("Licence", "Licens")) } dd { a href=(set.licence) { (licence_name(&set.licence)) } }
                dt { (visit.pick("Contact", "Kontakt")) } dd { a href={ "mailto:" (set.contact) } { (set.contact) } }
                dt { (visit.pick("New data", "Nye data")) } dd { (frequency(&visit, set.interval.as_mins())) }
                @if let Ok(current) = &current { (current_values(&visit, &current.files)) }
            }
        }
        section {
            h2 id="preview" { (visit.pick("Preview", "Uddrag")) }
            @match &current {
                Ok(current) => (preview(&visit, &current.files)),
                Err(problem) => p { (problem.text(visit.language)) },
            }
            p.quiet { (explanation(&visit, &set)) }
        }
        (downloads(&visit, &set))
    }))
}

fn current_values(visit: &Visit, files: &Files) -> Markup {
    let current = files.preview.current_measurements;
    let all = files.preview.measurements;
    html! {
        @if all > 0 {
            dt { (visit.pick("Current values", "Aktuelle værdier")) }
            dd { (say!(visit, "{current} of {all}", "{current} af {all}")) }
        }
    }
}

fn preview(visit: &Visit, files: &Files) -> Markup {
    let table = &files.preview;
    let shown = table.rows.len();
    let all = files.row_count;
    html! {
        div.preview role="region" aria-labelledby="preview" tabindex="0" {
            table {
                thead { tr { @for column in &table.columns {
                    th scope="col" { (visit.pick(&column.english, &column.danish)) div.quiet { (column.name) } }
                } } }
                tbody { @for row in &table.rows { tr { @for cell in row { td { (as_text(cell)) } } } } }
            }
        }
        p.quiet { (say!(visit, "Rows: {shown} of {all}. Times are in UTC.", "Rækker: {shown} af {all}. Tider er i UTC.")) }
    }
}

fn explanation(visit: &Visit, set: &DataSet) -> String {
    if !set.is_counts {
        let english = "A value is left empty if it is too old or doubtful. Its quality says why.";
        return visit
            .pick(english, "En værdi er udeladt, hvis den er for gammel eller tvivlsom. Kvaliteten viser hvorfor.")
            .to_owned();
    }
    let what = if set.attributes.is_empty() {
        visit.pick("new cases in each day", "nye sager pr. døgn")
    } else {
        visit.pick("devices in use, once an hour", "enheder i brug, én gang i timen")
    };
    let when = if set.attributes.is_empty() {
        visit.pick(
            "A day's counts appear about 15 minutes after midnight UTC.",
            "Døgnets tal vises cirka 15 minutter efter midnat UTC.",
        )
    } else {
        visit.pick("Each count appears about 15 minutes later.", "Hver optælling vises cirka 15 minutter senere.")
    };
    say!(
        visit,
        "These data concern people, so they only count {what}. {when} Districts with fewer than five are left out, and sometimes the next smallest.",
        "Disse data vedrører personer og tæller derfor kun {what}. {when} Distrikter med under fem er udeladt, og nogle gange de næstmindste."
    )
}

fn downloads(visit: &Visit, set: &DataSet) -> Markup {
    let month = visit.now.strftime("%Y-%m.csv").to_string();
    let day = visit.now.strftime("%F.csv").to_string();
    html! {
        section {
            @for part in Part::ALL {
                @let title = part.title(visit.language);
                h2 { (title) }
                div.files { @for format in Format::ALL {
                    a.button href=(set.file_path(part, format)) aria-label={ (format.title()) ", " (title) } { (format.title()) }
                } }
            }
            p.quiet {
                (visit.pick("Each month and day has its own files, such as ", "Hver måned og dag har sine egne filer, for eksempel "))
                a href={ (set.path()) "/" (month) } { (month) } (visit.pick(" and ", " og "))
                a href={ (set.path()) "/" (day) } { (day) } "."
            }
            h2 { (visit.pick("In DuckDB", "I DuckDB")) }
            code.card { "SELECT * FROM '" (visit.portal.url(&set.file_path(Part::Current, Format::Parquet))) "';" }
            a.button href="/data" { (visit.pick("All data sets", "Alle datasæt")) }
        }
    }
}

fn last_update(visit: &Visit, set: &DataSet) -> String {
    let moment = visit.moment(set.updated.unwrap_or(set.issued));
    match set.updated {
        Some(_) => say!(visit, "Updated {moment}", "Opdateret {moment}"),
        None => say!(visit, "Published {moment}", "Udgivet {moment}"),
    }
}

fn frequency(visit: &Visit, minutes: i64) -> String {
    let (count, english, danish) = match minutes {
        _ if minutes % 1_440 == 0 => (minutes / 1_440, "day", ("Hver", "dag")),
        _ if minutes % 60 == 0 => (minutes / 60, "hour", ("Hver", "time")),
        _ => (minutes, "minute", ("Hvert", "minut")),
    };
    let (every, unit) = danish;
    if count == 1 {
        say!(visit, "Every {english}", "{every} {unit}")
    } else {
        say!(visit, "Every {count} {english}s", "{every} {count}. {unit}")
    }
}

fn licence_name(url: &str) -> &str {
    match url.strip_prefix("http://publications.europa.eu/resource/authority/licence/") {
        Some("CC0") => "CC0 1.0",
        Some("CC_BY_4_0") => "CC BY 4.0",
        _ => url,
    }
}
