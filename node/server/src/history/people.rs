//! Finds out whether the device behind rows of history is about people, and asks for an admin's decision before the
//! readings of such devices expire without summaries.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kvarter_actors::version::SAFE_DEFAULTS_VERSION;
use kvarter_actors::{DeviceNumber, Kind, TwinRef};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::to_micros;
use kvarter_history::Owner;
use tokio::time::{Instant, sleep};

use super::policy::SummaryPolicy;
use super::replica::Replica;
use super::{History, run_blocking};

/// The shortest pause between two searches for devices that await a decision.
const SHORTEST_PAUSE: Duration = Duration::from_secs(3);
/// The pause is at least this many times as long as the search, which may read all twins of a shard.
const PAUSE_PER_SEARCH: u32 = 500;
/// The longest pause, and so the longest time for which the alarm outlasts a decision.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

impl Replica {
    /// Whether `owner`, a device of `kind`, is about people now, or was when it was retired.
    ///
    /// A device that has moved is followed through the shards on this node. If it is in none of them, it counts as it
    /// did when it left.
    pub(super) fn is_personal(&self, kind: &Kind, owner: Owner<'_>) -> bool {
        if !kind.is_about_people() {
            return false;
        }
        let (mut is_personal, mut names, mut seen) = (true, vec![owner.name.to_owned()], BTreeSet::new());
        while let Some(name) = names.pop() {
            let shard = self.city.shard_of(district_of_short(&name));
            let Some(view) = shard.and_then(|shard| self.city.view(shard)) else { continue };
            if let Some(twin) = view.state.device_named(&name).filter(|it| owner.id.is_some() && it.id() == owner.id) {
                return kind.is_personal_device(twin.labels());
            }
            let bearers = view.state.bearers(&name);
            let life = match owner.id {
                Some(id) => bearers.lives().iter().find(|life| life.device_id() == Some(id)),
                None => bearers.at(owner.time_us),
            };
            if let Some(life) = life {
                return kind.is_personal_device(&life.labels);
            }
            let Some(record) = view.state.name_record(&name).filter(|_| owner.id.is_some()) else { continue };
            // A later departure from this name may be that of another device.
            if let Some(departure) = record.departure.as_ref().filter(|_| record.earlier_destinations.is_empty()) {
                is_personal = kind.is_personal_device(&departure.labels);
            }
            names.extend(record.next_names().filter(|next| seen.insert((*next).clone())).cloned());
        }
        is_personal
    }

    /// Whether a device about people was registered before `due_us`, and no admin has decided about its summaries.
    fn has_undecided(&self, due_us: i64) -> bool {
        let meta = self.city.cluster().meta();
        let policy = SummaryPolicy::of(&meta);
        let Some(view) = self.city.view(self.shard) else { return false };
        if policy.is_off || meta.version() < SAFE_DEFAULTS_VERSION || due_us <= policy.confirmed_us {
            return false;
        }
        let is_undecided = |kind: &Kind, twin: TwinRef<'_>| {
            let registered_us = twin.former_names().first().map_or(twin.named_us(), |first| first.since_us);
            let owner = Owner { name: twin.name(), id: twin.id(), time_us: twin.named_us() };
            kind.is_personal_device(twin.labels()) && policy.awaits_decision(kind, owner, registered_us, due_us)
        };
        let catalog = self.city.catalog().borrow().clone();
        let mut kinds = catalog.kinds().filter(|kind| kind.is_about_people());
        kinds.any(|kind| view.state.of_kind(&kind.name, DeviceNumber(0)).any(|twin| is_undecided(kind, twin)))
    }
}

impl History {
    /// Whether the readings of a device about people will soon expire, and no admin has decided about its summaries.
    pub(crate) fn awaits_decision(&self) -> bool {
        self.replicas().iter().any(|replica| replica.awaits_decision.load(Ordering::Relaxed))
    }

    /// Keeps [`Self::awaits_decision`] up to date for `replica`. Never returns.
    pub(super) async fn watch_undecided(&self, replica: &Arc<Replica>) {
        // Ask when two thirds of the retention have passed, which by default leaves 30 days to decide.
        let age_us = to_micros(self.age()) / 3 * 2;
        loop {
            let (began, searched) = (Instant::now(), Arc::clone(replica));
            let due_us = replica.city.cluster().confirmed_time().0.saturating_sub(age_us);
            if let Some(is_found) = run_blocking(&replica.city, move || searched.has_undecided(due_us)).await {
                replica.awaits_decision.store(is_found, Ordering::Relaxed);
            }
            sleep((began.elapsed() * PAUSE_PER_SEARCH).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        }
    }
}
