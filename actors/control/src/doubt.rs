//! Gives the results of a service the quality of their inputs.
//!
//! After each decision, [`mark`] looks at the results that [`Derivation`] lists. A result of a device is doubted if its
//! sources on that device have failed, or if the service has not derived it in this decision. A metric is doubted if
//! its sources have failed on all devices. A doubted result keeps its value, and is stored with the quality
//! *uncertain*. It is good again as soon as the service derives it from a trusted source.
//!
//! A source that has never reported has not failed: a forecast from imported readings is good.

use std::cell::LazyCell;

use kvarter_conventions::time::SECOND_US;

use crate::completeness::age_max_s;
use crate::guard::trusted_value;
use crate::twin::View;
use crate::{
    AttributeKey, Decisions, Derivation, Exclusion, Fault, Input, Quality, Reported, Role, Time, TwinId, Twins, Value,
};

/// What a service has said about its results during one run.
#[derive(Default)]
pub(crate) struct RunResults {
    /// The attributes of devices that it has derived, whether they have changed or not, and does not doubt.
    pub(crate) derived: Vec<(TwinId, &'static str)>,
    /// The metrics that it doubts for a reason of its own.
    pub(crate) doubted_metrics: Vec<&'static str>,
}

/// The measurements from which a result comes, with their maximum ages.
pub struct ResultSources<'a>(Vec<ResultSource<'a>>);

struct ResultSource<'a> {
    kind: &'a str,
    attribute: &'a str,
    age_max_s: u32,
}

impl ResultSource<'_> {
    /// Why this source cannot be trusted on a twin, or `None` if it can.
    fn fault(&self, twins: &dyn Twins, id: TwinId, now: Time) -> Option<Fault> {
        trusted_value(twins, id, self.attribute, Role::Measured, self.age_max_s, now).err()
    }

    /// The fault, and the time up to which a service may have used the source. `None` if the source is trusted or has
    /// never reported.
    fn loss(&self, twins: &dyn Twins, id: TwinId, now: Time) -> Option<(Fault, Time)> {
        let fault = self.fault(twins, id, now)?;
        let observed = twins.reported(id, self.attribute)?.observed;
        let trusted_us = if fault == Fault::Stale { i64::from(self.age_max_s) * SECOND_US } else { 0 };
        Some((fault, Time(observed.0 + trusted_us)))
    }
}

impl<'a> ResultSources<'a> {
    /// The sources of a built-in service, whose `inputs` give their maximum ages.
    pub fn of(derivation: &Derivation, inputs: &[Input]) -> Self {
        let source = |key: &AttributeKey| ResultSource {
            kind: key.kind,
            attribute: key.name,
            age_max_s: age_max_s(key, inputs),
        };
        Self(derivation.sources.iter().map(source).collect())
    }

    /// The sources of an external service: its inputs, except properties and the attributes that it sets.
    pub fn declared(twins: &dyn Twins, inputs: &'a [Input]) -> Self {
        let mut sources = Vec::new();
        for Input { kind, attribute, age_max_s, follows_within_s, .. } in inputs.iter().filter(|input| !input.setting) {
            if *follows_within_s == 0 && matches!(twins.role(kind, attribute), Some(Role::Measured | Role::Derived)) {
                sources.push(ResultSource { kind, attribute, age_max_s: *age_max_s });
            }
        }
        Self(sources)
    }

    pub fn include_kind(&self, kind: &str) -> bool {
        self.0.iter().any(|source| source.kind == kind)
    }

    /// The first source that has failed on a twin, with its fault. `None` if the twin has a trusted one.
    pub fn failure_on(&self, twins: &dyn Twins, id: TwinId, now: Time) -> Option<(&'a str, Fault)> {
        let kind = twins.identity(id).kind;
        let mut failure = None;
        for source in self.0.iter().filter(|source| source.kind == kind) {
            let fault = source.fault(twins, id, now)?;
            if failure.is_none() && fault != Fault::Missing {
                failure = Some((source.attribute, fault));
            }
        }
        failure
    }

