//! The rules for gateways, in the order in which they are checked. `chaos/docs/gateway.md` lists them too.
use futures::future::LocalBoxFuture;

use super::round::Round;
use super::situations;
use crate::report::{Outcome, RuleResult};

pub(crate) struct Rule {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    /// Later rules cannot be checked unless the gateway keeps this one.
    pub(super) is_basic: bool,
    situation: &'static str,
    remedy: &'static str,
    pub(super) cause: for<'a> fn(&'a mut Round<'_>) -> LocalBoxFuture<'a, anyhow::Result<()>>,
}

impl Rule {
    pub(super) fn unchecked(&self) -> RuleResult {
        let Self { name, title, situation, remedy, .. } = *self;
        RuleResult { key: name, title, situation, remedy, outcome: Outcome::NotRun, seen: Vec::new() }
    }
}

pub(crate) static RULES: [Rule; 13] = [
    Rule {
        name: "readings",
        title: "Each reading is stored once",
        is_basic: true,
        situation: "The program was started, and got lines `report DEVICE VALUE`.",
        remedy: "Call `DeviceGateway.Connect` with an endpoint, the `ca` and the token or certificate of the profile that \
                 KVARTER_PROFILE names. It has a certificate only with `--certificate`. Send `open`, and attach both pumps \
                 at the start. Send each value as attribute 2, with the present time in microseconds as `observed_us`, in \
                 batches that are numbered from 1.",
        cause: |round| Box::pin(situations::readings(round)),
    },
    Rule {
        name: "commands",
        title: "A command is executed and answered",
        is_basic: true,
        situation: "Each pump got a command.",
        remedy: "Print and flush `execute DEVICE ID` for each `command`. Then send a `CommandAcknowledgement` with its alias, \
                 its id and COMMAND_OUTCOME_SUCCEEDED.",
        cause: |round| Box::pin(situations::commands(round)),
    },
    Rule {
        name: "resume",
        title: "A lost connection loses no reading",
        is_basic: true,
        situation: "The connection broke twice: once an acknowledgement was lost with it, and once a batch. Then both \
                    pumps reported during an outage, and the next connection lost one shard's part of those readings.",
        remedy: "Keep each batch until all its readings are acknowledged; each shard acknowledges only its own `indexes`. \
                 Before each new call of `Connect`, pause for a random time that grows to about 2 seconds. Send `open` with \
                 the stream's id and a higher `connection`, attach the devices without `first`, and \
                 resend those batches unchanged.",
        cause: |round| Box::pin(situations::resume(round)),
    },
    Rule {
        name: "repeated-command",
        title: "A repeated command is not executed again",
        is_basic: false,
        situation: "The answer to a command was lost with the connection, and the command was delivered again.",
        remedy: "Remember the id and the result of each command until its deadline, also across connections. Answer a \
                 repeat with that result, and do not execute it.",
        cause: |round| Box::pin(situations::repeated_command(round)),
    },
    Rule {
        name: "late-command",
        title: "No command is executed after its deadline",
        is_basic: false,
        situation: "The command `late` arrived after its deadline, and a valid command followed it.",
        remedy: "Compare `CommandDelivery.deadline` with the clock just before you execute a command. Ignore the command if \
                 its deadline has passed.",
        cause: |round| Box::pin(situations::late_command(round)),
    },
    Rule {
        name: "deposed-leader",
        title: "A deposed leader is not obeyed",
        is_basic: false,
        situation: "A shard elected a new leader. On the next connection, the command `stale` and a desired value arrived \
                    with the old leader's epoch. Then both shards sent valid commands, with different epochs.",
        remedy: "Keep the highest `epoch` of each `shard` separately, also across connections. Ignore commands and desired \
                 values with a lower one.",
        cause: |round| Box::pin(situations::deposed_leader(round)),
    },
    Rule {
        name: "frozen-node",
        title: "The gateway leaves a frozen node",
        is_basic: false,
        situation: "The gateway's node stopped answering and kept its sockets open, while there was nothing to send.",
        remedy: "After a failure, resume at the next of the profile's `endpoints`, and limit the time for the TLS handshake. \
                 To detect a frozen node, send HTTP/2 pings with a timeout of a few seconds, also while the stream is idle. \
                 Your library may call them keepalive.",
        cause: |round| Box::pin(situations::frozen_node(round)),
    },
    Rule {
        name: "expired-stream",
        title: "An expired stream is replaced",
        is_basic: false,
        situation: "A batch was lost with the connection, and the node refused to resume the stream with STREAM_EXPIRED.",
        remedy: "Read the reason from the `google.rpc.ErrorInfo` in the trailer `grpc-status-details-bin`. After \
                 STREAM_EXPIRED, send `open` without an id, attach the devices, and send the unacknowledged readings with \
                 their old `observed_us`, in batches that are numbered from 1.",
        cause: |round| Box::pin(situations::expired_stream(round)),
    },
    Rule {
        name: "back-pressure",
        title: "Readings wait while the cluster is slow",
        is_basic: false,
        situation: "`StreamOpened` had small limits, and no acknowledgement came while more readings than that were reported. \
                    Then an outage left a backlog of more readings than a batch may have.",
        remedy: "Keep to `batch_readings_max` and `readings_in_flight_max` of `StreamOpened`. Queue further readings, and \
                 send them when acknowledgements arrive. Split a backlog into several batches.",
        cause: |round| Box::pin(situations::back_pressure(round)),
    },
    Rule {
        name: "hand-back",
        title: "A released device returns to its local control",
        is_basic: false,
        situation: "An operator set the speed of a pump, and then released it.",
        remedy: "Open the stream with HAND_BACK_CONFIRMED. Print `set DEVICE VALUE` for a desired value. If it is `released`, \
                 print only `release DEVICE`, and send a `ReleaseConfirmation` with its `until_time` unchanged, including \
                 the nanoseconds.",
        cause: |round| Box::pin(situations::hand_back(round)),
    },
    Rule {
        name: "restart",
        title: "The gateway works after its own restart",
        is_basic: false,
        situation: "The program was killed, a hold ended, and the program was started again with the same STATE_DIRECTORY.",
        remedy: "If a desired value is `released`, print `release DEVICE`, also if this process never had the value. Open a \
                 new stream after a restart. To resume a stored one, raise its stored `connection`, and number new batches \
                 from `DevicesAttached.next_sequence`.",
        cause: |round| Box::pin(situations::restart(round)),
    },
    Rule {
        name: "hold-in-outage",
        title: "A hold ends on time without the cluster",
        is_basic: false,
        situation: "Both pumps had a value with an `until_time`, and no node could be reached when that time came. The first \
                    pump's value had replaced one with an earlier end. The second pump had a `following` value.",
        remedy: "Keep a desired value until its `until_time`, with a timer that runs without a connection. If nothing has \
                 replaced it 3 seconds later, apply its first `following` value, or release the device if it has none. \
                 Cancel the timer when another value arrives. The code that steers devices must not wait for the \
                 acknowledgement of a reading.",
        cause: |round| Box::pin(situations::hold_in_outage(round)),
    },
    Rule {
        name: "extended-hold",
        title: "An extended hold lasts until its new end",
        is_basic: false,
        situation: "An operator extended the first pump's hold: the same value arrived with a later `until_time`. Then the \
                    holds of both pumps ended during an outage, as for `hold-in-outage`.",
        remedy: "Take `until_time` and `following` from each desired value, and start its timer anew, also if the device has \
                 that value already. If `hold-in-outage` is broken too, correct that first.",
        cause: |round| Box::pin(situations::extended_hold(round)),
    },
];

#[cfg(test)]
mod tests {
    use super::RULES;

    #[test]
    fn the_manual_has_a_row_for_each_rule() {
        let manual = include_str!("../../../docs/gateway.md");
        for rule in &RULES {
            assert!(manual.contains(&format!("| `{}` | {}", rule.name, rule.title)), "{}", rule.name);
        }
    }
}
