//! One reading of a list, batch by batch: each row is compared with the cluster, and in the last pass registered.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use futures::stream::{FuturesOrdered, StreamExt as _};
use kvarter_api::v1::{BatchRegisterDevicesRequest, Device, KindClass, RegistrationOutcome, Twin, Value};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::{DeviceId, ID_LABEL, district_of, short};
use kvarter_kit::META_SHARD;
use kvarter_kit::progress::Progress;
use kvarter_model::{Kind, ValueType};
use prost::Message as _;
use tokio::time::{Duration, timeout};

use super::columns::Field;
use super::dev_eui::DevEuis;
use super::hashes::Hashes;
use super::heading::DEVICE_ID;
use super::list::{Entry, List};
use super::property::is_equivalent;
use super::refusal::Refusal;
use crate::plan::{self, BATCH_BYTES, BATCH_TWINS, Change};
use crate::remark;
use crate::sheet::Rows;

/// Concurrent batches.
const BATCHES_MAX: usize = 4;
/// The leader's address may be reachable only for nodes.
const LEADER_WAIT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq)]
pub enum Purpose {
    Check,
    Register,
}

/// What a row means for the cluster.
pub(super) struct EvaluatedRow {
    pub(super) row: u64,
    pub(super) result: Result<(Entry, Change), Refusal>,
}

/// By kind, how many cells of each column are not empty.
pub(super) type Filled = BTreeMap<String, Vec<u64>>;

/// The cluster as it was before the import.
pub(super) struct Cluster<'c> {
    pub(super) client: &'c Client,
    kinds: BTreeMap<String, Kind>,
    districts: BTreeSet<String>,
    district_twins_max: usize,
    /// The cluster records the registrations under this id and title, for an undo.
    pub(super) import_id: String,
    import_title: String,
}

impl<'c> Cluster<'c> {
    /// Asks the meta group's leader if it can be reached, because other nodes learn of a new district later.
    pub(super) async fn read(client: &'c Client, file: &Path) -> anyhow::Result<Self> {
        let mut status = client.cluster_status().await?;
        let leader = status.shards.iter().find(|shard| shard.shard == META_SHARD).and_then(|shard| shard.leader);
        if let Some(leader) = status.nodes.iter().find(|node| Some(node.id) == leader)
            && let Ok(leader) = client.only(&leader.api_address)
            && let Ok(Ok(known)) = timeout(LEADER_WAIT, leader.cluster_status()).await
        {
            status = known;
        }
        let districts = status.districts.iter().map(|district| short(&district.name)).collect();
        let district_twins_max = status.district_devices_max as usize;
        Ok(Self {
            client,
            kinds: plan::checking_kinds(&client.kinds().await?)?,
            districts,
            district_twins_max,
            import_id: format!("{:08x}", kvarter_kit::random() >> 32),
            import_title: file.file_name().and_then(|name| name.to_str()).unwrap_or_default().to_owned(),
        })
    }

    /// The registered ones among the twins with these full names.
    pub(super) async fn twins(&self, names: impl Iterator<Item = &String>) -> Result<BTreeMap<String, Twin>, ApiError> {
        let names = self.in_known_districts(names);
        Ok(plan::by_name(self.client.twins_named(&names, Duration::ZERO).await?))
    }

