//! Recognises words of danger, for which a report is too slow. `web/report-details.js` does the same while people type.

use kvarter_languages::Languages;
use maud::{Html, html};

use crate::{Visit, icon, rich_text, text};

/// Those of all languages, since people may write in another than that of the page. They have `|` between them, and a space
/// stands for the beginning or the end of a word.
pub(crate) struct DangerWords(pub(super) String);

impl DangerWords {
    pub(crate) fn of(languages: Languages) -> Self {
        let lists: Vec<_> = languages.iter().map(|language| text!(language, "portal-danger-words")).collect();
        let words =
            lists.iter().flat_map(|list| list.split([',', '|'])).filter(|word| word.contains(char::is_alphabetic));
        Self(words.map(|word| bare(word.trim())).collect::<Vec<_>>().join("|"))
    }

    pub(crate) fn are_in(&self, text: &str) -> bool {
        let text = format!(" {} ", bare(text));
        self.0.split('|').any(|word| text.contains(word))
    }
}

/// In lower case, with a space for each sign that is no letter.
fn bare(text: &str) -> String {
    text.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), " ")
}

/// The content of a notice.
pub(super) fn advice(visit: &Visit) -> Html {
    let number = &visit.portal.settings.emergency_number;
    let label = text!(visit, "portal-danger-call", number = number);
    let call = html! { a href={ "tel:" (number.replace(' ', "")) } { strong { (label) } } };
    html! { (icon("siren")) span { (rich_text!(visit, "portal-danger-advice", call = call)) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_danger_count_in_all_languages_but_not_inside_harmless_ones() {
        let words = DangerWords::of(kvarter_languages::test_harness::languages());
        for text in ["The bin is on FIRE!", "Der er gaslugt", "Livsfarligt hul", "RØG fra skabet", "ĝáš"] {
            assert!(words.are_in(text), "{text}");
        }
        for text in ["Lampen på Gasværksvej er slukket", "A child's bike", "Skilt på Strøget", ""] {
            assert!(!words.are_in(text), "{text}");
        }
    }
}
