//! Connects a street lamp: reports its light level, dims it, applies what the city wants of it, and follows the feed.
//!
//! Register the lamp, then name a client profile and the lamp:
//!
//! ```text
//! kvarter twin register harbour/lamp-9 --kind luminaire
//! cargo run --package kvarter-api --example lamp .kvarter/dev/client.toml harbour/lamp-9
//! ```
#![allow(clippy::print_stdout, clippy::disallowed_methods, reason = "a program of its own, with the system's clock")]

use std::path::Path;
use std::time::{Duration, SystemTime};

use kvarter_api::v1::{DesiredValue, FeedFilter, PatchDesiredRequest, SubscribeRequest, Value, fact};
use kvarter_api::{Client, Delivery, DeviceName, DistrictName, Gateway, Profile};

const LEVEL: &str = "dimmingLevel";

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [profile, lamp] = &arguments[..] else { return Err("usage: lamp PROFILE LAMP".into()) };
    let client = Profile::load(Path::new(profile))?.connect().await?;
    let level = connect(&client, &DeviceName::from_short(lamp)?).await?;
    println!("{lamp} gives {level} % of its light");
    Ok(())
}

/// Returns the light level that the lamp's twin has in the end, percent.
pub(crate) async fn connect(client: &Client, lamp: &DeviceName) -> Result<f64> {
    // The subscription has everything that happens from now on.
    let district = DistrictName::new(lamp.district())?;
    let filter = FeedFilter { districts: vec![district.into()], ..FeedFilter::default() };
    let mut feed = client.subscribe(SubscribeRequest { filter: Some(filter), ..SubscribeRequest::default() }).await?;

    let (gateway, mut deliveries) = Gateway::open(client).await?;
    gateway.add_one(lamp).await?;
    let commit = gateway.report(lamp, SystemTime::now(), vec![(LEVEL.to_owned(), 100.0.into())]).await?;
    if let Some(rejection) = commit.await?[0].rejection {
        return Err(format!("the reading was rejected: {rejection:?}").into());
    }

    let dimmed = DesiredValue { attribute: LEVEL.to_owned(), value: Some(40.0.into()), ..DesiredValue::default() };
    let request = PatchDesiredRequest { name: lamp.to_string(), set: vec![dimmed], ..PatchDesiredRequest::default() };
    client.patch_desired(request).await?;

    // The cluster sends what is desired until the lamp reports it.
    let level = loop {
        if let Delivery::Desired { settings, .. } = deliveries.next().await?
            && let Some(setting) =
                settings.into_iter().find(|setting| setting.attribute == LEVEL && !setting.is_released)
        {
            break setting.value;
        }
    };
    // `close` waits for the commit of this report.
    gateway.report(lamp, SystemTime::now(), vec![(LEVEL.to_owned(), level.clone())]).await?;
    println!("{} readings are stored", gateway.close(Duration::from_secs(10)).await.stored);

    let mut is_reported = false;
    while !is_reported {
        for fact in feed.next().await?.facts {
            if let Some(fact::Fact::AttributeReported(report)) = fact.fact {
                println!("{} reported {} {:?}", fact.device, report.attribute, report.value);
                is_reported |= fact.device == lamp.as_str() && report.value.as_ref() == Some(&level);
            }
        }
    }
    let twin = client.twin(lamp, Duration::ZERO).await?.twin.unwrap_or_default();
    Ok(twin.value(LEVEL).and_then(Value::number).ok_or("the lamp has not reported its level")?)
}
