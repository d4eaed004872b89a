//! A test harness of two shards without a cluster. Each shard has a planner, and uses the real code to decide and apply
//! requests.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_access::Rights;
use kvarter_cluster::{LogIndex, ShardId, StateMachine as _, Timestamp};
use kvarter_control::{Time, Value, ValueRef};
use kvarter_conventions::district_of_short;

use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::scheduler::planner::{Answers, Counting, Planner};
use crate::scheduler::{PlanContext, count, read};
use crate::twins::request::samples::{self, NOW_US};
use crate::{Catalog, Decider, Limits, Reader, ShardState, StreamId, TwinRef};

/// Index of the shard with the district `quay`. All other districts, including `city`, are in shard 0.
pub(super) const QUAY: usize = 1;

#[derive(Default)]
pub(super) struct Leader {
    pub(super) state: ShardState,
    pub(super) index: LogIndex,
    planner: Planner,
    started: Time,
}

pub(super) struct Town {
    pub(super) catalog: Catalog,
    pub(super) zone: TimeZone,
    pub(super) now: Time,
    pub(super) shards: [Leader; 2],
    /// Whether the shards are partitioned, so that they cannot read from each other.
    pub(super) is_split: bool,
    /// The history of the value in force of the device `quay/one`, with one element per log entry that changed it.
    pub(super) values: Vec<Option<f64>>,
}

impl Town {
    /// Creates a town at midnight UTC, with the device `quay/one` of the given `kind`.
    pub(super) fn with(kind: &str) -> Self {
        let mut town = Self {
            catalog: Catalog::built_in(),
            zone: TimeZone::UTC,
            now: Time(NOW_US),
            shards: Default::default(),
            is_split: false,
            values: Vec::new(),
        };
        town.register(samples::device("quay/one", kind));
        town
    }

