//! `kvarter twin release`: ends desired values of one twin, and prints what the device gets instead.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{DesiredValue, HandBack, Kind, PatchDesiredRequest, PendingRelease, Priority, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{authors, hold_text, show};
use crate::kind::after_hold;
use crate::{json, subjects};

/// A device keeps its kind, and seldom changes its gateway.
const TWIN_AGE_MAX: Duration = Duration::from_secs(60);
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) async fn run(
    device: &DeviceName,
    attributes: &[String],
    priority: Priority,
    client: &Client,
    output: Output,
) -> anyhow::Result<()> {
    let clear = attributes.to_vec();
    let request =
        PatchDesiredRequest { name: device.to_string(), clear, priority: priority.into(), ..Default::default() };
    let answer = client.patch_desired(request).await?;
    let mut twin = confirmed(device, attributes, client).await?;
    twin.desired.retain(|held| attributes.contains(&held.attribute));
    twin.outranked.retain(|held| attributes.contains(&held.attribute));
    twin.releases.retain(|release| attributes.contains(&release.attribute));
    let kind = client.kind(twin.device.as_ref().map_or("", |device| &device.kind)).await?;
    let zone = time::shown_zone(client, output).await;
    if !output.is_json() {
        subjects::name_people(authors(twin.desired.iter_mut().chain(&mut twin.outranked)), client).await;
    }
    let warnings: Vec<_> = twin.releases.iter().map(|release| warning(&twin, release)).collect();
    let done = match answer.position {
        Some(_) => "released".to_owned(),
        None => format!("nothing was held with the priority {}", json::priority(priority).to_lowercase()),
    };
    let mut lines = vec![format!("{done}; the twin has version {} now", answer.version)];
    lines.extend(twin.desired.iter().chain(&twin.outranked).map(|held| still_held(held, &kind, &zone)));
    if answer.position.is_some() && warnings.is_empty() && twin.is_connected() {
        let is_held = |name: &String| twin.desired.iter().any(|held| held.attribute == *name);
        let steered = after_hold::steered(&kind).map(|attribute| &attribute.name);
        let returned = steered.filter(|name| attributes.contains(name) && !is_held(name));
        let is_confirmed = twin.connectivity.is_some_and(|it| it.hand_back() == HandBack::Confirmed);
        let doubt = if is_confirmed { "" } else { ", if its gateway passes that on: it confirms no releases" };
        lines.extend(returned.map(|name| format!("{name} returns to the device's local control{doubt}")));
    }
    lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
    let json = json!({
        "version": answer.version,
        "position": json::position(answer.position.as_ref()),
        "outranked_by": answer.outranked_by.iter().map(json::desired_value).collect::<Vec<_>>(),
        "still_held": twin.desired.iter().chain(&twin.outranked).map(json::desired_value).collect::<Vec<_>>(),
        "warnings": warnings,
    });
    let lines: Vec<_> = lines.iter().map(|line| line.replace(char::is_control, " ")).collect();
    Ok(output.print(&json, lines.join("\n"))?)
}

/// The twin, after a connected gateway has had some time to confirm the releases.
async fn confirmed(device: &DeviceName, attributes: &[String], client: &Client) -> Result<Twin, ApiError> {
    let deadline = Instant::now() + CONFIRMATION_TIMEOUT;
    loop {
        let twin = client.twin(device, Duration::ZERO).await?.twin.unwrap_or_default();
        let is_pending = twin.releases.iter().any(|release| attributes.contains(&release.attribute));
        if !is_pending || !twin.is_connected() || is_impossible(&twin) || Instant::now() >= deadline {
            return Ok(twin);
        }
        sleep(POLL_INTERVAL).await;
    }
}

pub(super) fn is_impossible(twin: &Twin) -> bool {
    twin.connectivity.is_some_and(|connectivity| connectivity.hand_back() == HandBack::Impossible)
}

fn still_held(held: &DesiredValue, kind: &Kind, zone: &TimeZone) -> String {
    let name = &held.attribute;
    let attribute = kind.attributes.iter().find(|attribute| attribute.name == *name);
    let shown = |value| attribute.zip(value).map_or_else(String::new, |(it, value)| show::brief(it, value, zone));
    let value = shown(held.value.as_ref());
    let safe = after_hold::safe_state(kind, name);
    match (held.priority(), held.until_time) {
        (Priority::Default, Some(until)) if held.holder.is_empty() && safe.is_some() => {
            let until = time::show_message(until, zone);
            format!("{name} stays at {value} until {until}, and then gets its safe state, {}", shown(safe))
        }
        (Priority::Emergency, _) => {
            format!(
                "{name} is still held {}; an operator releases that with --priority emergency",
                hold_text(held, &value, zone)
            )
        }
        _ => format!("{name} is still held {}", hold_text(held, &value, zone)),
    }
}

