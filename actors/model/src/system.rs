//! The city systems, such as `water` and `lighting`, and the kinds of devices and services that belong to each.
//!
//! Receivers of alarms select by them, and the page's menu lists them. A kind can name its system in its field `system`.
//! The table here has the defaults for built-in kinds, so that it also applies to the kinds that older releases stored.

use crate::Kind;

/// The system of every kind that has no other one.
pub const OTHER: &str = "other";

/// Each system with its built-in services and kinds. A test compares it with the page's table of icons.
const BUILT_IN: [(&str, &str); 14] = [
    ("lighting", "lighting luminaire cabinet presence_sensor"),
    ("traffic", "signals congestion traffic_signal traffic_flow_sensor road_segment"),
    ("buses", "public_transport bus bus_line bus_stop timetable"),
    ("parking", "parking_guidance garage parking_bay parking_sign"),
    ("waste", "waste bin_forecast waste_container"),
    ("fleets", "fleet sharing fleet_vehicle sharing_station tour logbook job zone"),
    (
        "energy",
        "grid charging charging_budget transformer solar wind_turbine battery ev_charger electricity_meter \
         electricity_price forecast",
    ),
    ("heat", "district_heating buildings unusual_use heat_plant heat_source heat_meter building"),
    (
        "water",
        "water_supply leaks flood water_pipe water_tank water_pump water_gauge water_meter basin pump flood_level",
    ),
    ("air", "hot_spots air_quality noise weather"),
    ("citizens", "reports ideas report report_category citizen_reports idea idea_round"),
    ("data", "open_data data_set"),
    ("operations", "maintenance city_figures alarms operations receiver probe"),
    (OTHER, ""),
];

/// The names of all systems, in the order of the page's menu.
pub fn names() -> [&'static str; 14] {
    BUILT_IN.map(|(system, _)| system)
}

/// The system of the kind `name`. `declared` is the kind's field `system`, which may be empty.
pub fn of<'a>(name: &str, declared: &'a str) -> &'a str {
    if !declared.is_empty() {
        return declared;
    }
    let row = BUILT_IN.iter().find(|(_, kinds)| kinds.split_whitespace().any(|kind| kind == name));
    row.map_or(OTHER, |(system, _)| *system)
}

impl Kind {
    pub(crate) fn system_fault(&self) -> Option<(String, String)> {
        let is_valid = self.system.is_empty() || names().contains(&self.system.as_str());
        (!is_valid).then(|| ("system".to_owned(), format!("must be one of {}", names().join(", "))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    #[test]
    fn a_kind_has_the_system_that_it_names_or_else_its_built_in_one() {
        assert_eq!([of("pump", ""), of("fountain", ""), of("fountain", "water")], ["water", OTHER, "water"]);
        let catalog = Catalog::built_in();
        let pump = Kind::clone(catalog.kind("pump").unwrap());
        let error = Kind { system: "watter".to_owned(), ..pump }.check().unwrap_err();
        assert!(error.to_string().contains("must be one of lighting, "), "{error}");
    }

    #[test]
    fn the_page_puts_each_built_in_kind_into_the_same_system() {
        let page = include_str!("../../../node/server/page/web/systems.js");
        let table = page.split_once("const TABLE = [").unwrap().1.split_once("\n];").unwrap().0;
        let rows: Vec<&str> = table.split(" id: \"").skip(1).collect();
        for kind in Catalog::built_in().kinds() {
            let key = format!(" {}: \"", kind.name);
            let row = rows.iter().find(|row| row.contains(&key));
            let shown = row.map_or(OTHER, |row| row.split_once('"').unwrap().0);
            assert_eq!(of(&kind.name, ""), shown, "{}", kind.name);
        }
    }
}
