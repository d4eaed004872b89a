//! Reads the streets of a GeoJSON file. Only lines are kept in memory, and of their properties only the known ones.

use std::fs::File;
use std::io::{BufReader, Read};
use std::ops::Range;
use std::path::{Path, PathBuf};

use kvarter_conventions::text::Encoding;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::tags::{Direction, LineTags};
use super::{Origin, Position, StreetClass, StreetSummary, StreetTags, Way};
use crate::{Crs, CrsError};

/// Denmark, in degrees. With latitude and longitude swapped, this is open sea.
const DANISH_LATITUDES: Range<f64> = 54.55..58.0;
const DANISH_LONGITUDES: Range<f64> = 8.0..15.3;

/// How to read a file.
#[derive(Clone, Debug, Default)]
pub struct StreetOptions {
    /// Replaces the file's member `crs`. Without either, coordinates are degrees.
    pub crs: Option<Crs>,
    /// Values of `highway` that are read besides those of public streets, such as `service`.
    pub included: Vec<String>,
    /// The class of lines that have none. Without it, they are left out.
    pub default_class: Option<StreetClass>,
}

#[derive(Debug, thiserror::Error)]
#[error("{}: {cause}", file.display())]
pub struct StreetFileError {
    file: PathBuf,
    cause: Cause,
}

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error("cannot be read: {0}")]
    Unreadable(#[from] std::io::Error),
    #[error("{0}. Export the streets again as GeoJSON in UTF-8, for example with `ogr2ogr -f GeoJSON`")]
    Malformed(#[from] serde_json::Error),
    #[error("is not GeoJSON, since it has no `features`. Export the streets as GeoJSON")]
    NoFeatures,
    #[error("its member `crs` is not understood: {0}. Convert the file to WGS84 (`ogr2ogr -t_srs EPSG:4326`)")]
    UnknownCrs(String),
    #[error(
        "has no streets among {features} features{left_out}. Streets are lines with a class in `highway` or `fclass`, as \
         in OpenStreetMap; `kvarter import streets` takes other lines with --default-class or --include"
    )]
    NoStreets { features: usize, left_out: String },
    #[error("feature {feature}: {coordinates:?} {problem}")]
    Misplaced { feature: usize, coordinates: [f64; 2], problem: PlaceError },
}

#[derive(Debug, thiserror::Error)]
enum PlaceError {
    #[error(
        "is not in degrees: name the projection, as in `kvarter import streets --crs EPSG:25832`, or convert the file to \
         WGS84 (`ogr2ogr -t_srs EPSG:4326`)"
    )]
    NotDegrees,
    #[error(
        "is latitude before longitude; GeoJSON has longitude first. QGIS has the tool \"Swap X and Y coordinates\""
    )]
    Swapped,
    #[error("seems to be in degrees, not in {0}: use `--crs EPSG:4326`")]
    AlreadyDegrees(String),
    #[error("cannot be converted, since {0}")]
    NotConverted(#[from] CrsError),
}

/// The streets of a file, before they are cut at their crossings.
pub struct StreetFile {
    pub(super) streets: Vec<StreetTags>,
    pub(super) ways: Vec<Way>,
    pub(super) summary: StreetSummary,
}

/// A feature collection, or one of a sequence of features.
#[derive(Deserialize)]
#[serde(expecting = "a GeoJSON FeatureCollection")]
struct Document {
    crs: Option<Value>,
    features: Option<Vec<Feature>>,
    properties: Option<Value>,
    geometry: Option<Value>,
}

#[derive(Deserialize)]
#[serde(expecting = "a GeoJSON Feature")]
struct RawFeature {
    properties: Option<Value>,
    geometry: Option<Value>,
}

#[derive(Deserialize)]
#[serde(try_from = "RawFeature")]
enum Feature {
    Lines(Box<LineTags>, Vec<Vec<[f64; 2]>>),
    Other,
}

impl StreetFile {
    /// Reads the `LineString`s and `MultiLineString`s of a file. Fails unless there is a street among them.
    pub fn read(file: &Path, options: &StreetOptions) -> Result<Self, StreetFileError> {
        let read = || Self::parse(File::open(file)?, options);
        read().map_err(|cause| StreetFileError { file: file.to_owned(), cause })
    }

    fn parse(reader: impl Read, options: &StreetOptions) -> Result<Self, Cause> {
        let (features, named_crs) = features(reader)?;
        let crs = match (&options.crs, named_crs) {
            (Some(crs), _) => crs.clone(),
            (None, Some(member)) => crs_of(&member)?,
            (None, None) => Crs::WGS84,
        };
        let summary = StreetSummary { features: features.len(), crs: crs.to_string(), ..StreetSummary::default() };
        let mut file = Self { streets: Vec::new(), ways: Vec::new(), summary };
        for (number, feature) in (1..).zip(features) {
            let Feature::Lines(tags, lines) = feature else {
                file.summary.leave_out("not a line");
                continue;
            };
            let Some(class) = class(&tags.classes, options) else {
                file.summary.leave_out(tags.classes.first().map_or("no class", String::as_str));
                continue;
            };
            let place = |coordinates: &[f64; 2]| {
                let misplaced = |problem| Cause::Misplaced { feature: number, coordinates: *coordinates, problem };
                position(*coordinates, &crs).map_err(misplaced)
            };
            let lines = lines.iter().map(|line| line.iter().map(place).collect()).collect::<Result<_, _>>()?;
            file.add(class, *tags, lines);
        }
        if file.ways.is_empty() {
            let left_out = file.summary.left_out_text().map(|text| format!(" ({text})")).unwrap_or_default();
            return Err(Cause::NoStreets { features: file.summary.features, left_out });
        }
        Ok(file)
    }

