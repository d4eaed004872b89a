//! The lifecycle of a connector, standalone or in `kvarter edge`: checks at startup, registration of its twin, and an
//! orderly stop.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use kvarter_api::{Client, Confirmation, DeviceName, Gateway};
use kvarter_kit::part::{Context, Fault, Inspection, Needs, Part, Placement};
use kvarter_kit::{ConnectionArguments, OUTAGE_MAX, log, through_outages, town, warn_of_admin};
use tokio::time::timeout;

use crate::arguments::CommonArguments;
use crate::bindings::Owner;
use crate::bindings::watch::{BindingWatch, BoundTwin};
use crate::connector::{Connector, Kinds, STOP_TIMEOUT, serve};
use crate::directory::Directory;
use crate::dry_run;
use crate::health::Health;
use crate::key_error::TableKeys;
use crate::naming::{Naming, is_for_sources};
use crate::observation::Message;

/// The configuration keys that contain the address of a source.
const ADDRESS_KEYS: [&str; 4] = ["broker", "url", "url_file", "provider"];
/// How long an inspection waits for the cluster's kinds.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct ConnectorPart<C> {
    connector: C,
    common: CommonArguments,
    /// This server's name, if the connector runs on several servers at the same time.
    server: Option<String>,
    pub(crate) keys: TableKeys,
}

/// What a connector has read from the cluster before it starts.
struct Prepared {
    twin: DeviceName,
    naming: Naming,
    watch: BindingWatch,
    bound: Vec<BoundTwin>,
}

impl<C: Connector + 'static> Part for ConnectorPart<C> {
    fn needs(&self) -> Needs {
        let description = self.connector.describe();
        let mut grants = vec![self.common.gateway_grant(&description)];
        grants.extend(self.connector.grants(&self.common.home()));
        Needs {
            placement: description.placement,
            grants,
            files: self.keys.files.iter().map(|(_, path)| PathBuf::from(path)).collect(),
            listens: Vec::from_iter(description.listen.map(|address| ("listen", address))),
            directories: Vec::from_iter(description.directory_key),
            ..Needs::default()
        }
    }

    fn probe(mut self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async move {
            let mut faults = Vec::new();
            if let Some(client) = &client
                && let Err(error) = self.check(client).await
            {
                faults.push(self.keys.fault(&error, &[]));
            }
            if let Err(error) = Box::pin(self.connector.probe()).await {
                faults.push(self.keys.fault(&error, &ADDRESS_KEYS));
            }
            faults
        })
    }

    fn inspect(mut self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Inspection> {
        Box::pin(async move {
            // The probe reports why the check fails.
            let is_checked = match &client {
                Some(client) => matches!(timeout(CHECK_TIMEOUT, self.check(client)).await, Ok(Ok(_))),
                None => false,
            };
            let name = self.common.connector(&self.connector.describe()).ok();
            let cluster = if is_checked { client.zip(name) } else { None };
            Box::pin(self.connector.inspect(cluster)).await
        })
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(async move {
            let has_started = Cell::new(false);
            // Startup can be cancelled at once: it may be waiting out a cluster outage, and has nothing to finish.
            let interrupted = async {
                context.stop.cancelled().await;
                if has_started.get() {
                    std::future::pending::<()>().await;
                }
            };
            let overdue = async {
                tokio::time::sleep(OUTAGE_MAX).await;
                if has_started.get() {
                    std::future::pending::<()>().await;
                }
            };
            tokio::select! {
                ended = Box::pin((*self).connect(&context, &has_started)) => ended,
                () = overdue => Err(anyhow::anyhow!("the connector could not start, since the cluster does not answer")),
                () = interrupted => Ok(()),
            }
        })
    }
}

impl<C: Connector> ConnectorPart<C> {
    /// Wraps a connector so that it can be started and stopped. `server` is ignored unless the connector runs on every
    /// server.
    pub(crate) fn new(connector: C, common: CommonArguments, server: Option<String>, keys: TableKeys) -> Self {
        let runs_everywhere = connector.describe().placement == Placement::Everywhere;
        Self { connector, common, server: if runs_everywhere { server } else { None }, keys }
    }

    pub(crate) fn twin(&self) -> anyhow::Result<DeviceName> {
        self.common.twin(&self.connector.describe(), self.server.as_deref())
    }

