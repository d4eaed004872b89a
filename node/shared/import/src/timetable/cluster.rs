//! The calls of an import: reads what a district has, and carries out a [`TimetablePlan`].

use std::collections::BTreeSet;

use anyhow::Context as _;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use kvarter_api::v1::{
    DesiredValue, Device, KindClass, PatchDesiredRequest, Priority, RegistrationOutcome, Twin, Value, value,
};
use kvarter_api::{ApiError, Client, DistrictName, TwinSelection};
use kvarter_kit::or_empty;
use kvarter_records::kinds::timetable::{self, Status};

use super::plan::{District, Stored, TimetablePlan};
use super::record::{self, Content};
use super::twins::{STOP, Twins};

/// Concurrent requests.
const REQUESTS_MAX: usize = 16;

/// Fails if the cluster's kinds lack something that the twins need. Removes what they can do without.
pub(super) async fn fit_to_kinds(client: &Client, twins: &mut Twins) -> anyhow::Result<()> {
    client.kind(STOP).await?;
    let kind = client.kind(record::KIND).await?;
    for attribute in [timetable::ROUTE_ID.key.name, timetable::DIRECTION_ID.key.name] {
        if kind.attributes.iter().all(|known| known.name != attribute) {
            twins.timetables.iter_mut().for_each(|timetable| drop(timetable.content.0.remove(attribute)));
        }
    }
    let used: BTreeSet<&String> = twins.timetables.iter().flat_map(|timetable| timetable.content.0.keys()).collect();
    for attribute in used {
        anyhow::ensure!(
            kind.attributes.iter().any(|known| known.name == *attribute),
            "the cluster's kind `timetable` has no attribute `{attribute}`, which this feed needs; upgrade the nodes"
        );
    }
    Ok(())
}

pub(super) async fn read_district(client: &Client, name: &DistrictName) -> Result<District, ApiError> {
    let twins_max = client.cluster_status().await?.district_devices_max;
    let mut district = District { twins_max: twins_max as usize, ..District::default() };
    for class in [KindClass::Device, KindClass::Record] {
        let mut pages = client.twins(TwinSelection { district: Some(name.clone()), class, ..TwinSelection::default() });
        while let Some(twins) = or_empty(pages.next().await)? {
            for mut twin in twins {
                let Some(device) = twin.device.take() else { continue };
                if class == KindClass::Device {
                    district.devices.insert(device.name.clone(), device);
                } else if device.kind == record::KIND {
                    district.timetables.insert(device.name, stored(twin));
                } else {
                    district.other_records.insert(device.name);
                }
            }
        }
    }
    Ok(district)
}

fn stored(twin: Twin) -> Stored {
    let mut stored = Stored::default();
    for desired in twin.desired.into_iter().chain(twin.outranked) {
        if !matches!(desired.priority(), Priority::Default | Priority::Unspecified) {
            stored.is_edited = true;
        } else if let Some(Value { kind: Some(value::Kind::Text(text)) }) = desired.value {
            stored.content.0.insert(desired.attribute, text);
        }
    }
    stored
}

/// New trips are written before old ones end, so an import that is interrupted leaves a timetable in force, and
/// repeating it does the rest.
pub(super) async fn apply(client: &Client, plan: &TimetablePlan, district: &District) -> anyhow::Result<()> {
    apply_in_order(client, plan, district).await.context("the import is incomplete; repeat it when the cause is gone")
}

async fn apply_in_order(client: &Client, plan: &TimetablePlan, district: &District) -> anyhow::Result<()> {
    // Only those go first whose capacity is needed, beginning with the ones that are not in force.
    let mut retired: Vec<&String> = plan.retired.iter().collect();
    retired.sort_by_key(|name| plan.expired.contains(*name));
    let excess = (district.records() + plan.new_timetables.len()).saturating_sub(district.twins_max);
    let (retired_first, retired_last) = retired.split_at(excess.min(retired.len()));
    retire(client, retired_first).await?;

    let record = |name: &String| Device { name: name.clone(), kind: record::KIND.to_owned(), ..Device::default() };
    let new = plan.new_stops.iter().cloned().chain(plan.new_timetables.keys().map(record));
    register_all_or_none(client, new.collect()).await?;
    client.register_all(plan.changed_stops.clone()).await??;
    write(client, plan.new_timetables.iter().chain(&plan.updated)).await?;
    write(client, plan.shortened.iter()).await?;
    let expired = Content::default().with(timetable::STATUS, Status::Expired.name());
    write(client, plan.expired.difference(&plan.retired).map(|name| (name, &expired))).await?;
    retire(client, retired_last).await
}

/// The cluster refuses a twin despite the plan if others have filled the district meanwhile.
async fn register_all_or_none(client: &Client, devices: Vec<Device>) -> anyhow::Result<()> {
    let outcomes = client.register(devices).await?;
    let Some(rejected) = outcomes.iter().find(|it| it.outcome() == RegistrationOutcome::Rejected) else {
        return Ok(());
    };
    let registered = outcomes.iter().filter(|it| it.outcome() == RegistrationOutcome::Registered);
    retire(client, &registered.map(|it| &it.name).collect::<Vec<_>>()).await?;
    anyhow::bail!("{}: {}; the new twins were retired again", rejected.name, rejected.error)
}

async fn retire(client: &Client, names: &[&String]) -> anyhow::Result<()> {
    let names = names.iter().map(|name| name.parse()).collect::<Result<_, _>>()?;
    Ok(client.retire_each(names).map(|(_, retired)| retired.map(drop)).try_collect().await?)
}

/// Each record changes at once.
async fn write(client: &Client, records: impl Iterator<Item = (&String, &Content)>) -> Result<(), ApiError> {
    let calls = records.map(|(name, content)| {
        let set = content.0.iter().map(|(attribute, text)| DesiredValue {
            attribute: attribute.clone(),
            value: Some(text.as_str().into()),
            ..DesiredValue::default()
        });
        let request = PatchDesiredRequest { name: name.clone(), set: set.collect(), ..PatchDesiredRequest::default() };
        async move { client.patch_desired(request).await.map(drop) }
    });
    stream::iter(calls).buffer_unordered(REQUESTS_MAX).try_collect().await
}
