//! The check of one service in all its districts, for people. Its length does not grow with devices or districts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{InputFault, InputLack, InputState};
use kvarter_control::{Input, first_of};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::{DAY, HOUR};
use kvarter_kit::time;
use kvarter_records::catalog::Kinds;
use kvarter_records::input_check::{Service, is_needed};

use super::evaluation::{Evaluation, age, is_source, registration, remedy};
use super::instance::{FALLBACK, Instance, LEARNING, PROBLEM, REFUSED, modes, service_name, share};
use crate::table::Table;
use crate::twin;

/// Devices or districts that a line names. It counts the others, and `--json` has all.
const NAMES_MAX: usize = 3;
const HAND_BACK_NAMES_MAX: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// Only the faults of required inputs.
    Required,
    All,
}

pub(super) struct Explanation<'a> {
    pub(super) service: &'a Service,
    pub(super) evaluations: &'a [Evaluation<'a>],
    pub(super) kinds: &'a Kinds,
    pub(super) detail: Detail,
    pub(super) zone: &'a TimeZone,
    /// Whether the caller's roles hide some twins.
    pub(super) has_scope: bool,
}

impl fmt::Display for Explanation<'_> {
    /// Without a final line break.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_scope && self.instances().is_empty() {
            return write!(f, "there is no service `{}` that you may read", self.name());
        }
        let mut lines = self.start();
        lines.extend(self.faults(true));
        lines.extend(self.released());
        lines.extend(hand_back_warning(self.evaluations));
        if self.detail == Detail::All {
            lines.extend(self.faults(false));
            lines.extend(self.absent_kinds());
        }
        lines.extend(self.reports());
        f.write_str(&self.heading())?;
        if self.detail == Detail::All && !self.service.inputs.is_empty() {
            write!(f, "\n\n{}{}", self.table(), if lines.is_empty() { "" } else { "\n" })?;
        }
        let indent = if self.detail == Detail::All { "" } else { "  " };
        lines.iter().try_for_each(|line| write!(f, "\n{indent}{}", line.replace(char::is_control, " ")))
    }
}

