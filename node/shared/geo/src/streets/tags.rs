//! The properties of a street, in the forms in which programs export the tags of OpenStreetMap.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// Properties that contain further tags: those of Overpass, and those of ogr2ogr.
const CONTAINERS: [&str; 3] = ["tags", "other_tags", "all_tags"];
/// Each list of keys is in the order of preference.
const CLASS_KEYS: [&str; 2] = ["highway", "fclass"];
const NAME_KEYS: [&str; 6] = ["name", "roadname", "street", "vejnavn", "navn", "ref"];
/// The classes that the property `c` numbers from 0.
const NUMBERED_CLASSES: [&str; 4] = ["trunk", "primary", "tertiary", "residential"];
const KMH_PER_MPH: f64 = 1.609_344;

/// From the highest to the lowest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StreetClass {
    Motorway,
    Main,
    Collector,
    Local,
    /// One of [`super::StreetOptions::included`].
    Service,
}

impl StreetClass {
    /// The class of a value of `highway`; `None` if that is not a public street for cars.
    pub fn of_highway(highway: &str) -> Option<Self> {
        match highway.strip_suffix("_link").unwrap_or(highway) {
            "motorway" | "trunk" => Some(Self::Motorway),
            "primary" | "secondary" => Some(Self::Main),
            "tertiary" => Some(Self::Collector),
            "residential" | "living_street" | "unclassified" | "pedestrian" | "road" => Some(Self::Local),
            _ => None,
        }
    }
}

/// What a file says about a street.
#[derive(Clone, Debug, PartialEq)]
pub struct StreetTags {
    pub class: StreetClass,
    pub name: Option<String>,
    pub speed_kmh: Option<f64>,
    /// In both directions together.
    pub lanes: Option<u32>,
}

/// In which direction of its line a street may be driven.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Direction {
    Both,
    Forward,
    Backward,
}

/// What the properties of a line say, whether it is a street or not.
pub(super) struct LineTags {
    /// Values of `highway`. A line that osmnx has merged from several may have more than one.
    pub(super) classes: Vec<String>,
    pub(super) name: Option<String>,
    pub(super) speed_kmh: Option<f64>,
    pub(super) lanes: Option<u32>,
    pub(super) direction: Direction,
    pub(super) level: i32,
    /// Tags whose values are not understood, as `key=value`.
    pub(super) ignored: Vec<String>,
}

impl LineTags {
    pub(super) fn read(properties: Map<String, Value>) -> Self {
        let mut tags = Tags::default();
        tags.add(properties);
        let classes = tags.classes();
        let direction = tags.direction(&classes);
        // Geofabrik writes 0 for an unknown speed.
        let speeds = tags.parsed("maxspeed", speed_kmh).into_iter().filter(|speed| *speed > 0.0);
        Self {
            name: NAME_KEYS.iter().find_map(|key| tags.values(key).into_iter().min()),
            speed_kmh: speeds.min_by(f64::total_cmp),
            lanes: tags.parsed("lanes", whole_number).into_iter().filter(|lanes| *lanes > 0).min(),
            level: tags.level(),
            classes,
            direction,
            ignored: tags.ignored,
        }
    }
}

#[derive(Default)]
struct Tags {
    /// By key in lower case.
    values: BTreeMap<String, Value>,
    ignored: Vec<String>,
}

impl Tags {
    /// A property takes precedence over a tag of the same name in a container.
    fn add(&mut self, properties: Map<String, Value>) {
        let mut contained = Vec::new();
        for (mut key, value) in properties {
            key.make_ascii_lowercase();
            match value {
                Value::Null => {}
                Value::String(text) if text.is_empty() => {}
                Value::Object(tags) if CONTAINERS.contains(&&*key) => contained.push(tags),
                Value::String(text) if CONTAINERS.contains(&&*key) => {
                    contained.push(serde_json::from_str(&text).unwrap_or_else(|_| hstore(&text)));
                }
                value => {
                    self.values.entry(key).or_insert(value);
                }
            }
        }
        contained.into_iter().for_each(|tags| self.add(tags));
    }

    /// The items of a list, or the single value.
    fn values(&self, key: &str) -> Vec<String> {
        let mut values = self.values.get(key).map(items).unwrap_or_default();
        // GeoPandas writes `nan` for a missing value in a column that it has converted to text.
        values.retain(|value| !["", "nan", "None"].contains(&value.as_str()));
        values
    }

    /// The values in lower case. OpenStreetMap separates several by semicolons.
    fn words(&self, key: &str) -> Vec<String> {
        self.values(key).iter().flat_map(|value| value.split(';')).map(|word| word.trim().to_lowercase()).collect()
    }

