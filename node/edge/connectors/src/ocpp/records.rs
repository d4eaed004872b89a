//! Reads twins and tokens from the cluster, writes charging sessions to it, and renews the cards that are used. All calls
//! wait while the cluster is unavailable.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{AttributeCondition, Comparison, Device, Kind, KindClass, PatchDesiredRequest, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::name_part;
use kvarter_kit::{or_empty, through_outages};
use kvarter_records::kinds::charging_token::{EXPIRES_AT, STATUS, Status, TOKEN};
use kvarter_records::kinds::{self, ChargingToken, charging_session};
use kvarter_records::lookup::moves;
use kvarter_records::{Kind as _, Record};
use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use tokio::time::{Instant, sleep};

use super::renewal::renewal;
use super::session::{ChargingSession, Stage, Transaction, record_name};
use crate::connector::CITY;
use crate::health::Health;

/// How long the list of tokens is cached. A token that was blocked or removed is still accepted for this long.
const TOKENS_KEPT: Duration = Duration::from_secs(10);
/// Maximum number of twin reads that are batched into one call.
const READS_PER_CALL: usize = 1_000;
/// A failure to store a session is reported for at most this long. The station's next attempt reports it again.
const FAILURE_KEPT: Duration = Duration::from_mins(15);

pub(super) type TwinRead = (DeviceName, oneshot::Sender<Option<Twin>>);

pub(super) struct Records {
    client: Client,
    district: String,
    health: Health,
    card_kind: Kind,
    reads: mpsc::Sender<TwinRead>,
    tokens: Mutex<Option<TokenList>>,
    /// The renewals of used cards that are not sent yet, by the card's name.
    renewals: Mutex<BTreeMap<String, PatchDesiredRequest>>,
    has_renewals: Notify,
}

/// The status of a token, named as in OCPP. If several records have the same token, the variant that is declared last
/// wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub(super) enum TokenStatus {
    Invalid,
    Expired,
    Accepted,
    Blocked,
}

struct TokenList {
    asked_at: Instant,
    by_token: HashMap<String, TokenStatus>,
    /// By token: the renewals that are due when it is used.
    renewals: HashMap<String, Vec<PatchDesiredRequest>>,
}

impl Records {
    /// Checks that the cluster's kinds for charging sessions and tokens treat the token as personal data, and creates
    /// `Records`. Pass the returned receiver to [`Records::run`].
    pub(super) async fn open(
        client: &Client,
        district: &str,
        health: &Health,
    ) -> anyhow::Result<(Self, mpsc::Receiver<TwinRead>)> {
        kind_with_token(client, kinds::ChargingSession::NAME).await?;
        let card_kind = kind_with_token(client, ChargingToken::NAME).await?;
        let (reads, reads_rx) = mpsc::channel(READS_PER_CALL);
        let records = Self {
            client: client.clone(),
            district: district.to_owned(),
            health: health.clone(),
            card_kind,
            reads,
            tokens: Mutex::default(),
            renewals: Mutex::default(),
            has_renewals: Notify::new(),
        };
        Ok((records, reads_rx))
    }

    pub(super) async fn run(&self, reads: mpsc::Receiver<TwinRead>) -> Result<!, ApiError> {
        tokio::select! {
            failed = self.read_all(reads) => failed,
            never = self.clear_failures() => Ok(never),
            never = self.renew_cards() => Ok(never),
        }
    }

    async fn read_all(&self, mut reads: mpsc::Receiver<TwinRead>) -> Result<!, ApiError> {
        let mut round = Vec::new();
        loop {
            reads.recv_many(&mut round, READS_PER_CALL).await;
            let names = Vec::from_iter(round.iter().map(|(name, _)| name.clone()).collect::<BTreeSet<_>>());
            let twins = through_outages(|| self.client.twins_following(&names)).await?;
            for (name, answer) in round.drain(..) {
                // The station may have disconnected and dropped the receiver.
                drop(answer.send(twins.get(&name).cloned()));
            }
        }
    }

    async fn clear_failures(&self) -> ! {
        loop {
            self.health.succeed();
            sleep(FAILURE_KEPT).await;
        }
    }

