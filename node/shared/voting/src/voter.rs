//! Who may vote: a person's id gives a code, and the code gives a pseudonym and a ballot box.
//!
//! The page's `secrets.js` makes the same numbered codes. Both are tested with `node/tests/codes-and-links.json`.

use std::fmt;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use ring::hmac;

pub const BOX_KIND: &str = "ballot_box";
/// The boxes of a round have room for these, although voters spread unevenly.
pub const VOTERS_MAX: usize = 100_000;
const BOXES: u16 = 512;
pub(crate) const PSEUDONYM_BYTES: usize = 6;
/// Crockford's Base32, which has no letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CODE_CHARACTERS: usize = 16;
const GROUP_CHARACTERS: usize = 4;

/// What the codes of a round are made from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Roll {
    /// The numbers from 1. Nobody knows who has which, so nobody can log in instead.
    Numbered,
    /// People's ids, as the identity provider has them.
    Named,
}

/// The secret from which the codes of a round follow. It does not open ballots.
pub struct CodeKey(String);

impl CodeKey {
    pub fn new(roll: Roll, secret: &str) -> Self {
        match roll {
            Roll::Numbered => Self(format!("numbered:{secret}")),
            Roll::Named => Self(format!("named:{secret}")),
        }
    }

    /// From a round's `codeKey`.
    pub fn stored(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self(text.to_owned()))
    }

    pub fn roll(&self) -> Roll {
        if self.0.starts_with("named:") { Roll::Named } else { Roll::Numbered }
    }

    /// Letter case does not matter in `id`, nor do a number's hyphens, spaces and leading zeros, which spreadsheets drop.
    pub fn code(&self, id: &str) -> String {
        let digits = id.replace(['-', ' '], "");
        let is_number = digits.bytes().all(|byte| byte.is_ascii_digit());
        signed(&self.0, &if is_number { digits.trim_start_matches('0').to_owned() } else { id.trim().to_lowercase() })
    }
}

impl fmt::Display for CodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// 80 bits of an HMAC, as `XXXX-XXXX-XXXX-XXXX`.
pub(crate) fn signed(secret: &str, text: &str) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), text.as_bytes());
    let character = |byte: &u8| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]);
    let groups = tag.as_ref()[..CODE_CHARACTERS].chunks(GROUP_CHARACTERS);
    groups.map(|group| group.iter().map(character).collect()).collect::<Vec<String>>().join("-")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Voter {
    pub(crate) pseudonym: [u8; PSEUDONYM_BYTES],
    box_number: u16,
}

impl Voter {
    /// Any text gives a voter; the roll says whether it is a real one.
    pub fn of_code(typed: &str) -> Self {
        let code = typed.to_uppercase().replace(|it: char| !it.is_alphanumeric(), "");
        let code = code.replace('O', "0").replace(['I', 'L'], "1");
        let digest = digest(&SHA256, code.as_bytes());
        let (pseudonym, rest) = digest.as_ref().split_first_chunk().expect("a digest is longer");
        Self { pseudonym: *pseudonym, box_number: u16::from_be_bytes([rest[0], rest[1]]) % BOXES }
    }

    /// The entry on the roll.
    pub fn id(&self) -> String {
        HEXLOWER.encode(&self.pseudonym)
    }

    /// The record in the district `city`. It has a digest of `round`, which can be as long as a name.
    pub fn box_name(&self, round: &str) -> String {
        format!("box-{:.12}-{}", HEXLOWER.encode(digest(&SHA256, round.as_bytes()).as_ref()), self.box_number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_spellings_give_the_same_voter() {
        let key = CodeKey::new(Roll::Named, "secret");
        assert_eq!(key.code("000000-0001"), key.code("0000000001"));
        assert_eq!(key.code("000000-0001"), key.code("1"));
        assert_eq!(key.code("A@town.example"), key.code("a@town.example"));
        assert_ne!(key.code("a-b@town.example"), key.code("ab@town.example"));
        assert_eq!(Voter::of_code("AB01-1XYZ"), Voter::of_code(" aboi lxyz"));
    }
}
