//! The option `--header-file` of connectors and publishers, which keeps secret HTTP headers out of command lines and
//! configuration files. No error quotes the content of a file.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context as _, ensure};
use http::{HeaderMap, HeaderName, HeaderValue};
use kvarter_kit::text_file::read_secret;

use crate::key_error::at_key;

pub(crate) const KEY: &str = "header_file";

#[derive(Clone, Debug, clap::Args)]
pub struct HeaderFiles {
    /// File with headers to send, one on each line, such as `X-Api-Key: KEY`. With NAME=FILE, the file has only the value
    /// of that header. Repeat it for more
    #[arg(long, value_name = "FILE")]
    header_file: Vec<HeaderFile>,
}

#[derive(Clone, Debug)]
pub(crate) struct HeaderFile {
    /// The header whose value is the whole file. `None` if each line of the file names its header.
    name: Option<HeaderName>,
    pub(crate) path: PathBuf,
}

impl HeaderFiles {
    pub fn paths(&self) -> impl Iterator<Item = PathBuf> {
        self.header_file.iter().map(|file| file.path.clone())
    }

    /// Reads the headers of all files. Fails if two files have the same header.
    pub fn read(&self) -> anyhow::Result<HeaderMap> {
        let mut all = HeaderMap::new();
        for file in &self.header_file {
            let headers = file.parse(&read_secret(&file.path)?).and_then(|headers| {
                ensure!(!headers.keys().any(|name| all.contains_key(name)), "another file has the same header");
                Ok(headers)
            });
            all.extend(headers.map_err(|error| at_key(KEY)(format!("{}: {error}", file.path.display())))?);
        }
        Ok(all)
    }
}

impl HeaderFile {
    /// Reads a value of the option. The name of a file may itself have `=`, so an existing file takes precedence.
    pub(crate) fn new(option: &str) -> Self {
        if let Some((name, path)) = option.split_once('=')
            && let Ok(name) = name.trim().parse()
            && !Path::new(option).exists()
        {
            return Self { name: Some(name), path: path.trim().into() };
        }
        Self { name: None, path: option.into() }
    }

    fn parse(&self, content: &str) -> anyhow::Result<HeaderMap> {
        let Some(name) = &self.name else {
            let lines = (1..).zip(content.lines()).filter(|(_, line)| !line.trim().is_empty());
            let header =
                |(number, line)| header_in(line).with_context(|| format!("line {number} is not `NAME: VALUE`"));
            return lines.map(header).collect();
        };
        let is_whole_line = header_in(content).is_some_and(|(own, _)| own == *name);
        ensure!(!is_whole_line, "the file names the header itself, so remove `{name}=` before the file's name");
        let value =
            secret_value(content).context("the value has a line break or another character that HTTP forbids")?;
        Ok(HeaderMap::from_iter([(name.clone(), value)]))
    }
}

impl FromStr for HeaderFile {
    type Err = !;

    fn from_str(option: &str) -> Result<Self, !> {
        Ok(Self::new(option))
    }
}

fn header_in(line: &str) -> Option<(HeaderName, HeaderValue)> {
    let (name, value) = line.split_once(':')?;
    Some((name.trim().parse().ok()?, secret_value(value)?))
}

fn secret_value(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_bytes(text.trim().as_bytes()).ok()?;
    value.set_sensitive(true);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each file has the text before its path in the option, its name, and its content.
    fn read(files: &[(&str, &str, &str)]) -> Result<HeaderMap, String> {
        let dir = tempfile::tempdir().unwrap();
        let mut header_file = Vec::new();
        for (before, name, content) in files {
            let path = dir.path().join(name);
            std::fs::write(&path, content).unwrap();
            header_file.push(HeaderFile::new(&format!("{before}{}", path.display())));
        }
        HeaderFiles { header_file }.read().map_err(|error| error.to_string())
    }

    #[test]
    fn a_file_has_lines_of_headers_or_the_value_of_a_named_one() {
        let lines = ("", "a=b", "X-Api-Key: a:b \r\n\r\nX-Tenant: town\n");
        let headers = read(&[lines, ("Authorization=", "token", "Bearer town:s3cret\n")]).unwrap();
        let values = ["x-api-key", "x-tenant", "authorization"].map(|name| headers[name].to_str().unwrap());
        assert_eq!(values, ["a:b", "town", "Bearer town:s3cret"]);
        assert!(headers.values().all(HeaderValue::is_sensitive));
    }

    #[test]
    fn an_error_does_not_quote_the_file() {
        let cases: [(&[_], &str); 4] = [
            (&[("", "key", "\ns3cret")], "line 2 is not `NAME: VALUE`"),
            (&[("Authorization=", "key", "authorization: s3cret")], "remove `authorization=`"),
            (&[("Authorization=", "key", "s3cret\nmore")], "has a line break"),
            (&[("", "one", "X-Key: s3cret"), ("x-key=", "other", "s3cret")], "another file has the same header"),
        ];
        for (files, expected) in cases {
            let error = read(files).unwrap_err();
            assert!(error.contains(expected) && !error.contains("s3cret"), "{error}");
        }
    }
}
