//! `kvarter client`: adds, lists, rotates and revokes the credentials of programs, and revokes the sessions of people.

pub(crate) mod token_profile;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, bail};
use jiff::tz::TimeZone;
use kvarter_access::{Subject, SubjectError};
use kvarter_api::v1::add_credential_request::Credential as Given;
use kvarter_api::v1::{
    AddCredentialRequest, Credential, CredentialState, CredentialType, RevokeCredentialsRequest,
    RevokeCredentialsResponse,
};
use kvarter_api::{ApiError, Client};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_kit::tls::read_pem_text;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};

use self::token_profile::TokenProfile;
use crate::call::{Call, succeed_if};
use crate::role::binding::who;
use crate::role::holds::{self, HoldsArgument};
use crate::subjects::{self, Subjects};
use crate::table::Table;
use crate::{duration, json};

const NONE_REVOKED: &str = "no known credential was revoked";
const NEEDS_LOGIN: &str = "needs login: the nodes have other keys than when this session began, so browsers and links \
    cannot use it. The person logs in again, or gets a new personal link";

#[derive(Debug, clap::Subcommand)]
pub(super) enum CredentialCommand {
    /// Make the identity client:NAME and a profile with its token; it has no rights until you grant a role
    #[command(after_help = "\
Examples:
  kvarter client add lamps --out lamps/client.toml
  kvarter role grant gateway client:lamps --district harbour --kind luminaire

Beside the profile it writes the token and the certificate of the cluster's authority. Give all three files to the program. \
The token is a secret, and the cluster stores only its digest.")]
    Add {
        #[command(flatten)]
        new: NewCredential,
    },
    /// Give a client a new token or certificate, and end its others
    #[command(after_help = "\
Examples:
  kvarter client rotate lamps --out lamps/client.toml              the old one works for another day
  kvarter client rotate lamps --out new/client.toml --grace 0s     the old one was stolen")]
    Rotate {
        #[command(flatten)]
        new: NewCredential,
        /// How long the other credentials of the client stay valid
        #[arg(long, value_name = "TIME", value_parser = grace, default_value = "1d")]
        grace: Duration,
    },
    /// List tokens, certificates and sessions with their last use
    #[command(after_help = "\
Examples:
  kvarter client list
  kvarter client list lamps

A certificate is listed once it has called a node. A name that was revoked before that has the id `any`.")]
    List {
        /// Only those of this client or person
        #[arg(value_parser = subject)]
        name: Option<String>,
    },
    /// Lock out a client or a person at once, on all nodes and in open streams; its roles stay
    #[command(after_help = "\
Examples:
  kvarter client revoke lamps                                all its tokens and certificates
  kvarter client revoke lamps --id 3f9a1c0b7e2d4a6f8b10      only this one
  kvarter client revoke lumen --holds take-over              a vendor that has set values
  kvarter client revoke name@town.example                    all sessions of a person

This also ends the sessions of the personal links that were made with these credentials. `kvarter client rotate` lets \
a client in again with a new credential.")]
    Revoke {
        /// The client, or a person
        #[arg(value_parser = subject)]
        name: String,
        /// Only the credential with this id, from `kvarter client list`
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        id: Option<String>,
        #[command(flatten)]
        holds: HoldsArgument,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct NewCredential {
    /// The client's name
    #[arg(value_parser = client_subject)]
    name: String,
    /// Where to write the profile
    #[arg(long, value_name = "PROFILE", required_unless_present = "certificate")]
    out: Option<PathBuf>,
    /// Admit this certificate instead of making a token. Other certificates need this only after a rotation or a revocation
    #[arg(long, value_name = "FILE", conflicts_with = "out")]
    certificate: Option<PathBuf>,
    /// How long it is valid. Default: until it is revoked
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    valid: Option<Duration>,
}

/// A bare name is that of a client.
fn subject(text: &str) -> Result<String, SubjectError> {
    let subject =
        if text.contains([':', '@']) { Subject::parse(text) } else { Subject::parse(&format!("client:{text}")) };
    Ok(subject?.to_string())
}

fn client_subject(text: &str) -> Result<String, String> {
    let subject = subject(text).map_err(|error| error.to_string())?;
    match subject.strip_prefix("client:") {
        Some(name) if !name.contains(char::is_whitespace) => Ok(subject),
        Some(_) => Err("a client's name has no spaces: write lamp-vendor".to_owned()),
        None => {
            Err("this is for programs; a person logs in, or gets a link from `kvarter page open --for NAME`".to_owned())
        }
    }
}

fn grace(text: &str) -> Result<Duration, String> {
    if matches!(text, "0" | "0s") { Ok(Duration::ZERO) } else { duration::parse(text) }
}

impl Call for CredentialCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let zone = time::city_zone(client).await?;
        match self {
            Self::Add { new } => new.add(None, client, output).await,
            Self::Rotate { new, grace } => new.add(Some(grace), client, output).await,
            Self::List { name } => list(&name.unwrap_or_default(), &zone, client, output).await,
            Self::Revoke { name, id, holds } => {
                revoke(&name, id.unwrap_or_default(), holds, &zone, client, output).await
            }
        }
    }
}

