//! Which twin of the kind `electricity_price` gives a district its price, and whether that price includes tariffs. Pure.
//!
//! Services, trials and shards all ask [`DistrictPrice::of`], so they cannot disagree. The setting
//! `electricityPrice` of the district's record names the twin. Without the setting, the district's only price applies.
//! If there are several, the tariffs of pumps are not counted.

use crate::guard::property;
use crate::kinds::alarm::text;
use crate::kinds::district::ELECTRICITY_PRICE;
use crate::kinds::electricity_price::{INCLUDES_TARIFFS, PRICE, QUARTER_PRICES};
use crate::kinds::{District, ElectricityPrice, WaterPump, water_pump};
use crate::{Kind as _, Quality, Role, Series, Time, TwinId, Twins, ValueRef, resolve};

/// Prices come each hour, and one may be lost. The inputs of services have the same limit.
pub const PRICE_AGE_MAX_S: f64 = 7_500.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DistrictPrice {
    /// The district has no price of its own, so the town's applies.
    Absent,
    Settled(TwinId),
    /// There are several twins and nothing to choose by, so the town's price applies.
    Ambiguous,
    /// The setting names no price twin, so the town's price applies.
    Broken,
}

impl DistrictPrice {
    /// The kinds whose twins [`Self::of`] needs.
    pub const KINDS: [&'static str; 3] = [ElectricityPrice::NAME, WaterPump::NAME, District::NAME];

    /// For the district of the twin `beside`, which is given as `{district}/{device}`.
    pub fn of(twins: &dyn Twins, beside: &str) -> Self {
        // The stored kind lacks the setting if the town has a kind or an attribute of its own in its place.
        if twins.role(District::NAME, ELECTRICITY_PRICE.key.name).is_none() {
            return Self::before_setting(twins).map_or(Self::Absent, Self::Settled);
        }
        let mut prices = twins.of_kind(ElectricityPrice::NAME);
        let record = twins.find(&Self::record_name(beside)).filter(|id| twins.identity(*id).kind == District::NAME);
        if let Some(name) = record.and_then(|record| target(twins, record, ELECTRICITY_PRICE.key.name)) {
            return twins.find(&name).filter(|id| prices.contains(id)).map_or(Self::Broken, Self::Settled);
        }
        if prices.len() > 1 {
            for pump in twins.of_kind(WaterPump::NAME) {
                let tariff = target(twins, pump, water_pump::TARIFF.key.name).and_then(|name| twins.find(&name));
                prices.retain(|id| Some(*id) != tariff);
            }
        }
        match prices.as_slice() {
            [] => Self::Absent,
            [only] => Self::Settled(*only),
            _ => Self::Ambiguous,
        }
    }

    pub fn twin(self) -> Option<TwinId> {
        match self {
            Self::Settled(id) => Some(id),
            Self::Absent | Self::Ambiguous | Self::Broken => None,
        }
    }

    /// The text that asks a person to choose the price in the district of the twin `beside`, if that is needed.
    pub fn request_for_choice(self, beside: &str) -> Option<String> {
        match self {
            Self::Absent | Self::Settled(_) => None,
            Self::Ambiguous => Some(text::price_ambiguous(Self::record_name(beside))),
            Self::Broken => Some(text::price_broken(Self::record_name(beside))),
        }
    }

    /// The name of the record with the setting, in the district of the twin `beside`.
    pub fn record_name(beside: &str) -> String {
        resolve(District::NAME, beside)
    }

    /// The twin that releases up to 0.2.0 use: the earliest registered one with a current price. Ages count from the
    /// district's newest price, so that a long stop of the cluster makes no difference.
    pub fn before_setting(twins: &dyn Twins) -> Option<TwinId> {
        let prices = twins.of_kind(ElectricityPrice::NAME);
        let observed = |id: TwinId| {
            let price = twins.reported(id, PRICE.key.name)?;
            (price.quality == Quality::Good).then_some(price.observed)
        };
        let newest = prices.iter().copied().filter_map(observed).max().unwrap_or_default();
        let is_current = |at: Time| newest.since(at).as_secs_f64() <= PRICE_AGE_MAX_S;
        prices.iter().copied().find(|id| observed(*id).is_some_and(is_current)).or(prices.first().copied())
    }
}

/// Whether the prices of a twin include tariffs already, so that the town's must not be added. Unless its property says
/// so, that shows in the last column of `quarterPrices`.
pub fn includes_tariffs(twins: &dyn Twins, id: TwinId) -> bool {
    if let Some(ValueRef::Boolean(is_stated)) = property(twins, id, INCLUDES_TARIFFS.key.name, Role::Property) {
        return is_stated;
    }
    listed_tariffs(twins, id).iter().any(|[_, tariff]| *tariff != 0.0)
}

/// The part of a twin's price at a time that is tariffs, EUR/MWh. Exported power does not earn that part.
pub fn tariffs_in_price(twins: &dyn Twins, id: TwinId, at: Time) -> f64 {
    Series::new(listed_tariffs(twins, id)).at(at.seconds()).unwrap_or(0.0)
}

/// The time and the tariffs of each row of `quarterPrices`.
fn listed_tariffs(twins: &dyn Twins, id: TwinId) -> Vec<[f64; 2]> {
    let list = twins.reported(id, QUARTER_PRICES.key.name).map(|reported| reported.value);
    let Some(ValueRef::Text(list)) = list else { return Vec::new() };
    let cells: Vec<f64> = serde_json::from_str(list).unwrap_or_default();
    cells.as_chunks::<3>().0.iter().map(|[time_s, _, tariff]| [*time_s, *tariff]).collect()
}

/// The full name that an attribute of a twin refers to.
fn target(twins: &dyn Twins, id: TwinId, attribute: &str) -> Option<String> {
    let ValueRef::Text(name) = property(twins, id, attribute, Role::Reference)? else { return None };
    Some(resolve(name, twins.identity(id).name))
}
