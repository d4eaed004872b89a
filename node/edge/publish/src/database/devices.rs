//! Stores twins as devices with their current values.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kvarter_api::Client;
use kvarter_api::v1::{ReportedAttribute, Twin};
use kvarter_conventions::{district_of, is_about_people, short};
use kvarter_kit::{device_properties, through_outages, time};
use serde::Serialize;
use serde_json::Value as Json;
use tokio_postgres::Transaction;
use xxhash_rust::xxh3::xxh3_64;

use super::catalog::StoredCatalog;
use super::pending::{self, ALL_TIME, PendingSpan, SpanCause};
use super::rows::{self, CurrentRow, DeviceKey, ReadingRow, device_id, device_key, json, quality_name};
use crate::device_histories::NAMES_MAX;
use crate::selection::{DeviceSelection, PublishedKind};

/// Returns the devices whose history the database lacks. A list of retired devices has no places and few properties.
const STORE: &str = "
    WITH changed AS (
        SELECT new.*, old.key IS NULL OR old.leave_time IS NOT NULL AS is_new
        FROM jsonb_populate_recordset(NULL::device, $1::text::jsonb) AS new LEFT JOIN device AS old USING (key)
        WHERE old.digest IS DISTINCT FROM new.digest),
    stored AS (
        INSERT INTO device AS old
        SELECT key, device_id, name, district, kind, title, latitude, longitude, labels, properties, about_people,
            register_time, retire_time, NULL, digest
        FROM changed
        ON CONFLICT (key) DO UPDATE SET
            (name, district, title, labels, about_people, retire_time, leave_time, digest) = (excluded.name, excluded.district,
                excluded.title, excluded.labels, excluded.about_people, excluded.retire_time, NULL, excluded.digest),
            register_time = coalesce(old.register_time, excluded.register_time),
            latitude = CASE WHEN excluded.retire_time IS NULL THEN excluded.latitude ELSE old.latitude END,
            longitude = CASE WHEN excluded.retire_time IS NULL THEN excluded.longitude ELSE old.longitude END,
            properties = CASE WHEN excluded.retire_time IS NULL THEN excluded.properties
                ELSE without_texts(old.kind, old.properties) || excluded.properties END)
    SELECT key FROM changed WHERE is_new";

const CLEAR_VALUES: &str = "
    UPDATE series SET (time, value, text, quality) = (NULL, NULL, NULL, NULL)
    WHERE device = ANY ($1) AND time IS NOT NULL AND (device, attribute) NOT IN (SELECT * FROM unnest($2::bigint[], $3::smallint[]))";

/// The publisher cannot tell whether such a device has been declared personal, and would miss the erasure of a label.
const LEAVE: &str = "
    UPDATE device SET leave_time = $2, about_people = kind <> ALL ($3), title = NULL, labels = '{}',
        properties = without_texts(kind, properties), digest = NULL
    WHERE key = ANY ($1) AND leave_time IS NULL";

#[derive(Serialize)]
pub(super) struct Retirement {
    pub(super) key: DeviceKey,
    pub(super) retire_time: Timestamp,
}

#[derive(Serialize)]
struct DeviceRow<'a> {
    key: DeviceKey,
    device_id: &'a str,
    name: String,
    district: &'a str,
    kind: &'a str,
    title: Option<&'a str>,
    latitude: Option<f64>,
    longitude: Option<f64>,
    labels: &'a BTreeMap<String, String>,
    properties: BTreeMap<&'a str, Json>,
    about_people: bool,
    register_time: Option<Timestamp>,
    retire_time: Option<Timestamp>,
    digest: i64,
}

/// What the devices of one turn are stored with.
#[derive(Clone, Copy)]
pub(super) struct DeviceWriter<'a> {
    pub(super) transaction: &'a Transaction<'a>,
    pub(super) selection: &'a DeviceSelection,
    pub(super) catalog: &'a StoredCatalog,
    pub(super) now: Timestamp,
}

