//! Rounds of voting and their ballot boxes. A caller has an admin's rights, unless a test names its role.

use kvarter_conventions::time::{DAY, DAY_US};

use super::commands::{step, taken};
use super::*;
use crate::message::PatchDesired;
use crate::twins::setting;

const ROUND: &str = "city/round-parks";
const BOX: &str = "city/box-1";

/// Parses `name=value,name=value`. An empty value stands for removing the attribute.
fn values(text: &str) -> impl Iterator<Item = (String, message::Value)> {
    text.split(',').filter_map(|pair| pair.split_once('=')).map(|(name, value)| {
        let typed = value.parse().map_or(ValueRef::Text(value), ValueRef::Integer);
        (name.to_owned(), if value.is_empty() { message::Value::default() } else { typed.to_message() })
    })
}

pub(super) fn record(name: &str, kind: &str, text: &str) -> message::DeviceRegistration {
    message::DeviceRegistration { properties: values(text).collect(), ..device(name, kind) }
}

pub(super) fn setting(name: &str, text: &str) -> PatchDesired {
    let (set, clear): (Vec<_>, Vec<_>) = values(text).partition(|(_, value)| value.kind.is_some());
    PatchDesired {
        name: name.to_owned(),
        set: set.into_iter().map(|(name, value)| message::NamedValue { name, value: Some(value), bound: 0 }).collect(),
        clear: clear.into_iter().map(|(name, _)| name).collect(),
        priority: Priority::Operator.to_message(),
        ..PatchDesired::default()
    }
}

impl Shard {
    /// Sends `request` as an admin. Returns the error, or an empty string if the request is accepted.
    pub(super) fn error(&mut self, request: Request) -> String {
        self.error_as(&[super::authorization::binding("admin", None, None)], request)
    }

    pub(super) fn error_of_patch(&mut self, name: &str, text: &str) -> String {
        self.error(Request::PatchDesired(setting(name, text)))
    }

    fn error_of_portal(&mut self, name: &str, text: &str) -> String {
        self.error(Request::PatchDesired(PatchDesired { is_of_portal: true, ..setting(name, text) }))
    }

    /// Asserts that writing `text` is refused with `cause`, both as a patch and as a registration.
    #[track_caller]
    fn assert_refused(&mut self, name: &str, text: &str, cause: &str) {
        let kind = self.state.device_named(name).unwrap().kind().to_owned();
        let version = self.state.device_named(name).unwrap().version();
        for error in [self.error_of_patch(name, text), self.error(register([record(name, &kind, text)]))] {
            assert!(error.contains(cause), "{text}: {error}");
        }
        assert_eq!(self.state.device_named(name).unwrap().version(), version);
    }
}

fn deriving(service: &str, cursor: u64) -> message::StepService {
    let about = message::DeviceFigures { name: ROUND.into(), figures: setting(ROUND, "ballot=[],ballotBudget=9").set };
    let name = format!("city/{service}");
    message::StepService {
        name,
        kind: service.into(),
        commands: Vec::new(),
        derived: vec![about],
        ..step(0, cursor, 0)
    }
}

/// An open round with one ballot in its box.
fn voting() -> Shard {
    let mut shard = Shard::new();
    assert_eq!(shard.error(register([record(ROUND, "idea_round", "budget=9,codeKey=first,status=open")])), "");
    assert_eq!(shard.error_of_patch(ROUND, "budget=10,codeKey=second"), "");
    assert_eq!(shard.error(register([record(BOX, "ballot_box", "round=city/round-parks,roll=a b")])), "");
    taken(&mut shard, deriving("ideas", 1));
    assert_eq!(shard.error_of_portal(ROUND, "ballotKey=f"), "");
    assert_eq!(shard.error_of_portal(BOX, "envelopes=x,ballots=1"), "");
    shard
}

