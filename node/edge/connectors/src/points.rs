//! Tells the cluster where a connector writes the orders of its devices, so that it can raise an alarm if another
//! connector writes to the same place.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::LazyLock;
use std::time::Duration;

use kvarter_api::v1::{BindingState, DevicePoints};
use kvarter_api::{ApiError, DeviceName};
use tokio::time::{Instant, sleep};

use crate::directory::Directory;

/// Pause between two checks for new points. Points that another connector has too are declared again each time.
const CHECK_PAUSE: Duration = Duration::from_secs(10);
/// All points are declared again after this time, since a restore may have lost them.
const DECLARATION_AGE_MAX: Duration = Duration::from_hours(1);

static MACHINE: LazyLock<String> = LazyLock::new(kvarter_kit::mail::host_name);

/// The places to which each device's orders are written.
pub(crate) type Points = BTreeMap<DeviceName, Vec<String>>;

/// Returns how a host is spelt in points. Loopback addresses on different machines are different places.
pub(crate) fn host(host: &str) -> String {
    let is_loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    match host.to_ascii_lowercase().as_str() {
        "localhost" => format!("127.0.0.1@{}", *MACHINE),
        host if is_loopback => format!("{host}@{}", *MACHINE),
        host => host.to_owned(),
    }
}

/// Declares the points that `current` returns, whenever they have changed.
pub(crate) async fn declare(directory: &Directory<'_>, current: impl Fn() -> Points) -> ! {
    let mut declared = Points::new();
    // The devices whose points have to be declared again although they are unchanged.
    let mut unsettled = BTreeSet::new();
    let mut declared_since = Instant::now();
    loop {
        sleep(CHECK_PAUSE).await;
        if declared_since.elapsed() > DECLARATION_AGE_MAX {
            unsettled.extend(declared.keys().cloned());
            declared_since = Instant::now();
        }
        let mut points = current();
        // A device that is no longer written to gives up its points.
        for name in declared.keys() {
            points.entry(name.clone()).or_default();
        }
        points.retain(|name, _| directory.is_member(name));
        let mut due = points.clone();
        due.retain(|name, points| unsettled.contains(name) || declared.get(name) != Some(points));
        // Other tasks report outages, and the next check tries again.
        if let Ok(settled) = declare_once(directory, &due).await {
            unsettled = due.into_keys().filter(|name| !settled.contains(name)).collect();
            declared = points;
        }
    }
}

/// Declares `points`, and returns the devices for which that need not be repeated.
async fn declare_once(directory: &Directory<'_>, points: &Points) -> Result<BTreeSet<DeviceName>, ApiError> {
    if points.is_empty() {
        return Ok(BTreeSet::new());
    }
    let mut names = Vec::new();
    let mut devices = Vec::new();
    for (name, twin) in directory.client.twins_following(&Vec::from_iter(points.keys().cloned())).await? {
        if let Some(device) = twin.device.filter(|_| twin.binding.is_some()) {
            devices.push(DevicePoints { device: device.name, points: points[&name].clone() });
            names.push(name);
        }
    }
    let outcomes = directory.client.declare_points(&directory.owner.connector, &devices).await?;
    let settled = names.into_iter().zip(outcomes).filter(|(_, outcome)| outcome.state() != BindingState::Contested);
    Ok(settled.map(|(name, _)| name).collect())
}