impl DeviceWriter<'_> {
    /// Stores those of `twins` that are selected, and returns their keys. It has the history of new ones loaded.
    ///
    /// Without `with_values`, only new devices get their current values, since the feed brings those of the others.
    pub(super) async fn store(self, twins: &[Twin], with_values: bool) -> anyhow::Result<BTreeSet<DeviceKey>> {
        let kind_of = |twin: &Twin| self.catalog.kinds.get(&twin.device.as_ref()?.kind);
        let selected = twins.iter().filter(|twin| self.selection.covers(twin));
        let selected: BTreeMap<_, _> =
            selected.filter_map(|twin| Some((device_key(&twin.device_id)?, (twin, kind_of(twin)?)))).collect();
        if selected.is_empty() {
            return Ok(BTreeSet::new());
        }
        let devices = Vec::from_iter(selected.iter().filter_map(|(key, (twin, kind))| row_of(*key, twin, kind)));
        let new = self.transaction.query(STORE, &[&json(&devices)]).await?;
        let new: BTreeSet<DeviceKey> = new.iter().map(|row| row.get("key")).collect();
        let mut loads = Vec::new();
        for key in &new {
            let spans = PendingSpan::of_all(*key, selected[key].1, &ALL_TIME, SpanCause::Added);
            loads.extend(spans.map(|span| PendingSpan { is_load: true, ..span }));
        }
        pending::add(self.transaction, &loads).await?;
        let with_values = selected.iter().filter(|(key, _)| with_values || new.contains(key));
        self.store_values(&Vec::from_iter(with_values.map(|(key, (twin, kind))| (*key, *twin, &*kind.name)))).await?;
        Ok(selected.into_keys().collect())
    }

    async fn store_values(self, twins: &[(DeviceKey, &Twin, &str)]) -> anyhow::Result<()> {
        if twins.is_empty() {
            return Ok(());
        }
        let mut values = Vec::new();
        for (key, twin, kind) in twins {
            let row_of = |reported: &ReportedAttribute| {
                let series = (*key, self.catalog.number(kind, &reported.attribute)?);
                let observed = time::from_message(reported.observe_time?);
                Some(ReadingRow::new(series, observed, reported.value.as_ref()?, quality_name(reported.quality())))
            };
            values.extend(twin.reported.iter().filter_map(row_of).map(CurrentRow::new));
        }
        let keys = Vec::from_iter(twins.iter().map(|(key, ..)| *key));
        let (devices, attributes): (Vec<_>, Vec<_>) = values.iter().map(|value| value.reading.series).collect();
        self.transaction.execute(CLEAR_VALUES, &[&keys, &devices, &attributes]).await?;
        rows::merge(self.transaction, values.iter()).await
    }

    /// Reads the twins of `keys`, and stores them. Returns the keys for which the cluster shows no twin.
    pub(super) async fn renew(self, client: &Client, keys: &[DeviceKey]) -> anyhow::Result<Vec<DeviceKey>> {
        let mut missing = Vec::new();
        for keys in keys.chunks(NAMES_MAX) {
            let ids = Vec::from_iter(keys.iter().copied().map(device_id));
            let twins = Box::pin(through_outages(|| client.twins_with_ids(&ids))).await?;
            let found: BTreeSet<_> = twins.iter().filter_map(|twin| device_key(&twin.device_id)).collect();
            missing.extend(keys.iter().filter(|key| !found.contains(key)));
            let selected = self.store(&twins, true).await?;
            self.leave(&Vec::from_iter(found.difference(&selected).copied())).await?;
        }
        Ok(missing)
    }

    /// Notes that the devices with these `keys` are no longer selected. Their history stays.
    pub(super) async fn leave(self, keys: &[DeviceKey]) -> anyhow::Result<()> {
        let of_things = self.catalog.kinds.values().filter(|kind| !kind.may_be_about_people).map(|kind| &kind.name);
        if !keys.is_empty() {
            self.transaction.execute(LEAVE, &[&keys, &self.now, &Vec::from_iter(of_things)]).await?;
        }
        Ok(())
    }
}

pub(super) async fn retire(transaction: &Transaction<'_>, retirements: &[Retirement]) -> anyhow::Result<()> {
    let update = "UPDATE device AS old
        SET retire_time = new.retire_time, title = NULL, properties = without_texts(old.kind, old.properties), digest = NULL
        FROM jsonb_populate_recordset(NULL::device, $1::text::jsonb) AS new WHERE old.key = new.key";
    if !retirements.is_empty() {
        transaction.execute(update, &[&json(&retirements)]).await?;
    }
    Ok(())
}

fn row_of<'a>(key: DeviceKey, twin: &'a Twin, kind: &'a PublishedKind) -> Option<DeviceRow<'a>> {
    let device = twin.device.as_ref()?;
    let registered = twin.former_names.first().map_or(twin.register_time, |first| first.begin_time);
    let row = DeviceRow {
        key,
        device_id: &twin.device_id,
        name: short(&device.name),
        district: district_of(&device.name)?,
        kind: &kind.name,
        title: device.title.as_deref().filter(|title| !title.is_empty()),
        latitude: device.location.map(|place| place.latitude),
        longitude: device.location.map(|place| place.longitude),
        labels: &device.labels,
        // All who see a device see its properties.
        properties: device_properties(twin, kind.attributes.values().filter(|attribute| !attribute.about_people)),
        about_people: is_about_people(kind.may_be_about_people, &device.labels),
        register_time: registered.map(time::from_message),
        retire_time: twin.retire_time.map(time::from_message),
        digest: 0,
    };
    Some(DeviceRow { digest: xxh3_64(json(&row).as_bytes()).cast_signed(), ..row })
}
