//! The options of `kvarter publish`, which are also the keys of a table `[publish.NAME]`.

use std::path::PathBuf;

use clap::{Arg, ArgGroup};
use kvarter_connectors::{BrokerArguments, MqttSender, OauthArguments};
use kvarter_edge::archive::Devices;
use kvarter_edge::notify::Webhook;
use kvarter_kit::part::Fault;
use kvarter_kit::text_file::read_secret;
use kvarter_kit::tls;

use crate::database::DatabaseTarget;
use crate::destination::{BODY_BYTES_MAX, BodyFormat, Destination, PublishTarget};
use crate::headers::HeaderOptions;
use crate::selection::DeviceSelection;

const TOPIC_DEFAULT: &str = "kvarter";
/// With the names of a device and an attribute, a topic stays far below the limit of MQTT.
const TOPIC_PREFIX_BYTES_MAX: usize = 256;
const NGSI_LD_ROOT: &str = "/ngsi-ld/v1";

#[derive(Debug, clap::Args)]
#[command(mut_args(for_publishing), group(ArgGroup::new("server").args(["broker", "postgres"]).multiple(true)))]
pub(crate) struct PublishOptions {
    #[command(flatten)]
    devices: Devices,
    /// Also send data about people, of the kinds in --kind. An admin must have granted the role `discloser` for them
    #[arg(long)]
    about_people: bool,
    /// Send no revisions, for a target that refuses them. It then misses stated use, corrections and withdrawals
    #[arg(long, conflicts_with = "ngsi_ld")]
    without_revisions: bool,
    /// Post the readings to this address
    #[arg(long, value_name = "URL")]
    webhook: Option<String>,
    /// File with the address of the webhook, if that is a secret
    #[arg(long, value_name = "FILE")]
    webhook_file: Option<PathBuf>,
    /// Update the entities of the NGSI-LD broker at this address
    #[arg(long, value_name = "URL")]
    ngsi_ld: Option<String>,
    /// Keep this PostgreSQL database in step: postgres://HOST[:PORT]/DATABASE
    #[arg(long, value_name = "URL", conflicts_with_all = ["without_revisions", "header", "header_file", "oauth_token_url"])]
    postgres: Option<String>,
    /// Delete readings from the database after so many days, and hourly figures too if they are about people. Default: never
    #[arg(long, value_name = "DAYS", requires = "postgres", value_parser = clap::value_parser!(u16).range(1..=36_600))]
    keep_days: Option<u16>,
    #[command(flatten)]
    headers: HeaderOptions,
    #[command(flatten)]
    oauth: OauthArguments,
    /// The first levels of each MQTT topic, before DISTRICT/DEVICE/ATTRIBUTE. Default: kvarter
    #[arg(long, value_name = "PREFIX", value_parser = topic_prefix, requires = "broker")]
    topic: Option<String>,
    #[command(flatten)]
    mqtt: BrokerArguments,
}

/// Adapts the options that publishers share with connectors.
fn for_publishing(option: Arg) -> Arg {
    let id = option.get_id().to_string();
    match id.as_str() {
        "header_file" | "oauth_token_url" => option.conflicts_with("broker"),
        "reset_session" => option.hide(true),
        "client_id" => option.help("Client id at the broker. Default: a random one").requires("broker"),
        "ca" => option.help("PEM file with the authority of the target's certificate"),
        "user" => option.help("User name at the broker or the database").requires("server"),
        "password_file" => option.help("File with the user's password"),
        "certificate" => option.help("Client certificate for the broker or the database, PEM").requires("server"),
        "use_proxy" | "mqtt_version" => option.requires("broker"),
        _ => option,
    }
}

fn topic_prefix(text: &str) -> Result<String, String> {
    let prefix = text.trim_end_matches('/');
    let has_forbidden = prefix.contains(['+', '#']) || prefix.contains(char::is_control);
    if has_forbidden || !(1..=TOPIC_PREFIX_BYTES_MAX).contains(&prefix.len()) {
        return Err(format!("write 1 to {TOPIC_PREFIX_BYTES_MAX} bytes, without + and #"));
    }
    Ok(prefix.to_owned())
}