    fn in_known_districts<'n>(&self, names: impl Iterator<Item = &'n String>) -> Vec<DeviceName> {
        let has_district = |name: &&String| district_of(name).is_some_and(|district| self.districts.contains(district));
        names.filter(has_district).filter_map(|name| name.parse().ok()).collect()
    }

    /// Fails if `district` has no capacity for `new` twins of `class`.
    pub(super) async fn check_capacity(&self, district: &str, class: KindClass, new: usize) -> anyhow::Result<()> {
        let mut count = new;
        if self.districts.contains(district) {
            let district = Some(DistrictName::new(district)?);
            let mut pages = self.client.twins(TwinSelection { district, class, ..TwinSelection::default() });
            while let Some(twins) = pages.next().await? {
                count += twins.iter().filter(|twin| twin.device.as_ref().is_some_and(plan::shares_limit)).count();
            }
        }
        let what = if class == KindClass::Record { "records" } else { "devices" };
        plan::check_capacity(district, count, what, self.district_twins_max)
    }

    /// Reads all rows, and gives their outcomes to `each` in the order of the list.
    pub(super) async fn pass(
        &self,
        list: &List,
        purpose: Purpose,
        mut each: impl FnMut(EvaluatedRow) -> anyhow::Result<()>,
    ) -> anyhow::Result<Filled> {
        let mut batches = Batches::new(list)?;
        let mut waiting = FuturesOrdered::new();
        let mut done = 0;
        let mut progress = Progress::new();
        loop {
            while waiting.len() < BATCHES_MAX
                && let Some(batch) = batches.next()?
            {
                waiting.push_back(self.run_batch(batch, purpose));
            }
            let Some(outcomes) = waiting.next().await.transpose()? else { return Ok(batches.filled) };
            done += outcomes.len();
            outcomes.into_iter().try_for_each(&mut each)?;
            let state = if purpose == Purpose::Check { "checked" } else { "imported" };
            progress.show(format_args!("{done} {}s are {state}", list.row_word));
        }
    }

    async fn run_batch(&self, batch: Vec<Row>, purpose: Purpose) -> Result<Vec<EvaluatedRow>, ApiError> {
        let entries = batch.iter().filter_map(|(_, entry)| entry.as_ref().ok());
        let names = self.in_known_districts(entries.map(|entry| &entry.device.name));
        let twins = self.client.twins_following(&names).await?;
        let mut known: BTreeMap<_, _> = twins.into_iter().map(|(name, twin)| (name.to_string(), twin)).collect();
        let ids = ids_of_new_names(&batch, &known);
        known.extend(plan::by_name(self.client.twins_with_ids(&ids).await?));
        let mut outcomes = outcomes(batch, &known, &self.kinds);
        match purpose {
            Purpose::Check => self.refuse_rejected(&mut outcomes).await?,
            Purpose::Register => self.register(&mut outcomes).await?,
        }
        Ok(outcomes)
    }

    /// Refuses the new and the changed rows that the cluster would reject.
    async fn refuse_rejected(&self, outcomes: &mut [EvaluatedRow]) -> Result<(), ApiError> {
        let written = outcomes.iter().filter_map(|outcome| match &outcome.result {
            Ok((entry, Change::New | Change::Changed)) => Some(entry.device.clone()),
            Ok((_, Change::Unchanged)) | Err(_) => None,
        });
        let devices: Vec<_> = written.collect();
        if devices.is_empty() {
            return Ok(());
        }
        let checked = self.client.check_registrations(devices).await?;
        let mut errors: BTreeMap<_, _> = checked.rejections.into_iter().map(|it| (it.name, it.error)).collect();
        for outcome in outcomes {
            if let Ok((entry, _)) = &outcome.result
                && let Some(error) = errors.remove(&entry.device.name)
            {
                outcome.result = Err(Refusal::row(error));
            }
        }
        Ok(())
    }

    /// The cluster refuses a device that the caller's roles do not allow, or that others have changed meanwhile.
    async fn register(&self, outcomes: &mut [EvaluatedRow]) -> Result<(), ApiError> {
        let mut results = Vec::new();
        let mut devices = Vec::new();
        for outcome in outcomes {
            if let Ok((entry, Change::New | Change::Changed)) = &mut outcome.result {
                devices.push(std::mem::take(&mut entry.device));
                results.push(&mut outcome.result);
            }
        }
        if devices.is_empty() {
            return Ok(());
        }
        let request = BatchRegisterDevicesRequest {
            devices,
            import_id: self.import_id.clone(),
            import_title: self.import_title.clone(),
        };
        for (result, registration) in results.into_iter().zip(self.client.register_batch(request).await?) {
            if registration.outcome() == RegistrationOutcome::Rejected {
                *result = Err(Refusal::row(registration.error));
            }
        }
        Ok(())
    }
}

/// The ids in the rows whose names are not `known`. If a registered device has such an id, the row's name was edited.
pub(super) fn ids_of_new_names(batch: &[Row], known: &BTreeMap<String, Twin>) -> Vec<String> {
    let entries = batch.iter().filter_map(|(_, entry)| entry.as_ref().ok());
    let new = entries.filter(|entry| !known.contains_key(&entry.device.name));
    new.filter_map(parsed_id).map(|id| id.to_string()).collect()
}

fn parsed_id(entry: &Entry) -> Option<DeviceId> {
    entry.exported_id.as_ref()?.parse().ok()
}

/// Compares each row with its twin among the `known` ones, which include those of [`ids_of_new_names`].
pub(super) fn outcomes(
    batch: Vec<Row>,
    known: &BTreeMap<String, Twin>,
    kinds: &BTreeMap<String, Kind>,
) -> Vec<EvaluatedRow> {
    let by_id: BTreeMap<DeviceId, &Device> =
        known.values().filter_map(|twin| Some((twin.device_id.parse().ok()?, twin.device.as_ref()?))).collect();
    let compare = |mut entry: Entry| {
        let twin = known.get(&entry.device.name);
        if twin.is_none()
            && let Some(exported) = parsed_id(&entry).and_then(|id| by_id.get(&id))
        {
            return Err(has_other_name(&entry, exported));
        }
        let kind = kinds.get(&entry.device.kind).ok_or_else(|| Refusal::row("its kind was just removed".to_owned()))?;
        let registered = twin.and_then(|twin| twin.device.as_ref());
        if let Some(moved) = registered.filter(|device| device.name != entry.device.name) {
            let old = short(&entry.device.name);
            return Err(Refusal::row(format!("`{old}` has moved to `{}`: use that name", short(&moved.name))));
        }
        entry.removed.retain(|name| registered.is_some_and(|device| device.properties.contains_key(name)));
        entry.device.properties.extend(entry.removed.iter().map(|name| (name.clone(), Value::default())));
        let change = compare(&mut entry.device, twin, kind)?;
        // A row that changes nothing may have another id, so that an import into another cluster can be repeated.
        if let Some(twin) = twin
            && change == Change::Changed
        {
            check_id(&entry, twin)?;
        }
        Ok((entry, change))
    };
    batch.into_iter().map(|(row, entry)| EvaluatedRow { row, result: entry.and_then(compare) }).collect()
}

