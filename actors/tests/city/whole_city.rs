//! City-wide services, with districts in several shards.

use kvarter_control::kinds::{self, Luminaire, luminaire};
use kvarter_control::{Definition, Kind as _, Mode, Reach, Scope, Service, Unstored};
use kvarter_conventions::time::MINUTE_US;

use super::*;

const PROBLEM: u16 = 5;
const BUDGET: u16 = 21;

#[tokio::test(start_paused = true)]
async fn a_service_of_the_city_steers_services_of_its_districts() {
    let mut cluster = TestCity::new(1);
    let (city, _) = cluster.begin().await;
    let shards = [("a/charger", "a/charging"), ("b/charger", "b/charging")].map(async |(charger, service)| {
        let shard = city.assign_district(&charger[..1]).await.unwrap();
        call(&city, shard, samples::register([samples::device(charger, "ev_charger")])).await.unwrap();
        (shard, service)
    });
    let services = futures::future::join_all(shards).await;
    assert_ne!(services[0].0, services[1].0);

    eventually("the city's own district", async || city.shard_of("city").is_some()).await;
    let home = city.shard_of("city").unwrap();
    for (setting, value) in [("mode", ValueRef::Text("automatic")), ("budget", ValueRef::Number(50.0))] {
        let patch = samples::patch("city/charging-budget", setting, value, 0);
        eventually("the service takes its settings", async || call(&city, home, patch.clone()).await.is_ok()).await;
    }
    eventually("each district has its half", async || {
        let mut halves = 0;
        for (shard, service) in &services {
            let desired_values = twin(&city, *shard, service).await.desired;
            let half = Some(Value::Number(25.0).to_message());
            let is_half =
                |desired: &message::DesiredAttribute| desired.attribute == u32::from(BUDGET) && desired.value == half;
            halves += usize::from(desired_values.iter().any(is_half));
        }
        halves == 2
    })
    .await;
    cluster.stop_all().await;
}

/// Dims the lamps in one decision only, and panics between that step and its delivery.
#[derive(prost::Message)]
struct Crashing {
    #[prost(bool, tag = "1")]
    has_dimmed: bool,
    #[prost(message, required, tag = "2")]
    must_crash: Unstored<bool>,
}

impl Service for Crashing {
    type Kind = kinds::ChargingBudget;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_millis(100);
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        if scope.mode() == Mode::Automatic && !self.has_dimmed {
            scope.set(scope.twins::<Luminaire>()[0], luminaire::DIMMING_LEVEL, 30.0);
            self.has_dimmed = true;
            self.must_crash.0 = true;
        }
    }

    /// The actor asks for it as soon as the step is committed.
    fn period(&self) -> Duration {
        assert!(!self.must_crash.0, "a crash that the test wants");
        Self::PERIOD
    }
}

