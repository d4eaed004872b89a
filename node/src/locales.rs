//! The built-in texts: all files below `node/locales`.
//!
//! Only the program includes this module, and passes the texts to the library. An edited text therefore recompiles
//! nothing else. The files are listed by hand, because Cargo recompiles the whole package whenever a build script runs
//! again. A test in `node/tests/shape.rs` checks that the list is complete.

macro_rules! files {
    ($($path:literal,)*) => {
        &[$(($path, include_str!(concat!("../locales/", $path)))),*]
    };
}

/// The path and the content of each file, sorted by path.
pub(crate) const LOCALES: &[(&str, &str)] = files! {
    "da/examples.ftl", "da/formats.ftl", "da/incident.ftl", "da/kinds.po", "da/notifications.ftl", "da/page/add.ftl",
    "da/page/alarms.ftl",
    "da/page/buildings.ftl",
    "da/page/cluster.ftl", "da/page/codes.ftl", "da/page/compare.ftl", "da/page/connectors.ftl",
    "da/page/device.ftl", "da/page/devices.ftl", "da/page/durations.ftl", "da/page/forms.ftl", "da/page/formulas.ftl",
    "da/page/frame.ftl",
    "da/page/gains.ftl", "da/page/ideas.ftl", "da/page/import.ftl", "da/page/incidents.ftl", "da/page/indicators.ftl",
    "da/page/links.ftl", "da/page/map.ftl", "da/page/moves.ftl", "da/page/notice.ftl", "da/page/notified.ftl",
    "da/page/orders.ftl", "da/page/refusals.ftl", "da/page/reports.ftl", "da/page/roles.ftl", "da/page/rotas.ftl",
    "da/page/schedules.ftl", "da/page/search.ftl", "da/page/services.ftl", "da/page/shared.ftl", "da/page/system.ftl",
    "da/page/today.ftl", "da/page/trials.ftl", "da/page/work.ftl", "da/portal/data.ftl", "da/portal/drivers.ftl",
    "da/portal/ideas.ftl", "da/portal/mails.ftl", "da/portal/pages.ftl", "da/portal/passengers.ftl",
    "da/portal/reports.ftl", "da/portal/voting.ftl", "da/portal/warnings.ftl", "da/reasons.ftl", "da/replay.ftl",
    "da/report.ftl", "da/sheet.ftl", "da/titles.ftl", "da/trial.ftl", "da/warning.ftl", "en/examples.ftl",
    "en/formats.ftl", "en/incident.ftl", "en/notifications.ftl", "en/page/add.ftl", "en/page/alarms.ftl",
    "en/page/buildings.ftl",
    "en/page/cluster.ftl", "en/page/codes.ftl", "en/page/compare.ftl", "en/page/connectors.ftl", "en/page/device.ftl",
    "en/page/devices.ftl", "en/page/durations.ftl", "en/page/forms.ftl", "en/page/formulas.ftl", "en/page/frame.ftl",
    "en/page/gains.ftl",
    "en/page/ideas.ftl", "en/page/import.ftl", "en/page/incidents.ftl", "en/page/indicators.ftl", "en/page/links.ftl",
    "en/page/map.ftl", "en/page/moves.ftl", "en/page/notice.ftl", "en/page/notified.ftl", "en/page/orders.ftl",
    "en/page/refusals.ftl", "en/page/reports.ftl", "en/page/roles.ftl", "en/page/rotas.ftl", "en/page/schedules.ftl",
    "en/page/search.ftl", "en/page/services.ftl", "en/page/shared.ftl", "en/page/system.ftl", "en/page/today.ftl",
    "en/page/trials.ftl", "en/page/work.ftl", "en/portal/data.ftl", "en/portal/drivers.ftl", "en/portal/ideas.ftl",
    "en/portal/mails.ftl", "en/portal/pages.ftl", "en/portal/passengers.ftl", "en/portal/reports.ftl",
    "en/portal/voting.ftl", "en/portal/warnings.ftl", "en/reasons.ftl", "en/replay.ftl", "en/report.ftl",
    "en/sheet.ftl", "en/titles.ftl", "en/trial.ftl", "en/warning.ftl",
};
