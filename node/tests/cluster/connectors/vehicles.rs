//! The peer of the connector for GTFS-Realtime: an operator's feed of vehicle positions.
//!
//! A message is a position whose odometer has its number. It counts as acknowledged once it has been fetched, and stays
//! in the feed until the next flow.
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kvarter_cluster::Ports;
use prost::encoding::{bytes, double, float, int64};

use super::case::DISTRICT;
use super::peer::{Flaw, Peer};
use super::site::Site;
use crate::test_harness::ProcessCluster;

pub(super) const NAME: &str = "gtfs-rt";
const BUSES: u32 = 8;
/// Above the size limit of a feed.
const OVERSIZED_BYTES: usize = (16 << 20) + 1;

/// A trip each hour of each day.
const TIMETABLE: [(&str, &str); 7] = [
    ("agency", "agency_name,agency_timezone\nBuses,Europe/Copenhagen"),
    ("routes", "route_id,route_short_name,route_type\nr,1,3"),
    ("stops", "stop_id,stop_name,stop_lat,stop_lon\na,A,56.15,10.2\nb,B,56.16,10.2"),
    ("trips", "route_id,service_id,trip_id\nr,s,t"),
    (
        "stop_times",
        "trip_id,arrival_time,departure_time,stop_id,stop_sequence\nt,0:00:00,0:00:00,a,1\nt,0:05:00,0:05:00,b,2",
    ),
    ("frequencies", "trip_id,start_time,end_time,headway_secs\nt,0:00:00,24:00:00,3600"),
    (
        "calendar",
        "service_id,monday,tuesday,wednesday,thursday,friday,saturday,sunday,start_date,end_date\n\
         s,1,1,1,1,1,1,1,20200101,29991231",
    ),
];

pub(super) struct Vehicles {
    site: Site,
    timetable: PathBuf,
    /// By bus, the number and the time of its position.
    positions: RefCell<BTreeMap<String, (u32, i64)>>,
}

impl Vehicles {
    pub(super) async fn new(dir: &Path) -> Self {
        Self { site: Site::new("/positions").await, timetable: dir.join("gtfs"), positions: RefCell::default() }
    }

    /// Replaces the position of a bus, and returns whether that has been fetched.
    fn offer(&self, bus: &str, number: u32) -> bool {
        let now_s = Ports::system().clock.now().0 / 1_000_000;
        let mut positions = self.positions.borrow_mut();
        let (last, at_s) = positions.entry(bus.to_owned()).or_insert((number, now_s));
        if *last != number {
            *last = number;
            *at_s = now_s.max(*at_s + 1);
        }
        self.site.offer(feed(positions.iter().map(|(bus, (number, at_s))| entity(bus, *number, *at_s))))
    }
}

/// A text or a message as the field `tag`.
fn field(tag: u32, content: impl Into<Vec<u8>>) -> Vec<u8> {
    let mut encoded = Vec::new();
    bytes::encode(tag, &content.into(), &mut encoded);
    encoded
}

fn feed(entities: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    field(1, field(1, "2.0")).into_iter().chain(entities.into_iter().flat_map(|entity| field(2, entity))).collect()
}

/// With more values than a node remembers of a device, so that the connector itself has to recognise a repeat.
fn entity(bus: &str, number: u32, at_s: i64) -> Vec<u8> {
    let mut position = Vec::new();
    for (tag, value) in [(1, 56.155), (2, 10.2), (3, 1.0), (5, 8.0)] {
        float::encode(tag, &value, &mut position);
    }
    double::encode(4, &(f64::from(number) * 1e3), &mut position);
    let mut vehicle = [field(1, field(1, "t")), field(2, position), field(8, field(1, bus))].concat();
    int64::encode(5, &at_s, &mut vehicle);
    [field(1, bus), field(4, vehicle)].concat()
}

#[tonic::async_trait(?Send)]
impl Peer for Vehicles {
    fn arguments(&self) -> Vec<String> {
        let url = format!("http://{}/positions", self.site.address);
        ["gtfs-realtime", "--url", &url, "--poll-every", "1"].map(str::to_owned).into()
    }

    async fn set_up(&self, cluster: &ProcessCluster) {
        std::fs::create_dir_all(&self.timetable).unwrap();
        for (name, rows) in TIMETABLE {
            std::fs::write(self.timetable.join(format!("{name}.txt")), rows).unwrap();
        }
        cluster.command(&["import", "gtfs", self.timetable.to_str().unwrap(), "--district", DISTRICT]).await;
        let grant = format!("role grant reader client:{NAME} --district {DISTRICT} --kind timetable --kind bus_stop");
        cluster.command(&Vec::from_iter(grant.split(' '))).await;
        self.site.offer(feed([]));
    }

    async fn send(&self, number: u32) -> bool {
        self.offer(&(number % BUSES).to_string(), number)
    }

    async fn send_from(&self, id: &str, value: u8) {
        self.offer(id, value.into());
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (answer, reason) = match flaw {
            Flaw::NotJson => (b"<html>".to_vec(), "instead of Protocol Buffers"),
            Flaw::Oversized => (vec![0; OVERSIZED_BYTES], "the answer has more than"),
            Flaw::WrongType => (feed([field(4, field(5, "noon"))]), "invalid wire type"),
            Flaw::UnknownFields => (feed([field(3, "")]), "only trip updates"),
        };
        self.site.offer(answer);
        reason
    }

    async fn stop(&self) {
        self.site.stop().await;
    }

    async fn start(&self) {
        self.site.start();
    }

    fn flow_length(&self) -> u32 {
        BUSES
    }

    fn kind(&self) -> &'static str {
        "bus"
    }

    fn device_name(&self, id: &str) -> String {
        format!("bus-{id}")
    }

    fn attribute(&self) -> &'static str {
        "mileageFromOdometer"
    }
}
