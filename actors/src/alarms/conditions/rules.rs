//! The parsed alarm rules of a kind, and the evaluation of a rule about values for one twin.

use kvarter_conventions::DeviceId;
use kvarter_model::interval::{Expectation, SilenceRules};

use super::plants;
use crate::formula::value_code;
use crate::kind::{AlarmRule, Attribute, Kind, Limit, Side, Trigger, is_named};
use crate::message::Condition;
use crate::metering::BUILDING;
use crate::twins::state::TwinRef;
use crate::{AttributeNumber, Catalog, Priority, ReportedValue, TwinValue};
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::{connector, ideas, open_data, reports};
use kvarter_control::{AttributeKey, REASON, StoredReason, Value, ValueRef};

/// The [`crate::ReportedValue::quality`] of a good value, and of one that is out of range.
const GOOD: u8 = 1;
const OUT_OF_RANGE: u8 = 3;
/// How long a value must stay implausible before it raises an alarm, so that a single bad reading does not.
const IMPLAUSIBLE_S: u32 = 60;
/// The text attribute that is quoted in the alarms of equality (`=`) rules, if the kind has it.
const ERROR_CODE: &str = "errorCode";

/// Attributes that an equality (`=`) rule watches, each with the text attribute that describes the rule's alarm.
const EXPLANATIONS: [(AttributeKey, AttributeKey); 1] =
    [(connector::DELIVERY_FAILED.key, connector::DELIVERY_PROBLEM.key)];

/// Service metrics that count cases which each need attention, such as overdue reports. Each is paired with the metrics
/// that increase when there is a new case, so that its alarm can be raised again.
const CASES: [(AttributeKey, &[AttributeKey]); 4] = [
    // The number of overdue reports alone can hide a new case, because one report may be closed while another becomes
    // overdue.
    (reports::OVERDUE_REPORTS.key, &[reports::OVERDUE_REPORTS.key, reports::BROKEN_PROMISES.key]),
    (ideas::OVERDUE_ANSWERS.key, &[ideas::OVERDUE_ANSWERS.key]),
    (ideas::ROUNDS_WITHOUT_KEY.key, &[ideas::ROUNDS_WITHOUT_KEY.key]),
    (open_data::STALE_SETS.key, &[open_data::STALE_SETS.key]),
];

pub(crate) struct KindRules<'a> {
    pub(super) kind: &'a Kind,
    pub(super) catalog: &'a Catalog,
    pub(super) of_values: Vec<AlarmRule>,
    of_silence: &'a SilenceRules,
    /// The properties that name other twins.
    pub(super) references: Vec<&'a Attribute>,
    /// The kind's property `hasGateway`, if it has one. A twin in which it is false is not expected to report.
    has_gateway: Option<AttributeNumber>,
}

impl<'a> KindRules<'a> {
    pub(crate) fn new(kind: &'a Kind, catalog: &'a Catalog) -> Self {
        // The catalog has only kinds with valid rules.
        let rules = kind.alarms.iter().filter_map(|text| AlarmRule::parse(text, kind).ok());
        let of_values = rules.filter(|rule| rule.trigger != Trigger::Silent).collect();
        let of_silence = catalog.silence_rules(&kind.name).expect("the kind is from this catalog");
        let has_gateway = kind.attribute_named("hasGateway").filter(|it| it.property).map(|it| it.number);
        let references = kind.attributes.iter().filter(|it| it.property && it.is_reference()).collect();
        Self { kind, catalog, of_values, of_silence, references, has_gateway }
    }

    pub(super) fn named(&self, name: &str) -> Option<&AlarmRule> {
        self.of_values.iter().find(|rule| rule.name == name).or_else(|| self.of_silence.named(name))
    }

    /// The names of the alarm rules that apply to a twin: the most severe first, and the rule about silence last.
    pub(crate) fn names_for(&self, twin: TwinRef<'_>) -> Vec<String> {
        let mut rules: Vec<&AlarmRule> = self.of_values.iter().collect();
        rules.sort_by_key(|rule| std::cmp::Reverse(crate::kind::severity_rank(&rule.severity)));
        rules.extend(self.expectation(twin).map(Expectation::first_rule));
        rules.into_iter().map(|rule| rule.name.clone()).collect()
    }

