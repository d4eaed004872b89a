//! The writes that release a device's points, in a form that outlasts its mapping. Pure.

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::Part;
use super::model::PointModel;
use crate::plant::record::Undo;

#[derive(Serialize, Deserialize)]
pub(super) struct PointUndo {
    pub(super) point: String,
    pub(super) part: Part,
    pub(super) value: Json,
}

impl PointModel {
    /// Returns the writes that release the attributes for which `is_owed` holds. `priority` is that of the connector's slot.
    pub(super) fn undo(&self, priority: Option<u8>, is_owed: impl Fn(&str) -> bool) -> Vec<Undo> {
        let mapping = &self.mapping;
        let switches = |is_first| {
            let controls = mapping.controls.iter().filter(move |control| control.is_first == is_first);
            controls.map(|control| (control.point, Some(&control.release)))
        };
        let owed = mapping.attributes.iter().filter(|(name, _)| is_owed(name));
        let targets =
            owed.flat_map(|(_, binding)| binding.targets.iter().rev()).map(|it| (it.point, it.release.as_ref()));
        let watchdog = mapping.watchdog.iter().map(|watchdog| (watchdog.point, None));
        let mut undo = Vec::new();
        for (index, release) in switches(false).chain(targets).chain(switches(true)).chain(watchdog) {
            let point = &self.names[index];
            let mut add = |place, part, value: &Json| {
                undo.push(Undo { place, write: json!(PointUndo { point: point.clone(), part, value: value.clone() }) });
            };
            let part = mapping.points.all[index].part;
            if let Some(release) = release.filter(|_| part != Part::Slot) {
                add(point.clone(), part, release);
            }
            // Every write to a point with priorities fills the slot, also that of a switch or a watchdog.
            if let Some(priority) = priority
                && part != Part::Value
            {
                add(format!("{point} at priority {priority}"), Part::FormerSlot(priority), &Json::Null);
            }
        }
        undo
    }
}
