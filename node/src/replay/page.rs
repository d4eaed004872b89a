//! The page of a replay: one HTML file without scripts, in the style of the monthly report. Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_actors::replay::Episode;
use kvarter_actors::{TwinRef, ValueRef};
use kvarter_api::v1::Kind;
use kvarter_control::kinds::Lighting;
use kvarter_control::{BASELINE, Currency, GAIN_METRICS, Kind as _, POSSIBLE_GAIN_METRICS, StoredReason, Time};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_documents::report::render;
use kvarter_languages::{Language, text};
use maud::{Html, html};

use super::outcome::Outcome;
use super::settings::Setting;
use super::{forecasts, orders, plot, summary};

/// Rows of one table. The CSV files have all.
pub(super) const ROWS_MAX: usize = 500;
/// A longer list is folded.
pub(super) const UNFOLDED_ROWS_MAX: usize = 20;

pub(super) fn html(outcome: &Outcome, settings: &[Setting]) -> String {
    let language = outcome.language;
    let [first, last] = period(outcome);
    let zone = outcome.zone.iana_name().unwrap_or_default();
    let body = html! {
        body {
            header {
                p { (text!(language, "replay-kicker", sensors = outcome.sensor_count(), first = first, last = last, zone = zone)) }
                h1 { (text!(language, "replay-title")) }
            }
            main {
                (summary::section(outcome))
                (totals(outcome))
                (forecasts::section(outcome))
                h2 { (text!(language, "replay-orders")) }
                @for remark in outcome.services().filter_map(|twin| remark(outcome, twin, "learning")) { p.caution { (remark) } }
                (orders::section(outcome))
                h2 { (text!(language, "replay-alarms")) }
                (alarms_by_rule(outcome))
                (episodes(outcome, &outcome.journal.alarms))
                h2 { (text!(language, "replay-doubts")) }
                (doubts(outcome))
                h2 { (text!(language, "replay-services")) }
                @for twin in outcome.services() { (service(outcome, twin)) }
                @if outcome.services().next().is_none() { p { (text!(language, "replay-no-service")) } }
                @for lack in super::lacks::find(outcome) { p.caution { (lack.sentence(language)) } }
                h2 { (text!(language, "replay-limits")) }
                ul {
                    li { (text!(language, "replay-limit-truth")) }
                    li { (text!(language, "replay-limit-plants")) }
                    li { (text!(language, "replay-limit-people")) }
                    li { (text!(language, "replay-limit-learning")) }
                    li { (text!(language, "replay-limit-gaps")) }
                    li { (text!(language, "replay-limit-step", step = duration(outcome.step, language))) }
                }
                h2 { (text!(language, "replay-plots")) }
                (plot::all(outcome))
                h2 { (text!(language, "replay-files")) }
                pre.method lang="en" { (outcome.recording.description) @for setting in settings { "--set " (setting) "\n" } }
            }
        }
    };
    render(language, &text!(language, "replay-title"), include_str!("page.css"), &body)
}

/// The beginning and the end of the recording, in words.
fn period(outcome: &Outcome) -> [String; 2] {
    let language = outcome.language;
    let [first, last] = [outcome.begin(), outcome.end()].map(|time| outcome.local(time).datetime());
    if !outcome.is_under_a_day() {
        return [first, last].map(|moment| language.date(moment.date()));
    }
    let [begin, end] = [first, last].map(|moment| {
        text!(language, "title-time", date = language.date(moment.date()), time = language.time(moment.time()))
    });
    [begin, if first.date() == last.date() { language.time(last.time()) } else { end }]
}

fn totals(outcome: &Outcome) -> Html {
    let Outcome { journal, language, .. } = outcome;
    let tile = |label: &str, count: usize, remark: String| {
        html! { div { dt { (text!(language, label)) } dd { strong { (language.number(count as f64, 0)) } small { (remark) } } } }
    };
    let rate = |count| {
        if outcome.is_under_a_day() {
            return text!(language, "replay-within", time = duration(outcome.length(), *language));
        }
        text!(language, "replay-rate", rate = language.number(outcome.rate(count), 2))
    };
    let percent = language.number(outcome.doubted_percent(), 2);
    let readings = language.number(outcome.recording.reading_count() as f64, 0);
    html! {
        dl.totals {
            (tile("replay-orders", journal.orders.len(), rate(journal.orders.len())))
            (tile("replay-alarms", journal.alarms.len(), rate(journal.alarms.len())))
            (tile("replay-doubts", outcome.doubted_count(), text!(language, "replay-share", percent = percent, readings = readings)))
        }
        @if journal.rejected > 0 { p.caution { (text!(language, "replay-rejected", count = journal.rejected)) } }
    }
}

