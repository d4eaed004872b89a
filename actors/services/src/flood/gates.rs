//! Steers the gates of basins by their degree of filling. Flows are m³/h, and fillings 0 to 1.

use kvarter_control::kinds::flood::reason;
use kvarter_control::kinds::{Basin, Flood, basin};
use kvarter_control::{Reason, Time, Twin};

use super::trend::{Jumps, Trend};

/// Share of a limited outflow that is aimed at.
const AIM: f64 = 0.985;

/// A gate is set for the depth that the water will have after this time, since it keeps its opening that long, hours.
const AHEAD_H: f64 = 1.5 / 60.0;

/// Below this filling, a rise of the volume is mostly the sensor's noise.
const RISING_FILLING_MIN: f64 = 0.02;

/// In shallow water, a gate hardly throttles until it is almost closed. So the power of its correction grows by 1 for
/// each minute above the limit, up to this.
const CORRECTION_POWER_MAX: f64 = 8.0;

/// A limit gives way when the basin would be full within this time, hours.
const FULL_SOON_H: f64 = 1.0 / 6.0;

/// A basin that its limited outflow empties within this time is too small to hold a cloudburst, hours.
const SMALL_H: f64 = 4.0;

/// Its gate opens fully when it would otherwise be full within this time, hours.
const SMALL_FULL_SOON_H: f64 = 0.5;

/// But only from this filling on: a rise that is seen earlier often ends before the basin is full.
const SMALL_FILLING_MIN: f64 = 0.7;

/// That is not worth it if the open gate of the full basin passes more than this multiple of the limit.
const OPEN_FLOW_FACTOR_MAX: f64 = 10.0;

/// A correction of the opening by less than this share may come from the flow meter's noise. This share of it is made.
const NOISE_SHARE: f64 = 0.08;
const DAMPING: f64 = 1.0 / 3.0;

/// A gate that is this near to its order has followed it, and reports a rounded value, percent.
const ROUNDING_PERCENT: f64 = 0.5;

/// The step of the fillings in reasons, percent.
const NAMED_STEP_PERCENT: f64 = 10.0;

/// A limited outflow stops when the basin below is fuller by this share.
const FULLER: f64 = 0.05;

/// A basin counts as full at this share. Those without a limit fill the one below to it, within this time, hours.
const FILLED: f64 = 0.98;
const FILLING_H: f64 = 0.25;

/// Their gates go from closed to open over this span of filling.
const OPENING_SPAN: f64 = 4.0 * FULLER;

/// The only basin above another one opens its gate from this filling on.
const NEARLY_FULL: f64 = 0.9;

/// A pond keeps free capacity for this multiple of the forecast rain.
const RAIN_MARGIN: f64 = 2.0;

/// A frozen volume would keep a pond's gate closed for ever. One that does not change retains water for this long while
/// rain is forecast, and in dry weather, hours. A healthy pond then loses one step of its sensor.
const UNCHANGED_IN_RAIN_MAX_H: f64 = 1.0;
const UNCHANGED_DRY_MAX_H: f64 = 24.0;

/// A gate stays open by this much, so that its flow says what it would pass, percent.
const OPENING_MIN_PERCENT: f64 = 0.2;

/// A gate moves by at most this much in a period, percent. Its kind allows a little more.
const MOVE_MAX_PERCENT: f64 = 50.0;

/// Below this opening a gate holds water back, percent.
const THROTTLED_PERCENT: f64 = 90.0;

/// Below this filling, the water is shallow, and volume and outflow may really jump.
const STEADY_FILLING: f64 = 0.4;

/// Below this filling, the outflow says little about that of a fuller basin.
const FILLING_MIN: f64 = 0.005;

/// A flow that would not drain that filling within this time is a trickle, hours.
const TRICKLE_H: f64 = 1.0 / 6.0;

/// No larger flow is a trickle, m³/h: a large basin may take days to drain even when it is full. Assumed.
const TRICKLE_MAX_M3_H: f64 = 5.0;

/// A basin whose volume and outflow are known.
pub(super) struct Storage<'a> {
    pub(super) twin: Twin<'a, Basin>,
    pub(super) volume: Trend,
    pub(super) capacity_m3: f64,
    filling: f64,
    inflow: f64,
    pub(super) outflow: f64,
    /// `None` if it has none that can be steered.
    gate: Option<Gate>,
    limit: Option<f64>,
    /// Its limit gives way against an overflow.
    pub(super) may_exceed: bool,
}

#[derive(Clone, Copy)]
struct Gate {
    /// Percent.
    opening: f64,
    /// What it would pass if it were open.
    open_flow: f64,
}

impl Gate {
    fn of(basin: Twin<'_, Basin>) -> Option<Self> {
        let reported = basin.opening()?;
        // No order closes a gate, so 0 is a rounded value or a dead sensor.
        let is_followed = |order: &f64| reported == 0.0 || (order - reported).abs() <= ROUNDING_PERCENT;
        let opening = basin.ordered(basin::OPENING).filter(is_followed).unwrap_or(reported);
        Some(Self { opening, open_flow: 100.0 * basin.outflow()?.max(1e-3) / opening.max(OPENING_MIN_PERCENT) })
    }

