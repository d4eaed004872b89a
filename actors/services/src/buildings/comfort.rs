//! The comfort in the buildings that are in use, which a trial shows beside the energy.

use kvarter_control::kinds::{Building, buildings};
use kvarter_control::{Scope, Twin, mean};

use super::{Buildings, Heating, ventilation};

/// A building that is colder than its comfort temperature by more than this is uncomfortable, kelvin.
const TOO_COLD_K: f64 = 0.5;

#[derive(Default)]
pub(super) struct Comfort {
    /// Of each building in use whose temperature is trusted.
    temperatures_c: Vec<f64>,
    comfortable: u32,
}

impl Comfort {
    pub(super) fn observe(&mut self, scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, heating: &Heating) {
        if let Some(indoor_c) = heating.indoor_c
            && heating.occupancy.is_used
        {
            let is_warm = indoor_c >= heating.conditions.comfort_c - TOO_COLD_K;
            let is_fresh = building.co2().is_none_or(|co2_ppm| co2_ppm <= ventilation::limit_ppm(scope, building));
            self.temperatures_c.push(indoor_c);
            self.comfortable += u32::from(is_warm && is_fresh);
        }
    }

    /// Reports nothing while no building is in use.
    pub(super) fn report(&self, scope: &mut Scope<'_, Buildings>) {
        let Some(mean_c) = mean(self.temperatures_c.iter().copied()) else { return };
        scope.report(buildings::TEMPERATURE_IN_USE, mean_c);
        scope.report(buildings::COMFORT_SHARE, 100.0 * f64::from(self.comfortable) / self.temperatures_c.len() as f64);
    }
}
