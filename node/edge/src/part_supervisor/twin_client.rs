//! Reads and writes one part's twin with that part's credential, and creates the twin if it is missing.

use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::v1::{Device, ErrorReason, RegistrationOutcome};
use kvarter_api::{ApiError, Client, ClientConfig, DeviceName};
use kvarter_kit::{ConnectionArguments, time};
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

use crate::lease::{Answer, Call};
use crate::plan::PlannedPart;
use crate::twin::{Content, dated, new_twin};

/// For a call with its retries: time for a second node if one hangs, and for another renewal within the term.
const CALL_DEADLINE: Duration = Duration::from_secs(4);

pub(super) struct TwinClient {
    connection: ConnectionArguments,
    new_twin: Device,
    connected: OnceCell<Connected>,
}

struct Connected {
    client: Client,
    /// Gives the client a renewed certificate or authority.
    _following: JoinSet<!>,
}

impl TwinClient {
    /// Connects at its first call.
    pub(super) fn new(part: &PlannedPart) -> Self {
        Self { connection: part.connection.clone(), new_twin: new_twin(part), connected: OnceCell::new() }
    }

    /// The cluster's time, with which alarms compare the times in the twin. It decides nothing about the lease.
    pub(super) fn now_s(&self) -> i64 {
        self.connected.get().map_or_else(time::now, |connected| time::of(connected.client.clock())).as_second()
    }

    pub(super) async fn call(&self, call: Call) -> Answer {
        let answer = match call {
            Call::Read => Box::pin(self.read()).await,
            Call::Write(content) => Box::pin(self.write(&content)).await,
        };
        answer.unwrap_or_else(|error| match error.downcast_ref::<ApiError>().and_then(ApiError::reason) {
            Some(ErrorReason::Unauthenticated | ErrorReason::Forbidden) => Answer::Refused(error.to_string()),
            // Without the twin, the next read creates it.
            Some(ErrorReason::VersionConflict | ErrorReason::NotFound) => Answer::Conflict,
            _ => Answer::Failed(format!("{error:#}")),
        })
    }

    async fn read(&self) -> anyhow::Result<Answer> {
        let client = self.client().await?;
        let name: DeviceName = self.new_twin.name.parse()?;
        match client.twin(&name, Duration::ZERO).await {
            Ok(found) => Ok(Answer::Read(Content::of(&found.twin.context("the answer has no twin")?))),
            Err(error) if error.is_not_found() => self.create(client).await,
            Err(error) => Err(error.into()),
        }
    }

    async fn create(&self, client: &Client) -> anyhow::Result<Answer> {
        let registration = client.register(vec![dated(&self.new_twin, client)]).await?.pop();
        let registration = registration.context("the answer has no outcome")?;
        Ok(match registration.outcome() {
            RegistrationOutcome::Registered => Answer::Conflict,
            RegistrationOutcome::Rejected => Answer::Refused(registration.error),
            RegistrationOutcome::Unchanged | RegistrationOutcome::Unspecified => {
                Answer::Failed("its twin was not found".to_owned())
            }
        })
    }

    async fn write(&self, content: &Content) -> anyhow::Result<Answer> {
        let client = self.client().await?;
        let written = match client.patch_desired(content.to_request(&self.new_twin.name)).await {
            // The kind lacks that attribute until the cluster is upgraded.
            Err(error) if content.certificate_end_s.is_some() && error.reason() == Some(ErrorReason::Invalid) => {
                let content = Content { certificate_end_s: None, ..content.clone() };
                client.patch_desired(content.to_request(&self.new_twin.name)).await?
            }
            written => written?,
        };
        Ok(Answer::Written { version: written.version })
    }

    async fn client(&self) -> anyhow::Result<&Client> {
        Ok(&self.connected.get_or_try_init(|| Box::pin(self.connect())).await?.client)
    }

    async fn connect(&self) -> anyhow::Result<Connected> {
        let config = ClientConfig { deadline: CALL_DEADLINE, ..self.connection.config()? };
        let client = Client::connect(config).await?;
        let connection = self.connection.clone();
        let followed = client.clone();
        let mut following = JoinSet::new();
        following.spawn(async move { connection.follow_certificate(&followed).await });
        Ok(Connected { client, _following: following })
    }
}
