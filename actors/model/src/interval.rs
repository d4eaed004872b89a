//! How often a device is expected to report, and when it is silent. Start at [`SilenceRules::expectation`].
//!
//! Alarms, the map and the quality of values all use it. The ages that services and schedules trust do not.
//!
//! A device may also have an expected delay, for example because its readings come in a nightly file. The delay
//! postpones silence and staleness, but does not change how long a value holds in history.

use std::time::Duration;

use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::time::as_u32::DAY_S;
use kvarter_conventions::time::{HOUR_US, SECOND_US};

use crate::kind::{AlarmRule, Trigger};
use crate::{Attribute, AttributeNumber, Catalog, Class, Input, Kind};

/// The longest interval or delay that can be set, seconds: that of a meter that is read monthly.
pub const SET_MAX_S: u32 = 31 * DAY_S;

/// Delayed readings come in batches, so the newest one goes on ageing until the next batch arrives. That wait is taken to
/// be as long as the delay, but no longer than this: the time between two nightly files.
const BATCH_WAIT_MAX_S: u32 = DAY_S;

/// No device is silent sooner, unless a rule states its own time.
const SILENT_MIN_US: i64 = 300 * SECOND_US;

/// Until its interval is known, a device may be a daily one with a slow clock.
pub const LEARNING_SILENT_US: i64 = 30 * HOUR_US;

/// However fast its peers are, such a device may be an hourly one that loses two reports.
pub const LEARNING_SILENT_MIN_US: i64 = 210 * 60 * SECOND_US;

/// Services of the whole city act on these kinds, and a shard cannot see whether those run.
/// A cabinet must not learn to be silent later than its lamps, since its alarm stands for theirs.
const NEVER_LEARNT: [&str; 6] = [
    kinds::Bus::NAME,
    kinds::Cabinet::NAME,
    kinds::ElectricityPrice::NAME,
    kinds::FleetVehicle::NAME,
    kinds::FloodLevel::NAME,
    kinds::Weather::NAME,
];

const LEVEL_GAUGES: [&str; 2] = [kinds::FloodLevel::NAME, kinds::WaterTank::NAME];

/// A town may have these plants without the service that steers them, which starts only with a transformer.
const OPTIONALLY_STEERED: [&str; 3] = [kinds::Battery::NAME, kinds::Solar::NAME, kinds::WindTurbine::NAME];

/// Services only check other sensors against these, so a device may report them as seldom as it likes.
const CROSS_CHECKS: [kvarter_control::AttributeKey; 1] = [kinds::water_gauge::INFLOW.key];

/// Where an expected interval comes from. The numbers are those of `IntervalSource` in the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntervalSource {
    Kind = 1,
    Set = 2,
    Learnt = 3,
    /// The kind's, until the readings show another.
    Learning = 4,
    /// The kind's, whatever the readings show, since a steering service depends on them.
    Steering = 5,
}

/// What the readings of a device say about its interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObservedInterval {
    /// There are too few.
    Pending,
    /// Zero leaves the kind's interval in force.
    Seconds(u32),
}

/// What a shard knows about one twin, as far as it decides the twin's interval.
pub struct IntervalEvidence<'a> {
    /// The interval that a person has set, seconds.
    pub set_s: Option<u32>,
    /// The delay that a person has set, seconds.
    pub set_delay_s: Option<u32>,
    /// The delay that the twin's connector states, seconds; zero: none.
    pub connector_delay_s: u32,
    pub observed: ObservedInterval,
    /// Whether the twin has never reported.
    pub is_new: bool,
    pub has_desired_value: bool,
    /// Whether the twin is bound to a connector, or a gateway has attached it.
    pub has_source: bool,
    pub has_property: &'a dyn Fn(AttributeNumber) -> bool,
    pub has_reported: &'a dyn Fn(AttributeNumber) -> bool,
    /// Whether the twin's district has a service of this kind.
    pub has_service: &'a dyn Fn(&str) -> bool,
}

/// Which twins of a kind are steered plants or level gauges.
#[derive(Debug)]
enum PlantRule {
    All,
    /// Those in a district with one of the `setters`, which are kinds of services. If the kind can be steered, also
    /// those that a steering service reads. A plant that has a desired value counts in any district, since a service
    /// of the whole city may have set it.
    BesideService {
        setters: Vec<String>,
        is_steerable: bool,
    },
    /// Those that have a desired value, or report one of these attributes. For example, a `building` that gets or
    /// reports a set point is a plant, and one that only reports its temperature is a room sensor.
    Reporting(Vec<AttributeNumber>),
}

