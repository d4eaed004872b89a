//! `kvarter kubernetes test`, which `helm test` runs: stores a reading as a gateway does, and reads it from the twin.

use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use anyhow::{Context, ensure};
use kvarter_api::v1::{Device, Value};
use kvarter_api::{Client, DeviceName, Gateway, Profile};
use kvarter_conventions::DRILL_LABEL;
use tokio::time::{sleep, timeout};

/// A drill district has no alarms and does not count for the town. Each test takes over what a killed one has left.
const DEVICE: &str = "drill-0/helm-test";
/// It starts no district service, whose twin would remain.
const KIND: &str = "probe";
const ATTRIBUTE: &str = "value";

/// The nodes of a new release may still be starting. All attempts together end within Helm's five minutes.
const ATTEMPTS: u32 = 8;
const ATTEMPT_MAX: Duration = Duration::from_secs(25);
const ATTEMPT_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Args)]
pub(crate) struct TestArguments {
    /// Client profile of an admin
    #[arg(long, env = "KVARTER_PROFILE", value_name = "FILE")]
    profile: PathBuf,
}

impl TestArguments {
    /// `now_s` is the time in seconds since 1970.
    pub(super) async fn run(self, now_s: u64) -> anyhow::Result<()> {
        let profile = Profile::load(&self.profile)?;
        for _ in 1..ATTEMPTS {
            let Err(error) = attempt(&profile, now_s).await else { return Ok(()) };
            writeln!(std::io::stderr(), "{error:#}; trying again")?;
            sleep(ATTEMPT_INTERVAL).await;
        }
        attempt(&profile, now_s).await
    }
}

async fn attempt(profile: &Profile, now_s: u64) -> anyhow::Result<()> {
    let name = DeviceName::from_short(DEVICE)?;
    let steps = async {
        let client = profile.connect().await?;
        register(&client, &name).await?;
        let outcome = store_and_read(&client, &name, now_s).await;
        client.retire(&name).await.with_context(|| format!("cannot remove {DEVICE}"))?;
        outcome
    };
    timeout(ATTEMPT_MAX, steps).await.context("the cluster does not answer: see `kvarter cluster status`")?
}

async fn register(client: &Client, name: &DeviceName) -> anyhow::Result<()> {
    let labels = [(DRILL_LABEL.to_owned(), true.to_string())].into();
    let device = Device { name: name.to_string(), kind: KIND.to_owned(), labels, ..Device::default() };
    client.register_all(vec![device]).await??;
    Ok(())
}

async fn store_and_read(client: &Client, name: &DeviceName, now_s: u64) -> anyhow::Result<()> {
    let time = SystemTime::UNIX_EPOCH + Duration::from_secs(now_s);
    let sent = f64::from(u32::try_from(now_s)?);
    let (gateway, _deliveries) = Gateway::open(client).await?;
    gateway.add_one(name).await?;
    let commit = gateway.report(name, time, vec![(ATTRIBUTE.to_owned(), sent.into())]).await?;
    let rejections: Vec<_> = commit.await?.iter().filter_map(|outcome| outcome.rejection).collect();
    gateway.close(ATTEMPT_INTERVAL).await;
    ensure!(rejections.is_empty(), "the reading was rejected: {rejections:?}");

    let twin = client.twin(name, Duration::ZERO).await?.twin.unwrap_or_default();
    let read = twin.value(ATTRIBUTE).and_then(Value::number);
    ensure!(read == Some(sent), "{DEVICE} stored {sent}, but has {read:?}");
    writeln!(std::io::stdout(), "stored {ATTRIBUTE}={sent} for {DEVICE}, and read it back")?;
    Ok(())
}
