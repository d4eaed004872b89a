//! The devices of a request that the caller may read, and the attributes to read of each kind.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::message::{self, DeviceLife, FormerName};
use kvarter_actors::{Attribute, Catalog, Summary};
use kvarter_api::v1::{self, HistoryGrouping, HistoryOutline, KindClass, ReadHistoryRequest};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceName, InDistrict as _, asks_for_drills, district_of_short};
use kvarter_languages::Languages;
use kvarter_records::translation::translated;
use tonic::{Code, Status};

use super::periods::Periods;
use crate::api::caller::Caller;
use crate::api::conversion::timestamp;
use crate::api::twins::{batch, list, retired};
use crate::api::{name, status};
use crate::history::{Past, with_summary};

/// Maximum number of attributes in a request. No kind has this many.
const ATTRIBUTES_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct Selected {
    /// The selected devices, sorted by shard and then by name, or the bearers of one name in their order. Each
    /// has at least one attribute to read.
    pub(super) devices: Vec<SelectedDevice>,
    /// The devices' kinds by name, each reduced to the attributes to read.
    pub(super) kinds: BTreeMap<String, kvarter_actors::Kind>,
    /// When the newest of the twins that match the request was registered.
    pub(super) registered_max_us: i64,
    drill_device_count: u32,
}

pub(super) struct SelectedDevice {
    pub(super) shard: ShardId,
    /// The stored form of the device's id, which is 0 if it has none.
    pub(super) id: u64,
    pub(super) kind: String,
    pub(super) past: Past,
    /// The device's expected reporting interval in seconds, or zero if it is unknown.
    pub(super) interval_s: u32,
    /// The name of the device's group, as returned in `GroupHistory.name`.
    pub(super) group: String,
}

impl Selected {
    /// Leaves out the devices that were registered after `registered_max_us`.
    pub(super) async fn list(
        caller: &Caller,
        request: &ReadHistoryRequest,
        periods: &Periods,
        registered_max_us: Option<i64>,
    ) -> Result<Self, Status> {
        status::check_count("attributes", request.attributes.len(), ATTRIBUTES_MAX, "attributes")?;
        let grouping = HistoryGrouping::try_from(request.group_by);
        let grouping = grouping.map_err(|error| status::invalid("group_by", error.to_string()))?;
        if request.group_label.is_empty() == (grouping == HistoryGrouping::Label) {
            return Err(status::invalid(
                "group_label",
                "required with HISTORY_GROUPING_LABEL, and not allowed otherwise",
            ));
        }
        let id = name::parse_device_id(&request.device_id, "device_id")?;
        if id.is_some() && !request.name.is_empty() {
            return Err(status::invalid("device_id", "not allowed with `name`"));
        }
        let is_single = id.is_some() || !request.name.is_empty();
        if is_single && (!request.parent.is_empty() || !request.kind.is_empty() || request.filter.is_some()) {
            let field = if id.is_some() { "device_id" } else { "name" };
            return Err(status::invalid(field, "not allowed with `parent`, `kind` or `filter`"));
        }
        let has_names = !request.names.is_empty();
        if has_names
            && (is_single || !request.parent.is_empty() || !request.kind.is_empty() || request.filter.is_some())
        {
            return Err(status::invalid("names", "not allowed with another selection"));
        }
        let mut found = Candidates::default();
        let pasts = if has_names {
            status::check_count("names", request.names.len(), batch::NAMES_MAX, "names")?;
            let (twins, _) = batch::read(caller, &name::parse_distinct_devices(&request.names, "names")?, None).await?;
            twins.values().for_each(|twin| found.add_twin(twin));
            caller.own_pasts(&found.lives).await?
        } else if let Some(id) = id {
            found.add_life(caller, caller.life_of(id).await?).await?;
            caller.own_pasts(&found.lives).await?
        } else if is_single {
            let device = name::parse_device(&request.name, "name")?;
            found.add_named(caller, &device, request, periods).await?;
            caller.pasts(&found.lives, Some(&device.short())).await?
        } else {
            found.add_matching(caller, request, periods).await?;
            caller.pasts(&found.lives, None).await?
        };
        let mut selected = Self { drill_device_count: found.drill_device_count, ..Self::default() };
        let catalog = caller.catalog();
        for ((life, past), interval_s) in found.lives.into_iter().zip(pasts).zip(found.intervals_s) {
            let registered_us = life.names.first().map_or(0, |first| first.since_us);
            if registered_max_us.is_some_and(|max_us| registered_us > max_us) {
                continue;
            }
            selected.registered_max_us = selected.registered_max_us.max(registered_us);
            let shard = caller.shard_of_devices_in(district_of_short(life.last_name())).await?;
            if selected.add_kind(&life.kind, request, &catalog) {
                let group = group_of(&life, request);
                selected.devices.push(SelectedDevice { shard, id: life.id, kind: life.kind, past, interval_s, group });
            }
        }
        if !is_single {
            selected.devices.sort_by(|one, other| (one.shard, one.past.last()).cmp(&(other.shard, other.past.last())));
        }
        Ok(selected)
    }

    pub(super) fn attributes_of(&self, device: &SelectedDevice) -> &[Attribute] {
        &self.kinds[&device.kind].attributes
    }

    pub(super) fn outline(&self, periods: &Periods, languages: Languages) -> HistoryOutline {
        let to_public = |(name, kind): (&String, _)| {
            let attributes = translated(kind, languages).attributes.iter().map(with_summary).collect();
            v1::Kind { name: name.clone(), attributes, ..v1::Kind::default() }
        };
        HistoryOutline {
            kinds: self.kinds.iter().map(to_public).collect(),
            border_times: periods.borders_us.iter().copied().map(timestamp).collect(),
            device_count: self.devices.len().try_into().unwrap_or(u32::MAX),
            drill_device_count: self.drill_device_count,
        }
    }

