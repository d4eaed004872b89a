//! A test for each page with a `console` block: its commands print what it shows.
use std::collections::BTreeSet;

use crate::page::Page;
use crate::repository;

async fn check(path: &str) {
    let failures = super::run(&Page::parse(path, &repository::read(path))).await;
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

macro_rules! pages {
    ($($test:ident: $path:literal,)*) => {
        const TESTED: &[&str] = &[$($path),*];
        $(
            #[tokio::test]
            async fn $test() {
                check($path).await;
            }
        )*
    };
}

pages! {
    compatibility: "node/docs/compatibility.md",
    guide_access: "node/docs/guide/access.md",
    guide_alarms: "node/docs/guide/alarms.md",
    guide_audit: "node/docs/guide/audit.md",
    guide_backup: "node/docs/guide/backup.md",
    guide_bacnet: "node/docs/guide/bacnet.md",
    guide_citizen_reports: "node/docs/guide/citizen-reports.md",
    guide_clocks: "node/docs/guide/clocks.md",
    guide_compare: "node/docs/guide/compare.md",
    guide_formulas: "node/docs/guide/formulas.md",
    guide_connectors: "node/docs/guide/connectors.md",
    guide_doctor: "node/docs/guide/doctor.md",
    guide_drivers: "node/docs/guide/drivers.md",
    guide_edge: "node/docs/guide/edge.md",
    guide_failed_sensors: "node/docs/guide/failed-sensors.md",
    guide_files: "node/docs/guide/files.md",
    guide_poll: "node/docs/guide/poll.md",
    guide_publish: "node/docs/guide/publish.md",
    guide_first_steps: "node/docs/guide/first-steps.md",
    guide_gateway: "node/docs/guide/gateway.md",
    guide_hand_back: "node/docs/guide/hand-back.md",
    guide_moves: "node/docs/guide/moves.md",
    guide_repairs: "node/docs/guide/repairs.md",
    guide_history: "node/docs/guide/history.md",
    guide_http: "node/docs/guide/http.md",
    guide_integrators: "node/docs/guide/integrators.md",
    guide_intervals: "node/docs/guide/intervals.md",
    guide_kinds: "node/docs/guide/kinds.md",
    guide_languages: "node/docs/guide/languages.md",
    guide_leaving: "node/docs/guide/leaving.md",
    guide_lists: "node/docs/guide/lists.md",
    guide_login: "node/docs/guide/login.md",
    guide_mappings: "node/docs/guide/mappings.md",
    guide_modbus: "node/docs/guide/modbus.md",
    guide_ocpp: "node/docs/guide/ocpp.md",
    guide_old_readings: "node/docs/guide/old-readings.md",
    guide_opcua: "node/docs/guide/opcua.md",
    guide_open_data: "node/docs/guide/open-data.md",
    guide_orders: "node/docs/guide/orders.md",
    guide_page: "node/docs/guide/page.md",
    guide_playbooks: "node/docs/guide/playbooks.md",
    guide_prices_weather: "node/docs/guide/prices-weather.md",
    guide_schedules: "node/docs/guide/schedules.md",
    guide_security: "node/docs/guide/security.md",
    guide_sql: "node/docs/guide/sql.md",
    guide_sunspec: "node/docs/guide/sunspec.md",
    guide_switch_on: "node/docs/guide/switch-on.md",
    guide_town_settings: "node/docs/guide/town-settings.md",
    guide_town: "node/docs/guide/town.md",
    guide_trials: "node/docs/guide/trials.md",
    guide_tutorial: "node/docs/guide/tutorial.md",
    guide_write_a_service: "node/docs/guide/write-a-service.md",
    services_alarms: "node/docs/services/alarms.md",
    services_bin_forecast: "node/docs/services/bin_forecast.md",
    services_buildings: "node/docs/services/buildings.md",
    services_charging: "node/docs/services/charging.md",
    services_congestion: "node/docs/services/congestion.md",
    services_district_heating: "node/docs/services/district_heating.md",
    services_fleet: "node/docs/services/fleet.md",
    services_flood: "node/docs/services/flood.md",
    services_grid: "node/docs/services/grid.md",
    services_hot_spots: "node/docs/services/hot_spots.md",
    services_leaks: "node/docs/services/leaks.md",
    services_lighting: "node/docs/services/lighting.md",
    services_maintenance: "node/docs/services/maintenance.md",
    services_parking_guidance: "node/docs/services/parking_guidance.md",
    services_public_transport: "node/docs/services/public_transport.md",
    services_reports: "node/docs/services/reports.md",
    services_sharing: "node/docs/services/sharing.md",
    services_signals: "node/docs/services/signals.md",
    services_unusual_use: "node/docs/services/unusual_use.md",
    services_waste: "node/docs/services/waste.md",
    services_water_supply: "node/docs/services/water_supply.md",
}

#[test]
fn every_page_with_commands_has_a_test() {
    let mut pages = Page::all();
    pages.retain(|page| page.blocks.iter().any(|block| block.language() == "console"));
    let found: BTreeSet<&str> = pages.iter().map(|page| page.path.as_str()).collect();
    let tested: BTreeSet<&str> = TESTED.iter().copied().collect();
    let different: Vec<_> = found.symmetric_difference(&tested).collect();
    assert!(different.is_empty(), "add or remove these in {}: {different:?}", file!());
}
