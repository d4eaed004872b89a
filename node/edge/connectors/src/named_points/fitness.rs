//! Checks a mapping against what the plant states about its points: their types, ranges and units. Pure.

use std::borrow::Cow;

use serde_json::Value as Json;

use super::PointFacts;
use super::codec::{Codec, magnitude};
use super::image::Samples;
use super::model::PointModel;
use crate::observation::Refusal;
use crate::plant::mapping::COUNTER_MAX;
use crate::values::shown;

impl PointFacts {
    /// Fails if the point cannot hold `content`. Null empties a slot, and so fits all points.
    pub(super) fn check_holds(&self, content: &Json) -> Result<(), Refusal> {
        match (&self.range, magnitude(content)) {
            (Some(range), Some(number)) if !range.contains(&number) => {
                Err(format!("it holds only {} to {}, and not {}", range.start(), range.end(), shown(content)))
            }
            (Some(_), None) if content.is_string() => Err(format!("it holds numbers, and not {}", shown(content))),
            (_, Some(_)) if self.is_text => Err(format!("it holds texts, and not {}", shown(content))),
            _ => Ok(()),
        }
    }

    /// Fails if `codec` writes numbers that are too large for normal operation, such as percentages to a fraction.
    fn check_scale(&self, codec: &Codec) -> Result<(), Refusal> {
        let Some(usual) = &self.usual_range else { return Ok(()) };
        let is_above = |content: &Json| magnitude(content).is_some_and(|number| number > *usual.end());
        match codec.needed_contents(Some(usual)).find(is_above) {
            Some(content) => {
                Err(format!("it works from {} to {}, and not at {}", usual.start(), usual.end(), shown(&content)))
            }
            None => Ok(()),
        }
    }
}

impl PointModel {
    /// Returns `codec` for the unit that the plant states for `point`. Fails if the mapping contradicts that unit.
    pub(super) fn codec_at<'c>(
        &self,
        point: usize,
        codec: &'c Codec,
        samples: &Samples,
    ) -> Result<Cow<'c, Codec>, Refusal> {
        if samples.facts(point).is_some_and(|facts| facts.is_unit_unanswered) {
            return Err(format!("{}: the plant has not answered the question for its unit", self.names[point]));
        }
        let Some(unit) = samples.facts(point).and_then(|facts| facts.unit.as_deref()) else {
            return Ok(Cow::Borrowed(codec));
        };
        codec.for_unit(unit).map_err(|cause| format!("{}: {cause}", self.names[point]))
    }

    /// Returns a message for each point that is read in a unit which the mapping contradicts.
    pub(super) fn wrong_units(&self, samples: &Samples) -> impl Iterator<Item = Refusal> {
        let rules = self.mapping.attributes.values().filter_map(|binding| binding.rule.as_ref());
        rules.filter_map(|rule| self.codec_at(rule.point, &rule.codec, samples).err())
    }

    /// Returns a message for each point that is required or written, and that the device lacks.
    pub(super) fn missing_points(&self, samples: &Samples) -> Vec<Refusal> {
        let needed = self.mapping.points.all.iter().enumerate().filter(|(_, it)| it.is_required || it.is_written);
        needed.filter_map(|(point, _)| self.lack(point, samples)).collect()
    }

    /// Returns a message for each type, range and unit of the plant that the mapping contradicts.
    pub(super) fn misfits(&self, samples: &Samples) -> Vec<Refusal> {
        let mut misfits = self.unfit_points(samples);
        for refusal in self.wrong_units(samples) {
            if !misfits.contains(&refusal) {
                misfits.push(refusal);
            }
        }
        misfits
    }

    /// Returns a message for each point that cannot take what the mapping writes to it.
    pub(super) fn unfit_points(&self, samples: &Samples) -> Vec<Refusal> {
        let mapping = &self.mapping;
        let mut refusals = Vec::new();
        let mut written: Vec<(usize, Vec<Json>)> = Vec::new();
        for target in mapping.attributes.values().flat_map(|binding| &binding.targets) {
            let facts = samples.facts(target.point);
            let range = facts.and_then(|facts| facts.range.as_ref());
            match self.codec_at(target.point, &target.codec, samples) {
                Ok(codec) => {
                    let cause = facts.and_then(|facts| facts.check_scale(&codec).err());
                    refusals.extend(cause.map(|cause| format!("{}: {cause}", self.names[target.point])));
                    written.push((target.point, codec.needed_contents(range).chain(target.release.clone()).collect()));
                }
                Err(refusal) => refusals.push(refusal),
            }
        }
        written.extend(mapping.controls.iter().map(|it| (it.point, vec![it.take.clone(), it.release.clone()])));
        let beats = [0, 1, COUNTER_MAX - 1];
        written.extend(mapping.watchdog.iter().map(|it| (it.point, beats.map(|beat| it.content(beat)).to_vec())));
        for (point, contents) in written {
            let Some(facts) = samples.facts(point) else { continue };
            let cause = facts.unwritable.clone().or_else(|| contents.iter().find_map(|it| facts.check_holds(it).err()));
            refusals.extend(cause.map(|cause| format!("{}: {cause}", self.names[point])));
        }
        refusals
    }
}
