//! The command `read` of OPC UA and BACnet: reads a device once, and shows each point beside the value that the mapping
//! makes of it. It never writes, and needs no cluster.

use std::sync::Arc;

use anyhow::{anyhow, ensure};
use kvarter_api::v1::Kind;
use kvarter_conventions::unit_symbol;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, value_to_json as to_json};
use serde_json::{Map, Value as Json, json};

use super::image::Samples;
use super::mapping::PointMapping;
use super::model::PointModel;
use super::protocol::DevicePoints;
use super::{PointProtocol, Sample, Site};
use crate::connector::kind_named;
use crate::observation::Observation;
use crate::plant::commissioning_kinds;
use crate::plant::mapping::{NO_WATCHDOG, PlantMapping as _, UNREADABLE_OFFER};
use crate::plant::model::{Model as _, Readings};
use crate::plant::report::{joined, objects, table, titled};
use crate::values::{out_of_range, text};

/// The column headings of the two tables, which are also the field names of their rows in JSON.
const READINGS: [&str; 5] = ["attribute", "point", "raw", "quality", "value"];
const WRITES: [&str; 4] = ["purpose", "point", "now", "released"];

#[derive(Default)]
struct Report {
    readings: Vec<[String; 5]>,
    writes: Vec<[String; 4]>,
    /// The values that the connector would report to the twin.
    values: Map<String, Json>,
    warnings: Vec<String>,
    /// Whether the device lacks a point that is required or written.
    lacks_point: bool,
}

/// Reads the device that has `address` in its binding, and prints the result. Fails if the connector could not serve
/// the device as the mapping says.
pub(crate) async fn run<T: PointProtocol>(
    client: &T,
    address: &str,
    mut mapping: PointMapping,
    connection: &ConnectionArguments,
    output: Output,
) -> anyhow::Result<()> {
    let mut report = Report::default();
    let kinds = commissioning_kinds::check(&mut mapping, connection, &mut report.warnings).await?;
    let Site { server, tag, .. } = client.site(address).map_err(|refusal| anyhow!(refusal))?;
    ensure!(!tag.is_empty() || !mapping.points.use_tag(), "the mapping uses `{{tag}}`, so say which tag to read");
    let device = DevicePoints::new(client, server, &tag, &mapping).map_err(|refusal| anyhow!(refusal))?;
    let samples = device.read_all(client, &mapping).await?;
    let lacks_watchdog = mapping.settings().lacks_watchdog;
    let kind = kind_named(&kinds, &mapping.kind).ok();
    let model = device.model(Arc::new(mapping));
    report.add_readings(&model, &samples, kind.map(Arc::as_ref));
    report.add_offer(&model, &samples);
    report.add_writes(&model, &samples);
    let mut unfit = model.misfits(&samples);
    unfit.extend(lacks_watchdog.then(|| NO_WATCHDOG.to_owned()));
    report.warnings.extend_from_slice(&unfit);
    output.print(&report.json(), report.text())?;
    ensure!(!report.values.is_empty(), "the connector could read nothing with this mapping: see the warnings");
    ensure!(!report.lacks_point, "the device lacks a point that the mapping needs: see the warnings");
    ensure!(unfit.is_empty(), "the connector would refuse this mapping: see the warnings");
    Ok(())
}

impl Report {
    fn add_readings(&mut self, model: &PointModel, samples: &Samples, kind: Option<&Kind>) {
        let Readings { mut fields, uncertain, remarks, .. } = model.readings(samples);
        fields.extend(uncertain);
        self.warnings.extend(remarks);
        let mut units = Map::new();
        match kind.filter(|_| !fields.is_empty()) {
            Some(kind) => {
                let fitted = Observation { fields, ..Observation::default() }.fit(kind);
                self.warnings.extend(fitted.refusals);
                for fitted in fitted.values {
                    self.warnings.extend(out_of_range(&fitted.value, fitted.attribute));
                    self.values.insert(fitted.attribute.name.clone(), to_json(&fitted.value));
                    units.insert(fitted.attribute.name.clone(), unit_symbol(&fitted.attribute.unit).into());
                }
            }
            None => self.values.extend(fields.into_iter().filter_map(|it| Some((it.name, it.value.ok()?)))),
        }
        for (name, binding) in &model.mapping.attributes {
            let Some(rule) = &binding.rule else { continue };
            let quality = quality(samples, rule.point);
            let value: Vec<_> = [&self.values, &units].iter().filter_map(|part| text(part.get(name)?)).collect();
            let value = value.join(" ").trim_end().to_owned();
            let point = model.names[rule.point].clone();
            self.readings.push([name.clone(), point, raw(samples, rule.point), quality.to_owned(), value]);
        }
    }

