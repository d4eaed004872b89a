//! Ranks the work orders of a replay by what is at stake, and shows them on its page. Pure.

use std::cmp::Reverse;
use std::fmt;

use kvarter_actors::replay::Episode;
use kvarter_documents::report::{Currency, quantity};
use kvarter_languages::{Language, text};
use maud::{Html, html};

use super::close_up;
use super::outcome::Outcome;
use super::page::{ROWS_MAX, UNFOLDED_ROWS_MAX, duration, moment, table};

/// In the ranking, a cubic metre of water counts as this much energy. It assumes 1 EUR/m³ and 0.10 EUR/kWh.
const KWH_PER_M3: f64 = 10.0;

/// What faults lost while their work orders were open. `None`: no order stated such a loss.
#[derive(Clone, Copy)]
pub(super) struct Stake {
    pub(super) water_m3: Option<f64>,
    pub(super) energy_kwh: Option<f64>,
}

impl Stake {
    pub(super) fn of<'a>(orders: impl IntoIterator<Item = &'a Episode> + Copy) -> Self {
        let water = orders.into_iter().filter_map(|order| order.water_lost_m3);
        let energy = orders.into_iter().filter_map(|order| order.energy_lost_kwh);
        Self { water_m3: water.reduce(|sum, more| sum + more), energy_kwh: energy.reduce(|sum, more| sum + more) }
    }

    /// Such as "1,200 m³ of water". `None` without a loss.
    pub(super) fn words(self, language: Language) -> Option<String> {
        let currency = Currency::new("EUR", None).expect("euros need no rate");
        let water = self.water_m3.map(|amount| quantity(amount, "MTQ", language, &currency));
        let energy = self.energy_kwh.map(|amount| quantity(amount, "KWH", language, &currency));
        match (water, energy) {
            (Some(water), Some(energy)) => Some(text!(language, "replay-lost-both", water = water, energy = energy)),
            (Some(water), None) => Some(text!(language, "replay-lost-water", water = water)),
            (None, Some(energy)) => Some(text!(language, "replay-lost-energy", energy = energy)),
            (None, None) => None,
        }
    }

    fn weight_kwh(self) -> f64 {
        self.water_m3.unwrap_or_default() * KWH_PER_M3 + self.energy_kwh.unwrap_or_default()
    }
}

/// Each work order with its rank, from 1. The largest loss is first. Orders without a loss follow, the longest first.
pub(super) fn ranked(outcome: &Outcome) -> Vec<(usize, &Episode)> {
    let weight_kwh = |order: &Episode| Stake::of([order]).weight_kwh();
    let mut orders: Vec<&Episode> = outcome.journal.orders.iter().collect();
    orders.sort_by_cached_key(|order| Reverse(outcome.lasted(order)));
    orders.sort_by(|one, other| weight_kwh(other).total_cmp(&weight_kwh(one)));
    (1..).zip(orders).collect()
}

/// The lines for the terminal, which follow the number of work orders.
pub(super) fn describe(outcome: &Outcome, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let Some(lost) = Stake::of(&outcome.journal.orders).words(outcome.language.all().english()) else { return Ok(()) };
    writeln!(f, "    lost while they were open, estimated: {lost}")
}

pub(super) fn section(outcome: &Outcome) -> Html {
    let language = outcome.language;
    let ranked = ranked(outcome);
    let total = Stake::of(&outcome.journal.orders);
    let rows = ranked.iter().map(|(rank, order)| {
        let lost = Stake::of([*order]).words(language);
        html! {
            th scope="row" { a href={ "#order-" (rank) } { (rank) ". " (outcome.title(&order.device)) } }
            td { (lost.unwrap_or_else(|| text!(language, "replay-no-loss"))) }
            td { (moment(outcome, order.begin)) }
            td { (lasted(outcome, order)) }
        }
    });
    let overview = table(language, &["replay-device", "replay-at-stake", "replay-begin", "replay-lasted"], rows);
    let shown = &ranked[..ranked.len().min(ROWS_MAX)];
    let (first, folded) = shown.split_at(shown.len().min(UNFOLDED_ROWS_MAX));
    html! {
        @if !ranked.is_empty() {
            p.lead {
                (text!(language, "replay-orders-lead"))
                @if total.water_m3.is_some() && total.energy_kwh.is_some() {
                    " " (text!(language, "replay-orders-units", kwh = KWH_PER_M3))
                }
            }
        }
        @if folded.is_empty() {
            div.ranking { (overview) }
        } @else {
            details.ranking { summary { (text!(language, "replay-show-list", count = ranked.len())) } (overview) }
        }
        @for (rank, order) in first { (card(outcome, *rank, order)) }
        @if !folded.is_empty() {
            details {
                summary { (text!(language, "replay-show-orders", count = folded.len())) }
                @for (rank, order) in folded { (card(outcome, *rank, order)) }
            }
        }
        @if ranked.len() > ROWS_MAX { p.caution { (text!(language, "replay-more-orders", count = ranked.len() - ROWS_MAX)) } }
    }
}

fn card(outcome: &Outcome, rank: usize, order: &Episode) -> Html {
    let language = outcome.language;
    let sentences = outcome.sentences(&order.device);
    html! {
        article.work id={ "order-" (rank) } {
            h3 {
                (rank) ". " (outcome.title(&order.device))
                @if let Some(lost) = Stake::of([order]).words(language) { " " small { (lost) } }
            }
            p.method { (moment(outcome, order.begin)) " · " (lasted(outcome, order)) }
            p { (sentences.translate(&order.text)) }
            @if order.last_text != order.text {
                p { em { (text!(language, "replay-last-text")) } " " (sentences.translate(&order.last_text)) }
            }
            (close_up::all(outcome, order))
        }
    }
}

fn lasted(outcome: &Outcome, order: &Episode) -> String {
    let time = duration(outcome.lasted(order), outcome.language);
    if order.end.is_some() { time } else { text!(outcome.language, "replay-open-after", time = time) }
}
