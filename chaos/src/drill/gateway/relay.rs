//! A relay before each node, which a gateway takes for that node. It ends TLS, and passes the calls on.
//!
//! Gateway streams go through the [`Tap`]. No answer has a node's own address, so that no client finds a way around.
use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::stream::{self, BoxStream, StreamExt};
use http::header::{AUTHORIZATION, HeaderValue};
use kvarter_api::LEADER_KEY;
use kvarter_api::v1::cluster_admin_client::ClusterAdminClient;
use kvarter_api::v1::connect_response::Message;
use kvarter_api::v1::device_gateway_client::DeviceGatewayClient;
use kvarter_api::v1::device_gateway_server::{DeviceGateway, DeviceGatewayServer};
use kvarter_api::v1::{ClusterStatus, ConnectRequest, ConnectResponse, GetClusterStatusRequest};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::server::{Grpc, UnaryService};
use tonic::transport::server::{TcpConnectInfo, TcpIncoming, TlsConnectInfo};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Identity, Server, ServerTlsConfig};
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;

use super::Testbed;
use super::tap::Tap;
use crate::target::Proxy;

const CONNECT: &str = "/kvarter.v1.DeviceGateway/Connect";
const CLUSTER_STATUS: &str = "/kvarter.v1.ClusterAdmin/GetClusterStatus";
/// On their way to the node.
const REQUESTS_MAX: usize = 64;
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// They run until this is dropped.
pub(super) struct Relays {
    /// The port of each relay, by node.
    proxies: BTreeMap<u64, Proxy>,
    tap: Arc<Mutex<Tap>>,
    _servers: JoinSet<Result<(), tonic::transport::Error>>,
}

/// The server behind one proxy.
#[derive(Clone)]
struct Relay {
    node: u64,
    channel: Channel,
    /// Of all relays, by node.
    addresses: BTreeMap<u64, String>,
    /// The header with the gateway's token.
    authorization: HeaderValue,
    tap: Arc<Mutex<Tap>>,
}

/// One connection of a gateway stream.
struct Call {
    relay: Relay,
    /// Its index in the tap, from its `open` on.
    connection: Option<usize>,
    from_gateway: Streaming<ConnectRequest>,
    to_gateway: VecDeque<Message>,
    from_node: Streaming<ConnectResponse>,
    /// `None` after the gateway's last request.
    to_node: Option<mpsc::Sender<ConnectRequest>>,
}

impl Relays {
    pub(super) async fn open(testbed: &Testbed<'_>, tap: &Arc<Mutex<Tap>>) -> anyhow::Result<Self> {
        let mut proxies = BTreeMap::new();
        let mut listeners = Vec::new();
        for node in &testbed.target.nodes {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
            proxies.insert(node.id, Proxy::open(listener.local_addr()?.to_string()).await?);
            listeners.push((node, TcpIncoming::from(listener).with_nodelay(Some(true))));
        }

        let read = |file: &str| std::fs::read(testbed.site.cluster().certificates().join(file));
        let authority = Certificate::from_pem(read("ca.pem")?);
        let client_tls = ClientTlsConfig::new().ca_certificate(authority.clone());
        let server_tls = ServerTlsConfig::new().client_ca_root(authority).client_auth_optional(true);
        let mut servers = JoinSet::new();
        for (node, listener) in listeners {
            let endpoint = Channel::from_shared(format!("https://{}", node.api_address))?;
            let relay = Relay {
                node: node.id,
                channel: endpoint.tls_config(client_tls.clone())?.connect_lazy(),
                addresses: proxies.iter().map(|(id, proxy)| (*id, proxy.address().to_owned())).collect(),
                authorization: format!("Bearer {}", testbed.token).parse()?,
                tap: Arc::clone(tap),
            };
            let certificate = read(&format!("node{}.pem", node.id))?;
            let key = read(&format!("node{}.key", node.id))?;
            let tls = server_tls.clone().identity(Identity::from_pem(certificate, key));
            servers.spawn(Server::builder().tls_config(tls)?.serve_with_incoming(relay, listener));
        }
        Ok(Self { proxies, tap: Arc::clone(tap), _servers: servers })
    }

    pub(super) fn endpoints(&self) -> Vec<String> {
        self.proxies.values().map(|proxy| proxy.address().to_owned()).collect()
    }

    /// The number of TCP connections so far, at all relays.
    pub(super) fn attempts(&self) -> u64 {
        self.proxies.values().map(Proxy::attempts).sum()
    }

