//! Hands a socket of ours to the SMTP library, whose own TLS cannot accept a server's self-signed certificate.
//!
//! The library never gives a socket back, and has no way to begin TLS with another verifier. So the socket is shared.
//! After STARTTLS, the library's first connection is dropped, TLS begins on the same socket, and a second connection
//! takes over.

use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::{fmt, io};

use kvarter_outbound::Socket;
use lettre::transport::smtp::client::AsyncTokioStream;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

/// The library begins each connection by reading a greeting, but a server sends none after STARTTLS.
const GREETING: &[u8] = b"220 encrypted\r\n";

/// A handle to a socket. Its clones use that socket one after the other.
#[derive(Clone)]
pub(super) struct SmtpSocket(Arc<Mutex<Box<dyn Socket>>>);

impl SmtpSocket {
    pub(super) fn new(socket: Box<dyn Socket>) -> Self {
        Self(Arc::new(Mutex::new(socket)))
    }

    /// Like [`SmtpSocket::new`], but a greeting is read before the server's first bytes.
    pub(super) fn after_starttls(socket: Box<dyn Socket>) -> Self {
        let (reader, writer) = tokio::io::split(socket);
        Self::new(Box::new(tokio::io::join(AsyncReadExt::chain(GREETING, reader), writer)))
    }

    fn lock(&self) -> MutexGuard<'_, Box<dyn Socket>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsyncRead for SmtpSocket {
    fn poll_read(self: Pin<&mut Self>, ctx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_read(ctx, buffer)
    }
}

impl AsyncWrite for SmtpSocket {
    fn poll_write(self: Pin<&mut Self>, ctx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.lock()).poll_write(ctx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_flush(ctx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_shutdown(ctx)
    }
}

impl AsyncTokioStream for SmtpSocket {
    /// The server's address is not known behind a proxy, and sending does not need it.
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl fmt::Debug for SmtpSocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SmtpSocket")
    }
}
