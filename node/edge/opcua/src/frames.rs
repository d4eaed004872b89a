//! Checks each frame before the library sees it. The library would wait for, and store, as many bytes as a header
//! announces, up to 4 GiB.
use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};
use tokio_util::bytes::{Bytes, BytesMut};

use crate::opening::OpeningKeys;

/// Three letters for the type, one for the position in the message, and the size.
pub(crate) const HEADER_BYTES: usize = 8;
/// The size limit of a frame is twice what the client asks for, since some servers do not count their headers.
const FRAME_BYTES_MAX: usize = 128 << 10;
const TYPES: [&[u8]; 5] = [b"ACK", b"ERR", b"OPN", b"MSG", b"CLO"];

/// Why the frames were refused, once they are.
pub(crate) type Objection = Arc<OnceLock<&'static str>>;

pub(crate) struct CheckedFrames<R> {
    reader: R,
    /// The keys for checking the answers that open the channel. `None` on a channel without security.
    keys: Option<Arc<OpeningKeys>>,
    unchecked: BytesMut,
    /// What is left of one frame.
    checked: Bytes,
    objection: Objection,
}

impl<R> CheckedFrames<R> {
    pub(crate) fn new(reader: R, keys: Option<Arc<OpeningKeys>>, objection: Objection) -> Self {
        Self { reader, keys, unchecked: BytesMut::new(), checked: Bytes::new(), objection }
    }

    /// `None` until a whole frame has arrived.
    fn next_frame(&mut self) -> io::Result<Option<Bytes>> {
        let Some(header) = self.unchecked.first_chunk() else { return Ok(None) };
        let size = frame_bytes(*header).map_err(|reason| io::Error::other(*self.objection.get_or_init(|| reason)))?;
        if self.unchecked.len() < size {
            return Ok(None);
        }
        let frame = self.unchecked.split_to(size).freeze();
        match &self.keys {
            // This is also how some servers refuse a client, so it is no objection to the frame's form.
            Some(keys) if frame.starts_with(b"OPN") => {
                keys.admit(frame).map(Some).ok_or(io::ErrorKind::InvalidData.into())
            }
            _ => Ok(Some(frame)),
        }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for CheckedFrames<R> {
    fn poll_read(mut self: Pin<&mut Self>, ctx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        while self.checked.is_empty() {
            if let Some(frame) = self.next_frame()? {
                self.checked = frame;
                break;
            }
            let mut arrived = ReadBuf::new(buffer.initialize_unfilled());
            ready!(Pin::new(&mut self.reader).poll_read(ctx, &mut arrived))?;
            if arrived.filled().is_empty() {
                break;
            }
            self.unchecked.extend_from_slice(arrived.filled());
        }
        let count = self.checked.len().min(buffer.remaining());
        buffer.put_slice(&self.checked.split_to(count));
        Poll::Ready(Ok(()))
    }
}

fn frame_bytes(header: [u8; HEADER_BYTES]) -> Result<usize, &'static str> {
    let [_, _, _, _, size @ ..] = header;
    let size = u32::from_le_bytes(size) as usize;
    if !TYPES.iter().any(|name| header.starts_with(name)) || size <= HEADER_BYTES {
        return Err("it is not OPC UA");
    }
    if size > FRAME_BYTES_MAX {
        return Err("it is larger than was agreed");
    }
    Ok(size)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt as _;

    use super::*;

    /// What passes if `stream` is read in pieces of this size, and the objection.
    async fn read(stream: &[u8], piece_bytes: usize) -> (Vec<u8>, Option<&'static str>) {
        let mut frames = CheckedFrames::new(stream, None, Objection::default());
        let mut passed = Vec::new();
        let mut piece = vec![0; piece_bytes];
        while let Ok(count @ 1..) = frames.read(&mut piece).await {
            passed.extend(&piece[..count]);
        }
        (passed, frames.objection.get().copied())
    }

    #[tokio::test]
    async fn an_oversized_frame_is_found_by_its_header_wherever_the_stream_is_split() {
        let valid = b"MSGF\x10\0\0\0HTTP/1.1ACKF\x09\0\0\0.";
        let stream = [valid.as_slice(), b"MSGC\0\0\0\x40"].concat();
        for piece_bytes in 1..=stream.len() {
            assert_eq!(read(&stream, piece_bytes).await, (valid.to_vec(), Some("it is larger than was agreed")));
        }
    }

    #[tokio::test]
    async fn another_protocol_and_an_empty_frame_are_refused() {
        for stream in [b"HTTP/1.1", b"MSGF\0\0\0\0"] {
            assert_eq!(read(stream, 100).await, (Vec::new(), Some("it is not OPC UA")));
        }
    }
}
