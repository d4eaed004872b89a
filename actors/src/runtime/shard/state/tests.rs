//! Tests a shard's write path from the start of a leadership to its loss, with the real code to decide and apply, but
//! without Raft.

use std::collections::BTreeMap;

use kvarter_cluster::{ShardId, StateMachine};

use super::*;
use crate::message::{FailureReason, shard_request::Request};
use crate::twins::request::samples::{self, NOW_US, device, dimming};
use crate::{Priority, ValueRef};

mod defects;
mod interleavings;
mod ticks;

const NODE: NodeId = NodeId(1);
const LINGER: Duration = Duration::from_millis(2);
const REST: Duration = Duration::from_millis(10);

/// A test shard around the write path. It applies an accepted proposal at once.
struct Shard {
    path: WritePath<u64>,
    state: ShardState,
    index: LogIndex,
    catalog: Catalog,
    limits: Limits,
    now: Timestamp,
    at: Instant,
    /// The pending proposal.
    proposed: Option<Bytes>,
    is_on_tick: bool,
    is_confirming: bool,
    answers: Vec<(u64, Answer)>,
    effects: Vec<Effect>,
    reports: Vec<Defect>,
    /// The duration of the batching timer, if one is running.
    timer: Option<Duration>,
    is_gathering: bool,
    has_ended: bool,
}

impl Shard {
    fn new(payload_bytes_max: usize) -> Self {
        Self {
            path: WritePath::new(NODE, BatchBounds { linger_max: LINGER, payload_bytes_max }),
            state: ShardState::default(),
            index: LogIndex(0),
            catalog: Catalog::built_in(),
            limits: Limits::default(),
            now: Timestamp(NOW_US),
            at: Instant::now(),
            proposed: None,
            is_on_tick: false,
            is_confirming: false,
            answers: Vec::new(),
            effects: Vec::new(),
            reports: Vec::new(),
            timer: None,
            is_gathering: false,
            has_ended: false,
        }
    }

    fn leading() -> Self {
        let mut shard = Self::new(1 << 20);
        shard.step(Event::Begin);
        shard.commit();
        shard
    }

    fn step(&mut self, event: Event<u64>) {
        let (state, catalog, limits) = (&self.state, &self.catalog, &self.limits);
        let ctx = DecisionContext {
            state,
            catalog,
            limits,
            now: self.now,
            confirmed: self.now,
            turns_back_to: None,
            since_us: NOW_US,
            at: self.at,
        };
        for action in self.path.step(event, &ctx) {
            match action {
                Action::Gather => self.is_gathering = true,
                Action::Linger(time) => self.timer = Some(time),
                Action::Propose { payload, is_on_tick, .. } => {
                    assert!(self.proposed.is_none() && !self.is_confirming, "one batch in flight");
                    self.proposed = Some(payload);
                    self.is_on_tick = is_on_tick;
                }
                Action::Confirm => {
                    assert!(self.proposed.is_none() && !self.is_confirming, "one batch in flight");
                    self.is_confirming = true;
                }
                Action::Answer(id, answer) => self.answers.push((id, answer)),
                Action::Effect(effect) => self.effects.push(effect),
                Action::Report(defect) => self.reports.push(defect),
                Action::Begun(epoch) => assert!(epoch <= self.state.epoch()),
                Action::End => {
                    assert!(!std::mem::replace(&mut self.has_ended, true), "ends once");
                }
            }
        }
    }

    fn apply(&mut self) -> LogIndex {
        let payload = self.proposed.take().expect("something is proposed");
        let facts = ShardState::decode(&payload).unwrap();
        self.index = LogIndex(self.index.0 + 1);
        self.state.apply(self.index, &facts);
        self.index
    }

    fn commit(&mut self) {
        let index = self.apply();
        self.step(Event::Committed(Ok(index)));
    }

    fn gather(&mut self) {
        if std::mem::take(&mut self.is_gathering) {
            self.step(Event::GatherOver);
        }
    }

    fn gather_and_commit(&mut self) {
        self.gather();
        self.commit();
    }

