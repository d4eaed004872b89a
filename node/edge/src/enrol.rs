//! `kvarter edge enrol`: gives each part its token, its roles and its twin. Start at [`Enrolment::prepare`].
//!
//! `wanted` reads what the file needs, and `steps` compares that with the cluster. Here are the calls, made as an admin.

mod steps;
mod wanted;

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use kvarter_api::v1::add_credential_request::Credential as Given;
use kvarter_api::v1::{AddCredentialRequest, Device, ErrorReason, RevokeRoleRequest, RoleBinding};
use kvarter_api::{ApiError, Client, DeviceName, ProfileError};
use kvarter_conventions::{duration_text, jittered};
use kvarter_kit::failure::explained;
use kvarter_kit::time::now;
use kvarter_kit::{ConnectionArguments, log, random};
use kvarter_records::parts::ALIAS_LABEL;
use kvarter_records::{Kind as _, Record, kinds};
use tokio::time::{Instant, sleep};

pub use self::steps::{EnrolStep, RUNS_OTHERWISE, RUNS_WITHOUT_TABLE};
use self::steps::{Enrolled, Wanted};
use crate::credential::{self, TokenDigest, subject_of};
use crate::plan::{PlanSource, Right};
use crate::record::records;
use crate::served::ServedDevices;
use crate::twin::{dated, twin_name};

/// The nodes may be starting or being upgraded at the same time.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The difference between a file and a cluster. Only [`Enrolment::apply`] changes anything.
pub struct Enrolment {
    client: Client,
    secrets: PathBuf,
    /// To be applied in this order.
    pub missing: Vec<EnrolStep>,
    /// These remove what no part needs.
    pub needless: Vec<EnrolStep>,
    /// What a person has to do.
    pub notes: Vec<String>,
}

impl Enrolment {
    /// Covers the selected parts of all servers. `grace` is how long a replaced token stays valid.
    pub async fn prepare(source: &PlanSource, admin: &ConnectionArguments, grace: Duration) -> anyhow::Result<Self> {
        let wanted = Wanted::read(source)?;
        let client = connect(admin).await?;
        let enrolled = read_enrolled(&client).await?;
        wanted.check_kinds(source, &enrolled.kinds)?;
        let missing = steps::missing(&wanted, &enrolled, grace)?;
        let mut needless = steps::needless(&wanted, &enrolled);
        let mut notes = wanted.notes();
        if !needless.is_empty() {
            let served = once_started(|| ServedDevices::read(&client)).await.map_err(explained)?;
            notes.extend(steps::spare_devices(&mut needless, &wanted, &enrolled, &served.unbound));
            notes.extend(steps::abandoned_devices(&needless, &wanted, &enrolled, &served));
        }
        notes.extend(steps::differences(&wanted, &enrolled).into_values());
        Ok(Self { client, missing, needless, notes, secrets: wanted.secrets })
    }

    /// The nodes of the admin's profile.
    pub fn endpoints(&self) -> &[String] {
        &self.client.config().endpoints
    }

    pub async fn apply(&self, step: &EnrolStep) -> anyhow::Result<()> {
        let applied = match step {
            EnrolStep::CreateKey { sort, .. } => self.create_key(sort),
            EnrolStep::Grant { part, right } => self.grant(part, right).await,
            EnrolStep::CreateTwin { twin, .. } | EnrolStep::LabelTwin { twin, .. } => self.register(twin).await,
            EnrolStep::AddToken { part, sort, replaces_after } => self.add_token(part, sort, *replaces_after).await,
            EnrolStep::Revoke { part, right } => self.revoke(part, right).await,
            EnrolStep::RetireTwin { part } => self.retire(part).await,
        };
        applied.with_context(|| format!("cannot {step}"))
    }

    fn create_key(&self, sort: &str) -> anyhow::Result<()> {
        let remedy = "Enrol where that directory is writable, or supply a key: head -c 32 /dev/urandom | base64";
        credential::create_key(&self.secrets, sort).map(drop).map_err(|error| anyhow!("{error:#}. {remedy}"))
    }

    async fn grant(&self, part: &str, right: &Right) -> anyhow::Result<()> {
        let Right { role, scope } = right.clone();
        // A connector delivers the readings of its devices, and the archive keeps all readings. A publisher needs the
        // role `discloser` for devices about people.
        let about_people = right.is_of_gateway() || part == "archive";
        let binding =
            RoleBinding { subject: subject_of(part), role, scope: Some(scope), about_people, ..RoleBinding::default() };
        once_started(|| self.client.grant_role(binding.clone())).await.map(drop).map_err(explained)
    }

    async fn revoke(&self, part: &str, right: &Right) -> anyhow::Result<()> {
        let Right { role, scope } = right.clone();
        // Without a scope, the call would revoke the role in every scope.
        let request = RevokeRoleRequest { subject: subject_of(part), role, scope: Some(scope), ..Default::default() };
        once_started(|| self.client.revoke_role(request.clone())).await.map(drop).map_err(explained)
    }

