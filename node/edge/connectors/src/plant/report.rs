//! Lays out the reports of the commissioning commands, as text and as JSON. Pure.

use kvarter_kit::printable;
use serde_json::{Map, Value as Json};

/// Joins the paragraphs that have lines, without a final line break. Control characters from a device are removed.
pub(crate) fn joined(paragraphs: &[Vec<String>]) -> String {
    let join = |lines: &Vec<String>| {
        lines.iter().map(|line| printable(line.trim_end(), usize::MAX)).collect::<Vec<_>>().join("\n")
    };
    paragraphs.iter().filter(|lines| !lines.is_empty()).map(join).collect::<Vec<_>>().join("\n\n")
}

/// Returns the `rows` as a list of objects, whose members have these `names`.
pub(crate) fn objects<const N: usize>(names: [&str; N], rows: &[[String; N]]) -> Json {
    let object = |row: &[String; N]| {
        let members = names.iter().zip(row).map(|(name, cell)| ((*name).to_owned(), Json::from(cell.as_str())));
        Json::Object(members.collect::<Map<_, _>>())
    };
    rows.iter().map(object).collect()
}

/// Formats `rows` as a table with aligned columns. Returns no lines if there are no rows.
pub(crate) fn table<const N: usize>(names: [&str; N], rows: &[[String; N]]) -> Vec<String> {
    if rows.is_empty() {
        return Vec::new();
    }
    let heading = names.map(|name| name.replace('_', " "));
    let all = || std::iter::once(&heading).chain(rows);
    let widths: [usize; N] =
        std::array::from_fn(|column| all().map(|row| row[column].chars().count()).max().unwrap_or_default());
    let line = |row: &[String; N]| {
        row.iter().zip(widths).map(|(cell, width)| format!("{cell:<width$}")).collect::<Vec<_>>().join("  ")
    };
    all().map(line).collect()
}

/// Indents `lines` below a title. Returns nothing if there are no lines.
pub(crate) fn titled(title: &str, lines: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut lines: Vec<_> = lines.into_iter().map(|line| format!("  {line}")).collect();
    if !lines.is_empty() {
        lines.insert(0, title.to_owned());
    }
    lines
}
