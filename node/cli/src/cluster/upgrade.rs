//! `kvarter cluster upgrade`: holds the cluster's version during an upgrade, and finishes the upgrade.

use kvarter_api::Client;
use kvarter_api::v1::FinishUpgradeResponse;
use kvarter_kit::output::Output;
use serde_json::json;

use crate::call::Call;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum UpgradeCommand {
    /// Hold the cluster's version, so that upgraded nodes can return to their present program
    #[command(after_help = "\
Examples:
  kvarter cluster upgrade hold           then upgrade the nodes, one after the other

Run it before you upgrade the first node. The hold survives restarts and rollbacks. \
Features that need a higher version are refused until `kvarter cluster upgrade finish`.")]
    Hold,
    /// End the hold, so that the cluster's version can rise; programs that lack the new version are then refused
    #[command(after_help = "\
Examples:
  kvarter cluster status                 all nodes should have the new RELEASE
  kvarter cluster upgrade finish

If a node is down or has an older program, the version rises as soon as that node runs the new one.")]
    Finish,
}

impl Call for UpgradeCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Hold => {
                client.hold_upgrade().await?;
                let version = client.cluster_status().await?.cluster_version;
                let text = format!("the cluster's version is held at {version} until `kvarter cluster upgrade finish`");
                Ok(output.print(&json!({ "upgrade_held": true }), text)?)
            }
            Self::Finish => {
                let FinishUpgradeResponse { cluster_version, cluster_version_max } = client.finish_upgrade().await?;
                let text = if cluster_version < cluster_version_max {
                    format!(
                        "the hold has ended: the cluster's version rises from {cluster_version} to \
                         {cluster_version_max} once all nodes answer and run the new program"
                    )
                } else {
                    format!("the upgrade is finished: the cluster has version {cluster_version}")
                };
                Ok(output.print(&json!({ "upgrade_held": false, "cluster_version": cluster_version }), text)?)
            }
        }
    }
}
