//! A list that visitors narrow by typing a part of a title.

use kvarter_conventions::name_part;
use maud::{Markup, html};

use crate::{Problem, Visit, say};

const ROWS: usize = 50;

pub(crate) struct Search<'a, T> {
    visit: &'a Visit,
    /// The first matches, by their keys.
    pub(crate) found: Vec<&'a T>,
    left_out: usize,
}

impl<'a, T> Search<'a, T> {
    /// `key` is the [`name_part`] of a title, so `Bøgevej` is also found as `boegevej`.
    pub(crate) fn new(
        visit: &'a Visit,
        all: impl Iterator<Item = &'a T>,
        key: impl Fn(&T) -> &str,
    ) -> Result<Self, Problem> {
        visit.portal.limits.searches.admit(visit.client)?;
        let words = name_part(visit.query.text("q"));
        let mut found: Vec<&T> = all.filter(|it| words.split('-').all(|word| key(it).contains(word))).collect();
        found.sort_by_key(|it| (!key(it).starts_with(&words), key(it)));
        let left_out = found.len().saturating_sub(ROWS);
        found.truncate(ROWS);
        Ok(Self { visit, found, left_out })
    }

    pub(crate) fn form(&self, label: &str) -> Markup {
        html! {
            form.search role="search" {
                label { (label) input type="search" name="q" value=(self.visit.query.text("q")); }
                button.primary { (self.visit.pick("Search", "Søg")) }
            }
        }
    }

    /// Says if nothing was found, or not all is shown.
    pub(crate) fn remark(&self) -> Markup {
        let count = self.left_out;
        html! {
            @if self.found.is_empty() {
                section { p { (self.visit.pick("Nothing was found.", "Intet blev fundet.")) } }
            } @else if count > 0 {
                section { p.quiet { (say!(self.visit, "Search to find {count} more.", "Søg for at finde {count} mere.")) } }
            }
        }
    }
}
