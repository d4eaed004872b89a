//! Compares the use of buildings or devices in a period with that of the year before.
//!
//! Start at [`UseTable::read`]. This file makes the calls, and the rest is pure: `inventory` decides which meters
//! belong to each row, `daily_use` and `weather` keep what history says about each day, and `table` computes the
//! rows. The command line, the files that a node serves and the page all show this one result.

mod daily_use;
mod inventory;
mod output;
mod period;
mod question;
pub mod saved;
mod table;
mod weather;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, bail, ensure};
use jiff::tz::TimeZone;
use kvarter_api::v1::{AccessScope, Caller, Kind, ListTwinsRequest, ReadHistoryRequest, ValueType};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_conventions::{is_about_people, short, unit_symbol, without_drills};
use kvarter_kit::{holds_everywhere, time};
use kvarter_model::metering::BUILDING;
use kvarter_records::Kind as _;
use kvarter_records::kinds::{Building, building};

use self::daily_use::DailyUse;
use self::inventory::{Asset, Inventory, RowLayout};
use self::period::{DayRange, Years};
pub use self::question::Question;
use self::question::{Counter, NO_DIVISOR, RowSubject};
use self::table::Evidence;
pub use self::table::{RowFlag, UseRow, UseTable, WeatherTotals};
use self::weather::DegreeDays;
use crate::mistake::Mistake;

/// Meters times days of the period. It allows a year of 20,000 meters, whose two years take about 130 MB of memory.
const METER_DAYS_MAX: usize = 8_000_000;
const PAGE_TWINS: u32 = 1_000;

impl UseTable {
    /// The table for `question`, with the rows that the caller of `client` may read.
    pub async fn read(question: &Question, client: &Client) -> anyhow::Result<Self> {
        let now = time::city_now(client).await?;
        ensure!(
            question.hot_water.is_none() || question.degree_days.is_some(),
            "the share of hot water belongs to the correction for the weather: add --degree-days"
        );
        let years = question.period.unwrap_or_default().years(now.date())?;
        let counter = question.counter.clone().unwrap_or_default();
        let kinds = client.kinds().await?;
        let meter_kind = kind_named(&kinds, &counter.kind)?;
        let attribute = meter_kind.attributes.iter().find(|it| it.name == counter.attribute);
        let attribute = attribute.ok_or_else(|| lacks(meter_kind, "counter", &counter.attribute))?;
        let subject = subject_of(question, meter_kind);
        let row_kind = if subject == RowSubject::Buildings { kind_named(&kinds, Building::NAME)? } else { meter_kind };
        let divisor = divisor_of(question, row_kind)?;
        let per = divisor.as_ref().map(|(property, _)| property.as_str());

        let inventory = Box::pin(read_inventory(client, &counter.kind, subject, per, years, now.time_zone())).await?;
        let layout = inventory.layout(question, subject)?;
        ensure!(
            layout.meters.len() * years.current.count() <= METER_DAYS_MAX,
            "a table has at most {METER_DAYS_MAX} meters times days: choose a district, a label or a shorter period"
        );
        let current = Box::pin(read_use(client, &counter, &layout, years.current, now.time_zone())).await?;
        let before = Box::pin(read_use(client, &counter, &layout, years.before, now.time_zone())).await?;
        let degree_days = match question.degree_days {
            Some(base_c) => Some(Box::pin(DegreeDays::read(client, base_c, years, now.time_zone())).await?),
            None => None,
        };
        let caller = client.caller().await?;
        let evidence = Evidence {
            years,
            current,
            before,
            degree_days,
            hot_water_percent: question.hot_water.unwrap_or(0),
            whole_districts: match subject {
                RowSubject::Buildings => whole_districts(&caller, meter_kind),
                RowSubject::Devices => None,
            },
            without_summaries: without_summaries(client, &caller, meter_kind, &layout).await?,
        };
        let mut table = Self::of(&layout, &evidence);
        table.counter = counter.to_string();
        table.unit = unit_symbol(&attribute.unit).to_owned();
        if let Some((property, unit)) = divisor {
            table.divide(property, unit);
        }
        table.sort(question.sort.unwrap_or_default(), question.order);
        Ok(table)
    }
}

