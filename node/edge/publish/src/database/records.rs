//! Stores alarms and work orders.
//!
//! A record is stored if its device is. Its content comes from its twin, since the feed still has texts that were erased.
//! The feed adds only the times of an alarm that has been raised again since.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kvarter_api::v1::{Fact, FeedFilter, Twin, Value, fact};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_conventions::short;
use kvarter_kit::{referenced_device, through_outages, time};
use kvarter_records::Kind as _;
use kvarter_records::kinds::{Alarm, WorkOrder, alarm, work_order};
use serde::Serialize;
use tokio_postgres::Transaction;

use super::rows::{DeviceKey, device_key, json};
use crate::selection::DeviceSelection;

const KINDS: [&str; 2] = [Alarm::NAME, WorkOrder::NAME];

/// It ends the texts of the rows that are no longer the twin of one of the names in `$2`, or of any name if that is null.
const STORE: &str = "
    WITH admitted AS (
        SELECT name, begin_time, kind, key AS device, about_people, content, texts
        FROM jsonb_to_recordset($1::text::jsonb) AS new (name text, begin_time timestamptz, kind text, device_key bigint,
            device_name text, needs_device boolean, about_people boolean, content jsonb, texts jsonb)
        LEFT JOIN LATERAL (
            SELECT key FROM device WHERE (key = device_key OR device.name = device_name) AND leave_time IS NULL
            ORDER BY retire_time DESC NULLS FIRST LIMIT 1) AS found ON true
        WHERE key IS NOT NULL OR NOT needs_device),
    stored AS (
        INSERT INTO record AS old SELECT * FROM admitted
        ON CONFLICT (name, begin_time) DO UPDATE SET (device, content, texts) = (excluded.device, excluded.content, excluded.texts)
        WHERE (old.device, old.content, old.texts) IS DISTINCT FROM (excluded.device, excluded.content, excluded.texts))
    UPDATE record SET texts = NULL
    WHERE texts IS NOT NULL AND ($2::text[] IS NULL OR name = ANY ($2)) AND (name, begin_time) NOT IN (SELECT name, begin_time FROM admitted)";

const ADD_RAISED: &str = "
    INSERT INTO record
    SELECT new.name, time, kind, device, about_people, content - 'clearedAt' - 'acknowledgedAt'
    FROM jsonb_to_recordset($1::text::jsonb) AS new (name text, attribute text, time timestamptz),
        LATERAL (SELECT * FROM record WHERE name = new.name ORDER BY begin_time DESC LIMIT 1) AS last
    WHERE attribute = 'raisedAt' ON CONFLICT DO NOTHING";

const ADD_TIMES: &str = "
    UPDATE record SET content = times || content FROM (
        SELECT name, raised, jsonb_object_agg(attribute, time) AS times
        FROM jsonb_to_recordset($1::text::jsonb) AS new (name text, attribute text, time timestamptz),
            LATERAL (SELECT max(begin_time) AS raised FROM record WHERE name = new.name AND begin_time <= time) AS earlier
        WHERE attribute <> 'raisedAt' GROUP BY name, raised) AS episode
    WHERE record.name = episode.name AND begin_time = raised AND texts IS NULL";

/// What some facts of the feed say about records.
#[derive(Default)]
pub(super) struct RecordChanges {
    outdated: BTreeSet<DeviceName>,
    times: Vec<AlarmTime>,
}

#[derive(Serialize)]
struct AlarmTime {
    name: String,
    attribute: String,
    time: Timestamp,
}

#[derive(Serialize)]
struct RecordRow<'a> {
    name: String,
    begin_time: Timestamp,
    kind: &'a str,
    device_key: Option<DeviceKey>,
    device_name: Option<String>,
    needs_device: bool,
    /// For a record without a device.
    about_people: bool,
    content: BTreeMap<&'static str, String>,
    texts: BTreeMap<&'static str, String>,
}

pub(super) fn filter() -> FeedFilter {
    FeedFilter { kinds: KINDS.map(str::to_owned).into(), ..FeedFilter::default() }
}

