//! The rules that protect voting rounds and their ballot boxes. They apply to admins too.
//!
//! The node that receives a call states whether it comes from a portal. These kinds have no commands and no gateways,
//! so they can only be changed by a registration, a patch, a derived value or a retirement.

use kvarter_access::{Permission, Rights, Target};
use kvarter_control::kinds::{Ideas, ballot_box, idea, idea_round};
use kvarter_control::{AttributeKey, Kind as _, ValueRef};
use kvarter_conventions::citizens::CANCELLED_ROUND_KEPT_S;
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::write::stored;
use super::{RecordContext, RecordWrite, require};
use crate::message::{self, Failure};
use crate::twins::authorization::forbidden;
use crate::twins::state::desired_values::{Bound, DesiredValue, Place};
use crate::{Kind, Priority, TwinRef, TwinValue};

/// Attributes that identify the built-in kinds for voting rounds, ballot boxes and ideas. An older custom kind may have
/// the same name as one of these kinds, but lacks the attribute.
pub(super) const ROUND: AttributeKey = idea_round::BALLOT_KEY.key;
pub(super) const BOX: AttributeKey = ballot_box::ENVELOPES.key;
pub(super) const IDEA: AttributeKey = idea::SUPPORTER_KEYS.key;

const STATUS: AttributeKey = idea_round::STATUS.key;
const CODE_KEY: AttributeKey = idea_round::CODE_KEY.key;
const SEALED_AT: AttributeKey = idea_round::SEALED_AT.key;
const CANCELLED_AT: AttributeKey = idea_round::CANCELLED_AT.key;

const PORTALS_OF_ROUND: [AttributeKey; 7] = [
    idea_round::WINNERS.key,
    idea_round::VOTERS.key,
    idea_round::SATISFIED_VOTERS.key,
    idea_round::BALLOT_KEY.key,
    SEALED_AT,
    idea_round::KEY_STATE.key,
    CANCELLED_AT,
];
const PORTALS_OF_BOX: [AttributeKey; 3] = [ballot_box::STATUS.key, ballot_box::ENVELOPES.key, ballot_box::BALLOTS.key];

/// The statuses that a voting round goes through unless it is cancelled, in order.
const STAGES: [&str; 4] = ["planned", "open", "closed", "counted"];

/// The twin of the service `ideas`.
const SERVICE: &str = "city/ideas";

/// Maximum difference between the cancellation time that a portal writes for a voting round and the time that the
/// cluster's clocks have confirmed.
const CANCELLATION_TOLERANCE_S: f64 = HOUR_S;

/// Opening and closing a round cannot be undone, so they need the same permission as its voting codes.
pub(super) fn check_rights(write: &RecordWrite<'_>, rights: &Rights) -> Result<(), String> {
    let round = Target { name: write.name, kind: &write.kind.name, labels: write.labels() };
    let is_allowed = !write.names(STATUS.name) || rights.allows(Permission::ReadPersonal, round);
    require(is_allowed, "to open, close or cancel a round, you need the role operator or admin for the district `city`")
}

