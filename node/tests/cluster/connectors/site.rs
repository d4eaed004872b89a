//! A local web server for the connectors that poll.
use std::net::SocketAddr;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::test_harness::TIMEOUT;

pub(super) struct Site {
    pub(super) address: SocketAddr,
    server: watch::Sender<Server>,
    _serving: JoinSet<()>,
}

#[derive(Default)]
struct Server {
    answer: Vec<u8>,
    /// It breaks each connection in the middle of the answer.
    is_stopped: bool,
    /// The last answer that it has written completely.
    fetched: Vec<u8>,
    broken_calls: usize,
}

impl Site {
    /// It answers the requests that contain `dataset`.
    pub(super) async fn new(dataset: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = watch::Sender::default();
        let shared = server.clone();
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                // The connector may be killed in a call, and does not read all of an oversized answer.
                drop(serve(stream, dataset, &shared).await);
            }
        });
        Self { address, server, _serving: serving }
    }

    /// Sets the answer, and returns whether that has been fetched.
    pub(super) fn offer(&self, answer: impl Into<Vec<u8>>) -> bool {
        self.server.send_modify(|server| server.answer = answer.into());
        let server = self.server.borrow();
        server.fetched == server.answer
    }

    /// Returns when a call has suffered from it.
    pub(super) async fn stop(&self) {
        self.server.send_modify(|server| {
            server.is_stopped = true;
            server.broken_calls = 0;
        });
        let mut server = self.server.subscribe();
        timeout(TIMEOUT, server.wait_for(|server| server.broken_calls > 0)).await.expect("it is called").unwrap();
    }

    pub(super) fn start(&self) {
        self.server.send_modify(|server| server.is_stopped = false);
    }
}

async fn serve(stream: TcpStream, dataset: &str, server: &watch::Sender<Server>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut request = String::new();
    while stream.read_line(&mut request).await? > "\r\n".len() {}
    if !request.contains(dataset) {
        return stream.write_all(b"HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n").await;
    }
    let answer = server.borrow().answer.clone();
    let head = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n", answer.len());
    stream.write_all(head.as_bytes()).await?;
    if server.borrow().is_stopped {
        server.send_modify(|server| server.broken_calls += 1);
        return stream.write_all(&answer[..answer.len() / 2]).await;
    }
    stream.write_all(&answer).await?;
    server.send_modify(|server| server.fetched = answer);
    Ok(())
}
