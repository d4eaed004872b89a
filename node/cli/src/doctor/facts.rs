//! What `kvarter doctor` asks of the cluster. It makes no call that would be denied, since denials fill the audit log.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_access::Permission;
use kvarter_api::v1::{ClusterStatus, Credential, RoleBinding};
use kvarter_api::{ApiError, Client};
use kvarter_edge::enrol::{RUNS_OTHERWISE, RUNS_WITHOUT_TABLE};
use kvarter_edge::plan::{Plan, PlannedPart, Right};
use kvarter_edge::record::records;
use kvarter_edge::served::ServedDevices;
use kvarter_kit::calendar::Calendar;
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::{ConnectionArguments, time};
use kvarter_records::kinds::{self, alarm, receiver};
use kvarter_records::{Kind as _, Record};

use super::Finding;
use super::Level::Unknown;
use super::profiles::{self, LocalProfile};
use super::texts::ListTexts;
use crate::cluster::parts::{self, PartRecord};
use crate::service::check::without_hand_back;

/// What the files on this machine say.
pub struct LocalFiles {
    /// `None`: there is no `edge.toml`.
    pub plan: anyhow::Result<Option<Plan>>,
    /// Where `plan` comes from.
    pub edge_file: PathBuf,
}

/// A fact, or why it could not be found out.
pub(super) type Known<T> = Result<T, Finding>;

pub(super) type ReceiverRecord = Record<'static, kinds::Receiver>;
pub(super) type ConnectorRecord = Record<'static, kinds::Connector>;

pub(super) struct Facts {
    pub(super) now: Timestamp,
    pub(super) status: ClusterStatus,
    /// Whether `status` has the complaints of the nodes.
    pub(super) sees_complaints: Known<()>,
    pub(super) bindings: Known<Vec<RoleBinding>>,
    pub(super) credentials: Known<Vec<Credential>>,
    pub(super) parts: Known<Vec<PartRecord>>,
    pub(super) connectors: Known<Vec<ConnectorRecord>>,
    pub(super) served: Known<ServedDevices>,
    pub(super) list_texts: Known<ListTexts>,
    /// The texts of the active alarms about the town as a whole.
    pub(super) town_alarms: Known<Vec<String>>,
    /// Without those that were removed.
    pub(super) receivers: Known<Vec<ReceiverRecord>>,
    /// The warning of `kvarter service check`, for the automatic services.
    pub(super) without_hand_back: Known<Option<String>>,
    pub(super) plan: Known<Option<Vec<PartInFile>>>,
    pub(super) profiles: Known<Vec<LocalProfile>>,
    /// DER. Empty if the node does not report it.
    pub(super) newest_authority: Known<Vec<u8>>,
}

pub(super) struct PartInFile {
    pub(super) name: String,
    pub(super) rights: Vec<Right>,
    /// Empty: all.
    pub(super) servers: Vec<String>,
    pub(super) settings_digest: String,
    /// Of the backup: its place and its key, as arguments of a command.
    pub(super) backup_arguments: Option<String>,
}

impl Facts {
    pub(super) async fn gather(
        client: &Client,
        connection: &ConnectionArguments,
        files: LocalFiles,
    ) -> Result<Self, ApiError> {
        let status = client.cluster_status().await?;
        let caller = client.caller().await?;
        let need = |permission: Permission, role: &str| -> Known<()> {
            if kvarter_kit::holds_everywhere(&caller, permission.name()) {
                return Ok(());
            }
            let subject = &caller.subject;
            Err(Unknown.of(format!("{subject} may not check this\n  kvarter role grant {role} {subject}")))
        };
        let may_read = need(Permission::Read, "reader");
        let may_audit = need(Permission::Audit, "auditor");
        let (bindings, credentials, parts, connectors, served, receivers, without_hand_back) = tokio::join!(
            ask(&may_audit, Box::pin(client.bindings(""))),
            ask(&may_audit, Box::pin(client.credentials(""))),
            ask(&may_read, Box::pin(parts::read(client))),
            ask(&may_read, Box::pin(read_connectors(client))),
            ask(&may_read, Box::pin(served_devices(client))),
            ask(&may_read, Box::pin(read_receivers(client))),
            ask(&may_read, Box::pin(without_hand_back(client))),
        );
        let list_texts = ask(&may_read, Box::pin(ListTexts::read(client))).await;
        let town_alarms = ask(&may_read, Box::pin(read_town_alarms(client))).await;
        let profiles = Box::pin(profiles::read(client, &status, connection, &files)).await;
        let parts_in_file = |plan: Plan| plan.parts.iter().map(PartInFile::of).collect();
        Ok(Self {
            now: Calendar::of(&status).now,
            status,
            sees_complaints: may_read,
            bindings,
            newest_authority: credentials
                .as_ref()
                .map(|listed| listed.newest_authority.to_vec())
                .map_err(Finding::clone),
            credentials: credentials.map(|listed| listed.credentials),
            parts,
            connectors,
            served,
            list_texts,
            town_alarms,
            receivers,
            without_hand_back,
            plan: files.plan.map(|plan| plan.map(parts_in_file)).map_err(unknown),
            profiles: profiles.map_err(unknown),
        })
    }

