//! The points of one device, as a [`Model`]. Pure.

use std::borrow::Cow;
use std::sync::Arc;

use kvarter_api::v1::Value;
use kvarter_kit::value_to_json as to_json;
use serde_json::Value as Json;

use super::codec::{bit_of, has_received, is_same};
use super::image::{AllPoints, PointWrite, Samples};
use super::mapping::{Control, PointMapping, Target};
use super::{Equipment, Part, Sample};
use crate::observation::{Field, Refusal};
use crate::plant::image::Image as _;
use crate::plant::model::{Closeness, Held, Model, OverrideOnSite, Readings, Timer};
use crate::plant::remote_sign::RemoteSign;
use crate::plant::switches::{self, SwitchWrite};

const SLOT_ADVICE: &str = "if it has no priority array, give its `down` a `release` value";

pub(super) struct PointModel {
    pub(super) mapping: Arc<PointMapping>,
    /// The names of the mapping's points for this device.
    pub(super) names: Vec<String>,
}

impl PointModel {
    fn targets(&self, attribute: &str) -> &[Target] {
        self.mapping.attributes.get(attribute).map_or(&[], |binding| &binding.targets)
    }

    fn attributes_with(&self, is_wanted: impl Fn(&Target) -> bool) -> Vec<String> {
        let wanted = self.mapping.attributes.iter().filter(|(_, binding)| binding.targets.iter().any(&is_wanted));
        wanted.map(|(name, _)| name.clone()).collect()
    }

    /// Returns a message for each required point that the device lacks.
    pub(super) fn lacks(&self, samples: &Samples) -> impl Iterator<Item = Refusal> {
        let required = self.mapping.points.all.iter().enumerate().filter(|(_, point)| point.is_required);
        required.filter_map(|(point, _)| self.lack(point, samples))
    }

    /// Returns why the device lacks a point, if the poll has shown that it does.
    pub(super) fn lack(&self, point: usize, samples: &Samples) -> Option<Refusal> {
        let name = &self.names[point];
        match samples.values.get(&point)? {
            Sample::Missing(cause) => Some(format!("{name}: {cause}")),
            Sample::NoSlot(cause) => Some(format!("{name}: {cause}; {SLOT_ADVICE}")),
            _ => None,
        }
    }

    /// Fails if `point` is a priority slot that the poll could not read. A point without priorities would accept a
    /// value, and then ignore the NULL that should release it.
    fn check_slot(&self, point: usize, samples: &Samples) -> Result<(), Refusal> {
        match (self.mapping.points.all[point].part, samples.values.get(&point)) {
            (Part::Value | Part::Signal | Part::FormerSlot(_), _) => Ok(()),
            (Part::Slot, Some(Sample::Bad(cause))) => Err(format!("{}: {cause}", self.names[point])),
            (Part::Slot, _) => self.lack(point, samples).map_or(Ok(()), Err),
        }
    }
}

fn switch_write(control: &Control, value: &Json) -> SwitchWrite<PointWrite> {
    SwitchWrite { write: PointWrite { point: control.point, value: value.clone() }, is_first: control.is_first }
}

impl Model<Samples> for PointModel {
    fn blocks(&self) -> &[AllPoints] {
        &[AllPoints]
    }

    fn basis(&self) -> &[AllPoints] {
        &[]
    }

    fn place_name(&self, write: &PointWrite) -> String {
        self.names[write.point].clone()
    }

    fn flaw(&self, samples: &Samples) -> Option<Refusal> {
        self.lacks(samples).chain(self.wrong_units(samples)).next()
    }

    fn unfitness(&self, samples: &Samples) -> Option<Refusal> {
        let refusal = self.unfit_points(samples).into_iter().next()?;
        Some(format!("the mapping cannot steer this plant: {refusal}"))
    }

    fn outage(&self, samples: &Samples) -> Option<Refusal> {
        let rules = || self.mapping.attributes.values().filter_map(|binding| binding.rule.as_ref());
        let read = || rules().filter_map(|rule| samples.values.get(&rule.point));
        if read().any(|sample| matches!(sample, Sample::Good(_))) {
            return None;
        }
        read().find_map(|sample| match sample {
            Sample::Bad(cause) | Sample::Uncertain { cause, .. } => {
                Some(format!("none of its values is good: {cause}"))
            }
            _ => None,
        })
    }

    fn equipment(&self, samples: &Samples) -> Equipment {
        samples.equipment.clone()
    }

    fn has_offer(&self) -> bool {
        self.mapping.offer.is_some()
    }

    fn is_offered(&self, samples: &Samples) -> Option<bool> {
        let offer = self.mapping.offer.as_ref()?;
        let Sample::Good(content) = samples.values.get(&offer.point)? else { return None };
        Some(bit_of(content, offer.bit).is_ok_and(|content| is_same(&content, &offer.value)))
    }

    fn written_attributes(&self) -> Vec<String> {
        self.attributes_with(|_| true)
    }

    fn readings(&self, samples: &Samples) -> Readings {
        let mut readings = Readings::default();
        for (name, binding) in &self.mapping.attributes {
            let Some(rule) = &binding.rule else { continue };
            let Ok(codec) = self.codec_at(rule.point, &rule.codec, samples) else {
                readings.bad.push(name.clone());
                continue;
            };
            let field = |content| Field { value: codec.decode(content), ..Field::new(name, Json::Null) };
            match samples.values.get(&rule.point) {
                Some(Sample::Good(Json::Null) | Sample::Missing(_) | Sample::NoSlot(_) | Sample::Slot { .. })
                | None => {}
                Some(Sample::Good(value)) => readings.fields.push(field(value)),
                Some(Sample::Uncertain { value, cause }) if !value.is_null() => {
                    readings.uncertain.push(field(value));
                    readings.remarks.push(format!("{name} is uncertain: {cause}"));
                }
                Some(Sample::Bad(cause) | Sample::Uncertain { cause, .. }) => {
                    readings.bad.push(name.clone());
                    readings.remarks.push(format!("{name} has no value: {cause}"));
                }
            }
        }
        readings
    }

