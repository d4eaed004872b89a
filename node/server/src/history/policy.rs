//! The policy for which devices keep hourly and daily summaries when their readings expire. It is stored as a document
//! in the meta group.
//!
//! The policy lists devices by id. History rows from before devices had ids have only a name, so the policy also
//! stores which names the listed devices had when they were listed. Later names need no record, since their rows have ids.

use std::borrow::Borrow;
use std::collections::BTreeSet;

use kvarter_actors::message::DeviceLife;
use kvarter_actors::{Attribute, Class, Kind, SUMMARY_POLICY, Summary, ValueType};
use kvarter_cluster::{Cluster, MetaView};
use kvarter_conventions::{DeviceId, InDistrict as _, district_of_short};
use kvarter_history::{HistoryError, Owner, Retention, SegmentStore};
use prost::Message;
use tonic::Status;

use super::replica::Replica;
use crate::api::status;

/// Maximum number of devices that the policy can select, and that it can exclude. Every node holds them in memory.
pub(crate) const SELECTED_MAX: usize = 10_000;

/// Which devices keep hourly and daily summaries after their readings expire. A new installation stores an empty
/// policy, which enables them. An upgraded one has no stored policy, and keeps no summaries until an admin enables
/// them.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SummaryPolicy {
    #[prost(bool, tag = "1")]
    pub(crate) is_off: bool,
    /// The selected names, sorted. [`crate::migration::summary_policy`] explains when they apply.
    #[prost(string, repeated, tag = "2")]
    pub(crate) selected_names: Vec<String>,
    /// A counter that rises whenever a change of these settings requires deleting history summaries. Summaries are
    /// deleted only when the counter rises, so missing or damaged settings cannot cause their loss.
    #[prost(uint64, tag = "3")]
    pub(crate) revision: u64,
    /// The excluded names, sorted.
    #[prost(string, repeated, tag = "4")]
    pub(crate) excluded_names: Vec<String>,
    /// Whether the listed names have been converted to ids.
    #[prost(bool, tag = "5")]
    pub(crate) has_ids: bool,
    /// The sorted ids of the devices that keep summaries although they are about people.
    #[prost(fixed64, repeated, tag = "6")]
    pub(crate) selected: Vec<u64>,
    /// The sorted ids of the devices that keep no summaries, whatever their kind.
    #[prost(fixed64, repeated, tag = "7")]
    pub(crate) excluded: Vec<u64>,
    /// The names of the devices about which an admin has decided, sorted.
    #[prost(message, repeated, tag = "8")]
    periods: Vec<NamePeriod>,
    /// When an admin last accepted that the devices about people keep no summaries. Stored from cluster version 13 on.
    #[prost(int64, tag = "9")]
    pub(crate) confirmed_us: i64,
}

/// The time during which a device had a name. Turning a shard's time back leaves it as it is, because it is compared
/// with the times of history rows, which are not corrected either.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
struct NamePeriod {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(int64, tag = "2")]
    since_us: i64,
    /// 0 if the device still had the name.
    #[prost(int64, tag = "3")]
    until_us: i64,
    #[prost(fixed64, tag = "4")]
    id: u64,
}

/// What an admin has decided about a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The device keeps summaries unless it is about people.
    ByKind,
    Selected,
    Excluded,
}

impl Choice {
    pub(crate) fn of_lists<T: Ord + ?Sized>(
        device: &T,
        selected: &[impl Borrow<T>],
        excluded: &[impl Borrow<T>],
    ) -> Self {
        if excluded.binary_search_by(|listed| listed.borrow().cmp(device)).is_ok() {
            Self::Excluded
        } else if selected.binary_search_by(|listed| listed.borrow().cmp(device)).is_ok() {
            Self::Selected
        } else {
            Self::ByKind
        }
    }
}

impl SummaryPolicy {
    pub(crate) fn of(meta: &MetaView) -> Self {
        let decoded = meta.documents.get(SUMMARY_POLICY).and_then(|document| Self::decode(&**document).ok());
        decoded.unwrap_or(Self { is_off: true, ..Self::default() })
    }

    /// Stores this policy. Fails if the meta group's documents have changed since `meta` was read.
    pub(crate) async fn store(&self, cluster: &Cluster, meta: &MetaView) -> Result<(), Status> {
        if *self != Self::of(meta) {
            let document = (SUMMARY_POLICY.to_owned(), Some(self.encode_to_vec().into()));
            let stored = cluster.put_documents(vec![document], Some(meta.documents_version)).await;
            stored.map_err(|error| status::of_meta_error(&error))?;
        }
        Ok(())
    }

    pub(crate) fn check_size(&self) -> Result<(), Status> {
        let counts = [self.selected.len(), self.excluded.len(), self.selected_names.len(), self.excluded_names.len()];
        if counts.into_iter().any(|count| count > SELECTED_MAX) {
            return Err(status::limit(format!("at most {SELECTED_MAX} devices can be selected, and as many removed")));
        }
        Ok(())
    }

