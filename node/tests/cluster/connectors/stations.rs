//! The peer of the OCPP connector: stations that connect for each message, and deliver it inside a whole transaction.
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::path::{Path, PathBuf};

use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::Role;

use super::chargers::Chargers;
use super::peer::{CONNECTOR_LOG, Flaw, Peer, Traffic, Uplink, read_log};
use super::plants::Plants;

type WebSocket = WebSocketStream<BufReader<TcpStream>>;

pub(super) struct Stations {
    dir: PathBuf,
    subprotocol: &'static str,
    traffic: Cell<Traffic>,
    /// By their calls.
    results: RefCell<HashMap<String, Json>>,
    /// Ends the connections that are open.
    stopped: Notify,
    chargers: Chargers,
}

/// Each start of the connector has another port.
fn address(dir: &Path) -> Option<String> {
    let log = read_log(&dir.join(CONNECTOR_LOG));
    Some(log.rsplit_once("listening on ws://")?.1.split_once('/')?.0.to_owned())
}

/// `dir` is that of the case.
pub(super) async fn connect(dir: &Path, subprotocol: &str, station: &str) -> Option<WebSocket> {
    let request = format!(
        "GET /ocpp/{station} HTTP/1.1\r\nHost: connector\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
        Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: {subprotocol}\r\n\r\n"
    );
    let mut stream = BufReader::new(TcpStream::connect(address(dir)?).await.ok()?);
    stream.write_all(request.as_bytes()).await.ok()?;
    while stream.read_line(&mut String::new()).await.ok()? > "\r\n".len() {}
    Some(WebSocket::from_raw_socket(stream, Role::Client, None).await)
}

impl Stations {
    pub(super) fn new(dir: &Path, subprotocol: &'static str) -> Self {
        std::fs::create_dir(dir).unwrap();
        Self {
            dir: dir.to_owned(),
            subprotocol,
            traffic: Cell::default(),
            results: RefCell::default(),
            stopped: Notify::new(),
            chargers: Chargers::new(dir, subprotocol),
        }
    }

    /// The result or error. Calls of the connector get no answer.
    async fn exchange(&self, socket: &mut WebSocket, frame: String) -> Option<Json> {
        socket.send(Message::text(frame)).await.ok()?;
        self.traffic.update(|traffic| Traffic { delivered: traffic.delivered + 1, ..traffic });
        loop {
            let frame: Json = serde_json::from_slice(&socket.next().await?.ok()?.into_data()).ok()?;
            if frame[0] != 2 {
                self.traffic.update(|traffic| Traffic { confirmed: traffic.confirmed + 1, ..traffic });
                return Some(frame);
            }
        }
    }

    /// Its meter rises by 1 kWh. After a failure, it goes on with the first call that has no result.
    async fn transact(&self, number: u32) -> Option<()> {
        let time = Uplink::numbered(&self.dir, number).time;
        let mut socket = connect(&self.dir, self.subprotocol, &format!("{}-{number}", self.subprotocol)).await?;
        let mut call = async |action: &str, mut payload: Json| {
            payload["timestamp"] = time.as_str().into();
            let frame = json!([2, number.to_string(), action, payload]).to_string();
            if let Some(result) = self.results.borrow().get(&frame) {
                return Some(result.clone());
            }
            let reply = self.exchange(&mut socket, frame.clone()).await?;
            assert_eq!(reply[0], 3, "{reply}");
            self.results.borrow_mut().insert(frame, reply[2].clone());
            Some(reply[2].clone())
        };
        let meter = |value: Json| json!([{ "timestamp": time, "sampledValue": [value] }]);
        let charge = meter(json!({ "measurand": "SoC", "value": number }));
        if self.subprotocol == "ocpp1.6" {
            let started = call("StartTransaction", json!({ "connectorId": 1, "idTag": "A", "meterStart": 0 })).await?;
            call("MeterValues", json!({ "connectorId": 1, "meterValue": charge })).await?;
            call("StopTransaction", json!({ "transactionId": started["transactionId"], "meterStop": 1_000 })).await?;
            return Some(());
        }
        let [first, last] = [0, 1_000].map(|wh| meter(json!({ "value": wh })));
        for (stage, values) in [("Started", first), ("Updated", charge), ("Ended", last)] {
            let mut event = json!({ "eventType": stage, "evse": { "id": 1 }, "meterValue": values });
            event["transactionInfo"] = json!({ "transactionId": "t" });
            call("TransactionEvent", event).await?;
        }
        Some(())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Stations {
    fn arguments(&self) -> Vec<String> {
        ["ocpp", "--listen", "127.0.0.1:0", "--any-token"].map(str::to_owned).into()
    }

    fn is_ready(&self) -> bool {
        address(&self.dir).is_some()
    }

    async fn send(&self, number: u32) -> bool {
        tokio::select! {
            () = self.stopped.notified() => false,
            ended = self.transact(number) => ended.is_some(),
        }
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (uplink, reason) = Uplink::bad(&self.dir, flaw);
        let much = json!({ "connectorId": 1, "meterValue": [{ "sampledValue": [{ "value": "much" }] }] });
        let (payload, reason) = match flaw {
            Flaw::WrongType => (&much, "`much` is not a number"),
            Flaw::UnknownFields => (&uplink.fields, "it lacks `connectorId`"),
            Flaw::NotJson | Flaw::Oversized => (&uplink.fields, reason),
        };
        let mut socket = connect(&self.dir, self.subprotocol, &uplink.lamp).await.unwrap();
        let reply = self.exchange(&mut socket, uplink.encode(&json!([2, "1", "MeterValues", payload]))).await;
        assert_eq!(reply.is_none(), matches!(flaw, Flaw::Oversized), "{flaw:?}");
        reason
    }

    fn traffic(&self) -> Option<Traffic> {
        Some(self.traffic.get())
    }

    async fn stop(&self) {
        self.stopped.notify_waiters();
        self.chargers.are_online.send_replace(false);
    }

    async fn start(&self) {
        self.chargers.are_online.send_replace(true);
    }

    fn flow_length(&self) -> u32 {
        15
    }

    fn attribute(&self) -> &'static str {
        "stateOfCharge"
    }

    fn plants(&self) -> Option<&dyn Plants> {
        Some(&self.chargers)
    }
}
