//! Tracks the devices of a connector. When a device is first seen, it is registered if necessary, bound to the connector,
//! and attached to the gateway session. A device that is moved while the connector runs keeps its old name here.
//!
//! [`registration`] finds or registers the twins of new senders, and [`claims`] keeps the devices in step with
//! their bindings. [`exchanges`] notices exchanged sensors in time.

mod claims;
mod exchanges;
mod member;
mod records;
mod registration;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kvarter_api::v1::{Kind, Twin, Value};
use kvarter_api::{ApiError, Client, DeviceName, Gateway};
use kvarter_kit::through_outages;
use kvarter_records::kinds::connector::text;
use kvarter_records::lookup::moves;
use tokio::time::Instant;

pub(crate) use self::exchanges::ExchangeWatch;
use self::member::Member;
pub(crate) use self::member::{Candidate, Contact};
use crate::bindings::Owner;
use crate::bindings::freeze::FreezeGuard;
use crate::bindings::watch::BoundTwin;
use crate::health::Health;
use crate::last_readings::LastReadings;
use crate::naming::{Naming, is_steerable};
use crate::observation::{Address, Observation, Refusal, quoted};
use crate::promises::Delivering;

/// Maximum number of devices of one connector.
const CONNECTOR_DEVICES_MAX: usize = 200_000;
/// Maximum number of devices in one call to the cluster, for example when attaching them at startup.
const DEVICES_PER_CALL: usize = 5_000;

pub(crate) struct Directory<'a> {
    pub(crate) client: &'a Client,
    pub(crate) gateway: &'a Gateway,
    pub(crate) health: &'a Health,
    pub(crate) owner: Owner,
    pub(crate) freeze_guard: FreezeGuard,
    /// Whether other servers run the same connector at the same time.
    pub(crate) is_shared: bool,
    /// Whether a device that another server has attached is left to that server until it reports here, so that its
    /// orders keep going there.
    pub(crate) skips_connected: bool,
    /// Whether the cached offline state of a device may be stale, because another server that runs this connector may
    /// have reported a change.
    pub(crate) doubts_offline: bool,
    /// Set to have the connector's devices listed again, which its own claims do not cause.
    pub(crate) needs_listing: AtomicBool,
    entries: Mutex<Entries>,
    /// Locked while devices are being attached to the gateway session. The cluster may send a device's commands and
    /// desired values before the device is listed in `members`, and those then wait for this lock.
    attaching: tokio::sync::Mutex<()>,
    /// Notified when a device is added to `Entries::lost`.
    losses: tokio::sync::Notify,
}

struct Entries {
    members: HashMap<DeviceName, Member>,
    /// The id of the cluster in which the attached devices are registered. It changes after a restore from a backup.
    cluster: String,
    /// The devices that could not be attached, each with the reason, or `None` if it is simply not registered.
    absent: HashMap<DeviceName, Option<Refusal>>,
    absent_since: Instant,
    districts_registered_in: HashSet<String>,
    /// Controllable devices whose address at the source must still be stored in their twins. Without it, a restarted
    /// connector would not find them, or would use a different address.
    unrouted: BTreeMap<DeviceName, Address>,
    /// The devices that a person has given to another connector.
    lost: HashSet<DeviceName>,
    /// The steered devices whose twins were retired. Their releases may still be on the way.
    retired: HashMap<DeviceName, Member>,
}

/// A device whose readings the connector accepts.
pub(crate) struct Admitted {
    pub(crate) kind: Arc<Kind>,
    pub(crate) is_new: bool,
}

