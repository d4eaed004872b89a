//! A shard with the real decision logic but no cluster, for tests of streams. It applies its decisions at once.

use std::sync::LazyLock;

use kvarter_actors::message::{self, Failure, fact::Fact, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{Catalog, Decider, Limits, ShardState, ValueRef};
use kvarter_cluster::{LogIndex, StateMachine, Timestamp};

/// The time of all tests: 2026-01-01 UTC.
pub(crate) const NOW: Timestamp = Timestamp(1_767_225_600_000_000);

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::built_in);

#[derive(Default)]
pub(crate) struct Shard {
    pub(crate) state: ShardState,
    index: LogIndex,
    /// The integer value of every stored reading, in order.
    pub(crate) stored: Vec<i64>,
    pub(crate) acknowledged: Vec<message::Acknowledgement>,
}

impl Shard {
    /// Registers devices whose first attribute is an integer.
    pub(crate) fn register(&mut self, names: impl IntoIterator<Item = String>) {
        let kind = "traffic_flow_sensor".to_owned();
        let device = |name| message::DeviceRegistration { name, kind: kind.clone(), ..Default::default() };
        let devices = names.into_iter().map(device).collect();
        self.answer(Request::RegisterDevices(message::RegisterDevices { devices, create_only: false, list: None }))
            .expect("registered");
    }

    pub(crate) fn answer(&mut self, request: Request) -> Result<Reply, Failure> {
        if let Request::AcknowledgeCommands(received) = &request {
            self.acknowledged.extend(received.acknowledgements.iter().cloned());
        }
        let request = message::ShardRequest { request: Some(request), ..Default::default() };
        let limits = Limits::default();
        let mut decider = Decider::new(&self.state, &CATALOG, &limits, NOW);
        let decision = decider.decide(&request).expect("streams read nothing");
        if !decider.is_empty() {
            let entry = decider.finish();
            for fact in &entry.facts {
                let Some(Fact::ReadingsReported(reported)) = &fact.fact else { continue };
                self.stored.extend(reported.readings.iter().flat_map(message::Readings::iter).map(|reading| {
                    let Some(ValueRef::Integer(integer)) = reading.value else { unreachable!("an integer was sent") };
                    integer
                }));
            }
            self.index.0 += 1;
            self.state.apply(self.index, &entry);
        }
        match decision.reply_at(self.index) {
            Reply::Failure(failure) => Err(failure),
            reply => Ok(reply),
        }
    }
}
