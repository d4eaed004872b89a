//! Towns side by side: a map of each, and metrics of their streets.
use kvarter_simulator::{CityOptions, RoadClass, SimulatedKind, StreetMap, StreetMetrics};

use crate::page::{Page, StreetPlan};

/// Streets of files come from there; its licence requires the line.
const CREDIT: &str = "Streets of real towns: © OpenStreetMap contributors.";

#[derive(Clone, Debug)]
pub(crate) struct Town {
    name: String,
    map: StreetMap,
    metrics: StreetMetrics,
    lamps: u32,
    is_real: bool,
}

/// The town of `options`, under a name.
pub(crate) fn town(name: String, options: &CityOptions) -> Town {
    let map = options.street_map();
    let lamps = options.device_count(SimulatedKind::Luminaire);
    Town { name, metrics: map.metrics(), map, lamps, is_real: options.streets.is_some() }
}

/// A header, and a row for each metric.
pub(crate) fn table(towns: &[Town]) -> Vec<Vec<String>> {
    let row = |name: &str, of: &dyn Fn(&Town) -> f64, digits: usize| {
        let cells = towns.iter().map(|town| format!("{:.digits$}", of(town)));
        std::iter::once(name.to_owned()).chain(cells).collect::<Vec<String>>()
    };
    let of_class = |class: RoadClass| move |town: &Town| town.metrics.km[class as usize] / town.metrics.km2;
    let names = towns.iter().map(|town| town.name.clone());
    vec![
        std::iter::once(String::new()).chain(names).collect(),
        row("streets, km", &|town| town.metrics.total_km(), 0),
        row("town, km2", &|town| town.metrics.km2, 1),
        row("streets, km/km2", &|town| town.metrics.total_km() / town.metrics.km2, 1),
        row("  motorways", &of_class(RoadClass::Motorway), 2),
        row("  main roads", &of_class(RoadClass::Main), 2),
        row("  collector roads", &of_class(RoadClass::Collector), 2),
        row("  local streets", &of_class(RoadClass::Local), 2),
        row("crossings per km2", &|town| f64::from(town.metrics.crossings) / town.metrics.km2, 0),
        row("dead ends per km2", &|town| f64::from(town.metrics.dead_ends) / town.metrics.km2, 0),
        row("lamps per km", &|town| f64::from(town.lamps) / town.metrics.total_km(), 1),
    ]
}

pub(crate) fn page(towns: &[Town]) -> String {
    let mut page = Page::new("Streets of towns");
    page.table(&table(towns));
    for town in towns {
        page.heading(&town.name);
        let mut plan = StreetPlan::default();
        plan.area("sea", &town.map.sea());
        town.map.piers().for_each(|pier| plan.area("land", &pier));
        town.map.open_land().for_each(|area| plan.area("open", &area));
        // Main roads lie above local streets.
        let mut lines: Vec<_> = town.map.lines().collect();
        lines.sort_by_key(|(class, _)| std::cmp::Reverse(*class));
        lines.iter().for_each(|(class, line)| plan.street(*class as usize, line));
        page.street_plan(&plan);
    }
    if towns.iter().any(|town| town.is_real) {
        page.paragraph(CREDIT);
    }
    page.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_a_map_and_the_metrics_of_each_town() {
        let options = CityOptions::default();
        let towns = [town("one".to_owned(), &options), town("other".to_owned(), &options)];
        let page = page(&towns);
        assert_eq!(page.matches("<svg").count(), 2);
        assert!(page.contains("<th>other</th>") && !page.contains("OpenStreetMap"));
        let lamps = table(&towns).pop().unwrap();
        assert!(lamps[1].parse::<f64>().is_ok_and(|lamps| (25.0..34.0).contains(&lamps)), "{lamps:?}");
    }
}
