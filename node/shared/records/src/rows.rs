//! The rows of lists, generated from the columns of the built-in kinds: `rows::report::Updates` is a
//! row of a report's `updates`. A time is `None` where the list has 0.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, Value};
use serde_json::Value as Json;

/// A row of the list `LIST` of the kind `Kind`.
pub trait Row: Sized {
    type Kind: kvarter_control::Kind;
    const LIST: &str;
    /// Those of this release, and how many of the first ones are stored once for all rows.
    const COLUMNS: &[&str];
    const SHARED_COLUMNS: usize;

    fn of(cells: &BTreeMap<&str, &Json>) -> Option<Self>;
}

/// Finds each cell by the name of its column in the cluster's `kinds`. A list that does not fit those was written
/// before an operator added a column, or by a service, and has the built-in columns.
///
/// Shards check the rows only of properties, so a row may be invalid. It is then `None`.
pub(crate) fn decode<'k, R: Row>(list: &Value, kinds: impl IntoIterator<Item = &'k Kind>) -> Vec<Option<R>> {
    let kind = kinds.into_iter().find(|kind| kind.name == <R::Kind as kvarter_control::Kind>::NAME);
    let stored = kind.and_then(|kind| kind.attributes.iter().find(|attribute| attribute.name == R::LIST));
    decode_by(list, stored)
}

/// The valid rows of a list, by the columns of the cluster's attribute `stored`, or else by the built-in ones.
pub fn of_list<R: Row>(list: &Value, stored: Option<&Attribute>) -> Vec<R> {
    decode_by(list, stored).into_iter().flatten().collect()
}

fn decode_by<R: Row>(list: &Value, stored: Option<&Attribute>) -> Vec<Option<R>> {
    let (columns, shared) = match stored.filter(|stored| stored.rows(list).is_some()) {
        Some(stored) => (stored.columns.iter().map(|column| &*column.name).collect(), stored.shared_columns as usize),
        None => (R::COLUMNS.to_vec(), R::SHARED_COLUMNS),
    };
    let cells: Vec<Json> = serde_json::from_str(list.text().unwrap_or_default()).unwrap_or_default();
    let (shared_cells, rest) = cells.split_at_checked(shared).unwrap_or_default();
    let row = |own: &[Json]| R::of(&columns.iter().copied().zip(shared_cells.iter().chain(own)).collect());
    rest.chunks_exact(columns.len() - shared).map(row).collect()
}

/// A service writes `null` for a text that is not set.
fn text(cell: &Json) -> Option<String> {
    if cell.is_null() { Some(String::new()) } else { cell.as_str().map(str::to_owned) }
}

/// Also a number without a fraction, such as `80.0`.
fn integer(cell: &Json) -> Option<i64> {
    cell.as_i64().or_else(|| cell.as_f64()?.to_string().parse().ok())
}

fn time(cell: &Json) -> Option<Option<Timestamp>> {
    Some(Value::from(cell.as_f64()?).time().and_then(|time| time.try_into().ok()))
}

macro_rules! row {
    ($Row:ident of $Kind:ident, $list:literal, $shared:literal; $($field:ident: $Type:ty = $read:path[$column:literal],)+) => {
        #[derive(Clone, Debug, PartialEq)]
        pub struct $Row {
            $(pub $field: $Type,)+
        }

        impl super::Row for $Row {
            type Kind = crate::kinds::$Kind;
            const LIST: &str = $list;
            const COLUMNS: &[&str] = &[$($column),+];
            const SHARED_COLUMNS: usize = $shared;

            fn of(cells: &super::BTreeMap<&str, &super::Json>) -> Option<Self> {
                Some(Self { $($field: $read(cells.get($column)?)?,)+ })
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/rows.rs"));

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ValueType;

    use super::*;

    #[test]
    fn an_added_column_shifts_nothing_in_new_lists_or_in_old_ones() {
        let column =
            |name: &str, of: ValueType| Attribute { name: name.into(), r#type: of.into(), ..Default::default() };
        let mut stages = column("stages", ValueType::List);
        stages.columns = vec![column("district", ValueType::Text), column("stage", ValueType::Integer)];
        stages.columns.insert(1, column("crews", ValueType::Integer));
        let kind = Kind { name: "operations".to_owned(), attributes: vec![stages], ..Kind::default() };
        let expected = [("quay", 2), ("park", 3), ("hill", 4)];
        let expected =
            expected.map(|(district, stage)| Some(operations::Stages { district: district.to_owned(), stage }));
        for list in [r#"["quay",9,2,"park",9,3,"hill",9,4]"#, r#"["quay",2,"park",3,"hill",4]"#] {
            assert_eq!(decode::<operations::Stages>(&list.into(), [&kind]), expected);
        }
    }

    #[test]
    fn an_invalid_row_spares_the_others_and_a_missing_text_is_empty() {
        let rows = decode::<idea_round::Ballot>(&r#"["1","Bench",null,"2",null,5]"#.into(), None);
        assert_eq!(rows, [None, Some(idea_round::Ballot { id: "2".to_owned(), title: String::new(), cost: 5 })]);
    }
}
