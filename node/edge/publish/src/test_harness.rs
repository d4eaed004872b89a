//! Sample kinds and readings, and a target on loopback, for the publisher's tests.

use std::sync::{Arc, Mutex};

use jiff::Timestamp;
use kvarter_api::v1::{
    Attribute, AttributeReported, Fact, FeedFilter, Kind, Position, Quality, Value, ValueType, fact,
};
use kvarter_kit::part::{Fault, parse_options};
use kvarter_kit::time;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::destination::{Destination, PublishTarget};
use crate::message::OutgoingMessage;
use crate::options::PublishOptions;
use crate::reading::{Novelty, OutgoingReading};
use crate::revision::{ChangedSpan, RevisionCause, RevisionPager};
use crate::selection::{DeviceSelection, PublishedKinds};

pub(crate) const BIN: &str = "waste_container";
pub(crate) const METER: &str = "water_meter";
const UPSERT: &str = "POST /ngsi-ld/v1/entityOperations/upsert";

pub(crate) fn catalog() -> Vec<Kind> {
    let attribute = |name: &str| Attribute {
        number: 1,
        name: name.to_owned(),
        r#type: ValueType::Number.into(),
        ..Attribute::default()
    };
    let kind = |name: &str, about: &str, attributes| Kind {
        name: name.into(),
        about: about.into(),
        attributes,
        ..Kind::default()
    };
    let of_bin = vec![
        attribute("fillingLevel"),
        attribute("temperature"),
        attribute("modbusAddress"),
        Attribute { derived: true, ..attribute("fullAt") },
        Attribute { about_people: true, ..attribute("openings") },
    ];
    vec![kind(BIN, "things", of_bin), kind(METER, "people", Vec::new()), kind("unmarked", "", Vec::new())]
}

pub(crate) fn selection(kinds: &[&str], about_people: bool) -> DeviceSelection {
    let kinds = kinds.iter().map(ToString::to_string).collect();
    DeviceSelection { filter: FeedFilter { kinds, ..FeedFilter::default() }, about_people }
}

pub(crate) fn kinds() -> PublishedKinds {
    selection(&[], false).kinds(&catalog(), &[]).unwrap()
}

/// A bin's reading, whose value, time and index in the feed are `number`.
pub(crate) fn reported(device: &str, attribute: &str, number: u8) -> Fact {
    let time = Some(time::to_message(Timestamp::from_second(number.into()).unwrap()));
    let reported = AttributeReported {
        attribute: attribute.to_owned(),
        value: Some(Value::from(f64::from(number))),
        observe_time: time,
        quality: Quality::Uncertain.into(),
        late: false,
    };
    Fact {
        position: Some(Position { shard: 1, index: number.into(), ordinal: 0 }),
        time,
        device: format!("districts/street/devices/{device}"),
        device_id: format!("dev_{device}"),
        kind: BIN.to_owned(),
        fact: Some(fact::Fact::AttributeReported(reported)),
        ..Fact::default()
    }
}

pub(crate) fn reading(device: &str, attribute: &str, number: u8) -> OutgoingReading {
    OutgoingReading::of_fact(reported(device, attribute, number), &kinds(), "c1").unwrap()
}

pub(crate) fn level(device: &str, number: u8) -> OutgoingReading {
    reading(device, "fillingLevel", number)
}

pub(crate) fn late(device: &str, number: u8) -> OutgoingReading {
    OutgoingReading { novelty: Novelty::Late, ..level(device, number) }
}

/// A change of the levels of `bin-1`, between two times in seconds.
pub(crate) fn change(begin_s: i64, end_s: i64, cause: RevisionCause) -> ChangedSpan {
    let OutgoingReading { device, device_id, kind, attribute, .. } = level("bin-1", 0);
    let span = Timestamp::from_second(begin_s).unwrap()..Timestamp::from_second(end_s).unwrap();
    ChangedSpan { device, device_id, kind, attribute, span, cause, left: None }
}

