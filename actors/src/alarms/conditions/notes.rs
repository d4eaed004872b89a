//! What a leader remembers of each twin between scans for alarm conditions, so that a scan reads only twins that have
//! changed or may have such a condition. Start at [`Scan::with_notes`].
//!
//! Notes only select which twins to read. [`Scan`] still finds the conditions, so the result is the same as that of a
//! full scan. Finding devices that have stopped reporting needs no timer for each device. A note takes only 16 bytes,
//! so each scan can afford to compare the time in every note with the present.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fnv::FnvHashMap;
use kvarter_cluster::{LogIndex, Timestamp};
use kvarter_model::interval::{Expectation, IntervalSource, LEARNING_SILENT_MIN_US};

use kvarter_conventions::InDistrict as _;

use super::sources::StreamContact;
use super::{Expected, RulesByKind, Scan, gateways, is_suspect, references};
use crate::twins::state::changes::devices_on;
use crate::twins::state::{ShardState, TwinRef};
use crate::{Catalog, Class, DeviceNumber, Kind, StreamId};

/// Number of alarm scans, about an hour's worth, after which the cache of scan results is rebuilt. Rebuilding frees the
/// entries for gateways that no longer exist.
const RENEWAL_SCANS: u32 = 720;

#[derive(Default)]
pub(crate) struct Notes {
    /// The last log entry that the previous scan saw.
    seen: Option<LogIndex>,
    scans: u32,
    kinds: Vec<Arc<Kind>>,
    expectations_hash: u64,
    /// The cached scan result of each twin, by the number of the state page that holds the twin and then by its slot in
    /// that page.
    pages: BTreeMap<u32, Box<[Note]>>,
    groups: Vec<Group>,
    group_indexes: FnvHashMap<Group, u32>,
    /// The twins that other twins refer to. Retiring one breaks those references without changing the referring twins,
    /// so this cache must then be rebuilt.
    targets: BTreeSet<DeviceNumber>,
    /// For twins that are attached to several gateway streams: whether each of those streams was open, and since when.
    /// If that changes, a twin may have another gateway, so this cache must be rebuilt.
    shared_streams: BTreeMap<StreamId, (bool, i64)>,
}

#[derive(Clone, Copy)]
struct Note {
    /// The lower 32 bits of the twin's version.
    version: u32,
    /// Index in [`Notes::groups`] of the data that this twin shares with similar twins, such as their gateway.
    group: u32,
    /// The time of the twin's last sign of life, or of its registration if there has been none.
    since_us: i64,
}

/// The part of a twin's cached alarm scan result that is equal for many twins, and so is stored only once. The default
/// group is for twins that can raise no alarm, and for empty slots.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Group {
    /// Whether every scan for alarms has to check the twins of this group, even if they have not changed.
    is_suspect: bool,
    gateway: Option<StreamId>,
    /// Whether losing their gateway is cause for an alarm for the twins of this group.
    needs_gateway: bool,
    has_reported: bool,
    is_learning: bool,
    silent_after_us: Option<i64>,
}

impl Group {
    const SUSPECT: Self = Self {
        is_suspect: true,
        gateway: None,
        needs_gateway: false,
        has_reported: false,
        is_learning: false,
        silent_after_us: None,
    };

    /// Whether an alarm scan must check a twin again although the twin has not changed. While a device's reporting
    /// interval is still being learned, the interval of similar devices is used, and that may have changed since the
    /// last scan.
    fn depends_on_peers(&self, note: &Note, now: Timestamp) -> bool {
        self.is_learning && now.0.saturating_sub(note.since_us) > LEARNING_SILENT_MIN_US
    }

    fn needed_gateway(&self) -> Option<StreamId> {
        if self.needs_gateway { self.gateway } else { None }
    }
}