    /// Shows what the `messages` of a dry run would become. It installs no signal handler, so a signal ends it even while
    /// it waits for standard input.
    pub(crate) fn dry_run(
        mut self,
        connection: &ConnectionArguments,
        messages: impl AsyncFnOnce(&C) -> anyhow::Result<Vec<Message>>,
    ) -> anyhow::Result<()> {
        Needs::default().runtime()?.block_on(Box::pin(async {
            let client = connection.connect_for_outages(OUTAGE_MAX).await?;
            let Prepared { naming, .. } = Box::pin(self.prepare(&client)).await?;
            let messages = Box::pin(messages(&self.connector)).await?;
            dry_run::run(messages, naming, &client).await
        }))
    }

    async fn check(&mut self, client: &Client) -> anyhow::Result<Kinds> {
        let kinds = client.kinds().await?.into_iter().filter(is_for_sources);
        let kinds: Kinds = kinds.map(|kind| (kind.name.clone(), Arc::new(kind))).collect();
        self.connector.check(&kinds)?;
        Ok(kinds)
    }

    /// Checks the settings and loads what the connector needs, without changing anything in the cluster.
    async fn prepare(&mut self, client: &Client) -> anyhow::Result<Prepared> {
        let kinds = self.check(client).await?;
        let twin = self.twin()?;
        let description = self.connector.describe();
        let connector = self.common.connector(&description)?;
        let subject = through_outages(|| client.caller()).await?.subject;
        let delay = description.expected_delay.unwrap_or_default();
        let expected_delay_s = u32::try_from(delay.as_secs()).unwrap_or(u32::MAX);
        let owner =
            Owner { connector: connector.clone(), client: subject, protocol: description.protocol, expected_delay_s };
        let mut naming = self.common.naming(owner, &description, kinds);
        let start = async || {
            let mut watch = BindingWatch::new(connector.clone());
            watch.check(client).await.map(|bound| (watch, bound.unwrap_or_default()))
        };
        let (watch, bound) = through_outages(start).await?;
        naming.note_listing(&bound);
        self.connector.load(client, &naming).await?;
        Ok(Prepared { twin, naming, watch, bound })
    }

    async fn connect(self, context: &Context, has_started: &Cell<bool>) -> anyhow::Result<()> {
        let client = context.connection.connect_for_outages(OUTAGE_MAX).await?;
        if self.common.own_clock {
            client.clock().keep_machine_time();
        }
        client.gate_writes(context.lease.clone());
        tokio::select! {
            ended = Box::pin(self.start(&client, context, has_started)) => ended,
            never = context.connection.follow_certificate(&client) => match never {},
            never = town::log_refusals(&client) => match never {},
        }
    }

    async fn start(mut self, client: &Client, context: &Context, has_started: &Cell<bool>) -> anyhow::Result<()> {
        let Prepared { twin, mut naming, watch, bound } = Box::pin(self.prepare(client)).await?;
        let Self { connector, common, server, .. } = self;
        let description = connector.describe();
        if !naming.is_polled {
            Box::pin(naming.check_district(client, &twin, &description.source)).await?;
        }
        let hand_back = connector.hand_back();
        town::adopt(client).await?;
        warn_of_admin(client, "a connector", "gateway").await;
        let owner = naming.bindings.owner.clone();
        let (gateway, deliveries) = Gateway::open_for_connector(client, hand_back, &owner.connector).await?;
        let labels = common.labels(&description);
        let health =
            Health::register(client, &gateway, &twin, labels, &description.source, context.work.clone()).await?;
        let mut directory = Directory::new(client, &gateway, &health, owner);
        directory.is_shared = server.is_some();
        directory.doubts_offline = directory.is_shared && description.has_availability;
        let steers = hand_back.confirmation != Confirmation::Impossible;
        directory.skips_connected = directory.is_shared && steers;
        Box::pin(directory.attach_known(bound, &mut naming)).await?;
        for other in naming.stopped_connectors(client, &description.source).await? {
            log(format_args!(
                "warning: the connector `{other}` has served this source. If it had devices, start this one with \
                 `--name {other}`, or give them to this one with `kvarter twin bind`. Otherwise retire its twin"
            ));
        }
        log(format_args!("{}: {}; see `kvarter twin get {}`", twin.short(), description.source, twin.short()));
        has_started.set(true);
        let ended = Box::pin(serve(connector, &twin, &directory, naming, watch, deliveries, context)).await;
        // Report the stop only while holding the connector's lease, because otherwise another instance may already be
        // reporting to the same twin.
        let may_write = *context.lease.borrow();
        if may_write {
            drop(timeout(STOP_TIMEOUT, health.report_stop(&gateway, ended.as_ref().err())).await);
            gateway.close(STOP_TIMEOUT).await;
        }
        ended
    }
}