    /// An empty basin passes a trickle on without any change of its volume. More flow contradicts the sensor.
    fn confirms_empty(self, filling: f64, capacity_m3: f64) -> bool {
        let trickle = (FILLING_MIN * capacity_m3 / TRICKLE_H).min(TRICKLE_MAX_M3_H);
        filling < FILLING_MIN && self.open_flow < trickle
    }
}

/// Notes in `trend` whether the basin's volume, outflow and opening fit together.
pub(super) fn check_sensors(basin: Twin<'_, Basin>, capacity_m3: f64, trend: &mut Trend) {
    let filling = trend.value / capacity_m3;
    trend.volume_jumps.observe(filling, STEADY_FILLING);
    let Some(gate) = Gate::of(basin) else { return };
    if filling > STEADY_FILLING {
        trend.flow_jumps.observe(gate.open_flow, 0.0);
    } else {
        trend.flow_jumps = Jumps::default();
    }
    let holds_back = gate.opening < THROTTLED_PERCENT && basin.outflow().is_some_and(|outflow| outflow > 0.0);
    if holds_back && filling < FILLED && !gate.confirms_empty(filling, capacity_m3) {
        trend.check_against(gate.open_flow);
    }
}

/// Notes in `trend` since when the basin's outflow is above its limit.
pub(super) fn note_excess(basin: Twin<'_, Basin>, trend: &mut Trend) {
    let is_above = basin.outflow().zip(basin.outflow_max()).is_some_and(|(outflow, limit)| outflow > limit);
    let observed_s = basin.observed(basin::OUTFLOW).map(Time::seconds);
    trend.above_limit_since_s = if is_above { trend.above_limit_since_s.or(observed_s) } else { None };
}

impl<'a> Storage<'a> {
    pub(super) fn new(twin: Twin<'a, Basin>, volume: &Trend, is_steered: bool, may_exceed: bool) -> Option<Self> {
        let capacity_m3 = twin.capacity()?;
        let outflow = twin.outflow()?;
        Some(Self {
            twin,
            volume: *volume,
            capacity_m3,
            filling: volume.value / capacity_m3,
            inflow: outflow + volume.rise,
            outflow,
            gate: if is_steered { Gate::of(twin) } else { None },
            limit: twin.outflow_max().map(|limit| AIM * limit),
            may_exceed,
        })
    }

    /// Percent; `None` without a gate.
    pub(super) fn next_opening(&self, all: &[Self], rain_mm: Option<f64>) -> Option<(f64, Reason<Flood>)> {
        let gate = self.gate?;
        let (flow, reason) = self.wanted_flow(all, rain_mm);
        let mut opening = 100.0 * flow / gate.open_flow;
        if let Some(limit) = self.limit
            && flow <= limit
        {
            opening *= self.caution(limit);
        }
        if (opening - gate.opening).abs() < NOISE_SHARE * gate.opening {
            opening = gate.opening + DAMPING * (opening - gate.opening);
        } else if self.limit.is_some() && !self.is_drawing_down() {
            // A gate's flow is not proportional to its opening, and too much does harm.
            opening = opening.min(2.0 * gate.opening.max(1.0));
        }
        let reachable = opening.clamp(gate.opening - MOVE_MAX_PERCENT, gate.opening + MOVE_MAX_PERCENT);
        Some(((reachable.clamp(OPENING_MIN_PERCENT, 100.0) * 10.0).round() / 10.0, reason))
    }

    /// The share of the proportional opening that keeps the limit until the next decision.
    fn caution(&self, limit: f64) -> f64 {
        let growth_m3 = (self.volume.recent_rise.max(0.0) * AHEAD_H).min(self.free_m3());
        let volume_m3 = self.filling.max(RISING_FILLING_MIN) * self.capacity_m3;
        let for_rise = (volume_m3 / (volume_m3 + growth_m3)).sqrt();
        match self.volume.above_limit_since_s.zip(self.twin.observed(basin::OUTFLOW)) {
            Some((since_s, observed)) if self.filling < STEADY_FILLING => {
                let minutes = (observed.seconds() - since_s) / 60.0;
                for_rise * (limit / self.outflow).powf(minutes.clamp(0.0, CORRECTION_POWER_MAX - 1.0))
            }
            _ => for_rise,
        }
    }

    fn free_m3(&self) -> f64 {
        (1.0 - self.filling).max(0.0) * self.capacity_m3
    }

    /// What it would release with its gate open if it held this volume. The flow grows with the root of the depth.
    pub(super) fn open_flow_at(&self, volume_m3: f64) -> f64 {
        let open_flow = self.gate.map_or(self.outflow, |gate| gate.open_flow);
        open_flow * (volume_m3.max(0.0) / self.capacity_m3 / self.filling.max(FILLING_MIN)).sqrt()
    }

    pub(super) fn has_gate(&self) -> bool {
        self.gate.is_some()
    }

    /// By both its volume and its outflow.
    pub(super) fn is_empty(&self) -> bool {
        self.gate.is_some_and(|gate| gate.confirms_empty(self.filling, self.capacity_m3))
    }

