//! Which error reasons guarantee that a call changed nothing.

use crate::v1::ErrorReason;

/// The `domain` of the `google.rpc.ErrorInfo` in errors of this API.
pub const ERROR_DOMAIN: &str = "kvarter";

/// What a failed call changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Nothing; the same call may succeed later or on another node.
    NotApplied,
    /// Not known yet.
    PerhapsApplied,
    /// Nothing; the same call will be refused again.
    Rejected,
}

impl ErrorReason {
    /// What a call that failed with this reason changed. For reasons that end a stream, `NotApplied` means that it can
    /// be resumed.
    pub(crate) fn effect(self) -> Effect {
        match self {
            Self::NotLeader
            | Self::Overloaded
            | Self::DiskFull
            | Self::Draining
            | Self::Stopping
            | Self::Superseded
            | Self::TooSlow
            | Self::OtherTown
            | Self::NoReplica => Effect::NotApplied,
            Self::Unspecified | Self::OutcomeUnknown | Self::BrokenContract => Effect::PerhapsApplied,
            Self::Invalid
            | Self::NotFound
            | Self::VersionConflict
            | Self::Limit
            | Self::KindInUse
            | Self::Held
            | Self::Gone
            | Self::Forbidden
            | Self::Unauthenticated
            | Self::Defect
            | Self::StreamExpired
            | Self::SequenceGap => Effect::Rejected,
        }
    }

    /// Another node may succeed: the called one is stopping, cut off from the others, of another town, or has no replica
    /// of the shard.
    pub(crate) fn is_about_node(self) -> bool {
        matches!(
            self,
            Self::NotLeader
                | Self::OutcomeUnknown
                | Self::Draining
                | Self::Stopping
                | Self::NoReplica
                | Self::OtherTown
        )
    }
}
