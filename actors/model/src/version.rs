//! The cluster version that each feature needs. Those of the cluster's own stores are in `cluster/src/meta.rs`.

/// Declares the constants, and tests that `compatibility.md` lists each feature above version 12 under its version.
macro_rules! versions {
    ($($name:ident = $version:literal: $feature:literal,)*) => {
        $(#[doc = concat!("The first cluster version with ", $feature, ".")]
        pub const $name: u32 = $version;)*

        #[test]
        fn the_manual_lists_each_feature_under_its_version() {
            let page = include_str!("../../../node/docs/compatibility.md");
            for (version, feature) in [$(($name, $feature)),*].into_iter().filter(|(version, _)| *version > 12) {
                let row = page.lines().find_map(|line| line.strip_prefix(&format!("| {version} |"))).unwrap();
                assert!(row.split('|').next().unwrap().contains(feature), "version {version} lacks: {feature}");
            }
        }
    };
}

versions! {
    CONNECTIONS_VERSION = 3: "numbered connections",
    RETIREMENT_VERSION = 4: "removing and correcting kinds",
    PRIORITY_ARRAYS_VERSION = 5: "priority arrays",
    RECORDS_VERSION = 6: "records",
    ALARMS_VERSION = 8: "alarms",
    MAP_VERSION = 8: "the map",
    HOLD_TIMES_VERSION = 8: "hold times of commands",
    LIMITS_VERSION = 8: "bounds, rate limits and interlocks",
    SESSIONS_VERSION = 8: "several streams for a device",
    CALLER_VERSION = 8: "the caller in facts",
    SERVICE_TIMES_VERSION = 8: "times of services' steps",
    PROPERTIES_VERSION = 9: "properties",
    IMPORTS_VERSION = 9: "imported readings",
    GUARDS_VERSION = 9: "uncertain readings",
    CLEAR_DELAY_VERSION = 9: "`clear_after` in alarm rules",
    PROBLEMS_VERSION = 9: "problems of services",
    DELIVERIES_VERSION = 9: "ordered deliveries",
    ACCESS_VERSION = 9: "roles and tokens",
    ORDERS_VERSION = 9: "orders",
    FREED_PAGES_VERSION = 9: "deleting the pages of retired twins",
    TRANSLATIONS_VERSION = 10: "no stored Danish",
    HAND_BACK_VERSION = 10: "pending releases",
    IMPORT_UNDO_VERSION = 10: "imports that can be undone",
    VENDORS_VERSION = 10: "the role `vendor`",
    PARTS_VERSION = 10: "the role `part`",
    SCHEDULES_VERSION = 10: "schedules",
    TRIALS_VERSION = 10: "trials",
    WITHDRAWALS_VERSION = 10: "readings that a gateway calls uncertain",
    SPREAD_VERSION = 10: "services of the city on several nodes",
    BASELINE_VERSION = 10: "the attribute `baseline` of services",
    SUMS_VERSION = 10: "sums of history",
    TURN_BACK_VERSION = 11: "turning a shard's time back",
    INTERVALS_VERSION = 11: "expected intervals of devices",
    ROTAS_VERSION = 11: "on-call rotas",
    AVAILABILITY_VERSION = 11: "devices that are out of service or exempt",
    DEVICE_MOVES_VERSION = 11: "moving devices",
    SENSORS_VERSION = 11: "exchanging sensors",
    LIST_UNDO_VERSION = 11: "undoing lists",
    UNQUOTED_VERSION = 11: "unquoted `off` in playbooks",
    PACE_VERSION = 11: "learning how long a sensor rests",
    ORPHANS_VERSION = 11: "closing streams that no node serves",
    MERGING_VERSION = 11: "merged files of history",
    SUMMARIES_VERSION = 11: "summaries of devices",
    PROGRAMS_VERSION = 11: "leases of external services",
    DEVICE_IDS_VERSION = 12: "ids of devices",
    TOWN_SETTINGS_VERSION = 12: "settings for the whole town",
    SUMMARY_SPANS_VERSION = 12: "summaries that record the time range they cover",
    LAST_ORDERS_VERSION = 12: "handing back retired devices",
    UNCERTAIN_IMPORTS_VERSION = 12: "importing uncertain readings",
    CORRECTIONS_VERSION = 12: "correcting exchanges",
    SELECTIONS_VERSION = 12: "selections of rotas",
    ADDRESSES_VERSION = 12: "addresses of receivers as personal data",
    BINDINGS_VERSION = 12: "bindings of devices to connectors",
    SILENT_HOURS_VERSION = 12: "silent hours",
    DOUBTS_VERSION = 12: "uncertain results of services",
    PRICE_SETTING_VERSION = 12: "the setting of a district's price",
    FILE_DELIVERIES_VERSION = 12: "deliveries of files",
    DAYS_OFF_VERSION = 12: "the fill rates of bins on days off",
    EMERGENCY_VERSION = 12: "emergency values that do not wait",
    COPIED_LABELS_VERSION = 12: "alarms and bulk commands that keep all labels of their devices",
    REGISTRATION_CHECKS_VERSION = 12: "checking roles against registered devices before an import",
    SAFE_DEFAULTS_VERSION = 13: "what the safe defaults store",
}
