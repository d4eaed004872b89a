//! Lists the twins of a connector's district, including those that have moved away.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Device, KindClass, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::{DRILL_LABEL, is_in_drill_district};
use kvarter_kit::{or_empty, through_outages};
use kvarter_records::lookup::moves;

/// Lists the devices of a district, or of the whole city, that pass `filter`, each with what `keep` extracts from its
/// twin.
///
/// A city-wide list excludes the copies of devices that are made for drills (rehearsals). A district's list includes
/// the devices that have moved away. A moved device is listed under the name by which the connector knows it, so a move
/// changes nothing for the connector.
pub(crate) async fn list<T>(
    client: &Client,
    district: Option<&str>,
    filter: TwinFilter,
    keep: impl Fn(&Twin) -> Option<T>,
) -> Result<Vec<(DeviceName, T)>, ApiError> {
    let selection = TwinSelection {
        district: district.and_then(|district| DistrictName::new(district).ok()),
        class: KindClass::Device,
        filter,
        ..TwinSelection::default()
    };
    let named = |twin: &Twin| moves::name_for(twin, district).zip(keep(twin));
    let listing = async || {
        let mut pages = client.twins(selection.clone());
        let mut devices: Vec<(DeviceName, T)> = Vec::new();
        while let Some(mut page) = pages.next().await? {
            if district.is_none() {
                page.retain(|twin| !twin.device.as_ref().is_some_and(is_drill_copy));
            }
            devices.extend(page.iter().filter_map(&named));
        }
        if let Some(district) = district {
            devices.extend(moved_away(client, district, &selection).await?.iter().filter_map(&named));
        }
        // Remove duplicates: a device that moves during the listing can appear under both names.
        let mut seen = BTreeSet::new();
        devices.retain(|(name, _)| seen.insert(name.clone()));
        Ok(devices)
    };
    or_empty(through_outages(listing).await)
}

/// Returns the `known` devices that a listing missed because they were being moved, or are bound in another district.
pub(crate) async fn missed_by<T>(
    client: &Client,
    listed: &[(DeviceName, T)],
    known: impl Iterator<Item = &DeviceName>,
) -> Result<BTreeMap<DeviceName, Twin>, ApiError> {
    let listed: BTreeSet<_> = listed.iter().map(|(name, _)| name).collect();
    let names: Vec<_> = known.filter(|name| !listed.contains(name)).cloned().collect();
    let mut twins = through_outages(|| client.twins_following_all(&names)).await?;
    let is_elsewhere = |twin: &Twin| !twin.former_names.is_empty() || twin.binding.is_some();
    twins.retain(|_, twin| is_elsewhere(twin) && !twin.names().any(|name| listed.contains(&name)));
    Ok(twins)
}

/// Returns the twins that would match `selection` if they had not moved out of `district`.
async fn moved_away(client: &Client, district: &str, selection: &TwinSelection) -> Result<Vec<Twin>, ApiError> {
    let filter = TwinFilter { former_district: district.to_owned(), ..selection.filter.clone() };
    let anywhere = TwinSelection { district: None, filter, ..selection.clone() };
    client.twins(anywhere).collect().await
}

/// Returns whether the device is a copy of a real device that was made for a drill (a rehearsal). A copy may have the
/// labels of its original, but has no route. The district alone is not enough to tell, because drills of connectors
/// register their own devices there.
fn is_drill_copy(device: &Device) -> bool {
    is_in_drill_district(&device.name) && device.labels.contains_key(DRILL_LABEL) && device.route.is_none()
}
