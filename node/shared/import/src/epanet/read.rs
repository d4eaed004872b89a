//! Reads the nodes and links of an input file of EPANET 2.0 to 2.3. `options` and `rules` read the other sections.

use std::collections::{HashMap, HashSet};

use anyhow::{bail, ensure};

use super::head_loss::GRAVITY_M_S2;
use super::model::{
    Demand, LinkKind, Model, Node, NodeKind, PressureLink, PumpCurve, Setting, Tank, Valve, circle_area,
};
use super::options::{Formula, Options, stem};
use super::rules;
use crate::inp::{Curve, Inp, Row};

/// Of pumps and emitters, which have none in the file.
const NOMINAL_DIAMETER_M: f64 = 0.2;
/// The discharge coefficient that EPANET assumes for leaks.
const LEAK_DISCHARGE: f64 = 0.6;

/// A model while it is read, with the indexes of its ids.
pub(super) struct Reader<'t> {
    pub(super) model: Model<'t>,
    nodes: HashMap<&'t str, usize>,
    links: HashMap<&'t str, usize>,
    patterns: HashMap<&'t str, usize>,
    curves: HashMap<&'t str, Curve>,
}

pub(super) fn read<'t>(inp: &Inp<'t>) -> anyhow::Result<Model<'t>> {
    let is_swmm = inp.count("CONDUITS") + inp.count("SUBCATCHMENTS") + inp.count("OUTFALLS") > 0;
    ensure!(!is_swmm, "it is a model of SWMM: use `kvarter import swmm`");
    let model = Model {
        options: Options::read(inp)?,
        nodes: Vec::new(),
        links: Vec::new(),
        patterns: Vec::new(),
        rules: Vec::new(),
        ignored_rules: Vec::new(),
        sourceless: Vec::new(),
    };
    let mut reader = Reader {
        model,
        nodes: HashMap::new(),
        links: HashMap::new(),
        patterns: HashMap::new(),
        curves: HashMap::new(),
    };
    reader.read_tables(inp)?;
    reader.read_nodes(inp)?;
    reader.read_links(inp)?;
    ensure!(!reader.model.links.is_empty(), "it has no [PIPES]: export the whole network from EPANET as an .inp file");
    ensure!(
        !reader.model.nodes.iter().all(Node::is_junction),
        "it has no [RESERVOIRS] and no [TANKS], so no flow can be computed: add the network's source"
    );
    find_sourceless(&mut reader.model);
    reader.read_emitters(inp)?;
    rules::read(inp, &mut reader)?;
    Ok(reader.model)
}

fn open_link(id: &str, ends: [usize; 2], kind: LinkKind) -> PressureLink<'_> {
    PressureLink { id, ends, diameter_m: NOMINAL_DIAMETER_M, minor_loss: 0.0, setting: Setting::Open, kind }
}

fn head_curve(row: &Row<'_>, points: Curve) -> anyhow::Result<PumpCurve> {
    let falls = points.is_sorted_by(|one, next| one.0 < next.0 && one.1 > next.1) && points[0].1 > 0.0;
    ensure!(
        falls && points[points.len() - 1].0 > 0.0,
        row.error(format!("the head of `{}` must fall as its flow rises: correct its curve", row.id()))
    );
    Ok(PumpCurve::Points(points))
}

fn find_sourceless(model: &mut Model<'_>) {
    let adjacency = model.adjacency();
    let mut is_reached: Vec<bool> = model.nodes.iter().map(|node| !node.is_junction()).collect();
    let mut open: Vec<usize> = (0..model.nodes.len()).filter(|node| is_reached[*node]).collect();
    while let Some(node) = open.pop() {
        for &(_, next) in &adjacency[node] {
            if !is_reached[next] {
                is_reached[next] = true;
                open.push(next);
            }
        }
    }
    for node in (0..model.nodes.len()).filter(|node| !is_reached[*node]) {
        model.nodes[node].kind = NodeKind::Junction(Vec::new());
        model.sourceless.push(node);
    }
}

