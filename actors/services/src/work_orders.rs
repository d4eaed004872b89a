//! Opens and withdraws work orders about devices. Entries by people, such as the status `done`, stay in force.

use kvarter_control::kinds::WorkOrder;
use kvarter_control::kinds::work_order::{self, Status};
use kvarter_control::{Attribute, Kind, Reach, Scope, Service, Twin, Value, record_name};
use kvarter_conventions::{NOT_PERSONAL_LABEL, Point};

/// The labels by which roles tell whether a work order is about a personal device, as they do for alarms.
const KIND_LABEL: &str = "about_kind";
const GROUP_LABEL: &str = "of_not_personal";

/// What a work order stores about its device.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub(crate) name: &'a str,
    place: Option<Point>,
    kind: &'static str,
    /// The device's group, if an admin has declared it not personal.
    group: Option<&'a str>,
}

impl<'a> Subject<'a> {
    pub(crate) fn of<K: Kind>(device: Twin<'a, K>) -> Self {
        Self { name: device.name(), place: device.place(), kind: K::NAME, group: device.label(NOT_PERSONAL_LABEL) }
    }

    /// For an order that names several devices: takes the labels of one among them that may be personal, if there is one.
    pub(crate) fn among(self, mut all: impl Iterator<Item = Self>, personal_kinds: &[&str]) -> Self {
        let personal = all.find(|other| personal_kinds.contains(&other.kind) && other.group.is_none());
        personal.map_or(self, |Self { kind, group, .. }| Self { kind, group, ..self })
    }

    /// Keeps the work order `name` with this `content`. The labels that people have given it stay.
    fn keep_order<S: Service>(self, scope: &mut Scope<'_, S>, name: &str, content: &[(&'static str, Value)]) {
        let mut labels = scope.find::<WorkOrder>(name).map(|order| order.labels().clone()).unwrap_or_default();
        labels.insert(KIND_LABEL.to_owned(), self.kind.to_owned());
        labels.remove(GROUP_LABEL);
        labels.extend(self.group.map(|group| (GROUP_LABEL.to_owned(), group.to_owned())));
        scope.keep_record::<WorkOrder>(name, self.place, content);
        scope.label_record::<WorkOrder>(name, labels);
    }
}

/// `Done` or `Dismissed` if a person has closed the work order `name`. A person's withdrawal counts as a dismissal.
pub(crate) fn closed_as<S: Service>(scope: &Scope<'_, S>, name: &str) -> Option<Status> {
    let order = scope.find::<WorkOrder>(name)?;
    match order.status()? {
        status @ (Status::Done | Status::Dismissed) => Some(status),
        Status::Withdrawn if order.overridden(work_order::STATUS).is_some() => Some(Status::Dismissed),
        _ => None,
    }
}

/// Whether the service has opened the work order `name`, and nobody has ended it. A service that only advises cannot
/// withdraw an order, so it must remember the name for as long as this is true.
pub(crate) fn is_open<S: Service>(scope: &Scope<'_, S>, name: &str) -> bool {
    let ordered = scope.find::<WorkOrder>(name).and_then(|order| order.ordered(work_order::STATUS));
    ordered == Some(Status::Open) && closed_as(scope, name).is_none()
}

/// The name for the order of a new fault: `name`, or else `name-again-1`, `name-again-2` and so on. An order that a
/// person has closed stays closed, so it would hide the next fault of its device.
pub(crate) fn name_new_order<S: Service>(scope: &Scope<'_, S>, name: &str) -> String {
    let mut candidate = name.to_owned();
    let mut repeats = 0;
    while closed_as(scope, &candidate).is_some() {
        repeats += 1;
        candidate = record_name(&format!("{name}-again-{repeats}"));
    }
    candidate
}

/// Ensures that the work order `name` is open, at the location of `device`.
pub(crate) fn order_work<S: Service, K: Kind>(scope: &mut Scope<'_, S>, name: &str, device: Twin<'_, K>, task: &str) {
    // The records of a city's service are in another district than its devices.
    let reference = if S::REACH == Reach::City { device.full_name() } else { device.name() };
    order_work_on(scope, name, Subject { name: reference, ..Subject::of(device) }, task);
}

/// Ensures that the work order `name` is open, for a device whose twin is no longer at hand.
pub(crate) fn order_work_on<S: Service>(scope: &mut Scope<'_, S>, name: &str, device: Subject<'_>, task: &str) {
    let content = [
        work_order::STATUS.with(Status::Open),
        work_order::DESCRIPTION.with(task),
        work_order::DEVICE.with(device.name),
    ];
    device.keep_order(scope, name, &content);
}

/// Withdraws the work order `name`, if there is one. It stays open while its device is out of service, since the
/// service then has no measurements that could show the end of the fault.
pub(crate) fn withdraw_work<S: Service>(scope: &mut Scope<'_, S>, name: &str) {
    if let Some(order) = scope.find::<WorkOrder>(name)
        && !order.is_target_out_of_service(work_order::DEVICE)
    {
        scope.set(order, work_order::STATUS, Status::Withdrawn);
    }
}

/// Like [`order_work`] in a district, with what the fault is losing as a value of `loss_attribute`. Without a `loss`,
/// the order's earlier one is removed.
pub(crate) fn order_work_with_loss<S: Service, K: Kind>(
    scope: &mut Scope<'_, S>,
    name: &str,
    device: Twin<'_, K>,
    task: &str,
    loss_attribute: Attribute<WorkOrder, f64>,
    loss: Option<f64>,
) {
    let mut content = vec![
        work_order::STATUS.with(Status::Open),
        work_order::DESCRIPTION.with(task),
        work_order::DEVICE.with(device.name()),
    ];
    // A cluster that is being upgraded may still have the kinds of the older program.
    if scope.has_attribute(loss_attribute.key) {
        content.extend(loss.map(|loss| loss_attribute.with(loss)));
    }
    Subject::of(device).keep_order(scope, name, &content);
    if let (None, Some(order)) = (loss, scope.find::<WorkOrder>(name)) {
        scope.unset(order, loss_attribute);
    }
}
