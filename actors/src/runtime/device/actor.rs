//! The ractor actor around [`DeviceState`]: receives events from its shard, and replies with an intent, which says what
//! to send to the device and when to wake up again.

use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::DeviceNumber;
use crate::runtime::device::state::{DeviceContext, DeviceEvent, DeviceState, Intent};
use crate::runtime::shard::ShardMessage;

pub(crate) struct DeviceMessage {
    pub(crate) event: DeviceEvent,
    pub(crate) ctx: DeviceContext,
}

/// The message in which a device actor asks the shard's actor to send deliveries, or to wake it later.
pub(crate) struct DeviceReport {
    pub(crate) device: DeviceNumber,
    pub(crate) intent: Intent,
}

pub(crate) struct DeviceActor;

pub(crate) struct Living {
    device: DeviceNumber,
    /// The shard's actor, which supervises this actor.
    shard: ActorRef<ShardMessage>,
    state: DeviceState,
}

impl Actor for DeviceActor {
    type Msg = DeviceMessage;
    type State = Living;
    type Arguments = (DeviceNumber, ActorRef<ShardMessage>);

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        (device, shard): Self::Arguments,
    ) -> Result<Living, ActorProcessingErr> {
        Ok(Living { device, shard, state: DeviceState::default() })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: DeviceMessage,
        living: &mut Living,
    ) -> Result<(), ActorProcessingErr> {
        let intent = living.state.step(message.event, message.ctx);
        let report = DeviceReport { device: living.device, intent };
        // If the shard's actor is gone, this node no longer leads the shard and must not deliver.
        if living.shard.send_message(ShardMessage::Device(report)).is_err() {
            myself.stop(None);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kvarter_cluster::Timestamp;
    use ractor::SupervisionEvent;
    use tokio::sync::mpsc;

    use super::*;

    /// A stand-in for the shard's actor, which records what happens to its children.
    struct Supervisor;

    impl Actor for Supervisor {
        type Msg = ShardMessage;
        type State = mpsc::UnboundedSender<String>;
        type Arguments = mpsc::UnboundedSender<String>;

        async fn pre_start(
            &self,
            _: ActorRef<ShardMessage>,
            notes: mpsc::UnboundedSender<String>,
        ) -> Result<Self::State, ActorProcessingErr> {
            Ok(notes)
        }

        async fn handle(
            &self,
            _: ActorRef<ShardMessage>,
            message: ShardMessage,
            notes: &mut Self::State,
        ) -> Result<(), ActorProcessingErr> {
            if let ShardMessage::Device(report) = message {
                notes.send(format!("{} reported", report.device))?;
            }
            Ok(())
        }

        async fn handle_supervisor_evt(
            &self,
            _: ActorRef<ShardMessage>,
            event: SupervisionEvent,
            notes: &mut Self::State,
        ) -> Result<(), ActorProcessingErr> {
            match event {
                SupervisionEvent::ActorFailed(_, error) => notes.send(format!("failed: {error}"))?,
                SupervisionEvent::ActorTerminated(_, _, reason) => notes.send(format!("ended: {reason:?}"))?,
                SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => {}
            }
            Ok(())
        }
    }

    fn message(event: DeviceEvent) -> DeviceMessage {
        DeviceMessage { event, ctx: DeviceContext { now: Timestamp(0), random: 0 } }
    }

    #[tokio::test]
    async fn a_panic_reaches_the_supervisor_and_spares_the_other_devices() {
        let (sender, mut notes) = mpsc::unbounded_channel();
        let (shard, ended) = Actor::spawn(None, Supervisor, sender).await.unwrap();
        let spawn = async |device| {
            let arguments = (DeviceNumber(device), shard.clone());
            Actor::spawn_linked(None, DeviceActor, arguments, shard.get_cell()).await.unwrap().0
        };
        let (faulty, healthy) = (spawn(1).await, spawn(2).await);
        faulty.send_message(message(DeviceEvent::Poisoned)).unwrap();
        assert_eq!(
            notes.recv().await.unwrap(),
            "failed: the code for this device met a poisoned reading, as the drill wants"
        );
        healthy.send_message(message(DeviceEvent::Observed(Default::default()))).unwrap();
        assert_eq!(notes.recv().await.unwrap(), "device 2 reported");
        healthy.drain().unwrap();
        assert_eq!(notes.recv().await.unwrap(), "ended: Some(\"Drained\")");
        shard.stop(None);
        ended.await.unwrap();
    }
}
