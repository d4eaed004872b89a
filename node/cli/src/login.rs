//! `kvarter login` and `kvarter logout`: a person's session for the command line.
//!
//! The command makes its own token, and a node's page makes that a session: after a login in the browser, or for a
//! personal link. The command never calls the identity provider.

mod browser;
mod files;

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use http::header::CONTENT_TYPE;
use jiff::Timestamp;
use kvarter_api::v1::ErrorReason;
use kvarter_api::{Client, Profile};
use kvarter_kit::failure::explained;
use kvarter_kit::output::Output;
use kvarter_kit::tls;
use kvarter_login::{TokenProof, TokenRequest, TokenResponse, challenge_of};
use kvarter_outbound::{Proxies, is_safe_address};
use reqwest::{RequestBuilder, Response, Url, redirect};
use serde_json::json;

use self::files::SessionFiles;
use crate::secret;

/// A node may wait for other nodes before it answers.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Log in as a person, and write a client profile for the session
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter login https://kvarter.example --profile city.toml
  kvarter login 'https://kvarter.example/open?link=…' --profile city.toml --ca ca.pem

With the address of the page, you log in at the cluster's identity provider, in a browser on this machine. With a \
personal link from `kvarter page open --for`, you need neither; that session ends after 30 days.")]
pub(super) struct LoginArguments {
    /// The address of the page, or a personal link
    address: String,
    /// The client profile to write; it replaces only that of an earlier login
    #[arg(long, value_name = "FILE", env = "KVARTER_PROFILE")]
    profile: PathBuf,
    /// PEM file with the authority of the page's certificate, or that certificate itself, if this machine does not
    /// trust it
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// API address for the profile; repeat it for more. Default: those of the last login, or of all nodes
    #[arg(long = "endpoint", value_name = "HOST:PORT", env = "KVARTER_ENDPOINT", value_delimiter = ',')]
    endpoints: Vec<String>,
    /// The name in the nodes' certificates, if these lack the hosts of the endpoints
    #[arg(long, value_name = "NAME")]
    server_name: Option<String>,
    /// Only print the address for the browser
    #[arg(long)]
    no_browser: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

/// End the session of `kvarter login`, and delete its token
#[derive(Debug, clap::Args)]
pub(super) struct LogoutArguments {
    /// The client profile that `kvarter login` wrote
    #[arg(long, value_name = "FILE", env = "KVARTER_PROFILE")]
    profile: PathBuf,
}

impl LoginArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(self.log_in())
    }

    async fn log_in(self) -> anyhow::Result<()> {
        let address = page_address(&self.address)?;
        let files = SessionFiles::at(&self.profile)?;
        files.create_directory()?;
        let http = self.http_client(&files)?;
        let token = secret::token()?;
        let admit = async |proof| admit(&http, &address, &TokenRequest { token: token.clone(), proof }).await;
        let session = match address.query_pairs().find(|(key, _)| key == "link") {
            Some((_, link)) => admit(TokenProof::Link(link.into_owned())).await?,
            None => {
                // Before the person takes the trouble to log in.
                send(http.head(address.join("/session")?), &address).await?;
                let redeem = async |code| admit(TokenProof::Code(code)).await;
                browser::log_in(&address, &challenge_of(&token), !self.no_browser, redeem).await?
            }
        };
        files.write(&token, &session, self.endpoints, self.server_name)?;
        let end = Timestamp::from_second(session.until)?;
        let json = json!({ "name": session.name, "end_time": end.to_string(), "profile": self.profile });
        let output = Output::new(self.json);
        let connected = Profile::load(&self.profile)?.connect().await;
        let zone = match &connected {
            Ok(client) => kvarter_kit::time::shown_zone(client, output).await,
            Err(_) => jiff::tz::TimeZone::UTC,
        };
        output.print(&json, format!("logged in as {} until {}", session.name, kvarter_kit::time::show(end, &zone)))?;
        if let Err(error) = connected {
            writeln!(io::stderr(), "warning: {error}\n  check `endpoints` in {}", self.profile.display())?;
        }
        Ok(())
    }

    /// Trusts the system's authorities, and the given one or else the cluster's from an earlier login. The page is a
    /// web site, so the client takes the same proxy as a browser would.
    fn http_client(&self, files: &SessionFiles) -> anyhow::Result<reqwest::Client> {
        let ca = self.ca.clone().or_else(|| files.earlier_ca());
        let client = Proxies::of_process().client_builder(tls::trust(ca.as_deref(), "--ca")?.tls());
        Ok(client.timeout(REQUEST_TIMEOUT).redirect(redirect::Policy::none()).build()?)
    }
}

/// Errors leave out `text`, since a link is a secret.
fn page_address(text: &str) -> anyhow::Result<Url> {
    let text = if text.contains("://") { text.to_owned() } else { format!("https://{text}") };
    ensure!(is_safe_address(&text), "give the address of the page or a personal link, beginning with https://");
    Ok(Url::parse(&text)?)
}

async fn admit(http: &reqwest::Client, address: &Url, request: &TokenRequest) -> anyhow::Result<TokenResponse> {
    let post = http.post(address.join("/login/token")?).header(CONTENT_TYPE, "application/json");
    let response = send(post.body(serde_json::to_vec(request)?), address).await?;
    let status = response.status();
    let is_text = response.headers().get(CONTENT_TYPE).is_some_and(|it| it.as_bytes().starts_with(b"text/plain"));
    let body = response.bytes().await.map_err(reqwest::Error::without_url).with_context(|| unanswered(address))?;
    if is_text && !status.is_success() {
        bail!("{}", String::from_utf8_lossy(&body));
    }
    let origin = address.origin().ascii_serialization();
    serde_json::from_slice(&body).ok().with_context(|| format!("{origin} is no page of Kvarter: it answered {status}"))
}

async fn send(request: RequestBuilder, address: &Url) -> anyhow::Result<Response> {
    Proxies::of_process().send(request).await.with_context(|| unanswered(address))
}

fn unanswered(address: &Url) -> String {
    format!("no answer from {}", address.origin().ascii_serialization())
}

impl LogoutArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let profile = Profile::load(&self.profile)?;
        let files = SessionFiles::at(&self.profile)?;
        if files.has_token() {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let ended = runtime.block_on(async { log_out(&profile.connect().await?).await });
            ended.context("the session has not ended, and its token is kept for another attempt")?;
            files.remove_token()?;
        }
        Output::new(false).line("logged out")?;
        Ok(())
    }
}

async fn log_out(client: &Client) -> anyhow::Result<()> {
    match client.log_out().await {
        // It has ended already.
        Err(error) if error.reason() == Some(ErrorReason::Unauthenticated) => Ok(()),
        ended => ended.map_err(explained),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_travels_unencrypted_only_within_this_machine() {
        assert_eq!(page_address("city.example:7403").unwrap().as_str(), "https://city.example:7403/");
        assert_eq!(page_address("http://127.0.0.1:7403/open?link=a.b").unwrap().query(), Some("link=a.b"));
        for address in ["http://city.example/open?link=secret", "ftp://city.example", ""] {
            assert!(!page_address(address).unwrap_err().to_string().contains("secret"), "{address}");
        }
    }
}
