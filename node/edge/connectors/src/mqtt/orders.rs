//! Drives the outbox with three tasks: accepting commands and desired values, publishing, and answering the cluster.
//! None waits for another, so devices can be returned to local control while the cluster is unreachable, and messages
//! are kept while the broker is unreachable.
//!
//! A command succeeds, and a return to local control is confirmed to the cluster, when the broker has acknowledged its
//! message.

use std::cell::RefCell;

use kvarter_api::ApiError;
use tokio::sync::{Notify, mpsc};
use tokio::time::sleep_until;

use super::outbox::{Outbox, Turn};
use super::packet::Outgoing;
use crate::connector::Order;
use crate::directory::Directory;
use crate::lease::Lease;
use crate::mapping::Mapping;

/// Maximum number of published messages that wait for the broker's acknowledgement.
pub(super) const IN_FLIGHT_MAX: u16 = 256;

pub(super) struct Publisher<'a> {
    directory: &'a Directory<'a>,
    outbox: RefCell<Outbox<'a>>,
    has_changed: Notify,
    has_answers: Notify,
}

impl<'a> Publisher<'a> {
    pub(super) fn new(mapping: &'a Mapping, directory: &'a Directory<'a>) -> Self {
        let outbox = RefCell::new(Outbox::new(mapping, directory));
        Self { directory, outbox, has_changed: Notify::new(), has_answers: Notify::new() }
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut Outbox<'a>)) {
        change(&mut self.outbox.borrow_mut());
        self.has_changed.notify_one();
        self.has_answers.notify_one();
    }

    pub(super) fn has_recipients(&self) -> bool {
        self.outbox.borrow().has_recipients()
    }

    /// Handles the broker's acknowledgement of a message.
    pub(super) fn acknowledge(&self, id: u16, code: u8) {
        self.change(|outbox| outbox.settle(id, code));
    }

    pub(super) async fn take_orders(&self, orders: &mut mpsc::Receiver<Order>) -> ! {
        while let Some(order) = orders.recv().await {
            self.change(|outbox| outbox.accept(order.delivery, order.trace));
        }
        std::future::pending().await
    }

    pub(super) async fn follow(&self, lease: &Lease) -> ! {
        loop {
            lease.lost().await;
            self.change(|outbox| outbox.withholds_commands = true);
            lease.held().await;
            self.change(|outbox| outbox.withholds_commands = false);
        }
    }

    /// Publishes the outbox on one connection. The broker accepts at most `receive_maximum` unacknowledged messages.
    pub(super) async fn publish(&self, outgoing: &mpsc::Sender<Outgoing>, receive_maximum: u16) -> anyhow::Result<!> {
        loop {
            self.directory.freeze_guard.wait_until_checked().await;
            let turn = self.outbox.borrow_mut().next_turn(receive_maximum.min(IN_FLIGHT_MAX));
            self.has_answers.notify_one();
            match turn {
                Turn::Publish(packet) => outgoing.send(packet).await?,
                Turn::Wait(Some(end)) => tokio::select! {
                    () = self.has_changed.notified() => {}
                    () = sleep_until(end) => {}
                },
                Turn::Wait(None) => self.has_changed.notified().await,
            }
        }
    }

    pub(super) async fn keep_answering(&self) -> Result<!, ApiError> {
        loop {
            self.answer().await?;
            self.has_answers.notified().await;
        }
    }

    /// Sends the pending command results to the cluster.
    pub(super) async fn answer(&self) -> Result<(), ApiError> {
        loop {
            let next = self.outbox.borrow_mut().next_result();
            let Some((command, result)) = next else { return Ok(()) };
            self.directory.gateway.complete(&command, result).await?;
        }
    }
}