    fn commit<T>(&mut self, shard: usize, decide: impl FnOnce(&mut Decider<'_>) -> T) -> T {
        let limits = Limits::default();
        let Leader { state, index, .. } = &mut self.shards[shard];
        let mut decider = Decider::new(state, &self.catalog, &limits, Timestamp(self.now.0));
        let result = decide(&mut decider);
        if !decider.is_empty() {
            index.0 += 1;
            state.apply(*index, &decider.finish());
        }
        let value = self.value("quay/one");
        if self.values.last().copied().flatten() != value {
            self.values.push(value);
        }
        result
    }

    pub(super) fn ask(&mut self, shard: usize, request: Request) -> Reply {
        let request = message::ShardRequest::new(ShardId(1), request);
        self.commit(shard, |decider| decider.decide(&request).unwrap()).reply_at(LogIndex(0))
    }

    pub(super) fn register(&mut self, twin: message::DeviceRegistration) {
        let reply = self.ask(shard_of(&twin.name), samples::register([twin]));
        let Reply::DevicesRegistered(registered) = reply else { panic!("{reply:?}") };
        assert_eq!(registered.outcomes[0].error, "");
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) {
        self.commit(shard_of(from), |decider| decider.assign_ids());
        self.ask(shard_of(from), samples::moving(from, to));
        self.settle();
    }

    /// Writes the record of a schedule, without letting the planners see it yet.
    pub(super) fn write(&mut self, record: &str, status: &str, document: &str) {
        let values = [("status", status), ("document", document)];
        let properties = values.map(|(name, text)| (name.to_owned(), ValueRef::Text(text).to_message())).into();
        self.register(message::DeviceRegistration { properties, ..samples::device(record, "schedule") });
    }

    pub(super) fn put(&mut self, record: &str, document: &str) {
        self.write(record, "active", document);
        self.settle();
    }

    /// Reports a number for the first attribute of a device.
    pub(super) fn report(&mut self, device: &str, number: f64) {
        let shard = shard_of(device);
        self.ask(shard, Request::OpenStream(samples::opening(1)));
        let last = self.shards[shard].state.stream(StreamId(1)).unwrap().totals.sequence;
        let row = (self.twin(device).number().0, 1, self.now.0 - NOW_US, ValueRef::Number(number));
        self.ask(shard, samples::submit(1, last, last + 1, &[row]));
        self.pass(Duration::from_secs(1));
    }

    /// Advances the clock by `time`, running the planners at least once a minute.
    pub(super) fn pass(&mut self, time: Duration) {
        let end = self.now.plus_seconds(time.as_secs_f64());
        while self.now < end {
            self.now = end.min(self.now.plus_seconds(60.0));
            self.settle();
        }
    }

    /// Lets the shards expire due values before the planners run, as can happen in a real shard. Then commits the
    /// planners' changes until none is left.
    pub(super) fn settle(&mut self) {
        self.sweep();
        // Two rounds are needed: one planner asks for a sensor of the other shard, reads it, and then reports the
        // result to the other planner.
        for shard in [0, QUAY, 0, QUAY] {
            self.deliver_answers(shard);
            while let Some(step) = self.plan(shard) {
                self.ask(shard, Request::StepSchedules(step));
            }
        }
    }

    pub(super) fn sweep(&mut self) {
        for shard in [0, QUAY] {
            if self.shards[shard].state.twins_due_us().is_some_and(|due_us| due_us <= self.now.0) {
                self.commit(shard, |decider| decider.sweep(1_000));
            }
        }
    }

    pub(super) fn plan(&mut self, shard: usize) -> Option<message::StepSchedules> {
        self.with_planner(shard, |planner, ctx| if planner.is_idle(ctx) { None } else { planner.plan(ctx) })
    }

    /// Gives a planner the answers of the other shard.
    pub(super) fn deliver_answers(&mut self, shard: usize) {
        if self.is_split {
            return;
        }
        let questions = self.shards[shard].planner.questions(Counting::OfNewSchedules, self.now);
        let Leader { state, index, .. } = &self.shards[1 - shard];
        let reader = Reader {
            state,
            catalog: &self.catalog,
            rights: Rights::unrestricted(),
            applied: *index,
            now: Timestamp(self.now.0),
            age: Duration::ZERO,
        };
        let mut answers = Answers::default();
        if shard == QUAY {
            let request = message::ReadSchedules { known: questions.known_records, consistency: None };
            answers.records = Some(read(&reader, &request));
        }
        for name in questions.sensors {
            let twin = state.device_meant_by(&name).map(|twin| reader.twin_message(twin));
            answers.sensors.push((name, twin));
        }
        for schedule in questions.uncounted {
            let request = message::CountScheduled { documents: vec![schedule.document.clone()], consistency: None };
            answers.counts.push((schedule, count(state, &request).devices[0].try_into().unwrap()));
        }
        self.with_planner(shard, |planner, ctx| planner.take(answers, ctx));
    }

    fn with_planner<T>(&mut self, shard: usize, work: impl FnOnce(&mut Planner, &PlanContext<'_>) -> T) -> T {
        let Leader { state, index, planner, started } = &mut self.shards[shard];
        let ctx = PlanContext {
            state,
            applied: *index,
            catalog: &self.catalog,
            time_zone: &self.zone,
            has_city: shard != QUAY,
            started: *started,
            now: self.now,
        };
        work(planner, &ctx)
    }

    /// Simulates a leader change. The new leaders start only from the encoded pages of the shards' states.
    pub(super) fn fail_over(&mut self) {
        let encoded = |page: kvarter_cluster::Page| {
            let mut bytes = Vec::new();
            page.encode(&mut bytes);
            (page.id, bytes::Bytes::from(bytes))
        };
        for leader in &mut self.shards {
            leader.state = ShardState::restore(&mut leader.state.pages().into_iter().map(encoded)).unwrap();
            leader.planner = Planner::default();
            leader.started = self.now;
        }
    }

    pub(super) fn twin(&self, name: &str) -> TwinRef<'_> {
        self.shards[shard_of(name)].state.device_named(name).unwrap()
    }

    /// Returns the device's first desired value in force, as a number.
    pub(super) fn value(&self, name: &str) -> Option<f64> {
        self.shards[shard_of(name)].state.device_named(name)?.desired().next()?.value.as_ref().number()
    }

    /// Returns the value that the scheduler has reported for `attribute` of a schedule record.
    pub(super) fn reported(&self, record: &str, attribute: &str) -> Option<Value> {
        let number = self.catalog.kind("schedule")?.attribute_named(attribute)?.number;
        Some(self.twin(record).reported_attribute(number)?.value.to_value())
    }
}

fn shard_of(twin: &str) -> usize {
    usize::from(district_of_short(twin) == "quay")
}
