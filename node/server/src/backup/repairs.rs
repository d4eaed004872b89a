//! Keeps devices under repair out of service across a restore, since the repair continues in the real world. Each
//! backup lists the devices that are out of service. Before a restored cluster sends anything to devices, it takes the
//! devices listed in the latest backup out of service again. It never puts a device back in service.
//!
//! Emergency stops and overrides on site are kept in the same way, as a `RepeatRepair` without the note `out_of_service`.

use std::time::Duration;

use anyhow::bail;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::try_join_all;
use kvarter_actors::message::{FailureCause, RepeatRepair};
use kvarter_actors::recovery::PENDING_REPAIRS;
use kvarter_actors::version::SAFE_DEFAULTS_VERSION;
use kvarter_actors::{Catalog, City, DeviceNumber, ShardState, TwinRef};
use kvarter_conventions::district_of_short;
use prost::Message as _;
use tokio::time::sleep;

use super::later::Documents;
use super::manifest::Manifest;
use super::time;
use crate::api::ask;
use crate::api::call_context::own_context;

const REQUESTS_AT_ONCE: usize = 50;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Encodes one line of text for each of a shard's devices that is out of service, or still has to be taken out again
/// after a restore.
pub(crate) fn list(city: &City, state: &ShardState) -> Vec<String> {
    let pending = pending_in(city, state).filter(|repair| repair.out_of_service.is_some());
    pending.chain(state.devices(DeviceNumber(0)).filter_map(TwinRef::repair)).map(|repair| encode(&repair)).collect()
}

/// Encodes one line of text for each of a shard's devices that has an emergency stop or an override on site, or still has
/// to get one again.
pub(crate) fn list_stops(city: &City, state: &ShardState, catalog: &Catalog) -> Vec<String> {
    let pending = pending_in(city, state).filter(|stops| stops.out_of_service.is_none());
    let present = state.devices(DeviceNumber(0)).filter_map(|twin| twin.stops(catalog.kind(twin.kind())?));
    pending.chain(present).map(|stops| encode(&stops)).collect()
}

fn pending_in(city: &City, state: &ShardState) -> impl Iterator<Item = RepeatRepair> {
    let all = pending(city).unwrap_or_default();
    all.into_iter().filter(|repair| names_of(repair).any(|name| state.device_named(name).is_some()))
}

fn pending(city: &City) -> Option<Vec<RepeatRepair>> {
    let lines = city.cluster().meta().documents.get(PENDING_REPAIRS)?.clone();
    Some(String::from_utf8_lossy(&lines).lines().filter_map(decode).collect())
}

/// Returns all names that the device has had, oldest first.
fn names_of(repair: &RepeatRepair) -> impl Iterator<Item = &String> {
    repair.former_names.iter().chain([&repair.name])
}

fn encode(repair: &RepeatRepair) -> String {
    STANDARD.encode(repair.encode_to_vec())
}

fn decode(line: &str) -> Option<RepeatRepair> {
    RepeatRepair::decode(STANDARD.decode(line).ok()?.as_slice()).ok()
}

/// Records in the meta group's `documents` which repairs and emergency stops the restored cluster must repeat, according
/// to the latest backup. `version` is that cluster's version. Returns messages for the restore plan.
pub(super) fn carry_over(manifests: &[Manifest], town: &str, version: u32, documents: &mut Documents) -> Vec<String> {
    documents.remove(PENDING_REPAIRS);
    // Skip backups without a device count: they failed to list the devices, and so do not know which are under repair.
    let knows_repairs = |it: &&Manifest| it.town() == town && !it.holds_orders && it.devices.is_some();
    let Some(latest) = manifests.iter().rfind(knows_repairs) else { return Vec::new() };
    let mut lines = Vec::new();
    let mut sentences = carry_over_repairs(latest, &mut lines);
    sentences.extend(carry_over_stops(latest, version, &mut lines));
    if !lines.is_empty() {
        documents.insert(PENDING_REPAIRS.to_owned(), lines.join("\n").into());
    }
    sentences
}

fn device_names(lines: &[String]) -> String {
    lines.iter().filter_map(|line| Some(decode(line)?.name)).collect::<Vec<_>>().join(", ")
}

fn carry_over_stops(latest: &Manifest, version: u32, lines: &mut Vec<String>) -> Option<String> {
    if latest.stops.is_empty() {
        return None;
    }
    let names = device_names(&latest.stops);
    if version < SAFE_DEFAULTS_VERSION {
        return Some(format!(
            "warning: this state is from before the upgrade. Order the emergency stops again: {names}"
        ));
    }
    lines.extend_from_slice(&latest.stops);
    let began = time(latest.began_us);
    Some(format!(
        "These devices keep the emergency stops and overrides on site that they had at {began}, if the restored state has them: {names}"
    ))
}

