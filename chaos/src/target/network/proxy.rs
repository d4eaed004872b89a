//! A proxy between a client and a server. It forwards bytes in both directions, and can break, block or silence all
//! connections.
use std::io;
use std::net::Ipv4Addr;
use std::pin::pin;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Runs until it is dropped.
pub(crate) struct Proxy {
    address: String,
    /// Each value that is sent ends the forwarding on all connections.
    mode: watch::Sender<Mode>,
    _task: JoinSet<()>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Open,
    Blocked,
    Silent,
}

impl Proxy {
    /// Listens on a free loopback port, and forwards connections to `address`.
    pub(crate) async fn open(address: String) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let own = listener.local_addr()?.to_string();
        let (mode, seen) = watch::channel(Mode::Open);
        let mut task = JoinSet::new();
        task.spawn(serve(listener, address, seen));
        Ok(Self { address: own, mode, _task: task })
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Breaks all connections; new ones are accepted.
    pub(crate) fn cut(&self) {
        self.mode.send_replace(Mode::Open);
    }

    /// Breaks all connections, and new ones until the next [`Self::cut`].
    pub(crate) fn block(&self) {
        self.mode.send_replace(Mode::Blocked);
    }

    /// Keeps all connections open until the next [`Self::cut`], and forwards nothing, like a network that drops packets.
    pub(crate) fn silence(&self) {
        self.mode.send_replace(Mode::Silent);
    }
}

async fn serve(listener: TcpListener, address: String, mode: watch::Receiver<Mode>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let Ok((client, _)) = accepted else { continue };
                connections.spawn(keep(client, address.clone(), mode.clone()));
            }
            Some(_ended) = connections.join_next() => {}
        }
    }
}

async fn keep(client: TcpStream, address: String, mut mode: watch::Receiver<Mode>) {
    // It owns the sockets, which so stay open while it is not polled.
    let mut passing = pin!(pass(client, &address));
    let is_open = *mode.borrow_and_update() == Mode::Open;
    if is_open {
        tokio::select! {
            () = &mut passing => return,
            _ = mode.changed() => {}
        }
    }
    drop(mode.wait_for(|mode| *mode != Mode::Silent).await);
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
