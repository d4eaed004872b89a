//! A condition of a schedule: a rule about present readings, in the syntax of alarm rules and formulas.
//!
//! ```text
//! gauge-1.currentLevel > 1.8 hysteresis 1.2 for 60s clear_after 5m
//! quay/cabinet-1.doorOpen = true
//! gauge-1.currentLevel - gauge-2.currentLevel > 0.3 and not pump-1.status = blocked
//! ```
//!
//! [`ConditionText::parse`] needs only the text, and [`Condition::bind`] the sensors' kinds. [`Condition::step`] follows the
//! readings that a [`Sensor`] trusts.

mod text;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_control::kinds::alarm::text as fault;
use kvarter_control::{Class, Quality, Reported, Time, Value, ValueRef};
use kvarter_model::formula::{InputSource, value_code};
use kvarter_model::kind::{AlarmRule, Limit, Trigger, is_named};
use kvarter_model::{Attribute, AttributeNumber, Kind};

pub use self::text::ConditionText;

/// Longest condition, bytes. The record stores it beside its state.
pub const CONDITION_BYTES_MAX: usize = 300;

/// A reading is trusted for at least this long, so that a gateway can connect again.
const AGE_MAX_MIN: Duration = Duration::from_secs(30);

/// If nothing says how often a device reports, it has to report daily. The rest allows for a slow clock.
const QUIET_MAX: Duration = Duration::from_hours(30);

/// A reading must pass the end of a hysteresis by this much, since 1.8 − 1.2 is not exactly 0.6.
const TOLERANCE: f64 = 1e-9;

const FORM: &str = "a condition is `DEVICE.ATTRIBUTE > LIMIT`, `… < LIMIT`, `… = VALUE`, or written like a formula, \
                    possibly with `hysteresis NUMBER`, `for TIME` and `clear_after TIME`, such as 90s, 15m or 2h; a number has no unit";

/// A rule for sensors of known kinds.
#[derive(Clone, Debug, PartialEq)]
pub struct Condition {
    /// [`Trigger::Beyond`] or [`Trigger::Is`] for the first sensor, or [`Trigger::Holds`].
    pub trigger: Trigger,
    /// The rule must hold this long before the condition is met.
    pub lasting: Duration,
    /// The rule must fail this long before the condition is no longer met.
    pub clear_after: Duration,
}

/// What a condition remembers between readings.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Latch {
    pub is_met: bool,
    /// Since when the readings show the opposite, in whole seconds.
    pub changing_since: Option<Time>,
}

/// The values of the twin that a condition names.
pub struct Sensor<'a> {
    /// As the condition names it.
    pub name: &'a str,
    pub kind: &'a Kind,
    pub reported: BTreeMap<AttributeNumber, Reported<'a>>,
    /// Its properties and its desired values in force.
    pub stated: BTreeMap<AttributeNumber, ValueRef<'a>>,
    /// The time without a reading after which the device is silent. `None`: it is not expected to report regularly.
    pub silent_after: Option<Duration>,
}

impl Condition {
    /// Reads `text` for sensors of these `kinds`, one for each of [`ConditionText::sensors`].
    pub fn bind(text: &ConditionText, kinds: &[Arc<Kind>]) -> Result<Self, String> {
        if let Some(record) = kinds.iter().find(|kind| kind.class == Class::Record) {
            return Err(format!("a {} is a record, and has no readings", record.name));
        }
        let rule = text.rule();
        let parsed = AlarmRule::parse_with(&format!("condition low: {rule}"), &kinds[0], &kinds[1..]);
        if parsed.is_err() && text.is_plain() {
            check_numbers(&rule)?;
        }
        // The form of an alarm rule has a name and a severity.
        let alarm = parsed.map_err(|fault| if fault.contains("SEVERITY") { FORM.to_owned() } else { fault })?;
        if !matches!(alarm.trigger, Trigger::Beyond { .. } | Trigger::Is { .. } | Trigger::Holds { .. }) {
            return Err(FORM.to_owned());
        }
        Ok(Self { trigger: alarm.trigger, lasting: alarm.lasting, clear_after: alarm.clear_after.unwrap_or_default() })
    }

