//! The city from its devices' view: simulated from a seed or replayed from files, and played into a cluster through the
//! public API.
//!
//! Start at [`World`] for the simulation, at [`Player`] for playing it. `causes` has the influences on the city, `streets`
//! its network of streets, `city` its plan and the state of its devices, `measure` the values that each kind reports,
//! `replay` a recorded city. Nothing here knows the inside of a node. The cluster is measured in `kvarter-bench`, not
//! here.
mod causes;
mod city;
mod clock;
mod device;
mod draw;
mod enroll;
mod latency;
mod limits;
mod measure;
mod modbus_pump;
mod order;
mod player;
mod record;
mod replay;
mod signal;
mod streets;
mod world;

pub use causes::calendar::{DayType, LocalTime, midnight};
pub use causes::electricity_price;
pub use city::buses::BusArrival;
pub use city::charging::ChargingMetrics;
pub use city::fault_profile::{FaultProfile, Obedience};
pub use city::faults::Fault;
pub use city::fleet::{FleetMetrics, FleetVehicle, Job};
pub use city::light::{LightMet, LightMetrics};
pub use city::preset::Preset;
pub use city::scenario::Scenario;
pub use city::traffic::LaneQueue;
pub use city::utilities::UtilityMetrics;
pub use clock::{WorldClock, parse_time, town_start, wall_clock};
pub use device::DeviceIndex;
pub use draw::{Draw, mixed};
pub use enroll::{EnrollError, open_attached, register, register_each};
pub use latency::{Latencies, LatencySummary};
pub use limits::limits_of;
pub use modbus_pump::{ModbusPump, ModbusReply, PumpOrder};
pub use order::{Argument, LEVEL_ARGUMENT, SET_LEVEL};
pub use player::{
    Pace, Past, PlayEnded, PlayError, PlayOptions, PlayReport, PlayStatus, Player, RecordPublisher, Speed, Steps,
};
pub use record::setting;
pub use replay::bins::{RecordedBins, RecordedBinsError};
pub use replay::{FileTally, ReplayError, ReplaySpan, files as recorded};
pub use signal::{Shape, Signal, SimulatedKind, TimedReading, Value};
pub use streets::{LoadedStreets, RoadClass, StreetMap, StreetMapError, StreetMetrics};
pub use world::{CityOptions, SampleTown, SimulatedBin, WatchedPart, World};
