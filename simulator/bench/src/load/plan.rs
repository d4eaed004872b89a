//! The devices of a load, and their distribution over gateways.
use std::time::Duration;

use kvarter_api::v1;
use kvarter_conventions::is_in_drill_district;

use crate::drill_device;

#[derive(Clone, Debug, PartialEq)]
pub struct LoadPlan {
    /// At least one for each gateway.
    pub devices: u32,
    /// The devices are distributed over this many districts, which the cluster distributes over its shards; at least 1.
    pub districts: u32,
    /// Readings per second of all gateways together; above zero.
    pub readings_per_s: f64,
    pub duration: Duration,
    /// Number of concurrent gateway streams; at least 1.
    pub gateways: u32,
    /// Otherwise each gateway has connections of its own, as separate programs do.
    pub shares_connections: bool,
    /// Readings that become due within this time are sent in one batch.
    pub linger: Duration,
    /// Prefix of the districts' names, so that different loads on a cluster do not share devices.
    pub district_prefix: String,
    /// Prefix of the devices' names, so that different loads can share districts.
    pub device_prefix: String,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    #[error("{devices} devices are too few for {gateways} streams: each needs one")]
    DevicesTooFew { devices: u32, gateways: u32 },
    #[error("a load needs at least one {what}")]
    None { what: &'static str },
    #[error("the rate must be above zero")]
    RateNotPositive,
}

impl LoadPlan {
    pub const KIND: &str = "probe";
    /// The reported attribute: a plain number that no city service reads.
    pub const ATTRIBUTE: &str = "value";
    /// Many times the default number of shards, so that every shard gets a share.
    pub const DISTRICTS: u32 = 256;

    /// With the default districts, three gateways, and batches of 5 ms.
    pub fn new(district_prefix: &str, devices: u32, readings_per_s: f64, duration: Duration) -> Self {
        let district_prefix = district_prefix.to_owned();
        let linger = Duration::from_millis(5);
        Self {
            devices,
            districts: Self::DISTRICTS,
            readings_per_s,
            duration,
            gateways: 3,
            shares_connections: true,
            linger,
            district_prefix,
            device_prefix: "d".to_owned(),
        }
    }

    pub fn check(&self) -> Result<(), PlanError> {
        match self {
            Self { gateways: 0, .. } => Err(PlanError::None { what: "stream" }),
            Self { districts: 0, .. } => Err(PlanError::None { what: "district" }),
            Self { devices, gateways, .. } if devices < gateways => {
                Err(PlanError::DevicesTooFew { devices: *devices, gateways: *gateways })
            }
            Self { readings_per_s, .. } if *readings_per_s > 0.0 && readings_per_s.is_finite() => Ok(()),
            Self { .. } => Err(PlanError::RateNotPositive),
        }
    }

    /// Names of the devices of one gateway. Neighbours in a batch are in different districts.
    pub(super) fn lane_devices(&self, gateway: u32) -> Vec<String> {
        let gateways = usize::try_from(self.gateways).expect("32 bits fit");
        (0..self.devices).skip(gateway as usize).step_by(gateways).map(|number| self.device(number)).collect()
    }

    fn device(&self, number: u32) -> String {
        format!(
            "districts/{}-{}/devices/{}-{number}",
            self.district_prefix,
            number % self.districts,
            self.device_prefix
        )
    }

    pub(super) fn device_names(&self) -> impl Iterator<Item = String> + '_ {
        (0..self.devices).map(|number| self.device(number))
    }

    pub(super) fn registrations(&self) -> impl Iterator<Item = v1::Device> + '_ {
        self.device_names().map(|name| registration(&name, Self::KIND))
    }

    pub(super) fn lane_rate(&self) -> f64 {
        self.readings_per_s / f64::from(self.gateways)
    }

    /// Readings of a gateway in one batch.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "not negative, and saturates")]
    pub(super) fn readings_per_linger(&self) -> u32 {
        (self.lane_rate() * self.linger.as_secs_f64()) as u32
    }
}

/// A device of a load. In a drill district it has the drill label.
pub(super) fn registration(name: &str, kind: &str) -> v1::Device {
    if is_in_drill_district(name) {
        return drill_device(name, kind);
    }
    v1::Device { name: name.to_owned(), kind: kind.to_owned(), ..v1::Device::default() }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn plan() -> LoadPlan {
        LoadPlan { districts: 32, ..LoadPlan::new("load", 1_000, 100.0, Duration::from_secs(1)) }
    }

    #[test]
    fn only_devices_in_drill_districts_have_the_label() {
        let drill = LoadPlan { district_prefix: "drill".to_owned(), device_prefix: "x".to_owned(), ..plan() };
        assert_eq!(drill.registrations().next(), Some(drill_device("districts/drill-0/devices/x-0", "probe")));
        assert!(plan().registrations().all(|device| device.labels.is_empty()));
    }

    #[test]
    fn every_device_is_registered_and_has_one_lane() {
        let registered: BTreeSet<_> = plan().registrations().map(|device| device.name).collect();
        let spoken_for: Vec<_> = (0..3).flat_map(|gateway| plan().lane_devices(gateway)).collect();
        assert_eq!(spoken_for.len(), 1_000);
        assert_eq!(spoken_for.into_iter().collect::<BTreeSet<_>>(), registered);
    }

    #[test]
    fn plans_that_can_not_run_are_refused() {
        assert_eq!(plan().check(), Ok(()));
        let refused = |plan: LoadPlan| plan.check().unwrap_err();
        assert_eq!(refused(LoadPlan { gateways: 0, ..plan() }), PlanError::None { what: "stream" });
        assert_eq!(refused(LoadPlan { districts: 0, ..plan() }), PlanError::None { what: "district" });
        assert_eq!(refused(LoadPlan { devices: 2, ..plan() }), PlanError::DevicesTooFew { devices: 2, gateways: 3 });
        for readings_per_s in [0.0, -5.0, f64::NAN, f64::INFINITY] {
            assert_eq!(refused(LoadPlan { readings_per_s, ..plan() }), PlanError::RateNotPositive);
        }
    }
}
