//! Keeps a station's charging profiles in line with its twins: on each connection and boot, on each change, and
//! periodically.
//!
//! While the cluster is unreachable, the limits that were last read are used.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use jiff::SignedDuration;
use kvarter_api::v1::Twin;
use kvarter_conventions::sensor_key;
use tokio::time::timeout;

use super::{CLUSTER_TIMEOUT, Steering, SteeringError};
use crate::bindings::Ownership;
use crate::ocpp::allowance::{Allowance, Hold, RENEWAL};
use crate::ocpp::outlet::{AcceptedLimit, OutletReport};
use crate::ocpp::presence::OFFLINE;
use crate::ocpp::profile::{ProfileForm, Recipient, Slot, Stack};
use crate::ocpp::{Completion, call, station};

/// Pause between two checks of a station's twins, unless a new desired value from the cluster triggers one earlier.
const POLL_PAUSE: Duration = Duration::from_secs(30);
/// How long to wait after a limit has ended, so that the cluster can provide the next one.
const END_GRACE: SignedDuration = SignedDuration::from_secs(3);
/// Maximum number of unanswered attempts to remove a profile. After that, the removal is only retried with the next
/// limit or renewal, because each attempt delays commands.
const REMOVAL_ATTEMPTS: u32 = 3;

/// What is known about the station's profiles. It is reset on each connection and boot.
#[derive(Default)]
pub(super) struct StationProfiles {
    /// The ways of expressing a limit as OCPP charging profiles (unit, stacking) that the station may accept. Empty
    /// until the station's settings have been read.
    candidates: Vec<ProfileForm>,
    /// The way of expressing a limit as OCPP charging profiles that the station accepted most recently.
    form: Option<ProfileForm>,
    accepted: BTreeMap<u32, Accepted>,
}

struct Accepted {
    allowance: Allowance,
    form: ProfileForm,
    recipient: Recipient,
    /// Number of consecutive unanswered attempts to remove a profile that would override this limit.
    unanswered_removals: u32,
}