impl Explanation<'_> {
    fn instances(&self) -> Vec<Instance<'_>> {
        self.evaluations.iter().filter_map(|evaluation| evaluation.instance).collect()
    }

    /// The states of the input with this index, in all districts.
    fn states(&self, index: usize) -> impl Iterator<Item = &InputState> {
        self.evaluations.iter().map(move |evaluation| &evaluation.check.inputs[index])
    }

    fn lacks(&self, index: usize) -> impl Iterator<Item = &InputLack> {
        self.states(index).filter(|state| !state.needless).flat_map(|state| &state.lacks)
    }

    /// Whether the input is of equipment that the running service does not have, and does not miss.
    fn is_unused(&self, index: usize) -> bool {
        let is_absent = self.states(index).all(|state| state.twins == 0 && state.lacks.is_empty());
        let is_equipment = !is_source(self.service, &self.service.inputs[index].kind, self.kinds);
        is_absent && is_equipment && !self.instances().is_empty()
    }

    fn only_name(&self) -> Option<&str> {
        if let [evaluation] = self.evaluations { Some(evaluation.name) } else { None }
    }

    fn name(&self) -> String {
        match self.evaluations {
            [] => service_name(&self.service.kind),
            [evaluation] => evaluation.name.to_owned(),
            all => format!("{} in {} districts", service_name(&self.service.kind), all.len()),
        }
    }

    /// Whether devices should report inputs, and none does.
    fn lacks_all_readings(&self) -> bool {
        let indices = || (0..self.service.inputs.len()).filter(|index| self.service.inputs[*index].age_max_s > 0);
        let measured = || indices().flat_map(|index| self.states(index));
        measured().any(|state| !state.lacks.is_empty() && state.twins > 0) && measured().all(|state| state.trusted == 0)
    }

    fn heading(&self) -> String {
        let name = self.name();
        let instances = self.instances();
        if instances.is_empty() {
            return format!("{name} does not run yet");
        }
        let lacking = |required: bool| {
            let inputs = self.service.inputs.iter().enumerate().filter(|(_, input)| is_needed(input) == required);
            inputs.filter(|(index, _)| self.lacks(*index).next().is_some()).count()
        };
        let reports = |attribute: &str| instances.iter().any(|instance| instance.text(attribute).is_some());
        let failed = instances.iter().filter(|instance| instance.has_failed()).count();
        let state = match (lacking(true), lacking(false)) {
            _ if failed > 0 => share("has failed", failed, instances.len()),
            (0, _) if reports(REFUSED) => "makes requests that are refused".to_owned(),
            _ if self.service.inputs.is_empty() => "declares no inputs".to_owned(),
            (0, _) if reports(PROBLEM) => "reports a problem".to_owned(),
            (0, _) if self.lacks_all_readings() => "has its required inputs, but no current reading".to_owned(),
            (0, 0) if reports(FALLBACK) => "ready, with the fallback that is named below".to_owned(),
            (0, 0) => "ready".to_owned(),
            (0, 1) => "ready, without 1 optional input".to_owned(),
            (0, optional) => format!("ready, without {optional} optional inputs"),
            (1, _) => "lacks 1 required input".to_owned(),
            (required, _) => format!("lacks {required} required inputs"),
        };
        format!("{name} ({}): {state}", modes(&instances))
    }

    fn table(&self) -> Table {
        let mut table = Table::new(&["INPUT", "NEED", "MAX AGE", "TRUSTED"]);
        for (index, input) in self.service.inputs.iter().enumerate().filter(|(index, _)| !self.is_unused(*index)) {
            let twins: u32 = self.states(index).map(|state| state.twins).sum();
            let trusted: u32 = self.states(index).map(|state| state.trusted).sum();
            let trusted = if twins == 0 { "no device".to_owned() } else { format!("{trusted} of {twins}") };
            table.row([&format!("{}.{}", input.kind, input.attribute), &need(input), &age_max(input), &trusted]);
        }
        table
    }

    /// How a service that has no twin is started.
    fn start(&self) -> Vec<String> {
        if !self.instances().is_empty() {
            return Vec::new();
        }
        let Service { kind, runs_with, is_city_wide, .. } = self.service;
        let Some(first) = runs_with.first() else {
            return vec![format!("{kind} gets its twin when its program takes the first step")];
        };
        let place = if *is_city_wide { "a city" } else { "a district" };
        vec![
            format!("{kind} runs in {place} with {}, and starts within seconds", with_article(&runs_with.join(" or "))),
            format!("  {}", registration(self.service, self.only_name(), first)),
        ]
    }

    /// A paragraph for each fault of the required or of the optional inputs.
    fn faults(&self, required: bool) -> Vec<String> {
        let mut lines = Vec::new();
        let mut absent = BTreeSet::new();
        for (index, input) in self.service.inputs.iter().enumerate().filter(|(_, input)| is_needed(input) == required) {
            let mut by_fault: BTreeMap<InputFault, Vec<&InputLack>> = BTreeMap::new();
            for lack in self.lacks(index) {
                by_fault.entry(lack.fault()).or_default().push(lack);
            }
            for (fault, lacks) in by_fault {
                if fault == InputFault::NoTwin && !absent.insert(&input.kind) {
                    continue;
                }
                lines.push(format!("{}: {}", need(input), fault_text(input, fault, &lacks)));
                lines.push(format!("  {}", input.without));
                lines.push(format!("  {}", remedy(self.service, input, lacks[0], self.kinds)));
                let is_property = self.kinds.attribute(&input.kind, &input.attribute).is_some_and(|it| it.property);
                if is_property && fault == InputFault::Missing && lacks.len() > NAMES_MAX {
                    lines.push(format!("  kvarter twin import FILE  # for many, with a column `{}`", input.attribute));
                }
            }
        }
        lines
    }

    /// The kinds without any twin whose absence is no fault, and that would inform the service.
    fn absent_kinds(&self) -> Vec<String> {
        let is_absent = |index: usize| self.states(index).all(|state| state.twins == 0);
        let inputs = || self.service.inputs.iter().enumerate();
        let faulty = inputs().filter(|(index, _)| self.lacks(*index).next().is_some());
        let mut named: BTreeSet<&str> = faulty.map(|(_, input)| input.kind.as_str()).collect();
        if self.instances().is_empty() {
            named.extend(self.service.runs_with.first());
        }
        let mut lines = Vec::new();
        for (index, input) in inputs() {
            // A service needs some of the kinds that it runs with, but not all.
            let is_useful = is_source(self.service, &input.kind, self.kinds)
                && !self.service.runs_with.contains(&input.kind.as_str());
            if is_absent(index) && is_useful && named.insert(&input.kind) {
                lines.push(format!("there is no {}", input.kind));
                let is_optional = inputs().all(|(_, other)| other.kind != input.kind || !is_needed(other));
                lines.extend(is_optional.then(|| format!("  {}", input.without)));
                lines.push(format!("  {}", registration(self.service, self.only_name(), &input.kind)));
            }
        }
        lines
    }

    fn released(&self) -> Option<String> {
        let released = self.evaluations.iter().flat_map(|evaluation| &evaluation.check.released);
        let released: Vec<&str> = released.map(String::as_str).collect();
        (!released.is_empty()).then(|| format!("released to local control: {}", first_of(&released, NAMES_MAX)))
    }

    /// What only the service itself knows.
    fn reports(&self) -> Vec<String> {
        let activity = |instance: Instance<'_>| instance.0.activity.filter(|activity| !activity.running);
        let mut lines = self.report("stopped", |instance| activity(instance).map(|it| twin::running(&it, self.zone)));
        for (label, attribute) in
            [(PROBLEM, PROBLEM), (REFUSED, REFUSED), ("at its last decision", FALLBACK), (LEARNING, LEARNING)]
        {
            lines.extend(self.report(label, |instance| instance.text(attribute).map(str::to_owned)));
        }
        let replay_time = self.evaluations.iter().filter_map(|evaluation| evaluation.check.replay_time);
        let replay_time = replay_time.map(time::from_message).max();
        if let Some(time) = replay_time.filter(|_| self.detail == Detail::All) {
            let time = time::show(time, self.zone);
            lines.push(format!("replay: ages count from the newest reading, of {time}"));
        }
        lines
    }

    /// A line for each of the first districts for which `text` has something.
    fn report(&self, label: &str, text: impl Fn(Instance<'_>) -> Option<String>) -> Vec<String> {
        let line = |evaluation: &Evaluation<'_>| {
            let text = text(evaluation.instance?)?;
            Some(match self.only_name() {
                Some(_) => format!("{label}: {text}"),
                None => format!("{label} in {}: {text}", district_of_short(evaluation.name)),
            })
        };
        let mut lines: Vec<String> = self.evaluations.iter().filter_map(line).collect();
        let shown = if self.detail == Detail::All { NAMES_MAX } else { 1 };
        let others = lines.len().saturating_sub(shown);
        lines.truncate(shown);
        match others {
            0 => {}
            1 => lines.push("  and in 1 more district".to_owned()),
            _ => lines.push(format!("  and in {others} more districts")),
        }
        lines
    }
}

