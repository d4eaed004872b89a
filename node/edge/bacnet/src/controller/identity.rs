//! Finds out which device answers at a controller's address, and whether it has restarted.

use std::time::Duration;

use tokio::time::Instant;

use super::{Controller, RequestError};
use crate::client::Expected;
use crate::object::ObjectId;
use crate::property::Property;
use crate::refusal::Refusal;
use crate::request::WHO_IS;
use crate::tag::DecodeError;
use crate::value::Value;

/// The longest wait for an I-Am, which many devices send only as a broadcast.
const I_AM_WAIT_MAX: Duration = Duration::from_secs(1);
/// An identity is reused for this time, which is shorter than any restart or replacement of a controller.
const REUSED_FOR: Duration = Duration::from_secs(2);
/// A controller that cannot name its device object is asked this rarely, since each Who-Is may cause a broadcast.
const ANONYMOUS_FOR: Duration = Duration::from_secs(60);

/// What a controller states about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Identity {
    pub device: Option<ObjectId>,
    /// The encoded `time-of-device-restart`, which many controllers lack.
    pub restart: Option<Vec<u8>>,
}

impl Controller {
    /// Returns the controller's identity. A recent one is reused, unless a request has gone unanswered since.
    pub async fn identity(&self) -> Result<Identity, RequestError> {
        if let Some((identity, expiry)) = &*self.session.identity.borrow()
            && Instant::now() < *expiry
        {
            return Ok(identity.clone());
        }
        let (identity, lifetime) = match self.identify().await {
            Ok(ObjectId::THIS_DEVICE) => {
                (Identity { device: Some(ObjectId::THIS_DEVICE), restart: None }, ANONYMOUS_FOR)
            }
            Ok(device) => (Identity { device: Some(device), restart: self.restart(device).await }, REUSED_FOR),
            Err(error) if self.session.device.get().is_some() => return Err(error),
            Err(error @ RequestError::NotSent(_)) => return Err(error),
            Err(RequestError::Refused(refusal)) if refusal.is_about_all_requests() => return Err(refusal.into()),
            Err(_) => (Identity::default(), ANONYMOUS_FOR),
        };
        self.session.identity.replace(Some((identity.clone(), Instant::now() + lifetime)));
        Ok(identity)
    }

    /// Finds the identifier of the controller's device object. A controller that is evidently not the known one, but does
    /// not name itself, gets the wildcard instance, which no configured device has.
    ///
    /// Who-Is is the last resort. Many devices answer it with a broadcast, which reaches neither a container nor another
    /// subnet, and which loads the building's network.
    pub async fn identify(&self) -> Result<ObjectId, RequestError> {
        let known = self.session.device.get();
        if let Some(known) = known {
            match self.read_identifier(known).await {
                Err(RequestError::Refused(refusal)) if refusal.is_lasting() => {}
                outcome => return outcome,
            }
        }
        let device = match self.read_identifier(ObjectId::THIS_DEVICE).await {
            Ok(device) => device,
            Err(error) => match self.who_is().await {
                Some(device) => device,
                None => return known.map(|_| ObjectId::THIS_DEVICE).ok_or(error),
            },
        };
        self.session.device.set(Some(device));
        Ok(device)
    }

    /// Whether the controller answers a request that involves none of its points. A refusal of that request is an answer.
    pub(super) async fn is_responsive(&self) -> bool {
        let device = self.session.device.get().unwrap_or(ObjectId::THIS_DEVICE);
        self.read_single(Property::OBJECT_IDENTIFIER.of(device)).await.is_ok()
    }

    async fn read_identifier(&self, device: ObjectId) -> Result<ObjectId, RequestError> {
        let content = self.read_single(Property::OBJECT_IDENTIFIER.of(device)).await?;
        match content?[..] {
            [Value::Object(device)] => Ok(device),
            [] => Err(Refusal::NO_SUCH_OBJECT.into()),
            _ => Err(RequestError::Malformed(DecodeError::UnexpectedTag)),
        }
    }

    async fn who_is(&self) -> Option<ObjectId> {
        let _turn = self.turn().await;
        let mut wait = self.socket.expect(&self.address, Expected::IAm);
        self.socket.send(&self.address, false, &WHO_IS).await.ok()?;
        let contents = wait.within(self.timeout.min(I_AM_WAIT_MAX)).await?.ok()?;
        match contents.first()?.as_deref() {
            Ok([Value::Object(device)]) => Some(*device),
            _ => None,
        }
    }

    /// The property is optional, so a controller that fails to give it is served all the same.
    async fn restart(&self, device: ObjectId) -> Option<Vec<u8>> {
        let content = self.read_single(Property::TIME_OF_DEVICE_RESTART.of(device)).await;
        match content.ok()?.ok()?.pop()? {
            Value::Structure(stamp) => Some(stamp),
            _ => None,
        }
    }
}
