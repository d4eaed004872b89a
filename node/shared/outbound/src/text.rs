//! Decodes the files with secrets and settings that people give Kvarter, however their editor has saved them.

use encoding_rs::{UTF_8, WINDOWS_1252};

/// Decodes `bytes` as UTF-8, as UTF-16 with a byte order mark, or else as Windows-1252.
pub fn decoded(bytes: &[u8]) -> String {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    if is_malformed { WINDOWS_1252.decode(bytes).0 } else { text }.into_owned()
}
