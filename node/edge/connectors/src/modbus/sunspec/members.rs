//! Separates the meters and the inverters that share one unit id. Pure.
//!
//! Each device begins with a common model, but that alone is not enough to separate them. A battery may have its own
//! common model, and SolarEdge puts further models of the inverter after its meters.

use super::COMMON;
use super::plant::{INVERTER, METER};
use super::point::{Section, find};

/// Groups the models by meter. One meter may have both an integer model and a float model.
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

/// Groups the SunSpec models by inverter. Each group also includes the models of the meters and batteries that are
/// listed after that inverter.
pub(super) fn inverters(all: &[Section]) -> Vec<Vec<Section>> {
    let mut inverters: Vec<Vec<Section>> = Vec::new();
    for device in devices(all) {
        match inverters.last_mut() {
            Some(last) if !is_other_inverter(device, last) => last.extend(device),
            _ => inverters.push(device.to_vec()),
        }
    }
    inverters
}

fn is_other_inverter(device: &[Section], last: &[Section]) -> bool {
    let has_any = |sections: &[Section], models: &[u16]| sections.iter().any(|it| models.contains(&it.model()));
    if has_any(device, METER) {
        INVERTER.iter().any(|model| has_any(last, &[*model]) && has_any(device, &[*model]))
    } else {
        has_any(last, INVERTER) && has_any(device, INVERTER)
    }
}

fn devices(all: &[Section]) -> impl Iterator<Item = &[Section]> {
    all.chunk_by(|_, next| next.id != COMMON)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_inverter_may_have_other_models_unless_they_follow_a_meter() {
        let count = |ids: &[u16]| {
            let sections: Vec<_> = ids.iter().map(|id| Section { id: *id, address: 0, length: 200 }).collect();
            inverters(&sections).len()
        };
        assert_eq!([count(&[1, 103, 1, 113]), count(&[1, 103, 1, 701])], [2, 2]);
        assert_eq!([count(&[1, 103, 1, 203, 701]), count(&[1, 103, 1, 802])], [1, 1]);
    }
}
