//! Implements the trait that [`kvarter_conventions::without_drills`] needs to filter out twins in the districts that
//! are reserved for fault drills (rehearsals), such as `drill-0`.

use kvarter_conventions::InDistrict;

use crate::{TwinRef, message};

impl InDistrict for TwinRef<'_> {
    fn resource_name(&self) -> &str {
        self.name()
    }
}

impl InDistrict for message::Twin {
    fn resource_name(&self) -> &str {
        &self.name
    }
}
