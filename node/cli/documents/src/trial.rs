//! The result of a trial for a town council: as one A4 page, and as an article of the monthly report. Pure.
//!
//! `finding` has the sentences, and `plot` the pictures. A trial that has not finished shows no gain anywhere.

mod finding;
mod plot;
pub mod test_harness;
#[cfg(test)]
mod tests;

use kvarter_api::v1::{Kind, Trial, TrialPlan, TrialState};
use kvarter_languages::{Language, text};
use maud::{Html, html};

use crate::district_titles::DistrictTitles;
use crate::report::{Currency, NOT_COUNTED, quantity, render};
pub use finding::{Finding, pairs_left_out, shows_difference, unit_of};

/// `trial` has its blocks, and `kind` is that of its service. `kinds` has those of its meters.
pub fn html(
    trial: &Trial,
    kind: &Kind,
    kinds: &[Kind],
    district_titles: &DistrictTitles,
    language: Language,
    currency: &Currency,
    town: Option<&str>,
) -> String {
    let no_plan = TrialPlan::default();
    let plan = trial.plan.as_ref().unwrap_or(&no_plan);
    let finding = Finding { trial, plan, kind, language, currency, district_titles };
    let conversion = currency.conversion(language).filter(|_| finding.shows_money());
    let kicker = if finding.result().is_some() { "trial-kicker" } else { "trial-kicker-unfinished" };
    let body = html! {
        body.measured.council {
            header {
                p { @if let Some(town) = town { (town) " · " } (text!(language, kicker)) }
                h1 { (finding.title()) }
            }
            main {
                (outcome(finding))
                @if let Some(certainty) = finding.certainty() {
                    h2 { (text!(language, "trial-how-sure")) }
                    p { (certainty) " " (text!(language, "trial-season")) }
                    (plot::interval(finding))
                }
                h2 { (text!(language, "trial-how-measured")) }
                p { (finding.method()) " " (finding.meters(kinds)) }
                (plot::blocks(finding))
                @if finding.result().is_some() {
                    h2 { (text!(language, "trial-what-else")) }
                    (side_effects(finding))
                    p { (finding.remarks().join(" ")) }
                }
                p.method {
                    (text!(language, "trial-source", name = &trial.name))
                    @if let Some(conversion) = &conversion { " " (conversion) }
                }
            }
        }
    };
    render(language, &finding.title(), "", &body)
}

pub(crate) fn article(finding: Finding<'_>) -> Html {
    let mark = if finding.gains().is_empty() { "trial-without-result" } else { "trial-measured" };
    html! {
        article {
            h3 { (finding.title()) " " small { (text!(finding.language, mark)) } }
            (outcome(finding))
            (plot::interval(finding))
            (plot::blocks(finding))
            @if finding.result().is_some() { (side_effects(finding)) }
            p.method { (finding.method()) " " (finding.remarks().join(" ")) }
        }
    }
}

/// The planned end, or that of the last block of a stopped trial that has its blocks.
pub(crate) fn end_of(trial: &Trial) -> Option<jiff::Timestamp> {
    let end = match trial.blocks.last() {
        Some(last) if trial.state() == TrialState::Stopped => last.end_time,
        _ => trial.end_time,
    };
    end.map(kvarter_kit::time::from_message)
}

/// The verdict, and a tile for each gain. A measure without a difference has only its interval.
fn outcome(finding: Finding<'_>) -> Html {
    let language = finding.language;
    let caveats = [finding.doubts(), finding.omissions(), finding.disclosures()].concat().join(" ");
    html! {
        p.verdict { strong { (finding.verdict()) } " " (finding.statement()) }
        @if finding.gains().is_empty() && !finding.trial.blocks.is_empty() {
            p.caution { (text!(language, "trial-single-blocks")) }
        }
        @if !finding.gains().is_empty() {
            dl.totals {
                @for gain in finding.gains() {
                    @let range = unbroken(&finding.range(gain));
                    div {
                        dt { (finding.gain_title(gain.measure())) }
                        dd {
                            @if shows_difference(gain) {
                                strong class=[(gain.per_day < 0.0).then_some("negative")] { (finding.gain(gain)) }
                            } @else {
                                strong.undecided { (text!(language, "trial-not-shown")) }
                            }
                            " "
                            small { (text!(language, "trial-interval", range = range)) }
                        }
                    }
                }
            }
        }
        @if !caveats.is_empty() { p.method { (caveats) } }
    }
}

/// With no-break spaces, so that a unit stays on the line of its numbers.
fn unbroken(range: &str) -> String {
    range.replace(' ', "\u{a0}")
}

fn side_effects(finding: Finding<'_>) -> Html {
    let Finding { kind, language, currency, .. } = finding;
    let effects = finding.result().map(|result| result.side_effects.as_slice()).unwrap_or_default();
    let mut rows = Vec::new();
    for effect in effects {
        let attribute = kind.attributes.iter().find(|attribute| attribute.name == effect.attribute);
        let title = attribute.and_then(|attribute| language.translated(&attribute.title));
        let unit = attribute.map_or("", |attribute| attribute.unit.as_str());
        let rate = if unit == finding::EUR { currency.per_eur } else { 1.0 };
        let shown = |mean: Option<f64>| match mean.map(|mean| mean * rate) {
            Some(mean) => quantity(mean, unit, language, currency),
            None => NOT_COUNTED.to_owned(),
        };
        rows.push((title.unwrap_or(&effect.attribute), shown(effect.with_baseline), shown(effect.with_service)));
    }
    html! {
        @if !rows.is_empty() {
            table {
                thead {
                    tr {
                        th scope="col" { (text!(language, "trial-side-effect")) }
                        th scope="col" { (text!(language, "trial-previous-control")) }
                        th scope="col" { (text!(language, "trial-service")) }
                    }
                }
                tbody {
                    @for (title, before, with) in &rows { tr { th scope="row" { (title) } td { (before) } td { (with) } } }
                }
            }
        }
    }
}
