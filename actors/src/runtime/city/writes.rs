//! Lets a caller find out whether any of its requests may have been applied.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::message::{Failure, FailureReason};

/// Counts the writes of one call that may have reached a log. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Writes {
    count: Arc<AtomicUsize>,
}

impl Writes {
    pub fn may_be_applied(&self) -> bool {
        self.count.load(Ordering::Relaxed) > 0
    }

    /// Counts a write. [`crate::City::call`] does so itself, before it sends one, so that a write also counts if nobody
    /// waits for its answer. A write to the meta group is added once it has committed, if a further step can fail.
    pub fn add(&self) {
        self.count.fetch_add(1, Ordering::Relaxed);
    }

    /// Takes back a counted write that has ended with `failure`, unless its outcome is unknown.
    pub(super) fn on_failure(&self, failure: &Failure) {
        if !matches!(failure.reason(), FailureReason::Unknown | FailureReason::Unspecified) {
            self.count.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_write_that_is_refused_does_not_count() {
        let writes = Writes::default();
        let fail = |reason| {
            writes.add();
            writes.on_failure(&Failure::new(reason, "failed"));
            writes.may_be_applied()
        };
        assert!(!fail(FailureReason::Overloaded));
        assert!(fail(FailureReason::Unknown));
        assert!(fail(FailureReason::NotLeader));
    }
}