/// Lists alarms.
fn episodes(outcome: &Outcome, episodes: &[Episode]) -> Html {
    let language = outcome.language;
    let rows = episodes.iter().map(|episode| {
        let lasted = episode.end.map(|end| duration(end.since(episode.begin), language));
        html! {
            td { (moment(outcome, episode.begin)) }
            td { (lasted.unwrap_or_else(|| text!(language, "replay-still-open"))) }
            td { (outcome.title(&episode.device)) }
            td {
                @if !episode.severity.is_empty() { strong { (outcome.rule_title(episode)) } ": " }
                (outcome.description(episode))
            }
        }
    });
    let table = html! { div.episodes { (table(language, &["replay-begin", "replay-lasted", "replay-device", "replay-text"], rows)) } };
    html! {
        @if episodes.len() > UNFOLDED_ROWS_MAX {
            details { summary { (text!(language, "replay-show-list", count = episodes.len())) } (table) }
        } @else {
            (table)
        }
    }
}

fn alarms_by_rule(outcome: &Outcome) -> Html {
    let language = outcome.language;
    let mut by_rule: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for alarm in &outcome.journal.alarms {
        by_rule.entry(outcome.rule_title(alarm)).or_default().push(&alarm.device);
    }
    let rows = by_rule.iter().map(|(rule, sources)| {
        html! {
            th scope="row" { (rule) }
            td { (sources.len()) }
            td { (BTreeSet::from_iter(sources).len()) }
            @if !outcome.is_under_a_day() { td { (language.number(outcome.rate(sources.len()), 2)) } }
        }
    });
    let mut headings = vec!["replay-rule", "replay-alarms", "replay-sources"];
    if !outcome.is_under_a_day() {
        headings.push("replay-rate-heading");
    }
    html! { @if !by_rule.is_empty() { (table(language, &headings, rows)) } }
}

/// A row for each sensor and attribute, the most doubted first.
fn doubts(outcome: &Outcome) -> Html {
    let language = outcome.language;
    let mut by_sensor: BTreeMap<(&str, &str), Vec<&Episode>> = BTreeMap::new();
    for doubt in &outcome.journal.doubts {
        by_sensor.entry((&doubt.device, &doubt.cause)).or_default().push(doubt);
    }
    let readings = |doubts: &[&Episode]| doubts.iter().map(|doubt| doubt.readings).sum::<usize>();
    let mut sensors: Vec<_> = by_sensor.into_values().collect();
    sensors.sort_by_key(|doubts| Reverse(readings(doubts)));
    let rows = sensors.iter().map(|doubts| {
        let longest = doubts.iter().max_by_key(|doubt| doubt.readings).expect("the sensor has one");
        let Episode { device, cause, begin, end, text, .. } = longest;
        html! {
            th scope="row" { (outcome.title(device)) small { (outcome.attribute_title(device, cause)) } }
            td { (readings(doubts)) }
            td { (duration(end.unwrap_or_else(|| outcome.end()).since(*begin), language)) }
            td { (moment(outcome, *begin)) }
            td { (outcome.sentences(device).titles.value(outcome.kind_of(device), cause, text)) }
        }
    });
    html! {
        p.lead { (text!(language, "replay-doubts-lead")) }
        (table(language, &["replay-device", "replay-readings", "replay-longest", "replay-begin", "replay-value"], rows))
    }
}

fn service(outcome: &Outcome, twin: TwinRef<'_>) -> Html {
    let language = outcome.language;
    let kind = outcome.kinds.named(twin.kind()).expect("the node has all kinds");
    html! {
        article.possible {
            h3 { (language.translated(&kind.title).unwrap_or(&kind.name)) " " small { (twin.name()) } }
            (gain(outcome, twin, kind))
            @for caution in slow_inputs(outcome, twin, kind) { p.caution { (caution) } }
            @if let Some(remark) = remark(outcome, twin, "fallback") { p.method { (remark) } }
        }
    }
}

/// The value of an attribute of a service at the end of the recording.
fn remark(outcome: &Outcome, service: TwinRef<'_>, attribute: &str) -> Option<String> {
    let remark = format!("{}: {}", service.name(), outcome.remark(service, attribute, outcome.language)?);
    Some(text!(outcome.language, "replay-at-end", remark = remark))
}

