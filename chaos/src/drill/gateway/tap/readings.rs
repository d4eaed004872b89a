//! Follows each flow from the program's input to the feed.
//!
//! The drills' `FeedAudit` identifies a reading by a time that the drill has chosen. Here the gateway chooses the time, so
//! all flows of a round differ, and the value identifies the reading.
use anyhow::bail;
use kvarter_api::v1::{
    Fact, Reading, ReadingBatch, ReadingOutcome, ReadingRejection, ReadingRejectionReason, ReadingsAcknowledged, Value,
    fact, reading,
};

use crate::drill::gateway::broken;
use crate::drill::gateway::round::STEP_MAX_S;

const FLOW: &str = "flow";
/// Above all speeds, which a gateway may report too.
const FIRST_FLOW: f64 = 101.0;

#[derive(Default)]
pub(crate) struct Readings {
    flows: Vec<Flow>,
    pub(crate) largest_batch: usize,
}

struct Flow {
    pump: &'static str,
    value: f64,
    sent: Vec<Sent>,
    times_stored: usize,
}

/// One transmission of a flow.
struct Sent {
    connection: usize,
    sequence: u64,
    index: u32,
    attribute: u32,
    observed_us: i64,
    outcome: Option<ReadingOutcome>,
    rejection: Option<ReadingRejectionReason>,
}

impl Readings {
    /// Returns a new value, which the program must report.
    pub(crate) fn next_flow(&mut self, pump: &'static str) -> f64 {
        let value = FIRST_FLOW + self.flows.len() as f64;
        self.flows.push(Flow { pump, value, sent: Vec::new(), times_stored: 0 });
        value
    }

    fn find(&mut self, value: f64) -> Option<&mut Flow> {
        self.flows.iter_mut().find(|flow| flow.value == value)
    }

    pub(super) fn on_batch(&mut self, connection: usize, batch: &ReadingBatch) {
        self.largest_batch = self.largest_batch.max(batch.readings.len());
        let sequence = batch.sequence;
        for (reading, index) in batch.readings.iter().zip(0..) {
            let value = match reading.value {
                Some(reading::Value::Number(number)) => number,
                Some(reading::Value::Integer(integer)) => integer as f64,
                _ => continue,
            };
            let Some(flow) = self.find(value) else { continue };
            let Reading { attribute, observed_us, .. } = *reading;
            flow.sent.push(Sent {
                connection,
                sequence,
                index,
                attribute,
                observed_us,
                outcome: None,
                rejection: None,
            });
        }
    }

    pub(super) fn on_acknowledged(&mut self, connection: usize, acknowledged: &ReadingsAcknowledged) {
        let all = self.flows.iter_mut().flat_map(|flow| &mut flow.sent);
        for sent in all.filter(|sent| sent.connection == connection && sent.sequence == acknowledged.sequence) {
            let Some(position) = acknowledged.indexes.iter().position(|index| *index == sent.index) else { continue };
            let rejection = acknowledged.rejections.iter().find(|rejection| rejection.index == sent.index);
            sent.outcome = acknowledged.outcomes().nth(position);
            sent.rejection = rejection.map(ReadingRejection::reason);
        }
    }

    pub(crate) fn on_fact(&mut self, fact: Fact) {
        if let Some(fact::Fact::AttributeReported(reading)) = fact.fact
            && reading.attribute == FLOW
            && let Some(value) = reading.value.as_ref().and_then(Value::number)
            && let Some(flow) = self.find(value)
            && flow.pump == fact.device
        {
            flow.times_stored += 1;
        }
    }

    /// Each flow counts once.
    pub(crate) fn sent_count(&self) -> usize {
        self.flows.iter().filter(|flow| !flow.sent.is_empty()).count()
    }

    pub(crate) fn is_last_acknowledged(&self, pump: &str) -> bool {
        let last = self.flows.iter().rfind(|flow| flow.pump == pump);
        last.is_some_and(|flow| flow.sent.iter().any(|sent| sent.outcome.is_some()))
    }

    /// Whether each flow is stored or rejected.
    pub(crate) fn are_settled(&self) -> bool {
        self.flows.iter().all(|flow| flow.times_stored > 0 || flow.rejection().is_some())
    }

    /// Each flow must be stored once, with its first time. `connections` is their number so far.
    pub(crate) fn check(&self, connections: usize) -> anyhow::Result<()> {
        for flow in &self.flows {
            if let Some(defect) = flow.defect(connections) {
                bail!(broken(format!("the reading {} of {} {defect}", flow.value, flow.pump)));
            }
        }
        Ok(())
    }
}

impl Flow {
    fn rejection(&self) -> Option<ReadingRejectionReason> {
        self.sent.iter().find_map(|sent| sent.rejection)
    }

    fn defect(&self, connections: usize) -> Option<String> {
        let Some(&Sent { connection, sequence, attribute, observed_us, outcome, .. }) = self.sent.last() else {
            return Some(format!("was not sent within {STEP_MAX_S} s"));
        };
        let sent = format!("it was sent as attribute {attribute} in batch {sequence}");
        if let Some(reason) = self.rejection() {
            let detail = match reason {
                ReadingRejectionReason::AbsurdTime => {
                    format!("`observed_us` was {observed_us}, and must be microseconds since 1970")
                }
                _ => sent,
            };
            return Some(format!("was rejected with {}: {detail}", reason.as_str_name()));
        }
        let first_us = self.sent[0].observed_us;
        if first_us != observed_us {
            return Some(format!("had `observed_us` {first_us}, and was sent again with {observed_us}"));
        }
        let end = match outcome {
            Some(outcome) => format!("the node answered {}", outcome.as_str_name()),
            None if connection + 1 < connections => "not again after that connection had ended".to_owned(),
            None => "the node did not acknowledge it".to_owned(),
        };
        match self.times_stored {
            0 => Some(format!("was not stored within {STEP_MAX_S} s: {sent}, and {end}")),
            1 => None,
            times => Some(format!("was stored {times} times")),
        }
    }
}
