//! The end of a part's certificate in its twin: the earliest of all processes that run the part. Pure.
//!
//! The twin does not say whose end it has. So a process replaces an earlier end once whenever that may be out of date, and
//! a process that still has it writes it again after its next read.

use crate::twin::Content;

#[derive(Default)]
pub(super) struct CertificateEnd {
    own_s: Option<i64>,
    /// An earlier end in the twin is that of another live process.
    trusts_twin: bool,
}

impl CertificateEnd {
    pub(super) fn set(&mut self, end_s: Option<i64>) {
        self.trusts_twin &= self.own_s == end_s;
        self.own_s = end_s;
    }

    pub(super) fn observe(&mut self, before: &Content, after: &Content) {
        let all_stay = before.instances.iter().all(|old| after.instances.iter().any(|row| row.server == old.server));
        self.trusts_twin &= all_stay && after.version >= before.version;
        self.trusts_twin |= or_never(self.own_s) <= or_never(after.certificate_end_s);
    }

    pub(super) fn is_earlier_than(&self, twin: &Content) -> bool {
        or_never(self.own_s) < or_never(twin.certificate_end_s)
    }

    pub(super) fn to_write(&self, twin: &Content, is_everywhere: bool) -> Option<i64> {
        if is_everywhere && self.trusts_twin && !self.is_earlier_than(twin) {
            return twin.certificate_end_s;
        }
        // 0 replaces the end of a certificate that the part no longer has.
        self.own_s.or(twin.certificate_end_s.and(Some(0)))
    }
}

fn or_never(end_s: Option<i64>) -> i64 {
    end_s.filter(|end_s| *end_s > 0).unwrap_or(i64::MAX)
}
