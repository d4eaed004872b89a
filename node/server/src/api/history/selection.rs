//! The devices of a request that the caller may read, and the attributes to read of each kind.

use std::collections::BTreeMap;

use kvarter_actors::{Attribute, Catalog, Summary, message};
use kvarter_api::v1::{self, GetTwinHistoryRequest, HistoryGrouping, HistoryOutline, KindClass, ReadHistoryRequest};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DRILL_LABEL, DeviceName, InDistrict as _, district_of_short};
use kvarter_languages::Languages;
use kvarter_records::conversion::kind_from_public;
use kvarter_records::translation::translated;
use tonic::{Code, Status};

use super::periods::Periods;
use crate::api::caller::Caller;
use crate::api::conversion::timestamp;
use crate::api::twins::{history, list};
use crate::api::{name, status};
use crate::history::{Tenure, with_summary};

/// Maximum number of attributes in a request. No kind has this many.
const ATTRIBUTES_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct Selected {
    /// The selected devices, sorted by shard and then by name. Each has at least one attribute to read.
    pub(super) devices: Vec<SelectedDevice>,
    /// The devices' kinds by name, each reduced to the attributes to read.
    pub(super) kinds: BTreeMap<String, kvarter_actors::Kind>,
    drill_device_count: u32,
}

pub(super) struct SelectedDevice {
    pub(super) shard: ShardId,
    /// The device's short name, `{district}/{device}`.
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) registered_us: i64,
    pub(super) former_names: Vec<Tenure>,
    /// The device's expected reporting interval in seconds, or zero if it is unknown.
    pub(super) interval_s: u32,
    /// The name of the device's group, as returned in `GroupHistory.name`.
    pub(super) group: String,
}

impl Selected {
    pub(super) async fn list(caller: &Caller, request: &ReadHistoryRequest, periods: &Periods) -> Result<Self, Status> {
        status::check_count("attributes", request.attributes.len(), ATTRIBUTES_MAX, "attributes")?;
        let grouping = HistoryGrouping::try_from(request.group_by);
        let grouping = grouping.map_err(|error| status::invalid("group_by", error.to_string()))?;
        if request.group_label.is_empty() == (grouping == HistoryGrouping::Label) {
            return Err(status::invalid(
                "group_label",
                "required with HISTORY_GROUPING_LABEL, and not allowed otherwise",
            ));
        }
        let mut selected = Self::default();
        if request.name.is_empty() {
            selected.add_matching(caller, request).await?;
        } else {
            selected.add_named(caller, request, periods).await?;
        }
        selected.devices.sort_unstable_by(|one, other| (one.shard, &one.name).cmp(&(other.shard, &other.name)));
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

    async fn add_matching(&mut self, caller: &Caller, request: &ReadHistoryRequest) -> Result<(), Status> {
        let ReadHistoryRequest { parent, kind, filter, .. } = request;
        let catalog = caller.catalog();
        let class = if kind.is_empty() { KindClass::Device } else { KindClass::Unspecified };
        let selection =
            list::Selection::from_public(parent, kind.clone(), filter.clone(), None, &catalog)?.of_class(class);
        let names_drills = name::parse_parent(parent, "parent")?.is_some()
            || filter.as_ref().is_some_and(|filter| filter.labels.contains_key(DRILL_LABEL));
        let mut page_token = String::new();
        loop {
            let page = list::page(caller, &selection, &page_token, list::PAGE_SIZE_MAX).await?;
            for twin in page.twins {
                if !names_drills && !twin.counts_for_town() {
                    self.drill_device_count += 1;
                    continue;
                }
                let shard = caller.shard_of(district_of_short(&twin.name)).await?;
                self.add(shard, twin, request, &catalog);
            }
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok(());
            }
        }
    }

    async fn add_named(
        &mut self,
        caller: &Caller,
        request: &ReadHistoryRequest,
        periods: &Periods,
    ) -> Result<(), Status> {
        if !request.parent.is_empty() || !request.kind.is_empty() || request.filter.is_some() {
            return Err(status::invalid("name", "not allowed with `parent`, `kind` or `filter`"));
        }
        let device = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(device.district()).await?;
        let twin = match caller.ask(shard, message::ReadTwin { name: device.short(), consistency: None }).await {
            Ok(read) => read.twin.unwrap_or_default(),
            Err(missing) if missing.code() == Code::NotFound => {
                let kind = retired_kind(caller, &device, request, periods).await?.ok_or(missing)?;
                self.kinds.insert(String::new(), narrowed(&kind, request));
                message::Twin { name: device.short(), registered_us: i64::MAX, ..message::Twin::default() }
            }
            Err(other) => return Err(other),
        };
        self.add(shard, twin, request, &caller.catalog());
        Ok(())
    }

    fn add(&mut self, shard: ShardId, mut twin: message::Twin, request: &ReadHistoryRequest, catalog: &Catalog) {
        if !self.kinds.contains_key(&twin.kind) {
            let kind = catalog.kind(&twin.kind).map(|kind| narrowed(kind, request));
            self.kinds.extend(kind.map(|kind| (twin.kind.clone(), kind)));
        }
        if self.kinds.get(&twin.kind).is_none_or(|kind| kind.attributes.is_empty()) {
            return;
        }
        let group = match request.group_by() {
            HistoryGrouping::District => district_of_short(&twin.name).to_owned(),
            HistoryGrouping::Label => twin.labels.remove(&request.group_label).unwrap_or_default(),
            HistoryGrouping::Selection | HistoryGrouping::Unspecified => String::new(),
        };
        let interval_s = twin.reporting.map_or(0, |reporting| reporting.interval_s);
        let former_names = Tenure::former(&twin);
        let message::Twin { name, kind, registered_us, .. } = twin;
        self.devices.push(SelectedDevice { shard, name, kind, registered_us, former_names, interval_s, group });
    }
}

/// The kind with only the attributes to read, in the order of the request.
fn narrowed(kind: &kvarter_actors::Kind, request: &ReadHistoryRequest) -> kvarter_actors::Kind {
    let mut kind = kind.clone();
    if request.attributes.is_empty() {
        kind.attributes.retain(|attribute| !attribute.derived && !attribute.property);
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

/// Builds a stand-in kind for a retired device, whose real kind is no longer known. History cannot list a device's
/// attributes, so each requested attribute is probed, and included if history has data for it. Returns `None` if none
/// has data.
async fn retired_kind(
    caller: &Caller,
    device: &DeviceName,
    request: &ReadHistoryRequest,
    periods: &Periods,
) -> Result<Option<kvarter_actors::Kind>, Status> {
    let mut kind = v1::Kind::default();
    for attribute in &request.attributes {
        let probe = GetTwinHistoryRequest {
            name: device.to_string(),
            attribute: attribute.clone(),
            begin_time: Some(timestamp(periods.begin_us())),
            end_time: Some(timestamp(periods.begin_us() + 1)),
            raw: true,
            ..GetTwinHistoryRequest::default()
        };
        kind.attributes.extend(history::get(caller, probe).await?.attribute);
    }
    if kind.attributes.is_empty() {
        return Ok(None);
    }
    kind_from_public(&kind).map(Some).map_err(status::of_invalid)
}
