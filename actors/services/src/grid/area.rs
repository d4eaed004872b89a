//! The devices behind one transformer: those whose `transformer` names it, and if it is the district's only one, also
//! those that name none.

use kvarter_control::kinds::grid::{reason, text};
use kvarter_control::kinds::{Transformer, battery, building, ev_charger, solar, wind_turbine};
use kvarter_control::{Attribute, Explained, Kind, Scope, Text, Twin};

use super::Grid;
use crate::names::first_few;

/// Share of a transformer's rating that is given out. The rest is for what changes within a minute.
const USABLE: f64 = 0.9;

#[derive(Clone, Copy)]
pub(super) struct Area<'a> {
    pub(super) transformer: Twin<'a, Transformer>,
    pub(super) is_whole_district: bool,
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

    /// `link` is the attribute `transformer` of the twin's kind.
    pub(super) fn contains<K: Kind>(self, twin: Twin<'_, K>, link: Attribute<K, Text>) -> bool {
        twin.target(link).map_or(self.is_whole_district, |name| name == self.transformer.full_name())
    }

    /// Its twins of a kind that are not released.
    pub(super) fn twins<K: Kind>(self, scope: &Scope<'a, Grid>, link: Attribute<K, Text>) -> Vec<Twin<'a, K>> {
        scope.twins().into_iter().filter(|twin| self.contains(*twin, link)).collect()
    }
}

/// Reports the devices that could be steered, but are in no area.
pub(super) fn report_unconnected(scope: &mut Scope<'_, Grid>, areas: &[Area<'_>]) {
    let mut names = explain_all(scope, unconnected(scope, areas, battery::TRANSFORMER));
    names.extend(explain_all(scope, unconnected(scope, areas, solar::TRANSFORMER)));
    names.extend(explain_all(scope, unconnected(scope, areas, wind_turbine::TRANSFORMER)));
    let buildings = unconnected(scope, areas, building::TRANSFORMER);
    names.extend(buildings.into_iter().filter(|it| it.heat_pump_rating().is_some()).map(Twin::name));
    names.extend(unconnected(scope, areas, ev_charger::TRANSFORMER).into_iter().map(Twin::name));
    if !names.is_empty() {
        scope.report_problem(text::no_transformer(first_few(&names)));
    }
}

/// Returns their names.
fn explain_all<'a, K: Explained>(scope: &mut Scope<'_, Grid>, twins: Vec<Twin<'a, K>>) -> Vec<&'a str> {
    twins.iter().for_each(|twin| scope.explain(*twin, reason::no_transformer()));
    twins.into_iter().map(Twin::name).collect()
}

fn unconnected<'a, K: Kind>(scope: &Scope<'a, Grid>, areas: &[Area<'_>], link: Attribute<K, Text>) -> Vec<Twin<'a, K>> {
    scope.twins().into_iter().filter(|twin| !areas.iter().any(|area| area.contains(*twin, link))).collect()
}
