//! The work orders for bins that are damaged, or full and on no tour.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::waste::text;
use kvarter_control::kinds::waste_container::Status;
use kvarter_control::kinds::{WorkOrder, work_order};
use kvarter_control::{Scope, record_name};

use super::bin::Bin;
use super::town::Town;
use super::{ORDERS_MAX, Waste};
use crate::work_orders::{is_open, name_new_order, order_work, withdraw_work};

/// The names of this service's work orders begin with it.
const ORDER_PREFIX: &str = "waste-";

enum Need {
    Work(String),
    /// Nothing shows whether the bin still needs work, so an order stays as it is.
    Unknown,
    Nothing,
}

/// Opens work orders for bins that need people, and withdraws those that are not needed any more. Returns the number
/// of such bins, including those that wait because [`ORDERS_MAX`] orders are open, but not those whose order a
/// person has closed.
pub(super) fn keep(scope: &mut Scope<'_, Waste>, town: &Town<'_>, on_tours: &BTreeSet<u64>) -> usize {
    let mut unneeded = own_orders(scope);
    let open = unneeded.values().filter(|order| is_open(scope, order)).count();
    let mut room = ORDERS_MAX.saturating_sub(open);
    let mut needed = 0;
    for bin in &town.bins {
        let task = match need(bin, town.now_s, on_tours) {
            Need::Work(task) => task,
            Need::Unknown => {
                needed += usize::from(unneeded.remove(bin.twin.full_name()).is_some_and(|order| is_open(scope, order)));
                continue;
            }
            Need::Nothing => continue,
        };
        if let Some(order) = unneeded.remove(bin.twin.full_name()) {
            needed += usize::from(is_open(scope, order));
            order_work(scope, order, bin.twin, &task);
            continue;
        }
        needed += 1;
        if room > 0 {
            room -= 1;
            let order = name_new_order(scope, &record_name(&format!("{ORDER_PREFIX}{}", bin.twin.key())));
            order_work(scope, &order, bin.twin, &task);
        }
    }
    for order in unneeded.into_values() {
        withdraw_work(scope, order);
    }
    needed
}

/// The names of the orders that the service has not withdrawn, by bin. A person may have closed them.
fn own_orders<'a>(scope: &Scope<'a, Waste>) -> BTreeMap<String, &'a str> {
    let mut orders = scope.twins::<WorkOrder>();
    orders.retain(|order| order.name().starts_with(ORDER_PREFIX));
    orders.retain(|order| order.ordered(work_order::STATUS) == Some(work_order::Status::Open));
    let with_bin = orders.into_iter().filter_map(|order| Some((order.ordered(work_order::DEVICE)?, order.name())));
    with_bin.map(|(bin, order)| (scope.present_name(bin).to_owned(), order)).collect()
}

fn need(bin: &Bin<'_>, now_s: f64, on_tours: &BTreeSet<u64>) -> Need {
    let name = bin.twin.full_name();
    match bin.twin.status() {
        Some(Status::Dropped) => Need::Work(text::dropped(name)),
        Some(Status::Moved) => Need::Work(text::moved(name)),
        Some(Status::Vandalized) => Need::Work(text::vandalized(name)),
        Some(Status::Burning) if bin.level(now_s) < 1.0 => Need::Unknown,
        // The portal has made a work order for a bin that is inaccessible.
        _ if bin.is_inaccessible || on_tours.contains(&bin.id) => Need::Nothing,
        _ if bin.level(now_s) >= 1.0 && bin.is_doubted() => Need::Work(text::doubted(name)),
        _ if bin.level(now_s) >= 1.0 => Need::Work(text::full(name)),
        _ if bin.is_known => Need::Nothing,
        _ => Need::Unknown,
    }
}
