//! The flows that the gateway has sent, and those in the feed. All flows of a round differ, so a value names its reading.
use std::collections::BTreeMap;

use kvarter_api::v1::{Reading, ReadingBatch, ReadingRejection, ReadingRejectionReason, ReadingsAcknowledged, reading};

use crate::drill::gateway::round::FIRST_FLOW;

#[derive(Default)]
pub(crate) struct Readings {
    /// By the bits of the flow.
    sent: BTreeMap<u64, Sent>,
    pub(crate) largest_batch: usize,
    /// The devices and flows in the feed.
    pub(crate) stored: Vec<(String, f64)>,
}

/// The last time that a flow was sent.
struct Sent {
    connection: usize,
    sequence: u64,
    index: u32,
    attribute: u32,
    observed_us: i64,
    /// As it was sent the first time.
    first_observed_us: i64,
    outcome: Option<&'static str>,
    rejection: Option<ReadingRejectionReason>,
}

impl Readings {
    pub(super) fn on_batch(&mut self, connection: usize, batch: &ReadingBatch) {
        self.largest_batch = self.largest_batch.max(batch.readings.len());
        let sequence = batch.sequence;
        for (reading, index) in batch.readings.iter().zip(0..) {
            let flow = match reading.value {
                Some(reading::Value::Number(number)) => number,
                Some(reading::Value::Integer(integer)) => integer as f64,
                _ => continue,
            };
            if flow >= FIRST_FLOW {
                let Reading { attribute, observed_us, .. } = *reading;
                let first_observed_us = self.sent.get(&flow.to_bits()).map_or(observed_us, |it| it.first_observed_us);
                let sent = Sent {
                    connection,
                    sequence,
                    index,
                    attribute,
                    observed_us,
                    first_observed_us,
                    outcome: None,
                    rejection: None,
                };
                self.sent.insert(flow.to_bits(), sent);
            }
        }
    }

    pub(super) fn on_acknowledged(&mut self, connection: usize, acknowledged: &ReadingsAcknowledged) {
        for (index, outcome) in acknowledged.indexes.iter().zip(acknowledged.outcomes()) {
            let rejection = acknowledged.rejections.iter().find(|rejection| rejection.index == *index);
            let place = (connection, acknowledged.sequence, *index);
            if let Some(sent) = self.sent.values_mut().find(|it| (it.connection, it.sequence, it.index) == place) {
                sent.outcome = Some(outcome.as_str_name());
                sent.rejection = rejection.map(ReadingRejection::reason);
            }
        }
    }

    /// Each counts once.
    pub(crate) fn sent_count(&self) -> usize {
        self.sent.len()
    }

    pub(crate) fn times_stored(&self, pump: &str, flow: f64) -> usize {
        self.stored.iter().filter(|(device, stored)| device == pump && *stored == flow).count()
    }

    /// Why the node has rejected the reading, which is final.
    pub(crate) fn rejection(&self, flow: f64) -> Option<String> {
        let Sent { attribute, observed_us, rejection, .. } = *self.sent.get(&flow.to_bits())?;
        let reason = rejection?;
        let detail = match reason {
            ReadingRejectionReason::AbsurdTime => {
                format!("`observed_us` was {observed_us}, and must be microseconds since 1970")
            }
            _ => format!("it was sent as attribute {attribute}"),
        };
        Some(format!("{}: {detail}", reason.as_str_name()))
    }

    /// The first and the last `observed_us` of the reading, if they differ.
    pub(crate) fn changed_time(&self, flow: f64) -> Option<(i64, i64)> {
        let sent = self.sent.get(&flow.to_bits())?;
        (sent.first_observed_us != sent.observed_us).then_some((sent.first_observed_us, sent.observed_us))
    }

    /// Why a reading is not stored, as far as the stream shows it. `connections` is their number so far.
    pub(crate) fn fate(&self, flow: f64, connections: usize) -> String {
        let Some(Sent { connection, sequence, attribute, outcome, .. }) = self.sent.get(&flow.to_bits()) else {
            return "it was never sent".to_owned();
        };
        let end = match outcome {
            Some(outcome) => format!("the node answered {outcome}"),
            None if connection + 1 < connections => "not again after that connection had ended".to_owned(),
            None => "the node did not acknowledge it".to_owned(),
        };
        format!("it was sent as attribute {attribute} in batch {sequence}, and {end}")
    }
}
