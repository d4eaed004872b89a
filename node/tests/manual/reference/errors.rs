//! The page of errors: why calls fail, and why readings are rejected.
use super::markdown::heading;
use super::protos::{PREFIX, enum_section, pool};

/// The enums of the API on this page, each with its heading.
pub(super) const ENUMS: [(&str, &str); 4] = [
    ("ErrorReason", "Why a call fails"),
    ("ErrorCause", "Causes"),
    ("ReadingOutcome", "Outcomes of a reading"),
    ("ReadingRejectionReason", "Why a reading is rejected"),
];

const FURTHER_SECTIONS: &str = "\
## Codes of other texts

| English text | its code and arguments |
|---|---|
| a remark about a list of devices | [`ListRemark`](api.md#listremark) |
| the description of an alarm or a work order; a service's `problem` | [`RecogniseTexts`](api.md#kindservicerecognisetexts) |
| a node's complaint | `complaint_codes` of [`NodeStatus`](api.md#nodestatus) |

## Exit codes

| exit code of `kvarter` | meaning |
|---|---|
| 0 | The command succeeded. |
| 1 | The command failed. Standard error has the cause. |
| 2 | The arguments are wrong. Nothing was done. |

[`kvarter node`](commands.md#kvarter-node) has further exit codes.

With `KVARTER_ERRORS=json`, the error that ends a command is one line of JSON on standard error. `error` has the message. If a call has failed,
`outcome` is `not_applied`, `perhaps_applied` or `rejected`, and `reason` and `cause` have the node's codes. Otherwise these are null.
";

pub(super) fn page() -> String {
    let pool = pool();
    let mut page = String::new();
    for (name, title) in ENUMS {
        page += &heading(2, title);
        page += &enum_section(&pool.get_enum_by_name(&format!("{PREFIX}{name}")).expect(name));
    }
    page + FURTHER_SECTIONS
}
