//! Answers to `AttachDevices`: collected from the devices' shards, and sent in the order of the requests.

use std::collections::VecDeque;

use kvarter_api::v1::{AttachedDevice, DevicesAttached};
use kvarter_cluster::ShardId;

use super::shard_session::AttachShare;

pub(crate) struct Attaching {
    pub(crate) alias: u32,
    /// The device's shard and short name (`{district}/{device}`), or the reason why no shard was found for it.
    pub(crate) place: Result<(ShardId, String), String>,
    /// Whether the client says that no earlier connection of the stream asked to attach this device.
    pub(crate) is_first: bool,
}

/// The answers to `AttachDevices` requests that have not been sent yet, oldest first.
#[derive(Default)]
pub(crate) struct AttachAnswers {
    answers: VecDeque<Answer>,
    /// The number of the oldest answer in `answers`. Answers are numbered in the order of their requests.
    first: u64,
    /// The number of devices in all unsent answers, including refused devices, plus one for each answer.
    size: usize,
    /// The highest batch sequence number that any shard had already accepted when this connection opened the stream
    /// there.
    accepted: u64,
}

struct Answer {
    devices: Vec<AttachedDevice>,
    open_count: usize,
}

impl AttachAnswers {
    /// Starts the answer to a request and returns its number.
    pub(crate) fn begin(&mut self, devices: &[Attaching]) -> u64 {
        let open_count = devices.len();
        self.size += devices.len() + 1;
        let devices = devices.iter().map(|device| AttachedDevice { alias: device.alias, ..AttachedDevice::default() });
        self.answers.push_back(Answer { devices: devices.collect(), open_count });
        self.first + self.answers.len() as u64 - 1
    }

    /// Records the highest batch sequence number that a shard has accepted from the stream's earlier connections.
    pub(crate) fn note_accepted(&mut self, sequence: u64) {
        self.accepted = self.accepted.max(sequence);
    }

    /// Records that the device at `position` cannot be attached.
    pub(crate) fn refuse(&mut self, attach: u64, position: usize, error: String) {
        if let Some(answer) = self.answer(attach) {
            answer.devices[position].error = error;
            answer.open_count -= 1;
        }
    }

    /// Records a shard's answer for those devices of an attach request that belong to it (`share`). `errors` has one
    /// entry per device, which is empty if the device was attached.
    pub(crate) fn answered(&mut self, share: &AttachShare, errors: Vec<String>, shard: ShardId) {
        let Some(answer) = self.answer(share.attach) else { return };
        answer.open_count -= share.devices.len();
        for (asked, error) in share.devices.iter().zip(errors) {
            let device = &mut answer.devices[asked.position];
            device.shard = if error.is_empty() { shard.0 } else { 0 };
            device.error = error;
        }
    }

    /// Removes and returns the oldest answer, if it is complete.
    pub(crate) fn next_complete(&mut self) -> Option<DevicesAttached> {
        let answer = self.answers.pop_front_if(|answer| answer.open_count == 0)?;
        self.first += 1;
        self.size -= answer.devices.len() + 1;
        Some(DevicesAttached { devices: answer.devices, next_sequence: self.accepted.saturating_add(1) })
    }

    /// Returns the number of devices in unanswered requests, plus one for each request.
    pub(crate) fn size(&self) -> usize {
        self.size
    }

    fn answer(&mut self, attach: u64) -> Option<&mut Answer> {
        let position = attach.checked_sub(self.first)?;
        self.answers.get_mut(usize::try_from(position).ok()?)
    }
}
