//! The numbers of a report: the cluster's gains by service, district and day, and their sums. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Sum;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use jiff::civil::Date;
use kvarter_api::v1::{Attribute, GainBaseline, Kind, PeriodGains, ServiceGains, Trial, ValuedGain};
use kvarter_control::GAIN_METRICS;
use kvarter_conventions::district_of;
use kvarter_kit::time;

use super::currency::{Currency, EUR};
use super::indicators::Indicator;
use super::period::Period;
use crate::district_titles::DistrictTitles;

/// Below this share of a gain, a part without money is not mentioned: a day's money may have been rounded to 0.
const UNPRICED_SHARE_MIN: f64 = 0.005;

pub struct Report {
    pub period: Period,
    pub currency: Currency,
    pub services: Vec<Service>,
    pub indicators: Vec<Indicator>,
    /// Those that had a block in the period. Their gains are in no total.
    pub trials: Vec<Trial>,
    /// Why values may be missing.
    pub warnings: BTreeSet<String>,
    pub(super) extent: Extent,
    pub(super) district_titles: DistrictTitles,
}

/// How much history there is.
#[derive(Default)]
pub(super) struct Extent {
    /// The earliest time that any answer knew of.
    pub(super) begin: Option<Timestamp>,
}

pub struct Service {
    pub(super) kind: Kind,
    /// It has a twin that the caller may read.
    pub(super) is_running: bool,
    /// Of a unit of its gain, for days without counted money.
    pub price: Option<f64>,
    /// Empty if it has no counter.
    pub districts: Vec<District>,
}

pub struct District {
    pub name: String,
    /// One for each day of the period that has begun.
    pub(super) days: Vec<PeriodGains>,
    pub(super) baselines: Vec<GainBaseline>,
}

/// Gains of the two accounts are never added to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Account {
    /// While the service was automatic.
    Achieved,
    /// While it advised.
    Possible,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Gain {
    /// In the service's unit, so it has no meaning in a sum of several services.
    pub amount: f64,
    /// The part of `amount` from days without counted money.
    pub unpriced: f64,
    pub money: Option<f64>,
    pub co2_kg: Option<f64>,
}

/// Why a service has achieved no gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Absence {
    OnlyAdvised,
    Unchanged,
    NoData,
    NoBaseline,
    NotRunning,
}

impl Report {
    pub(super) fn new(period: Period, currency: Currency, services: Vec<Service>) -> Self {
        Self {
            period,
            currency,
            services,
            indicators: Vec::new(),
            trials: Vec::new(),
            warnings: BTreeSet::new(),
            extent: Extent::default(),
            district_titles: DistrictTitles::default(),
        }
    }

    pub(super) fn set_price(&mut self, name: &str, price: f64) -> anyhow::Result<()> {
        let mut priceable: Vec<_> = self.services.iter_mut().filter(|service| service.can_have_price()).collect();
        let names = priceable.iter().map(|service| service.name()).collect::<Vec<_>>().join(", ");
        let service = priceable.iter_mut().find(|service| service.kind.name == name);
        let service =
            service.with_context(|| format!("--price: `{name}` has no gain to value; these have: {names}"))?;
        ensure!(service.price.is_none(), "--price {name} is given twice");
        service.price = Some(price);
        Ok(())
    }

    /// Adds a district to the service with this index.
    pub(super) fn add(&mut self, index: usize, gains: ServiceGains) {
        let name = district_of(&gains.name).unwrap_or_default().to_owned();
        self.services[index].districts.push(District { name, days: gains.periods, baselines: gains.baselines });
        self.extent.begin = self.extent.begin.into_iter().chain(gains.first_time.map(time::from_message)).min();
        self.warnings.extend(gains.warnings);
    }

    pub(super) fn district_names(&self) -> BTreeSet<&str> {
        self.services.iter().flat_map(|service| &service.districts).map(|district| district.name.as_str()).collect()
    }

    /// The services that have a gain, the most money first.
    pub fn gains(&self, account: Account) -> Vec<(&Service, Gain)> {
        let gains = self.services.iter().filter_map(|service| Some((service, service.total(account)?)));
        let mut gains: Vec<_> = gains.collect();
        let money = |gain: &Gain| gain.money.unwrap_or(f64::NEG_INFINITY);
        gains.sort_by(|(_, one), (_, other)| money(other).total_cmp(&money(one)));
        gains
    }

    /// Without rough gains.
    pub fn total(&self, account: Account) -> Gain {
        self.services.iter().filter(|service| !service.is_rough()).filter_map(|service| service.total(account)).sum()
    }

    /// Days on which any service had data.
    pub fn days_with_data(&self) -> usize {
        let has_data = |day: &usize| self.services.iter().any(|service| service.has_data_on(*day));
        (0..self.period.day_count()).filter(has_data).count()
    }

