//! Decides the steps of services. A step's stored state, reported attributes and changes to devices are committed
//! together or not at all.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use kvarter_conventions::time::{MINUTE_US, to_micros};
use kvarter_conventions::{DeviceName, district_of_short, last_part};

use crate::catalog::is_built_in_service;
use crate::kind::{ADVICE_NUMBER, Attribute, Class, Kind, Mode};
use crate::message::{self, Failure, FailureReason, fact, shard_reply::Reply};
use crate::migration::{first_release, safe_defaults};
use crate::records::rules;
use crate::twins::decide::commands::Issuer;
use crate::twins::decide::desired::accept_desired;
use crate::twins::decide::doubts::Verdicts;
use crate::twins::decide::{Decider, programs, trials};
use crate::twins::doubts::Trust;
use crate::twins::external_inputs::{Guard, check_withdrawal};
use crate::twins::setting;
use crate::twins::state::desired_values::DesiredValue;
use crate::twins::state::items::SERVICE_ITEM_BYTES_MAX;
use crate::twins::state::{SERVICE_STATE_BYTES_MAX, ServiceRecord};
use crate::{AttributeNumber, DeviceNumber, Priority};
use kvarter_control::{STATE_BYTES_MAX, Value, listed};

/// Maximum number of desired values, commands and derived values in one step, which bounds the size of the log entry.
pub const STEP_PARTS_MAX: usize = 20_000;

/// A service that controls devices must commit a step (its decisions and state) at least this often, or it is
/// considered dead.
pub(crate) const SERVICE_GONE_US: i64 = MINUTE_US;

/// A value that a service reports for its own twin or derives for another twin.
pub(super) type StepValue = (DeviceNumber, AttributeNumber, Value);

/// The values that a step reports on the service's own twin.
pub(super) type Metrics = Vec<(AttributeNumber, Value)>;