fn kind_named<'a>(kinds: &'a [Kind], name: &str) -> anyhow::Result<&'a Kind> {
    kinds.iter().find(|kind| kind.name == name).with_context(|| format!("there is no kind `{name}`"))
}

fn lacks(kind: &Kind, what: &str, name: &str) -> anyhow::Error {
    let cause = format!("the kind `{}` has no {what} `{name}`", kind.name);
    anyhow::Error::msg(Mistake { cause, advice: Some("see `kvarter kind get KIND`") })
}

fn subject_of(question: &Question, meter_kind: &Kind) -> RowSubject {
    let names_buildings = meter_kind.attributes.iter().any(|attribute| attribute.name == BUILDING);
    match question.rows {
        // A building's own counter needs no meter.
        _ if meter_kind.name == Building::NAME => RowSubject::Devices,
        Some(subject) => subject,
        None if names_buildings => RowSubject::Buildings,
        None => RowSubject::Devices,
    }
}

/// The property by which each row's use is divided, and the symbol of its unit.
fn divisor_of(question: &Question, row_kind: &Kind) -> anyhow::Result<Option<(String, String)>> {
    let find = |name: &str| {
        let mut properties = row_kind.attributes.iter().filter(|it| it.property && !it.time);
        let found = properties.find(|it| it.name == name)?;
        let is_numeric = matches!(found.r#type(), ValueType::Number | ValueType::Integer);
        is_numeric.then(|| (found.name.clone(), unit_symbol(&found.unit).to_owned()))
    };
    match question.per.as_deref() {
        None => Ok(find(building::FLOOR_AREA.key.name)),
        Some(NO_DIVISOR) => Ok(None),
        Some(name) => find(name).map(Some).ok_or_else(|| lacks(row_kind, "numeric property", name)),
    }
}

async fn read_inventory(
    client: &Client,
    meter_kind: &str,
    subject: RowSubject,
    per: Option<&str>,
    years: Years,
    zone: &TimeZone,
) -> anyhow::Result<Inventory> {
    let mut inventory = Inventory { meters: read_assets(client, meter_kind, per, zone).await?, ..Inventory::default() };
    let begin = years.before.first.to_zoned_datetime(zone.clone())?.timestamp();
    let mut request = ListTwinsRequest {
        parent: "districts/-".to_owned(),
        kind: meter_kind.to_owned(),
        page_size: PAGE_TWINS,
        retired: true,
        ..ListTwinsRequest::default()
    };
    loop {
        let page = client.twin_page(request.clone()).await?;
        let twins = without_drills(&page.twins);
        let recent = twins.filter(|twin| twin.retire_time.is_some_and(|retired| time::from_message(retired) > begin));
        inventory.retired.extend(recent.map(|twin| Asset::of(twin, per, zone)));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    if subject == RowSubject::Buildings {
        inventory.buildings = read_assets(client, Building::NAME, per, zone).await?;
        read_links(client, &mut inventory, zone).await?;
    }
    Ok(inventory)
}

async fn read_assets(client: &Client, kind: &str, per: Option<&str>, zone: &TimeZone) -> anyhow::Result<Vec<Asset>> {
    let mut assets = Vec::new();
    let mut pages = client.twins(TwinSelection { kind: Some(kind.to_owned()), ..TwinSelection::default() });
    while let Some(twins) = pages.next().await? {
        assets.extend(without_drills(&twins).map(|twin| Asset::of(twin, per, zone)));
    }
    Ok(assets)
}

/// Reads the other devices through which meters are supplied, such as cabinets, with one call for each level.
async fn read_links(client: &Client, inventory: &mut Inventory, zone: &TimeZone) -> anyhow::Result<()> {
    let mut asked = BTreeSet::new();
    loop {
        let mut unknown = inventory.unknown_upstreams();
        unknown.retain(|name| asked.insert(name.clone()));
        let names: Vec<_> = unknown.iter().filter_map(|name| DeviceName::from_short(name).ok()).collect();
        if names.is_empty() {
            return Ok(());
        }
        let twins = client.twins_following(&names).await?;
        inventory.links.extend(twins.values().map(|twin| Asset::of(twin, None, zone)));
    }
}

/// Reads the days of all meters of `layout` in one pass. The keys are those of [`RowLayout::places`].
async fn read_use(
    client: &Client,
    counter: &Counter,
    layout: &RowLayout<'_>,
    days: DayRange,
    zone: &TimeZone,
) -> anyhow::Result<BTreeMap<String, DailyUse>> {
    let mut uses = BTreeMap::new();
    if layout.meters.is_empty() || days.count() == 0 {
        return Ok(uses);
    }
    let (parent, filter) = layout.narrowest_selection();
    let request = ReadHistoryRequest {
        parent,
        kind: counter.kind.clone(),
        filter: Some(filter),
        attributes: vec![counter.attribute.clone()],
        ..days.request(zone)?
    };
    let (outline, mut stream) = client.read_history(request).await?;
    let mut attributes = outline.kinds.iter().flat_map(|kind| &kind.attributes);
    if attributes.any(|attribute| !crate::history::is_use(attribute)) {
        bail!("`{counter}` is not a counter, so it has no use to compare");
    }
    while let Some(message) = stream.next().await? {
        for device in message.devices {
            let Some(place) = layout.places.get(short(&device.name).as_str()) else { continue };
            let daily = uses.entry((*place).to_owned()).or_insert_with(|| DailyUse::new(days.count()));
            for history in &device.attributes {
                daily.add(history, &outline.border_times);
            }
        }
    }
    Ok(uses)
}

/// The districts in which no role hides a device of this kind from the caller. `None` stands for all districts.
fn whole_districts(caller: &Caller, kind: &Kind) -> Option<BTreeSet<String>> {
    let reading = caller.permissions.iter().filter(|held| held.permission == "read");
    let mut districts = BTreeSet::new();
    let covers_people = |scope: &AccessScope| {
        let mut bindings = caller.bindings.iter().filter(|binding| binding.about_people);
        bindings.any(|binding| binding.scope.clone().unwrap_or_default() == *scope)
    };
    for scope in reading.flat_map(|held| &held.scopes) {
        let has_kind = scope.kinds.is_empty() || scope.kinds.contains(&kind.name);
        if !has_kind || !scope.labels.is_empty() || kind.is_about_people() && !covers_people(scope) {
            continue;
        }
        if scope.districts.is_empty() {
            return None;
        }
        districts.extend(scope.districts.iter().map(|district| short(district)));
    }
    Some(districts)
}

/// The names of the meters that keep no summaries. Only those who read the whole city may know them.
async fn without_summaries(
    client: &Client,
    caller: &Caller,
    meter_kind: &Kind,
    layout: &RowLayout<'_>,
) -> anyhow::Result<BTreeSet<String>> {
    if !holds_everywhere(caller, "read") {
        return Ok(BTreeSet::new());
    }
    let policy = client.summary_policy().await?;
    let selected: BTreeSet<&String> = policy.devices.iter().collect();
    let removed: BTreeSet<&String> = policy.removed_devices.iter().collect();
    let keeps_summaries = |meter: &Asset| {
        let name = DeviceName::in_full(&meter.name);
        let is_in = |listed: &BTreeSet<&String>| listed.contains(&name) || listed.contains(&meter.id);
        policy.enabled
            && !is_in(&removed)
            && (!is_about_people(meter_kind.is_about_people(), &meter.labels) || is_in(&selected))
    };
    let without = layout.meters.iter().filter(|meter| !meter.is_retired && !keeps_summaries(meter));
    Ok(without.map(|meter| meter.name.clone()).collect())
}
