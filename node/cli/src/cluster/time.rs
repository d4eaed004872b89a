//! `kvarter cluster time`: the cluster's time and the clocks of its nodes, and the confirmation after a jump.

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_api::v1::{ClusterStatus, NodeStatus};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::output::{self, Output};
use kvarter_kit::time;
use serde_json::json;

use super::nodes::name;
use crate::call::Call;
use crate::table::Table;

/// Nodes take clocks within this distance for equal.
const TOLERANCE: SignedDuration = SignedDuration::from_millis(500);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum TimeCommand {
    /// Confirm that the clocks of the nodes are right, after a jump or a pause of more than a day
    #[command(after_help = "\
Examples:
  kvarter cluster time                   check the date first
  kvarter cluster time confirm

History, backups, records and personal values that have expired by that time are then deleted, and votes are counted. \
This cannot be undone. If the clocks are wrong, correct them instead; that needs no confirmation. The command is refused \
if the clock of this machine differs from those of the nodes by more than 10 minutes.")]
    Confirm {
        /// Do not ask
        #[arg(long)]
        yes: bool,
    },
}

impl Call for TimeCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let Self::Confirm { yes } = self;
        let shown = time::show(Timestamp::now(), &time::shown_zone(client, output).await);
        if !yes {
            output.note(text(&client.cluster_status().await?, Timestamp::now()))?;
        }
        let question = "What has expired will be deleted for good. Do the nodes show the right date and time?";
        let advice = "nothing was changed: if the nodes show the right time, add --yes to delete what has expired";
        ensure!(yes || output::is_confirmed(question, advice)?, "nothing was changed");
        let now = Timestamp::now();
        client.confirm_time(kvarter_kit::time::system_time(now)).await?;
        Ok(output.print(&json!({ "confirmed_time": now.to_string() }), format!("the time is confirmed: {shown}"))?)
    }
}

pub(super) async fn show(client: &Client, output: Output) -> anyhow::Result<()> {
    let status = client.cluster_status().await?;
    let calendar = status.calendar.context("the node has reported no time")?;
    let of_node = |node: &NodeStatus| json!({ "id": node.id, "name": node.name, "clock_offset_s": offset(node).map(|it| it.as_secs_f64()) });
    let json = json!({
        "time": crate::json::time(calendar.time.as_ref()),
        "confirmed_time": crate::json::time(calendar.confirmed_time.as_ref()),
        "jump_wait_s": calendar.jump_wait.map(|wait| wait.seconds),
        "nodes": status.nodes.iter().map(of_node).collect::<Vec<_>>(),
    });
    Ok(output.print(&json, text(&status, Timestamp::now()))?)
}

fn offset(node: &NodeStatus) -> Option<SignedDuration> {
    node.clock_offset.map(|offset| SignedDuration::new(offset.seconds, offset.nanos))
}

fn text(status: &ClusterStatus, own_clock: Timestamp) -> String {
    let Calendar { now, confirmed } = Calendar::of(status);
    let zone = TimeZone::get(&status.time_zone).unwrap_or(TimeZone::UTC);
    let mut lines = vec![format!("cluster time: {}", time::show(now, &zone))];
    if confirmed == Timestamp::UNIX_EPOCH {
        lines.push("NOT CONFIRMED: the node has not reached a majority yet".to_owned());
    } else if now.duration_since(confirmed) > TOLERANCE {
        let since = time::show(confirmed, &zone);
        lines.push(format!("NOT CONFIRMED: what has expired since {since} is not deleted or counted"));
    }
    if let Some(wait) = status.calendar.and_then(|calendar| calendar.jump_wait) {
        let wait = roughly(SignedDuration::from_secs(wait.seconds));
        lines.push(format!(
            "if the time is right, run `kvarter cluster time confirm`; if not, correct it within {wait}"
        ));
    }
    let mut table = Table::new(&["CLOCK OF", "SHOWS", "AGAINST CLUSTER TIME"]);
    let nodes = status.nodes.iter().map(|node| (name(node), offset(node).and_then(|it| now.checked_add(it).ok())));
    for (owner, clock) in nodes.chain([("this machine".to_owned(), Some(own_clock))]) {
        match clock {
            Some(clock) => table.row([&owner, &time::show(clock, &zone), &difference(clock.duration_since(now))]),
            None => table.row([&owner, &"unknown", &"-"]),
        }
    }
    format!("{}\n\n{table}", lines.join("\n"))
}

fn difference(offset: SignedDuration) -> String {
    if offset.abs() <= TOLERANCE {
        return "equal".to_owned();
    }
    format!("{} {}", roughly(offset.abs()), if offset.is_positive() { "AHEAD" } else { "BEHIND" })
}

fn roughly(time: SignedDuration) -> String {
    let seconds = time.as_secs_f64();
    let units = [(DAY_S, "days"), (HOUR_S, "hours"), (60.0, "minutes")];
    let (unit_s, unit) = units.into_iter().find(|(unit_s, _)| seconds >= *unit_s).unwrap_or((1.0, "seconds"));
    format!("{:.1} {unit}", seconds / unit_s)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_is_shown_with_the_clocks_that_contradict_it() {
        let right: Timestamp = "2027-01-01T12:00:00Z".parse().unwrap();
        let seconds = |seconds| Some(prost_types::Duration { seconds, nanos: 0 });
        let calendar = kvarter_api::v1::Calendar {
            time: Some(time::to_message(right + SignedDuration::from_hours(240))),
            confirmed_time: Some(time::to_message(right)),
            jump_wait: seconds(5_400),
        };
        let nodes = [seconds(7_200), None].map(|clock_offset| NodeStatus { clock_offset, ..NodeStatus::default() });
        let status = ClusterStatus { calendar: Some(calendar), nodes: nodes.into(), ..ClusterStatus::default() };
        let text = text(&status, right);
        for part in ["since 2027-01-01", "within 1.5 hours", "2.0 hours AHEAD", "unknown", "10.0 days BEHIND"] {
            assert!(text.contains(part), "{text}");
        }
    }
}
