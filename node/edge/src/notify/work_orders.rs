//! Reads work orders in the form of alarms, so that ledgers, leases and retries apply to both.

use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::Twin;
use kvarter_api::{Client, TwinSelection, without_drills};
use kvarter_conventions::short;
use kvarter_records::Record;
use kvarter_records::kinds::work_order;
use kvarter_records::routing::Origin;
use kvarter_records::work_order::is_closed;
use tokio::sync::watch;
use tokio::time::sleep;

use super::log::Log;
use super::notice::time;
use crate::record::{Alarm, Severity, State, WorkDetails};

const KIND: &str = "work_order";
/// A list of work orders scans all twins of the city.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// `None` until they have been read.
pub(super) type WorkOrders = Option<Arc<[Alarm]>>;

/// Work orders are in all shards, so they have a loop of their own, which cannot delay alarms.
pub(super) async fn follow(client: &Client, orders: &watch::Sender<WorkOrders>, log: Log) -> anyhow::Result<!> {
    let mut is_failing = false;
    loop {
        let selection = TwinSelection { kind: Some(KIND.to_owned()), ..TwinSelection::default() };
        let twins = client.twins(selection).collect().await;
        match &twins {
            Ok(twins) => drop(orders.send_replace(Some(without_drills(twins).filter_map(read).collect()))),
            Err(_) if is_failing => {}
            Err(error) => log.error(&format!("cannot read the work orders: {error}"))?,
        }
        is_failing = twins.is_err();
        sleep(POLL_INTERVAL).await;
    }
}

/// The description has everything whose change needs a message.
pub(super) fn read(twin: &Twin) -> Option<Alarm> {
    let record = twin.device.as_ref()?;
    let content = Record::of(twin);
    let name = short(&record.name);
    let status = Some(content.variant(work_order::STATUS)).filter(|it| !it.is_empty()).unwrap_or("open").to_owned();
    let due_s = content.whole(work_order::EXPECTED_BY).unwrap_or(0);
    let mut parts = vec![record.title.clone().unwrap_or_default(), content.text(work_order::DESCRIPTION).to_owned()];
    parts.retain(|part| !part.is_empty());
    let task = Some(parts.join("; "));
    if due_s > 0 {
        parts.push(format!("due {}", time(due_s)));
    }
    let inaccessible = content.is(work_order::INACCESSIBLE, true);
    if inaccessible {
        parts.push("the crew could not get to it".to_owned());
    }
    let description = if parts.is_empty() { "no description".to_owned() } else { parts.join("; ") };
    let device = content.text(work_order::DEVICE);
    let source = if device.is_empty() { name.clone() } else { kvarter_control::resolve(device, &name) };
    let location = record.location.map(|at| format!("{:.5},{:.5}", at.latitude, at.longitude));
    Some(Alarm {
        rule: KIND.to_owned(),
        state: if is_closed(&status) { State::Cleared } else { State::Active },
        raised_s: twin.register_time?.seconds,
        origin: Arc::new(Origin::of_work_order(twin)),
        version: twin.version,
        work_order: Some(WorkDetails {
            status,
            due_s,
            location,
            task,
            inaccessible,
            crew: content.text(work_order::ASSIGNED_TO).to_owned(),
        }),
        ..Alarm::local(&name, Severity::Medium, &source, description)
    })
}
