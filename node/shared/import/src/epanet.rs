//! Reads an EPANET model: the pipes, valves, pumps and tanks of a water network.
//!
//! `read` turns the file into a `model`. `simulation` finds the usual flows that the service `leaks` needs, with one
//! `balance` of the network for each step. `twins` describes the result. Water quality and energy are not read.

mod balance;
mod gauges;
mod head_loss;
mod matrix;
mod model;
mod options;
mod read;
mod rules;
mod simulation;
mod supply;
#[cfg(test)]
mod tests;
mod twins;

use super::assets::{Assets, counted};
use super::inp::Inp;
pub use gauges::Gauges;
use kvarter_conventions::time::as_u32::HOUR_S;
use kvarter_kit::progress::Progress;
use model::Model;
use simulation::Simulation;

/// Those that are read, and those that only concern the display.
const KNOWN_SECTIONS: &str = "JUNCTIONS RESERVOIRS TANKS PIPES PUMPS VALVES DEMANDS EMITTERS LEAKAGE STATUS PATTERNS \
    CURVES CONTROLS RULES OPTIONS TIMES COORDINATES TITLE REPORT LABELS BACKDROP";

/// Adds the twins of the model to `assets`.
pub fn describe(inp: &Inp<'_>, gauges: &Gauges, assets: &mut Assets) -> anyhow::Result<()> {
    let model = read::read(inp)?;
    gauges.add(&model, assets)?;
    let mut progress = Progress::new();
    let simulation = simulation::simulate(&model, |done_s, total_s| {
        progress.show(format_args!("{} of {} hours are simulated", done_s / HOUR_S, total_s / HOUR_S));
    })?;
    twins::add(&model, &simulation, assets)?;
    summarise(inp, &model, &simulation, assets);
    Ok(())
}

fn summarise(inp: &Inp<'_>, model: &Model<'_>, simulation: &Simulation, assets: &mut Assets) {
    let options = &model.options;
    let counts = counted(&[
        (inp.count("PIPES"), "pipe"),
        (inp.count("VALVES"), "valve"),
        (inp.count("PUMPS"), "pump"),
        (inp.count("JUNCTIONS"), "junction"),
        (inp.count("TANKS"), "tank"),
        (inp.count("RESERVOIRS"), "reservoir"),
    ]);
    assets.summary.push(format!("read: {counts}; flows in {}, {}", options.units.flow_name, options.formula.name()));
    let hours = simulation.duration_s / HOUR_S;
    let demand_m3_h = simulation.demand_m3_s * f64::from(HOUR_S);
    assets.summary.push(format!("usual flows: means of {hours} simulated hours, at a demand of {demand_m3_h:.1} m³/h"));
    if simulation.unbalanced_s > 0 {
        let minutes = simulation.unbalanced_s.div_ceil(60);
        assets.summary.push(format!("flows are uncertain: they did not converge in {minutes} of these minutes"));
    }
    if options.is_pressure_driven {
        assets.summary.push("demands are met in full, although the model makes them depend on pressure".to_owned());
    }
    for node in &simulation.dry {
        assets.note(
            "flows are uncertain near junctions that have a demand and at times no pressure",
            model.nodes[*node].id,
        );
    }
    for node in &model.sourceless {
        assets
            .note("junctions without flow, since nothing connects them to a tank or reservoir", model.nodes[*node].id);
    }
    for rule in &model.ignored_rules {
        assets.note("rules left out, since they read something other than head, flow, time, open or closed", rule);
    }
    inp.other_sections(KNOWN_SECTIONS).for_each(|section| assets.note("sections that Kvarter does not read", section));
}
