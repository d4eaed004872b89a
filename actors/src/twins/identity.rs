//! Answers which device had a name at a given time, and which names a device has had. Start at [`Bearers`].
//!
//! A device has one [`DeviceId`] for life, and its name is a label that can change. A [`DeviceLife`] lists the device's
//! names with their times. Each life is stored once, in the shard of the device's last name: in its twin while the
//! device is registered, and in the record of that name after its retirement. The shard never deletes a life, since it
//! does not know how long nodes keep history and summaries.
//!
//! A name that a device has left points to the device's next name, also after it is freed for another device. So all
//! bearers of a name are found by following these pointers, which usually lead to no other shard.

mod references;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use kvarter_access::{Permission, Rights, Target};
use kvarter_cluster::LogIndex;
use kvarter_conventions::{DeviceId, NOT_PERSONAL_LABEL, bearer_at, district_before_merges, district_of_short};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

pub use self::references::stable_name;
use crate::message::{self, DeviceLife, Failure, FormerName, NameRecord};
use crate::twins::read::LIST_MAX;
use crate::{Class, DeviceNumber, ShardState, TwinRef};

/// How long a caller should wait for a shard to assign its ids, which takes one commit.
const IDS_RETRY: Duration = Duration::from_millis(100);

/// Computes the id of a device from its first registration.
///
/// A counter alone would not do, because a restore sets counters back. The result is the same wherever it is computed,
/// so a backup from before ids existed gives its devices the same ids as the upgraded cluster did.
pub(crate) fn new_id(name: &str, number: u32, registered_us: i64) -> DeviceId {
    let mut hasher = Xxh3::new();
    hasher.update(name.as_bytes());
    hasher.update(&number.to_le_bytes());
    hasher.update(&registered_us.to_le_bytes());
    DeviceId::from_message(hasher.digest().max(1)).expect("the hash is not zero")
}

/// The form in which [`message::EarlierLabels`] has `labels`. Before each label, it has the words of its value in their
/// order, by which an erasure finds it. For a declaration, it also has [`label_digest`] of its key alone.
pub fn label_digests(labels: &BTreeMap<String, String>) -> Vec<u32> {
    let digests =
        labels.iter().flat_map(|(key, value)| label_words(value).map(word_digest).chain([label_digest(key, value)]));
    digests.chain(labels.contains_key(NOT_PERSONAL_LABEL).then(|| label_digest(NOT_PERSONAL_LABEL, ""))).collect()
}

impl message::EarlierLabels {
    /// The `labels` that the log entry `index` has replaced.
    pub fn of(labels: &BTreeMap<String, String>, index: u64, time_us: i64) -> Self {
        let key_digests = labels.keys().map(|key| label_digest(key, "")).collect();
        Self { index, time_us, digests: label_digests(labels), key_digests, references: BTreeMap::new() }
    }

    /// The entry without anything about labels, or `None` if it has nothing else.
    pub(crate) fn only_references(&self) -> Option<Self> {
        let Self { index, time_us, .. } = *self;
        (!self.references.is_empty()).then(|| Self {
            index,
            time_us,
            references: self.references.clone(),
            ..Self::default()
        })
    }
}

pub fn label_digest(key: &str, value: &str) -> u32 {
    let [a, b, c, d, ..] = xxh3_64(format!("{key}={value}").as_bytes()).to_le_bytes();
    u32::from_le_bytes([a, b, c, d])
}

/// Only ASCII divides words, and has letter case in their digests, since replicas may differ in their version of Unicode.
pub(crate) fn label_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|sign: char| sign.is_ascii() && !sign.is_ascii_alphanumeric()).filter(|word| !word.is_empty())
}

pub(crate) fn word_digest(word: &str) -> u32 {
    label_digest("", &word.to_ascii_lowercase())
}

/// The district of the device `name`, without the merges of districts since `time_us`.
pub fn district_at<'a>(name: &'a str, former_names: &'a [FormerName], time_us: i64) -> &'a str {
    let former = former_names.iter().map(|it| (district_of_short(&it.name), it.merged && it.until_us >= time_us));
    district_before_merges(district_of_short(name), former)
}

