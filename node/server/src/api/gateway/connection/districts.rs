//! Finds the shards of the devices that a client attaches, without revealing districts that it may not see.

use kvarter_access::{Permission, Rights};
use kvarter_actors::message::Failure;
use kvarter_cluster::ShardId;
use tokio::time::Instant;

use super::Connection;
use crate::api::gateway::attach::Attaching;
use crate::api::gateway::stream::Ended;
use crate::api::name;
use crate::audit::Outcome;

impl Connection {
    /// Attaches the waiting devices once all their districts are known, or the wait has timed out.
    pub(super) fn retry_attach(&mut self) -> Result<(), Ended> {
        let Some((attach, until)) = self.waiting.take() else { return Ok(()) };
        let places: Vec<_> = attach
            .devices
            .iter()
            .map(|device| {
                let name = name::parse_device(&device.device, "attach.devices.device");
                name.map(|name| (self.shard_of(name.district()), name))
            })
            .collect();
        let is_complete = places.iter().all(|place| !matches!(place, Ok((None, _))));
        if !is_complete && Instant::now() < until {
            self.waiting = Some((attach, until));
            return Ok(());
        }
        let denied = self.audit.items();
        for (_, name) in places.iter().flatten().filter(|(_, name)| !self.is_visible(name.district())) {
            denied.note(name.as_str(), Outcome::Denied);
        }
        let attaching = attach.devices.iter().zip(places).map(|(device, place)| Attaching {
            alias: device.alias,
            is_first: device.first,
            place: match place {
                Ok((Some(shard), name)) => Ok((shard, name.short())),
                // The answer must not show whether a district outside of the gateway's role exists.
                Ok((None, name)) if self.is_visible(name.district()) && !self.is_in_role(name.district()) => {
                    Err(Failure::device_not_found(&name.short()).message)
                }
                Ok((None, name)) => Err(format!("there is no district {}", name.district())),
                Err(status) => Err(status.message().to_owned()),
            },
        });
        self.stream.attach(attaching.collect())
    }

    /// Returns the shard of `district`, or `None` if the district does not exist or the client may not see it.
    fn shard_of(&self, district: &str) -> Option<ShardId> {
        if self.is_visible(district) { self.city.shard_of(district) } else { None }
    }

    /// A device that is bound to the client can be in any district.
    fn is_visible(&self, district: &str) -> bool {
        let may_have_bound_devices = self.context.rights.as_ref().is_some_and(Rights::may_have_bound_devices);
        self.is_in_role(district) || may_have_bound_devices
    }

    fn is_in_role(&self, district: &str) -> bool {
        Rights::or_unrestricted(self.context.rights.as_ref()).allows_in(Permission::Read, district)
    }
}
