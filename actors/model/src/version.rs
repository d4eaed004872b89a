//! The cluster version that each feature needs. Those of the cluster's own stores are in `cluster/src/meta.rs`.

/// Declares the constants, and tests that `compatibility.md` lists each feature under its version.
macro_rules! versions {
    ($($name:ident = $version:literal: $feature:literal,)*) => {
        $(#[doc = concat!("The first cluster version with ", $feature, ".")]
        pub const $name: u32 = $version;)*

        #[test]
        fn the_manual_lists_each_feature_under_its_version() {
            let page = include_str!("../../../node/docs/compatibility.md");
            for (version, feature) in [$(($name, $feature)),*] {
                let row = page.lines().find_map(|line| line.strip_prefix(&format!("| {version} |"))).unwrap();
                assert!(row.split('|').next().unwrap().contains(feature), "version {version} lacks: {feature}");
            }
        }
    };
}

versions! {
    SAFE_DEFAULTS_VERSION = 13: "what the safe defaults store",
    STATED_USE_VERSION = 13: "use as the supplier states it",
    ADDRESS_TIMES_VERSION = 13: "the earlier addresses of devices",
    FORMULAS_VERSION = 13: "formulas",
}