impl<'a> Directory<'a> {
    pub(crate) fn new(client: &'a Client, gateway: &'a Gateway, health: &'a Health, owner: Owner) -> Self {
        let entries = Entries {
            members: HashMap::new(),
            cluster: client.cluster_id(),
            absent: HashMap::new(),
            absent_since: Instant::now(),
            districts_registered_in: HashSet::new(),
            unrouted: BTreeMap::new(),
            lost: HashSet::new(),
            retired: HashMap::new(),
        };
        Self {
            client,
            gateway,
            health,
            owner,
            freeze_guard: FreezeGuard::new(client.clock().clone()),
            is_shared: false,
            skips_connected: false,
            doubts_offline: false,
            needs_listing: AtomicBool::new(false),
            entries: Mutex::new(entries),
            attaching: tokio::sync::Mutex::default(),
            losses: tokio::sync::Notify::new(),
        }
    }

    /// Attaches the devices that this connector served before it was restarted, so that they get their desired values
    /// before they next report.
    pub(crate) async fn attach_known(&self, bound: Vec<BoundTwin>, naming: &mut Naming) -> Result<(), ApiError> {
        self.follow_listing(bound, naming).await?;
        if naming.tag_label.is_some() {
            return Ok(());
        }
        let unbound = naming.own_devices(self.client, self.skips_connected).await?;
        self.adopt(unbound, naming).await
    }

    /// Binds and attaches devices that are already registered. As soon as the caller next yields, commands and desired
    /// values may be sent to their addresses.
    async fn adopt(
        &self,
        mut candidates: BTreeMap<DeviceName, Candidate>,
        naming: &mut Naming,
    ) -> Result<(), ApiError> {
        self.claim(&mut candidates, naming).await?;
        self.store_first_routes(&mut candidates, naming).await?;
        let names: Vec<_> = candidates.keys().cloned().collect();
        for names in names.chunks(DEVICES_PER_CALL) {
            self.attach(names, &mut candidates, naming).await?;
        }
        Ok(())
    }

    /// After the cluster was restored from a backup, forgets the names that the backup lacks. The next message of such
    /// a device finds it under the name that it had then, or registers it again.
    pub(crate) async fn follow_restore(&self, naming: &mut Naming) -> Result<(), ApiError> {
        let cluster = self.client.cluster_id();
        if self.entries().cluster == cluster {
            return Ok(());
        }
        naming.answers.clear();
        let names: Vec<_> = self.entries().members.keys().cloned().collect();
        for names in names.chunks(DEVICES_PER_CALL) {
            let kept = through_outages(|| self.client.twins_following(names)).await?;
            names.iter().filter(|name| !kept.contains_key(*name)).for_each(|name| self.forget(name));
            // The backup may be older than the address (route) that the connector stored in a twin. If so, store it
            // again.
            for (name, twin) in kept {
                self.with_readings(&name, |last| last.overrides.is_unsettled = true);
                if twin.binding.is_none()
                    && moves::served_as(&twin).as_ref() != Some(&name)
                    && let Some(contact) = self.contact(&name)
                {
                    self.entries().unrouted.insert(name, contact.address);
                }
            }
        }
        self.entries().cluster = cluster;
        Ok(())
    }

    async fn attach(
        &self,
        names: &[DeviceName],
        candidates: &mut BTreeMap<DeviceName, Candidate>,
        naming: &Naming,
    ) -> Result<(), ApiError> {
        let _attaching = self.attaching.lock().await;
        let outcomes = through_outages(|| self.gateway.add(names)).await?;
        let mut entries = self.entries();
        for (name, outcome) in names.iter().cloned().zip(outcomes) {
            let Some(candidate) = candidates.remove(&name) else { continue };
            match outcome {
                Ok(added) => {
                    entries.absent.remove(&name);
                    entries.lost.remove(&name);
                    entries.retired.remove(&name);
                    let member = Member::new(&name, &added.device, added.kind, candidate, naming);
                    entries.members.insert(name, member);
                }
                Err(refused) => entries.refuse(name, format!("it cannot be attached: {refused}")),
            }
        }
        self.health.set_devices(entries.members.len());
        Ok(())
    }

