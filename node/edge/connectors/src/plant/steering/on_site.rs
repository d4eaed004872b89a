//! Lets a person at the plant outrank the connector. Pure.
//!
//! A plant that no longer shows a written value has either restarted, lost its watchdog, or been changed by somebody.
//! The connector writes the value again only with [`Evidence`] of the first two. Otherwise the attribute is *overridden*,
//! and stays so until an operator confirms the plant, or the plant offers remote control again.

use std::collections::BTreeMap;

use kvarter_api::v1::Value;
use tokio::time::Instant;

use super::Steering;
use super::setpoint::{Setpoint, Stage, View, outranked};
use crate::observation::Refusal;
use crate::plant::image::Image;
use crate::plant::model::{Held, OverrideOnSite};

const RESUME_ADVICE: &str = "when the site agrees, run `kvarter twin confirm`";
const WITHDRAWN: &str = "the plant does not offer remote control";

/// What the connector knows of a cause, other than a person, for which a plant may have lost its values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    #[default]
    None,
    /// Nobody has seen the plant for a while. It may have restarted, or a person may have changed it.
    Ambiguous,
    /// The plant says that it has restarted, or its watchdog has expired.
    Certain,
}

/// What the steering must remember through a restart or a failover of the connector.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Standing {
    /// The attributes that must still be released, each with the value that the plant should have, if it has one.
    pub(crate) taken: BTreeMap<String, Option<Value>>,
    /// The overridden attributes, each with what the connector has seen.
    pub(crate) overrides: BTreeMap<String, Refusal>,
    /// Whether the plant says, by a point that the connector only reads, that it does not offer remote control.
    pub(crate) is_withdrawn: bool,
}

/// What other attributes and twins do with the switches to remote control that one attribute needs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SwitchUse {
    /// Whether somebody on site has overridden one of them. The switches then stay as they are.
    pub(super) is_overridden: bool,
    /// Whether the plant follows one of them. A switch that is off has then been turned off on site.
    pub(super) is_in_use: bool,
    /// Whether polls may still show what the switches were before one of them wrote them.
    pub(super) is_lagging: bool,
}

impl SwitchUse {
    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            is_overridden: self.is_overridden || other.is_overridden,
            is_in_use: self.is_in_use || other.is_in_use,
            is_lagging: self.is_lagging || other.is_lagging,
        }
    }
}

impl Standing {
    pub(super) fn is_overridden(&self, attribute: &str) -> bool {
        self.is_withdrawn || self.overrides.contains_key(attribute)
    }
}

impl<I: Image> Steering<I> {
    /// Continues the work of an earlier process, which last saw the plant at `seen_at`. Call it before the first hold.
    pub(crate) fn resume(&mut self, standing: Standing, seen_at: Instant) {
        // This process may have seen an override that it could not store.
        let seen = std::mem::replace(&mut self.standing, standing).overrides;
        self.standing.overrides.extend(seen);
        self.resumed_at = Some(seen_at);
    }

    /// Makes a new setpoint continue with the value that an earlier process has written.
    pub(super) fn resume_setpoint(&self, setpoint: &mut Setpoint<I>, now: Instant) {
        if self.standing.overrides.contains_key(&setpoint.attribute) {
            setpoint.stage = Stage::Lost;
        } else if let (Some(Some(value)), Some(seen_at)) =
            (self.standing.taken.get(&setpoint.attribute), self.resumed_at)
        {
            // The last feed may have been a whole interval before the last poll.
            let may_have_expired = self.timer.is_some_and(|timer| now + timer.interval >= seen_at + timer.timeout);
            setpoint.resume(value, if may_have_expired { Evidence::Certain } else { Evidence::Ambiguous }, now);
        }
    }

    pub(crate) fn note_evidence(&mut self, evidence: Evidence) {
        self.setpoints.iter_mut().for_each(|setpoint| setpoint.note_evidence(evidence));
    }

    /// Ends the backoff of releases that have failed while the plant was cut off from its server.
    pub(crate) fn retry_releases(&mut self, now: Instant) {
        self.setpoints.iter_mut().for_each(|setpoint| setpoint.retry_release(now));
    }

