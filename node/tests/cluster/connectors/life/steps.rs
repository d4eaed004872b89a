//! What can happen in a life, in which order, and what the devices should do afterwards. Pure.
//!
//! A new step needs a variant of [`Step`], a place in [`SHUFFLED_STEPS`], and an arm in `Pair::carry_out` or `Pair::steer`.
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    // These happen to both devices.
    Hold,
    HoldForAnHour,
    LetHoldExpire,
    Command,
    Release,
    /// The repair keeps the hold.
    TakeOut,
    PutBack,
    ToggleExemption,
    RestartConnector,
    /// The sources go on sending.
    Retire,
    RegisterAgain,
    // These happen to the subject alone.
    Rename,
    /// The new district is outside of the connector's role.
    Move,
    /// The subject's whole district moves, also to one outside of the connector's role.
    Merge,
    /// The subject gets its first name again.
    MoveHome,
}

impl Step {
    fn needs_plants(self) -> bool {
        let is_move = matches!(self, Self::Rename | Self::Move | Self::Merge | Self::MoveHome);
        !is_move && !matches!(self, Self::RestartConnector | Self::Retire | Self::RegisterAgain)
    }
}

/// Every life of plants has each of these, and one of them twice.
const SHUFFLED_STEPS: [Step; 12] = [
    Step::HoldForAnHour,
    Step::LetHoldExpire,
    Step::Command,
    Step::Release,
    Step::TakeOut,
    Step::PutBack,
    Step::ToggleExemption,
    Step::RestartConnector,
    Step::Rename,
    Step::Move,
    Step::Merge,
    Step::MoveHome,
];

/// The state that the steps so far should have caused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Expected {
    pub(super) control: Control,
    pub(super) is_exempt: bool,
    /// Whether the subject is outside of the connector's district.
    is_away: bool,
    /// The number of values that have been set.
    settings: usize,
}

/// What decides the plants' behaviour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Control {
    /// Their local control, or their safe state.
    #[default]
    Local,
    Hold,
    Repair,
}

impl Expected {
    pub(super) fn apply(&mut self, step: Step) {
        match step {
            Step::Hold | Step::HoldForAnHour | Step::Command => {
                self.control = Control::Hold;
                self.settings += 1;
            }
            Step::LetHoldExpire | Step::Release | Step::Retire => self.control = Control::Local,
            Step::TakeOut => self.control = Control::Repair,
            // The hold from before the repair continues.
            Step::PutBack => self.control = Control::Hold,
            Step::ToggleExemption => self.is_exempt = !self.is_exempt,
            Step::Move | Step::Merge => self.is_away = true,
            Step::MoveHome => self.is_away = false,
            Step::RegisterAgain => self.is_exempt = false,
            Step::RestartConnector | Step::Rename => {}
        }
    }

    /// The value that was set last. The two `values` alternate, so that each new one shows at the plant.
    pub(super) fn value(self, values: [f64; 2]) -> f64 {
        values[self.settings % values.len()]
    }

    /// What the plants should obey, as `Plants::order` returns it.
    pub(super) fn order(self, values: [f64; 2]) -> Option<f64> {
        (self.control != Control::Local).then(|| self.value(values))
    }

    /// Returns a step that has to come first, if `step` would now be refused or would show nothing.
    fn prerequisite(self, step: Step) -> Option<Step> {
        let ends_hold = matches!(step, Step::LetHoldExpire | Step::Release | Step::TakeOut | Step::Retire);
        let sets_value = matches!(step, Step::Hold | Step::HoldForAnHour | Step::Command);
        // The control already shows what a restart or a retirement does to a device at home.
        let needs_move = matches!(step, Step::RestartConnector | Step::Merge | Step::MoveHome | Step::Retire);
        match self.control {
            Control::Repair if ends_hold || sets_value => Some(Step::PutBack),
            Control::Local if ends_hold => Some(Step::Hold),
            Control::Local | Control::Hold if step == Step::PutBack => Some(Step::TakeOut),
            _ if needs_move && !self.is_away => Some(Step::Move),
            _ => None,
        }
    }
}

/// A life begins with a hold. At its end, the held devices are retired and registered again. Devices that only report
/// skip the steps that need plants.
pub(super) fn draw_life(seed: u64, has_plants: bool) -> Vec<Step> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut remaining = SHUFFLED_STEPS.to_vec();
    remaining.extend(SHUFFLED_STEPS.choose(&mut random));
    remaining.shuffle(&mut random);
    let mut life = Vec::new();
    let mut expected = Expected::default();
    append(Step::Hold, &mut life, &mut expected);
    while !remaining.is_empty() {
        // Preferring a step that is possible at once keeps the life short.
        let possible = remaining.iter().position(|step| expected.prerequisite(*step).is_none());
        append(remaining.remove(possible.unwrap_or(0)), &mut life, &mut expected);
    }
    append(Step::Retire, &mut life, &mut expected);
    life.push(Step::RegisterAgain);
    life.retain(|step| has_plants || !step.needs_plants());
    life
}

/// Appends `step`, after the steps that it needs.
fn append(step: Step, life: &mut Vec<Step>, expected: &mut Expected) {
    while let Some(prerequisite) = expected.prerequisite(step) {
        append(prerequisite, life, expected);
    }
    life.push(step);
    expected.apply(step);
}
