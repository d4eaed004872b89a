//! What is fixed before a trial begins: the service, the meters, the blocks and their draw, and the analysis.

use kvarter_control::kinds::Flood;
use kvarter_control::{AttributeKey, Definition, Kind as _, TrialDesign};
use kvarter_conventions::{district_of_short, last_part};
use serde::{Deserialize, Serialize};

use crate::{Announcement, Arm, Quantity};

/// The name and the version of what `analysis.rs` computes. Another method needs another name.
pub const ANALYSIS: &str = "paired-regression-1";

/// With fewer, chance alone too often puts the lower use under the same control in every pair.
pub const PAIRS_MIN: u16 = 5;

/// The record has room for the blocks of this many weeks.
pub const WEEKS_MAX: u32 = 52;

/// With more, the blocks of a pair are too far apart to have the same season.
const SETTLING_DAYS_MAX: u8 = 7;

/// Counters in one trial. Each step of the service stores their last readings.
pub const METERS_MAX: usize = 500;

/// As in the kind `trial`.
const PLAN_BYTES_MAX: usize = 4_000;

/// The record's `result` has room for these.
const SIDE_EFFECTS_MAX: usize = 6;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrialPlan {
    /// `{district}/{service}`
    pub service: String,
    pub counters: Vec<Counter>,
    pub pairs: u16,
    /// This and the next: the days of one block, as in [`TrialDesign`].
    pub settling_days: u8,
    pub measured_days: u8,
    /// Orders the blocks of each pair.
    pub seed: u32,
    /// [`ANALYSIS`]
    pub analysis: String,
    /// The verdict is about this quantity.
    pub main: Quantity,
    /// Metrics of the service.
    pub side_effects: Vec<String>,
    /// The service's attribute `baseline` at the start. Empty: its first one in the trial counts.
    pub baseline: String,
    /// `None`: the meters had too little history.
    pub announcement: Option<Announcement>,
}

/// An attribute whose increases are summed, kWh.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Counter {
    pub kind: String,
    pub attribute: String,
    /// Names without the district. Empty: all twins of the kind that have reported it when the first block begins.
    pub twins: Vec<String>,
}

impl Counter {
    /// Whether it includes a twin of its kind in the service's district.
    pub fn selects(&self, twin: &str) -> bool {
        self.twins.is_empty() || self.twins.iter().any(|name| name == last_part(twin))
    }
}

/// What a person asks to measure.
#[derive(Clone, Copy, Debug)]
pub enum Measure<'a> {
    /// All twins of a kind in the service's district.
    Kind(&'a str),
    /// `name` is `{district}/{device}`.
    Twin { name: &'a str, kind: &'a str },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TrialPlanError {
    #[error("`{0}` protects against floods, so a trial never switches it off")]
    Protects(String),
    #[error(
        "`{0}` cannot run a previous control: trials exist for lighting, buildings, water-supply, grid and charging"
    )]
    WithoutTrial(String),
    #[error("a trial needs a meter: name twins or a kind to measure")]
    WithoutMeter,
    #[error("`{measured}` has no counter that this trial can measure: choose a twin of the kind {kinds}")]
    NotAMeter { measured: String, kinds: String },
    #[error("`{0}` is not in the service's district: choose a meter that is")]
    OtherDistrict(String),
    #[error("this trial needs {PAIRS_MIN} pairs of blocks: give it {weeks_min} to {WEEKS_MAX} weeks")]
    Length { weeks_min: u32 },
    #[error("a trial lasts at most {WEEKS_MAX} weeks: give it fewer")]
    TooLong,
    #[error("a block of this service needs {days_min} to {SETTLING_DAYS_MAX} days to settle")]
    Settling { days_min: u8 },
    #[error("the plan is above {PLAN_BYTES_MAX} bytes: measure a kind instead of many twins")]
    TooLarge,
    #[error("the plan is not valid ({0}): start trials with `kvarter trial start`")]
    Malformed(String),
}

