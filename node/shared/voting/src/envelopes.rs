//! The content of a ballot box, and its encryption. The length of the ciphertext shows only the number of ballots.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};

use crate::voter::{PSEUDONYM_BYTES, signed};
use crate::{Ballot, Voter};

/// Limit of the kind `ballot_box`.
const ENVELOPES_BYTES_MAX: usize = 11_000;

/// At most one ballot for each voter.
#[derive(Debug, Default, PartialEq)]
pub struct Envelopes(BTreeMap<[u8; PSEUDONYM_BYTES], Ballot>);

impl Envelopes {
    pub fn ballot_of(&self, voter: Voter) -> Option<&Ballot> {
        self.0.get(&voter.pseudonym)
    }

    /// A voter's first ballot stays.
    pub fn add(&mut self, voter: Voter, ballot: Ballot) {
        self.0.entry(voter.pseudonym).or_insert(ballot);
    }

    /// The [`BallotKey::receipt`] of each voter.
    pub fn receipts(&self, key: &BallotKey) -> impl Iterator<Item = String> {
        self.0.keys().map(|pseudonym| key.receipt_of(*pseudonym))
    }

    pub fn ballots(&self) -> impl ExactSizeIterator<Item = &Ballot> {
        self.0.values()
    }
}

/// The secret of one round. It must never reach the cluster.
pub struct BallotKey {
    secret: String,
    project_count: usize,
}

impl BallotKey {
    pub fn new(secret: String, project_count: usize) -> Self {
        Self { secret, project_count }
    }

    /// Takes the place of a code for a person who has logged in to a round without a roll.
    pub fn ticket(&self, account: &str) -> String {
        self.with_signature(&signed(&self.secret, &format!("account {account}")))
    }

    pub fn has_issued(&self, ticket: &str) -> bool {
        // Comparing digests takes no time that depends on the signature.
        let hashed = |text: &str| digest(&SHA256, text.as_bytes());
        ticket
            .split_once('.')
            .is_some_and(|(code, _)| hashed(&self.with_signature(code)).as_ref() == hashed(ticket).as_ref())
    }

    /// Stands for the fact that this voter has voted. Without the key, it shows neither the voter nor the box.
    pub fn receipt(&self, voter: Voter) -> String {
        self.receipt_of(voter.pseudonym)
    }

    fn receipt_of(&self, pseudonym: [u8; PSEUDONYM_BYTES]) -> String {
        let receipt = signed(&self.secret, &format!("receipt {}", STANDARD_NO_PAD.encode(pseudonym)));
        // It must not be mistaken for a voter's code.
        receipt.replace('-', "").to_lowercase()
    }

    fn with_signature(&self, code: &str) -> String {
        format!("{code}.{}", signed(&self.secret, &format!("ticket {code}")))
    }

    /// `None`: the box has no room for them. `nonce` must be random.
    pub fn encrypt(&self, box_name: &str, envelopes: &Envelopes, nonce: [u8; NONCE_LEN]) -> Option<String> {
        let mut bytes = Vec::new();
        for (pseudonym, ballot) in &envelopes.0 {
            let mut marks = vec![0_u8; self.project_count.div_ceil(8)];
            for project in ballot {
                marks[project / 8] |= 1 << (project % 8);
            }
            bytes.extend(pseudonym.iter().chain(&marks));
        }
        self.cipher()
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(box_name), &mut bytes)
            .ok()?;
        let text = STANDARD_NO_PAD.encode([&nonce[..], &bytes].concat());
        (text.len() <= ENVELOPES_BYTES_MAX).then_some(text)
    }

    /// `None`: the text was changed, or belongs to another key or box.
    pub fn decrypt(&self, box_name: &str, text: &str) -> Option<Envelopes> {
        if text.is_empty() {
            return Some(Envelopes::default());
        }
        let mut bytes = STANDARD_NO_PAD.decode(text).ok()?;
        let (nonce, encrypted) = bytes.split_first_chunk_mut()?;
        let plain =
            self.cipher().open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(box_name), encrypted).ok()?;
        let envelopes = plain.chunks_exact(PSEUDONYM_BYTES + self.project_count.div_ceil(8)).map(|envelope| {
            let (pseudonym, marks) = envelope.split_first_chunk().expect("it begins with the pseudonym");
            (
                *pseudonym,
                (0..self.project_count).filter(|project| marks[project / 8] & (1 << (project % 8)) != 0).collect(),
            )
        });
        Some(Envelopes(envelopes.collect()))
    }

    fn cipher(&self) -> LessSafeKey {
        let key = digest(&SHA256, format!("envelopes {} {}", self.project_count, self.secret).as_bytes());
        LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key.as_ref()).expect("a digest is as long as a key"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::VOTERS_MAX;

    fn key(secret: &str) -> BallotKey {
        BallotKey::new(secret.to_owned(), 200)
    }

    #[test]
    fn the_largest_round_fits_and_a_box_opens_only_with_its_key_and_name() {
        let mut boxes = BTreeMap::<String, Envelopes>::new();
        for number in 0..VOTERS_MAX {
            let voter = Voter::of_code(&number.to_string());
            boxes.entry(voter.box_name("parks")).or_default().add(voter, vec![number % 199, 199]);
        }
        for (name, envelopes) in boxes {
            let text = key("one").encrypt(&name, &envelopes, [0; NONCE_LEN]).unwrap();
            assert_eq!(key("other").decrypt(&name, &text), None);
            assert_eq!(key("one").decrypt("other", &text), None);
            assert_eq!(key("one").decrypt(&name, &text), Some(envelopes));
        }
    }

    #[test]
    fn a_receipt_depends_on_the_voter_and_the_key_but_not_on_the_ballot() {
        let voter = Voter::of_code("1");
        for ballot in [vec![0], vec![1, 2]] {
            let mut envelopes = Envelopes::default();
            envelopes.add(voter, ballot);
            assert_eq!(envelopes.receipts(&key("one")).collect::<Vec<_>>(), [key("one").receipt(voter)]);
        }
        assert_ne!(key("one").receipt(voter), key("other").receipt(voter));
        assert_ne!(key("one").receipt(voter), key("one").receipt(Voter::of_code("2")));
    }

    #[test]
    fn a_ticket_counts_only_unchanged_and_in_its_round() {
        let ticket = key("one").ticket("account");
        assert!(key("one").has_issued(&ticket));
        assert!(!key("other").has_issued(&ticket));
        assert!(!key("one").has_issued(&format!("X{ticket}")));
    }
}
