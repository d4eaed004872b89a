//! Accepts and serves HTTP/1.1 connections, with or without TLS. The caller limits their number.

use std::error::Error;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use futures::FutureExt as _;
use http::{Request, Response};
use hyper::body::{Body, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use crate::tls::Socket;

/// Time for a TLS handshake, and for the head of the next request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// After a connection could not be accepted, for example for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The limit of a request's head at ports that programs call. Browsers need more, for their cookies.
pub const HEAD_BYTES_MAX: usize = 32 << 10;

/// The next connection, and the address of its peer.
pub async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(_) => sleep(ACCEPT_PAUSE).await,
        }
    }
}

/// Answers the requests of one connection. After `stop`, it finishes the current one.
///
/// `head_bytes_max` limits the connection's buffer. A request with a longer head gets status 431.
pub async fn serve<B, A>(
    tcp: TcpStream,
    tls: Option<TlsAcceptor>,
    head_bytes_max: usize,
    stop: impl Future,
    answer: impl Fn(Request<Incoming>) -> A,
) where
    A: Future<Output = Response<B>>,
    B: Body<Error: Error + Send + Sync> + 'static,
{
    let socket: Box<dyn Socket> = match tls {
        Some(tls) => match timeout(IDLE_TIMEOUT, tls.accept(tcp)).await {
            Ok(Ok(secured)) => Box::new(secured),
            _ => return,
        },
        None => Box::new(tcp),
    };
    let service = service_fn(|request| answer(request).map(Ok::<_, !>));
    let mut http = http1::Builder::new();
    // With `writev`, a body is not copied, and is dropped once it is sent.
    http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT).max_buf_size(head_bytes_max).writev(true);
    let mut connection = pin!(http.serve_connection(TokioIo::new(socket), service));
    tokio::select! {
        _ended = connection.as_mut() => return,
        _ = stop => {}
    }
    connection.as_mut().graceful_shutdown();
    drop(connection.await);
}
