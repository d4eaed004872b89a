//! Reads the document of a playbook. Shards check it against their catalog, too.

use kvarter_control::playbook::Playbook;
use kvarter_control::record_name;

use crate::kind::yaml_fault;

/// As in the kind.
const DOCUMENT_BYTES_MAX: usize = 15_000;
const NAME_BYTES_MAX: usize = 40;

/// The part of the check that needs no catalog: size, syntax and name.
pub fn parse_playbook(document: &str) -> Result<Playbook, String> {
    if document.len() > DOCUMENT_BYTES_MAX {
        return Err(format!("a playbook has at most {DOCUMENT_BYTES_MAX} bytes"));
    }
    if document.trim().is_empty() {
        return Err("the playbook is empty".to_owned());
    }
    let playbook =
        Playbook::parse(document).map_err(|error| yaml_fault("playbook", document, error.without_snippet()))?;
    if !(1..=NAME_BYTES_MAX).contains(&playbook.name.len()) || record_name(&playbook.name) != playbook.name {
        return Err(format!("`name` has up to {NAME_BYTES_MAX} of a-z, 0-9 and hyphens, such as power-cut"));
    }
    Ok(playbook)
}
