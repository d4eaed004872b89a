//! Decides which rows a table has, and which meters count in each. Pure.
//!
//! A building's use on a day is that of the meters whose `building` named it at the end of that day, with sub-meters as
//! [`metering`] counts them. A meter that was retired without a record of its building counts as a part of the meter that has
//! taken its name.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::bail;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_api::v1::{AttributeCondition, Comparison, EarlierReference, FormerName, Twin, TwinFilter, Value};
use kvarter_conventions::{district_before_merges, district_of_short, short};
use kvarter_kit::arguments::labels;
use kvarter_kit::time;
use kvarter_model::metering::{self, BUILDING, UPSTREAM};
use kvarter_records::resolve;

use super::question::{Question, RowSubject};
use crate::history::NameOrId;

/// What a table needs to know about a meter, a building, or a device between two meters. All names are short ones.
#[derive(Clone, Debug, Default)]
pub(super) struct Asset {
    pub(super) name: String,
    pub(super) former_names: Vec<String>,
    /// For each of `former_names`: when the asset left it in a merge of districts, if it did.
    pub(super) merge_times: Vec<Option<Timestamp>>,
    pub(super) id: String,
    pub(super) title: String,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) building: Option<String>,
    /// Whether `building` is a property, and not a label.
    pub(super) has_building_property: bool,
    pub(super) upstream: Option<String>,
    /// The value of the property by which its use is divided.
    pub(super) divisor: Option<f64>,
    pub(super) is_retired: bool,
    /// For a retired meter: the day after its last one.
    pub(super) end_day: Option<Date>,
    /// The oldest first.
    pub(super) earlier_targets: Vec<EarlierTarget>,
}

/// What a reference of an asset has named before a day.
#[derive(Clone, Debug)]
pub(super) struct EarlierTarget {
    pub(super) reference: String,
    pub(super) target: Option<String>,
    pub(super) end_day: Date,
}

/// The devices that the caller may read.
#[derive(Default)]
pub(super) struct Inventory {
    pub(super) meters: Vec<Asset>,
    /// The meters that were retired after the year before began.
    pub(super) retired: Vec<Asset>,
    pub(super) buildings: Vec<Asset>,
    /// The devices of other kinds through which meters are supplied.
    pub(super) links: Vec<Asset>,
}

/// The rows of a table, before any history is read.
#[derive(Default)]
pub(super) struct RowLayout<'a> {
    pub(super) rows: Vec<Formula<'a>>,
    /// The registered and retired meters whose history the rows need.
    pub(super) meters: Vec<&'a Asset>,
    /// Maps the name of each of those meters to the name under which the rows use it.
    pub(super) places: BTreeMap<&'a str, &'a str>,
    pub(super) has_buildings: bool,
    /// Retired meters whose building is unknown.
    pub(super) unassigned_count: usize,
    /// Ids in the question that match no row.
    pub(super) absent_count: usize,
}

/// The meters whose use makes up that of one row.
pub(super) struct Formula<'a> {
    pub(super) subject: &'a Asset,
    pub(super) shares: Vec<Share<'a>>,
}

/// The days on which a meter's use is added to a row, or with the sign −1 subtracted from it.
pub(super) struct Share<'a> {
    pub(super) meter: &'a Asset,
    pub(super) sign: f64,
    pub(super) days: Range<Date>,
}

type ByName<'a> = BTreeMap<&'a str, &'a Asset>;

impl Asset {
    pub(super) fn of(twin: &Twin, per: Option<&str>, zone: &TimeZone) -> Self {
        let device = twin.device.clone().unwrap_or_default();
        let name = short(&device.name);
        let property = |key: &str| twin.value(key).and_then(Value::text).filter(|text| !text.is_empty());
        let reference = |key: &str| {
            let text = property(key).or(device.labels.get(key).map(String::as_str))?;
            Some(resolve(text, &name))
        };
        let merge_time = |former: &FormerName| former.end_time.filter(|_| former.merged).map(time::from_message);
        // A meter counts on the day of its retirement, but a changed reference already has its new target.
        let day = |time: prost_types::Timestamp| {
            let day = time::from_message(time).to_zoned_datetime(zone.clone()).date();
            if Some(time) == twin.retire_time { day.tomorrow().unwrap_or(day) } else { day }
        };
        let earlier_target = |earlier: &EarlierReference| EarlierTarget {
            reference: earlier.attribute.clone(),
            target: (!earlier.target.is_empty()).then(|| short(&earlier.target)),
            end_day: day(earlier.end_time.unwrap_or_default()),
        };
        let building = reference(BUILDING);
        let upstream = reference(UPSTREAM);
        Self {
            former_names: twin.former_names.iter().map(|former| short(&former.name)).collect(),
            merge_times: twin.former_names.iter().map(merge_time).collect(),
            id: twin.device_id.clone(),
            title: device.title().to_owned(),
            building,
            has_building_property: property(BUILDING).is_some(),
            upstream,
            divisor: per.and_then(|per| twin.value(per)?.number()),
            is_retired: twin.retire_time.is_some(),
            end_day: twin.retire_time.map(day),
            earlier_targets: twin.earlier_references.iter().map(earlier_target).collect(),
            labels: device.labels,
            name,
        }
    }

