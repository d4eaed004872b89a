//! One copy of an external service that counts readings. The fault `service-copies` runs several, as processes of their own.
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use kvarter_api::v1::{FeedFilter, ServiceState, StepServiceRequest, SubscribeRequest, fact};
use kvarter_api::{Client, DeviceName, Profile};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

pub(crate) const KIND: &str = "drill_counter";
pub(crate) const COUNTED_KIND: &str = "noise";
/// Built-in services derive other attributes of the same device.
pub(crate) const COUNTED_ATTRIBUTE: &str = "LAeq";

const STANDBY_PAUSE: Duration = Duration::from_secs(1);
/// Without readings, it still steps often enough to keep its lease.
const STEP_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// The state of the service.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) readings: u64,
    pub(crate) steps: u64,
}

impl Counts {
    pub(crate) fn of(state: &ServiceState) -> anyhow::Result<Self> {
        Ok(if state.state.is_empty() { Self::default() } else { serde_json::from_slice(&state.state)? })
    }
}

#[derive(Debug, Args)]
pub(crate) struct ServiceCopyArgs {
    profile: PathBuf,
    service: DeviceName,
    holder: String,
}

impl ServiceCopyArgs {
    /// Runs until it is killed.
    #[tokio::main(flavor = "current_thread")]
    pub(crate) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = Client::connect(Profile::load(&self.profile)?.client_config()?).await?;
        loop {
            if let Err(error) = self.step_while_free(&client).await {
                tracing::debug!(error = format!("{error:#}"), "the copy continues from the service's state");
            }
            sleep(STANDBY_PAUSE).await;
        }
    }

    async fn step_while_free(&self, client: &Client) -> anyhow::Result<()> {
        let mut state = client.service_state(&self.service).await?;
        if !state.holder.is_empty() && state.holder != self.holder {
            return Ok(());
        }
        let mut counts = Counts::of(&state)?;
        let districts = vec![format!("districts/{}", self.service.district())];
        let filter = FeedFilter { districts, kinds: vec![COUNTED_KIND.to_owned()], ..FeedFilter::default() };
        let cursors = state.cursor.into_iter().filter(|cursor| cursor.index > 0).collect();
        let request = SubscribeRequest { cursors, filter: Some(filter), ..SubscribeRequest::default() };
        let mut feed = client.subscribe(request).await?;
        loop {
            let cursor = feed.cursors().first().copied();
            counts.steps += 1;
            let step = StepServiceRequest {
                name: self.service.to_string(),
                kind: KIND.to_owned(),
                expected: state.cursor,
                cursor,
                state: Some(serde_json::to_vec(&counts)?.into()),
                holder: self.holder.clone(),
                expected_step: state.step,
                ..StepServiceRequest::default()
            };
            state.step = client.step_service(step).await?.step;
            state.cursor = cursor;
            if let Ok(message) = timeout(STEP_INTERVAL_MAX, feed.next()).await {
                let facts = message?.facts.into_iter().filter_map(|it| it.fact);
                let is_counted =
                    |it: &_| matches!(it, fact::Fact::AttributeReported(it) if it.attribute == COUNTED_ATTRIBUTE);
                counts.readings += facts.filter(is_counted).count() as u64;
            }
        }
    }
}
