//! The text format that EPANET and SWMM share: `[SECTIONS]` of rows, with cells between spaces and comments after `;`.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use kvarter_conventions::text::Encoding;

use crate::remark::Remark;

pub(super) const FOOT_M: f64 = 0.3048;
pub(super) const GALLON_M3: f64 = 3.785_411_784e-3;

/// At least one point, in the order of x.
pub(super) type Curve = Vec<(f64, f64)>;

pub struct Inp<'t> {
    /// By name in capitals: the lines that are not empty, with their numbers.
    sections: BTreeMap<String, Vec<(usize, &'t str)>>,
}

/// It has at least one cell.
pub(crate) struct Row<'t> {
    line: usize,
    pub(crate) cells: Vec<&'t str>,
}

pub fn read_text(path: &Path, encoding: Encoding) -> anyhow::Result<String> {
    let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let text = encoding.decode(&bytes).map_err(|error| Remark::of_text(error, path.display()))?;
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}

impl<'t> Inp<'t> {
    pub fn new(text: &'t str) -> anyhow::Result<Self> {
        let mut sections = BTreeMap::<String, Vec<_>>::new();
        let mut current = None;
        for (number, line) in (1..).zip(text.lines()) {
            let content = line.split(';').next().unwrap_or_default().trim();
            if let Some((name, _)) = content.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
                if name.eq_ignore_ascii_case("END") {
                    break;
                }
                current = Some(sections.entry(name.trim().to_ascii_uppercase()).or_default());
            } else if let Some(rows) = &mut current
                && !content.is_empty()
            {
                rows.push((number, content));
            }
        }
        ensure!(
            !sections.is_empty(),
            "it has no section such as [JUNCTIONS]: save or export the model as an .inp file, which is text"
        );
        Ok(Self { sections })
    }

    pub(crate) fn rows(&self, section: &str) -> impl Iterator<Item = Row<'t>> {
        self.sections.get(section).into_iter().flatten().map(|&(line, text)| Row { line, cells: cells(text) })
    }

    pub(crate) fn count(&self, section: &str) -> usize {
        self.sections.get(section).map_or(0, Vec::len)
    }

    /// The sections with rows that are not among `known`, which has names between spaces.
    pub(super) fn other_sections(&self, known: &str) -> impl Iterator<Item = &str> {
        let filled = self.sections.iter().filter(|(_, rows)| !rows.is_empty()).map(|(name, _)| name.as_str());
        filled.filter(move |name| !known.split_whitespace().any(|other| other == *name))
    }
}

/// Double quotes keep the spaces in a cell.
fn cells(mut text: &str) -> Vec<&str> {
    let mut cells = Vec::new();
    while !text.is_empty() {
        let (cell, rest) = match text.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => text.split_once([' ', '\t']).unwrap_or((text, "")),
        };
        cells.push(cell);
        text = rest.trim_ascii_start();
    }
    cells
}

impl<'t> Row<'t> {
    pub(crate) fn id(&self) -> &'t str {
        self.cells[0]
    }

    pub(crate) fn error(&self, cause: impl Display) -> anyhow::Error {
        anyhow!("line {}: {cause}", self.line)
    }

    /// `what` names the cell for people, here and below.
    pub(crate) fn text(&self, index: usize, what: &str) -> anyhow::Result<&'t str> {
        let missing = || self.error(format!("`{}` has no {what}: add it as value {}", self.id(), index + 1));
        self.cells.get(index).copied().ok_or_else(missing)
    }

    /// In capitals; empty if the row is shorter.
    pub(super) fn keyword(&self, index: usize) -> String {
        self.cells.get(index).map(|cell| cell.to_ascii_uppercase()).unwrap_or_default()
    }

    pub(crate) fn number(&self, index: usize, what: &str) -> anyhow::Result<f64> {
        let text = self.text(index, what)?;
        let number = text.parse().ok().filter(|number: &f64| number.is_finite());
        number.ok_or_else(|| self.error(format!("the {what} `{text}` is not a number: write it like 12.5")))
    }

    pub(super) fn number_or(&self, index: usize, what: &str, default: f64) -> anyhow::Result<f64> {
        if index < self.cells.len() { self.number(index, what) } else { Ok(default) }
    }

    pub(super) fn positive(&self, index: usize, what: &str) -> anyhow::Result<f64> {
        let number = self.number(index, what)?;
        ensure!(number > 0.0, self.error(format!("the {what} of `{}` is {number}: it must be above 0", self.id())));
        Ok(number)
    }

    /// The value of the keyword in a cell.
    pub(super) fn choice<T: Copy>(&self, index: usize, what: &str, choices: &[(&str, T)]) -> anyhow::Result<T> {
        let text = self.text(index, what)?;
        let found = choices.iter().find(|(keyword, _)| keyword.eq_ignore_ascii_case(text));
        found.map(|(_, value)| *value).ok_or_else(|| {
            let keywords: Vec<&str> = choices.iter().map(|(keyword, _)| *keyword).collect();
            self.error(format!("`{text}` is not a valid {what}: write one of {}", keywords.join(", ")))
        })
    }

    /// The error for a cell that names something that the file does not have.
    pub(super) fn undefined(&self, index: usize, what: &str) -> anyhow::Error {
        self.error(format!("the file has no {what} `{}`: add it, or correct the id", self.cells[index]))
    }

    pub(super) fn duplicate(&self, what: &str) -> anyhow::Error {
        self.error(format!("there is already a {what} `{}`: give one of them another id", self.id()))
    }
}

/// The y at `x` and its slope, on the straight line between two points. The first and the last line continue outwards.
pub(super) fn interpolate(curve: &[(f64, f64)], x: f64) -> (f64, f64) {
    if let [(_, y)] = curve {
        return (*y, 0.0);
    }
    let after = curve.partition_point(|point| point.0 < x).clamp(1, curve.len() - 1);
    let (x0, y0) = curve[after - 1];
    let (x1, y1) = curve[after];
    let slope = if x1 > x0 { (y1 - y0) / (x1 - x0) } else { 0.0 };
    (y0 + slope * (x - x0), slope)
}

/// Between the ends of a link, or at the one that has coordinates.
pub(super) fn midpoint([start, end]: [Option<(f64, f64)>; 2]) -> Option<(f64, f64)> {
    let between = start.zip(end).map(|(start, end)| (start.0.midpoint(end.0), start.1.midpoint(end.1)));
    between.or(start).or(end)
}
