//! The devices and the work orders of reports.
//!
//! A city has too many devices to list in each run. So one run notes in a [`Survey`] what it lacks, and the next has it.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::reports::{self, text};
use kvarter_control::kinds::work_order::{self, Status};
use kvarter_control::kinds::{Alarm, Report, WorkOrder, alarm, report};
use kvarter_control::{Identity, Lookups, Scope, Twin, record_name};
use kvarter_conventions::Point;

use super::Reports;
use super::case::{is_new, reported_s};
use super::category::Category;

/// Reports that get their device and their work in one run. The others follow in the next.
const SURVEYED_MAX: usize = 100;
/// Open work orders of this service. Tours and other records need capacity in the same district.
const ORDERS_MAX: usize = 5_000;

/// These alarms are about the connection or the data, and say nothing about what a citizen sees.
const UNRELATED_RULES: [&str; 8] = [
    "silent",
    "gateway_gone",
    "gateway_silent",
    "uncertain",
    "out_of_range",
    "missing_input",
    "broken_reference",
    "quarantined",
];

#[derive(Default)]
pub(super) struct Survey {
    pub(super) lookups: Lookups,
    /// The reports whose surroundings are looked up.
    reports: BTreeSet<String>,
}

impl Survey {
    pub(super) fn has_reports(&self) -> bool {
        !self.reports.is_empty()
    }
}

/// The state of one run.
pub(super) struct Work<'a> {
    present: Survey,
    next: Survey,
    distance_max_m: f64,
    /// By kind.
    devices: BTreeMap<String, Vec<Identity<'a>>>,
    /// By device: the oldest alarm or work order about it, with its time in seconds.
    faults: BTreeMap<String, (&'a str, f64)>,
    /// By device.
    open_orders: BTreeMap<String, String>,
    own_order_count: usize,
    /// The orders that a report still waits for.
    needed: BTreeSet<String>,
}

pub(super) fn is_open(order: Twin<'_, WorkOrder>) -> bool {
    matches!(order.status(), None | Some(Status::Open | Status::Acknowledged))
}

/// Whether this service has made the order.
pub(super) fn is_own(order: Twin<'_, WorkOrder>) -> bool {
    order.ordered(work_order::STATUS).is_some()
}

impl<'a> Work<'a> {
    pub(super) fn new(present: Survey, scope: &Scope<'a, Reports>) -> Self {
        let mut work = Self {
            devices: present.lookups.areas.keys().map(|kind| (kind.clone(), scope.identities(kind))).collect(),
            present,
            next: Survey::default(),
            distance_max_m: scope.setting(reports::DEVICE_DISTANCE_MAX).unwrap_or_default(),
            faults: BTreeMap::new(),
            open_orders: BTreeMap::new(),
            own_order_count: 0,
            needed: BTreeSet::new(),
        };
        for order in scope.twins::<WorkOrder>().into_iter().filter(|order| is_open(*order)) {
            if order.ordered(work_order::STATUS) == Some(Status::Withdrawn) {
                continue;
            }
            work.own_order_count += usize::from(is_own(order));
            let Some(device) = order.target(work_order::DEVICE) else { continue };
            // An order that a person has written is nothing that the device has shown.
            if !is_own(order) && order.overridden(work_order::DEVICE).is_none() {
                work.add_fault(&device, order.full_name(), order.registered().seconds());
            }
            work.open_orders.entry(device).or_insert_with(|| order.full_name().to_owned());
        }
        for alarm in scope.twins::<Alarm>() {
            if let Some((rule, raised_s)) = alarm.rule().zip(alarm.raised_at())
                && !UNRELATED_RULES.contains(&rule)
            {
                let members = alarm.cells(alarm::MEMBERS);
                for device in members.iter().filter_map(|member| member.as_str()).chain(alarm.alert_source()) {
                    work.add_fault(scope.present_name(device), alarm.full_name(), raised_s);
                }
            }
        }
        work
    }

    fn add_fault(&mut self, device: &str, record: &'a str, since_s: f64) {
        if self.faults.get(device).is_none_or(|(_, known_s)| since_s < *known_s) {
            self.faults.insert(device.to_owned(), (record, since_s.floor()));
        }
    }

