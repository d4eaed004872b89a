//! The page of one report. With the `key` of its own link, its author also sees, erases and reopens it.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Value};
use kvarter_records::Record;
use kvarter_records::kinds::report;
use kvarter_records::report::form_fields;
use maud::{Html, html};

use super::catalog::{Catalog, icon_of};
use super::intake::{self, Comment, DESCRIPTION_CHARACTERS_MAX};
use super::record::{self, Account, Report};
use super::{danger, followers, photos, secret};
use crate::{Answer, Form, Map, Mark, Page, Problem, Tone, Visit, dotted, icon, rich_text, text};

const MAP_WIDTH_M: f64 = 400.0;

pub(super) async fn page(visit: Visit, Path(id): Path<String>) -> Answer {
    let (report, catalog) = tokio::try_join!(Report::find(&visit, &id), Catalog::read(visit.city(), visit.language))?;
    let key = own_key(&visit, &report);
    let mut account = report.public.clone();
    if let Some(key) = key
        && let Ok(twin) = record::twin(&visit, &id).await
        && let Some(twin) = &*twin
    {
        account = Account::of(&Record::of(twin), &id, &photos::secrets(key, report.photo_ids.len()));
        let filled =
            |(field, title): (&Attribute, &str)| Some((title.to_owned(), twin.value(&field.name)?.text()?.to_owned()));
        account.fields = catalog.fields().into_iter().filter_map(filled).collect();
    }
    let map = match report.place {
        Some(place) => {
            let map = Map::around(place, MAP_WIDTH_M).mark(place, Mark::Icon(icon_of(&report.category)), Tone::Accent);
            map.render(&visit, &text!(visit, "portal-map-of-place")).await
        }
        None => html! {},
    };
    let may_have_text = account != Account::default() || report.updates.iter().any(|update| update.event == "reopened");
    let subtitle = dotted(&[&report.street, &text!(visit, "portal-report-number", id = &id)]);
    let page = Page::new(&visit, catalog.title(&report.category)).subtitle(subtitle).asset("report.css");
    // The parts are always the same, so that an update of one leaves the forms in the others alone.
    Ok(page.read_at(report.read_at).live().render(html! {
        section {
            @if key.is_some() && report.is_open() {
                @if visit.portal.danger_words.are_in(&account.description) {
                    p.notice.alarm role="alert" { (danger::advice(&visit)) }
                }
                h2 { (text!(visit, "portal-report-thanks")) }
            }
            div.card id="summary" {
                (summary(&visit, &catalog, &report))
                @if !report.answer.is_empty() { p.written { (report.answer) } }
            }
            @if let Some(key) = key { (own_link(&visit, &report, key)) }
        }
        section { @if report.is_open() { (following(&visit, key.is_some())) } }
        (map)
        section { (written(&visit, &report, &account)) }
        section { (history(&visit, &catalog, &report)) }
        section { @if key.is_some() && report.can_be_reopened() { (reopening(&visit)) } }
        section { @if key.is_some() && may_have_text { (erasing(&visit)) } }
    }))
}

pub(super) async fn act(visit: Visit, Path(id): Path<String>, form: Form) -> Answer {
    let report = Report::find(&visit, &id).await?;
    let mut mail = "";
    match form.text("action") {
        "follow" => {
            let email = followers::address(&visit, form.text("email"))?;
            intake::admit(&visit, false).await?;
            followers::subscribe(&visit, &report.id, &email, own_key(&visit, &report).is_some()).await?;
            mail = "asked";
        }
        _ if own_key(&visit, &report).is_none() => {
            return Err(Problem::Forbidden(text!(visit, "portal-report-needs-link")));
        }
        "reopen" if report.can_be_reopened() => {
            let key = &comment_key(&report, report.updated_at());
            let comment =
                Comment { key, is_trusted: false, text: form.text("description"), claim: "unsolved", reopens: true };
            comment.store(&visit, &report).await?;
        }
        "reopen" => {}
        "erase" => erase(&visit, &report).await?,
        _ => return Err(Problem::NotFound),
    }
    Ok(Redirect::to(&(report.path() + &visit.query.with(&[("mail", mail)]))).into_response())
}

fn own_key<'a>(visit: &'a Visit, report: &Report) -> Option<&'a str> {
    visit.query.get("key").filter(|key| secret::digest([key]) == report.key_digest)
}

/// The author can comment once after each update.
fn comment_key(report: &Report, updated_at: Timestamp) -> String {
    secret::digest([&report.key_digest, &updated_at.to_string()])
}

