//! The provider's public keys, and the check of a token's signature: by `jsonwebtoken`, with the cryptography of `ring`.

use std::sync::Once;

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, Validation, decode, decode_header, signature};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, RSA_PSS_2048_8192_SHA256, RsaPublicKeyComponents,
    UnparsedPublicKey,
};
use serde_json::Value;

/// Not those with a shared secret: a token must not choose how a public key is used.
const ALGORITHMS: [Algorithm; 3] = [Algorithm::RS256, Algorithm::PS256, Algorithm::ES256];

static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::UnsupportedAlgorithm.into()),
    verifier_factory: |algorithm, key| Ok(Box::new(RingVerifier { algorithm: *algorithm, key: key.clone() })),
    key_utils: KeyUtils::new_unimplemented(),
};

pub(super) struct Keys(Vec<Key>);

struct Key {
    id: Option<String>,
    public: DecodingKey,
}

impl Keys {
    /// Reads a JSON Web Key Set, without its keys for encryption and for other algorithms.
    pub(super) fn read(set: &Value) -> Self {
        static INSTALL: Once = Once::new();
        INSTALL.call_once(|| assert!(RING.install_default().is_ok(), "nothing else uses `jsonwebtoken`"));
        Self(set["keys"].as_array().into_iter().flatten().filter_map(Key::read).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether `token` names a key that is not here.
    pub(super) fn lack_key_of(&self, token: &str) -> bool {
        decode_header(token).is_ok_and(|header| self.with_id(header.kid.as_deref()).next().is_none())
    }

    /// The claims of `token`, if the provider has signed it and it has the `required` ones. Its `iss` must be one of
    /// `issuers`, and its `aud` must include `audience`. The caller checks the times with the node's clock. The error
    /// continues the words "the token".
    pub(super) fn verify(
        &self,
        token: &str,
        issuers: &[&str],
        audience: Option<&str>,
        required: &[&str],
    ) -> Result<Value, String> {
        if token.split('.').count() != 3 {
            return Err("is no JWT".to_owned());
        }
        let header = decode_header(token).map_err(|error| problem(&error))?;
        if !ALGORITHMS.contains(&header.alg) {
            return Err(format!("is signed with {:?}, not with RS256, PS256 or ES256", header.alg));
        }
        let mut validation = Validation::new(header.alg);
        validation.validate_exp = false;
        validation.validate_aud = audience.is_some();
        validation.set_issuer(issuers);
        validation.set_audience(audience.as_slice());
        validation.set_required_spec_claims(required);
        for key in self.with_id(header.kid.as_deref()) {
            match decode(token, &key.public, &validation) {
                Ok(decoded) => return Ok(decoded.claims),
                Err(error) if *error.kind() == ErrorKind::InvalidSignature => {}
                Err(error) => return Err(problem(&error)),
            }
        }
        Err("is not signed with a key of the provider".to_owned())
    }

    /// A token that names no key may have any.
    fn with_id(&self, id: Option<&str>) -> impl Iterator<Item = &Key> {
        self.0.iter().filter(move |key| id.is_none() || key.id.as_deref() == id)
    }
}

impl Key {
    fn read(key: &Value) -> Option<Self> {
        let field = |name: &str| key[name].as_str();
        let public = match (field("use").unwrap_or("sig"), field("kty")?, field("crv")) {
            ("sig", "RSA", _) => DecodingKey::from_rsa_components(field("n")?, field("e")?),
            ("sig", "EC", Some("P-256")) => DecodingKey::from_ec_components(field("x")?, field("y")?),
            _ => return None,
        };
        Some(Self { id: field("kid").map(str::to_owned), public: public.ok()? })
    }
}

fn problem(error: &Error) -> String {
    match error.kind() {
        ErrorKind::InvalidIssuer => "is from another issuer than `oidc.issuer`".to_owned(),
        ErrorKind::InvalidAudience => "is for another client than `oidc.client_id`".to_owned(),
        ErrorKind::MissingRequiredClaim(claim) | ErrorKind::InvalidClaimFormat(claim) => {
            format!("has no valid claim `{claim}`")
        }
        _ => format!("is malformed ({error})"),
    }
}

struct RingVerifier {
    algorithm: Algorithm,
    key: DecodingKey,
}

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

impl signature::Verifier<Vec<u8>> for RingVerifier {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), signature::Error> {
        let is_valid = match (self.algorithm, self.key.kind()) {
            (Algorithm::RS256, DecodingKeyKind::RsaModulusExponent { n, e }) => {
                rsa(n, e).verify(&RSA_PKCS1_2048_8192_SHA256, message, signature).is_ok()
            }
            (Algorithm::PS256, DecodingKeyKind::RsaModulusExponent { n, e }) => {
                rsa(n, e).verify(&RSA_PSS_2048_8192_SHA256, message, signature).is_ok()
            }
            (Algorithm::ES256, DecodingKeyKind::SecretOrDer(point)) => {
                UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(message, signature).is_ok()
            }
            _ => false,
        };
        if is_valid { Ok(()) } else { Err(signature::Error::new()) }
    }
}

/// Some providers write the modulus with a leading zero, which `ring` refuses.
fn rsa<'a>(modulus: &'a [u8], exponent: &'a [u8]) -> RsaPublicKeyComponents<&'a [u8]> {
    RsaPublicKeyComponents { n: modulus.strip_prefix(&[0]).unwrap_or(modulus), e: exponent }
}
