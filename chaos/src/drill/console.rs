//! Shows the timeline on standard error while a drill runs.
use std::fmt::Display;
use std::io::Write;
use std::time::Duration;

use kvarter_bench::LoadSecond;
use tokio::time::interval_at;

use super::Context;
use crate::report::{clock, span};

const STATUS_INTERVAL: Duration = Duration::from_secs(5);
/// Until the load has reported the second that has just ended.
const STATUS_DELAY: Duration = Duration::from_millis(200);

pub(crate) fn log(text: impl Display) {
    // A closed terminal must not keep a drill from undoing its faults.
    drop(writeln!(std::io::stderr(), "{text}"));
}

impl Context<'_> {
    pub(super) fn log(self, text: impl Display) {
        log(format_args!("{:>6}  {text}", clock(self.begin.elapsed().as_secs_f64())));
    }

    pub(super) async fn show_status(self) -> ! {
        let mut ticks = interval_at(self.begin + STATUS_INTERVAL + STATUS_DELAY, STATUS_INTERVAL);
        loop {
            ticks.tick().await;
            let LoadSecond { acknowledged, latency, .. } = self.progress.borrow().second;
            let p99 = if acknowledged > 0 { span(latency.p99_ms) } else { "-".to_owned() };
            let leaders: Vec<_> =
                self.observer.leaders().into_values().map(|id| node_name(&self.target.nodes, id)).collect();
            self.log(format_args!("  {acknowledged:>6} readings/s, p99 {p99:>7}, leaders {}", leaders.join(" ")));
        }
    }
}

pub(super) fn node_name(nodes: &[crate::remote::Node], id: u64) -> String {
    nodes.iter().find(|node| node.id == id).map_or_else(|| format!("node-{id}"), |node| node.name.clone())
}
