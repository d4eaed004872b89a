//! Who may open the page: links that work once, and sessions. Both are signed, and every node accepts them.
//!
//! Each node signs with a key of its own and sends the others its public half, so no secret leaves a node. Whether a
//! signed session still counts is the node's decision. Each node keeps the used links of all nodes, and shares them.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::used_links::{Expiries, UsedLinks};

/// A session ends when its page has been closed for this long.
pub(crate) const AGE_MAX_S: i64 = 12 * 3600;
/// The same for a person's session, which outlasts a holiday. Its credential may end earlier.
pub(crate) const PERSONAL_AGE_MAX_S: i64 = 30 * 24 * 3600;
/// With a pass, a page goes on at another node. It gets a new one every few minutes.
const PASS_S: i64 = 15 * 60;
/// How often a node takes over the used links of the others.
const SYNC_INTERVAL: Duration = Duration::from_millis(250);
/// How long a browser waits until the other nodes know that its link is used.
const CONFIRMATION_WAIT: Duration = Duration::from_secs(5);

/// Of Ed25519.
const SIGNATURE_BYTES: usize = 64;

/// Names what a signature is for, so that none made for something else counts.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Link,
    Session,
    /// The cookie of a login that is under way.
    Login,
    /// What a command line exchanges for a session.
    Code,
}

/// A person at a browser. Short names, since people see links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// The subject as which it acts: `client:{name}`, who asked for the link, or `person:{pseudonym}`.
    #[serde(rename = "c")]
    pub client: String,
    /// It may change things, not only read.
    #[serde(rename = "w")]
    pub control: bool,
    /// What else the node needs to know who this is. The page does not read it. Empty from earlier releases.
    #[serde(rename = "p", default)]
    pub identity: String,
    /// It is from a login or a personal link, and has a credential of its own.
    #[serde(rename = "o", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_personal: bool,
}

impl Session {
    /// How long it lasts without use.
    pub(crate) fn age_max_s(&self) -> i64 {
        if self.is_personal { PERSONAL_AGE_MAX_S } else { AGE_MAX_S }
    }
}

#[derive(Serialize, Deserialize)]
struct Token<T> {
    #[serde(flatten)]
    content: T,
    /// Seconds since 1970.
    #[serde(rename = "u")]
    until: i64,
    /// Of a link or a code, which works once.
    #[serde(rename = "i", default, skip_serializing_if = "String::is_empty")]
    id: String,
}

/// What the nodes know of each other's pages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Neighbour {
    #[serde(skip)]
    pub node: u64,
    #[serde(skip)]
    pub is_reachable: bool,
    /// Where browsers find its page, such as `https://kvarter-1.example:7403`.
    pub address: String,
    /// The public half of its key, in base64.
    pub key: String,
    /// The ids of the used links that it knows.
    pub used: Vec<String>,
    /// When each of `used` expires, seconds since 1970. Older programs do not send it.
    #[serde(default)]
    pub used_until: Vec<i64>,
}

/// The nodes of the cluster.
pub trait Nodes: Send + Sync {
    /// The id of this node.
    fn own(&self) -> u64;

    /// All nodes with a page, also this one, as last announced.
    fn neighbours(&self) -> Vec<Neighbour>;

    /// Announces this node to the others.
    fn announce(&self, own: &Neighbour);

    /// Browsers send cookies to all ports of a host, so each cluster has another name for its own.
    fn cookie_name(&self) -> String;

    /// Seconds since 1970.
    fn now(&self) -> i64;

    /// What had expired by this time may be forgotten.
    fn confirmed(&self) -> i64 {
        self.now()
    }
}

/// Admits browsers.
pub struct Links {
    key: Ed25519KeyPair,
    address: String,
    /// Locked while it is written, so only on threads that may block.
    used: Mutex<UsedLinks>,
    nodes: Arc<dyn Nodes>,
}

