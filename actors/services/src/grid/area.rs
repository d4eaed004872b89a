//! The devices behind one transformer: those whose `transformer` names it, and if it is the district's only one, also
//! those that name none.

use kvarter_control::kinds::grid::{reason, text};
use kvarter_control::kinds::{
    Battery, Building, EvCharger, Solar, Transformer, WindTurbine, battery, building, ev_charger, solar, wind_turbine,
};
use kvarter_control::{Attribute, Explained, Kind, Scope, Text, Twin, first_of};

use super::Grid;

/// Share of a transformer's rating that is given out. The rest is for what changes within a minute.
const USABLE: f64 = 0.9;

/// A problem names so many devices, and counts the others.
const NAMED_DEVICES: usize = 3;

#[derive(Clone, Copy)]
pub(super) struct Area<'a> {
    pub(super) transformer: Twin<'a, Transformer>,
    pub(super) is_whole_district: bool,
}

/// A kind whose twins can name their transformer.
pub(super) trait Connected: Kind {
    const TRANSFORMER: Attribute<Self, Text>;
}

impl Connected for Battery {
    const TRANSFORMER: Attribute<Self, Text> = battery::TRANSFORMER;
}

impl Connected for Building {
    const TRANSFORMER: Attribute<Self, Text> = building::TRANSFORMER;
}

impl Connected for EvCharger {
    const TRANSFORMER: Attribute<Self, Text> = ev_charger::TRANSFORMER;
}

impl Connected for Solar {
    const TRANSFORMER: Attribute<Self, Text> = solar::TRANSFORMER;
}

impl Connected for WindTurbine {
    const TRANSFORMER: Attribute<Self, Text> = wind_turbine::TRANSFORMER;
}

impl<'a> Area<'a> {
    pub(super) fn all(scope: &Scope<'a, Grid>) -> Vec<Self> {
        let transformers = scope.all::<Transformer>();
        let is_whole_district = transformers.len() == 1;
        transformers.into_iter().map(|transformer| Self { transformer, is_whole_district }).collect()
    }

    /// The most that is to flow through the transformer, in either direction.
    pub(super) fn limit_kw(self) -> Option<f64> {
        self.transformer.power_rating().map(|rating_kw| USABLE * rating_kw)
    }

    pub(super) fn contains<K: Connected>(self, twin: Twin<'_, K>) -> bool {
        twin.target(K::TRANSFORMER).map_or(self.is_whole_district, |name| name == self.transformer.full_name())
    }

    /// Its twins of a kind that are not released.
    pub(super) fn twins<K: Connected>(self, scope: &Scope<'a, Grid>) -> Vec<Twin<'a, K>> {
        scope.twins().into_iter().filter(|twin| self.contains(*twin)).collect()
    }
}

/// Reports the devices that could be steered, but are in no area.
pub(super) fn report_unconnected(scope: &mut Scope<'_, Grid>, areas: &[Area<'_>]) {
    let mut names = explain_unconnected::<Battery>(scope, areas);
    names.extend(explain_unconnected::<Solar>(scope, areas));
    names.extend(explain_unconnected::<WindTurbine>(scope, areas));
    let heated = unconnected::<Building>(scope, areas).into_iter().filter(|it| it.heat_pump_rating().is_some());
    names.extend(heated.map(Twin::name));
    names.extend(unconnected::<EvCharger>(scope, areas).into_iter().map(Twin::name));
    if !names.is_empty() {
        let names = first_of(&names, NAMED_DEVICES);
        scope.report_problem(text::no_transformer(names));
    }
}

fn explain_unconnected<'a, K: Connected + Explained>(scope: &mut Scope<'a, Grid>, areas: &[Area<'_>]) -> Vec<&'a str> {
    let twins = unconnected::<K>(scope, areas);
    twins.iter().for_each(|twin| scope.explain(*twin, reason::no_transformer()));
    twins.into_iter().map(Twin::name).collect()
}

fn unconnected<'a, K: Connected>(scope: &Scope<'a, Grid>, areas: &[Area<'_>]) -> Vec<Twin<'a, K>> {
    scope.twins().into_iter().filter(|twin| !areas.iter().any(|area| area.contains(*twin))).collect()
}
