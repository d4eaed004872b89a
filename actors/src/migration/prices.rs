//! Stores the price of electricity that a district used before release 0.3.0 as the setting that keeps it.

use std::collections::BTreeSet;

use kvarter_control::kinds::district::ELECTRICITY_PRICE;
use kvarter_control::kinds::{District, ElectricityPrice};
use kvarter_control::{DistrictPrice, Kind as _, Twins as _, UPGRADE_HOLDER, Value};
use kvarter_conventions::last_part;

use crate::message::{self, fact::Fact};
use crate::service::{DistrictTwins, price_members};
use crate::twins::decide::Decider;
use crate::{Catalog, DesiredValue, DeviceNumber, Priority};

impl Decider<'_> {
    /// Gives each district with several price twins the setting that keeps its price. Called once, when the shard
    /// assigns its ids.
    pub(super) fn adopt_prices(&mut self) {
        let prices = self.scratch.of_kind(ElectricityPrice::NAME, DeviceNumber(0));
        let records: BTreeSet<String> = prices.map(|twin| DistrictPrice::record_name(twin.name())).collect();
        for record in records {
            if let Some(price) = self.price_to_keep(&record) {
                self.choose_price(&record, &price);
            }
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
}
