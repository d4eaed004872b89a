//! Finds the mappings that a running connector would refuse, for `kvarter edge check`. It only reads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::{StreamExt as _, stream};
use kvarter_api::v1::Twin;
use kvarter_api::{Client, DeviceName};
use kvarter_kit::part::{Fault, Inspection};
use tokio::time::{Instant, timeout, timeout_at};

use super::mapping::{NO_WATCHDOG, PlantMapping};
use super::protocol::Protocol;
use super::roster::{Assigner, Assignment, ListedTwin, Unserved};
use super::{PlantSource, Plants};
use crate::connector::Kinds;
use crate::listing;
use crate::observation::Refusal;

const LISTING_TIMEOUT: Duration = Duration::from_secs(30);
/// The plants that have not been read after this time count as untested.
const READING_TIMEOUT: Duration = Duration::from_secs(120);
/// How many lines are read at once. It is small, since the running connector uses the same servers.
const LINES_AT_ONCE: usize = 8;
/// The key of `edge.toml` at which faults are reported.
const KEY: &str = "mapping";

pub(super) async fn run<S: PlantSource>(plants: Plants<S>, cluster: Option<(Client, DeviceName)>) -> Inspection {
    let Plants { source, mappings, kinds, .. } = plants;
    let mappings: Vec<_> = mappings.into_iter().map(Arc::new).collect();
    let mut inspection = Inspection { faults: missing_watchdogs(&mappings), untested: Vec::new() };
    if !S::Protocol::DESCRIBES_POINTS {
        return inspection;
    }
    let prepared = async {
        let (client, connector) =
            cluster.context("its devices cannot be listed until the other faults are corrected")?;
        let keep = |twin: &Twin| ListedTwin::of::<S::Protocol>(twin, client.clock().now());
        // The filter selects the connector's bound devices, which can be in any district.
        let listing = Box::pin(listing::list(&client, None, S::Protocol::filter(&connector), keep));
        let mut twins = timeout(LISTING_TIMEOUT, listing).await.context("its devices cannot be listed")??;
        twins.sort_by_key(|(_, twin)| twin.registered_at);
        anyhow::Ok((source.open_beside_connector().await?, twins))
    };
    match Box::pin(prepared).await {
        Ok((protocol, twins)) => {
            Box::pin(compare(&protocol, &mappings, &kinds, &twins, &mut inspection)).await;
            protocol.close().await;
        }
        Err(error) => inspection.untested.push(format!("its mappings: {error:#}")),
    }
    inspection
}

fn missing_watchdogs(mappings: &[Arc<impl PlantMapping>]) -> Vec<Fault> {
    let untimed = mappings.iter().map(|mapping| mapping.settings()).filter(|settings| settings.lacks_watchdog);
    untimed.map(|settings| Fault::new(KEY, format!("`{}`: {NO_WATCHDOG}", settings.model))).collect()
}

/// Reads the plant of each twin once, and adds the result to `inspection`.
pub(crate) async fn compare<P: Protocol>(
    protocol: &P,
    mappings: &[Arc<P::Mapping>],
    kinds: &Kinds,
    twins: &[(DeviceName, ListedTwin)],
    inspection: &mut Inspection,
) {
    let mut assigner = Assigner::new(protocol, mappings, kinds);
    let mut lines: BTreeMap<String, Vec<Assignment<P>>> = BTreeMap::new();
    for (name, twin) in twins {
        match assigner.assign(name, twin) {
            Ok(device) => lines.entry(device.location.line.clone()).or_default().push(device),
            Err(Unserved::Refused(cause)) => inspection.untested.push(format!("{}: {cause}", name.short())),
            Err(Unserved::OtherKind | Unserved::OtherModel(_)) => {}
        }
    }
    let is_used = |mapping| lines.values().flatten().any(|device| Arc::ptr_eq(&device.mapping, mapping));
    let unused = mappings.iter().filter(|mapping| !is_used(mapping));
    inspection.untested.extend(unused.map(|it| format!("`{}`: no device uses it", it.settings().model)));

    let deadline = Instant::now() + READING_TIMEOUT;
    let reads = lines.values().map(|devices| read_line(protocol, devices, deadline));
    let results: Vec<_> = stream::iter(reads).buffer_unordered(LINES_AT_ONCE).concat().await;
    let mut untested = BTreeSet::new();
    for (device, result) in results {
        let subject = format!("`{}` at {}", device.mapping.settings().model, device.name.short());
        match result {
            Ok(refusals) => {
                inspection.faults.extend(refusals.iter().map(|it| Fault::new(KEY, format!("{subject}: {it}"))))
            }
            Err(cause) => drop(untested.insert(format!("{subject}: {cause}"))),
        }
    }
    inspection.untested.extend(untested);
}

/// Returns the result of [`Protocol::refusals`] for each of the devices, which take turns.
async fn read_line<'a, P: Protocol>(
    protocol: &P,
    devices: &'a [Assignment<P>],
    deadline: Instant,
) -> Vec<(&'a Assignment<P>, Result<Vec<Refusal>, Refusal>)> {
    let mut results = Vec::new();
    for device in devices {
        let read =
            if Instant::now() < deadline { timeout_at(deadline, protocol.refusals(device)).await.ok() } else { None };
        results.push((device, read.unwrap_or_else(|| Err(format!("the check ends after {READING_TIMEOUT:?}")))));
    }
    results
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::modbus::test_harness::{CONTROL, WATCHDOG, mapping, pump_mapping};

    #[test]
    fn each_mapping_that_lacks_a_watchdog_is_named() {
        let untimed = pump_mapping(CONTROL);
        let mappings = [mapping("old", &untimed), mapping("new", &pump_mapping(WATCHDOG)), mapping("older", &untimed)];
        let expected = ["old", "older"].map(|model| Fault::new(KEY, format!("`{model}`: {NO_WATCHDOG}")));
        assert_eq!(missing_watchdogs(&mappings), expected);
    }
}