    /// Adds the kind called `name`, and returns whether it has an attribute to read.
    fn add_kind(&mut self, name: &str, request: &ReadHistoryRequest, catalog: &Catalog) -> bool {
        if !self.kinds.contains_key(name) {
            self.kinds.extend(catalog.kind(name).map(|kind| (name.to_owned(), narrowed(kind, request))));
        }
        self.kinds.get(name).is_some_and(|kind| !kind.attributes.is_empty())
    }
}

/// The twins that a request selects, whatever attributes they have.
#[derive(Default)]
struct Candidates {
    lives: Vec<DeviceLife>,
    /// For each life, as in [`SelectedDevice::interval_s`].
    intervals_s: Vec<u32>,
    drill_device_count: u32,
}

impl Candidates {
    async fn add_matching(
        &mut self,
        caller: &Caller,
        request: &ReadHistoryRequest,
        periods: &Periods,
    ) -> Result<(), Status> {
        let ReadHistoryRequest { parent, kind, filter, .. } = request;
        let class = if kind.is_empty() { KindClass::Device } else { KindClass::Unspecified };
        let selection = list::Selection::for_reading(parent, kind.clone(), filter.clone(), None, &caller.catalog())?
            .of_class(class);
        let names_drills = asks_for_drills(
            name::parse_parent(parent, "parent")?.as_ref(),
            filter.iter().flat_map(|it| it.labels.keys()),
        );
        let mut page_token = String::new();
        loop {
            let page = list::page(caller, &selection, &page_token, list::PAGE_SIZE_MAX).await?;
            for twin in page.twins {
                if names_drills || twin.counts_for_town() {
                    self.add_twin(&twin);
                } else {
                    self.drill_device_count += 1;
                }
            }
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        // A device may have been retired since it was listed.
        let listed: BTreeSet<u64> = self.lives.iter().map(|life| life.id).collect();
        for life in retired::since(caller, &selection, periods.begin_us()).await? {
            if !listed.contains(&life.id) {
                self.add(life, 0);
            }
        }
        Ok(())
    }

    async fn add_named(
        &mut self,
        caller: &Caller,
        device: &DeviceName,
        request: &ReadHistoryRequest,
        periods: &Periods,
    ) -> Result<(), Status> {
        let mut bearers = caller.readable_bearers(device).await?;
        if let Some(last) = bearers.pop() {
            bearers.retain(|life| life.retired_us().is_none_or(|retired_us| retired_us >= periods.begin_us()));
            for life in bearers.into_iter().chain([last]) {
                self.add_life(caller, life).await?;
            }
            return Ok(());
        }
        let name = device.short();
        match read_twin(caller, &name).await {
            Ok(twin) => self.add_twin(&twin),
            // Only history knows a retired twin that had no id.
            Err(missing) if missing.code() == Code::NotFound => {
                let catalog = caller.catalog();
                let is_read = |kind: &String| {
                    catalog.kind(kind).is_some_and(|kind| !narrowed(kind, request).attributes.is_empty())
                };
                let kind = caller.retired_kinds(&name, periods.begin_us()).await?.into_iter().rfind(is_read);
                let names = vec![FormerName { name, since_us: i64::MAX, ..FormerName::default() }];
                self.add(DeviceLife { kind: kind.ok_or(missing)?, names, ..DeviceLife::default() }, 0);
            }
            Err(other) => return Err(other),
        }
        Ok(())
    }

    async fn add_life(&mut self, caller: &Caller, life: DeviceLife) -> Result<(), Status> {
        match read_twin(caller, life.last_name()).await {
            Ok(twin) if twin.id == life.id => self.add_twin(&twin),
            Err(error) if !life.is_retired && error.code() != Code::NotFound => return Err(error),
            _ => self.add(life, 0),
        }
        Ok(())
    }

    fn add_twin(&mut self, twin: &message::Twin) {
        self.add(DeviceLife::of_twin(twin), twin.reporting.map_or(0, |reporting| reporting.interval_s));
    }

    fn add(&mut self, life: DeviceLife, interval_s: u32) {
        self.lives.push(life);
        self.intervals_s.push(interval_s);
    }
}

async fn read_twin(caller: &Caller, name: &str) -> Result<message::Twin, Status> {
    let shard = caller.shard_of(district_of_short(name)).await?;
    let read = caller.ask(shard, message::ReadTwin { name: name.to_owned(), consistency: None }).await?;
    Ok(read.twin.unwrap_or_default())
}

fn group_of(life: &DeviceLife, request: &ReadHistoryRequest) -> String {
    match request.group_by() {
        HistoryGrouping::District => district_of_short(life.last_name()).to_owned(),
        HistoryGrouping::Label => life.labels.get(&request.group_label).cloned().unwrap_or_default(),
        HistoryGrouping::Selection | HistoryGrouping::Unspecified => String::new(),
    }
}

/// The kind with only the attributes to read, in the order of the request.
fn narrowed(kind: &kvarter_actors::Kind, request: &ReadHistoryRequest) -> kvarter_actors::Kind {
    let mut kind = kind.clone();
    if request.attributes.is_empty() {
        kind.attributes.retain(|attribute| attribute.is_computed() || !attribute.derived && !attribute.property);
    } else {
        let index = |attribute: &Attribute| request.attributes.iter().position(|name| *name == attribute.name);
        kind.attributes.retain(|attribute| index(attribute).is_some());
        kind.attributes.sort_by_key(index);
    }
    if request.group_by() != HistoryGrouping::Unspecified {
        kind.attributes.retain(|it| !it.time && !matches!(it.summary(), Summary::State | Summary::Direction));
    }
    kind
}
