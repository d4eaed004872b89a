//! Implements the trait that [`kvarter_conventions::without_drills`] needs to filter out the twins of drill districts.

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