    /// The state at `now`. The error says which reading cannot be trusted; the state then stays as it was.
    pub fn step(&self, before: Latch, sensors: &[Sensor<'_>], now: Time) -> Result<Latch, String> {
        let holds = self.holds(before.is_met, sensors, now)?;
        let since = before.changing_since.filter(|since| !since.is_ahead_of(now)).unwrap_or(now);
        let delay = if holds { self.lasting } else { self.clear_after };
        if holds == before.is_met || now.since(since) >= delay {
            return Ok(Latch { is_met: holds, changing_since: None });
        }
        // Rounded up, so that a delay is never too short.
        let since = Time(since.0 + 999_999).floor(Duration::from_secs(1));
        Ok(Latch { changing_since: Some(since), ..before })
    }

    fn holds(&self, was_met: bool, sensors: &[Sensor<'_>], now: Time) -> Result<bool, String> {
        let sensor = &sensors[0];
        match &self.trigger {
            Trigger::Beyond { attribute, side, limit, hysteresis } => {
                let number = sensor.trusted(*attribute, now)?.number();
                let limit = match limit {
                    Limit::Number(limit) => Some(*limit),
                    Limit::Attribute(limit) => sensor.limit(*limit, now)?.number(),
                };
                let margin = if was_met && *hysteresis > 0.0 { -hysteresis - TOLERANCE } else { 0.0 };
                Ok(number.zip(limit).is_some_and(|(number, limit)| side.has(number, limit, margin)))
            }
            Trigger::Is { attribute, value } => Ok(is_named(sensor.trusted(*attribute, now)?, value)),
            // Every reading must be trusted, also one that could not change the outcome.
            Trigger::Holds { program, text: written } => {
                let mut values = Vec::new();
                for input in program.terms.iter().filter_map(|term| term.input()) {
                    let other = if let InputSource::Named(index) = input.source { index.try_into().ok() } else { None };
                    let sensor = other.map_or(sensor, |index: usize| &sensors[index + 1]);
                    values.push(value_code(sensor.trusted(input.attribute.number, now)?));
                }
                let value = program.value(&|index| values[index]);
                value.map(|truth| truth != 0.0).ok_or_else(|| fault::input_missing(sensor.name, written))
            }
            Trigger::Ignored { .. } | Trigger::Uncertain { .. } | Trigger::Silent => Ok(false),
        }
    }
}

/// Names the usual mistakes in a limit or a hysteresis.
fn check_numbers(rule: &str) -> Result<(), String> {
    let words: Vec<&str> = rule.split(' ').collect();
    let mut amounts = words.windows(2).filter(|pair| [">", "<", "hysteresis"].contains(&pair[0])).map(|pair| pair[1]);
    if let [_, "=", value, ..] = words[..]
        && value.contains('.')
    {
        return Err(format!("the attribute is never `{value}`; to compare it with another sensor, write `==`"));
    }
    let is_number = |word: &str| word.trim_start_matches('-').starts_with(|sign: char| sign.is_ascii_digit());
    match amounts.find(|word| is_number(word) && word.parse::<f64>().is_err()) {
        Some(word) if word.contains(',') => Err(format!("`{word}`: write a decimal point, such as 1.8")),
        Some(word) => Err(format!("`{word}`: write the number without a unit; it has that of the attribute")),
        None => Ok(()),
    }
}

impl<'a> Sensor<'a> {
    /// The value of an attribute, unless it is missing, too old, uncertain or out of range. The error is a text of the
    /// kind `alarm`.
    pub fn trusted(&self, number: AttributeNumber, now: Time) -> Result<ValueRef<'a>, String> {
        let Some(attribute) = self.kind.attribute(number) else { return Err(fault::input_missing(self.name, number)) };
        let name = &attribute.name;
        let Some(reported) = self.reported.get(&number).filter(|_| !self.is_stated(attribute)) else {
            let default = self.kind.safe_state.get(name).map(Value::as_ref);
            let property = self.stated.get(&number).copied().or(default).filter(|_| attribute.property);
            return property.ok_or_else(|| fault::input_missing(self.name, name));
        };
        if let Some(age_max) = self.age_max(attribute)
            && now.since(self.confirmed(attribute, reported)) > age_max
        {
            let seconds = age_max.as_secs();
            let age = match seconds {
                ..120 => format!("{seconds} s"),
                120..86_400 => format!("{} min", seconds / 60),
                _ => format!("{} h", seconds / 3_600),
            };
            return Err(fault::input_stale(self.name, name, age));
        }
        match reported.quality {
            Quality::Uncertain => Err(fault::input_uncertain(self.name, name)),
            Quality::Good if attribute.allows(reported.value) => Ok(reported.value),
            Quality::Good | Quality::OutOfRange => Err(fault::input_out_of_range(self.name, name)),
        }
    }

    /// The age at which a reading is no longer trusted: three of its intervals. For an attribute without an interval, the
    /// device's shortest counts. If the kind has none, a measured value is trusted until its device is silent. `None`:
    /// the value is a property, or a service stores it only when it changes.
    fn age_max(&self, attribute: &Attribute) -> Option<Duration> {
        if attribute.property {
            return None;
        }
        let signs = self.kind.attributes.iter().filter(|sign| self.kind.is_sign_of_life(sign));
        let age_max = match attribute.stale_after_us().or_else(|| signs.filter_map(Attribute::stale_after_us).min()) {
            Some(age_us) => Duration::from_micros(age_us.unsigned_abs()),
            None if self.kind.class == Class::Device && (!attribute.derived || attribute.is_computed()) => {
                self.silent_after.unwrap_or(QUIET_MAX)
            }
            None => return None,
        };
        Some(age_max.max(AGE_MAX_MIN))
    }

    fn is_stated(&self, attribute: &Attribute) -> bool {
        attribute.property && self.stated.contains_key(&attribute.number)
    }

    /// A value that is reported only when it changes is as recent as the device's last sign of life. The inputs of a formula
    /// may be those of other devices.
    fn confirmed(&self, attribute: &Attribute, reported: &Reported<'_>) -> Time {
        if attribute.interval_s > 0 || attribute.is_computed() {
            return reported.observed;
        }
        let signs = self.kind.attributes.iter().filter(|sign| self.kind.is_sign_of_life(sign));
        let observed = signs.filter_map(|sign| Some(self.reported.get(&sign.number)?.observed));
        observed.fold(reported.observed, Time::max)
    }

    /// As in alarm rules, a desired value counts before the reported one.
    fn limit(&self, number: AttributeNumber, now: Time) -> Result<ValueRef<'a>, String> {
        self.stated.get(&number).copied().map_or_else(|| self.trusted(number, now), Ok)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GAUGE: &str = "{name: gauge, description: d, source: s, attributes: [
        {number: 1, name: level, type: number, maximum: 9, interval_s: 60},
        {number: 2, name: alert, type: number, property: true},
        {number: 3, name: open, type: boolean}]}";

    fn second(seconds: i64) -> Time {
        Time(seconds * 1_000_000)
    }

    fn bound(condition: &str, kind: &Kind) -> Result<Condition, String> {
        let text = ConditionText::parse(condition)?;
        Condition::bind(&text, &Vec::from_iter(text.sensors().iter().map(|_| Arc::new(kind.clone()))))
    }

    fn gauge(kind: &Kind, level: f64, observed_s: i64, quality: Quality) -> Sensor<'_> {
        let reported = Reported { value: ValueRef::Number(level), observed: second(observed_s), quality };
        Sensor {
            name: "g",
            kind,
            reported: [(AttributeNumber(1), reported)].into(),
            stated: BTreeMap::new(),
            silent_after: None,
        }
    }

    /// Whether the condition is met after each of these levels, which are 30 seconds apart.
    fn follow<const N: usize>(condition: &str, levels: [f64; N]) -> [u8; N] {
        let kind = Kind::from_yaml(GAUGE).unwrap();
        let condition = bound(condition, &kind).unwrap();
        let mut latch = Latch::default();
        let mut now_s = 0;
        levels.map(|level| {
            now_s += 30;
            latch = condition.step(latch, &[gauge(&kind, level, now_s, Quality::Good)], second(now_s)).unwrap();
            latch.is_met.into()
        })
    }

    #[test]
    fn a_pump_starts_above_its_limit_and_stops_below_the_hysteresis() {
        assert_eq!(follow("g.level > 1.8 hysteresis 1.2", [1.8, 1.9, 0.6, 0.59, 1.7]), [0, 1, 1, 0, 0]);
        assert_eq!(follow("g.level < 0.6 hysteresis 1.2", [0.6, 0.5, 1.8, 1.81]), [0, 1, 1, 0]);
        assert_eq!(follow("g.level > 0", [1.0, 0.0]), [1, 0]);
    }

    #[test]
    fn a_delay_begins_again_when_a_reading_interrupts_it() {
        let levels = [2.0, 2.0, 0.0, 2.0, 2.0, 2.0, 0.0, 0.0];
        assert_eq!(follow("g.level > 1 for 60s clear_after 30s", levels), [0, 0, 0, 0, 0, 1, 1, 0]);
    }

    #[test]
    fn a_delay_from_the_future_begins_again() {
        let kind = Kind::from_yaml(GAUGE).unwrap();
        let stored = Latch { is_met: false, changing_since: Some(second(7_200)) };
        let condition = bound("g.level > 1 for 60s", &kind).unwrap();
        let latch = condition.step(stored, &[gauge(&kind, 2.0, 5, Quality::Good)], second(5)).unwrap();
        assert_eq!(latch.changing_since, Some(second(5)));
    }

    #[test]
    fn spaces_and_the_case_of_a_device_do_not_matter() {
        let text = ConditionText::parse(" Quay/Gauge-1.level>1.8  for 2m ").unwrap();
        assert_eq!(text.to_string(), "quay/gauge-1.level > 1.8 for 2m");
        let mut text = ConditionText::parse("G-1.level  - hill/g.level>0.5 and g-1.open clear_after 2m").unwrap();
        assert_eq!(text.sensors(), ["g-1", "hill/g"]);
        text.rename(|sensor| (sensor == "g-1").then(|| "quay/h".to_owned()));
        assert_eq!(text.to_string(), "quay/h.level - hill/g.level>0.5 and quay/h.open clear_after 2m");
    }

    #[test]
    fn a_condition_in_the_language_of_formulas_needs_to_trust_all_its_sensors() {
        assert_eq!(follow("g.level >= 1 and not level * 2 > 5 for 30s", [1.0, 1.0, 3.0]), [0, 1, 0]);
        for condition in ["g.level = 2", "g. level > 1", "g.level > 3/2", "g.level * 2 - g.level == 2"] {
            assert_eq!(follow(condition, [1.0, 2.0]), [0, 1], "{condition}");
        }
        let kind = Kind::from_yaml(GAUGE).unwrap();
        let is_met = |condition, quality| {
            let sensors = [gauge(&kind, 3.0, 0, Quality::Good), Sensor { name: "h", ..gauge(&kind, 1.0, 0, quality) }];
            bound(condition, &kind).unwrap().step(Latch::default(), &sensors, second(1)).map(|it| it.is_met)
        };
        assert_eq!(is_met("g.level > h.level", Quality::Good), Ok(true));
        assert_eq!(is_met("g.level-h.level > 2 or h.level-g.level > 0", Quality::Good), Ok(false));
        assert_eq!(
            is_met("g.level > 1 or h.level > 1", Quality::Uncertain).unwrap_err(),
            "h: `level` is frozen or implausible"
        );
        is_met("g.level / (h.level - 1) > 1", Quality::Good).unwrap_err();
    }

    #[test]
    fn a_wrong_condition_explains_what_is_wrong() {
        let kind = Kind::from_yaml(GAUGE).unwrap();
        for (condition, fault) in [
            ("level > 1", "a condition is"),
            ("g.level >> 1", "expected a name or a number"),
            ("g.level + h.open > 1", "this needs a number"),
            ("mean(g.level, 1h) > 1", "a condition compares present values"),
            ("g.level > h.level hysteresis 1", "only a limit has a hysteresis"),
            ("g.level > 1 for ever", "a condition is"),
            ("g.level = h.level", "the attribute is never `h.level`"),
            ("g.level > 1.8 hysteresis 1,2", "`1,2`: write a decimal point"),
            ("g.level > 1.8m", "`1.8m`: write the number without a unit"),
            ("g.depth > 1", "`depth` is not a numeric attribute"),
            ("a/b/c.level > 1", "`a/b/c` is no device"),
        ] {
            let error = bound(condition, &kind).unwrap_err();
            assert!(error.starts_with(fault), "{condition}: {error}");
        }
    }

    #[test]
    fn a_reading_that_is_old_uncertain_impossible_or_missing_is_not_trusted() {
        let kind = Kind::from_yaml(GAUGE).unwrap();
        let fault = |condition, level, observed_s, quality| {
            let sensor = gauge(&kind, level, observed_s, quality);
            bound(condition, &kind).unwrap().step(Latch::default(), &[sensor], second(200)).unwrap_err()
        };
        assert_eq!(fault("g.level > 1", 2.0, 19, Quality::Good), "g: `level` is older than 3 min");
        assert_eq!(fault("g.level > 1", 2.0, 20, Quality::Uncertain), "g: `level` is frozen or implausible");
        assert_eq!(fault("g.level > 1", 10.0, 20, Quality::Good), "g: `level` is out of range");
        assert_eq!(fault("g.level > alert", 2.0, 20, Quality::Good), "g: `alert` is missing");
    }

    #[test]
    fn a_kind_without_intervals_is_trusted_until_its_device_is_silent_or_else_for_30_hours() {
        let kind = Kind::from_yaml(&GAUGE.replace(", interval_s: 60", "")).unwrap();
        let mut sensor = gauge(&kind, 2.0, 0, Quality::Good);
        let level = AttributeNumber(1);
        assert!(sensor.trusted(level, second(108_000)).is_ok());
        assert_eq!(sensor.trusted(level, second(108_001)).unwrap_err(), "g: `level` is older than 30 h");
        sensor.silent_after = Some(Duration::from_hours(100));
        assert_eq!([360_000, 360_001].map(|now_s| sensor.trusted(level, second(now_s)).is_ok()), [true, false]);
    }

    #[test]
    fn a_contact_without_an_interval_is_trusted_while_its_device_reports() {
        let kind = Kind::from_yaml(GAUGE).unwrap();
        let mut sensor = gauge(&kind, 0.0, 1_000, Quality::Good);
        let open = Reported { value: ValueRef::Boolean(true), observed: second(0), quality: Quality::Good };
        sensor.reported.insert(AttributeNumber(3), open);
        let trusted = [1_180, 1_181].map(|now_s| sensor.trusted(AttributeNumber(3), second(now_s)).is_ok());
        assert_eq!(trusted, [true, false]);
    }
}