    pub(super) fn attempts_at(&self, node: u64) -> u64 {
        self.proxies[&node].attempts()
    }

    /// Also ends a [`Self::block`].
    pub(super) fn cut(&self) {
        self.tap.lock().on_fault("breaks all connections, and accepts new ones");
        self.proxies.values().for_each(Proxy::cut);
    }

    pub(super) fn block(&self) {
        self.tap.lock().on_fault("breaks all connections, and all new ones");
        self.proxies.values().for_each(Proxy::block);
    }

    /// The node's relay accepts connections and answers nothing.
    pub(super) fn silence(&self, node: u64) {
        self.proxies[&node].silence();
    }
}

impl Relay {
    async fn answer(self, mut request: http::Request<Body>) -> Result<http::Response<Body>, !> {
        self.tap.lock().log("gateway", format_args!("calls {} at node {}", request.uri().path(), self.node));
        // TLS has verified the certificate. The node cannot see it, and gets the token instead.
        let tls = request.extensions().get::<TlsConnectInfo<TcpConnectInfo>>();
        if tls.and_then(TlsConnectInfo::peer_certs).is_some() {
            request.headers_mut().entry(AUTHORIZATION).or_insert(self.authorization.clone());
        }
        let mut response = match request.uri().path() {
            CONNECT => DeviceGatewayServer::new(self).call(request).await?,
            CLUSTER_STATUS => Grpc::new(ProstCodec::default()).unary(self, request).await,
            _ => self.forward(request).await.unwrap_or_else(|error| Status::unavailable(error.to_string()).into_http()),
        };
        response.headers_mut().remove(LEADER_KEY);
        Ok(response)
    }

    async fn forward(mut self, request: http::Request<Body>) -> Result<http::Response<Body>, tonic::transport::Error> {
        poll_fn(|ctx| self.channel.poll_ready(ctx)).await?;
        self.channel.call(request).await
    }
}

impl Service<http::Request<Body>> for Relay {
    type Response = http::Response<Body>;
    type Error = !;
    type Future = BoxFuture<Self::Response, !>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        Box::pin(self.clone().answer(request))
    }
}

impl UnaryService<GetClusterStatusRequest> for Relay {
    type Response = ClusterStatus;
    type Future = BoxFuture<Response<ClusterStatus>, Status>;

    fn call(&mut self, request: Request<GetClusterStatusRequest>) -> Self::Future {
        let Self { addresses, channel, .. } = self.clone();
        Box::pin(async move {
            let mut response = ClusterAdminClient::new(channel).get_cluster_status(request).await?;
            for node in &mut response.get_mut().nodes {
                node.api_address.clone_from(&addresses[&node.id]);
            }
            Ok(response)
        })
    }
}

#[tonic::async_trait]
impl DeviceGateway for Relay {
    type ConnectStream = BoxStream<'static, Result<ConnectResponse, Status>>;

    async fn connect(
        &self,
        request: Request<Streaming<ConnectRequest>>,
    ) -> Result<Response<Self::ConnectStream>, Status> {
        let (metadata, extensions, from_gateway) = request.into_parts();
        let (to_node, requests) = mpsc::channel(REQUESTS_MAX);
        let request = Request::from_parts(metadata, extensions, ReceiverStream::new(requests));
        let response = DeviceGatewayClient::new(self.channel.clone()).connect(request).await;
        let response = response.map_err(|status| self.tap.lock().on_refusal(None, &status))?;
        let relay = self.clone();
        let to_node = Some(to_node);
        Ok(response.map(|from_node| {
            let call = Call { relay, connection: None, from_gateway, to_gateway: VecDeque::new(), from_node, to_node };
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
        let tap = &self.relay.tap;
        loop {
            let is_stalled = tap.lock().faults.is_stalled;
            let is_due = |message: &mut Message| !(is_stalled && matches!(message, Message::Acknowledged(_)));
            if let Some(message) = self.to_gateway.pop_front_if(is_due) {
                tap.lock().on_relayed(&message);
                return Ok(Some(message));
            }
            tokio::select! {
                request = self.from_gateway.message(), if self.to_node.is_some() => {
                    let Some((mut request, to_node)) = request?.zip(self.to_node.as_ref()) else {
                        self.to_node = None;
                        continue;
                    };
                    tap.lock().on_request(self.relay.node, &mut self.connection, &mut request)?;
                    // If the node has ended the call, its last response has the reason.
                    drop(to_node.send(request).await);
                }
                response = self.from_node.message() => {
                    let response = response.map_err(|status| tap.lock().on_refusal(self.connection, &status))?;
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
