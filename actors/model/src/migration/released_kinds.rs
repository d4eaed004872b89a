//! Derives the built-in kinds of the releases 0.1 from today's. Those releases stored no record of their built-in kinds,
//! which `catalog/renewal.rs` needs to tell its own additions from changes by operators.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_control::{Plausibility, Value};

use crate::kind::{Attribute, Kind};

/// Parts of descriptions that the first two releases did not have.
const ADDED_PHRASES: [&str; 6] = [
    " or its own past",
    " or their own past",
    "; a fraction in the source model",
    "; -1 is not known",
    ", and S0008 for manual",
    " The service signals steers it only in `control`.",
];

/// Descriptions of kinds and attributes: as they are now, and as they were in the second release.
const REWORDED: &[(&str, &str)] = &[
    (
        "Dims each lamp of a district according to daylight and nearby traffic, but keeps its safe minimum in the dark.",
        "Dims each lamp of a district to the traffic beside it, daylight and its safe minimum.",
    ),
    (
        "Counts and forecasts free parking spaces, and sets signs to direct drivers to the nearest garage with room.",
        "Says how many places are free now and soon, and lets signs lead to the nearest garage with room.",
    ),
    (
        "No lamp is dimmed below this level at night, even if its own minimum is lower.",
        "Least light of every lamp in the dark, also of those that may be darker by themselves.",
    ),
    (
        "The device that it is about. In the same district, the last part of its name is enough.",
        "Last part of the name of the device that it is about.",
    ),
    (
        "With `off`, the service only learns. With `advise`, it says what it would do. With `automatic`, it controls devices.",
        "off: stands still; advise: says what it would do; automatic: steers.",
    ),
    (
        "A lamp's consumption is taken from its own meter, or else from its cabinet's meter, or else from its rated power.",
        "Drawn by the lamps, by their levels and rated powers.",
    ),
    (
        "A place is counted if its air pollution or noise was above a limit for many of the last 24 hours.",
        "Places where air or noise was above a limit for many hours of the last day.",
    ),
    (
        "A sensor is a hot spot if it was above a limit for at least this many of the last 24 hours.",
        "Whoever was above a limit for so many hours of the last day is a hot spot.",
    ),
    (
        "A sensor is counted if it was above a limit for at least `hoursAtLeast` of the last 24 hours. Sensors that seem faulty are left out.",
        "Sensors that were above a limit for long enough, without suspect ones.",
    ),
    (
        "In the mode `advise`, the service says here what it would do now.",
        "What it would do now, while it only advises.",
    ),
    (
        "The service has processed this many readings since it began. Each is counted once.",
        "Readings that it has taken in since it began, each of them once.",
    ),
    ("A work order is counted while its status is open.", ""),
    ("All chargers in the city together draw this power now.", "Drawn by all chargers of the city now."),
    (
        "Signs direct drivers only to garages that are expected to have at least this many free spaces when the drivers arrive.",
        "Signs lead only to garages that are expected to have so many free places when one gets there.",
    ),
    (
        "The city's chargers may draw this much power together. With 0, only the districts' own connections limit the chargers.",
        "What they may draw together; 0 for no limit but those of the districts' own connections.",
    ),
    ("The district has this many lamps.", "Lamps of the district."),
    (
        "The district's chargers may draw this much power together, plus the solar power that is produced in the district.",
        "What all chargers of the district may draw together; what the sun gives there comes on top.",
    ),
    (
        "The district's chargers may draw at most this much power, including solar power. The service `charging_budget` sets the value when it divides a city-wide limit among the districts. Without a value, no such limit applies.",
        "What the city leaves the district while the grid is short of power, also of what the sun gives; without it, nothing is held back.",
    ),
    ("The district's chargers together draw this power now.", "Drawn by all chargers now."),
    ("The districts' NO2 concentrations of the last 24 hours are averaged.", ""),
    ("The districts' PM10 concentrations of the last 24 hours are averaged.", ""),
    (
        "The districts' PM2.5 concentrations of the last 24 hours are averaged.",
        "Fine particulate matter (ISO 37120), mean of the last day and of all districts that measure it, as the next two.",
    ),
    (
        "The energy that the lighting service has saved is divided by the sum of the energy used and the energy saved, over all nights so far.",
        "Of what lamps would have taken at full light from dusk to dawn.",
    ),
    (
        "The free spaces in garages and the free parking bays are added up.",
        "Free parking places that are known in real time (ITU-T Y.4903).",
    ),
    (
        "The limit applies to the mean of each hour. The defaults for NO2, PM10 and PM2.5 are the WHO's limits of 2021 for the mean of a day.",
        "Mean of an hour, as the other two. Their defaults are what WHO 2021 recommends for the mean of a day.",
    ),
    (
        "The limit applies to the mean sound level (LAeq) of each hour. Above 55 dB outdoors by day, most people are seriously annoyed (WHO 1999).",
        "LAeq of an hour. Above 55 dB outdoors by day, most people are seriously annoyed (WHO 1999).",
    ),
    ("These cars are plugged in, and will be charged later.", "Cars that will be charged later."),
    (
        "These chargers would pause if the service stopped controlling them. Their safe state is 0, because the connection cannot give every charger its minimum power.",
        "Chargers whose safe state is 0, since the connection cannot give all of them their lowest power.",
    ),
    ("These parking bays are included in `availableSpotNumber`.", "Free bays among them."),
    (
        "These sensors are probably faulty, because they have disagreed with their neighbours for hours.",
        "Sensors that have disagreed with their neighbours for hours.",
    ),
    (
        "This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 15 minutes ahead.",
        "Mean absolute error of what was expected of a garage a quarter of an hour before, places.",
    ),
    (
        "This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 30 minutes ahead.",
        "The same, half an hour before.",
    ),
    (
        "This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 60 minutes ahead.",
        "The same, an hour before.",
    ),
    (
        "This is the mean of the last 24 hours over all sensors that do not seem faulty. PM10 and PM2.5 are averaged in the same way.",
        "Mean of the last day and of all sensors that are not suspect, as the next two.",
    ),
    (
        "This is the power of each charger multiplied by time, summed over all chargers.",
        "Charged into electric vehicles.",
    ),
    (
        "This is the power of each lamp multiplied by time, summed over all lamps.",
        "Consumption of public street lighting (ISO 37120), since the service began.",
    ),
    (
        "This is the share of all registered lamps that are in districts with automatic lighting.",
        "Lamps that a light performance management system steers (ISO 37122).",
    ),
    ("This is the sum of the free spaces in garages and the free parking bays.", "Free places of garages and bays."),
    ("This is the total of all chargers in the district since the service began.", "Since the service began."),
    ("This is what the charged energy has cost, in EUR/MWh.", "What that cost, EUR/MWh."),
    (
        "This metric has the same value as `gain`.",
        "Against lamps that burn at full light from dusk to dawn, since the service began.",
    ),
    (
        "This names the sensor that was furthest above its limit for the longest time. It is empty if there is no hot spot.",
        "The one that was highest above its limit for longest; empty when there is none.",
    ),
];

