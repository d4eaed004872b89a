//! The samples of the measured files, whose columns keep their own names.
use std::path::Path;

use jiff::Timestamp;
use jiff::civil::DateTime;
use kvarter_conventions::time::DAY_S;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_simulator::recorded::{GARAGES, ParkingRow, TRAFFIC, TrafficRow, read, utc};
use kvarter_simulator::{LocalTime, ReplayError, parse_time};
use serde::Deserialize;

use super::Statistic;
use super::statistics::{self, Session};

pub(super) const BINS: &str = "uk_bin_collections.csv";
pub(super) const SESSIONS: &str = "no_ev_sessions.csv";
pub(super) const PRICES: &str = "dk_energy_hourly.csv";
pub(super) const WATER: &str = "it_water_flow_hourly.csv";
/// The bins' sensors report four fifths of the volume as full.
const FULL_SHARE: f64 = 0.8;

#[derive(Deserialize)]
struct BinRow {
    #[serde(deserialize_with = "parse_time")]
    collected_local: DateTime,
    site_id: String,
    fill_before_pct: Option<f64>,
}

#[derive(Deserialize)]
struct SessionRow {
    #[serde(deserialize_with = "parse_time")]
    plug_in_local: DateTime,
    energy_kwh: Option<f64>,
    duration_h: Option<f64>,
}

#[derive(Deserialize)]
struct PriceRow {
    #[serde(deserialize_with = "utc")]
    ts_utc: Timestamp,
    area: String,
    price_eur_mwh: f64,
}

#[derive(Deserialize)]
struct WaterRow {
    ts: String,
    flow_l_s: f64,
}

pub(super) fn traffic(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let rows = read::<TrafficRow>(dir, TRAFFIC)?;
    Ok(statistics::traffic(&rows.iter().map(|row| (row.report_id, row.ts_utc, row.vehicle_count)).collect::<Vec<_>>()))
}

/// The file's time has no zone, and is used as local time.
pub(super) fn garages(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let share = |row: ParkingRow| {
        // The reader assumes UTC, so its result has the local time.
        let hour = row.update_time.as_second().rem_euclid(DAY_S) as f64 / HOUR_S;
        (LocalTime::of(row.update_time).day_type, hour, row.vehicle_count / row.total_spaces.max(1.0))
    };
    Ok(statistics::garages(read(dir, GARAGES)?.into_iter().map(share)))
}

pub(super) fn bins(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let mut rows = read::<BinRow>(dir, BINS)?;
    rows.sort_by_key(|row| row.collected_local);
    let emptying = |row: BinRow| {
        let day = row.collected_local.duration_since(DateTime::ZERO).as_secs_f64() / DAY_S as f64;
        (row.site_id, day, row.fill_before_pct.map(|percent| percent / 100.0 * FULL_SHARE))
    };
    Ok(statistics::bins(rows.into_iter().map(emptying)))
}

pub(super) fn sessions(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let session = |row: SessionRow| {
        let SessionRow { plug_in_local, energy_kwh, duration_h } = row;
        Session { arrival_hour: plug_in_local.hour().into(), energy_kwh, duration_h }
    };
    Ok(statistics::sessions(&read(dir, SESSIONS)?.into_iter().map(session).collect::<Vec<_>>()))
}

pub(super) fn prices(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let rows = read::<PriceRow>(dir, PRICES)?.into_iter().filter(|row| row.area == "DK1");
    Ok(statistics::prices(rows.map(|row| (row.ts_utc, row.price_eur_mwh))))
}

pub(super) fn water(dir: &Path) -> Result<Vec<Statistic>, ReplayError> {
    let flow = |row: WaterRow| {
        // `2022-03-20T11:00:00+01:00`: the part before the offset is the local time.
        let local: DateTime = row.ts.get(..19)?.parse().ok()?;
        Some((local.hour().into(), row.flow_l_s))
    };
    Ok(statistics::water(read(dir, WATER)?.into_iter().filter_map(flow)))
}