impl<'t> Reader<'t> {
    pub(super) fn node(&self, row: &Row<'_>, index: usize) -> anyhow::Result<usize> {
        self.nodes.get(row.text(index, "node")?).copied().ok_or_else(|| row.undefined(index, "node"))
    }

    pub(super) fn link(&self, row: &Row<'_>, index: usize) -> anyhow::Result<usize> {
        self.links.get(row.text(index, "link")?).copied().ok_or_else(|| row.undefined(index, "link"))
    }

    /// `OPEN`, `CLOSED`, `ACTIVE` or a number, for a link.
    pub(super) fn setting(&self, link: &PressureLink<'_>, row: &Row<'_>, index: usize) -> anyhow::Result<Setting> {
        let value = match row.keyword(index).as_str() {
            "OPEN" => return Ok(Setting::Open),
            "CLOSED" => return Ok(Setting::Closed),
            "ACTIVE" => return Ok(link.setting),
            _ => row.number(index, "status or setting")?,
        };
        let units = &self.model.options.units;
        Ok(match link.kind {
            LinkKind::Valve(Valve::Reducing | Valve::Sustaining | Valve::Breaking) => {
                Setting::Value(value * units.pressure_m)
            }
            LinkKind::Valve(Valve::FlowControl) => Setting::Value(value * units.flow_m3_s),
            LinkKind::Valve(Valve::Throttle) => Setting::Value(value),
            _ => Setting::speed(value),
        })
    }

    fn pattern(&self, row: &Row<'_>, index: usize) -> anyhow::Result<Option<usize>> {
        let id = row.cells.get(index).filter(|id| !id.is_empty());
        id.map(|id| self.patterns.get(id).copied().ok_or_else(|| row.undefined(index, "pattern"))).transpose()
    }

    /// `units` are those of x and y.
    fn curve(&self, row: &Row<'_>, index: usize, units: (f64, f64)) -> anyhow::Result<Curve> {
        let id = row.text(index, "curve")?;
        let curve = self.curves.get(id).ok_or_else(|| row.undefined(index, "curve"))?;
        let is_rising = curve.is_sorted_by(|one, next| one.0 < next.0);
        ensure!(is_rising, row.error(format!("the x values of the curve `{id}` do not rise: sort its points")));
        Ok(curve.iter().map(|(x, y)| (x * units.0, y * units.1)).collect())
    }

    fn read_tables(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        let patterns = &mut self.model.patterns;
        for row in inp.rows("PATTERNS") {
            let pattern = *self.patterns.entry(row.id()).or_insert(patterns.len());
            patterns.resize(self.patterns.len(), Vec::new());
            for index in 1..row.cells.len() {
                patterns[pattern].push(row.number(index, "multiplier")?);
            }
        }
        patterns.iter_mut().filter(|pattern| pattern.is_empty()).for_each(|pattern| pattern.push(1.0));
        for row in inp.rows("CURVES") {
            self.curves.entry(row.id()).or_default().push((row.number(1, "x value")?, row.number(2, "y value")?));
        }
        Ok(())
    }