    fn add_writes(&mut self, model: &PointModel, samples: &Samples) {
        let mapping = &model.mapping;
        let mut add = |purpose: &str, point: usize, release: Option<&Json>| {
            let released = release.map(Json::to_string).unwrap_or_default();
            self.writes.push([purpose.to_owned(), model.names[point].clone(), raw(samples, point), released]);
        };
        for (name, binding) in &mapping.attributes {
            binding.targets.iter().for_each(|target| add(name, target.point, target.release.as_ref()));
        }
        mapping.controls.iter().for_each(|control| add("control", control.point, Some(&control.release)));
        mapping.watchdog.iter().for_each(|watchdog| add("watchdog", watchdog.point, None));
        let missing = model.missing_points(samples);
        self.lacks_point = !missing.is_empty();
        self.warnings.extend(missing);
        self.warnings.extend(model.override_on_site(samples).map(|it| format!("overridden on site: {}", it.cause)));
    }

    /// Shows the point by which the plant offers remote control, if the mapping names one.
    fn add_offer(&mut self, model: &PointModel, samples: &Samples) {
        let Some(offer) = &model.mapping.offer else { return };
        let (value, warning) = match model.is_offered(samples) {
            Some(true) => ("true", None),
            Some(false) => ("false", Some("the plant does not offer remote control now")),
            None => ("", Some(UNREADABLE_OFFER)),
        };
        let point = model.names[offer.point].clone();
        let quality = quality(samples, offer.point).to_owned();
        self.readings.push(["down.offered".to_owned(), point, raw(samples, offer.point), quality, value.to_owned()]);
        self.warnings.extend(warning.map(str::to_owned));
    }

    fn json(&self) -> Json {
        json!({
            "readings": objects(READINGS, &self.readings),
            "writes": objects(WRITES, &self.writes),
            "values": self.values,
            "warnings": self.warnings,
        })
    }

    fn text(&self) -> String {
        joined(&[
            table(READINGS, &self.readings),
            titled("During a hold, the connector would write:", table(WRITES, &self.writes)),
            self.warnings.iter().map(|warning| format!("warning: {warning}")).collect(),
        ])
    }
}

fn quality(samples: &Samples, point: usize) -> &'static str {
    match samples.values.get(&point) {
        Some(Sample::Good(_) | Sample::Slot { .. }) => "good",
        Some(Sample::Uncertain { .. }) => "uncertain",
        Some(Sample::Bad(_)) => "bad",
        Some(Sample::Missing(_) | Sample::NoSlot(_)) | None => "missing",
    }
}

fn raw(samples: &Samples, point: usize) -> String {
    samples.values.get(&point).and_then(Sample::value).map(Json::to_string).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::named_points::test_harness::mapping;

    #[test]
    fn a_watchdog_that_the_plant_lacks_is_a_fault() {
        let text = "kind: pump\nattributes:\n  speed: {point: Speed, down: {}}\ndown: {watchdog: {point: Beat}}\n";
        let mapping = mapping(text, false).unwrap();
        let model = PointModel { names: mapping.points.named("").unwrap(), mapping };
        let values = [(0, Sample::Good(0.into())), (1, Sample::Missing("it is unknown".to_owned()))].into();
        let samples = Samples { values, ..Samples::default() };
        let mut report = Report::default();
        report.add_writes(&model, &samples);
        assert_eq!(report.warnings, ["Beat: it is unknown"]);
        assert!(report.lacks_point);
    }
}