impl TrialPlan {
    /// A plan with as many pairs as fit into `weeks`. The caller adds [`Self::baseline`] and [`Self::announcement`].
    /// Without `settling_days`, it has the fewest that the service allows.
    pub fn new(
        definition: &Definition,
        district: &str,
        measures: &[Measure<'_>],
        weeks: u32,
        settling_days: Option<u32>,
        seed: u32,
    ) -> Result<Self, TrialPlanError> {
        let service = definition.twin_name(district);
        check_is_no_protection(&service)?;
        let design = definition.trial.ok_or_else(|| TrialPlanError::WithoutTrial(service.clone()))?;
        let mut plan = Self {
            counters: counters(&design, district, measures)?,
            service,
            pairs: 0,
            settling_days: checked_settling_days(&design, settling_days)?,
            measured_days: design.measured_days,
            seed,
            analysis: ANALYSIS.to_owned(),
            main: if design.gains_money { Quantity::Money } else { Quantity::Energy },
            side_effects: design.side_effects.iter().map(|key| key.name.to_owned()).collect(),
            baseline: String::new(),
            announcement: None,
        };
        if weeks > WEEKS_MAX {
            return Err(TrialPlanError::TooLong);
        }
        plan.pairs = u16::try_from(7 * weeks / (2 * plan.block_days()).max(1)).expect("a year has few days");
        plan.check()?;
        Ok(plan)
    }

    /// Reads and checks the attribute `plan` of a record.
    pub fn parse(text: &str) -> Result<Self, TrialPlanError> {
        let plan: Self = serde_json::from_str(text).map_err(|error| TrialPlanError::Malformed(error.to_string()))?;
        plan.check()?;
        Ok(plan)
    }

    /// The attribute `plan` of a record.
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("it has no maps")
    }

    pub fn check(&self) -> Result<(), TrialPlanError> {
        check_is_no_protection(&self.service)?;
        let malformed = |fault: &str| Err(TrialPlanError::Malformed(fault.to_owned()));
        if self.analysis != ANALYSIS {
            return malformed("its analysis is unknown");
        }
        if self.measured_days == 0 {
            return malformed("its blocks have no measured day");
        }
        if self.side_effects.len() > SIDE_EFFECTS_MAX {
            return malformed("it has too many side effects");
        }
        if self.counters.is_empty() {
            return Err(TrialPlanError::WithoutMeter);
        }
        if self.days() > 7 * WEEKS_MAX {
            return Err(TrialPlanError::TooLong);
        }
        if self.pairs < PAIRS_MIN {
            let weeks_min = (2 * u32::from(PAIRS_MIN) * self.block_days()).div_ceil(7);
            return Err(TrialPlanError::Length { weeks_min });
        }
        if self.encode().len() > PLAN_BYTES_MAX { Err(TrialPlanError::TooLarge) } else { Ok(()) }
    }

    pub fn block_days(&self) -> u32 {
        u32::from(self.settling_days) + u32::from(self.measured_days)
    }

    /// The ledger has the days of a pair for each counter, and must fit into the service's state.
    pub fn meters_max(&self) -> usize {
        if self.settling_days > 1 { METERS_MAX / 2 } else { METERS_MAX }
    }

    /// The length of the trial.
    pub fn days(&self) -> u32 {
        2 * u32::from(self.pairs) * self.block_days()
    }

    /// The control of a block. A fair coin orders each pair: the highest bit of `SplitMix64`.
    pub fn arm(&self, block: usize) -> Arm {
        let pair = block as u64 / 2;
        let is_baseline_first = split_mix((u64::from(self.seed) << 32) | pair) >> 63 == 1;
        if is_baseline_first == block.is_multiple_of(2) { Arm::Baseline } else { Arm::Service }
    }

    /// Whether an attribute of the twin `{district}/{device}` is one of its counters.
    pub fn measures(&self, twin: &str, key: AttributeKey) -> bool {
        let is_of_key = |counter: &&Counter| counter.kind == key.kind && counter.attribute == key.name;
        self.counters.iter().filter(is_of_key).any(|counter| counter.selects(twin))
    }
}

