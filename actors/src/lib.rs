//! The city: twins, commands, pure decide and apply, and the actors that run devices and services.
//!
//! Start at [`City::start`] for the running city. The pure core consists of [`Decider`] (requests to facts),
//! [`ShardState`] (facts to twins) and [`Reader`] (reads of twins). Deliberately not here: kinds, Raft, disks, sockets, the
//! public API, and the control logic of services.

// The test harness in `tests/city` refers to this crate by name, and is also used by unit tests.
#[cfg(test)]
extern crate self as kvarter_actors;

mod alarms;
pub mod kind_changes;
mod migration;
mod records;
pub mod recovery;
pub mod replay;
mod runtime;
mod scheduler;
mod service;
mod twins;

pub use alarms::conditions::{CountsByName, TownHealth};
pub use jiff::tz::TimeZone;
pub use kvarter_control::kinds::alarm::text as alarm_text;
pub use kvarter_control::{
    Class, Definition, Input, Mode, Plausibility, TEXT_BYTES_MAX, Value, ValueRef, completeness_of,
};
pub use kvarter_model::kind::READINGS_HEARD;
pub use kvarter_model::labels::is_impersonal;
pub use kvarter_model::message::{FormulaDocument, FormulaUser, NamedDevice, NeededPermission};
pub use kvarter_model::migration::former_defaults;
pub use kvarter_model::{
    Attribute, AttributeNumber, CITY, Catalog, CheckedValue, CommandKind, DEVICE_SETTINGS, DeviceSetting,
    DeviceSettings, DocumentError, INACTIVE, Kind, KindError, LABEL_KEY_BYTES_MAX, LABEL_VALUE_BYTES_MAX, LABELS_MAX,
    LabelLimits, REPLACED, SettingFormat, SettingStorage, Summary, TEXTS_BYTES_MAX, TITLE_BYTES_MAX, Title, ValueError,
    ValueType, YamlError, check_labels, erasures, formula, metering, parse_playbook, town, version,
};
use kvarter_model::{catalog, kind};
pub use records::rules::check_may_schedule;
pub use runtime::city::{
    CallContext, City, CityConfig, CityFeed, DeviceActorCounters, FeedBounds, FeedEntry, Forwarding, PeerService,
    StreamDelivery, StreamMailbox, Writes,
};
pub use runtime::shard::{CommandEnd, ProposalEnd, ProposalOutcome};
pub use runtime::supervision::{ActorState, ActorStatus};
pub use scheduler::{is_trusted_by_schedules, sensor_of};
pub use service::failed_step;
pub use twins::apply::ordinals;
pub use twins::authorization::formulas::{check_may_change_user, may_read_inputs, may_read_result, scope_of};
pub use twins::authorization::{check_may_register, connector_denial, may_read_new_connector};
pub use twins::criticality::Criticality;
pub use twins::decide::{
    COMMAND_TIMEOUT_DEFAULT, COMMAND_TIMEOUT_MAX, COMMAND_TIMEOUT_MIN, Decider, Decision, Effect, KEPT_NAMED_MAX,
    Limits, STEP_PARTS_MAX, check_command, check_hold, check_vendor_command, is_panic_reported,
};
pub use twins::description::Description;
pub use twins::explainer::{Explained, Explainer, Holding, Origin, Standing};
pub use twins::id::{ConnectionNumber, DeviceNumber, Epoch, StreamId};
pub use twins::identity::{Bearers, district_at, label_digest, label_digests, may_read_device, stable_name};
pub use twins::priority::Priority;
pub use twins::read::Reader;
pub use twins::reading::{PART_BYTES_MAX, READING_BYTES, Reading, ReadingMark, UNCERTAIN_OFFSET};
pub use twins::state::{
    CommandState, DesiredValue, ReportedValue, SERVICE_STATE_BYTES_MAX, ServiceRecord, ShardCounters, ShardState,
    Stream, TwinRef, TwinValue,
};
pub use twins::station::{REFERENCE_LABELS, STATION_DISTANCE_MAX_M};

/// Generated types of `kvarter.city.v1`: facts, requests and pages.
#[allow(unreachable_pub, clippy::all, reason = "generated code")]
pub mod message {
    pub use kvarter_control::message::{Point, Value, value};

    include!(concat!(env!("OUT_DIR"), "/kvarter.city.v1.rs"));
}

/// Key of the stored cluster-wide document that defines which devices keep summaries of their history. It is created
/// automatically only for a new installation.
pub const SUMMARY_POLICY: &str = "summary-policy";
/// Key of an empty document that only a new installation gets. The roles in its nodes' settings cover devices about
/// people only if they say so. In an older installation they always do, since an upgrade cannot change those settings.
pub const SETTINGS_OMIT_PEOPLE: &str = "access/settings-omit-people";
