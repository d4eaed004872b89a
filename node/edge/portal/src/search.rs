//! A list that visitors narrow by typing a part of a title.

use kvarter_conventions::name_part;
use maud::{Html, html};

use crate::{Problem, Visit, text};

const ROWS: usize = 50;

pub(crate) struct Search<'a, T> {
    visit: &'a Visit,
    /// The first matches, by their keys.
    pub(crate) found: Vec<&'a T>,
    left_out: usize,
}

impl<'a, T> Search<'a, T> {
    /// `key` is the [`name_part`] of a title, so `Bøgevej` is also found as `boegevej`, and as `bogevej`.
    pub(crate) fn new(
        visit: &'a Visit,
        all: impl Iterator<Item = &'a T>,
        key: impl Fn(&T) -> &str,
    ) -> Result<Self, Problem> {
        visit.portal.limits.searches.admit(visit.client)?;
        let words = name_part(visit.query.text("q"));
        let mut found = matches(&words, all, key);
        let left_out = found.len().saturating_sub(ROWS);
        found.truncate(ROWS);
        Ok(Self { visit, found, left_out })
    }

    pub(crate) fn form(&self, label: &str) -> Html {
        html! {
            form.search role="search" {
                label { (label) input type="search" name="q" value=(self.visit.query.text("q")); }
                button.primary { (text!(self.visit, "portal-search")) }
            }
        }
    }

    /// A note if nothing was found, or not all is shown.
    pub(crate) fn remark(&self) -> Html {
        let count = self.left_out;
        html! {
            @if self.found.is_empty() {
                section { p { (text!(self.visit, "portal-search-nothing")) } }
            } @else if count > 0 {
                section { p.quiet { (text!(self.visit, "portal-search-more", count = count)) } }
            }
        }
    }
}

/// Those that begin with the words come first.
fn matches<'a, T>(words: &str, all: impl Iterator<Item = &'a T>, key: impl Fn(&T) -> &str) -> Vec<&'a T> {
    let bare_words = bare_vowels(words);
    let has = |key: &str, words: &str| words.split('-').all(|word| key.contains(word));
    let mut found: Vec<&T> = all.filter(|it| has(key(it), words) || has(&bare_vowels(key(it)), &bare_words)).collect();
    found.sort_by_cached_key(|it| {
        (!key(it).starts_with(words), !bare_vowels(key(it)).starts_with(&bare_words), key(it))
    });
    found
}

/// A [`name_part`] as people type it on a keyboard without æ, ø, å or ü.
pub(crate) fn bare_vowels(key: &str) -> String {
    key.replace("aa", "a").replace("ae", "a").replace("oe", "o").replace("ue", "u")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_is_found_with_and_without_its_danish_letters() {
        let keys = ["Nørre Allé", "Åboulevarden"].map(name_part);
        for (typed, index) in [("norre alle", 0), ("noerre", 0), ("ALLÉ Nørre", 0), ("aboul", 1), ("Aaboul", 1)] {
            assert_eq!(matches(&name_part(typed), keys.iter(), String::as_str), [&keys[index]], "{typed}");
        }
    }
}
