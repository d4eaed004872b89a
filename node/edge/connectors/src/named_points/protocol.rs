//! Named points as a protocol of plants: a twin's binding gives its server and its tag.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Twin, TwinFilter};
use kvarter_records::fieldbus;
use serde::Deserialize as _;
use serde_json::Value as Json;

use super::image::{AllPoints, PointWrite, Samples};
use super::mapping::PointMapping;
use super::model::PointModel;
use super::points::PointUse;
use super::undo::PointUndo;
use super::{Part, PointFacts, PointProtocol, Sample, Site, TAG_LABEL};
use crate::observation::Refusal;
use crate::plant::line::{Failure, Line, RequestError};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::model::Model as _;
use crate::plant::protocol::{Layout, Location, Protocol, Terms};
use crate::plant::record::Undo;
use crate::plant::roster::{Assignment, ListedTwin};
use crate::plant::steering::Evidence;

/// Serves as the protocol and as each of its lines, since all devices share the client.
pub(crate) struct NamedPoints<T>(pub(crate) Rc<T>);

/// The points of one device, in the order of its mapping.
pub(crate) struct DevicePoints<T: PointProtocol> {
    server: T::Server,
    points: Vec<T::Point>,
    /// The priority of the connector's slot, if the protocol has slots.
    priority: Option<u8>,
    /// The last poll that was answered, without its values.
    last: RefCell<Samples>,
    /// The number of good values in the last poll. A point that was bad may not have stated its facts.
    good_count: Cell<usize>,
}

impl<T: PointProtocol> PartialEq for DevicePoints<T> {
    fn eq(&self, other: &Self) -> bool {
        self.server == other.server && self.points == other.points
    }
}

impl<T: PointProtocol> DevicePoints<T> {
    pub(super) fn new(client: &T, server: T::Server, tag: &str, mapping: &PointMapping) -> Result<Self, Refusal> {
        let points = mapping.points.named(tag)?.iter().map(|name| T::parse_point(name)).collect::<Result<_, _>>()?;
        Ok(Self { server, points, priority: client.priority(), last: RefCell::default(), good_count: Cell::new(0) })
    }

    pub(super) fn model(&self, mapping: Arc<PointMapping>) -> PointModel {
        PointModel { mapping, names: self.points.iter().map(ToString::to_string).collect() }
    }

    pub(super) async fn poll(&self, client: &T, mapping: &PointMapping) -> Result<Samples, RequestError> {
        self.read(client, mapping, |point| point.is_polled).await
    }

    /// Like a poll, but includes the watchdog, so that a mistake in its name shows before the first hold.
    pub(super) async fn read_all(&self, client: &T, mapping: &PointMapping) -> Result<Samples, RequestError> {
        self.read(client, mapping, |_| true).await
    }

    async fn read(
        &self,
        client: &T,
        mapping: &PointMapping,
        is_read: fn(&PointUse) -> bool,
    ) -> Result<Samples, RequestError> {
        let polled = || mapping.points.all.iter().enumerate().filter(|(_, point)| is_read(point));
        let points: Vec<_> = polled().map(|(index, point)| (&self.points[index], point.part)).collect();
        let timeout = mapping.settings().timeout;
        // If this poll fails or is cancelled, the next one asks for the facts again.
        let earlier_good_count = self.good_count.take();
        let values = client.read(&self.server, &points, timeout).await?;
        let equipment = client.equipment(&self.server, timeout).await?;
        let good_count = values.iter().filter(|sample| matches!(sample, Sample::Good(_))).count();
        let mut facts = Arc::clone(&self.last.borrow().facts);
        let is_outdated = equipment != self.last.borrow().equipment || facts.iter().any(|it| it.is_unit_unanswered);
        if good_count > earlier_good_count || (good_count > 0 && is_outdated) {
            facts =
                Arc::<[PointFacts]>::from(client.describe(&self.server, &Vec::from_iter(&self.points), timeout).await?);
        }
        self.good_count.set(good_count);
        let last = Samples { facts, equipment, ..Samples::default() };
        self.last.replace(last.clone());
        Ok(Samples { values: polled().map(|(index, _)| index).zip(values).collect(), ..last })
    }

    /// Writes a point, unless equipment with another identity than `expected` answers at the device's address.
    async fn write(
        &self,
        client: &T,
        expected: &str,
        point: (&T::Point, Part),
        value: &Json,
        timeout: Duration,
    ) -> Result<(), RequestError> {
        if !expected.is_empty()
            && let Some(other) = client.equipment(&self.server, timeout).await?.identity.filter(|it| it != expected)
        {
            return Err(RequestError::new(Failure::Refused, format!("{other} answers instead of {expected}")));
        }
        client.write(&self.server, point, value, timeout).await
    }

    /// Makes writes check for the identity that an earlier process has found, until a poll has been answered.
    fn expect(&self, identity: &str) {
        self.last.borrow_mut().equipment.identity.get_or_insert_with(|| identity.to_owned());
    }
}

impl<T: PointProtocol> Protocol for NamedPoints<T> {
    const TERMS: Terms = T::DIALECT.terms;
    const ADDRESS_LABEL: Option<&'static str> = Some(TAG_LABEL);
    const NEEDED_ATTRIBUTE: &'static str = fieldbus::PLANT.status;
    const TO_COPY: &'static str =
        "the attributes and alarms whose names begin with `plant`, and the alarm `overridden_on_site`,";
    const DESCRIBES_POINTS: bool = true;
    const RESTART_EVIDENCE: Evidence = T::RESTART_EVIDENCE;

