//! The option `--holds` of the commands that revoke access, and what they print about it.

use anyhow::bail;
use jiff::tz::TimeZone;
use kvarter_api::v1::{RevocationChoice, RevokedHold, RevokedHolds};
use kvarter_conventions::short;
use kvarter_import::value;
use serde_json::{Value as Json, json};

use crate::json;
use crate::twin::hold_text;

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct HoldsArgument {
    /// What happens to the holds on devices that their holder may no longer steer. If there are any, the command needs
    /// this option, and lists them without it
    #[arg(long, value_name = "CHOICE")]
    holds: Option<Choice>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Choice {
    /// End them; ending a stop can start a plant
    End,
    /// Make them your own, with the same values, priorities and ends
    TakeOver,
}

impl HoldsArgument {
    pub(crate) fn choice(self) -> RevocationChoice {
        match self.holds {
            None => RevocationChoice::Unspecified,
            Some(Choice::End) => RevocationChoice::End,
            Some(Choice::TakeOver) => RevocationChoice::TakeOver,
        }
    }

    /// A line for each hold in a node's `answer`. Fails if the node has ignored the choice.
    pub(crate) fn lines(self, answer: Option<&RevokedHolds>, zone: &TimeZone) -> anyhow::Result<Vec<String>> {
        let Some(choice) = self.holds else { return Ok(Vec::new()) };
        let Some(RevokedHolds { count, first }) = answer else {
            bail!("access is revoked, but the node ignores --holds: repeat this command when all nodes are upgraded");
        };
        let verb = match choice {
            Choice::End => "ended",
            Choice::TakeOver => "took over",
        };
        let line = |RevokedHold { twin, value: hold }: &RevokedHold| {
            let hold = hold.as_ref()?;
            let held = hold_text(hold, &value::display(hold.value.as_ref()), zone);
            Some(
                format!("{verb} the hold on {}: {} {held}", short(twin), hold.attribute).replace(char::is_control, " "),
            )
        };
        let mut lines: Vec<_> = first.iter().filter_map(line).collect();
        if *count > first.len() as u64 {
            lines.push(format!("{verb} {count} holds in all"));
        }
        Ok(lines)
    }
}

pub(crate) fn to_json(answer: Option<&RevokedHolds>) -> Json {
    let to_json =
        |hold: &RevokedHold| json!({ "device": hold.twin, "hold": hold.value.as_ref().map(json::desired_value) });
    answer.iter().flat_map(|holds| &holds.first).map(to_json).collect()
}
