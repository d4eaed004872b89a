//! The page of errors: why calls fail, and why readings are rejected.
use super::markdown::heading;
use super::protos::{PREFIX, enum_section, pool};

/// The enums of the API on this page, each with its heading.
pub(super) const ENUMS: [(&str, &str); 3] = [
    ("ErrorReason", "Why a call fails"),
    ("ReadingOutcome", "Outcomes of a reading"),
    ("ReadingRejectionReason", "Why a reading is rejected"),
];

const EXIT_CODES: &str = "\
## Exit codes

| exit code of `kvarter` | meaning |
|---|---|
| 0 | The command succeeded. |
| 1 | The command failed. Standard error has the cause. |
| 2 | The arguments are wrong. Nothing was done. |

[`kvarter node`](commands.md#kvarter-node) has further exit codes.
";

pub(super) fn page() -> String {
    let pool = pool();
    let mut page = String::new();
    for (name, title) in ENUMS {
        page += &heading(2, title);
        page += &enum_section(&pool.get_enum_by_name(&format!("{PREFIX}{name}")).expect(name));
    }
    page + EXIT_CODES
}
