//! One `[[fault]]` of a script, and which of its keys fit together.
use anyhow::ensure;
use serde::Deserialize;

use super::Victim;
use super::value::{Between, Text, Texts, Time, TimeRange, Words};
use crate::drill::fault_injection::{COMMAND, FaultKind, Reach};

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FaultEntry {
    pub(super) at: Option<Text<TimeRange>>,
    #[serde(rename = "do")]
    kinds: Option<Texts<FaultKind>>,
    on: Option<Texts<Victim>>,
    #[serde(rename = "for")]
    pub(crate) duration: Option<Text<TimeRange>>,
    pub(crate) times: Option<Between<1, 1_000>>,
    pub(super) every: Option<Text<TimeRange>>,
    pub(crate) by: Option<Text<Time>>,
    pub(crate) run: Option<Words>,
    pub(crate) undo: Option<Words>,
    pub(crate) check: Option<Words>,
}

impl FaultEntry {
    /// The seed draws one of these each time.
    pub(super) fn kinds(&self) -> &[FaultKind] {
        self.kinds.as_ref().map_or(&[COMMAND], |kinds| &kinds.0)
    }

    pub(super) fn victims(&self) -> &[Victim] {
        self.on.as_ref().map_or(&[], |victims| &victims.0)
    }

    pub(super) fn check(&self) -> anyhow::Result<()> {
        ensure!(self.kinds.is_some() != self.run.is_some(), "a fault needs either `do`, or a command in `run`");
        if self.run.is_some() {
            ensure!(self.undo.is_some(), r#"`run` needs `undo`; write ["true"] if the fault ends by itself"#);
        } else {
            ensure!(self.undo.is_none() && self.check.is_none(), "`undo` and `check` belong to a command in `run`");
            self.check_victims()?;
        }
        self.check_duration()?;
        let has_delay = self.kinds().iter().any(|kind| kind.name == "delay");
        ensure!(has_delay || self.by.is_none(), "only `delay` takes `by`");
        ensure!(!has_delay || self.by.is_some(), r#"`delay` needs its size, such as by = "100ms""#);
        let is_in_turn = self.victims().contains(&Victim::Each);
        ensure!(!is_in_turn || self.victims().len() == 1, "`each` cannot be combined with other nodes");
        if self.every.is_some() {
            ensure!(self.at.is_some(), "`every` needs the first time in `at`");
            ensure!(is_in_turn || self.times.is_some(), "`every` needs the number of faults in `times`");
        }
        Ok(())
    }

    fn check_victims(&self) -> anyhow::Result<()> {
        match self.kinds().iter().find(|kind| kind.reach != Reach::Cluster) {
            Some(FaultKind { name, .. }) => {
                ensure!(self.on.is_some(), r#"`{name}` needs its nodes, such as on = "busiest-leader""#);
            }
            None => ensure!(self.on.is_none(), "`{}` affects the whole cluster: remove `on`", self.kinds()[0].name),
        }
        Ok(())
    }

    fn check_duration(&self) -> anyhow::Result<()> {
        let Some(Text(duration)) = self.duration else { return Ok(()) };
        ensure!(!duration.min.is_zero(), "`for` must be longer than zero");
        ensure!(
            self.kinds().iter().any(|kind| kind.duration.is_some()),
            "`{}` ends by itself: remove `for`, or keep a node away with `pause`",
            self.kinds()[0].name
        );
        Ok(())
    }
}