fn carry_over_repairs(latest: &Manifest, lines: &mut Vec<String>) -> Vec<String> {
    let names = device_names(&latest.repairs);
    let unknown = format!(
        "Repairs that began after {} are unknown, and those that ended after the restored time are open again: ask the \
         crews, and check `kvarter twin list --out-of-service`.",
        time(latest.began_us)
    );
    if names.is_empty() {
        return vec![unknown];
    }
    lines.extend_from_slice(&latest.repairs);
    vec![format!("These devices stay out of service, if the restored state has them: {names}"), unknown]
}

/// Repeats the pending repairs and emergency stops, retrying until that succeeds. Every node runs this,
/// which is harmless.
pub(crate) async fn repeat(city: City) {
    let mut logged = String::new();
    while let Err(error) = repeat_all(&city).await {
        if error.to_string() != logged {
            tracing::warn!(%error, "orders wait until the repairs and emergency stops of the latest backup are repeated");
            logged = error.to_string();
        }
        sleep(RETRY_PAUSE).await;
    }
}

pub(crate) async fn repeat_all(city: &City) -> anyhow::Result<()> {
    let Some(repairs) = pending(city) else { return Ok(()) };
    for some in repairs.chunks(REQUESTS_AT_ONCE) {
        let requests: Vec<_> = some.iter().map(|repair| repeat_one(city, repair)).collect();
        try_join_all(requests).await?;
    }
    city.cluster().put_documents([(PENDING_REPAIRS.to_owned(), None)].into(), None).await?;
    Ok(())
}

/// Takes one device out of service again, or stops it. The restore may have interrupted a move of the device, so all its
/// names are tried, oldest first.
async fn repeat_one(city: &City, repair: &RepeatRepair) -> anyhow::Result<()> {
    let mut is_found = false;
    for name in names_of(repair) {
        let Some(shard) = city.shard_of(district_of_short(name)) else { continue };
        let request = RepeatRepair { name: name.clone(), ..repair.clone() };
        match ask::try_ask(city, shard, request, own_context()).await {
            Ok(_) => is_found = true,
            Err(failure) if matches!(failure.cause(), FailureCause::UnknownDevice | FailureCause::Moved) => {}
            Err(failure) => bail!("{}: {}", repair.name, failure.message),
        }
    }
    if !is_found {
        tracing::warn!(device = %repair.name, "the restored state lacks a device that is under repair or stopped: register it, and repeat that");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An encoded repair with only the device name `a/pump`, as release 0.2.0 wrote it.
    const PUMP: &str = "CgZhL3B1bXA=";

    #[test]
    fn the_emergency_stops_of_the_latest_backup_are_repeated_with_its_repairs() {
        let stopped = encode(&RepeatRepair { name: "a/stopped".into(), ..RepeatRepair::default() });
        let lists =
            Manifest { stops: vec![stopped.clone()], repairs: vec![PUMP.to_owned()], ..Manifest::sample("a", 1) };
        let manifests = [Manifest { devices: Some(2), ..lists }];
        let mut documents = Documents::new();
        let sentences = carry_over(&manifests, "t", SAFE_DEFAULTS_VERSION, &mut documents);
        assert!(sentences[2].contains("keep the emergency stops") && sentences[2].ends_with(": a/stopped"));
        assert_eq!(documents[PENDING_REPAIRS], format!("{PUMP}\n{stopped}"));

        let sentences = carry_over(&manifests, "t", SAFE_DEFAULTS_VERSION - 1, &mut documents);
        assert!(sentences[2].starts_with("warning") && documents[PENDING_REPAIRS] == PUMP, "{sentences:?}");
    }

    #[test]
    fn repairs_come_from_the_last_backup_that_listed_the_devices_of_the_running_town() {
        let listed = |began_us| Manifest { devices: Some(1), ..Manifest::sample("a", began_us) };
        let manifests = [
            Manifest { repairs: vec![PUMP.to_owned()], ..listed(1) },
            Manifest { devices: None, ..listed(2) },
            Manifest { holds_orders: true, ..listed(3) },
            listed(4),
        ];
        let mut documents = Documents::new();
        let sentences = carry_over(&manifests[..3], "t", SAFE_DEFAULTS_VERSION, &mut documents);
        assert!(sentences[0].ends_with(": a/pump") && documents[PENDING_REPAIRS] == PUMP, "{sentences:?}");

        carry_over(&manifests, "t", SAFE_DEFAULTS_VERSION, &mut documents);
        assert!(documents.is_empty(), "it was put back");
    }
}