    /// Returns the kind of an observation's device, or the reason why its readings are refused. Call
    /// [`Directory::prepare`] first.
    pub(crate) fn admit(
        &self,
        name: &DeviceName,
        observation: &Observation,
        naming: &Naming,
    ) -> Result<Admitted, Refusal> {
        let mut entries = self.entries();
        let Some(member) = entries.members.get_mut(name) else {
            let at_limit =
                || format!("this connector has its limit of {CONNECTOR_DEVICES_MAX} devices: start another one");
            return Err(match entries.absent.get(name) {
                Some(Some(refusal)) => refusal.clone(),
                Some(None) => naming.registration(name, observation).err().unwrap_or_else(at_limit),
                None if entries.members.len() < CONNECTOR_DEVICES_MAX => text::retired(name.short()),
                None => at_limit(),
            });
        };
        let id = &observation.address.id;
        member.check_id(name, id)?;
        if is_steerable(&member.kind) && naming.bindings.contains(name) {
            naming.check_levels(name, &member.address, &observation.address)?;
        }
        let admitted = Admitted { kind: Arc::clone(&member.kind), is_new: std::mem::take(&mut member.is_new) };
        let is_stored = member.is_own && member.address.includes(&observation.address);
        let is_steered = admitted.kind.attributes.iter().any(|attribute| attribute.writable);
        // If the device now spells its id differently, a desired value that was sent under the old spelling may still
        // be in force. So keep the old address for now. `store_addresses` changes it if no such value is in force.
        let is_respelt = is_steered && member.has_route && member.is_by_name && member.address.id != *id;
        if !is_respelt && member.address != observation.address {
            member.address = observation.address.clone();
        }
        member.is_own = true;
        if is_steered && !is_stored {
            entries.unrouted.insert(name.clone(), observation.address.clone());
        }
        Ok(admitted)
    }

    /// Stores the devices' addresses at the source in the twins where [`Directory::admit`] found them to be missing.
    pub(crate) async fn store_addresses(&self, naming: &mut Naming) {
        let unrouted = std::mem::take(&mut self.entries().unrouted);
        let storing = async {
            let mut errors = self.store_routes(&unrouted, naming).await?;
            errors.extend(self.store_bound_addresses(&unrouted, naming).await?);
            Ok(errors)
        };
        let errors = match storing.await {
            Ok(errors) => errors,
            Err(ApiError::NotApplied { .. } | ApiError::Unknown { .. }) => {
                self.entries().unrouted.extend(unrouted);
                return;
            }
            // A cluster that is being upgraded may not store routes yet. It still accepts readings, so only report the
            // error.
            Err(error) => unrouted.into_keys().map(|name| (name, error.to_string())).collect(),
        };
        for (name, error) in errors.into_iter().filter(|(_, error)| !error.is_empty()) {
            let notice = format!(
                "after a restart of the connector, {} gets no release before its next message: {error}",
                name.short()
            );
            self.health.keep_notice("routes", &notice);
        }
    }

    /// Changes the address of an attached device. Returns `None` and keeps the old address if the id changes while a
    /// desired value of `twin` is in force or is being ended. The message that ends a desired value must go to the
    /// address that received the value.
    pub(crate) fn readdress(&self, name: &DeviceName, address: &Address, twin: &Twin) -> Option<()> {
        let is_held = !twin.desired.is_empty() || !twin.releases.is_empty();
        let mut entries = self.entries();
        let member = entries.members.get_mut(name)?;
        if is_held && member.address.id != address.id {
            let (name, new, old) = (name.short(), quoted(&address.id), quoted(&member.address.id));
            let notice = format!("{name} also reports as {new}; its orders go to {old} until it is handed back");
            self.health.keep_notice("spellings", &notice);
            return None;
        }
        member.address = address.clone();
        member.has_route = true;
        Some(())
    }

    /// Forgets a device that has left the connector's scope, so that its next message is treated as its first.
    pub(crate) fn forget(&self, name: &DeviceName) {
        let mut entries = self.entries();
        entries.members.remove(name);
        entries.retired.remove(name);
        self.health.set_devices(entries.members.len());
    }

