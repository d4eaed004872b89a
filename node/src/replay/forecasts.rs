//! Shows the errors of a replay's forecasts beside those of a plain rule: on the page, in the terminal and as JSON. Pure.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use kvarter_actors::replay::{ForecastError, ForecastScore, ForecastSubject, ScoredForecast, ScoredPart};
use kvarter_kit::counted;
use kvarter_languages::{Language, text};
use maud::{Html, html};
use serde_json::json;

use super::outcome::Outcome;
use super::page::{duration, table};

/// With fewer cases, a mean error is uncertain by more than about a tenth, so the page gives no advice.
const CASES_MIN: usize = 100;

/// Two errors that differ by less than this share count as equal.
const EQUAL_SHARE: f64 = 0.03;

/// How a subject is named. `name` and `unit` are for programs, and the other texts are ids.
pub(super) struct Wording {
    pub(super) name: &'static str,
    pub(super) unit: &'static str,
    title: &'static str,
    method: &'static str,
    /// The plain rule in a few words.
    rule: &'static str,
    /// An error with its unit.
    amount: &'static str,
    decimals: usize,
    /// The title of the naive forecast.
    naive: &'static str,
    /// What a town can do with a good forecast.
    purpose: &'static str,
}

/// What the page's summary says about one subject.
pub(super) struct Verdict {
    pub(super) result: String,
    pub(super) advice: String,
}

impl Wording {
    pub(super) fn of(subject: ForecastSubject) -> Self {
        match subject {
            ForecastSubject::FreeSpaces => Self {
                name: "free_spaces",
                unit: "spaces",
                title: "replay-spaces",
                method: "replay-spaces-method",
                rule: "replay-spaces-rule",
                amount: "replay-spaces-amount",
                decimals: 1,
                naive: "replay-no-change",
                purpose: "replay-spaces-purpose",
            },
            ForecastSubject::FirstArrivals => Self {
                name: "arrival_first_2_hours",
                title: "replay-first-arrivals",
                ..Self::of(ForecastSubject::LaterArrivals)
            },
            ForecastSubject::LaterArrivals => Self {
                name: "arrival_later",
                unit: "seconds",
                title: "replay-later-arrivals",
                method: "replay-arrivals-method",
                rule: "replay-arrivals-rule",
                amount: "replay-arrivals-amount",
                decimals: 0,
                naive: "replay-timetable-alone",
                purpose: "replay-arrivals-purpose",
            },
            ForecastSubject::FillingLevel => Self {
                name: "filling_level",
                unit: "percentage_points",
                title: "replay-levels",
                method: "replay-levels-method",
                rule: "replay-levels-rule",
                amount: "replay-levels-amount",
                decimals: 1,
                naive: "replay-no-change",
                purpose: "replay-levels-purpose",
            },
        }
    }

    fn error(&self, error: ForecastError, language: Language) -> String {
        text!(language, self.amount, amount = language.number(error.absolute, self.decimals))
    }

    fn bias(&self, error: ForecastError, language: Language) -> String {
        let sign = if error.bias > 0.0 { "+" } else { "" };
        text!(language, "replay-bias", bias = format!("{sign}{}", language.number(error.bias, self.decimals)))
    }
}

/// Adds up the scores that have the same `key`.
pub(super) fn sums<K: Ord>(outcome: &Outcome, key: impl Fn(&ScoredPart) -> K) -> BTreeMap<K, ForecastScore> {
    let mut sums: BTreeMap<K, ForecastScore> = BTreeMap::new();
    for (part, score) in &outcome.journal.scores {
        *sums.entry(key(part)).or_default() += *score;
    }
    sums
}

/// By subject, and then by horizon.
pub(super) fn totals(outcome: &Outcome) -> Vec<(ScoredForecast, ForecastScore)> {
    sums(outcome, |part| part.forecast).into_iter().collect()
}

/// Judges each subject by its longest horizon. The first two hours of buses count only if there are no later ones.
pub(super) fn verdicts(outcome: &Outcome) -> Vec<Verdict> {
    let mut longest: BTreeMap<ForecastSubject, Verdict> = BTreeMap::new();
    for (forecast, score) in totals(outcome) {
        longest.extend(verdict(forecast, score, outcome.language).map(|verdict| (forecast.subject, verdict)));
    }
    if longest.contains_key(&ForecastSubject::LaterArrivals) {
        longest.remove(&ForecastSubject::FirstArrivals);
    }
    longest.into_values().collect()
}