impl PlantRule {
    /// Classifies a kind before the services' inputs are considered.
    fn of(kind: &Kind, shortest_s: Option<u32>) -> Self {
        if LEVEL_GAUGES.contains(&kind.name.as_str()) {
            return Self::All;
        }
        if kind.name == kinds::Building::NAME {
            // The fastest attribute of a building is the power of its heat pump.
            let of_plant = kind.attributes.iter().filter(|it| it.writable || Some(it.interval_s) == shortest_s);
            return Self::Reporting(of_plant.filter(|it| kind.is_sign_of_life(it)).map(|it| it.number).collect());
        }
        Self::BesideService { setters: Vec::new(), is_steerable: kind.is_steerable() }
    }
}

/// What a catalog says about the silence of one kind.
#[derive(Debug)]
pub struct SilenceRules {
    /// The kind's own, or else the default one.
    rules: Vec<AlarmRule>,
    /// Whether twins without a set interval can be silent.
    is_watched: bool,
    /// The floor area, if the kind is that of buildings.
    floor_area: Option<AttributeNumber>,
    /// Of the signs of life, seconds; zero: none has an interval.
    shortest_s: u32,
    /// The signs of life that have an interval, each with its seconds, the shortest first.
    intervals: Vec<(u32, AttributeNumber)>,
    may_learn: bool,
    plants: PlantRule,
    is_always_steering_input: bool,
    /// The kinds of steering services, each with an attribute that it reads in its district.
    readers: Vec<(String, AttributeNumber)>,
}

/// What is expected of one twin.
#[derive(Clone, Copy, Debug)]
pub struct Expectation<'a> {
    /// Zero: only a rule says when it is silent.
    pub interval_s: u32,
    pub source: IntervalSource,
    /// How old its readings may be when they arrive, seconds.
    pub delay_s: u32,
    /// For how long it may be quiet while its interval is unknown.
    learning_us: i64,
    of_kind: &'a SilenceRules,
}

/// Whether a service sets the input, or releases devices without it.
fn is_vital(input: &Input) -> bool {
    input.required || input.follows_within_s > 0
}

impl SilenceRules {
    pub(crate) fn new(kind: &Kind, catalog: &Catalog) -> Self {
        // The catalog has only kinds with valid rules.
        let rules = kind.alarms.iter().filter_map(|text| AlarmRule::parse(text, kind).ok());
        let mut rules: Vec<AlarmRule> = rules.filter(|rule| rule.trigger == Trigger::Silent).collect();
        let signs = kind.attributes.iter().filter(|attribute| kind.is_sign_of_life(attribute));
        let regular = signs.filter(|attribute| attribute.interval_s > 0);
        let mut intervals: Vec<_> = regular.map(|attribute| (attribute.interval_s, attribute.number)).collect();
        intervals.sort_by_key(|(interval_s, _)| *interval_s);
        let shortest_s = intervals.first().map(|(interval_s, _)| *interval_s);
        let is_regular = kind.class == Class::Device && shortest_s.is_some();
        let is_watched = is_regular || !rules.is_empty();
        let has_own_time = rules.iter().any(|rule| !rule.lasting.is_zero());
        if rules.is_empty() {
            rules.push(AlarmRule {
                name: "silent".to_owned(),
                severity: "medium".to_owned(),
                trigger: Trigger::Silent,
                lasting: Duration::ZERO,
                clear_after: None,
            });
        }
        let floor_area = if kind.name == kinds::Building::NAME {
            kind.attribute_named(kinds::building::FLOOR_AREA.key.name)
        } else {
            None
        };
        let mut silence = Self {
            rules,
            is_watched,
            floor_area: floor_area.map(|attribute| attribute.number),
            shortest_s: shortest_s.unwrap_or(0),
            intervals,
            plants: PlantRule::of(kind, shortest_s),
            may_learn: is_regular && !has_own_time,
            is_always_steering_input: NEVER_LEARNT.contains(&kind.name.as_str()),
            readers: Vec::new(),
        };
        catalog.kinds().for_each(|service| silence.add_reader(service, kind, catalog));
        silence
    }

