//! Lets clients pass twins and districts through [`without_drills`](crate::without_drills).

use kvarter_conventions::InDistrict;

use crate::v1::{DistrictStatus, Twin};

impl InDistrict for Twin {
    fn resource_name(&self) -> &str {
        self.device.as_ref().map_or("", |device| &device.name)
    }
}

impl InDistrict for DistrictStatus {
    fn resource_name(&self) -> &str {
        &self.name
    }
}

impl Twin {
    /// Whether the twin belongs to a drill or a load test, and must not count for the town.
    pub fn is_in_drill_district(&self) -> bool {
        !self.counts_for_town()
    }
}
