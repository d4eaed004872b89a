//! Generates the enums `SimulatedKind` and `Signal`, and the table behind them, from the documents of the built-in
//! kinds.
//!
//! The documents are YAML of one regular form. Anything else, or an unknown key, fails the build with file and line.
//! Names follow one rule: attribute `dimmingLevel` of the kind `luminaire` is `Signal::LuminaireDimmingLevel`.
use std::error::Error;
use std::path::Path;
use std::{env, fs};

const DOCUMENTS: &str = "../../actors/kinds";

/// The kinds that simulated cities have, in the order in which their devices and signals are numbered. The results of a
/// seed depend on these numbers. All other kinds follow by name, so a new document changes no city.
const FIRST: [&str; 36] = [
    "luminaire",
    "cabinet",
    "traffic_flow_sensor",
    "traffic_signal",
    "bus",
    "garage",
    "parking_bay",
    "waste_container",
    "weather",
    "air_quality",
    "noise",
    "flood_level",
    "electricity_meter",
    "ev_charger",
    "solar",
    "battery",
    "heat_meter",
    "water_meter",
    "building",
    "pump",
    "citizen_reports",
    "parking_sign",
    "electricity_price",
    "road_segment",
    "bus_stop",
    "fleet_vehicle",
    "sharing_station",
    "transformer",
    "heat_plant",
    "heat_source",
    "water_tank",
    "water_pump",
    "water_pipe",
    "water_gauge",
    "basin",
    "wind_turbine",
];

/// Types of attributes that the simulator reports. Each names a variant of `Shape`.
const TYPES: [&str; 8] = ["number", "integer", "boolean", "text", "enum", "point", "list", "geometry"];

/// Attributes with higher numbers are properties that only people and imports set.
const REPORTED_NUMBER_MAX: u32 = 100;

struct Kind {
    name: String,
    attributes: Vec<Attribute>,
}

#[derive(Default)]
struct Attribute {
    name: String,
    value_type: &'static str,
    /// Rust numbers as text.
    minimum: Option<String>,
    maximum: Option<String>,
    /// Values of an enumeration, as a list of Rust strings.
    values: String,
    is_writable: bool,
    interval_s: u32,
    /// Services compute it, or only people set it.
    is_skipped: bool,
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed={DOCUMENTS}");
    let mut kinds = Vec::new();
    for entry in fs::read_dir(DOCUMENTS)? {
        let path = entry?.path();
        // Kinds of services are in a folder of their own; no device has them.
        if path.is_file() {
            kinds.push(read(&path)?);
        }
    }
    let place = |kind: &Kind| FIRST.iter().position(|name| *name == kind.name).unwrap_or(FIRST.len());
    kinds.sort_by_key(|kind| (place(kind), kind.name.clone()));
    fs::write(Path::new(&env::var("OUT_DIR")?).join("signals.rs"), source(&kinds))?;
    Ok(())
}

/// Reads the attributes of a document line by line, and skips everything that simulated devices do not need.
fn read(file: &Path) -> Result<Kind, String> {
    let text = fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
    let mut kind = Kind { name: String::new(), attributes: Vec::new() };
    let mut section = "";
    let has_content = |(_, line): &(u32, &str)| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    for (number, line) in (1..).zip(text.lines()).filter(has_content) {
        let unknown = || format!("{}:{number}: this is not known to {}: {line}", file.display(), file!());
        let Some((key, value)) = line.split_once(':') else { continue };
        let value = value.trim();
        match (section, key) {
            (_, "name") => kind.name = value.to_owned(),
            (_, "attributes" | "commands" | "safe_state" | "alarms" | "alarm_titles" | "interlocks") => section = key,
            ("attributes", "  - number") => {
                let number: u32 = value.parse().ok().ok_or_else(unknown)?;
                kind.attributes.push(Attribute { is_skipped: number > REPORTED_NUMBER_MAX, ..Attribute::default() });
            }
            ("attributes", _) => {
                let attribute = kind.attributes.last_mut().ok_or_else(unknown)?;
                attribute.take(key.strip_prefix("    ").ok_or_else(unknown)?, value).ok_or_else(unknown)?;
            }
            _ => {}
        }
    }
    kind.attributes.retain(|attribute| !attribute.is_skipped && !attribute.value_type.is_empty());
    Ok(kind)
}

impl Attribute {
    /// `None` if the value cannot be read.
    fn take(&mut self, key: &str, value: &str) -> Option<()> {
        let number = || value.parse().ok().map(|number: f64| format!("{number:?}"));
        match key {
            "name" => value.clone_into(&mut self.name),
            "type" => self.value_type = TYPES.into_iter().find(|name| *name == value).unwrap_or_default(),
            "minimum" => self.minimum = Some(number()?),
            "maximum" => self.maximum = Some(number()?),
            "values" => {
                let values = value.strip_prefix('[')?.strip_suffix(']')?.split(", ");
                self.values = values.map(|value| format!("{:?}, ", value.trim_matches('\''))).collect();
            }
            "derived" => self.is_skipped |= value == "true",
            "writable" => self.is_writable = value.parse().ok()?,
            "interval_s" => self.interval_s = value.parse().ok()?,
            _ => {}
        }
        Some(())
    }

    /// The shape as a Rust expression.
    fn shape(&self) -> String {
        let minimum = self.minimum.as_deref().unwrap_or("f64::NEG_INFINITY");
        let maximum = self.maximum.as_deref().unwrap_or("f64::INFINITY");
        let variant = camel_case(self.value_type);
        match self.value_type {
            "number" | "integer" => format!("{variant} {{ minimum: {minimum}, maximum: {maximum} }}"),
            "enum" => format!("{variant}(&[{}])", self.values),
            _ => variant,
        }
    }
}

fn source(kinds: &[Kind]) -> String {
    let (mut names, mut signals, mut rows) = (String::new(), Vec::new(), String::new());
    for Kind { name, attributes } in kinds {
        let kind = camel_case(name);
        names += &format!("{name:?}, ");
        for attribute in attributes {
            let Attribute { name, is_writable, interval_s, .. } = attribute;
            signals.push(format!("{kind}{}", camel_case(name)));
            rows += &format!(
                "Row {{ kind: SimulatedKind::{kind}, attribute: {name:?}, shape: Shape::{}, interval_s: {interval_s}, \
                 is_writable: {is_writable} }},\n",
                attribute.shape()
            );
        }
    }
    let kinds: Vec<String> = kinds.iter().map(|kind| camel_case(&kind.name)).collect();
    enumeration("Kinds of the built-in catalog.", "SimulatedKind", &kinds)
        + &enumeration("One attribute of one kind.", "Signal", &signals)
        + &format!("const KIND_NAMES: &[&str] = &[{names}];\nconst ROWS: &[Row] = &[\n{rows}];\n")
}

fn enumeration(meaning: &str, name: &str, variants: &[String]) -> String {
    let (count, all) = (variants.len(), variants.join(", "));
    let own: String = variants.iter().map(|variant| format!("Self::{variant}, ")).collect();
    format!(
        "/// {meaning}\n#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]\npub enum {name} {{ {all} }}\n\
         impl {name} {{ pub const ALL: [Self; {count}] = [{own}]; }}\n"
    )
}

/// `service_code` and `serviceCode` become `ServiceCode`.
fn camel_case(name: &str) -> String {
    let capitalized = |word: &str| word[..1].to_uppercase() + &word[1..];
    name.split('_').map(capitalized).collect()
}