impl PublishOptions {
    pub(crate) fn selection(&self) -> Result<DeviceSelection, Fault> {
        let mut filter = self.devices.filter().map_err(|error| Fault::new("label", error))?;
        for names in [&mut filter.districts, &mut filter.kinds] {
            names.sort();
            names.dedup();
        }
        if self.about_people && filter.kinds.is_empty() {
            return Err(Fault::new("about_people", "--about-people needs the kinds to which it applies, in --kind"));
        }
        if self.about_people && self.postgres.is_some() && self.keep_days.is_none() {
            return Err(Fault::new(
                "about_people",
                "say with --keep-days how long the database may keep data about people",
            ));
        }
        Ok(DeviceSelection { filter, about_people: self.about_people })
    }

    /// An NGSI-LD entity has only current values.
    pub(crate) fn has_revisions(&self) -> bool {
        !self.without_revisions && self.ngsi_ld.is_none()
    }

    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let secrets = self.headers.files().chain(self.oauth.secret_file());
        secrets.chain(self.webhook_file.clone()).chain(self.mqtt.files()).collect()
    }

    /// Reads the target's files. Returns it with the key that names it.
    pub(crate) fn target(self) -> Result<(&'static str, Destination), Fault> {
        let http = self.http_target()?;
        let database =
            self.postgres.as_ref().map(|address| DatabaseTarget::new(address, Some(&self.mqtt), self.keep_days));
        let sender = MqttSender::new(self.mqtt).map_err(|error| Fault::new("broker", error))?;
        match (http, sender, database) {
            (Some((key, target)), None, None) => Ok((key, Destination::Messages(target))),
            (None, Some(sender), None) => {
                let prefix = self.topic.unwrap_or_else(|| TOPIC_DEFAULT.to_owned());
                Ok(("broker", Destination::Messages(PublishTarget::Mqtt { sender: Box::new(sender), prefix })))
            }
            (None, None, Some(database)) => Ok(("postgres", Destination::Database(Box::new(database?)))),
            _ => Err(not_one_target()),
        }
    }

    fn http_target(&self) -> Result<Option<(&'static str, PublishTarget)>, Fault> {
        let (key, address, format) = match (&self.webhook, &self.webhook_file, &self.ngsi_ld) {
            (None, None, None) => return Ok(None),
            (Some(address), None, None) => ("webhook", address.clone(), BodyFormat::Plain),
            (None, Some(file), None) => {
                let address = read_secret(file).map_err(|error| Fault::new("webhook_file", error))?;
                ("webhook_file", address, BodyFormat::Plain)
            }
            (None, None, Some(address)) => {
                let base = address.trim_end_matches('/').trim_end_matches(NGSI_LD_ROOT);
                ("ngsi_ld", base.to_owned(), BodyFormat::NgsiLd)
            }
            _ => return Err(not_one_target()),
        };
        let trust = tls::trust(self.mqtt.ca(), "--ca").map_err(|error| Fault::new("ca", error))?;
        let mut webhook =
            Webhook::new(&address, self.headers.read()?, trust).map_err(|error| Fault::new(key, error))?;
        let oauth_fault = |error| Fault::new("oauth_token_url", error);
        if let Some(oauth) = self.oauth.client(self.mqtt.ca()).map_err(oauth_fault)? {
            webhook = webhook.with_oauth(oauth).map_err(oauth_fault)?;
        }
        if format == BodyFormat::NgsiLd {
            // Without this option, an upsert removes all attributes that it does not name.
            webhook = webhook.extended(&format!("{NGSI_LD_ROOT}/entityOperations/upsert"), ("options", "update"));
        }
        let (webhook, headers) = (Box::new(webhook), self.headers.clone());
        Ok(Some((key, PublishTarget::Http { webhook, headers, format, body_bytes_max: BODY_BYTES_MAX })))
    }
}

fn not_one_target() -> Fault {
    Fault::new("", "name exactly one target: --broker, --webhook, --webhook-file, --ngsi-ld or --postgres")
}
