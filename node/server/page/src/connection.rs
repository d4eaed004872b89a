//! One connection of a browser, by HTTP/1 or HTTP/2, and when it is closed.
//!
//! A connection is idle while no request is being answered. A stream counts as a request however quiet it is.

use std::pin::pin;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use http::Request;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use kvarter_login::BROWSER_HEAD_BYTES_MAX;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;

/// An idle connection is closed after this time.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// The time for sending what is still buffered of the last response.
const CLOSE_WAIT: Duration = Duration::from_secs(60);
/// HTTP/2 pings find browsers that vanished during a stream. Their answer may take as long as the interval.
const PING_INTERVAL: Duration = Duration::from_secs(20);

/// Answers requests until the browser closes the connection, or it has been idle for too long.
pub(crate) async fn serve<IO, F>(connection: IO, answer: impl Fn(Request<Body>) -> F)
where
    IO: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    F: Future<Output = Response> + Send + 'static,
{
    let (requests_tx, requests_rx) = watch::channel(0);
    let service = service_fn(move |request: Request<Incoming>| {
        let open = OpenRequest::new(requests_tx.clone());
        let response = answer(request.map(Body::new));
        async move { Ok::<_, !>(response.await.map(|body| open.until_end_of(body))) }
    });
    let mut http = auto::Builder::new(TokioExecutor::new());
    http.http2().timer(TokioTimer::new()).keep_alive_interval(PING_INTERVAL).keep_alive_timeout(PING_INTERVAL);
    // The default for HTTP/2 is too small for the cookies of other sites. That for HTTP/1 is large enough.
    http.http2().max_header_list_size(u32::try_from(BROWSER_HEAD_BYTES_MAX).expect("it is far below 4 GiB"));
    let mut serving = pin!(http.serve_connection(TokioIo::new(connection), service));
    let ended = tokio::select! {
        ended = &mut serving => ended,
        () = idle(requests_rx.clone()) => {
            // Without any request there is nothing to send, and a graceful shutdown would wait for the rest of one.
            if matches!(requests_rx.has_changed(), Ok(false)) {
                return;
            }
            serving.as_mut().graceful_shutdown();
            timeout(CLOSE_WAIT, serving).await.unwrap_or_else(|elapsed| Err(elapsed.into()))
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a browser's connection ended early");
    }
}

/// Returns when no request has been open for [`IDLE_MAX`].
async fn idle(mut requests: watch::Receiver<usize>) {
    while requests.wait_for(|open| *open == 0).await.is_ok() {
        if !matches!(timeout(IDLE_MAX, requests.changed()).await, Ok(Ok(()))) {
            return;
        }
    }
}

/// Counts as an open request of its connection until it is dropped.
struct OpenRequest(watch::Sender<usize>);

impl OpenRequest {
    fn new(requests: watch::Sender<usize>) -> Self {
        requests.send_modify(|open| *open += 1);
        Self(requests)
    }

    fn until_end_of(self, body: Body) -> Body {
        // The body owns the closure. `map_frame` would lose the body's length.
        Body::new(body.map_err(move |error| {
            let _open = &self;
            error
        }))
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        self.0.send_modify(|open| *open -= 1);
    }
}

#[cfg(test)]
mod tests {
    use futures::stream;
    use hyper::client::conn::http2;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
    use tokio::time::{Instant, sleep};

    use super::*;

    const QUIET: Duration = Duration::from_secs(600);

    /// `/quiet` is a stream whose only message comes after [`QUIET`].
    async fn answer(request: Request<Body>) -> Response {
        let late = stream::once(async {
            sleep(QUIET).await;
            Ok::<_, !>("late")
        });
        Response::new(if request.uri().path() == "/quiet" { Body::from_stream(late) } else { Body::from("now") })
    }

    /// Seconds until the server ends the connection of `browser`.
    async fn open_for_s(browser: impl AsyncFnOnce(DuplexStream)) -> u64 {
        let (client, server) = duplex(1 << 16);
        let began = Instant::now();
        let both = async { tokio::join!(serve(server, answer), browser(client)) };
        timeout(QUIET * 2, both).await.expect("the connection is closed");
        began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_browser_that_falls_silent_is_disconnected() {
        let cases: [(&[u8], u64); 6] = [
            (b"", 60),
            (b"PRI * HT", 60),
            (b"GET / HTTP/1.1\r\nhost: a\r\n\r\n", 60),
            (b"GET / HTTP/1.1\r\nho", 60),
            (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", 60),
            (b"GET /quiet HTTP/1.1\r\nhost: a\r\n\r\n", 660),
        ];
        for (sent, open_max_s) in cases {
            let open_s = open_for_s(async |mut client| {
                client.write_all(sent).await.unwrap();
                let mut received = Vec::new();
                client.read_to_end(&mut received).await.unwrap();
                assert_eq!(String::from_utf8_lossy(&received).contains("late"), sent.starts_with(b"GET /quiet"));
            });
            let open_s = open_s.await;
            assert!((40..=open_max_s).contains(&open_s), "{open_s} s after {}", sent.escape_ascii());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn http2_accepts_many_large_cookies() {
        open_for_s(async |client| {
            let (mut sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(client)).await.unwrap();
            let call = async {
                let mut request = Request::get("http://a/");
                for index in 0..30 {
                    request = request.header("cookie", format!("other-{index}={}", "a".repeat(4_000)));
                }
                sender.send_request(request.body(Body::empty()).unwrap()).await.unwrap().status()
            };
            let (_closed, status) = tokio::join!(connection, call);
            assert_eq!(status, http::StatusCode::OK);
        })
        .await;
    }

    #[tokio::test(start_paused = true)]
    async fn http2_keeps_a_quiet_stream_and_closes_when_idle_although_pings_are_answered() {
        let open_s = open_for_s(async |client| {
            let (mut sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(client)).await.unwrap();
            let call = async {
                let request = Request::get("http://a/quiet").body(Body::empty()).unwrap();
                sender.send_request(request).await.unwrap().collect().await.unwrap().to_bytes()
            };
            let (_closed, received) = tokio::join!(connection, call);
            assert_eq!(received, "late");
        });
        assert_eq!(open_s.await, (QUIET + IDLE_MAX).as_secs());
    }
}
