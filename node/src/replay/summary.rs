//! The top of a replay's page, which says what the town would have gained and what it should do. Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_actors::replay::Episode;
use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS};
use kvarter_languages::{Language, text};
use maud::{Html, html};

use super::orders::{self, Stake};
use super::outcome::{GAP_RULE, Outcome, SILENT_RULE};
use super::page::duration;
use super::{forecasts, lacks};

/// The advice names so many silent sensors, and so many doubted ones. The tables have the others.
const NAMED_SENSORS_MAX: usize = 3;
/// A shorter silence needs no visit: a bus that has ended its duty is silent too.
const SILENCE_MIN: Duration = Duration::from_hours(24);
/// A sensor that came back is worth a visit if it was silent for this share of the recording.
const SILENT_SHARE_MIN: f64 = 0.1;
/// Healthy sensors have a few doubted readings too, so the advice needs both this share and this number.
const DOUBTED_SHARE_MIN: f64 = 0.05;
const DOUBTED_READINGS_MIN: usize = 10;
/// Fewer alarms for silence do not suggest a regular pause.
const SILENCE_ALARMS_MIN: usize = 10;
/// A regular pause raises an alarm at least once in so many days, for example every weekend.
const PAUSE_DAYS_MAX: f64 = 7.0;

/// The sentences of the two lists.
#[derive(Default)]
struct Conclusions {
    gains: Vec<String>,
    actions: Vec<String>,
}

pub(super) fn section(outcome: &Outcome) -> Html {
    let language = outcome.language;
    let mut conclusions = Conclusions::default();
    conclusions.add_assumed_units(outcome);
    conclusions.actions.extend(lacks::find(outcome).iter().map(|lack| lack.sentence(language)));
    conclusions.add_orders(outcome);
    for verdict in forecasts::verdicts(outcome) {
        conclusions.gains.push(verdict.result);
        conclusions.actions.push(verdict.advice);
    }
    conclusions.add_possible_gains(outcome);
    if conclusions.gains.is_empty() {
        conclusions.gains.push(text!(language, "replay-gained-nothing"));
        conclusions.actions.extend(outcome.problems(language));
        conclusions.actions.push(text!(language, "replay-do-more"));
    }
    conclusions.add_silent_sensors(outcome);
    conclusions.add_doubted_sensors(outcome);
    conclusions.actions.extend(silence_hint(outcome, language));
    html! {
        div.conclusions {
            @for (heading, sentences) in [("replay-gained", &conclusions.gains), ("replay-to-do", &conclusions.actions)] {
                section {
                    h2 { (text!(language, heading)) }
                    ul { @for sentence in sentences { li { (sentence) } } }
                }
            }
        }
    }
}

impl Conclusions {
    fn add_orders(&mut self, outcome: &Outcome) {
        let language = outcome.language;
        let ranked: Vec<&Episode> = orders::ranked(outcome).into_iter().map(|(_, order)| order).collect();
        let Some(first) = ranked.first() else { return };
        self.gains.push(text!(language, "replay-gained-orders", count = ranked.len()));
        if let Some(lost) = Stake::of(&outcome.journal.orders).words(language) {
            self.gains.push(text!(language, "replay-gained-losses", lost = lost));
        }
        let open: Vec<&Episode> = ranked.iter().copied().filter(|order| order.end.is_none()).collect();
        if let Some(order) = open.first() {
            let device = outcome.title(&order.device);
            self.actions.push(text!(language, "replay-do-inspect", count = open.len(), device = device));
        }
        let date = language.date(outcome.local(first.begin).date());
        self.actions.push(text!(language, "replay-do-compare", device = outcome.title(&first.device), date = date));
    }

