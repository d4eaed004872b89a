//! What a shard lets callers and services write into the records of trials.

use kvarter_conventions::time::DAY;
use kvarter_trial::TrialPlan;
use kvarter_trial::test_harness::plan;

use super::authorization::binding;
use super::commands::{set_mode, step, taken};
use super::*;

const RECORD: &str = "a/trial-lighting-1";

/// A shard whose service `a/lighting` has taken one step, and is automatic.
fn district() -> Shard {
    let mut shard = Shard::with_lamps(1);
    shard.ask(register([device("a/cabinet", "cabinet")]));
    taken(&mut shard, reporting(1, &[]));
    set_mode(&mut shard, "automatic");
    shard
}

fn start(record: &str, plan: &TrialPlan) -> Request {
    let plan = plan.encode();
    register([with_properties(
        record,
        "trial",
        &[("status", ValueRef::Text("active")), ("plan", ValueRef::Text(&plan))],
    )])
}

fn writing(attribute: &str, text: &str) -> Request {
    Request::PatchDesired(desiring(RECORD, attribute, ValueRef::Text(text), Priority::Operator))
}

/// A step in which the service `a/lighting` reports a value for each of these attributes of the trial's twin.
fn reporting(cursor: u64, attributes: &[&str]) -> message::StepService {
    let about = |name: &&str| message::DeviceFigures {
        name: RECORD.into(),
        figures: vec![named_value(name, ValueRef::Text("[]"))],
    };
    let derived = attributes.iter().map(about).collect();
    message::StepService { commands: Vec::new(), derived, ..step(cursor - 1, cursor, 0) }
}

fn stored(shard: &Shard, attribute: &str) -> Option<String> {
    let attribute = shard.catalog.kind("trial")?.attribute_named(attribute)?;
    Some(shard.state.device_named(RECORD)?.value(attribute)?.text()?.to_owned())
}

fn assert_refused(shard: &mut Shard, request: Request, error: &str) {
    let refusal = shard.error_as(&[binding("admin", None, None)], request);
    assert!(refusal.contains(error) && shard.facts.facts.is_empty(), "{error}: {refusal}");
}

#[test]
fn a_trial_that_cannot_work_is_refused() {
    let mut shard = district();
    let valid = plan(0, 1, 7);
    let of_service = |service: &str| TrialPlan { service: service.to_owned(), ..valid.clone() };
    let mut without_meter = valid.clone();
    without_meter.counters[0].twins.push("ghost".to_owned());
    for (request, error) in [
        (start("a/trial", &valid), "a name such as `a/trial-lighting-1`"),
        (start("a/trial-flood-1", &of_service("a/flood")), "protects against floods"),
        (start("a/trial-grid-1", &of_service("a/grid")), "no built-in service `a/grid`"),
        (start(RECORD, &plan(0, 1, 2)), "2 to 52 weeks"),
        (start(RECORD, &without_meter), "no cabinet `ghost`"),
        (register([device(RECORD, "trial")]), "the status `active`"),
    ] {
        assert_refused(&mut shard, request, error);
    }
    set_mode(&mut shard, "advise");
    assert_refused(&mut shard, start(RECORD, &valid), "the mode `automatic`");
}

#[test]
fn nobody_changes_a_plan_forges_a_result_or_starts_a_second_trial() {
    let mut shard = district();
    let valid = plan(0, 1, 7);
    for _ in 0..2 {
        assert_eq!(shard.error_as(&[binding("engineer", None, None)], start(RECORD, &valid)), "");
    }
    for (request, error) in [
        (start(RECORD, &plan(0, 1, 8)), "is fixed"),
        (Request::PatchDesired(clearing(RECORD, "plan", Priority::Operator)), "is fixed"),
        (writing("result", "{}"), "only the cluster writes `result`"),
        (writing("status", "finished"), "can only stop"),
        (patch(RECORD, "status", ValueRef::Text("stopped"), 0), "priority `operator`"),
        (start("a/trial-lighting-2", &valid), "is in the trial `a/trial-lighting-1`"),
        (retire(RECORD), "is kept for ten years"),
    ] {
        assert_refused(&mut shard, request, error);
    }
    let other = message::StepService { name: "b/lighting".into(), ..reporting(1, &["result"]) };
    assert!(shard.refusal(Request::StepService(Box::new(other))).message.contains("only the service of a trial"));
    let Reply::DevicesAttached(attached) = shard.ask(attach(1, &[RECORD])) else { panic!("it is answered") };
    assert!(attached.devices[0].error.contains("cannot have a gateway"));
}

#[test]
fn a_trial_needs_the_rights_to_set_the_mode_and_to_read_the_meters() {
    let mut shard = district();
    let request = || start(RECORD, &plan(0, 1, 7));
    let operator = [binding("operator", None, None)];
    assert!(shard.error_as(&operator, request()).contains("`configure` for `a/lighting`"));
    let without_meters = [binding("engineer", Some("lighting"), None), binding("engineer", Some("trial"), None)];
    assert!(shard.error_as(&without_meters, request()).contains("`read` for meters"));
    shard.ask(request());
    assert!(shard.error_as(&operator, writing("status", "stopped")).contains("`configure`"));
    assert_eq!(shard.error_as(&without_meters, writing("status", "stopped")), "");
}

#[test]
fn a_stopped_trial_gets_no_result_and_does_not_start_again() {
    let mut shard = district();
    shard.ask(start(RECORD, &plan(0, 1, 7)));
    shard.ask(writing("status", "stopped"));
    taken(&mut shard, reporting(2, &["result"]));
    assert_eq!(stored(&shard, "result"), None);
    assert_refused(&mut shard, start(RECORD, &plan(0, 1, 7)), "has ended");
    assert_eq!(shard.error_as(&[binding("admin", None, None)], start("a/trial-lighting-2", &plan(0, 1, 7))), "");
}

#[test]
fn its_result_finishes_a_trial_which_is_then_kept_for_ten_years() {
    let mut shard = district();
    shard.ask(start(RECORD, &plan(0, 1, 7)));
    taken(&mut shard, reporting(2, &["blocks", "result"]));
    assert_refused(&mut shard, writing("status", "stopped"), "has ended");
    shard.sweep_after(DAY * 3_652);
    shard.restart();
    assert_eq!(stored(&shard, "status").as_deref(), Some("finished"));
    shard.sweep_after(DAY * 2);
    assert_eq!(stored(&shard, "status"), None);
}
