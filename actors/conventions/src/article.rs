//! The name of a kind as a noun in an English sentence.

/// Such as `a luminaire` or `an electricity_price`. A name in the plural takes no article, and becomes
/// `a twin of the kind buildings`.
pub fn one_of_kind(kind: &str) -> String {
    if kind.ends_with('s') && !kind.ends_with("us") && !kind.ends_with("ss") {
        return format!("a twin of the kind {kind}");
    }
    let article = if kind.starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" };
    format!("{article} {kind}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_gets_the_article_that_fits_its_name() {
        let phrases = ["bus", "electricity_price", "buildings"].map(one_of_kind);
        assert_eq!(phrases, ["a bus", "an electricity_price", "a twin of the kind buildings"]);
    }
}