    /// What its `reference`, which is [`BUILDING`] or [`UPSTREAM`], named at the end of a day.
    fn target_on(&self, reference: &str, day: Date) -> Option<&String> {
        let earlier = self.earlier_targets.iter().find(|it| it.reference == reference && it.end_day > day);
        let present = if reference == BUILDING { &self.building } else { &self.upstream };
        earlier.map_or(present, |earlier| &earlier.target).as_ref()
    }

    /// Whether the building of a retired meter is known.
    fn has_recorded_building(&self) -> bool {
        self.earlier_targets.iter().any(|earlier| earlier.reference == BUILDING)
    }

    /// Its district without the merges since `time`. `None` stands for its present district.
    fn district_at(&self, time: Option<Timestamp>) -> &str {
        let former = self.former_names.iter().zip(&self.merge_times);
        let former = former.map(|(name, merged)| (district_of_short(name), time.is_some() && *merged >= time));
        district_before_merges(district_of_short(&self.name), former)
    }
}

/// Finds assets by their present names, or else by former ones, which references may still have.
fn by_name<'a>(assets: impl Iterator<Item = &'a Asset> + Clone) -> ByName<'a> {
    let former = assets.clone().flat_map(|asset| asset.former_names.iter().map(move |name| (name.as_str(), asset)));
    let mut found = ByName::new();
    found.extend(former);
    found.extend(assets.map(|asset| (asset.name.as_str(), asset)));
    found
}

impl Inventory {
    /// The names of devices that supply a meter or a link, and are neither.
    pub(super) fn unknown_upstreams(&self) -> BTreeSet<String> {
        let assets = self.retired.iter().chain(&self.meters).chain(&self.links);
        let known = by_name(assets.clone());
        let earlier = assets.clone().flat_map(|asset| &asset.earlier_targets).filter(|it| it.reference == UPSTREAM);
        let upstreams = assets.map(|asset| &asset.upstream).chain(earlier.map(|it| &it.target)).flatten();
        upstreams.filter(|name| !known.contains_key(name.as_str())).cloned().collect()
    }

    /// Fails if the question names a device that can have no row.
    pub(super) fn layout(&self, question: &Question, subject: RowSubject) -> anyhow::Result<RowLayout<'_>> {
        let registered = by_name(self.meters.iter());
        let (replaced, ended): (Vec<&Asset>, Vec<&Asset>) =
            self.retired.iter().partition(|retired| registered.contains_key(retired.name.as_str()));
        let mut layout = RowLayout { has_buildings: subject == RowSubject::Buildings, ..RowLayout::default() };
        if layout.has_buildings {
            layout.rows = self.building_rows();
            layout.unassigned_count = ended.iter().filter(|meter| !meter.has_recorded_building()).count();
        } else {
            // History gives retired meters by their last names, so those with the same name share a row.
            let distinct: ByName<'_> = ended.into_iter().map(|meter| (meter.name.as_str(), meter)).collect();
            let meters = self.meters.iter().chain(distinct.into_values());
            let whole = |meter| vec![Share { meter, sign: 1.0, days: Date::MIN..Date::MAX }];
            layout.rows = meters.map(|meter| Formula { subject: meter, shares: whole(meter) }).collect();
        }
        layout.select(question)?;

