//! OrderService: starts, lists, halts and undoes orders. An order is a durable job that sends one command to many
//! devices, in waves.
//!
//! `plan` validates a caller's request, `checkpoint` is an order's state machine without I/O, `records` stores that
//! state, and `runner` carries orders out on the node that leads the shard with their records.

mod checkpoint;
mod plan;
mod records;
mod runner;

use kvarter_access::{Identity, Permission};
use kvarter_actors::CITY;
use kvarter_api::v1::order_service_server::OrderService;
use kvarter_api::v1::{
    GetOrderRequest, HaltOrderRequest, ListOrdersRequest, ListOrdersResponse, Order, OrderPreview, PreviewOrderRequest,
    StartOrderRequest, UndoOrderRequest,
};
use kvarter_conventions::{CommandId, DeviceName};
use prost::Message as _;
use tonic::{Request, Response, Status};
use xxhash_rust::xxh3::xxh3_64;

use self::checkpoint::Checkpoint;
use self::records::Record;
pub(super) use self::records::Records;
pub(super) use self::runner::Runner;
use crate::api::caller::Caller;
use crate::api::{name, status};

/// Maximum number of unfinished orders (bulk commands). One node runs all of them, and has to watch a group of commands
/// for each.
const ACTIVE_MAX: usize = 32;
/// Maximum number of stored orders (bulk commands). Their records count towards the twin limit of the district `city`,
/// which also needs space for alarms.
const KEPT_MAX: usize = 2_000;

const PAGE_SIZE_DEFAULT: u32 = 50;
const PAGE_SIZE_MAX: u32 = 500;

/// Implements OrderService. The records of orders are read and written with unrestricted rights, so each method must
/// check the caller's rights itself.
pub(super) struct Orders(pub(super) Records);

#[tonic::async_trait]
impl OrderService for Orders {
    async fn preview_order(&self, request: Request<PreviewOrderRequest>) -> Result<Response<OrderPreview>, Status> {
        let (caller, request) = Caller::of(request)?;
        let selected = plan::select(&caller, request.plan.unwrap_or_default()).await?;
        Ok(Response::new(selected.preview))
    }

    async fn start_order(&self, request: Request<StartOrderRequest>) -> Result<Response<Order>, Status> {
        let (caller, request) = Caller::of(request)?;
        let name = name_of(caller.identity(), &request.request_id)?;
        let plan = request.plan.unwrap_or_default();
        let digest = xxh3_64(&plan.encode_to_vec());
        let record = if let Some(record) = self.0.read(&name).await? {
            record
        } else {
            let selected = plan::select(&caller, plan).await?;
            if selected.preview.device_count == 0 {
                return Err(status::not_found("no device that you may read matches the order"));
            }
            self.check_capacity().await?;
            let (author, now_us) = (caller.identity(), caller.access().now_us());
            let checkpoint = Checkpoint::new(&name, selected.preview, selected.listed, author, digest, now_us);
            self.0.create(&name, selected.labels, &checkpoint).await?
        };
        if record.checkpoint.digest != digest || !is_author(&caller, &record) {
            return Err(status::invalid("request_id", "it was used for another order: choose a new one"));
        }
        Ok(Response::new(to_public(&caller, record)))
    }

    async fn get_order(&self, request: Request<GetOrderRequest>) -> Result<Response<Order>, Status> {
        let (caller, request) = Caller::of(request)?;
        let record = self.readable(&caller, &request.name).await?;
        Ok(Response::new(to_public(&caller, record)))
    }

