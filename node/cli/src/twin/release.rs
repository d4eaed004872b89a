//! `kvarter twin release`: ends desired values of one twin, and says what the device gets instead.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{DesiredValue, HandBack, Kind, PatchDesiredRequest, PendingRelease, Priority, Twin};
use kvarter_api::{Client, DeviceName};
use serde_json::json;

use super::{authors, is_connected, show, wished};
use crate::kind::after_hold;
use crate::output::Output;
use crate::{json, subjects, time, value};

pub(super) async fn run(
    device: &DeviceName,
    attributes: &[String],
    priority: Priority,
    client: &Client,
    output: &mut Output,
) -> anyhow::Result<()> {
    let clear = attributes.to_vec();
    let request =
        PatchDesiredRequest { name: device.to_string(), clear, priority: priority.into(), ..Default::default() };
    let answer = client.patch_desired(request).await?;
    let mut twin = client.twin(device, Duration::ZERO).await?.twin.unwrap_or_default();
    twin.desired.retain(|held| attributes.contains(&held.attribute));
    twin.outranked.retain(|held| attributes.contains(&held.attribute));
    twin.releases.retain(|release| attributes.contains(&release.attribute));
    let kind = client.kind(twin.device.as_ref().map_or("", |device| &device.kind)).await?;
    let zone = time::shown_zone(client, *output).await;
    if !output.is_json() {
        subjects::name_people(authors(twin.desired.iter_mut().chain(&mut twin.outranked)), client).await;
    }
    let warnings: Vec<_> = twin.releases.iter().filter_map(|release| warning(&twin, release)).collect();
    let done = match answer.position {
        Some(_) => "released".to_owned(),
        None => format!("nothing was held with the priority {}", json::priority(priority).to_lowercase()),
    };
    let mut lines = vec![format!("{done}; the twin has version {} now", answer.version)];
    lines.extend(twin.desired.iter().chain(&twin.outranked).map(|held| still_held(held, &kind, &zone)));
    if answer.position.is_some() && warnings.is_empty() && is_connected(&twin) {
        let is_held = |name: &String| twin.desired.iter().any(|held| held.attribute == *name);
        let steered = after_hold::steered(&kind).map(|attribute| &attribute.name);
        let returned = steered.filter(|name| attributes.contains(name) && !is_held(name));
        lines.extend(returned.map(|name| format!("{name} returns to the device's local control")));
    }
    lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
    let json = json!({
        "version": answer.version,
        "position": json::position(answer.position.as_ref()),
        "outranked_by": answer.outranked_by.iter().map(json::wish).collect::<Vec<_>>(),
        "still_held": twin.desired.iter().chain(&twin.outranked).map(json::wish).collect::<Vec<_>>(),
        "warnings": warnings,
    });
    let lines: Vec<_> = lines.iter().map(|line| line.replace(char::is_control, " ")).collect();
    Ok(output.say(&json, lines.join("\n"))?)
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
            format!("{name} is still held {}; release that with --priority emergency", wished(held, &value, zone))
        }
        _ => format!("{name} is still held {}", wished(held, &value, zone)),
    }
}

/// Why the device does not learn of a release now.
pub(super) fn warning(twin: &Twin, release: &PendingRelease) -> Option<String> {
    let kept = format!("the device keeps {}={}", release.attribute, value::display(release.value.as_ref()));
    if twin.connectivity.is_some_and(|connectivity| connectivity.hand_back() == HandBack::Impossible) {
        return Some(format!(
            "{kept}: its gateway cannot hand it back. Set the value that it should have, or give its mapping a `release`"
        ));
    }
    (!is_connected(twin)).then(|| format!("{kept} until its gateway is connected again"))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Connectivity;

    use super::*;

    #[test]
    fn a_device_that_is_not_told_now_is_warned_of() {
        let release = PendingRelease { attribute: "speed".to_owned(), value: Some(80.0.into()), end_time: None };
        let warning = |connected, hand_back: HandBack| {
            let connectivity = Some(Connectivity { connected, hand_back: hand_back.into(), change_time: None });
            warning(&Twin { connectivity, ..Twin::default() }, &release).unwrap_or_default()
        };
        assert_eq!(warning(true, HandBack::Confirmed), "");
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
    fn what_still_holds_is_named_with_its_holder_or_with_the_safe_state() {
        let lamp = kvarter_server::kind_to_public(kvarter_actors::Catalog::built_in().kind("luminaire").unwrap());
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
            "dimmingLevel is still held at 0 by client:lumen (emergency); release that with --priority emergency"
        );
        let kept = text(Priority::Default, "", Some(prost_types::Timestamp { seconds: 900, nanos: 0 }));
        assert!(
            kept.starts_with("dimmingLevel stays at 0 until 1970-01-01 00:15:00") && kept.ends_with("safe state, 100"),
            "{kept}"
        );
    }
}
