//! Polls of mock APIs on this machine, each with a habit that real APIs have.

mod failures;
mod gbfs;
mod paging;
mod rows;

use std::sync::{Arc, Mutex};

use clap::{Args as _, Command, FromArgMatches as _};
use kvarter_api::v1::ValueType;
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::page::PAGE_BYTES_MAX;
use super::*;
use crate::observation::Observation;
use crate::test_harness::attribute;

const SECRET: &str = "s3cret";
const NOON: &str = "2026-12-25T12:00:00Z";
const MAPPING: &str = "each: /rows\ntime_zone: Europe/Copenhagen\n";

struct Mock {
    origin: String,
    /// Each request's head and body.
    requests: Arc<Mutex<Vec<String>>>,
    dir: TempDir,
    _serving: JoinSet<()>,
}

impl Mock {
    /// `answer` gets a request and the number of earlier ones, and returns the status with any headers, and the body.
    async fn start(answer: impl Fn(&str, usize) -> (String, String) + Send + 'static) -> Self {
        kvarter_testing::use_ring();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let shared = Arc::clone(&requests);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            for index in 0..usize::MAX {
                let mut socket = BufReader::new(listener.accept().await.unwrap().0);
                let request = read_request(&mut socket).await;
                let (head, body) = answer(&request, index);
                shared.lock().unwrap().push(request);
                let length = body.len();
                let reply = format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
                // The connector does not read all of an oversized answer.
                drop(socket.write_all(reply.as_bytes()).await);
            }
        });
        let dir = tempfile::tempdir().unwrap();
        let header = format!("X-Api-Key: {SECRET}");
        for (name, content) in [("mapping", MAPPING), ("header", header.as_str()), ("secret", SECRET)] {
            std::fs::write(dir.path().join(name), content).unwrap();
        }
        Self { origin, requests, dir, _serving: serving }
    }

    /// In `options`, `API` stands for the mock's origin and `DIR` for the directory of its files.
    fn connector(&self, options: &str) -> Poll {
        let words = options.split(' ').map(|word| word.replace("API", &self.origin));
        let words = words.map(|word| word.replace("DIR", self.dir.path().to_str().unwrap()));
        let command = PollArguments::augment_args(Command::new("poll").no_binary_name(true));
        let arguments = PollArguments::from_arg_matches(&command.try_get_matches_from(words).unwrap());
        arguments.unwrap().connector(false).unwrap()
    }

    /// Polls once at the time `now`, with the mock's mapping.
    async fn poll(&self, options: &str, now: &str) -> Result<Vec<Row>, Failure> {
        Ok(Box::pin(self.pages(options, now)).await?.rows)
    }

    async fn pages(&self, options: &str, now: &str) -> Result<Pages, Failure> {
        let poll = self.connector(&format!("--mapping DIR/mapping {options}"));
        let mut memory = Memory { checked_at: Some(Instant::now()), ..Memory::default() };
        Box::pin(poll.fetch(window(&poll, now), None, &mut memory)).await
    }

    fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }

    fn paths(&self) -> Vec<String> {
        self.requests().iter().map(|request| path(request).to_owned()).collect()
    }
}

async fn read_request(socket: &mut BufReader<TcpStream>) -> String {
    let mut request = String::new();
    while socket.read_line(&mut request).await.unwrap() > "\r\n".len() {}
    let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    socket.take(length.unwrap_or(0)).read_to_string(&mut request).await.unwrap();
    request
}

fn path(request: &str) -> &str {
    request.split(' ').nth(1).unwrap()
}

fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

/// The window of a poll that has no backlog.
fn window(poll: &Poll, now: &str) -> Window {
    Progress::new(poll.limits, Some(time(now)), time(now)).next(time(now))
}

fn ok(body: &Json) -> (String, String) {
    ("200 OK".to_owned(), body.to_string())
}

fn status(head: &str) -> (String, String) {
    (head.to_owned(), String::new())
}

/// An answer with one row without a time for each of these devices.
fn devices(ids: &[&str]) -> Json {
    json!({ "rows": Vec::from_iter(ids.iter().map(|id| json!({ "id": id, "level": 1 }))) })
}

/// An answer with these times and levels of one device.
fn series(rows: &[(&str, usize)]) -> Json {
    json!({ "rows": Vec::from_iter(rows.iter().map(|(time, level)| json!({ "id": "a", "time": time, "level": level }))) })
}

fn ids(rows: &[Row]) -> Vec<&str> {
    rows.iter().map(|row| row.as_ref().unwrap().address.id.as_str()).collect()
}

fn value(row: &Observation, name: &str) -> Json {
    row.fields.iter().find(|field| field.name == name).unwrap().value.clone().unwrap()
}

/// Each row's time of day in UTC, and its level.
fn levels(rows: &[Row]) -> Vec<String> {
    rows.iter().flatten().map(|row| format!("{} {}", row.time.unwrap().strftime("%R"), value(row, "level"))).collect()
}