/// Names the steered devices that cannot be returned to their local control. `None`: there is no such device.
pub(super) fn hand_back_warning(evaluations: &[Evaluation<'_>]) -> Option<String> {
    let names: Vec<&str> = evaluations.iter().flat_map(|it| &it.check.without_hand_back).map(String::as_str).collect();
    (!names.is_empty()).then(|| {
        format!(
            "cannot be handed back: {}. A device whose gateway has no release message keeps its last order when the \
             service lets go: give its mapping a `release`",
            first_of(&names, HAND_BACK_NAMES_MAX)
        )
    })
}

fn fault_text(input: &Input, fault: InputFault, lacks: &[&InputLack]) -> String {
    let Input { kind, attribute, .. } = input;
    let name = |lack: &&InputLack| match (fault, age(lack)) {
        (InputFault::NoTwin, _) => district_of_short(&lack.twin).to_owned(),
        (InputFault::Stale, Some(age)) => format!("{} ({})", lack.twin, duration_text(age)),
        _ => lack.twin.clone(),
    };
    let names = first_of(&lacks.iter().map(name).collect::<Vec<_>>(), NAMES_MAX);
    match fault {
        InputFault::NoTwin => format!("there is no {kind} in {names}"),
        InputFault::Missing => format!("`{attribute}` is missing on {names}"),
        InputFault::Stale => format!("`{attribute}` is older than {} on {names}", age_max(input)),
        InputFault::Uncertain => format!("`{attribute}` is frozen or implausible on {names}"),
        InputFault::OutOfRange => format!("`{attribute}` is out of range on {names}"),
        InputFault::Unspecified => format!("`{attribute}` cannot be used on {names}"),
    }
}

fn with_article(noun: &str) -> String {
    format!("{} {noun}", if noun.starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" })
}

pub(super) fn need(input: &Input) -> &'static str {
    if is_needed(input) { "required" } else { "optional" }
}

pub(super) fn age_max(input: &Input) -> String {
    if input.age_max_s == 0 { "any".to_owned() } else { duration_text(Duration::from_secs(input.age_max_s.into())) }
}

/// Rounded down, in a unit that keeps the error small.
pub(super) fn duration_text(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let fits = |unit_s: u64| seconds >= 10 * unit_s || (seconds >= unit_s && seconds.is_multiple_of(unit_s));
    let unit = [(DAY.as_secs(), "d"), (HOUR.as_secs(), "h"), (60, "min")].into_iter().find(|(unit_s, _)| fits(*unit_s));
    let (unit_s, symbol) = unit.unwrap_or((1, "s"));
    format!("{} {symbol}", seconds / unit_s)
}
