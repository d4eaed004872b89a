//! The peer of the connector for web APIs: a vendor's cloud, which has the last message of each lamp.
//!
//! A message counts as acknowledged once it has been fetched, and stays in the answer until the next flow.
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};

use super::peer::{Flaw, LAMPS, Peer, Uplink};
use super::site::Site;

pub(super) const NAME: &str = "poll";
/// Above the size limit of a page.
const OVERSIZED_BYTES: usize = (8 << 20) + 1;

pub(super) struct Vendor {
    site: Site,
    dir: PathBuf,
    /// By lamp.
    rows: RefCell<BTreeMap<String, Json>>,
}

impl Vendor {
    pub(super) async fn new(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        std::fs::write(dir.join("lamps.yaml"), "kind: luminaire\neach: /rows\n").unwrap();
        Self { site: Site::new("/lamps").await, dir: dir.to_owned(), rows: RefCell::default() }
    }

    /// Replaces the row of a lamp, and returns whether that has been fetched.
    fn offer(&self, Uplink { lamp, time, fields, .. }: Uplink) -> bool {
        let row = json!({ "id": lamp, "time": time, "activePower": fields["activePower"] });
        let mut rows = self.rows.borrow_mut();
        rows.insert(lamp, row);
        self.site.offer(json!({ "rows": Vec::from_iter(rows.values()) }).to_string())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Vendor {
    fn arguments(&self) -> Vec<String> {
        let url = format!("http://{}/lamps?from={{since}}", self.site.address);
        let options = "--every 1s --next-page /next --stale-after 1d";
        let arguments = format!("poll --url {url} --mapping {}/lamps.yaml {options}", self.dir.display());
        arguments.split(' ').map(str::to_owned).collect()
    }

    async fn send(&self, number: u32) -> bool {
        self.offer(Uplink::numbered(&self.dir, number))
    }

    async fn send_from(&self, id: &str, value: u8) {
        self.offer(Uplink::measured(id, value));
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (answer, reason) = match flaw {
            Flaw::NotJson => ("<html>".to_owned(), "it is not JSON"),
            Flaw::Oversized => (" ".repeat(OVERSIZED_BYTES), "the answer has more than"),
            Flaw::WrongType => (json!({ "rows": [], "next": 2 }).to_string(), "is not a link"),
            Flaw::UnknownFields => (json!({ "colour": "red" }).to_string(), "it has no array"),
        };
        self.site.offer(answer);
        reason
    }

    async fn stop(&self) {
        self.site.stop().await;
    }

    async fn start(&self) {
        self.site.start();
    }

    fn flow_length(&self) -> u32 {
        LAMPS
    }
}
