//! Released warnings: a page for people, and for other systems an Atom feed whose entries link to CAP files.

use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use jiff::Timestamp;
use kvarter_api::Warning;
use kvarter_records::kinds::Playbook;
use kvarter_records::translation::of_pair;
use maud::{Html, html};

use crate::{Answer, Entry, Module, Page, Problem, Visit, download, icon, text, xml_text};

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/warnings", icon: "triangle-alert", title: "portal-warnings-title" }),
    assets: &[],
};

const FEED: &str = "/warnings.atom";
const CAP: &str = "application/cap+xml";

/// A feed cannot say that it is old. With an older copy than this it fails, so that readers do not take it as current.
pub(crate) const FEED_AGE_MAX_S: i64 = 120;

fn routes() -> Router {
    Router::new().route("/warnings", get(page)).route(FEED, get(feed)).route("/warnings/{file}", get(file))
}

async fn page(visit: Visit) -> Answer {
    let all = visit.city().all::<Warning>().await?;
    let in_force = Warning::in_force(&all, visit.now.as_second());
    Ok(Page::new(&visit, text!(visit, "portal-warnings-title")).read_at(all.read_at).live().render(html! {
        @if in_force.is_empty() {
            section { p { (text!(visit, "portal-warnings-none")) } }
        }
        @for warning in in_force.iter().rev() {
            section {
                h2 { (headline(&visit, warning)) }
                p { (instruction(&visit, warning)) }
                p.quiet { (extent(&visit, warning)) }
            }
        }
        section { a.button href=(FEED) { (text!(visit, "portal-warnings-feed")) } }
    }))
}

/// The warnings in force, the newest first, for the top of a page that must also work without them.
pub(crate) async fn notices(visit: &Visit) -> Html {
    let all = visit.city().all::<Warning>().await.map(|all| all.value).unwrap_or_default();
    let in_force = Warning::in_force(&all, visit.now.as_second());
    html! {
        @if !in_force.is_empty() {
            section { @for warning in in_force.iter().rev() { (notice(visit, warning)) } }
        }
    }
}

pub(crate) fn notice(visit: &Visit, warning: &Warning) -> Html {
    html! {
        p.notice {
            (icon("triangle-alert"))
            span {
                strong { (headline(visit, warning)) }
                br;
                (instruction(visit, warning))
                br;
                (extent(visit, warning))
            }
        }
    }
}

/// Where and until when it applies.
fn extent(visit: &Visit, warning: &Warning) -> String {
    text!(visit, "portal-warning-extent", area = &warning.area, moment = visit.moment(time(warning.expires_s)))
}

/// The warnings in force, and the cancellations that have not expired; the newest first.
async fn feed(visit: Visit) -> Answer {
    let all = visit.city().all::<Warning>().await?;
    let now_s = visit.now.as_second();
    if now_s - all.read_at.as_second() > FEED_AGE_MAX_S {
        return Err(Problem::Unavailable);
    }
    let mut current = Warning::in_force(&all, now_s);
    current.extend(all.iter().filter(|warning| warning.is_cancellation() && warning.expires_s > now_s));
    current.sort_by_key(|warning| std::cmp::Reverse(warning.sent_s));
    let entries: String = current.into_iter().map(|warning| entry(&visit, warning)).collect();
    let changes = all.iter().map(|warning| if warning.expires_s <= now_s { warning.expires_s } else { warning.sent_s });
    let updated = time(changes.max().unwrap_or(now_s));
    let address = xml_text(&visit.portal.url(FEED));
    let title = xml_text(&text!(visit, "portal-warnings-title"));
    let language = visit.language.code();
    let feed = format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<feed xmlns="http://www.w3.org/2005/Atom" xml:lang="{language}">
  <id>{address}</id>
  <title>{title}</title>
  <updated>{updated}</updated>
  <link rel="self" href="{address}"/>
{entries}</feed>
"#
    );
    Ok(download("application/atom+xml", feed))
}

fn entry(visit: &Visit, warning: &Warning) -> String {
    let address = xml_text(&visit.portal.url(&format!("/warnings/{}.xml", warning.identifier())));
    let headline = xml_text(&headline(visit, warning));
    let summary = xml_text(instruction(visit, warning));
    let sender = xml_text(&warning.sender);
    let sent = time(warning.sent_s);
    format!(
        r#"  <entry>
    <id>{address}</id>
    <title>{headline}</title>
    <updated>{sent}</updated>
    <author><name>{sender}</name></author>
    <summary>{summary}</summary>
    <link rel="alternate" type="{CAP}" href="{address}"/>
  </entry>
"#
    )
}

async fn file(visit: Visit, Path(file): Path<String>) -> Answer {
    let all = visit.city().all::<Warning>().await?;
    let warning = all.iter().find(|warning| file.strip_suffix(".xml") == Some(&warning.identifier()));
    Ok(download(CAP, warning.ok_or(Problem::NotFound)?.to_cap_in(visit.portal.languages.local_tag())))
}

fn instruction<'a>(visit: &Visit, warning: &'a Warning) -> &'a str {
    of_pair::<Playbook>(visit.language, &warning.english.instruction, &warning.danish.instruction)
}

fn headline(visit: &Visit, warning: &Warning) -> String {
    let mut headline =
        of_pair::<Playbook>(visit.language, &warning.english.headline, &warning.danish.headline).to_owned();
    if warning.is_cancellation() {
        headline = text!(visit, "portal-warning-cancelled", headline = headline);
    }
    if warning.is_exercise {
        headline = text!(visit, "portal-warning-exercise", headline = headline);
    }
    headline
}

fn time(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap_or_default()
}
