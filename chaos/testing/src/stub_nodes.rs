//! Nodes that serve a test's own gRPC services with mutual TLS. Connections are in memory, so time can be paused.

use std::collections::BTreeMap;
use std::io;

use hyper_util::rt::TokioIo;
use tokio::io::DuplexStream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::transport::server::TlsConnectInfo;
use tonic::transport::{self, Certificate, Server, ServerTlsConfig};

use crate::{Authority, Identity};

const HOST: &str = "stub.invalid";
/// Connections that a node has not accepted yet.
const BACKLOG: usize = 128;
/// For each direction of a connection.
const BUFFER_BYTES: usize = 256 << 10;

/// The nodes of one cluster. They stop accepting connections when this is dropped.
#[derive(Default)]
pub struct StubNodes {
    authority: Authority,
    listeners: BTreeMap<String, mpsc::Sender<io::Result<DuplexStream>>>,
    tasks: JoinSet<()>,
}

impl StubNodes {
    /// Starts a node with these services.
    pub fn start(&mut self, services: Routes) {
        let identity = self.authority.issue("node:1", &[HOST]);
        let tls = ServerTlsConfig::new()
            .identity(transport::Identity::from_pem(identity.certificate_pem, identity.key_pem))
            .client_ca_root(Certificate::from_pem(identity.ca_pem));
        let mut server = Server::builder().tls_config(tls).expect("a valid identity");
        let serving = server.add_routes(services).serve_with_incoming(self.listen());
        self.tasks.spawn(async move { serving.await.expect("the server runs") });
    }

    /// Adds a node that refuses connections.
    pub fn add_dead(&mut self) {
        drop(self.listen());
    }

    /// `host:port` of all nodes, in the order in which they were added.
    pub fn addresses(&self) -> Vec<String> {
        self.listeners.keys().cloned().collect()
    }

    /// A new certificate for the client `test`.
    pub fn issue_client_identity(&self) -> Identity {
        self.authority.issue("client:test", &[])
    }

    /// Connects to the nodes that were added so far, by address. It is the argument of `Client::connect_with`.
    pub fn connector(&self) -> impl Fn(&str) -> io::Result<TokioIo<DuplexStream>> + use<> {
        let listeners = self.listeners.clone();
        move |address| {
            let listener = listeners.get(address).ok_or(io::ErrorKind::HostUnreachable)?;
            let (client, server) = tokio::io::duplex(BUFFER_BYTES);
            listener.try_send(Ok(server)).map_err(|_closed| io::ErrorKind::ConnectionRefused)?;
            Ok(TokioIo::new(client))
        }
    }

    fn listen(&mut self) -> ReceiverStream<io::Result<DuplexStream>> {
        let (listener, connections) = mpsc::channel(BACKLOG);
        let port = 7400 + self.listeners.len();
        self.listeners.insert(format!("{HOST}:{port}"), listener);
        ReceiverStream::new(connections)
    }
}

/// The certificate that the client of a request showed to a stub node, DER.
pub fn client_certificate<T>(request: &tonic::Request<T>) -> Vec<u8> {
    let connection = request.extensions().get::<TlsConnectInfo<()>>().expect("a connection to a stub node");
    let certificates = connection.peer_certs().expect("the client shows its certificate");
    certificates[0].to_vec()
}

/// The methods of a `kvarter.v1` service that a test does not call, in the form that `async_trait` gives them.
#[macro_export]
macro_rules! not_served {
    ($($method:ident($Request:ident) -> $Response:ty;)+) => {$(
        fn $method<'service: 'call, 'call>(
            &'service self,
            _request: tonic::Request<kvarter_api::v1::$Request>,
        ) -> std::pin::Pin<Box<dyn Future<Output = Result<tonic::Response<$Response>, tonic::Status>> + Send + 'call>>
        where
            Self: 'call,
        {
            Box::pin(async { Err(tonic::Status::unimplemented("not in this test")) })
        }
    )+};
}
