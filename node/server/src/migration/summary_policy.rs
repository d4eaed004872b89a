//! The summary policy as release 0.2.0 stored it: two lists of names, which each move extended.
//!
//! The lists decide about all rows until [`convert`] has listed their devices by id. From then on they decide only about
//! rows without an id, unless an admin has decided about that device since. They are also the only way to address a
//! device that was retired before it could get an id.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_actors::City;
use kvarter_actors::message::{Consistency, DeviceLife, Failure};
use tokio::time::sleep;

use crate::api::call_context::own_context;
use crate::api::status;
use crate::history::{Choice, SummaryPolicy};

/// Pause before a failed conversion is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl SummaryPolicy {
    pub(crate) fn choice_of_name(&self, name: &str) -> Choice {
        Choice::of_lists(name, &self.selected_names, &self.excluded_names)
    }

    /// Disables summaries for `names`, which belong to no device with an id.
    pub(crate) fn exclude_names(&mut self, names: &BTreeSet<String>) {
        self.revision += u64::from(names.iter().any(|name| self.choice_of_name(name) != Choice::Excluded));
        self.selected_names.retain(|name| !names.contains(name));
        let excluded: BTreeSet<_> = self.excluded_names.iter().chain(names).cloned().collect();
        self.excluded_names = Vec::from_iter(excluded);
    }

    /// Lists those of `lives` by id whose last names are listed.
    pub(crate) fn adopt_ids<'a>(&mut self, lives: impl IntoIterator<Item = &'a DeviceLife>) {
        let choices: BTreeMap<u64, Choice> =
            lives.into_iter().map(|life| (life.id, self.choice_of_name(life.last_name()))).collect();
        let ids = |wanted| choices.iter().filter(|(_, choice)| **choice == wanted).map(|(id, _)| *id).collect();
        self.selected = ids(Choice::Selected);
        self.excluded = ids(Choice::Excluded);
        self.has_ids = true;
    }

    pub(crate) fn listed_names(&self) -> BTreeSet<String> {
        self.selected_names.iter().chain(&self.excluded_names).cloned().collect()
    }

    /// Lists the devices by id, unless that is done already.
    pub(crate) async fn ensure_ids(&mut self, city: &City, consistency: Option<Consistency>) -> Result<(), Failure> {
        if !self.has_ids {
            let bearers = city.bearers(self.listed_names(), consistency, own_context()).await?;
            self.adopt_ids(bearers.values().flat_map(|bearers| bearers.lives()));
        }
        Ok(())
    }
}

/// Converts the stored policy if it lists only names. Retries until this node or another one has done so.
pub(crate) async fn convert(city: City) {
    loop {
        let meta = city.cluster().meta();
        let mut policy = SummaryPolicy::of(&meta);
        if policy.has_ids || policy.listed_names().is_empty() {
            return;
        }
        let converted = async {
            policy.ensure_ids(&city, None).await.map_err(|failure| status::of_failure(&failure))?;
            policy.store(city.cluster(), &meta).await
        };
        let Err(status) = converted.await else { return };
        tracing::debug!(error = status.message(), "the summary policy has no ids yet");
        sleep(RETRY_PAUSE).await;
    }
}
