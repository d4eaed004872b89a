//! Piggybacks commit notifications on the entries that follow them. When no entry is waiting, the Raft library sends
//! followers a separate message for each commit. With an entry every few milliseconds, that is every second message.

use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use tokio::time::{Instant, timeout_at};

use crate::raft::{LogId, Types};

/// How long a commit notification is held back, in case new entries can carry it.
const WAIT: Duration = Duration::from_millis(25);

type Append = AppendEntriesRequest<Types>;

struct Riding<S> {
    requests: S,
    /// The last entry that was sent on this stream.
    sent: Option<LogId>,
    /// The newest commit notification that is held back, and the time at which to send it without entries.
    waiting: Option<(Append, Instant)>,
}

/// Forwards `requests`, but briefly holds back those that only announce a commit, and drops them if another request
/// follows in time.
pub(super) fn riding(requests: impl Stream<Item = Append> + Send + Unpin) -> impl Stream<Item = Append> + Send {
    let riding = Riding { requests: requests.fuse(), sent: None, waiting: None };
    futures::stream::unfold(riding, |mut riding| async move { Some((riding.next().await?, riding)) })
}

impl<S: Stream<Item = Append> + Unpin> Riding<S> {
    async fn next(&mut self) -> Option<Append> {
        loop {
            let alone_at = self.waiting.as_ref().map(|(_, at)| *at);
            let next = match alone_at {
                Some(at) => timeout_at(at, self.requests.next()).await.unwrap_or(None),
                None => self.requests.next().await,
            };
            let Some(request) = next else { return self.waiting.take().map(|(commit, _)| commit) };
            if let Some(last) = request.entries.last() {
                self.sent = Some(last.log_id);
            } else if self.sent.is_some() && self.sent == request.prev_log_id {
                self.waiting = Some((request, alone_at.unwrap_or_else(|| Instant::now() + WAIT)));
                continue;
            }
            self.waiting = None;
            return Some(request);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::channel::mpsc;

    use super::*;
    use crate::raft::Vote;
    use crate::store_tests::{entry, log_id};

    fn append(entries: &[u64], committed: u64) -> Append {
        let before = entries.first().map_or(committed, |first| first - 1);
        AppendEntriesRequest {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(log_id(1, before)),
            entries: entries.iter().map(|index| entry(1, *index, b"")).collect(),
            leader_commit: Some(log_id(1, committed)),
        }
    }

    fn entries_and_commit(request: &Append) -> (usize, Option<u64>) {
        (request.entries.len(), request.leader_commit.map(|committed| committed.index()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_is_sent_with_the_next_entries_or_alone_after_a_short_wait() {
        let (mut leader, requests) = mpsc::channel(8);
        let mut sent = Box::pin(riding(requests));
        let begun = Instant::now();
        leader.try_send(append(&[], 4)).unwrap();
        assert_eq!(
            entries_and_commit(&sent.next().await.unwrap()),
            (0, Some(4)),
            "the first may ask where the follower is"
        );
        for request in [append(&[5], 4), append(&[], 5), append(&[6], 5), append(&[], 6)] {
            leader.try_send(request).unwrap();
        }
        assert_eq!(entries_and_commit(&sent.next().await.unwrap()), (1, Some(4)));
        assert_eq!(entries_and_commit(&sent.next().await.unwrap()), (1, Some(5)));
        assert_eq!(begun.elapsed(), Duration::ZERO);
        assert_eq!(entries_and_commit(&sent.next().await.unwrap()), (0, Some(6)));
        assert!((WAIT..WAIT * 2).contains(&begun.elapsed()));
        leader.try_send(append(&[7], 6)).unwrap();
        leader.try_send(append(&[], 7)).unwrap();
        drop(leader);
        assert_eq!(entries_and_commit(&sent.next().await.unwrap()), (1, Some(6)));
        assert_eq!(entries_and_commit(&sent.next().await.unwrap()), (0, Some(7)), "nothing is lost with the stream");
        assert!(sent.next().await.is_none());
    }
}
