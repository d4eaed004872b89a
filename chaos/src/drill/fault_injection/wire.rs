//! The protocol layers below the client crate: bytes over TCP, over TLS with any certificate, and as unchecked gRPC
//! messages.
mod unchecked;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::uri::PathAndQuery;
use kvarter_api::TlsIdentity;
use rustls::ClientConfig;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::client::Grpc;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Request, Status, Streaming};

use unchecked::Unchecked;

/// Method of the gateway stream.
pub(super) const CONNECT: &str = "/kvarter.v1.DeviceGateway/Connect";
/// Maximum time for any answer.
pub(super) const ANSWER_MAX: Duration = Duration::from_secs(10);
/// A node closes an invalid connection within this time; its own limit for a handshake is 5 s.
const HANGUP_MAX: Duration = Duration::from_secs(15);

/// The other side's reaction to sent bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Greeting {
    Answered,
    HungUp,
    /// It neither answers nor closes the connection.
    Silent,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum HandshakeError {
    #[error("the other end broke the handshake off: {0}")]
    Refused(io::Error),
    /// There was no refusal: the other side was unreachable, or this side aborted.
    #[error("no handshake took place: {0}")]
    Unmade(io::Error),
}

/// Sends `bytes`, ignores any answer, and waits until the other side closes the connection.
pub(super) async fn exchange(mut connection: impl AsyncRead + AsyncWrite + Unpin, bytes: &[u8]) -> Greeting {
    let exchanging = async {
        // The other side may close the connection before it has read everything.
        if connection.write_all(bytes).await.is_err() || connection.flush().await.is_err() {
            return;
        }
        let mut answer = [0; 4096];
        while matches!(connection.read(&mut answer).await, Ok(count) if count > 0) {}
    };
    match timeout(HANGUP_MAX, exchanging).await {
        Ok(()) => Greeting::HungUp,
        Err(_elapsed) => Greeting::Silent,
    }
}

/// Sends `bytes`, and waits for the first bytes of an answer.
pub(super) async fn greet(mut connection: impl AsyncRead + AsyncWrite + Unpin, bytes: &[u8]) -> Greeting {
    let greeting = async {
        connection.write_all(bytes).await?;
        connection.flush().await?;
        connection.read(&mut [0; 512]).await
    };
    match timeout(HANGUP_MAX, greeting).await {
        Ok(Ok(count)) if count > 0 => Greeting::Answered,
        Ok(Ok(_) | Err(_)) => Greeting::HungUp,
        Err(_elapsed) => Greeting::Silent,
    }
}

/// Connects to `address` as `tls`; without a key, it shows no certificate. A server may refuse it only after this
/// returns.
pub(super) async fn handshake(address: &str, tls: &TlsIdentity) -> Result<TlsStream<TcpStream>, HandshakeError> {
    let config = client_config(tls).map_err(HandshakeError::Unmade)?;
    let domain = ServerName::try_from(tls.name_at(address).to_owned());
    let domain = domain.map_err(|error| HandshakeError::Unmade(io::Error::other(error)))?;
    let socket = in_time(TcpStream::connect(address)).await.map_err(HandshakeError::Unmade)?;
    in_time(TlsConnector::from(Arc::new(config)).connect(domain, socket)).await.map_err(|error| {
        if is_from_other_end(&error) { HandshakeError::Refused(error) } else { HandshakeError::Unmade(error) }
    })
}

fn is_from_other_end(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    let of_tls = error.get_ref().and_then(|source| source.downcast_ref());
    matches!(of_tls, Some(rustls::Error::AlertReceived(_)))
        || matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}

async fn in_time<T>(connecting: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(ANSWER_MAX, connecting).await.unwrap_or_else(|_elapsed| Err(io::ErrorKind::TimedOut.into()))
}

fn client_config(tls: &TlsIdentity) -> io::Result<ClientConfig> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(&tls.ca_pem).map_err(io::Error::other)?).map_err(io::Error::other)?;
    let config =
        ClientConfig::builder_with_provider(kvarter_kit::tls::provider()).with_safe_default_protocol_versions();
    let config = config.map_err(io::Error::other)?.with_root_certificates(roots);
    let mut config = if tls.key_pem.is_empty() {
        config.with_no_client_auth()
    } else {
        let certificate = CertificateDer::from_pem_slice(&tls.certificate_pem).map_err(io::Error::other)?;
        let key = PrivateKeyDer::from_pem_slice(&tls.key_pem).map_err(io::Error::other)?;
        config.with_client_auth_cert(vec![certificate], key).map_err(io::Error::other)?
    };
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(config)
}

/// A connection for calls, established on first use.
pub(super) fn channel(address: &str, tls: &TlsIdentity) -> Result<Channel, tonic::transport::Error> {
    Ok(endpoint(address, tls)?.connect_lazy())
}

pub(super) fn endpoint(address: &str, tls: &TlsIdentity) -> Result<Endpoint, tonic::transport::Error> {
    let mut config =
        ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&tls.ca_pem)).domain_name(tls.name_at(address));
    if !tls.key_pem.is_empty() {
        config = config.identity(Identity::from_pem(&tls.certificate_pem, &tls.key_pem));
    }
    let endpoint = Endpoint::from_shared(format!("https://{address}"))?.tls_config(config)?;
    Ok(endpoint.connect_timeout(ANSWER_MAX))
}

/// Calls `path` (`/package.Service/Method`) with `messages`, and returns the stream of answers.
pub(super) async fn open(
    channel: &Channel,
    path: &'static str,
    messages: impl tokio_stream::Stream<Item = Bytes> + Send + 'static,
) -> Result<Streaming<Bytes>, Status> {
    let mut grpc = Grpc::new(channel.clone());
    let opening = async {
        grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
        grpc.streaming(Request::new(messages), PathAndQuery::from_static(path), Unchecked).await
    };
    match timeout(ANSWER_MAX, opening).await {
        Ok(opened) => Ok(opened?.into_inner()),
        Err(_elapsed) => Err(silence()),
    }
}

/// Calls `path` with `messages`, and waits for the final status; `Ok` if that is no error. The request stream stays
/// open after the last message, because refusals must not depend on its end.
pub(super) async fn call(channel: &Channel, path: &'static str, messages: Vec<Bytes>) -> Result<(), Status> {
    let messages = tokio_stream::StreamExt::chain(tokio_stream::iter(messages), tokio_stream::pending());
    end_of(open(channel, path, messages).await?).await
}

/// Like [`call`], but ends after one message, as a unary call does.
pub(super) async fn call_once(channel: &Channel, path: &'static str, message: Bytes) -> Result<(), Status> {
    end_of(open(channel, path, tokio_stream::once(message)).await?).await
}

async fn end_of(mut answers: Streaming<Bytes>) -> Result<(), Status> {
    let reading = async {
        while answers.message().await?.is_some() {}
        Ok(())
    };
    timeout(ANSWER_MAX, reading).await.unwrap_or_else(|_elapsed| Err(silence()))
}

fn silence() -> Status {
    Status::cancelled(format!("no answer within {ANSWER_MAX:?}"))
}
