//! The stored state of an order, and its changes. Pure.
//!
//! A wave is stored as begun before its first request, and is then always sent in full, by whichever node leads. So
//! halting and undoing only have to wait for that wave. An undo is a second pass of waves, over the devices that the
//! order still holds.

use kvarter_access::Identity;
use kvarter_api::v1::{CommandState, HaltCause, Order, OrderFailure, OrderPlan, OrderPreview, OrderState};
use kvarter_conventions::DeviceName;

use crate::api::commands::wave::{self, WaveOutcome};
use crate::api::conversion::timestamp;

/// Failures that an order names. It counts all.
const FAILURES_MAX: usize = 10;
const DETAIL_BYTES_MAX: usize = 120;

/// Its numbers are a stored format.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Checkpoint {
    #[prost(message, required, tag = "1")]
    pub(super) order: Order,
    /// The hash of the plan as its author sent it.
    #[prost(uint64, tag = "2")]
    pub(super) digest: u64,
    /// Without groups, like `undoer`: the policy has those.
    #[prost(message, required, tag = "3")]
    author: Identity,
    #[prost(message, required, tag = "4")]
    undoer: Identity,
    /// The waves are those of an undo.
    #[prost(bool, tag = "5")]
    pub(super) is_restoring: bool,
    /// The next devices. A wave is the first of them.
    #[prost(message, repeated, tag = "6")]
    queue: Vec<Queued>,
    /// Where the list of further devices continues. `None`: there are none.
    #[prost(string, optional, tag = "7")]
    page_token: Option<String>,
    #[prost(int64, optional, tag = "8")]
    pub(super) wave_begun_us: Option<i64>,
    /// Commands of the open wave that have succeeded. The totals get them at its end.
    #[prost(uint64, tag = "9")]
    pub(super) wave_succeeded: u64,
}

/// A device by its number, which is much shorter than its name.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Queued {
    #[prost(uint32, tag = "1")]
    pub(super) shard: u32,
    #[prost(uint32, tag = "2")]
    pub(super) device: u32,
}

/// How a wave has ended.
pub(super) enum WaveEnd {
    Commanded(Vec<(DeviceName, WaveOutcome)>),
    /// Each device with the reason why it was not restored.
    Restored(Vec<(DeviceName, Option<String>)>),
    /// It cannot be repeated safely, and its results are not known.
    Abandoned(HaltCause, String),
}

impl Checkpoint {
    /// `listed` is empty for a plan with a filter.
    pub(super) fn new(
        name: &DeviceName,
        preview: OrderPreview,
        listed: Vec<Queued>,
        author: &Identity,
        digest: u64,
        now_us: i64,
    ) -> Self {
        let order = Order {
            name: name.to_string(),
            plan: preview.plan,
            state: OrderState::Running.into(),
            author: author.subject.clone(),
            create_time: Some(timestamp(now_us)),
            state_time: Some(timestamp(now_us)),
            device_count: preview.device_count,
            totals: Some(Default::default()),
            undoable: preview.undoable,
            ..Order::default()
        };
        let page_token = listed.is_empty().then(String::new);
        Self { order, digest, author: without_groups(author), queue: listed, page_token, ..Self::default() }
    }

    /// The order as callers see it, with the successes of the open wave.
    pub(super) fn into_order(mut self) -> Order {
        let totals = self.order.totals.get_or_insert_default();
        totals.devices += self.wave_succeeded;
        totals.succeeded += self.wave_succeeded;
        self.order
    }

    pub(super) fn plan(&self) -> OrderPlan {
        self.order.plan.clone().unwrap_or_default()
    }

    /// With whose rights the waves are sent.
    pub(super) fn actor(&self) -> &Identity {
        if self.is_restoring { &self.undoer } else { &self.author }
    }

    /// The token of the page that has to be listed for the next wave.
    pub(super) fn page_to_list(&self) -> Option<&str> {
        self.page_token.as_deref().filter(|_| self.queue.is_empty())
    }

    /// An undo waits for no device, so small waves would only delay it.
    pub(super) fn wave_size(&self) -> u32 {
        if self.is_restoring { wave::WAVE_MAX } else { self.plan().wave_size }
    }

    pub(super) fn wave(&self) -> &[Queued] {
        &self.queue[..self.queue.len().min(self.wave_size() as usize)]
    }

    /// `next_token` is empty after the last page.
    pub(super) fn enqueue(&mut self, devices: Vec<Queued>, next_token: String) {
        self.queue = devices;
        self.page_token = (!next_token.is_empty()).then_some(next_token);
    }

    pub(super) fn begin_wave(&mut self, now_us: i64) {
        if !self.queue.is_empty() {
            self.wave_begun_us = Some(now_us);
        }
        self.settle(now_us);
    }