impl Steering<'_> {
    /// Reads the station's twins and applies their limits. Returns the pause until the next check, or `None` if the
    /// cluster did not answer.
    pub(super) async fn follow_twins(&mut self) -> anyhow::Result<Option<Duration>> {
        let link = self.link;
        let outlets: Vec<_> = link.station.twins().into_keys().collect();
        // Copy the pending releases (notices that a limit has ended) before reading the twins. Otherwise a release
        // could arrive after the read, and be confirmed to the cluster although the twin that was applied still had the
        // ended limit.
        let mut releases = link.station.state().releases.clone();
        let mut traces = std::mem::take(&mut link.station.state().traces);
        let reads = try_join_all(outlets.iter().map(|outlet| link.twin(*outlet)));
        let Ok(twins) = timeout(CLUSTER_TIMEOUT, reads).await else {
            traces.values_mut().for_each(|trace| trace.fail("cluster_unreachable"));
            let known = link.station.state().allowances.clone();
            for (outlet, allowance) in known {
                let kept = self.keep(outlet, allowance).await;
                self.settle("a charging profile", kept)?;
            }
            return Ok(None);
        };
        for (outlet, twin) in outlets.into_iter().zip(twins?) {
            // A station may stay connected here after a person has given its outlets to another connector.
            if twin.binding.as_ref().is_some_and(|binding| link.central.owner.ownership(binding) != Ownership::Own) {
                link.station.state().allowances.remove(&outlet);
                link.station.state().releases.remove(&outlet);
                continue;
            }
            if self.has_left(outlet, &twin) {
                let left = self.leave(outlet, &twin).await;
                self.settle("the safe state of a former outlet", left)?;
                continue;
            }
            let release = releases.remove(&outlet);
            let span = traces.remove(&outlet).unwrap_or_default().dequeue();
            let followed = span.around(self.follow_twin(outlet, &twin, release.is_some())).await;
            if let (Ok(()), Some(setting)) = (&followed, release) {
                link.station.state().releases.remove(&outlet);
                link.central.completions.send(Completion::Release(setting)).await?;
            }
            let _current = span.enter();
            self.settle("a charging profile", followed.inspect_err(|error| span.fail(error.code())))?;
        }
        let next_end = link.station.state().allowances.values().filter_map(Allowance::next_end).min();
        let until_end = next_end
            .map(|end| (end.duration_since(self.link.central.intake.now()) + END_GRACE).max(SignedDuration::ZERO));
        Ok(Some(until_end.map_or(POLL_PAUSE, |pause| pause.unsigned_abs().min(POLL_PAUSE))))
    }

    /// Whether `twin` has got another address than this station's `outlet`.
    fn has_left(&self, outlet: u32, twin: &Twin) -> bool {
        let key = |id: &str| sensor_key(id).replace('-', "");
        let own = key(&station::address(&self.link.id, outlet).id);
        twin.binding.as_ref().is_some_and(|binding| !binding.address.is_empty() && key(&binding.address) != own)
    }

    /// Gives an outlet that had a limit its safe state, and stops following `twin` for it.
    async fn leave(&mut self, outlet: u32, twin: &Twin) -> Result<(), SteeringError> {
        let link = self.link;
        let had_limit = link.station.state().allowances.contains_key(&outlet);
        if had_limit {
            self.keep(outlet, Allowance::safe(twin, link.central.kind_safe_w)).await?;
        }
        let mut state = link.station.state();
        state.allowances.remove(&outlet);
        state.releases.remove(&outlet);
        state.outlet(outlet).twin = None;
        Ok(())
    }

    /// Applies one twin's charging limit to its outlet. If the twin has no limit, nothing is sent unless the cluster
    /// has announced that the limit has ended (`is_released`). In that case the outlet returns to its fallback limit or
    /// to the station's own control.
    async fn follow_twin(&mut self, outlet: u32, twin: &Twin, is_released: bool) -> Result<(), SteeringError> {
        let link = self.link;
        link.station.state().restore(outlet, twin);
        let is_newly_followed = self.followed.insert(outlet);
        let must_claim = link.central.is_shared && link.must_claim(outlet, twin);
        // Report that the station is connected here, which keeps other servers from reporting it as offline.
        let has_come_here = must_claim || (link.central.is_shared && is_newly_followed);
        if has_come_here || twin.value(OFFLINE) == Some(&true.into()) {
            self.report(outlet, OutletReport { has_returned: true, ..OutletReport::default() }).await?;
        }
        if must_claim {
            // A timeout is harmless, because the next check tries again to attach the twin to this connector.
            timeout(CLUSTER_TIMEOUT, link.claim(outlet)).await.unwrap_or(Ok(()))?;
        } else if link.central.is_shared {
            link.ask_if_here(outlet, twin).await?;
        }
        let kind_safe_w = link.central.kind_safe_w;
        match Allowance::desired_by(twin, kind_safe_w) {
            Some(wanted) => self.keep(outlet, wanted).await,
            None if is_released => self.keep(outlet, Allowance::safe(twin, kind_safe_w)).await,
            None => {
                link.station.state().allowances.remove(&outlet);
                Ok(())
            }
        }
    }

    /// Executes the command `set_charging_limit`. The twin may not have the corresponding desired value yet.
    pub(super) async fn set_limit(&mut self, outlet: u32, limit_w: f64, twin: &Twin) -> Result<(), SteeringError> {
        let kind_safe_w = self.link.central.kind_safe_w;
        let desired = Allowance::desired_by(twin, kind_safe_w).filter(|it| it.limit_w() == Some(limit_w));
        let allowance = desired.unwrap_or_else(|| {
            let holds = vec![Hold { limit_w, until: None, is_leased: true }];
            Allowance { holds, ..Allowance::safe(twin, kind_safe_w) }
        });
        self.allow(allowance, self.recipient(outlet)).await
    }

    /// Sends an outlet's charging limits to the station, unless the station already has them.
    async fn keep(&mut self, outlet: u32, wanted: Allowance) -> Result<(), SteeringError> {
        let recipient = self.recipient(outlet);
        let wanted = wanted.at(recipient.now);
        self.link.station.state().allowances.insert(outlet, wanted.clone().leased_at(recipient.now));
        let has_it = self.profiles.accepted.get(&outlet).is_some_and(|accepted| {
            let follows_transaction = accepted.form.is_of_transaction || self.link.central.arguments.tx_profile;
            accepted.allowance == wanted
                && !(1..REMOVAL_ATTEMPTS).contains(&accepted.unanswered_removals)
                && recipient.now < accepted.recipient.now + RENEWAL
                && accepted.recipient.clock_lead == recipient.clock_lead
                && (!follows_transaction || accepted.recipient.transaction == recipient.transaction)
        });
        if has_it { Ok(()) } else { self.allow(wanted, recipient).await }
    }

    fn recipient(&self, outlet: u32) -> Recipient {
        let state = self.link.station.state();
        Recipient {
            version: self.link.version,
            outlet,
            transaction: state.outlets.get(&outlet).and_then(|outlet| outlet.transaction.clone()),
            now: self.link.central.intake.now(),
            clock_lead: state.clock.lead,
        }
    }

    /// Sends a charging limit to the station, trying different ways to express it as OCPP profiles until one is
    /// accepted. Then reports the accepted limit to the outlet's twin.
    async fn allow(&mut self, allowance: Allowance, recipient: Recipient) -> Result<(), SteeringError> {
        let outlet = recipient.outlet;
        let mut before = self.profiles.accepted.remove(&outlet);
        let removals_before = before.as_ref().map_or(0, |before| before.unanswered_removals);
        let form_before = before.as_ref().filter(|before| before.unanswered_removals == 0).map(|before| before.form);
        let Some(limit_w) = allowance.limit_w() else { return self.hand_back(&recipient).await };
        let mut forms = self.forms_for(&recipient).await?.into_iter().peekable();
        let form = loop {
            let form = forms.next().expect("there are candidates, and the last one ends the loop");
            let has_safe_state = before.take().is_some_and(|before| {
                let has_same_values =
                    before.allowance.safe_w == allowance.safe_w && before.allowance.phases == allowance.phases;
                has_same_values && before.form == form && before.recipient.clock_lead == recipient.clock_lead
            });
            match self.set_profiles(&allowance, form, &recipient, has_safe_state).await {
                Err(SteeringError::Refused(_)) if forms.peek().is_some() => {}
                result => break result.map(|()| form)?,
            }
        };
        self.profiles.form = Some(form);
        let mut is_cleared = true;
        if form_before != Some(form) && !form.is_stacked() && self.profiles.candidates.iter().any(|it| it.is_stacked())
        {
            // Remove any earlier limit at the higher OCPP stack level, because it would override the new profile.
            is_cleared &= self.clear(&recipient, Slot::Upper).await?;
        }
        if !form.is_of_transaction && recipient.transaction.is_some() {
            if self.link.central.arguments.tx_profile {
                is_cleared &= self.add_transaction_profile(&allowance, form, &recipient).await?;
            } else if form_before.is_none_or(|before| before.is_of_transaction) {
                // Remove any `TxProfile`, even one from an earlier connection, because it would override the new limit.
                is_cleared &= self.clear(&recipient, Slot::Transaction).await?;
            }
        }
        let is_paused = form.unit.rate(limit_w, allowance.phases) == 0.0;
        let is_endless = allowance.holds.first().is_some_and(|hold| !hold.is_leased && hold.until.is_none());
        let limit = AcceptedLimit {
            power_w: if is_paused { 0.0 } else { limit_w },
            expires: allowance.safe_w == Some(limit_w) || (form.stack != Stack::RelativeFlat && !is_endless),
        };
        let unanswered_removals = if is_cleared { 0 } else { removals_before.saturating_add(1) };
        self.profiles.accepted.insert(outlet, Accepted { allowance, form, recipient, unanswered_removals });
        Ok(self.report(outlet, OutletReport { limit: Some(limit), ..OutletReport::default() }).await?)
    }

    /// Returns the ways of expressing a limit as OCPP charging profiles, in the order in which to try them. The one
    /// that the station accepted most recently comes first.
    async fn forms_for(&mut self, recipient: &Recipient) -> anyhow::Result<Vec<ProfileForm>> {
        if self.profiles.candidates.is_empty() {
            let units = self.read(&call::RATE_UNITS).await?;
            let stack_level_max = self.read(&call::STACK_LEVEL).await?;
            self.profiles.candidates = ProfileForm::candidates(units.as_deref(), stack_level_max.as_deref());
        }
        let mut forms = self.profiles.candidates.clone();
        forms.retain(|form| recipient.transaction.is_some() || !form.is_of_transaction);
        forms.sort_by_key(|form| Some(*form) != self.profiles.form);
        Ok(forms)
    }

    async fn set_profiles(
        &mut self,
        allowance: &Allowance,
        form: ProfileForm,
        recipient: &Recipient,
        has_safe_state: bool,
    ) -> Result<(), SteeringError> {
        let Some(profiles) = recipient.profiles(allowance, form) else { return Ok(()) };
        let Some(safe) = profiles.safe.filter(|_| !has_safe_state) else { return self.request(profiles.limit).await };
        // The safe state goes first, so that it is there when the limit expires, unless it would start or pause the car.
        let pauses = |power_w: Option<f64>| power_w.is_some_and(|it| form.unit.rate(it, allowance.phases) == 0.0);
        let is_alike = pauses(allowance.safe_w) == pauses(allowance.limit_w());
        let [first, second] = if is_alike { [safe, profiles.limit] } else { [profiles.limit, safe] };
        self.request(first).await?;
        self.request(second).await
    }

    /// Also sends the limit as a `TxProfile`. Returns whether any earlier `TxProfile` has been replaced or removed.
    async fn add_transaction_profile(
        &mut self,
        allowance: &Allowance,
        form: ProfileForm,
        recipient: &Recipient,
    ) -> Result<bool, SteeringError> {
        match self.set_profiles(allowance, form.for_transaction(), recipient, false).await {
            refused @ Err(SteeringError::Refused(_)) => {
                self.settle("a TxProfile", refused)?;
                self.clear(recipient, Slot::Transaction).await
            }
            result => result.map(|()| true),
        }
    }

    /// Removes all charging profiles of an outlet, which returns it to the station's own control. This is for an outlet
    /// without a fallback limit (safe state), so no profile needs to remain.
    async fn hand_back(&mut self, recipient: &Recipient) -> Result<(), SteeringError> {
        for slot in [Slot::Transaction, Slot::Upper, Slot::Lower] {
            self.call(recipient.clear(slot)).await?;
        }
        self.link.station.state().allowances.remove(&recipient.outlet);
        Ok(())
    }

    /// Removes a profile, and returns whether the station answered. A refusal counts too, because the station then
    /// probably never had the profile.
    async fn clear(&mut self, recipient: &Recipient, slot: Slot) -> Result<bool, SteeringError> {
        let cleared = self.call(recipient.clear(slot)).await.map(drop);
        let has_answered = !matches!(cleared, Err(SteeringError::Unanswered));
        self.settle("the removal of a profile", cleared)?;
        Ok(has_answered)
    }

    /// Submits a report, but does not wait for the end of a cluster outage. The reading stays queued in that case.
    async fn report(&self, outlet: u32, report: OutletReport) -> anyhow::Result<()> {
        timeout(CLUSTER_TIMEOUT, self.link.report(outlet, report)).await.unwrap_or(Ok(()))
    }
}