impl Notes {
    /// Brings the cached scan results of all twins up to date with `state`. Returns the number of twin slots that were
    /// read.
    fn update(&mut self, state: &ShardState, catalog: &Catalog, kinds: &RulesByKind<'_>) -> usize {
        if self.is_outdated(state, catalog) {
            *self = Self {
                kinds: catalog.kinds().cloned().collect(),
                expectations_hash: state.expectations_hash(),
                ..Self::default()
            };
        }
        let changes = state.changes_after(self.seen);
        let mut before = std::mem::take(&mut self.pages);
        let mut read = 0;
        let pages = state.twin_pages().map(|page| {
            let unchanged = changes.as_ref().filter(|changes| !changes.has_changed_twins(page));
            let Some((changes, mut notes)) = unchanged.zip(before.remove(&page)) else {
                let notes: Box<[Note]> = devices_on(page).map(|device| self.note(state, kinds, device)).collect();
                read += notes.len();
                return (page, notes);
            };
            for device in changes.reporting_on(page) {
                let slot = device.0 as usize % notes.len();
                if notes[slot].version != short_version(state, device) {
                    notes[slot] = self.note(state, kinds, device);
                    read += 1;
                }
            }
            (page, notes)
        });
        self.pages = pages.collect();
        self.seen = state.last_applied();
        self.scans += 1;
        read
    }

    /// Whether the whole cache of scan results must be rebuilt, because it is old or may be wrong even for twins that
    /// have not changed.
    fn is_outdated(&self, state: &ShardState, catalog: &Catalog) -> bool {
        self.scans >= RENEWAL_SCANS
            || !self.kinds.iter().map(Arc::as_ptr).eq(catalog.kinds().map(Arc::as_ptr))
            || self.expectations_hash != state.expectations_hash()
            || self.targets.iter().any(|target| state.device(*target).is_none())
            || self.shared_streams.iter().any(|(id, known)| state.stream_state(*id) != *known)
    }

    fn note(&mut self, state: &ShardState, kinds: &RulesByKind<'_>, device: DeviceNumber) -> Note {
        let (group, since_us) = match state.device(device) {
            Some(twin) => self.classify(twin, kinds).unwrap_or_default(),
            None if state.handed_back(device).is_some() => (Group::SUSPECT, 0),
            None => (Group::default(), 0),
        };
        let index = self.group_indexes.entry(group).or_insert_with(|| {
            self.groups.push(group);
            u32::try_from(self.groups.len() - 1).expect("groups are fewer than the notes of an hour")
        });
        Note { version: short_version(state, device), group: *index, since_us }
    }

    /// Computes what alarm scans cache about a twin: the data that it shares with similar twins, and the time of its
    /// last sign of life. Returns `None` if the twin can raise no alarm until it changes.
    fn classify(&mut self, twin: TwinRef<'_>, kinds: &RulesByKind<'_>) -> Option<(Group, i64)> {
        if !twin.counts_for_town() {
            return None;
        }
        let rules = kinds.get(twin.kind())?;
        // A connector's twin is always checked, because each scan has to know which gateways are connectors.
        if is_suspect(twin, rules) || gateways::is_connector(twin) {
            return Some((Group::SUSPECT, 0));
        }
        if rules.kind.class == Class::Record {
            return None;
        }
        let Some(targets) = references::intact_targets(twin, rules) else { return Some((Group::SUSPECT, 0)) };
        self.targets.extend(targets);
        if rules.lacks_gateway(twin) {
            return None;
        }
        if twin.twin.sessions().count() > 1 {
            self.shared_streams.extend(twin.twin.sessions().map(|id| (id, twin.state.stream_state(id))));
        }
        let last_us = twin.last_sign_of_life_us(rules.kind);
        let expectation = rules.expectation(twin);
        let group = Group {
            is_suspect: false,
            gateway: twin.session(),
            needs_gateway: !twin.has_reported_only_properties(rules.kind),
            has_reported: last_us.is_some(),
            is_learning: expectation.is_some_and(|it| it.source == IntervalSource::Learning),
            silent_after_us: expectation.map(Expectation::silent_after_us),
        };
        Some((group, last_us.unwrap_or_else(|| twin.first_registered_us())))
    }

    /// Returns each device's cached scan result, in the order of the device numbers.
    fn iter(&self) -> impl Iterator<Item = (DeviceNumber, &Note)> {
        self.pages.iter().flat_map(|(page, notes)| devices_on(*page).zip(notes))
    }
}

#[expect(clippy::cast_possible_truncation, reason = "no twin changes 2^32 times between two scans")]
fn short_version(state: &ShardState, device: DeviceNumber) -> u32 {
    state.version(device) as u32
}

