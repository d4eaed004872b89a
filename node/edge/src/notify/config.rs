//! The notifier's configuration file. It holds secrets, so errors quote none of its values.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use kvarter_kit::mail::{MailServer, MailSettings};
use kvarter_kit::text_file::secret_toml;
use kvarter_languages::Languages;
use lettre::message::Mailbox;
use reqwest::Url;
use serde::Deserialize;

use super::format::Format;
use super::receiver::{Destination, Receiver, Topic};
use super::webhook::Webhook;
use crate::record::Severity;

pub struct Config {
    /// One for each webhook and each mail address.
    pub(super) receivers: Vec<Receiver>,
    pub(super) heartbeat: Option<Webhook>,
    /// The origin of links. `None`: that which the cluster names.
    pub(super) page: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Settings {
    #[serde(default)]
    receiver: Vec<ReceiverSettings>,
    mail_server: Option<MailSettings>,
    heartbeat: Option<HeartbeatSettings>,
    page: Option<PageSettings>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReceiverSettings {
    name: String,
    language: Option<String>,
    severity: Option<Severity>,
    #[serde(default)]
    work_orders: bool,
    crew: Option<String>,
    webhook: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    format: Option<String>,
    routing_key: Option<String>,
    #[serde(default)]
    mail: Vec<Mailbox>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HeartbeatSettings {
    url: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PageSettings {
    address: String,
}

impl Config {
    pub fn read(path: &Path, languages: Languages) -> anyhow::Result<Self> {
        let text = std::fs::read_to_string(path).with_context(|| path.display().to_string())?;
        Self::parse(&text, languages).with_context(|| path.display().to_string())
    }

    pub(super) fn parse(text: &str, languages: Languages) -> anyhow::Result<Self> {
        let settings: Settings = secret_toml(text)?;
        ensure!(!settings.receiver.is_empty(), "there is no [[receiver]]: see `kvarter alarm notify --help`");
        let mail_server = settings.mail_server.map(MailServer::new).transpose().context("[mail_server]")?.map(Arc::new);
        let mut names = BTreeSet::new();
        let mut receivers = Vec::new();
        for receiver in settings.receiver {
            let name = receiver.name.clone();
            let severity = receiver.severity.unwrap_or(Severity::Medium);
            ensure!(names.insert(name.clone()), "receiver `{name}` is defined twice");
            let context = || format!("receiver `{name}`");
            let topic = receiver.topic().with_context(context)?;
            let language = receiver.language.as_ref().map_or(Ok(languages.english()), |tag| languages.find(tag));
            let language = language.with_context(context)?;
            for destination in receiver.destinations(mail_server.as_ref()).with_context(context)? {
                receivers.push(Receiver::new(name.clone(), severity, topic.clone(), language, destination));
            }
        }
        let page = settings.page.map(|page| page.origin()).transpose().context("[page]")?;
        let heartbeat = settings.heartbeat.map(|heartbeat| Webhook::new(&heartbeat.url, &BTreeMap::new()));
        Ok(Self { receivers, page, heartbeat: heartbeat.transpose().context("[heartbeat]")? })
    }
}

impl PageSettings {
    fn origin(&self) -> anyhow::Result<String> {
        let is_origin = |url: &Url| {
            let origin = url.origin().ascii_serialization();
            matches!(url.scheme(), "http" | "https") && url.as_str() == format!("{origin}/")
        };
        let url = Url::parse(&self.address).ok().filter(is_origin);
        let url = url.context("`address` must be such as https://kvarter.example, without a path")?;
        Ok(url.origin().ascii_serialization())
    }
}

impl ReceiverSettings {
    fn topic(&self) -> anyhow::Result<Topic> {
        if !self.work_orders {
            ensure!(self.crew.is_none(), "`crew` applies only with `work_orders = true`");
            return Ok(Topic::Alarms);
        }
        ensure!(self.severity.is_none(), "work orders have no `severity`: make another receiver for alarms");
        ensure!(self.crew.as_ref().is_none_or(|crew| !crew.trim().is_empty()), "`crew` is empty: leave it out");
        Ok(Topic::WorkOrders { crew: self.crew.clone() })
    }

    fn destinations(mut self, mail_server: Option<&Arc<MailServer>>) -> anyhow::Result<Vec<Destination>> {
        let is_file_name = !self.name.is_empty() && !self.name.contains(['/', '\\', '.']);
        ensure!(is_file_name, "its name must not be empty, nor contain `/`, `\\` or `.`");
        if let Some(url) = &self.webhook {
            ensure!(self.mail.is_empty(), "it has both `webhook` and `mail`: make two receivers of it");
            let format = Format::new(self.format.as_deref(), self.routing_key)?;
            let webhook = Webhook::new(url, &self.headers)?.with_default_path(format.default_path());
            return Ok(vec![Destination::Webhook { webhook, format }]);
        }
        ensure!(!self.mail.is_empty(), "it needs `webhook`, or `mail` with at least one address");
        if self.format.is_some() || self.routing_key.is_some() || !self.headers.is_empty() {
            bail!("`format`, `routing_key` and `headers` apply only to a `webhook`");
        }
        let server = mail_server.context("it needs a [mail_server]")?;
        let mut addresses = BTreeSet::new();
        self.mail.retain(|to| addresses.insert(to.email.to_string()));
        Ok(self.mail.into_iter().map(|to| Destination::Mail { server: Arc::clone(server), to }).collect())
    }
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::languages;

    use super::super::test_harness::use_ring;
    use super::*;

    #[test]
    fn a_wrong_configuration_is_explained_without_its_secrets() {
        use_ring();
        let hook = "webhook = 'https://hooks.example/s3cret'";
        let mail = "mail = ['duty@example.org']\n[mail_server]\nfrom = 'city@example.org'";
        let cases = [
            (String::new(), "receiver `a`: it needs `webhook`, or `mail`"),
            ("webhook = 'https://hooks.example/s3cret".to_owned(), "line 3: "),
            ("webhook = 'hooks.example/s3cret'".to_owned(), "must begin with https:// or http://"),
            ("webhook = 'http://me:s3cret@hooks.example'".to_owned(), "password would travel unencrypted"),
            ("webhok = 'https://hooks.example/s3cret'".to_owned(), "line 3: unknown field `webhok`"),
            (format!("{hook}\nheaders = 'Bearer s3cret'"), "line 4: invalid type: string \"…\", expected a map"),
            (format!("{hook}\nheaders = {{ Key = \"s3cret\\n\" }}"), "header `Key` has a character"),
            (format!("{hook}\nlanguage = 'de'"), "receiver `a`: there is no language \"de\"; there are en, da"),
            (format!("{hook}\n[page]\naddress = 'https://k.example/open?link=s3cret'"), "[page]: `address` must"),
            (format!("{hook}\ncrew = 'Roads'"), "only with `work_orders = true`"),
            (format!("{hook}\nwork_orders = true\nseverity = 'high'"), "work orders have no `severity`"),
            (format!("{hook}\nformat = 'discord'"), "`format` must be kvarter, slack, teams"),
            (format!("{hook}\nformat = 'pagerduty'"), "needs a `routing_key`"),
            (format!("{hook}\nrouting_key = 's3cret'"), "`routing_key` applies only to"),
            (format!("{hook}\nmail = ['duty@example.org']"), "both `webhook` and `mail`"),
            (format!("{hook}\n[[receiver]]\nname = 'a'\n{hook}"), "receiver `a` is defined twice"),
            ("mail = ['duty@example.org']".to_owned(), "it needs a [mail_server]"),
            (format!("{mail}\nserver = 'smtp://me:s3cret@mail.example'"), "password would travel unencrypted"),
            (format!("{mail}\nserver = 'smtp://mail.example:587?tls=none'\npassword_file = 'x'"), "unencrypted"),
            (format!("{mail}\nserver = 'smtp://mail.example?tls=yes'"), "`tls` must be required"),
            (format!("{mail}\nserver = 'smtps://mail.example'\npassword_file = '/no/file'"), "/no/file"),
        ];
        for (settings, expected) in cases {
            let error =
                Config::parse(&format!("[[receiver]]\nname = 'a'\n{settings}"), languages()).err().expect(&settings);
            let error = format!("{error:#}");
            assert!(error.contains(expected) && !error.contains("s3cret"), "{settings}: {error}");
        }
    }
}
