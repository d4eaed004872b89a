//! One TCP connection with its secure channel. Requests make progress only while its [`Wire`] is polled.
//!
//! The library renews the channel's keys as part of a request, so a channel that is to stay open needs requests well
//! within its lifetime.
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use kvarter_kit::part::FencedStream;
use opcua::client::transport::{
    Connector, RequestRecv, SecureChannelEventLoop, SecureChannelState, TransportConfiguration, TransportPollResult,
};
use opcua::client::{AsyncSecureChannel, SessionRetryPolicy};
use opcua::core::sync::RwLock;
use opcua::core::{RequestMessage, ResponseMessage};
use opcua::crypto::CertificateStore;
use opcua::types::{
    CloseSecureChannelRequest, ContextOwned, DateTime, DecodingOptions, EndpointDescription, Error, NamespaceMap,
    NodeId, RequestHeader, StatusCode,
};
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::error::RequestError;
use crate::frames::{CheckedFrames, Objection};
use crate::identity::OwnIdentity;
use crate::opening::OpeningKeys;
use crate::transport::TolerantTransport;
use crate::value::status_name;
use crate::{ServerUrl, UaError};

/// The size limit of a message. A read of ordinary values takes a few kilobytes.
pub(crate) const MESSAGE_BYTES_MAX: u32 = 1 << 20;
const CHUNK_BYTES: usize = 65_535;
/// Enough for the largest message in the smallest chunks that a server may choose, 8 KiB.
const CHUNKS_MAX: usize = 160;
/// The requested lifetime of the channel's keys. The server may choose a shorter one.
const LIFETIME_MS: u32 = 3_600_000;
/// A small controller needs seconds for each step with RSA: those of a login, and each renewal of the keys.
pub(crate) const RSA_TIMEOUT_MIN: Duration = Duration::from_secs(20);

pub(crate) struct Channel {
    secure: AsyncSecureChannel,
    state: Arc<SecureChannelState>,
    pub(crate) timeout: Duration,
    pub(crate) lifetime: Duration,
}

/// Moves the channel's bytes. Dropping it closes the connection.
pub(crate) struct Wire {
    events: SecureChannelEventLoop<TolerantTransport>,
    objection: Objection,
}

/// Gives the library a connection that is already open, and an identity that it has not read from its own directories.
struct Handover<'a> {
    url: &'a ServerUrl,
    stream: Mutex<Option<FencedStream>>,
    identity: Option<&'a OwnIdentity>,
    keys: Option<Arc<OpeningKeys>>,
    objection: Objection,
    state: OnceLock<Arc<SecureChannelState>>,
}

impl Channel {
    /// `RequestError::Status` is a refusal of the channel, after the connection was made.
    pub(crate) async fn open(
        url: &ServerUrl,
        endpoint: EndpointDescription,
        identity: Option<&OwnIdentity>,
        limit: Duration,
    ) -> Result<(Self, Wire), RequestError> {
        let keys =
            |own: &OwnIdentity| OpeningKeys::new(&endpoint, own.key.clone()).map(Arc::new).ok_or_else(no_rsa_key);
        let keys = identity.map(keys).transpose()?;
        let stream = Mutex::new(Some(connect(url, limit).await?));
        let handover =
            Handover { url, stream, identity, keys, objection: Objection::default(), state: OnceLock::new() };
        let secure = secure_channel(endpoint);
        let opened = timeout(limit, Box::pin(secure.connect_no_retry(&handover))).await;
        if let Some(reason) = handover.objection.get() {
            return Err(UaError::malformed(reason).into());
        }
        let events = opened.map_err(|_elapsed| UaError::Timeout(limit))?;
        let events = events.map_err(|error| RequestError::Status(error.status()))?;
        let state = Arc::clone(handover.state.get().expect("the library has connected"));
        let lifetime = Duration::from_millis(state.secure_channel().read().token_lifetime().into());
        let channel = Self { secure, state, timeout: limit, lifetime };
        Ok((channel, Wire { events, objection: handover.objection }))
    }

    /// Builds a request header with the server's time, since some servers refuse a request that seems old to them.
    pub(crate) fn header(&self, token: &NodeId) -> RequestHeader {
        let offset = self.secure.encoding_context().read().options().client_offset;
        RequestHeader {
            authentication_token: token.clone(),
            timestamp: DateTime::now_with_offset(offset),
            request_handle: self.secure.request_handle(),
            timeout_hint: self.timeout.as_millis().try_into().unwrap_or(u32::MAX),
            ..RequestHeader::default()
        }
    }

    pub(crate) async fn send(&self, request: RequestMessage) -> Result<ResponseMessage, RequestError> {
        self.send_within(request, self.timeout).await
    }

    pub(crate) async fn send_within(
        &self,
        request: RequestMessage,
        limit: Duration,
    ) -> Result<ResponseMessage, RequestError> {
        let is_renewal_due = self.state.secure_channel().read().should_renew_security_token();
        let limit = if is_renewal_due { limit.max(RSA_TIMEOUT_MIN) } else { limit };
        // The library's own timeout is the longer one, because it does not cover a renewal of the keys.
        let sent = timeout(limit, Box::pin(self.secure.send(request, limit * 2))).await;
        let response = sent.map_err(|_elapsed| UaError::Timeout(limit))?.map_err(|error| failure(&error))?;
        let status = response.response_header().service_result;
        if status.is_bad() { Err(RequestError::Status(status)) } else { Ok(response) }
    }

