//! The trait that all services implement.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_conventions::Calendar;
use prost::Message;

use crate::guard::relative_name;
use crate::weekly::WeeklyProfile;
use crate::{
    Attribute, AttributeKey, Correction, DeviceKey, Kind, LocalDays, Lookups, Numeric, Scope, Switch, Time,
    TrialDesign, Type, Typical, ValueRef,
};

/// Largest stored state of an instance, without its items. A step with more fails.
pub const STATE_BYTES_MAX: usize = 512 * 1024;

/// A control loop. The value itself is its stored state, which is committed together with its decisions, so that each
/// reading and each period counts once even after a crash.
pub trait Service: Message + Default + Send + 'static {
    /// Its kind, which declares its inputs, settings and metrics.
    type Kind: Kind;

    /// Its stored state about one device; `()` if it has none. Only services of a district store items.
    type Item: Message + Default + Send + 'static;

    const REACH: Reach = Reach::District;

    /// Time between two calls of [`Service::decide`].
    const PERIOD: Duration = Duration::from_secs(60);

    /// It runs where there are twins of one of these kinds.
    const RUNS_WITH: &'static [&'static str];

    /// Other kinds whose twins it sees, beside those of its inputs. It sees no closed records of these.
    const ALSO_SEES: &'static [&'static str] = &[];

    /// For a service of the city: the kinds of its own records. It sees all of these, as they are now.
    const KEEPS: &'static [&'static str] = &[];

    /// The attributes whose readings go to [`Service::on_reading`], and to their weekly profiles.
    const READS: &'static [AttributeKey] = &[];

    /// For a service of a district that gets the readings of only those devices for which people have switched it on.
    const SWITCH: Option<Switch> = None;

    /// The measurements on which its metrics rest. Its metric `completeness` is the share of the twins of their kinds
    /// that have a trusted value of one of them, unless the service reports that metric itself.
    const SENSORS: &'static [AttributeKey] = &[];

    /// Whether imported readings go to [`Service::on_import`]. Weekly profiles learn from them in any case.
    const LEARNS_FROM_IMPORTS: bool = false;

    /// For a service of a district that can run the town's previous control; see [`Scope::runs_baseline`].
    const TRIAL: Option<TrialDesign> = None;

    /// Processes a reading that is in range, plausible, and the latest of its attribute.
    fn on_reading(&mut self, _reading: &Reading<'_>, _item: &mut Self::Item) {}

    /// Decides on desired values. One period has begun, or several have passed.
    fn decide(&mut self, scope: &mut Scope<'_, Self>);

    /// Repairs the times in its state that lie in the future; see [`crate::stored_times`]. Called when a service of a
    /// district is restored, and before each decision of a service of the city.
    fn correct_times(&mut self, _correction: &mut Correction) {}

    /// The same for an item.
    fn correct_item_times(_item: &mut Self::Item, _correction: &mut Correction) {}

    /// Reports what it has to work with. Called after each decision, and also without any reading when devices or their
    /// properties have changed. Only metrics take effect.
    fn report_status(&self, _scope: &mut Scope<'_, Self>) {}

    /// Learns from an imported reading. It may be older than those that were processed before, and starts no period.
    /// Only services that set no desired values may take it for the present state of its device.
    fn on_import(&mut self, _reading: &Reading<'_>, _item: &mut Self::Item) {}

    /// All imported readings so far are processed. Items, derived values and metrics take effect; desired values and
    /// records are discarded.
    fn finish_import(&mut self, _scope: &mut Scope<'_, Self>) {}

    /// For a service of the city: whether the next decision needs the twins of a kind.
    fn needs(&self, _kind: &str) -> bool {
        true
    }

    /// For a service of the city: kinds that its next decision needs, and that only its records name.
    fn further_kinds(&self) -> Vec<String> {
        Vec::new()
    }

    /// For a service of the city: single twins that the next decision needs.
    fn lookups(&self) -> Lookups {
        Lookups::default()
    }

    /// For a service of the city: the time until the next decision.
    fn period(&self) -> Duration {
        Self::PERIOD
    }

    /// For a service of the city: continues a long computation for a few milliseconds, and returns whether more is left.
    /// Called on a thread of low priority, for at most ten seconds between two decisions.
    fn compute(&mut self) -> bool {
        false
    }
}

/// Which twins a service sees, and which time it uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// One instance in each district. It uses event time, the latest observation of its devices, so that it also runs in
    /// a replay at any speed.
    District,
    /// One instance, in the district `city`. It uses the cluster's clock, and sees twins that are some seconds old. The
    /// ages of its inputs count from [`Scope::input_time`].
    City,
}

impl Reach {
    /// A full name of the twin `twin` as a service stores it. A service of a district leaves out its own district.
    pub fn shorten<'a>(self, name: &'a str, twin: &str) -> &'a str {
        if self == Self::City { name } else { relative_name(name, twin) }
    }
}

/// What a service is allowed to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It decides nothing, but keeps learning from readings.
    Off,
    /// It reports what it would do, and controls nothing.
    Advise,
    Automatic,
}

impl Mode {
    /// The attribute that every service has.
    pub const ATTRIBUTE: &'static str = "mode";
    pub const ALL: [Self; 3] = [Self::Off, Self::Advise, Self::Automatic];

    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Advise => "advise",
            Self::Automatic => "automatic",
        }
    }

    /// Without a value it is `Advise`.
    pub fn named(name: Option<ValueRef<'_>>) -> Self {
        Self::ALL.into_iter().find(|mode| name == Some(ValueRef::Text(mode.name()))).unwrap_or(Self::Advise)
    }
}

/// A reading of one of the attributes in [`Service::READS`].
pub struct Reading<'a> {
    pub(crate) device: &'a str,
    pub observed: Time,
    /// The town's holidays.
    pub calendar: &'a Calendar,
    /// The city's time zone. City-wide services get UTC here, and must use [`Scope::time_zone`].
    pub time_zone: &'a TimeZone,
    pub(crate) key: AttributeKey,
    pub(crate) value: ValueRef<'a>,
    pub(crate) profile: Option<&'a WeeklyProfile>,
}

impl<'a> Reading<'a> {
    /// `device` is the stable name, as [`Reach::shorten`] returns it.
    pub fn new(device: &'a str, key: AttributeKey, value: ValueRef<'a>, observed: Time) -> Self {
        static UTC: TimeZone = TimeZone::UTC;
        Self { device, observed, calendar: Calendar::NONE, time_zone: &UTC, key, value, profile: None }
    }

    /// The same reading in a town with these holidays.
    #[must_use]
    pub fn with_calendar(self, calendar: &'a Calendar) -> Self {
        Self { calendar, ..self }
    }

    /// Its value, if it is a reading of this attribute.
    pub fn get<K: Kind, T: Type>(&self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        if self.key == attribute.key { T::read(self.value) } else { None }
    }

    /// The same for numbers and integers alike.
    pub fn number<K: Kind, T: Numeric>(&self, attribute: Attribute<K, T>) -> Option<f64> {
        if self.key == attribute.key { self.value.number() } else { None }
    }

    pub fn device(&self) -> DeviceKey {
        DeviceKey(self.device.to_owned())
    }

    pub fn key(&self) -> AttributeKey {
        self.key
    }

    pub fn value(&self) -> ValueRef<'a> {
        self.value
    }

    pub fn days(&self) -> LocalDays<'a> {
        LocalDays(self.calendar)
    }

    /// The attribute's typical value at `at`, without this reading. Its kind must declare a weekly profile.
    pub fn typical(&self, at: Time) -> Option<Typical> {
        self.profile?.at(at, self.days())
    }
}
