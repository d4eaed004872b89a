//! The command line of `kvarter portal`. Its options are also the keys of the table `[portal]`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use ipnet::IpNet;
use kvarter_kit::part::run_alone;
use kvarter_kit::{ConnectionArguments, text_file};
use kvarter_languages::Source;
use kvarter_voting::Escrow;
use url::Url;

use crate::part::PortalPart;

pub(crate) const DEFAULT_PHOTOS: &str = ".kvarter/photos";

const EXAMPLES: &str = "\
Examples:
  kvarter portal --listen 127.0.0.1:8080

  kvarter client add portal --out portal/client.toml
  kvarter role grant portal client:portal
  kvarter portal --listen 127.0.0.1:8080 --profile portal/client.toml --public-url https://tip.town.example \\
    --trusted-proxy 127.0.0.1 --photos /var/lib/kvarter-photos --mail mail.toml

The file of --mail:
  [mail_server]
  server = \"smtp://mail.town.example:587\"
  from = \"The town <tip@town.example>\"

The portal stores only photos, and the keys and results of votes; all else is in the cluster. \
Several portals can serve a town if they share --photos. A store belongs to one town.";

/// Serve the public: citizens' reports, Open311, departures, parking, and the pages of drivers and crews
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct PortalArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    #[command(flatten)]
    options: PortalOptions,
}

#[derive(Debug, clap::Args)]
pub(crate) struct PortalOptions {
    /// Address and port to listen on, e.g. 127.0.0.1:8080; port 0 takes a free one
    #[arg(long, value_name = "ADDRESS", env = "KVARTER_PORTAL_LISTEN", value_parser = address)]
    pub(crate) listen: SocketAddr,
    /// Where people reach the portal, for links in mails and to photos. Default: the address of --listen
    #[arg(long, value_name = "URL", env = "KVARTER_PORTAL_PUBLIC_URL", value_parser = origin)]
    pub(crate) public_url: Option<String>,
    /// Where photos and the files of votes are stored: a directory, or an object store such as s3://bucket/photos
    #[arg(long, value_name = "PLACE", env = "KVARTER_PORTAL_PHOTOS", default_value = DEFAULT_PHOTOS)]
    pub(crate) photos: String,
    /// Take reports without photos
    #[arg(long, env = "KVARTER_PORTAL_NO_PHOTOS")]
    pub(crate) no_photos: bool,
    /// Public key from `kvarter vote escrow`, or a file with it. It lets backups restore the keys of open votes, so no vote opens without it
    #[arg(long, value_name = "PUBLIC_KEY_OR_FILE", env = "KVARTER_PORTAL_VOTE_ESCROW")]
    vote_escrow: Option<String>,
    /// Open votes without an escrow. Their ballots are lost if --photos is lost
    #[arg(long, env = "KVARTER_PORTAL_NO_VOTE_ESCROW")]
    pub(crate) no_vote_escrow: bool,
    /// TOML file with a `[mail_server]`, as for `alarm notify`. Without it, citizens get only their link
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_MAIL")]
    pub(crate) mail: Option<PathBuf>,
    /// Certificate for HTTPS, PEM
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_CERTIFICATE", requires = "key")]
    pub(crate) certificate: Option<PathBuf>,
    /// Private key of that certificate, PEM
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_KEY", requires = "certificate")]
    pub(crate) key: Option<PathBuf>,
    /// Address or network of a reverse proxy whose X-Forwarded-For names the client; repeat it for more
    #[arg(long, value_name = "CIDR", env = "KVARTER_PORTAL_TRUSTED_PROXY", value_delimiter = ',', value_parser = network)]
    pub(crate) trusted_proxy: Vec<IpNet>,
    /// Address for /metrics, /livez and /readyz; keep it from the public
    #[arg(long, value_name = "ADDRESS", env = "KVARTER_PORTAL_ADMIN_LISTEN", value_parser = address)]
    pub(crate) admin_listen: Option<SocketAddr>,
    /// File with the keys of Open311 clients, one on each line. The limits on reports in an hour do not apply to them
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_API_KEYS")]
    pub(crate) api_keys: Option<PathBuf>,
    /// Refuse a POST to Open311 without one of those keys
    #[arg(long, env = "KVARTER_PORTAL_REQUIRE_API_KEY", requires = "api_keys")]
    pub(crate) require_api_key: bool,
    /// GeoJSON file with streets and areas for the map, in degrees. Default: the streets in the cluster
    #[arg(long, value_name = "FILE", env = "KVARTER_PORTAL_MAP")]
    pub(crate) map: Option<PathBuf>,
    /// Language for clients that ask for none of the portal's: en, da, or one that the town has added
    #[arg(long, env = "KVARTER_PORTAL_LANGUAGE", default_value = "en")]
    pub(crate) language: String,
    /// Telephone number for reports of danger
    #[arg(long, value_name = "NUMBER", env = "KVARTER_PORTAL_EMERGENCY_NUMBER", default_value = "112")]
    pub(crate) emergency_number: String,
    /// The town's privacy notice, linked from each page
    #[arg(long, value_name = "URL", env = "KVARTER_PORTAL_PRIVACY_URL", value_parser = web_url)]
    pub(crate) privacy_url: Option<Url>,
    /// The town's accessibility statement, linked from each page
    #[arg(long, value_name = "URL", env = "KVARTER_PORTAL_ACCESSIBILITY_URL", value_parser = web_url)]
    pub(crate) accessibility_url: Option<Url>,
    /// Requests in a second from all clients; further ones get status 429
    #[arg(long, value_name = "COUNT", env = "KVARTER_PORTAL_RATE_MAX", default_value_t = 500, value_parser = count)]
    pub(crate) rate_max: u32,
    /// Requests in a second from one client, which may save up those of ten seconds
    #[arg(long, value_name = "COUNT", env = "KVARTER_PORTAL_CLIENT_RATE_MAX", default_value_t = 20, value_parser = count)]
    pub(crate) client_rate_max: u32,
    /// Reports, comments and subscriptions in an hour from all clients; as many again for ideas and their support
    #[arg(long, value_name = "COUNT", env = "KVARTER_PORTAL_REPORTS_MAX", default_value_t = 600, value_parser = count)]
    pub(crate) reports_max: u32,
    /// The same from one client
    #[arg(long, value_name = "COUNT", env = "KVARTER_PORTAL_CLIENT_REPORTS_MAX", default_value_t = 30, value_parser = count)]
    pub(crate) client_reports_max: u32,
    #[command(flatten)]
    pub(crate) login: crate::voting::login::VoterLoginArguments,
    /// Stop when standard input ends, for `kvarter dev`
    #[arg(long, hide = true)]
    pub(crate) stop_with_stdin: bool,
}