    /// Forgets a device whose twin was retired, except for where its release has to go.
    pub(crate) fn retire(&self, name: &DeviceName) {
        let mut entries = self.entries();
        if let Some(member) = entries.members.remove(name).filter(Member::is_steered) {
            entries.retired.insert(name.clone(), member);
        }
        self.health.set_devices(entries.members.len());
    }

    /// Calls `visit` with the last readings of a device. Returns `None` if the device is not attached.
    pub(crate) fn with_readings<T>(&self, name: &DeviceName, visit: impl FnOnce(&mut LastReadings) -> T) -> Option<T> {
        self.entries().members.get_mut(name).map(|member| visit(&mut member.readings))
    }

    /// Calls `visit` with the last readings of all attached devices, in any order.
    pub(crate) fn with_all_readings<T>(&self, visit: impl FnOnce(&[Delivering<'_>]) -> T) -> T {
        let entries = self.entries();
        let devices: Vec<Delivering<'_>> =
            entries.members.iter().map(|(name, member)| (name, &*member.kind, &member.readings)).collect();
        visit(&devices)
    }

    /// Returns whether `value` is the last value that the device reported for `attribute`.
    pub(crate) fn has_reported(&self, name: &DeviceName, attribute: &str, value: &Value) -> bool {
        self.with_readings(name, |last| last.has(attribute, value)) == Some(true)
    }

    pub(crate) fn is_overridden(&self, name: &DeviceName) -> bool {
        self.with_readings(name, |last| last.overrides.is_overridden()) == Some(true)
    }

    /// The devices whose records have to be compared with what the connector has seen, in any order.
    pub(crate) fn unsettled_members(&self) -> Vec<DeviceName> {
        self.members_where(|member| member.readings.overrides.is_unsettled).into_iter().map(|(name, _)| name).collect()
    }

    /// The devices whose records may not say yet where their orders go, in any order.
    pub(crate) fn unnoted_members(&self) -> Vec<DeviceName> {
        self.members_where(|member| member.readings.overrides.lacks_notes).into_iter().map(|(name, _)| name).collect()
    }

    /// Returns how to reach a device, or `None` if it is neither attached nor retired. It may still be attaching: see
    /// [`Directory::attached`].
    pub(crate) fn contact(&self, name: &DeviceName) -> Option<Contact> {
        let entries = self.entries();
        entries.members.get(name).or_else(|| entries.retired.get(name)).map(Member::contact)
    }

    pub(crate) fn kind_of(&self, name: &DeviceName) -> Option<Arc<Kind>> {
        self.entries().members.get(name).map(|member| Arc::clone(&member.kind))
    }

    pub(crate) fn refuse(&self, name: DeviceName, refusal: Refusal) {
        self.entries().refuse(name, refusal);
    }

    pub(crate) fn is_member(&self, name: &DeviceName) -> bool {
        self.entries().members.contains_key(name)
    }

    /// Waits until no device is being attached.
    pub(crate) async fn attached(&self) {
        drop(self.attaching.lock().await);
    }

    /// The devices that are attached, in any order.
    pub(crate) fn members(&self) -> Vec<(DeviceName, Address)> {
        self.members_where(|_| true)
    }

    /// The devices that were attached at `time` or later, in any order.
    pub(crate) fn members_since(&self, time: Instant) -> Vec<(DeviceName, Address)> {
        self.members_where(|member| member.attached_at >= time)
    }

    /// The attached devices that can be given orders, in any order.
    pub(crate) fn steered_members(&self) -> Vec<(DeviceName, Address)> {
        self.members_where(Member::is_steered)
    }

    fn members_where(&self, is_wanted: impl Fn(&Member) -> bool) -> Vec<(DeviceName, Address)> {
        let entries = self.entries();
        let wanted = entries.members.iter().filter(|&(_, member)| is_wanted(member));
        wanted.map(|(name, member)| (name.clone(), member.address.clone())).collect()
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entries {
    fn refuse(&mut self, name: DeviceName, refusal: Refusal) {
        self.absent.insert(name, Some(refusal));
    }
}
