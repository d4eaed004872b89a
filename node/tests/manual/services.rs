//! What the page of each built-in service must say, beside its generated parts.
use kvarter_actors::{Catalog, Class};

use crate::repository;

#[test]
fn each_service_documents_whether_it_has_met_real_recordings() {
    let mut silent = Vec::new();
    for kind in Catalog::built_in().kinds().filter(|kind| kind.class == Class::Service) {
        let path = format!("node/docs/services/{}.md", kind.name);
        let text = repository::read(&path);
        let section = text.split("\n## ").find_map(|section| section.strip_prefix("Real recordings\n"));
        if section.is_none_or(|section| section.trim().is_empty()) {
            silent.push(path);
        }
    }
    assert!(silent.is_empty(), "these pages need a section \"## Real recordings\": {silent:#?}");
}
