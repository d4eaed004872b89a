//! Checks a service's inputs before it decides, and finds the devices that it must not steer.

mod input_clock;
mod obedience;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use kvarter_conventions::time::HOUR;
use kvarter_conventions::{district_of_short, last_part};

use crate::kinds::alarm::text;
use crate::twin::{follow_rename, resolve};
use crate::{Exclusion, Input, Quality, Role, Time, TwinId, Twins, ValueRef, first_of, listed};
pub(crate) use input_clock::InputClock;
pub use input_clock::replay_time;
pub(crate) use obedience::Deviation;
pub(crate) use settings::Setting;
pub use settings::UPGRADE_HOLDER;

/// Devices that a message names for one fault of one input. It counts the others.
const NAMES_MAX: usize = 3;

/// A new device raises no alarm until it has reported something, or for this long, seconds.
const FIRST_REPORT_MAX_S: u64 = HOUR.as_secs();

/// Why a service cannot use an input of a twin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// There is no twin of the input's kind.
    NoTwin,
    Missing,
    Stale,
    Uncertain,
    OutOfRange,
    /// The device does not follow the service's desired value.
    NotFollowing,
}

#[derive(Clone, Copy)]
pub struct Finding<'a> {
    pub input: &'a Input,
    /// `None` with [`Fault::NoTwin`], and for a setting.
    pub twin: Option<TwinId>,
    pub fault: Fault,
}

/// What is wrong with the inputs of a service at one time.
pub struct Inspection<'a> {
    twins: &'a dyn Twins,
    pub findings: Vec<Finding<'a>>,
    /// The twins that the service must leave to their local control.
    pub released: BTreeSet<TwinId>,
    /// The required settings that still have the value that an upgrade has stored.
    unconfirmed: Vec<&'a Input>,
}

/// The value of an attribute, if a service may use it at `now`. `age_max_s` is as in [`Input`].
pub(crate) fn trusted_value<'a>(
    twins: &'a dyn Twins,
    id: TwinId,
    attribute: &str,
    role: Role,
    age_max_s: u32,
    now: Time,
) -> Result<ValueRef<'a>, Fault> {
    if matches!(role, Role::Property | Role::Reference) {
        return property(twins, id, attribute, role).ok_or(Fault::Missing);
    }
    let reported = twins.reported(id, attribute).ok_or(Fault::Missing)?;
    if age_max_s > 0 && now.since(reported.observed).as_secs_f64() > age_max_s.into() {
        return Err(Fault::Stale);
    }
    match reported.quality {
        Quality::Good => Ok(reported.value),
        Quality::Uncertain => Err(Fault::Uncertain),
        Quality::OutOfRange => Err(Fault::OutOfRange),
    }
}

impl Input {
    /// The value of a twin of the input's kind, if a service may use it at `now`.
    pub fn trusted_value<'a>(&self, twins: &'a dyn Twins, id: TwinId, now: Time) -> Option<ValueRef<'a>> {
        let role = twins.role(&self.kind, &self.attribute)?;
        match trusted_value(twins, id, &self.attribute, role, self.age_max_s, now).ok()? {
            ValueRef::Text(target) if role == Role::Reference => {
                Some(ValueRef::Text(follow_rename(twins, target, twins.identity(id).name)))
            }
            value => Some(value),
        }
    }

    /// Whether people should learn of a fault. That of an exempt device matters only if it releases others.
    fn is_expected_of(&self, twins: &dyn Twins, id: TwinId) -> bool {
        match twins.exclusion(id) {
            Some(Exclusion::OutOfService) => false,
            Some(Exclusion::Exempt | Exclusion::Overridden) => !self.releases.is_empty(),
            None => true,
        }
    }

    /// Whether a twin has trusted values for its whole alternative. `inputs` give their maximum ages.
    fn is_replaced(&self, twins: &dyn Twins, id: TwinId, inputs: &[Self], now: Time) -> bool {
        let kind = twins.identity(id).kind;
        let is_trusted = |attribute: &String| {
            let declared = inputs.iter().find(|other| other.kind == kind && other.attribute == *attribute);
            let age_max_s = declared.map_or(0, |other| other.age_max_s);
            let role = twins.role(kind, attribute);
            role.is_some_and(|role| trusted_value(twins, id, attribute, role, age_max_s, now).is_ok())
        };
        !self.alternative.is_empty() && self.alternative.iter().all(is_trusted)
    }
}

