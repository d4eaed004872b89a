//! Lets shards and the server pass their twins through [`kvarter_conventions::without_drills`].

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