    /// The source that has failed last on a twin, with its fault and the time, even if other sources are trusted.
    pub fn last_loss_on(&self, twins: &dyn Twins, id: TwinId, now: Time) -> Option<(&'a str, Fault, Time)> {
        let kind = twins.identity(id).kind;
        let losses = self.0.iter().filter(|source| source.kind == kind).filter_map(|source| {
            let (fault, time) = source.loss(twins, id, now)?;
            Some((source.attribute, fault, time))
        });
        losses.max_by_key(|(_, _, time)| *time)
    }

    /// The last time at which one of the sources was lost on all twins, if it still is.
    pub fn last_loss_everywhere(&self, twins: &dyn Twins, now: Time) -> Option<Time> {
        let lost_at = |source: &ResultSource<'_>| {
            let ids = twins.of_kind(source.kind);
            if ids.iter().any(|id| source.fault(twins, *id, now).is_none()) {
                return None;
            }
            ids.iter().filter_map(|id| source.loss(twins, *id, now)).map(|(_, time)| time).max()
        };
        self.0.iter().filter_map(lost_at).max()
    }

    /// Whether no twin has a trusted value, and at least one has failed or is out of service.
    pub fn have_all_failed(&self, twins: &dyn Twins, now: Time) -> bool {
        let mut has_failure = false;
        for source in &self.0 {
            for id in twins.of_kind(source.kind) {
                let Some(fault) = source.fault(twins, id, now) else { return false };
                has_failure |= fault != Fault::Missing || twins.exclusion(id) == Some(Exclusion::OutOfService);
            }
        }
        has_failure
    }
}

/// Finds the doubted results of a run of the service `name`, of the kind `service`, and adds them to its `decisions`.
pub(crate) fn mark(service: &str, name: &str, view: &View<'_>, mut results: RunResults, decisions: &mut Decisions) {
    let View { twins, inputs, now, .. } = *view;
    results.derived.sort_unstable();
    for derivation in Derivation::measured_by(service) {
        let sources = ResultSources::of(derivation, inputs);
        let kind = derivation.results[0].kind;
        if kind == service {
            if sources.have_all_failed(twins, now) {
                results.doubted_metrics.extend(derivation.results.iter().map(|key| key.name));
            }
            continue;
        }
        for id in twins.of_kind(kind) {
            // The sources of a twin are checked at most once, and only if the service has derived something for it.
            let has_failed = LazyCell::new(|| sources.failure_on(twins, id, now).is_some());
            for key in derivation.results {
                let is_derived = results.derived.binary_search(&(id, key.name)).is_ok();
                if !is_derived || *has_failed {
                    doubt_derived(twins, id, key.name, decisions);
                }
            }
        }
    }
    for metric in results.doubted_metrics {
        let stored = || still_good(twins.reported(twins.find(name)?, metric)?);
        if let Some(value) = decisions.metrics.get(metric).cloned().or_else(stored) {
            decisions.doubted.entry(name.to_owned()).or_default().push((metric, value));
        }
    }
}

/// Marks the new value of a derived attribute as doubted, or else the stored one. Only a change is written.
fn doubt_derived(twins: &dyn Twins, id: TwinId, attribute: &'static str, decisions: &mut Decisions) {
    let twin = twins.identity(id).name;
    let stored = twins.reported(id, attribute);
    let is_stored = |new: &Value| stored.is_some_and(|it| it.quality == Quality::Uncertain && it.value == new.as_ref());
    let value = match decisions.take_derived(twin, attribute) {
        Some(new) if is_stored(&new) => None,
        Some(new) => Some(new),
        None => stored.and_then(still_good),
    };
    if let Some(value) = value {
        decisions.doubted.entry(twin.to_owned()).or_default().push((attribute, value));
    }
}

fn still_good(stored: Reported<'_>) -> Option<Value> {
    (stored.quality == Quality::Good).then(|| stored.value.to_value())
}
