//! Makes certificates and keys readable for their parsers, however an editor has saved them.

/// The content of a PEM file in UTF-8, and without byte order marks. The file may be in UTF-16 if it begins with a
/// mark. A bundle that was joined from several files can have a mark before each certificate.
///
/// PEM itself is ASCII, so bytes in any other encoding can only belong to comments, and are replaced.
pub fn plain_pem(bytes: &[u8]) -> Vec<u8> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => from_utf_16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => from_utf_16(rest, u16::from_be_bytes),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    };
    text.replace('\u{feff}', "").into_bytes()
}

fn from_utf_16(bytes: &[u8], unit_of: fn([u8; 2]) -> u16) -> String {
    let (pairs, _odd_byte) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().copied().map(unit_of).collect();
    String::from_utf16_lossy(&units)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_are_removed_in_each_encoding() {
        let marked = "\u{feff}one\r\n\u{feff}two";
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for saved in [marked.as_bytes(), little.as_slice(), big.as_slice()] {
            assert_eq!(plain_pem(saved), b"one\r\ntwo");
        }
    }
}