#[test]
fn only_the_portal_writes_ballots_and_results() {
    let mut shard = voting();
    for text in
        ["winners=b", "voters=9", "satisfiedVoters=9", "ballotKey=g", "ballotKey=", "sealedAt=1", "cancelledAt=1"]
    {
        shard.assert_refused(ROUND, text, "role `portal`");
    }
    for text in ["envelopes=y", "envelopes=", "ballots=0", "status=emptied"] {
        shard.assert_refused(BOX, text, "role `portal`");
    }
    shard.assert_refused(ROUND, "status=counted", "status=closed");
    assert!(shard.error(register([record("city/round-new", "idea_round", "winners=b")])).contains("role `portal`"));
    assert!(shard.state.device_named("city/round-new").is_none());
    shard.ask(register([device("city/idea-2", "idea")]));
    shard.assert_refused("city/idea-2", "status=funded", "only the count");
}

#[test]
fn an_operator_closes_a_round_and_a_refusal_names_only_roles_that_would_help() {
    let mut shard = voting();
    let mut error = |role, request| shard.error_as(&[super::authorization::binding(role, None, None)], request);
    let closing = || Request::PatchDesired(setting(ROUND, "status=closed"));
    assert!(error("engineer", closing()).contains("the role operator or admin"));
    assert!(error("engineer", register([record(ROUND, "idea_round", "status=closed")])).contains("operator or admin"));
    assert!(error("crew", closing()).contains("the role operator, engineer, admin or portal,"));
    assert!(error("crew", register([device("city/rota-a", "rota")])).contains("the role operator, engineer or admin,"));
    assert_eq!(error("operator", closing()), "");
}

#[test]
fn settings_that_affect_the_count_cannot_change_once_voting_has_begun() {
    let mut shard = voting();
    shard.assert_refused(ROUND, "codeKey=third", "vote again");
    shard.assert_refused(ROUND, "codeKey=", "vote again");
    shard.assert_refused(ROUND, "budget=11", "was fixed");
    shard.assert_refused(ROUND, "ballotBudget=11", "derives");
    shard.assert_refused(BOX, "round=city/round-other", "cannot change its round");
    shard.assert_refused(BOX, "roll=a c", "off the roll");
    assert_eq!(shard.error_of_patch(ROUND, "title=Parks,budget=10,codeKey=second"), "");
    assert_eq!(shard.error(register([record(BOX, "ballot_box", "round=city/round-parks,roll=a b c")])), "");
    assert!(shard.error(retire(ROUND)).contains("may have ballots"));
    assert!(shard.error(retire(BOX)).contains("until its count"));
}

#[test]
fn neither_a_hold_nor_a_priority_nor_a_service_nor_a_command_gets_around_the_rules() {
    let mut shard = voting();
    let closing = setting(ROUND, "status=closed");
    let urgent = PatchDesired { priority: Priority::Emergency.to_message(), ..closing.clone() };
    for patch in [urgent, PatchDesired { for_ms: 1_000, ..closing }] {
        assert!(shard.error(Request::PatchDesired(patch)).contains("no end"));
    }
    assert!(shard.refusal(Request::StepService(Box::new(deriving("lighting", 1)))).message.contains("`ideas`"));
    let patches = vec![
        PatchDesired { is_of_portal: true, ..setting(ROUND, "winners=b") },
        setting("city/idea-1", "status=funded"),
    ];
    let records = vec![record(ROUND, "idea_round", "winners=b"), device("city/idea-1", "idea")];
    let step = message::StepService { wishes: patches, records, derived: Vec::new(), ..deriving("lighting", 1) };
    assert_eq!(taken(&mut shard, step).refused.len(), 3);
    for kind in ["idea_round", "ballot_box"] {
        assert!(shard.catalog.kind(kind).unwrap().commands.is_empty(), "an order could change a {kind}");
    }
}

