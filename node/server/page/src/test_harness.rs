//! The surroundings of a page in tests: its nodes, and their policy.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use axum::Router;
use parking_lot::Mutex;
use ring::digest::Digest;
use tempfile::TempDir;

use crate::{
    Admission, ApiAddress, Begun, Evidence, Links, Neighbour, Nodes, Page, PageConfig, Provider, Proxies, Refusal,
    Session,
};

pub(crate) const BROWSER: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The nodes of a small cluster, with one clock.
pub(crate) struct Two {
    pub(crate) disks: TempDir,
    pub(crate) now: AtomicI64,
    pub(crate) announced: Mutex<BTreeMap<String, Neighbour>>,
}

impl Default for Two {
    fn default() -> Self {
        Self { disks: TempDir::new().unwrap(), now: AtomicI64::default(), announced: Mutex::default() }
    }
}

impl Nodes for Two {
    fn own(&self) -> u64 {
        1
    }

    fn neighbours(&self) -> Vec<Neighbour> {
        self.announced.lock().values().cloned().collect()
    }

    fn announce(&self, own: &Neighbour) {
        self.announced.lock().insert(own.address.clone(), Neighbour { is_reachable: true, ..own.clone() });
    }

    fn cookie_name(&self) -> String {
        "kvarter-1".to_owned()
    }

    fn now(&self) -> i64 {
        self.now.load(Ordering::Relaxed)
    }
}

pub(crate) fn links(name: &str, nodes: &Arc<Two>) -> Arc<Links> {
    let address = format!("https://{name}.example:7403");
    Arc::new(Links::new(name.as_bytes(), address, nodes.disks.path().join(name), Arc::clone(nodes) as Arc<dyn Nodes>))
}

/// The secret in a link.
pub(crate) fn secret(link: &str) -> &str {
    link.split_once("/open?link=").expect("a link").1
}

pub(crate) fn session() -> Session {
    Session { client: "client:ida".to_owned(), control: true, identity: "proof".to_owned(), is_personal: false }
}

/// Admits everybody until it has a refusal.
#[derive(Default)]
pub(crate) struct Everybody {
    pub(crate) refusal: Mutex<Option<Refusal>>,
    /// Only of new sessions.
    pub(crate) store_refusal: Mutex<Option<Refusal>>,
    pub(crate) begun: Mutex<Vec<Evidence>>,
}

#[async_trait::async_trait]
impl Admission for Everybody {
    async fn check(&self, _: &Session) -> Result<(), Refusal> {
        self.refusal.lock().clone().map_or(Ok(()), Err)
    }

    async fn begin(&self, evidence: Evidence, _: Digest, _: Duration, _: IpAddr) -> Result<Begun, Refusal> {
        self.check(&session()).await?;
        self.store_refusal.lock().clone().map_or(Ok(()), Err)?;
        self.begun.lock().push(evidence);
        Ok(Begun { session: Session { is_personal: true, ..session() }, name: "ida".to_owned(), until: 0 })
    }

    async fn api_address(&self) -> Result<ApiAddress, Refusal> {
        Ok(ApiAddress { endpoints: Vec::new(), ca_pem: String::new() })
    }
}

pub(crate) fn page(links: Arc<Links>, admission: &Arc<Everybody>, provider: Option<Provider>) -> Page {
    Page::new(config(admission, provider), links)
}

pub(crate) fn config(admission: &Arc<Everybody>, provider: Option<Provider>) -> PageConfig {
    PageConfig {
        api: Router::new(),
        write_export: |address, _, mut parts| {
            Box::pin(async move {
                futures::SinkExt::send(&mut parts, b"device\n".to_vec()).await.unwrap();
                if address.query() == Some("fails") { Err(tonic::Status::unavailable("a gap")) } else { Ok(()) }
            })
        },
        admission: Arc::clone(admission) as Arc<dyn Admission>,
        provider: provider.map(Ok),
        proxies: Proxies::default(),
        is_plain: false,
        descriptors: &[],
        map: None,
        portal: None,
        units: BTreeMap::new(),
        device_settings: Vec::new(),
        files: None,
        languages: kvarter_languages::test_harness::languages(),
    }
}
