//! A drainage network from an input file of SWMM 5, in metres. Nodes are indexes; ids match in any letter case.

use std::collections::{HashMap, HashSet};

use anyhow::ensure;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::{crowns, storage};
use crate::inp::{Curve, FOOT_M, GALLON_M3, Inp, Row};

const ACRE_M2: f64 = 43_560.0 * FOOT_M * FOOT_M;
const HECTARE_M2: f64 = 1e4;

/// Each unit of flow in m³/h, and whether all other units are then US customary.
const FLOW_UNITS: [(&str, (f64, bool)); 6] = [
    ("CFS", (HOUR_S * FOOT_M * FOOT_M * FOOT_M, true)),
    ("GPM", (60.0 * GALLON_M3, true)),
    ("MGD", (1e6 * GALLON_M3 / 24.0, true)),
    ("CMS", (HOUR_S, false)),
    ("LPS", (3.6, false)),
    ("MLD", (1e3 / 24.0, false)),
];

pub(super) struct Model<'t> {
    pub(super) flow_unit: String,
    pub(super) nodes: Vec<Node<'t>>,
    pub(super) links: Vec<DrainageLink<'t>>,
}

pub(super) struct Node<'t> {
    pub(super) id: &'t str,
    /// Up to which it can fill; 0 if the file does not say.
    pub(super) depth_m: f64,
    /// Of the subcatchments whose runoff enters here.
    pub(super) sealed_m2: f64,
    pub(super) coordinates: Option<(f64, f64)>,
    pub(super) kind: NodeKind,
}

pub(super) enum NodeKind {
    Junction,
    Outfall,
    /// From level to volume, up to its depth.
    Storage(Curve),
}

pub(super) struct DrainageLink<'t> {
    pub(super) id: &'t str,
    pub(super) ends: [usize; 2],
    /// Where water enters it, in the file's terms. Only those of the links of one node can be compared.
    pub(super) offset: f64,
    pub(super) kind: LinkKind,
}

#[derive(Clone, Copy)]
pub(super) enum LinkKind {
    Conduit,
    /// An ideal pump passes whatever arrives.
    Pump {
        flow_max_m3_h: Option<f64>,
    },
    /// An orifice or an outlet.
    Opening,
    /// A weir, or the diverted link of a divider.
    Overflow,
}

struct Reader<'t> {
    model: Model<'t>,
    length_m: f64,
    area_m2: f64,
    flow_m3_h: f64,
    /// By id in capitals.
    nodes: HashMap<String, usize>,
    curves: HashMap<String, Curve>,
}

impl<'t> Model<'t> {
    pub(super) fn read(inp: &Inp<'t>) -> anyhow::Result<Self> {
        ensure!(inp.count("PIPES") == 0, "it is a model of EPANET: use `kvarter import epanet`");
        let (mut flow_unit, (mut flow_m3_h, mut is_us)) = (FLOW_UNITS[0].0.to_owned(), FLOW_UNITS[0].1);
        for row in inp.rows("OPTIONS").filter(|row| row.keyword(0) == "FLOW_UNITS") {
            (flow_m3_h, is_us) = row.choice(1, "unit of flow", &FLOW_UNITS)?;
            flow_unit = row.keyword(1);
        }
        let mut reader = Reader {
            model: Self { flow_unit, nodes: Vec::new(), links: Vec::new() },
            length_m: if is_us { FOOT_M } else { 1.0 },
            area_m2: if is_us { ACRE_M2 } else { HECTARE_M2 },
            flow_m3_h,
            nodes: HashMap::new(),
            curves: curves(inp)?,
        };
        reader.read_nodes(inp)?;
        reader.read_links(inp)?;
        reader.read_subcatchments(inp)?;
        Ok(reader.model)
    }
}

/// The first row of a curve has its type, and any row may have several points.
fn curves(inp: &Inp<'_>) -> anyhow::Result<HashMap<String, Curve>> {
    let mut curves = HashMap::<String, Curve>::new();
    for row in inp.rows("CURVES") {
        let has_type = row.keyword(1).starts_with(|character: char| character.is_ascii_alphabetic());
        for index in (1 + usize::from(has_type)..row.cells.len()).step_by(2) {
            let point = (row.number(index, "x value")?, row.number(index + 1, "y value")?);
            let curve = curves.entry(row.keyword(0)).or_default();
            let rises = curve.last().is_none_or(|last| last.0 < point.0);
            ensure!(rises, row.error(format!("the x values of the curve `{}` do not rise: sort its points", row.id())));
            curve.push(point);
        }
    }
    Ok(curves)
}

impl<'t> Reader<'t> {
    fn node(&self, row: &Row<'_>, index: usize) -> anyhow::Result<usize> {
        let id = row.text(index, "node")?.to_ascii_uppercase();
        self.nodes.get(&id).copied().ok_or_else(|| row.undefined(index, "node"))
    }

    fn curve(&self, row: &Row<'_>, index: usize) -> anyhow::Result<&Curve> {
        self.curves.get(&row.text(index, "curve")?.to_ascii_uppercase()).ok_or_else(|| row.undefined(index, "curve"))
    }

