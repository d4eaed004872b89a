//! The public API of a node: package `kvarter.v1` over gRPC with TLS, with health and reflection.
//!
//! Start at [`serve`]. Every call passes [`boundary`], which gives the handler a [`caller::Caller`], its only access to
//! the city's data. Each gRPC service is a thin module: it validates and converts a request, passes it on, and converts
//! the response. The exception is [`gateway`], which implements the server side of gateway streams. The rules of the
//! city and of roles are deliberately not here.

mod access;
mod admin;
mod allowance;
pub(crate) mod ask;
mod audit;
pub(crate) mod authentication;
mod availability;
mod backup_files;
mod bindings;
mod boundary;
pub(crate) mod call_context;
pub(crate) mod caller;
mod cluster_status;
mod commands;
pub(crate) mod conversion;
mod feed;
mod formulas;
mod gateway;
pub(crate) mod history;
pub(crate) mod imports;
mod kinds;
mod leader_hint;
mod links;
mod list_preview;
mod map;
mod methods;
mod moves;
mod name;
mod open_data;
mod orders;
mod outcome;
mod page_token;
mod pages;
mod partition_check;
mod report;
mod response_stream;
mod roll_call;
mod rotas;
pub(crate) mod route;
pub(crate) mod schedules;
mod sensors;
mod service_results;
mod services;
pub(crate) mod status;
mod town;
mod trials;
pub(crate) mod twins;
mod warnings;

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
use kvarter_api::{ANSWER_BYTES_MAX, REQUEST_BYTES_MAX};
use kvarter_cluster::PortTls;
use kvarter_conventions::{STREAM_WINDOW_BYTES, STREAMS_PER_CONNECTION};
use kvarter_languages::Languages;
use kvarter_page::Links;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::service::Routes;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic_health::ServingStatus;
use tonic_reflection::server::Error as ReflectionError;

use self::boundary::Boundary;
use self::leader_hint::add_hints;
use self::list_preview::ListPreviews;
use self::orders::{Orders, Records, Runner};
pub(crate) use self::report::Reporter;
use crate::access::Access;
use crate::audit::Audit;
use crate::formulas::FormulaSource;
use crate::history::History;
use crate::metrics::LeaderChanges;
use crate::telemetry::CallMeter;

/// A client that has been silent for this long is sent a keepalive ping.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(4);
/// A client that does not answer a keepalive ping within this time is disconnected.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(4);
/// Maximum number of concurrent calls on one connection.
const CONNECTION_CALLS_MAX: u32 = 1_024;
/// HTTP/2 flow-control window of one connection. It spans several stream windows, so that a gateway stream that is not
/// being read does not block the others.
const CONNECTION_WINDOW_BYTES: u32 = STREAMS_PER_CONNECTION * STREAM_WINDOW_BYTES;
/// Checks that the connection window is large enough for one small unread message per call.
///
/// The h2 crate adds up how far each unread message falls short of 256 bytes. If the total exceeds half the window, it
/// takes the client for an attacker and closes the connection with all its calls. This is also why the window is fixed:
/// an adaptive one starts too small.
const _: () = assert!(CONNECTION_CALLS_MAX * 256 <= CONNECTION_WINDOW_BYTES / 2);
/// Pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// After the API is told to stop, callers have this long to receive their last responses.
const CLOSE_WAIT: Duration = Duration::from_secs(5);

/// The shutdown signals for the API's tasks, and a tracker to wait for those tasks.
#[derive(Clone, Default)]
pub(crate) struct Lifetime {
    /// Cancelled when the API should refuse new streams and ask clients to move their open streams to other nodes.
    pub(crate) drain: CancellationToken,
    /// Cancelled after `drain`, when all remaining calls and tasks should end.
    pub(crate) stop: CancellationToken,
    pub(crate) tasks: TaskTracker,
}

/// The components of the node that the API's handlers use.
pub(crate) struct Parts {
    pub(crate) city: City,
    pub(crate) history: History,
    pub(crate) access: Access,
    pub(crate) audit: Audit,
    pub(crate) leader_changes: LeaderChanges,
    pub(crate) reporter: Reporter,
    pub(crate) languages: Languages,
    /// Issues the login links of the web page. `None` if this node does not serve the page.
    pub(crate) links: Option<Arc<Links>>,
}

/// Builds the router with all API methods behind the access boundary. `calls` measures and traces each call.
///
/// Also starts the background tasks that carry out orders (bulk commands), compute formulas, revoke drivers' access
/// links and close orphaned gateway streams.
pub(crate) async fn router(parts: Parts, calls: CallMeter, lifetime: &Lifetime) -> Result<Router, ReflectionError> {
    let routes = routes(&parts, lifetime).await?;
    let boundary = Boundary::new(&parts, lifetime.clone());
    let Parts { city, access, history, .. } = parts;
    let formulas = city.after_barrier(FormulaSource { city: city.clone(), history }.supervise());
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(formulas));
    let revoker = links::Revoker { city: city.clone(), access };
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(city.after_barrier(revoker.run())));
    let orphans = city.after_barrier(city.clone().close_orphaned_streams());
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(orphans));
    let runner = Runner { records: Records(city.clone()), boundary: boundary.clone() };
    lifetime.tasks.spawn(lifetime.drain.clone().run_until_cancelled_owned(city.after_barrier(runner.run())));
    let admitted = move |request: Request, next: Next| boundary.clone().admit(request, next);
    let drain = lifetime.drain.clone();
    let hinted = move |request: Request, next: Next| add_hints(city.clone(), drain.clone(), request, next);
    let handlers = routes.into_axum_router().layer(from_fn(outcome::correct));
    Ok(calls.around(handlers.layer(from_fn(admitted)).layer(from_fn(hinted))))
}

