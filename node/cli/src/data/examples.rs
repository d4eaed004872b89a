//! The data sets of `kvarter dev`. Drinking water and the tours of drivers stay closed.

use std::time::Duration;

use kvarter_api::{Client, TwinSelection};

use super::KIND;
use super::publish::{CC0, PublishArguments};
use crate::tour::twins_of;

/// Id, kind, attributes, theme, and the title in English and Danish.
const EXAMPLES: &[[&str; 6]] = &[
    ["bins", "waste_container", "fillingLevel", "ENVI", "Levels of bins", "Affaldsbeholdernes fyldning"],
    ["street-lights", "luminaire", "activePower", "ENER", "Power of street lights", "Gadelysets effekt"],
    ["traffic", "traffic_flow_sensor", "intensity,averageVehicleSpeed", "TRAN", "Traffic flow", "Trafikmålinger"],
    ["signals", "traffic_signal", "cycleLength", "TRAN", "Cycles of traffic signals", "Signalanlæggenes omløbstider"],
    ["buses", "bus", "location,delay", "TRAN", "Buses and their delays", "Busser og forsinkelser"],
    ["garages", "garage", "", "TRAN", "Places in car parks", "Pladser i parkeringshuse"],
    ["shared-vehicles", "sharing_station", "", "TRAN", "Shared vehicles", "Delekøretøjer"],
    ["grid", "transformer", "", "ENER", "Load of transformers", "Transformernes belastning"],
    ["charging", "ev_charger", "", "ENER", "Chargers in use", "Ladestandere i brug"],
    ["buildings", "building", "", "ENER", "Buildings in use", "Bygninger i brug"],
    ["heat", "heat_plant", "power,supplyTemperature", "ENER", "District heating", "Fjernvarme"],
    ["water-levels", "flood_level", "currentLevel", "ENVI", "Water levels", "Vandstande"],
    ["air", "air_quality", "no2,pm10,pm25", "ENVI", "Air quality", "Luftkvalitet"],
    ["noise", "noise", "LAeq", "ENVI", "Noise", "Støj"],
    ["weather", "weather", "", "ENVI", "Weather", "Vejr"],
    ["reports", "report", "", "SOCI", "Reports of citizens", "Borgernes henvendelser"],
    ["ideas", "idea", "", "SOCI", "Ideas of citizens", "Borgernes forslag"],
    ["city-figures", "city_figures", "", "GOVE", "The city's figures", "Byens nøgletal"],
];

/// Their twins appear while the town runs, and their data sets are daily.
const LATER_KINDS: [&str; 3] = ["report", "idea", "city_figures"];

/// Publishes the examples for which the town has devices, unless it has data sets already.
pub async fn publish_examples(client: &Client) -> anyhow::Result<()> {
    if !twins_of(client, KIND).await?.is_empty() {
        return Ok(());
    }
    for [id, kind, attributes, theme, title, title_da] in EXAMPLES.iter().map(|example| example.map(str::to_owned)) {
        let is_later = LATER_KINDS.contains(&kind.as_str());
        let mut twins = client.twins(TwinSelection { kind: Some(kind.clone()), ..TwinSelection::default() });
        if !is_later && twins.next().await?.is_none_or(|page| page.is_empty()) {
            continue;
        }
        let example = PublishArguments {
            id,
            kind: Some(kind),
            attributes: attributes.split_terminator(',').map(str::to_owned).collect(),
            title: Some(title),
            title_da: Some(title_da),
            description: Some("Data of the simulated town.".to_owned()),
            description_da: Some("Data fra den simulerede by.".to_owned()),
            licence: Some(CC0.to_owned()),
            contact: Some("data@example.org".to_owned()),
            interval: Some(Duration::from_hours(if is_later { 24 } else { 1 })),
            publisher: Some("Example Municipality".to_owned()),
            theme: Some(theme),
            district: None,
        };
        example.publish(client, &[]).await?;
    }
    Ok(())
}
