//! `kvarter tour`: the tours that the service `waste` has planned for today and for the next working day.
//!
//! [`plan`] puts them together from the derived attributes of trucks and bins, and `print` writes them.

mod print;
#[cfg(test)]
mod tests;

use std::io::{self, BufWriter, IsTerminal as _, Write as _};

use anyhow::{Context as _, bail, ensure};
use jiff::ZonedDateTime;
use jiff::civil::{Date, Weekday};
use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Kind, Twin};
use kvarter_api::{Client, DeviceName, TwinSelection, without_drills};
use kvarter_control::kinds::{FleetVehicle, Waste, WasteContainer, fleet_vehicle, waste, waste_container};
use kvarter_control::{AttributeKey, Kind as _};
use kvarter_import::sheet::Dialect;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_languages::Language;
use kvarter_records::plan::{self, Tour};

use crate::call::{Call, WithLanguages};

#[derive(Debug, clap::Subcommand)]
pub(super) enum TourCommand {
    /// List the tours of a day
    List(DayArguments),
    /// Print a sheet for each driver, with the stops in their order
    Show(ShowArguments),
}

#[derive(Debug, clap::Args)]
pub(super) struct DayArguments {
    /// `today`, `tomorrow`, a weekday such as `monday`, a date, or `next` for the next working day
    #[arg(long, value_parser = Day::parse, default_value = "next")]
    day: Day,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter tour show --day tomorrow
  kvarter tour show depot/truck-1 --day today --language da
  kvarter tour show --day tomorrow --csv --decimal-comma > tours.csv

Outside of a terminal, each sheet begins a new page. If the day has no planned tours, the exit code is 1.")]
pub(super) struct ShowArguments {
    /// Truck, as DISTRICT/DEVICE; without it, all trucks
    #[arg(value_parser = DeviceName::from_typed)]
    truck: Option<DeviceName>,
    #[command(flatten)]
    day: DayArguments,
    /// Language of the sheets, e.g. da [default: the town's, or en]
    #[arg(long)]
    language: Option<String>,
    /// Print CSV for spreadsheets, with a row for each stop
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    dialect: Dialect,
}

#[derive(Clone, Copy, Debug)]
enum Day {
    Today,
    Tomorrow,
    Next,
    /// The next such day, which may be today.
    Weekday(Weekday),
    Date(Date),
}

impl Day {
    fn parse(text: &str) -> Result<Self, &'static str> {
        match text {
            "today" => Ok(Self::Today),
            "tomorrow" => Ok(Self::Tomorrow),
            "next" => Ok(Self::Next),
            _ => {
                let weekday = strtime::parse("%A", text).ok().and_then(|parsed| parsed.weekday()).map(Self::Weekday);
                let date = time::parse_local(text).map(|time| Self::Date(time.date()));
                weekday
                    .or(date)
                    .ok_or("write today, tomorrow, next, a weekday such as monday, or a date such as 2026-12-28")
            }
        }
    }

    /// The next working day is today while one of its tours has yet to begin.
    fn seen_at(self, now: &ZonedDateTime, tours: &[Tour]) -> Self {
        let is_ahead = |tour: &Tour| tour.bins > 0 && tour.begin > *now && tour.begin.date() == now.date();
        if matches!(self, Self::Next) && tours.iter().any(is_ahead) { Self::Today } else { self }
    }

    /// The tours of this day. It is an error if there are none.
    fn select(self, mut tours: Vec<Tour>, today: Date) -> anyhow::Result<Vec<Tour>> {
        let mut days: Vec<Date> = tours.iter().map(|tour| tour.begin.date()).filter(|day| *day >= today).collect();
        days.sort();
        days.dedup();
        let day = match self {
            Self::Today => today,
            Self::Tomorrow => today.tomorrow()?,
            Self::Next => days.iter().copied().find(|day| *day > today).unwrap_or(today.tomorrow()?),
            Self::Weekday(weekday) => today.yesterday()?.nth_weekday(1, weekday)?,
            Self::Date(date) => date,
        };
        tours.retain(|tour| tour.begin.date() == day);
        if !tours.is_empty() {
            return Ok(tours);
        }
        if days.is_empty() {
            bail!(
                "no tours are planned for {day}. The service `waste` plans them within a minute for each fleet_vehicle \
                 with a location, `serviceProvided=garbageCollection` and `shiftStart`: see `kvarter service check waste`"
            );
        }
        let days: Vec<String> = days.iter().map(ToString::to_string).collect();
        bail!(
            "no tours are planned for {day}, but for {}. Tours are planned ahead for the next day on which a truck has a \
             shift: choose it with --day",
            days.join(" and ")
        )
    }
}