pub(crate) fn withdrawal() -> OutgoingMessage {
    OutgoingMessage::Revision(RevisionPager::new(change(1, 2, RevisionCause::Undone), false).finish().remove(0))
}

/// The target of a table in which `key` is `url`.
pub(crate) fn target(key: &str, url: &str) -> PublishTarget {
    target_of(&format!("{key} = '{url}'")).unwrap()
}

pub(crate) fn target_of(table: &str) -> Result<PublishTarget, Fault> {
    kvarter_testing::use_ring();
    match parse_options::<PublishOptions>(&table.parse().unwrap()).unwrap().target()?.1 {
        Destination::Messages(target) => Ok(target),
        Destination::Database(_) => panic!("a database gets no messages"),
    }
}

/// A webhook, and an NGSI-LD broker with the batch upsert of ETSI GS CIM 009, clauses 5.6.8 and 6.15.
pub(crate) struct MockTarget {
    pub(crate) url: String,
    received: Arc<Mutex<Received>>,
    _task: JoinSet<()>,
}

#[derive(Default)]
struct Received {
    bodies: Vec<Json>,
    authorizations: Vec<String>,
    /// An object with the entities by their ids.
    entities: Json,
}

impl MockTarget {
    /// Starts a target that first gives these `answers`, each a status and a body, and then works.
    pub(crate) async fn start(answers: &[(&str, &str)]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let answers: Vec<String> = answers.iter().map(|(status, body)| response(status, body)).collect();
        let received = Arc::new(Mutex::new(Received::default()));
        let shared = Arc::clone(&received);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut answers = answers.into_iter();
            loop {
                let mut stream = BufReader::new(listener.accept().await.unwrap().0);
                let (head, body) = read_request(&mut stream).await;
                shared.lock().unwrap().bodies.push(body.clone());
                let authorization = head.lines().find_map(|line| line.strip_prefix("authorization: "));
                shared.lock().unwrap().authorizations.extend(authorization.map(str::to_owned));
                let answer = answers.next().unwrap_or_else(|| shared.lock().unwrap().answer(&head, &body));
                // The client closes the connection within an answer that is too long.
                drop(stream.write_all(answer.as_bytes()).await);
            }
        });
        Self { url, received, _task: task }
    }

    pub(crate) fn bodies(&self) -> Vec<Json> {
        self.received.lock().unwrap().bodies.clone()
    }

    pub(crate) fn authorizations(&self) -> Vec<String> {
        self.received.lock().unwrap().authorizations.clone()
    }

    pub(crate) fn entity(&self, device: &str) -> Json {
        self.received.lock().unwrap().entities[format!("urn:ngsi-ld:WasteContainer:street:{device}")].clone()
    }
}

impl Received {
    fn answer(&mut self, head: &str, body: &Json) -> String {
        if !head.starts_with(UPSERT) {
            return response("200 OK", "");
        }
        let entities = body.as_array().unwrap();
        let is_unique = |entity: &Json| entities.iter().filter(|other| other["id"] == entity["id"]).count() == 1;
        let is_valid = |entity: &Json| is_unique(entity) && entity["type"].is_string() && entity["@context"].is_array();
        if !head.contains("content-type: application/ld+json") || entities.is_empty() || !entities.iter().all(is_valid)
        {
            return response("400 Bad Request", "");
        }
        for entity in entities {
            let stored = &mut self.entities[entity["id"].as_str().unwrap()];
            if !head.starts_with(&format!("{UPSERT}?options=update ")) {
                *stored = json!({});
            }
            for (name, member) in entity.as_object().unwrap() {
                stored[name] = member.clone();
            }
        }
        response("204 No Content", "")
    }
}

fn response(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())
}

async fn read_request(stream: &mut BufReader<TcpStream>) -> (String, Json) {
    let mut head = String::new();
    while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
    let mut body = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut body).await.unwrap();
    // A request for an OAuth token has a form.
    let is_form = head.contains("x-www-form-urlencoded");
    (head, if is_form { Json::Null } else { serde_json::from_slice(&body).unwrap() })
}
