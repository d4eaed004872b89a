//! The volumes of a storage unit, from the surface area that its shape has at each level. All in the file's units.

use std::f64::consts::PI;

use anyhow::{bail, ensure};

use crate::inp::{Curve, Row, interpolate};

/// A curve has the volume at so many equal steps, and at the levels of the unit's own table.
const STEPS: u32 = 10;

/// From level to volume, up to `depth`. `table` looks up the unit's curve from level to area.
pub(super) fn volumes<'c>(
    row: &Row<'_>,
    depth: f64,
    table: impl FnOnce() -> anyhow::Result<&'c Curve>,
) -> anyhow::Result<Curve> {
    ensure!(depth >= 0.0, row.error(format!("the maximum depth of `{}` is below 0", row.id())));
    let mut levels: Vec<f64> = (0..=STEPS).map(|step| depth * f64::from(step) / f64::from(STEPS)).collect();
    let shape = row.text(4, "shape")?.to_ascii_uppercase();
    if shape != "TABULAR" {
        let terms = area_terms(row, &shape)?;
        let volume =
            |level: f64| terms.iter().map(|(factor, power)| factor * level.powf(power + 1.0) / (power + 1.0)).sum();
        levels.dedup();
        return Ok(levels.into_iter().map(|level| (level, volume(level))).collect());
    }
    let mut areas = table()?.clone();
    // Below its first point, SWMM lets the area shrink to nothing.
    if areas[0].0 > 0.0 {
        areas.insert(0, (0.0, 0.0));
    }
    levels.extend(areas.iter().map(|(level, _)| *level).filter(|level| (0.0..depth).contains(level)));
    levels.sort_by(f64::total_cmp);
    levels.dedup_by(|next, one| *next - *one < 1e-9);
    let area = |level: f64| interpolate(&areas, level).0.max(0.0);
    let mut volumes = vec![(0.0, 0.0)];
    let mut volume = 0.0;
    for step in levels.windows(2) {
        volume += (step[1] - step[0]) * area(step[0]).midpoint(area(step[1]));
        volumes.push((step[1], volume));
    }
    Ok(volumes)
}

/// The area as a sum of terms, each a factor and a power of the level.
fn area_terms(row: &Row<'_>, shape: &str) -> anyhow::Result<Vec<(f64, f64)>> {
    let length = || row.positive(5, "length");
    let width = || row.positive(6, "width");
    let ellipse = || anyhow::Ok(PI / 4.0 * length()? * width()?);
    Ok(match shape {
        "FUNCTIONAL" => {
            let exponent = row.number(6, "exponent")?;
            ensure!(exponent > -1.0, row.error(format!("the exponent of `{}` must be above -1", row.id())));
            vec![(row.number(5, "coefficient")?, exponent), (row.number(7, "constant")?, 0.0)]
        }
        "CYLINDRICAL" => vec![(ellipse()?, 0.0)],
        "CONICAL" => {
            let widening = 2.0 * row.number(7, "side slope")? / length()?;
            vec![(ellipse()?, 0.0), (2.0 * widening * ellipse()?, 1.0), (widening.powi(2) * ellipse()?, 2.0)]
        }
        "PARABOLIC" | "PARABOLOID" => vec![(ellipse()? / row.positive(7, "height")?, 1.0)],
        "PYRAMIDAL" => {
            let slope = row.number(7, "side slope")?;
            vec![(length()? * width()?, 0.0), (2.0 * slope * (length()? + width()?), 1.0), (4.0 * slope.powi(2), 2.0)]
        }
        _ => bail!(row.error(format!(
            "`{shape}` is not a shape: write TABULAR, FUNCTIONAL, CYLINDRICAL, CONICAL, PARABOLIC or PYRAMIDAL"
        ))),
    })
}
