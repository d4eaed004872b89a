//! Who may send requests, and how many. Pure.

use anyhow::ensure;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA256, digest};
use tokio::time::Instant;

/// Shorter tokens could be guessed.
pub const TOKEN_BYTES_MIN: usize = 16;

/// The digests of the tokens, so that the time of a comparison says nothing about a token.
pub struct Tokens(Vec<Vec<u8>>);

impl Tokens {
    /// One token on each line; empty lines and those that begin with `#` are left out.
    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let tokens: Vec<_> =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        ensure!(
            !tokens.is_empty() && tokens.iter().all(|token| token.len() >= TOKEN_BYTES_MIN),
            "it needs tokens of at least {TOKEN_BYTES_MIN} characters, one on each line: `openssl rand -hex 24` makes one"
        );
        Ok(Self(tokens.into_iter().map(|token| hashed(token.as_bytes())).collect()))
    }

    /// Whether an `Authorization` header has a token: as a bearer token, as the password of any user, or alone.
    pub fn admit(&self, authorization: &str) -> bool {
        let is_known = |token: &[u8]| self.0.contains(&hashed(token));
        match authorization.trim().split_once(' ') {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => is_known(token.trim().as_bytes()),
            Some((scheme, encoded)) if scheme.eq_ignore_ascii_case("basic") => {
                let decoded = BASE64_STANDARD.decode(encoded.trim()).unwrap_or_default();
                decoded.splitn(2, |byte| *byte == b':').nth(1).is_some_and(is_known)
            }
            _ => is_known(authorization.trim().as_bytes()),
        }
    }
}

pub fn hashed(token: &[u8]) -> Vec<u8> {
    digest(&SHA256, token).as_ref().to_vec()
}

/// A token bucket.
#[derive(Clone)]
pub struct RateLimit {
    per_second: f64,
    burst: f64,
    available: f64,
    filled_at: Instant,
}

impl RateLimit {
    /// Holds one second's worth.
    pub fn new(per_second: u32) -> Self {
        Self::with_burst(per_second.into(), per_second.into())
    }

    pub fn with_burst(per_second: f64, burst: f64) -> Self {
        Self { per_second, burst, available: burst, filled_at: Instant::now() }
    }

    /// Whether it is as good as new.
    pub fn is_full(&self, now: Instant) -> bool {
        self.available_at(now) >= self.burst
    }

    fn available_at(&self, now: Instant) -> f64 {
        let added = now.saturating_duration_since(self.filled_at).as_secs_f64() * self.per_second;
        (self.available + added).min(self.burst)
    }

    pub fn admit(&mut self, now: Instant) -> bool {
        self.available = self.available_at(now);
        self.filled_at = now;
        let is_admitted = self.available >= 1.0;
        if is_admitted {
            self.available -= 1.0;
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_token_is_taken_in_the_forms_that_senders_offer() {
        let tokens = Tokens::parse("# OS2iot\r\n0123456789:abcdef\r\n\r\n").unwrap();
        let basic = format!("Basic {}", BASE64_STANDARD.encode("anybody:0123456789:abcdef"));
        for header in ["bearer 0123456789:abcdef", "0123456789:abcdef", &basic] {
            assert!(tokens.admit(header), "{header}");
        }
        for header in ["", "Bearer ", "Bearer 0123456789:abcde", "Basic !", "# OS2iot"] {
            assert!(!tokens.admit(header), "{header}");
        }
        assert!(Tokens::parse("secret").is_err() && Tokens::parse("\n").is_err());
    }

    #[test]
    fn the_burst_of_an_idle_sender_is_limited_to_one_second_of_its_rate() {
        let mut limit = RateLimit::new(10);
        let later = Instant::now() + Duration::from_secs(60);
        assert_eq!((0..100).filter(|_| limit.admit(later)).count(), 10);
        assert_eq!((0..100).filter(|_| limit.admit(later + Duration::from_millis(500))).count(), 5);
    }
}
