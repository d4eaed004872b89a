//! Writes present values, and releases slots.
//!
//! Each write first reads the object, for two reasons. A controller takes only the exact type of the present value. And an
//! object without a priority array acknowledges a priority and even a NULL, but keeps the last value indefinitely.

use super::{Controller, RequestError};
use crate::object::ObjectId;
use crate::priority::Priority;
use crate::property::Property;
use crate::refusal::Refusal;
use crate::request::Request;
use crate::value::{Unfit, Value, Written};

/// Why a write has failed. The object may have changed only after [`WriteError::Unconfirmed`].
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub enum WriteError {
    #[error("the object has no priority array, so it cannot be released with NULL")]
    NoPriorities,
    #[error("the object has a priority array, so only NULL can release it")]
    HasPriorities,
    #[error(transparent)]
    Unfit(#[from] Unfit),
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The read before the write has failed, or the write could not be sent.
    #[error(transparent)]
    NotSent(RequestError),
    #[error("{0}, so the write may or may not have been applied")]
    Unconfirmed(RequestError),
}

/// What decides how an object is written.
struct Target {
    present: Value,
    has_priorities: bool,
}

impl Controller {
    /// Writes `number` into a slot, which [`Controller::release`] can empty again. Refuses an object without priorities.
    pub async fn command(&self, object: ObjectId, number: f64, priority: Priority) -> Result<(), WriteError> {
        let writer = self.writer();
        let target = writer.inspect(object, priority).await?;
        if !target.has_priorities {
            return Err(WriteError::NoPriorities);
        }
        writer.send_write(object, Written::like(&target.present, object, number)?, Some(priority)).await
    }

    /// Writes `number` to an object without priorities. Refuses one that has them, since the number would stay in a slot and
    /// override the controller's own program indefinitely.
    pub async fn write(&self, object: ObjectId, number: f64) -> Result<(), WriteError> {
        let writer = self.writer();
        let target = writer.inspect(object, Priority::DEFAULT).await?;
        if target.has_priorities {
            return Err(WriteError::HasPriorities);
        }
        writer.send_write(object, Written::like(&target.present, object, number)?, None).await
    }

    /// Writes `number` to an object that exists only for this client, such as a heartbeat, and is never released. If it has
    /// priorities, the slot is `priority`.
    pub async fn signal(&self, object: ObjectId, number: f64, priority: Priority) -> Result<(), WriteError> {
        let writer = self.writer();
        let target = writer.inspect(object, priority).await?;
        let value = Written::like(&target.present, object, number)?;
        writer.send_write(object, value, target.has_priorities.then_some(priority)).await
    }

    /// Empties a slot by writing NULL. Refuses an object without priorities.
    ///
    /// The NULL is sent even if the object cannot be read, since a slot that stays filled is the greater danger.
    pub async fn release(&self, object: ObjectId, priority: Priority) -> Result<(), WriteError> {
        let writer = self.writer();
        if writer.inspect(object, priority).await.is_ok_and(|target| !target.has_priorities) {
            return Err(WriteError::NoPriorities);
        }
        writer.send_write(object, Written::Null, Some(priority)).await
    }

    /// Returns a handle whose requests go before all reads for as long as it exists.
    fn writer(&self) -> Self {
        Self { write: Some(self.session.writes.subscribe()), ..self.clone() }
    }

    async fn inspect(&self, object: ObjectId, priority: Priority) -> Result<Target, WriteError> {
        let slot = Property::PRIORITY_ARRAY.of(object).element(priority.number().into());
        let contents = self.read(&[Property::PRESENT_VALUE.of(object), slot]).await.map_err(WriteError::NotSent)?;
        let [present, slot] = <[_; 2]>::try_from(contents).expect("each reference has a content");
        let present = <[Value; 1]>::try_from(present?).map_or(Value::Other, |[value]| value);
        match slot {
            Ok(_) => Ok(Target { present, has_priorities: true }),
            Err(refusal) if refusal.is_unknown_property() => Ok(Target { present, has_priorities: false }),
            Err(refusal) => Err(refusal.into()),
        }
    }

    async fn send_write(&self, object: ObjectId, value: Written, priority: Option<Priority>) -> Result<(), WriteError> {
        match self.exchange(Request::Write { object, value, priority }).await {
            Ok(_) => Ok(()),
            // A controller can abort after it has begun to carry the request out.
            Err(error @ RequestError::Refused(Refusal::Abort(_))) => Err(WriteError::Unconfirmed(error)),
            Err(RequestError::Refused(refusal)) => Err(refusal.into()),
            Err(error @ RequestError::NotSent(_)) => Err(WriteError::NotSent(error)),
            Err(error) => Err(WriteError::Unconfirmed(error)),
        }
    }
}
