//! Reads the network from the twins of pipes and gauges, and reports which of them cannot be used.
//!
//! A node is known by its id in the utility's model. Twins that only have its number meet those that have both.

use std::borrow::Cow;
use std::collections::BTreeMap;

use kvarter_control::kinds::leaks::text;
use kvarter_control::kinds::water_pipe::{self, Valve};
use kvarter_control::kinds::{WaterGauge, WaterPipe};
use kvarter_control::{Attribute, AttributeKey, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::is_inflow;
use super::network::{Gauge, Pipe};

/// A pipe in which water hardly moves has the resistance of this flow, m³/h.
const FLOW_MIN_M3_H: f64 = 0.1;

/// A valve loses at least this head, and a pipe is at least this long, so that conductances are finite; metres.
const HEAD_LOSS_MIN_M: f64 = 1e-4;
const LENGTH_MIN_M: f64 = 0.1;

/// Metres of water in a bar.
const BAR_M: f64 = 10.197;

/// The exponent of the flow in the Hazen-Williams equation.
const EXPONENT: f64 = 1.852;

/// The number of all tanks and reservoirs.
const RESERVOIR: i64 = 0;

#[derive(Default)]
pub(crate) struct Survey<'a> {
    /// The open pipes, and their twins.
    pub(crate) pipes: Vec<Pipe>,
    pub(crate) twins: Vec<Twin<'a, WaterPipe>>,
    pub(super) closed_pipes: usize,
    pub(super) gauges: Vec<Gauge>,
    /// Their ids, without tanks and reservoirs.
    pub(super) nodes: Vec<Cow<'a, str>>,
    /// Each twin that cannot be used, with the reason.
    pub(super) left_out: Vec<String>,
    indexes: BTreeMap<Cow<'a, str>, usize>,
    ids: BTreeMap<i64, &'a str>,
}

/// How a twin names a node.
#[derive(Clone, Copy)]
struct NodeName<'a> {
    number: Option<i64>,
    id: Option<&'a str>,
}

impl<'a> NodeName<'a> {
    fn new(number: Option<i64>, id: Option<&'a str>) -> Self {
        Self { number, id: id.filter(|id| !id.is_empty()) }
    }

    fn ends_of(pipe: Twin<'a, WaterPipe>) -> [Self; 2] {
        [Self::new(pipe.start_node(), pipe.start_node_id()), Self::new(pipe.end_node(), pipe.end_node_id())]
    }
}

impl<'a> Survey<'a> {
    pub(super) fn new(pipes: &[Twin<'a, WaterPipe>], gauges: &[Twin<'a, WaterGauge>]) -> Self {
        let ends = pipes.iter().copied().flat_map(NodeName::ends_of);
        let mut survey = Self { ids: ends.filter_map(|end| end.number.zip(end.id)).collect(), ..Self::default() };
        for &twin in pipes {
            if twin.closed() == Some(true) {
                survey.closed_pipes += 1;
                continue;
            }
            match survey.pipe(twin) {
                Ok(pipe) => {
                    survey.pipes.push(pipe);
                    survey.twins.push(twin);
                }
                Err(missing) => survey.left_out.push(text::lacks(twin.name(), missing.name)),
            }
        }
        for &twin in gauges {
            let id = survey.id(NodeName::new(twin.node(), twin.node_id()));
            let node = id.as_ref().and_then(|id| survey.indexes.get(id)).copied();
            // Without pipes, gauges need no node.
            if node.is_none() && !pipes.is_empty() {
                let reason =
                    if id.is_some() { text::off_the_map(twin.name()) } else { text::lacks(twin.name(), "nodeId") };
                survey.left_out.push(reason);
            }
            survey.gauges.push(Gauge { node, is_inflow: is_inflow(twin) });
        }
        survey
    }

    /// The error is the attribute that it lacks.
    fn pipe(&mut self, twin: Twin<'a, WaterPipe>) -> Result<Pipe, AttributeKey> {
        let flow_m3_h = needed(twin, water_pipe::USUAL_FLOW)?;
        let valve = twin.valve().unwrap_or(Valve::None);
        let holds_pressure = matches!(valve, Valve::PressureReducing | Valve::Pump);
        let conductance = if holds_pressure { None } else { Some(conductance(twin, flow_m3_h)?) };
        let [start, end] = NodeName::ends_of(twin);
        let start = self.end_id(start, water_pipe::START_NODE.key)?;
        let end = self.end_id(end, water_pipe::END_NODE.key)?;
        Ok(Pipe {
            ends: [start, end].map(|id| Some(self.index(id?))),
            length_m: twin.length().unwrap_or_default().max(LENGTH_MIN_M),
            flow_m3_h,
            conductance,
            can_be_shut: valve != Valve::None,
        })
    }

    /// `None` for a tank or reservoir.
    fn end_id(&self, end: NodeName<'a>, attribute: AttributeKey) -> Result<Option<Cow<'a, str>>, AttributeKey> {
        if end.number == Some(RESERVOIR) { Ok(None) } else { self.id(end).map(Some).ok_or(attribute) }
    }

    fn id(&self, node: NodeName<'a>) -> Option<Cow<'a, str>> {
        match node.id.or_else(|| self.ids.get(&node.number?).copied()) {
            Some(id) => Some(id.into()),
            None => Some(node.number?.to_string().into()),
        }
    }

    fn index(&mut self, id: Cow<'a, str>) -> usize {
        *self.indexes.entry(id).or_insert_with_key(|id| {
            self.nodes.push(id.clone());
            self.nodes.len() - 1
        })
    }
}

/// m³/h for a bar, around the usual flow. The error is the attribute that it lacks.
fn conductance(pipe: Twin<'_, WaterPipe>, flow_m3_h: f64) -> Result<f64, AttributeKey> {
    let flow_m3_h = flow_m3_h.abs().max(FLOW_MIN_M3_H);
    if let Some(loss_m) = pipe.head_loss() {
        return Ok(BAR_M * flow_m3_h / (2.0 * loss_m.max(HEAD_LOSS_MIN_M)));
    }
    let length_m = needed(pipe, water_pipe::LENGTH)?.max(LENGTH_MIN_M);
    let roughness = needed(pipe, water_pipe::ROUGHNESS)?;
    let diameter_m = needed(pipe, water_pipe::DIAMETER)? / 1_000.0;
    let resistance = 10.67 * length_m / roughness.powf(EXPONENT) / diameter_m.powf(4.87);
    let slope_m = EXPONENT * resistance * (flow_m3_h / HOUR_S).powf(EXPONENT - 1.0) / HOUR_S;
    Ok(BAR_M / slope_m)
}

fn needed(pipe: Twin<'_, WaterPipe>, attribute: Attribute<WaterPipe, f64>) -> Result<f64, AttributeKey> {
    pipe.get(attribute).ok_or(attribute.key)
}