/// Whether `rights` let a caller read `device`, where it is or where merges of districts have taken it from.
pub fn may_read_device<'a>(rights: &Rights, device: Target<'a>, former_names: &'a [FormerName]) -> bool {
    rights.allows(Permission::Read, device)
        || rights.reads_merged(device, |time_us| district_at(device.name, former_names, time_us))
}

/// The devices that have had one name, in the order in which they got it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Bearers {
    name: String,
    lives: Vec<DeviceLife>,
}

impl Bearers {
    /// Picks the devices that have had `name` from `lives`.
    pub fn new<'a>(name: &str, lives: impl IntoIterator<Item = &'a DeviceLife>) -> Self {
        let mut lives: Vec<_> = lives.into_iter().filter(|life| life.got_name_us(name).is_some()).cloned().collect();
        lives.sort_by_key(|life| (life.got_name_us(name), life.id));
        Self { name: name.to_owned(), lives }
    }

    pub fn lives(&self) -> &[DeviceLife] {
        &self.lives
    }

    /// The device that has the name now.
    pub fn present(&self) -> Option<&DeviceLife> {
        self.lives.iter().find(|life| life.left_name_us(&self.name).is_none())
    }

    pub fn with_id(&self, id: DeviceId) -> Option<&DeviceLife> {
        self.lives.iter().find(|life| life.device_id() == Some(id))
    }

    /// The device that the name means at `time_us`, by the rule of [`bearer_at`]. `None` if no device has had the name.
    pub fn at(&self, time_us: i64) -> Option<&DeviceLife> {
        bearer_at(self.periods(), time_us)
    }

    /// The device to which a reading belongs that is imported under this name, or `None` if the name is not in use.
    /// Earlier bearers of another kind are passed over, since the reading was meant for a device of the present kind.
    pub fn of_import(&self, time_us: i64) -> Option<&DeviceLife> {
        let kind = &self.present()?.kind;
        bearer_at(self.periods().filter(|(_, life)| life.kind == *kind), time_us)
    }

    /// The end of each period in which a device had the name, with that device.
    fn periods(&self) -> impl Iterator<Item = (i64, &DeviceLife)> {
        self.lives.iter().flat_map(move |life| {
            let periods = life.names.iter().filter(|period| period.name == self.name);
            periods.map(move |period| (if period.until_us == 0 { i64::MAX } else { period.until_us }, life))
        })
    }

    /// The times from the first to the last at which the name means the device `id`.
    pub fn times_of(&self, id: DeviceId) -> Range<i64> {
        let Some(index) = self.lives.iter().position(|life| life.device_id() == Some(id)) else { return 0..0 };
        let left_us = |life: &DeviceLife| life.left_name_us(&self.name).unwrap_or(i64::MAX);
        let from_us = self.lives[..index].iter().map(left_us).max().unwrap_or(i64::MIN);
        let is_last = index + 1 == self.lives.len();
        from_us..if is_last { i64::MAX } else { left_us(&self.lives[index]) }
    }
}

impl DeviceLife {
    /// Returns the life of a registered device.
    pub fn of_twin(twin: &message::Twin) -> Self {
        let present = FormerName {
            name: twin.name.clone(),
            device: twin.device,
            since_us: twin.registered_us,
            until_us: 0,
            had_id: twin.id != 0,
            merged: false,
        };
        Self {
            id: twin.id,
            sensor: twin.sensor.clone(),
            kind: twin.kind.clone(),
            labels: twin.labels.clone(),
            names: twin.former_names.iter().cloned().chain([present]).collect(),
            is_retired: false,
            ..Self::default()
        }
    }

    /// The device under its last name, as `HistoryChanged.absent` has it.
    pub fn to_absent_twin(&self) -> message::Twin {
        message::Twin {
            id: self.id,
            name: self.last_name().to_owned(),
            kind: self.kind.clone(),
            labels: self.labels.clone(),
            former_names: self.names.split_last().map_or_else(Vec::new, |(_, former)| former.to_vec()),
            label_history: self.label_history.clone(),
            ..Default::default()
        }
    }

