//! Pumps that follow their last order for ever, and their gateway. A pump knows no end of a hold, and carries an
//! order out only after a delay. The gateway keeps nothing across a restart.
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use futures::future::try_join_all;
use kvarter_api::v1::Value;
use kvarter_api::{Client, ClientConfig, Confirmation, Deliveries, Delivery, DeviceName, Gateway, HandBackOptions};
use kvarter_simulator::wall_clock;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::holds::SPEED;
use crate::check::PlantOrder;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::target::Proxy;

/// From a delivery until its pump has carried it out. The order is lost if the gateway ends meanwhile.
const ANSWER_DELAY: Duration = Duration::from_millis(700);
/// What a pump reports under its local control.
const LOCAL_SPEED: f64 = 0.0;

pub(super) struct Plants {
    /// Reaches the nodes only through `proxies`.
    client: Client,
    proxies: Vec<Proxy>,
    pumps: Pumps,
    gateway: Option<Arc<Gateway>>,
    serving: JoinSet<anyhow::Result<()>>,
}

/// Clones share the pumps.
#[derive(Clone)]
struct Pumps {
    begin: Instant,
    /// What each has carried out.
    orders: Arc<Mutex<BTreeMap<DeviceName, Vec<PlantOrder>>>>,
}

impl Plants {
    /// The times of their orders count from `begin`.
    pub(super) async fn connect(client: &Client, names: Vec<DeviceName>, begin: Instant) -> anyhow::Result<Self> {
        let config = client.config();
        let proxies = try_join_all(config.endpoints.iter().map(|address| Proxy::open(address.clone()))).await?;
        let endpoints = proxies.iter().map(|proxy| proxy.address().to_owned()).collect();
        let config =
            ClientConfig { endpoints, routes_to_leaders: false, resume_deadline: RECOVERY_MAX, ..config.clone() };
        let client = Client::connect(config).await?;
        let orders = Arc::new(Mutex::new(names.into_iter().map(|name| (name, Vec::new())).collect()));
        let mut plants =
            Self { client, proxies, pumps: Pumps { begin, orders }, gateway: None, serving: JoinSet::new() };
        plants.start().await?;
        Ok(plants)
    }

    pub(super) async fn start(&mut self) -> anyhow::Result<()> {
        let options = HandBackOptions { confirmation: Confirmation::Explicit, ..HandBackOptions::default() };
        let (gateway, deliveries) = Gateway::open_with(&self.client, options).await?;
        let names: Vec<_> = self.pumps.orders.lock().keys().cloned().collect();
        for added in until(RECOVERY_MAX, async || Ok(gateway.add(&names).await?)).await? {
            added?;
        }
        let gateway = Arc::new(gateway);
        self.serving.spawn(self.pumps.clone().serve(Arc::clone(&gateway), deliveries));
        self.gateway = Some(gateway);
        Ok(())
    }

    /// Ends the gateway as a crash would. Fails if it had failed before.
    pub(super) async fn stop(&mut self) -> anyhow::Result<()> {
        if let Some(ended) = self.serving.try_join_next() {
            ended?.context("the gateway of the pumps has failed")?;
        }
        self.gateway = None;
        self.serving.shutdown().await;
        Ok(())
    }

    /// Keeps the gateway from all nodes for `time`.
    pub(super) async fn cut_off(&self, time: Duration) {
        self.proxies.iter().for_each(Proxy::block);
        sleep(time).await;
        self.proxies.iter().for_each(Proxy::cut);
    }

    /// Returns when the twin has the reading. Other pumps report only after an order.
    pub(super) async fn report_standstill(&self, pump: &DeviceName) -> anyhow::Result<()> {
        let gateway = self.gateway.as_ref().context("the gateway is down")?;
        let values = vec![(SPEED.to_owned(), LOCAL_SPEED.into())];
        gateway.report(pump, kvarter_kit::time::system_time(wall_clock()), values).await?.await?;
        Ok(())
    }

    pub(super) fn orders(&self, pump: &DeviceName) -> Vec<PlantOrder> {
        self.pumps.orders.lock().get(pump).cloned().unwrap_or_default()
    }
}

impl Pumps {
    /// Ends only with an error.
    async fn serve(self, gateway: Arc<Gateway>, mut deliveries: Deliveries) -> anyhow::Result<()> {
        let mut on_the_way = VecDeque::<(Instant, Delivery)>::new();
        loop {
            let due = on_the_way.front().map(|(due, _)| *due);
            tokio::select! {
                delivery = deliveries.next() => on_the_way.push_back((Instant::now() + ANSWER_DELAY, delivery?)),
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    let (_, delivery) = on_the_way.pop_front().expect("it is due");
                    self.carry_out(&gateway, delivery).await?;
                }
            }
        }
    }

    async fn carry_out(&self, gateway: &Gateway, delivery: Delivery) -> anyhow::Result<()> {
        match delivery {
            Delivery::Command(command) => {
                let speed = command.arguments.get(SPEED).and_then(Value::number).context("a command has no speed")?;
                self.obey(gateway, &command.device, Some(speed)).await?;
                gateway.complete(&command, Ok(())).await?;
            }
            Delivery::Desired { device, settings, .. } => {
                for setting in settings {
                    let speed = setting.value.number().context("a desired value is no speed")?;
                    self.obey(gateway, &device, (!setting.is_released).then_some(speed)).await?;
                    gateway.confirm_release(&setting);
                }
            }
            other => bail!("the pumps do not know this delivery: {other:?}"),
        }
        Ok(())
    }

    /// `None` is the order to return to local control.
    async fn obey(&self, gateway: &Gateway, pump: &DeviceName, value: Option<f64>) -> anyhow::Result<()> {
        self.orders.lock().entry(pump.clone()).or_default().push(PlantOrder { time: self.begin.elapsed(), value });
        let values = vec![(SPEED.to_owned(), value.unwrap_or(LOCAL_SPEED).into())];
        // Its commit waits for the cluster, which the next order must not.
        let _commit = gateway.report(pump, kvarter_kit::time::system_time(wall_clock()), values).await?;
        Ok(())
    }
}