#[test]
fn the_status_only_moves_forward_and_a_counted_round_is_final() {
    let mut shard = voting();
    shard.assert_refused(ROUND, "status=planned", "cannot be planned again");
    assert_eq!(shard.error_of_patch(ROUND, "status=closed"), "");
    let hidden = PatchDesired { priority: Priority::Default.to_message(), ..setting(ROUND, "status=open") };
    assert_eq!(shard.error(Request::PatchDesired(hidden)), "");
    shard.assert_refused(ROUND, "status=", "again");
    assert!(shard.error_of_portal(BOX, "status=emptied,envelopes=").contains("until its count"));
    assert_eq!(shard.error_of_portal(ROUND, "sealedAt=1"), "");
    assert_eq!(shard.error_of_portal(ROUND, "status=counted,winners=a,voters=1"), "");
    for text in ["status=cancelled", "winners=b", "title=Other", "codeKey="] {
        shard.assert_refused(ROUND, text, "is counted");
    }
    let moved = message::DeviceRegistration { title: Some("Other".into()), ..device(ROUND, "idea_round") };
    for error in [shard.error(register([moved])), shard.error(retire(ROUND)), shard.error_of_portal(ROUND, "winners=b")]
    {
        assert!(error.contains("is counted"), "{error}");
    }
    assert_eq!(shard.error_of_portal(BOX, "status=emptied,envelopes=,roll="), "");
    assert_eq!(shard.error_of_portal(ROUND, "codeKey="), "");
}

#[test]
fn a_cancelled_round_can_be_counted_for_thirty_days() {
    let mut shard = voting();
    let cancel = |shard: &mut Shard| {
        assert_eq!(shard.error_of_patch(ROUND, "status=cancelled"), "");
        let kind = shard.catalog.kind("idea_round").unwrap();
        assert_eq!(setting::value(kind, shard.state.device_named(ROUND), "cancelledAt"), None);
        assert_eq!(shard.error_of_portal(ROUND, &format!("cancelledAt={}", shard.now.0 / 1_000_000)), "");
    };
    cancel(&mut shard);
    shard.now.0 += 30 * DAY_US - 1;
    shard.assert_refused(ROUND, "status=open", "is cancelled");
    assert!(shard.error(retire(BOX)).contains("30 days"));
    assert!(shard.error_of_portal(BOX, "status=emptied").contains("30 days"));
    assert_eq!(shard.error_of_patch(ROUND, "status=closed"), "");
    cancel(&mut shard);
    shard.sweep_after(30 * DAY);
    shard.assert_refused(ROUND, "status=closed", "more than 30 days");
    assert_eq!(shard.error_of_portal(BOX, "status=emptied,envelopes="), "");
    assert_eq!(shard.error(retire(ROUND)), "");
}

#[test]
fn a_portals_clock_does_not_end_a_round() {
    for is_closed_by_staff in [false, true] {
        let mut shard = voting();
        let end_s = (shard.now.0 + 5 * DAY_US) / 1_000_000;
        assert_eq!(shard.error_of_patch(ROUND, &format!("closesAt={end_s}")), "");
        let sealing = format!("sealedAt={end_s}");
        for text in [&sealing, "status=counted,winners=a,voters=1"] {
            assert!(shard.error_of_portal(ROUND, text).contains("has not ended"), "{text}");
        }
        if is_closed_by_staff {
            assert_eq!(shard.error_of_patch(ROUND, "status=closed"), "");
        } else {
            shard.now.0 += 5 * DAY_US;
        }
        assert_eq!(shard.error_of_portal(ROUND, &sealing), "");
    }
}

#[test]
fn a_cancellation_time_far_from_the_confirmed_time_is_refused() {
    let mut shard = voting();
    assert_eq!(shard.error_of_patch(ROUND, "status=cancelled"), "");
    for offset_us in [-DAY_US, DAY_US] {
        let dating = format!("cancelledAt={}", (shard.now.0 + offset_us) / 1_000_000);
        assert!(shard.error_of_portal(ROUND, &dating).contains("the portal's clock"));
    }
}
