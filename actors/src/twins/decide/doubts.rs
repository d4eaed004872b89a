//! Stores the results of services as uncertain while their inputs cannot be trusted, and as good again afterwards.
//!
//! A built-in service names its doubted results in its step. For an external service, the shard finds them itself, so
//! the program needs no code for it. The shard also marks the results of any service that is off or has failed.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::{Derivation, Value};

use crate::kind::{Attribute, Class, Kind};
use crate::message::{self, Failure, ServiceProgram};
use crate::twins::decide::Decider;
use crate::twins::decide::services::{Metrics, StepValue, values_of};
use crate::twins::doubts::{Trust, external_author, takes_quality};
use crate::{ReportedValue, TwinRef};

/// The results of a service whose quality the shard has determined.
#[derive(Default)]
pub(super) struct Verdicts {
    doubted: Vec<StepValue>,
    /// Values that are stored as uncertain although their inputs are trusted again, and that the step does not replace.
    restored: Vec<StepValue>,
}

impl Decider<'_> {
    /// Returns the values that a built-in service doubts. Those of unknown twins are ignored: the twin was retired or
    /// renamed meanwhile, and the next decision has its new name.
    pub(super) fn doubted(&self, step: &message::StepService) -> Result<Vec<StepValue>, Failure> {
        let mut doubted = Vec::new();
        for about in &step.doubted {
            let Some(twin) = self.scratch.device_named(&about.name) else { continue };
            let is_own = about.name == step.name;
            let values = values_of(self.kind_of(twin)?, &about.figures, "doubted", |it| {
                it.derived && !it.is_computed() || is_own
            })?;
            doubted.extend(values.into_iter().map(|(attribute, value)| (twin.number(), attribute, value)));
        }
        Ok(doubted)
    }

    /// Notes in `program` which attributes an external service computes, since its kind does not declare that.
    pub(super) fn note_results(
        &self,
        program: &mut ServiceProgram,
        service: &Kind,
        metrics: &Metrics,
        derived: &[StepValue],
    ) {
        let mut results = Vec::new();
        results.extend(metrics.iter().map(|(number, _)| (service, *number)));
        for (device, number, _) in derived {
            results.extend(self.device_with_kind(*device).map(|(_, kind)| (kind, *number)));
        }
        for (kind, number) in results {
            let Some(attribute) = kind.attribute(number).filter(|it| takes_quality(kind, it)) else { continue };
            if !program.derives(&kind.name, &attribute.name) {
                program.results.push(format!("{}.{}", kind.name, attribute.name));
            }
        }
    }

    /// Determines the quality of each result of the service `{district}/{service}` in its district. `reported` has the
    /// new values of its step, and `trust` judges the inputs of the results on a twin.
    pub(super) fn verdicts(
        &self,
        service: &str,
        reported: &[StepValue],
        trust: impl Fn(TwinRef<'_>) -> Trust,
    ) -> Verdicts {
        let mut verdicts = Verdicts::default();
        let new: BTreeMap<_, &Value> = reported.iter().map(|(twin, number, value)| ((*twin, *number), value)).collect();
        for (kind, attribute) in self.results_of(service) {
            let twins = self.scratch.of_kind_beside(&kind.name, service);
            for twin in twins.filter(|twin| kind.class == Class::Device || twin.name() == service) {
                let with = |value: Value| (twin.number(), attribute.number, value);
                let stored = twin.reported_attribute(attribute.number);
                let trust = trust(twin);
                let is_outdated = |stored: ReportedValue<'_>| match trust {
                    Trust::Full => false,
                    Trust::Partial { since } => stored.observed_us < since.0,
                    Trust::Lost => true,
                };
                match (new.get(&(twin.number(), attribute.number)).copied(), stored, trust) {
                    (Some(value), _, Trust::Lost) => verdicts.doubted.push(with(value.clone())),
                    (None, Some(stored), _) if !stored.is_uncertain() && is_outdated(stored) => {
                        verdicts.doubted.push(with(stored.value.to_value()));
                    }
                    (None, Some(stored), Trust::Full) if stored.is_withdrawn() => {
                        verdicts.restored.push(with(stored.value.to_value()));
                    }
                    _ => {}
                }
            }
        }
        verdicts
    }

    /// The attributes whose quality follows a service's inputs, with their kinds.
    fn results_of(&self, service: &str) -> Vec<(&Kind, &Attribute)> {
        let mut results = Vec::new();
        let Some(twin) = self.scratch.device_named(service) else { return results };
        if self.catalog.runs_inside(twin.kind()) {
            for key in Derivation::measured_by(twin.kind()).flat_map(|derivation| derivation.results) {
                results.extend(self.kind_with_attribute(key.kind, key.name));
            }
            // A town may switch a built-in service off, and let its own service derive the same attribute.
            results.retain(|(kind, attribute)| external_author(&self.scratch, service, kind, attribute).is_none());
        } else if let Some(record) = self.scratch.service(service) {
            for (kind, attribute) in record.program.results.iter().filter_map(|result| result.split_once('.')) {
                results.extend(self.kind_with_attribute(kind, attribute));
            }
        }
        results
    }

    fn kind_with_attribute(&self, kind: &str, attribute: &str) -> Option<(&Kind, &Attribute)> {
        let kind: &Kind = self.catalog.kind(kind)?.as_ref();
        Some((kind, kind.attribute_named(attribute)?))
    }

    /// Stores the values of a step. A value that is also in `doubted`, or that the `verdicts` doubt, is uncertain.
    pub(super) fn record_results(
        &mut self,
        step: &message::StepService,
        mut reported: Vec<StepValue>,
        doubted: &[StepValue],
        verdicts: &Verdicts,
    ) {
        let all_doubted = doubted.iter().chain(&verdicts.doubted);
        let places: BTreeSet<_> = all_doubted.map(|(twin, number, _)| (*twin, *number)).collect();
        reported.retain(|(twin, number, _)| !places.contains(&(*twin, *number)));
        self.record_derived(&reported, step.observed_us);
        self.record_doubted(doubted, step.observed_us);
        // An external service states a time only if it has new values.
        let changed_us = if step.observed_us > 0 { step.observed_us } else { step.replay_us.unwrap_or(self.now.0) };
        self.record_doubted(&verdicts.doubted, changed_us);
        self.record_derived(&verdicts.restored, changed_us);
    }

    /// Marks the results of a service that has failed as uncertain.
    pub(super) fn doubt_results(&mut self, service: &str) {
        let Verdicts { doubted, .. } = self.verdicts(service, &[], |_| Trust::Lost);
        self.record_doubted(&doubted, self.now.0);
    }

    /// Whether the stored value of an attribute already has the quality with which a service would store it again.
    pub(super) fn has_quality(&self, (twin, attribute, _): &StepValue, is_doubted: bool) -> bool {
        let stored = self.scratch.device(*twin).and_then(|twin| twin.reported_attribute(*attribute));
        if is_doubted {
            stored.is_some_and(ReportedValue::is_uncertain)
        } else {
            !stored.is_some_and(ReportedValue::is_withdrawn)
        }
    }
}
