//! The public API of a node: package `kvarter.v1` over gRPC with TLS, with health and reflection.
//!
//! Start at [`serve`]. Every call passes [`boundary`], which gives its handler a [`caller::Caller`] and no other way to the
//! city. Each service is a thin module: it checks and converts a request, passes it on, and converts the answer back. The
//! exception is [`gateway`], which holds the server half of streams. Deliberately not here: the rules of the city and of
//! roles.

mod access;
mod admin;
mod allowance;
pub(crate) mod ask;
mod audit;
pub(crate) mod authentication;
mod backup_files;
mod boundary;
mod call_context;
mod caller;
mod cluster_status;
mod commands;
mod conversion;
mod feed;
mod gateway;
mod imports;
mod kinds;
mod leader_hint;
mod links;
mod list_preview;
mod map;
mod methods;
mod name;
mod open_data;
mod orders;
mod page_token;
mod pages;
mod partition_check;
mod report;
mod response_stream;
pub(crate) mod route;
mod service_control;
mod services;
pub(crate) mod status;
mod twins;

pub(crate) use conversion::{kind::attribute_to_public, microseconds, timestamp};
#[cfg(fuzzing)]
pub use gateway::fuzz::requests as fuzz_gateway;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use futures::StreamExt as _;
use kvarter_actors::City;
use kvarter_api::v1::access_service_server::AccessServiceServer;
use kvarter_api::v1::audit_service_server::AuditServiceServer;
use kvarter_api::v1::cluster_admin_server::ClusterAdminServer;
use kvarter_api::v1::command_service_server::CommandServiceServer;
use kvarter_api::v1::device_gateway_server::DeviceGatewayServer;
use kvarter_api::v1::feed_service_server::FeedServiceServer;
use kvarter_api::v1::import_service_server::ImportServiceServer;
use kvarter_api::v1::kind_service_server::KindServiceServer;
use kvarter_api::v1::map_service_server::MapServiceServer;
use kvarter_api::v1::open_data_service_server::OpenDataServiceServer;
use kvarter_api::v1::order_service_server::OrderServiceServer;
use kvarter_api::v1::page_service_server::PageServiceServer;
use kvarter_api::v1::service_control_server::ServiceControlServer;
use kvarter_api::v1::service_steps_server::ServiceStepsServer;
use kvarter_api::v1::twin_service_server::TwinServiceServer;
use kvarter_api::{ANSWER_BYTES_MAX, REQUEST_BYTES_MAX};
use kvarter_cluster::PortTls;
use kvarter_conventions::{STREAM_WINDOW_BYTES, STREAMS_PER_CONNECTION};
use kvarter_page::Links;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::service::Routes;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic_health::ServingStatus;

use self::allowance::Allowances;
use self::boundary::Boundary;
use self::leader_hint::tell_where;
use self::list_preview::ListPreviews;
use self::orders::{Orders, Records, Runner};
pub(crate) use self::report::Reporter;
use crate::access::Access;
use crate::audit::Audit;
use crate::history::History;
use crate::metrics::LeaderChanges;
use crate::telemetry::CallMeter;

/// A peer that is silent for this long gets a keepalive ping ...
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(4);
/// ... and loses its connection when it does not answer within this time.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(4);
/// Concurrent calls on one connection.
const CONNECTION_CALLS_MAX: u32 = 1_024;
/// Bytes that a client may send ahead on one connection. A gateway stream that is not read does not block the others.
const CONNECTION_WINDOW_BYTES: u32 = STREAMS_PER_CONNECTION * STREAM_WINDOW_BYTES;
/// h2 treats a peer with many small unread messages as an attacker and closes the connection with all its calls: it
/// counts what each message lacks to 256 bytes, up to half of the connection's window. An adaptive window begins too
/// small for that.
const _: () = assert!(CONNECTION_CALLS_MAX * 256 <= CONNECTION_WINDOW_BYTES / 2);
/// Pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// After `stop`, callers have this long to receive their last answers.
const CLOSE_WAIT: Duration = Duration::from_secs(5);

/// When the tasks of the API end, and the tracker that waits for them.
#[derive(Clone, Default)]
pub(crate) struct Lifetime {
    /// Accept nothing new, and ask clients to move their streams.
    pub(crate) drain: CancellationToken,
    /// End everything; cancelled after `drain`.
    pub(crate) stop: CancellationToken,
    pub(crate) tasks: TaskTracker,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ServeError {
    #[error("the descriptors for reflection cannot be decoded: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
    #[error("serving the API failed: {0}")]
    Transport(#[from] tonic::transport::Error),
}

/// What the API tells of.
pub(crate) struct Parts {
    pub(crate) city: City,
    pub(crate) history: History,
    pub(crate) access: Access,
    pub(crate) audit: Audit,
    pub(crate) leader_changes: LeaderChanges,
    pub(crate) reporter: Reporter,
    /// `None`: this node serves no page.
    pub(crate) links: Option<Arc<Links>>,
}

/// The methods of the API behind their boundary. `calls` measures and traces each call. Also starts the tasks that
/// carry out orders and revoke drivers' links.
pub(crate) async fn router(parts: Parts, calls: CallMeter, lifetime: &Lifetime) -> Result<Router, ServeError> {
    let Parts { city, history, access, audit, leader_changes, reporter, links } = parts;
    let allowances = Allowances::new(reporter.settings.access.clone());
    let admin = admin::Admin { reporter, leader_changes, history: history.clone(), audit: audit.clone() };
    let records = Records(city.clone());
    let routes = routes(admin, pages::Pages { links }, Orders(records.clone()), audit.clone(), lifetime).await?;
    let revoker = links::Revoker { city: city.clone(), access: access.clone() };
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(Box::pin(revoker.run())));
    let boundary = Boundary::new(city.clone(), history, access, audit, allowances, lifetime.clone());
    let runner = Runner { records, boundary: boundary.clone() };
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(Box::pin(runner.run())));
    let admitted = move |request: Request, next: Next| boundary.clone().admit(request, next);
    let drain = lifetime.drain.clone();
    let told = move |request: Request, next: Next| tell_where(city.clone(), drain.clone(), request, next);
    Ok(calls.around(routes.into_axum_router().layer(from_fn(admitted)).layer(from_fn(told))))
}