fn verdict(forecast: ScoredForecast, score: ForecastScore, language: Language) -> Option<Verdict> {
    let wording = Wording::of(forecast.subject);
    let [service, plain, naive] = score.means()?;
    let title = text!(language, wording.title);
    let simpler = plain.absolute.min(naive.absolute);
    let (comparison, advice) = if score.cases < CASES_MIN {
        (text!(language, "replay-compared-few"), "replay-advice-few")
    } else if service.absolute < simpler * (1.0 - EQUAL_SHARE) {
        let percent = language.number(100.0 * (1.0 - service.absolute / simpler), 0);
        (text!(language, "replay-compared-better", percent = percent), "replay-advice-better")
    } else if service.absolute <= simpler * (1.0 + EQUAL_SHARE) {
        (text!(language, "replay-compared-equal"), "replay-advice-equal")
    } else {
        (text!(language, "replay-compared-worse"), "replay-advice-worse")
    };
    let result = text!(
        language,
        "replay-forecast-result",
        title = &title,
        comparison = comparison,
        ahead = ahead(forecast, language),
        service = wording.error(service, language),
        rule = text!(language, wording.rule),
        plain = wording.error(plain, language),
        naive = wording.error(naive, language),
        naive_title = text!(language, wording.naive),
    );
    Some(Verdict { result, advice: text!(language, advice, title = title, purpose = text!(language, wording.purpose)) })
}

/// Empty if the recording checks no forecast.
pub(super) fn section(outcome: &Outcome) -> Html {
    let language = outcome.language;
    let totals = totals(outcome);
    let subjects = totals.chunk_by(|(one, _), (other, _)| one.subject == other.subject);
    html! {
        @if !totals.is_empty() {
            h2 { (text!(language, "replay-forecasts")) }
            p.lead { (text!(language, "replay-forecasts-lead")) }
            @for horizons in subjects { (subject(horizons, language)) }
        }
    }
}

/// `horizons` are those of one subject.
fn subject(horizons: &[(ScoredForecast, ForecastScore)], language: Language) -> Html {
    let wording = Wording::of(horizons[0].0.subject);
    let errors = horizons.iter().filter_map(|(_, score)| score.means()).flatten();
    let largest = errors.map(|error| error.absolute).fold(f64::MIN_POSITIVE, f64::max);
    let unanswered: usize = horizons.iter().map(|(_, score)| score.unanswered).sum();
    let rows = horizons.iter().map(|(forecast, score)| {
        html! {
            th scope="row" { (ahead(*forecast, language)) }
            td { (language.number(score.cases as f64, 0)) }
            @if let Some(means) = score.means() {
                @for error in means {
                    td {
                        strong { (wording.error(error, language)) }
                        span.meter style=(format!("width:{:.0}%", 100.0 * error.absolute / largest)) {}
                        small { (wording.bias(error, language)) }
                    }
                }
            } @else {
                td colspan="3" { (text!(language, "replay-no-forecast")) }
            }
        }
    });
    let headings = ["replay-ahead", "replay-cases", "replay-kvarter", "replay-plain-rule", wording.naive];
    html! {
        article.errors {
            h3 { (text!(language, wording.title)) }
            (table(language, &headings, rows))
            p.method {
                (text!(language, wording.method))
                @if unanswered > 0 { " " (text!(language, "replay-unanswered", count = unanswered)) }
            }
        }
    }
}

/// The lines for the terminal.
pub(super) fn describe(outcome: &Outcome, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let english = outcome.language.all().english();
    for horizons in totals(outcome).chunk_by(|(one, _), (other, _)| one.subject == other.subject) {
        let wording = Wording::of(horizons[0].0.subject);
        writeln!(f, "  mean error of forecasts: {}", text!(english, wording.title).to_lowercase())?;
        let naive_title = text!(english, wording.naive).to_lowercase();
        for (forecast, score) in horizons {
            write!(
                f,
                "    {} ahead, {}",
                ahead(*forecast, english).replace('\u{a0}', " "),
                counted(score.cases, "case")
            )?;
            if let Some(means) = score.means() {
                let [service, plain, naive] =
                    means.map(|error| format!("{} ({})", wording.error(error, english), wording.bias(error, english)));
                write!(f, ": Kvarter {service}, plain rule {plain}, {naive_title} {naive}")?;
            }
            if score.unanswered > 0 {
                write!(f, "; no forecast in {}", counted(score.unanswered, "further case"))?;
            }
            writeln!(f)?;
        }
    }
    Ok(())
}

/// The totals, with the names of the columns in the CSV file.
pub(super) fn to_json(outcome: &Outcome) -> Vec<serde_json::Value> {
    let row = |(forecast, score): (ScoredForecast, ForecastScore)| {
        let wording = Wording::of(forecast.subject);
        let [service, plain, naive] = score.means().map_or([None; 3], |means| means.map(Some));
        json!({
            "forecast": wording.name,
            "minutes_ahead": forecast.minutes_ahead,
            "unit": wording.unit,
            "cases": score.cases,
            "cases_without_forecast": score.unanswered,
            "error": service.map(|error| error.absolute),
            "bias": service.map(|error| error.bias),
            "plain_error": plain.map(|error| error.absolute),
            "plain_bias": plain.map(|error| error.bias),
            "naive_error": naive.map(|error| error.absolute),
            "naive_bias": naive.map(|error| error.bias),
        })
    };
    totals(outcome).into_iter().map(row).collect()
}

fn ahead(forecast: ScoredForecast, language: Language) -> String {
    duration(Duration::from_mins(forecast.minutes_ahead.into()), language)
}