/// Serves the API on `listener` until `lifetime.stop`. Returns when every stream has ended and its shards have been
/// notified.
///
/// From `lifetime.drain` on, health reports *not serving*, new streams are refused, and clients of open ones are asked to
/// move.
pub(crate) async fn serve(
    listener: TcpListener,
    tls: Arc<PortTls>,
    router: Router,
    lifetime: Lifetime,
) -> Result<(), tonic::transport::Error> {
    let server = Server::builder()
        .tcp_nodelay(true)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .http2_keepalive_interval(Some(KEEPALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEPALIVE_TIMEOUT))
        .max_concurrent_streams(CONNECTION_CALLS_MAX)
        // Callers cancel their calls when a node is overloaded, possibly all calls of a connection at once. h2 must not
        // mistake that for a rapid-reset attack.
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
    served
}

/// Returns the accepted connection. If accepting failed, for example for lack of file descriptors, logs the error,
/// pauses briefly and returns `None`.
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

async fn routes(parts: &Parts, lifetime: &Lifetime) -> Result<Routes, ReflectionError> {
    macro_rules! limited {
        ($module:ident::$server:ident, $service:expr) => {
            kvarter_api::v1::$module::$server::new($service)
                .max_decoding_message_size(REQUEST_BYTES_MAX)
                .max_encoding_message_size(ANSWER_BYTES_MAX)
        };
    }
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(kvarter_api::FILE_DESCRIPTOR_SET)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            // Register `google.rpc` for the error details, which no method refers to.
            .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
    };
    let (health, health_service) = tonic_health::server::health_reporter();
    // The empty name stands for the whole server, which serves until it drains.
    health.set_service_status("", ServingStatus::Serving).await;
    let drain = lifetime.drain.clone();
    lifetime.tasks.spawn(async move {
        drain.cancelled().await;
        health.set_service_status("", ServingStatus::NotServing).await;
    });
    let previews = ListPreviews::new(parts.reporter.settings.data_dir.clone());
    let admin = admin::Admin {
        roll_call: roll_call::RollCall::default(),
        reporter: parts.reporter.clone(),
        leader_changes: parts.leader_changes.clone(),
        page_address: parts.links.as_ref().map(|links| links.address().to_owned()).unwrap_or_default(),
        history: parts.history.clone(),
        audit: parts.audit.clone(),
    };
    Ok(Routes::new(health_service)
        .add_service(reflection().build_v1()?)
        // Many tools still use only version `v1alpha` of gRPC reflection.
        .add_service(reflection().build_v1alpha()?)
        .add_service(limited!(access_service_server::AccessServiceServer, access::AccessControl))
        .add_service(limited!(audit_service_server::AuditServiceServer, audit::AuditEntries(parts.audit.clone())))
        .add_service(limited!(twin_service_server::TwinServiceServer, twins::Twins))
        .add_service(limited!(history_service_server::HistoryServiceServer, history::Histories(parts.history.clone())))
        .add_service(limited!(import_service_server::ImportServiceServer, imports::Imports(previews)))
        .add_service(limited!(kind_service_server::KindServiceServer, kinds::Kinds))
        .add_service(limited!(service_steps_server::ServiceStepsServer, services::Services))
        .add_service(limited!(connector_service_server::ConnectorServiceServer, bindings::Connectors))
        .add_service(limited!(sensor_service_server::SensorServiceServer, sensors::Sensors))
        .add_service(limited!(service_results_server::ServiceResultsServer, service_results::Results::new()))
        .add_service(limited!(availability_service_server::AvailabilityServiceServer, availability::Availability))
        .add_service(limited!(warning_service_server::WarningServiceServer, warnings::Warnings))
        .add_service(limited!(move_service_server::MoveServiceServer, moves::Moves))
        .add_service(limited!(cluster_admin_server::ClusterAdminServer, admin))
        .add_service(limited!(command_service_server::CommandServiceServer, commands::Commands))
        .add_service(limited!(open_data_service_server::OpenDataServiceServer, open_data::OpenData))
        .add_service(limited!(order_service_server::OrderServiceServer, Orders(Records(parts.city.clone()))))
        .add_service(limited!(rota_service_server::RotaServiceServer, rotas::Rotas))
        .add_service(limited!(schedule_service_server::ScheduleServiceServer, schedules::Schedules))
        .add_service(limited!(formula_service_server::FormulaServiceServer, formulas::TownFormulas))
        .add_service(limited!(town_service_server::TownServiceServer, town::WholeTown))
        .add_service(limited!(trial_service_server::TrialServiceServer, trials::Trials))
        .add_service(limited!(page_service_server::PageServiceServer, pages::Pages { links: parts.links.clone() }))
        .add_service(limited!(map_service_server::MapServiceServer, map::MapWatches))
        .add_service(limited!(feed_service_server::FeedServiceServer, feed::Feeds))
        .add_service(limited!(device_gateway_server::DeviceGatewayServer, gateway::Gateways::default())))
}
