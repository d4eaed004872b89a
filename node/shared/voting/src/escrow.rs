//! Seals the key of a round for the town's escrow, so that a backup can have it without showing a ballot.
//!
//! The construction is HPKE (RFC 9180) in its base mode, with X25519, HKDF-SHA256 and AES-256-GCM.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hpke::aead::AesGcm256;
use hpke::kdf::HkdfSha256;
use hpke::kem::X25519HkdfSha256 as X25519;
use hpke::{Deserializable, HpkeError, Kem, OpModeR, OpModeS, Serializable as _};
use ring::digest::{SHA256, digest};

const PREFIX: &str = "kvarter-escrow-";
const PUBLIC: &str = "public:";
const PRIVATE: &str = "private:";
/// People copy these keys by hand, and a wrong one would show only after a loss.
const CHECKSUM_BYTES: usize = 4;
const PURPOSE: &[u8] = b"kvarter ballot key 1";

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum EscrowError {
    #[error("this is the private key, which must stay offline; give the public key")]
    Private,
    #[error("this is the public key; give the file that `kvarter vote escrow --out` wrote")]
    Public,
    #[error("this is not a key from `kvarter vote escrow`, or it is incomplete or mistyped")]
    Malformed,
    #[error("it is sealed for another escrow, {0}")]
    OtherEscrow(Escrow),
    #[error("it is damaged, or belongs to another round")]
    Damaged,
}

/// The public half, with which portals seal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Escrow(<X25519 as Kem>::PublicKey);

/// The private half. With a backup, it opens the ballots of rounds that are not counted.
pub struct EscrowSecret(<X25519 as Kem>::PrivateKey);

impl Escrow {
    /// Distinguishes either half, also a mistyped one, from the name of a file.
    pub fn looks_like_key(text: &str) -> bool {
        text.trim().starts_with(PREFIX) && text.contains(':')
    }

    /// One line: the escrow, the encapsulated secret and the ciphertext. It opens only under the same `fingerprint`.
    pub fn seal(&self, fingerprint: &str, key: &str) -> String {
        self.try_seal(fingerprint, key).expect("a key was tried when it was parsed")
    }

    fn try_seal(&self, fingerprint: &str, key: &str) -> Result<String, HpkeError> {
        let (encapsulated, ciphertext) = hpke::single_shot_seal::<AesGcm256, HkdfSha256, X25519>(
            &OpModeS::Base,
            &self.0,
            PURPOSE,
            key.as_bytes(),
            fingerprint.as_bytes(),
        )?;
        let encapsulated = URL_SAFE_NO_PAD.encode(encapsulated.to_bytes());
        Ok(format!("{self} {encapsulated} {}\n", URL_SAFE_NO_PAD.encode(ciphertext)))
    }

    pub fn is_recipient_of(&self, sealed: &str) -> bool {
        sealed.starts_with(&self.to_string())
    }
}

impl EscrowSecret {
    pub fn generate() -> Self {
        Self(X25519::gen_keypair().0)
    }

    pub fn escrow(&self) -> Escrow {
        Escrow(X25519::sk_to_pk(&self.0))
    }

    pub fn expose(&self) -> String {
        encode(PRIVATE, &self.0.to_bytes())
    }

    pub fn unseal(&self, fingerprint: &str, sealed: &str) -> Result<String, EscrowError> {
        let [recipient, encapsulated, ciphertext] = sealed.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(EscrowError::Damaged);
        };
        let recipient: Escrow = recipient.parse().or(Err(EscrowError::Damaged))?;
        if recipient != self.escrow() {
            return Err(EscrowError::OtherEscrow(recipient));
        }
        self.open(fingerprint, encapsulated, ciphertext).ok_or(EscrowError::Damaged)
    }

    fn open(&self, fingerprint: &str, encapsulated: &str, ciphertext: &str) -> Option<String> {
        let encapsulated = Deserializable::from_bytes(&URL_SAFE_NO_PAD.decode(encapsulated).ok()?).ok()?;
        let key = hpke::single_shot_open::<AesGcm256, HkdfSha256, X25519>(
            &OpModeR::Base,
            &self.0,
            &encapsulated,
            PURPOSE,
            &URL_SAFE_NO_PAD.decode(ciphertext).ok()?,
            fingerprint.as_bytes(),
        );
        String::from_utf8(key.ok()?).ok()
    }
}

impl fmt::Display for Escrow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&encode(PUBLIC, &self.0.to_bytes()))
    }
}

impl FromStr for Escrow {
    type Err = EscrowError;

    fn from_str(text: &str) -> Result<Self, EscrowError> {
        if text.contains(PRIVATE) {
            return Err(EscrowError::Private);
        }
        let escrow = decode(PUBLIC, text).map(Self);
        escrow.filter(|escrow| escrow.try_seal("", "").is_ok()).ok_or(EscrowError::Malformed)
    }
}

impl FromStr for EscrowSecret {
    type Err = EscrowError;

    fn from_str(text: &str) -> Result<Self, EscrowError> {
        if text.contains(PUBLIC) {
            return Err(EscrowError::Public);
        }
        decode(PRIVATE, text).map(Self).ok_or(EscrowError::Malformed)
    }
}

fn encode(half: &str, key: &[u8]) -> String {
    let checked = [key, &digest(&SHA256, key).as_ref()[..CHECKSUM_BYTES]].concat();
    format!("{PREFIX}{half}{}", URL_SAFE_NO_PAD.encode(checked))
}

fn decode<Key: Deserializable>(half: &str, text: &str) -> Option<Key> {
    let checked = URL_SAFE_NO_PAD.decode(text.trim().strip_prefix(PREFIX)?.strip_prefix(half)?).ok()?;
    let (key, checksum) = checked.split_last_chunk::<CHECKSUM_BYTES>()?;
    if !digest(&SHA256, key).as_ref().starts_with(checksum) {
        return None;
    }
    Key::from_bytes(key).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sealed_key_opens_only_with_its_secret_and_its_fingerprint() {
        let secret: EscrowSecret = EscrowSecret::generate().expose().parse().unwrap();
        let escrow: Escrow = format!("{}\n", secret.escrow()).parse().unwrap();
        let sealed = escrow.seal("1f", "the key");
        assert!(escrow.is_recipient_of(&sealed));
        assert_eq!(secret.unseal("1f", &sealed).unwrap(), "the key");
        assert_eq!(secret.unseal("2e", &sealed), Err(EscrowError::Damaged));
        assert_eq!(secret.unseal("1f", &sealed[..sealed.len() - 5]), Err(EscrowError::Damaged));
        let other = EscrowSecret::generate();
        assert!(!other.escrow().is_recipient_of(&sealed));
        assert_eq!(other.unseal("1f", &sealed), Err(EscrowError::OtherEscrow(escrow)));
    }

    #[test]
    fn the_wrong_half_of_a_key_pair_a_typing_error_and_a_weak_key_are_refused() {
        let secret = EscrowSecret::generate();
        let public = secret.escrow().to_string();
        assert_eq!(secret.expose().parse::<Escrow>(), Err(EscrowError::Private));
        assert_eq!(public.parse::<EscrowSecret>().err(), Some(EscrowError::Public));
        let mistyped = encode(PUBLIC, &[9; 32]).replacen(":C", ":D", 1);
        for wrong in [&public[..public.len() - 4], &mistyped, &encode(PUBLIC, &[0; 32]), ""] {
            assert_eq!(wrong.parse::<Escrow>(), Err(EscrowError::Malformed), "{wrong}");
        }
    }
}