    /// Does nothing unless the wave of `begun_us` is still open: another leader may have ended it.
    pub(super) fn end_wave(&mut self, begun_us: i64, end: &WaveEnd, now_us: i64) {
        if self.wave_begun_us != Some(begun_us) {
            return;
        }
        let size = self.wave().len();
        self.queue.drain(..size);
        self.wave_begun_us = None;
        self.wave_succeeded = 0;
        match end {
            WaveEnd::Commanded(outcomes) => outcomes.iter().for_each(|(device, outcome)| self.count(device, outcome)),
            WaveEnd::Restored(errors) => {
                errors.iter().for_each(|(device, error)| self.count_restore(device, error.as_deref()));
            }
            WaveEnd::Abandoned(cause, detail) => {
                let totals = self.order.totals.get_or_insert_default();
                totals.devices += size as u64;
                totals.refused += size as u64;
                if self.order.state() != OrderState::Undoing {
                    self.stop(*cause, detail, now_us);
                }
            }
        }
        self.settle(now_us);
    }

    pub(super) fn halt(&mut self, subject: &str, now_us: i64) {
        if self.order.state() == OrderState::Running {
            self.order.set_halt_cause(HaltCause::Requested);
            subject.clone_into(&mut self.order.halt_detail);
            self.enter(OrderState::Halting, now_us);
            self.settle(now_us);
        }
    }

    pub(super) fn undo(&mut self, undoer: &Identity, now_us: i64) {
        if self.order.state() != OrderState::Undoing {
            self.undoer = without_groups(undoer);
            self.is_restoring = false;
            self.order.undone_by.clone_from(&undoer.subject);
            self.order.restores_failed = 0;
            self.enter(OrderState::Undoing, now_us);
            self.settle(now_us);
        }
    }

    /// Ends the order between two waves, also during an undo.
    pub(super) fn stop(&mut self, cause: HaltCause, detail: &str, now_us: i64) {
        self.order.set_halt_cause(cause);
        self.order.halt_detail = shortened(detail);
        self.enter(OrderState::Halted, now_us);
    }

    /// Makes the change of state that is due between two waves.
    fn settle(&mut self, now_us: i64) {
        if self.wave_begun_us.is_some() {
            return;
        }
        let is_exhausted = self.queue.is_empty() && self.page_token.is_none();
        let has_failed = wave::failures(&self.order.totals.unwrap_or_default()) > u64::from(self.plan().failures_max);
        match self.order.state() {
            OrderState::Halting => self.enter(OrderState::Halted, now_us),
            OrderState::Running if has_failed => self.stop(HaltCause::Failures, "", now_us),
            OrderState::Running if is_exhausted => self.enter(OrderState::Completed, now_us),
            OrderState::Undoing if !self.is_restoring => {
                self.is_restoring = true;
                self.queue.clear();
                self.page_token = Some(String::new());
            }
            OrderState::Undoing if is_exhausted => self.enter(OrderState::Undone, now_us),
            _ => {}
        }
    }

    fn enter(&mut self, state: OrderState, now_us: i64) {
        self.order.set_state(state);
        self.order.state_time = Some(timestamp(now_us));
        if self.order.has_ended() {
            self.enqueue(Vec::new(), String::new());
        }
    }

    fn count(&mut self, device: &DeviceName, outcome: &WaveOutcome) {
        wave::count(self.order.totals.get_or_insert_default(), outcome);
        match outcome {
            WaveOutcome::Refused(error) => self.name_failure(device, CommandState::Unspecified, error),
            WaveOutcome::Ended(command) if matches!(command.state(), CommandState::Failed | CommandState::Expired) => {
                self.name_failure(device, command.state(), &command.detail);
            }
            WaveOutcome::Ended(_) | WaveOutcome::Dry => {}
        }
    }

    fn count_restore(&mut self, device: &DeviceName, error: Option<&str>) {
        match error {
            None => self.order.restored += 1,
            Some(error) => {
                self.order.restores_failed += 1;
                self.name_failure(device, CommandState::Unspecified, error);
            }
        }
    }

    fn name_failure(&mut self, device: &DeviceName, state: CommandState, detail: &str) {
        if self.order.failures.len() < FAILURES_MAX {
            let failure = OrderFailure { device: device.to_string(), state: state.into(), detail: shortened(detail) };
            self.order.failures.push(failure);
        }
    }
}

fn without_groups(identity: &Identity) -> Identity {
    Identity { groups: Vec::new(), ..identity.clone() }
}

fn shortened(text: &str) -> String {
    text[..text.floor_char_boundary(DETAIL_BYTES_MAX)].to_owned()
}

#[cfg(test)]
mod tests;
