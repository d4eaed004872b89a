//! Sample alarms and a local webhook, for the notifier's tests.

use std::sync::{Arc, Mutex};

use kvarter_languages::test_harness::languages;
use kvarter_testing::FrozenTime;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::config::Config;
use super::notice::{Change, Event, Notice};
use crate::record::{Alarm, Severity};

pub(super) fn config(text: &str) -> Config {
    kvarter_testing::use_ring();
    Config::parse(text, languages()).unwrap()
}

pub(super) fn alarm(name: &str) -> Alarm {
    Alarm { raised_s: 5, ..Alarm::local(name, Severity::High, "quay/pump", "is blocked".to_owned()) }
}

pub(super) fn raised(alarms: impl IntoIterator<Item = Alarm>) -> Notice {
    Notice::new(alarms.into_iter().map(|alarm| Change { event: Event::Raised, alarm }).collect())
}

/// Paused time stands still while it runs, so no request times out.
pub(super) struct HttpServer {
    pub(super) url: String,
    bodies: Arc<Mutex<Vec<Value>>>,
    _task: JoinSet<()>,
    _frozen: FrozenTime,
}

impl HttpServer {
    /// Answers with `statuses`, which may be followed by headers, and then always with 200.
    pub(super) async fn start(statuses: &[&str]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let statuses: Vec<_> = statuses.iter().map(ToString::to_string).collect();
        let bodies = Arc::new(Mutex::new(Vec::new()));
        let received = Arc::clone(&bodies);
        let mut task = JoinSet::new();
        task.spawn(async move {
            for status in statuses.into_iter().chain(std::iter::repeat("200 OK".to_owned())) {
                let mut stream = BufReader::new(listener.accept().await.unwrap().0);
                let body = read_body(&mut stream).await;
                received.lock().unwrap().push(body);
                let response = format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        });
        Self { url, bodies, _task: task, _frozen: FrozenTime::begin() }
    }

    pub(super) fn bodies(&self) -> Vec<Value> {
        self.bodies.lock().unwrap().clone()
    }
}

async fn read_body(stream: &mut BufReader<TcpStream>) -> Value {
    let mut head = String::new();
    while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
    let mut body = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut body).await.unwrap();
    serde_json::from_slice(&body).unwrap()
}
