//! Finds the service behind a derived value or a metric, and says why that value is uncertain.
//!
//! Only the quality is stored. Its cause is found whenever a twin is read, so it is always the present one. A service
//! that hangs cannot mark its own results, so readers also get them as uncertain for as long as it takes no step.

use kvarter_control::{Derivation, Exclusion, Fault, ResultSources, Time, TwinId, service_name};
use kvarter_conventions::district_of_short;
use kvarter_model::fieldbus;

use crate::kind::{Attribute, Class, Kind, Mode};
use crate::message::Doubt;
use crate::service::DistrictTwins;
use crate::twins::setting;
use crate::twins::state::ServiceRecord;
use crate::{Catalog, ReportedValue, ShardState, Summary, TwinRef};

/// How far a service can trust the inputs of its results on one twin.
#[derive(Clone, Copy)]
pub(crate) enum Trust {
    Full,
    /// An optional input has failed at this time. A result is good only if the service has computed it since then, from
    /// the other inputs.
    Partial {
        since: Time,
    },
    Lost,
}

/// Whether a service derives the attribute. The results of formulas and the attributes of a plant's connector are also
/// marked as derived, and are excluded.
pub(crate) fn is_derived_by_service(attribute: &Attribute) -> bool {
    attribute.derived && !attribute.is_computed() && !fieldbus::is_attribute(&attribute.name)
}

/// Whether the attribute is a result of a service: a derived attribute of a device, or a metric.
pub(crate) fn is_result(kind: &Kind, attribute: &Attribute) -> bool {
    match kind.class {
        Class::Device => is_derived_by_service(attribute),
        Class::Service => !attribute.writable,
        Class::Record => false,
    }
}

/// Whether a result of an external service takes the quality of its inputs. Reasons, totals and the service's texts
/// stay true when a sensor fails.
pub(crate) fn takes_quality(kind: &Kind, attribute: &Attribute) -> bool {
    if !is_result(kind, attribute) || attribute.is_reason() {
        return false;
    }
    let is_total = matches!(attribute.summary(), Summary::Counter | Summary::Balance);
    if is_total {
        return false;
    }
    let is_status = attribute.is_common() || attribute.value_type == crate::ValueType::Text;
    let is_gain = attribute.name == kvarter_control::GAIN_METRICS[0];
    kind.class == Class::Device || !(is_status || is_gain)
}

/// The external service that has derived this attribute in the district of the twin `beside`, if there is one.
pub(crate) fn external_author<'a>(
    state: &'a ShardState,
    beside: &str,
    kind: &Kind,
    attribute: &Attribute,
) -> Option<&'a ServiceRecord> {
    let is_local = |record: &&ServiceRecord| district_of_short(&record.name) == district_of_short(beside);
    state.services().filter(|record| record.derives(&kind.name, &attribute.name)).find(is_local)
}

/// The state from which the cause of a doubt is read.
#[derive(Clone, Copy)]
pub(crate) struct Doubts<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) catalog: &'a Catalog,
    pub(crate) now: Time,
}

impl<'a> Doubts<'a> {
    /// Why a value that a service has computed is uncertain, and the input that has failed, which may be empty. Returns
    /// `None` for other values, and for those that can be trusted.
    pub(crate) fn about(self, twin: TwinRef<'_>, kind: &Kind, value: ReportedValue<'_>) -> Option<(Doubt, &'a str)> {
        let attribute = kind.attribute(value.attribute).filter(|it| is_result(kind, it) && !it.is_reason())?;
        let derivation = Derivation::of(&kind.name, &attribute.name);
        if kind.class == Class::Service {
            let record = self.state.service(twin.name())?;
            let is_listed = derivation.is_some() || !attribute.group.is_empty();
            if (is_listed || record.derives(&kind.name, &attribute.name)) && self.is_inactive(twin.name()) {
                return Some((Doubt::ServiceInactive, ""));
            }
            return value.is_withdrawn().then_some((Doubt::NoData, ""));
        }
        let built_in = derivation.map(|it| service_name(district_of_short(twin.name()), it.service));
        // A service may go on deriving a value for an exempt device, as `flood` does to warn of an overflow. Its next
        // decision marks the value if it does not.
        let has_sources = derivation.is_some_and(|it| !it.sources.is_empty());
        if let Some(service) = &built_in
            && !value.is_withdrawn()
            && !self.is_inactive(service)
            && match twin.exclusion(service) {
                Some(Exclusion::OutOfService) => false,
                Some(Exclusion::Exempt) => has_sources,
                Some(Exclusion::Overridden) | None => true,
            }
        {
            // A faulty reading counts at once, before the service's next decision. Ages are left to the service, whose
            // time may be that of a replay.
            let failure = self.failed_input(twin, service, derivation);
            return failure.filter(|(doubt, _)| *doubt != Doubt::InputStale);
        }
        let external = external_author(self.state, twin.name(), kind, attribute).map(|record| &*record.name);
        let service = external.or(built_in.as_deref())?;
        if let Some(doubt) = self.neglect(twin, service) {
            return Some((doubt, ""));
        }
        if !value.is_withdrawn() {
            return None;
        }
        let derivation = if external.is_some() { None } else { derivation };
        Some(self.failed_input(twin, service, derivation).unwrap_or((Doubt::NotComputed, "")))
    }

    /// Why the service `{district}/{service}` does not look after a device at all.
    fn neglect(self, twin: TwinRef<'_>, service: &str) -> Option<Doubt> {
        match twin.exclusion(service) {
            Some(Exclusion::OutOfService) => Some(Doubt::OutOfService),
            Some(Exclusion::Exempt) => Some(Doubt::Exempt),
            Some(Exclusion::Overridden) | None => self.is_inactive(service).then_some(Doubt::ServiceInactive),
        }
    }

    /// Whether a service of this shard is off, or has stopped taking steps.
    fn is_inactive(self, service: &str) -> bool {
        let Some((record, twin)) = self.state.service(service).zip(self.state.device_named(service)) else {
            return false;
        };
        let is_off = self.catalog.kind(twin.kind()).is_some_and(|kind| setting::mode(kind, Some(twin)) == Mode::Off);
        is_off || record.program.failures > 0 || record.is_silent(self.now.0)
    }

    /// Finds the input of `service` that has failed on a twin. `derivation` is `None` for an external service.
    fn failed_input(
        self,
        twin: TwinRef<'_>,
        service: &str,
        derivation: Option<&Derivation>,
    ) -> Option<(Doubt, &'a str)> {
        let Self { state, catalog, now } = self;
        let members = std::collections::BTreeMap::new();
        let twins = DistrictTwins { state, catalog, service, members: &members };
        let id = TwinId(twin.number().0);
        let (input, fault) = if let Some(derivation) = derivation {
            ResultSources::of(derivation, &catalog.kind(derivation.service)?.inputs).failure_on(&twins, id, now)?
        } else {
            let inputs = &catalog.kind(state.device_named(service)?.kind())?.inputs;
            let (input, fault, _) = ResultSources::declared(&twins, inputs).last_loss_on(&twins, id, now)?;
            (input, fault)
        };
        let doubt = match fault {
            Fault::Stale => Doubt::InputStale,
            Fault::Uncertain => Doubt::InputUncertain,
            Fault::OutOfRange => Doubt::InputOutOfRange,
            Fault::NoTwin | Fault::Missing | Fault::NotFollowing => return None,
        };
        Some((doubt, input))
    }
}
