//! Three endpoints that a gateway takes for three nodes. They pass its calls on to the one node, with its own token.
//!
//! Gateway streams go through the [`Tap`]. The cluster's status names these endpoints, so that no client finds a way around.
use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::poll_fn;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::stream::{self, BoxStream, StreamExt};
use kvarter_api::v1::cluster_admin_client::ClusterAdminClient;
use kvarter_api::v1::connect_response::Message;
use kvarter_api::v1::device_gateway_client::DeviceGatewayClient;
use kvarter_api::v1::device_gateway_server::{DeviceGateway, DeviceGatewayServer};
use kvarter_api::v1::{ClusterStatus, ConnectRequest, ConnectResponse, GetClusterStatusRequest};
use kvarter_local::Fleet;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::server::{Grpc, UnaryService};
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Identity, Server, ServerTlsConfig};
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;

use super::tap::Tap;
use crate::target::Proxy;

const ENDPOINTS: usize = 3;
const CONNECT: &str = "/kvarter.v1.DeviceGateway/Connect";
const CLUSTER_STATUS: &str = "/kvarter.v1.ClusterAdmin/GetClusterStatus";
/// On their way to the node.
const REQUESTS_MAX: usize = 64;
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs until it is dropped.
pub(super) struct Relay {
    proxies: Vec<Proxy>,
    tap: Arc<Mutex<Tap>>,
    servers: JoinSet<Result<(), tonic::transport::Error>>,
}

/// The server behind one proxy.
#[derive(Clone)]
struct Endpoint {
    index: usize,
    addresses: Vec<String>,
    node: Channel,
    tap: Arc<Mutex<Tap>>,
}

/// Answers `GetClusterStatus`.
struct Members(Endpoint);

/// One connection of a gateway stream.
struct Call {
    endpoint: Endpoint,
    /// Its index in the tap, from its `open` on.
    connection: Option<usize>,
    from_gateway: Streaming<ConnectRequest>,
    to_gateway: VecDeque<Message>,
    from_node: Streaming<ConnectResponse>,
    /// `None` after the gateway's last request.
    to_node: Option<mpsc::Sender<ConnectRequest>>,
}

impl Relay {
    pub(super) async fn open(fleet: &Fleet, tap: &Arc<Mutex<Tap>>) -> anyhow::Result<Self> {
        let read = |file| std::fs::read(fleet.certificates().join(file));
        let trust = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read("ca.pem")?));
        let node = Channel::from_shared(format!("https://{}", fleet.node(1)?.api_address))?;
        let node = node.tls_config(trust)?.connect_lazy();
        let tls = ServerTlsConfig::new().identity(Identity::from_pem(read("node1.pem")?, read("node1.key")?));

        let mut relay = Self { proxies: Vec::new(), tap: Arc::clone(tap), servers: JoinSet::new() };
        let mut listeners = Vec::new();
        for _ in 0..ENDPOINTS {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
            relay.proxies.push(Proxy::open(listener.local_addr()?.to_string()).await?);
            listeners.push(TcpIncoming::from(listener).with_nodelay(Some(true)));
        }
        for (index, listener) in listeners.into_iter().enumerate() {
            let endpoint = Endpoint { index, addresses: relay.endpoints(), node: node.clone(), tap: Arc::clone(tap) };
            relay.servers.spawn(Server::builder().tls_config(tls.clone())?.serve_with_incoming(endpoint, listener));
        }
        Ok(relay)
    }

    pub(super) fn endpoints(&self) -> Vec<String> {
        self.proxies.iter().map(|proxy| proxy.address().to_owned()).collect()
    }

    pub(super) fn cut(&self) {
        self.tap.lock().on_fault("breaks all connections");
        self.proxies.iter().for_each(Proxy::cut);
    }

    pub(super) fn block(&self) {
        self.tap.lock().on_fault("breaks all connections, and all new ones");
        self.proxies.iter().for_each(Proxy::block);
    }

    /// As after SIGSTOP, the endpoint accepts connections and answers nothing.
    pub(super) fn freeze(&self, endpoint: usize) {
        self.tap.lock().on_fault(format_args!("freezes {}", self.proxies[endpoint].address()));
        self.proxies[endpoint].silence();
    }
}