    fn add(&mut self, class: StreetClass, tags: LineTags, mut lines: Vec<Vec<Position>>) {
        lines.iter_mut().for_each(Vec::dedup);
        lines.retain(|line| line.len() > 1);
        if lines.is_empty() {
            return self.summary.leave_out("no length");
        }
        let origin = Origin::File { street: self.streets.len(), is_one_way: tags.direction != Direction::Both };
        for mut line in lines {
            if tags.direction == Direction::Backward {
                line.reverse();
            }
            self.ways.push(Way { line, level: tags.level, origin });
        }
        self.summary.streets += 1;
        self.summary.has_classes |= !tags.classes.is_empty();
        tags.ignored.into_iter().for_each(|tag| self.summary.ignore(tag));
        self.streets.push(StreetTags { class, name: tags.name, speed_kmh: tags.speed_kmh, lanes: tags.lanes });
    }
}

/// All features, and the member `crs`.
fn features(reader: impl Read) -> Result<(Vec<Feature>, Option<Value>), Cause> {
    let decoded = Encoding::default().reader(BufReader::new(reader));
    let mut features = None;
    let mut crs = None;
    for document in serde_json::Deserializer::from_reader(BufReader::new(decoded)).into_iter() {
        let document: Document = document.map_err(|error| match error.is_io() {
            true => Cause::Unreadable(error.into()),
            false => Cause::Malformed(error),
        })?;
        crs = crs.or(document.crs);
        let features: &mut Vec<_> = features.get_or_insert_default();
        match document.features {
            Some(collection) => features.extend(collection),
            None if document.geometry.is_none() && features.is_empty() => return Err(Cause::NoFeatures),
            None => {
                let feature = RawFeature { properties: document.properties, geometry: document.geometry };
                let numbered = |cause| serde::de::Error::custom(format!("feature {}: {cause}", features.len() + 1));
                let feature = feature.try_into().map_err(numbered).map_err(Cause::Malformed)?;
                features.push(feature);
            }
        }
    }
    Ok((features.ok_or(Cause::NoFeatures)?, crs))
}

fn crs_of(member: &Value) -> Result<Crs, Cause> {
    let name = match (&member["properties"]["name"], &member["properties"]["code"]) {
        (Value::String(name), _) => name.clone(),
        (_, Value::Number(code)) => code.to_string(),
        _ => return Err(Cause::UnknownCrs(member.to_string())),
    };
    name.parse::<Crs>().map_err(|error| Cause::UnknownCrs(error.to_string()))
}

/// The highest of a line's classes; `None` if it is not a street.
fn class(classes: &[String], options: &StreetOptions) -> Option<StreetClass> {
    if classes.is_empty() {
        return options.default_class;
    }
    let included = |class: &str| options.included.iter().any(|other| other.eq_ignore_ascii_case(class));
    let class = |class: &String| StreetClass::of_highway(class).or(included(class).then_some(StreetClass::Service));
    classes.iter().filter_map(class).min()
}

fn position([x, y]: [f64; 2], crs: &Crs) -> Result<Position, PlaceError> {
    let (longitude, latitude) = if *crs == Crs::WGS84 { (x, y) } else { crs.to_degrees(x, y)? };
    let is_projected = (longitude - x).abs() + (latitude - y).abs() > 1.0;
    if is_projected && Position::from_degrees(x, y).is_some() {
        return Err(PlaceError::AlreadyDegrees(crs.to_string()));
    }
    let is_swapped_denmark = DANISH_LATITUDES.contains(&longitude) && DANISH_LONGITUDES.contains(&latitude);
    match Position::from_degrees(longitude, latitude) {
        Some(position) if !is_swapped_denmark => Ok(position),
        _ if Position::from_degrees(latitude, longitude).is_some() => Err(PlaceError::Swapped),
        _ => Err(PlaceError::NotDegrees),
    }
}

impl TryFrom<RawFeature> for Feature {
    type Error = &'static str;

    fn try_from(feature: RawFeature) -> Result<Self, Self::Error> {
        let geometry = feature.geometry.unwrap_or_default();
        let lines = lines(&geometry).ok_or("the coordinates of a line are not pairs of numbers")?;
        if lines.is_empty() {
            return Ok(Self::Other);
        }
        let properties = if let Some(Value::Object(properties)) = feature.properties { properties } else { Map::new() };
        Ok(Self::Lines(Box::new(LineTags::read(properties)), lines))
    }
}

/// The lines of a geometry, without heights; `None` if their coordinates are malformed.
fn lines(geometry: &Value) -> Option<Vec<Vec<[f64; 2]>>> {
    let pair = |position: &Value| Some([position[0].as_f64()?, position[1].as_f64()?]);
    let line = |line: &Value| line.as_array()?.iter().map(pair).collect::<Option<Vec<_>>>();
    match geometry["type"].as_str() {
        Some("LineString") => Some(vec![line(&geometry["coordinates"])?]),
        Some("MultiLineString") => geometry["coordinates"].as_array()?.iter().map(line).collect(),
        Some("GeometryCollection") => {
            let members: Option<Vec<_>> = geometry["geometries"].as_array()?.iter().map(lines).collect();
            Some(members?.concat())
        }
        _ => Some(Vec::new()),
    }
}
