//! The map of a town as SVG, in metres.

/// Width in metres and colour of a street by class, from motorway to local street.
const STREETS: [(f64, &str); 4] = [(34.0, "#b5523b"), (26.0, "#e08a2e"), (18.0, "#e3c14f"), (9.0, "#8d8d8d")];
const STYLE: &str = "<style>.sea{fill:#c9dfec}.land{fill:#f8f6f1}.open{fill:#d9e7c9}.street{fill:none;stroke-linecap:round;stroke-linejoin:round}\
                     </style>";
/// Around the outermost streets.
const MARGIN_M: f64 = 150.0;

/// Positions are metres east and north.
#[derive(Clone, Debug, Default)]
pub(crate) struct StreetPlan {
    shapes: String,
    /// West, south, east and north of all streets.
    extent: Option<[f64; 4]>,
}

impl StreetPlan {
    /// Adds an area; `class` is `sea`, `land` or `open`. Areas may end outside of the picture.
    pub(crate) fn area(&mut self, class: &str, outline: &[[f64; 2]]) {
        self.shapes += &format!("<polygon class=\"{class}\" points=\"{}\"/>\n", points(outline));
    }

    /// Adds a street; `class` is 0 (motorway) to 3 (local street).
    pub(crate) fn street(&mut self, class: usize, line: &[[f64; 2]]) {
        for [east, north] in line {
            let [low_east, low_north, high_east, high_north] = self.extent.unwrap_or([*east, *north, *east, *north]);
            self.extent =
                Some([low_east.min(*east), low_north.min(*north), high_east.max(*east), high_north.max(*north)]);
        }
        let (width, color) = STREETS[class.min(STREETS.len() - 1)];
        self.shapes += &format!(
            "<polyline class=\"street\" stroke=\"{color}\" stroke-width=\"{width}\" points=\"{}\"/>\n",
            points(line)
        );
    }

    /// The map as an `svg` element.
    pub(crate) fn svg(&self) -> String {
        let [west, south, east, north] = self.extent.unwrap_or_default();
        let (left, top) = (west - MARGIN_M, -north - MARGIN_M);
        let (width, height) = (east - west + 2.0 * MARGIN_M, north - south + 2.0 * MARGIN_M);
        format!(
            "<svg viewBox=\"{left:.0} {top:.0} {width:.0} {height:.0}\" role=\"img\" style=\"background:#f8f6f1\">{STYLE}\n\
             {}</svg>\n",
            self.shapes
        )
    }
}

/// In SVG, the second coordinate grows downwards.
fn points(line: &[[f64; 2]]) -> String {
    line.iter().map(|[east, north]| format!("{east:.0},{:.0} ", -north)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_picture_shows_all_streets_with_north_at_the_top() {
        let mut plan = StreetPlan::default();
        plan.area("sea", &[[-9_000.0, 0.0], [9_000.0, 0.0], [0.0, 9_000.0]]);
        plan.street(1, &[[0.0, 0.0], [100.0, 400.0]]);
        let svg = plan.svg();
        assert!(svg.contains("viewBox=\"-150 -550 400 700\"") && svg.contains("100,-400"), "{svg}");
    }
}