    /// Advances the time until the batching timer fires. Without a timer, advances it past the longest pause.
    fn linger(&mut self) {
        self.at += self.timer.unwrap_or(REST);
        if self.timer.take().is_some() {
            self.step(Event::LingerOver);
        }
    }

    fn submit(&mut self, id: u64, request: Request) {
        self.submit_work(id, work(request));
    }

    fn submit_work(&mut self, id: u64, work: Work) {
        let bytes = match &work {
            Work::Request(request) => 64 + request.encoded_len(),
            Work::Delivered(_) => 64,
        };
        self.step(Event::Submitted(Submission { work, bytes, reply_to: id }));
    }

    fn reasons(&self) -> BTreeMap<u64, FailureReason> {
        let failed = self.answers.iter().filter_map(|(id, answer)| match answer {
            Answer::Reply(Reply::Failure(failure)) => Some((*id, failure.reason())),
            _ => None,
        });
        failed.collect()
    }
}

fn work(request: Request) -> Work {
    Work::Request(Box::new(message::ShardRequest::new(ShardId(1), request)))
}

fn lamp(number: u64) -> String {
    format!("a/lamp-{number}")
}

fn register(number: u64) -> Request {
    samples::register([device(&lamp(number), "luminaire")])
}

fn command(number: u64, id: &str) -> Request {
    Request::IssueCommand(dimming(&lamp(number), id, 40.0, 10_000))
}

#[test]
fn a_leadership_begins_with_an_entry_of_its_own() {
    let mut shard = Shard::new(1 << 20);
    shard.submit(1, register(1));
    shard.step(Event::Begin);
    shard.submit(2, register(2));
    shard.commit();
    assert_eq!((shard.state.epoch().0, shard.answers.len()), (1, 0));
    shard.linger();
    shard.commit();
    assert_eq!(shard.answers.len(), 2);
    assert_eq!(shard.state.counters().devices, 2);
}

#[test]
fn an_idle_shard_commits_at_once_and_a_busy_one_lingers() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.gather_and_commit();
    shard.submit(2, register(2));
    assert!(shard.is_gathering, "nobody else is here");
    shard.gather();
    shard.submit(3, register(3));
    shard.commit();
    assert_eq!(shard.timer, Some(LINGER));
    shard.submit(4, register(4));
    assert!(shard.proposed.is_none());
    shard.linger();
    shard.commit();
    assert_eq!(shard.answers.iter().map(|(id, _)| *id).collect::<Vec<_>>(), [1, 2, 3, 4]);
}

#[test]
fn readings_are_batched_until_urgent_work_arrives() {
    let reading = |sequence| samples::submit(1, sequence - 1, sequence, &[(0, 1, 0, ValueRef::Number(40.0))]);
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.submit(2, Request::OpenStream(samples::opening(1)));
    shard.gather_and_commit();
    shard.linger();
    shard.submit(3, reading(1));
    shard.gather();
    shard.submit(4, reading(2));
    shard.commit();
    assert_eq!(shard.timer, Some(REST));
    shard.submit(5, reading(3));
    assert!(!shard.is_gathering && shard.proposed.is_none());
    shard.submit(6, command(1, "c"));
    shard.gather_and_commit();
    assert_eq!(shard.answers.iter().map(|(id, _)| *id).collect::<Vec<_>>(), [1, 2, 3, 4, 5, 6]);
    shard.submit(7, command(1, "d"));
    assert_eq!(shard.timer, Some(LINGER), "a command may be followed by another");
}

