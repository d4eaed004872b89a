//! Alarm rules: conditions of a device that people have to know about, written as one line in its kind.
//! `node/docs/guide/alarms.md` describes the syntax.
//!
//! ```text
//! high_water critical: currentLevel > alertLevel hysteresis 0.05 for 60s
//! defective high: status = defectiveLamp clear_after 10m
//! ignored low: dimmingLevel ignored for 15m
//! frozen medium: level uncertain
//! silent medium: silent for 2h
//! dry high: speed > 0 and flow < 1 for 5m
//! ```

use std::sync::Arc;
use std::time::Duration;

use crate::AttributeNumber;
use crate::formula::Program;
use crate::kind::{Attribute, Kind, ValueType, is_item_name};
use kvarter_control::ValueRef;
use kvarter_conventions::time::to_micros;

/// From the least important; as in Smart Data Models Alert.
pub const SEVERITIES: [&str; 5] = ["informational", "low", "medium", "high", "critical"];

/// Higher for a more important severity.
pub fn severity_rank(severity: &str) -> usize {
    SEVERITIES.iter().position(|known| *known == severity).unwrap_or(0)
}

#[derive(Clone, Debug, PartialEq)]
pub struct AlarmRule {
    /// Unique in the kind.
    pub name: String,
    /// One of `SEVERITIES`.
    pub severity: String,
    pub trigger: Trigger,
    /// The condition must last this long.
    pub lasting: Duration,
    /// The condition must be over for this long before its alarm is cleared. `None`: the service's default.
    pub clear_after: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Trigger {
    /// The reported number is beyond a limit. An alarm lasts until the number is back by the hysteresis.
    Beyond { attribute: AttributeNumber, side: Side, limit: Limit, hysteresis: f64 },
    /// The reported value is this one.
    Is { attribute: AttributeNumber, value: String },
    /// The device does not report what is desired.
    Ignored { attribute: AttributeNumber },
    /// The reported value has the quality *uncertain*.
    Uncertain { attribute: AttributeNumber },
    /// The device reports nothing at all.
    Silent,
    /// Any other condition about the device's values, in the language of formulas.
    Holds { text: String, program: Program },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Above,
    Below,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Limit {
    Number(f64),
    /// The desired value there, or else what the device reports.
    Attribute(AttributeNumber),
}

/// The words that may follow a condition, each with a value.
pub const RULE_OPTIONS: [&str; 3] = ["for", "clear_after", "hysteresis"];
const FORM: &str = "must be `NAME SEVERITY: ATTRIBUTE > LIMIT`, `… < LIMIT`, `… = VALUE`, `… ignored`, \
                    `… uncertain`, `silent`, or a condition such as `speed > 0 and flow < 1`, possibly with `hysteresis NUMBER`, `for TIME` and `clear_after TIME`, \
                    such as 90s, 15m or 2h";

impl AlarmRule {
    /// Reads a rule for devices of `kind`.
    pub fn parse(text: &str, kind: &Kind) -> Result<Self, String> {
        Self::parse_with(text, kind, &[])
    }

    /// Like [`Self::parse`], for a rule that also names devices of the kinds `others`, as [`crate::formula::condition_sensor`] does.
    pub fn parse_with(text: &str, kind: &Kind, others: &[Arc<Kind>]) -> Result<Self, String> {
        let (head, condition) = text.split_once(':').ok_or(FORM)?;
        let [name, severity] = words(head)[..] else { return Err(FORM.to_owned()) };
        if !Kind::is_name(name) {
            return Err("name must match [a-z][a-z0-9_]{0,62}".to_owned());
        }
        if !SEVERITIES.contains(&severity) {
            return Err(format!("severity must be one of {}", SEVERITIES.join(", ")));
        }
        let mut condition = words(condition);
        let lasting = take_option(&mut condition, "for", duration);
        let clear_after = take_option(&mut condition, "clear_after", duration);
        let hysteresis = take_option(&mut condition, "hysteresis", amount);
        let numbered = |name: &str| {
            let attribute = kind.attribute_named(name).filter(|attribute| is_number(attribute));
            attribute
                .map(|attribute| attribute.number)
                .ok_or_else(|| format!("`{name}` is not a numeric attribute of the kind"))
        };
        let is_plain = |word: &str| is_item_name(word) || word.parse::<f64>().is_ok();
        let is_state = |name: &str| is_item_name(name) && !kind.attribute_named(name).is_some_and(is_number);
        let trigger = match condition[..] {
            ["silent"] => Trigger::Silent,
            [name, "ignored"] => {
                let attribute = kind.attribute_named(name).filter(|attribute| attribute.writable);
                Trigger::Ignored { attribute: attribute.ok_or(format!("`{name}` is not writable"))?.number }
            }
            [name, "uncertain"] => {
                let attribute = kind.attribute_named(name).filter(|attribute| attribute.plausibility().is_some());
                Trigger::Uncertain { attribute: attribute.ok_or(format!("`{name}` has no `plausible` rule"))?.number }
            }
            [name, "=", value] if is_state(name) && others.is_empty() => {
                let attribute = kind.attribute_named(name).ok_or(format!("the kind has no `{name}`"))?;
                let has_value = match attribute.value_type {
                    ValueType::Boolean => ["true", "false"].contains(&value),
                    ValueType::Enum => attribute.values.iter().any(|known| known == value),
                    _ => false,
                };
                if !has_value {
                    return Err(format!("`{name}` is never `{value}`"));
                }
                Trigger::Is { attribute: attribute.number, value: value.to_owned() }
            }
            [name, side @ (">" | "<"), limit] if is_item_name(name) && is_plain(limit) => Trigger::Beyond {
                attribute: numbered(name)?,
                side: if side == ">" { Side::Above } else { Side::Below },
                limit: match limit.parse::<f64>() {
                    Ok(number) if number.is_finite() => Limit::Number(number),
                    _ => Limit::Attribute(numbered(limit)?),
                },
                hysteresis: hysteresis.unwrap_or_default(),
            },
            [] => return Err(FORM.to_owned()),
            _ if condition.iter().any(|word| RULE_OPTIONS.contains(word)) => return Err(FORM.to_owned()),
            _ => {
                let text = condition.join(" ");
                Trigger::Holds { program: kind.condition(&text, others)?, text }
            }
        };
        if hysteresis.is_some() && !matches!(trigger, Trigger::Beyond { .. }) {
            return Err("only a limit has a hysteresis, as in `level > 2`: for a computed value, write a formula and compare its result".to_owned());
        }
        let lasting = lasting.unwrap_or_default();
        Ok(Self { name: name.to_owned(), severity: severity.to_owned(), trigger, lasting, clear_after })
    }

    pub fn lasting_us(&self) -> i64 {
        to_micros(self.lasting)
    }
}

impl Kind {
    /// Stands for the reported number in the sentence of a rule.
    pub const RULE_COUNT: &str = "{count}";

    /// Whether one of its alarm rules needs the language of formulas, which release 0.3.0 cannot read.
    pub fn has_rule_with_formula(&self) -> bool {
        let mut rules = self.alarms.iter().filter_map(|text| AlarmRule::parse(text, self).ok());
        rules.any(|rule| matches!(rule.trigger, Trigger::Holds { .. }))
    }

    /// The English description of the alarms of an `=` rule: the text `rule_NAME`, unless that has placeholders.
    pub fn rule_sentence(&self, rule: &str) -> Option<&str> {
        let english = self.texts.get(&format!("rule_{rule}"))?.get("en")?;
        (!english.contains('{')).then_some(english.as_str())
    }

    /// The English description of the alarms of a `>` or `<` rule: the text `rule_NAME`, if its only placeholder is
    /// [`Kind::RULE_COUNT`].
    pub fn rule_count_sentence(&self, rule: &str) -> Option<&str> {
        let english = self.texts.get(&format!("rule_{rule}"))?.get("en")?;
        (english.contains(Self::RULE_COUNT) && english.matches('{').count() == 1).then_some(english.as_str())
    }

    /// Whether a value of `attribute` shows that a device works. Properties and what services derive do not, unless
    /// the kind has nothing else.
    pub fn is_sign_of_life(&self, attribute: &Attribute) -> bool {
        let is_measured = |attribute: &Attribute| !attribute.derived && !attribute.property;
        is_measured(attribute) || !attribute.is_computed() && !self.attributes.iter().any(is_measured)
    }
}

impl Side {
    /// Whether `number` is on this side of `limit` by more than `margin`.
    pub fn has(self, number: f64, limit: f64, margin: f64) -> bool {
        match self {
            Self::Above => number > limit + margin,
            Self::Below => number < limit - margin,
        }
    }
}

/// Whether a rule means this value with its text.
pub fn is_named(value: ValueRef<'_>, text: &str) -> bool {
    match value {
        ValueRef::Text(value) => value == text,
        ValueRef::Boolean(value) => text.parse() == Ok(value),
        _ => false,
    }
}

fn is_number(attribute: &Attribute) -> bool {
    matches!(attribute.value_type, ValueType::Number | ValueType::Integer)
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

/// Removes `name` and the value after it, which it returns. An option with an invalid value stays among the words.
fn take_option<T>(words: &mut Vec<&str>, name: &str, parse: fn(&str) -> Option<T>) -> Option<T> {
    let mut named = words.windows(2).enumerate().filter(|(_, pair)| pair[0] == name);
    let (index, value) = named.find_map(|(index, pair)| Some((index, parse(pair[1])?)))?;
    words.drain(index..index + 2);
    Some(value)
}

fn amount(text: &str) -> Option<f64> {
    text.parse().ok().filter(|amount: &f64| amount.is_finite() && *amount >= 0.0)
}

fn duration(text: &str) -> Option<Duration> {
    let (number, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let seconds = [("s", 1), ("m", 60), ("h", 3_600), ("d", 86_400)].into_iter().find(|(known, _)| *known == unit)?.1;
    number.parse::<u32>().ok().map(|number| Duration::from_secs(u64::from(number) * seconds))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    fn parse(kind: &str, text: &str) -> Result<AlarmRule, String> {
        AlarmRule::parse(text, Catalog::built_in().kind(kind).unwrap())
    }

    #[test]
    fn rules_are_one_line() {
        let rule =
            parse("flood_level", "high_water critical: currentLevel > alertLevel hysteresis 0.05 for 2m").unwrap();
        assert_eq!((&*rule.name, &*rule.severity, rule.lasting.as_secs()), ("high_water", "critical", 120));
        let Trigger::Beyond { side: Side::Above, limit: Limit::Attribute(_), hysteresis: 0.05, .. } = rule.trigger
        else {
            panic!("{rule:?}")
        };
        assert_eq!(parse("luminaire", "quiet low: silent for 1h").unwrap().trigger, Trigger::Silent);
        parse("luminaire", "ignored low: dimmingLevel ignored").unwrap();
        parse("luminaire", "hot high: temperature > 80").unwrap();
        parse("cabinet", "open high: doorOpen = true").unwrap();
    }

    #[test]
    fn each_built_in_rule_about_an_enum_or_a_boolean_has_a_sentence() {
        for kind in Catalog::built_in().kinds() {
            for text in &kind.alarms {
                let rule = AlarmRule::parse(text, kind).unwrap();
                let needs_sentence = matches!(rule.trigger, Trigger::Is { .. });
                assert_eq!(kind.rule_sentence(&rule.name).is_some(), needs_sentence, "{}: {text}", kind.name);
            }
        }
    }

    #[test]
    fn each_built_in_rule_that_counts_cases_has_a_sentence() {
        for kind in Catalog::built_in().kinds() {
            for text in kind.alarms.iter().filter(|text| text.ends_with(" > 0")) {
                let rule = AlarmRule::parse(text, kind).unwrap();
                assert!(kind.rule_count_sentence(&rule.name).is_some(), "{}: {text}", kind.name);
            }
        }
    }

    #[test]
    fn a_rule_may_delay_its_clearing() {
        let text = "blocked high: status = blocked clear_after 5m for 10s";
        let rule = parse("pump", text).unwrap();
        assert_eq!((rule.lasting.as_secs(), rule.clear_after), (10, Some(Duration::from_secs(300))));
    }

    #[test]
    fn a_wrong_rule_explains_what_is_wrong() {
        let cases = [
            ("hot: temperature > 80", "must be `NAME SEVERITY: "),
            ("hot urgent: temperature > 80", "severity must be one of informational, "),
            ("Hot high: temperature > 80", "name must match"),
            ("hot high: heat > 80", "`heat` is not a numeric attribute of the kind"),
            ("hot high: temperature > much", "`much` is not a numeric attribute of the kind"),
            ("hot high: temperature > 80 for ever", "must be `NAME SEVERITY: "),
            ("hot high: temperature > 80 for 4é", "must be `NAME SEVERITY: "),
            ("hot high: temperature > 80 clear_after soon", "must be `NAME SEVERITY: "),
            ("off high: status = gone", "`status` is never `gone`"),
            ("off high: status = ok hysteresis 2", "only a limit has a hysteresis"),
            ("hot high: temperature ignored", "`temperature` is not writable"),
            ("odd low: status uncertain", "`status` has no `plausible` rule"),
        ];
        for (text, expected) in cases {
            let error = parse("luminaire", text).unwrap_err();
            assert!(error.starts_with(expected), "{text}: {error}");
        }
    }
}
