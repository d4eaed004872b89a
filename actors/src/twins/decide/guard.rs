//! Isolates panics of the code that decides, so that they do not stop the shard.
//!
//! Only deciding is guarded. It works on a scratch state that is discarded after a panic, together with incomplete
//! changes. `apply` is not guarded: a panic there is a broken invariant of the state that all replicas share, and must
//! be visible.

use std::any::Any;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// How panics are isolated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PanicIsolation {
    /// No isolation within the request, which is fastest.
    Fast,
    /// A reading whose check panics is rejected without side effects.
    EachReading,
    /// The last resort after repeated panics: all readings of the request are rejected without being checked.
    NoReading,
}

impl PanicIsolation {
    /// Returns the stricter isolation level with which to retry a request that has panicked. The levels after `Fast`
    /// exist for requests with readings, since each reading needs its own outcome.
    pub(crate) fn next(self) -> Option<Self> {
        match self {
            Self::Fast => Some(Self::EachReading),
            Self::EachReading => Some(Self::NoReading),
            Self::NoReading => None,
        }
    }

    /// Runs `decide`, and returns the message of a panic as `Err`. Every level but `Fast` is a retry, so a panic there
    /// counts as already reported.
    pub(crate) fn guarded<T>(self, decide: impl FnOnce() -> T) -> Result<T, String> {
        guarded(self != Self::Fast, decide)
    }
}

/// Runs `decide`, and returns the message of a panic as `Err`. After a panic, the changes that `decide` made are
/// incomplete, so the caller must discard them or restore the previous data. `is_reported` means that a panic would
/// only repeat one that was already reported.
pub(crate) fn guarded<T>(is_reported: bool, decide: impl FnOnce() -> T) -> Result<T, String> {
    let was_reported = IS_REPORTED.replace(is_reported);
    let decided = catch_unwind(AssertUnwindSafe(decide));
    IS_REPORTED.set(was_reported);
    decided.map_err(panic_text)
}

/// The message of a caught panic.
pub(crate) fn panic_text(panic: Box<dyn Any + Send>) -> String {
    match panic.downcast::<String>() {
        Ok(text) => *text,
        Err(panic) => panic.downcast_ref::<&str>().copied().unwrap_or("a panic without a text").to_owned(),
    }
}

thread_local! {
    static IS_REPORTED: Cell<bool> = const { Cell::new(false) };
}

/// Whether the current panic of this thread repeats one that was already reported, for example that of another reading
/// in a batch, or of a repeated sweep. For panic hooks, which would otherwise flood the log.
pub fn is_panic_reported() -> bool {
    IS_REPORTED.get()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_reported_once_and_its_message_is_returned() {
        assert_eq!(PanicIsolation::Fast.guarded(is_panic_reported), Ok(false));
        assert_eq!(
            PanicIsolation::EachReading.guarded(|| PanicIsolation::NoReading.guarded(is_panic_reported)),
            Ok(Ok(true))
        );
        let panic = PanicIsolation::EachReading.guarded(|| panic!("reading {}", 7));
        assert_eq!((panic, is_panic_reported()), (Err::<(), _>("reading 7".to_owned()), false));
        assert_eq!(PanicIsolation::Fast.guarded(|| panic!("here")), Err::<(), _>("here".to_owned()));
    }
}
