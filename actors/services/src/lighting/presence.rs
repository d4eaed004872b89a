//! Whether people, cyclists or vehicles are near a lamp, by the presence sensors around it.

use std::time::Duration;

use kvarter_control::kinds::lighting::text;
use kvarter_control::kinds::{PresenceSensor, lighting};
use kvarter_control::{Scope, Time, Twin, stored_times};
use kvarter_conventions::Point;
use prost::Message;

use super::Lighting;
use super::nearby::Nearby;

/// A sensor whose value has not changed for this long is stuck: somebody passes a lit path every day.
const UNCHANGED_MAX: Duration = Duration::from_hours(24);

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Detections {
    /// `None` before the first reading.
    #[prost(bool, optional, tag = "1")]
    is_present: Option<bool>,
    /// Since when it has that value, microseconds since 1970.
    #[prost(sint64, tag = "2")]
    changed_us: i64,
}

stored_times!(Detections { changed_us: restart });

/// In the order of the light that it needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Presence {
    Nobody,
    Somebody,
    Unknown,
}

/// The presence sensors of a district, with their names.
pub(super) struct Paths<'a> {
    sensors: Nearby<(Presence, &'a str)>,
    range_m: f64,
    pub(super) hold_minutes: f64,
}

impl Detections {
    pub(super) fn observe(&mut self, is_present: bool, observed: Time) {
        if self.is_present != Some(is_present) {
            *self = Self { is_present: Some(is_present), changed_us: observed.0 };
        }
    }
}

impl<'a> Paths<'a> {
    pub(super) fn read(scope: &mut Scope<'a, Lighting>) -> Self {
        let hold_minutes = scope.setting(lighting::PRESENCE_HOLD).unwrap_or_default();
        let mut sensors = Vec::new();
        for sensor in scope.twins::<PresenceSensor>() {
            match sensor.place() {
                Some(place) => sensors.push((place, (presence(scope, sensor, hold_minutes), sensor.name()))),
                None => scope.fall_back(sensor, text::SENSOR_WITHOUT_LOCATION),
            }
        }
        let range_m = scope.setting(lighting::PRESENCE_RANGE).unwrap_or_default();
        Self { sensors: sensors.into_iter().collect(), range_m, hold_minutes }
    }

    pub(super) fn has_sensors(&self) -> bool {
        !self.sensors.is_empty()
    }

    /// The sensor within range that needs most light.
    pub(super) fn near(&self, lamp: Point) -> Option<(Presence, &'a str)> {
        self.sensors.within(lamp, self.range_m).map(|(_, sensor)| sensor).max()
    }
}

/// Names a sensor that is stuck or has never reported. The hold time also follows a sensor's first reading, since
/// nothing is known of the time before.
fn presence(scope: &mut Scope<'_, Lighting>, sensor: Twin<'_, PresenceSensor>, hold_minutes: f64) -> Presence {
    let Some(detections) = scope.item(sensor).and_then(|item| item.detections) else {
        scope.fall_back(sensor, text::NO_PRESENCE_YET);
        return Presence::Unknown;
    };
    let Some(is_present) = sensor.presence() else { return Presence::Unknown };
    let unchanged = scope.now.since(Time(detections.changed_us));
    if unchanged >= UNCHANGED_MAX {
        scope.fall_back(sensor, text::PRESENCE_STUCK);
        return Presence::Unknown;
    }
    if is_present || unchanged.as_secs_f64() < 60.0 * hold_minutes { Presence::Somebody } else { Presence::Nobody }
}
