//! Tells apart the meters, and the inverters, that share one unit id. Pure.
//!
//! Each device begins with a common model, but that alone is not enough. A battery may have its own, and SolarEdge puts
//! further models of the inverter after its meters.

use super::COMMON;
use super::plant::{INVERTER, METER};
use super::point::{Section, find};

/// The models of each meter. One meter may have both a model of integers and one of floats.
pub(super) fn meters(all: &[Section]) -> Vec<Vec<Section>> {
    let mut meters = Vec::new();
    for device in devices(all) {
        let mut own: Vec<Vec<Section>> = Vec::new();
        for section in device.iter().filter(|section| METER.contains(&section.model())) {
            match own.iter_mut().find(|meter| find(meter, section.model()).is_none()) {
                Some(meter) => meter.push(*section),
                None => own.push(vec![*section]),
            }
        }
        meters.extend(own);
    }
    meters
}

/// The models of each inverter, with those of the devices that follow it.
pub(super) fn inverters(all: &[Section]) -> Vec<Vec<Section>> {
    let mut inverters: Vec<Vec<Section>> = Vec::new();
    for device in devices(all) {
        let repeats = |last: &[Section]| INVERTER.iter().any(|it| find(last, *it).and(find(device, *it)).is_some());
        match inverters.last_mut() {
            Some(last) if !repeats(last) => last.extend(device),
            _ => inverters.push(device.to_vec()),
        }
    }
    inverters
}

fn devices(all: &[Section]) -> impl Iterator<Item = &[Section]> {
    all.chunk_by(|_, next| next.id != COMMON)
}
