//! Cuts a part off from its plants and its broker, from outside of its thread.
//!
//! A thread that hangs cannot be killed, and may wake between its check of the lease and its write. So a part that runs
//! once steers only through a [`FencedStream`], or asks [`Fence::is_closed_here`] before each datagram. The fence
//! belongs to the part's thread, like the label of its log.

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::net::Shutdown;
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

thread_local! {
    static CURRENT: RefCell<Fence> = RefCell::default();
}

#[derive(Clone, Debug, Default)]
pub struct Fence {
    is_closed: Arc<AtomicBool>,
    streams: Arc<Mutex<Vec<Weak<TcpStream>>>>,
}

impl Fence {
    /// Applies to the streams that this thread makes from now on.
    pub fn enter(&self) {
        CURRENT.set(self.clone());
    }

    /// Whether the fence of this thread is closed.
    pub fn is_closed_here() -> bool {
        CURRENT.with_borrow(|fence| fence.is_closed.load(Ordering::SeqCst))
    }

    /// All later writes fail, also on new streams. The peers see the connections end, so a plant that accepts only one
    /// is free for a successor.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        // A thread that hangs with the lock is not within a write, and checks the flag before its next one.
        let Ok(streams) = self.streams.try_lock() else { return };
        for stream in streams.iter().filter_map(Weak::upgrade) {
            // The connection may have ended already.
            drop(shut_down(&stream, Shutdown::Both));
        }
    }
}

#[derive(Debug)]
pub struct FencedStream {
    stream: Arc<TcpStream>,
    fence: Fence,
}

impl FencedStream {
    /// Puts `stream` behind the fence of this thread.
    pub fn new(stream: TcpStream) -> Self {
        let stream = Arc::new(stream);
        let fence = CURRENT.with_borrow(Fence::clone);
        let mut streams = fence.streams.lock().unwrap_or_else(PoisonError::into_inner);
        streams.retain(|stream| stream.strong_count() > 0);
        streams.push(Arc::downgrade(&stream));
        drop(streams);
        Self { stream, fence }
    }

    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.try_read(buffer)
    }
}

impl AsyncRead for FencedStream {
    fn poll_read(self: Pin<&mut Self>, ctx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            ready!(self.stream.poll_read_ready(ctx))?;
            match self.try_read(buffer.initialize_unfilled()) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read.map(|bytes| buffer.advance(bytes))),
            }
        }
    }
}

impl AsyncWrite for FencedStream {
    fn poll_write(self: Pin<&mut Self>, ctx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        while !self.fence.is_closed.load(Ordering::SeqCst) {
            ready!(self.stream.poll_write_ready(ctx))?;
            match self.stream.try_write(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                written => return Poll::Ready(written),
            }
        }
        Poll::Ready(Err(io::Error::new(ErrorKind::BrokenPipe, "the part no longer runs on this server")))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(shut_down(&self.stream, Shutdown::Write))
    }
}

/// tokio offers this only to a stream's sole owner.
fn shut_down(stream: &TcpStream, how: Shutdown) -> io::Result<()> {
    std::net::TcpStream::from(stream.as_fd().try_clone_to_owned()?).shutdown(how)
}