impl Decider<'_> {
    pub(super) fn step_service(&mut self, step: &message::StepService) -> Result<Reply, Failure> {
        let updated = self.with_present_names(step);
        let step = updated.as_ref().unwrap_or(step);
        if step.is_delivery {
            return self.deliver(step);
        }
        let kind = self.catalog.current(&step.kind).filter(|kind| kind.class == Class::Service).cloned();
        let kind = kind.ok_or_else(|| Failure::invalid("kind", format!("`{}` is not a service kind", step.kind)))?;
        let mut program = self.admit_program(step)?;
        if step.has_failed {
            return self.report_failure(step, &kind);
        }
        let stands = self.scratch.service(&step.name).map(|service| service.cursor).unwrap_or_default();
        if step.expected.unwrap_or_default() != stands {
            let text = format!("service `{}` stands at ({}, {})", step.name, stands.index, stands.ordinal);
            return Err(Failure::new(FailureReason::Conflict, text));
        }
        check_size(step)?;
        let mut metrics = values_of(&kind, &step.figures, "figures", |_| true)?;
        let (mut reported, unknown) = self.derived(step)?;
        let doubted = self.doubted(step)?;
        let number = self.service_twin(step, &kind)?;
        self.inherit_settings(number);
        self.keep_former_limits(number, &kind, &step.name);
        let mode = setting::mode(&kind, self.scratch.device(number));
        let is_guarded = !kind.inputs.is_empty() && !self.catalog.runs_inside(&kind.name);
        let guard =
            if is_guarded { Guard::new(&self.scratch, self.catalog, &kind, step, mode) } else { Guard::default() };
        if let Some(program) = &mut program {
            self.note_results(program, &kind, &metrics, &reported);
            programs::advance(program, step, &kind, &mut metrics);
            self.explain_releases(&kind, guard.released(), &mut reported);
            if mode != Mode::Automatic {
                self.mark_advice(&mut reported);
            }
        }
        let has_program = program.is_some();
        let step_number = program.as_ref().map_or(0, |program| program.step);
        let cursor = step.cursor.unwrap_or_default();
        self.push(fact::Fact::ServiceStepped(message::ServiceStepped {
            service: step.name.clone(),
            cursor_index: cursor.index,
            cursor_ordinal: cursor.ordinal,
            state: step.state.clone(),
            items: [&step.items[..], &guard.items].concat(),
            steers: mode == Mode::Automatic,
            timed: true,
            is_removed: false,
            program: program.map(Box::new),
        }));
        let steered = mode == Mode::Automatic;
        let mut refused = if steered {
            self.steer(step, &guard)
        } else {
            // The service is not in automatic mode, so its changes must not take effect. Apply them to a throwaway copy
            // of the state, only to find out which would be refused.
            Decider::new(&self.scratch, self.catalog, self.limits, self.now).steer(step, &guard)
        };
        refused.extend(unknown);
        let complaint = self.classify_refusals(step, &mut refused);
        if has_program {
            self.drop_refused_reasons(step, &refused, &mut reported);
        }
        if has_program && !kind.baseline.is_empty() {
            self.count_gains(step, &kind, mode, &self.effect_of(step, &refused), &mut metrics);
        }
        metrics.push((crate::kind::MODE_NUMBER, Value::Text(mode.name().into())));
        if !step.only_stores {
            let advice =
                if steered { String::new() } else { advice(step, |twin, name| self.is_personal_in(step, twin, name)) };
            metrics.push((ADVICE_NUMBER, Value::Text(advice.into())));
            metrics.extend(kind.refused_attribute().map(|attribute| (attribute.number, Value::Text(complaint.into()))));
        }
        metrics.extend(Self::problem(step, &kind));
        guard.explain(&mut metrics);
        self.finish_trials(&reported);
        reported.extend(metrics.into_iter().map(|(attribute, value)| (number, attribute, value)));
        if !kind.baseline.is_empty() {
            self.begin_gains(number, &kind, &reported, step.observed_us);
        }
        let verdicts = match mode {
            Mode::Off if !step.only_stores => self.verdicts(&step.name, &reported, |_| Trust::Lost),
            Mode::Advise | Mode::Automatic if has_program => {
                self.verdicts(&step.name, &reported, |twin| guard.trust(twin, &step.name))
            }
            _ => Verdicts::default(),
        };
        self.record_results(step, reported, &doubted, &verdicts);
        Ok(Reply::ServiceStepTaken(message::ServiceStepTaken { steered, refused, step: step_number }))
    }

    fn keep_former_limits(&mut self, twin: DeviceNumber, kind: &Kind, service: &str) {
        let Some((settings, program)) = safe_defaults::conversion(&self.scratch, self.catalog, kind, service) else {
            return;
        };
        if !settings.is_empty() {
            self.change_desired(twin, &settings, &[]);
        }
        self.store_program(service, program);
    }

    /// Returns a corrected copy of a built-in service's step, if devices were renamed after the service had decided.
    /// An external service gets a refusal with the new name instead, since its rights were checked for the old one.
    fn with_present_names(&self, step: &message::StepService) -> Option<message::StepService> {
        let has_renames = self.scratch.header().is_some_and(|header| header.renames > 0);
        if !has_renames || !(step.is_delivery || self.catalog.runs_inside(&step.kind)) {
            return None;
        }
        let patched = step.wishes.iter().chain(&step.releases).chain(&step.safe_states).map(|patch| &patch.name);
        patched.chain(step.derived.iter().map(|about| &about.name)).find_map(|name| self.scratch.renamed_from(name))?;
        let mut step = step.clone();
        let patches = step.wishes.iter_mut().chain(&mut step.releases).chain(&mut step.safe_states);
        for name in patches.map(|patch| &mut patch.name).chain(step.derived.iter_mut().map(|about| &mut about.name)) {
            *name = self.scratch.present_name(std::mem::take(name));
        }
        Some(step)
    }

    /// Applies the changes that a city-wide service has sent to this shard (a delivery), unless the same or a later
    /// delivery was already applied.
    fn deliver(&mut self, delivery: &message::StepService) -> Result<Reply, Failure> {
        check_size(delivery)?;
        // A "fence" record keeps an old delivery from overwriting a newer one. It is a service record without a twin,
        // whose state is the log cursor of the last applied delivery.
        let record = format!("{}{}", delivery.name, ServiceRecord::FENCE_SUFFIX);
        let cursor = delivery.cursor.unwrap_or_default();
        let order = [&cursor.index.to_be_bytes()[..], &cursor.ordinal.to_be_bytes()].concat();
        // Ignore older deliveries only for this long, which is longer than any call takes. After that, a lower cursor
        // means that the service's shard was restored from a backup, and must be accepted.
        let is_recent = |stepped_us: i64| self.now.0.saturating_sub(stepped_us) < SERVICE_GONE_US;
        if self.scratch.service(&record).is_some_and(|last| *last.state >= *order && is_recent(last.stepped_us)) {
            return Ok(Reply::ServiceStepTaken(message::ServiceStepTaken::default()));
        }
        // Ignore unknown twins: they were retired after the service listed them, and need no derived values.
        let (derived, _) = self.derived(delivery)?;
        let doubted = self.doubted(delivery)?;
        self.record_derived(&derived, delivery.observed_us);
        self.record_doubted(&doubted, delivery.observed_us);
        self.push(fact::Fact::ServiceStepped(message::ServiceStepped {
            service: record,
            cursor_index: ServiceRecord::FENCE_INDEX,
            state: Some(order.into()),
            timed: true,
            ..Default::default()
        }));
        Ok(Reply::ServiceStepTaken(message::ServiceStepTaken {
            steered: true,
            refused: self.steer(delivery, &Guard::default()),
            step: 0,
        }))
    }

    /// Records on a service's twin why its steps fail. A failing service does not count as running, so its desired
    /// values end.
    fn report_failure(&mut self, step: &message::StepService, kind: &Kind) -> Result<Reply, Failure> {
        let number = self.service_twin(step, kind)?;
        self.inherit_settings(number);
        let record = self.scratch.service(&step.name);
        let mut program = record.map(|record| record.program.clone()).unwrap_or_default();
        program.failures = program.failures.saturating_add(1);
        self.store_program(&step.name, program);
        let mode = setting::mode(kind, self.scratch.device(number));
        let mut reported = vec![(number, crate::kind::MODE_NUMBER, Value::Text(mode.name().into()))];
        reported.extend(Self::problem(step, kind).map(|(attribute, value)| (number, attribute, value)));
        self.record_derived(&reported, self.now.0);
        self.doubt_results(&step.name);
        Ok(Reply::ServiceStepTaken(message::ServiceStepTaken::default()))
    }

    fn problem(step: &message::StepService, kind: &Kind) -> Option<(AttributeNumber, Value)> {
        Some((kind.problem_attribute()?.number, step.problem.as_deref()?.into()))
    }

    /// Returns the values that the step has derived for devices, and a refusal for each device that does not exist.
    fn derived(&self, step: &message::StepService) -> Result<(Vec<StepValue>, Vec<message::RefusedPart>), Failure> {
        let (mut reported, mut unknown) = (Vec::new(), Vec::new());
        for (place, about) in (step.wishes.len() + step.commands.len() + step.records.len()..).zip(&step.derived) {
            let Some(device) = self.scratch.device_named(&about.name) else {
                unknown.push(refused_part(place, "", Failure::device_not_found(&about.name)));
                continue;
            };
            let kind = self.kind_of(device)?;
            rules::check_may_derive(step, kind)?;
            if kind.is_trial() {
                reported.extend(trials::reported(step, device, kind, &about.figures)?);
                continue;
            }
            let values = values_of(kind, &about.figures, "derived", |it| it.derived && !it.is_computed())?;
            reported.extend(values.into_iter().map(|(attribute, value)| (device.number(), attribute, value)));
        }
        Ok((reported, unknown))
    }

    /// Marks the `refused` changes that are not the service's fault as transient. Returns a description of the
    /// remaining ones, to be shown on the service's twin.
    fn classify_refusals(&self, step: &message::StepService, refused: &mut [message::RefusedPart]) -> String {
        if refused.is_empty() {
            return listed(step.refused_elsewhere.iter().cloned(), step.refused_elsewhere.len());
        }
        let patched = step.wishes.iter().map(|patch| &patch.name);
        let names = patched.chain(step.commands.iter().map(|command| &command.name));
        let names = names.chain(step.records.iter().map(|record| &record.name));
        let names: Vec<&str> = names.chain(step.derived.iter().map(|about| &about.name)).map(String::as_str).collect();
        let retired = LazyCell::new(|| self.retired_lately());
        let was_renamed_lately = |name: &str| {
            self.scratch.departure(name).is_some_and(|it| self.now.0.saturating_sub(it.time_us) < SERVICE_GONE_US)
        };
        for part in &mut *refused {
            let name = names[part.place as usize];
            part.transient = match part.failure.as_ref().map(Failure::reason) {
                Some(FailureReason::Held | FailureReason::Overloaded) => true,
                Some(FailureReason::NotFound) => was_renamed_lately(name) || retired.contains(name),
                _ => false,
            };
        }
        let mistakes = refused.iter().filter(|part| !part.transient);
        let count = mistakes.clone().count() + step.refused_elsewhere.len();
        let words = mistakes.map(|part| {
            let device = last_part(names[part.place as usize]);
            format!("{device}: {}", part.failure.as_ref().map_or("", |failure| &failure.message))
        });
        listed(words.chain(step.refused_elsewhere.iter().cloned()), count)
    }

    /// Names of twins that were retired so recently that services may not know it yet.
    fn retired_lately(&self) -> BTreeSet<&str> {
        let kept_us = to_micros(self.limits.facts_age_max);
        let since_us = self.now.0.saturating_add(kept_us).saturating_sub(SERVICE_GONE_US);
        let pages = self.scratch.twins.iter().filter(|(_, page)| page.due_us().is_some());
        let twins = pages.flat_map(|(_, page)| page.iter().map(|(_, twin)| twin));
        let retired = twins.filter(|twin| twin.identity.is_retired && twin.until_us.is_some_and(|us| us > since_us));
        retired.map(|twin| &*twin.identity.name).collect()
    }

    /// The service's twin, which its first step registers.
    fn service_twin(&mut self, step: &message::StepService, kind: &Kind) -> Result<DeviceNumber, Failure> {
        if let Some(twin) = self.scratch.device_named(&step.name) {
            return if twin.kind() == kind.name {
                Ok(twin.number())
            } else {
                let text = format!("`{}` is already a {}, not a {}", step.name, twin.kind(), kind.name);
                Err(Failure::invalid("name", text))
            };
        }
        DeviceName::from_short(&step.name).map_err(|error| Failure::invalid("name", error.to_string()))?;
        let was_active = self.scratch.service(&step.name).is_some_and(first_release::was_active);
        let number = DeviceNumber(self.scratch.next_device());
        self.push(fact::Fact::DeviceRegistered(message::DeviceRegistered {
            device: number.0,
            name: step.name.clone(),
            kind: kind.name.clone(),
            class: kind.class.to_message(),
            ..Default::default()
        }));
        if let Some(mode) = kind.attribute_named(Mode::ATTRIBUTE).filter(|_| was_active) {
            let desired = DesiredValue::new(mode.number, Priority::Default, Mode::Automatic.name().into());
            self.change_desired(number, &[desired], &[]);
        }
        Ok(number)
    }

    /// Applies the step's changes to devices and records, and returns the parts that were refused.
    fn steer(&mut self, step: &message::StepService, guard: &Guard) -> Vec<message::RefusedPart> {
        let mut refused = Vec::new();
        let records_max = self.free_capacity_for_records(step);
        for (place, record) in (step.wishes.len() + step.commands.len()..).zip(&step.records) {
            if let Err(text) = self.register_record(&step.name, record, records_max) {
                refused.push(refused_part(place, "", Failure::invalid("records", text)));
            }
        }
        step.safe_states.iter().for_each(|patch| self.set_safe_states(patch));
        step.releases.iter().for_each(|patch| self.release_values(&step.name, patch));
        guard.releases().for_each(|patch| self.release_values(&step.name, &patch));
        let is_external = !step.is_delivery && !self.catalog.runs_inside(&step.kind);
        for (place, requested) in step.wishes.iter().enumerate() {
            if is_external && self.is_early_renewal(&step.name, requested) {
                continue;
            }
            let (priority, holder) = (Priority::Service.to_message(), step.name.clone());
            let mut patch =
                message::PatchDesired { priority, holder, if_version: 0, is_of_portal: false, ..requested.clone() };
            let mut checked = guard.check(&patch.name);
            if is_external {
                checked = checked.and_then(|()| check_withdrawal(&self.scratch, self.catalog, &patch));
            }
            if checked.is_ok() {
                refused.extend(self.remove_contested(place, &mut patch));
            }
            if let Err(failure) = checked.and_then(|()| self.patch_desired(&patch)) {
                let wrong = self.wrong_values(&patch);
                refused.extend(
                    wrong.iter().map(|(attribute, text)| refused_part(place, attribute, Failure::invalid("set", text))),
                );
                if wrong.is_empty() {
                    refused.push(refused_part(place, "", failure));
                }
            }
        }
        for (place, command) in (step.wishes.len()..).zip(&step.commands) {
            if let Err(failure) = guard.check(&command.name).and_then(|()| self.order_for(&step.name, command)) {
                refused.push(refused_part(place, "", failure));
            }
        }
        refused
    }

    /// Removes the values of a service's `patch` for attributes that another service steers, and returns their refusals.
    fn remove_contested(&self, place: usize, patch: &mut message::PatchDesired) -> Vec<message::RefusedPart> {
        let mut refused = Vec::new();
        for named in std::mem::take(&mut patch.set) {
            match self.check_has_no_rival(&patch.holder, &patch.name, &named.name) {
                Err(failure) if named.bound == 0 => refused.push(refused_part(place, &named.name, failure)),
                Ok(()) | Err(_) => patch.set.push(named),
            }
        }
        refused
    }

    /// The attributes of a patch whose values are invalid for the device, each with the reason.
    fn wrong_values(&self, patch: &message::PatchDesired) -> Vec<(String, String)> {
        let kind = self.scratch.device_named(&patch.name).and_then(|device| self.catalog.kind(device.kind()));
        let Some(kind) = kind else { return Vec::new() };
        let wrong =
            patch.set.iter().filter_map(|set| Some((set.name.clone(), accept_desired(kind, set, &patch.name).err()?)));
        wrong.collect()
    }

    fn register_record(
        &mut self,
        service: &str,
        record: &message::DeviceRegistration,
        limit: u32,
    ) -> Result<u32, String> {
        let kind = self.catalog.current(&record.kind).filter(|kind| kind.class == Class::Record);
        rules::check_is_for_services(kind.ok_or_else(|| format!("`{}` is not a record kind", record.kind))?)?;
        if district_of_short(&record.name) != district_of_short(service) {
            return Err(format!("`{}` is not in the service's district", record.name));
        }
        self.register_device(record, limit)
    }

    fn order_for(&mut self, service: &str, command: &message::IssueCommand) -> Result<(), Failure> {
        let traceparent = &self.delivery_traceparents.next().unwrap_or_default();
        self.check_command_has_no_rival(service, command)?;
        let issuer = Issuer { service, priority_max: Priority::Service, is_of_vendor: false, traceparent };
        self.order(&message::IssueCommand { hold_ms: None, is_undoable: false, ..command.clone() }, issuer)
    }
}

