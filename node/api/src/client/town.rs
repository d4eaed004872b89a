//! Keeps a client to one town, and notices when that town has been restored.

use tokio::sync::watch;
use tonic::metadata::MetadataMap;

use super::Client;
use crate::error::ApiError;
use crate::v1::ErrorReason;
use crate::{CLUSTER_KEY, TOWN_KEY};

/// Texts are empty while they are not known.
#[derive(Default)]
pub(super) struct Town {
    id: watch::Sender<String>,
    cluster: watch::Sender<String>,
    /// The message of the latest refusal by another town.
    refusal: watch::Sender<String>,
}

impl Client {
    /// From now on, nodes of another town refuse the calls of this client and its clones with `OTHER_TOWN`, which counts
    /// as an outage. `town` is from [`ClusterStatus::town_id`](crate::v1::ClusterStatus::town_id).
    pub fn keep_to_town(&self, town: &str) {
        self.shared.town.id.send_replace(town.to_owned());
    }

    /// Waits until a node of another town refuses a call or a stream, and returns its message.
    pub async fn refusal_by_other_town(&self) -> String {
        let mut refusals = self.shared.town.refusal.subscribe();
        refusals.changed().await.expect("the sender is in `self`");
        refusals.borrow().clone()
    }

    /// The id of the cluster that has answered last. It changes with a restore. Empty before the first answer.
    pub fn cluster_id(&self) -> String {
        self.shared.town.cluster.borrow().clone()
    }

    pub(super) fn town(&self) -> String {
        self.shared.town.id.borrow().clone()
    }

    pub(crate) fn name_town(&self, request: &mut MetadataMap) {
        let town = self.shared.town.id.borrow();
        if !town.is_empty() {
            // No town has an id that is not ASCII, and none has the substitute.
            request.insert(TOWN_KEY, town.parse().unwrap_or_else(|_| "invalid".parse().expect("ASCII")));
        }
    }

    pub(crate) fn note_cluster(&self, response: &MetadataMap) {
        let Some(cluster) = response.get(CLUSTER_KEY).and_then(|id| id.to_str().ok()) else { return };
        if *self.shared.town.cluster.borrow() != cluster {
            self.shared.town.cluster.send_replace(cluster.to_owned());
        }
    }

    pub(super) fn note_refusal(&self, error: &ApiError) {
        if let ApiError::NotApplied { reason: Some(ErrorReason::OtherTown), message, .. } = error {
            self.shared.town.refusal.send_replace(message.clone());
        }
    }
}
