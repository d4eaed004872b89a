//! Checkers: pure functions over recorded observations. They report violations, and fail if there were too few
//! observations to check.
//!
//! `feed` compares the devices' own ledgers with the facts, `twins` with the twins, `history` with what nodes show of
//! the past. `replicas` compares state hashes. `commands` compares the records of operators, devices and the feed,
//! `registers` writes with reads, and `hand_back` the ends of holds with what their devices received. `recovery`
//! compares a restored town with the one that was backed up. `edge` checks the moves of a part, and what its pump
//! received meanwhile.
mod commands;
mod copies;
mod edge;
mod feed;
mod hand_back;
mod history;
mod recovery;
mod registers;
mod replicas;
mod twins;

use kvarter_api::v1::CommandState;
use kvarter_conventions::time::SECOND_US;
use serde::{Serialize, Serializer};

pub(crate) use commands::{
    CLOCK_BOUND_US, CommandAudit, CommandCounts, Deed, DeliveredCommand, DeliveredDesired, Deliveries, IssueOutcome,
    IssuedCommand, Receipt, check_effects, is_end,
};
pub(crate) use copies::check_copies;
pub(crate) use edge::{PartMove, check_edge};
pub(crate) use feed::{FeedAudit, FeedPosition};
pub(crate) use hand_back::{
    Ending, HoldEnd, PlantHistory, PlantOrder, SiteVisit, check_hand_back, check_site_visit, check_watchdogs,
    violation_of_release,
};
pub(crate) use history::{HistoryValue, check_history};
pub(crate) use recovery::{Inventory, check_recovery};
pub(crate) use registers::{
    RegisterCounts, RegisterHistory, RegisterRead, RegisterWrite, WriteOutcome, check_registers,
};
pub(crate) use replicas::{ReplicaHash, check_replicas};
pub(crate) use twins::{TwinObservation, check_twins};