    /// Has the next run read an order or a device. Returns whether this run has read it.
    pub(super) fn follow(&mut self, order: &str) -> bool {
        self.next.lookups.names.insert(order.to_owned());
        self.present.lookups.names.contains(order)
    }

    /// Keeps an order from being withdrawn. Returns whether no earlier report has done so.
    pub(super) fn keep(&mut self, order: &str) -> bool {
        self.needed.insert(order.to_owned())
    }

    /// Returns whether this run has the report's surroundings. Otherwise it asks for them.
    pub(super) fn survey(&mut self, report: Twin<'_, Report>, category: &Category<'_>) -> bool {
        if self.present.reports.contains(report.name()) {
            return true;
        }
        if self.next.reports.len() < SURVEYED_MAX {
            self.next.reports.insert(report.name().to_owned());
            if let Some(place) = report.place() {
                category.device_kinds().for_each(|kind| self.next.lookups.add_area(kind, place, self.distance_max_m));
            }
        }
        false
    }

    /// Attaches a surveyed report to its device, and joins the work for that or orders new. Returns whether it has work.
    pub(super) fn order(
        &mut self,
        scope: &mut Scope<'_, Reports>,
        report: Twin<'_, Report>,
        category: &Category<'_>,
    ) -> bool {
        let device = self.attach(scope, report, category);
        let order = match device.as_ref().and_then(|device| self.open_orders.get(device)) {
            Some(order) => order.clone(),
            None if self.own_order_count >= ORDERS_MAX => return false,
            None => {
                let order = new_order_name(report);
                let mut content =
                    vec![work_order::STATUS.with(Status::Open), work_order::DESCRIPTION.with(&category.task())];
                if let Some(device) = device {
                    content.push(work_order::DEVICE.with(&device));
                    self.open_orders.insert(device, order.clone());
                }
                scope.keep_record::<WorkOrder>(&order, report.place(), &content);
                if let Some(street) = report.label("street") {
                    scope.label_record::<WorkOrder>(&order, [("street".to_owned(), street.to_owned())].into());
                }
                self.own_order_count += 1;
                order
            }
        };
        scope.set(report, report::WORK_ORDER, &order);
        self.follow(&order);
        self.keep(&order);
        true
    }

    fn attach(
        &self,
        scope: &mut Scope<'_, Reports>,
        report: Twin<'_, Report>,
        category: &Category<'_>,
    ) -> Option<String> {
        let device = report.target(report::DEVICE).or_else(|| self.nearest(report.place()?, category))?;
        scope.set(report, report::DEVICE, &device);
        if let Some((record, since_s)) = self.faults.get(&device)
            && *since_s <= reported_s(report) as f64
        {
            scope.set(report, report::KNOWN_SINCE, *since_s);
            scope.set(report, report::KNOWN_FROM, record);
        }
        Some(device)
    }

    fn nearest(&self, place: Point, category: &Category<'_>) -> Option<String> {
        let devices = category.device_kinds().filter_map(|kind| self.devices.get(kind)).flatten();
        let distances = devices.filter_map(|device| Some((device.name, device.location?.distance_m(place))));
        let (name, distance_m) = distances.min_by(|one, other| one.1.total_cmp(&other.1))?;
        (distance_m <= self.distance_max_m).then(|| name.to_owned())
    }

    /// Withdraws its orders that no report needs, and returns what the next run has to look up.
    pub(super) fn finish(self, scope: &mut Scope<'_, Reports>) -> Survey {
        for name in self.present.lookups.names.difference(&self.needed) {
            let Some(order) = scope.find(name).filter(|order| is_own(*order) && is_open(*order)) else { continue };
            scope.set(order, work_order::STATUS, Status::Withdrawn);
            // A crew's status stays in force.
            scope.set(order, work_order::DESCRIPTION, text::NOT_NEEDED);
        }
        if self.own_order_count >= ORDERS_MAX {
            scope.report_problem(text::too_many_orders(ORDERS_MAX));
        }
        self.next
    }
}

/// An order that people have closed stays so, and a report's later orders need other names.
fn new_order_name(report: Twin<'_, Report>) -> String {
    let id = report.name().strip_prefix("report-").unwrap_or(report.name());
    let suffix = if is_new(report) { String::new() } else { format!("-v{}", report.version()) };
    format!("city/{}", record_name(&format!("work-report-{id}{suffix}")))
}