impl<'a> Scan<'a> {
    /// Finds the same alarm conditions as a full scan, but skips twins with the help of `notes`, a cache of earlier
    /// scan results, and updates that cache. The cache may come from an earlier or a later state of this shard.
    pub(crate) fn with_notes(state: &'a ShardState, catalog: &'a Catalog, now: Timestamp, notes: &mut Notes) -> Self {
        let mut scan = Self::empty(state, catalog, now);
        scan.twins_read = notes.update(state, catalog, &scan.kinds);
        let newest_us = scan.check_suspects(notes);
        for (group, newest_us) in notes.groups.iter().zip(&newest_us) {
            if let Some((id, newest_us)) = group.needed_gateway().zip(*newest_us) {
                scan.gateways.add_in_contact(id, group.silent_after_us, group.has_reported.then_some(newest_us));
            }
        }
        scan.expect_overdue(notes, &newest_us);
        scan
    }

    /// Checks for alarm conditions on the twins that need this in every scan, and on those that may have lost their
    /// gateway. For each group of similar twins, returns the time of the latest sign of life among the twins that were
    /// skipped.
    fn check_suspects(&mut self, notes: &Notes) -> Vec<Option<i64>> {
        let may_be_lost = |group: &Group| {
            group.needed_gateway().is_some_and(|id| self.gateways.may_be_lost(id, group.silent_after_us))
        };
        let is_checked: Vec<bool> = notes.groups.iter().map(|group| group.is_suspect || may_be_lost(group)).collect();
        let mut newest_us = vec![None; notes.groups.len()];
        let mut skipped = vec![0; notes.groups.len()];
        notes.iter().for_each(|(device, note)| {
            let group = note.group as usize;
            if !is_checked[group] && !notes.groups[group].depends_on_peers(note, self.now) {
                newest_us[group] = newest_us[group].max(Some(note.since_us));
                skipped[group] += 1;
            } else if let Some(twin) = self.state.device(device) {
                self.check(twin);
            } else if let Some(twin) = self.state.handed_back(device) {
                self.check_retired(twin);
            }
        });
        for ((group, newest_us), skipped) in notes.groups.iter().zip(&newest_us).zip(skipped) {
            if let Some((id, newest_us)) = group.needed_gateway().zip(*newest_us) {
                let devices = if group.silent_after_us.is_some() { skipped } else { 0 };
                self.gateways.hear(id, StreamContact { devices, last_us: group.has_reported.then_some(newest_us) });
            }
        }
        newest_us
    }

    /// Among the twins that the scan has skipped, finds those that may have stopped reporting or whose gateway sends no
    /// new readings, and adds them to `self.expected`. Call this after all devices have been added to their gateways,
    /// because silence is measured by the gateways' clocks.
    fn expect_overdue(&mut self, notes: &Notes, newest_us: &[Option<i64>]) {
        let groups = notes.groups.iter().zip(newest_us);
        let overdue_us: Vec<_> = groups.map(|(group, newest_us)| newest_us.and(self.overdue_us(group))).collect();
        notes.iter().for_each(|(device, note)| {
            let group = note.group as usize;
            if Some(note.since_us) <= overdue_us[group]
                && !notes.groups[group].depends_on_peers(note, self.now)
                && let Group { gateway, has_reported, silent_after_us: Some(silent_after_us), .. } = notes.groups[group]
            {
                self.expected.push(Expected {
                    device,
                    gateway,
                    since_us: note.since_us,
                    has_reported,
                    silent_after_us,
                });
            }
        });
    }

    /// Returns a cut-off time for `group`: a twin whose last sign of life is at or before it may be overdue with its
    /// reports. Returns `None` if the group's twins need not report regularly.
    fn overdue_us(&self, group: &Group) -> Option<i64> {
        let after_us = group.silent_after_us?;
        if group.gateway.is_some_and(|id| self.gateways.stalled_since_us(id, after_us).is_some()) {
            return Some(i64::MAX);
        }
        Some(self.silence_clock_us(group.gateway, group.has_reported).saturating_sub(after_us))
    }
}
