//! Keeps the twins of drill districts out of exports that do not ask for them.

use kvarter_api::TwinSelection;
use kvarter_api::v1::Twin;
use kvarter_conventions::{InDistrict as _, asks_for_drills};

/// Whether an export has `twin`, which matches `selection`.
pub(crate) fn is_exported(twin: &Twin, selection: &TwinSelection) -> bool {
    asks_for_drills(selection.district.as_ref(), selection.filter.labels.keys()) || twin.counts_for_town()
}

#[cfg(test)]
mod tests {
    use kvarter_api::DistrictName;
    use kvarter_api::v1::Device;
    use kvarter_conventions::DRILL_LABEL;

    use super::*;

    #[test]
    fn a_copy_is_exported_only_if_its_district_or_label_is_named() {
        let [real, copy] = ["quay", "drill-0"].map(|district| {
            let device = Device { name: format!("districts/{district}/devices/lamp"), ..Device::default() };
            Twin { device: Some(device), ..Twin::default() }
        });
        let mut selection = TwinSelection::default();
        assert!(is_exported(&real, &selection));
        assert!(!is_exported(&copy, &selection));
        selection.filter.labels.insert(DRILL_LABEL.to_owned(), "true".to_owned());
        assert!(is_exported(&copy, &selection));
        let district = DistrictName::new("drill-0").ok();
        assert!(is_exported(&copy, &TwinSelection { district, ..TwinSelection::default() }));
    }
}
