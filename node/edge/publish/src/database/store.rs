//! Creates and migrates the schema, and keeps the publisher's position in it.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{FeedFilter, Position};
use serde::{Deserialize, Serialize};
use tokio_postgres::Transaction;

use super::connection::{DatabaseConnection, DatabaseTarget};
use super::rows::json;
use crate::bookmark::{Bookmark, positions_as_text};
use crate::selection::DeviceSelection;

/// The statements that lead to each version of the schema.
const MIGRATIONS: [&str; 1] = [include_str!("schema_1.sql")];
const SESSION: &str = include_str!("session.sql");
/// Two publishers that start together take turns at the migration. The number is arbitrary.
const MIGRATION_LOCK: &str = "SELECT pg_advisory_xact_lock(7401)";

pub(super) struct DatabaseStore {
    connection: DatabaseConnection,
    generation: i64,
}

/// What the database has got from the feeds. Its fields are stored.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct StoredPosition {
    /// The id of the cluster to which the positions belong.
    pub(super) cluster: String,
    pub(super) bookmark: Bookmark,
    /// The positions in the feed of alarms and work orders.
    #[serde(with = "positions_as_text")]
    pub(super) of_records: BTreeMap<u32, Position>,
    pub(super) selected: StoredSelection,
}

/// The options with which the publisher last ran. Its fields are stored.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct StoredSelection {
    districts: Vec<String>,
    kinds: Vec<String>,
    labels: BTreeMap<String, String>,
    about_people: bool,
}

impl StoredSelection {
    /// Fails if `selection` would leave data about people behind, since their erasure would no longer arrive.
    pub(super) fn replaced_by(&self, selection: &DeviceSelection) -> anyhow::Result<Self> {
        let FeedFilter { districts, kinds, labels, .. } = selection.filter.clone();
        let includes =
            |new: &[String], old: &[String]| new.is_empty() || !old.is_empty() && old.iter().all(|it| new.contains(it));
        let is_wider = selection.about_people
            && includes(&districts, &self.districts)
            && includes(&kinds, &self.kinds)
            && labels.iter().all(|(name, value)| self.labels.get(name) == Some(value));
        ensure!(
            is_wider || !self.about_people,
            "the database has data about people, and no erasure would reach those that are no longer selected: select \
             them again, or name an empty database"
        );
        Ok(Self { districts, kinds, labels, about_people: selection.about_people })
    }
}

impl DatabaseStore {
    /// Takes over from any earlier process of the publisher `name`. Fails if the database has another one's data.
    pub(super) async fn open(
        target: &DatabaseTarget,
        name: &str,
        town: &str,
    ) -> anyhow::Result<(Self, StoredPosition)> {
        let mut connection = target.connect().await?;
        let transaction = connection.client.transaction().await?;
        migrate(&transaction).await?;
        let claim =
            "UPDATE publisher SET generation = generation + 1, name = coalesce(name, $1), town = coalesce(town, $2)
            RETURNING generation, name, town, position::text";
        let row = transaction.query_one(claim, &[&name, &town]).await?;
        let (owner, its_town): (&str, &str) = (row.get("name"), row.get("town"));
        ensure!(its_town == town, "{target} has the data of another town: name an empty database");
        ensure!(owner == name, "{target} belongs to the publisher `{owner}`: use that name, or an empty database");
        let position = row.get::<_, Option<&str>>("position").map(serde_json::from_str).transpose();
        let position = position.context("the position in `kvarter_store.publisher` is malformed")?.unwrap_or_default();
        transaction.batch_execute(SESSION).await?;
        transaction.commit().await?;
        Ok((Self { connection, generation: row.get("generation") }, position))
    }

    /// Fails if another process has taken over. None can do so before the transaction ends.
    pub(super) async fn begin(&mut self) -> anyhow::Result<Transaction<'_>> {
        let transaction = self.connection.client.transaction().await?;
        let renewal = "UPDATE publisher SET write_time = now() WHERE generation = $1";
        let is_own = transaction.execute(renewal, &[&self.generation]).await? == 1;
        ensure!(is_own, "another process of this publisher has taken over the database");
        Ok(transaction)
    }
}

impl StoredPosition {
    pub(super) async fn write(&self, transaction: &Transaction<'_>) -> anyhow::Result<()> {
        let readings_until = Timestamp::from_second(self.bookmark.complete_s)?;
        let update = "UPDATE publisher SET position = $1::text::jsonb, readings_until = $2";
        transaction.execute(update, &[&json(self), &readings_until]).await?;
        Ok(())
    }
}

async fn migrate(transaction: &Transaction<'_>) -> anyhow::Result<()> {
    transaction.batch_execute(MIGRATION_LOCK).await?;
    let is_new: bool = transaction.query_one("SELECT to_regnamespace('kvarter_store') IS NULL", &[]).await?.get(0);
    let stored: i32 =
        if is_new { 0 } else { transaction.query_one("SELECT schema_version FROM publisher", &[]).await?.get(0) };
    let missing = MIGRATIONS.get(usize::try_from(stored)?..);
    let missing = missing.context("a later release of Kvarter has migrated the database: upgrade this publisher")?;
    for migration in missing {
        transaction.batch_execute(migration).await?;
        transaction.batch_execute("UPDATE publisher SET schema_version = schema_version + 1").await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_harness::{BIN, METER, selection};

    #[test]
    fn a_selection_about_people_may_only_grow() {
        let of_things = StoredSelection::default().replaced_by(&selection(&[], false)).unwrap();
        let of_meters = of_things.replaced_by(&selection(&[METER], true)).unwrap();
        let is_allowed = |kinds, about_people| of_meters.replaced_by(&selection(kinds, about_people)).is_ok();
        assert!(is_allowed(&[BIN, METER], true));
        assert!(!is_allowed(&[BIN], true) && !is_allowed(&[METER], false));
    }
}
