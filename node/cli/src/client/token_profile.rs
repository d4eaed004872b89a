//! A new token, and the files with which a program uses it.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use kvarter_access::credential_id;
use kvarter_api::{Client, Profile};
use ring::digest::{SHA256, digest};
use tempfile::NamedTempFile;

use crate::secret;

/// The files are written under temporary names first. So the cluster gets no token that cannot be stored, and a refusal
/// leaves an existing profile as it is. Only their owner can read them.
pub(crate) struct TokenProfile {
    token: String,
    /// The token is first, and the profile last.
    files: Vec<(NamedTempFile, PathBuf)>,
}

impl TokenProfile {
    /// A profile at `file` for the cluster that `client` calls.
    pub(crate) fn prepare(file: &Path, client: &Client) -> anyhow::Result<Self> {
        let token = secret::token()?;
        let (token_file, ca_file) = (file.with_extension("token"), file.with_extension("ca.pem"));
        let is_file_name = !file.is_dir() && !file.as_os_str().as_encoded_bytes().ends_with(b"/") && token_file != file;
        ensure!(is_file_name, "--out needs the name of a file, such as {}", file.join("client.toml").display());
        let name_of = |file: &Path| PathBuf::from(file.file_name().unwrap_or_default());
        let config = client.config();
        let profile = Profile {
            endpoints: config.endpoints.clone(),
            ca: name_of(&ca_file),
            certificate: None,
            key: None,
            token: Some(name_of(&token_file)),
            server_name: (!config.tls.domain.is_empty()).then(|| config.tls.domain.clone()),
        };
        let files = vec![
            (draft(&token_file, format!("{token}\n").as_bytes())?, token_file),
            (draft(&ca_file, &config.tls.ca_pem)?, ca_file),
            (draft(file, toml::to_string(&profile)?.as_bytes())?, file.to_owned()),
        ];
        Ok(Self { token, files })
    }

    pub(crate) fn digest(&self) -> Vec<u8> {
        digest(&SHA256, self.token.as_bytes()).as_ref().to_vec()
    }

    /// Stores only the token, beside the file that it was meant for, and returns where.
    pub(crate) fn keep_token(mut self) -> anyhow::Result<PathBuf> {
        let (draft, file) = self.files.swap_remove(0);
        let file = file.with_extension("unconfirmed.token");
        draft.persist(&file).with_context(|| file.display().to_string())?;
        Ok(file)
    }

    /// Gives the files their names, and returns those.
    pub(crate) fn store(self) -> anyhow::Result<Vec<String>> {
        let store = |(draft, file): (NamedTempFile, PathBuf)| {
            draft.persist(&file).with_context(|| file.display().to_string())?;
            Ok(file.display().to_string())
        };
        self.files.into_iter().map(store).collect()
    }
}

/// The id of the token in the profile `file`, if it has one.
pub(crate) fn credential_in(file: &Path) -> Option<String> {
    let token_file = Profile::load(file).ok()?.token?;
    let token = kvarter_conventions::plain_pem(&std::fs::read(token_file).ok()?);
    Some(credential_id(digest(&SHA256, token.trim_ascii()).as_ref()))
}

fn draft(file: &Path, content: &[u8]) -> anyhow::Result<NamedTempFile> {
    let write = || {
        let dir = kvarter_kit::file::directory_of(file);
        std::fs::create_dir_all(dir)?;
        let mut draft = NamedTempFile::new_in(dir)?;
        draft.write_all(content)?;
        draft.as_file().sync_all()?;
        Ok::<_, std::io::Error>(draft)
    };
    write().with_context(|| format!("{} cannot be written", file.display()))
}
