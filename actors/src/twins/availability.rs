//! Reads whether a device is out of service, or exempt from a service. `decide/availability.rs` changes that.

use kvarter_control::Exclusion;
use kvarter_conventions::{HolderKind, last_part};

use crate::message::{
    Availability, ConnectorBinding, Failure, FailureCause, FailureReason, OutOfService, PlantRecord, RepeatRepair,
};
use crate::{DesiredValue, Kind, Priority, TwinRef};

impl Availability {
    /// Whether the device is exempt from `service`, which is the name of the service's twin or of its kind.
    pub fn is_exempt_from(&self, service: &str) -> bool {
        self.exempt_from.iter().any(|name| *name == last_part(service).replace('_', "-"))
    }

    fn exclusion(&self, service: &str) -> Option<Exclusion> {
        if self.out_of_service.is_some() {
            return Some(Exclusion::OutOfService);
        }
        self.is_exempt_from(service).then_some(Exclusion::Exempt)
    }
}

impl PlantRecord {
    pub(crate) fn is_overridden(&self) -> bool {
        !self.overridden.is_empty()
    }
}

/// Returns why `service` must not control the device that has this availability and this binding, if it must not.
pub(crate) fn exclusion(
    availability: Option<&Availability>,
    binding: Option<&ConnectorBinding>,
    service: &str,
) -> Option<Exclusion> {
    let is_overridden = binding.and_then(|binding| binding.plant.as_ref()).is_some_and(|it| it.is_overridden());
    availability.and_then(|it| it.exclusion(service)).or(is_overridden.then_some(Exclusion::Overridden))
}

impl<'a> TwinRef<'a> {
    pub(crate) fn plant_record(self) -> Option<&'a PlantRecord> {
        self.binding()?.plant.as_deref()
    }

    fn record_of_override(self) -> Option<Box<PlantRecord>> {
        self.plant_record().filter(|record| record.is_overridden()).cloned().map(Box::new)
    }

    pub(crate) fn availability(self) -> Option<&'a Availability> {
        self.twin.identity.availability()
    }

    pub(crate) fn out_of_service(self) -> Option<&'a OutOfService> {
        self.availability()?.out_of_service.as_ref()
    }

    /// The present name of the station with which the device was taken out of service, if any.
    pub(crate) fn station_under_repair(self) -> Option<String> {
        let out = self.out_of_service().filter(|out| !out.station.is_empty())?;
        Some(self.state.present_name(out.station.clone()))
    }

    pub(crate) fn is_out_of_service(self) -> bool {
        self.out_of_service().is_some()
    }

    pub(crate) fn exclusion(self, service: &str) -> Option<Exclusion> {
        exclusion(self.availability(), self.binding(), service)
    }

    /// Returns the request that would take this device out of service again after a restore. Backups list these
    /// requests. Returns `None` if the device is in service.
    pub fn repair(self) -> Option<RepeatRepair> {
        let out = self.out_of_service()?;
        Some(RepeatRepair {
            name: self.name().to_owned(),
            kind: self.kind().to_owned(),
            out_of_service: Some(out.clone()),
            plant: self.record_of_override(),
            former_names: self.former_names().iter().map(|former| former.name.clone()).collect(),
            kept: self
                .desired_values()
                .iter()
                .filter(|desired| desired.is_kept())
                .map(DesiredValue::to_message)
                .collect(),
        })
    }

    /// Returns the request that would repeat this device's emergency stops and its override on site after a restore, or
    /// `None` if it has neither. Every hold with the priority `emergency` counts. [`Self::repair`] covers a device that is
    /// out of service.
    pub fn stops(self, kind: &Kind) -> Option<RepeatRepair> {
        let is_stop = |desired: &&DesiredValue| desired.priority == Priority::Emergency && !desired.is_setting(kind);
        let stops = self.desired_values().iter().filter(is_stop);
        // The restored state may lack the command that could be undone.
        let kept: Vec<_> = stops.map(|stop| DesiredValue { earlier: None, ..stop.clone() }.to_message()).collect();
        let plant = self.record_of_override();
        if (kept.is_empty() && plant.is_none()) || !kind.is_plant() || self.is_out_of_service() {
            return None;
        }
        Some(RepeatRepair {
            name: self.name().to_owned(),
            kind: self.kind().to_owned(),
            out_of_service: None,
            plant,
            former_names: self.former_names().iter().map(|former| former.name.clone()).collect(),
            kept,
        })
    }

    /// Fails with `HELD` if the device is out of service.
    pub(crate) fn check_in_service(self) -> Result<(), Failure> {
        if !self.is_out_of_service() {
            return Ok(());
        }
        let text = format!(
            "`{}` is out of service: `kvarter twin get` says why, and `kvarter twin put-back` ends that",
            self.name()
        );
        Err(Failure { cause: FailureCause::OutOfService.into(), ..Failure::new(FailureReason::Held, text) })
    }

    /// Fails with `HELD` if the device is out of service, or if `holder` is a service from which it is exempt.
    pub(crate) fn check_available_to(self, holder: &str) -> Result<(), Failure> {
        if self.exclusion(holder) == Some(Exclusion::Exempt) {
            return Err(Failure::new(FailureReason::Held, format!("`{}` is exempt from `{holder}`", self.name())));
        }
        self.check_in_service()
    }
}

impl DesiredValue {
    pub(crate) fn is_kept(&self) -> bool {
        self.priority == Priority::Emergency && self.holder.kind() == HolderKind::Repair
    }

    /// If this is a value that holds the device in a fixed state during a repair, returns the emergency-priority
    /// desired value that it replaced, if any. Returns `None` for all other values.
    pub(crate) fn replaced_by_kept(&self) -> Option<Self> {
        if !self.is_kept() {
            return None;
        }
        Self::from_message(self.earlier.as_ref()?.replaced.as_deref()?)
    }
}
