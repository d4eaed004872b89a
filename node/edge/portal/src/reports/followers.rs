//! People who follow a report by e-mail: their records, and the page on which they confirm or end the mails.

use std::time::Duration;

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::Twin;
use kvarter_records::kinds::ReportFollower;
use kvarter_records::kinds::report_follower::{self as follower, Status};
use kvarter_records::{Record, clear, set};
use lettre::Address;
use maud::{Html, html};

use super::{details, record, secret};
use crate::city::City;
use crate::{Answer, Form, Listed, Page, Problem, Visit, text};

/// RFC 5321.
const ADDRESS_BYTES: usize = 254;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Follower {
    pub(super) id: String,
    pub(super) consent: Status,
    pub(super) report: String,
    /// Empty once it is erased.
    pub(super) email: String,
    pub(super) secret: String,
    /// Its tag. The town may have removed that language since.
    pub(super) language: String,
    pub(super) since: Timestamp,
    /// The number of the last update that was sent; 0 after the request to confirm.
    pub(super) mailed: Option<i64>,
    pub(super) attempts: i64,
    pub(super) retry_at: Option<Timestamp>,
}

impl Listed for Follower {
    type Kind = ReportFollower;
    const REFRESH: Duration = Duration::from_secs(30);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Some(Self {
            id: record.name().strip_prefix("city/follower-")?.to_owned(),
            consent: record.get(follower::STATUS).unwrap_or(Status::Unconfirmed),
            report: record::id_of(record.text(follower::REPORT))?,
            email: record.text(follower::EMAIL).to_owned(),
            secret: record.text(follower::SECRET).to_owned(),
            language: record.text(follower::LANGUAGE).to_owned(),
            since: record.registered_at(),
            mailed: record.get(follower::MAILED_UPDATE),
            attempts: record.get(follower::ATTEMPTS).unwrap_or(0),
            retry_at: record.time(follower::RETRY_AT),
        })
    }
}

pub(super) fn name_of(id: &str) -> Result<DeviceName, Problem> {
    record::in_city(&format!("follower-{id}"))
}

pub(super) fn field(visit: &Visit, typed: &str, is_required: bool) -> Html {
    html! {
        label {
            (details::label(visit, text!(visit, "portal-follow-address"), is_required))
            input type="email" name="email" value=(typed) autocomplete="email" required[is_required];
            span.quiet { (text!(visit, "portal-follow-privacy")) }
        }
    }
}

pub(crate) fn address(visit: &Visit, typed: &str) -> Result<Address, Problem> {
    // Quotes could carry a message, and the other signs a route to another host.
    let is_plain = typed.len() <= ADDRESS_BYTES && !typed.contains(['"', '[', '%', '!', '/', '|']);
    let address = typed.parse().ok().filter(|address: &Address| is_plain && address.domain().contains('.'));
    address.ok_or_else(|| Problem::Invalid(text!(visit, "portal-address-invalid")))
}

/// The mailer then asks the address to confirm, or ends the record if the address follows already. A portal without a
/// mail server stores no address.
pub(super) async fn subscribe(visit: &Visit, report: &str, email: &Address, is_author: bool) -> Result<(), Problem> {
    if visit.portal.mail.is_none() {
        return Ok(());
    }
    let content = [
        set(follower::STATUS, Status::Unconfirmed),
        set(follower::REPORT, &record::name_of(report)?.short()),
        set(follower::EMAIL, email.as_ref()),
        set(follower::LANGUAGE, visit.language.code()),
        set(follower::SECRET, &secret::random()),
    ];
    let follower = record::with_given::<ReportFollower>(&name_of(&secret::random())?, content);
    visit.city().register(record::with_authorship(follower, is_author)).await
}

/// Erases the address.
pub(super) async fn end(city: &City, twin: &Twin) -> Result<(), Problem> {
    city.patch(twin, [set(follower::STATUS, Status::Ended), clear(follower::EMAIL)]).await
}

async fn find(visit: &Visit, id: &str, given: &str) -> Result<(Twin, Follower), Problem> {
    visit.portal.limits.searches.admit(visit.client)?;
    let twin = visit.city().current_twin(&name_of(id)?).await?.ok_or(Problem::NotFound)?;
    // Digests are compared, so that the time of the comparison says nothing.
    let follower = Follower::of(&twin).filter(|it| secret::digest([&it.secret]) == secret::digest([given]));
    Ok((twin, follower.ok_or(Problem::NotFound)?))
}

/// Changes nothing, since mail scanners open links.
pub(super) async fn page(visit: Visit, Path((id, secret)): Path<(String, String)>) -> Answer {
    let (_, Follower { consent, report, .. }) = find(&visit, &id, &secret).await?;
    let text = match consent {
        Status::Unconfirmed => text!(visit, "portal-follow-unconfirmed"),
        Status::Active => text!(visit, "portal-follow-confirmed"),
        Status::Ended => text!(visit, "portal-follow-ended"),
    };
    let page = Page::new(&visit, text!(visit, "portal-follow-title"));
    Ok(page.subtitle(text!(visit, "portal-report-number", id = &report)).render(html! {
        section { p { (text) } }
        form.actions method="post" {
            @if consent == Status::Unconfirmed {
                button.primary name="action" value="confirm" { (text!(visit, "portal-follow-confirm")) }
            }
            a.button href={ "/reports/" (report) } { (text!(visit, "portal-follow-see-report")) }
            @if consent != Status::Ended {
                button name="action" value="end" { (text!(visit, "portal-follow-end")) }
            }
        }
    }))
}

pub(super) async fn act(visit: Visit, Path((id, secret)): Path<(String, String)>, form: Form) -> Answer {
    let (twin, follower) = find(&visit, &id, &secret).await?;
    let is_one_click = form.get("List-Unsubscribe").is_some();
    if form.text("action") == "confirm" && follower.consent == Status::Unconfirmed {
        visit.city().patch(&twin, [set(follower::STATUS, Status::Active)]).await?;
    } else if (form.text("action") == "end" || is_one_click) && follower.consent != Status::Ended {
        end(visit.city(), &twin).await?;
    }
    // RFC 8058 forbids a redirect.
    Ok(if is_one_click { ().into_response() } else { Redirect::to(visit.uri.path()).into_response() })
}