#[test]
fn readings_in_quick_succession_are_batched_and_a_single_one_is_committed_at_once() {
    let reading = |sequence| samples::submit(1, sequence - 1, sequence, &[(0, 1, 0, ValueRef::Number(40.0))]);
    let mut shard = Shard::leading();
    for (id, request) in [(1, register(1)), (2, Request::OpenStream(samples::opening(1))), (3, reading(1))] {
        assert!(shard.timer.is_none());
        shard.submit(id, request);
        shard.gather_and_commit();
    }
    for sequence in 2..=3 {
        shard.submit(2 + sequence, reading(sequence));
        assert!(!shard.is_gathering && shard.proposed.is_none());
    }
    assert_eq!(shard.timer, Some(REST));
    shard.linger();
    shard.commit();
    assert_eq!(shard.answers.len(), 5, "both are in one entry");
    shard.linger();
    shard.submit(6, reading(4));
    assert!(shard.is_gathering, "nothing came for long");
}

#[test]
fn answers_and_effects_wait_for_the_commit() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.submit(2, command(1, "c"));
    shard.gather();
    assert!(shard.answers.is_empty() && shard.effects.is_empty());
    shard.commit();
    assert_eq!(shard.effects, [Effect::Activate(DeviceNumber(0))]);
    let Some((2, Answer::Reply(Reply::CommandRead(read)))) = shard.answers.last() else {
        panic!("{:?}", shard.answers)
    };
    let position = read.command.as_ref().unwrap().position.unwrap();
    assert_eq!((position.index, position.ordinal), (shard.index.0, 1));
}

#[test]
fn an_answer_without_facts_waits_for_a_confirmation() {
    let mut shard = Shard::leading();
    shard.submit(1, command(9, "c"));
    shard.gather();
    assert!(shard.proposed.is_none() && shard.answers.is_empty());
    shard.step(Event::Confirmed(Ok(())));
    assert_eq!(shard.reasons()[&1], FailureReason::NotFound);
}

#[test]
fn a_deposed_leader_hands_back_its_uncommitted_requests() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.gather();
    shard.submit(2, register(2));
    shard.step(Event::Committed(Err(Loss::NotLeader)));
    shard.submit(3, register(3));
    let handed_back = shard.answers.iter().filter(|(_, answer)| matches!(answer, Answer::NotLed(Work::Request(_))));
    assert_eq!(handed_back.map(|(id, _)| *id).collect::<Vec<_>>(), [1, 2, 3]);
    assert!(shard.has_ended);
}

#[test]
fn a_batch_in_flight_is_answered_after_the_leadership_has_ended() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.gather();
    shard.step(Event::Deposed);
    assert!(!shard.has_ended);
    shard.commit();
    assert!(matches!(shard.answers.as_slice(), [(1, Answer::Reply(Reply::DevicesRegistered(_)))]));
    assert!(shard.has_ended);
}

#[test]
fn after_an_unknown_outcome_nothing_is_decided_until_leadership_began_is_committed() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.gather();
    let lost = shard.proposed.take().unwrap();
    shard.step(Event::Committed(Err(Loss::Unknown)));
    assert!(matches!(shard.answers.as_slice(), [(1, Answer::Unknown)]));
    shard.submit(2, register(1));
    assert!(shard.proposed.is_none());
    shard.linger();
    // The entry with the unknown outcome turns out to be committed, before the new `LeadershipBegan`.
    let beginning = shard.proposed.replace(lost).unwrap();
    shard.apply();
    shard.proposed = Some(beginning);
    shard.commit();
    assert_eq!(shard.state.epoch().0, 2);
    shard.linger();
    shard.gather();
    if shard.is_confirming {
        shard.step(Event::Confirmed(Ok(())));
    }
    let Some((2, Answer::Reply(Reply::DevicesRegistered(registered)))) = shard.answers.last() else {
        panic!("{:?}", shard.answers)
    };
    assert_eq!(registered.outcomes[0].outcome, 2, "it was registered by the first request");
}

#[test]
fn a_sweep_expires_what_is_due() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.submit(2, command(1, "c"));
    shard.gather_and_commit();
    shard.linger();
    shard.now.0 += 9_000_000;
    shard.step(Event::Sweep);
    assert!(shard.proposed.is_none());
    shard.now.0 += 2_000_000;
    shard.step(Event::Sweep);
    shard.commit();
    assert!(shard.effects.contains(&Effect::CommandEnded { device: DeviceNumber(0), id: "c".to_owned() }));
}

