//! `kvarter formula put --dry-run`: the results of a week, with a small plot for each device.

use anyhow::bail;
use kvarter_api::Client;
use kvarter_api::v1::{DevicePreview, Formula, FormulaMistake, FormulaPreview, HistoryPoint, Quality};
use kvarter_conventions::{short, unit_symbol};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::Value as Json;

use super::inputs::quantity;
use super::{devices, emptiness, one_line, result};
use crate::json;
use crate::table::Table;

const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// Four columns for each day of the week.
const COLUMNS: usize = 28;

pub(super) async fn show(asked: Formula, client: &Client, output: Output) -> anyhow::Result<()> {
    let preview = client.preview_formula(asked.clone()).await?;
    if let Some(mistake) = &preview.mistake {
        bail!("{}", pointed(&asked.text, mistake));
    }
    if output.is_json() {
        return Ok(output.json(&to_json(&preview))?);
    }
    let zone = time::shown_zone(client, output).await;
    let show = |time: Option<_>| time.map(|time| time::show_message(time, &zone)).unwrap_or_default();
    let formula = Formula { attribute: preview.attribute.clone(), ..asked };
    let count = preview.device_count;
    output.line(format!("{} would be {}, for {} ({count} now)", formula.name, result(&formula), devices(&formula)))?;
    let unit = preview.attribute.as_ref().map_or("", |attribute| unit_symbol(&attribute.unit));
    let mut table = Table::new(&["DEVICE", "NEWEST RESULT", "AT", "THE WEEK"]);
    for device in &preview.devices {
        let at = show(device.result.as_ref().and_then(|result| result.observe_time));
        table.row([&short(&device.name), &newest(device, unit), &at, &plot(device, &preview)]);
    }
    if !table.is_empty() {
        output.line(format!("{table}\nthe week: {} to {}", show(preview.begin_time), show(preview.end_time)))?;
    }
    if preview.checked_count > 0 {
        let event = if formula.severity.is_empty() { "times that it became true" } else { "alarms" };
        output.line(format!(
            "{event} in that week: {}, on {} of {count} devices that were checked",
            preview.raised_count, preview.checked_count
        ))?;
    }
    preview.empty_selections.iter().try_for_each(|selection| output.line(emptiness(selection)))?;
    Ok(output.line("nothing is stored")?)
}

fn newest(device: &DevicePreview, unit: &str) -> String {
    let Some(result) = &device.result else { return "no value".to_owned() };
    let doubt = if result.quality() == Quality::Good { "" } else { ", uncertain" };
    let missing = if device.missing_count > 0 { format!(", {} left out", device.missing_count) } else { String::new() };
    format!("{}{doubt}{missing}", quantity(result.value.as_ref(), unit))
}

/// The mean of each part of the week as a bar, with a dot where there is no result.
fn plot(device: &DevicePreview, preview: &FormulaPreview) -> String {
    let [begin_s, end_s] = [preview.begin_time, preview.end_time].map(|time| time.unwrap_or_default().seconds);
    let mut columns = vec![Vec::new(); COLUMNS];
    for point in device.history.iter().flat_map(|history| &history.points) {
        let column =
            (point.begin_time.unwrap_or_default().seconds - begin_s) * COLUMNS as i64 / (end_s - begin_s).max(1);
        columns[usize::try_from(column).unwrap_or(0).min(COLUMNS - 1)].push(height(point));
    }
    let means: Vec<f64> = columns.iter().map(|heights| heights.iter().sum::<f64>() / heights.len() as f64).collect();
    let low = means.iter().copied().fold(f64::INFINITY, f64::min);
    let high = means.iter().copied().fold(f64::NEG_INFINITY, f64::max);
    let bar = |mean: &f64| {
        let steps = (1..BARS.len()).filter(|step| (mean - low) * BARS.len() as f64 > (high - low) * *step as f64);
        if mean.is_nan() { '·' } else { BARS[steps.count()] }
    };
    means.iter().map(bar).collect()
}

/// A number's mean, or whether a condition was true.
fn height(point: &HistoryPoint) -> f64 {
    let values = point.states.iter().map(|state| &state.value).chain([&point.value]);
    point.mean + f64::from(values.flatten().any(|value| value.text() == Some("true")))
}

/// The problem, followed by the formula with marks under the wrong part.
fn pointed(text: &str, FormulaMistake { problem, begin, end }: &FormulaMistake) -> String {
    let Some((begin, end)) = begin.zip(*end) else { return problem.clone() };
    let marks = "^".repeat(end.saturating_sub(begin).max(1) as usize);
    format!("{problem}\n  {}\n  {}{marks}", one_line(text), " ".repeat(begin as usize))
}

fn to_json(preview: &FormulaPreview) -> Json {
    let device = |device: &DevicePreview| {
        let result = device.result.as_ref();
        json::fields!(device: name, missing_count, raised_count;
            "value": json::value(result.and_then(|result| result.value.as_ref())),
            "observe_time": json::time(result.and_then(|result| result.observe_time.as_ref())),
            "quality": result.map(|result| json::quality(result.quality())))
    };
    json::fields!(preview: device_count, raised_count, checked_count;
        "attribute": preview.attribute.as_ref().map(json::attribute),
        "warnings": Vec::from_iter(preview.empty_selections.iter().map(emptiness)),
        "begin_time": json::time(preview.begin_time.as_ref()),
        "end_time": json::time(preview.end_time.as_ref()),
        "devices": preview.devices.iter().map(device).collect::<Vec<_>>())
}
