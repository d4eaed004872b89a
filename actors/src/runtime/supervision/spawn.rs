//! Starts a supervised actor without waiting for it.
//!
//! ractor links an actor to its supervisor only after `pre_start`, and reports a failure of `pre_start` only through a
//! task handle. So [`spawn_supervised`] postpones the actor's `pre_start` until it is linked.

use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, ActorRuntime, SpawnErr, SupervisionEvent};

/// Starts `actor`, which accepts messages at once. `supervisor` is notified when it ends, also if it fails to start.
pub(crate) fn spawn_supervised<A: Actor>(
    actor: A,
    arguments: A::Arguments,
    supervisor: ActorCell,
) -> Result<ActorRef<A::Msg>, SpawnErr> {
    // The task handle can be dropped: the start now fails only if the actor was killed, or its supervisor has ended.
    let (actor, _task) = ActorRuntime::spawn_linked_instant(None, LinkedFirst(actor), arguments, supervisor)?;
    Ok(actor)
}

struct LinkedFirst<A>(A);

/// The arguments of an actor until it starts, and then its state.
struct Stage<A: Actor> {
    arguments: Option<A::Arguments>,
    state: Option<A::State>,
}

impl<A: Actor> Stage<A> {
    fn state(&mut self) -> &mut A::State {
        self.state.as_mut().expect("ractor calls no other hook unless `post_start` has succeeded")
    }
}

impl<A: Actor> Actor for LinkedFirst<A> {
    type Msg = A::Msg;
    type State = Stage<A>;
    type Arguments = A::Arguments;

    async fn pre_start(&self, _: ActorRef<A::Msg>, arguments: A::Arguments) -> Result<Stage<A>, ActorProcessingErr> {
        Ok(Stage { arguments: Some(arguments), state: None })
    }

    async fn post_start(&self, myself: ActorRef<A::Msg>, stage: &mut Stage<A>) -> Result<(), ActorProcessingErr> {
        let arguments = stage.arguments.take().expect("an actor starts once");
        stage.state = Some(self.0.pre_start(myself.clone(), arguments).await?);
        self.0.post_start(myself, stage.state()).await
    }

    fn handle(
        &self,
        myself: ActorRef<A::Msg>,
        message: A::Msg,
        stage: &mut Stage<A>,
    ) -> impl Future<Output = Result<(), ActorProcessingErr>> + Send {
        self.0.handle(myself, message, stage.state())
    }

    fn handle_supervisor_evt(
        &self,
        myself: ActorRef<A::Msg>,
        event: SupervisionEvent,
        stage: &mut Stage<A>,
    ) -> impl Future<Output = Result<(), ActorProcessingErr>> + Send {
        self.0.handle_supervisor_evt(myself, event, stage.state())
    }

    fn post_stop(
        &self,
        myself: ActorRef<A::Msg>,
        stage: &mut Stage<A>,
    ) -> impl Future<Output = Result<(), ActorProcessingErr>> + Send {
        self.0.post_stop(myself, stage.state())
    }
}

#[cfg(test)]
mod tests {
    use kvarter_testing::WAIT_MAX;
    use tokio::sync::mpsc;
    use tokio::time::timeout;

    use super::*;

    struct Panicking;

    impl Actor for Panicking {
        type Msg = ();
        type State = ();
        type Arguments = ();

        async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
            std::panic::resume_unwind(Box::new("no state"))
        }
    }

    /// Passes on the failures of its children.
    struct Supervisor(mpsc::Sender<String>);

    impl Actor for Supervisor {
        type Msg = ();
        type State = ();
        type Arguments = ();

        async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
            Ok(())
        }

        async fn handle_supervisor_evt(
            &self,
            _: ActorRef<()>,
            event: SupervisionEvent,
            _: &mut (),
        ) -> Result<(), ActorProcessingErr> {
            if let SupervisionEvent::ActorFailed(_, error) = event {
                self.0.try_send(error.to_string())?;
            }
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_panic_during_the_start_is_reported_to_the_supervisor() {
        let (tx, mut failures) = mpsc::channel(1);
        let (supervisor, _task) = Supervisor::spawn(None, Supervisor(tx), ()).await.unwrap();
        spawn_supervised(Panicking, (), supervisor.get_cell()).unwrap();
        assert_eq!(timeout(WAIT_MAX, failures.recv()).await.unwrap().unwrap(), "no state");
    }
}
