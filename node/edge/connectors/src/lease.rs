//! The lease that allows this process to write as the connector. The supervisor grants and withdraws it.

use tokio::sync::watch;

/// The right to write to the cluster as this connector, which only one server has at a time. A connector that runs
/// standalone, or on every server, always has it.
pub(crate) struct Lease(pub(crate) watch::Receiver<bool>);

impl Lease {
    pub(crate) fn is_held(&self) -> bool {
        *self.0.borrow()
    }

    pub(crate) async fn held(&self) {
        self.wait_for(true).await;
    }

    pub(crate) async fn lost(&self) {
        self.wait_for(false).await;
    }

    async fn wait_for(&self, is_held: bool) {
        let can_change = self.0.clone().wait_for(|held| *held == is_held).await.is_ok();
        if !can_change {
            std::future::pending::<()>().await;
        }
    }
}
