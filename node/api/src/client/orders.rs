//! Orders: commands to many devices, which the cluster carries out.

use kvarter_conventions::DeviceName;

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    GetOrderRequest, HaltOrderRequest, ListOrdersRequest, ListOrdersResponse, Order, OrderPlan, OrderPreview,
    OrderState, PreviewOrderRequest, StartOrderRequest, UndoOrderRequest,
};

impl Client {
    /// Checks a plan, and returns the devices that it selects now. Changes nothing.
    pub async fn preview_order(&self, plan: OrderPlan) -> Result<OrderPreview, ApiError> {
        self.call(None, PreviewOrderRequest { plan: Some(plan) }).await
    }

    /// Stores an order, and returns before its first wave. Retried automatically: the client sets an empty
    /// `request_id` first, so that a repeat is the same order.
    pub async fn start_order(&self, mut request: StartOrderRequest) -> Result<Order, ApiError> {
        if request.request_id.is_empty() {
            request.request_id = self.entropy().id();
        }
        self.call(None, request).await
    }

    pub async fn order(&self, name: &DeviceName) -> Result<Order, ApiError> {
        self.call(Some(name.district()), GetOrderRequest { name: name.to_string() }).await
    }

    /// One page of orders, the newest first.
    pub async fn order_page(&self, request: ListOrdersRequest) -> Result<ListOrdersResponse, ApiError> {
        self.call(None, request).await
    }

    /// Lets no further wave begin. The values that the order has set stay.
    pub async fn halt_order(&self, name: &DeviceName) -> Result<Order, ApiError> {
        self.call(Some(name.district()), HaltOrderRequest { name: name.to_string() }).await
    }

    /// Halts the order and restores what it has replaced. Returns before the first device is restored.
    pub async fn undo_order(&self, name: &DeviceName) -> Result<Order, ApiError> {
        self.call(Some(name.district()), UndoOrderRequest { name: name.to_string() }).await
    }
}

impl Order {
    /// Whether the cluster has nothing more to do for it, unless it is undone.
    pub fn has_ended(&self) -> bool {
        matches!(self.state(), OrderState::Completed | OrderState::Halted | OrderState::Undone)
    }
}