    /// The first day of history, if that is after the first of the period.
    pub fn late_history_begin(&self) -> Option<Date> {
        self.extent.begin.map(|begin| self.period.date_of(begin)).filter(|begin| *begin > self.period.first)
    }

    /// The services without an achieved gain, by reason.
    pub fn absences(&self) -> Vec<(Absence, Vec<&Service>)> {
        let mut absences = BTreeMap::<_, Vec<_>>::new();
        for service in self.services.iter().filter(|service| service.is_listed()) {
            if let Some(absence) = service.absence() {
                absences.entry(absence).or_default().push(service);
            }
        }
        absences.into_iter().collect()
    }
}

impl Service {
    pub(super) fn new(kind: Kind) -> Self {
        Self { kind, is_running: false, price: None, districts: Vec::new() }
    }

    /// As in the names of its twins: `water-supply`.
    pub fn name(&self) -> String {
        self.kind.name.replace('_', "-")
    }

    /// The attribute `gain`, if the kind has a baseline for it.
    pub fn counter(&self) -> Option<&Attribute> {
        let gain = self.kind.attributes.iter().find(|attribute| attribute.name == GAIN_METRICS[0]);
        if self.kind.baseline.is_empty() { None } else { gain }
    }

    /// Its gain is not known to be near the truth, and is in no total.
    pub fn is_rough(&self) -> bool {
        self.kind.rough
    }

    /// A service that neither runs nor has a baseline is in no part of a report.
    pub fn is_listed(&self) -> bool {
        self.is_running || self.counter().is_some()
    }

    /// The code of the gain's unit.
    pub fn unit(&self) -> &str {
        self.counter().map_or("", |counter| &counter.unit)
    }

    /// Whether its own unit is money.
    pub fn gains_money(&self) -> bool {
        self.unit() == EUR
    }

    pub(super) fn reads_prices(&self) -> bool {
        self.kind.inputs.iter().any(|input| input.kind == "electricity_price")
    }

    fn can_have_price(&self) -> bool {
        self.counter().is_some() && !self.gains_money()
    }

    pub fn total(&self, account: Account) -> Option<Gain> {
        sum(self.districts.iter().map(|district| district.total(account)))
    }

    pub(super) fn on(&self, day: usize, account: Account) -> Option<Gain> {
        sum(self.districts.iter().map(|district| account.gain(&district.days[day])))
    }

    pub(super) fn has_data_on(&self, day: usize) -> bool {
        self.districts.iter().any(|district| district.days[day].has_data)
    }

    /// Days with data in any district.
    pub fn days_with_data(&self) -> usize {
        let days = self.districts.first().map_or(0, |district| district.days.len());
        (0..days).filter(|day| self.has_data_on(*day)).count()
    }

    pub fn absence(&self) -> Option<Absence> {
        if self.total(Account::Achieved).is_some() {
            None
        } else if self.counter().is_none() {
            Some(Absence::NoBaseline)
        } else if !self.is_running {
            Some(Absence::NotRunning)
        } else if self.total(Account::Possible).is_some() {
            Some(Absence::OnlyAdvised)
        } else if self.days_with_data() == 0 {
            Some(Absence::NoData)
        } else {
            Some(Absence::Unchanged)
        }
    }
}

impl District {
    pub fn total(&self, account: Account) -> Option<Gain> {
        sum(self.days.iter().map(|day| account.gain(day)))
    }

    pub fn days_with_data(&self) -> usize {
        self.days.iter().filter(|day| day.has_data).count()
    }
}

impl Account {
    pub(super) fn gain(self, day: &PeriodGains) -> Option<Gain> {
        let ValuedGain { amount, unpriced, money, co2_kg } = match self {
            Self::Achieved => day.achieved?,
            Self::Possible => day.possible?,
        };
        Some(Gain { amount, unpriced, money, co2_kg })
    }
}

impl Gain {
    pub(super) fn has_unpriced_part(self) -> bool {
        self.unpriced.abs() > UNPRICED_SHARE_MIN * self.amount.abs()
    }
}

impl Sum for Gain {
    fn sum<I: Iterator<Item = Self>>(gains: I) -> Self {
        let add = |one: Option<f64>, other: Option<f64>| one.into_iter().chain(other).reduce(|one, other| one + other);
        gains.fold(Self::default(), |sum, gain| Self {
            amount: sum.amount + gain.amount,
            unpriced: sum.unpriced + gain.unpriced,
            money: add(sum.money, gain.money),
            co2_kg: add(sum.co2_kg, gain.co2_kg),
        })
    }
}

/// `None` if all are.
fn sum(gains: impl Iterator<Item = Option<Gain>>) -> Option<Gain> {
    let mut gains = gains.flatten().peekable();
    gains.peek().is_some().then(|| gains.sum())
}
