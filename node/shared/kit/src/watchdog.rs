//! Feeds systemd's watchdog, by the protocol of `sd_notify(3)`.

use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tokio::time::sleep;

use crate::log;

const FEED_INTERVAL: Duration = Duration::from_secs(1);

/// Feeds the unit's watchdog whenever `is_alive`, if it has one. Poll it on the runtime that does the work.
pub async fn feed(is_alive: impl Fn() -> bool) -> ! {
    match std::env::var("NOTIFY_SOCKET") {
        Ok(socket) if std::env::var_os("WATCHDOG_USEC").is_some() => feed_at(&socket, is_alive).await,
        _ => std::future::pending().await,
    }
}

async fn feed_at(name: &str, is_alive: impl Fn() -> bool) -> ! {
    // It stays open, since an overloaded process may have no file descriptor left.
    let socket = UnixDatagram::unbound().and_then(|socket| socket.set_nonblocking(true).map(|()| socket));
    let send = || socket.as_ref().map_err(io::Error::kind)?.send_to_addr(b"WATCHDOG=1", &address(name)?);
    let mut has_warned = false;
    loop {
        if is_alive()
            && let Err(error) = send()
            && !has_warned
        {
            log(format_args!("warning: systemd's watchdog at {name} cannot be fed: {error}"));
            has_warned = true;
        }
        sleep(FEED_INTERVAL).await;
    }
}

fn address(name: &str) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.strip_prefix('@') {
        return <SocketAddr as std::os::linux::net::SocketAddrExt>::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_watchdog_is_fed_only_while_the_work_goes_on() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notify");
        let systemd = UnixDatagram::bind(&path).unwrap();
        systemd.set_nonblocking(true).unwrap();
        let hangs_at = Instant::now() + FEED_INTERVAL * 3;
        timeout(FEED_INTERVAL * 8, feed_at(path.to_str().unwrap(), || Instant::now() < hangs_at)).await.unwrap_err();
        let mut buffer = [0; 32];
        let messages = std::iter::from_fn(|| systemd.recv(&mut buffer).ok().map(|bytes| buffer[..bytes].to_vec()));
        assert_eq!(messages.collect::<Vec<_>>(), [b"WATCHDOG=1"; 3]);
    }
}
