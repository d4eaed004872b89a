//! The rows of recorded files. The names of files and columns from the city's publication are accepted too.
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};

use super::ReplayError;

pub const TRAFFIC: &str = "aarhus_traffic_5min.csv";
pub(crate) const SEGMENTS: &str = "aarhus_traffic_sensors.csv";
pub const GARAGES: &str = "aarhus_parking.csv";

/// Prefix of the traffic files that the city publishes, one for each segment: `trafficData158324.csv`.
const TRAFFIC_PUBLISHED: &str = "trafficData";
const SEGMENTS_PUBLISHED: &str = "trafficMetaData.csv";

/// Five minutes of one road segment.
#[derive(Clone, Debug, Deserialize)]
pub struct TrafficRow {
    #[serde(deserialize_with = "utc", alias = "TIMESTAMP")]
    pub ts_utc: Timestamp,
    #[serde(alias = "REPORT_ID")]
    pub report_id: u64,
    /// Bluetooth matches: a sample of the vehicles.
    #[serde(alias = "vehicleCount")]
    pub vehicle_count: f64,
    #[serde(alias = "avgSpeed")]
    pub avg_speed_kmh: f64,
    #[serde(alias = "medianMeasuredTime")]
    pub median_travel_s: f64,
}

/// A road segment. Other columns of the file are not used.
#[derive(Debug, Deserialize)]
pub(crate) struct SegmentRow {
    #[serde(alias = "REPORT_ID")]
    pub(crate) report_id: u64,
    #[serde(alias = "POINT_1_LAT")]
    pub(crate) lat1: f64,
    #[serde(alias = "POINT_1_LNG")]
    pub(crate) lon1: f64,
    #[serde(alias = "POINT_2_LAT")]
    pub(crate) lat2: f64,
    #[serde(alias = "POINT_2_LNG")]
    pub(crate) lon2: f64,
    #[serde(alias = "DISTANCE_IN_METERS")]
    pub(crate) distance_m: f64,
    #[serde(alias = "ROAD_TYPE")]
    pub(crate) road_type: String,
    /// Empty for some segments, like the postal code.
    #[serde(alias = "POINT_1_STREET")]
    pub(crate) street1: String,
    #[serde(alias = "POINT_1_POSTAL_CODE")]
    pub(crate) postal_code: String,
}

/// A garage at one moment. Some rows have more vehicles than spaces, and are played unchanged.
#[derive(Debug, Deserialize)]
pub struct ParkingRow {
    #[serde(deserialize_with = "utc", alias = "updatetime")]
    pub update_time: Timestamp,
    #[serde(alias = "garagecode")]
    pub garage_code: String,
    #[serde(alias = "vehiclecount")]
    pub vehicle_count: f64,
    #[serde(alias = "totalspaces")]
    pub total_spaces: f64,
}

/// The traffic of all segments; sorted by time if each segment has its own file.
pub(crate) fn read_traffic(dir: &Path) -> Result<Vec<TrafficRow>, ReplayError> {
    let published = published_traffic(dir);
    if dir.join(TRAFFIC).exists() || published.is_empty() {
        return read(dir, TRAFFIC);
    }
    let files = published.iter().map(|name| read(dir, name)).collect::<Result<Vec<Vec<TrafficRow>>, _>>()?;
    let mut rows = files.concat();
    rows.sort_by_key(|row| row.ts_utc);
    Ok(rows)
}

/// Names of the published files, sorted.
fn published_traffic(dir: &Path) -> BTreeSet<String> {
    let names = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let names = names.filter_map(|file| file.file_name().into_string().ok());
    names.filter(|name| name.starts_with(TRAFFIC_PUBLISHED) && name.ends_with(".csv")).collect()
}

pub(crate) fn read_segments(dir: &Path) -> Result<Vec<SegmentRow>, ReplayError> {
    let name = if dir.join(SEGMENTS).exists() || !dir.join(SEGMENTS_PUBLISHED).exists() {
        SEGMENTS
    } else {
        SEGMENTS_PUBLISHED
    };
    read(dir, name)
}

/// All rows of a file with a header line.
pub fn read<Row: DeserializeOwned>(dir: &Path, name: &str) -> Result<Vec<Row>, ReplayError> {
    let file = dir.join(name);
    let rows = csv::Reader::from_path(&file).and_then(|mut reader| reader.deserialize().collect());
    rows.map_err(|source| ReplayError::Unreadable { file, source })
}

/// A time in RFC 3339, or a date and time without zone, which is assumed to be UTC.
pub fn utc<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Timestamp, D::Error> {
    let text = Cow::<str>::deserialize(deserializer)?;
    let zoneless = || text.parse::<DateTime>()?.to_zoned_datetime(TimeZone::UTC);
    match text.parse() {
        Ok(moment) => Ok(moment),
        Err(_) => zoneless().map(|zoned| zoned.timestamp()).map_err(D::Error::custom),
    }
}
