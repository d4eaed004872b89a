//! Decides when the SunSpec models of a device are discovered again, and which result is accepted. Pure.
//!
//! A device that is starting or busy ends its list of models early, and looks like one that has no end marker.

use std::sync::Arc;
use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;
use tokio_modbus::ExceptionCode;

use super::plant::Role;
use super::point::Section;
use super::{Discovery, HIDDEN_BATTERY, Identity, Settings};
use crate::modbus::register::{Block, Registers};
use crate::observation::Refusal;
use crate::plant::line::{Failure, RequestError};
use crate::plant::model::Model as _;
use crate::plant::search::{Finding, Search, Setback};

const BUSY: [ExceptionCode; 2] = [ExceptionCode::Acknowledge, ExceptionCode::ServerDeviceBusy];

/// Backoff between incomplete discoveries. A complete discovery is repeated after the longest pause, because models can
/// be added.
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(5), max: Duration::from_mins(5) };

pub(in crate::modbus) struct ModelSearch {
    /// The kind of the twin, and its position among the unit's devices of that kind.
    kind: String,
    index: usize,
    settings: Settings,
    discovery: Discovery,
    /// When the next discovery starts, or `None` while one is running.
    due_at: Option<Instant>,
    /// The models that the last discovery found.
    found: Vec<Section>,
    /// The models of the last result that was accepted.
    accepted: Vec<Section>,
    /// Number of consecutive incomplete discoveries.
    failures: u32,
    /// Whether the last discovery may have missed a battery.
    may_hide_battery: bool,
    /// The maker and the serial number that a discovery has last read.
    identity: Option<String>,
}

impl ModelSearch {
    pub(in crate::modbus) fn new(kind: &str, index: usize, settings: Settings) -> Self {
        Self {
            kind: kind.to_owned(),
            index,
            settings,
            discovery: Discovery::new(),
            due_at: None,
            found: Vec::new(),
            accepted: Vec::new(),
            failures: 0,
            may_hide_battery: false,
            identity: None,
        }
    }
}

impl Search<Registers> for ModelSearch {
    fn next_block(&self) -> Option<Block> {
        if self.due_at.is_none() { self.discovery.next() } else { None }
    }

    fn start_if_due(&mut self, now: Instant) {
        self.due_at.take_if(|due_at| *due_at <= now);
    }

    fn restart(&mut self) {
        self.discovery = self.discovery.again();
        self.due_at = None;
    }

    fn take(&mut self, result: Result<Vec<u16>, RequestError>, silences: u32) -> Result<(), Setback> {
        let error = match result {
            Ok(words) => {
                self.discovery.take(Some(words.as_slice()));
                return Ok(());
            }
            Err(error) => error,
        };
        let is_busy = BUSY.iter().any(|code| error.exception == Some(u8::from(*code)));
        match error.failure {
            Failure::Refused if is_busy => return Err(Setback::Busy(error.message)),
            Failure::Refused => self.discovery.take(None),
            // Some devices have no end marker, and ignore a request for registers that they lack.
            Failure::Timeout if self.discovery.has_marker() && silences > 0 => self.discovery.take_silence(),
            Failure::Timeout if !self.discovery.has_marker() => {
                self.discovery.postpone_base();
                return Err(Setback::Unanswered(error));
            }
            _ => return Err(Setback::Unanswered(error)),
        }
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.discovery.is_complete()
    }

    /// Warns if the device is solar and the discovery may have missed a battery, whose power would then count as solar
    /// power.
    fn identity(&self) -> Option<String> {
        self.identity.clone()
    }

    fn remark(&self) -> Option<&'static str> {
        (self.may_hide_battery && Role::of(&self.kind) == Some(Role::Solar)).then_some(HIDDEN_BATTERY)
    }

    fn finish(&mut self, is_in_doubt: bool, now: Instant) -> Result<Finding<Registers>, Refusal> {
        let ended = self.discovery.clone();
        self.restart();
        if let Some(Identity { maker, serial_number, .. }) =
            ended.identity.as_ref().filter(|it| !it.serial_number.is_empty())
        {
            self.identity = Some(format!("{maker} {serial_number}"));
        }
        self.may_hide_battery = ended.may_hide_battery;
        let is_repeated = ended.sections == self.found;
        self.found.clone_from(&ended.sections);
        let is_unchanged = !is_in_doubt && ended.sections.iter().all(|section| self.accepted.contains(section));
        if !ended.is_complete() && !is_repeated && !is_unchanged {
            return Ok(Finding::Unconfirmed);
        }
        self.failures = if ended.is_complete() { 0 } else { self.failures.saturating_add(1) };
        let pause = if ended.is_complete() { BACKOFF.max } else { BACKOFF.longest(self.failures) };
        self.due_at = Some(now + pause);
        if is_unchanged {
            return Ok(Finding::Unchanged);
        }
        self.accepted.clone_from(&ended.sections);
        let plant = ended.model(&self.kind, self.index, &self.settings)?;
        if plant.blocks().is_empty() {
            return Err("its SunSpec models are empty".to_owned());
        }
        Ok(Finding::Found(Arc::new(plant)))
    }
}