    /// Tells the server that the channel ends, so that it does not log a broken connection.
    pub(crate) async fn close(&self, wire: &mut Wire) {
        let request = CloseSecureChannelRequest { request_header: self.header(&NodeId::null()) };
        // The request has no answer: the wire ends when it is sent.
        drop(wire.during(async { Ok(self.send(request.into()).await?) }).await);
    }
}

impl Wire {
    /// Moves bytes until `work` is done or the connection has ended.
    pub(crate) async fn during<T>(&mut self, work: impl Future<Output = Result<T, UaError>>) -> Result<T, UaError> {
        tokio::select! {
            biased;
            cause = self.run() => Err(cause),
            result = work => result,
        }
    }

    async fn run(&mut self) -> UaError {
        let status = loop {
            if let TransportPollResult::Closed(status) = self.events.poll().await {
                break status;
            }
        };
        match self.objection.get() {
            Some(reason) => UaError::malformed(reason),
            None if status == StatusCode::BadDecodingError => UaError::malformed("it cannot be decoded"),
            None => UaError::Disconnected(status_name(status)),
        }
    }
}

/// Whether a request or its answer has more bytes than one of the two sides accepts.
pub(crate) fn is_too_large(status: StatusCode) -> bool {
    [
        StatusCode::BadResponseTooLarge,
        StatusCode::BadRequestTooLarge,
        StatusCode::BadEncodingLimitsExceeded,
        StatusCode::BadTcpMessageTooLarge,
        StatusCode::BadOutOfMemory,
    ]
    .contains(&status)
}

pub(crate) fn other_answer() -> UaError {
    UaError::malformed("it does not belong to the request")
}

pub(crate) fn no_rsa_key() -> UaError {
    UaError::malformed("it has no certificate with an RSA key")
}

/// A [`Wire`] reports the end of its connection itself, so an error of the library concerns only one request.
fn failure(error: &Error) -> RequestError {
    match error.status() {
        // The library reports this for a request that it has dropped, because it cannot decode the answer.
        StatusCode::BadConnectionClosed => RequestError::Status(StatusCode::BadDecodingError),
        status => RequestError::Status(status),
    }
}

async fn connect(url: &ServerUrl, limit: Duration) -> Result<FencedStream, UaError> {
    let connecting = async {
        let stream = timeout(limit, TcpStream::connect((url.host.as_str(), url.port))).await??;
        stream.set_nodelay(true)?;
        Ok(FencedStream::new(stream))
    };
    connecting.await.map_err(|cause: std::io::Error| UaError::NoConnection(cause.to_string()))
}

fn secure_channel(endpoint: EndpointDescription) -> AsyncSecureChannel {
    let bytes_max = MESSAGE_BYTES_MAX as usize;
    // Some servers send more than was agreed. The decoder accepts whatever fits into the chunks.
    let decoded_bytes_max = CHUNKS_MAX * CHUNK_BYTES;
    let decoding = DecodingOptions {
        max_message_size: decoded_bytes_max,
        max_chunk_count: CHUNKS_MAX,
        max_string_length: decoded_bytes_max,
        max_byte_string_length: decoded_bytes_max,
        max_array_length: bytes_max,
        ..DecodingOptions::default()
    };
    let transport = TransportConfiguration {
        send_buffer_size: CHUNK_BYTES,
        recv_buffer_size: CHUNK_BYTES,
        max_message_size: bytes_max,
        max_chunk_count: CHUNKS_MAX,
    };
    let empty_store = CertificateStore::new(Path::new("/dev/null"));
    let ignores_clock_skew = true;
    AsyncSecureChannel::new(
        Arc::new(RwLock::new(empty_store)),
        endpoint.into(),
        SessionRetryPolicy::never(),
        ignores_clock_skew,
        Arc::default(),
        transport,
        LIFETIME_MS,
        Arc::new(RwLock::new(ContextOwned::new_default(NamespaceMap::new(), decoding))),
    )
}

impl Connector for Handover<'_> {
    type Transport = TolerantTransport;

    async fn connect(
        &self,
        state: Arc<SecureChannelState>,
        requests: RequestRecv,
        limits: TransportConfiguration,
    ) -> Result<TolerantTransport, Error> {
        if let Some(identity) = self.identity {
            let mut channel = state.secure_channel().write();
            channel.set_cert(Some(identity.x509.clone()));
            channel.set_private_key(Some(identity.key.clone()));
        }
        self.state.get_or_init(|| Arc::clone(&state));
        let stream = self.stream.lock().take().expect("the library connects once");
        let (reader, writer) = tokio::io::split(stream);
        let frames = CheckedFrames::new(reader, self.keys.clone(), Arc::clone(&self.objection));
        let opened = TolerantTransport::open(self.url.to_string(), frames, writer, state, requests, &limits).await;
        opened.map_err(|status| Error::new(status, "the server has not accepted the connection"))
    }

    fn default_endpoint(&self) -> EndpointDescription {
        self.url.as_str().into()
    }
}
