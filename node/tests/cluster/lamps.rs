//! Commands that dim lamps.
use kvarter_api::v1::{Argument, IssueCommandRequest, Value};

/// The arguments of `set_level`.
pub(crate) fn level(percent: impl Into<Value>) -> Vec<Argument> {
    vec![Argument { name: "level".to_owned(), value: Some(percent.into()) }]
}

pub(crate) fn set_level(lamp: &str, percent: impl Into<Value>) -> IssueCommandRequest {
    let action = "set_level".to_owned();
    IssueCommandRequest { device: lamp.to_owned(), action, arguments: level(percent), ..Default::default() }
}
