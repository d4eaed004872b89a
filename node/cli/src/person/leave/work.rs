//! Lists a colleague's holds, schedules, duties and running orders, with the commands that reassign them.

use std::collections::BTreeSet;

use jiff::ZonedDateTime;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_api::v1::{DesiredValue, OrderState, Rota, RotaSwap, Twin};
use kvarter_conventions::addresses::split_receiver;
use kvarter_conventions::last_part;
use kvarter_import::value;
use kvarter_records::Record;
use kvarter_records::kinds::{self, receiver, work_order};
use kvarter_records::work_order::is_closed;

use super::colleague::Colleague;
use super::holdings::Holdings;
use super::inventory::{Inventory, ItemSort};
use crate::twin::hold_text;

/// `successor` is the name to which the commands assign work orders.
pub(super) fn list(
    colleague: &Colleague,
    holdings: &Holdings,
    successor: &str,
    now: &ZonedDateTime,
    inventory: &mut Inventory,
) {
    holds(holdings, now.time_zone(), inventory);
    schedules(colleague, holdings, inventory);
    on_call(colleague, holdings, now.date(), inventory);
    work_orders(colleague, holdings, successor, inventory);
    for order in &holdings.orders {
        if order.state() == OrderState::Running && colleague.subjects.contains(&order.author) {
            let id = last_part(&order.name);
            let description = format!("the running order {id}, which halts before its next wave; its values stay:");
            inventory.add_with_command(ItemSort::Order, id, description, &["order", "show", id]);
        }
    }
}

/// A receiver of alarms, as its record describes it.
pub(super) struct OnCall {
    /// The name by which rotas know it.
    pub(super) name: String,
    /// Empty for a webhook, if the caller may not read it, and if it is not stored.
    pub(super) address: String,
    is_removed: bool,
}

impl OnCall {
    /// Releases before 0.3.0 stored the address with the name, as `NAME (ADDRESS)`.
    pub(super) fn of(twin: &Twin) -> Self {
        let record = Record::<kinds::Receiver>::of(twin);
        let (name, address) = split_receiver(record.text(receiver::RECEIVER));
        let address = address.unwrap_or_else(|| record.text(receiver::ADDRESS));
        let is_removed = record.is(receiver::STATUS, receiver::Status::Removed);
        Self { name: name.to_owned(), address: address.to_owned(), is_removed }
    }

    pub(super) fn belongs_to(&self, colleague: &Colleague) -> bool {
        colleague.is_named(&self.name) || colleague.is_named(&self.address)
    }
}

fn holds(holdings: &Holdings, zone: &TimeZone, inventory: &mut Inventory) {
    let describe = |hold: &DesiredValue| {
        format!("{} {}", hold.attribute, hold_text(hold, &value::display(hold.value.as_ref()), zone))
    };
    for ((device, subject), held) in &holdings.holds {
        let held: Vec<_> = held.iter().map(describe).collect();
        let description = format!("the hold on {device}: {}", held.join("; "));
        inventory.add_with_command(
            ItemSort::Hold,
            device,
            description,
            &["twin", "take-over", device, "--from", subject],
        );
    }
}

fn schedules(colleague: &Colleague, holdings: &Holdings, inventory: &mut Inventory) {
    let mut without_author = Vec::new();
    for (name, author) in &holdings.schedules {
        match author {
            Some(author) if colleague.subjects.contains(author) => {
                let description = format!("the schedule {name}, which they stored last");
                inventory.add_with_command(ItemSort::Schedule, name, description, &["schedule", "take-over", name]);
            }
            Some(_) => {}
            None => without_author.push(name.as_str()),
        }
    }
    if !without_author.is_empty() {
        inventory.notes.push(format!(
            "the audit log does not say who stored the schedules {}: `kvarter schedule take-over` gives each an author",
            without_author.join(", ")
        ));
    }
}

/// Lists receivers before rotas, in the order in which they must be changed. A rota skips a receiver that has left
/// `edge.toml`, while a receiver that has only left its rotas is no longer limited by their shifts and selections.
fn on_call(colleague: &Colleague, holdings: &Holdings, today: Date, inventory: &mut Inventory) {
    let receivers: Vec<OnCall> = holdings.receivers.iter().map(OnCall::of).collect();
    // Removed receivers count too, since rotas may still have their names.
    let (own, others): (Vec<&OnCall>, Vec<&OnCall>) = receivers.iter().partition(|it| it.belongs_to(colleague));
    // A receiver that also mails other people stays in its rotas. Only the colleague's address has to go.
    let is_shared = |name: &str| others.iter().any(|other| other.name == name && !other.is_removed);
    let is_theirs = |name: &str| colleague.is_named(name) || own.iter().any(|it| it.name == name) && !is_shared(name);
    let served: BTreeSet<&str> = own.iter().filter(|it| !it.is_removed).map(|it| it.name.as_str()).collect();
    for name in served {
        let advice = removal_advice(name, &holdings.rotas, &is_theirs);
        inventory.add(ItemSort::Duty, name, format!("the receiver {name}, which still gets alarms: {advice}"));
    }
    for rota in &holdings.rotas {
        rota_duties(rota, &is_theirs, today, inventory);
    }
    let without_address = others.iter().filter(|it| it.address.is_empty() && !it.name.is_empty() && !it.is_removed);
    let without_address: BTreeSet<&str> = without_address.map(|it| it.name.as_str()).collect();
    if own.is_empty() && !without_address.is_empty() {
        inventory.notes.push(format!(
            "no mail address is known for the receivers {}: if one of them is this person, add its name with --also",
            Vec::from_iter(without_address).join(", ")
        ));
    }
}