async fn erase(visit: &Visit, report: &Report) -> Result<(), Problem> {
    let twin = record::twin(visit, &report.id).await?;
    let twin = (*twin).as_ref().ok_or(Problem::NotFound)?;
    // Open ones count too: a report that staff close can be reopened before the service has added that update.
    for update in &report.updates {
        Comment::erase(visit, report, &comment_key(report, update.time)).await?;
    }
    let kinds = visit.city().kinds().await?;
    let mut names =
        [report::DESCRIPTION, report::ADDRESS, report::PHOTOS, report::PHOTO_LINKS].map(|it| it.key.name).to_vec();
    names.extend(form_fields(kinds.iter()).into_iter().map(|field| field.name.as_str()));
    if names.iter().any(|name| twin.value(name).is_some()) {
        let cleared: Vec<_> = names.into_iter().map(|name| (name, Value::default())).collect();
        visit.city().patch(twin, cleared).await?;
    }
    photos::delete(visit, report).await
}

pub(super) fn reported_by_device(visit: &Visit, category: &str, since: Timestamp) -> String {
    text!(visit, "portal-report-told-by-device", category = category, moment = visit.moment(since))
}

/// The status, the promise, and since when the town knows.
pub(super) fn summary(visit: &Visit, catalog: &Catalog, report: &Report) -> Html {
    let promise = match report.expected_by.map(|time| visit.day(time)) {
        Some(day) => text!(visit, "portal-report-expected", day = day),
        None if report.updates.is_empty() => text!(visit, "portal-report-date-soon"),
        None => text!(visit, "portal-report-no-date"),
    };
    let symbol = match &*report.status {
        "done" => "circle-check",
        "forwarded" => "send",
        "dismissed" | "rejected" => "circle-x",
        _ => "check",
    };
    html! {
        p.fact.status.good[report.status == "done"] { (icon(symbol)) (catalog.status(report)) }
        @if report.is_open() { p.fact { (icon("calendar-clock")) (promise) } }
        p.quiet {
            @if let Some(since) = report.known_since { (reported_by_device(visit, &report.category, since)) " " }
            (text!(visit, "portal-report-reported", moment = visit.moment(report.reported_at)))
        }
    }
}

fn own_link(visit: &Visit, report: &Report, key: &str) -> Html {
    let own = html! { a href={ (report.path()) "?key=" (key) } { (text!(visit, "portal-report-own-link")) } };
    let public = html! { a href=(report.path()) { (text!(visit, "portal-report-public-link")) } };
    html! { p.quiet { (rich_text!(visit, "portal-report-links", own = own, public = public)) } }
}

fn following(visit: &Visit, is_own: bool) -> Html {
    html! {
        @if visit.portal.mail.is_none() {
            @if !is_own { p.quiet { (text!(visit, "portal-report-bookmark")) } }
        } @else if visit.query.get("mail").is_some() {
            p.notice { (icon("inbox")) (text!(visit, "portal-follow-asked")) }
        } @else {
            form.card method="post" {
                (followers::field(visit, "", true))
                button.primary name="action" value="follow" { (text!(visit, "portal-follow")) }
            }
        }
    }
}

fn written(visit: &Visit, report: &Report, account: &Account) -> Html {
    html! {
        @if *account != Account::default() {
            h2 { (text!(visit, "portal-report-text-title")) }
            @for text in [&account.description, &account.address] { @if !text.is_empty() { p.written { (text) } } }
            @for (title, text) in &account.fields { p.written { strong { (title) } br; (text) } }
            @for path in &account.photo_paths { img.photo src=(path) alt=(text!(visit, "portal-report-photo")); }
            @if !report.is_published { p.quiet { (text!(visit, "portal-report-private")) } }
        }
    }
}

fn history(visit: &Visit, catalog: &Catalog, report: &Report) -> Html {
    html! {
        @if !report.updates.is_empty() {
            h2 { (text!(visit, "portal-report-history")) }
            ol.history reversed {
                @for update in report.updates.iter().rev() {
                    li { p.written { (catalog.update(report, update, &visit.zone)) } p.quiet { (visit.moment(update.time)) } }
                }
            }
        }
    }
}

fn reopening(visit: &Visit) -> Html {
    html! {
        form.card method="post" {
            label {
                (text!(visit, "portal-report-reopen-question"))
                textarea name="description" rows="2" maxlength=(DESCRIPTION_CHARACTERS_MAX) required {}
            }
            button name="action" value="reopen" { (text!(visit, "portal-report-reopen")) }
        }
    }
}

fn erasing(visit: &Visit) -> Html {
    html! {
        form.card method="post" {
            label.fact {
                input type="checkbox" required;
                (text!(visit, "portal-report-erase-confirm"))
            }
            button name="action" value="erase" { (text!(visit, "portal-report-erase")) }
        }
    }
}