pub(super) fn metric<'a>(metrics: &'a Metrics, attribute: &Attribute) -> Option<&'a Value> {
    metrics.iter().find(|(number, _)| *number == attribute.number).map(|(_, value)| value)
}

fn refused_part(place: usize, attribute: &str, failure: Failure) -> message::RefusedPart {
    let place = u32::try_from(place).expect("a step has few parts");
    message::RefusedPart { place, failure: Some(failure), attribute: attribute.to_owned(), transient: false }
}

/// Validates named values against `kind`. Fails if the kind lacks one of the attributes, if `may_be_reported` returns
/// false for one, or if a value is invalid.
pub(super) fn values_of(
    kind: &Kind,
    values: &[message::NamedValue],
    field: &str,
    may_be_reported: impl Fn(&Attribute) -> bool,
) -> Result<Metrics, Failure> {
    let value_of = |named: &message::NamedValue| {
        let attribute = kind.attribute_named(&named.name).filter(|attribute| may_be_reported(attribute));
        let attribute = attribute.ok_or_else(|| format!("a {} has no such `{}`", kind.name, named.name))?;
        Ok((attribute.number, attribute.accept(named.value.as_ref())?))
    };
    values.iter().map(value_of).collect::<Result<_, String>>().map_err(|text| Failure::invalid(field, text))
}

