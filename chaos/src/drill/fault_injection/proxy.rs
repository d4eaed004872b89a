//! A proxy between a client and a node. It forwards bytes in both directions, and can break or block all connections.
use std::io;
use std::net::Ipv4Addr;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Runs until it is dropped.
pub(super) struct Proxy {
    address: String,
    /// Each value that is sent breaks all connections.
    is_blocked: watch::Sender<bool>,
    _task: JoinSet<()>,
}

impl Proxy {
    /// Listens on a free loopback port, and forwards connections to `address`.
    pub(super) async fn open(address: String) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let own = listener.local_addr()?.to_string();
        let (is_blocked, seen) = watch::channel(false);
        let mut task = JoinSet::new();
        task.spawn(serve(listener, address, seen));
        Ok(Self { address: own, is_blocked, _task: task })
    }

    pub(super) fn address(&self) -> &str {
        &self.address
    }

    /// Breaks all connections; new ones are accepted.
    pub(super) fn cut(&self) {
        self.is_blocked.send_replace(false);
    }

    /// Breaks all connections, and new ones until the next [`Self::cut`].
    pub(super) fn block(&self) {
        self.is_blocked.send_replace(true);
    }
}

async fn serve(listener: TcpListener, address: String, is_blocked: watch::Receiver<bool>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let Ok((client, _)) = accepted else { continue };
                let (address, mut cuts) = (address.clone(), is_blocked.clone());
                if *cuts.borrow_and_update() {
                    continue;
                }
                connections.spawn(async move {
                    tokio::select! {
                        () = pass(client, &address) => {}
                        _ = cuts.changed() => {}
                    }
                });
            }
            Some(_ended) = connections.join_next() => {}
        }
    }
}

async fn pass(mut client: TcpStream, address: &str) {
    // If the node is down, or either side closes its connection, the other connection is closed too.
    let Ok(mut node) = TcpStream::connect(address).await else { return };
    drop((client.set_nodelay(true), node.set_nodelay(true)));
    drop(copy_bidirectional(&mut client, &mut node).await);
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn bytes_go_through_until_the_wire_is_cut() {
        let node = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let proxy = Proxy::open(node.local_addr().unwrap().to_string()).await.unwrap();
        for _ in 0..2 {
            let mut client = TcpStream::connect(proxy.address()).await.unwrap();
            let (mut accepted, _) = node.accept().await.unwrap();
            client.write_all(b"hello").await.unwrap();
            let mut heard = [0; 5];
            accepted.read_exact(&mut heard).await.unwrap();
            assert_eq!(&heard, b"hello");
            proxy.cut();
            assert!(matches!(client.read(&mut heard).await, Ok(0) | Err(_)), "cut off");
        }
        proxy.block();
        let mut client = TcpStream::connect(proxy.address()).await.unwrap();
        assert!(matches!(client.read(&mut [0]).await, Ok(0) | Err(_)), "blocked");
    }
}
