//! Passes readings and command results from plants to the cluster, without making the polling wait for the
//! cluster.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::PlantRecord;
use kvarter_api::{ApiError, DeviceCommand, DeviceName};
use kvarter_conventions::last_part;
use kvarter_trace::Span;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::condition::{LineCondition, LineStatus};
use crate::directory::Directory;
use crate::intake::Intake;
use crate::lease::Lease;
use crate::observation::{Address, Field, Message, Observation, Refusal};
use crate::points::Points;
use crate::promises::Promises;

/// The assumed size of one reading in bytes, for the limit on data that is waiting to be committed to the cluster.
const FIELD_BYTES: usize = 128;
/// Pause between two checks for records that have changed.
pub(super) const RECORD_PAUSE: Duration = Duration::from_millis(500);

type CommandResult = (DeviceCommand, Result<(), Refusal>);

pub(super) struct Uplink<'a> {
    pub(super) directory: &'a Directory<'a>,
    pub(super) intake: Intake,
    pub(super) lease: &'a Lease,
    pub(super) results: mpsc::Sender<CommandResult>,
    /// The places that each served device writes.
    pub(super) points: RefCell<Points>,
    /// The records that have yet to be sent to the cluster.
    pub(super) records: RefCell<BTreeMap<DeviceName, PlantRecord>>,
}

impl Uplink<'_> {
    /// Queues readings for the cluster, and returns whether they were accepted. If not, the next poll supplies new
    /// ones.
    pub(super) fn report(&self, name: &DeviceName, fields: Vec<Field>) -> bool {
        self.offer(name, Observation { fields, ..Observation::default() })
    }

    /// Queues the readings of a poll, which should have had the attributes in `promises`.
    pub(super) fn report_poll(&self, name: &DeviceName, fields: Vec<Field>, promises: Promises) {
        self.offer(name, Observation { fields, promises: Some(promises), ..Observation::default() });
    }

    /// Queues readings for the cluster, marked as uncertain. The device doubts them, or no longer confirms them.
    pub(super) fn report_uncertain(&self, name: &DeviceName, fields: Vec<Field>) -> bool {
        self.offer(name, Observation { fields, is_uncertain: true, ..Observation::default() })
    }

    fn offer(&self, name: &DeviceName, observation: Observation) -> bool {
        if observation.fields.is_empty() {
            return true;
        }
        let bytes = observation.fields.len() * FIELD_BYTES;
        let by_name = || Address { id: last_part(name.as_str()).to_owned(), parts: Vec::new() };
        let address = self.directory.contact(name).map_or_else(by_name, |contact| contact.address);
        let district = Some(name.district().to_owned());
        let observation = Observation { address, district, ..observation };
        let is_taken = self.intake.offer(Message { origin: name.short(), bytes, observations: vec![Ok(observation)] });
        if !is_taken {
            self.directory.health.keep_notice("readings", "polls are left out while the cluster does not store them");
        }
        is_taken
    }

    /// Logs a change of a device's status, and lists any error in the connector's twin.
    pub(super) fn note(&self, name: &DeviceName, LineCondition { status, error, .. }: &LineCondition) {
        let health = self.directory.health;
        if *status == LineStatus::Ok && error.is_empty() {
            health.note(format_args!("{} is ok again", name.short()));
        } else {
            health.note(format_args!("{}: {error}", name.short()));
            health.list_notice(&name.short(), error);
        }
    }

    pub(super) fn refuse(&self, name: &DeviceName, refusal: &str) {
        self.directory.health.count_unsent(&format!("a write to {}", name.short()), refusal);
    }

    pub(super) fn complete(&self, command: DeviceCommand, result: Result<(), Refusal>) {
        if let Err(refusal) = &result {
            let _current = Span::remote(&command.traceparent).enter();
            self.refuse(&command.device, refusal);
        }
        // If the queue of results is full, the result is dropped and the command expires.
        drop(self.results.try_send((command, result)));
    }

    pub(super) fn store_record(&self, name: &DeviceName, record: PlantRecord) {
        self.records.borrow_mut().insert(name.clone(), record);
    }

    pub(super) async fn store_records(&self) -> ! {
        loop {
            sleep(RECORD_PAUSE).await;
            self.send_records().await;
        }
    }

    /// Sends the queued records. One that is not stored is queued again after the next listing, which shows that.
    pub(super) async fn send_records(&self) {
        let records = self.records.borrow().clone();
        if records.is_empty() {
            return;
        }
        let names = Vec::from_iter(records.keys().cloned());
        self.directory.update_records(&names, |name, _| records.get(name).cloned()).await;
        self.records.borrow_mut().retain(|name, record| records.get(name) != Some(record));
    }

    pub(super) async fn answer_commands(&self, mut results: mpsc::Receiver<CommandResult>) -> Result<!, ApiError> {
        loop {
            let (command, result) = results.recv().await.expect("the uplink has a sender");
            self.directory.gateway.complete(&command, result).await?;
        }
    }
}