impl Links {
    /// `secret` is known to this node alone, and stays the same when it restarts. Browsers find its page at the origin
    /// `address`. `file` keeps the used links.
    pub fn new(secret: &[u8], address: String, file: PathBuf, nodes: Arc<dyn Nodes>) -> Self {
        let seed = digest(&SHA256, &[b"kvarter page key 1:", secret].concat());
        let key = Ed25519KeyPair::from_seed_unchecked(seed.as_ref()).expect("a seed of 32 bytes");
        let links = Self { key, address, used: Mutex::new(UsedLinks::open(file)), nodes };
        links.announce(links.used.lock().expiries());
        links
    }

    fn announce(&self, used: &Expiries) {
        self.nodes.announce(&Neighbour {
            address: self.address.clone(),
            key: URL_SAFE_NO_PAD.encode(self.key.public_key()),
            used: used.keys().cloned().collect(),
            used_until: used.values().copied().collect(),
            ..Neighbour::default()
        });
    }

    /// The address of the page that lets one browser in, at any node.
    pub fn make(&self, session: &Session, valid_for: Duration) -> String {
        let valid_s = i64::try_from(valid_for.as_secs()).unwrap_or(i64::MAX);
        format!("{}/open?link={}", self.address, self.seal_for_one_use(Purpose::Link, session, valid_s))
    }

    /// Like [`Self::seal`], for [`Self::take`].
    pub(crate) fn seal_for_one_use(&self, purpose: Purpose, content: impl Serialize, valid_s: i64) -> String {
        self.sign(purpose, content, valid_s, URL_SAFE_NO_PAD.encode(random::<6>()))
    }

    /// The session of a link, which may be used. `None` if it is invalid or expired.
    pub(crate) fn peek(&self, link: &str) -> Option<Session> {
        self.unseal(Purpose::Link, link)
    }

    /// Like [`Self::peek`], but also `None` if the link is used.
    pub(crate) async fn peek_unused(self: &Arc<Self>, link: &str) -> Option<Session> {
        let Token { content: session, id, .. } = self.check(Purpose::Link, link)?;
        let links = Arc::clone(self);
        let is_used = spawn_blocking(move || links.is_used(&links.used.lock(), &id)).await.ok()?;
        (!is_used).then_some(session)
    }

    /// [`Self::take`] for a link.
    pub(crate) async fn redeem(self: &Arc<Self>, link: &str) -> io::Result<Option<Session>> {
        self.take(Purpose::Link, link).await
    }

    /// Uses up a link or a code; `None` if it is invalid, expired or used. After an error it is still unused.
    pub(crate) async fn take<T: DeserializeOwned>(
        self: &Arc<Self>,
        purpose: Purpose,
        token: &str,
    ) -> io::Result<Option<T>> {
        let Some(Token { content, until, id }) = self.check(purpose, token) else {
            return Ok(None);
        };
        let (links, link_id) = (Arc::clone(self), id.clone());
        if !spawn_blocking(move || links.use_up(link_id, until)).await?? {
            return Ok(None);
        }
        let confirmed = async {
            while self.neighbours().iter().any(|node| node.is_reachable && !node.used.contains(&id)) {
                sleep(SYNC_INTERVAL / 5).await;
            }
        };
        if timeout(CONFIRMATION_WAIT, confirmed).await.is_err() {
            tracing::warn!("not all nodes have confirmed that a link to the page is used");
        }
        Ok(Some(content))
    }

    fn is_used(&self, used: &UsedLinks, id: &String) -> bool {
        used.expiries().contains_key(id) || self.neighbours().iter().any(|node| node.used.contains(id))
    }

    /// `false`: the link was used before.
    fn use_up(&self, id: String, until: i64) -> io::Result<bool> {
        let mut used = self.used.lock();
        if self.is_used(&used, &id) {
            return Ok(false);
        }
        used.add([(id, until)], self.nodes.confirmed())?;
        self.announce(used.expiries());
        Ok(true)
    }

    /// Keeps the links that were used at other nodes, so that they stay used when those are gone. Never returns.
    pub(crate) async fn follow_neighbours(self: Arc<Self>) {
        let mut is_failing = false;
        loop {
            let links = Arc::clone(&self);
            let stored = spawn_blocking(move || links.store_used_elsewhere()).await;
            let stored = stored.unwrap_or_else(|error| Err(error.into()));
            if !is_failing && let Err(error) = &stored {
                tracing::error!(%error, "the used links of the page cannot be stored");
            }
            is_failing = stored.is_err();
            sleep(SYNC_INTERVAL).await;
        }
    }

