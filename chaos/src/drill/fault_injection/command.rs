//! A script's own command, with its undo.

use anyhow::{Context, ensure};
use async_trait::async_trait;

use super::{Aftermath, Fault, FaultInjection};
use crate::drill::console::node_name;
use crate::journal::Undo;
use crate::user_command::UserCommand;

const CHECKED: &str = "its check succeeded";

#[derive(Debug)]
pub(super) struct Command;

#[async_trait(?Send)]
impl Fault for Command {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<Aftermath> {
        let FaultInjection { drill, step, ctx, victims, .. } = injection;
        let [run, undo, check] = [&step.entry.run, &step.entry.undo, &step.entry.check].map(|words| {
            words.as_ref().map(|words| UserCommand::new(&words.0, drill.script.directory(), victims)).transpose()
        });
        let down_before = ctx.observer.down(&injection.ids());
        injection.note(Undo::Run { command: undo?.context("it has no undo")? })?;
        run?.context("it has no command")?.run().await?;

        if let Some(check) = check? {
            injection.watch(async || check.run().await.ok().map(|()| CHECKED.to_owned())).await;
            if injection.effect().is_none() {
                // Once more, for its error.
                check.run().await?;
                injection.saw(CHECKED);
            }
        } else {
            let find_lost = async || {
                let lost = &ctx.observer.down(&injection.ids()) - &down_before;
                let lost = lost.into_iter().find(|node| victims.is_empty() || injection.ids().contains(node))?;
                Some(format!("{} became unreachable", node_name(&ctx.target.nodes, lost)))
            };
            injection.watch(find_lost).await;
            ensure!(injection.effect().is_some(), "no node became unreachable; to show another effect, add `check`");
        }
        Ok(Aftermath::default())
    }
}
