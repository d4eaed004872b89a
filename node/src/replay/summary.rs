//! The top of a replay's page, which says what the town would have gained and what it should do. Pure.

use std::collections::BTreeMap;

use kvarter_actors::replay::Episode;
use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS};
use kvarter_languages::text;
use maud::{Markup, html};

use super::forecasts;
use super::orders::{self, Stake};
use super::outcome::Outcome;

/// The sentences of the two lists.
#[derive(Default)]
struct Conclusions {
    gains: Vec<String>,
    actions: Vec<String>,
}

pub(super) fn section(outcome: &Outcome) -> Markup {
    let language = outcome.language;
    let mut conclusions = Conclusions::default();
    conclusions.add_orders(outcome);
    for verdict in forecasts::verdicts(outcome) {
        conclusions.gains.push(verdict.result);
        conclusions.actions.push(verdict.advice);
    }
    conclusions.add_possible_gains(outcome);
    if conclusions.gains.is_empty() {
        conclusions.gains.push(text!(language, "replay-gained-nothing"));
        conclusions.actions.push(text!(language, "replay-do-more"));
    }
    conclusions.add_doubts(outcome);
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

    fn add_doubts(&mut self, outcome: &Outcome) {
        let mut by_device: BTreeMap<&str, usize> = BTreeMap::new();
        for doubt in &outcome.journal.doubts {
            *by_device.entry(&doubt.device).or_default() += doubt.readings;
        }
        if let Some((device, count)) = by_device.into_iter().max_by_key(|(_, count)| *count) {
            self.actions.push(text!(
                outcome.language,
                "replay-do-check",
                device = outcome.title(device),
                count = count
            ));
        }
    }
}