#[test]
fn a_full_sweep_of_abandoned_values_is_followed_by_the_next_at_once() {
    let lamps: Vec<_> = (0..=SWEEP_FACTS_MAX as u64).map(lamp).collect();
    let hold = |name: &String| samples::desiring(name, "dimmingLevel", ValueRef::Number(30.0), Priority::Service);
    let step = |expected: u64, patches: Vec<message::PatchDesired>| {
        Request::StepService(Box::new(message::StepService {
            name: "a/lighting".into(),
            kind: "lighting".into(),
            expected: Some(message::LogPosition { index: expected, ordinal: 0 }),
            cursor: Some(message::LogPosition { index: expected + 1, ordinal: 0 }),
            wishes: patches,
            ..Default::default()
        }))
    };
    let registration = |names: &[String]| samples::register(names.iter().map(|name| device(name, "luminaire")));
    let mut requests: Vec<_> = lamps.chunks(500).map(registration).collect();
    requests.push(step(0, Vec::new()));
    requests.push(samples::patch("a/lighting", "mode", ValueRef::Text("automatic"), 0));
    requests.push(step(1, lamps.iter().map(hold).collect()));
    let mut shard = Shard::leading();
    for (id, request) in (1..).zip(requests) {
        shard.submit(id, request);
        shard.gather();
        shard.linger();
        shard.commit();
    }
    let held = |shard: &Shard| {
        let twins = lamps.iter().map(|name| shard.state.device_named(name).unwrap());
        twins.filter(|twin| twin.desired_values().iter().any(|desired| desired.priority == Priority::Service)).count()
    };
    assert_eq!(held(&shard), lamps.len());

    shard.now.0 += 24 * 3_600 * 1_000_000;
    shard.step(Event::Sweep);
    shard.commit();
    assert_eq!(held(&shard), 1);
    shard.commit();
    assert_eq!(held(&shard), 0);
    assert!(shard.proposed.is_none());
    assert!(!shard.path.has_found, "later sweeps would read all twins again");
}

#[test]
fn a_sweep_uses_the_time_of_the_newest_fact_if_the_clock_is_behind() {
    let mut shard = Shard::leading();
    let right = shard.now;
    // Issue a command under a leader whose clock is an hour ahead.
    shard.now.0 += 3_600_000_000;
    shard.submit(1, register(1));
    shard.submit(2, command(1, "c"));
    shard.gather_and_commit();
    shard.linger();
    shard.now.0 += 11_000_000;
    shard.submit(3, register(2));
    shard.gather_and_commit();
    shard.linger();

    shard.now = right;
    shard.step(Event::Sweep);
    shard.commit();
    assert!(shard.effects.contains(&Effect::CommandEnded { device: DeviceNumber(0), id: "c".to_owned() }));
}

#[test]
fn a_batch_stays_below_its_bound() {
    let mut shard = Shard::new(1_000);
    shard.step(Event::Begin);
    shard.commit();
    for id in 0..100 {
        shard.submit(id, register(id));
    }
    shard.gather();
    while let Some(payload) = &shard.proposed {
        assert!(payload.len() <= 1_000, "{}", payload.len());
        shard.commit();
        shard.linger();
    }
    assert_eq!(shard.answers.len(), 100);
}

#[test]
fn requests_queued_behind_an_unknown_outcome_are_handed_back() {
    let mut shard = Shard::leading();
    shard.submit(1, register(1));
    shard.gather();
    shard.submit(2, register(2));
    shard.step(Event::Committed(Err(Loss::Unknown)));
    assert!(matches!(shard.answers.as_slice(), [(1, Answer::Unknown), (2, Answer::NotLed(_))]));
    // Requests are also handed back while `LeadershipBegan` cannot be committed.
    shard.proposed = None;
    shard.linger();
    shard.submit(3, register(3));
    shard.step(Event::Committed(Err(Loss::Unknown)));
    assert!(matches!(shard.answers.last(), Some((3, Answer::NotLed(_)))));
}
