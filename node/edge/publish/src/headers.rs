//! The headers of a publisher's HTTP requests, from its options and from files.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kvarter_connectors::HeaderFiles;
use kvarter_kit::part::Fault;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct HeaderOptions {
    /// A header for each HTTP request; repeat it for more
    #[arg(long, value_name = "NAME=VALUE", value_parser = named, conflicts_with = "broker")]
    header: Vec<(String, String)>,
    #[command(flatten)]
    header_files: HeaderFiles,
}

fn named(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("write the header's name, `=`, and its value")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

impl HeaderOptions {
    pub(crate) fn files(&self) -> impl Iterator<Item = PathBuf> {
        self.header_files.paths()
    }

    pub(crate) fn read(&self) -> Result<BTreeMap<String, String>, Fault> {
        let secret = self.header_files.read().map_err(|error| Fault::new("header_file", error))?;
        let mut all = self.header.clone();
        all.extend(
            secret.iter().map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into())),
        );
        let mut headers = BTreeMap::new();
        for (name, value) in all {
            if headers.insert(name.to_ascii_lowercase(), value).is_some() {
                return Err(Fault::new("header", "a header is given twice"));
            }
        }
        Ok(headers)
    }
}