    /// `None` without a file that could be read.
    pub(super) fn parts_in_file(&self) -> Option<&[PartInFile]> {
        self.plan.as_ref().ok()?.as_deref()
    }

    /// How the part `name` differs from the file, if it runs.
    pub(super) fn difference(&self, name: &str) -> Option<&'static str> {
        let record = self.parts.as_ref().ok()?.iter().find(|part| part.part_name() == name)?;
        let digest = record.running_digest(self.now)?;
        match self.parts_in_file()?.iter().find(|part| part.name == name) {
            Some(part) => (part.settings_digest != digest).then_some(RUNS_OTHERWISE),
            None => Some(RUNS_WITHOUT_TABLE),
        }
    }

    /// The place and the key of the backups, as arguments of a command.
    pub(super) fn backup_arguments(&self) -> &str {
        let in_file = self.parts_in_file().unwrap_or_default();
        in_file.iter().find_map(|part| part.backup_arguments.as_deref()).unwrap_or("PLACE --key-file FILE")
    }

    /// In the city's time zone.
    pub(super) fn show(&self, time: Timestamp) -> String {
        time::show(time, &TimeZone::get(&self.status.time_zone).unwrap_or(TimeZone::UTC))
    }
}

impl PartInFile {
    fn of(part: &PlannedPart) -> Self {
        Self {
            name: part.settings.name.clone(),
            rights: part.rights(),
            servers: part.servers.clone(),
            settings_digest: part.settings_digest.clone(),
            backup_arguments: backup_arguments(&part.settings.table).filter(|_| part.sort.table == "backup"),
        }
    }
}

/// Relative paths start at the working directory, which is that of the file by now.
pub(super) fn backup_arguments(table: &toml::Table) -> Option<String> {
    let path_at = |key: &str| {
        let text = table.get(key)?.as_str()?;
        let absolute = std::path::absolute(text).ok().filter(|_| !text.contains("://"));
        Some(absolute.map_or_else(|| text.to_owned(), |path| path.display().to_string()))
    };
    let key = path_at("key_file").map(|file| format!(" --key-file {file}")).unwrap_or_default();
    Some(format!("{}{key}", path_at("place")?))
}

/// Makes the `call` if it is `allowed`.
async fn ask<T, E: Into<anyhow::Error>>(allowed: &Known<()>, call: impl Future<Output = Result<T, E>>) -> Known<T> {
    allowed.clone()?;
    call.await.map_err(|error| unknown(error.into()))
}

pub(super) fn unknown(error: anyhow::Error) -> Finding {
    // Doctor only reads, so advice about changes does not apply.
    if let Some(ApiError::NotApplied { message, .. } | ApiError::Unknown { message, .. }) =
        error.downcast_ref::<ApiError>()
    {
        return Unknown.of(format!("could not be checked: {message}"));
    }
    Unknown.of(format!("{:#}", explained_if_of_a_call(error)))
}

async fn read_connectors(client: &Client) -> Result<Vec<ConnectorRecord>, ApiError> {
    Ok(parts::connector_twins(client).await?.into_iter().map(ConnectorRecord::owning).collect())
}

async fn read_town_alarms(client: &Client) -> Result<Vec<String>, ApiError> {
    let all = records(client, kinds::Alarm::NAME).await?.into_iter().map(Record::<kinds::Alarm>::owning);
    let active = all.filter(|record| record.is(alarm::STATUS, alarm::Status::Active));
    Ok(active.map(|record| record.text(alarm::DESCRIPTION).to_owned()).collect())
}

async fn read_receivers(client: &Client) -> Result<Vec<ReceiverRecord>, ApiError> {
    let all = records(client, kinds::Receiver::NAME).await?.into_iter().map(ReceiverRecord::owning);
    Ok(all.filter(|record| !record.is(receiver::STATUS, receiver::Status::Removed)).collect())
}

async fn served_devices(client: &Client) -> Result<ServedDevices, ApiError> {
    let mut served = ServedDevices::read(client).await?;
    served.eui_owners.look_up(client, &BTreeSet::new()).await?;
    Ok(served)
}
