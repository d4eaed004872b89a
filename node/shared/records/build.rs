//! Generates the module `rows` from the documents in `actors/kinds`: a struct for the rows of each list.

use std::error::Error;
use std::fmt::{self, Write as _};
use std::path::Path;

use serde::Deserialize;

const KINDS: &str = "../../../actors/kinds";

/// A kind, an attribute or a column.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Item {
    name: String,
    r#type: String,
    time: bool,
    attributes: Vec<Item>,
    columns: Vec<Item>,
    shared_columns: u32,
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut files = Vec::new();
    for dir in [".", "records", "services"] {
        for entry in Path::new(KINDS).join(dir).read_dir()? {
            files.push(entry?.path());
        }
    }
    files.retain(|file| file.extension().is_some_and(|extension| extension == "yaml"));
    files.sort();
    let mut code = String::new();
    for file in files {
        let kind: Item = serde_saphyr::from_str(&std::fs::read_to_string(file)?)?;
        writeln!(code, "pub mod {} {{", kind.name)?;
        for list in kind.attributes.iter().filter(|attribute| !attribute.columns.is_empty()) {
            write_row(&mut code, &kind.name, list)?;
        }
        writeln!(code, "}}")?;
    }
    std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join("rows.rs"), code)?;
    println!("cargo:rerun-if-changed={KINDS}");
    Ok(())
}

fn write_row(code: &mut String, kind: &str, list: &Item) -> fmt::Result {
    let Item { name, shared_columns, .. } = list;
    write!(code, "row! {{ {} of {}, {name:?}, {shared_columns};", camel_case(name), camel_case(kind))?;
    for column in &list.columns {
        let type_and_reader = match column.r#type.as_str() {
            _ if column.time => "Option<jiff::Timestamp> = super::time",
            "number" => "f64 = super::Json::as_f64",
            "integer" => "i64 = super::integer",
            "boolean" => "bool = super::Json::as_bool",
            _ => "String = super::text",
        };
        write!(code, " r#{}: {type_and_reader}[{:?}],", snake_case(&column.name), column.name)?;
    }
    writeln!(code, "}}")
}

fn snake_case(name: &str) -> String {
    let lower = |letter: char| if letter.is_uppercase() { format!("_{letter}").to_lowercase() } else { letter.into() };
    name.chars().map(lower).collect()
}

fn camel_case(name: &str) -> String {
    name.split('_').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}