pub(super) fn check_round(change: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<Vec<Place>, Failure> {
    check_is_plain(change)?;
    check_not_counted(change)?;
    check_values(change)?;
    ctx.check_has_ended(change)?;
    ctx.check_cancellation_time(change)?;
    ctx.check_status(change)
}

pub(super) fn check_ballot_box(change: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<Vec<Place>, Failure> {
    check_is_plain(change)?;
    ctx.check_box(change)?;
    Ok(Vec::new())
}

pub(super) fn check_idea(change: &RecordWrite<'_>, _: RecordContext<'_>) -> Result<Vec<Place>, Failure> {
    if change.setting(idea::STATUS.key, "funded").is_some_and(|status| !status.holder.is_named(SERVICE)) {
        return Err(forbidden(format!("only the count of a round funds `{}`", change.name)));
    }
    Ok(Vec::new())
}

/// Refuses to retire a round that is still needed. Otherwise somebody could bypass the rules for its status by retiring
/// it and registering it again with any content.
pub(super) fn check_round_retirement(kind: &Kind, round: TwinRef<'_>, ctx: RecordContext<'_>) -> Result<(), Failure> {
    let name = round.name();
    if text(kind, round, STATUS) == "counted" {
        return Err(forbidden(format!("`{name}` is counted, and nobody can retire it")));
    }
    if stored(kind, round, idea_round::BALLOT_KEY.key).is_some() && ctx.can_be_counted(name) {
        return Err(forbidden(format!("`{name}` may have ballots: cancel it, and it is retired by itself")));
    }
    Ok(())
}

pub(super) fn check_box_retirement(kind: &Kind, record: TwinRef<'_>, ctx: RecordContext<'_>) -> Result<(), Failure> {
    ctx.check_needs_no_ballots(text(kind, record, ballot_box::ROUND.key))
}

/// Allows only the `ideas` service to compute the ballot of a voting round. A step that forwards a service's output
/// from another shard is also allowed, because only built-in services send those.
pub(crate) fn check_may_derive(step: &message::StepService, kind: &Kind) -> Result<(), Failure> {
    if kind.has(ROUND) && step.kind != Ideas::NAME && !step.is_delivery {
        return Err(forbidden("only the service `ideas` derives the ballot of a round"));
    }
    Ok(())
}

impl RecordContext<'_> {
    /// Checks a change of a voting round's status. If the change revives a cancelled round, returns the slots of its
    /// `cancelledAt` values. The caller ends those, so that a later cancellation again keeps the ballots for 30 days.
    fn check_status(&self, change: &RecordWrite<'_>) -> Result<Vec<Place>, Failure> {
        let name = change.name;
        let after = change.text_after(STATUS);
        let after = or_planned(&after);
        let before = or_planned(change.text_before(STATUS));
        let stage = |status| STAGES.iter().position(|stage| *stage == status);
        let problem = match (before, after) {
            _ if before == after => return Ok(Vec::new()),
            ("cancelled", "closed") if self.can_be_counted(name) => {
                let cancelled_at = change.kind.attribute_named(CANCELLED_AT.name).map(|attribute| attribute.number);
                let desired_values = change.known.map(TwinRef::desired_values).unwrap_or_default().iter();
                return Ok(desired_values
                    .filter(|desired| Some(desired.attribute) == cancelled_at)
                    .map(DesiredValue::place)
                    .collect());
            }
            ("cancelled", "closed") => "was cancelled more than 30 days ago, and cannot be counted".to_owned(),
            ("cancelled", _) => "is cancelled: set `status=closed` to count its ballots, or create another".to_owned(),
            (_, "cancelled") => return Ok(Vec::new()),
            _ if stage(before) < stage(after) => return Ok(Vec::new()),
            _ => format!("is {before}, and cannot be {after} again: cancel it, and create another"),
        };
        Err(forbidden(format!("the round `{name}` {problem}")))
    }

    /// The latest time that the cluster's clocks have confirmed, in seconds. Votes are counted and ballots are
    /// destroyed only if that was due by this time, so that a wrong clock cannot cause either too early.
    fn due_until_s(&self) -> i64 {
        self.confirmed.0 / SECOND_US
    }

    /// Refuses to start counting the votes of an open round before its closing time. Voting portals of earlier releases
    /// rely on their own clocks, but they set `sealedAt` before they touch the round's ballot boxes or key, so checking
    /// that write is enough.
    fn check_has_ended(&self, change: &RecordWrite<'_>) -> Result<(), Failure> {
        let is_open = change.text_before(STATUS) == "open" && change.before(SEALED_AT).is_none();
        let begins_count = change.first_of(&[SEALED_AT]).is_some() || change.setting(STATUS, "counted").is_some();
        let end_s = change.before(idea_round::CLOSES_AT.key).and_then(|end| end.as_ref().number());
        if is_open && begins_count && end_s.is_some_and(|end_s| end_s > self.due_until_s() as f64) {
            return Err(forbidden(format!(
                "`{}` has not ended by the cluster's confirmed time: check the portal's clock, or set `status=closed`",
                change.name
            )));
        }
        Ok(())
    }

    /// Checks that `cancelledAt` is close to the time that the cluster's clocks have confirmed. An earlier time would
    /// shorten the 30 days for which the ballots are kept.
    fn check_cancellation_time(&self, change: &RecordWrite<'_>) -> Result<(), Failure> {
        let number = change.kind.attribute_named(CANCELLED_AT.name).map(|attribute| attribute.number);
        let written = change.new_values().find(|desired| Some(desired.attribute) == number);
        let at_s = written.and_then(|desired| desired.value.as_ref().number());
        if at_s.is_some_and(|at_s| (at_s - self.due_until_s() as f64).abs() > CANCELLATION_TOLERANCE_S) {
            return Err(forbidden(format!(
                "`cancelledAt` of `{}` is not the cluster's confirmed time: check the portal's clock",
                change.name
            )));
        }
        Ok(())
    }

    /// Checks a change of a ballot box. Only the citizens' web portal may write ballots into a box. Staff, who generate
    /// the voting codes, may create boxes and add to a box's list of voters.
    fn check_box(&self, change: &RecordWrite<'_>) -> Result<(), Failure> {
        let name = change.name;
        let round = change.text_before(ballot_box::ROUND.key);
        if change.is_of_portal() {
            let is_emptied = change.text_after(ballot_box::ENVELOPES.key).is_empty()
                || change.text_after(ballot_box::STATUS.key) == "emptied";
            let has_ballots = change.before(ballot_box::ENVELOPES.key).is_some();
            return if is_emptied && has_ballots { self.check_needs_no_ballots(round) } else { Ok(()) };
        }
        if let Some(attribute) = change.first_of(&PORTALS_OF_BOX) {
            return Err(only_portal(attribute, name));
        }
        if !round.is_empty() && change.first_of(&[ballot_box::ROUND.key]).is_some() {
            return Err(forbidden(format!("the box `{name}` belongs to `{round}`, and cannot change its round")));
        }
        if change.first_of(&[ballot_box::ROLL.key]).is_none() {
            return Ok(());
        }
        if !matches!(change.text_before(ballot_box::STATUS.key), "" | "open") {
            return Err(forbidden(format!("the box `{name}` is sealed, and takes no further voters")));
        }
        let roll = change.text_after(ballot_box::ROLL.key);
        let is_kept = |voter| roll.split_whitespace().any(|kept| kept == voter);
        if change.text_before(ballot_box::ROLL.key).split_whitespace().all(is_kept) {
            return Ok(());
        }
        Err(forbidden(format!("nobody can take a voter off the roll of `{name}`: if you made codes, make them again")))
    }

    fn check_needs_no_ballots(&self, round: &str) -> Result<(), Failure> {
        if !self.can_be_counted(round) {
            return Ok(());
        }
        Err(forbidden(format!("the boxes of `{round}` stay until its count, or for 30 days after its cancellation")))
    }

    /// Whether the votes of a round can still be counted: the round exists, is not counted yet, and was not cancelled
    /// more than 30 days ago.
    fn can_be_counted(&self, round: &str) -> bool {
        let Some(round) = self.state.device_named(round) else { return false };
        let Some(kind) = self.catalog.kind(round.kind()).filter(|kind| kind.has(ROUND)) else { return false };
        match (text(kind, round, STATUS), stored(kind, round, CANCELLED_AT).map(TwinValue::as_ref)) {
            ("counted", _) => false,
            ("cancelled", Some(ValueRef::Integer(at_s))) => {
                self.due_until_s() < at_s.saturating_add(CANCELLED_ROUND_KEPT_S)
            }
            _ => true,
        }
    }
}

/// Allows a voting record to get only exact desired values (no bounds) that never expire, at operator or default
/// priority. An expiring value would later change the record without a check, and a higher priority would override what
/// the voting portal writes.
fn check_is_plain(change: &RecordWrite<'_>) -> Result<(), Failure> {
    let is_plain = |desired: &DesiredValue| {
        matches!(desired.priority, Priority::Operator | Priority::Default)
            && desired.until_us.is_none()
            && desired.bound == Bound::Exact
    };
    if change.set.iter().all(is_plain) {
        return Ok(());
    }
    Err(forbidden(format!(
        "set the values of `{}` with the priority `operator`, and with no end or bound",
        change.name
    )))
}

fn check_not_counted(change: &RecordWrite<'_>) -> Result<(), Failure> {
    let has_result = [SEALED_AT, idea_round::VOTERS.key].iter().all(|key| change.before(*key).is_some());
    // A counted voting round is read-only, except that the voting portal may still write a missing result. Earlier
    // releases let staff set the status `counted` before the votes were counted.
    let is_counted = change.text_before(STATUS) == "counted" && (has_result || !change.is_of_portal());
    let is_cleaning = change.is_of_portal() && change.text_after(CODE_KEY).is_empty();
    let is_changed = change.attributes().any(|attribute| !is_cleaning || attribute.name != CODE_KEY.name);
    if is_counted && (is_changed || change.is_redescribed) {
        return Err(forbidden(format!("`{}` is counted, and nobody can change it", change.name)));
    }
    Ok(())
}

fn check_values(change: &RecordWrite<'_>) -> Result<(), Failure> {
    let name = change.name;
    if let Some(attribute) = change.first_of(&[idea_round::BALLOT.key, idea_round::BALLOT_BUDGET.key]) {
        return Err(forbidden(format!("the service `ideas` derives `{attribute}` when `{name}` opens")));
    }
    if let Some(attribute) = change.first_of(&[idea_round::BUDGET.key, idea_round::CURRENCY.key])
        && change.before(idea_round::BALLOT.key).is_some()
    {
        return Err(forbidden(format!("`{attribute}` was fixed when `{name}` opened: cancel it, and create another")));
    }
    if change.is_of_portal() {
        return Ok(());
    }
    if let Some(attribute) = change.first_of(&PORTALS_OF_ROUND) {
        return Err(only_portal(attribute, name));
    }
    if change.setting(STATUS, "counted").is_some() {
        return Err(forbidden(format!("set `status=closed`: the portal then counts `{name}`")));
    }
    if change.first_of(&[CODE_KEY]).is_some() && change.before(idea_round::BALLOT_KEY.key).is_some() {
        return Err(forbidden(format!("voting in `{name}` has begun, and other codes would let people vote again")));
    }
    Ok(())
}

fn only_portal(attribute: &str, record: &str) -> Failure {
    forbidden(format!("only `kvarter portal`, with the role `portal`, writes `{attribute}` of `{record}`"))
}

fn or_planned(status: &str) -> &str {
    if status.is_empty() { STAGES[0] } else { status }
}

/// The text of a record's attribute, or an empty string if it has no value.
fn text<'a>(kind: &Kind, record: TwinRef<'a>, key: AttributeKey) -> &'a str {
    stored(kind, record, key).and_then(TwinValue::text).unwrap_or_default()
}
