//! The HTTP connector. It accepts POSTs, which it converts with the same mappings as the MQTT connector, and NGSI-LD
//! upserts. It responds only after the readings are committed.
//!
//! This file accepts connections, `request.rs` answers requests, and `ngsi.rs` converts entities.

mod ngsi;
mod request;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use kvarter_conventions::text::decode_file;
use kvarter_kit::guard::{RateLimit, Tokens};
use kvarter_kit::part::Placement;
use kvarter_kit::tls::KeyPair;
use kvarter_kit::{http_server, log, text_file, tls};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use self::ngsi::Entities;
use self::request::Endpoint;
use crate::connector::{Connector, Description, Kinds, Kit};
use crate::key_error::require;
use crate::mapping::{Mapping, MappingArguments, Transport};
use crate::observation::Message;

/// Maximum number of open connections. Further clients wait until one is closed.
const HTTP_CONNECTIONS_MAX: usize = 512;

const EXAMPLES: &str = r#"Examples:
  kvarter connect http --listen 127.0.0.1:8080 --kind waste_container --district street
  curl http://127.0.0.1:8080/devices/bin-1 -d '{"fillingLevel": 0.4}'

  kvarter connect http --listen '[::]:8443' --token-file tokens --certificate host.pem --key host.key \
    --format chirpstack --kind noise --district street

A POST to /ngsi-ld/v1/entityOperations/upsert takes NGSI-LD entities, as OS2iot sends them; any other path takes messages of the format. Status 204 means that the values are committed. After 429 or 503, send the request again."#;

/// Take the messages of devices by HTTP POST, and NGSI-LD entities from OS2iot
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct HttpArguments {
    #[command(flatten)]
    mapping: MappingArguments,
    /// Address and port to listen on; port 0 takes a free one
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
    /// File with the tokens that clients may send, one on each line. Needed unless the address is a loopback one
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Certificate for HTTPS, PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    certificate: Option<PathBuf>,
    /// Private key of that certificate, PEM
    #[arg(long, value_name = "FILE", requires = "certificate")]
    key: Option<PathBuf>,
    /// Requests in a second; further ones get status 429
    #[arg(long, value_name = "COUNT", default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate_max: u32,
}

pub(crate) struct Http {
    mapping: Mapping,
    entities: Entities,
    listen: SocketAddr,
    tokens: Option<Tokens>,
    tls: Option<TlsAcceptor>,
    rate_max: u32,
}

impl HttpArguments {
    pub(crate) fn connector(self) -> anyhow::Result<Http> {
        let is_guarded = self.token_file.is_some() || self.listen.ip().is_loopback();
        let cause = format!("anybody who reaches {} could report readings: set --token-file", self.listen);
        require(is_guarded, "listen", &cause)?;
        let tokens = self.token_file.as_deref().map(|file| {
            Tokens::parse(&text_file::read(file)?).with_context(|| text_file::UnusableFile::new(file, "cannot be used"))
        });
        Ok(Http {
            mapping: self.mapping.load(None)?,
            entities: Entities::default(),
            listen: self.listen,
            tokens: tokens.transpose()?,
            tls: KeyPair::of(self.certificate.as_deref(), self.key.as_deref()).map(tls::acceptor).transpose()?,
            rate_max: self.rate_max,
        })
    }
}

impl Http {
    fn url(&self, address: SocketAddr) -> String {
        format!("{}://{address}", if self.tls.is_some() { "https" } else { "http" })
    }
}

impl Connector for Http {
    fn describe(&self) -> Description {
        Description {
            source: format!("POST to {}", self.url(self.listen)),
            placement: Placement::Everywhere,
            listen: Some(self.listen),
            ..self.mapping.describe("http")
        }
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        self.entities = Entities::new(kinds, self.mapping.kind());
        self.mapping.check(kinds)?;
        self.mapping.idle_keys(kinds, Transport::Http).iter().for_each(|idle| log(format_args!("warning: {idle}")));
        Ok(())
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let recording = &decode_file(recording.to_vec())?;
        if ngsi::has_entities(recording) {
            return self.entities.convert(recording.as_bytes()).map_err(anyhow::Error::msg);
        }
        self.mapping.recorded(recording)
    }

    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()> {
        let Kit { intake, health, orders, stop, .. } = kit;
        drop(orders);
        let listener = kvarter_resolver::listener::listen(self.listen)
            .with_context(|| format!("cannot listen on {}", self.listen))?;
        log(format_args!("listening on {}", self.url(listener.local_addr()?)));
        let Self { mapping, entities, tokens, tls, rate_max, .. } = self;
        let rate = RateLimit::new(rate_max).into();
        let endpoint = Arc::new(Endpoint { mapping, entities, tokens, rate, intake, health });
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                () = stop.cancelled() => break,
                Some(_ended) = connections.join_next() => {}
                (tcp, _) = http_server::accept(&listener), if connections.len() < HTTP_CONNECTIONS_MAX => {
                    connections.spawn(serve(tcp, tls.clone(), Arc::clone(&endpoint), stop.clone()));
                }
            }
        }
        drop(listener);
        while connections.join_next().await.is_some() {}
        Ok(())
    }
}

/// Answers the requests of one connection. An error affects only that connection's client.
async fn serve(tcp: TcpStream, tls: Option<TlsAcceptor>, endpoint: Arc<Endpoint>, stop: CancellationToken) {
    http_server::serve(tcp, tls, http_server::HEAD_BYTES_MAX, stop.cancelled(), |request| endpoint.answer(request))
        .await;
}