    /// False for the result of a formula that does not select `twin`.
    pub(super) fn may_get(&self, twin: TwinRef<'_>, attribute: &Attribute) -> bool {
        self.catalog.formulas().named(&attribute.formula).is_none_or(|formula| {
            formula.document.selects(DeviceId::to_message(twin.id()), twin.kind(), twin.name(), twin.labels())
        })
    }

    pub(crate) fn lacks_gateway(&self, twin: TwinRef<'_>) -> bool {
        let stated = self.has_gateway.and_then(|number| twin.in_force(number));
        stated.is_some_and(|value| value.as_ref() == ValueRef::Boolean(false))
    }

    /// How long the device may go without a reading before it counts as silent, or `None` if it is not expected to
    /// report regularly.
    pub(crate) fn silent_after_us(&self, twin: TwinRef<'_>) -> Option<i64> {
        self.expectation(twin).map(Expectation::silent_after_us)
    }

    /// Whether the device's readings come late by design, in deliveries of its connector such as nightly files.
    pub(crate) fn is_delivered(&self, twin: TwinRef<'_>) -> bool {
        twin.connector_delay_s() > 0 && self.expectation(twin).is_some_and(|expectation| expectation.delay_s > 0)
    }

    pub(super) fn expectation(&self, twin: TwinRef<'_>) -> Option<Expectation<'a>> {
        twin.expectation(self.kind, self.of_silence)
    }

    /// The alarm conditions that follow from a twin's values.
    pub(super) fn met_by(&self, twin: TwinRef<'_>) -> Vec<Condition> {
        let mut conditions = Vec::new();
        for rule in &self.of_values {
            if let Verdict::Met(condition) = evaluate(rule, self.kind, twin) {
                conditions.push(*condition);
            }
        }
        conditions.extend(self.out_of_range(twin));
        conditions.extend(self.uncertain(twin));
        conditions
    }

    /// Returns the alarm condition for a sensor that reports an out-of-range value for an attribute that a threshold
    /// rule watches. That rule cannot be evaluated then, just as if the sensor were silent.
    pub(super) fn out_of_range(&self, twin: TwinRef<'_>) -> Option<Condition> {
        let attribute = self.of_values.iter().find_map(|rule| {
            let Trigger::Beyond { attribute, .. } = rule.trigger else { return None };
            (twin.reported_attribute(attribute)?.quality == OUT_OF_RANGE).then_some(attribute)
        })?;
        let text = text::out_of_range(&self.kind.attribute(attribute)?.name);
        Some(Condition { lasting_s: IMPLAUSIBLE_S, ..Condition::of_twin("out_of_range", "medium", twin, &text) })
    }

    /// Returns the alarm condition for a sensor that reports an uncertain value for an attribute that a threshold rule
    /// watches, unless the kind has its own rule about uncertain values. Results of services do not count as sensors.
    pub(super) fn uncertain(&self, twin: TwinRef<'_>) -> Option<Condition> {
        let has_rule = |attribute| self.of_values.iter().any(|rule| rule.trigger == Trigger::Uncertain { attribute });
        let attribute = self.of_values.iter().find_map(|rule| {
            let Trigger::Beyond { attribute, .. } = rule.trigger else { return None };
            let has_failed = is_uncertain(twin, attribute) && !is_doubted_result(self.kind, twin, attribute);
            (has_failed && !has_rule(attribute)).then_some(attribute)
        })?;
        let text = text::uncertain(&self.kind.attribute(attribute)?.name);
        Some(Condition { lasting_s: IMPLAUSIBLE_S, ..Condition::of_twin("uncertain", "medium", twin, &text) })
    }
}

pub(super) enum Verdict {
    Met(Box<Condition>),
    NotMet,
    /// The twin does not show whether the rule is met.
    Unknown,
}

pub(super) fn evaluate(rule: &AlarmRule, kind: &Kind, twin: TwinRef<'_>) -> Verdict {
    let name = |number| kind.attribute(number).map_or("", |attribute| &attribute.name);
    let value = |number| Some(twin.value(kind.attribute(number)?)?.as_ref());
    let condition = |text: &str| Condition {
        lasting_s: u32::try_from(rule.lasting.as_secs()).unwrap_or(u32::MAX),
        ..Condition::of_twin(&rule.name, &rule.severity, twin, text)
    };
    match &rule.trigger {
        Trigger::Beyond { attribute, side, limit, hysteresis } => {
            if is_uncertain(twin, *attribute) {
                return Verdict::Unknown;
            }
            let Some(number) = value(*attribute).and_then(ValueRef::number) else { return Verdict::NotMet };
            let Some(limit_number) = limit_in_force(limit, kind, twin) else { return Verdict::Unknown };
            if !side.has(number, limit_number, -hysteresis) {
                let is_impossible = twin.reported_attribute(*attribute).is_some_and(|it| it.quality == OUT_OF_RANGE);
                return if is_impossible { Verdict::Unknown } else { Verdict::NotMet };
            }
            let name = name(*attribute);
            let shown_limit = if is_measured(limit, kind) { "*".to_owned() } else { limit_number.to_string() };
            let is_easing = !side.has(number, limit_number, 0.0);
            let sentence = count_sentence(rule, kind, twin);
            let sentence = sentence.as_deref();
            let text = match (sentence, side) {
                (Some(sentence), _) => sentence.replace(Kind::RULE_COUNT, &number.to_string()),
                (None, _) if is_easing => text::near_limit(name, number, limit_number),
                (None, Side::Above) => text::above_limit(name, number, limit_number),
                (None, Side::Below) => text::below_limit(name, number, limit_number),
            };
            Verdict::Met(Box::new(Condition {
                is_easing,
                case_counts: case_counts(kind, name, twin),
                text_pattern: sentence.map_or_else(|| limit_pattern(name, &shown_limit), count_pattern),
                ..condition(&text)
            }))
        }
        Trigger::Is { attribute, .. } if is_doubted_result(kind, twin, *attribute) => Verdict::Unknown,
        Trigger::Is { attribute, value: named } => match value(*attribute) {
            Some(value) if is_named(value, named) && !plants::is_former_status(name(*attribute), twin) => {
                let sentence = explanation(kind, name(*attribute), twin).or_else(|| kind.rule_sentence(&rule.name));
                let text = match (sentence, error_code(kind, twin)) {
                    (Some(sentence), Some(code)) => text::with_error(sentence, code),
                    (Some(sentence), None) => sentence.to_owned(),
                    (None, Some(code)) => text::has_value_and_error(name(*attribute), named, code),
                    (None, None) => text::has_value(name(*attribute), named),
                };
                Verdict::Met(Box::new(condition(&text)))
            }
            Some(_) | None => Verdict::NotMet,
        },
        Trigger::Ignored { attribute } => {
            let Some(desired) = twin.diverging().find(|desired| desired.attribute == *attribute) else {
                return Verdict::NotMet;
            };
            // A reason outlasts its service, and says nothing about a value that a person has set.
            let is_by_service = twin.wanted(desired).is_some_and(|wanted| wanted.priority == Priority::Service);
            if is_by_service && reason(kind, twin).is_some_and(|reason| reason.is_held_back()) {
                return Verdict::NotMet;
            }
            let (is_connected, _) = twin.connectivity();
            if !is_connected {
                return Verdict::Unknown;
            }
            Verdict::Met(Box::new(condition(&text::ignored(name(*attribute)))))
        }
        Trigger::Uncertain { attribute } if is_doubted_result(kind, twin, *attribute) => Verdict::Unknown,
        Trigger::Uncertain { attribute } => match twin.reported_attribute(*attribute) {
            Some(reported) if reported.is_uncertain() => {
                Verdict::Met(Box::new(condition(&text::uncertain(name(*attribute)))))
            }
            Some(reported) if reported.quality == OUT_OF_RANGE => Verdict::Unknown,
            Some(_) | None => Verdict::NotMet,
        },
        Trigger::Silent => Verdict::Unknown,
        Trigger::Holds { text, program } => {
            let trusted = |index: usize| {
                let attribute = &program.terms[index].input()?.attribute;
                let is_doubtful = twin.reported_attribute(attribute.number).is_some_and(|it| it.quality != GOOD);
                let default = kind.safe_state.get(&attribute.name).filter(|_| attribute.property).map(Value::as_ref);
                value_code(value(attribute.number).or(default).filter(|_| !is_doubtful)?)
            };
            match program.value(&trusted) {
                Some(0.0) => Verdict::NotMet,
                Some(_) => Verdict::Met(Box::new(condition(kind.rule_sentence(&rule.name).unwrap_or(text)))),
                None => Verdict::Unknown,
            }
        }
    }
}

/// Matches the description with any reading, and on either side of the limit. A reading that wavers around the limit
/// thus causes no writes.
fn limit_pattern(attribute: &str, limit: &str) -> String {
    text::above_limit(attribute, "*", limit).replace("*,", "*").replace(" above ", " * ")
}

/// A rule's own sentence with a placeholder for the count. It names the building of a meter, since people know that
/// better than the meter's number.
fn count_sentence(rule: &AlarmRule, kind: &Kind, twin: TwinRef<'_>) -> Option<String> {
    let sentence = kind.rule_count_sentence(&rule.name)?;
    Some(twin.target(kind, BUILDING).map_or_else(|| sentence.to_owned(), |name| text::in_building(sentence, name)))
}

/// Matches a rule's own sentence with any count.
fn count_pattern(sentence: &str) -> String {
    let words = sentence.split_whitespace().map(|word| if word.contains(Kind::RULE_COUNT) { "*" } else { word });
    words.collect::<Vec<_>>().join(" ")
}

/// The current values of the counters that increase when `metric` gets a new case, such as another overdue report.
/// Empty unless `metric` is one of [`CASES`].
fn case_counts(kind: &Kind, metric: &str, twin: TwinRef<'_>) -> Vec<i64> {
    let count = |key: &AttributeKey| match kind
        .attribute_named(key.name)
        .and_then(|it| twin.value(it))
        .map(TwinValue::as_ref)
    {
        Some(ValueRef::Integer(count)) => count,
        _ => 0,
    };
    let cases = CASES.iter().filter(|(key, _)| key.kind == kind.name && key.name == metric);
    cases.flat_map(|(_, rising)| *rising).map(count).collect()
}

/// What the twin itself says about the value of `attribute`, if that is one of [`EXPLANATIONS`].
fn explanation<'t>(kind: &Kind, attribute: &str, twin: TwinRef<'t>) -> Option<&'t str> {
    let (_, text) = EXPLANATIONS.iter().find(|(key, _)| key.kind == kind.name && key.name == attribute)?;
    twin.value(kind.attribute_named(text.name)?)?.text().filter(|text| !text.is_empty())
}