pub(crate) fn split_mix(state: u64) -> u64 {
    let mut bits = state.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

fn check_is_no_protection(service: &str) -> Result<(), TrialPlanError> {
    if last_part(service) == Flood::NAME { Err(TrialPlanError::Protects(service.to_owned())) } else { Ok(()) }
}

fn checked_settling_days(design: &TrialDesign, asked: Option<u32>) -> Result<u8, TrialPlanError> {
    let days_min = design.settling_days;
    match asked.map_or(Ok(days_min), u8::try_from) {
        Ok(days) if (days_min..=SETTLING_DAYS_MAX).contains(&days) => Ok(days),
        Ok(_) | Err(_) => Err(TrialPlanError::Settling { days_min }),
    }
}

fn counters(design: &TrialDesign, district: &str, measures: &[Measure<'_>]) -> Result<Vec<Counter>, TrialPlanError> {
    for measure in measures {
        let (measured, kind) = match *measure {
            Measure::Kind(kind) => (kind, kind),
            Measure::Twin { name, kind } if district_of_short(name) == district => (name, kind),
            Measure::Twin { name, .. } => return Err(TrialPlanError::OtherDistrict(name.to_owned())),
        };
        if design.meters.iter().all(|key| key.kind != kind) {
            let mut kinds: Vec<&str> = design.meters.iter().map(|key| key.kind).collect();
            kinds.dedup();
            return Err(TrialPlanError::NotAMeter { measured: measured.to_owned(), kinds: kinds.join(" or ") });
        }
    }
    Ok(design.meters.iter().filter_map(|key| counter(*key, measures)).collect())
}

/// `None`: nothing of its kind is measured.
fn counter(key: AttributeKey, measures: &[Measure<'_>]) -> Option<Counter> {
    let mut counter = Counter { kind: key.kind.to_owned(), attribute: key.name.to_owned(), twins: Vec::new() };
    for measure in measures {
        match *measure {
            Measure::Kind(kind) if kind == key.kind => return Some(Counter { twins: Vec::new(), ..counter }),
            Measure::Twin { name, kind } if kind == key.kind => counter.twins.push(last_part(name).to_owned()),
            Measure::Kind(_) | Measure::Twin { .. } => {}
        }
    }
    counter.twins.sort();
    counter.twins.dedup();
    (!counter.twins.is_empty()).then_some(counter)
}

#[cfg(test)]
mod tests {
    use kvarter_control::kinds::{cabinet, electricity_meter};

    use super::*;

    const DESIGN: TrialDesign = TrialDesign {
        settling_days: 0,
        measured_days: 1,
        gains_money: false,
        meters: &[cabinet::ENERGY_CONSUMED.key, electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key],
        side_effects: &[],
    };

    #[test]
    fn a_block_may_settle_for_longer_than_the_service_needs_but_not_for_shorter() {
        let design = TrialDesign { settling_days: 1, ..DESIGN };
        let days = [None, Some(4), Some(0), Some(8), Some(257)].map(|asked| checked_settling_days(&design, asked).ok());
        assert_eq!(days, [Some(1), Some(4), None, None, None]);
    }

    #[test]
    fn a_meter_counts_once_however_often_it_is_named() {
        let twin = Measure::Twin { name: "a/c", kind: "cabinet" };
        let twins = |measures: &[Measure<'_>]| counters(&DESIGN, "a", measures).unwrap().remove(0).twins;
        assert_eq!(twins(&[twin, twin]), ["c"]);
        assert!(twins(&[twin, Measure::Kind("cabinet")]).is_empty());
    }

    #[test]
    fn errors_suggest_which_meters_and_how_many_weeks_would_work() {
        let error = |measure| counters(&DESIGN, "a", &[measure]).unwrap_err().to_string();
        assert!(error(Measure::Kind("pump")).ends_with("cabinet or electricity_meter"));
        assert!(error(Measure::Twin { name: "b/c", kind: "cabinet" }).contains("not in the service's district"));
        assert_eq!(crate::test_harness::plan(1, 2, 4).check(), Err(TrialPlanError::Length { weeks_min: 5 }));
    }
}
