//! Support for an idea, once for each browser. A cookie has a random token, and the idea a digest of the token and its
//! own id, so the records do not show which ideas have a supporter in common.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use http::HeaderMap;
use http::header::SET_COOKIE;
use kvarter_conventions::time::as_u32::DAY_S;
use kvarter_login::cookies;
use kvarter_records::idea::Idea;
use kvarter_records::kinds::idea::{SUPPORTER_KEYS, SUPPORTERS};
use kvarter_records::set;
use maud::{Html, html};

use super::record;
use crate::reports::details::token;
use crate::{Answer, Form, Problem, Visit, icon, secret, text};

const COOKIE: &str = "kvarter-supporter";
/// The name up to release 0.2.0. Another site may use it too, so its token only shows support that was already given.
const FORMER_COOKIE: &str = "supporter";
/// The kind has room for 500 keys of this length.
const KEY_DIGITS: usize = 8;
/// The longest time for support.
const COOKIE_AGE_S: u32 = 366 * DAY_S;
/// Other portals, staff and the service may change the idea at the same time.
const ATTEMPTS_MAX: usize = 5;

fn tokens<'a>(headers: &'a HeaderMap, cookie: &'a str) -> impl Iterator<Item = &'a str> {
    cookies(headers, cookie).filter(|token| secret::is_well_formed(token))
}

/// Whether any of the browser's tokens has supported `idea`.
fn has_supported(headers: &HeaderMap, idea: &Idea) -> bool {
    let mut all = tokens(headers, COOKIE).chain(tokens(headers, FORMER_COOKIE));
    all.any(|token| idea.supporter_keys.contains(&key(idea, token)))
}

fn key(idea: &Idea, token: &str) -> String {
    secret::digest([&idea.id, token])[..KEY_DIGITS].to_owned()
}

pub(super) fn offer(visit: &Visit, headers: &HeaderMap, idea: &Idea) -> Html {
    html! {
        @if has_supported(headers, idea) {
            p.notice.good role="status" { (icon("check")) (text!(visit, "portal-support-given")) }
        } @else if idea.takes_support(visit.now) {
            form.card method="post" action={ "/ideas/" (idea.id) "/support" } {
                // Two clicks count once, also before there is a cookie.
                input type="hidden" name="token" value=(secret::random());
                button.primary { (text!(visit, "portal-support")) }
                p.quiet { (text!(visit, "portal-support-privacy")) }
            }
        }
    }
}

pub(super) async fn add(visit: Visit, Path(id): Path<String>, headers: HeaderMap, form: Form) -> Answer {
    let page = Redirect::to(visit.uri.path().trim_end_matches("/support"));
    // A form on another site comes without the cookie.
    if headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site") {
        return Ok(page.into_response());
    }
    let token = tokens(&headers, COOKIE).next().map_or_else(|| token(&form), str::to_owned);
    count(&visit, &headers, &id, &token).await?;
    let cookie = format!("{COOKIE}={token}; Path=/ideas; Max-Age={COOKIE_AGE_S}; SameSite=Lax; HttpOnly");
    Ok(([(SET_COOKIE, cookie)], page).into_response())
}

async fn count(visit: &Visit, headers: &HeaderMap, id: &str, token: &str) -> Result<(), Problem> {
    let limits = &visit.portal.limits;
    limits.ideas.admit(visit.client)?;
    limits.posts.admit(visit.client)?;
    let _turn = limits.supporting.lock().await;
    for _ in 0..ATTEMPTS_MAX {
        let twin = visit.city().current_twin(&record::name_of(id)?).await?.ok_or(Problem::NotFound)?;
        let idea = Idea::of(&twin).filter(Idea::is_public).ok_or(Problem::NotFound)?;
        let key = key(&idea, token);
        if idea.supporter_keys.contains(&key) || has_supported(headers, &idea) {
            return Ok(());
        }
        if !idea.takes_support(visit.now) {
            return Err(Problem::Invalid(text!(visit, "portal-support-ended")));
        }
        let keys = format!("{} {key}", idea.supporter_keys);
        let values = [set(SUPPORTERS, idea.supporters + 1), set(SUPPORTER_KEYS, keys.trim())];
        if visit.city().patch_unchanged(&twin, values).await? {
            return Ok(());
        }
    }
    Err(Problem::Busy)
}
