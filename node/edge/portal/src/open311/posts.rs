//! New requests and updates from other systems. Names, telephone numbers, `device_id` and attributes are not stored.

use axum::response::IntoResponse as _;
use http::StatusCode;
use kvarter_conventions::Point;
use serde_json::json;

use super::filter;
use super::format::respond;
use crate::arguments::web_url;
use crate::form::Fields;
use crate::reports::catalog;
use crate::reports::intake::{Comment, Submission};
use crate::reports::record::Report;
use crate::{Answer, Form, Problem, Visit, secret, text};

/// Statuses of FixMyStreet that say nothing about whether the problem is gone.
const NEUTRAL_STATUSES: [&str; 9] = [
    "INVESTIGATING",
    "IN_PROGRESS",
    "ACTION_SCHEDULED",
    "NO_FURTHER_ACTION",
    "NOT_COUNCILS_RESPONSIBILITY",
    "DUPLICATE",
    "INTERNAL_REFERRAL",
    "CANCELLED",
    "",
];

/// A report's public id must not depend on these, or anybody could test a guess of its sender against it.
const CONTACT_FIELDS: [&str; 4] = ["email", "first_name", "last_name", "phone"];

pub(super) async fn request(visit: Visit, form: Form) -> Answer {
    let form = form.with_query(&visit.query);
    let is_trusted = has_key(&visit, &form)?;
    let category = catalog::code(required(&form, "service_code")?);
    let place = place(&form)?;
    let address = form.get("address_string").unwrap_or(form.text("address_id"));
    if place.is_none() && address.is_empty() {
        return Err(Problem::Invalid("Give lat and long, address_string or address_id.".to_owned()));
    }
    let submission = Submission {
        // The same request on the same day is a retry.
        key: &secret::digest([
            form.digest_without(&CONTACT_FIELDS),
            visit.zone.to_datetime(visit.now).date().to_string(),
        ]),
        has_own_link: false,
        is_trusted,
        category: &category,
        place,
        address,
        description: form.text("description"),
        email: form.text("email"),
        further: &Fields::default(),
        photos: &form.files,
        photo_urls: media_urls(&form)?,
    };
    let id = submission.store(&visit).await?;
    let link = visit.portal.url(&format!("/reports/{id}"));
    let mut notice = text!(visit, "portal-open311-follow", link = link);
    if visit.portal.danger_words.are_in(submission.description) {
        notice =
            text!(visit, "portal-open311-danger", number = &visit.portal.settings.emergency_number, notice = notice);
    }
    let created = json!([{ "service_request_id": id, "service_notice": notice, "account_id": null }]);
    Ok((StatusCode::CREATED, respond(&visit, "service_requests", &created)).into_response())
}

pub(super) async fn update(visit: Visit, form: Form) -> Answer {
    let form = form.with_query(&visit.query);
    let is_trusted = has_key(&visit, &form)?;
    let claim = match &*form.text("status").to_uppercase() {
        "OPEN" | "REOPEN" => "unsolved",
        "CLOSED" | "FIXED" => "solved",
        status if NEUTRAL_STATUSES.contains(&status) => "",
        _ => return Err(Problem::Invalid("status must be OPEN or CLOSED.".to_owned())),
    };
    let written_at =
        filter::time(&form, "updated_datetime", &visit.zone).map_err(Problem::Invalid)?.unwrap_or(visit.now);
    let report = Report::find(&visit, required(&form, "service_request_id")?).await?;
    let description = if claim.is_empty() { required(&form, "description")? } else { form.text("description") };
    let mut lines = vec![description.to_owned()];
    lines.extend(media_urls(&form)?);
    if !form.files.is_empty() {
        lines.push(text!(visit, "portal-open311-photo-dropped"));
    }
    let sender_id = form.get("update_id").map_or_else(|| form.digest(), str::to_owned);
    let comment = Comment {
        key: &secret::digest([form.text("api_key"), &sender_id, description]),
        is_trusted,
        text: &lines.join("\n"),
        claim,
        // Without a key, anybody could send crews back to all that was repaired.
        reopens: is_trusted && claim == "unsolved" && written_at >= report.updated_at(),
    };
    let created = json!([{ "update_id": comment.store(&visit, &report).await? }]);
    Ok((StatusCode::CREATED, respond(&visit, "service_request_updates", &created)).into_response())
}

/// A portal without keys ignores `api_key`, since many clients always send one.
fn has_key(visit: &Visit, form: &Form) -> Result<bool, Problem> {
    let Some(keys) = &visit.portal.api_keys else { return Ok(false) };
    match form.get("api_key") {
        Some(key) if keys.admit(key) => Ok(true),
        None if !visit.portal.settings.require_api_key => Ok(false),
        _ => Err(Problem::Forbidden("api_key is missing or not valid.".to_owned())),
    }
}

fn required<'a>(form: &'a Form, name: &str) -> Result<&'a str, Problem> {
    form.get(name).ok_or_else(|| Problem::Invalid(format!("{name} is missing.")))
}

fn place(form: &Form) -> Result<Option<Point>, Problem> {
    if form.get("lat").is_none() && form.get("long").is_none() {
        return Ok(None);
    }
    let degrees = |name| required(form, name).map(|text| text.replace(',', ".").parse().unwrap_or(f64::NAN));
    let place = Point::from_degrees(degrees("lat")?, degrees("long")?).filter(|place| place.is_on_earth());
    place
        .map(Some)
        .ok_or_else(|| Problem::Invalid("lat and long must be degrees in WGS 84, such as 56.15 and 10.21.".to_owned()))
}

fn media_urls(form: &Form) -> Result<Vec<String>, Problem> {
    let urls = form.iter().filter(|(name, _)| *name == "media_url").map(|(_, url)| web_url(url).map(String::from));
    urls.collect::<Result<_, _>>().map_err(|error| Problem::Invalid(format!("media_url: {error}")))
}
