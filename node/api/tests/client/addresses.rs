//! A client behind a load balancer, and one whose nodes are all replaced.

use std::future::{Ready, ready};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use kvarter_api::v1::{ClusterStatus, GetClusterStatusRequest, NodeStatus, cluster_admin_server};
use kvarter_api::{Client, ClientConfig, DRAINING_KEY};
use kvarter_testing::StubNodes;
use tokio::io::DuplexStream;
use tokio::time::{Instant, sleep};
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::service::Routes;
use tonic::{Code, Request, Response, Status};
use tonic_prost::ProstCodec;

use crate::node::{config, connect, refusal};

const BALANCER: &str = "stub.invalid:443";

#[derive(Default)]
struct State {
    members: Vec<String>,
    draining: Vec<u64>,
    stopping: Vec<u64>,
    /// Where the balancer sends new connections; `None`: the next one goes to a frozen node.
    backend: Option<usize>,
    frozen: Vec<DuplexStream>,
    connections: usize,
}

#[derive(Clone, Default)]
struct Cluster(Arc<Mutex<State>>);

impl Cluster {
    /// The nodes have ids from 0.
    fn start(count: u64) -> (Self, StubNodes) {
        let cluster = Self::default();
        let mut nodes = StubNodes::default();
        (0..count).for_each(|id| nodes.start(Routes::new(Node { id, cluster: cluster.clone() })));
        (cluster, nodes)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no test panicked")
    }

    async fn connect_through_balancer(&self, nodes: &StubNodes) -> Client {
        self.state().backend = Some(0);
        self.state().members = vec!["pod.invalid:7400".to_owned()];
        let cluster = self.clone();
        let addresses = nodes.addresses();
        let connector = nodes.connector();
        let balance = move |address: &str| {
            if address != BALANCER {
                return connector(address);
            }
            let mut state = cluster.state();
            state.connections += 1;
            if let Some(backend) = state.backend {
                return connector(&addresses[backend]);
            }
            let (near, far) = tokio::io::duplex(4_096);
            state.frozen.push(far);
            state.backend = Some(0);
            Ok(TokioIo::new(near))
        };
        let config = ClientConfig { endpoints: vec![BALANCER.to_owned()], ..config(nodes) };
        Client::connect_with(config, balance).await.expect("a node is up")
    }
}

/// Serves only the status.
#[derive(Clone)]
struct Node {
    id: u64,
    cluster: Cluster,
}

impl UnaryService<GetClusterStatusRequest> for Node {
    type Response = ClusterStatus;
    type Future = Ready<Result<Response<ClusterStatus>, Status>>;

    fn call(&mut self, _: Request<GetClusterStatusRequest>) -> Self::Future {
        let state = self.cluster.state();
        if state.stopping.contains(&self.id) {
            return ready(Err(refusal(Code::Unavailable, "STOPPING")));
        }
        let member = |api_address| NodeStatus { api_address, reachable: true, ..NodeStatus::default() };
        let nodes = state.members.iter().cloned().map(member).collect();
        let mut response = Response::new(ClusterStatus { nodes, answered_by: self.id, ..ClusterStatus::default() });
        if state.draining.contains(&self.id) {
            response.metadata_mut().insert(DRAINING_KEY, "true".parse().expect("ASCII"));
        }
        ready(Ok(response))
    }
}

impl NamedService for Node {
    const NAME: &str = cluster_admin_server::SERVICE_NAME;
}

impl Service<http::Request<Body>> for Node {
    type Response = http::Response<Body>;
    type Error = !;
    type Future = BoxFuture<Self::Response, !>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let node = self.clone();
        Box::pin(async move { Ok(Grpc::new(ProstCodec::default()).unary(node, request).await) })
    }
}

async fn answering(client: &Client) -> u64 {
    client.cluster_status().await.expect("a node answers").answered_by
}

#[tokio::test(start_paused = true)]
async fn behind_a_balancer_a_connection_is_kept_until_its_node_drains_or_fails() {
    let (cluster, nodes) = Cluster::start(3);
    let client = cluster.connect_through_balancer(&nodes).await;
    assert_eq!(answering(&client).await, 0);
    cluster.state().backend = Some(1);
    cluster.state().draining.push(0);
    assert_eq!([answering(&client).await, answering(&client).await], [0, 1]);

    let connections = cluster.state().connections;
    sleep(Duration::from_secs(30)).await;
    assert_eq!(cluster.state().connections, connections);
    assert_eq!(client.members(), [""; 0], "no pod can be reached");

    cluster.state().backend = Some(2);
    cluster.state().stopping.push(1);
    assert_eq!(answering(&client).await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_handshake_with_a_frozen_node_ends_before_the_attempt() {
    let (cluster, nodes) = Cluster::start(1);
    let client = cluster.connect_through_balancer(&nodes).await;
    cluster.state().backend = None;
    let begun = Instant::now();
    assert_eq!(answering(&client).await, 0);
    assert!(begun.elapsed() < client.config().attempt_deadline);
}

#[tokio::test(start_paused = true)]
async fn an_idle_client_keeps_a_cluster_whose_nodes_are_all_replaced() {
    let (cluster, nodes) = Cluster::start(6);
    let addresses = nodes.addresses();
    let client = connect(&nodes, ClientConfig { endpoints: addresses[..3].to_vec(), ..config(&nodes) }).await;
    for (replaced, members) in (0..).zip(addresses[1..].windows(3)) {
        cluster.state().stopping.push(replaced);
        cluster.state().members = members.to_vec();
        sleep(Duration::from_secs(21)).await;
    }
    assert!(answering(&client).await >= 3);
    assert_eq!(client.members(), addresses[3..]);
}
