//! Adapts connections of the transport port to tonic, for clients and servers.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper_util::rt::TokioIo;
use tonic::codegen::Service;
use tonic::transport::Uri;
use tonic::transport::server::{Connected, TcpConnectInfo};

use crate::ports::{ByteStream, Transport};

/// Opens connections to a peer on demand.
#[derive(Clone)]
pub(super) struct Connector(pub(super) Arc<dyn Transport>);

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn ByteStream>>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, peer: Uri) -> Self::Future {
        let transport = Arc::clone(&self.0);
        Box::pin(async move {
            let address = peer.authority().map_or("", |authority| authority.as_str());
            Ok(TokioIo::new(transport.connect(address).await?))
        })
    }
}

/// An incoming connection of a peer.
impl Connected for Box<dyn ByteStream + '_> {
    /// tonic provides a request's certificates only with this type. The addresses stay unknown, since peers are
    /// identified by their certificates.
    type ConnectInfo = TcpConnectInfo;

    fn connect_info(&self) -> TcpConnectInfo {
        TcpConnectInfo { local_addr: None, remote_addr: None }
    }
}
