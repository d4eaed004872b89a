//! What a handler knows about a request: the portal, the client, its language, and the time in the town.

use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use http::header::{ACCEPT_LANGUAGE, COOKIE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Uri};
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::city::City;
use crate::form::Fields;
use crate::limits::ClientAddress;
use crate::map::Streets;
use crate::{Language, Portal, say};

#[derive(Clone)]
pub(crate) struct Visit {
    pub(crate) portal: Arc<Portal>,
    pub(crate) client: ClientAddress,
    pub(crate) uri: Uri,
    /// Shared, since a request has several clones of its visit.
    pub(crate) query: Arc<Fields>,
    pub(crate) language: Language,
    pub(crate) zone: TimeZone,
    pub(crate) now: Timestamp,
}

impl Visit {
    pub(crate) fn new(portal: &Arc<Portal>, uri: &Uri, headers: &HeaderMap, peer: IpAddr) -> Self {
        let query = Fields::parse(uri.query().unwrap_or_default().as_bytes());
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let of_cookie = || header(COOKIE).split(';').find_map(|pair| language_of(pair.trim().strip_prefix("lang=")?));
        let language =
            language_of(query.text("lang")).or_else(of_cookie).or_else(|| preferred(header(ACCEPT_LANGUAGE)));
        Self {
            portal: Arc::clone(portal),
            client: ClientAddress::behind(&portal.settings.trusted_proxy, peer, headers),
            uri: uri.clone(),
            query: Arc::new(query),
            language: language.unwrap_or(portal.settings.language),
            zone: portal.zone.clone(),
            now: Timestamp::now(),
        }
    }

    /// Keeps a chosen language until the browser is closed.
    pub(crate) fn language_cookie(&self) -> Option<HeaderValue> {
        let code = language_of(self.query.text("lang"))?.code();
        format!("lang={code}; Path=/; SameSite=Lax; HttpOnly").parse().ok()
    }

    pub(crate) fn city(&self) -> &City {
        &self.portal.city
    }

    /// None while they cannot be read: a page is of use without them.
    pub(crate) async fn streets(&self) -> Streets {
        match &self.portal.streets {
            Some(streets) => streets.clone(),
            None => self.city().all().await.map(Streets::from).unwrap_or_default(),
        }
    }

    pub(crate) fn pick<T>(&self, english: T, danish: T) -> T {
        self.language.pick(english, danish)
    }

    pub(crate) fn is_today(&self, time: Timestamp) -> bool {
        self.zone.to_datetime(time).date() == self.zone.to_datetime(self.now).date()
    }

    /// `09:40`
    pub(crate) fn clock(&self, time: Timestamp) -> String {
        self.zone.to_datetime(time).strftime(self.pick("%H:%M", "%H.%M")).to_string()
    }

    /// `Friday 8 January`, with the year if it is not this one.
    pub(crate) fn day(&self, time: Timestamp) -> String {
        let day = self.zone.to_datetime(time).date();
        let this_year = format!(" {}", self.zone.to_datetime(self.now).year());
        format!("{} {}", self.language.weekday(day), self.language.date(day).trim_end_matches(&this_year))
    }

    /// `yesterday at 22:14`
    pub(crate) fn moment(&self, time: Timestamp) -> String {
        let days_ago = (self.zone.to_datetime(self.now).date() - self.zone.to_datetime(time).date()).get_days();
        let day = match days_ago {
            0 => self.pick("today", "i dag").to_owned(),
            1 => self.pick("yesterday", "i går").to_owned(),
            _ => self.day(time),
        };
        let clock = self.clock(time);
        say!(self, "{day} at {clock}", "{day} kl. {clock}")
    }
}

impl<S: Sync> FromRequestParts<S> for Visit {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.get::<Self>().expect("the server adds it to each request").clone())
    }
}

/// The language of a tag such as `da-DK`.
pub(crate) fn language_of(tag: &str) -> Option<Language> {
    let code = tag.trim().split(['-', '_']).next()?;
    [Language::En, Language::Da].into_iter().find(|language| language.code().eq_ignore_ascii_case(code))
}

fn preferred(accept_language: &str) -> Option<Language> {
    let weighted = accept_language.rsplit(',').filter_map(|item| {
        let (tag, weight) = item.split_once(';').unwrap_or((item, "q=1"));
        let weight: f32 = weight.trim().strip_prefix("q=")?.parse().ok()?;
        (weight > 0.0).then_some((language_of(tag)?, weight))
    });
    weighted.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(language, _)| language)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_browser_gets_the_language_that_it_prefers() {
        assert_eq!(preferred("da-DK,en"), Some(Language::Da));
        assert_eq!(preferred("de, da;q=0.5, EN-gb; q=0.8"), Some(Language::En));
        assert_eq!(preferred("de,da;q=0"), None);
    }
}