/// How to stop the alarms of the receiver `name`, so that somebody else gets those of its weeks.
fn removal_advice(name: &str, rotas: &[Rota], is_theirs: &impl Fn(&str) -> bool) -> String {
    const REMOVAL: &str = "remove it from edge.toml, and reload that";
    const ORDER: &str = "do so before you take it out of a rota, because a receiver in no rota gets alarms at all \
        times, while a rota passes the alarms of a removed receiver to the next one";
    if !is_theirs(name) {
        return "remove their address from edge.toml, and reload that".to_owned();
    }
    let its_rotas: Vec<&Rota> = rotas.iter().filter(|rota| rota.receivers.iter().any(|it| it == name)).collect();
    if its_rotas.is_empty() {
        return REMOVAL.to_owned();
    }
    let without_others = its_rotas.iter().filter(|rota| rota.receivers.iter().all(|it| is_theirs(it)));
    let without_others: Vec<&str> = without_others.map(|rota| rota.name.as_str()).collect();
    if without_others.is_empty() {
        return format!("{REMOVAL}; {ORDER}");
    }
    format!("first add a successor to the rota {}, then {REMOVAL}; {ORDER}", without_others.join(" and the rota "))
}

/// Lists the colleague's swaps before the rota itself, because taking a receiver out of a rota removes its swaps.
fn rota_duties(rota: &Rota, is_theirs: &impl Fn(&str) -> bool, today: Date, inventory: &mut Inventory) {
    let (theirs, others): (Vec<&str>, Vec<&str>) =
        rota.receivers.iter().map(String::as_str).partition(|name| is_theirs(name));
    if theirs.is_empty() {
        return;
    }
    let name = rota.name.as_str();
    let duty = format!("the duty of {} in the rota {name}", theirs.join(" and "));
    let Some(substitute) = others.first() else {
        let description = format!("{duty}, which has no other receiver; if the town no longer needs it:");
        return inventory.add_with_command(ItemSort::Duty, name, description, &["rota", "remove", name]);
    };
    let to = format!("--to={substitute}");
    for swap in rota.swaps.iter().filter(|swap| is_theirs(&swap.receiver) && !is_past(swap, today)) {
        let mut arguments = vec!["rota", "swap", name, &swap.days, &to];
        if !swap.hours.is_empty() {
            arguments.extend(["--hours", swap.hours.as_str()]);
        }
        let description = format!("the swap of {} in the rota {name}", swap.days);
        inventory.add_with_command(ItemSort::Duty, name, description, &arguments);
    }
    let mut arguments = vec!["rota", "put", name];
    if others.iter().any(|other| other.starts_with('-')) {
        arguments.push("--");
    }
    arguments.extend(others.iter().copied());
    inventory.add_with_command(ItemSort::Duty, name, format!("{duty}; the others then share the weeks:"), &arguments);
}

/// Whether the last day of a swap is over. A duty lasts until the handover on the next day, and days without a year
/// return every year.
fn is_past(swap: &RotaSwap, today: Date) -> bool {
    let last = swap.days.rsplit("..").next().unwrap_or_default();
    let last_day = last.split('T').next().unwrap_or_default().parse::<Date>();
    last_day.and_then(Date::tomorrow).is_ok_and(|handover_day| handover_day < today)
}

fn work_orders(colleague: &Colleague, holdings: &Holdings, successor: &str, inventory: &mut Inventory) {
    let assignment = format!("{}={successor}", work_order::ASSIGNED_TO.key.name);
    for twin in &holdings.work_orders {
        let order = Record::<kinds::WorkOrder>::of(twin);
        if colleague.is_named(order.text(work_order::ASSIGNED_TO)) && !is_closed(order.variant(work_order::STATUS)) {
            let name = order.name();
            let description = format!("the work order {name}, which is assigned to them");
            inventory.add_with_command(ItemSort::Duty, &name, description, &["twin", "set", &name, &assignment]);
        }
    }
}
