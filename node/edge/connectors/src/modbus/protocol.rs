//! Modbus as a protocol of plants: a twin's properties give its address, and all units at one address share a line.

use std::sync::Arc;

use kvarter_api::DeviceName;
use kvarter_api::v1::{AttributeCondition, Comparison, Twin, TwinFilter, Value};
use kvarter_kit::whole;
use kvarter_records::fieldbus;
use kvarter_records::fieldbus::modbus::{ADDRESS, INDEX, MODEL, UNIT};
use serde::Deserialize as _;
use serde_json::Value as Json;
use tokio_modbus::ExceptionCode;

use super::endpoint::{Endpoint, Networks};
use super::line::{Line, LineError};
use super::mapping::{self, Collision, Mapping, RegisterUndo};
use super::register::{Block, Registers, Write};
use super::sunspec::ModelSearch;
use crate::observation::Refusal;
use crate::plant::line::RequestError;
use crate::plant::mapping::PlantMapping as _;
use crate::plant::model::{Held, Model};
use crate::plant::protocol::{Layout, Location, Protocol, Terms};
use crate::plant::record::Undo;
use crate::plant::roster::{Assignment, ListedTwin};
use crate::{plant, points};

pub(crate) struct Modbus {
    pub(super) networks: Networks,
    pub(super) addresses_max: u64,
}

#[derive(Debug, PartialEq)]
pub(crate) struct UnitAddress {
    endpoint: Endpoint,
    unit: u8,
    /// The position of the device among the unit's SunSpec devices of the same kind, starting at 1.
    index: usize,
}

impl UnitAddress {
    /// Names the unit in a form that all connectors spell alike.
    fn url(&self) -> String {
        format!("modbus://{}:{}/{}", points::host(&self.endpoint.host), self.endpoint.port, self.unit)
    }

    fn of(twin: &ListedTwin, mapping: &Mapping) -> Result<Self, Refusal> {
        let number = |name: &str| twin.properties.get(name).and_then(Value::number);
        let endpoint = twin.address.parse()?;
        let unit = number(UNIT).map_or(Some(mapping.unit_id), |unit| u8::try_from(whole(unit)?).ok());
        let unit = unit.ok_or_else(|| format!("its `{UNIT}` must be from 0 to 255"))?;
        let index = number(INDEX).map_or(Some(1), |index| usize::try_from(whole(index)?).ok());
        let index = index.ok_or_else(|| format!("its `{INDEX}` must be a whole number from 1"))?;
        if index != 1 && mapping.registers().is_some() {
            return Err(format!("`{INDEX}` is only for SunSpec: give it a mapping of its own, and set its `{MODEL}`"));
        }
        Ok(Self { endpoint, unit, index })
    }
}

impl Protocol for Modbus {
    const TERMS: Terms = Terms {
        title: "Modbus",
        name: "modbus",
        read_span: "modbus read",
        write_span: "modbus write",
        address: "`modbusAddress`",
        attributes: fieldbus::MODBUS,
    };
    const ADDRESS_LABEL: Option<&'static str> = None;
    const NEEDED_ATTRIBUTE: &'static str = ADDRESS;
    const TO_COPY: &'static str =
        "the attributes and alarms whose names begin with `modbus`, and the alarm `write_budget_spent`,";

    type Image = Registers;
    type Mapping = Mapping;
    type Address = UnitAddress;
    type Line = Line;

