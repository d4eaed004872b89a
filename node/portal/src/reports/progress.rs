//! The page of one report. With the `key` of its own link, its author also sees, erases and reopens it.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use jiff::Timestamp;
use kvarter_records::kinds::report;
use kvarter_records::{Record, clear};
use maud::{Markup, html};

use super::catalog::{Catalog, icon_of};
use super::intake::{self, Comment, DESCRIPTION_CHARACTERS_MAX};
use super::record::{self, Account, Report};
use super::{danger, followers, joined, photos, secret};
use crate::{Answer, Form, Map, Mark, Page, Problem, Tone, Visit, icon, say};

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
    }
    let map = match report.place {
        Some(place) => {
            let map = Map::around(place, MAP_WIDTH_M).mark(place, Mark::Icon(icon_of(&report.category)), Tone::Accent);
            map.render(&visit, visit.pick("Map of the place", "Kort over stedet")).await
        }
        None => html! {},
    };
    let may_have_text = account != Account::default() || report.updates.iter().any(|update| update.event == "reopened");
    let subtitle = joined(&[&report.street, &say!(visit, "Report {id}", "Henvendelse {id}")]);
    let page = Page::new(&visit, catalog.title(&report.category)).subtitle(subtitle).asset("report.css");
    // The parts are always the same, so that an update of one leaves the forms in the others alone.
    Ok(page.read_at(report.read_at).live().render(html! {
        section {
            @if key.is_some() && report.is_open() {
                @if danger::is_in(&account.description) { p.notice.alarm role="alert" { (danger::advice(&visit)) } }
                h2 { (visit.pick("Thank you. We have your report.", "Tak. Vi har modtaget din henvendelse.")) }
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
            return Err(Problem::Forbidden(say!(
                visit,
                "This needs the link that you got with your report.",
                "Det kræver det link, du fik med din henvendelse."
            )));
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
    let attributes = [report::DESCRIPTION, report::ADDRESS, report::PHOTOS, report::PHOTO_LINKS];
    if attributes.iter().any(|attribute| Record::of(twin).has(*attribute)) {
        visit.city().patch(twin, attributes.map(clear)).await?;
    }
    photos::delete(visit, report).await
}

pub(super) fn told_by_device(visit: &Visit, category: &str, since: Timestamp) -> String {
    let device = match category {
        "lamp" => visit.pick("The lamp", "Lampen"),
        "signal" => visit.pick("The traffic light", "Trafiklyset"),
        "bin" => visit.pick("The bin", "Skraldespanden"),
        _ => visit.pick("A sensor", "En sensor"),
    };
    let moment = visit.moment(since);
    say!(visit, "{device} told us {moment}.", "{device} gav os besked {moment}.")
}

/// The status, the promise, and since when the town knows.
pub(super) fn summary(visit: &Visit, catalog: &Catalog, report: &Report) -> Markup {
    let promise = match report.expected_by.map(|time| visit.day(time)) {
        Some(day) => say!(visit, "Expected by {day}", "Forventes udbedret senest {day}"),
        None if report.updates.is_empty() => {
            say!(visit, "A date will appear here shortly", "Der kommer snart en dato her")
        }
        None => say!(visit, "We cannot promise a date", "Vi kan ikke love en dato"),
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
            @if let Some(since) = report.known_since { (told_by_device(visit, &report.category, since)) " " }
            (visit.pick("Reported ", "Anmeldt ")) (visit.moment(report.reported_at)) "."
        }
    }
}

fn own_link(visit: &Visit, report: &Report, key: &str) -> Markup {
    html! {
        p.quiet {
            (visit.pick("Bookmark ", "Gem "))
            a href={ (report.path()) "?key=" (key) } { (visit.pick("your own link", "dit eget link")) }
            (visit.pick(" to see what happens. To tell your neighbours, share ", " for at følge med. Til naboerne kan du dele "))
            a href=(report.path()) { (visit.pick("the public link", "det offentlige link")) } "."
        }
    }
}

fn following(visit: &Visit, is_own: bool) -> Markup {
    html! {
        @if visit.portal.mail.is_none() {
            @if !is_own { p.quiet { (visit.pick("Bookmark this page to see what happens.", "Gem denne side for at følge med.")) } }
        } @else if visit.query.get("mail").is_some() {
            p.notice { (icon("inbox")) (visit.pick(
                "To get updates, open the link in the e-mail that we send you. If none comes, confirm our earlier ones, and ask again.",
                "Åbn linket i den e-mail, vi sender dig, for at få besked. Hvis der ikke kommer nogen, så bekræft de tidligere, og prøv igen.",
            )) }
        } @else {
            form.card method="post" {
                (followers::field(visit, "", true))
                button.primary name="action" value="follow" { (visit.pick("Keep me informed", "Hold mig orienteret")) }
            }
        }
    }
}

fn written(visit: &Visit, report: &Report, account: &Account) -> Markup {
    html! {
        @if *account != Account::default() {
            h2 { (visit.pick("The report", "Henvendelsen")) }
            @for text in [&account.description, &account.address] { @if !text.is_empty() { p.written { (text) } } }
            @for path in &account.photo_paths { img.photo src=(path) alt=(visit.pick("Photo of the problem", "Foto af problemet")); }
            @if !report.is_published { p.quiet { (visit.pick("Only you and our staff see this.", "Kun du og vores medarbejdere kan se dette.")) } }
        }
    }
}

fn history(visit: &Visit, catalog: &Catalog, report: &Report) -> Markup {
    html! {
        @if !report.updates.is_empty() {
            h2 { (visit.pick("What has happened", "Det er der sket")) }
            ol.history reversed {
                @for update in report.updates.iter().rev() {
                    li { p.written { (catalog.update(report, update, &visit.zone)) } p.quiet { (visit.moment(update.time)) } }
                }
            }
        }
    }
}

fn reopening(visit: &Visit) -> Markup {
    html! {
        form.card method="post" {
            label {
                (visit.pick("Is it still wrong? Tell us how.", "Er det stadig galt? Fortæl hvordan."))
                textarea name="description" rows="2" maxlength=(DESCRIPTION_CHARACTERS_MAX) required {}
            }
            button name="action" value="reopen" { (visit.pick("Reopen the report", "Genåbn henvendelsen")) }
        }
    }
}

fn erasing(visit: &Visit) -> Markup {
    html! {
        form.card method="post" {
            label.fact {
                input type="checkbox" required;
                (visit.pick("Erase my text and photos for good. The work goes on.", "Slet min tekst og mine fotos permanent. Arbejdet fortsætter."))
            }
            button name="action" value="erase" { (visit.pick("Erase", "Slet")) }
        }
    }
}