    pub fn is_readable_with(&self, rights: &Rights) -> bool {
        may_read_device(rights, self.access_target(), &self.names)
    }

    pub fn device_id(&self) -> Option<DeviceId> {
        DeviceId::from_message(self.id)
    }

    /// The name that the device has now, or had when it was retired.
    pub fn last_name(&self) -> &str {
        self.names.last().map_or("", |last| &last.name)
    }

    /// When the device was retired, or `None` if it is registered.
    pub fn retired_us(&self) -> Option<i64> {
        if self.is_retired { self.names.last().map(|last| last.until_us) } else { None }
    }

    /// The last name, kind and labels, which decide who may read the device and its history.
    pub fn access_target(&self) -> Target<'_> {
        Target { name: self.last_name(), kind: &self.kind, labels: &self.labels }
    }

    /// Whether the device had `name` while its twin had this `number`. The pair tells it from other bearers of the name.
    pub fn was_twin(&self, name: &str, number: u32) -> bool {
        self.names.iter().any(|period| period.name == name && period.device == number)
    }

    /// When the device first got `name`, or `None` if it never had it.
    pub fn got_name_us(&self, name: &str) -> Option<i64> {
        self.names.iter().find(|period| period.name == name).map(|period| period.since_us)
    }

    /// When the device last left `name` or was retired under it. `None` if it still has the name, or never had it.
    pub fn left_name_us(&self, name: &str) -> Option<i64> {
        let last = self.names.iter().rfind(|period| period.name == name)?;
        (last.until_us != 0).then_some(last.until_us)
    }
}

impl TwinRef<'_> {
    /// The device's permanent id. Services and records have none.
    pub fn id(self) -> Option<DeviceId> {
        self.twin.identity.id
    }

    /// When the twin got its present name, in microseconds since 1970.
    pub fn named_us(self) -> i64 {
        if self.twin.identity.renames().is_empty() {
            return self.registered_us();
        }
        self.former_names().last().map_or(self.registered_us(), |former| former.until_us)
    }

    /// When the device was registered under its first name. A move does not change this time.
    pub fn first_registered_us(self) -> i64 {
        self.former_names().first().map_or(self.registered_us(), |first| first.since_us)
    }

    /// When a move created this twin, or `None` if the device has never had another twin.
    pub(crate) fn arrived_us(self) -> Option<i64> {
        let is_of_other_twin = |former: &FormerName| {
            former.device != self.number().0 || district_of_short(&former.name) != district_of_short(self.name())
        };
        self.former_names().iter().any(is_of_other_twin).then(|| self.registered_us())
    }

    /// All names of the device, the oldest first. The present one ends at `until_us`, where 0 means that it continues.
    pub(crate) fn names_until(self, until_us: i64) -> Vec<FormerName> {
        let name = self.name().to_owned();
        let had_id = self.id().is_some();
        let present =
            FormerName { name, device: self.number().0, since_us: self.named_us(), until_us, had_id, merged: false };
        self.former_names().iter().cloned().chain([present]).collect()
    }

    pub fn life(self) -> DeviceLife {
        DeviceLife {
            id: DeviceId::to_message(self.id()),
            kind: self.kind().to_owned(),
            labels: self.labels().clone(),
            names: self.names_until(0),
            sensor: self.sensor().cloned().map(Box::new),
            is_retired: false,
            stale_after_s: BTreeMap::new(),
            properties: BTreeMap::new(),
            label_history: self.twin.identity.earlier_labels().to_vec(),
            binding: None,
        }
    }
}

impl NameRecord {
    /// The lives that are stored under this name: those of retired devices, and that of a device in the middle of a move.
    fn lives(&self) -> impl Iterator<Item = DeviceLife> {
        self.retired.iter().cloned().chain(self.moving_life())
    }

