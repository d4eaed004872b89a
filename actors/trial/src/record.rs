//! A trial as its record stores it. The API writes `status` and `plan`, and the service's instance reports the rest.

use jiff::tz::TimeZone;
use kvarter_control::kinds::trial::{BEGIN, BLOCKS, PLAN, RESULT, STATUS, Status};
use kvarter_control::{AttributeKey, Kind as _, Time, Value, kinds};
use kvarter_conventions::{district_of_short, last_part};

use crate::account::Account;
use crate::{Block, Consumption, Marks, TrialPlan, TrialPlanError, TrialResult, calendar};

pub const KIND: &str = kinds::Trial::NAME;

const PREFIX: &str = "trial-";

/// Longest number in `blocks`. The attribute has room for a year of nights with these.
const CELL_BYTES_MAX: usize = 7;

/// The record of a trial of the service `{district}/{service}`. Its first one has the number 1.
pub fn record_name(service: &str, number: u32) -> String {
    format!("{}/{PREFIX}{}-{number}", district_of_short(service), last_part(service))
}

/// The reverse of [`record_name`].
pub fn service_of(record: &str) -> Option<(String, u32)> {
    let (service, number) = last_part(record).strip_prefix(PREFIX)?.rsplit_once('-')?;
    let service = format!("{}/{service}", district_of_short(record));
    let number = number.parse().ok()?;
    (record_name(&service, number) == record).then_some((service, number))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrialState {
    /// Its first block has not begun.
    Waiting,
    Running,
    Finished,
    /// A person has ended it early. It has no result.
    Stopped,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Trial {
    pub plan: TrialPlan,
    pub state: TrialState,
    /// All blocks of the plan, also the coming ones. Empty until the service has seen the trial.
    pub blocks: Vec<Block>,
    /// Only when it is finished.
    pub result: Option<TrialResult>,
}

impl Trial {
    /// `value` gives an attribute of the record: its desired value in force, or else its reported one.
    pub fn read(value: impl Fn(AttributeKey) -> Option<Value>, zone: &TimeZone) -> Result<Self, TrialPlanError> {
        let text = |key| value(key).as_ref().and_then(Value::text).unwrap_or_default().to_owned();
        let malformed = |error: serde_json::Error| TrialPlanError::Malformed(error.to_string());
        let plan = TrialPlan::parse(&text(PLAN.key))?;
        let closed = text(BLOCKS.key);
        let state = match text(STATUS.key) {
            status if status == Status::Finished.name() => TrialState::Finished,
            status if status == Status::Stopped.name() => TrialState::Stopped,
            _ if closed.is_empty() => TrialState::Waiting,
            _ => TrialState::Running,
        };
        let begin = value(BEGIN.key).and_then(|begin| begin.as_ref().number());
        let begin = begin.map(|seconds| Time::default().plus_seconds(seconds));
        let mut blocks = begin.map(|begin| calendar::blocks(&plan, begin, zone)).unwrap_or_default();
        if !closed.is_empty() {
            let cells: Vec<Option<f64>> = serde_json::from_str(&closed).map_err(malformed)?;
            blocks.iter_mut().zip(cells.as_chunks().0).for_each(|(block, row)| close(block, *row));
        }
        let is_unusable = |block: &Block| block.is_closed && block.marks.usable(block.consumption, plan.main).is_none();
        for pair in blocks.chunks_mut(2).filter(|pair| pair.iter().any(is_unusable)) {
            pair.iter_mut().for_each(|block| block.is_left_out = true);
        }
        let result = (state == TrialState::Finished).then(|| serde_json::from_str(&text(RESULT.key)));
        Ok(Self { plan, state, blocks, result: result.transpose().map_err(malformed)? })
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the marks are a small whole number")]
fn close(block: &mut Block, [energy_kwh, eur, co2_kg, marks]: [Option<f64>; 4]) {
    block.is_closed = true;
    block.consumption = energy_kwh.map(|energy_kwh| Consumption { energy_kwh, eur, co2_kg });
    block.marks = Marks(marks.unwrap_or_default() as u32);
}

/// The attribute `blocks`: a JSON list with kWh, EUR, kg of CO2 and the marks of each closed block.
pub(crate) fn encode_blocks(closed: &[Account]) -> String {
    let row = |account: &Account| {
        let counted = account.counted();
        let amounts = counted.map_or([None; 3], |counted| [Some(counted.energy_kwh), counted.eur, counted.co2_kg]);
        format!("{},{}", amounts.map(cell).join(","), account.marks().0)
    };
    format!("[{}]", closed.iter().map(row).collect::<Vec<_>>().join(","))
}

fn cell(amount: Option<f64>) -> String {
    let Some(amount) = amount.filter(|amount| amount.abs() < 1e99) else { return "null".to_owned() };
    let mut forms = (0..=3).rev().map(|decimals| format!("{amount:.decimals$}"));
    forms.find(|form| form.len() <= CELL_BYTES_MAX).unwrap_or_else(|| format!("{amount:.1e}"))
}