    fn read_nodes(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        let crowns = crowns::heights(inp)?;
        let depth = |row: &Row<'_>, index: usize| {
            let crown = crowns.get(&row.keyword(0)).copied().unwrap_or(0.0);
            anyhow::Ok(row.number_or(index, "maximum depth", 0.0)?.max(crown))
        };
        for row in inp.rows("JUNCTIONS") {
            self.add_node(&row, depth(&row, 2)?, NodeKind::Junction)?;
        }
        for row in inp.rows("DIVIDERS") {
            // The depth follows the parameters of the divider's type.
            let parameters = match row.keyword(3).as_str() {
                "CUTOFF" | "TABULAR" => 1,
                "WEIR" => 3,
                _ => 0,
            };
            self.add_node(&row, depth(&row, 4 + parameters)?, NodeKind::Junction)?;
        }
        for row in inp.rows("OUTFALLS") {
            self.add_node(&row, 0.0, NodeKind::Outfall)?;
        }
        for row in inp.rows("STORAGE") {
            let depth = row.number(2, "maximum depth")?;
            let volumes = storage::volumes(&row, depth, || self.curve(&row, 5))?;
            let volumes = volumes.iter().map(|(level, volume)| (level * self.length_m, volume * self.length_m.powi(3)));
            self.add_node(&row, depth, NodeKind::Storage(volumes.collect()))?;
        }
        for row in inp.rows("COORDINATES") {
            // Editors leave the coordinates of deleted nodes behind.
            if let Some(&node) = self.nodes.get(&row.keyword(0)) {
                self.model.nodes[node].coordinates = Some((row.number(1, "x")?, row.number(2, "y")?));
            }
        }
        Ok(())
    }

    fn add_node(&mut self, row: &Row<'t>, depth: f64, kind: NodeKind) -> anyhow::Result<()> {
        ensure!(self.nodes.insert(row.keyword(0), self.model.nodes.len()).is_none(), row.duplicate("node"));
        let depth_m = depth * self.length_m;
        self.model.nodes.push(Node { id: row.id(), depth_m, sealed_m2: 0.0, coordinates: None, kind });
        Ok(())
    }

    fn read_links(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        let diverted: HashSet<String> = inp.rows("DIVIDERS").map(|row| row.keyword(2)).collect();
        let mut ids = HashSet::new();
        for section in ["CONDUITS", "PUMPS", "ORIFICES", "OUTLETS", "WEIRS"] {
            for row in inp.rows(section) {
                ensure!(ids.insert(row.keyword(0)), row.duplicate("link"));
                let (kind, offset) = match section {
                    "CONDUITS" if diverted.contains(&row.keyword(0)) => (LinkKind::Overflow, offset(&row, 5)?),
                    "CONDUITS" => (LinkKind::Conduit, offset(&row, 5)?),
                    "PUMPS" => (self.pump(&row)?, AT_BOTTOM),
                    "ORIFICES" => (LinkKind::Opening, offset(&row, 4)?),
                    "OUTLETS" => (LinkKind::Opening, offset(&row, 3)?),
                    _ => (LinkKind::Overflow, offset(&row, 4)?),
                };
                let ends = [self.node(&row, 1)?, self.node(&row, 2)?];
                self.model.links.push(DrainageLink { id: row.id(), ends, offset, kind });
            }
        }
        Ok(())
    }

    /// All five types of pump curves have the flow as y.
    fn pump(&self, row: &Row<'_>) -> anyhow::Result<LinkKind> {
        if matches!(row.keyword(3).as_str(), "" | "*") {
            return Ok(LinkKind::Pump { flow_max_m3_h: None });
        }
        let flows = self.curve(row, 3)?.iter().map(|(_, flow)| flow * self.flow_m3_h);
        Ok(LinkKind::Pump { flow_max_m3_h: flows.reduce(f64::max) })
    }

    /// A subcatchment drains to a node or to another subcatchment.
    fn read_subcatchments(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        let rows: Vec<Row<'_>> = inp.rows("SUBCATCHMENTS").collect();
        let by_id: HashMap<String, &Row<'_>> = rows.iter().map(|row| (row.keyword(0), row)).collect();
        for row in &rows {
            let sealed_m2 =
                row.number(3, "area")? * self.area_m2 * row.number(4, "impervious share")?.min(100.0) / 100.0;
            let mut passed = HashSet::new();
            let mut last = row;
            // The runoff of a subcatchment without an outlet, or of a circle of them, reaches no node.
            while passed.insert(last.id()) && last.keyword(2) != "*" {
                if let Some(&node) = self.nodes.get(&last.keyword(2)) {
                    self.model.nodes[node].sealed_m2 += sealed_m2;
                    break;
                }
                last.text(2, "outlet")?;
                last = by_id.get(&last.keyword(2)).ok_or_else(|| last.undefined(2, "node or subcatchment"))?;
            }
        }
        Ok(())
    }
}

/// Below any offset, whether the file has depths or elevations.
const AT_BOTTOM: f64 = f64::MIN;

fn offset(row: &Row<'_>, index: usize) -> anyhow::Result<f64> {
    if row.keyword(index) == "*" { Ok(AT_BOTTOM) } else { row.number(index, "offset") }
}