/// Serves the API on `listener` until `lifetime.stop`, and returns when every stream has ended and its shards know.
///
/// From `lifetime.drain` on, health reports *not serving*, new streams are refused, and clients of open ones are asked to
/// move.
pub(crate) async fn serve(
    listener: TcpListener,
    tls: Arc<PortTls>,
    router: Router,
    lifetime: Lifetime,
) -> Result<(), ServeError> {
    let server = Server::builder()
        .tcp_nodelay(true)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .http2_keepalive_interval(Some(KEEPALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEPALIVE_TIMEOUT))
        .max_concurrent_streams(CONNECTION_CALLS_MAX)
        // Callers cancel calls to an overloaded node. All calls of a connection may be cancelled at once; that is no
        // attack.
        .http2_max_pending_accept_reset_streams(Some(CONNECTION_CALLS_MAX as usize))
        .add_routes(router.into());
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true)).with_keepalive(Some(KEEPALIVE_INTERVAL));
    let incoming = tls.accept_all(incoming.filter_map(accepted));
    let stopped = lifetime.stop.clone().cancelled_owned();
    let serving = server.serve_with_incoming_shutdown(incoming, stopped);
    let cut_off = async {
        lifetime.stop.cancelled().await;
        sleep(CLOSE_WAIT).await;
    };
    let served = tokio::select! {
        served = serving => served,
        () = cut_off => Ok(()),
    };
    lifetime.drain.cancel();
    lifetime.stop.cancel();
    lifetime.tasks.close();
    if timeout(CLOSE_WAIT, lifetime.tasks.wait()).await.is_err() {
        tracing::warn!(tasks = lifetime.tasks.len(), "tasks of the api did not end in time");
    }
    Ok(served?)
}

/// The connection, unless it could not be accepted, for example because the process has no file descriptor left.
pub(crate) async fn accepted(connection: io::Result<TcpStream>) -> Option<TcpStream> {
    match connection {
        Ok(connection) => Some(connection),
        Err(error) => {
            tracing::warn!(%error, "a connection could not be accepted");
            sleep(ACCEPT_PAUSE).await;
            None
        }
    }
}

async fn routes(
    admin: admin::Admin,
    pages: pages::Pages,
    orders: Orders,
    audit: Audit,
    lifetime: &Lifetime,
) -> Result<Routes, ServeError> {
    macro_rules! limited {
        ($server:ident, $service:expr) => {
            $server::new($service)
                .max_decoding_message_size(REQUEST_BYTES_MAX)
                .max_encoding_message_size(ANSWER_BYTES_MAX)
        };
    }
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(kvarter_api::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .build_v1()?;
    let (health, health_service) = tonic_health::server::health_reporter();
    // The empty name stands for the whole server, which serves until it drains.
    health.set_service_status("", ServingStatus::Serving).await;
    let drain = lifetime.drain.clone();
    lifetime.tasks.spawn(async move {
        drain.cancelled().await;
        health.set_service_status("", ServingStatus::NotServing).await;
    });
    let previews = ListPreviews::new(admin.reporter.settings.data_dir.clone());
    Ok(Routes::new(health_service)
        .add_service(reflection)
        .add_service(limited!(AccessServiceServer, access::AccessControl))
        .add_service(limited!(AuditServiceServer, audit::AuditEntries(audit)))
        .add_service(limited!(TwinServiceServer, twins::Twins))
        .add_service(limited!(ImportServiceServer, imports::Imports(previews)))
        .add_service(limited!(KindServiceServer, kinds::Kinds))
        .add_service(limited!(ServiceControlServer, service_control::ServicesAsReleased))
        .add_service(limited!(ServiceStepsServer, services::Services))
        .add_service(limited!(ClusterAdminServer, admin))
        .add_service(limited!(CommandServiceServer, commands::Commands))
        .add_service(limited!(OpenDataServiceServer, open_data::OpenData))
        .add_service(limited!(OrderServiceServer, orders))
        .add_service(limited!(PageServiceServer, pages))
        .add_service(limited!(MapServiceServer, map::MapWatches))
        .add_service(limited!(FeedServiceServer, feed::Feeds))
        .add_service(limited!(DeviceGatewayServer, gateway::Gateways::default())))
}
