//! The root of the actors of `kvarter edge`, with a supervisor for each part. Start at [`Supervisor`].
//!
//! A part's supervisor restarts it, and the root restarts that supervisor. Deliberately not here: signals and the file,
//! which are in the command and in [`crate::plan`].

#[cfg(test)]
pub(crate) mod test_harness;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_conventions::jittered;
use kvarter_kit::{log, random};
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::part_supervisor::{PartMessage, PartSupervisorActor, Slot, is_everywhere};
use crate::plan::PlannedPart;

/// Before a part's supervisor starts again. It fails only by a defect.
const RESTART_PAUSE: Duration = Duration::from_secs(5);

/// Runs parts, each where its lease allows it. Its actors run on the caller's runtime, which must not be blocked.
pub struct Supervisor {
    actor: ActorRef<RootMessage>,
    task: JoinHandle<()>,
    restart: CancellationToken,
}

impl Supervisor {
    /// Starts without parts. `server` is this server's name in their twins.
    pub async fn start(server: String) -> anyhow::Result<Self> {
        let restart = CancellationToken::new();
        let (actor, task) = Box::pin(RootActor::spawn(None, RootActor { restart: restart.clone() }, server)).await?;
        Ok(Self { actor, task, restart })
    }

    /// Returns when a part hangs that only a new process can run.
    pub async fn needs_restart(&self) {
        self.restart.cancelled().await;
    }

    /// Stops the parts that are not among `parts`, and waits for their end. Then has those restarted whose fingerprint has
    /// changed, and new ones started. All others run on.
    pub async fn apply(&self, parts: Vec<PlannedPart>) -> anyhow::Result<()> {
        let (done_tx, done) = oneshot::channel();
        self.actor.send_message(RootMessage::Apply(parts, done_tx)).context("the supervisor has ended")?;
        done.await.context("the supervisor has failed")
    }

    /// Stops all parts, and frees their leases. It returns also if a part is blocked, or the cluster does not answer.
    pub async fn stop(self) {
        // If the actor has ended, so have its children.
        drop(self.actor.send_message(RootMessage::Stop));
        drop(self.task.await);
    }
}

enum RootMessage {
    Apply(Vec<PlannedPart>, oneshot::Sender<()>),
    /// Replaces this supervisor, which has failed.
    Restart(ActorId),
    Stop,
}

struct RootActor {
    restart: CancellationToken,
}

struct Root {
    myself: ActorRef<RootMessage>,
    server: String,
    restart: CancellationToken,
    children: Vec<Child>,
    /// By the name of the part. Those of removed parts stay, since their threads may be blocked.
    slots: BTreeMap<String, Slot>,
}

struct Child {
    part: PlannedPart,
    supervisor: ActorRef<PartMessage>,
    task: JoinHandle<()>,
}

impl Actor for RootActor {
    type Msg = RootMessage;
    type State = Root;
    /// The name of this server.
    type Arguments = String;

    async fn pre_start(&self, myself: ActorRef<RootMessage>, server: String) -> Result<Root, ActorProcessingErr> {
        Ok(Root { myself, server, restart: self.restart.clone(), children: Vec::new(), slots: BTreeMap::new() })
    }

    async fn handle(
        &self,
        myself: ActorRef<RootMessage>,
        message: RootMessage,
        root: &mut Root,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RootMessage::Apply(parts, done) => {
                root.apply(parts).await?;
                // The caller may have given up.
                done.send(()).unwrap_or_default();
            }
            RootMessage::Restart(supervisor) => {
                if let Some(index) = root.children.iter().position(|child| child.supervisor.get_id() == supervisor) {
                    let failed = root.children.remove(index);
                    root.start_child(failed.part).await?;
                }
            }
            RootMessage::Stop => {
                stop_children(std::mem::take(&mut root.children)).await;
                myself.stop(None);
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<RootMessage>,
        event: SupervisionEvent,
        root: &mut Root,
    ) -> Result<(), ActorProcessingErr> {
        let SupervisionEvent::ActorFailed(supervisor, error) = event else { return Ok(()) };
        let supervisor = supervisor.get_id();
        if let Some(child) = root.children.iter().find(|child| child.supervisor.get_id() == supervisor) {
            log(format_args!("{}: its keeper failed, and starts again; please report this: {error}", child.name()));
            // The timer's task ends with its one message.
            drop(myself.send_after(jittered(RESTART_PAUSE, random()), move || RootMessage::Restart(supervisor)));
        }
        Ok(())
    }
}

impl Root {
    async fn apply(&mut self, parts: Vec<PlannedPart>) -> Result<(), SpawnErr> {
        let is_removed = |child: &mut Child| !parts.iter().any(|part| child.can_keep(part));
        let removed: Vec<Child> = self.children.extract_if(.., is_removed).collect();
        for child in &removed {
            if parts.iter().all(|part| part.settings.name != child.name()) {
                log(format_args!("{}: stops, since it is no longer a part of this process", child.name()));
            }
        }
        // First, since a new part may need the port of a removed one.
        stop_children(removed).await;
        for part in parts {
            match self.children.iter_mut().find(|child| child.can_keep(&part)) {
                Some(child) if child.part.fingerprint == part.fingerprint => {}
                Some(child) => child.replace(part),
                None => self.start_child(part).await?,
            }
        }
        Ok(())
    }

    async fn start_child(&mut self, part: PlannedPart) -> Result<(), SpawnErr> {
        let slot = self.slots.entry(part.settings.name.clone()).or_default().clone();
        let arguments = (part.clone(), slot, self.server.clone());
        let actor = PartSupervisorActor { restart: self.restart.clone() };
        let spawned = PartSupervisorActor::spawn_linked(None, actor, arguments, self.myself.get_cell());
        let (supervisor, task) = Box::pin(spawned).await?;
        self.children.push(Child { part, supervisor, task });
        Ok(())
    }
}

impl Child {
    fn name(&self) -> &str {
        &self.part.settings.name
    }

    fn can_keep(&self, part: &PlannedPart) -> bool {
        self.name() == part.settings.name && is_everywhere(&self.part) == is_everywhere(part)
    }

    fn replace(&mut self, part: PlannedPart) {
        log(format_args!("{}: restarts, since its settings or files have changed", self.name()));
        // The successor of a supervisor that has failed gets `self.part`.
        drop(self.supervisor.send_message(PartMessage::Replace(Box::new(part.clone()))));
        self.part = part;
    }
}

/// Stops them all at once. A supervisor that has failed has nothing left to stop.
async fn stop_children(children: Vec<Child>) {
    for child in &children {
        drop(child.supervisor.send_message(PartMessage::Leave));
    }
    for child in children {
        drop(child.task.await);
    }
}
