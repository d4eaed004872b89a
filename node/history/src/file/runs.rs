//! Small numbers in Parquet's "run length encoding / bit-packing hybrid".

/// Numbers are packed in groups of this many. Shorter runs are packed too.
const GROUP: usize = 8;

/// A list of numbers.
#[derive(Default)]
pub(super) struct Runs {
    /// Each number with its count. Neighbours differ.
    runs: Vec<(u16, usize)>,
}

impl Runs {
    pub(super) fn push(&mut self, number: u16, count: usize) {
        match self.runs.last_mut() {
            Some((last, counted)) if *last == number => *counted += count,
            _ => self.runs.push((number, count)),
        }
    }

    /// Appends the numbers, each of which must fit into `bits`, 1 to 16.
    pub(super) fn encode(&self, bits: u8, page: &mut Vec<u8>) {
        let mut packed = Vec::new();
        for &(number, count) in &self.runs {
            // Only the last group of a page may be padded.
            let missing = packed.len().next_multiple_of(GROUP) - packed.len();
            if count < missing + GROUP {
                packed.extend(std::iter::repeat_n(number, count));
                continue;
            }
            packed.extend(std::iter::repeat_n(number, missing));
            pack(&packed, bits, page);
            packed.clear();
            push_varint((count - missing) << 1, page);
            page.extend_from_slice(&number.to_le_bytes()[..bits.div_ceil(8).into()]);
        }
        pack(&packed, bits, page);
    }
}

fn pack(numbers: &[u16], bits: u8, page: &mut Vec<u8>) {
    if numbers.is_empty() {
        return;
    }
    push_varint((numbers.len().div_ceil(GROUP) << 1) | 1, page);
    for group in numbers.chunks(GROUP) {
        let word = group.iter().rev().fold(0, |word: u128, number| (word << bits) | u128::from(*number));
        page.extend_from_slice(&word.to_le_bytes()[..bits.into()]);
    }
}

fn push_varint(mut number: usize, page: &mut Vec<u8>) {
    while number >= 0x80 {
        page.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    page.push(number.to_le_bytes()[0]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_of_the_specification_has_its_bytes_and_a_long_run_follows() {
        let mut runs = Runs::default();
        (0..8).for_each(|number| runs.push(number, 1));
        runs.push(7, 100);
        let mut page = Vec::new();
        runs.encode(3, &mut page);
        assert_eq!(page, [3, 0b1000_1000, 0b1100_0110, 0b1111_1010, 0xc8, 1, 7]);
    }
}