    /// Whether only a volume that may be frozen asks for a closed gate.
    pub(super) fn may_be_stuck_closed(&self, rain_mm: Option<f64>) -> bool {
        let unchanged_max_h = if rain_mm > Some(0.0) { UNCHANGED_IN_RAIN_MAX_H } else { UNCHANGED_DRY_MAX_H };
        self.gate.is_some() && self.has_capacity_to_retain(rain_mm) && self.volume.unchanged_h > unchanged_max_h
    }

    fn has_capacity_to_retain(&self, rain_mm: Option<f64>) -> bool {
        self.filling * self.capacity_m3 < self.retained_m3(rain_mm)
    }

    pub(super) fn drains_into(&self, other: &Self) -> bool {
        self.twin.refers_to(basin::DOWNSTREAM, other.twin)
    }

    fn is_drawing_down(&self) -> bool {
        let Some(limit) = self.limit else { return false };
        let is_small = self.capacity_m3 < SMALL_H * limit;
        let has_small_gate = self.open_flow_at(self.capacity_m3) < OPEN_FLOW_FACTOR_MAX * limit;
        let is_full_soon =
            self.filling >= SMALL_FILLING_MIN && (self.inflow - limit) * SMALL_FULL_SOON_H > self.free_m3();
        self.may_exceed && is_small && has_small_gate && is_full_soon
    }

    fn wanted_flow(&self, all: &[Self], rain_mm: Option<f64>) -> (f64, Reason<Flood>) {
        let permitted = self.twin.outflow_max().unwrap_or_default();
        if self.is_drawing_down() {
            return (f64::INFINITY, reason::makes_room(permitted, self.capacity_m3));
        }
        if self.has_capacity_to_retain(rain_mm) && !self.may_be_stuck_closed(rain_mm) {
            return (0.0, reason::retains(self.retained_m3(rain_mm), rain_mm.unwrap_or_default().ceil()));
        }
        let below = all.iter().find(|other| self.drains_into(other));
        let Some(limit) = self.limit else {
            let Some(below) = below else { return (f64::INFINITY, reason::unlimited()) };
            let reason = reason::shares(self.named_filling(), below.twin.name(), below.named_filling());
            return (self.share_of(below, all), reason);
        };
        // A sensor that reads a little low never shows a full basin, and would hide its overflow.
        let against_overflow = self.inflow - (FILLED - self.filling) * self.capacity_m3 / FULL_SOON_H;
        if self.may_exceed && against_overflow > limit {
            return (against_overflow, reason::against_overflow(permitted, 60.0 * FULL_SOON_H));
        }
        let share = below.map_or(1.0, |below| (1.0 + (self.filling - below.filling) / FULLER).clamp(0.0, 1.0));
        let flow = share * limit;
        let reason = match below {
            _ if self.gate.is_some_and(|gate| gate.open_flow <= flow) => reason::below_limit(permitted),
            Some(below) if share < 1.0 => reason::waits(below.twin.name(), below.named_filling()),
            _ => reason::at_limit(permitted, self.named_filling()),
        };
        (flow, reason)
    }

    /// Percent.
    fn named_filling(&self) -> f64 {
        (100.0 * self.filling / NAMED_STEP_PERCENT).round() * NAMED_STEP_PERCENT
    }

    /// What a pond may keep. Without a forecast that is nothing, since rain may come at any time.
    fn retained_m3(&self, rain_mm: Option<f64>) -> f64 {
        let (Some(rain_mm), Some(area_m2)) = (rain_mm, self.twin.catchment_area()) else { return 0.0 };
        let coming_m3 = rain_mm * area_m2 / 1_000.0;
        self.twin.retained_volume().unwrap_or(0.0).min(self.capacity_m3 - RAIN_MARGIN * coming_m3)
    }

    /// What the basin below can take goes to the fullest of those above it first.
    fn share_of(&self, below: &Self, all: &[Self]) -> f64 {
        let is_rival = |other: &&Self| other.drains_into(below) && other.limit.is_none() && other.gate.is_some();
        let rivals: Vec<&Self> = all.iter().filter(is_rival).collect();
        // An overflow that cannot be avoided happens further down, where streams are larger.
        if self.filling > NEARLY_FULL && rivals.len() == 1 {
            return f64::INFINITY;
        }
        let uncontrolled = below.inflow - rivals.iter().map(|rival| rival.outflow).sum::<f64>();
        let free = below.outflow - uncontrolled + (FILLED - below.filling) * below.capacity_m3 / FILLING_H;
        let fits = |threshold: &f64| rivals.iter().map(|rival| rival.flow_above(*threshold)).sum::<f64>() <= free;
        let mut thresholds = (-100..500).map(|step| f64::from(step) / 500.0);
        thresholds.find(fits).map_or(0.0, |threshold| self.flow_above(threshold))
    }

    /// Its flow if gates begin to open at the filling `threshold`.
    fn flow_above(&self, threshold: f64) -> f64 {
        let share = ((self.filling - threshold) / OPENING_SPAN).clamp(0.0, 1.0);
        self.gate.map_or(0.0, |gate| share * gate.open_flow)
    }
}