    /// The values that `parse` understands; the others are noted.
    fn parsed<T>(&mut self, key: &str, parse: fn(&str) -> Option<T>) -> Vec<T> {
        let mut values = Vec::new();
        for word in self.words(key) {
            match parse(&word) {
                Some(value) => values.push(value),
                None => self.ignored.push(format!("{key}={word}")),
            }
        }
        values
    }

    fn classes(&self) -> Vec<String> {
        let named = CLASS_KEYS.iter().map(|key| self.words(key)).find(|words| !words.is_empty());
        let numbered = |word: String| match whole_number(&word).and_then(|index: usize| NUMBERED_CLASSES.get(index)) {
            Some(class) => (*class).to_owned(),
            None => word,
        };
        named.unwrap_or_else(|| self.words("c").into_iter().map(numbered).collect())
    }

    fn direction(&mut self, classes: &[String]) -> Direction {
        let directions = self.parsed("oneway", direction);
        let is_roundabout = self.words("junction").iter().any(|word| word == "roundabout" || word == "circular");
        let is_implied = is_roundabout || classes.iter().any(|class| class == "motorway");
        match directions.iter().find(|direction| **direction != Direction::Both) {
            Some(direction) => *direction,
            None if directions.is_empty() && is_implied => Direction::Forward,
            None => Direction::Both,
        }
    }

    fn level(&mut self) -> i32 {
        let layer = self.parsed("layer", whole_number).into_iter().find(|layer| *layer != 0);
        let is_on_ground =
            |word: &String| ["no", "false", "f", "0", "0.0", "building_passage"].contains(&word.as_str());
        match layer {
            Some(layer) => layer,
            None if !self.words("bridge").iter().all(is_on_ground) => 1,
            None if !self.words("tunnel").iter().all(is_on_ground) => -1,
            None => 0,
        }
    }
}

/// The letters are those of Geofabrik: both, from the first point, and towards it.
fn direction(word: &str) -> Option<Direction> {
    match word.strip_suffix(".0").unwrap_or(word) {
        "no" | "false" | "0" | "b" | "reversible" | "alternating" => Some(Direction::Both),
        "yes" | "true" | "1" | "f" => Some(Direction::Forward),
        "-1" | "reverse" | "t" => Some(Direction::Backward),
        _ => None,
    }
}

fn speed_kmh(word: &str) -> Option<f64> {
    let (number, factor) = match word.strip_suffix("mph") {
        Some(number) => (number, KMH_PER_MPH),
        None => (word.strip_suffix("km/h").unwrap_or(word), 1.0),
    };
    let speed: f64 = number.trim().parse().ok()?;
    speed.is_finite().then(|| (speed * factor).round())
}

/// A column with missing values has decimals, as in `2.0`.
fn whole_number<T: std::str::FromStr>(word: &str) -> Option<T> {
    word.strip_suffix(".0").unwrap_or(word).parse().ok()
}

fn items(value: &Value) -> Vec<String> {
    match value {
        Value::Null | Value::Object(_) => Vec::new(),
        Value::Array(values) => values.iter().flat_map(items).collect(),
        Value::String(text) => list_in_text(text).unwrap_or_else(|| vec![text.trim().to_owned()]),
        Value::Bool(_) | Value::Number(_) => vec![value.to_string()],
    }
}

/// The items of a list that Python has written as `['a', 'b']`, or GDAL as `(2:a,b)`.
fn list_in_text(text: &str) -> Option<Vec<String>> {
    let unquoted = |list: &str| list.split(',').map(|item| item.trim().to_owned()).collect();
    if let Some(list) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return Some(if list.contains(['\'', '"']) { quoted(list) } else { unquoted(list) });
    }
    let (count, list) = text.strip_prefix('(')?.strip_suffix(')')?.split_once(':')?;
    count.parse::<u32>().is_ok().then(|| unquoted(list))
}

/// The tags of a text such as `"oneway"=>"yes","lanes"=>"2"`.
fn hstore(text: &str) -> Map<String, Value> {
    quoted(text).as_chunks().0.iter().map(|[key, value]| (key.clone(), Value::from(value.as_str()))).collect()
}

/// The texts between single or double quotes. A backslash escapes the next character.
fn quoted(text: &str) -> Vec<String> {
    let mut texts = Vec::new();
    let mut characters = text.chars();
    while let Some(quote) = characters.find(|character| matches!(character, '"' | '\'')) {
        let mut text = String::new();
        while let Some(character) = characters.next().filter(|character| *character != quote) {
            text.extend(if character == '\\' { characters.next() } else { Some(character) });
        }
        texts.push(text);
    }
    texts
}
