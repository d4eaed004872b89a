//! Property tests over random sequences of requests: one batch of n requests equals n batches of one; a restored state
//! behaves like the original; a command never returns to an earlier state; counters are correct.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, any, prop_oneof, proptest};
use proptest::sample::select;

use super::*;

const LAMPS: u32 = 4;

/// An action on a shard.
#[derive(Clone, Debug)]
enum Act {
    Ask(Box<message::ShardRequest>),
    Deliver(DeviceNumber, String),
    Sweep(usize),
    Lead,
}

/// An operation that becomes an [`Act`] once the shard's state is known.
#[derive(Clone, Debug)]
enum Op {
    /// An action that does not depend on the state.
    Act(Act),
    /// Submits readings. `slip` is 0 for the next batch in sequence; other values give a batch that is too early or
    /// repeated.
    Submit {
        stream: u128,
        slip: u8,
        rows: Vec<Row<'static>>,
    },
    /// Sets a desired value. An `if_version` of `None` stands for the twin's current version.
    Patch {
        name: String,
        level: i64,
        if_version: Option<u64>,
        priority: u32,
        for_ms: u64,
    },
    Step {
        is_stale: bool,
        device: u32,
        cursor: u64,
    },
}

fn ask(request: Request) -> Act {
    Act::Ask(Box::new(message::ShardRequest::new(ShardId(1), request)))
}

fn row() -> impl Strategy<Value = Row<'static>> {
    let value = prop_oneof![
        5 => select(&[0.0, -0.0, 1.0, 2.0, 500.0, f64::NAN][..]).prop_map(ValueRef::Number),
        2 => select(&["on", "low", "sideways"][..]).prop_map(ValueRef::Text),
        1 => any::<bool>().prop_map(ValueRef::Boolean),
    ];
    let offset_us = prop_oneof![16 => -6i64..6, 2 => Just(60_000_000), 1 => Just(i64::from(i32::MAX))];
    (0..LAMPS + 3, 0u16..5, offset_us, value)
}

fn name() -> impl Strategy<Value = String> {
    (0u8..8).prop_map(|number| format!("{}/lamp-{number}", if number < 5 { "a" } else { "b" }))
}

fn id() -> impl Strategy<Value = String> {
    (0u8..30).prop_map(|id| format!("c{id}"))
}

/// A random request that does not depend on the shard's state.
fn request() -> impl Strategy<Value = Request> {
    let kind = select(&["luminaire", "luminaire", "luminaire", "weather", "toaster"][..]);
    let client = select(&["alice", "alice", "alice", "bob"][..]);
    let registration = |(name, kind, latitude_e7): (String, &str, i32)| {
        let location = Some(message::Point { latitude_e7, longitude_e7: 0 });
        register([message::DeviceRegistration { location, ..device(&name, kind) }])
    };
    prop_oneof![
        2 => (name(), kind, 0..2).prop_map(registration),
        1 => name().prop_map(|name| retire(&name)),
        3 => (0u128..3, client, 1u64..3, 0u64..5).prop_map(|(stream, client, node, connection)| {
            Request::OpenStream(message::OpenStream { client: client.into(), node, connection, ..opening(stream) })
        }),
        2 => (0u128..3, vec(name(), 0..4))
            .prop_map(|(stream, names)| attach(stream, &names.iter().map(String::as_str).collect::<Vec<_>>())),
        1 => (0u128..3, 1u64..3, 0u64..5).prop_map(|(stream, node, connection)| close_by(stream, node, connection)),
        4 => (name(), id(), -1.0..101.0, select(&[0, 1_000, 2_000, 9][..]))
            .prop_map(|(name, id, level, timeout_ms)| set_level(&name, &id, level, timeout_ms)),
        3 => (0..LAMPS + 2, id(), 0u32..4).prop_map(|(device, id, outcome)| acknowledge(device, &id, outcome)),
        1 => (name(), id()).prop_map(|(name, id)| cancel(&name, &id)),
    ]
}

