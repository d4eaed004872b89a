//! The files of a login: a client profile, and beside it the session's token and the cluster's authority.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use kvarter_api::Profile;
use kvarter_conventions::text::decode_file;
use kvarter_kit::file::{replace_file, replace_private_file};
use kvarter_login::TokenResponse;
use toml::{Table, Value};

pub(super) struct SessionFiles {
    profile: PathBuf,
    /// The keys of the profile from an earlier login; empty if there was none.
    earlier: Table,
}

impl SessionFiles {
    /// Fails if `profile` exists and is not from a login: it may be the only way into a cluster.
    pub(super) fn at(profile: &Path) -> anyhow::Result<Self> {
        let mut files = Self { profile: profile.to_owned(), earlier: Table::new() };
        let text = match std::fs::read(profile).and_then(decode_file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(files),
            text => text.with_context(|| format!("{} cannot be read", profile.display()))?,
        };
        files.earlier = text.parse().unwrap_or_default();
        ensure!(
            files.earlier.get("token") == Some(&name_of(&files.token())),
            "{} is not from `kvarter login`, and stays as it is: name another file with --profile",
            profile.display()
        );
        Ok(files)
    }

    /// Before a link is used up for a profile that cannot be written.
    pub(super) fn create_directory(&self) -> anyhow::Result<()> {
        let directory = self.profile.parent().unwrap_or(Path::new(""));
        std::fs::create_dir_all(directory).with_context(|| format!("{} cannot be created", directory.display()))
    }

    pub(super) fn earlier_ca(&self) -> Option<PathBuf> {
        Some(self.ca()).filter(|ca| ca.exists())
    }

    pub(super) fn has_token(&self) -> bool {
        self.token().exists()
    }

    /// Keeps the earlier profile's endpoints and server name unless others are given.
    pub(super) fn write(
        &self,
        token: &str,
        session: &TokenResponse,
        endpoints: Vec<String>,
        server_name: Option<String>,
    ) -> anyhow::Result<()> {
        let mut profile = self.earlier.clone();
        if !endpoints.is_empty() {
            profile.insert("endpoints".to_owned(), endpoints.into());
        }
        profile.entry("endpoints").or_insert_with(|| session.endpoints.clone().into());
        profile.extend(server_name.map(|name| ("server_name".to_owned(), name.into())));
        profile.insert("ca".to_owned(), name_of(&self.ca()));
        profile.insert("token".to_owned(), name_of(&self.token()));
        let written = replace_private_file(&self.token(), format!("{token}\n").as_bytes())
            .and_then(|()| replace_file(&self.ca(), session.ca_pem.as_bytes()))
            .and_then(|()| replace_file(&self.profile, profile.to_string().as_bytes()));
        written.with_context(|| format!("{} or a file beside it cannot be written", self.profile.display()))
    }

    pub(super) fn remove_token(&self) -> anyhow::Result<()> {
        std::fs::remove_file(self.token()).with_context(|| format!("{} cannot be deleted", self.token().display()))
    }

    fn token(&self) -> PathBuf {
        self.profile.with_extension(Profile::SESSION_EXTENSION)
    }

    fn ca(&self) -> PathBuf {
        self.profile.with_extension("session-ca.pem")
    }
}

/// As the profile beside `file` names it.
fn name_of(file: &Path) -> Value {
    file.file_name().unwrap_or_default().to_string_lossy().as_ref().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_replaces_only_an_earlier_one_and_keeps_its_endpoints() {
        let directory = tempfile::tempdir().unwrap();
        let profile = directory.path().join("city.toml");
        let endpoints = vec!["internal:7400".to_owned()];
        let session = TokenResponse { name: "ida".to_owned(), until: 0, endpoints, ca_pem: "ca".to_owned() };
        SessionFiles::at(&profile).unwrap().write("first", &session, vec!["public:7400".to_owned()], None).unwrap();
        SessionFiles::at(&profile).unwrap().write("second", &session, Vec::new(), None).unwrap();
        assert!(std::fs::read_to_string(&profile).unwrap().contains(r#"endpoints = ["public:7400"]"#));
        assert_eq!(std::fs::read_to_string(directory.path().join("city.session")).unwrap(), "second\n");

        for other in ["certificate = 'admin.pem'", "token = 'city.token'", "no TOML"] {
            std::fs::write(&profile, other).unwrap();
            let refused = SessionFiles::at(&profile).err().expect(other);
            assert!(refused.to_string().contains("is not from `kvarter login`"), "{refused}");
        }
    }
}