    /// What becomes of the summaries of `owner`, provided that summaries are not switched off. Its `kind` may be unknown.
    pub(super) fn retention(&self, kind: Option<&Kind>, owner: Owner<'_>, is_personal: bool) -> Retention {
        let is_real_device =
            kind.is_none_or(|kind| kind.class == Class::Device) && district_of_short(owner.name).counts_for_town();
        match self.choice(owner) {
            _ if !is_real_device => Retention::Deleted,
            Choice::Excluded => Retention::Deleted,
            Choice::ByKind if is_personal => Retention::Hidden,
            Choice::ByKind | Choice::Selected => Retention::Kept,
        }
    }

    /// Whether `owner`, a device about people, was registered before `due_us`, and no admin has decided about it since.
    pub(super) fn awaits_decision(&self, kind: &Kind, owner: Owner<'_>, registered_us: i64, due_us: i64) -> bool {
        (self.confirmed_us..due_us).contains(&registered_us)
            && self.retention(Some(kind), owner, true) == Retention::Hidden
    }

    /// Makes searches of `store` for these `names` leave out the summaries that this policy does not keep. Those may
    /// exist because a device was marked as being about people later, or because their deletion is still to come.
    pub(super) fn hide_summaries<'a>(
        &self,
        store: &mut SegmentStore,
        replica: &Replica,
        names: impl Iterator<Item = &'a str>,
    ) -> Result<(), HistoryError> {
        let catalog = replica.city.catalog().borrow().clone();
        store.hide_summaries(replica.unwritten_bearers(names), |kind, owner| {
            // The files of summaries also have the daily sums of services, which are always shown.
            let kind = catalog.kind(kind).filter(|kind| kind.class == Class::Device);
            kind.is_some_and(|kind| {
                self.retention(Some(kind), owner, replica.is_personal(kind, owner)) != Retention::Kept
            })
        })
    }

    fn choice(&self, owner: Owner<'_>) -> Choice {
        let id = owner.id.map(|id| DeviceId::to_message(Some(id))).or_else(|| self.listed_bearer(owner));
        match id {
            Some(id) if self.has_ids => self.choice_of_id(id),
            _ => self.choice_of_name(owner.name),
        }
    }

    fn choice_of_id(&self, id: u64) -> Choice {
        Choice::of_lists(&id, &self.selected, &self.excluded)
    }

    /// The id of the device that had the name of `owner` at its time, if an admin has decided about that device.
    fn listed_bearer(&self, Owner { name, time_us, .. }: Owner<'_>) -> Option<u64> {
        let first = self.periods.partition_point(|period| period.name.as_str() < name);
        let periods = self.periods[first..].iter().take_while(|period| period.name == name);
        let latest = periods.take_while(|period| period.since_us <= time_us).last()?;
        (latest.until_us == 0 || time_us <= latest.until_us).then_some(latest.id)
    }

    pub(crate) fn switch(&mut self, is_off: bool) {
        self.revision += u64::from(is_off && !self.is_off);
        self.is_off = is_off;
    }

    /// Records decisions about devices. If a device occurs twice, the later decision counts. `ByKind` only ends an
    /// exclusion.
    pub(crate) fn choose(&mut self, choices: &[(DeviceLife, Choice)]) {
        let mut selected = BTreeSet::from_iter(self.selected.iter().copied());
        let mut excluded = BTreeSet::from_iter(self.excluded.iter().copied());
        for (life, choice) in choices {
            match choice {
                Choice::ByKind => {
                    excluded.remove(&life.id);
                }
                Choice::Selected => {
                    excluded.remove(&life.id);
                    selected.insert(life.id);
                }
                Choice::Excluded => {
                    selected.remove(&life.id);
                    excluded.insert(life.id);
                }
            }
        }
        self.revision += u64::from(excluded.iter().any(|id| self.choice_of_id(*id) != Choice::Excluded));
        self.selected = Vec::from_iter(selected);
        self.excluded = Vec::from_iter(excluded);

        let changed: BTreeSet<u64> = choices.iter().map(|(life, _)| life.id).collect();
        let mut periods = std::mem::take(&mut self.periods);
        periods.retain(|period| !changed.contains(&period.id));
        periods.extend(choices.iter().flat_map(|(life, _)| NamePeriod::all_of(life)));
        // An unlisted device needs a period only to override an exclusion of that name.
        periods.retain(|it| {
            self.choice_of_id(it.id) != Choice::ByKind || self.choice_of_name(&it.name) == Choice::Excluded
        });
        periods.sort_unstable();
        periods.dedup();
        self.periods = periods;
    }
}

impl NamePeriod {
    fn all_of(life: &DeviceLife) -> impl Iterator<Item = Self> {
        life.names.iter().map(|it| Self {
            name: it.name.clone(),
            since_us: it.since_us,
            until_us: it.until_us,
            id: life.id,
        })
    }
}

/// Whether `attribute` can have summaries: it must be a number that devices measure, and not personal. Directions are
/// excluded, since their means cannot be combined.
pub(super) fn is_measured(attribute: &Attribute) -> bool {
    let is_number = matches!(attribute.value_type, ValueType::Number | ValueType::Integer) && !attribute.time;
    let has_mean_or_use = !matches!(attribute.summary(), Summary::State | Summary::Balance | Summary::Direction);
    is_number && has_mean_or_use && !attribute.derived && !attribute.property && !attribute.is_personal()
}

#[cfg(test)]
mod tests;