        let mut seen = BTreeSet::new();
        for Share { meter, .. } in layout.rows.iter().flat_map(|row| &row.shares) {
            layout.places.insert(&meter.name, &meter.name);
            layout.meters.extend(seen.insert((&meter.name, &meter.id)).then_some(*meter));
        }
        for retired in replaced {
            let successor = registered[retired.name.as_str()];
            if layout.places.contains_key(successor.name.as_str()) && !seen.contains(&(&retired.name, &retired.id)) {
                layout.places.insert(&retired.name, &successor.name);
                layout.meters.push(retired);
            }
        }
        Ok(layout)
    }

    fn building_rows(&self) -> Vec<Formula<'_>> {
        let buildings = by_name(self.buildings.iter());
        let mut retired: Vec<_> = self.retired.iter().filter(|meter| meter.has_recorded_building()).collect();
        retired.sort_by_key(|meter| meter.end_day);
        let all_meters = retired.iter().copied().chain(&self.meters);
        let supplies = by_name(all_meters.clone().chain(&self.links));
        let meters = by_name(all_meters.clone());
        // A building that the caller cannot read keeps the name in the reference.
        let building_on = |meter: &'_ Asset, day: Date| {
            let name = meter.target_on(BUILDING, day).filter(|_| meter.end_day.is_none_or(|end| day < end))?;
            Some(buildings.get(name.as_str()).map_or(name, |building| &building.name).clone())
        };
        let mut rows = BTreeMap::new();
        for subject in &self.buildings {
            rows.insert(subject.name.clone(), Formula { subject, shares: Vec::new() });
        }
        // History gives meters by their names, so each name counts once on each day.
        let mut counted_until = BTreeMap::new();
        for meter in all_meters {
            let end = meter.end_day.unwrap_or(Date::MAX);
            let mut first = counted_until.insert(&meter.name, end).unwrap_or(Date::MIN);
            while first < end {
                let upstream_of = |name: &str| {
                    let device = if name == meter.name { meter } else { supplies.get(name)? };
                    Some(supplies.get(device.target_on(UPSTREAM, first)?.as_str())?.name.as_str())
                };
                let chain = metering::supply_chain(meter.name.as_str(), upstream_of);
                let devices = chain.iter().map(|name| supplies[name]).chain([meter]);
                let changes = devices.flat_map(|it| it.earlier_targets.iter().map(|it| it.end_day).chain(it.end_day));
                let days = first..changes.filter(|day| *day > first).fold(end, Date::min);
                let main = chain.iter().find_map(|name| building_on(meters.get(name)?, first));
                for (building, sign) in
                    building_on(meter, first).map(|own| metering::shares(own, main)).unwrap_or_default()
                {
                    rows.entry(building).and_modify(|row| row.shares.push(Share { meter, sign, days: days.clone() }));
                }
                first = days.end;
            }
        }
        rows.into_values().collect()
    }
}

impl RowLayout<'_> {
    /// Keeps the rows that pass the filters of `question`.
    fn select(&mut self, question: &Question) -> anyhow::Result<()> {
        let named = by_name(self.rows.iter().map(|row| row.subject));
        let with_id: ByName<'_> = self.rows.iter().map(|row| (row.subject.id.as_str(), row.subject)).collect();
        let mut chosen = BTreeSet::new();
        for device in &question.devices {
            let found = match device {
                NameOrId::Name(name) => named.get(name.short().as_str()),
                NameOrId::Id(id) => with_id.get(id.to_string().as_str()),
            };
            match (found, device) {
                (Some(asset), _) => chosen.extend([asset.name.clone()]),
                (None, NameOrId::Id(_)) => self.absent_count += 1,
                (None, NameOrId::Name(name)) => {
                    let what = if self.has_buildings { "building" } else { "device with this counter" };
                    bail!("`{}` is not a registered {what}", name.short());
                }
            }
        }
        let wanted = labels(&question.labels)?;
        self.rows.retain(|row| {
            let Asset { name, labels: own, .. } = row.subject;
            let its_district = row.subject.district_at(question.district_time);
            question.district.as_ref().is_none_or(|district| district.district() == its_district)
                && wanted.iter().all(|(key, value)| own.get(key) == Some(value))
                && (question.devices.is_empty() || chosen.contains(name))
        });
        Ok(())
    }

    /// The `parent` and the filter with all that the meters have in common. They let a table of ten schools skip the
    /// history of the town's households.
    pub(super) fn narrowest_selection(&self) -> (String, TwinFilter) {
        let districts: BTreeSet<&str> = self.meters.iter().map(|meter| district_of_short(&meter.name)).collect();
        let district = match districts.first() {
            Some(only) if districts.len() == 1 => *only,
            _ => "-",
        };
        let mut labels = self.meters.first().map(|meter| meter.labels.clone()).unwrap_or_default();
        labels.retain(|key, value| self.meters.iter().all(|meter| meter.labels.get(key) == Some(&*value)));
        let mut filter = TwinFilter { labels, ..TwinFilter::default() };
        // A condition would exclude retired meters, and those whose building has been removed. Neither has the property.
        if self.meters.iter().all(|meter| meter.has_building_property) {
            filter.r#where.push(AttributeCondition {
                attribute: BUILDING.to_owned(),
                comparison: Comparison::NotEqual.into(),
                value: Some(String::new().into()),
            });
        }
        (format!("districts/{district}"), filter)
    }
}
