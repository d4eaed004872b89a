//! The sections `[OPTIONS]` and `[TIMES]`: units, the formula for head loss, and the clock.

use kvarter_conventions::time::as_u32::{DAY_S, HOUR_S};

use crate::inp::{FOOT_M, GALLON_M3, Inp, Row};

const CUBIC_FOOT_M3: f64 = FOOT_M * FOOT_M * FOOT_M;
/// Metres of water.
const PSI_M: f64 = FOOT_M / 0.4333;
const KILOPASCAL_M: f64 = PSI_M / 6.895;
/// Of water at 20 °C.
const VISCOSITY_M2_S: f64 = 1.1e-5 * FOOT_M * FOOT_M;

/// Each unit of flow in m³/s, and whether all other units are then US customary.
const FLOW_UNITS: [(&str, (f64, bool)); 12] = [
    ("CFS", (CUBIC_FOOT_M3, true)),
    ("GPM", (GALLON_M3 / 60.0, true)),
    ("MGD", (1e6 * GALLON_M3 / DAY_S as f64, true)),
    ("IMGD", (4_546.09 / DAY_S as f64, true)),
    ("AFD", (43_560.0 * CUBIC_FOOT_M3 / DAY_S as f64, true)),
    ("LPS", (1e-3, false)),
    ("LPM", (1e-3 / 60.0, false)),
    ("MLD", (1e3 / DAY_S as f64, false)),
    ("CMS", (1.0, false)),
    ("CMH", (1.0 / HOUR_S as f64, false)),
    ("CMD", (1.0 / DAY_S as f64, false)),
    ("SI", (1e-3, false)),
];

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Formula {
    HazenWilliams,
    DarcyWeisbach,
    ChezyManning,
}

pub(super) struct Options<'t> {
    pub(super) units: Units,
    pub(super) formula: Formula,
    pub(super) viscosity_m2_s: f64,
    /// For demands without one.
    pub(super) default_pattern: &'t str,
    pub(super) demand_factor: f64,
    pub(super) emitter_exponent: f64,
    pub(super) is_pressure_driven: bool,
    pub(super) duration_s: u32,
    /// Above 0.
    pub(super) pattern_step_s: u32,
    pub(super) pattern_start_s: u32,
    /// The time of day at the start.
    pub(super) clock_start_s: u32,
}

/// What one unit of the file is.
pub(super) struct Units {
    pub(super) flow_name: String,
    pub(super) flow_m3_s: f64,
    pub(super) length_m: f64,
    pub(super) diameter_m: f64,
    pub(super) pressure_m: f64,
    /// The coefficients of emitters are for psi or metres, whatever the unit of pressure.
    pub(super) emitter_pressure_m: f64,
    pub(super) power_kw: f64,
}

impl<'t> Options<'t> {
    pub(super) fn read(inp: &Inp<'t>) -> anyhow::Result<Self> {
        let mut options = Self {
            units: Units::read(inp)?,
            formula: Formula::HazenWilliams,
            viscosity_m2_s: VISCOSITY_M2_S,
            default_pattern: "1",
            demand_factor: 1.0,
            emitter_exponent: 0.5,
            is_pressure_driven: false,
            duration_s: 0,
            pattern_step_s: HOUR_S,
            pattern_start_s: 0,
            clock_start_s: 0,
        };
        for row in inp.rows("OPTIONS").filter(|row| row.cells.len() > 1) {
            match (stem(&row, 0).as_str(), stem(&row, 1).as_str()) {
                ("HEAD", _) if row.keyword(0).starts_with("HEADL") => {
                    use Formula::{ChezyManning, DarcyWeisbach, HazenWilliams};
                    let formulas = [("H-W", HazenWilliams), ("D-W", DarcyWeisbach), ("C-M", ChezyManning)];
                    options.formula = row.choice(1, "formula for head loss", &formulas)?;
                }
                ("VISC", _) => {
                    // EPANET takes a small value as the viscosity itself, and any other as a factor.
                    let value = row.positive(1, "viscosity")?;
                    let unit = if value > 1e-3 { VISCOSITY_M2_S } else { options.units.length_m.powi(2) };
                    options.viscosity_m2_s = value * unit;
                }
                ("PATT", _) => options.default_pattern = row.cells[1],
                ("DEMA", "MULT") => options.demand_factor = row.number(2, "demand multiplier")?,
                ("DEMA", "MODE") => options.is_pressure_driven = row.keyword(2) == "PDA",
                ("EMIT", "EXPO") => options.emitter_exponent = row.positive(2, "exponent")?,
                _ => {}
            }
        }
        for row in inp.rows("TIMES") {
            match (stem(&row, 0).as_str(), stem(&row, 1).as_str()) {
                ("DURA", _) => options.duration_s = seconds(&row, 1)?,
                ("PATT", "TIME") => {
                    let step_s = seconds(&row, 2)?;
                    options.pattern_step_s = if step_s == 0 { HOUR_S } else { step_s };
                }
                ("PATT", "STAR") => options.pattern_start_s = seconds(&row, 2)?,
                ("STAR", _) => options.clock_start_s = seconds(&row, 2)? % DAY_S,
                _ => {}
            }
        }
        Ok(options)
    }
}

