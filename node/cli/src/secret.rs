//! New secrets, from the system's random numbers.

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::rand::{SecureRandom as _, SystemRandom};

/// Lets scanners for leaked secrets recognise a token.
const TOKEN_PREFIX: &str = "kvt_";

/// For a program or a session.
pub(crate) fn token() -> anyhow::Result<String> {
    Ok(format!("{TOKEN_PREFIX}{}", URL_SAFE_NO_PAD.encode(random::<32>()?)))
}

/// 32 hexadecimal digits.
pub(crate) fn digits() -> anyhow::Result<String> {
    Ok(format!("{:032x}", u128::from_be_bytes(random()?)))
}

fn random<const BYTES: usize>() -> anyhow::Result<[u8; BYTES]> {
    let mut random = [0; BYTES];
    SystemRandom::new().fill(&mut random).ok().context("the system has no random numbers")?;
    Ok(random)
}