fn restore_released_wording(description: &mut String) {
    if let Some(&(_, before)) = REWORDED.iter().find(|(now, _)| description.as_str() == *now) {
        before.clone_into(description);
    }
}

/// Safe states that released kinds had without a `safe_after_s`, so that they were never sent.
fn unsent_safe_state(kind: &str) -> Vec<(&'static str, Value)> {
    match kind {
        "battery" => vec![("powerSetpoint", Value::Number(0.0))],
        "building" => vec![("temperatureSetpoint", Value::Number(19.0)), ("ventilationMode", "occupied".into())],
        "cabinet" => vec![("workingMode", "automatic".into())],
        "pump" => vec![("speed", Value::Number(0.0))],
        "solar" | "wind_turbine" => vec![("powerLimit", Value::Number(100.0))],
        "traffic_signal" => vec![("currentTimePlan", Value::Integer(1))],
        "water_meter" => vec![("valveOpen", Value::Boolean(true))],
        _ => Vec::new(),
    }
}

impl Kind {
    /// This built-in kind as it was in the released program that stored `stored`, for clusters that have no record of it.
    pub(crate) fn released(&self, stored: &Self, is_first: bool) -> Self {
        let mut released = self.clone();
        released.restore_former_defaults();
        // Stored kinds never lose any, so a missing one is new.
        released
            .attributes
            .retain(|attribute| stored.attribute(attribute.number).is_some_and(|stored| stored.name == attribute.name));
        released.safe_state.extend(unsent_safe_state(&self.name).into_iter().map(|(name, it)| (name.to_owned(), it)));
        released.safe_state.retain(|name, _| stored.attribute_named(name).is_some());
        for attribute in &mut released.attributes {
            attribute.values.retain(|value| value != "spacesAvailable");
            attribute.values.retain(|value| value != "manual" || attribute.name != "controlMode");
            (attribute.change_interval_s, attribute.change_max) = (0, 0.0);
            attribute.summary.clear();
            attribute.plausible = Plausibility::default();
            attribute.clear_meaning();
            attribute.writable &= attribute.name != "cyclePhase";
            attribute.weekly_profile &= attribute.name != "peopleOccupancy";
            if attribute.name == "heading" {
                attribute.minimum = Some(0.0);
            }
            for phrase in ADDED_PHRASES {
                attribute.description = attribute.description.replace(phrase, "");
            }
            restore_released_wording(&mut attribute.description);
        }
        restore_released_wording(&mut released.description);
        released.title.clear();
        released.alarm_titles.clear();
        released.reasons.clear();
        released.texts.clear();
        released.baseline.clear();
        released.rough = false;
        released.headline.clear();
        released.about.clear();
        released.counted.clear();
        released.alarms.clear();
        released.interlocks.clear();
        released.inputs.clear();
        released.commands.retain(|command| stored.command(&command.name).is_some());
        for command in &mut released.commands {
            command.hold_s = 0;
            command.title.clear();
            command.arguments.iter_mut().for_each(Attribute::clear_meaning);
        }
        if is_first {
            released.safe_after_s = 0;
            released.commands.iter_mut().for_each(|command| command.sets.clear());
            for attribute in &mut released.attributes {
                attribute.tolerance = 0.0;
                attribute.weekly_profile = false;
            }
        }
        released
    }
}

impl Attribute {
    fn clear_meaning(&mut self) {
        self.property = false;
        self.time = false;
        self.shared_columns = 0;
        self.personal_days = 0;
        self.refers_to.clear();
        self.columns.clear();
        self.title.clear();
        self.description_in.clear();
        self.group.clear();
        self.standard.clear();
        self.about_people = false;
        self.value_titles.clear();
    }
}

/// Whether the first released program stored the kinds. Later changes of its garages came together with tolerances and
/// `sets` of commands.
pub(crate) fn is_of_first_release(documents: &BTreeMap<String, Bytes>) -> bool {
    let key = Kind::document_key_of("garage");
    let garage = documents.get(&key).and_then(|document| Kind::from_document(&key, document).ok());
    garage.is_some_and(|garage| garage.attribute_named("availableIn15Minutes").is_none())
}