impl Units {
    fn read(inp: &Inp<'_>) -> anyhow::Result<Self> {
        let mut flow_name = "GPM".to_owned();
        let (mut flow_m3_s, mut is_us) = (GALLON_M3 / 60.0, true);
        let mut gravity = 1.0;
        let mut pressure_row = None;
        for row in inp.rows("OPTIONS").filter(|row| row.cells.len() > 1) {
            match stem(&row, 0).as_str() {
                "UNIT" => {
                    (flow_m3_s, is_us) = row.choice(1, "unit of flow", &FLOW_UNITS)?;
                    flow_name = row.keyword(1);
                }
                "SPEC" => gravity = row.positive(2, "specific gravity")?,
                "PRES" if stem(&row, 1) != "EXPO" => pressure_row = Some(row),
                _ => {}
            }
        }
        let pressures = [
            ("PSI", PSI_M / gravity),
            ("KPA", KILOPASCAL_M / gravity),
            ("BAR", 100.0 * KILOPASCAL_M / gravity),
            ("METERS", 1.0),
            ("FEET", FOOT_M),
        ];
        let emitter_pressure_m = if is_us { PSI_M / gravity } else { 1.0 };
        let pressure_m = pressure_row.map(|row| row.choice(1, "unit of pressure", &pressures)).transpose()?;
        Ok(Self {
            flow_name,
            flow_m3_s,
            length_m: if is_us { FOOT_M } else { 1.0 },
            diameter_m: if is_us { FOOT_M / 12.0 } else { 1e-3 },
            pressure_m: pressure_m.unwrap_or(emitter_pressure_m),
            emitter_pressure_m,
            power_kw: if is_us { 0.7457 } else { 1.0 },
        })
    }
}

impl Formula {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::HazenWilliams => "Hazen-Williams",
            Self::DarcyWeisbach => "Darcy-Weisbach",
            Self::ChezyManning => "Chezy-Manning",
        }
    }
}

/// The first four letters of a keyword, by which EPANET recognises it.
pub(super) fn stem(row: &Row<'_>, index: usize) -> String {
    row.keyword(index).chars().take(4).collect()
}

/// A time such as `1.5`, `1:30`, `90 MIN` or `1:30 PM`.
pub(super) fn seconds(row: &Row<'_>, index: usize) -> anyhow::Result<u32> {
    let text = row.text(index, "time")?;
    let part = |(part, per_hour): (&str, f64)| Some(part.parse::<f64>().ok()? / per_hour);
    let value: Option<f64> = text.splitn(3, ':').zip([1.0, 60.0, f64::from(HOUR_S)]).map(part).sum();
    let value = value.filter(|value| (0.0..1e9).contains(value));
    let value = value.ok_or_else(|| row.error(format!("`{text}` is not a time: write it like 1.5 or 1:30")))?;
    let hours = match row.keyword(index + 1).as_str() {
        "AM" => value % 12.0,
        "PM" => value % 12.0 + 12.0,
        unit if unit.starts_with("SEC") => value / f64::from(HOUR_S),
        unit if unit.starts_with("MIN") => value / 60.0,
        unit if unit.starts_with("DAY") => value * 24.0,
        _ => value,
    };
    Ok(whole_seconds((hours * f64::from(HOUR_S)).round()))
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
pub(super) fn whole_seconds(seconds: f64) -> u32 {
    seconds.ceil() as u32
}
