//! The power of each lamp at each level: by its own meter, or else by that of its cabinet, or else by its rating.
//!
//! Power is not proportional to the level: a driver also draws some while its lamp is off, and is less efficient when it
//! dims. So a meter's readings are kept for three levels, and interpolated.
//!
//! A reading in a wrong unit may be within its attribute's range. So a curve only counts while it is plausible.

use std::collections::BTreeMap;

use kvarter_control::kinds::lighting::text;
use kvarter_control::kinds::luminaire::{ACTIVE_POWER, DIMMING_LEVEL, Status, UPSTREAM};
use kvarter_control::kinds::{Cabinet, Luminaire};
use kvarter_control::{Kind, Scope, Time, Twin, median};
use prost::Message;

use super::traffic::Traffic;
use super::{Lighting, cabinet};

/// Levels within this of 0 or 100 count as off or as full light, percent.
pub(super) const LEVEL_MARGIN: f64 = 1.0;

/// A reading replaces a stored one if it differs by more than this fraction, so that noise is not stored.
const CHANGE_MIN: f64 = 0.02;

/// A lamp gives no light if it draws less than this fraction of its level's share of its full power.
const LIT_SHARE_MIN: f64 = 1.0 / 3.0;

/// The full power of the smallest street lamps. It stands in for an unknown one, so that a lamp that is dark when it is
/// first seen counts as unlit.
const SMALLEST_LAMP_W: f64 = 15.0;

/// A power that is observed up to this long before a level belongs to the same report, seconds.
const REPORT_SPAN_S: f64 = 1.0;

/// No lamp draws more than this multiple of its rating. That leaves room for a driver's losses and a careless entry.
const RATING_FACTOR_MAX: f64 = 3.0;

/// Without a rating, the same for the median power of the district's lamps: a floodlight among street lamps.
const MEDIAN_FACTOR_MAX: f64 = 10.0;

/// A reading may be this multiple of one with more light, since voltage and temperature vary.
const SCATTER_FACTOR_MAX: f64 = 1.1;

/// What the meter of a lamp or a cabinet has shown, watts.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Curve {
    #[prost(double, optional, tag = "1")]
    off_w: Option<f64>,
    #[prost(double, optional, tag = "2")]
    dimmed_w: Option<f64>,
    /// The level at which `dimmed_w` was measured, percent.
    #[prost(double, tag = "3")]
    dimmed_level: f64,
    #[prost(double, optional, tag = "4")]
    full_w: Option<f64>,
    /// At its last reading with a level above 0, it drew too little to give light.
    #[prost(bool, tag = "5")]
    pub(super) is_unlit: bool,
    /// A lamp's part of its cabinet's curve, as the cabinet's meter has shown it.
    #[prost(double, optional, tag = "6")]
    pub(super) share: Option<f64>,
}

pub(super) struct Power {
    curve: Curve,
    /// The lamp's part of the curve: 1, unless that is its cabinet's.
    share: f64,
    pub(super) is_broken: bool,
}

impl Power {
    pub(super) fn watts(&self, level: f64) -> f64 {
        self.share * self.curve.watts(level)
    }
}