fn gain(outcome: &Outcome, twin: TwinRef<'_>, kind: &Kind) -> Html {
    let language = outcome.language;
    let Some(baseline) = language.translated(&kind.baseline) else {
        return html! { p { (text!(language, "replay-no-gain")) } };
    };
    let baseline = baseline_in_force(outcome, twin, kind).unwrap_or_else(|| baseline.to_owned());
    // The titles of the achieved gains say what is counted.
    let metrics = GAIN_METRICS.into_iter().zip(POSSIBLE_GAIN_METRICS);
    let gains: Vec<_> =
        metrics.filter_map(|(name, possible)| Some((name, outcome.possible(twin, possible)?))).collect();
    let has_loss =
        POSSIBLE_GAIN_METRICS.into_iter().filter_map(|name| outcome.reported(twin, name)?.number()).any(|it| it < 0.0);
    html! {
        @if gains.is_empty() {
            p { (text!(language, "replay-gain-not-shown")) }
        } @else {
            p.figures { @for (name, gain) in gains { span { (outcome.attribute_title(twin.name(), name)) " " strong { (gain) } } } }
            p { (text!(language, if kind.rough { "replay-rough-gain" } else { "replay-gain" }, baseline = baseline)) }
            @if kind.name == Lighting::NAME { p { (text!(language, "replay-recorded-dimming")) } }
            @if outcome.is_short() { p.caution { (text!(language, "replay-short")) } }
            @if has_loss { p.caution { (text!(language, "replay-loss")) } }
        }
    }
}

fn baseline_in_force(outcome: &Outcome, twin: TwinRef<'_>, kind: &Kind) -> Option<String> {
    let language = outcome.language;
    let ValueRef::Text(stored) = outcome.reported(twin, BASELINE)? else { return None };
    let baseline = StoredReason::parse(stored)?;
    let template = language.translated(&kind.reasons.get(baseline.code)?.title)?;
    let date = |time| language.date(outcome.zone.to_datetime(time).date());
    Some(baseline.fill(template, &language.decimal_separator(), &Currency::default(), &date))
}

/// A sentence for each input that the files have less often than the service needs it.
fn slow_inputs(outcome: &Outcome, service: TwinRef<'_>, kind: &Kind) -> Vec<String> {
    let language = outcome.language;
    let district = district_of_short(service.name());
    let mut cautions = Vec::new();
    for input in kind.inputs.iter().filter(|input| input.age_max_s > 0) {
        let age_max = Duration::from_secs(input.age_max_s.into());
        let all = outcome.recording.series.iter().filter(|series| series.attribute == input.attribute);
        let seen = all.filter(|series| [series.device.district(), kvarter_actors::CITY].contains(&district));
        let slow = seen.filter(|series| series.median_interval() > Some(age_max)).map(|series| series.device.short());
        let slow: Vec<_> =
            slow.filter(|device| outcome.kind_of(device).is_some_and(|it| it.name == input.kind)).collect();
        if let Some(device) = slow.first() {
            let attribute = outcome.attribute_title(device, &input.attribute);
            cautions.push(text!(
                language,
                "replay-slow-input",
                count = slow.len(),
                attribute = attribute,
                age = duration(age_max, language)
            ));
        }
    }
    cautions
}

/// `headings` are ids of texts, and each of the `rows` has its cells.
pub(super) fn table(language: Language, headings: &[&str], rows: impl ExactSizeIterator<Item = Html>) -> Html {
    let count = rows.len();
    html! {
        @if count == 0 {
            p { (text!(language, "replay-none")) }
        } @else {
            div.scroll {
                table {
                    thead { tr { @for heading in headings { th scope="col" { (text!(language, heading)) } } } }
                    tbody { @for row in rows.take(ROWS_MAX) { tr { (row) } } }
                }
            }
        }
        @if count > ROWS_MAX { p.caution { (text!(language, "replay-more-rows", count = count - ROWS_MAX)) } }
    }
}

pub(super) fn moment(outcome: &Outcome, time: Time) -> Html {
    let local = outcome.local(time);
    html! { time { (local.date()) } " " small { (outcome.language.time(local.time())) } }
}

/// In the largest unit of which it has at least two.
pub(super) fn duration(time: Duration, language: Language) -> String {
    let seconds = time.as_secs_f64();
    let units = [("replay-days", DAY_S), ("replay-hours", HOUR_S), ("replay-minutes", 60.0)];
    let (id, unit_s) = units.into_iter().find(|(_, unit_s)| seconds >= 2.0 * unit_s).unwrap_or(("replay-seconds", 1.0));
    text!(language, id, count = (seconds / unit_s).round()).replace(' ', "\u{a0}")
}