/// The refusal of a row that has a new name, and the id of the registered device `exported`.
fn has_other_name(entry: &Entry, exported: &Device) -> Refusal {
    let new = short(&entry.device.name);
    let present = short(&exported.name);
    Refusal::row(format!(
        "`{new}` has the id of the device `{present}`: to rename or move that device, run `kvarter twin move {present} \
         --to {new}`; to register another device, empty the cell `{DEVICE_ID}`"
    ))
}

/// Refuses a row that was exported from another device than `twin`, such as a retired one with the same name.
fn check_id(entry: &Entry, twin: &Twin) -> Result<(), Refusal> {
    let Some(exported) = &entry.exported_id else { return Ok(()) };
    let registered = &twin.device_id;
    if registered.is_empty() || exported.eq_ignore_ascii_case(registered) {
        return Ok(());
    }
    let name = short(&entry.device.name);
    Err(Refusal::row(format!(
        "the row is from the device {exported}, but `{name}` is the device {registered}: to change that one, empty the \
         cell `{DEVICE_ID}`; to rename a device, use `kvarter twin move`"
    )))
}

/// Checks a device as its shard would, and completes it with what the registered `twin` keeps.
pub(super) fn compare(device: &mut Device, twin: Option<&Twin>, kind: &Kind) -> Result<Change, Refusal> {
    let before = twin.map(|twin| plan::stated(twin, kind));
    for (name, value) in &mut device.properties {
        let value_type = kind.attribute_named(name).map(|attribute| attribute.value_type);
        if let Some(known) = before.as_ref().and_then(|before| before.properties.get(name))
            && is_equivalent(value, known, matches!(value_type, Some(ValueType::List | ValueType::Geometry)))
        {
            value.clone_from(known);
        }
    }
    plan::compare(device, before, kind).map_err(|error| Refusal::row(format!("{error:#}")))
}

/// The number of a row, and its device.
type Row = (u64, Result<Entry, Refusal>);

pub(super) struct Batches<'l> {
    list: &'l List,
    rows: Rows,
    names: Hashes,
    dev_euis: DevEuis,
    pub(super) filled: Filled,
}

impl<'l> Batches<'l> {
    pub(super) fn new(list: &'l List) -> anyhow::Result<Self> {
        let rows = list.sheet.rows()?;
        Ok(Self { list, rows, names: Hashes::default(), dev_euis: DevEuis::default(), filled: Filled::new() })
    }

    pub(super) fn next(&mut self) -> anyhow::Result<Option<Vec<Row>>> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while batch.len() < BATCH_TWINS
            && bytes < BATCH_BYTES
            && let Some((number, row)) = self.rows.next()?
        {
            let entry = self.list.layout(row).and_then(|layout| {
                let filled = self.filled.entry(layout.kind.name.clone()).or_default();
                filled.resize(self.list.columns.headings.len(), 0);
                filled.iter_mut().zip(row).for_each(|(count, cell)| *count += u64::from(!cell.is_empty()));
                self.list.entry(row, layout)
            });
            let of_row = |Refusal { reason, scope }: Refusal| Refusal {
                reason: reason.of_row(self.list.columns.cell(row, Field::Id)),
                scope,
            };
            let entry = match entry {
                Ok(entry) if self.names.contains(&entry.device.name) => Err(is_there_twice(&entry)),
                Ok(entry) => self.dev_euis.check(self.list, row, entry).map_err(of_row),
                Err(refusal) => Err(of_row(refusal)),
            };
            if let Ok(entry) = &entry {
                self.names.insert(&entry.device.name);
            }
            bytes += entry.as_ref().map_or(0, |entry| entry.device.encoded_len());
            batch.push((number, entry));
        }
        Ok((!batch.is_empty()).then_some(batch))
    }
}

fn is_there_twice(entry: &Entry) -> Refusal {
    let own = entry.device.labels.get(ID_LABEL).map(|id| format!(" (id `{id}`)")).unwrap_or_default();
    Refusal::row(remark::twice(short(&entry.device.name), own))
}
