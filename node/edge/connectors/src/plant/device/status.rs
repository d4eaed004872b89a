//! Combines what the polls and the steering know into the status that a device's twin shows. Pure.

use std::time::Duration;

use tokio::time::Instant;

use super::PolledDevice;
use crate::plant::condition::{LineCondition, LineStatus};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::model::{Model, OverrideOnSite};
use crate::plant::protocol::Protocol;
use crate::plant::remote_sign::RemoteSign;

/// A healthy device reports a fault only once the fault has lasted for this many polls or for [`FAULT_TIME`], whichever
/// is shorter.
const FAULT_POLLS: u32 = 3;
const FAULT_TIME: Duration = Duration::from_secs(15);

impl<P: Protocol> PolledDevice<P> {
    /// Returns `None` before the first result of a poll.
    pub(crate) fn condition(&self) -> Option<LineCondition> {
        let polled = self.condition.as_ref()?;
        let steering = &self.steering;
        let is_lost = self.is_dead() || steering.is_cut_off || steering.is_foreign;
        let condition = match (self.override_on_site(), steering.problem().or(steering.unfit.as_ref())) {
            _ if is_lost && polled.status != LineStatus::Ok => polled.clone(),
            (Some(on_site), _) => LineStatus::Overridden.because(&on_site.cause),
            _ if steering.is_spent => LineStatus::BudgetSpent.because(&format!(
                "its `writes_per_day` of {} are spent; until midnight in UTC, it follows only operators",
                steering.budget.writes_max
            )),
            (None, Some(problem)) => LineStatus::Failing.because(problem),
            (None, None) => polled.clone(),
        };
        Some(LineCondition { overridden: self.overridden().unwrap_or_default(), ..condition })
    }

    /// Returns the attributes that are overridden on site, or `None` before the first result of a poll.
    pub(crate) fn overridden(&self) -> Option<Vec<String>> {
        let mut attributes = self.override_on_site().map(|on_site| on_site.attributes).unwrap_or_default();
        attributes.extend(self.condition.as_ref()?.overridden.iter().cloned());
        attributes.sort();
        attributes.dedup();
        Some(attributes)
    }

    fn override_on_site(&self) -> Option<OverrideOnSite> {
        self.steering
            .override_on_site(|| self.model.as_ref().map(|model| model.written_attributes()).unwrap_or_default())
    }

    /// Returns a sign of remote control that no hold explains, for example because a restore has lost the hold.
    pub(super) fn unexplained_sign(
        &self,
        model: &dyn Model<P::Image>,
        image: &P::Image,
        now: Instant,
    ) -> Option<RemoteSign> {
        let listed = self.listed_orders.as_ref()?;
        let has_order =
            |name: &String| listed.contains(name) || self.steering.steers(name) || self.steering.is_lagging(name, now);
        let beside_partners = P::beside(&self.assignment, &self.partners.ordered);
        let signs = beside_partners.as_deref().unwrap_or(model).remote_signs(image);
        signs.into_iter().find(|sign| !sign.attributes().iter().any(has_order))
    }

    pub(super) fn note_condition(&mut self, condition: LineCondition, now: Instant) {
        let is_healthy =
            |condition: &LineCondition| matches!(condition.status, LineStatus::Ok | LineStatus::Overridden);
        self.faulty_since = (!is_healthy(&condition)).then_some(self.faulty_since.unwrap_or(now));
        let fault_time = FAULT_TIME.min(self.assignment.mapping.settings().poll * FAULT_POLLS);
        if !self.condition.as_ref().is_some_and(is_healthy)
            || self.faulty_since.is_none_or(|since| now >= since + fault_time)
        {
            self.condition = Some(condition);
        }
    }
}
