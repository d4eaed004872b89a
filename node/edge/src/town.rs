//! The town and the cluster to which the directory of a notifier or an archive belongs.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use kvarter_api::Client;
use kvarter_kit::file::replace_file;

const TOWN_FILE: &str = "town";

/// Keeps `client` to the town of `dir`. A directory without one, also from an earlier release, gets the town that answers now.
pub(crate) async fn keep(client: &Client, dir: &Path) -> anyhow::Result<()> {
    let file = dir.join(TOWN_FILE);
    match read_id(&file)? {
        Some(town) => client.keep_to_town(&town),
        None => write_id(&file, &kvarter_kit::town::adopt(client).await?)?,
    }
    Ok(())
}

/// `None`: there is no such file.
pub(crate) fn read_id(file: &Path) -> anyhow::Result<Option<String>> {
    match std::fs::read_to_string(file) {
        Ok(id) => Ok(Some(id.trim().to_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| file.display().to_string()),
    }
}

pub(crate) fn write_id(file: &Path, id: &str) -> anyhow::Result<()> {
    replace_file(file, format!("{id}\n").as_bytes()).with_context(|| format!("cannot write {}", file.display()))
}