/// Learns from the meters if it `may_learn`, and returns the power of each lamp; `None` if it is unknown, or its meter is
/// wrong.
pub(super) fn learn(
    scope: &mut Scope<'_, Lighting>,
    lamps: &[Twin<'_, Luminaire>],
    may_learn: bool,
) -> Vec<Option<Power>> {
    let median_w = median(lamps.iter().filter_map(|lamp| rating_w(*lamp).or_else(|| stored(scope, *lamp).full_w)));
    let mut powers: Vec<_> =
        lamps.iter().map(|lamp| own_power(scope, *lamp, limit_w(*lamp, median_w), may_learn)).collect();
    if scope.all::<Cabinet>().is_empty() || lamps.iter().all(|lamp| has_meter(*lamp)) {
        return powers;
    }
    let mut fed: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, lamp) in lamps.iter().enumerate() {
        if let Some(name) = lamp.target(UPSTREAM) {
            fed.entry(name).or_default().push(index);
        }
    }
    for (name, indexes) in fed {
        let Some(cabinet) = scope.find::<Cabinet>(&name) else { continue };
        let group: Vec<_> = indexes.iter().map(|index| lamps[*index]).collect();
        let is_unlit = stored(scope, cabinet).is_unlit;
        for index in indexes.iter().filter(|index| !has_meter(lamps[**index])) {
            if let Some(by_rating) = &mut powers[*index] {
                by_rating.is_broken |= is_unlit;
            }
        }
        let Some((curve, shares)) = cabinet::learn(scope, cabinet, &group, may_learn) else { continue };
        // Its other loads have no limit, but do not follow the level.
        let swing_max_w: f64 = group.iter().map(|lamp| limit_w(*lamp, median_w)).sum();
        if !curve.rises() || curve.watts(100.0) - curve.watts(curve.dimmed_level) > swing_max_w {
            scope.remark_on_gain(cabinet, text::WRONG_POWER);
            continue;
        }
        for (index, share) in indexes.into_iter().zip(shares) {
            if !has_meter(lamps[index]) {
                powers[index] = Some(Power { curve, share, is_broken: curve.is_unlit || reports_defect(lamps[index]) });
            }
        }
    }
    powers
}

/// Whether it has ever reported a power, trusted or not.
pub(super) fn has_meter(lamp: Twin<'_, Luminaire>) -> bool {
    lamp.observed(ACTIVE_POWER).is_some()
}

pub(super) fn rating_w(lamp: Twin<'_, Luminaire>) -> Option<f64> {
    lamp.power_rating().filter(|watts| *watts > 0.0)
}

/// The most that a lamp can draw.
fn limit_w(lamp: Twin<'_, Luminaire>, median_w: Option<f64>) -> f64 {
    let by_rating = rating_w(lamp).map(|watts| RATING_FACTOR_MAX * watts);
    by_rating.or_else(|| median_w.map(|watts| MEDIAN_FACTOR_MAX * watts)).unwrap_or(f64::INFINITY)
}

fn own_power(scope: &mut Scope<'_, Lighting>, lamp: Twin<'_, Luminaire>, max_w: f64, may_learn: bool) -> Option<Power> {
    let mut curve = stored(scope, lamp);
    if let Some((level, watts)) = lamp.dimming_level().zip(lamp.active_power())
        && may_learn
        && is_since_level(lamp.observed(ACTIVE_POWER), lamp)
        && !reports_defect(lamp)
    {
        curve.observe_lamp(level, watts, lamp.power_rating(), max_w);
        store(scope, lamp, curve);
    }
    curve.full_w = curve.full_w.or_else(|| lamp.power_rating());
    let is_trusted = lamp.active_power().is_some();
    let is_plausible = curve.rises() && curve.readings_w().all(|watts| watts <= max_w);
    let is_valid = is_trusted && is_plausible;
    if has_meter(lamp) && !is_valid {
        scope.remark_on_gain(lamp, text::WRONG_POWER);
        return None;
    }
    let is_known = curve.full_w.is_some() || curve.dimmed_w.is_some() || curve.is_unlit;
    is_known.then(|| Power { curve, share: 1.0, is_broken: curve.is_unlit || reports_defect(lamp) })
}

/// Whether a power was observed with the lamp's level, or after it.
pub(super) fn is_since_level(power: Option<Time>, lamp: Twin<'_, Luminaire>) -> bool {
    let level = lamp.observed(DIMMING_LEVEL);
    power.zip(level).is_some_and(|(power, level)| level.since(power).as_secs_f64() <= REPORT_SPAN_S)
}