impl Call for WithLanguages<'_, TourCommand> {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let zone = time::city_zone(client).await?;
        let kinds = client.kinds().await?;
        let Self(command, languages) = self;
        match command {
            TourCommand::List(arguments) => {
                let tours = arguments.read_tours(client, &kinds, &zone, None).await?;
                if output.is_json() {
                    tours.iter().try_for_each(|tour| output.json(&print::summary_json(tour)))?;
                } else {
                    output.line(print::list(&tours))?;
                }
            }
            TourCommand::Show(arguments) => {
                let town = crate::town::Defaults::read(client).await?;
                let language = town.language(languages.load(), arguments.language.as_deref())?;
                arguments.run(client, &kinds, &zone, language, output).await?;
            }
        }
        Ok(())
    }
}

impl DayArguments {
    async fn read_tours(
        &self,
        client: &Client,
        kinds: &[Kind],
        zone: &TimeZone,
        truck: Option<&DeviceName>,
    ) -> anyhow::Result<Vec<Tour>> {
        let services = twins_of(client, Waste::NAME).await?;
        let is_planning = |service: &Twin| service.value(waste::PLANNING_AHEAD.key.name) == Some(&true.into());
        if services.iter().any(is_planning) {
            writeln!(io::stderr(), "warning: the next working day is being planned again; repeat this in a minute")?;
        }
        let mut trucks = twins_of(client, FleetVehicle::NAME).await?;
        if let Some(name) = truck {
            trucks.retain(|twin| twin.device.as_ref().is_some_and(|device| device.name == name.as_str()));
            ensure!(!trucks.is_empty(), "there is no fleet_vehicle `{}`: see `kvarter tour list`", name.short());
        }
        let tours = plan::read_tours(&trucks, attribute(kinds, fleet_vehicle::PLANNED_TOURS.key)?, zone);
        if let Some(name) = truck {
            ensure!(
                !tours.is_empty(),
                "`{}` has no planned tour: `kvarter tour list` shows the trucks that have one",
                name.short()
            );
        }
        let now = time::now().to_zoned_datetime(zone.clone());
        self.day.seen_at(&now, &tours).select(tours, now.date())
    }
}

impl ShowArguments {
    async fn run(
        self,
        client: &Client,
        kinds: &[Kind],
        zone: &TimeZone,
        language: Language,
        output: Output,
    ) -> anyhow::Result<()> {
        ensure!(!(self.csv && output.is_json()), "--json cannot be combined with --csv: choose one");
        let mut tours = self.day.read_tours(client, kinds, zone, self.truck.as_ref()).await?;
        let bins = twins_of(client, WasteContainer::NAME).await?;
        plan::add_stops(&mut tours, &bins, attribute(kinds, waste_container::PLANNED_EMPTYINGS.key)?, zone)?;
        if self.csv {
            return Ok(print::write_csv(&tours, BufWriter::new(io::stdout().lock()), self.dialect)?);
        }
        if output.is_json() {
            return Ok(tours.iter().try_for_each(|tour| output.json(&print::json(tour)))?);
        }
        let waste_kinds = attribute(kinds, waste_container::STORED_WASTE_KIND.key)?;
        let sheets: Vec<String> = tours.iter().map(|tour| print::sheet(tour, waste_kinds, language)).collect();
        let page_break = if io::stdout().is_terminal() { "\n\n" } else { "\n\u{c}\n" };
        Ok(output.line(sheets.join(page_break))?)
    }
}

/// The town's twins of one kind.
pub(super) async fn twins_of(client: &Client, kind: &str) -> anyhow::Result<Vec<Twin>> {
    let selection = TwinSelection { kind: Some(kind.to_owned()), ..TwinSelection::default() };
    Ok(without_drills(client.twins(selection).collect().await?).collect())
}

fn attribute(kinds: &[Kind], key: AttributeKey) -> anyhow::Result<&Attribute> {
    let mut attributes = kinds.iter().filter(|kind| kind.name == key.kind).flat_map(|kind| &kind.attributes);
    let found = attributes.find(|attribute| attribute.name == key.name);
    found.with_context(|| format!("the cluster's kind {} has no `{}`: upgrade its nodes", key.kind, key.name))
}
