//! The frame of each page. `maud` escapes all that is put into it; `web/portal.css` has the classes.

use axum::response::Response;
use jiff::{SignedDuration, Timestamp};
use maud::{DOCTYPE, Html, html};

use crate::{Visit, download, icon, text};

/// A page with data older than this says so.
const OLD: SignedDuration = SignedDuration::from_secs(45);

pub(crate) struct Page<'a> {
    visit: &'a Visit,
    title: String,
    subtitle: String,
    read_at: Timestamp,
    is_live: bool,
    assets: Vec<&'static str>,
}

impl<'a> Page<'a> {
    pub(crate) fn new(visit: &'a Visit, title: impl Into<String>) -> Self {
        let assets = vec!["portal.css", "portal.js"];
        Self { visit, title: title.into(), subtitle: String::new(), read_at: visit.now, is_live: false, assets }
    }

    pub(crate) fn subtitle(self, subtitle: impl Into<String>) -> Self {
        Self { subtitle: subtitle.into(), ..self }
    }

    /// When data on the page were read from the cluster; the oldest counts.
    pub(crate) fn read_at(self, time: Timestamp) -> Self {
        Self { read_at: self.read_at.min(time), ..self }
    }

    /// The browser keeps the page up to date.
    pub(crate) fn live(self) -> Self {
        Self { is_live: true, ..self }
    }

    /// Adds a style sheet or a script of a module.
    pub(crate) fn asset(mut self, name: &'static str) -> Self {
        self.assets.push(name);
        self
    }

    #[expect(clippy::needless_pass_by_value, reason = "callers write the content in place")]
    pub(crate) fn render(self, content: Html) -> Response {
        let page = html! {
            (DOCTYPE)
            html lang=(self.visit.language.code()) {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (self.title) @if !self.subtitle.is_empty() { " · " (self.subtitle) } }
                    link rel="icon" href="/assets/icon.svg";
                    @for name in &self.assets {
                        @if name.ends_with(".css") {
                            link rel="stylesheet" href={ "/assets/" (name) };
                        } @else {
                            script type="module" src={ "/assets/" (name) } {}
                        }
                    }
                }
                body {
                    main {
                        header {
                            h1 { (self.title) }
                            @if !self.subtitle.is_empty() { p.quiet { (self.subtitle) } }
                        }
                        (self.age())
                        (content)
                    }
                    (self.footer())
                }
            }
        };
        download("text/html; charset=utf-8", page.into_string())
    }

    /// On a live page, the script shows it while it gets no update.
    fn age(&self) -> Html {
        let is_old = self.visit.now.duration_since(self.read_at) > OLD;
        if !is_old && !self.is_live {
            return html! {};
        }
        let text = text!(self.visit, "portal-out-of-date", moment = self.visit.moment(self.read_at));
        html! { p.notice id="age" role="status" hidden[!is_old] { (icon("clock")) (text) } }
    }

    fn footer(&self) -> Html {
        let visit = self.visit;
        let settings = &visit.portal.settings;
        let others = visit.portal.languages.iter().filter(|other| *other != visit.language);
        html! {
            footer.no-print {
                a href="/" { (text!(visit, "portal-front-page")) }
                @for other in others {
                    a href=(visit.query.with(&[("lang", other.code())])) lang=(other.code()) translate="no" { (other.name()) }
                }
                @if let Some(url) = &settings.privacy_url { a href=(url) { (text!(visit, "portal-privacy")) } }
                @if let Some(url) = &settings.accessibility_url {
                    a href=(url) { (text!(visit, "portal-accessibility")) }
                }
                @if self.is_live {
                    label hidden { input id="live" type="checkbox" checked; (text!(visit, "portal-keep-updated")) }
                }
            }
        }
    }
}
