//! A stable local address in front of `kubectl port-forward`.
//!
//! kubectl exits when the pod refuses or resets any one connection. After other errors it keeps running, but may
//! forward nothing. It is therefore replaced after each error.
use std::net::SocketAddr;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail};
use tokio::io::{self, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, ChildStderr, ChildStdout, Command};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::children::{DEADLINE, ProcessGroup};

/// Limits the calls to the API server while a pod is down.
const RESTART_PAUSE: Duration = Duration::from_millis(250);

/// A running `kubectl port-forward`.
pub(super) struct Tunnel {
    address: SocketAddr,
    output: BufReader<ChildStdout>,
    errors: BufReader<ChildStderr>,
    _child: Child,
    _group: ProcessGroup,
}

impl Tunnel {
    pub(super) async fn open(command: &mut Command) -> anyhow::Result<Self> {
        let opening = async {
            let group = ProcessGroup::around(command)?;
            let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
            let mut output = BufReader::new(child.stdout.take().expect("it is piped"));
            let mut errors = BufReader::new(child.stderr.take().expect("it is piped"));
            let mut lines = (&mut output).lines();
            while let Some(line) = lines.next_line().await? {
                if let Some((address, _)) = line.strip_prefix("Forwarding from ").and_then(|it| it.split_once(' ')) {
                    return Ok(Self { address: address.parse()?, output, errors, _child: child, _group: group });
                }
            }
            let mut cause = String::new();
            errors.read_to_string(&mut cause).await?;
            bail!("kubectl port-forward: {}", cause.trim())
        };
        let opened = timeout(DEADLINE, opening).await;
        opened.with_context(|| format!("kubectl port-forward: no answer within {DEADLINE:?}"))?
    }

    /// Relays connections until kubectl fails.
    async fn serve(self, listener: &TcpListener) -> io::Result<()> {
        let mut output = self.output.lines();
        let mut errors = self.errors.lines();
        let mut relays = JoinSet::new();
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    relays.spawn(relay(accepted?.0, self.address));
                }
                Some(_) = relays.join_next() => {}
                line = output.next_line() => if line?.is_none() {
                    return Ok(());
                },
                line = errors.next_line() => match line? {
                    None => return Ok(()),
                    Some(line) if is_error(&line) => return Err(io::Error::other(line)),
                    Some(_) => {}
                },
            }
        }
    }
}

/// Errors begin like `E0920`. Those of other files, such as for an unavailable API group, do not affect the tunnel.
fn is_error(line: &str) -> bool {
    line.starts_with('E') && line.contains(" portforward.go:")
}

/// Never returns. While there is no tunnel, it closes new connections, so that clients try another node at once.
pub(super) async fn forward(listener: TcpListener, mut command: Command, mut tunnel: anyhow::Result<Tunnel>) {
    loop {
        let ended = async { anyhow::Ok(tunnel?.serve(&listener).await?) }.await;
        tracing::debug!(?ended, "kubectl port-forward starts again");
        let mut opening = Box::pin(async {
            sleep(RESTART_PAUSE).await;
            Tunnel::open(&mut command).await
        });
        tunnel = loop {
            tokio::select! {
                opened = &mut opening => break opened,
                Ok(_) = listener.accept() => {}
            }
        };
    }
}

/// Closes in order even if the client does not: a reset or unread data would break kubectl's other connections.
async fn relay(mut client: TcpStream, address: SocketAddr) -> io::Result<()> {
    let mut tunnel = TcpStream::connect(address).await?;
    client.set_nodelay(true)?;
    tunnel.set_nodelay(true)?;
    if io::copy_bidirectional(&mut client, &mut tunnel).await.is_err() {
        drop(client);
        tunnel.shutdown().await?;
        timeout(DEADLINE, io::copy(&mut tunnel, &mut io::sink())).await??;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_address_outlasts_a_tunnel_that_exits_or_only_logs_an_error() {
        let kubectl = |pod: &TcpListener, end: &str| {
            let mut command = Command::new("sh");
            command.arg("-c").arg(format!("echo 'Forwarding from {} -> 7400'; {end}", pod.local_addr().unwrap()));
            command
        };
        let bind = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
        for end in ["exit 1", "echo 'E0828 1 portforward.go:346] Timeout occurred' >&2; sleep 120"] {
            let old_pod = bind().await;
            let new_pod = bind().await;
            let listener = bind().await;
            let address = listener.local_addr().unwrap();
            let first = Tunnel::open(&mut kubectl(&old_pod, end)).await;
            let mut tasks = JoinSet::new();
            tasks.spawn(forward(listener, kubectl(&new_pod, "sleep 120"), first));
            tasks.spawn(async move { new_pod.accept().await.unwrap().0.write_u8(7).await.unwrap() });
            let answered = async {
                while TcpStream::connect(address).await.unwrap().read_u8().await.is_err() {
                    sleep(RESTART_PAUSE).await;
                }
            };
            timeout(Duration::from_secs(100), answered).await.unwrap();
        }
    }
}
