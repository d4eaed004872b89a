//! What a service declares so that a trial can compare it with the town's previous control. The trial itself is not here.

use crate::AttributeKey;

#[derive(Clone, Copy, Debug)]
pub struct TrialDesign {
    /// Days at the beginning of each block that are not measured, so that stored heat, water or charge can settle.
    pub settling_days: u8,
    /// Days of a block that are measured. Blocks begin at local noon, so one day is one night.
    pub measured_days: u8,
    /// The service moves energy to cheaper hours, so the verdict is about money. Otherwise it is about energy.
    pub gains_money: bool,
    /// The counters, kWh, that a trial can measure. Heat meters have the price of heat, and exported energy is subtracted.
    pub meters: &'static [AttributeKey],
    /// Metrics of the service whose means a result shows for both controls. It reports them under both, and only in
    /// periods in which they apply.
    pub side_effects: &'static [AttributeKey],
}
