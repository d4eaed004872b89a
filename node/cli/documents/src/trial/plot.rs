//! The interval and the blocks of a trial as inline SVG. The report's `page.css` has their colours. Pure.

use kvarter_api::v1::{TrialBlock, TrialControl, TrialMeasure};
use kvarter_kit::time;
use kvarter_languages::text;
use kvarter_plots::{Axis, picture, tenths};
use maud::{Html, html};

use super::Finding;
use super::finding::disturbs;

/// Sizes and margins, in pixels of a page that is as wide as A4.
const WIDTH: f64 = 680.0;
const MARGIN: f64 = 58.0;
const INTERVAL_HEIGHT: f64 = 44.0;
const INTERVAL_Y: f64 = 14.0;
const BLOCKS_HEIGHT: f64 = 120.0;
const BLOCKS_TOP: f64 = 14.0;
/// Below each plot, for the labels of its axis.
const AXIS_HEIGHT: f64 = 16.0;

/// The share of a block's width that its bar fills.
const BAR_SHARE: f64 = 0.8;

/// The gain of the main measure with its interval, on an axis that includes 0. Empty without a result.
pub(super) fn interval(finding: Finding<'_>) -> Html {
    let Some(gain) = finding.main_gain() else { return html! {} };
    let language = finding.language;
    let values = [gain.low_per_day, gain.per_day, gain.high_per_day].map(|it| finding.converted(gain.measure(), it));
    let x = Axis::linear(values).over(MARGIN, WIDTH - MARGIN);
    let [low, middle, high] = values.map(|value| x.at(value));
    let bottom = INTERVAL_HEIGHT - AXIS_HEIGHT;
    let caption = text!(language, "trial-plot-interval", unit = finding.unit(gain.measure()));
    let label = format!("{caption}: {}", finding.range(gain));
    let shapes = html! {
        (x.columns(0.0, bottom, |tick, decimals| language.number(tick, decimals)))
        path.zero d={ "M" (x.at(0.0)) " 0V" (bottom) } {}
        path.range d={ "M" (low) " " (INTERVAL_Y) "H" (high) } {}
        circle.gain cx=(middle) cy=(INTERVAL_Y) r="7" {}
    };
    html! { figure { figcaption { (caption) } (picture(WIDTH, INTERVAL_HEIGHT, &label, &shapes)) } }
}

/// A bar for each block that has ended, on an axis with room for all.
pub(super) fn blocks(finding: Finding<'_>) -> Html {
    let Finding { trial, plan, language, .. } = finding;
    let Some(begin) = trial.blocks.first().and_then(|block| block.begin_time) else { return html! {} };
    let measure = plan.main_measure();
    let per_day = |block: &TrialBlock| {
        let counted = if measure == TrialMeasure::Money { block.money_eur } else { block.energy_kwh };
        Some(finding.converted(measure, counted?) / f64::from(plan.measured_days.max(1)))
    };
    let values: Vec<Option<f64>> = trial.blocks.iter().map(per_day).collect();
    let y = Axis::linear(values.iter().flatten().copied()).over(BLOCKS_HEIGHT - AXIS_HEIGHT, BLOCKS_TOP);
    let width = (WIDTH - MARGIN) / f64::from(2 * plan.pairs).max(values.len() as f64);
    let bar = |index: usize, block: &TrialBlock| {
        let left = MARGIN + index as f64 * width;
        let Some(value) = values[index] else {
            return html! { text x=(tenths(left + width / 2.0)) y=(y.at(0.0) - 3.0) { "×" } };
        };
        let control = if block.control() == TrialControl::Service { "gain" } else { "previous" };
        let class = if block.left_out { format!("{control} left-out") } else { control.to_owned() };
        let x = tenths(left + width * (1.0 - BAR_SHARE) / 2.0);
        let (top, height) = y.bar(value);
        html! {
            rect class=(class) x=(x) y=(top) width=(tenths(width * BAR_SHARE)) height=(height) {}
            @if block.marks().any(disturbs) { text x=(tenths(left + width / 2.0)) y=(top - 1.0) { "*" } }
        }
    };
    let caption = text!(language, "trial-plot-blocks", unit = finding.unit(measure));
    let first_day = finding.date(time::from_message(begin));
    let last_day = trial.end_time.map(|end| finding.date(time::from_message(end))).unwrap_or_default();
    let shapes = html! {
        (y.rows(MARGIN, WIDTH, |tick, decimals| language.number(tick, decimals)))
        @for (index, block) in trial.blocks.iter().enumerate() { (bar(index, block)) }
        text.first x=(MARGIN) y=(BLOCKS_HEIGHT - 3.0) { (first_day) }
        text.last x=(WIDTH) y=(BLOCKS_HEIGHT - 3.0) { (last_day) }
    };
    html! {
        figure {
            figcaption {
                (caption) " "
                small {
                    span class="key previous" {} (text!(language, "trial-previous-control")) " "
                    span class="key" {} (text!(language, "trial-service"))
                }
            }
            (picture(WIDTH, BLOCKS_HEIGHT, &caption, &shapes))
            small.marks { @for id in legend(&trial.blocks, &values) { span { (text!(language, id)) } " " } }
        }
    }
}

/// The texts of the signs that the plot has. A block without a value has no bar.
fn legend(blocks: &[TrialBlock], values: &[Option<f64>]) -> Vec<&'static str> {
    let mut with_bars = blocks.iter().zip(values).filter(|(_, value)| value.is_some()).map(|(block, _)| block);
    let signs = [
        ("trial-plot-disturbed", with_bars.clone().any(|block| block.marks().any(disturbs))),
        ("trial-plot-left-out", with_bars.any(|block| block.left_out)),
        ("trial-plot-no-data", values.contains(&None)),
    ];
    signs.into_iter().filter(|(_, is_used)| *is_used).map(|(id, _)| id).collect()
}
