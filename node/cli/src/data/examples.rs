//! The data sets of `kvarter dev`. Drinking water and the tours of drivers stay closed.

use std::time::Duration;

use kvarter_api::{Client, TwinSelection};
use kvarter_languages::{Languages, text};

use super::KIND;
use super::publish::{CC0, PublishArguments};
use crate::tour::twins_of;

/// Id, kind, attributes, theme, and the id of the title.
const EXAMPLES: &[[&str; 5]] = &[
    ["bins", "waste_container", "fillingLevel", "ENVI", "example-data-bins"],
    ["street-lights", "luminaire", "activePower", "ENER", "example-data-street-lights"],
    ["traffic", "traffic_flow_sensor", "intensity,averageVehicleSpeed", "TRAN", "example-data-traffic"],
    ["signals", "traffic_signal", "cycleLength", "TRAN", "example-data-signals"],
    ["buses", "bus", "location,delay", "TRAN", "example-data-buses"],
    ["garages", "garage", "", "TRAN", "example-data-garages"],
    ["shared-vehicles", "sharing_station", "numVehiclesAvailable", "TRAN", "example-data-shared-vehicles"],
    ["grid", "transformer", "", "ENER", "example-data-grid"],
    ["charging", "ev_charger", "", "ENER", "example-data-charging"],
    ["buildings", "building", "", "ENER", "example-data-buildings"],
    ["heat", "heat_plant", "power,supplyTemperature", "ENER", "example-data-heat"],
    ["water-levels", "flood_level", "currentLevel", "ENVI", "example-data-water-levels"],
    ["air", "air_quality", "no2,pm10,pm25", "ENVI", "example-data-air"],
    ["noise", "noise", "LAeq", "ENVI", "example-data-noise"],
    ["weather", "weather", "", "ENVI", "example-data-weather"],
    ["reports", "report", "", "SOCI", "example-data-reports"],
    ["ideas", "idea", "", "SOCI", "example-data-ideas"],
    ["city-figures", "city_figures", "", "GOVE", "example-data-city-figures"],
];

/// Their twins appear while the town runs, and their data sets are daily.
const LATER_KINDS: [&str; 3] = ["report", "idea", "city_figures"];

/// Publishes the examples for which the town has devices, unless it has data sets already.
pub async fn publish_examples(client: &Client, languages: Languages) -> anyhow::Result<()> {
    if !twins_of(client, KIND).await?.is_empty() {
        return Ok(());
    }
    let english = languages.english();
    let local = languages.local();
    for [id, kind, attributes, theme, title] in EXAMPLES.iter().map(|example| example.map(str::to_owned)) {
        let is_later = LATER_KINDS.contains(&kind.as_str());
        let mut twins = client.twins(TwinSelection { kind: Some(kind.clone()), ..TwinSelection::default() });
        if !is_later && twins.next().await?.is_none_or(|page| page.is_empty()) {
            continue;
        }
        let example = PublishArguments {
            id,
            kind: Some(kind),
            attributes: attributes.split_terminator(',').map(str::to_owned).collect(),
            title: Some(text!(english, &title)),
            title_local: Some(text!(local, &title)),
            description: Some(text!(english, "example-data-description")),
            description_local: Some(text!(local, "example-data-description")),
            licence: Some(CC0.to_owned()),
            contact: Some("data@example.org".to_owned()),
            interval: Some(Duration::from_hours(if is_later { 24 } else { 1 })),
            publisher: Some("Example Municipality".to_owned()),
            theme: Some(theme),
            district: None,
            with_titles: true,
            without_titles: false,
            not_personal: None,
        };
        example.publish(client, &[]).await?;
    }
    Ok(())
}