    type Image = Samples;
    type Mapping = PointMapping;
    type Address = DevicePoints<T>;
    type Line = Self;

    fn filter(connector: &DeviceName) -> TwinFilter {
        TwinFilter { connector: connector.to_string(), ..TwinFilter::default() }
    }

    fn typed_address(twin: &Twin) -> Option<String> {
        let binding = twin.binding.as_ref()?;
        // The cluster copies the label into a new binding only when the connector claims it, which may follow a listing.
        let is_unclaimed = binding.address.is_empty() && binding.address_label.is_empty();
        let labelled = if is_unclaimed { twin.device.as_ref()?.labels.get(TAG_LABEL) } else { None };
        Some(labelled.unwrap_or(&binding.address).trim().to_owned())
    }

    fn locate(&self, twin: &ListedTwin, mapping: &PointMapping) -> Result<Location<DevicePoints<T>>, Refusal> {
        let Site { server, url, tag } = self.0.site(&twin.address)?;
        let address = DevicePoints::new(&*self.0, server, &tag, mapping)?;
        address.expect(&twin.record.identity);
        let place = |index: usize| format!("{url}/{}", address.points[index]);
        let written = mapping.points.all.iter().enumerate().filter(|(_, point)| point.is_written);
        let written: Vec<_> = written.map(|(index, _)| place(index)).collect();
        let timer = mapping.watchdog.as_ref().map(|watchdog| place(watchdog.point));
        let line = match &timer {
            _ if T::TAKES_TURNS => url.clone(),
            Some(timer) => timer.clone(),
            None => place(0),
        };
        let claims = written.clone();
        Ok(Location { address, server: url, line, timer, written, claims })
    }

    fn line(&self, _: &Location<DevicePoints<T>>) -> Self {
        Self(Rc::clone(&self.0))
    }

    fn layout(device: &Assignment<Self>) -> Layout<Samples> {
        Layout::Known(Arc::new(device.location.address.model(Arc::clone(&device.mapping))))
    }

    fn equipment_name(device: &Assignment<Self>) -> String {
        device.location.server.clone()
    }

    fn undo(device: &Assignment<Self>, is_owed: impl Fn(&str) -> bool) -> Vec<Undo> {
        let address = &device.location.address;
        address.model(Arc::clone(&device.mapping)).undo(address.priority, is_owed)
    }

    fn empties_own_slot(undo: &Undo) -> bool {
        PointUndo::deserialize(&undo.write).is_ok_and(|write| matches!(write.part, Part::FormerSlot(_)))
    }

    fn collision(device: &Assignment<Self>, earlier: &Assignment<Self>) -> Option<Refusal> {
        let (own, others) = (&device.location, &earlier.location);
        let shared_timer = if own.timer == others.timer { own.timer.as_ref() } else { None };
        let mut shared = own.written.iter().filter(|place| others.written.contains(place));
        if let Some(place) = shared.find(|place| Some(*place) != shared_timer) {
            let point = place.strip_prefix(&format!("{}/", own.server)).unwrap_or(place);
            return Some(format!("{} also writes {point}: correct the address of one of them", earlier.name.short()));
        }
        let timers = [device, earlier].map(|it| it.mapping.watchdog.as_ref().map(|watchdog| watchdog.timer));
        let cause = if timers[0] != timers[1] {
            "but states other times for it: state it alike in both mappings"
        } else if device.mapping.relies_on_watchdog() || earlier.mapping.relies_on_watchdog() {
            "so neither could be handed back alone: give each a `control` of its own, or each written attribute a `release`"
        } else {
            return None;
        };
        Some(format!("it shares its watchdog with {}, {cause}", earlier.name.short()))
    }

    async fn refusals(&self, device: &Assignment<Self>) -> Result<Vec<Refusal>, Refusal> {
        let address = &device.location.address;
        let samples = address.read_all(&self.0, &device.mapping).await.map_err(|error| error.message)?;
        let model = address.model(Arc::clone(&device.mapping));
        let refusals = [model.missing_points(&samples), model.misfits(&samples)].concat();
        match model.outage(&samples) {
            Some(outage) if refusals.is_empty() => Err(outage),
            _ => Ok(refusals),
        }
    }

    async fn close(&self) {
        self.0.close().await;
    }
}

impl<T: PointProtocol> Line<Self> for NamedPoints<T> {
    async fn read(&mut self, device: &Assignment<Self>, _: AllPoints) -> Result<Samples, RequestError> {
        device.location.address.poll(&self.0, &device.mapping).await
    }

    async fn write(&mut self, device: &Assignment<Self>, write: &PointWrite) -> Result<(), RequestError> {
        let address = &device.location.address;
        let point = (&address.points[write.point], device.mapping.points.all[write.point].part);
        let identity = address.last.borrow().equipment.identity.clone().unwrap_or_default();
        address.write(&self.0, &identity, point, &write.value, device.mapping.settings().timeout).await
    }

    async fn undo(&mut self, device: &Assignment<Self>, identity: &str, write: &Json) -> Result<(), RequestError> {
        let PointUndo { point, part, value } = PointUndo::deserialize(write).map_err(RequestError::unreadable)?;
        let point = T::parse_point(&point).map_err(RequestError::unreadable)?;
        device
            .location
            .address
            .write(&self.0, identity, (&point, part), &value, device.mapping.settings().timeout)
            .await
    }
}