fn error_code<'t>(kind: &Kind, twin: TwinRef<'t>) -> Option<&'t str> {
    twin.value(kind.attribute_named(ERROR_CODE)?)?.text().filter(|code| !code.is_empty())
}

fn reason<'t>(kind: &Kind, twin: TwinRef<'t>) -> Option<StoredReason<'t>> {
    StoredReason::parse(twin.value(kind.attribute_named(REASON)?)?.text()?)
}

fn is_uncertain(twin: TwinRef<'_>, attribute: AttributeNumber) -> bool {
    twin.reported_attribute(attribute).is_some_and(ReportedValue::is_uncertain)
}

/// Whether a service or a formula has computed the value from inputs that it does not trust.
fn is_doubted_result(kind: &Kind, twin: TwinRef<'_>, number: AttributeNumber) -> bool {
    twin.reported_attribute(number).is_some_and(ReportedValue::is_withdrawn)
        && kind.attribute(number).is_some_and(|it| it.is_computed() || crate::twins::doubts::is_result(kind, it))
}

/// Resolves an alarm rule's threshold to a number. If the threshold is an attribute, this uses its desired value or
/// property, else its reported value, else the kind's safe state. An uncertain reported value gives `None`.
fn limit_in_force(limit: &Limit, kind: &Kind, twin: TwinRef<'_>) -> Option<f64> {
    let number = match limit {
        Limit::Number(number) => return Some(*number),
        Limit::Attribute(number) => *number,
    };
    let attribute = kind.attribute(number)?;
    if is_uncertain(twin, number) && twin.in_force(number).is_none() {
        return None;
    }
    let known = twin.in_force(number).map(TwinValue::from).or_else(|| twin.value(attribute));
    known.or_else(|| kind.safe_state.get(&attribute.name).map(TwinValue::from))?.as_ref().number()
}

/// Whether an alarm rule's threshold is itself a measured attribute, and so may change with each reading.
fn is_measured(limit: &Limit, kind: &Kind) -> bool {
    matches!(limit, Limit::Attribute(number) if kind.attribute(*number).is_some_and(|it| !it.writable && !it.property))
}