#[tokio::test(start_paused = true)]
async fn desired_values_of_a_city_service_arrive_after_a_crash_between_step_and_delivery() {
    let mut cluster = TestCity::new(1);
    cluster.config.services = vec![Definition::of::<Crashing>()];
    let (city, shard) = cluster.begin().await;
    let home = city.assign_district("city").await.unwrap();
    call(&city, shard, samples::register([samples::device(LAMP.0, LAMP.1)])).await.unwrap();
    let patch = samples::patch("city/charging-budget", "mode", ValueRef::Text("automatic"), 0);
    eventually("the service is switched on", async || call(&city, home, patch.clone()).await.is_ok()).await;
    eventually("the lamp is dimmed", async || {
        twin(&city, shard, LAMP.0).await.desired.iter().any(|value| value.holder == "city/charging-budget")
    })
    .await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_service_of_the_city_gets_the_readings_of_all_shards_from_the_reader() {
    let mut cluster = TestCity::new(1);
    let (city, _) = cluster.begin().await;
    let mut gateways = Vec::new();
    for (stream, road) in [(7, "a/road"), (8, "b/road")] {
        let shard = city.assign_district(&road[..1]).await.unwrap();
        gateways.push(Gateway::open(&city, shard, stream, &[(road, SENSOR.1)]).await);
    }
    let home = city.assign_district("city").await.unwrap();
    let read = samples::read_twin("city/congestion");
    eventually("the service has started", async || call(&city, home, read.clone()).await.is_ok()).await;
    let speed = u16::try_from(kinds::traffic_flow_sensor::AVERAGE_VEHICLE_SPEED.key.number).unwrap();
    let congested = u16::try_from(kinds::congestion::CONGESTED_ROADS.key.number).unwrap();
    for gateway in &mut gateways {
        let road = gateway.devices[0];
        gateway.submit(&[(road, speed, MIDNIGHT_US, 50.0), (road, speed, MIDNIGHT_US + 5 * MINUTE_US, 10.0)]).await;
    }
    // Only the first reading determines the free speed.
    eventually("both roads are congested", async || {
        let twin = twin(&city, home, "city/congestion").await;
        reported(&twin, congested) == Some(Value::Integer(2))
    })
    .await;
    drop(gateways);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_service_of_the_city_runs_on_its_own_shard_and_also_steers_where_its_node_has_no_replica() {
    let mut cluster = TestCity::new(4);
    cluster.shards = 4;
    cluster.config.services = vec![Definition::of::<Dimming>()];
    let (city, _) = cluster.begin().await;
    let mut lamps = Vec::new();
    for lamp in ["a/lamp", "b/lamp", "c/lamp", "d/lamp"] {
        let shard = city.assign_district(&lamp[..1]).await.unwrap();
        call_until_known(&city, shard, samples::register([samples::device(lamp, LAMP.1)])).await.unwrap();
        lamps.push((shard, lamp));
    }
    let home = city.assign_district("city").await.unwrap();
    let patch = samples::patch("city/waste", "mode", ValueRef::Text("automatic"), 0);
    eventually("the service is switched on", async || call(&city, home, patch.clone()).await.is_ok()).await;
    for (shard, lamp) in &lamps {
        eventually(lamp, async || !twin(&city, *shard, lamp).await.desired.is_empty()).await;
    }
    let host = cluster.city(cluster.leader(ShardId(2)).await);
    assert!(lamps.iter().any(|(shard, _)| host.view(*shard).is_none()));
    eventually("only the second shard has the service", async || {
        let mut shards = Vec::new();
        for node in 1..=4 {
            shards.extend(cluster.city(node).actors().await);
        }
        shards.retain(|shard| shard.children.iter().any(|actor| actor.name == "city/waste"));
        matches!(&*shards, [only] if only.name == "shard-2")
    })
    .await;
    cluster.stop_all().await;
}

/// Dims all lamps.
#[derive(prost::Message)]
struct Dimming {}

impl Service for Dimming {
    type Kind = kinds::Waste;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_millis(100);
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const KEEPS: &[&str] = &[kinds::Tour::NAME];

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        for lamp in scope.twins::<Luminaire>() {
            scope.set(lamp, luminaire::DIMMING_LEVEL, 30.0);
        }
    }
}

/// The description of an active alarm.
async fn active_alarm(city: &City, rule: &str, source: &str) -> Option<String> {
    let list = Request::ListTwins(message::ListTwins { kind: "alarm".to_owned(), ..Default::default() });
    let Reply::TwinsListed(listed) = call(city, city.shard_of("city")?, list).await.ok()? else { return None };
    let kind = city.catalog().borrow().kind("alarm")?.clone();
    let text = |alarm: &message::Twin, name: &str| {
        let number = u32::from(kind.attribute_named(name)?.number.0);
        let value = alarm.desired.iter().find(|desired| desired.attribute == number)?.value.as_ref()?;
        Value::from_message(value)?.text().map(str::to_owned)
    };
    let wanted = [("status", "active"), ("rule", rule), ("alertSource", source)];
    let is_wanted = |alarm: &&message::Twin| wanted.iter().all(|(name, it)| text(alarm, name).as_deref() == Some(it));
    text(listed.twins.iter().find(is_wanted)?, "description")
}

/// Changes the lowest value that a kind allows for an attribute.
async fn set_minimum(city: &City, (kind, attribute): (&str, &str), minimum: f64) {
    let mut kind = kvarter_actors::Kind::clone(city.catalog().borrow().kind(kind).unwrap());
    kind.attributes.iter_mut().find(|known| known.name == attribute).unwrap().minimum = Some(minimum);
    city.put_kind(kind, kvarter_actors::Writes::default()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn failing_steps_and_a_reset_state_raise_alarms_that_name_the_cause() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let home = city.assign_district("city").await.unwrap();
    let damaged = message::StepService {
        name: "city/sharing".to_owned(),
        kind: "sharing".to_owned(),
        state: Some(vec![0x0a, 0x7f].into()),
        ..Default::default()
    };
    call(&city, home, Request::StepService(Box::new(damaged))).await.unwrap();
    // The shard refuses steps with metrics below these.
    let failing = [("city/fleet", ("fleet", "plannedJobs")), (SERVICE, ("lighting", "lamps"))];
    for (_, metric) in failing {
        set_minimum(&city, metric, 5.0).await;
    }
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP, ("a/van", "fleet_vehicle")]).await;
    let (lamp, van) = (gateway.devices[0], gateway.devices[1]);
    let vehicle = city.catalog().borrow().kind("fleet_vehicle").unwrap().clone();
    let place = kvarter_conventions::Point { latitude_e7: 561_000_000, longitude_e7: 102_000_000 };
    let mut readings = message::Readings::default();
    for (name, value) in [("serviceProvided", ValueRef::Text("cargoTransport")), ("location", ValueRef::Point(place))] {
        readings.push(van, vehicle.attribute_named(name).unwrap().number, MIDNIGHT_US, value);
    }
    gateway.submit_columns(readings).await;

    let names = async |rule, source, cause: &str| {
        active_alarm(&city, rule, source).await.is_some_and(|description| description.contains(cause))
    };
    eventually("the reset", async || names("service_problem", "city/sharing", "state was reset").await).await;
    // A service's first step has no metrics, and it processes only the readings after its start.
    let read = samples::read_twin(SERVICE);
    eventually("lighting has started", async || call(&city, shard, read.clone()).await.is_ok()).await;
    gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, 80.0)]).await;
    for (service, (_, metric)) in failing {
        eventually(service, async || names("service_failed", service, metric).await).await;
    }
    for (_, metric) in failing {
        set_minimum(&city, metric, 0.0).await;
    }
    gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US + MINUTE_US, 80.0)]).await;
    for (service, _) in failing {
        eventually("the problem ends", async || {
            let twin = twin(&city, city.shard_of(service.split_once('/').unwrap().0).unwrap(), service).await;
            reported(&twin, PROBLEM) == Some("".into())
        })
        .await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_service_of_a_district_reads_the_citys_forecast_from_another_shard() {
    const ADVICE: u16 = 2;
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let home = city.assign_district("city").await.unwrap();
    assert_ne!(home, shard);
    let mut gateway = Gateway::open(&city, shard, 7, &[("a/pond", "basin")]).await;
    for (property, number) in [("capacity", 1_000.0), ("retainedVolume", 500.0), ("catchmentArea", 1e4)] {
        call(&city, shard, samples::patch("a/pond", property, ValueRef::Number(number), 0)).await.unwrap();
    }
    let any_outflow = samples::patch("a/flood", "unlimitedOutflow", ValueRef::Boolean(true), 0);
    eventually("the service takes its setting", async || call(&city, shard, any_outflow.clone()).await.is_ok()).await;
    let mut observed_us = MIDNIGHT_US;
    let mut advises = async |opening: &str| {
        observed_us += MINUTE_US / 10;
        // Volume, outflow and opening.
        let readings = [(1, 400.0), (2, 100.0), (3, 50.0)];
        gateway.submit(&readings.map(|(attribute, value)| (gateway.devices[0], attribute, observed_us, value))).await;
        let read = samples::read_twin("a/flood");
        let Ok(Reply::TwinRead(read)) = call(&city, shard, read).await else { return false };
        let advice = read.twin.and_then(|twin| reported(&twin, ADVICE));
        matches!(advice, Some(Value::Text(advice)) if advice.contains(opening))
    };
    eventually("without a forecast, the pond is emptied", async || advises("opening=100").await).await;

    let rain = (0..12).map(|hour| format!("{},0", MIDNIGHT_US / 1_000_000 + hour * 3_600)).collect::<Vec<_>>();
    let rain = format!("[{}]", rain.join(","));
    call(&city, home, samples::register([samples::device("city/forecast", "forecast")])).await.unwrap();
    call(&city, home, samples::patch("city/forecast", "precipitation", ValueRef::Text(&rain), 0)).await.unwrap();
    eventually("in dry weather, it keeps its water", async || advises("opening=0.2").await).await;
    drop(gateway);
    cluster.stop_all().await;
}