    fn add_reader(&mut self, service: &Kind, kind: &Kind, catalog: &Catalog) {
        for input in service.inputs.iter().filter(|input| input.kind == kind.name) {
            let is_built_in = catalog.runs_inside(&service.name);
            if is_built_in && matches!(self.plants, PlantRule::Reporting(_)) {
                // The built-in services have a fallback for each value of a room sensor.
                continue;
            }
            self.is_always_steering_input |= is_built_in && input.required;
            if input.follows_within_s > 0 {
                let is_optional = OPTIONALLY_STEERED.contains(&kind.name.as_str());
                if is_built_in && !is_optional {
                    self.plants = PlantRule::All;
                } else if let PlantRule::BesideService { setters, .. } = &mut self.plants {
                    setters.push(service.name.clone());
                }
            }
            // An external service does not declare whether it steers.
            let steers = !is_built_in || service.inputs.iter().any(is_vital);
            let is_cross_check = CROSS_CHECKS.iter().any(|key| key.kind == input.kind && key.name == input.attribute);
            if steers
                && !(is_built_in && is_cross_check)
                && let Some(attribute) = kind.attribute_named(&input.attribute)
                && kind.is_sign_of_life(attribute)
            {
                self.readers.push((service.name.clone(), attribute.number));
            }
        }
    }

    pub fn named(&self, name: &str) -> Option<&AlarmRule> {
        self.rules.iter().find(|rule| rule.name == name)
    }

    /// What is expected of a twin, or `None` if it need not report regularly.
    pub fn expectation(&self, twin: &IntervalEvidence<'_>) -> Option<Expectation<'_>> {
        let (interval_s, source) = match twin.set_s {
            Some(set_s) => (set_s, IntervalSource::Set),
            None if self.is_watched && !self.is_building_without_equipment(twin) => self.automatic_interval(twin),
            None => return None,
        };
        let delay_s = self.delay_s(twin);
        Some(Expectation { interval_s, source, delay_s, learning_us: LEARNING_SILENT_US, of_kind: self })
    }

    /// Whether the twin is a building that is registered only so that its meters can be compared by its floor area.
    fn is_building_without_equipment(&self, twin: &IntervalEvidence<'_>) -> bool {
        let has_equipment = !twin.is_new || twin.has_source || twin.has_desired_value;
        !has_equipment && self.floor_area.is_some_and(twin.has_property)
    }

    /// Only a person can postpone the silence alarm of a steered plant or a level gauge.
    fn delay_s(&self, twin: &IntervalEvidence<'_>) -> u32 {
        match twin.set_delay_s {
            Some(set_s) => set_s,
            None if twin.connector_delay_s > 0 && !self.is_steered_or_gauge(twin) => twin.connector_delay_s,
            None => 0,
        }
    }

    fn automatic_interval(&self, twin: &IntervalEvidence<'_>) -> (u32, IntervalSource) {
        let is_plant = self.is_plant(twin);
        let usual_s = if is_plant { self.shortest_s } else { self.shortest_reported_s(twin) };
        let is_steering_input = || is_plant || self.is_always_steering_input || self.is_read(twin);
        let observed_s = match twin.observed {
            _ if !self.may_learn => return (usual_s, IntervalSource::Kind),
            ObservedInterval::Pending if is_steering_input() => return (usual_s, IntervalSource::Steering),
            ObservedInterval::Pending => return (usual_s, IntervalSource::Learning),
            ObservedInterval::Seconds(seconds) => seconds,
        };
        if observed_s >= self.shortest_s && !is_steering_input() {
            (observed_s, IntervalSource::Learnt)
        } else if observed_s <= self.shortest_s {
            (self.shortest_s, IntervalSource::Kind)
        } else {
            // An input of a steering service can learn to be expected sooner than usual, but never later.
            (observed_s.min(usual_s), IntervalSource::Steering)
        }
    }

    /// The shortest interval among the attributes that the twin has reported, or else the kind's shortest.
    fn shortest_reported_s(&self, twin: &IntervalEvidence<'_>) -> u32 {
        let reported = self.intervals.iter().find(|(_, number)| (twin.has_reported)(*number));
        reported.map_or(self.shortest_s, |(interval_s, _)| *interval_s)
    }

    /// Whether the twin is a level gauge, or a plant that a service steers or depends on. It then keeps its kind's shortest
    /// interval, whatever it reports.
    fn is_plant(&self, twin: &IntervalEvidence<'_>) -> bool {
        let is_steerable = matches!(self.plants, PlantRule::BesideService { is_steerable: true, .. });
        self.is_steered_or_gauge(twin) || (is_steerable && self.is_read(twin))
    }

    /// Whether the twin is a level gauge, or a plant that a service can set.
    fn is_steered_or_gauge(&self, twin: &IntervalEvidence<'_>) -> bool {
        match &self.plants {
            PlantRule::All => true,
            PlantRule::BesideService { setters, .. } => {
                let is_steered_now = twin.has_desired_value && (self.is_always_steering_input || !setters.is_empty());
                is_steered_now || setters.iter().any(|service| (twin.has_service)(service))
            }
            PlantRule::Reporting(attributes) => {
                twin.has_desired_value || attributes.iter().any(|number| (twin.has_reported)(*number))
            }
        }
    }

    /// Whether a steering service of the twin's district reads one of its values.
    fn is_read(&self, twin: &IntervalEvidence<'_>) -> bool {
        let may_report = |number: AttributeNumber| twin.is_new || (twin.has_reported)(number);
        self.readers.iter().any(|(service, number)| may_report(*number) && (twin.has_service)(service))
    }
}

impl<'a> Expectation<'a> {
    /// Until its own interval is known, the twin is silent as soon as peers with this one would be.
    #[must_use]
    pub fn among_peers(self, interval_s: u32) -> Self {
        let peer = Self { interval_s, source: IntervalSource::Learnt, ..self };
        Self { learning_us: peer.overdue_us().clamp(LEARNING_SILENT_MIN_US, LEARNING_SILENT_US), ..self }
    }

