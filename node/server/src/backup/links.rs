//! Lists the access links of drivers and crews that a restored cluster has to revoke again. The list is a document of
//! the meta group, with one name per line.

use std::collections::BTreeSet;

use super::later::Documents;
use super::manifest::Manifest;

const DOCUMENT: &str = "revoked-links";

/// Collects the access links that any backup of this installation (`town`) records as revoked, and stores their names
/// in the meta group's `documents`.
pub(super) fn store_revoked(manifests: &[Manifest], town: &str, documents: &mut Documents) {
    // Ignore backups taken after a restore that no operator has confirmed. If that restore went back too far, it
    // revoked valid access links, because the people who created them had no role yet in the restored state.
    let trusted = manifests.iter().filter(|manifest| manifest.town() == town && !manifest.is_unconfirmed);
    let names: BTreeSet<&str> = trusted.flat_map(|manifest| &manifest.revoked_links).map(String::as_str).collect();
    documents.insert(DOCUMENT.to_owned(), Vec::from_iter(names).join("\n").into());
}

pub(crate) fn revoked(documents: &Documents) -> BTreeSet<&str> {
    let names = documents.get(DOCUMENT).and_then(|names| str::from_utf8(names).ok());
    names.unwrap_or_default().lines().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_stays_revoked_after_it_was_retired_but_not_because_of_a_wrong_restore() {
        let with = |link: &str| Manifest { revoked_links: vec![link.to_owned()], ..Manifest::sample("a", 1) };
        let wrong = Manifest { is_unconfirmed: true, ..with("city/sound") };
        let mut documents = Documents::new();
        store_revoked(&[with("city/lost"), with("city/stolen"), wrong], "t", &mut documents);
        assert_eq!(revoked(&documents), ["city/lost", "city/stolen"].into());
    }
}
