//! The numbers of an import's devices, as a sparse bitmap.
//!
//! Each batch of readings copies the page of its import. With a bit for each device, that stays cheap for a file with
//! hundreds of thousands of meters.

use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(crate) struct DeviceSet {
    /// Each word has the bits of 64 consecutive numbers, and its key is their quotient by 64.
    words: BTreeMap<u32, u64>,
    len: usize,
}

impl DeviceSet {
    pub(crate) fn insert(&mut self, device: u32) {
        let word = self.words.entry(device / u64::BITS).or_default();
        if *word & bit(device) == 0 {
            *word |= bit(device);
            self.len += 1;
        }
    }

    pub(crate) fn contains(&self, device: u32) -> bool {
        self.words.get(&(device / u64::BITS)).is_some_and(|word| word & bit(device) != 0)
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The numbers in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = u32> {
        self.words.iter().flat_map(|(key, word)| {
            let devices = (0..u64::BITS).map(move |offset| key * u64::BITS + offset);
            devices.filter(move |device| word & bit(*device) != 0)
        })
    }
}

impl FromIterator<u32> for DeviceSet {
    fn from_iter<I: IntoIterator<Item = u32>>(devices: I) -> Self {
        let mut set = Self::default();
        devices.into_iter().for_each(|device| set.insert(device));
        set
    }
}

fn bit(device: u32) -> u64 {
    1 << (device % u64::BITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_number_is_there_once_and_in_order() {
        let set = DeviceSet::from_iter([u32::MAX, 64, 0, 63, 64]);
        assert_eq!(Vec::from_iter(set.iter()), [0, 63, 64, u32::MAX]);
        assert_eq!(set.len(), 4);
        assert!(set.contains(63) && !set.contains(62) && !set.contains(128));
    }
}