pub(crate) fn property<'a>(twins: &'a dyn Twins, id: TwinId, attribute: &str, role: Role) -> Option<ValueRef<'a>> {
    let reported = || twins.reported(id, attribute).filter(|reported| reported.quality == Quality::Good);
    let value = twins.desired(id, attribute).in_force.or_else(|| Some(reported()?.value));
    let identity = twins.identity(id);
    if role == Role::Reference {
        let label = || Some(ValueRef::Text(identity.labels.get(attribute)?));
        return value.or_else(label).filter(|target| *target != ValueRef::Text(""));
    }
    value.or_else(|| twins.default_value(identity.kind, attribute))
}

impl<'a> Inspection<'a> {
    /// `service` is `{district}/{service}`.
    pub fn new(twins: &'a dyn Twins, inputs: &'a [Input], service: &str, now: Time) -> Self {
        let mut inspection = Self { twins, findings: Vec::new(), released: BTreeSet::new(), unconfirmed: Vec::new() };
        let kinds: BTreeSet<&str> = inputs.iter().map(|input| input.kind.as_str()).collect();
        let all = kinds.into_iter().flat_map(|kind| twins.of_kind(kind));
        inspection.released.extend(all.filter(|id| twins.exclusion(*id).is_some()));
        for input in inputs {
            // A cluster that is being upgraded may still have the kinds of the older program.
            let Some(role) = twins.role(&input.kind, &input.attribute) else { continue };
            if input.setting {
                inspection.check_setting(input, inputs, service, now);
                continue;
            }
            let ids = twins.of_kind(&input.kind);
            let mut faulty = Vec::new();
            for id in ids.iter().copied() {
                if let Err(fault) = trusted_value(twins, id, &input.attribute, role, input.age_max_s, now)
                    && !input.is_replaced(twins, id, inputs, now)
                {
                    if input.is_expected_of(twins, id) {
                        inspection.findings.push(Finding { input, twin: Some(id), fault });
                    }
                    faulty.push(id);
                }
            }
            if !input.required {
                continue;
            }
            if ids.is_empty() && input.releases.iter().any(|released| !released.contains('.')) {
                inspection.findings.push(Finding { input, twin: None, fault: Fault::NoTwin });
                inspection.release(input, &[]);
            } else if !faulty.is_empty() {
                inspection.release(input, &faulty);
            }
        }
        inspection
    }

    fn release(&mut self, input: &Input, faulty: &[TwinId]) {
        let twins = self.twins;
        self.released.extend(faulty);
        let faulty: BTreeSet<TwinId> = faulty.iter().copied().collect();
        for released in &input.releases {
            let Some((kind, reference)) = released.split_once('.') else {
                if !input.setting {
                    self.released.extend(twins.of_kind(released));
                }
                continue;
            };
            for id in twins.of_kind(kind) {
                if let Some(ValueRef::Text(target)) = property(twins, id, reference, Role::Reference)
                    && twins.find(&resolve(target, twins.identity(id).name)).is_some_and(|it| faulty.contains(&it))
                {
                    self.released.insert(id);
                }
            }
        }
    }

