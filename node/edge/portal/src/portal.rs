//! What all requests share, and the life of a portal: checks at the start, its tasks, and the stop.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Context as _;
use jiff::tz::TimeZone;
use kvarter_api::v1::Criticality;
use kvarter_api::{Client, ClientConfig};
use kvarter_kit::guard::Tokens;
use kvarter_kit::mail::MailServer;
use kvarter_kit::part::Context;
use kvarter_kit::{ConnectionArguments, log};
use kvarter_languages::Languages;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::arguments::{DEFAULT_PHOTOS, PortalOptions};
use crate::city::City;
use crate::departures::Editions;
use crate::limits::Limits;
use crate::map::Streets;
use crate::monitoring::{self, Metrics};
use crate::part::PortalPart;
use crate::reports::danger::DangerWords;
use crate::reports::mailer;
use crate::reports::photos::sweep;
use crate::reports::record::Report;
use crate::store::{Store, undeleted};
use crate::town::{self, Town};
use crate::voting::vault::Vault;
use crate::voting::{closing, custody};
use crate::{Language, Listed as _, server};

pub(crate) const ROLE: &str = "portal";
/// With it, an edge process keeps the portal's own twin.
const PART_ROLE: &str = "part";

pub(crate) struct Portal {
    pub(crate) settings: PortalOptions,
    pub(crate) city: City,
    pub(crate) editions: Editions,
    pub(crate) zone: TimeZone,
    pub(crate) languages: Languages,
    pub(crate) default_language: Language,
    pub(crate) danger_words: DangerWords,
    pub(crate) limits: Limits,
    pub(crate) metrics: Metrics,
    /// The content of `--map`.
    pub(crate) streets: Option<Streets>,
    pub(crate) town: Town,
    pub(crate) store: Arc<Store>,
    /// The store, if reports can have photos.
    pub(crate) photos: Option<Arc<Store>>,
    pub(crate) vault: Vault,
    pub(crate) identity_provider: Option<kvarter_login::Provider>,
    pub(crate) mail: Option<MailServer>,
    pub(crate) api_keys: Option<Tokens>,
    origin: String,
}

impl Portal {
    /// The public address of `path`. It never comes from a request, whose `Host` anybody can choose.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.origin)
    }

    pub(crate) fn is_https(&self) -> bool {
        self.origin.starts_with("https:")
    }
}

/// A portal that has passed its checks, and answers nobody yet.
struct Started {
    portal: Arc<Portal>,
    client: Client,
    listener: TcpListener,
    admin_listener: Option<TcpListener>,
    tls: Option<TlsAcceptor>,
    local_url: String,
}

pub(crate) async fn run(part: PortalPart, context: Context) -> anyhow::Result<()> {
    let started = context.stop.run_until_cancelled(Box::pin(start(part, &context.connection))).await;
    let Some(Started { portal, client, listener, admin_listener, tls, local_url }) = started.transpose()? else {
        return Ok(());
    };
    let stop = async {
        tokio::select! {
            () = context.stop.cancelled() => {}
            () = end_of_stdin(), if portal.settings.stop_with_stdin => {}
        }
    };
    log(format_args!("listening on {local_url}"));
    tokio::select! {
        () = server::serve(Arc::clone(&portal), listener, tls, stop) => Ok(()),
        never = monitoring::serve(admin_listener, &portal.metrics) => match never {},
        never = mailer::run(&portal) => match never {},
        never = town::watch(&portal) => match never {},
        never = town::heed_refusals(&portal, &client) => match never {},
        never = Box::pin(custody::run(&portal)) => match never {},
        never = Box::pin(closing::run(&portal)) => match never {},
        never = Box::pin(sweep::run(&portal)) => match never {},
        never = Box::pin(undeleted::watch(&portal)) => match never {},
        never = context.connection.follow_certificate(&client) => match never {},
    }
}

async fn start(part: PortalPart, connection: &ConnectionArguments) -> anyhow::Result<Started> {
    let PortalPart { settings, languages, default_language, tls, streets, mail, api_keys, escrow, identity_provider } =
        part;
    let store = Arc::new(open_store(&settings)?);
    let takes_photos = store.is_open() && !settings.no_photos;
    let listener = listen(settings.listen)?;
    let admin_listener = match settings.admin_listen {
        Some(address) => Some(listen(address)?),
        None => None,
    };
    let local_url = format!("{}://{}", if tls.is_some() { "https" } else { "http" }, listener.local_addr()?);
    if settings.lacks_address() {
        anyhow::ensure!(mail.is_none(), "--mail needs --public-url, for the links in the mails");
        log(format_args!("warning: links will begin with {local_url}, which nobody can open: set --public-url"));
    }
    let client = connect(connection).await?;
    let status = client.cluster_status().await?;
    client.keep_to_town(status.town_id());
    if status.calendar.is_none() {
        log(
            "warning: until the nodes are upgraded, only `status=closed` begins a count, and no photo or address expires",
        );
    }
    let zone = &status.time_zone;
    let metrics = Metrics::new();
    let portal = Arc::new(Portal {
        city: City::new(client.clone(), metrics.clone(), languages.english()),
        languages,
        default_language,
        danger_words: DangerWords::of(languages),
        editions: Editions::default(),
        zone: if zone.is_empty() { TimeZone::UTC } else { TimeZone::get(zone)? },
        limits: Limits::new(&settings, &metrics),
        origin: settings.public_url.clone().unwrap_or_else(|| local_url.clone()),
        metrics,
        streets,
        town: Town::new(status.town_id()),
        photos: takes_photos.then(|| Arc::clone(&store)),
        vault: Vault::new(Arc::clone(&store), escrow),
        store,
        identity_provider,
        mail,
        api_keys,
        settings,
    });
    town::claim_store(&portal).await?;
    Ok(Started { portal, client, listener, admin_listener, tls, local_url })
}

/// A portal that was not asked to store photos also runs on a disk that it cannot write.
fn open_store(settings: &PortalOptions) -> anyhow::Result<Store> {
    match Store::open(&settings.photos).with_context(|| format!("--photos {} cannot be used", settings.photos)) {
        Err(error) if settings.no_photos || settings.photos == DEFAULT_PHOTOS => {
            log(format_args!("warning: reports can have no photos, and nobody can vote: {error:#}"));
            Ok(Store::absent(&settings.photos))
        }
        opened => opened,
    }
}

fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    kvarter_resolver::listener::listen(address).with_context(|| format!("cannot listen on {address}"))
}

/// A client whose calls a busy cluster refuses before all others.
async fn connect(connection: &ConnectionArguments) -> anyhow::Result<Client> {
    let config = connection.connect().await?.config().clone();
    let client = Client::connect(ClientConfig { criticality: Criticality::Low, ..config }).await?;
    let caller = client.caller().await?;
    let subject = &caller.subject;
    let may_serve = caller.bindings.iter().any(|binding| [ROLE, "operator", "admin"].contains(&&*binding.role));
    anyhow::ensure!(may_serve, "{subject} lacks the role `{ROLE}`: run `kvarter role grant {ROLE} {subject}`");
    anyhow::ensure!(
        town::sees_all(&caller, Report::KIND),
        "the role of {subject} does not cover all reports, which are in the district `city`: \
         run `kvarter role grant {ROLE} {subject}` without a district, kind or label"
    );
    if caller.bindings.iter().any(|binding| binding.role != ROLE && binding.role != PART_ROLE) {
        log(format_args!("warning: {subject} has more rights than a portal needs; see `kvarter portal --help`"));
    }
    Ok(client)
}

async fn end_of_stdin() {
    // An error ends it, too.
    drop(tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await);
}
