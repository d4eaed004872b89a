//! Decides when the SunSpec models of a device are discovered again, and which result is accepted. Pure.
//!
//! A device that is starting or busy ends its list of models early, and looks like one that has no end marker.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use super::plant::Role;
use super::point::Section;
use super::{Discovery, HIDDEN_BATTERY};

/// Backoff between incomplete discoveries. A complete discovery is repeated after the longest pause, because models can
/// be added.
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(5), max: Duration::from_mins(5) };

pub(in crate::modbus) struct ModelSearch {
    pub(in crate::modbus) discovery: Discovery,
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
}

pub(in crate::modbus) enum SearchResult {
    /// Polling continues with the known models.
    Unchanged,
    /// The discovery is incomplete, and is accepted only if the next one finds the same models.
    Unconfirmed,
    Found(Box<Discovery>),
}

impl ModelSearch {
    pub(in crate::modbus) fn new() -> Self {
        Self {
            discovery: Discovery::new(),
            due_at: None,
            found: Vec::new(),
            accepted: Vec::new(),
            failures: 0,
            may_hide_battery: false,
        }
    }

    /// Returns a warning if `kind` is a solar kind and the discovery may have missed a battery, whose power would then
    /// count as solar power.
    pub(in crate::modbus) fn doubt(&self, kind: &str) -> Option<&'static str> {
        (self.may_hide_battery && Role::of(kind) == Some(Role::Solar)).then_some(HIDDEN_BATTERY)
    }

    pub(in crate::modbus) fn is_running(&self) -> bool {
        self.due_at.is_none()
    }

    pub(in crate::modbus) fn start_if_due(&mut self, now: Instant) {
        self.due_at.take_if(|due_at| *due_at <= now);
    }

    pub(in crate::modbus) fn restart(&mut self) {
        self.discovery = self.discovery.again();
        self.due_at = None;
    }

    /// Evaluates a discovery that has ended. `is_in_doubt` means that no models are known, or that polls no longer find
    /// them.
    pub(in crate::modbus) fn finish(&mut self, is_in_doubt: bool, now: Instant) -> SearchResult {
        let ended = self.discovery.clone();
        self.restart();
        self.may_hide_battery = ended.may_hide_battery;
        let is_repeated = ended.sections == self.found;
        self.found.clone_from(&ended.sections);
        let is_unchanged = !is_in_doubt && ended.sections.iter().all(|section| self.accepted.contains(section));
        if !ended.is_complete() && !is_repeated && !is_unchanged {
            return SearchResult::Unconfirmed;
        }
        self.failures = if ended.is_complete() { 0 } else { self.failures.saturating_add(1) };
        let pause = if ended.is_complete() { BACKOFF.max } else { BACKOFF.longest(self.failures) };
        self.due_at = Some(now + pause);
        if is_unchanged {
            return SearchResult::Unchanged;
        }
        self.accepted.clone_from(&ended.sections);
        SearchResult::Found(Box::new(ended))
    }
}