    fn filter(_connector: &DeviceName) -> TwinFilter {
        let comparison = Comparison::NotEqual.into();
        let has_address = AttributeCondition { attribute: ADDRESS.to_owned(), comparison, value: Some("".into()) };
        TwinFilter { r#where: vec![has_address], ..TwinFilter::default() }
    }

    fn typed_address(twin: &Twin) -> Option<String> {
        let address = twin.device.as_ref()?.properties.get(ADDRESS)?.text()?.trim();
        (!address.is_empty()).then(|| address.to_owned())
    }

    fn locate(&self, twin: &ListedTwin, mapping: &Mapping) -> Result<Location<UnitAddress>, Refusal> {
        let address = UnitAddress::of(twin, mapping)?;
        let UnitAddress { endpoint, unit, index } = &address;
        let plant = address.url();
        let written = match mapping.registers() {
            _ if !mapping.writes() => Vec::new(),
            Some(map) => map.written_registers().map(|it| format!("{plant}/{:?}/{}", it.table, it.address)).collect(),
            None => vec![format!("{plant}/sunspec/{}/{index}", twin.kind)],
        };
        Ok(Location {
            server: endpoint.to_string(),
            line: endpoint.to_string(),
            timer: mapping.registers().and_then(|map| map.timer_name()).map(|timer| format!("{unit}/{timer}")),
            written,
            claims: Vec::from_iter(mapping.writes().then(|| format!("{endpoint}/{unit}/{index}"))),
            address,
        })
    }

    fn line(&self, location: &Location<UnitAddress>) -> Line {
        Line::new(location.address.endpoint.clone(), Some(self.networks.clone()))
    }

    fn lines_max(&self) -> u64 {
        self.addresses_max
    }

    fn layout(device: &Assignment<Self>) -> Layout<Registers> {
        match device.mapping.layout.clone() {
            mapping::Layout::Registers(map) => Layout::Known(map),
            mapping::Layout::SunSpec(settings) => {
                Layout::Searched(Box::new(ModelSearch::new(&device.kind.name, device.location.address.index, settings)))
            }
        }
    }

    fn equipment_name(device: &Assignment<Self>) -> String {
        device.location.address.url()
    }

    /// A SunSpec device needs none, because its revert timer ends every value.
    fn undo(device: &Assignment<Self>, is_owed: impl Fn(&str) -> bool) -> Vec<Undo> {
        device.mapping.registers().map(|map| map.undo(is_owed)).unwrap_or_default()
    }

    fn share_switch(one: &Assignment<Self>, other: &Assignment<Self>) -> bool {
        one.mapping.registers().zip(other.mapping.registers()).is_some_and(|(own, others)| own.shares_switch(others))
    }

    fn collision(device: &Assignment<Self>, earlier: &Assignment<Self>) -> Option<Refusal> {
        let collision = match device.mapping.registers().zip(earlier.mapping.registers()) {
            Some((own, others)) => own.collision(others)?,
            None => (device.kind.name == earlier.kind.name).then_some(Collision::SameRegisters)?,
        };
        let name = earlier.name.short();
        Some(match collision {
            Collision::SameRegisters => format!(
                "{name} writes the same registers: correct `{ADDRESS}`, `{UNIT}` or `{MODEL}` of one of them. To \
                 share a `control` or a timer, state it alike in both mappings"
            ),
            Collision::NoHandBack => format!(
                "it shares a `control` or a timer with {name}, so neither could be handed back alone: give each \
                 mapping a `control` of its own, or each written attribute a `release`"
            ),
        })
    }

    fn are_partners(one: &Assignment<Self>, other: &Assignment<Self>) -> bool {
        let maps = one.mapping.registers().zip(other.mapping.registers());
        one.location.address.unit == other.location.address.unit
            && maps.is_some_and(|(own, others)| own.shares_register(others))
    }

    fn beside(device: &Assignment<Self>, partners: &[(Arc<Mapping>, Held)]) -> Option<Arc<dyn Model<Registers>>> {
        if partners.is_empty() {
            return None;
        }
        let others = partners.iter().filter_map(|(mapping, held)| Some((mapping.registers()?.as_ref(), held)));
        Some(Arc::new(device.mapping.registers()?.beside(others)))
    }
}

impl plant::line::Line<Modbus> for Line {
    async fn read(&mut self, device: &Assignment<Modbus>, block: Block) -> Result<Vec<u16>, RequestError> {
        Ok(Line::read(self, device.location.address.unit, block, &device.mapping.line).await?)
    }

    async fn write(&mut self, device: &Assignment<Modbus>, write: &Write) -> Result<(), RequestError> {
        let result = Line::write(self, device.location.address.unit, write, &device.mapping.line).await;
        result.map_err(|cause| {
            let is_unknown = cause == LineError::Exception(ExceptionCode::IllegalFunction);
            let mut error = RequestError::from(cause);
            if is_unknown {
                error.message += ": check `write_function`, and that the device allows writing";
            }
            error
        })
    }

    async fn undo(&mut self, device: &Assignment<Modbus>, _identity: &str, write: &Json) -> Result<(), RequestError> {
        let undo = RegisterUndo::deserialize(write).map_err(RequestError::unreadable)?;
        let present = match undo.needed_block() {
            Some(block) => plant::line::Line::read(self, device, block).await?,
            None => Vec::new(),
        };
        plant::line::Line::write(self, device, &undo.write(&present)).await
    }

    fn disconnect(&mut self) {
        Line::disconnect(self);
    }
}
