//! The list of data sets, and the page of each.

use axum::extract::Path;
use kvarter_conventions::time::DAY_MINUTES;
use maud::{Html, html};

use super::table::as_text;
use super::{DataSet, Files, Format, Part};
use crate::{Answer, Page, Visit, entered, icon, rich_text, text};

pub(super) async fn list(visit: Visit) -> Answer {
    let sets = visit.city().all::<DataSet>().await?;
    let mut sorted: Vec<_> = sets.iter().collect();
    sorted.sort_by_key(|set| set.title_in(visit.language).to_lowercase());
    Ok(Page::new(&visit, text!(visit, "portal-data-title")).read_at(sets.read_at).render(html! {
        @if sorted.is_empty() {
            section { p { (text!(visit, "portal-data-none")) } }
        } @else {
            ul.rows {
                @for set in sorted {
                    li { a href=(set.path()) {
                        div.grow {
                            strong { (set.title_in(visit.language)) }
                            p.quiet { (last_update(&visit, set)) }
                        }
                        @if !set.is_fresh(visit.now) { span.warning { (text!(visit, "portal-data-stale")) } }
                        (icon("chevron-right"))
                    } }
                }
            }
            @let turtle = html! { a href="/data/catalog.ttl" translate="no" { "Turtle" } };
            @let json_ld = html! { a href="/data/catalog.jsonld" translate="no" { "JSON-LD" } };
            section { p.quiet { (rich_text!(visit, "portal-data-catalog-links", turtle = turtle, json_ld = json_ld)) } }
        }
    }))
}

pub(super) async fn data_set(visit: Visit, Path(id): Path<String>) -> Answer {
    let set = visit.city().data_set(&id).await?;
    let current = visit.city().published(&set).await;
    let files = if current.is_ok() { visit.city().downloads(&set).await? } else { Vec::new() };
    let title = set.title_in(visit.language);
    let description = entered(visit.language, &set.description, &set.description_da);
    let read_at = current.as_ref().map_or(visit.now, |current| current.read_at);
    Ok(Page::new(&visit, title).subtitle(last_update(&visit, &set)).read_at(read_at).asset("data.css").render(html! {
        section {
            @if !set.is_fresh(visit.now) {
                p.notice { (icon("clock")) (text!(visit, "portal-data-stale-notice")) }
            }
            @if visit.city().has_incomplete_history(&set) {
                p.notice { (icon("database")) (text!(visit, "portal-data-incomplete-notice")) }
            }
            @if description != title { p { (description) } }
            dl.card.facts {
                dt { (text!(visit, "portal-data-publisher")) } dd { (set.publisher) }
                dt { (text!(visit, "portal-data-licence")) } dd { a href=(set.licence) translate="no" { (licence_name(&set.licence)) } }
                dt { (text!(visit, "portal-data-contact")) } dd { a href={ "mailto:" (set.contact) } { (set.contact) } }
                dt { (text!(visit, "portal-data-interval")) } dd { (frequency(&visit, set.interval.as_mins())) }
                @if let Ok(current) = &current { (current_values(&visit, &current.files)) }
            }
        }
        section {
            h2 id="preview" { (text!(visit, "portal-data-preview")) }
            @match &current {
                Ok(current) => (preview(&visit, &current.files)),
                Err(problem) => p { (problem.text(visit.language)) },
            }
            p.quiet { (explanation(&visit, &set)) }
        }
        (downloads(&visit, &set, &files))
    }))
}

fn current_values(visit: &Visit, files: &Files) -> Html {
    let current = files.preview.current_measurements;
    let all = files.preview.measurements;
    html! {
        @if all > 0 {
            dt { (text!(visit, "portal-data-current-values")) }
            dd { (text!(visit, "portal-data-current-count", current = current, all = all)) }
        }
    }
}

fn preview(visit: &Visit, files: &Files) -> Html {
    let table = &files.preview;
    html! {
        div.preview role="region" aria-labelledby="preview" tabindex="0" {
            table {
                thead { tr { @for column in &table.columns {
                    th scope="col" { (column.title(visit.language)) div.quiet translate="no" { (column.name) } }
                } } }
                tbody translate="no" { @for row in &table.rows { tr { @for cell in row { td { (as_text(cell)) } } } } }
            }
        }
        p.quiet { (text!(visit, "portal-data-rows", shown = table.rows.len(), all = files.row_count)) }
    }
}

fn explanation(visit: &Visit, set: &DataSet) -> String {
    if !set.is_counts {
        text!(visit, "portal-data-about-values")
    } else if set.attributes.is_empty() {
        text!(visit, "portal-data-about-daily-counts")
    } else {
        text!(visit, "portal-data-about-hourly-counts")
    }
}

fn downloads(visit: &Visit, set: &DataSet, files: &[(Part, Format)]) -> Html {
    let has = |part: &Part| files.iter().any(|(own, _)| own == part);
    let example = |format: &str| {
        let file = visit.now.strftime(format).to_string();
        html! { a href={ (set.path()) "/" (file) } translate="no" { (file) } }
    };
    html! {
        section {
            @for part in Part::ALL.into_iter().filter(has) {
                @let title = part.title(visit.language);
                h2 { (title) }
                div.files translate="no" { @for format in Format::ALL.into_iter().filter(|format| files.contains(&(part, *format))) {
                    a.button href=(set.file_path(part, format)) aria-label={ (format.title()) ", " (title) } { (format.title()) }
                } }
            }
            @if has(&Part::History) {
                p.quiet { (rich_text!(visit, "portal-data-older-files", month = example("%Y-%m.csv"), day = example("%F.csv"))) }
            }
            h2 { (text!(visit, "portal-data-query")) }
            code.card { "SELECT * FROM '" (visit.portal.url(&set.file_path(Part::Current, Format::Parquet))) "';" }
            a.button href="/data" { (text!(visit, "portal-data-all")) }
        }
    }
}

fn last_update(visit: &Visit, set: &DataSet) -> String {
    match set.updated {
        Some(updated) => text!(visit, "portal-data-updated", moment = visit.moment(updated)),
        None => text!(visit, "portal-data-published", moment = visit.moment(set.issued)),
    }
}

fn frequency(visit: &Visit, minutes: i64) -> String {
    if minutes % DAY_MINUTES == 0 {
        text!(visit, "portal-data-every-days", count = minutes / DAY_MINUTES)
    } else if minutes % 60 == 0 {
        text!(visit, "portal-data-every-hours", count = minutes / 60)
    } else {
        text!(visit, "portal-data-every-minutes", count = minutes)
    }
}

fn licence_name(url: &str) -> &str {
    match url.strip_prefix("http://publications.europa.eu/resource/authority/licence/") {
        Some("CC0") => "CC0 1.0",
        Some("CC_BY_4_0") => "CC BY 4.0",
        _ => url,
    }
}
