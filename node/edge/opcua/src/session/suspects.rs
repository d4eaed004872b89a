//! Reads the devices that may have a slow or failed controller, without holding up the others.
//!
//! A SCADA system may wait for such a controller at each of its values. So the calls of a slow request become suspects. A
//! suspect is read apart from all others, at first one node at a time. Its requests grow while they stay short, and it is
//! cleared once all its nodes are read quickly.
//!
//! Known suspects take turns. A pause follows each of their slow requests, in which the server has time for the others.
//! A suspect that blocks the server even with one node is suspended for a while.
use std::pin::pin;
use std::time::Duration;

use opcua::types::{DataValue, NodeId, ReadValueId};
use tokio::time::{Instant, sleep, timeout};

use super::reads::TimedValues;
use super::{BUSY_MAX, Session};
use crate::UaError;

/// The most new suspects that are read at once. Most are healthy, and must not wait behind the known ones.
pub(super) const NEW_SUSPECTS_MAX: usize = 4;
/// The pause after a suspect's slow request is as long as that request, up to this limit.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// How long a suspended call fails without a request. Its device may be noticed this late when it recovers.
const SUSPENSION: Duration = Duration::from_secs(60);

/// A call is recognised by the node and the attribute of its first item.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct CallKey(NodeId, u32);

impl CallKey {
    fn of(items: &[ReadValueId]) -> Option<Self> {
        items.first().map(|item| Self(item.node_id.clone(), item.attribute_id))
    }
}

#[derive(Clone, Copy)]
pub(super) enum Suspicion {
    New,
    Known,
}

impl Session {
    /// A request that takes longer than this delays writes and other reads too much.
    pub(super) fn slow_after(&self) -> Duration {
        self.channel.timeout / 2
    }

    pub(super) fn is_suspect(&self, items: &[ReadValueId]) -> bool {
        CallKey::of(items).is_some_and(|key| self.memory.suspects.lock().contains_key(&key))
    }

    /// Sets how many of `items` may share a request, and returns the previous limit. `None` clears the suspicion.
    pub(super) fn limit_call(&self, items: &[ReadValueId], limit: Option<usize>) -> Option<usize> {
        let key = CallKey::of(items)?;
        let mut suspects = self.memory.suspects.lock();
        match limit {
            Some(limit) => suspects.insert(key, limit),
            None => suspects.remove(&key),
        }
    }

    pub(super) async fn read_apart(
        &self,
        items: &[ReadValueId],
        suspicion: Suspicion,
    ) -> Result<Vec<DataValue>, UaError> {
        let Some(key) = CallKey::of(items) else { return Ok(Vec::new()) };
        if self.memory.suspended.lock().get(&key).is_some_and(|until| Instant::now() < *until) {
            return Err(UaError::Timeout(self.channel.timeout));
        }
        let read_limit = *self.read_limit.lock();
        // The limit stays at 1 if a request fails, or if the connection ends meanwhile.
        let limit = self.limit_call(items, Some(1)).unwrap_or(read_limit);
        let mut queue = match suspicion {
            Suspicion::New => &self.new_suspects,
            Suspicion::Known => &self.known_suspects,
        };
        let mut turn = None;
        let mut values = Vec::with_capacity(items.len());
        let mut times = Vec::new();
        for part in items.chunks(limit) {
            if turn.is_none() {
                turn = Some(queue.acquire().await.expect("the semaphore is never closed"));
            }
            let answer = match suspicion {
                Suspicion::Known if limit == 1 => self.read_or_suspend(&key, part).await,
                _ => self.read_all(part).await,
            };
            let took = answer.as_ref().map_or(PAUSE_MAX, |answer| answer.took);
            if took > self.channel.timeout / 10 {
                sleep(took.min(PAUSE_MAX)).await;
                turn = None;
                queue = &self.known_suspects;
            }
            values.extend(answer?.values);
            times.push(took);
        }
        let next_limit = if times.iter().any(|took| *took > self.slow_after()) {
            Some(limit.min(items.len()).div_ceil(2))
        } else if limit < read_limit && times.iter().sum::<Duration>() > self.slow_after() {
            Some(limit * 2)
        } else {
            None
        };
        self.limit_call(items, next_limit);
        Ok(values)
    }

    /// Fails and suspends the call if `part` blocks the server.
    async fn read_or_suspend(&self, key: &CallKey, part: &[ReadValueId]) -> Result<TimedValues, UaError> {
        let blocks_after = self.channel.timeout + BUSY_MAX / 2;
        let mut reading = pin!(self.read_all(part));
        if let Ok(answer) = timeout(blocks_after, &mut reading).await {
            return answer;
        }
        // The call is suspended before its answer, since the connection may end first.
        self.memory.suspended.lock().insert(key.clone(), Instant::now() + SUSPENSION);
        let answer = reading.await?;
        if answer.took > blocks_after {
            return Err(UaError::Timeout(self.channel.timeout));
        }
        // The request has only waited for its turn.
        self.memory.suspended.lock().remove(key);
        Ok(answer)
    }
}
