//! Encodes and decodes small numbers in Parquet's "run length encoding / bit-packing hybrid".

/// Bit-packing works on groups of this many numbers. Runs shorter than a group are bit-packed too.
const GROUP: usize = 8;

/// A list of numbers, stored as runs of equal values.
#[derive(Default)]
pub(super) struct Runs {
    /// Each number with its repeat count. Adjacent runs have different numbers.
    runs: Vec<(u16, usize)>,
}

impl Runs {
    pub(super) fn push(&mut self, number: u16, count: usize) {
        match self.runs.last_mut() {
            Some((last, counted)) if *last == number => *counted += count,
            _ => self.runs.push((number, count)),
        }
    }

    /// Appends the encoded numbers to `page`. Each number must fit into `bits` bits, which is 1 to 16.
    pub(super) fn encode(&self, bits: u8, page: &mut Vec<u8>) {
        let mut packed = Vec::new();
        for &(number, count) in &self.runs {
            // Complete the current bit-packed group from this run first, since only the last group of a page may be
            // padded.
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

/// Decodes the first `count` numbers of `bits` bits each. Returns `None` if there are fewer, or if the encoding is
/// invalid.
pub(super) fn decode(mut encoded: &[u8], bits: u8, count: usize) -> Option<Vec<u32>> {
    let bits = usize::from(bits);
    // No row group has so many rows that its dictionary indexes need more than 16 bits.
    if bits > 16 {
        return None;
    }
    let mut numbers = Vec::with_capacity(count + GROUP);
    while numbers.len() < count {
        let header = take_varint(&mut encoded)?;
        let length = header >> 1;
        let missing = count - numbers.len();
        if header & 1 == 0 {
            let number = u32::try_from(little_endian(encoded.split_off(..bits.div_ceil(8))?)).ok()?;
            numbers.extend(std::iter::repeat_n(number, length.min(missing)));
            continue;
        }
        for _ in 0..length.min(missing.div_ceil(GROUP)) {
            let word = little_endian(encoded.split_off(..bits)?);
            let number = |place: usize| u32::try_from((word >> (place * bits)) & ((1 << bits) - 1)).unwrap_or(0);
            numbers.extend((0..GROUP).map(number));
        }
    }
    numbers.truncate(count);
    Some(numbers)
}

fn little_endian(bytes: &[u8]) -> u128 {
    let mut word = [0; 16];
    word[..bytes.len()].copy_from_slice(bytes);
    u128::from_le_bytes(word)
}

fn take_varint(encoded: &mut &[u8]) -> Option<usize> {
    let length = encoded.iter().take(5).position(|byte| *byte < 0x80)? + 1;
    let bytes = encoded.split_off(..length)?;
    Some(bytes.iter().rev().fold(0, |number, byte| (number << 7) | usize::from(byte & 0x7f)))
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
    fn the_example_of_the_specification_and_a_long_run_encode_to_the_expected_bytes() {
        let mut runs = Runs::default();
        (0..8).for_each(|number| runs.push(number, 1));
        runs.push(7, 100);
        let mut page = Vec::new();
        runs.encode(3, &mut page);
        assert_eq!(page, [3, 0b1000_1000, 0b1100_0110, 0b1111_1010, 0xc8, 1, 7]);
        assert_eq!(decode(&page, 3, 10), Some(vec![0, 1, 2, 3, 4, 5, 6, 7, 7, 7]));
        assert_eq!(decode(&page, 3, 109), None);
    }
}
