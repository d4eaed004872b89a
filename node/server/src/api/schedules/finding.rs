//! Builds the errors and warnings about a schedule in the API's format.

use kvarter_api::v1::{ScheduleFinding, ScheduleFindingCode as Code};
use kvarter_records::conversion::shortened;
use kvarter_schedule::{Mistake, ScheduleError};
use tonic::Status;

use crate::api::status;

pub(super) fn finding(code: Code, field: &str, subject: &str, message: &str) -> ScheduleFinding {
    ScheduleFinding {
        code: code.into(),
        field: shortened(field),
        subject: shortened(subject),
        message: shortened(message),
        ..ScheduleFinding::default()
    }
}

pub(super) fn of_error(error: &ScheduleError) -> ScheduleFinding {
    let code = match error.mistake {
        Mistake::Malformed => Code::Malformed,
        Mistake::TooLong => Code::TooLong,
        Mistake::NoKind => Code::NoKind,
        Mistake::UnknownKind => Code::UnknownKind,
        Mistake::DeviceExcluded => Code::DeviceExcluded,
        Mistake::UnknownCountry => Code::UnknownCountry,
        Mistake::NoPlace => Code::NoPlace,
        Mistake::NoValue => Code::NoValue,
        Mistake::UnknownAttribute => Code::UnknownAttribute,
        Mistake::NotWritable => Code::NotWritable,
        Mistake::WrongValue => Code::WrongValue,
        Mistake::OutOfRange => Code::OutOfRange,
    };
    let attribute = shortened(&error.attribute);
    ScheduleFinding { attribute, ..finding(code, &error.field, &error.subject, &error.message) }
}

/// Converts an error in a schedule to the gRPC status that refuses the call.
pub(super) fn to_status(error: &ScheduleFinding) -> Status {
    match error.code() {
        Code::NotAllowed => status::forbidden(&error.message),
        code => status::invalid_with_code(&format!("schedule.{}", error.field), &error.message, code.as_str_name()),
    }
}

pub(super) fn count(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// Summarises a list of `count` names as `quay/lamp-1`, or as `quay/lamp-1 and 3 more`.
pub(super) fn first_of(first: &str, count: usize) -> String {
    if count > 1 { format!("{first} and {} more", count - 1) } else { first.to_owned() }
}