fn op() -> impl Strategy<Value = Op> {
    let slip = prop_oneof![4 => Just(0u8), 1 => 1u8..4];
    prop_oneof![
        17 => request().prop_map(|request| Op::Act(ask(request))),
        8 => (0u128..3, slip, vec(row(), 0..12)).prop_map(|(stream, slip, rows)| Op::Submit { stream, slip, rows }),
        3 => (name(), -1i64..5, proptest::option::of(0u64..9), 0u32..7, select(&[0, 0, 1][..]))
            .prop_map(|(name, level, if_version, priority, for_ms)| Op::Patch { name, level, if_version, priority, for_ms }),
        1 => select(&["off", "automatic", "automatic"][..])
            .prop_map(|mode| Op::Act(ask(patch("a/lighting", "mode", ValueRef::Text(mode), 0)))),
        2 => (0..LAMPS + 2, id()).prop_map(|(device, id)| Op::Act(Act::Deliver(DeviceNumber(device), id))),
        2 => (0usize..6).prop_map(|facts_max| Op::Act(Act::Sweep(facts_max))),
        2 => (any::<bool>(), 0..LAMPS + 2, 0u64..9)
            .prop_map(|(is_stale, device, cursor)| Op::Step { is_stale, device, cursor }),
        1 => Just(Op::Act(Act::Lead)),
    ]
}

/// The action that a gateway, a caller or a service with this state would take.
fn act(op: &Op, state: &ShardState) -> Act {
    match op {
        Op::Act(act) => act.clone(),
        Op::Submit { stream, slip, rows } => {
            let last = state.stream(StreamId(*stream)).map_or(0, |stream| stream.totals.sequence);
            let previous = match slip {
                1 => last + 2,
                2 => last.saturating_sub(1),
                _ => last,
            };
            ask(submit(*stream, previous, previous + u64::from(*slip < 3), rows))
        }
        Op::Patch { name, level, if_version, priority, for_ms } => {
            let current = state.device_named(name).map_or(0, |twin| twin.version());
            let patch = patch(name, "dimmingLevel", ValueRef::Integer(*level), if_version.unwrap_or(current));
            let Request::PatchDesired(patch) = patch else { unreachable!("it is a patch") };
            ask(Request::PatchDesired(message::PatchDesired { priority: *priority, for_ms: *for_ms, ..patch }))
        }
        Op::Step { is_stale, device, cursor } => {
            let now = state.service("a/lighting").map(|service| service.cursor).unwrap_or_default();
            let set = vec![named_value("dimmingLevel", ValueRef::Integer(9))];
            ask(Request::StepService(Box::new(message::StepService {
                name: "a/lighting".into(),
                kind: "lighting".into(),
                expected: Some(message::LogPosition { index: now.index + u64::from(*is_stale), ordinal: now.ordinal }),
                cursor: Some(message::LogPosition { index: now.index + cursor, ordinal: 1 }),
                state: (*cursor > 4).then(|| vec![1; 3].into()),
                items: vec![message::ServiceItem { device: *device, value: vec![2; 3].into() }],
                wishes: vec![message::PatchDesired { name: format!("a/lamp-{device}"), set, ..Default::default() }],
                commands: vec![dimming(&format!("a/lamp-{device}"), &format!("s{}", now.index), 9.0, 1_000)],
                figures: vec![named_value("lamps", ValueRef::Integer(9))],
                observed_us: NOW_US,
                records: vec![super::device(&format!("a/order-{device}"), "work_order")],
                ..Default::default()
            })))
        }
    }
}

/// Runs an action, and returns its reply and effects as text, without log positions.
fn run(decider: &mut Decider<'_>, act: &Act) -> String {
    match act {
        Act::Ask(request) => {
            let decision = decider.decide(request).unwrap();
            let effects = format!("{:?}", decision.effects);
            let mut reply = decision.reply_at(LogIndex(1));
            match &mut reply {
                Reply::Done(done) => done.position = done.position.map(|_| message::LogPosition::default()),
                Reply::DesiredPatched(patched) => {
                    patched.position = patched.position.map(|_| message::LogPosition::default());
                }
                Reply::CommandRead(read) => read.command.as_mut().unwrap().position = None,
                _ => {}
            }
            format!("{reply:?} {effects}")
        }
        Act::Deliver(device, id) => format!("{:?}", decider.mark_delivered([(*device, id.as_str())])),
        Act::Sweep(facts_max) => format!("{:?}", decider.sweep(*facts_max)),
        Act::Lead => format!("{:?}", decider.begin_leadership(NodeId(1))),
    }
}

/// A test shard that applies all changes as if they were in log entry 1, numbered consecutively. A change's log
/// position therefore does not depend on how the requests were batched.
struct History {
    shard: Shard,
    ordinal: u32,
    facts: Vec<message::Fact>,
    answers: Vec<String>,
}

