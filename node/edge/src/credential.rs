//! The tokens of parts. Each is derived from the part's name and the key of its sort, so a new part needs no new secret.
//!
//! A process that can read only one sort's key has only that sort's rights. The cluster gets only a token's digest.

use std::fs::{DirBuilder, File};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use data_encoding::HEXLOWER;
use kvarter_kit::guard::hashed;
use kvarter_kit::text_file;
use kvarter_model::part::SUBJECT_PREFIX;
use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};

/// That of all tokens; it lets scanners for leaked secrets recognise one.
const TOKEN_PREFIX: &str = "kvt_";
const KEY_BYTES_MIN: usize = 32;
/// Bytes of a digest that are the id of its credential; see `access.proto`.
const ID_BYTES: usize = 10;

pub(crate) fn subject_of(part: &str) -> String {
    format!("{SUBJECT_PREFIX}{part}")
}

/// The name of the part that calls as `subject`, if it is one.
pub fn part_of(subject: &str) -> Option<&str> {
    subject.strip_prefix(SUBJECT_PREFIX)
}

pub fn key_file(secrets: &Path, sort: &str) -> PathBuf {
    secrets.join(format!("{sort}.key"))
}

/// The text of a new key.
pub fn new_key() -> anyhow::Result<String> {
    let mut random = [0; KEY_BYTES_MIN];
    SystemRandom::new().fill(&mut random).ok().context("the system has no random numbers")?;
    Ok(format!("{}\n", URL_SAFE_NO_PAD.encode(random)))
}

/// Writes a new key that only its owner can read. Returns false, and changes nothing, if there is one.
pub fn create_key(secrets: &Path, sort: &str) -> anyhow::Result<bool> {
    let file = key_file(secrets, sort);
    let key = new_key()?;
    let write = || -> std::io::Result<bool> {
        DirBuilder::new().recursive(true).mode(0o700).create(secrets)?;
        let mut written = match File::options().write(true).create_new(true).mode(0o600).open(&file) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(false),
            opened => opened?,
        };
        written.write_all(key.as_bytes())?;
        written.sync_all()?;
        Ok(true)
    };
    write().with_context(|| format!("{} cannot be written", file.display()))
}

/// The token of `part`. Space and line breaks around the key do not count, since editors change them.
pub fn token(secrets: &Path, sort: &str, part: &str) -> anyhow::Result<String> {
    let file = key_file(secrets, sort);
    let text = text_file::read(&file)?;
    let key = text.trim();
    ensure!(
        key.len() >= KEY_BYTES_MIN,
        "{} has fewer than {KEY_BYTES_MIN} bytes: make a key with `head -c 32 /dev/urandom | base64`",
        file.display()
    );
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), part.as_bytes());
    Ok(format!("{TOKEN_PREFIX}{}", URL_SAFE_NO_PAD.encode(tag)))
}

/// Shows whether two copies of a part's `table` are the same. Without its `token`, no secret in the table can be guessed.
pub(crate) fn settings_digest(token: &str, table: &toml::Table) -> String {
    let mut json = serde_json::json!(table);
    json.sort_all_objects();
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, token.as_bytes()), json.to_string().as_bytes());
    URL_SAFE_NO_PAD.encode(tag)
}

/// What the cluster knows of a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenDigest(pub Vec<u8>);

impl TokenDigest {
    pub fn of(token: &str) -> Self {
        Self(hashed(token.as_bytes()))
    }

    /// The id of its credential, as `kvarter client list` shows it.
    pub fn id(&self) -> String {
        HEXLOWER.encode(&self.0[..self.0.len().min(ID_BYTES)])
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_key_is_private_and_never_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let secrets = dir.path().join("secrets");
        assert!(create_key(&secrets, "connect").unwrap());
        let first = token(&secrets, "connect", "bins").unwrap();
        assert!(!create_key(&secrets, "connect").unwrap());
        assert_eq!(token(&secrets, "connect", "bins").unwrap(), first);
        assert_ne!(token(&secrets, "connect", "lamps").unwrap(), first);
        assert_eq!(std::fs::metadata(key_file(&secrets, "connect")).unwrap().permissions().mode() & 0o777, 0o600);
    }

    /// Another derivation would lock out the parts of every town.
    #[test]
    fn a_token_stays_the_same_whichever_editor_has_saved_its_key() {
        let dir = tempfile::tempdir().unwrap();
        for (start, end) in [("", ""), ("", "\n"), ("\u{feff}", "\r\n")] {
            std::fs::write(key_file(dir.path(), "connect"), format!("{start}{}{end}", "k".repeat(32))).unwrap();
            let token = token(dir.path(), "connect", "bins").unwrap();
            assert_eq!(token, "kvt_hog8Tv0eVRjw3Dlo2OnerUKC993ApF2pmtZjhCN1MDY");
            assert_eq!(TokenDigest::of(&token).id(), "c955e4a2317059798c3d");
        }
    }

    #[test]
    fn a_short_key_is_refused_and_not_quoted() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(key_file(dir.path(), "portal"), "s3cret").unwrap();
        let refused = token(dir.path(), "portal", "portal").unwrap_err().to_string();
        assert!(refused.contains("fewer than 32 bytes") && !refused.contains("s3cret"), "{refused}");
    }
}