    fn read_nodes(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        for row in inp.rows("JUNCTIONS") {
            self.add_node(&row, NodeKind::Junction(vec![self.demand(&row, 2)?]))?;
        }
        for row in inp.rows("RESERVOIRS").chain(inp.rows("TANKS")) {
            let is_reservoir = row.cells.len() <= 3;
            if is_reservoir {
                self.add_node(&row, NodeKind::Reservoir { pattern: self.pattern(&row, 2)? })?;
            } else if row.number(5, "diameter")? == 0.0 && matches!(row.keyword(7).as_str(), "" | "*") {
                // EPANET keeps such a tank at its initial level.
                let level_m = row.number(2, "initial level")? * self.model.options.units.length_m;
                self.add_node(&row, NodeKind::Reservoir { pattern: None })?;
                self.model.nodes.last_mut().expect("it was just added").elevation_m += level_m;
            } else {
                self.add_node(&row, self.tank(&row)?)?;
            }
        }
        let mut listed = HashSet::new();
        for row in inp.rows("DEMANDS") {
            if row.keyword(0) == "MULTIPLY" {
                self.model.options.demand_factor = row.number(1, "demand multiplier")?;
                continue;
            }
            let node = self.node(&row, 0)?;
            let demand = self.demand(&row, 1)?;
            if let NodeKind::Junction(demands) = &mut self.model.nodes[node].kind {
                // This section replaces the demand in [JUNCTIONS].
                if listed.insert(node) {
                    demands.clear();
                }
                demands.push(demand);
            }
        }
        for row in inp.rows("COORDINATES") {
            // Editors leave the coordinates of deleted nodes behind.
            if let Some(&node) = self.nodes.get(row.id()) {
                self.model.nodes[node].coordinates = Some((row.number(1, "x")?, row.number(2, "y")?));
            }
        }
        Ok(())
    }

    fn add_node(&mut self, row: &Row<'t>, kind: NodeKind) -> anyhow::Result<()> {
        ensure!(self.nodes.insert(row.id(), self.model.nodes.len()).is_none(), row.duplicate("node"));
        let elevation_m = row.number_or(1, "elevation", 0.0)? * self.model.options.units.length_m;
        self.model.nodes.push(Node { id: row.id(), elevation_m, coordinates: None, kind });
        Ok(())
    }

    fn demand(&self, row: &Row<'_>, index: usize) -> anyhow::Result<Demand> {
        let options = &self.model.options;
        Ok(Demand {
            flow_m3_s: row.number_or(index, "demand", 0.0)? * options.units.flow_m3_s,
            pattern: self.pattern(row, index + 1)?.or(self.patterns.get(options.default_pattern).copied()),
        })
    }

    fn tank(&self, row: &Row<'_>) -> anyhow::Result<NodeKind> {
        let length_m = self.model.options.units.length_m;
        let initial_m = row.number(2, "initial level")? * length_m;
        let level_min_m = row.number(3, "minimum level")? * length_m;
        let level_max_m = row.number(4, "maximum level")? * length_m;
        ensure!(
            (level_min_m..=level_max_m).contains(&initial_m),
            row.error(format!("the initial level of `{}` must be between its minimum and maximum level", row.id()))
        );
        let volumes = if matches!(row.keyword(7).as_str(), "" | "*") {
            let area_m2 = circle_area(row.number(5, "diameter")? * length_m);
            let given_m3 = row.number_or(6, "minimum volume", 0.0)? * length_m.powi(3);
            let lowest_m3 = if given_m3 > 0.0 { given_m3 } else { area_m2 * level_min_m };
            vec![(level_min_m, lowest_m3), (level_max_m, lowest_m3 + area_m2 * (level_max_m - level_min_m))]
        } else {
            self.curve(row, 7, (length_m, length_m.powi(3)))?
        };
        let tank = Tank { initial_m, level_min_m, level_max_m, volumes, can_overflow: row.keyword(8) == "YES" };
        Ok(NodeKind::Tank(tank))
    }

    fn read_links(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        for row in inp.rows("PIPES") {
            self.add_link(&row, self.pipe(&row)?)?;
        }
        for row in inp.rows("PUMPS") {
            self.add_link(&row, self.pump(&row)?)?;
        }
        for row in inp.rows("VALVES") {
            self.add_link(&row, self.valve(&row)?)?;
        }
        for row in inp.rows("STATUS") {
            let link = self.link(&row, 0)?;
            self.model.links[link].setting = self.setting(&self.model.links[link], &row, 1)?;
        }
        Ok(())
    }

