//! The rules of work orders, for crews and the notifier.

use crate::kinds::work_order::Status;

pub fn is_closed(status: &str) -> bool {
    [Status::Done, Status::Dismissed, Status::Withdrawn].map(Status::name).contains(&status)
}