    async fn add_token(&self, part: &str, sort: &str, replaces_after: Option<Duration>) -> anyhow::Result<()> {
        let TokenDigest(digest) = TokenDigest::of(&credential::token(&self.secrets, sort, part)?);
        let request = AddCredentialRequest {
            subject: subject_of(part),
            credential: Some(Given::TokenSha256(digest.into())),
            expire_time: None,
            replaces_after: replaces_after.map(TryInto::try_into).transpose()?,
        };
        once_started(|| self.client.add_credential(request.clone())).await.map(drop).map_err(explained)
    }

    async fn register(&self, twin: &Device) -> anyhow::Result<()> {
        let registered =
            once_started(|| self.client.register(vec![dated(twin, &self.client)])).await.map_err(explained)?;
        match registered.iter().find(|registration| !registration.error.is_empty()) {
            Some(refused) => bail!("{}", refused.error),
            None => Ok(()),
        }
    }

    async fn retire(&self, part: &str) -> anyhow::Result<()> {
        let name: DeviceName = twin_name(part).parse()?;
        match once_started(|| self.client.retire(&name)).await {
            Err(error) if !error.is_not_found() => Err(explained(error)),
            _ => Ok(()),
        }
    }
}

async fn connect(admin: &ConnectionArguments) -> anyhow::Result<Client> {
    let mut wait = Wait::begin();
    loop {
        match admin.connect().await {
            Err(error) if is_unanswered(&error) && wait.pause("no node answers").await => {}
            ended => return ended,
        }
    }
}

fn is_unanswered(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref::<ProfileError>(), Some(ProfileError::Unanswered { .. }))
}

async fn read_enrolled(client: &Client) -> anyhow::Result<Enrolled> {
    let mut wait = Wait::begin();
    while !once_started(|| client.kinds()).await.map_err(explained)?.iter().any(|kind| kind.name == kinds::Part::NAME) {
        if !wait.pause("it has no kind `part` yet").await {
            bail!("the cluster has no kind `part`: upgrade every node to this release");
        }
    }
    let credentials = once_started(|| client.credentials("")).await.map_err(explained)?.credentials;
    let bindings = once_started(|| client.bindings("")).await.map_err(explained)?;
    let twins = once_started(|| records(client, kinds::Part::NAME)).await.map_err(explained)?;
    let known = once_started(|| client.kinds()).await.map_err(explained)?;
    let kinds = known.into_iter().map(|kind| kind.name).collect();
    let mut enrolled = Enrolled { credentials, bindings, kinds, ..Enrolled::default() };
    for part in twins.iter().map(Record::<kinds::Part>::of).filter(|part| part.is_enrolled()) {
        let name = part.part_name();
        enrolled.twins.insert(name.to_owned(), part.label(ALIAS_LABEL).to_owned());
        enrolled.running.extend(part.running_digest(now()).map(|digest| (name.to_owned(), digest.to_owned())));
    }
    Ok(enrolled)
}

/// Repeats a call that is safe to repeat, while the cluster may still be starting. Until it has raised its version, a
/// cluster refuses roles and tokens as beyond a limit.
async fn once_started<T, F>(mut call: impl FnMut() -> F) -> Result<T, ApiError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    let may_pass =
        |error: &ApiError| !matches!(error, ApiError::Rejected { .. }) || error.reason() == Some(ErrorReason::Limit);
    let mut wait = Wait::begin();
    loop {
        match Box::pin(call()).await {
            Err(error) if may_pass(&error) && wait.pause(&error).await => {}
            ended => return ended,
        }
    }
}

struct Wait {
    deadline: Instant,
    is_logged: bool,
}

impl Wait {
    fn begin() -> Self {
        Self { deadline: Instant::now() + START_TIMEOUT, is_logged: false }
    }

    /// Pauses before another attempt, and logs the first `cause`. False if the time is over.
    async fn pause(&mut self, cause: impl Display) -> bool {
        if Instant::now() >= self.deadline {
            return false;
        }
        if !self.is_logged {
            log(format_args!("waiting up to {} for the cluster to start: {cause}", duration_text(START_TIMEOUT)));
            self.is_logged = true;
        }
        sleep(jittered(RETRY_PAUSE, random())).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    fn not_applied() -> ApiError {
        ApiError::NotApplied { reason: None, message: "no leader".to_owned(), retry_after: None }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_that_starts_is_waited_for_but_not_for_ever() {
        let mut answers = [Err(not_applied()), Err(not_applied()), Ok(7)].into_iter();
        assert_eq!(once_started(|| ready(answers.next().unwrap())).await, Ok(7));
        let began = Instant::now();
        assert_eq!(once_started(|| ready(Err::<(), _>(not_applied()))).await, Err(not_applied()));
        assert!(began.elapsed() >= START_TIMEOUT);
    }
}
