//! Why a schedule cannot work, in a form that a page can word and place in its own language.

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {message}")]
pub struct ScheduleError {
    pub mistake: Mistake,
    /// As in the API, with the index or key of an entry: `hours[1]`, `otherwise[speed]`.
    pub field: String,
    /// The cause and the next step.
    pub message: String,
    /// The text or name that it is about; may be empty.
    pub subject: String,
    /// May be empty.
    pub attribute: String,
}

/// `ScheduleFindingCode` of the API describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    Malformed,
    TooLong,
    NoKind,
    UnknownKind,
    DeviceExcluded,
    UnknownCountry,
    NoPlace,
    NoValue,
    UnknownAttribute,
    NotWritable,
    WrongValue,
    OutOfRange,
}

impl Mistake {
    pub(crate) fn of(self, field: impl Into<String>, subject: &str, message: impl Into<String>) -> ScheduleError {
        ScheduleError {
            mistake: self,
            field: field.into(),
            message: message.into(),
            subject: subject.to_owned(),
            attribute: String::new(),
        }
    }
}

impl From<ScheduleError> for String {
    fn from(error: ScheduleError) -> Self {
        error.to_string()
    }
}

pub(crate) fn check_count(field: &str, count: usize, count_max: usize) -> Result<(), ScheduleError> {
    if count > count_max {
        return Err(Mistake::TooLong.of(field, "", format!("{count} entries, at most {count_max} are allowed")));
    }
    Ok(())
}