    /// Without a reading for this time, the twin is silent.
    pub fn silent_after_us(self) -> i64 {
        self.met_after_us(self.first_rule())
    }

    /// The rule of silence with the shortest time.
    pub fn first_rule(self) -> &'a AlarmRule {
        self.of_kind.rules.iter().min_by_key(|rule| self.met_after_us(rule)).expect("there is a default rule")
    }

    /// The rules that a twin meets after this time without a reading.
    pub fn rules_met(self, silent_us: i64) -> impl Iterator<Item = &'a AlarmRule> {
        self.of_kind.rules.iter().filter(move |rule| self.met_after_us(rule) < silent_us)
    }

    /// Without a reading for this time, the twin meets a rule of silence.
    pub fn met_after_us(self, rule: &AlarmRule) -> i64 {
        let has_own_time = !rule.lasting.is_zero();
        let undelayed_us = match self.source {
            IntervalSource::Set if has_own_time => self.overdue_us().max(rule.lasting_us()),
            _ if has_own_time => rule.lasting_us(),
            IntervalSource::Learning => self.overdue_us().max(self.learning_us),
            _ => self.overdue_us().max(SILENT_MIN_US),
        };
        undelayed_us.saturating_add(self.delay_allowance_us())
    }

    /// By how many seconds the delay postpones silence and staleness.
    pub fn delay_allowance_s(self) -> u32 {
        self.delay_s.saturating_add(self.delay_s.min(BATCH_WAIT_MAX_S))
    }

    fn delay_allowance_us(self) -> i64 {
        i64::from(self.delay_allowance_s()) * SECOND_US
    }

    /// The age at which a value of the twin is stale. `None`: never.
    pub fn stale_after_us(self, attribute: &Attribute) -> Option<i64> {
        Some(self.holds_for_us(attribute)? + self.delay_allowance_us())
    }

    /// How long a value of the twin holds in history if no other follows it. `None`: without end.
    pub fn holds_for_us(self, attribute: &Attribute) -> Option<i64> {
        let of_kind_us = attribute.stale_after_us()?;
        Some(match self.source {
            IntervalSource::Set if attribute.interval_s == self.of_kind.shortest_s => self.overdue_us(),
            IntervalSource::Set | IntervalSource::Learnt => self.overdue_us().max(of_kind_us),
            IntervalSource::Kind | IntervalSource::Learning | IntervalSource::Steering => of_kind_us,
        })
    }

    /// Three intervals. A device's own interval gets half a one more, so that the report after two lost ones may be late.
    fn overdue_us(self) -> i64 {
        let interval_us = i64::from(self.interval_s) * SECOND_US;
        let is_own = matches!(self.source, IntervalSource::Set | IntervalSource::Learnt);
        let margin_us = if is_own { interval_us / 2 } else { 0 };
        3 * interval_us + margin_us
    }
}
