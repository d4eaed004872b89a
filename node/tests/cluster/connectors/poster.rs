//! The peer of the HTTP connector: a client that posts plain JSON, or upserts entities of NGSI-LD.
use std::cell::Cell;
use std::path::{Path, PathBuf};

use kvarter_testing::eventually;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Notify;

use super::peer::{CONNECTOR_LOG, Flaw, Peer, Traffic, Uplink, read_log};

const TOKEN: &str = "0123456789abcdef";

pub(super) struct Poster {
    dir: PathBuf,
    is_ngsi_ld: bool,
    traffic: Cell<Traffic>,
    /// Ends the requests that are open.
    stopped: Notify,
}

impl Poster {
    pub(super) fn json(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        std::fs::write(dir.join("tokens"), TOKEN).unwrap();
        Self { dir: dir.to_owned(), is_ngsi_ld: false, traffic: Cell::default(), stopped: Notify::new() }
    }

    pub(super) fn ngsi_ld(dir: &Path) -> Self {
        Self { is_ngsi_ld: true, ..Self::json(dir) }
    }

    /// Each start of the connector has another port.
    fn address(&self) -> Option<String> {
        let log = read_log(&self.dir.join(CONNECTOR_LOG));
        Some(log.rsplit_once("listening on http://")?.1.split_once('\n')?.0.to_owned())
    }

    /// The path and the body.
    fn request(&self, uplink: &Uplink) -> (String, String) {
        let mut message = uplink.fields.clone();
        if !self.is_ngsi_ld {
            message["time"] = uplink.time.as_str().into();
            return (format!("/devices/{}", uplink.lamp), uplink.encode(&message));
        }
        for attribute in message.as_object_mut().unwrap().values_mut() {
            *attribute = json!({ "type": "Property", "value": attribute, "observedAt": uplink.time });
        }
        message["id"] = format!("urn:ngsi-ld:Streetlight:{}", uplink.lamp).into();
        message["type"] = "Streetlight".into();
        ("/ngsi-ld/v1/entityOperations/upsert".to_owned(), uplink.encode(&Json::Array(vec![message])))
    }

    /// The status; `None` without an answer. Like curl, it asks before it sends a body that may be refused unread.
    async fn post(&self, uplink: &Uplink) -> Option<u16> {
        let (path, body) = self.request(uplink);
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: connector\r\nAuthorization: Bearer {TOKEN}\r\n\
            Expect: 100-continue\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        let mut stream = BufReader::new(TcpStream::connect(self.address()?).await.ok()?);
        let mut status = exchange(&mut stream, &head).await?;
        self.traffic.update(|traffic| Traffic { delivered: traffic.delivered + 1, ..traffic });
        if status == 100 {
            status = exchange(&mut stream, &body).await?;
        }
        if status != 503 {
            self.traffic.update(|traffic| Traffic { confirmed: traffic.confirmed + 1, ..traffic });
        }
        Some(status)
    }
}

/// Writes `text`, and reads the next status.
async fn exchange(stream: &mut BufReader<TcpStream>, text: &str) -> Option<u16> {
    stream.write_all(text.as_bytes()).await.ok()?;
    let mut head = String::new();
    while stream.read_line(&mut head).await.ok()? > "\r\n".len() {}
    head.split(' ').nth(1)?.parse().ok()
}

#[tonic::async_trait(?Send)]
impl Peer for Poster {
    fn arguments(&self) -> Vec<String> {
        // An entity's type gives its kind.
        let kind = if self.is_ngsi_ld { "" } else { "--kind luminaire" };
        let arguments = format!("http --listen 127.0.0.1:0 --token-file {}/tokens {kind}", self.dir.display());
        arguments.split_whitespace().map(str::to_owned).collect()
    }

    fn is_ready(&self) -> bool {
        self.address().is_some()
    }

    async fn send(&self, number: u32) -> bool {
        let uplink = Uplink::numbered(&self.dir, number);
        tokio::select! {
            () = self.stopped.notified() => false,
            status = self.post(&uplink) => {
                assert!(matches!(status, None | Some(201 | 204 | 503)), "{status:?} for {:?}", self.request(&uplink));
                matches!(status, Some(201 | 204))
            }
        }
    }

    fn device_name(&self, id: &str) -> String {
        if self.is_ngsi_ld { format!("urn-ngsi-ld-streetlight-{id}") } else { id.to_owned() }
    }

    async fn send_from(&self, id: &str, value: u8) {
        let uplink = Uplink::measured(id, value);
        let is_answered = async || self.post(&uplink).await.is_some_and(|status| status != 503);
        eventually(format!("a message of {id} is answered"), is_answered).await;
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let expected = match flaw {
            Flaw::Oversized => 413,
            Flaw::WrongType | Flaw::UnknownFields if self.is_ngsi_ld => 207,
            _ => 400,
        };
        let (uplink, reason) = Uplink::bad(&self.dir, flaw);
        assert_eq!(self.post(&uplink).await, Some(expected), "{flaw:?}");
        reason
    }

    fn traffic(&self) -> Option<Traffic> {
        Some(self.traffic.get())
    }

    async fn stop(&self) {
        self.stopped.notify_waiters();
    }
}
