//! How often a device is expected to report, and when it is silent. Start at [`SilenceRules::expectation`].
//!
//! Alarms, the map and the quality of values all use it. The ages that services and schedules trust do not.

use std::time::Duration;

use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::time::as_u32::DAY_S;
use kvarter_conventions::time::{HOUR_US, SECOND_US};

use crate::kind::{AlarmRule, Trigger};
use crate::version::INTERVALS_VERSION;
use crate::{Attribute, AttributeNumber, Catalog, Class, Input, Kind};

/// The longest interval that can be set, seconds: that of a meter that is read monthly.
pub const SET_MAX_S: u32 = 31 * DAY_S;

/// No device is silent sooner, unless a rule states its own time.
const SILENT_MIN_US: i64 = 300 * SECOND_US;

/// Until its interval is known, a device may be a daily one with a slow clock.
pub const LEARNING_SILENT_US: i64 = 30 * HOUR_US;

/// However fast its peers are, such a device may be an hourly one that loses two reports.
pub const LEARNING_SILENT_MIN_US: i64 = 210 * 60 * SECOND_US;

/// Services of the whole city act on these kinds, and a shard cannot see whether those run.
/// A cabinet must be silent no later than its lamps, since its alarm stands for theirs.
const NEVER_LEARNT: [&str; 6] = [
    kinds::Bus::NAME,
    kinds::Cabinet::NAME,
    kinds::ElectricityPrice::NAME,
    kinds::FleetVehicle::NAME,
    kinds::FloodLevel::NAME,
    kinds::Weather::NAME,
];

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

/// What a catalog says about the silence of one kind.
#[derive(Debug)]
pub struct SilenceRules {
    /// The kind's own, or else the default one.
    rules: Vec<AlarmRule>,
    /// Whether twins without a set interval can be silent.
    is_watched: bool,
    /// Of the signs of life, seconds; zero: none has an interval.
    shortest_s: u32,
    may_learn: bool,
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
    /// For how long it may be quiet while its interval is unknown.
    learning_us: i64,
    of_kind: &'a SilenceRules,
}

/// Checks an interval that a caller sets. Zero removes it.
pub fn check_interval(interval_s: u32, kind: &Kind) -> Result<(), String> {
    if interval_s > SET_MAX_S {
        return Err(format!("the expected interval of {interval_s} s is above 31 days"));
    }
    if interval_s > 0 && kind.class != Class::Device {
        return Err(format!("only devices have an expected interval, and a `{}` is none", kind.name));
    }
    Ok(())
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
        let shortest_s = signs.map(|attribute| attribute.interval_s).filter(|interval_s| *interval_s > 0).min();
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
        let mut silence = Self {
            rules,
            is_watched,
            shortest_s: shortest_s.unwrap_or(0),
            may_learn: is_regular && !has_own_time && catalog.knows(INTERVALS_VERSION),
            is_always_steering_input: NEVER_LEARNT.contains(&kind.name.as_str()),
            readers: Vec::new(),
        };
        catalog.kinds().for_each(|service| silence.add_reader(service, kind, catalog));
        silence
    }

    fn add_reader(&mut self, service: &Kind, kind: &Kind, catalog: &Catalog) {
        for input in service.inputs.iter().filter(|input| input.kind == kind.name) {
            let is_built_in = catalog.runs_inside(&service.name);
            self.is_always_steering_input |= is_built_in && is_vital(input);
            // An external service does not declare whether it steers.
            let steers = !is_built_in || service.inputs.iter().any(is_vital);
            if steers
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

    /// `None`: nothing is expected regularly. `is_read` says whether a service of a kind reads an attribute of the twin.
    pub fn expectation(
        &self,
        set_s: Option<u32>,
        observed: ObservedInterval,
        is_read: impl Fn(&str, AttributeNumber) -> bool,
    ) -> Option<Expectation<'_>> {
        let is_steering_input =
            || self.is_always_steering_input || self.readers.iter().any(|(service, number)| is_read(service, *number));
        let (interval_s, source) = match (set_s, observed) {
            (Some(set_s), _) => (set_s, IntervalSource::Set),
            _ if !self.is_watched => return None,
            _ if !self.may_learn => (self.shortest_s, IntervalSource::Kind),
            (_, ObservedInterval::Seconds(seconds)) if seconds == self.shortest_s && !is_steering_input() => {
                (self.shortest_s, IntervalSource::Learnt)
            }
            (_, ObservedInterval::Seconds(seconds)) if seconds <= self.shortest_s => {
                (self.shortest_s, IntervalSource::Kind)
            }
            _ if is_steering_input() => (self.shortest_s, IntervalSource::Steering),
            (_, ObservedInterval::Seconds(seconds)) => (seconds, IntervalSource::Learnt),
            (_, ObservedInterval::Pending) => (self.shortest_s, IntervalSource::Learning),
        };
        Some(Expectation { interval_s, source, learning_us: LEARNING_SILENT_US, of_kind: self })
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
        match self.source {
            IntervalSource::Set if has_own_time => self.overdue_us().max(rule.lasting_us()),
            _ if has_own_time => rule.lasting_us(),
            IntervalSource::Learning => self.overdue_us().max(self.learning_us),
            _ => self.overdue_us().max(SILENT_MIN_US),
        }
    }

    /// The age at which a value of the twin is stale. `None`: never.
    pub fn stale_after_us(self, attribute: &Attribute) -> Option<i64> {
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
