//! What a world's devices are registered with. Facts that services need are properties, so that they are there before
//! the first report.
use kvarter_api::v1;

use super::World;
use crate::causes::Sky;
use crate::city::plan::District;
use crate::city::utilities::water::SWITCHES;
use crate::device::DeviceIndex;
use crate::measure::Site;
use crate::record::Record;
use crate::signal::{Signal, SimulatedKind};

/// The title of a town whose streets are laid out from a seed.
const TOWN_TITLE: &str = "Lillevig";
/// Local hours, each with the tariff from then on in EUR/MWh. Assumed, after Danish tariffs for the time of use.
const TARIFFS: &str = "[0,15,6,45,17,130,21,45]";

/// Simulated chargers can charge on one phase, whatever their rating: 6 A (IEC 61851-1).
const CHARGER_POWER_MIN_W: f64 = 1_380.0;

const PROPERTIES: [Signal; 27] = [
    Signal::BasinCapacity,
    Signal::BasinCatchmentArea,
    Signal::BasinOutflowMax,
    Signal::BasinRetainedVolume,
    Signal::BatteryCapacity,
    Signal::BatteryPowerRating,
    Signal::BuildingHeatPumpRating,
    Signal::BuildingPeopleCapacity,
    Signal::EvChargerPowerRating,
    Signal::FloodLevelAlertLevel,
    Signal::FloodLevelDangerLevel,
    Signal::GarageTotalSpotNumber,
    Signal::HeatPlantFlowMax,
    Signal::HeatSourceCost,
    Signal::HeatSourceTemperatureMax,
    Signal::SolarNominalPeakPowerGeneration,
    Signal::TransformerPowerRating,
    Signal::WaterGaugeNode,
    Signal::WaterPipeDiameter,
    Signal::WaterPipeEndNode,
    Signal::WaterPipeLength,
    Signal::WaterPipeRoughness,
    Signal::WaterPipeStartNode,
    Signal::WaterPipeUsualFlow,
    Signal::WaterPipeValve,
    Signal::WaterTankCapacity,
    Signal::WindTurbineNominalPeakPowerGeneration,
];

impl World {
    /// The same town for people to look at: with titles, streets as labels, tariffs and a currency.
    #[must_use]
    pub fn with_titles(self) -> Self {
        Self { has_titles: true, ..self }
    }

    /// The records of all devices for `TwinService.BatchRegisterDevices`, each created on demand.
    pub(crate) fn registrations(&self) -> impl Iterator<Item = v1::Device> {
        let titles = if self.has_titles { self.city.plan.device_titles() } else { Vec::new() };
        (0..self.device_count()).map(DeviceIndex).map(move |device| {
            let mut record = self.registration(device);
            if self.has_titles && !self.is_recorded(device) {
                let own = self.in_city(device);
                let description = self.device(device).labelled("street", self.city.plan.street_of(own));
                record.labels = description.labels.into_iter().collect();
                record.title.clone_from(&titles[own.as_usize()]);
            }
            record
        })
    }

    /// The titles of the town and its districts, and its terms for electricity.
    pub(super) fn town_records(&self) -> Vec<Record> {
        let plan = &self.city.plan;
        let record = |district: &str, title, place| Record {
            name: format!("districts/{district}/devices/district"),
            kind: "district",
            title,
            place: Some(place),
            content: vec![("status", "current".into())],
        };
        let mut records = Vec::new();
        for (district, title) in (0..).map(District).zip(plan.district_titles()) {
            records.push(record(&plan.district_name(district), title, plan.district_place(district)));
        }
        if plan.streets().is_generated() {
            records.push(record("city", Some(TOWN_TITLE.to_owned()), plan.centre));
        }
        let rate = v1::Value::from(kvarter_conventions::DKK_PER_EUR);
        records.push(Record {
            name: "districts/city/devices/forecast".to_owned(),
            kind: "forecast",
            title: None,
            place: None,
            content: vec![("tariffs", TARIFFS.into()), ("currency", "DKK".into()), ("exchangeRate", rate)],
        });
        records
    }

    pub(super) fn registration(&self, device: DeviceIndex) -> v1::Device {
        let description = self.device(device);
        let mut record = description.registration();
        if description.kind == SimulatedKind::WaterPump {
            let (_, ordinal) = self.city.plan.role(self.in_city(device));
            let switch = &SWITCHES[ordinal as usize % SWITCHES.len()];
            record.properties.insert("startLevel".to_owned(), switch.start.into());
            record.properties.insert("stopLevel".to_owned(), switch.end.into());
        }
        let mut signals = PROPERTIES.into_iter().filter(|signal| signal.kind() == description.kind).peekable();
        if self.is_recorded(device) || signals.peek().is_none() {
            return record;
        }
        let sky = Sky::at(self.city.plan.seed, self.city.plan.centre, self.start);
        let site = Site::new(&self.city, self.in_city(device), self.start, &sky);
        let property = |signal: Signal| Some((signal.attribute().to_owned(), site.value(signal)?.encode(signal)));
        record.properties = signals.filter_map(property).collect();
        if description.kind == SimulatedKind::Building && self.city.plan.is_live {
            let rating = v1::Value::from(self.fan_rating_kw(device));
            record.properties.insert("fanRating".to_owned(), rating);
        }
        if description.kind == SimulatedKind::EvCharger {
            let power_min = v1::Value::from(CHARGER_POWER_MIN_W);
            record.properties.insert("powerMin".to_owned(), power_min);
        }
        record
    }
}