impl History {
    fn new() -> Self {
        let mut shard = Shard::with_lamps(LAMPS);
        shard.limits = Limits {
            district_devices_max: 6,
            streams_max: 3,
            stream_age_max: Duration::from_secs(9),
            ..Limits::default()
        };
        Self { shard, ordinal: 1_000, facts: Vec::new(), answers: Vec::new() }
    }

    fn batch(&mut self, acts: &[Act]) {
        let mut decider = Decider::new(&self.shard.state, &self.shard.catalog, &self.shard.limits, self.shard.now);
        self.answers.extend(acts.iter().map(|act| run(&mut decider, act)));
        // Copy the state changes (facts) now, because `finish` merges those with readings in a way that depends on the
        // batching.
        self.facts.extend(decider.facts.iter().cloned());
        let entry = decider.finish();
        if !entry.facts.is_empty() {
            let entry = ShardState::decode(&entry.encode_to_vec().into()).unwrap();
            self.ordinal = self.shard.state.apply_from(LogIndex(1), self.ordinal, &entry);
        }
    }
}

/// States of all commands, by device and id.
fn receipts(state: &ShardState) -> BTreeMap<(DeviceNumber, String), u32> {
    let twins = state.devices(DeviceNumber(0));
    twins.flat_map(|twin| twin.commands().map(move |it| ((twin.number(), it.id.clone()), it.state))).collect()
}

fn check_counters(state: &ShardState) {
    let counters = state.counters();
    let open = state.devices(DeviceNumber(0)).map(|twin| twin.open_commands().count()).sum::<usize>();
    assert_eq!(counters.commands_open, open as u64);
    let devices = state.devices(DeviceNumber(0)).filter(|twin| twin.twin.identity.class == crate::Class::Device);
    assert_eq!(counters.devices, devices.count() as u64);
    assert_eq!(counters.devices, state.districts().map(|(_, devices)| u64::from(devices)).sum::<u64>());
    for (id, stream) in state.streams() {
        let attached = state.devices(DeviceNumber(0)).filter(|twin| twin.twin.sessions().any(|session| session == id));
        assert!(attached.map(|twin| twin.number()).eq(stream.devices.iter().copied()));
    }
}

/// Several operations, their delay after the previous group, and whether the state is restored from its pages after
/// them.
type Group = (Vec<Op>, i64, bool);

fn one_batch_equals_batches_of_one(groups: &[Group]) {
    let (mut singly, mut batched) = (History::new(), History::new());
    for (ops, pause_us, is_restarted) in groups {
        for history in [&mut singly, &mut batched] {
            history.shard.now.0 += pause_us;
        }
        let mut acts = Vec::new();
        for op in ops {
            let before = receipts(&singly.shard.state);
            acts.push(act(op, &singly.shard.state));
            singly.batch(&acts[acts.len() - 1..]);
            let after = receipts(&singly.shard.state);
            assert!(before.iter().all(|(key, state)| after.get(key).is_none_or(|now| now >= state)));
            check_counters(&singly.shard.state);
        }
        batched.batch(&acts);
        if *is_restarted {
            batched.shard.restart();
        }
        assert_eq!(singly.answers, batched.answers);
        assert_eq!(singly.facts, batched.facts);
        assert_eq!(singly.shard.pages(), batched.shard.pages());
    }
}

/// Two regression cases that the property test below has found.
#[test]
fn meeting_a_desired_value_is_evaluated_alike_within_and_between_batches() {
    let patch = || Op::Patch { name: "a/lamp-1".into(), level: 0, if_version: None, priority: 0, for_ms: 0 };
    let report = |level| Op::Submit { stream: 1, slip: 0, rows: vec![(1, 1, 0, ValueRef::Number(level))] };
    let attachment = Op::Act(ask(attach(1, &["a/lamp-1"])));
    one_batch_equals_batches_of_one(&[(vec![patch(), report(0.0), attachment], 0, false)]);
    one_batch_equals_batches_of_one(&[(vec![patch()], 0, false), (vec![report(0.0), report(1.0)], 0, false)]);
}

proptest! {
    #[test]
    fn one_batch_of_n_requests_equals_n_batches_of_one(
        groups in vec((vec(op(), 1..12), 0i64..4_000_000, any::<bool>()), 1..10)
    ) {
        one_batch_equals_batches_of_one(&groups);
    }
}