impl PortalArguments {
    /// Serves until a signal stops it. Needs the process's cryptography provider.
    pub fn run(self, languages: &Source) -> anyhow::Result<ExitCode> {
        let part = PortalPart::read(self.options, languages.load());
        let part = part.map_err(|faults| anyhow::anyhow!("{}", faults[0].cause))?;
        run_alone(Box::new(part), self.connection).map(|()| ExitCode::SUCCESS)
    }
}

impl PortalOptions {
    /// Whether nobody could open its links.
    pub(crate) fn lacks_address(&self) -> bool {
        self.public_url.is_none() && self.listen.ip().is_unspecified()
    }

    /// The files that a start reads.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        let named = [&self.mail, &self.certificate, &self.key, &self.api_keys, &self.map];
        let escrow = self.vote_escrow.as_deref().filter(|given| !given.is_empty() && !Escrow::looks_like_key(given));
        named.into_iter().flatten().cloned().chain(escrow.map(PathBuf::from)).chain(self.login.files()).collect()
    }

    /// No error repeats the value, which may be the private key.
    pub(crate) fn escrow(&self) -> anyhow::Result<Option<Escrow>> {
        let Some(given) = self.vote_escrow.as_deref().filter(|given| !given.is_empty()) else { return Ok(None) };
        let text = if Escrow::looks_like_key(given) { Ok(given.to_owned()) } else { text_file::read(given.as_ref()) };
        text.and_then(|text| Ok(Some(text.parse()?))).context("--vote-escrow")
    }
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    let address = text.replace("localhost:", "127.0.0.1:").parse().ok();
    address.ok_or("write an IP address and a port: 127.0.0.1:8080 for this machine, [::]:8080 for all")
}

fn count(text: &str) -> Result<u32, &'static str> {
    text.parse().ok().filter(|count| *count > 0).ok_or("write a whole number from 1")
}

fn network(text: &str) -> Result<IpNet, &'static str> {
    let network = text.trim().parse().ok().or_else(|| text.trim().parse::<IpAddr>().ok().map(IpNet::from));
    network.ok_or("write an address such as 127.0.0.1, or a network such as 10.0.0.0/8")
}

pub(crate) fn web_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("it must begin with https:// or http://")
}

fn origin(text: &str) -> Result<String, &'static str> {
    let url = web_url(text)?;
    if url.path() != "/" || url.query().is_some() {
        return Err("the portal needs a host name of its own, without a path, such as https://tip.town.example");
    }
    Ok(url.origin().ascii_serialization())
}
