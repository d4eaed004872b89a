//! The result of `kvarter connect modbus read`, as text and as JSON. Pure.

use std::fmt;

use kvarter_api::v1::{Kind, Value};
use kvarter_conventions::unit_symbol;
use kvarter_kit::value_to_json as to_json;
use kvarter_records::catalog::steered;
use kvarter_records::fieldbus::modbus::INDEX;
use serde_json::{Value as Json, json};

use crate::modbus::mapping::Survey;
use crate::modbus::register::Registers;
use crate::modbus::sunspec::{Description, Identity};
use crate::observation::{Field, Observation};
use crate::plant::model::{Held, Model};
use crate::plant::report::{joined, objects, table, titled};
use crate::values::text;

/// The column headings of the two tables, which are also the field names of their rows in JSON.
const READINGS: [&str; 6] = ["attribute", "register", "raw", "value", "other_word_order", "other_address_base"];
const WRITES: [&str; 5] = ["purpose", "register", "raw", "held", "released"];

#[derive(Default)]
pub(super) struct Report {
    /// The self-description of the device. Only SunSpec devices have one.
    description: Option<Description>,
    readings: Vec<[String; 6]>,
    writes: Vec<[String; 5]>,
    /// The values that the connector would report to the twin.
    values: Vec<Reported>,
    pub(super) commands: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// Whether every request of the poll failed.
    pub(super) has_read_nothing: bool,
    pub(super) lacks_watchdog: bool,
}

struct Reported {
    kind: String,
    /// The position among the unit's devices of this kind, starting at 1.
    index: usize,
    attribute: String,
    value: Json,
    unit: String,
}

impl Report {
    pub(super) fn add_survey(&mut self, survey: Survey) {
        self.readings = survey.readings;
        self.writes = survey.writes;
        self.warnings.extend(survey.warnings);
    }

    pub(super) fn add_description(&mut self, description: Description) {
        if description.kinds.is_empty() {
            self.warnings.push("it has no model of an inverter, a battery or a meter; try another --unit".to_owned());
        }
        self.description = Some(description);
    }

    pub(super) fn add_values(&mut self, kind: &Kind, index: usize, fields: Vec<Field>) {
        let fitted = Observation { fields, ..Observation::default() }.fit(kind);
        self.values.extend(fitted.values.iter().map(|it| Reported {
            kind: kind.name.clone(),
            index,
            attribute: it.attribute.name.clone(),
            value: to_json(&it.value),
            unit: unit_symbol(&it.attribute.unit).to_owned(),
        }));
    }

    /// Adds the writes that a SunSpec device would get for a desired value of 0, or a warning that says why it cannot
    /// be controlled.
    pub(super) fn add_controls(&mut self, kind: &Kind, plant: &impl Model<Registers>, registers: &Registers) {
        let hexadecimal =
            |words: &[u16]| words.iter().map(|word| format!("0x{word:04X}")).collect::<Vec<_>>().join(" ");
        for attribute in steered(kind) {
            let name = &attribute.name;
            // The connector writes a value only once the device shows its revert time (the timeout after which it drops
            // the value), so simulate writing that first.
            let mut prepared = registers.clone();
            for setting in plant.take(name, &Value::from(0.0), registers).unwrap_or_default() {
                prepared.insert(setting.first, &setting.words);
            }
            let taken = match plant.take(name, &Value::from(0.0), &prepared) {
                Ok(taken) => taken,
                Err(refusal) => {
                    self.warnings.push(format!("{name} cannot be steered: {refusal}"));
                    continue;
                }
            };
            let released = plant.release(name, &Held::new(), registers).unwrap_or_default();
            for write in taken {
                let release = released.iter().find(|release| release.first == write.first);
                self.writes.push([
                    format!("{name}=0"),
                    format!("holding {}", write.first.address),
                    hexadecimal(&registers.words(write.block()).unwrap_or_default()),
                    hexadecimal(&write.words),
                    release.map(|release| hexadecimal(&release.words)).unwrap_or_default(),
                ]);
            }
        }
    }

    pub(super) fn json(&self) -> Json {
        let mut values = json!({});
        for Reported { kind, index, attribute, value, .. } in &self.values {
            let key = if *index > 1 { format!("{kind} {index}") } else { kind.clone() };
            let of_kind = if self.description.is_some() { &mut values[key] } else { &mut values };
            of_kind[attribute] = value.clone();
        }
        let device = self.description.as_ref().map(|Description { identity, models, kinds }| {
            let Identity { maker, product, serial_number } = identity;
            json!({
                "maker": maker,
                "product": product,
                "serial_number": serial_number,
                "models": models,
                "kinds": kinds,
            })
        });
        json!({
            "device": device,
            "readings": objects(READINGS, &self.readings),
            "writes": objects(WRITES, &self.writes),
            "values": values,
            "commands": self.commands,
            "warnings": self.warnings,
        })
    }

    /// Returns the paragraphs of the text report, each as a list of lines.
    fn paragraphs(&self) -> Vec<Vec<String>> {
        let device = self.description.iter().flat_map(|Description { identity, models, .. }| {
            let Identity { maker, product, serial_number } = identity;
            let models: Vec<_> = models.iter().map(u16::to_string).collect();
            [
                format!("{maker} {product}, serial number {serial_number}"),
                format!("SunSpec models: {}", models.join(", ")),
            ]
        });
        let mut paragraphs = vec![device.collect(), table(READINGS, &self.readings)];
        for values in self.values.chunk_by(|left, right| left.kind == right.kind && left.index == right.index) {
            let Reported { kind, index, .. } = &values[0];
            let which = if *index > 1 { format!(" with {INDEX}={index}") } else { String::new() };
            let line =
                |it: &Reported| format!("{} = {} {}", it.attribute, text(&it.value).unwrap_or_default(), it.unit);
            paragraphs.push(titled(
                &format!("As a twin of the kind `{kind}`{which}, it would report:"),
                values.iter().map(line),
            ));
        }
        paragraphs.push(titled("During a hold, the connector would write:", table(WRITES, &self.writes)));
        paragraphs.push(titled("Register what you use, each with its own name:", self.commands.clone()));
        paragraphs.push(self.warnings.iter().map(|warning| format!("warning: {warning}")).collect());
        paragraphs
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(&self.paragraphs()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plant::commissioning_kinds::built_in_kinds;

    #[test]
    fn the_text_and_the_json_report_have_the_same_values() {
        let row = ["flow", "input 30001", "0x00B4", "180 m³/h", "", "refused"].map(str::to_owned);
        let mut report = Report::default();
        report.add_survey(Survey { readings: vec![row], writes: Vec::new(), warnings: vec!["a\u{1b}b".to_owned()] });
        report.add_values(&built_in_kinds()["pump"], 1, vec![Field::new("flow", 180)]);
        let expected = "\
attribute  register     raw     value     other word order  other address base
flow       input 30001  0x00B4  180 m³/h                    refused

As a twin of the kind `pump`, it would report:
  flow = 180 m³/h

warning: a b";
        assert_eq!(report.to_string(), expected);
        assert_eq!(report.json()["values"], json!({"flow": 180}));
        assert_eq!(report.json()["readings"][0]["other_address_base"], "refused");
    }
}