impl NewCredential {
    /// With `grace`, it replaces the client's other credentials.
    async fn add(self, grace: Option<Duration>, client: &Client, output: Output) -> anyhow::Result<()> {
        let subjects = Subjects::read(client).await?;
        if grace.is_some()
            && !subjects.is_known(&self.name)
            && let Some(similar) = subjects.similar(&self.name)
        {
            bail!("{} is not known to this cluster; {}", self.name, did_you_mean(&similar));
        }
        let known = client.credentials(&self.name).await?.credentials;
        let is_valid = |credential: &&Credential| credential.state() == CredentialState::Valid;
        if let Some(file) = self.out.as_deref().filter(|file| file.exists()) {
            let id = token_profile::credential_in(file);
            let own = known.iter().find(|credential| Some(&credential.id) == id.as_ref());
            let own = own.with_context(|| {
                format!("{} exists, and has no token of {}: choose another file", file.display(), self.name)
            })?;
            if grace.is_none() && is_valid(&own) {
                return Ok(
                    output.print(&to_json(own), format!("{} has the profile {} already", self.name, file.display()))?
                );
            }
        }
        if grace.is_none() && self.out.is_some() && known.iter().any(|credential| is_valid(&credential)) {
            bail!(
                "{} exists already: choose another name, or give it a new token with `kvarter client rotate`",
                self.name
            );
        }
        let profile = self.out.as_deref().map(|file| TokenProfile::prepare(file, client)).transpose()?;
        let credential = match &profile {
            Some(profile) => Given::TokenSha256(profile.digest().into()),
            None => Given::CertificatePem(read_certificate(&self.certificate.unwrap_or_default())?),
        };
        let now = time::of(client.clock());
        let request = AddCredentialRequest {
            subject: self.name.clone(),
            credential: Some(credential),
            expire_time: self.valid.map(|valid| now.checked_add(valid)).transpose()?.map(time::to_message),
            replaces_after: grace.map(TryInto::try_into).transpose()?,
        };
        let (added, profile) = match (client.add_credential(request).await, profile) {
            // The old credentials may have ended, so the new token must not be lost.
            (Err(error @ ApiError::Unknown { .. }), Some(profile)) => {
                bail!(
                    "{error}\n  if `kvarter client list` shows a new token, it is in {}",
                    profile.keep_token()?.display()
                )
            }
            (added, profile) => (added?, profile),
        };
        let mut lines = vec![match profile {
            Some(profile) => {
                format!("{} has the token {}; its files are {}", self.name, added.id, profile.store()?.join(", "))
            }
            None => format!("{} may use the certificate {}", self.name, added.id),
        }];
        lines.extend(grace.map(|grace| {
            if grace.is_zero() {
                "its other tokens and certificates are revoked".to_owned()
            } else {
                format!("its other tokens and certificates end soon: see `kvarter client list {}`", self.name)
            }
        }));
        lines.extend(subjects.namesake(&self.name).map(namesake_note));
        if !subjects.has_role(&self.name) {
            lines.push(format!("it has no role yet: kvarter role grant ROLE {}", self.name));
        }
        Ok(output.print(&to_json(&added), lines.join("\n"))?)
    }
}

/// Only the certificate leaves this machine, also if the file has its key, too.
fn read_certificate(file: &Path) -> anyhow::Result<String> {
    const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
    const END: &str = "-----END CERTIFICATE-----";
    let text = read_pem_text(file)?;
    let content = text.split_once(BEGIN).and_then(|(_, rest)| rest.split_once(END));
    let (content, _) = content.with_context(|| format!("{} has no PEM certificate", file.display()))?;
    Ok(format!("{BEGIN}{content}{END}\n"))
}

