//! Finds the name that a mistyped one was meant to be.

/// Shorter names are all one typing error apart.
const TYPO_CHARS_MIN: usize = 3;

/// The known name that differs from `typed` only in case, or else also by one typing error. Of equals, the first.
pub fn closest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let folded = typed.to_lowercase();
    let errors_max = usize::from(typed.chars().count() >= TYPO_CHARS_MIN);
    let others = known.into_iter().filter(|name| *name != typed);
    let ranked = others.map(|name| (strsim::osa_distance(&folded, &name.to_lowercase()), name));
    ranked.filter(|(errors, _)| *errors <= errors_max).min_by_key(|(errors, _)| *errors).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_in_case_is_closer_than_a_typing_error() {
        let known = ["Lumex", "lumen", "nordlys", "a"];
        assert_eq!(closest("Lumen", known), Some("lumen"));
        assert_eq!(closest("lumne", known), Some("lumen"));
        assert_eq!(closest("A", known), Some("a"));
        for unlike in ["nordlys", "sydlys", "b"] {
            assert_eq!(closest(unlike, known), None, "{unlike}");
        }
    }
}