    fn add_possible_gains(&mut self, outcome: &Outcome) {
        let language = outcome.language;
        let [achieved, ..] = GAIN_METRICS;
        let [possible, ..] = POSSIBLE_GAIN_METRICS;
        for twin in outcome.services() {
            let Some(amount) = outcome.possible(twin, possible) else { continue };
            // The title of the achieved gain says what is counted.
            let title = outcome.attribute_title(twin.name(), achieved);
            let service = twin.name();
            self.gains.push(text!(
                language,
                "replay-gained-estimate",
                title = title,
                service = service,
                amount = amount
            ));
            self.actions.push(text!(language, "replay-do-trial", service = service));
        }
    }

    /// A wrong unit makes every figure wrong, so this advice is first.
    fn add_assumed_units(&mut self, outcome: &Outcome) {
        let attributes = outcome.recording.reports.iter().filter_map(|file| file["attributes"].as_array()).flatten();
        let assumed = attributes.filter(|it| it["unit_assumed"].as_bool() == Some(true));
        let units: BTreeSet<(&str, &str)> =
            assumed.filter_map(|it| it["attribute"].as_str().zip(it["unit"].as_str())).collect();
        for (attribute, unit) in units {
            self.actions.push(text!(outcome.language, "replay-do-unit", attribute = attribute, unit = unit));
        }
    }

    /// Names sensors that stayed silent until the end, or were silent for much of the recording.
    fn add_silent_sensors(&mut self, outcome: &Outcome) {
        let language = outcome.language;
        let mut by_device: BTreeMap<&str, (Duration, bool)> = BTreeMap::new();
        for alarm in outcome.journal.alarms.iter().filter(|alarm| alarm.cause == SILENT_RULE) {
            let (silence, is_open) = by_device.entry(&alarm.device).or_default();
            *silence += outcome.lasted(alarm);
            *is_open |= alarm.end.is_none();
        }
        let long_silence = outcome.length().mul_f64(SILENT_SHARE_MIN);
        by_device.retain(|_, (silence, is_open)| *silence >= SILENCE_MIN && (*is_open || *silence >= long_silence));
        let mut sensors: Vec<_> = by_device.into_iter().collect();
        sensors.sort_by_key(|(_, (silence, _))| Reverse(*silence));
        for (device, (silence, is_open)) in sensors.into_iter().take(NAMED_SENSORS_MAX) {
            let id = if is_open { "replay-do-check-still-silent" } else { "replay-do-check-silent" };
            self.actions.push(text!(language, id, device = outcome.title(device), time = duration(silence, language)));
        }
    }

    fn add_doubted_sensors(&mut self, outcome: &Outcome) {
        let language = outcome.language;
        let mut counts: BTreeMap<(String, &str), usize> = BTreeMap::new();
        for doubt in &outcome.journal.doubts {
            *counts.entry((doubt.device.clone(), doubt.cause.as_str())).or_default() += doubt.readings;
        }
        let mut sensors = Vec::new();
        for series in &outcome.recording.series {
            let count = counts.get(&(series.device.short(), series.attribute.as_str())).copied().unwrap_or_default();
            let share = count as f64 / series.readings.len() as f64;
            if count >= DOUBTED_READINGS_MIN && share >= DOUBTED_SHARE_MIN {
                sensors.push((series, share));
            }
        }
        sensors.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        for (series, share) in sensors.into_iter().take(NAMED_SENSORS_MAX) {
            let device = series.device.short();
            self.actions.push(text!(
                language,
                "replay-do-check",
                device = outcome.title(&device),
                attribute = outcome.attribute_title(&device, &series.attribute),
                percent = language.number(100.0 * share, 0)
            ));
        }
    }
}

/// Says how to tell the replay about planned pauses, if most alarms are for silence.
pub(super) fn silence_hint(outcome: &Outcome, language: Language) -> Option<String> {
    let alarms = &outcome.journal.alarms;
    let count = alarms.iter().filter(|alarm| [SILENT_RULE, GAP_RULE].contains(&alarm.cause.as_str())).count();
    let is_most = count >= SILENCE_ALARMS_MIN && 2 * count > alarms.len();
    let is_regular = count as f64 * PAUSE_DAYS_MAX >= outcome.days();
    (is_most && is_regular).then(|| text!(language, "replay-do-silent-hours", count = count))
}
