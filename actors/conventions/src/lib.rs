//! Conventions that nodes and clients share: the form of names and ids ([`DeviceName`], [`DeviceId`]), distances
//! between places ([`Point`]), the sun ([`Sun`], [`SolarDay`]), holidays ([`Country`], [`Calendar`]), names of units
//! ([`unit_symbol`]), pauses between retries ([`Backoff`]), the use that a [`counter`] shows or a file states
//! ([`stated_use`]), units of [`time`], the decoding of [`text`], and limits for connections.
//!
//! Pure functions of their arguments: the caller provides time and randomness.

pub mod addresses;
pub mod alarm;
mod article;
mod backoff;
mod bearer;
mod calendar;
pub mod citizens;
pub mod counter;
mod daylight;
mod device_id;
mod drill;
mod duration;
mod erased;
mod foreign_id;
pub mod health;
mod holder;
mod holidays;
mod merge;
mod name;
mod people;
mod place;
pub mod portal_store;
mod reference;
pub mod stated_use;
mod sun;
pub mod text;
pub mod time;
mod unit;
pub mod upgrade;

pub use article::one_of_kind;
pub use backoff::{Backoff, jittered};
pub use bearer::bearer_at;
pub use calendar::{Calendar, CalendarDate, OwnDays};
pub use daylight::{Crossing, Horizon, SolarDay};
pub use device_id::{DeviceId, MalformedDeviceId};
pub use drill::{
    DRILL_LABEL, InDistrict, asks_for_drills, drill_district_warning, is_drill_district, is_in_drill_district,
    without_drills,
};
pub use duration::{duration_text, parse_duration};
pub use erased::ErasedSpans;
pub use foreign_id::{
    DEV_EUI_LABEL, ID_LABEL, KNOWN_AS_LABEL, NAME_PART_BYTES_MAX, SENSOR_CHECK_PERIOD, TAG_LABEL, address_hash,
    ascii_letters, eui, name_part, sensor_id, sensor_key, stated_sensor_id,
};
pub use holder::{Holder, HolderKind, SCHEDULE_PREFIX};
pub use holidays::Country;
pub use merge::district_before_merges;
pub use name::{
    CommandId, CommandName, DeviceName, DistrictName, FORMER_NAMES_MAX, HOPS_MAX, MalformedName, district_of,
    district_of_short, last_part, short,
};
pub use people::{NOT_PERSONAL_LABEL, is_about_people};
pub use place::Point;
pub use sun::Sun;
pub use text::plain_pem;
pub use unit::{DKK_PER_EUR, unit_code, unit_symbol, unit_symbols};

/// Maximum number of gateway streams that a client puts on one connection.
pub const STREAMS_PER_CONNECTION: u32 = 10;
/// HTTP/2 flow control: bytes that each side can send on a stream before the other confirms them. With the default of
/// 64 KiB, feeds would wait for round trips.
pub const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// The label of a follower or a comment that says whether it is from the author of its report: `true` or `false`.
pub const AUTHOR_LABEL: &str = "author";
