//! Keeps a district's price of electricity from changing by itself, at an upgrade or when another price twin is added.
//! [`DistrictPrice`] has the rules that read what is stored here.

use std::collections::BTreeSet;

use kvarter_control::kinds::district::{ELECTRICITY_PRICE, KEPT_PRICE};
use kvarter_control::kinds::{District, ElectricityPrice, electricity_price};
use kvarter_control::{DistrictPrice, Kind as _, Twins as _, Value};
use kvarter_conventions::last_part;

use crate::decide::Decider;
use crate::message::{self, fact::Fact};
use crate::service::{DistrictTwins, Members};
use crate::{Catalog, DesiredValue, DeviceNumber, TwinRef};

impl Decider<'_> {
    /// Gives each district with several price twins the setting that keeps its price. Called once, when the shard
    /// reaches cluster version 12.
    pub(crate) fn adopt_prices(&mut self) {
        let prices = self.scratch.of_kind(ElectricityPrice::NAME, DeviceNumber(0));
        let records: BTreeSet<String> = prices.map(|twin| DistrictPrice::record_name(twin.name())).collect();
        for record in records {
            let price = self.with_prices(&record, None, |twins| {
                let has_several = twins.of_kind(ElectricityPrice::NAME).len() > 1;
                let id = if has_several { DistrictPrice::before_setting(twins) } else { None };
                id.map(|id| last_part(twins.identity(id).name).to_owned())
            });
            if let Some(price) = price {
                self.note_price(&record, ELECTRICITY_PRICE.key.name, &price);
            }
        }
    }

    /// Called when a new twin has entered a district. If it is a price, and the district uses another one without a
    /// setting, that one is noted. A twin that has never reported a price is not in use.
    pub(super) fn keep_price(&mut self, added: DeviceNumber) {
        let Some(twin) = self.scratch.device(added) else { return };
        if twin.kind() != ElectricityPrice::NAME || !self.scratch.has_ids() {
            return;
        }
        let record = DistrictPrice::record_name(twin.name());
        let is_only = self.scratch.of_kind_beside(ElectricityPrice::NAME, &record).nth(1).is_none();
        // With several prices, people need the record to make their choice.
        if is_only || self.district_record(&record).is_none() {
            return;
        }
        let price = self.with_prices(&record, Some(added), |twins| {
            let id = DistrictPrice::of(twins, &record).twin()?;
            let setting = twins.find(&record).and_then(|it| twins.desired(it, ELECTRICITY_PRICE.key.name).in_force);
            let is_in_use = twins.reported(id, electricity_price::PRICE.key.name).is_some();
            (is_in_use && setting.is_none()).then(|| last_part(twins.identity(id).name).to_owned())
        });
        if let Some(price) = price {
            self.note_price(&record, KEPT_PRICE.key.name, &price);
        }
    }

    /// Lets `read` see the twins that decide the price in the district of `record`, apart from `added`.
    fn with_prices<T>(
        &self,
        record: &str,
        added: Option<DeviceNumber>,
        read: impl FnOnce(&DistrictTwins<'_>) -> T,
    ) -> T {
        let mut members = Members::new();
        for kind in DistrictPrice::KINDS {
            let numbers = self.scratch.of_kind_beside(kind, record).map(TwinRef::number);
            members.insert(kind.to_owned(), numbers.filter(|number| Some(*number) != added).collect());
        }
        read(&DistrictTwins { state: &self.scratch, catalog: self.catalog, service: record, members: &members })
    }

    /// Sets a property of the district's record. Nothing is stored if the town uses the record's name or the attribute's
    /// number for something else. Services then ask for a choice.
    fn note_price(&mut self, record: &str, attribute: &str, price: &str) {
        // The stored kind may get the attribute some moments after the cluster's version has risen.
        let program = Catalog::built_in();
        let Some(attribute) = program.kind(District::NAME).and_then(|kind| kind.attribute_named(attribute)) else {
            return;
        };
        let stored = self.catalog.kind(District::NAME).and_then(|kind| kind.attribute(attribute.number));
        if stored.is_some_and(|stored| stored.name != attribute.name) {
            return;
        }
        let Some(DeviceNumber(device)) = self.district_record(record) else { return };
        let set = vec![DesiredValue::property(attribute, Value::from(price)).to_message()];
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
