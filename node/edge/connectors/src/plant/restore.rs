//! Keeps orders away from addresses that a restore of the cluster has outdated. Pure.
//!
//! A restore returns the devices' addresses to those in the backup, and a person may correct them before confirming it.
//! The cluster sends its orders right after that confirmation, while the connector lists its devices only every few
//! seconds. So the orders wait here until the connector has listed the devices again.

use crate::connector::ORDERS_MAX;

pub(super) struct WaitingOrders<T> {
    /// The [`super::roster::Listing::confirmed_cluster`] of the last listing.
    listed_cluster: Option<String>,
    orders: Vec<T>,
    /// Whether one of the `orders` waits for its cluster, so that all later ones must wait behind it.
    is_blocked: bool,
}

impl<T> WaitingOrders<T> {
    pub(super) fn new() -> Self {
        Self { listed_cluster: None, orders: Vec::new(), is_blocked: false }
    }

    pub(super) fn is_full(&self) -> bool {
        self.orders.len() >= ORDERS_MAX
    }

    /// Returns whether a new order must wait. `cluster` is the id of the cluster that answers now.
    pub(super) fn must_wait(&self, cluster: &str) -> bool {
        self.listed_cluster.as_deref() != Some(cluster) || self.is_blocked
    }

    pub(super) fn push(&mut self, order: T) {
        self.orders.push(order);
        self.is_blocked = true;
    }

    /// Keeps a command for a device that is attached but not listed yet. It delays no other order.
    pub(super) fn push_early(&mut self, command: T) {
        self.orders.push(command);
    }

    /// Records a new listing, and returns the waiting orders, oldest first. The caller treats them like new ones.
    pub(super) fn on_listing(&mut self, confirmed_cluster: Option<String>) -> Vec<T> {
        self.listed_cluster = confirmed_cluster;
        self.is_blocked = false;
        std::mem::take(&mut self.orders)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_orders_of_a_restored_cluster_wait_for_a_listing_of_that_cluster() {
        let mut waiting = WaitingOrders::new();
        waiting.on_listing(Some("original".to_owned()));
        assert!(!waiting.must_wait("original"));
        assert!(waiting.must_wait("restored"));
        waiting.push("hold");
        assert!(waiting.must_wait("original"), "no order overtakes another");
        waiting.push("release");
        assert_eq!(waiting.on_listing(Some("restored".to_owned())), ["hold", "release"]);
        assert!(!waiting.must_wait("restored"));
    }

    #[test]
    fn a_command_for_a_device_that_is_not_listed_yet_waits_without_delaying_others() {
        let mut waiting = WaitingOrders::new();
        waiting.on_listing(Some("town".to_owned()));
        waiting.push_early("start");
        assert!(!waiting.must_wait("town"));
        assert_eq!(waiting.on_listing(Some("town".to_owned())), ["start"]);
    }

    #[test]
    fn a_connector_that_starts_during_a_restore_steers_only_after_a_listing_that_follows_the_confirmation() {
        let mut waiting = WaitingOrders::<()>::new();
        assert!(waiting.must_wait("restored"));
        waiting.on_listing(None);
        assert!(waiting.must_wait("restored"));
        waiting.on_listing(Some("restored".to_owned()));
        assert!(!waiting.must_wait("restored"));
    }
}