impl RecordChanges {
    pub(super) fn add(&mut self, fact: &Fact) {
        self.outdated.extend(fact.device.parse::<DeviceName>().ok());
        let Some(fact::Fact::DesiredChanged(changed)) = &fact.fact else { return };
        let names = [alarm::RAISED_AT.key.name, alarm::ACKNOWLEDGED_AT.key.name, alarm::CLEARED_AT.key.name];
        for desired in changed.set.iter().filter(|it| fact.kind == Alarm::NAME && names.contains(&&*it.attribute)) {
            let time = desired.value.as_ref().and_then(time_of);
            self.times.extend(time.map(|time| AlarmTime {
                name: short(&fact.device),
                attribute: desired.attribute.clone(),
                time,
            }));
        }
    }

    pub(super) async fn write(
        self,
        transaction: &Transaction<'_>,
        client: &Client,
        selection: &DeviceSelection,
    ) -> anyhow::Result<()> {
        if self.outdated.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(self.outdated);
        let twins = Box::pin(through_outages(|| client.twins_following_all(&names))).await?;
        let rows = Vec::from_iter(twins.values().filter_map(|twin| row_of(twin, selection)));
        transaction.execute(STORE, &[&json(&rows), &Vec::from_iter(names.iter().map(DeviceName::short))]).await?;
        for statement in [ADD_RAISED, ADD_TIMES] {
            transaction.execute(statement, &[&json(&self.times)]).await?;
        }
        Ok(())
    }
}

/// Stores all records that the cluster has.
pub(super) async fn store_all(
    transaction: &Transaction<'_>,
    client: &Client,
    selection: &DeviceSelection,
) -> anyhow::Result<()> {
    let mut twins = Vec::new();
    for kind in KINDS {
        let of_kind = TwinSelection { kind: Some(kind.to_owned()), ..TwinSelection::default() };
        twins.extend(Box::pin(through_outages(|| client.twins(of_kind.clone()).collect())).await?);
    }
    let rows = Vec::from_iter(twins.iter().filter_map(|twin| row_of(twin, selection)));
    transaction.execute(STORE, &[&json(&rows), &None::<Vec<String>>]).await?;
    Ok(())
}

fn row_of<'a>(twin: &'a Twin, selection: &DeviceSelection) -> Option<RecordRow<'a>> {
    let record = twin.device.as_ref().filter(|record| !selection.is_foreign_drill(&record.name))?;
    let text = |name: &'static str| Some((name, twin.value(name)?.text()?.to_owned()));
    let time = |name: &'static str| Some((name, time_of(twin.value(name)?)?));
    let FeedFilter { districts, kinds, labels, .. } = &selection.filter;
    let is_whole_town = districts.is_empty() && labels.is_empty();
    let mut row = RecordRow {
        name: short(&record.name),
        begin_time: time::from_message(twin.register_time?),
        kind: &record.kind,
        device_key: None,
        device_name: None,
        needs_device: !is_whole_town,
        about_people: selection.about_people,
        content: BTreeMap::new(),
        texts: BTreeMap::new(),
    };
    let times: Vec<_> = if record.kind == Alarm::NAME {
        row.begin_time = time(alarm::RAISED_AT.key.name)?.1;
        row.device_key = text(alarm::DEVICE_ID.key.name).and_then(|(_, id)| device_key(&id));
        row.needs_device |= row.device_key.is_some();
        row.content.extend([alarm::RULE.key.name, alarm::SEVERITY.key.name].into_iter().filter_map(text));
        row.texts.extend([alarm::DESCRIPTION.key.name, alarm::NOTE.key.name].into_iter().filter_map(text));
        // An alarm keeps these times when it is raised again.
        let times = [alarm::ACKNOWLEDGED_AT.key.name, alarm::CLEARED_AT.key.name].into_iter().filter_map(time);
        let is_cleared = text(alarm::STATUS.key.name).is_some_and(|(_, status)| status == "cleared");
        times
            .filter(|(name, time)| *time >= row.begin_time && (is_cleared || *name != alarm::CLEARED_AT.key.name))
            .collect()
    } else {
        row.device_name = referenced_device(twin, work_order::DEVICE.key.name);
        row.needs_device |= !kinds.is_empty();
        row.content.extend(text(work_order::STATUS.key.name));
        row.texts.extend(text(work_order::DESCRIPTION.key.name));
        [work_order::EXPECTED_BY.key.name, work_order::VISITED_AT.key.name].into_iter().filter_map(time).collect()
    };
    row.content.extend(times.into_iter().map(|(name, time)| (name, time.to_string())));
    Some(row)
}

fn time_of(value: &Value) -> Option<Timestamp> {
    value.time()?.try_into().ok()
}
