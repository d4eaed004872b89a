//! `kvarter confirm-backup-key`: tells the cluster that the key of its backups has a copy outside of the servers.

use std::path::PathBuf;
use std::process::ExitCode;

use kvarter_kit::ConnectionArguments;
use kvarter_server::backup::Vault;
use serde_json::json;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Example:
  kvarter confirm-backup-key /media/safe/backup.key

Nothing can be restored without the key, so each key that a backup uses raises an alarm until an admin has confirmed a \
copy. The command fails if no backup has used the key in FILE. It sends the cluster only a digest of the key.")]
pub(crate) struct ConfirmKeyArguments {
    /// The copy of the key that you keep apart from the servers and the backups
    #[arg(value_name = "FILE")]
    copy: PathBuf,
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl ConfirmKeyArguments {
    pub(crate) fn run(self) -> anyhow::Result<ExitCode> {
        // A vault in memory reads the key, and creates no directory.
        let vault = Vault::open("memory:///", Some(&self.copy))?;
        let key_id = vault.key_id().unwrap_or_default();
        kvarter_cli::with_client(&self.connection, self.json, async |client, output| {
            client.confirm_backup_key(key_id.to_owned()).await?;
            output.print(&json!({ "key_id": key_id }), "the copy matches the key of the backups, and is confirmed")?;
            Ok(ExitCode::SUCCESS)
        })
    }
}
