//! The rows of lists, generated from the columns of the kinds of records and services: `rows::report::Updates` is a
//! row of a report's `updates`. A time is `None` where the list has 0.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, Value, ValueType, value};

/// A row of the list `LIST` of the kind `Kind`.
pub trait Row: Sized {
    type Kind: kvarter_control::Kind;
    const LIST: &str;

    /// The list with the columns of this release.
    fn built_in() -> Attribute;

    fn of(cells: &kvarter_api::Row) -> Option<Self>;
}

/// Finds each cell by the name of its column in the cluster's `kinds`. A list that does not fit those was written
/// before an operator added a column, or by a service, and has the built-in columns.
pub(crate) fn decode<'k, R: Row>(list: &Value, kinds: impl IntoIterator<Item = &'k Kind>) -> Vec<R> {
    let kind = kinds.into_iter().find(|kind| kind.name == <R::Kind as kvarter_control::Kind>::NAME);
    let stored = kind.and_then(|kind| kind.attributes.iter().find(|attribute| attribute.name == R::LIST));
    let rows = |attribute: &Attribute| attribute.rows(list)?.iter().map(R::of).collect::<Option<Vec<R>>>();
    stored.and_then(rows).or_else(|| rows(&R::built_in())).unwrap_or_default()
}

trait Cell: Sized {
    const TYPE: ValueType;

    fn read(cell: &Value) -> Option<Self>;
}

macro_rules! cells {
    ($($Type:ty: $Variant:ident),+) => {$(
        impl Cell for $Type {
            const TYPE: ValueType = ValueType::$Variant;

            fn read(cell: &Value) -> Option<Self> {
                if let Some(value::Kind::$Variant(value)) = cell.kind.clone() { Some(value) } else { None }
            }
        }
    )+};
}

cells!(f64: Number, i64: Integer, bool: Boolean, String: Text);

impl Cell for Option<Timestamp> {
    const TYPE: ValueType = ValueType::Number;

    fn read(cell: &Value) -> Option<Self> {
        Some(cell.time().and_then(|time| time.try_into().ok()))
    }
}

fn column<T: Cell>(name: &str) -> Attribute {
    Attribute { name: name.to_owned(), r#type: T::TYPE.into(), ..Attribute::default() }
}

macro_rules! row {
    ($Row:ident of $Kind:ident, $list:literal, $shared:literal; $($field:ident: $Type:ty = $column:literal,)+) => {
        #[derive(Clone, Debug, PartialEq)]
        pub struct $Row {
            $(pub $field: $Type,)+
        }

        impl super::Row for $Row {
            type Kind = crate::kinds::$Kind;
            const LIST: &str = $list;

            fn built_in() -> super::Attribute {
                let columns = vec![$(super::column::<$Type>($column)),+];
                super::Attribute { columns, shared_columns: $shared, ..Default::default() }
            }

            fn of(cells: &kvarter_api::Row) -> Option<Self> {
                Some(Self { $($field: super::Cell::read(cells.get($column)?)?,)+ })
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/rows.rs"));

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_added_column_shifts_nothing_in_new_lists_or_in_old_ones() {
        let mut stages = Attribute { name: "stages".to_owned(), ..operations::Stages::built_in() };
        stages.columns.insert(1, column::<i64>("crews"));
        let kind = Kind { name: "operations".to_owned(), attributes: vec![stages], ..Kind::default() };
        let expected = [("quay", 2), ("park", 3), ("hill", 4)];
        let expected = expected.map(|(district, stage)| operations::Stages { district: district.to_owned(), stage });
        for list in [r#"["quay",9,2,"park",9,3,"hill",9,4]"#, r#"["quay",2,"park",3,"hill",4]"#] {
            assert_eq!(decode::<operations::Stages>(&list.into(), [&kind]), expected);
        }
    }
}
