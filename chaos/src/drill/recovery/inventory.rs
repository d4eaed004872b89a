//! Reads every part of a town, through the command line and the portal.
use anyhow::Context as _;
use kvarter_bench::LoadPlan;
use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use crate::check::Inventory;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::drill::site::Site;

/// Their twins describe the running installation, so a restore changes them. So do those of services.
const LIVE_KINDS: [&str; 2] = ["alarm", "connector"];

/// Waits while a command or a page fails, as it may after a start.
pub(super) async fn read(site: &Site) -> anyhow::Result<Inventory> {
    until(RECOVERY_MAX, async || read_once(site).await).await
}

pub(super) async fn twins(site: &Site, filter: &[&str]) -> anyhow::Result<Vec<Value>> {
    let lines = site.run(&[&["twin", "list", "--json"], filter].concat()).await?;
    Ok(lines.lines().map(serde_json::from_str).collect::<Result<_, _>>()?)
}

async fn read_once(site: &Site) -> anyhow::Result<Inventory> {
    let mut inventory = Inventory::default();
    for twin in twins(site, &[]).await? {
        add_twin(&mut inventory, &twin);
        add_files(&mut inventory, site, &twin).await?;
    }
    let history = site.run(&["twin", "history", "--kind", LoadPlan::KIND, "--label", "drill=true", "--csv"]).await?;
    for row in history.lines().skip(1) {
        inventory.add("history", row.to_owned());
    }
    for entry in site.run(&["audit", "--json"]).await?.lines() {
        inventory.add("audit log", entry.to_owned());
    }
    for binding in site.run(&["role", "list", "--json"]).await?.lines() {
        // The others are settings of the nodes.
        if serde_json::from_str::<Value>(binding)?["configured"] == false {
            inventory.add("roles", binding.to_owned());
        }
    }
    Ok(inventory)
}

fn add_twin(inventory: &mut Inventory, twin: &Value) {
    let Value::String(kind) = &twin["device"]["kind"] else { return };
    if !twin["running"].is_null() || LIVE_KINDS.contains(&kind.as_str()) {
        return;
    }
    let name = &twin["device"]["name"];
    for field in ["device", "register_time", "desired", "wishes"] {
        inventory.add("twins", format!("{name} {field} {}", twin[field]));
    }
    // Services keep writing their reasons.
    for (attribute, reading) in twin["reported"].as_object().into_iter().flatten().filter(|(it, _)| *it != "reason") {
        inventory.add("twins", format!("{name} {attribute} {} at {}", reading["value"], reading["observe_time"]));
    }
    if let Some(envelopes) = twin["desired"]["envelopes"].as_str() {
        inventory.add("ballots", format!("{name} {envelopes}"));
    }
}

/// Adds the photo of a report, or the published ballots of a counted round.
async fn add_files(inventory: &mut Inventory, site: &Site, twin: &Value) -> anyhow::Result<()> {
    let desired = &twin["desired"];
    let (part, page) = if let Some(link) = desired["photoLinks"].as_str() {
        let (_portal, photo) = link.split_once("/photos/").context("a photo has a strange link")?;
        ("photos", format!("/photos/{photo}"))
    } else if desired["status"] == "counted" {
        let round = desired["title"].as_str().context("a round has no title")?;
        site.visit(&format!("/vote/{round}/result"), &[]).await?;
        ("results", format!("/vote/{round}/ballots.pb"))
    } else {
        return Ok(());
    };
    let content = site.visit(&page, &[]).await?;
    inventory.add(part, format!("{page}: {} bytes with the hash {:x}", content.len(), xxh3_64(&content)));
    Ok(())
}