impl Service<http::Request<Body>> for Endpoint {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let mut endpoint = self.clone();
        self.tap
            .lock()
            .log("gateway", format_args!("calls {} at {}", request.uri().path(), self.addresses[self.index]));
        Box::pin(async move {
            match request.uri().path() {
                CONNECT => DeviceGatewayServer::new(endpoint).call(request).await,
                CLUSTER_STATUS => Ok(Grpc::new(ProstCodec::default()).unary(Members(endpoint), request).await),
                _ => {
                    let forwarding = async {
                        poll_fn(|ctx| endpoint.node.poll_ready(ctx)).await?;
                        endpoint.node.call(request).await
                    };
                    Ok(forwarding.await.unwrap_or_else(|error| Status::unavailable(error.to_string()).into_http()))
                }
            }
        })
    }
}

impl UnaryService<GetClusterStatusRequest> for Members {
    type Response = ClusterStatus;
    type Future = BoxFuture<Response<ClusterStatus>, Status>;

    fn call(&mut self, request: Request<GetClusterStatusRequest>) -> Self::Future {
        let Endpoint { addresses, node, .. } = self.0.clone();
        Box::pin(async move {
            let mut response = ClusterAdminClient::new(node).get_cluster_status(request).await?;
            let nodes = &mut response.get_mut().nodes;
            nodes.resize(addresses.len(), nodes.first().cloned().unwrap_or_default());
            for ((node, address), id) in nodes.iter_mut().zip(addresses).zip(1..) {
                node.id = id;
                node.api_address = address;
            }
            Ok(response)
        })
    }
}

#[tonic::async_trait]
impl DeviceGateway for Endpoint {
    type ConnectStream = BoxStream<'static, Result<ConnectResponse, Status>>;

    async fn connect(
        &self,
        request: Request<Streaming<ConnectRequest>>,
    ) -> Result<Response<Self::ConnectStream>, Status> {
        let (metadata, extensions, from_gateway) = request.into_parts();
        let (to_node, requests) = mpsc::channel(REQUESTS_MAX);
        let request = Request::from_parts(metadata, extensions, ReceiverStream::new(requests));
        let response = DeviceGatewayClient::new(self.node.clone()).connect(request).await;
        let response = response.inspect_err(|status| self.tap.lock().on_refusal(None, status))?;
        let endpoint = self.clone();
        let to_node = Some(to_node);
        Ok(response.map(|from_node| {
            let call =
                Call { endpoint, connection: None, from_gateway, to_gateway: VecDeque::new(), from_node, to_node };
            stream::try_unfold(call, |mut call| async move {
                let message = call.next().await?;
                Ok(message.map(|message| (ConnectResponse { message: Some(message) }, call)))
            })
            .boxed()
        }))
    }
}

impl Call {
    /// The next response for the gateway. It passes requests on meanwhile.
    async fn next(&mut self) -> Result<Option<Message>, Status> {
        let tap = &self.endpoint.tap;
        loop {
            let is_stalled = tap.lock().faults.is_stalled;
            let is_due = |message: &mut Message| !(is_stalled && matches!(message, Message::Acknowledged(_)));
            if let Some(message) = self.to_gateway.pop_front_if(is_due) {
                tap.lock().log("node", format_args!("{message:?}"));
                return Ok(Some(message));
            }
            tokio::select! {
                request = self.from_gateway.message(), if self.to_node.is_some() => {
                    let Some((mut request, to_node)) = request?.zip(self.to_node.as_ref()) else {
                        self.to_node = None;
                        continue;
                    };
                    tap.lock().on_request(self.endpoint.index, &mut self.connection, &mut request)?;
                    // If the node has ended the call, its last response has the reason.
                    drop(to_node.send(request).await);
                }
                response = self.from_node.message() => {
                    let response = response.inspect_err(|status| tap.lock().on_refusal(self.connection, status))?;
                    let Some(response) = response else { return Ok(None) };
                    if let Some((message, connection)) = response.message.zip(self.connection) {
                        self.to_gateway.extend(tap.lock().on_response(connection, message)?);
                    }
                }
                () = sleep(STALL_POLL_INTERVAL), if !self.to_gateway.is_empty() => {}
            }
        }
    }
}
