//! The writes that release a device's registers, in a form that outlasts its mapping. Pure.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::register_map::{Content, RegisterMap};
use crate::modbus::register::{Block, Register, Registers, Table, Write};
use crate::plant::record::Undo;
use crate::plant::switches;

#[derive(Serialize, Deserialize)]
pub(in crate::modbus) struct RegisterUndo {
    is_coil: bool,
    address: u16,
    words: Vec<u16>,
    /// The bits of `words` that are written, or `None` for all. The others keep what the device has.
    masks: Option<Vec<u16>>,
}

impl RegisterUndo {
    /// Returns the write. If it needs the `present` words of [`Self::needed_block`], they must be given.
    pub(in crate::modbus) fn write(&self, present: &[u16]) -> Write {
        let mut words = self.words.clone();
        for ((word, mask), present) in words.iter_mut().zip(self.masks.iter().flatten()).zip(present) {
            *word |= present & !mask;
        }
        let table = if self.is_coil { Table::Coil } else { Table::Holding };
        Write { first: Register { table, address: self.address }, words }
    }

    pub(in crate::modbus) fn needed_block(&self) -> Option<Block> {
        self.masks.as_ref().map(|_| self.write(&[]).block())
    }
}

impl RegisterMap {
    /// Returns the writes that release the attributes for which `is_owed` holds.
    pub(in crate::modbus) fn undo(&self, is_owed: impl Fn(&str) -> bool) -> Vec<Undo> {
        let owed = self.attributes.iter().filter(|(name, _)| is_owed(name));
        let releases = owed.flat_map(|(_, binding)| binding.releases()).collect();
        let switches = self.controls.iter().map(|control| control.write(control.release));
        let contents = switches::release("", switches, releases, None).unwrap_or_default();
        contents.into_iter().filter_map(|content| self.undo_of(content)).collect()
    }

    fn undo_of(&self, (slot, content): Content) -> Option<Undo> {
        let mut zeros = Registers::default();
        zeros.insert(slot.first, &vec![0; slot.block().count.into()]);
        let masks = slot.bits.and_then(|_| slot.write(slot.content_max(), &zeros)).map(|write| write.words);
        let place = match &masks {
            Some(masks) => format!("{}, bits {masks:04X?}", slot.block()),
            None => slot.block().to_string(),
        };
        let words = slot.write(content, &zeros)?.words;
        let undo = RegisterUndo { is_coil: slot.first.table == Table::Coil, address: slot.first.address, words, masks };
        Some(Undo { place, write: json!(undo) })
    }
}
