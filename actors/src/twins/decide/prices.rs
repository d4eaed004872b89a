//! Registers the record in which people choose a district's price of electricity. [`DistrictPrice`] has the rules that
//! read it.

use kvarter_control::kinds::{District, ElectricityPrice};
use kvarter_control::{DistrictPrice, Kind as _};

use crate::twins::decide::Decider;
use crate::{DeviceNumber, TwinRef, message};

impl Decider<'_> {
    /// Called when a new twin has entered a district. If it is the district's second price, this registers the record
    /// in which people choose between the two.
    pub(super) fn prepare_price_choice(&mut self, added: DeviceNumber) {
        let Some(twin) = self.scratch.device(added) else { return };
        if twin.kind() != ElectricityPrice::NAME {
            return;
        }
        let record = DistrictPrice::record_name(twin.name());
        let has_several = self.scratch.of_kind_beside(ElectricityPrice::NAME, &record).nth(1).is_some();
        if has_several {
            self.district_record(&record);
        }
    }

    /// Returns the district's record, which is registered if it is missing.
    pub(crate) fn district_record(&mut self, name: &str) -> Option<DeviceNumber> {
        if self.catalog.shadows_built_in(District::NAME) {
            return None;
        }
        let registration = message::DeviceRegistration {
            name: name.to_owned(),
            kind: District::NAME.to_owned(),
            ..Default::default()
        };
        if self.scratch.device_named(name).is_none() && self.register_device(&registration, u32::MAX).is_err() {
            return None;
        }
        self.scratch.device_named(name).filter(|twin| twin.kind() == District::NAME).map(TwinRef::number)
    }
}