/// For values that are about to be set, if the device would not learn of their end.
pub(super) async fn warning_before(
    device: &DeviceName,
    kind: &Kind,
    set: &[DesiredValue],
    client: &Client,
) -> Option<String> {
    let mut local = after_hold::steered(kind).filter(|it| after_hold::safe_state(kind, &it.name).is_none());
    if !local.any(|attribute| set.iter().any(|value| value.attribute == attribute.name)) {
        return None;
    }
    // A busy shard refuses other reads. The order matters more than the warning.
    let twin = client.twin(device, TWIN_AGE_MAX).await.ok()?.twin?;
    is_impossible(&twin)
        .then(|| "the device will keep this value after the hold: its gateway cannot hand it back".to_owned())
}

/// Why the device may not have learnt of a release.
pub(super) fn warning(twin: &Twin, release: &PendingRelease) -> String {
    if let Some(remark) = super::plant::override_remark(twin) {
        return format!("the release of {} is not confirmed yet: {remark}", release.attribute);
    }
    let route = twin.device.as_ref().and_then(|device| device.route.as_ref());
    let cause = if is_impossible(twin) {
        ": its gateway cannot hand it back. Set the value that it should have, or give its mapping a `release`".into()
    } else if let Some(fault) = super::plant::fault(twin).filter(|_| twin.is_connected()) {
        format!(" for now: {fault}")
    } else if twin.is_connected() {
        " for now: its gateway has not confirmed the release. Over MQTT, check that the device subscribes to it".into()
    } else if let Some(connector) = route.map(|route| &route.gateway) {
        format!(" until it reports, or a connector runs with `--name {connector}` again")
    } else {
        " until its gateway is connected again".to_owned()
    };
    format!("the device keeps {}={}{cause}", release.attribute, value::display(release.value.as_ref()))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Connectivity, ConnectorBinding, PlantRecord};

    use super::*;

    #[test]
    fn an_overridden_device_is_not_said_to_keep_the_released_value() {
        let release = PendingRelease { attribute: "speed".to_owned(), value: Some(80.0.into()), end_time: None };
        let record = PlantRecord { overridden: vec!["speed".to_owned()], ..PlantRecord::default() };
        let binding = ConnectorBinding { plant: Some(Box::new(record)), ..ConnectorBinding::default() };
        let twin = Twin { binding: Some(Box::new(binding)), ..Twin::default() };
        assert_eq!(warning(&twin, &release), "the release of speed is not confirmed yet: overridden on site: speed");
    }

    #[test]
    fn a_device_that_is_not_notified_now_is_warned_of() {
        let release = PendingRelease { attribute: "speed".to_owned(), value: Some(80.0.into()), end_time: None };
        let warning = |connected, hand_back: HandBack| {
            let connectivity = Some(Connectivity { connected, hand_back: hand_back.into(), change_time: None });
            warning(&Twin { connectivity, ..Twin::default() }, &release)
        };
        assert!(warning(true, HandBack::Confirmed).contains("has not confirmed the release"));
        assert_eq!(
            warning(false, HandBack::Confirmed),
            "the device keeps speed=80 until its gateway is connected again"
        );
        assert!(
            warning(true, HandBack::Impossible)
                .starts_with("the device keeps speed=80: its gateway cannot hand it back")
        );
    }

    #[test]
    fn a_remaining_hold_is_shown_with_its_holder_or_with_the_safe_state() {
        let lamp =
            kvarter_records::conversion::kind_to_public(kvarter_model::Catalog::built_in().kind("luminaire").unwrap());
        let text = |priority: Priority, holder: &str, until_time| {
            let (attribute, value) = ("dimmingLevel".to_owned(), Some(0.0.into()));
            let held = DesiredValue {
                attribute,
                value,
                priority: priority.into(),
                holder: holder.to_owned(),
                until_time,
                ..Default::default()
            };
            still_held(&held, &lamp, &TimeZone::UTC)
        };
        assert_eq!(
            text(Priority::Emergency, "client:lumen", None),
            "dimmingLevel is still held at 0 by client:lumen (emergency); an operator releases that with --priority emergency"
        );
        let kept = text(Priority::Default, "", Some(prost_types::Timestamp { seconds: 900, nanos: 0 }));
        assert!(
            kept.starts_with("dimmingLevel stays at 0 until 1970-01-01 00:15:00") && kept.ends_with("safe state, 100"),
            "{kept}"
        );
    }
}