    /// Ends all overrides, and writes the desired values again, unless the next poll shows that remote control is not offered.
    pub(crate) fn end_overrides(&mut self, now: Instant) {
        self.standing.is_withdrawn = false;
        self.standing.overrides.clear();
        self.setpoints.iter_mut().for_each(|setpoint| setpoint.end_override(now));
        self.ask_for_poll(now);
    }

    /// Follows the point by which the plant offers remote control. `is_offered` is `None` if the poll lacks it.
    pub(super) fn follow_offer(&mut self, is_offered: Option<bool>, now: Instant) {
        let Some(is_offered) = is_offered else { return };
        if is_offered && self.standing.is_withdrawn {
            self.end_overrides(now);
        }
        self.standing.is_withdrawn = !is_offered;
    }

    /// Returns what is overridden, as far as the steering knows. `written` are the attributes that the mapping writes.
    pub(crate) fn override_on_site(&self, written: impl FnOnce() -> Vec<String>) -> Option<OverrideOnSite> {
        if self.standing.is_withdrawn {
            return Some(OverrideOnSite { attributes: written(), cause: WITHDRAWN.to_owned() });
        }
        if let Some(seen) = self.standing.overrides.values().next() {
            let attributes = self.standing.overrides.keys().cloned().collect();
            return Some(OverrideOnSite { attributes, cause: format!("{seen}; {RESUME_ADVICE}") });
        }
        let attribute = &self.setpoints.iter().find(|setpoint| setpoint.is_outranked)?.attribute;
        Some(OverrideOnSite { attributes: vec![attribute.clone()], cause: outranked(attribute) })
    }

    /// Returns what this twin's setpoints do with its switches, apart from the one with the index `except`.
    pub(crate) fn switch_use(&self, except: Option<usize>, now: Instant) -> SwitchUse {
        let others = || self.setpoints.iter().enumerate().filter(|(index, _)| Some(*index) != except).map(|(_, it)| it);
        SwitchUse {
            is_overridden: self.standing.is_withdrawn || !self.standing.overrides.is_empty(),
            is_in_use: others().any(|it| matches!(it.stage, Stage::Kept | Stage::Limited) && !it.is_without_switches),
            is_lagging: others().any(|it| it.is_lagging(now)),
        }
    }

    /// Returns whether the watchdog has been fed without a gap, and may go on being fed for a change on site. Feeding is
    /// never started for such a change, since that could return the plant to remote control.
    pub(super) fn may_continue_feeding(&self) -> bool {
        let is_served = self.has_lease && !self.is_leaving && !self.is_foreign;
        is_served && self.proven_at.is_some() && !self.standing.is_withdrawn
    }

    /// Returns whether the watchdog must be fed so that the plant's fall-back program does not undo a value that a
    /// person has set. That ends when the plant leaves remote control, or when a release depends on the watchdog.
    pub(super) fn keeps_change_on_site(&self, held: &Held, view: View<'_, I>) -> bool {
        let is_changed = |it: &Setpoint<I>| it.suspected_at.is_some() || self.standing.is_overridden(&it.attribute);
        let allows_feeding = |it: &Setpoint<I>| {
            if is_changed(it) {
                (it.hold.is_some() || it.stage == Stage::Free) && !it.shows_local_control(view)
            } else {
                matches!(it.stage, Stage::Free | Stage::Released)
                    || held.get(&it.attribute).is_some_and(|value| it.has(value))
            }
        };
        self.may_continue_feeding()
            && self.setpoints.iter().any(is_changed)
            && self.setpoints.iter().all(allows_feeding)
            // A revert timer is fed by repeating the value, which would overwrite the person's.
            && !view.model.feed(&Held::new(), self.beat, view.image).is_empty()
    }

    /// Brings [`Standing::taken`] up to date.
    pub(super) fn note_taken(&mut self) {
        for setpoint in &self.setpoints {
            let taken = &mut self.standing.taken;
            match (setpoint.stage, taken.get_mut(&setpoint.attribute)) {
                (Stage::Unknown, _) => {}
                (Stage::Free, _) => drop(taken.remove(&setpoint.attribute)),
                (_, Some(value)) if value.as_ref() == setpoint.written_value() => {}
                _ => drop(taken.insert(setpoint.attribute.clone(), setpoint.written_value().cloned())),
            }
        }
    }
}