async fn list(subject: &str, zone: &TimeZone, client: &Client, output: Output) -> anyhow::Result<()> {
    let listed = client.credentials(subject).await?;
    if output.is_json() {
        return Ok(listed.credentials.iter().try_for_each(|credential| output.json(&to_json(credential)))?);
    }
    if listed.credentials.is_empty() {
        let hint = hint(subject, &Subjects::read(client).await?);
        bail!("{subject} has no token, and no node has seen a certificate or a session of it; {hint}");
    }
    output.line(table(&listed.credentials, zone))?;
    if listed.credentials.iter().any(|credential| credential.needs_login) {
        output.line(NEEDS_LOGIN)?;
    }
    for node in listed.silent_nodes {
        output.line(format!("node {node} does not answer, so the uses that it has seen are missing"))?;
    }
    Ok(())
}

async fn revoke(
    subject: &str,
    id: String,
    holds: HoldsArgument,
    zone: &TimeZone,
    client: &Client,
    output: Output,
) -> anyhow::Result<()> {
    let subjects = Subjects::read(client).await?;
    let is_known = subjects.credentials_of(subject).next().is_some();
    let request = RevokeCredentialsRequest { subject: subject.to_owned(), id, holds: holds.choice().into() };
    let RevokeCredentialsResponse { revoked, holds: settled } = match client.revoke_credentials_and_holds(request).await
    {
        Err(error) if error.is_not_found() && !is_known => {
            bail!("{NONE_REVOKED}; {}", hint(subject, &subjects))
        }
        revoked => revoked?,
    };
    let mut lines = Vec::new();
    let namesake = subjects.namesake(subject);
    if !revoked.is_empty() {
        lines.push(table(&revoked, zone).to_string());
        lines.extend(namesake.map(namesake_note));
    } else if is_known {
        lines.push(format!("{subject}: nothing valid was left to revoke"));
        lines.extend(namesake.map(namesake_note));
    } else {
        lines.push(format!("{NONE_REVOKED}; {}", hint(subject, &subjects)));
        // It may be a stolen certificate that was never used.
        if subject.starts_with("client:") {
            lines.push(format!("if {subject} has a certificate that no node has seen, that is refused from now on"));
        }
    }
    lines.extend(holds.lines(settled.as_ref(), zone)?);
    let json = json!({
        "revoked": revoked.iter().map(to_json).collect::<Vec<_>>(),
        "known": is_known,
        "holds": holds::to_json(settled.as_ref()),
    });
    output.print(&json, lines.join("\n"))?;
    let is_locked_out = !revoked.is_empty() || (is_known && namesake.is_none());
    succeed_if(is_locked_out)
}

/// The next step for a subject without credentials.
fn hint(subject: &str, subjects: &Subjects) -> String {
    let similar = subjects.similar(subject);
    similar.as_deref().map_or_else(|| "check the name with `kvarter client list`".to_owned(), did_you_mean)
}

fn did_you_mean(subject: &str) -> String {
    format!("did you mean {}?", subject.strip_prefix("client:").unwrap_or(subject))
}

pub(crate) fn namesake_note(namesake: &str) -> String {
    format!("warning: {namesake} is another client, and has a valid credential; the names differ only in case")
}

fn table(credentials: &[Credential], zone: &TimeZone) -> Table {
    let show = |time: Option<Timestamp>| time.map_or_else(|| "-".to_owned(), |time| time::show_message(time, zone));
    let mut table = Table::new(&["SUBJECT", "TYPE", "ID", "STATE", "ENDS", "LAST USE", "FROM"]);
    for it in credentials {
        let subject = who(&it.subject, &it.subject_name);
        let id = if subjects::is_only_a_name(it) { "any" } else { &it.id };
        let state = if it.needs_login { "needs login" } else { state_name(it) };
        let [end, last_use] = [it.end_time, it.last_use_time].map(show);
        table.row([&subject, &type_name(it), &id, &state, &end, &last_use, &it.last_address]);
    }
    table
}

fn to_json(credential: &Credential) -> Json {
    json::fields!(credential: id, subject, subject_name, last_address, needs_login, made_by;
        "type": type_name(credential),
        "state": state_name(credential),
        "create_time": json::time(credential.create_time.as_ref()),
        "end_time": json::time(credential.end_time.as_ref()),
        "last_use_time": json::time(credential.last_use_time.as_ref()),
    )
}

pub(crate) fn type_name(credential: &Credential) -> &'static str {
    match credential.r#type() {
        CredentialType::Certificate => "certificate",
        CredentialType::Token => "token",
        CredentialType::Session => "session",
        CredentialType::Unspecified => "unknown",
    }
}

fn state_name(credential: &Credential) -> &'static str {
    match credential.state() {
        CredentialState::Valid => "valid",
        CredentialState::Expired => "expired",
        CredentialState::Revoked => "revoked",
        CredentialState::Unspecified => "unknown",
    }
}