    fn add_link(&mut self, row: &Row<'t>, link: PressureLink<'t>) -> anyhow::Result<()> {
        ensure!(self.links.insert(row.id(), self.model.links.len()).is_none(), row.duplicate("link"));
        let is_loop = link.ends[0] == link.ends[1];
        ensure!(!is_loop, row.error(format!("`{}` starts and ends at the same node: correct one end", row.id())));
        self.model.links.push(link);
        Ok(())
    }

    fn open_link(&self, row: &Row<'t>, kind: LinkKind) -> anyhow::Result<PressureLink<'t>> {
        Ok(open_link(row.id(), [self.node(row, 1)?, self.node(row, 2)?], kind))
    }

    fn pipe(&self, row: &Row<'t>) -> anyhow::Result<PressureLink<'t>> {
        let Options { units, formula, .. } = &self.model.options;
        let length_m = row.positive(3, "length")? * units.length_m;
        let diameter_m = row.positive(4, "diameter")? * units.diameter_m;
        let roughness = match formula {
            Formula::DarcyWeisbach => row.number(5, "roughness")?.max(0.0) * units.length_m / 1e3,
            Formula::HazenWilliams | Formula::ChezyManning => row.positive(5, "roughness")?,
        };
        // The status may take the place of the minor loss.
        let has_minor_loss = !matches!(row.keyword(6).as_str(), "" | "OPEN" | "CLOSED" | "CV");
        let minor_loss = if has_minor_loss { row.number(6, "minor loss")? } else { 0.0 };
        let status = 6 + usize::from(has_minor_loss);
        let statuses = [("OPEN", Setting::Open), ("CLOSED", Setting::Closed), ("CV", Setting::Open)];
        let setting = if status < row.cells.len() { row.choice(status, "status", &statuses)? } else { Setting::Open };
        let kind = LinkKind::Pipe { length_m, roughness, has_check_valve: row.keyword(status) == "CV" };
        Ok(PressureLink { diameter_m, minor_loss, setting, ..self.open_link(row, kind)? })
    }

    fn pump(&self, row: &Row<'t>) -> anyhow::Result<PressureLink<'t>> {
        let units = &self.model.options.units;
        if row.number(3, "curve").is_ok() {
            return self.open_link(row, LinkKind::Pump { curve: self.inline_curve(row)?, pattern: None });
        }
        let (mut curve, mut pattern, mut setting) = (None, None, Setting::Open);
        for index in (3..row.cells.len()).step_by(2) {
            match stem(row, index).as_str() {
                "HEAD" => {
                    let points = self.curve(row, index + 1, (units.flow_m3_s, units.length_m))?;
                    curve = Some(head_curve(row, points)?);
                }
                "POWE" => {
                    let power_kw = row.positive(index + 1, "power")? * units.power_kw;
                    curve = Some(PumpCurve::ConstantPower(power_kw / GRAVITY_M_S2));
                }
                "SPEE" => setting = Setting::speed(row.number(index + 1, "speed")?),
                "PATT" => pattern = self.pattern(row, index + 1)?,
                _ => bail!(row.error(format!("write HEAD, POWER, SPEED or PATTERN instead of `{}`", row.cells[index]))),
            }
        }
        let curve = curve.ok_or_else(|| row.error(format!("`{}` has no curve: add HEAD or POWER", row.id())))?;
        Ok(PressureLink { setting, ..self.open_link(row, LinkKind::Pump { curve, pattern })? })
    }

    /// The numbers that a pump has in place of keywords in the format of EPANET 1, which EPANET 2 still reads.
    fn inline_curve(&self, row: &Row<'_>) -> anyhow::Result<PumpCurve> {
        let units = &self.model.options.units;
        let numbers = (3..row.cells.len()).map(|index| row.number(index, "value of the curve"));
        let points = match numbers.collect::<anyhow::Result<Vec<_>>>()?[..] {
            [_] => return Ok(PumpCurve::ConstantPower(row.positive(3, "power")? * units.power_kw / GRAVITY_M_S2)),
            [head, flow] => vec![(flow, head)],
            // EPANET ignores a sixth number, the highest flow.
            [shutoff, head_1, flow_1, head_2, flow_2, ..] => vec![(0.0, shutoff), (flow_1, head_1), (flow_2, head_2)],
            _ => bail!(row.error(format!(
                "`{}` needs a power, a head and a flow, or a shutoff head and two such points: correct its numbers",
                row.id()
            ))),
        };
        head_curve(row, points.iter().map(|(flow, head)| (flow * units.flow_m3_s, head * units.length_m)).collect())
    }

    fn valve(&self, row: &Row<'t>) -> anyhow::Result<PressureLink<'t>> {
        let units = &self.model.options.units;
        let valve = match row.text(4, "type")?.to_ascii_uppercase().as_str() {
            "PRV" => Valve::Reducing,
            "PSV" => Valve::Sustaining,
            "PBV" => Valve::Breaking,
            "FCV" => Valve::FlowControl,
            "TCV" => Valve::Throttle,
            "PCV" if row.cells.len() > 7 => Valve::Positional(self.curve(row, 7, (1.0, 1.0))?),
            "PCV" => Valve::Positional(vec![(0.0, 0.0), (100.0, 100.0)]),
            "GPV" => Valve::General(self.curve(row, 5, (units.flow_m3_s, units.length_m))?),
            other => bail!(row.error(format!("write PRV, PSV, PBV, FCV, TCV, PCV or GPV instead of `{other}`"))),
        };
        let has_setting = !matches!(valve, Valve::General(_)) && row.cells.len() > 5;
        let mut link = self.open_link(row, LinkKind::Valve(valve))?;
        link.diameter_m = row.positive(3, "diameter")? * units.diameter_m;
        link.minor_loss = row.number_or(6, "minor loss", 0.0)?;
        if has_setting {
            link.setting = self.setting(&link, row, 5)?;
        }
        Ok(link)
    }

    fn read_emitters(&mut self, inp: &Inp<'t>) -> anyhow::Result<()> {
        let Options { units, emitter_exponent: exponent, .. } = &self.model.options;
        let mut emitters = Vec::new();
        for row in inp.rows("EMITTERS") {
            let coefficient =
                row.number(1, "coefficient")? * units.flow_m3_s / units.emitter_pressure_m.powf(*exponent);
            emitters.push((self.node(&row, 0)?, coefficient, *exponent));
        }
        for row in inp.rows("LEAKAGE") {
            let link = &self.model.links[self.link(&row, 0)?];
            let LinkKind::Pipe { length_m, .. } = link.kind else { continue };
            let junctions: Vec<usize> =
                link.ends.into_iter().filter(|end| self.model.nodes[*end].is_junction()).collect();
            // Areas are mm² for 100 units of length, and the junctions at the ends share them.
            let hundreds = length_m / units.length_m / 100.0 / junctions.len() as f64;
            let orifice = LEAK_DISCHARGE * (2.0 * GRAVITY_M_S2).sqrt() * 1e-6 * hundreds;
            for junction in junctions {
                emitters.push((junction, orifice * row.number(1, "leak area")?, 0.5));
                emitters.push((junction, orifice * row.number_or(2, "leak expansion", 0.0)?, 1.5));
            }
        }
        let Model { nodes, links, .. } = &mut self.model;
        for (junction, coefficient, exponent) in emitters {
            if coefficient > 0.0 && nodes[junction].is_junction() {
                let Node { id, elevation_m, .. } = nodes[junction];
                links.push(open_link(id, [junction, nodes.len()], LinkKind::Emitter { coefficient, exponent }));
                nodes.push(Node { id, elevation_m, coordinates: None, kind: NodeKind::Reservoir { pattern: None } });
            }
        }
        Ok(())
    }
}
