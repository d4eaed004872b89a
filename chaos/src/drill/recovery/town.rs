//! What citizens, staff and a pump do in the town of a recovery drill.
use std::path::PathBuf;
use std::process::Stdio;

use anyhow::{Context as _, ensure};
use kvarter_local::start_logged;
use serde_json::{Value, json};
use tokio::process::Child;

use super::inventory::twins;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::drill::site::{ESCROW_PUBLIC, STORE, Site};

const ESCROW_PRIVATE: &str = "escrow.key";
const PUMP: &str = "harbour/pump-1";
/// A PNG file with one pixel.
const PHOTO: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\x02\0\0\0\x90wS\xde\
    \0\0\0\x0cIDATx\x9cc\xf8\xcf\xc0\0\0\x03\x01\x01\0\xc9\xfe\x92\xef\0\0\0\0IEND\xaeB`\x82";

pub(super) async fn create_escrow(site: &Site) -> anyhow::Result<()> {
    let public_key = site.run(&["vote", "escrow", "--out", ESCROW_PRIVATE]).await?;
    Ok(std::fs::write(site.path(ESCROW_PUBLIC), public_key)?)
}

/// Gives the portal the keys of open votes back.
pub(super) async fn unseal(site: &Site) -> anyhow::Result<()> {
    site.run(&["vote", "unseal", "--portal-store", STORE, "--escrow-key", ESCROW_PRIVATE]).await.map(drop)
}

/// Reports a dark lamp at `location`, and waits until the town has ordered the work.
pub(super) async fn report_with_photo(site: &Site, location: &str) -> anyhow::Result<()> {
    std::fs::write(site.path("photo.png"), PHOTO)?;
    let form = ["--form", "description=The lamp is dark", "--form", "photo=@photo.png"];
    site.visit(&format!("/report/lamp/details?at={location}"), &form).await?;
    let is_ordered = async || {
        let reports = twins(site, &["--kind", "report"]).await?;
        ensure!(reports.iter().all(|report| report["desired"]["workOrder"].is_string()), "a report has no work order");
        let orders = twins(site, &["--kind", "work_order"]).await?;
        ensure!(orders.iter().all(|order| order["desired"]["expectedBy"].is_number()), "a work order has no date");
        Ok(())
    };
    until(RECOVERY_MAX, is_ordered).await
}

/// A vote between two ideas, in which all voters choose the second.
pub(super) struct Round {
    name: &'static str,
    favourite: u32,
    codes: Vec<String>,
}

impl Round {
    pub(super) async fn open(site: &Site, name: &'static str, first_idea: u32) -> anyhow::Result<Self> {
        let twin = format!("city/round-{name}");
        let favourite = first_idea + 1;
        let title = format!("title={name}");
        site.run(&["twin", "register", &twin, "--kind", "idea_round", &title, "budget=100", "currency=DKK"]).await?;
        for number in [first_idea, favourite] {
            let idea = format!("city/idea-{number}");
            let values = format!("title=Idea-{number} cost=100 currency=DKK round={twin}");
            let mut arguments = vec!["twin", "register", &idea, "--kind", "idea"];
            arguments.extend(values.split(' '));
            site.run(&arguments).await?;
        }
        let table = site.run(&["vote", "codes", name, "--count", "5"]).await?;
        let codes = table.lines().skip(1).filter_map(|row| row.split(',').nth(1)).map(str::to_owned).collect();
        site.run(&["twin", "set", &twin, "status=open"]).await?;
        let has_ballot = async || {
            let page = site.visit(&format!("/vote/{name}"), &[]).await?;
            ensure!(String::from_utf8_lossy(&page).contains(&format!("Idea-{favourite}")), "{name} does not open");
            Ok(())
        };
        until(RECOVERY_MAX, has_ballot).await?;
        Ok(Self { name, favourite, codes })
    }

    /// Repeated until the portal takes it: a voter's later ballot replaces the earlier one.
    pub(super) async fn vote(&self, site: &Site, voter: usize) -> anyhow::Result<()> {
        let code = self.codes.get(voter).context("there are too few codes")?;
        let form = format!("code={code}&cast=1&idea={}", self.favourite);
        let page = format!("/vote/{}", self.name);
        until(RECOVERY_MAX, async || site.visit(&page, &["--data", &form]).await).await.map(drop)
    }

    /// Closes the round, waits until its winner is funded, and checks the result.
    pub(super) async fn count(&self, site: &Site, voters: u64) -> anyhow::Result<()> {
        let twin = format!("city/round-{}", self.name);
        site.run(&["twin", "set", &twin, "status=closed"]).await?;
        let counted = async || {
            let round = desired(site, &twin).await?;
            ensure!(round["status"] == "counted", "{twin} is not counted");
            let idea = desired(site, &format!("city/idea-{}", self.favourite)).await?;
            ensure!(idea["status"] != "voting", "the ideas of {twin} have no result");
            Ok(round)
        };
        let round = until(RECOVERY_MAX, counted).await?;
        let is_right = round["voters"] == voters && round["winners"] == self.favourite.to_string().as_str();
        ensure!(is_right, "{voters} voters chose idea {}, but the result is {round}", self.favourite);
        Ok(())
    }
}

async fn desired(site: &Site, twin: &str) -> anyhow::Result<Value> {
    let mut twin: Value = serde_json::from_str(&site.run(&["twin", "get", twin, "--json"]).await?)?;
    Ok(twin["desired"].take())
}

/// A connected device that would keep its last order. It reports nothing, so a held speed always waits for delivery.
pub(super) struct Pump {
    /// `kvarter device`, which ends when this is dropped.
    _device: Child,
    log: PathBuf,
}

impl Pump {
    pub(super) async fn register(site: &Site) -> anyhow::Result<()> {
        site.run(&["twin", "register", PUMP, "--kind", "pump"]).await.map(drop)
    }

    pub(super) async fn hold(site: &Site, speed: f64) -> anyhow::Result<()> {
        site.run(&["twin", "set", PUMP, &format!("speed={speed}")]).await.map(drop)
    }

    pub(super) async fn connect(site: &Site) -> anyhow::Result<Self> {
        let log = site.path("pump.log");
        std::fs::write(&log, "")?;
        let device = start_logged(site.command(&["device", PUMP, "--json"]).stdin(Stdio::piped()), &log)?;
        let pump = Self { _device: device, log };
        until(RECOVERY_MAX, async || pump.lines(&["device"])?.pop().context("the pump does not connect")).await?;
        Ok(pump)
    }

    pub(super) fn expect_no_order(&self) -> anyhow::Result<()> {
        let orders = self.orders()?;
        ensure!(orders.is_empty(), "the pump got orders before the confirmation: {}", json!(orders));
        Ok(())
    }

    pub(super) fn expect_only(&self, speed: f64) -> anyhow::Result<()> {
        let orders = self.orders()?;
        let is_right = !orders.is_empty() && orders.iter().all(|order| order["wanted"] == json!({"speed": speed}));
        ensure!(is_right, "the pump should get the speed {speed}, and got {}", json!(orders));
        Ok(())
    }

    fn orders(&self) -> anyhow::Result<Vec<Value>> {
        self.lines(&["wanted", "released", "command"])
    }

    /// What the device has printed with one of these keys.
    fn lines(&self, keys: &[&str]) -> anyhow::Result<Vec<Value>> {
        let log = std::fs::read_to_string(&self.log)?;
        let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        Ok(lines.filter(|line| keys.iter().any(|key| line.get(key).is_some())).collect())
    }
}