fn check_size(step: &message::StepService) -> Result<(), Failure> {
    let item = step.items.iter().map(|item| item.value.len()).max().unwrap_or(0);
    let state_bytes_max = if is_built_in_service(&step.kind) { STATE_BYTES_MAX } else { SERVICE_STATE_BYTES_MAX };
    let patches = step.wishes.len() + step.releases.len() + step.safe_states.len();
    if step.state.as_ref().is_some_and(|state| state.len() > state_bytes_max) {
        Err(Failure::invalid("state", format!("is above {state_bytes_max} bytes")))
    } else if item > SERVICE_ITEM_BYTES_MAX {
        Err(Failure::invalid("items", format!("one has {item} bytes, at most {SERVICE_ITEM_BYTES_MAX} are kept")))
    } else if patches + step.commands.len() + step.derived.len() + step.doubted.len() > STEP_PARTS_MAX {
        let text = format!("with commands and what is derived, more than {STEP_PARTS_MAX} in one step");
        Err(Failure::invalid("wishes", text))
    } else {
        Ok(())
    }
}

/// Describes what a service that only advises would have done in `step`: the first few changes, and the number of
/// further ones. Values that are personal data are hidden.
fn advice(step: &message::StepService, is_personal: impl Fn(&str, &str) -> bool) -> String {
    let shown = |value: Option<&message::Value>| {
        value.and_then(Value::from_message).map_or_else(|| "?".to_owned(), |value| value.to_string())
    };
    let change = |twin: &str, set: &message::NamedValue, is_hidden: bool| {
        let value = if is_hidden { "(personal)".to_owned() } else { shown(set.value.as_ref()) };
        format!("{} {}={value}", last_part(twin), set.name)
    };
    let here = step.wishes.iter().flat_map(|patch| patch.set.iter().map(|set| (&*patch.name, set)));
    let here = here.map(|(twin, set)| change(twin, set, is_personal(twin, &set.name)));
    // Only built-in services change devices in other shards, and they handle no personal data.
    let elsewhere = step.elsewhere.iter().flat_map(|patch| patch.set.iter().map(|set| change(&patch.name, set, false)));
    let values = here.chain(elsewhere);
    let commands = step.commands.iter().map(|command| format!("{} {}", command.name, command.action));
    let count = step.wishes.iter().chain(&step.elsewhere).map(|patch| patch.set.len()).sum::<usize>();
    listed(values.chain(commands), count + step.commands.len())
}
