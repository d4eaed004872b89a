//! Secrets for links, and digests that stand for them in records. Both have 128 bits, in hexadecimal.

use data_encoding::HEXLOWER;
use ring::digest::{Context, SHA256};
use ring::rand::{SecureRandom as _, SystemRandom};

const BYTES: usize = 16;

pub(crate) fn random() -> String {
    let mut bytes = [0; BYTES];
    SystemRandom::new().fill(&mut bytes).expect("the system has random numbers");
    HEXLOWER.encode(&bytes)
}

pub(crate) fn digest(parts: impl IntoIterator<Item: AsRef<[u8]>>) -> String {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.as_ref().len() as u64).to_be_bytes());
        context.update(part.as_ref());
    }
    HEXLOWER.encode(&context.finish().as_ref()[..BYTES])
}

pub(crate) fn is_well_formed(secret: &str) -> bool {
    secret.len() == 2 * BYTES && secret.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Ten digits that follow from `key`, to be read out on the telephone.
pub(crate) fn number(key: &str) -> String {
    let bits = u128::from_str_radix(&digest(["number", key]), 16).expect("a digest is hexadecimal");
    (1_000_000_000 + bits % 9_000_000_000).to_string()
}