    fn override_on_site(&self, samples: &Samples) -> Option<OverrideOnSite> {
        let mut attributes = Vec::new();
        let mut causes = Vec::new();
        for (name, binding) in &self.mapping.attributes {
            for target in &binding.targets {
                if let Some(Sample::Slot { higher: Some(higher), .. }) = samples.values.get(&target.point) {
                    causes.push(format!("{higher} for {name}"));
                    attributes.push(name.clone());
                }
            }
        }
        attributes.dedup();
        (!causes.is_empty()).then(|| OverrideOnSite { attributes, cause: causes.join("; ") })
    }

    fn remote_signs(&self, samples: &Samples) -> Vec<RemoteSign> {
        let is_filled = |target: &Target| matches!(samples.values.get(&target.point), Some(Sample::Slot { own, .. }) if !own.is_null());
        let is_unreleased = |target: &Target| match (samples.values.get(&target.point), &target.release) {
            (Some(Sample::Good(shown)), Some(release)) => !has_received(shown, release),
            _ => false,
        };
        let is_on = |control: &Control| Some(has_received(samples.values.get(&control.point)?.value()?, &control.take));
        let switches: Vec<bool> = self.mapping.controls.iter().filter_map(is_on).collect();
        let written = self.attributes_with(|_| true);
        let mut signs: Vec<_> = self.attributes_with(is_filled).into_iter().map(RemoteSign::Slot).collect();
        signs.extend(RemoteSign::of_mapping(&switches, written, self.attributes_with(is_unreleased)));
        signs
    }

    fn take(&self, attribute: &str, value: &Value, samples: &Samples) -> Result<Vec<PointWrite>, Refusal> {
        let taken = self.mapping.controls.iter().map(|control| switch_write(control, &control.take));
        Ok(switches::take(taken, self.take_without_switches(attribute, value, samples)?))
    }

    fn take_without_switches(
        &self,
        attribute: &str,
        value: &Value,
        samples: &Samples,
    ) -> Result<Vec<PointWrite>, Refusal> {
        let targets = self.targets(attribute);
        if targets.is_empty() {
            return Err(format!("the mapping has no `down` for {attribute}"));
        }
        let mut writes = Vec::new();
        for target in targets {
            self.check_slot(target.point, samples)?;
            // Zero is the same in every unit, so a wrong one does not prevent a stop.
            let is_zero = value.number() == Some(0.0);
            let codec = if is_zero {
                Cow::Borrowed(&target.codec)
            } else {
                self.codec_at(target.point, &target.codec, samples)?
            };
            let value = codec.encode(&to_json(value)).map_err(|cause| format!("{attribute}: {cause}"))?;
            writes.push(PointWrite { point: target.point, value });
        }
        Ok(writes)
    }

    fn has_about(&self, attribute: &str, value: &Value, samples: &Samples, is_close: Closeness) -> bool {
        let has_about = |write: &PointWrite| {
            let Some(shown) = samples.shown(write).filter(|shown| shown != write) else { return true };
            let target = self.targets(attribute).iter().find(|target| target.point == write.point);
            let amounts = target.and_then(|it| it.codec.amount(&shown.value).zip(it.codec.amount(&write.value)));
            amounts.is_some_and(|(shown, wanted)| is_close(shown, wanted))
        };
        self.take(attribute, value, samples).is_ok_and(|writes| writes.iter().all(has_about))
    }

    fn release(&self, attribute: &str, held: &Held, _: &Samples) -> Result<Vec<PointWrite>, Refusal> {
        let targets = self.targets(attribute);
        if targets.is_empty() {
            return Ok(Vec::new());
        }
        let own = targets.iter().filter_map(|it| Some(PointWrite { point: it.point, value: it.release.clone()? }));
        let controls = self.mapping.controls.iter();
        let released = controls.map(|control| switch_write(control, &control.release));
        let still_held = held.keys().find(|other| *other != attribute && !self.targets(other).is_empty());
        switches::release(attribute, released, own.collect(), still_held)
    }

    fn is_hidden(&self, write: &PointWrite, samples: &Samples) -> bool {
        samples.values.get(&write.point).is_some_and(|sample| sample.value().is_none())
    }

    fn is_missing(&self, write: &PointWrite, samples: &Samples) -> bool {
        matches!(samples.values.get(&write.point), Some(Sample::Missing(_)))
    }

    fn releases_nothing(&self, write: &PointWrite, samples: &Samples) -> bool {
        matches!(samples.values.get(&write.point), Some(Sample::NoSlot(_)))
    }

    fn timer(&self) -> Option<Timer> {
        self.mapping.watchdog.as_ref().map(|watchdog| watchdog.timer)
    }

    fn feed(&self, _: &Held, beat: u16, _: &Samples) -> Vec<PointWrite> {
        let watchdog = self.mapping.watchdog.iter();
        watchdog.map(|watchdog| PointWrite { point: watchdog.point, value: watchdog.content(beat) }).collect()
    }
}
