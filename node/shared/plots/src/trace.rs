//! Draws a series as a line whose size depends on the width of the plot, and not on the number of points.

use crate::axis::extremes;

/// An SVG path through `points`, which are sorted by their first number. Those with the same `x` become one vertical
/// range, so that no peak is lost. The line is interrupted between points that are `gap` or more apart.
pub fn trace(points: &[(f64, f64)], x: impl Fn(f64) -> f64, y: impl Fn(f64) -> f64, gap: f64) -> String {
    let mut path = String::new();
    let mut previous = None;
    for column in points.chunk_by(|(one, _), (other, _)| x(*one) == x(*other)) {
        let (first, _) = column[0];
        let Some((low, high)) = extremes(column.iter().map(|(_, value)| *value)) else { continue };
        let is_joined = previous.is_some_and(|previous| first - previous < gap);
        path += &format!("{}{} {}V{}", if is_joined { 'L' } else { 'M' }, x(first), y(low), y(high));
        previous = column.last().map(|(place, _)| *place);
    }
    path
}

#[test]
fn a_column_keeps_its_extremes_and_a_pause_interrupts_the_line() {
    let points = [(0.0, 5.0), (0.5, 9.0), (0.9, 1.0), (1.0, 4.0), (2.0, f64::NAN), (7.0, 3.0)];
    assert_eq!(trace(&points, f64::floor, |value| value, 2.0), "M0 1V9L1 4V4M7 3V3");
}
