//! What a handler knows about a request: the portal, the client, its language, and the time in the town.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use http::header::ACCEPT_LANGUAGE;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Uri};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_languages::Argument;
use kvarter_login::cookies;

use crate::city::City;
use crate::form::Fields;
use crate::limits::ClientAddress;
use crate::map::Streets;
use crate::{Language, Portal, text};

/// A name such as `lang` would not tell it from the cookies of the town's other sites, which have the same values.
const LANGUAGE_COOKIE: &str = "kvarter-lang";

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
        let named = |tag: &str| portal.languages.find(tag).ok();
        let of_cookie = || cookies(headers, LANGUAGE_COOKIE).find_map(named);
        let of_browser = || portal.languages.preferred(header(ACCEPT_LANGUAGE));
        let language = query.get("lang").and_then(named).or_else(of_cookie).or_else(of_browser);
        Self {
            portal: Arc::clone(portal),
            client: ClientAddress::behind(&portal.settings.trusted_proxy, peer, headers),
            uri: uri.clone(),
            query: Arc::new(query),
            language: language.unwrap_or(portal.default_language),
            zone: portal.zone.clone(),
            now: portal.city.now(),
        }
    }

    /// Keeps a chosen language until the browser is closed.
    pub(crate) fn language_cookie(&self) -> Option<HeaderValue> {
        let code = self.portal.languages.find(self.query.get("lang")?).ok()?.code();
        format!("{LANGUAGE_COOKIE}={code}; Path=/; SameSite=Lax; HttpOnly").parse().ok()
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

    /// For `text!(visit, …)`.
    pub(crate) fn format(&self, id: &str, arguments: &[(&str, Argument)]) -> String {
        self.language.format(id, arguments)
    }

    pub(crate) fn is_today(&self, time: Timestamp) -> bool {
        self.zone.to_datetime(time).date() == self.zone.to_datetime(self.now).date()
    }

    /// `09:40`
    pub(crate) fn clock(&self, time: Timestamp) -> String {
        self.language.time(self.zone.to_datetime(time).time())
    }

    /// `Friday 8 January`, with the year if it is not this one.
    pub(crate) fn day(&self, time: Timestamp) -> String {
        let date = self.zone.to_datetime(time).date();
        let weekday = date.weekday().to_monday_one_offset();
        if date.year() == self.zone.to_datetime(self.now).year() {
            return text!(self, "portal-day", weekday = weekday, day = date.day(), month = date.month());
        }
        let year = date.year().to_string();
        text!(self, "portal-day-with-year", weekday = weekday, day = date.day(), month = date.month(), year = year)
    }

    /// `yesterday at 22:14`
    pub(crate) fn moment(&self, time: Timestamp) -> String {
        let days_ago = (self.zone.to_datetime(self.now).date() - self.zone.to_datetime(time).date()).get_days();
        match days_ago {
            0 => text!(self, "portal-moment-today", time = self.clock(time)),
            1 => text!(self, "portal-moment-yesterday", time = self.clock(time)),
            _ => text!(self, "portal-moment", day = self.day(time), time = self.clock(time)),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Visit {
    type Rejection = !;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, !> {
        Ok(parts.extensions.get::<Self>().expect("the server adds it to each request").clone())
    }
}