/// A broken promise, or too little evidence to check.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Violation {
    #[error("{device}, observed at {observed_us} µs: acknowledged, but not in the feed")]
    ReadingLost { device: String, observed_us: i64 },
    #[error("{device}, observed at {observed_us} µs: more than once in the feed")]
    ReadingRepeated { device: String, observed_us: i64 },
    #[error("{device}, observed at {observed_us} µs: rejected, but in the feed")]
    RejectedReadingStored { device: String, observed_us: i64 },
    #[error("{device}, observed at {observed_us} µs: in the feed, but never sent")]
    ReadingInvented { device: String, observed_us: i64 },
    #[error("{device}, observed at {observed_us} µs: in the feed after a later reading")]
    ReadingOutOfOrder { device: String, observed_us: i64 },
    #[error("{device}, observed at {observed_us} µs: the feed has {shown:?}, but {sent} was sent")]
    ReadingChanged { device: String, observed_us: i64, shown: Option<String>, sent: String },
    #[error("a subscription ended early: {reason}")]
    SubscriptionEnded { reason: String },
    #[error("feed of shard {shard}: {next} follows {last}")]
    PositionNotRising { shard: u32, last: FeedPosition, next: FeedPosition },
    #[error("feed of shard {shard}: facts from {from} to {to} are gone")]
    FeedGap { shard: u32, from: FeedPosition, to: FeedPosition },
    #[error("{device}: the twin shows {twin_us:?} µs, {acknowledged_us} µs was acknowledged")]
    TwinBehind { device: String, twin_us: Option<i64>, acknowledged_us: i64 },
    #[error("{device}: the twin shows {twin_us} µs, which was never sent")]
    TwinInvented { device: String, twin_us: i64 },
    #[error("{device}: the twin shows {shown:?} of {twin_us} µs, {sent} was sent")]
    TwinChanged { device: String, twin_us: i64, shown: Option<String>, sent: String },
    #[error(
        "shard {shard} at index {applied_index}: node {node} has state hash {hash}, node {other_node} has {other_hash}"
    )]
    ReplicasDiffer { shard: u32, applied_index: u64, node: u64, hash: String, other_node: u64, other_hash: String },
    #[error("{command}: accepted, but not in the feed")]
    CommandLost { command: String },
    #[error("{command}: the feed has shown {shown:?}, and shows {again:?} when it is read again")]
    CommandShownOtherwise { command: String, shown: CommandState, again: Option<CommandState> },
    #[error("{command}: in the feed, but never issued")]
    CommandInvented { command: String },
    #[error("{command}: {state:?} in the end")]
    CommandNotEnded { command: String, state: CommandState },
    #[error("{command}: {next:?} follows {last:?} in the feed")]
    CommandOutOfOrder { command: String, last: Option<CommandState>, next: CommandState },
    #[error("{command}: reported as not applied, but in the feed")]
    RefusedCommandApplied { command: String },
    #[error("{command}: executed more than once")]
    EffectRepeated { command: String },
    #[error("{command}: executed {:.3} s after its deadline", *.late_us as f64 / SECOND_US as f64)]
    EffectLate { command: String, late_us: i64 },
    #[error("{command}: executed, but never issued")]
    EffectWithoutCommand { command: String },
    #[error("{command}: executed for epoch {epoch} of shard {shard}, after epoch {highest} was seen")]
    StaleDeliveryObeyed { command: String, shard: u32, epoch: u64, highest: u64 },
    #[error("{command}: delivered for epoch {epoch} of shard {shard}, on a connection that had seen epoch {highest}")]
    DeliveredStale { command: String, shard: u32, epoch: u64, highest: u64 },
    #[error("{command}: delivered, but never issued")]
    DeliveredWithoutCommand { command: String },
    #[error(
        "{device}: its desired state came for epoch {epoch} of shard {shard}, on a connection that had seen epoch {highest}"
    )]
    DesiredStale { device: String, shard: u32, epoch: u64, highest: u64 },
    #[error("{command}: delivered {late_us} µs after its deadline")]
    DeliveredLate { command: String, late_us: i64 },
    #[error("{command}: delivered {late_us} µs after its end was reported")]
    DeliveredAfterEnd { command: String, late_us: i64 },
    #[error("{command}: the watch shows {next:?} after {last:?}")]
    ReceiptWentBack { command: String, last: CommandState, next: CommandState },
    #[error("{command}: the watch ended with {watched:?}, the feed with {logged:?}")]
    ReceiptDiffers { command: String, watched: CommandState, logged: Option<CommandState> },
    #[error("{command}: {state:?}, but its device did otherwise")]
    ReceiptWithoutEffect { command: String, state: CommandState },
    #[error("{command}: expired {early_us} µs before its time")]
    ExpiredEarly { command: String, early_us: i64 },
    #[error("{device}: {at} was answered after {before} had been")]
    RegisterWentBack { device: String, at: FeedPosition, before: FeedPosition },
    #[error("{device}: at {at} a read shows {shown:?}, the last write was {written}")]
    RegisterShowsWrongValue { device: String, at: FeedPosition, shown: Option<u64>, written: u64 },
    #[error("shard {shard} has dated a fact {ahead_us} µs in the future")]
    FactInFuture { shard: u32, ahead_us: i64 },
    #[error("node {node} would have deleted what was due {ahead_us} µs in the future")]
    FutureConfirmed { node: u64, ahead_us: i64 },
    #[error("feed of shard {shard}: {reader} has index {other_index:?} where node 1 has {index:?}")]
    FeedsDiffer { shard: u32, reader: String, index: Option<u64>, other_index: Option<u64> },
    #[error("{device} is not linearizable: {what}")]
    RegisterBroken { device: String, what: String },
    #[error("{service} received {processed} readings, but {stored} were stored")]
    ServiceMiscounted { service: String, processed: u64, stored: u64 },
    #[error("{device}: its hold ended by {ending:?}, and the device was not under local control when that was due")]
    NotHandedBack { device: String, ending: Ending },
    #[error("{device}: still under remote control, although its gateway was dead for longer than its watchdog waits")]
    WatchdogIdle { device: String },
    #[error("{device}: taken back from a person on site, although no operator had confirmed it")]
    TakenFromPerson { device: String },
    #[error("{device}: overridden on site without an alarm")]
    OverrideWithoutAlarm { device: String },
    #[error("{device}: not steered again after an operator had confirmed it")]
    NotResumed { device: String },
    #[error("{device}: released while its hold lasted")]
    ReleasedEarly { device: String },
    #[error("{device}: steered or released, although nobody held it")]
    SteeredWithoutHold { device: String },
    #[error("{device}: it got the value {got}, and {held} was held")]
    WrongValueDelivered { device: String, got: String, held: String },
    #[error("{device}: it never got the value that was held")]
    NeverTaken { device: String },
    #[error("{device}: its twin still has a release that the gateway has confirmed")]
    ReleaseStillPending { device: String },
    #[error("{what}")]
    Broken { what: String },
    /// Such as a change of leader, which is a violation only if no other fault explains it.
    #[error("{what}")]
    Disturbed { what: String },
    #[error("{count} valid readings of the load were rejected")]
    ValidReadingsRejected { count: u64 },
    #[error("{count} readings of the load were never answered")]
    ReadingsUnanswered { count: u64 },
    #[error("the drill was aborted: {reason}")]
    DrillAborted { reason: String },
    #[error("{checker} saw {seen} {what}, expected at least {expected}")]
    TooLittleSeen { checker: &'static str, what: &'static str, seen: u64, expected: u64 },
}

