//! How high the links of a node reach above its invert. SWMM makes a junction at least that deep. All in the file's units.

use std::collections::HashMap;

use crate::inp::{Inp, Row};

/// The sections of links: where the offset of the start is, and that of the end. SWMM ignores pumps here, and the ends of
/// all links but conduits.
const LINKS: [(&str, usize, Option<usize>); 4] =
    [("CONDUITS", 5, Some(6)), ("ORIFICES", 4, None), ("WEIRS", 4, None), ("OUTLETS", 3, None)];

/// By the node's id in capitals.
pub(super) fn heights(inp: &Inp<'_>) -> anyhow::Result<HashMap<String, f64>> {
    let has_elevations =
        inp.rows("OPTIONS").any(|row| row.keyword(0) == "LINK_OFFSETS" && row.keyword(1) == "ELEVATION");
    let mut inverts = HashMap::new();
    for row in inp.rows("JUNCTIONS").chain(inp.rows("DIVIDERS")) {
        inverts.insert(row.keyword(0), row.number_or(1, "elevation", 0.0)?);
    }
    let sections = section_heights(inp)?;
    let mut heights = HashMap::<String, f64>::new();
    for (section, start, end) in LINKS {
        for row in inp.rows(section).filter(|row| section != "ORIFICES" || row.keyword(3) != "BOTTOM") {
            let own_height = sections.get(&row.keyword(0)).copied().unwrap_or(0.0);
            for (node, index) in [(1, start)].into_iter().chain(end.map(|end| (2, end))) {
                let Some(invert) = inverts.get(&row.keyword(node)) else { continue };
                let offset = match row.keyword(index).as_str() {
                    "" | "*" => 0.0,
                    _ if has_elevations => row.number(index, "offset")? - invert,
                    _ => row.number(index, "offset")?,
                };
                let height = heights.entry(row.keyword(node)).or_default();
                *height = height.max(offset.max(0.0) + own_height);
            }
        }
    }
    Ok(heights)
}

/// The full height of each link's cross section, by its id in capitals.
fn section_heights(inp: &Inp<'_>) -> anyhow::Result<HashMap<String, f64>> {
    let transects = transect_heights(inp)?;
    let streets: HashMap<String, Row<'_>> = inp.rows("STREETS").map(|row| (row.keyword(0), row)).collect();
    let mut heights = HashMap::new();
    for row in inp.rows("XSECTIONS") {
        let height = match row.keyword(1).as_str() {
            "DUMMY" => 0.0,
            "IRREGULAR" => transects.get(&row.keyword(2)).copied().unwrap_or(0.0),
            // Its curb.
            "STREET" => streets.get(&row.keyword(2)).map_or(Ok(0.0), |street| street.number(2, "curb height"))?,
            // The number is the code of a standard size.
            "HORIZ_ELLIPSE" | "VERT_ELLIPSE" | "ARCH" if row.number_or(3, "width", 0.0)? == 0.0 => 0.0,
            _ => row.number(2, "height")?,
        };
        heights.insert(row.keyword(0), height);
    }
    Ok(heights)
}

/// From the lowest to the highest point. A row `X1` names a transect, and rows `GR` have its elevations and stations.
fn transect_heights(inp: &Inp<'_>) -> anyhow::Result<HashMap<String, f64>> {
    let mut ranges = HashMap::<String, (f64, f64)>::new();
    let mut name = String::new();
    for row in inp.rows("TRANSECTS") {
        if row.keyword(0) == "X1" {
            name = row.keyword(1);
        } else if row.keyword(0) == "GR" {
            for index in (1..row.cells.len()).step_by(2) {
                let elevation = row.number(index, "elevation")?;
                let (low, high) = ranges.entry(name.clone()).or_insert((elevation, elevation));
                *low = low.min(elevation);
                *high = high.max(elevation);
            }
        }
    }
    Ok(ranges.into_iter().map(|(name, (low, high))| (name, high - low)).collect())
}