    /// Sends the renewals of used cards, so that no station waits for one. A card's next use repeats one that has failed.
    async fn renew_cards(&self) -> ! {
        loop {
            self.has_renewals.notified().await;
            let renewals = std::mem::take(&mut *self.renewals.lock().await);
            for (card, renewal) in renewals {
                if let Err(error) = self.client.patch_desired(renewal).await {
                    self.health.keep_refusal(&format!("the renewal of {card}"), &error.to_string());
                }
            }
        }
    }

    /// Reads a twin with a linearizable read.
    pub(super) async fn twin(&self, name: &DeviceName) -> anyhow::Result<Option<Twin>> {
        let (answer, answer_rx) = oneshot::channel();
        self.reads.send((name.clone(), answer)).await?;
        Ok(answer_rx.await?)
    }

    /// Reads the twin that is named after the outlet `id`, which a person may have registered. If the twin has since
    /// been renamed or moved, it is still returned under the outlet's name. Returns `None` if there is no such twin, or
    /// if connectors know it under another name, for example that of another station's outlet.
    pub(super) async fn charger(&self, id: &str) -> anyhow::Result<Option<Twin>> {
        let Ok(name) = DeviceName::new(&self.district, &name_part(id)) else { return Ok(None) };
        let is_of_outlet = |twin: &Twin| match &twin.binding {
            Some(binding) => binding.address.is_empty() || name_part(&binding.address) == name_part(id),
            None => moves::attach_refusal(&name, twin).is_none(),
        };
        let mut twin = self.twin(&name).await?.filter(is_of_outlet);
        if let Some(device) = twin.as_mut().and_then(|twin| twin.device.as_mut()) {
            device.name = name.to_string();
        }
        Ok(twin)
    }

    async fn list(&self, district: &str, kind: Option<&str>, filter: TwinFilter) -> Result<Vec<Twin>, ApiError> {
        let selection = TwinSelection {
            district: DistrictName::new(district).ok(),
            kind: kind.map(str::to_owned),
            class: KindClass::Record,
            filter,
            ..TwinSelection::default()
        };
        or_empty(through_outages(|| self.client.twins(selection.clone()).collect()).await)
    }

    /// Returns the status of a token. The cache is used only to accept a token: a refusal needs a list that was read
    /// after this call began, so a new card works at once. An accepted card is renewed.
    pub(super) async fn token_status(&self, token: &str) -> Result<TokenStatus, ApiError> {
        let asked_at = Instant::now();
        let status_in = |list: &TokenList| list.by_token.get(&plain(token)).copied().unwrap_or(TokenStatus::Invalid);
        let mut tokens = self.tokens.lock().await;
        let status = match tokens.as_ref().map(|list| (list.asked_at, status_in(list))) {
            Some((listed_at, status)) if listed_at > asked_at => status,
            Some((listed_at, TokenStatus::Accepted)) if listed_at.elapsed() < TOKENS_KEPT => TokenStatus::Accepted,
            _ => status_in(tokens.insert(self.list_tokens().await?)),
        };
        if status == TokenStatus::Accepted
            && let Some(due) = tokens.as_mut().and_then(|list| list.renewals.remove(&plain(token)))
        {
            self.renewals.lock().await.extend(due.into_iter().map(|renewal| (renewal.name.clone(), renewal)));
            self.has_renewals.notify_one();
        }
        Ok(status)
    }

    async fn list_tokens(&self) -> Result<TokenList, ApiError> {
        let mut list = TokenList { asked_at: Instant::now(), by_token: HashMap::new(), renewals: HashMap::new() };
        let now = kvarter_kit::time::of(self.client.clock());
        for district in [self.district.as_str(), CITY] {
            for card in self.list(district, Some(ChargingToken::NAME), TwinFilter::default()).await? {
                let record = Record::of(&card);
                let token = record.get(TOKEN).map(plain);
                let Some(token) = token.filter(|token| !token.is_empty()) else { continue };
                let own_status = status_of(&record, now);
                if own_status == TokenStatus::Accepted
                    && let Some(renewal) = renewal(&card, &self.card_kind, now)
                {
                    list.renewals.entry(token.clone()).or_default().push(renewal);
                }
                let status = list.by_token.entry(token).or_insert(TokenStatus::Invalid);
                *status = own_status.max(*status);
            }
        }
        Ok(list)
    }

