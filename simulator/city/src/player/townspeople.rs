//! The people of a live town as clients of the cluster: citizens send reports, and a crew does the work for them.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Device, PatchDesiredRequest, Priority, Twin, Value};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_conventions::last_part;
use kvarter_conventions::time::HOUR_S;
use tokio::task::JoinSet;

use super::PlayError;
use crate::enroll::register;
use crate::record::setting;
use crate::signal::TimedReading;
use crate::world::World;
use crate::world::citizens::{MISTAKEN, REPORT_INTERVAL_S, SIMULATED_LABEL};

const ROUND_INTERVAL: SignedDuration = SignedDuration::from_secs(15);
/// The crew is done this long after a real person's report, and takes the job after half of the time.
const REPAIR_S: i64 = 120;
/// The same for simulated reports, of which a visitor should find some open.
const SIMULATED_REPAIR_S: i64 = HOUR_S;
const SIMULATED_LAMP_REPAIR_S: i64 = 600;
/// Reports that wait for the staff of a town with a past.
const WAITING_AT_START: i64 = 4;

#[derive(Debug)]
pub(super) struct Townspeople {
    client: Client,
    /// They are sent again until a round succeeds.
    unsent: Vec<Device>,
    /// The last interval whose report is made.
    interval: i64,
    last_round: Timestamp,
    /// One at most.
    rounds: JoinSet<Result<BTreeSet<Repair>, PlayError>>,
    repairs: BTreeSet<Repair>,
}

/// Finished work for a report.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Repair {
    order: String,
    device: String,
}

impl Townspeople {
    pub(super) fn new(client: Client, world: &mut World, now: Timestamp) -> Self {
        let interval = now.as_second() / REPORT_INTERVAL_S;
        let mut unsent = Vec::new();
        let has_past = now.duration_since(world.start()) > SignedDuration::from_hours(24);
        if has_past {
            unsent = world.past_reports(now);
            unsent.extend((0..WAITING_AT_START).rev().map(|age| world.citizen_report(interval - age, now)));
        }
        Self {
            client,
            unsent,
            // Whatever the clock shows, a whole interval passes before the next report.
            interval: interval + 1,
            last_round: now - ROUND_INTERVAL,
            rounds: JoinSet::new(),
            repairs: BTreeSet::new(),
        }
    }

    /// Applies the last round to the world, and begins the next when it is due. Never waits for the cluster.
    pub(super) fn go_on(&mut self, world: &mut World, now: Timestamp, readings: &mut Vec<TimedReading>) {
        match self.rounds.try_join_next().map(|round| round.expect("a call does not panic and is not aborted")) {
            Some(Ok(repairs)) => {
                repairs.difference(&self.repairs).for_each(|repair| world.repair_lamp(&repair.device, now, readings));
                self.repairs = repairs;
                self.unsent.clear();
            }
            Some(Err(error)) => tracing::info!(%error, "reports and repairs follow in the next round"),
            None => {}
        }
        if !self.rounds.is_empty() || now < self.last_round + ROUND_INTERVAL {
            return;
        }
        self.last_round = now;
        let interval = now.as_second() / REPORT_INTERVAL_S;
        if interval > self.interval && self.unsent.is_empty() {
            self.interval = interval;
            self.unsent.push(world.citizen_report(interval, now));
        }
        self.rounds.spawn(round(self.client.clone(), self.unsent.clone(), now.as_second()));
    }
}

/// What the crew does for a report. Of several reports with one work order, the quickest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Visit {
    repair_s: i64,
    asked_s: i64,
    finds_nothing: bool,
}

/// Sends reports and advances the crew's work. Returns all finished work, also that of real people.
async fn round(client: Client, new: Vec<Device>, now_s: i64) -> Result<BTreeSet<Repair>, PlayError> {
    register(&client, new).await?;
    let list = |kind: &str| client.twins(TwinSelection { kind: Some(kind.to_owned()), ..Default::default() }).collect();
    let followers = list("report_follower").await?;
    let mut repairs = BTreeSet::new();
    let mut visits: BTreeMap<DeviceName, Visit> = BTreeMap::new();
    for report in &list("report").await? {
        let Ok(order) = DeviceName::from_typed(text(report, "workOrder")) else { continue };
        let status = text(report, "status");
        if let ("done", Ok(device)) = (status, DeviceName::from_typed(text(report, "device"))) {
            repairs.insert(Repair { order: order.to_string(), device: device.to_string() });
        } else if let ("ordered" | "started", Some(visit)) = (status, Visit::of(report, &followers)) {
            visits.entry(order).and_modify(|other| *other = visit.min(*other)).or_insert(visit);
        }
    }
    for (name, visit) in visits {
        let order = client.twin(&name, Duration::ZERO).await?.twin.unwrap_or_default();
        let Some(status) = visit.next_status(&order, now_s) else { continue };
        let request = PatchDesiredRequest {
            priority: Priority::Operator.into(),
            if_version: order.version,
            ..setting(name.as_str(), [("status", status.into())])
        };
        client.patch_desired(request).await?;
    }
    Ok(repairs)
}

impl Visit {
    fn of(report: &Twin, followers: &[Twin]) -> Option<Self> {
        let record = report.device.as_ref()?;
        let follower = followers.iter().find(|it| last_part(text(it, "report")) == last_part(&record.name));
        let asked_s = follower.unwrap_or(report).register_time?.seconds;
        let (Some(label), None) = (record.labels.get(SIMULATED_LABEL), follower) else {
            return Some(Self { repair_s: REPAIR_S, asked_s, finds_nothing: false });
        };
        let repair_s = if text(report, "category") == "lamp" { SIMULATED_LAMP_REPAIR_S } else { SIMULATED_REPAIR_S };
        Some(Self { repair_s, asked_s, finds_nothing: label == MISTAKEN })
    }

    /// The crew leaves an order alone that is assigned to somebody.
    fn next_status(self, order: &Twin, now_s: i64) -> Option<&'static str> {
        let age_s = now_s - order.register_time?.seconds.max(self.asked_s);
        match text(order, "status") {
            _ if !text(order, "assignedTo").is_empty() => None,
            "open" if age_s >= self.repair_s / 2 => Some("acknowledged"),
            "acknowledged" if age_s >= self.repair_s => Some(if self.finds_nothing { "dismissed" } else { "done" }),
            _ => None,
        }
    }
}

fn text<'a>(record: &'a Twin, attribute: &str) -> &'a str {
    record.value(attribute).and_then(Value::text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(attribute: &str, value: &str) -> Twin {
        let labels = [(SIMULATED_LABEL.to_owned(), MISTAKEN.to_owned())].into();
        let properties = [(attribute.to_owned(), value.into())].into();
        let device = Device { name: "districts/city/devices/a".to_owned(), labels, properties, ..Device::default() };
        Twin { device: Some(device), register_time: Some(Default::default()), ..Twin::default() }
    }

    #[test]
    fn the_crew_dismisses_a_mistaken_report_but_fixes_one_with_a_follower_quickly() {
        let outcomes = |followers: &[Twin]| {
            let visit = Visit::of(&record("category", "lamp"), followers).unwrap();
            [100, 120, 600].map(|now_s| visit.next_status(&record("status", "acknowledged"), now_s))
        };
        assert_eq!(outcomes(&[]), [None, None, Some("dismissed")]);
        assert_eq!(outcomes(&[record("report", "city/a")]), [None, Some("done"), Some("done")]);
    }
}
