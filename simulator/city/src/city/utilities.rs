//! What stores heat or water, and so is computed minute by minute: each `building`, and the `heat` network and the
//! `water` works of each district.
//!
//! Each has a simple control of its own, which it follows unless something else is desired. The formulas are named where
//! they stand; all sizes are assumed.
pub(crate) mod building;
pub(crate) mod heat;
pub(crate) mod water;

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::SimulatedCity;
use super::plan::{District, Ordinal, Plan};
use crate::measure::{Site, transformer};
use crate::signal::{Signal, SimulatedKind};
use building::Building;
use heat::HeatNetwork;
use water::{Basins, Tank};

const STEP_S: i64 = 60;
const STEP_H: f64 = 1.0 / 60.0;

/// Only what is played, by ordinal. That of a plant, a tank or a transformer is its district's number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Utilities {
    pub(crate) buildings: BTreeMap<Ordinal, Building>,
    pub(crate) heat: BTreeMap<Ordinal, HeatNetwork>,
    pub(crate) tanks: BTreeMap<Ordinal, Tank>,
    pub(crate) basins: BTreeMap<Ordinal, Basins>,
    transformers: Vec<Ordinal>,
    pub(crate) metrics: UtilityMetrics,
    next_s: i64,
}

/// Sums since they were last taken.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct UtilityMetrics {
    pub heat_pumps_kwh: f64,
    pub fans_kwh: f64,
    /// Of heat pumps and fans.
    pub cost_eur: f64,
    /// Hours of buildings with people, and those of them below 20 °C or above 1,000 ppm.
    pub used_h: f64,
    pub uncomfortable_h: f64,
    pub heat_lost_kwh: f64,
    /// Water through the heat plants, and its products with their temperatures.
    pub heat_water_m3: f64,
    pub supply_c_m3: f64,
    pub return_c_m3: f64,
    /// Hours of heat networks, and those in which a customer got less than 60 °C or too little water.
    pub supplied_h: f64,
    pub undersupplied_h: f64,
    pub water_pumps_kwh: f64,
    pub water_pumps_eur: f64,
    /// Minutes of tanks below their lowest level, and the water that ran over.
    pub tanks_low_min: u32,
    pub spilled_m3: f64,
    pub overloaded_min: u32,
    /// The highest load of a transformer, as a share of its rating.
    pub loading_max: f64,
}

impl Utilities {
    pub(super) fn new(plan: &Plan, signals: &[Signal], start: Timestamp) -> Self {
        let has = |kind| signals.iter().any(|signal| signal.kind() == kind);
        let all = |kind| (0..plan.count(kind)).filter(move |_| has(kind));
        let heated = (0..plan.districts()).filter(|_| has(SimulatedKind::HeatMeter));
        Self {
            buildings: all(SimulatedKind::Building).map(|number| (number, Building::new(plan, number))).collect(),
            heat: heated.map(|district| (district, HeatNetwork::new(plan, District(district)))).collect(),
            tanks: all(SimulatedKind::WaterTank).map(|district| (district, Tank::default())).collect(),
            basins: all(SimulatedKind::Basin).map(|basin| (basin / 2, Basins::default())).collect(),
            transformers: all(SimulatedKind::Transformer).collect(),
            metrics: UtilityMetrics::default(),
            next_s: start.as_second().div_euclid(STEP_S) * STEP_S,
        }
    }
}

impl SimulatedCity {
    pub(crate) fn run_utilities(&mut self, until: Timestamp) {
        while self.utilities.next_s <= until.as_second() {
            let at = Timestamp::from_second(self.utilities.next_s).unwrap_or(until);
            self.utilities.next_s += STEP_S;
            let (sky, mut all) = (self.sky(at), std::mem::take(&mut self.utilities));
            let site = |kind, ordinal| {
                let exists = ordinal < self.plan.count(kind) && self.is_played(kind, ordinal);
                exists.then(|| Site::new(self, self.plan.device(kind, ordinal), at, &sky))
            };
            for (ordinal, building) in &mut all.buildings {
                site(SimulatedKind::Building, *ordinal).inspect(|site| building.step(site, &mut all.metrics));
            }
            for (district, network) in all.heat.iter_mut().filter(|(_, network)| network.is_due(at)) {
                site(SimulatedKind::HeatPlant, *district).inspect(|plant| network.step(plant, &mut all.metrics));
            }
            for (district, tank) in &mut all.tanks {
                site(SimulatedKind::WaterTank, *district).inspect(|site| tank.step(site, &mut all.metrics));
            }
            for (district, basins) in &mut all.basins {
                site(SimulatedKind::Basin, 2 * district).inspect(|upper| basins.step(upper));
            }
            self.utilities = all;
            // This takes long, so it is done only where somebody asks for the metrics.
            for district in
                self.played_districts().filter(|it| self.utilities.transformers.contains(&it.0)).collect::<Vec<_>>()
            {
                let device = self.plan.device(SimulatedKind::Transformer, district.0);
                self.advance_charger(device, at);
                let site = Site::new(self, device, at, &sky);
                let loading = transformer::load_kw(&site).abs() / transformer::rating_kw(&site);
                self.utilities.metrics.overloaded_min += u32::from(loading > 1.0);
                self.utilities.metrics.loading_max = self.utilities.metrics.loading_max.max(loading);
            }
        }
    }
}