    /// Returns the stored charging session with this id, or else a new one.
    pub(super) async fn session(&self, station: &str, id: &str) -> anyhow::Result<ChargingSession> {
        let record = self.twin(&DeviceName::new(&self.district, &record_name(station, id))?).await?;
        Ok(record.map_or_else(|| ChargingSession::new(station, id), ChargingSession::from))
    }

    /// Returns the charging session that a message belongs to. `may_have_own_id` means that the station may end a
    /// transaction with an id other than the one it was given at the start.
    pub(super) async fn session_of(
        &self,
        station: &str,
        message: &Transaction,
        may_have_own_id: bool,
    ) -> anyhow::Result<ChargingSession> {
        if let Some(id) = &message.id {
            let session = self.session(station, id).await?;
            if may_have_own_id
                && session.outlet().is_none()
                && let Some(started) = self.session_ending_with(station, message).await?
            {
                return Ok(started);
            }
            if !session.has_other_end(message) {
                return Ok(session);
            }
        } else if message.stage == Stage::Ended
            && let Some(session) = self.session_ending_with(station, message).await?
        {
            return Ok(session);
        }
        let mut attempt = 0;
        loop {
            let session = self.session(station, &message.derive_id(station, attempt)).await?;
            if !session.is_stored() || session.contains(message) {
                return Ok(session);
            }
            attempt += 1;
        }
    }

    /// Finds the session for an end message: the one that already has this end, or else the only active one that it can
    /// belong to.
    async fn session_ending_with(&self, station: &str, end: &Transaction) -> Result<Option<ChargingSession>, ApiError> {
        let of_station = AttributeCondition {
            attribute: charging_session::STATION.key.name.to_owned(),
            comparison: Comparison::Equal.into(),
            value: Some(station.into()),
        };
        let filter = TwinFilter { r#where: vec![of_station], ..TwinFilter::default() };
        let records = self.list(&self.district, Some(kinds::ChargingSession::NAME), filter).await?;
        let mut sessions: Vec<_> = records.into_iter().map(ChargingSession::from).collect();
        if let Some(repeated) = sessions.iter().find(|session| session.contains(end)) {
            return Ok(Some(repeated.clone()));
        }
        sessions.retain(|session| session.can_end_with(end));
        Ok(if sessions.len() == 1 { sessions.pop() } else { None })
    }

    /// Stores a charging session and waits for the commit. A failure also marks the connector as failing, which raises
    /// its alarm.
    pub(super) async fn store(&self, station: &str, session: &ChargingSession) -> anyhow::Result<()> {
        let record = Device {
            name: DeviceName::new(&self.district, &record_name(station, session.id()))?.to_string(),
            kind: kinds::ChargingSession::NAME.to_owned(),
            title: Some(session.title()),
            properties: session.0.clone().into_iter().collect(),
            ..Device::default()
        };
        let error = match through_outages(|| self.client.register(vec![record.clone()])).await {
            Ok(registrations) => registrations.into_iter().map(|registration| registration.error).collect(),
            Err(error) => error.to_string(),
        };
        if error.is_empty() {
            return Ok(());
        }
        let failure = anyhow::anyhow!("a session cannot be stored: {error}");
        self.health.fail(&failure);
        Err(failure)
    }
}

/// Fails unless the kind treats its token as personal data.
async fn kind_with_token(client: &Client, name: &str) -> anyhow::Result<Kind> {
    let kind = client.kind(name).await.with_context(|| format!("the nodes need the kind `{name}`"))?;
    let protects_tokens = kind.attributes.iter().any(|it| it.name == TOKEN.key.name && it.personal_days > 0);
    ensure!(protects_tokens, "the cluster's kind `{name}` is not the built-in one: it has no personal `token`");
    Ok(kind)
}

/// Normalises a token, because card numbers are written in either case and with separators.
fn plain(token: &str) -> String {
    token.replace([' ', ':', '-'], "").to_lowercase()
}

fn status_of(token: &Record<'_, ChargingToken>, now: Timestamp) -> TokenStatus {
    if token.has(STATUS) && !token.is(STATUS, Status::Active) {
        TokenStatus::Blocked
    } else if token.time(EXPIRES_AT).is_some_and(|end| end <= now) {
        TokenStatus::Expired
    } else {
        TokenStatus::Accepted
    }
}
