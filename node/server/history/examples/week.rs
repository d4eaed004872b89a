//! Writes the readings of some devices, one each minute of a week, and measures size, writing and search.
//!
//! `cargo run --release -p kvarter-history --example week -- 10000`

#![expect(clippy::print_stdout, reason = "its only output")]

use std::time::{Duration, Instant};

use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{DAY_MINUTES, MINUTE_US};
use kvarter_history::{Aggregation, Draft, Query, Search, SegmentStore, Series, Value};

const MINUTES: i64 = 7 * DAY_MINUTES;
const ROWS_MAX: usize = 500_000;
const SEARCHES: u32 = 20;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let devices: u32 = std::env::args().nth(1).map_or(Ok(1_000), |text| text.parse())?;
    let dir = std::env::temp_dir().join(format!("kvarter-week-{}", std::process::id()));
    let mut store = SegmentStore::open(&dir)?;
    let (mut draft, mut writing) = (Draft::after(0), Duration::ZERO);
    let names: Vec<_> = (0..devices).map(|device| format!("district-{}/lamp-{device}", device % 20)).collect();
    for minute in 0..MINUTES {
        let time_us = minute * MINUTE_US;
        // Pass a constant time, so that a file ends after half a million rows instead of after each hour.
        if draft.is_full(0, ROWS_MAX) || minute == MINUTES - 1 {
            let began = Instant::now();
            store.add(&draft)?;
            (writing, draft) = (writing + began.elapsed(), Draft::after(draft.last()));
        }
        for (device, name) in (0..devices).zip(&names) {
            // Real ids are hashes, so these must not compress either.
            let id = DeviceId::from_message(u64::from(device + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
            let names = Series { device: name, attribute: "activePower" };
            let series = draft.series(device, 1, || Some((names, id))).ok_or("a series without names")?;
            // Simulate a lamp's power measurement: watts with one decimal, and some noise.
            let noise = (minute.unsigned_abs() * 7_919 + u64::from(device) * 104_729) % 37;
            let value = Value::Number(f64::from(device % 60) + noise as f64 / 10.0);
            draft.push_reading(series, time_us + i64::from(device % 60_000) * 1_000, &value, false);
        }
        draft.reach(draft.last() + 1, 0);
    }
    let millions = f64::from(devices) * MINUTES as f64 / 1e6;
    println!("{millions:.1} million readings in {} files", store.names().len());
    println!("{:.2} MB for a million readings", store.bytes() as f64 / millions / 1e6);
    println!("{:.2} µs to write a reading", writing.as_secs_f64() / millions);
    let mut times: Vec<Duration> = Vec::new();
    for search in 0..SEARCHES {
        let series = Series { device: &names[(search * 7_919 % devices) as usize], attribute: "activePower" };
        let until_us = MINUTES * MINUTE_US;
        let query = Query {
            from_us: 0,
            until_us,
            now_us: until_us,
            points_max: 500,
            aggregation: Aggregation::Mean,
            minimum: None,
            maximum: None,
            stale_after_us: None,
        };
        let began = Instant::now();
        let found = Search::new(&store, draft.find(series), series, &|| false).summarize(query)?;
        times.push(began.elapsed());
        assert_eq!(found.points.len(), 500);
    }
    times.sort();
    println!("{:.0} ms to find one device's week in 500 points", times[times.len() / 2].as_secs_f64() * 1e3);
    Ok(std::fs::remove_dir_all(dir)?)
}