pub(super) fn reports_defect(lamp: Twin<'_, Luminaire>) -> bool {
    matches!(lamp.status(), Some(Status::DefectiveLamp | Status::BrokenLantern))
}

pub(super) fn stored<K: Kind>(scope: &Scope<'_, Lighting>, twin: Twin<'_, K>) -> Curve {
    scope.item(twin).and_then(|item| item.curve).unwrap_or_default()
}

pub(super) fn store<K: Kind>(scope: &mut Scope<'_, Lighting>, twin: Twin<'_, K>, curve: Curve) {
    if curve != stored(scope, twin) {
        scope.store(twin, Traffic::of_meter(curve));
    }
}

impl Curve {
    /// In the order of their levels.
    fn readings_w(self) -> impl Iterator<Item = f64> {
        [self.off_w, self.dimmed_w, self.full_w].into_iter().flatten()
    }

    /// Whether it has full light and a lower level. A cabinet's other loads are in both, so they are no gain.
    pub(super) fn has_swing(self) -> bool {
        self.full_w.is_some() && (self.dimmed_w.is_some() || self.off_w.is_some())
    }

    /// Whether less light never takes more power.
    fn rises(self) -> bool {
        self.readings_w().is_sorted_by(|darker_w, brighter_w| *darker_w <= SCATTER_FACTOR_MAX * brighter_w)
    }

    /// Whether a cabinet draws too little for lamps at this level.
    pub(super) fn is_too_low(self, level: f64, watts: f64) -> bool {
        let off_w = self.off_w.unwrap_or(0.0);
        let swing_w = self.full_w.map_or(0.0, |full_w| full_w - off_w);
        level > LEVEL_MARGIN && watts - off_w <= LIT_SHARE_MIN * swing_w * level / 100.0
    }

    /// Whether a cabinet draws no more than with its lamps off.
    pub(super) fn is_as_off(self, watts: f64) -> bool {
        watts <= SCATTER_FACTOR_MAX * self.off_w.unwrap_or(0.0)
    }

    fn observe_lamp(&mut self, level: f64, watts: f64, rating_w: Option<f64>, max_w: f64) {
        if level > LEVEL_MARGIN {
            // Beside a wrong reading at full light, all right ones would look unlit, and never replace it.
            let full_w = self.full_w.filter(|full_w| *full_w <= max_w).or(rating_w).unwrap_or(SMALLEST_LAMP_W);
            self.is_unlit = watts <= LIT_SHARE_MIN * full_w * level / 100.0;
        }
        if level <= LEVEL_MARGIN || !self.is_unlit {
            self.observe(level, watts);
        }
    }

    pub(super) fn observe(&mut self, level: f64, watts: f64) {
        let known = if level <= LEVEL_MARGIN {
            &mut self.off_w
        } else if level >= 100.0 - LEVEL_MARGIN {
            &mut self.full_w
        } else {
            if (level - self.dimmed_level).abs() > LEVEL_MARGIN {
                self.dimmed_level = level;
                self.dimmed_w = None;
            }
            &mut self.dimmed_w
        };
        if known.is_none_or(|known| (watts - known).abs() > CHANGE_MIN * known) {
            *known = Some(watts);
        }
    }

    /// Without a reading at full light, the line through the other two goes on.
    pub(super) fn watts(self, level: f64) -> f64 {
        let off_w = self.off_w.unwrap_or(0.0);
        let watts = match (self.dimmed_w, self.full_w) {
            (Some(dimmed_w), Some(full_w)) if level > self.dimmed_level => {
                dimmed_w + (full_w - dimmed_w) * (level - self.dimmed_level) / (100.0 - self.dimmed_level)
            }
            (Some(dimmed_w), _) => off_w + (dimmed_w - off_w) * level / self.dimmed_level,
            (None, full_w) => off_w + (full_w.unwrap_or(off_w) - off_w) * level / 100.0,
        };
        watts.max(0.0)
    }
}