    async fn list_orders(&self, request: Request<ListOrdersRequest>) -> Result<Response<ListOrdersResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let size = status::checked_size("page_size", request.page_size, PAGE_SIZE_DEFAULT, PAGE_SIZE_MAX)?;
        let first = match request.page_token.as_str() {
            "" => u32::MAX,
            token => token.parse().map_err(|_unknown| status::invalid("page_token", "it is not from this method"))?,
        };
        let newest_first = self.0.all().await?.into_iter().rev();
        let mut records = newest_first.filter(|it| it.number <= first && may(&caller, Permission::Read, it));
        let orders = records.by_ref().take(size as usize).map(|record| to_public(&caller, record)).collect();
        let next_page_token = records.next().map(|record| record.number.to_string()).unwrap_or_default();
        Ok(Response::new(ListOrdersResponse { orders, next_page_token }))
    }

    async fn halt_order(&self, request: Request<HaltOrderRequest>) -> Result<Response<Order>, Status> {
        let (caller, request) = Caller::of(request)?;
        let record = self.steerable(&caller, &request.name).await?;
        let now_us = caller.access().now_us();
        let record = self.0.update(record, |checkpoint| checkpoint.halt(&caller.identity().subject, now_us)).await?;
        Ok(Response::new(to_public(&caller, record)))
    }

    async fn undo_order(&self, request: Request<UndoOrderRequest>) -> Result<Response<Order>, Status> {
        let (caller, request) = Caller::of(request)?;
        let record = self.steerable(&caller, &request.name).await?;
        if !record.checkpoint.order.undoable {
            return Err(status::invalid("name", "the order's command sets no attribute, so nothing can be restored"));
        }
        let now_us = caller.access().now_us();
        let record = self.0.update(record, |checkpoint| checkpoint.undo(caller.identity(), now_us)).await?;
        Ok(Response::new(to_public(&caller, record)))
    }
}

impl Orders {
    /// Reads the order (a bulk command) called `name`. An order that the caller may not read gives the same error as
    /// one that does not exist.
    async fn readable(&self, caller: &Caller, name: &str) -> Result<Record, Status> {
        let name = name::parse_device(name, "name")?;
        match self.0.read(&name).await? {
            Some(record) if may(caller, Permission::Read, &record) => Ok(record),
            Some(_) => Err(status::as_denial(no_order(&name))),
            None => Err(no_order(&name)),
        }
    }

    async fn steerable(&self, caller: &Caller, name: &str) -> Result<Record, Status> {
        let record = self.readable(caller, name).await?;
        if may_steer(caller, &record) {
            return Ok(record);
        }
        Err(status::forbidden(
            "to halt or undo the order of somebody else, you need `steer` for all of its devices, as an operator or admin",
        ))
    }

    /// Checks the limits on the numbers of running and of stored orders (bulk commands). Concurrent calls may all pass,
    /// so the limits can be exceeded slightly.
    async fn check_capacity(&self) -> Result<(), Status> {
        let records = self.0.all().await?;
        if records.iter().filter(|record| !record.checkpoint.order.has_ended()).count() >= ACTIVE_MAX {
            return Err(status::limit(format!("{ACTIVE_MAX} orders are running: wait for one to end, or halt one")));
        }
        if records.len() >= KEPT_MAX {
            let text = format!("the cluster keeps {KEPT_MAX} orders: use `kvarter command send-all` until some expire");
            return Err(status::limit(text));
        }
        Ok(())
    }
}

/// Derives the name of an order (a bulk command) from its author and request id. A repeated call gets the same name on
/// every node, and different authors get different names.
fn name_of(author: &Identity, request_id: &str) -> Result<DeviceName, Status> {
    let key = CommandId::parse(request_id);
    let key = key.ok_or_else(|| status::invalid("request_id", "it is not `[A-Za-z0-9-]{1,64}`"))?;
    let id = xxh3_64(format!("{}/{key}", author.subject).as_bytes()) >> 16;
    Ok(DeviceName::new(CITY, &format!("order-{id:012x}")).expect("letters and digits"))
}

fn no_order(name: &DeviceName) -> Status {
    status::not_found(format!("there is no order `{}`", name.short()))
}

fn is_author(caller: &Caller, record: &Record) -> bool {
    record.checkpoint.order.author == caller.identity().subject
}

/// Whether the caller has `permission` for the order (a bulk command). For the order's author, having the permission in
/// any scope is enough, since the order may span several of the author's scopes.
fn may(caller: &Caller, permission: Permission, record: &Record) -> bool {
    caller.rights().allows(permission, record.access_target())
        || is_author(caller, record) && caller.rights().allows_somewhere(permission)
}

/// Whether the caller may halt or undo the order (a bulk command). A caller with the role `vendor` may do that only for
/// its own orders.
fn may_steer(caller: &Caller, record: &Record) -> bool {
    let is_vendor = caller.rights().hold_max(record.access_target()).is_some();
    may(caller, Permission::Steer, record) && (!is_vendor || is_author(caller, record))
}

fn to_public(caller: &Caller, record: Record) -> Order {
    Order { steerable: may_steer(caller, &record), ..record.checkpoint.into_order() }
}
