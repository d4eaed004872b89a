//! Keeps the table of attributes in step with the published kinds.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_api::v1::{Attribute, ValueType};
use kvarter_conventions::unit_symbol;
use serde::Serialize;
use tokio_postgres::Transaction;

use super::pending::{self, KindSpan};
use super::rows::json;
use crate::selection::{PublishedKind, PublishedKinds};

/// No erasure would reach the results of a formula that is gone.
const DELETE_FORMULAS: &str = "
    WITH gone AS (
        DELETE FROM attribute WHERE is_computed AND kind = ANY ($2)
            AND (kind, name) NOT IN (SELECT kind, name FROM jsonb_populate_recordset(NULL::attribute, $1::text::jsonb))
        RETURNING kind, number),
    results AS (SELECT key, number FROM gone JOIN device USING (kind)),
    readings AS (DELETE FROM reading USING results WHERE device = key AND attribute = number),
    periods AS (DELETE FROM period USING results WHERE device = key AND attribute = number)
    DELETE FROM series USING results WHERE device = key AND attribute = number";

/// Returns the attributes that were not published before. One that no longer is may have been marked as about people.
const STORE: &str = "
    WITH new AS (SELECT * FROM jsonb_populate_recordset(NULL::attribute, $1::text::jsonb)),
    withdrawn AS (
        UPDATE attribute SET is_published = false, about_people = true
        WHERE is_published AND (kind, name) NOT IN (SELECT kind, name FROM new)),
    added AS (
        INSERT INTO attribute (kind, name, type, unit, summary, description, is_property, is_computed, about_people, is_published)
        SELECT kind, name, type, unit, summary, description, is_property, is_computed, about_people, true FROM new
        WHERE (kind, name) NOT IN (SELECT kind, name FROM attribute)
        RETURNING kind),
    changed AS (
        UPDATE attribute AS old
        SET (type, unit, summary, description, is_property, is_computed, about_people, is_published) =
            (new.type, new.unit, new.summary, new.description, new.is_property, new.is_computed, new.about_people, true)
        FROM new WHERE (old.kind, old.name) = (new.kind, new.name) AND to_jsonb(old) - 'number' <> to_jsonb(new) - 'number'
        RETURNING old.kind),
    outdated AS (INSERT INTO outdated_view SELECT kind FROM added UNION SELECT kind FROM changed ON CONFLICT DO NOTHING)
    SELECT kind, name FROM new WHERE (kind, name) NOT IN (SELECT kind, name FROM attribute WHERE is_published)";

/// The published kinds, with the numbers that the database has for their attributes.
#[derive(Default)]
pub(super) struct StoredCatalog {
    pub(super) kinds: PublishedKinds,
    /// By kind and attribute. A formula keeps this number when its own one changes.
    numbers: BTreeMap<String, BTreeMap<String, i16>>,
    /// The rows that were last stored, as JSON.
    stored: String,
}

#[derive(Serialize)]
struct AttributeRow<'a> {
    kind: &'a str,
    name: &'a str,
    r#type: String,
    unit: Option<&'a str>,
    summary: &'a str,
    description: Option<&'a str>,
    is_property: bool,
    is_computed: bool,
    about_people: bool,
    is_published: bool,
}

impl StoredCatalog {
    pub(super) fn number(&self, kind: &str, attribute: &str) -> Option<i16> {
        self.numbers.get(kind)?.get(attribute).copied()
    }

    #[cfg(test)]
    pub(super) fn numbered(kinds: PublishedKinds) -> Self {
        let numbers =
            kinds.values().map(|kind| (kind.name.clone(), kind.attributes.keys().cloned().zip(1..).collect()));
        Self { numbers: numbers.collect(), kinds, stored: String::new() }
    }

    /// Stores `kinds`, and has the history of their new attributes loaded. Returns whether an attribute has changed.
    pub(super) async fn update(
        &mut self,
        transaction: &Transaction<'_>,
        kinds: PublishedKinds,
    ) -> anyhow::Result<bool> {
        let rows = json(&Vec::from_iter(kinds.values().flat_map(rows_of)));
        self.kinds = kinds;
        if rows == self.stored {
            return Ok(false);
        }
        transaction.execute(DELETE_FORMULAS, &[&rows, &Vec::from_iter(self.kinds.keys())]).await?;
        let added = transaction.query(STORE, &[&rows]).await?;
        let loads = Vec::from_iter(added.iter().map(|row| KindSpan::whole_past(row.get("kind"), row.get("name"))));
        pending::add_for_kinds(transaction, &loads).await?;
        self.numbers.clear();
        for row in transaction.query("SELECT kind, name, number FROM attribute WHERE is_published", &[]).await? {
            self.numbers.entry(row.get("kind")).or_default().insert(row.get("name"), row.get("number"));
        }
        self.stored = rows;
        Ok(true)
    }
}

fn rows_of(kind: &Arc<PublishedKind>) -> impl Iterator<Item = AttributeRow<'_>> {
    let mut attributes = Vec::from_iter(kind.attributes.values());
    attributes.sort_by_key(|attribute| attribute.number);
    attributes.into_iter().map(|attribute| AttributeRow {
        kind: &kind.name,
        name: &attribute.name,
        r#type: type_name(attribute),
        unit: Some(unit_symbol(&attribute.unit)).filter(|symbol| !symbol.is_empty() && !attribute.time),
        summary: &attribute.summary,
        description: Some(attribute.description.as_str()).filter(|text| !text.is_empty()),
        is_property: attribute.property,
        is_computed: !attribute.formula.is_empty(),
        about_people: attribute.about_people,
        is_published: true,
    })
}

fn type_name(attribute: &Attribute) -> String {
    match attribute.r#type() {
        ValueType::Text if !attribute.refers_to.is_empty() => "reference".to_owned(),
        _ if attribute.time => "time".to_owned(),
        other => other.as_str_name().trim_start_matches("VALUE_TYPE_").to_lowercase(),
    }
}