    fn moving_life(&self) -> Option<DeviceLife> {
        self.departure.as_ref().and_then(|departure| {
            let copy = departure.copy.as_ref()?;
            let record = copy.record.as_ref()?;
            Some(DeviceLife {
                id: record.id,
                sensor: record.sensor.clone(),
                kind: departure.kind.clone(),
                labels: departure.labels.clone(),
                names: copy.former_names.clone(),
                is_retired: false,
                stale_after_s: BTreeMap::new(),
                properties: BTreeMap::new(),
                label_history: record.earlier_labels.clone(),
                binding: record.binding.clone(),
            })
        })
    }

    /// The names to which devices have gone from this one.
    pub fn next_names(&self) -> impl Iterator<Item = &String> {
        self.earlier_destinations.iter().chain(self.departure.as_ref().map(|departure| &departure.to))
    }
}

impl ShardState {
    /// Whether the shard's devices have ids. They get them with the first entry of a leader of release 0.3.0 or later.
    pub fn has_ids(&self) -> bool {
        self.header().is_some_and(|header| header.has_ids)
    }

    /// The id of a device, retired or not.
    pub fn id_of(&self, number: DeviceNumber) -> Option<DeviceId> {
        self.twin(number)?.identity.id
    }

    /// The registered device that had `name` before it was renamed within its district.
    pub(crate) fn renamed_from(&self, name: &str) -> Option<TwinRef<'_>> {
        self.device(DeviceNumber(self.departure(name)?.device))
    }

    /// The name that a twin, retired or not, had at a position of the log. Readers of the log use it, so that a fact has
    /// the same name on every replica, however late it is read.
    pub fn name_at(&self, number: DeviceNumber, position: message::LogPosition) -> Option<&str> {
        let identity = &self.twin(number)?.identity;
        let later = identity.renames().iter().find(|rename| rename.is_at_or_after(position));
        Some(later.map_or(&*identity.name, |rename| &rename.from))
    }

    /// The twin's first rename after `time_us`, if that came before the log's `position`.
    pub fn rename_after(
        &self,
        number: DeviceNumber,
        time_us: i64,
        position: message::LogPosition,
    ) -> Option<&message::Rename> {
        let renames = self.twin(number)?.identity.renames();
        let next = renames.iter().find(|rename| time_us < rename.time_us)?;
        (!next.is_at_or_after(position)).then_some(next)
    }

    /// When the device that has or had `name` in this shard came here by a move. `None` if it was registered here.
    pub fn arrival_us(&self, name: &str) -> Option<i64> {
        self.device_meant_by(name)?.arrived_us()
    }

    /// Returns what a reader of the log needs to know about a twin, retired or not, before it reads the entry `index`:
    /// the twin's number, id, kind, labels and former names, and the name and the labels that it had at that point.
    pub fn identity_before(&self, number: DeviceNumber, index: LogIndex) -> Option<message::Twin> {
        let identity = &self.twin(number)?.identity;
        let mut labels = identity.labels().clone();
        if identity.is_retired
            && let Some(kept) = self.labels_of_former(&identity.name, number)
        {
            labels.retain(|key, _| kept.contains_key(key));
        }
        Some(message::Twin {
            device: number.0,
            id: DeviceId::to_message(identity.id),
            name: self.name_at(number, message::LogPosition { index: index.0, ordinal: 0 })?.to_owned(),
            kind: self.kind_name(identity.kind).to_owned(),
            labels,
            earlier_labels: identity
                .earlier_labels()
                .iter()
                .find(|labels| labels.index >= index.0)
                .cloned()
                .map(Box::new),
            former_names: self.former_names_of(number).to_vec(),
            label_history: identity.earlier_labels().to_vec(),
            ..message::Twin::default()
        })
    }

    /// The former names of a twin, retired or not. One that has moved away has none.
    fn former_names_of(&self, number: DeviceNumber) -> &[FormerName] {
        if let Some(twin) = self.device(number) {
            return twin.former_names();
        }
        let Some(name) = self.twin(number).map(|twin| &*twin.identity.name) else { return &[] };
        let mut lives = self.name_record(name).into_iter().flat_map(|record| &record.retired);
        lives.find(|life| life.was_twin(name, number.0)).map_or(&[], |life| &life.names)
    }

    /// The labels that are on record for a twin that was retired or has moved away. An erasure removes labels only there.
    fn labels_of_former(&self, name: &str, number: DeviceNumber) -> Option<&BTreeMap<String, String>> {
        let record = self.name_record(name)?;
        let life = record.retired.iter().find(|life| life.was_twin(name, number.0));
        let departure = record.departure.as_ref().filter(|departure| departure.device == number.0);
        life.map(|life| &life.labels).or(departure.map(|departure| &departure.labels))
    }

    /// The devices that have had `name` and whose lives are stored in this shard. [`crate::City::bearers`] also finds
    /// those that have moved to another shard.
    pub fn bearers(&self, name: &str) -> Bearers {
        let mut read = message::LivesRead { lives: Vec::new(), next_names: vec![name.to_owned()] };
        let mut seen = BTreeSet::new();
        while let Some(next) = read.next_names.pop() {
            if seen.insert(next.clone()) {
                self.read_name(&next, &mut read);
            }
        }
        Bearers::new(name, read.lives.iter().filter(|life| life.id != 0))
    }

    /// Adds the lives that are stored under `name` to `read`, and the names to which devices have gone from there.
    fn read_name(&self, name: &str, read: &mut message::LivesRead) {
        let twin = self.device_named(name).filter(|twin| twin.twin.identity.class == Class::Device);
        read.lives.extend(twin.map(TwinRef::life));
        if let Some(record) = self.name_record(name) {
            read.lives.extend(record.lives());
            read.next_names.extend(record.next_names().cloned());
        }
    }

    /// The lives of all retired devices whose last name is in this shard. This scans the records of all names.
    pub fn retired_lives(&self) -> impl Iterator<Item = &DeviceLife> {
        self.name_records(None).flat_map(|record| &record.retired)
    }

    /// Returns the lives that are stored under the requested names or have the requested ids. Looking for ids scans all
    /// twins. A linearizable read fails until the shard has assigned its ids, so that no device seems to be missing.
    pub(crate) fn read_lives(&self, request: &message::ReadLives) -> Result<message::LivesRead, Failure> {
        if !self.has_ids() && request.consistency.is_none() {
            return Err(Failure::overloaded("the devices are getting their ids: try again", IDS_RETRY));
        }
        let mut read = message::LivesRead::default();
        for name in &request.names {
            if !request.skips_plain_names || self.name_record(name).is_some() {
                self.read_name(name, &mut read);
            }
        }
        if let Some(wanted) = request.retired {
            let is_wanted =
                |life: &&DeviceLife| life.id > wanted.after_id && life.retired_us() >= Some(wanted.since_us);
            let mut lives: Vec<_> = self.retired_lives().filter(is_wanted).collect();
            lives.sort_unstable_by_key(|life| life.id);
            read.lives.extend(lives.into_iter().take(LIST_MAX).cloned());
        }
        if let Some(filter) = &request.addresses {
            read.lives.extend(self.retired_lives().filter(|life| filter.selects_life(life)).cloned());
            let moving = self.name_records(None).filter_map(NameRecord::moving_life);
            read.lives.extend(moving.filter(|life| filter.selects_life(life)));
        }
        let ids: BTreeSet<DeviceId> = request.ids.iter().copied().filter_map(DeviceId::from_message).collect();
        if !ids.is_empty() {
            let is_wanted = |id: Option<DeviceId>| id.is_some_and(|id| ids.contains(&id));
            let twins = self.devices(DeviceNumber(0)).filter(|twin| is_wanted(twin.id()));
            read.lives.extend(twins.map(TwinRef::life));
            let others = self.name_records(None).flat_map(NameRecord::lives);
            read.lives.extend(others.filter(|life| is_wanted(life.device_id())));
        }
        Ok(read)
    }
}

impl message::Rename {
    /// Whether the fact at `position` still has the name that this rename ended. The rename's own fact has it too.
    fn is_at_or_after(&self, position: message::LogPosition) -> bool {
        (self.index, self.ordinal) >= (position.index, position.ordinal)
    }
}