/// The results of the checkers: every violation is counted, and the first ones are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Violations {
    pub(crate) count: u64,
    #[serde(serialize_with = "in_words")]
    pub(crate) first: Vec<Violation>,
}

fn in_words<S: Serializer>(violations: &[Violation], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(violations.iter().map(ToString::to_string))
}

impl Violations {
    const KEPT_MAX: usize = 50;

    pub(crate) fn add(&mut self, violation: Violation) {
        self.count += 1;
        if self.first.len() < Self::KEPT_MAX {
            self.first.push(violation);
        }
    }

    /// Adds a violation without a variant of its own.
    pub(crate) fn broken(&mut self, what: String) {
        self.add(Violation::Broken { what });
    }

    pub(crate) fn disturbed(&mut self, what: String) {
        self.add(Violation::Disturbed { what });
    }

    /// Removes and returns those that another fault can explain.
    pub(crate) fn excuse_disturbances(&mut self) -> Vec<Violation> {
        let excused: Vec<_> = self.first.extract_if(.., |it| matches!(it, Violation::Disturbed { .. })).collect();
        self.count -= excused.len() as u64;
        excused
    }

    pub(crate) fn append(&mut self, other: Violations) {
        let (others, unkept) = (other.first.len() as u64, other.count);
        for violation in other.first {
            self.add(violation);
        }
        self.count += unkept - others;
    }

    /// Whether replicas really differ, rather than too few hashes being available.
    pub(crate) fn shows_difference(&self) -> bool {
        self.first.iter().any(|violation| matches!(violation, Violation::ReplicasDiffer { .. }))
    }

    /// Adds a violation if a checker has seen less than required.
    pub(crate) fn require(&mut self, checker: &'static str, what: &'static str, seen: u64, expected: u64) {
        if seen < expected {
            self.add(Violation::TooLittleSeen { checker, what, seen, expected });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disturbances_can_be_excused_but_broken_promises_cannot() {
        let mut violations = Violations::default();
        violations.disturbed("a leader changed".to_owned());
        violations.broken("a damaged node was admitted".to_owned());
        assert_eq!(violations.excuse_disturbances().len(), 1);
        assert!(violations.count == 1 && matches!(violations.first[..], [Violation::Broken { .. }]));
    }

    #[test]
    fn violations_beyond_the_kept_ones_still_count() {
        let lost = |observed_us| Violation::ReadingLost { device: "d".to_owned(), observed_us };
        let (mut left, mut right) = (Violations::default(), Violations::default());
        (0..70).for_each(|at| left.add(lost(at)));
        (0..80).for_each(|at| right.add(lost(at)));
        left.append(right);
        assert_eq!((left.count, left.first.len()), (150, 50));
    }
}