    fn store_used_elsewhere(&self) -> io::Result<()> {
        let elsewhere = self.neighbours().into_iter().flat_map(|node| node.used.into_iter().zip(node.used_until));
        let mut used = self.used.lock();
        used.add(elsewhere, self.nodes.confirmed())?;
        self.announce(used.expiries());
        Ok(())
    }

    /// Whether browsers reach the page by TLS, which a proxy may terminate.
    pub(crate) fn is_encrypted(&self) -> bool {
        self.address.starts_with("https:")
    }

    /// The origin at which browsers find this node's page.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Seconds since 1970.
    pub(crate) fn now(&self) -> i64 {
        self.nodes.now()
    }

    pub(crate) fn node(&self) -> u64 {
        self.nodes.own()
    }

    pub(crate) fn neighbours(&self) -> Vec<Neighbour> {
        self.nodes.neighbours()
    }

    pub(crate) fn cookie_name(&self) -> String {
        self.nodes.cookie_name()
    }

    /// A token for the browser's cookie.
    pub(crate) fn renewed(&self, session: &Session) -> String {
        self.seal(Purpose::Session, session, session.age_max_s())
    }

    /// A token that the page itself may read.
    pub(crate) fn pass(&self, session: &Session) -> String {
        self.seal(Purpose::Session, session, PASS_S)
    }

    /// Signs `content`, which is a struct. Anybody can read it.
    pub(crate) fn seal(&self, purpose: Purpose, content: impl Serialize, valid_s: i64) -> String {
        self.sign(purpose, content, valid_s, String::new())
    }

    /// What any node has sealed for `purpose`, unless it has expired.
    pub(crate) fn unseal<T: DeserializeOwned>(&self, purpose: Purpose, token: &str) -> Option<T> {
        self.check(purpose, token).map(|token| token.content)
    }

    fn sign(&self, purpose: Purpose, content: impl Serialize, valid_s: i64, id: String) -> String {
        let token = Token { content, until: self.nodes.now().saturating_add(valid_s), id };
        let token = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&token).expect("plain data"));
        let signature = self.key.sign(&signed(purpose, &token));
        format!("{token}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    /// The session of the first valid token.
    pub(crate) fn session(&self, tokens: &[String]) -> Option<Session> {
        tokens.iter().find_map(|token| self.unseal(Purpose::Session, token))
    }

    fn check<T: DeserializeOwned>(&self, purpose: Purpose, token: &str) -> Option<Token<T>> {
        let (token, signature) = token.split_once('.')?;
        let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
        let is_of =
            |key: &[u8]| UnparsedPublicKey::new(&ED25519, key).verify(&signed(purpose, token), &signature).is_ok();
        let is_known = is_of(self.key.public_key().as_ref())
            || self.neighbours().iter().any(|node| URL_SAFE_NO_PAD.decode(&node.key).is_ok_and(|key| is_of(&key)));
        let token: Token<T> = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token).ok().filter(|_| is_known)?).ok()?;
        (token.until > self.nodes.now()).then_some(token)
    }
}

/// Whether `text` looks like something that a node has signed, valid or not.
pub(crate) fn has_signed_form(text: &str) -> bool {
    let signature = text.split_once('.').and_then(|(_, signature)| URL_SAFE_NO_PAD.decode(signature).ok());
    signature.is_some_and(|signature| signature.len() == SIGNATURE_BYTES)
}

pub(crate) fn random<const BYTES: usize>() -> [u8; BYTES] {
    let mut bytes = [0; BYTES];
    SystemRandom::new().fill(&mut bytes).expect("the system has random numbers");
    bytes
}

fn signed(purpose: Purpose, token: &str) -> Vec<u8> {
    let purpose = match purpose {
        Purpose::Link => "kvarter page link 1:",
        Purpose::Session => "kvarter page session 1:",
        Purpose::Login => "kvarter page login 1:",
        Purpose::Code => "kvarter page code 1:",
    };
    [purpose.as_bytes(), token.as_bytes()].concat()
}