    /// Texts for the alarm of the service `{district}/{service}`: why devices are released, and what happens to them.
    pub fn problems(&self, service: &str, clock: Time) -> Vec<String> {
        let is_new = |id| {
            let age = clock.since(self.twins.identity(id).registered);
            age.as_secs() < FIRST_REPORT_MAX_S && !self.twins.has_reported(id)
        };
        let groups = self.groups(service, |finding| finding.releases() && !finding.twin.is_some_and(is_new));
        let explain = |group: Group<'_>| match group.fault {
            Fault::NotFollowing => text::left_alone(group),
            _ => text::with_consequence(&group, group.input.without.trim_end_matches('.')),
        };
        let unconfirmed = self.unconfirmed.iter().map(|input| text::setting_unconfirmed(&input.attribute));
        groups.into_iter().map(explain).chain(unconfirmed).collect()
    }

    /// Why devices are released, in short.
    pub fn causes(&self, service: &str) -> Vec<String> {
        self.groups(service, Finding::releases).iter().map(Group::to_string).collect()
    }

    /// The optional inputs that have failed. Those that a device has never reported are left out.
    pub fn failed_options(&self, service: &str) -> Vec<String> {
        let has_failed = |finding: &Finding<'_>| !finding.releases() && finding.fault != Fault::Missing;
        self.groups(service, has_failed).iter().map(Group::to_string).collect()
    }

    /// The text of the attribute `fallback`, with the service's own remarks. Its remarks on the gain come
    /// last, since they stay for long, and the text may be cut off.
    pub fn fallback(&self, service: &str, own: impl IntoIterator<Item = String>, gain_remarks: &[String]) -> String {
        let mut parts = self.causes(service);
        parts.extend(own);
        parts.extend(self.failed_options(service));
        parts.extend_from_slice(gain_remarks);
        let count = parts.len();
        listed(parts.into_iter(), count)
    }

    fn groups(&self, service: &str, is_wanted: impl Fn(&Finding<'a>) -> bool) -> Vec<Group<'a>> {
        let mut groups = BTreeMap::new();
        // A silent device is named once, for the first of its inputs.
        let mut silent = BTreeSet::new();
        for finding in self.findings.iter().filter(|finding| is_wanted(finding)) {
            let Finding { input, twin, fault } = *finding;
            if matches!(fault, Fault::Stale | Fault::NoTwin) && !silent.insert((&input.kind, twin)) {
                continue;
            }
            let key = (&input.kind, &input.attribute, fault);
            let group = groups.entry(key).or_insert(Group { input, fault, names: Vec::new() });
            group.names.extend(twin.map(|id| relative_name(self.twins.identity(id).name, service)));
        }
        groups.into_values().collect()
    }
}

/// A twin's name without the district, if that is the service's own.
pub(crate) fn relative_name<'a>(twin: &'a str, service: &str) -> &'a str {
    if district_of_short(twin) == district_of_short(service) { last_part(twin) } else { twin }
}

impl Finding<'_> {
    /// Whether devices are released because of it.
    pub fn releases(&self) -> bool {
        self.input.required || self.fault == Fault::NotFollowing
    }
}

/// The twins with one fault of one input.
struct Group<'a> {
    input: &'a Input,
    fault: Fault,
    names: Vec<&'a str>,
}

impl fmt::Display for Group<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Input { kind, attribute, age_max_s, .. } = self.input;
        let names = first_of(&self.names, NAMES_MAX);
        f.write_str(&match self.fault {
            Fault::NoTwin => text::input_without_twin(kind),
            Fault::Missing if self.input.setting => text::setting_missing(attribute),
            Fault::Missing => text::input_missing(names, attribute),
            Fault::Stale if *age_max_s < 120 => text::input_stale(names, attribute, format!("{age_max_s} s")),
            Fault::Stale => text::input_stale(names, attribute, format!("{} min", age_max_s / 60)),
            Fault::Uncertain => text::input_uncertain(names, attribute),
            Fault::OutOfRange => text::input_out_of_range(names, attribute),
            Fault::NotFollowing => text::not_following(names, attribute),
        })
    }
}
