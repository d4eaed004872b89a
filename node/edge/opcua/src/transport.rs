//! Moves the messages of one connection between the library and the socket.
//!
//! The library's own transport closes the connection when it cannot decode an answer, for example because one text is not
//! UTF-8. It also shifts each time in an answer by the error of the server's clock. This transport does neither.
use std::sync::Arc;

use futures::StreamExt as _;
use kvarter_kit::part::FencedStream;
use opcua::client::transport::{
    RequestRecv, SecureChannelState, Transport, TransportConfiguration, TransportPollResult, TransportState,
};
use opcua::core::RequestMessage;
use opcua::core::comms::buffer::SendBuffer;
use opcua::core::comms::tcp_codec::{Message, TcpCodec};
use opcua::core::comms::tcp_types::{HelloMessage, MIN_CHUNK_SIZE};
use opcua::types::{SimpleBinaryEncodable as _, StatusCode};
use tokio::io::{AsyncWriteExt as _, ReadHalf, WriteHalf};
use tokio_util::codec::FramedRead;

use crate::frames::CheckedFrames;

/// The status codes with which the library's decoder gives up.
const UNDECODABLE: [StatusCode; 2] = [StatusCode::BadDecodingError, StatusCode::BadEncodingLimitsExceeded];

type Frames = CheckedFrames<ReadHalf<FencedStream>>;

pub(crate) struct TolerantTransport {
    url: String,
    state: TransportState,
    reader: FramedRead<Frames, TcpCodec>,
    writer: WriteHalf<FencedStream>,
    unsent: SendBuffer,
    /// The request that closes the channel is in `unsent`.
    is_closing: bool,
    end: Option<StatusCode>,
}

impl TolerantTransport {
    /// Agrees with the server on the sizes of messages (OPC 10000-6, 7.1.3).
    pub(crate) async fn open(
        url: String,
        frames: Frames,
        mut writer: WriteHalf<FencedStream>,
        channel: Arc<SecureChannelState>,
        requests: RequestRecv,
        limits: &TransportConfiguration,
    ) -> Result<Self, StatusCode> {
        let &TransportConfiguration { send_buffer_size, recv_buffer_size, max_message_size, max_chunk_count } = limits;
        let mut reader = FramedRead::new(frames, TcpCodec::new(channel.secure_channel().read().decoding_options()));
        let hello = HelloMessage::new(&url, send_buffer_size, recv_buffer_size, max_message_size, max_chunk_count);
        writer.write_all(&hello.encode_to_vec()).await.map_err(|_broken| StatusCode::BadCommunicationError)?;
        let agreed = match reader.next().await {
            Some(Ok(Message::Acknowledge(agreed))) => agreed,
            Some(Ok(Message::Error(refusal))) => return Err(refusal.error),
            _ => return Err(StatusCode::BadConnectionClosed),
        };
        let chunk_bytes = agreed.receive_buffer_size as usize;
        if chunk_bytes < MIN_CHUNK_SIZE {
            return Err(StatusCode::BadTcpInternalError);
        }
        let has_legacy_numbers = channel.secure_channel().read().security_policy().legacy_sequence_numbers();
        let mut unsent = SendBuffer::new(send_buffer_size, max_message_size, max_chunk_count, has_legacy_numbers);
        unsent.revise(chunk_bytes, agreed.max_message_size as usize, agreed.max_chunk_count as usize);
        let state = TransportState::new(channel, requests, max_chunk_count, recv_buffer_size);
        Ok(Self { url, state, reader, writer, unsent, is_closing: false, end: None })
    }

    /// Receives a frame, sends some bytes, or accepts a request. It is cancel safe, and fails when the connection ends.
    async fn step(&mut self) -> Result<(), StatusCode> {
        if self.unsent.should_encode_chunks() {
            self.unsent.encode_next_chunk(&self.state.channel_state.secure_channel().read())?;
        }
        let frame = if self.unsent.can_read() {
            tokio::select! {
                frame = self.reader.next() => frame,
                sent = self.unsent.read_into_async(&mut self.writer) => {
                    return sent.map_err(|_broken| StatusCode::BadCommunicationError);
                }
            }
        } else if self.is_closing {
            return Err(StatusCode::Good);
        } else {
            tokio::select! {
                frame = self.reader.next() => frame,
                request = self.state.wait_for_outgoing_message(&mut self.unsent) => {
                    let (request, id) = request.ok_or(StatusCode::Good)?;
                    return self.accept(request, id);
                }
            }
        };
        let frame = frame.ok_or(StatusCode::BadCommunicationError)?;
        self.receive(frame.map_err(|_broken| StatusCode::BadConnectionClosed)?)
    }

    fn accept(&mut self, request: RequestMessage, id: u32) -> Result<(), StatusCode> {
        self.is_closing = matches!(request, RequestMessage::CloseSecureChannel(_));
        let written = self.unsent.write(id, request, &self.state.channel_state.secure_channel().read());
        match written {
            Ok(_) => {}
            Err(error) if error.full_context().is_some() => self.state.message_send_failed(id, error),
            Err(error) => return Err(error.status()),
        }
        Ok(())
    }

    /// If an authentic answer cannot be decoded, the library drops its request, and the connection stays open.
    fn receive(&mut self, frame: Message) -> Result<(), StatusCode> {
        let answer = match &frame {
            Message::Chunk(chunk) if chunk.data.starts_with(b"MSG") => chunk.data.clone(),
            _ => return self.state.handle_incoming_message(frame).map_err(|error| error.status()),
        };
        // The library still needs the clock's error for the headers of requests, and to renew the channel.
        let context = self.state.channel_state.secure_channel().read().context_arc();
        let clock_error = std::mem::take(&mut context.write().options_mut().client_offset);
        let handled = self.state.handle_incoming_message(frame).map_err(|error| error.status());
        context.write().options_mut().client_offset = clock_error;

        let Err(status) = handled else { return Ok(()) };
        let channel = self.state.channel_state.secure_channel().read();
        let is_authentic = channel.verify_and_remove_security(answer).is_ok_and(|it| it.chunk_info(&channel).is_ok());
        if is_authentic && UNDECODABLE.contains(&status) { Ok(()) } else { Err(status) }
    }
}

impl Transport for TolerantTransport {
    /// Returns `Closed` once the connection has ended, and otherwise always `IncomingMessage`, even after sending. The
    /// callers only check for `Closed`.
    async fn poll(&mut self) -> TransportPollResult {
        if self.end.is_none() {
            self.end = self.step().await.err();
        }
        self.end.map_or(TransportPollResult::IncomingMessage, TransportPollResult::Closed)
    }

    fn connected_url(&self) -> &str {
        &self.url
    }
}
