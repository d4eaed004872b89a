//! Stores what the choice of a district's price of electricity needs: the district's record, and at an upgrade the
//! setting that keeps the price in use. [`DistrictPrice`] has the rules that read it.

use std::collections::BTreeSet;

use kvarter_control::kinds::district::ELECTRICITY_PRICE;
use kvarter_control::kinds::{District, ElectricityPrice};
use kvarter_control::{DistrictPrice, Kind as _, Twins as _, Value};
use kvarter_conventions::last_part;

use crate::message::{self, fact::Fact};
use crate::service::{DistrictTwins, price_members};
use crate::twins::decide::Decider;
use crate::{Catalog, DesiredValue, DeviceNumber, Priority, TwinRef};

/// The holder of a price that the upgrade has chosen.
const UPGRADE_HOLDER: &str = "upgrade";

impl Decider<'_> {
    /// Gives each district with several price twins the setting that keeps its price. Called once, when the shard
    /// reaches cluster version 12.
    pub(crate) fn adopt_prices(&mut self) {
        let prices = self.scratch.of_kind(ElectricityPrice::NAME, DeviceNumber(0));
        let records: BTreeSet<String> = prices.map(|twin| DistrictPrice::record_name(twin.name())).collect();
        for record in records {
            if let Some(price) = self.price_to_keep(&record) {
                self.choose_price(&record, &price);
            }
        }
    }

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

    /// The name of the price that earlier releases use in the district of `record`, if the district has several.
    fn price_to_keep(&self, record: &str) -> Option<String> {
        let members = price_members(&self.scratch, record);
        let twins = DistrictTwins { state: &self.scratch, catalog: self.catalog, service: record, members: &members };
        if twins.of_kind(ElectricityPrice::NAME).len() < 2 {
            return None;
        }
        let id = DistrictPrice::before_setting(&twins)?;
        Some(last_part(twins.identity(id).name).to_owned())
    }

    /// Writes the setting to the district's record. Nothing is stored if the town uses the record's name or the
    /// attribute's number for something else. Services then ask for a choice.
    fn choose_price(&mut self, record: &str, price: &str) {
        // The stored kind may get the attribute some moments after the cluster's version has risen.
        let program = Catalog::built_in();
        let attribute = program.kind(District::NAME).and_then(|kind| kind.attribute_named(ELECTRICITY_PRICE.key.name));
        let Some(attribute) = attribute else { return };
        let stored = self.catalog.kind(District::NAME).and_then(|kind| kind.attribute(attribute.number));
        if stored.is_some_and(|stored| stored.name != attribute.name) {
            return;
        }
        let Some(DeviceNumber(device)) = self.district_record(record) else { return };
        // People's values in a record have this priority, so they can see, replace and release this one like their own.
        let choice = DesiredValue::new(attribute.number, Priority::Operator, Value::from(price));
        let set = vec![DesiredValue { holder: UPGRADE_HOLDER.into(), ..choice }.to_message()];
        self.push(Fact::DesiredChanged(message::DesiredChanged { device, set, ..Default::default() }));
    }

    /// Returns the district's record, which is registered if it is missing.
    fn district_record(&mut self, name: &str) -> Option<DeviceNumber> {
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
