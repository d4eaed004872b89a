//! A gateway for two pumps that are lines on standard input and output. It keeps all rules of the check for gateways:
//!
//! ```text
//! cargo build --workspace --bins --examples
//! target/debug/kvarter-chaos gateway -- target/debug/examples/pumps
//! ```
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    clippy::disallowed_methods,
    reason = "a program of its own, with the system's clock"
)]

use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, SystemTime};

use futures::stream::{FuturesOrdered, StreamExt};
use kvarter_api::{Commit, Deliveries, Delivery, DeviceName, Gateway, Profile};
use tokio::io::{AsyncBufReadExt, BufReader, Lines, Stdin, stdin};

const PUMPS: [&str; 2] = ["north/pump-1", "south/pump-2"];
const REPLACEMENT_PAUSE: Duration = Duration::from_secs(1);

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

struct Flow {
    pump: DeviceName,
    observed: SystemTime,
    value: f64,
}

struct Pumps {
    lines: Lines<BufReader<Stdin>>,
    /// Oldest first. They outlive a gateway, and the next one reports them again.
    uncommitted: VecDeque<Flow>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let client = Profile::load(Path::new(&std::env::var("KVARTER_PROFILE")?))?.connect().await?;
    let mut pumps = Pumps { lines: BufReader::new(stdin()).lines(), uncommitted: VecDeque::new() };
    // A gateway resumes its stream by itself. It fails when that has expired, or when the cluster stays out of reach.
    loop {
        let served = match Gateway::open(&client).await {
            Ok((gateway, deliveries)) => pumps.serve(&gateway, deliveries).await,
            Err(error) => Err(error.into()),
        };
        let Err(error) = served else { return Ok(()) };
        eprintln!("{error}; opening a new gateway");
        tokio::time::sleep(REPLACEMENT_PAUSE).await;
    }
}

impl Pumps {
    /// Runs until the input ends, or the gateway fails.
    async fn serve(&mut self, gateway: &Gateway, mut deliveries: Deliveries) -> Result<()> {
        for pump in PUMPS {
            gateway.add_one(&DeviceName::from_short(pump)?).await?;
        }
        let mut commits = FuturesOrdered::new();
        loop {
            while let Some(flow) = self.uncommitted.get(commits.len()) {
                commits.push_back(report(gateway, flow).await?);
            }
            tokio::select! {
                line = self.lines.next_line() => {
                    let Some(line) = line? else { return Ok(()) };
                    match parse(&line) {
                        Some(flow) => self.uncommitted.push_back(flow),
                        None => eprintln!("`{line}` is not `report DEVICE VALUE`"),
                    }
                }
                Some(committed) = commits.next() => {
                    if let Some(rejection) = committed?[0].rejection {
                        eprintln!("a reading was rejected: {rejection:?}");
                    }
                    self.uncommitted.pop_front();
                }
                delivery = deliveries.next() => obey(gateway, delivery?).await?,
            }
        }
    }
}

fn parse(line: &str) -> Option<Flow> {
    let (pump, value) = line.strip_prefix("report ")?.split_once(' ')?;
    let pump: DeviceName = pump.parse().ok()?;
    let value = value.parse().ok()?;
    PUMPS.contains(&pump.short().as_str()).then(|| Flow { pump, observed: SystemTime::now(), value })
}

async fn report(gateway: &Gateway, flow: &Flow) -> Result<Commit> {
    Ok(gateway.report(&flow.pump, flow.observed, vec![("flow".to_owned(), flow.value.into())]).await?)
}

async fn obey(gateway: &Gateway, delivery: Delivery) -> Result<()> {
    match delivery {
        Delivery::Command(command) => {
            println!("execute {} {}", command.device, command.id);
            gateway.complete(&command, Ok(())).await?;
        }
        Delivery::Desired { device, settings, .. } => {
            for setting in settings {
                if setting.is_released {
                    println!("release {device}");
                } else if let Some(speed) = setting.value.number() {
                    println!("set {device} {speed}");
                    // The cluster repeats the value until it is reported, so a lost report needs no retry.
                    gateway.report(&device, SystemTime::now(), vec![(setting.attribute, setting.value)]).await?;
                }
            }
        }
        _ => {}
    }
    Ok(())
}
