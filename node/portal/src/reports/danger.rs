//! Recognises words of danger, for which a report is too slow. `web/report-details.js` does the same while people type.

use maud::{Markup, html};

use crate::{Visit, icon};

/// In English and Danish. A space stands for the beginning or the end of a word.
pub(super) const WORDS: &str = " fire | flames| smoke| burning| gas |danger|explo|injur|unconscious|bleeding|drown|trapped|\
collaps|accident| sparks| sparking| live wire|electric shock| ild | brand |ildebrand| brænder| flammer| røg |gaslugt|gasudslip|\
gaslæk| fare |farlig|livsfare|eksplo|tilskade| til skade|bevidstløs| bløder |drukn|fastklemt|styrte|ulykke|gnist|strømførende";

pub(crate) fn is_in(text: &str) -> bool {
    let words = format!(" {} ", text.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), " "));
    WORDS.split('|').any(|word| words.contains(word))
}

/// The content of a notice.
pub(super) fn advice(visit: &Visit) -> Markup {
    let number = &visit.portal.settings.emergency_number;
    html! {
        (icon("siren"))
        span {
            (visit.pick("Is anybody in danger? ", "Er nogen i fare? "))
            a href={ "tel:" (number.replace(' ', "")) } { strong { (visit.pick("Call ", "Ring ")) (number) } }
            (visit.pick(". Reports are not read at once.", ". Henvendelser bliver ikke læst med det samme."))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_danger_count_in_both_languages_but_not_inside_harmless_ones() {
        for text in ["The bin is on FIRE!", "Der er gaslugt", "Livsfarligt hul", "RØG fra skabet"] {
            assert!(is_in(text), "{text}");
        }
        for text in ["Lampen på Gasværksvej er slukket", "A child's bike", "Skilt på Strøget", ""] {
            assert!(!is_in(text), "{text}");
        }
    }
}
