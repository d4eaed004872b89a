//! The built-in kinds for tests, as a node with the repository's languages shows them.

use kvarter_api::v1::Kind;
use kvarter_languages::test_harness::languages;
use kvarter_model::Catalog;

use super::shown;

pub fn kind(name: &str) -> Kind {
    shown(Catalog::built_in().kind(name).expect("a built-in kind"), languages())
}

pub fn kinds() -> Vec<Kind> {
    Catalog::built_in().kinds().map(|kind| shown(kind, languages())).collect()
}
