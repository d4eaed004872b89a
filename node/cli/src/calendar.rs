//! `kvarter calendar`: the town's holidays, which schedules, rotas, trials and services share.

use kvarter_api::Client;
use kvarter_api::v1::{TownCalendar, UpdateCalendarRequest};
use kvarter_conventions::{Calendar, Country};
use kvarter_kit::output::Output;
use kvarter_schedule::parse_own_days;

use crate::call::Call;
use crate::json;

/// The word for a calendar without the public holidays of any country.
pub(crate) const NO_COUNTRY: &str = "none";
/// The text lists this many of the next holidays. JSON has those of a whole year.
const UPCOMING_SHOWN: usize = 10;

const EMPTY: &str = "\
The town has entered no holidays, so services know none. Schedules, rotas and trials use the public holidays of the \
town's time zone.
Enter them with `kvarter calendar country CODE` and `kvarter calendar add DAYS`.";

#[derive(Debug, clap::Subcommand)]
pub(super) enum CalendarCommand {
    /// Show the town's country, its own days, and the next holidays
    #[command(after_help = "\
Examples:
  kvarter calendar show
  kvarter calendar show --json | jq .upcoming_dates       all holidays within a year")]
    Show,
    /// Choose the country whose public holidays apply
    #[command(after_help = "\
Examples:
  kvarter calendar country DK
  kvarter calendar country none                           only the town's own days

These are the days that hold in the whole country. Add regional holidays and customary days off with `kvarter calendar add`.")]
    Country {
        /// AT, BE, CZ, DE, DK, EE, FI, FR, IS, NL, NO, PL, SE, or none
        code: String,
    },
    /// Add the town's own holidays
    #[command(after_help = "\
Examples:
  kvarter calendar add 06-05 12-24 12-27..12-31           in each year
  kvarter calendar add 2027-05-07                         once

A holiday applies to the whole town. For the holidays of schools alone, use `closingDays` of the service buildings. If the \
calendar was empty, it also gets the public holidays of the town's time zone.")]
    Add {
        /// MONTH-DAY, YEAR-MONTH-DAY, or a period FIRST..LAST that includes both ends
        #[arg(required = true, value_delimiter = ',')]
        days: Vec<String>,
    },
    /// Remove some of the town's own holidays
    #[command(after_help = "\
Examples:
  kvarter calendar remove 12-27..12-31")]
    Remove {
        /// Entries as `kvarter calendar show` lists them
        #[arg(required = true, value_delimiter = ',')]
        days: Vec<String>,
    },
}

impl Call for CalendarCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let unchanged = UpdateCalendarRequest::default();
        let change = match self {
            Self::Show => None,
            Self::Country { code } => {
                let country = if code.eq_ignore_ascii_case(NO_COUNTRY) { String::new() } else { code };
                Some(UpdateCalendarRequest { country: Some(country), ..unchanged })
            }
            Self::Add { days } => Some(UpdateCalendarRequest { add_days: days, ..unchanged }),
            Self::Remove { days } => Some(UpdateCalendarRequest { remove_days: days, ..unchanged }),
        };
        let adds_days = change.as_ref().is_some_and(|change| !change.add_days.is_empty());
        let had_no_country = adds_days && client.town_settings().await?.calendar.unwrap_or_default().country.is_empty();
        let calendar = match change {
            Some(change) => client.update_calendar(change).await?,
            None => client.town_settings().await?.calendar.unwrap_or_default(),
        };
        if had_no_country && !calendar.country.is_empty() {
            output.note(format!(
                "note: the calendar was empty, so it also got the public holidays of {}, the country of the town's time \
                 zone; `kvarter calendar country` changes that",
                calendar.country
            ))?;
        }
        Ok(output.print(&json::fields!(calendar: country, days, upcoming_dates), text(&calendar))?)
    }
}

fn text(calendar: &TownCalendar) -> String {
    if !calendar.entered {
        return EMPTY.to_owned();
    }
    let listed = |texts: &[String]| if texts.is_empty() { "none".to_owned() } else { texts.join(", ") };
    let country = if calendar.country.is_empty() { NO_COUNTRY } else { calendar.country.as_str() };
    let upcoming = &calendar.upcoming_dates;
    let next = listed(&upcoming[..upcoming.len().min(UPCOMING_SHOWN)]);
    format!("public holidays: {country}\nown days: {}\nnext holidays: {next}", listed(&calendar.days))
}

/// Reads a calendar from the code of a country and the town's own days, such as `DK`, `06-05` and `12-24`.
pub fn parse_calendar(entries: &[String]) -> anyhow::Result<Calendar> {
    let mut calendar = Calendar::default();
    for entry in entries {
        if let Some(country) = Country::with_code(entry) {
            anyhow::ensure!(calendar.country.is_none(), "`{entry}`: name only one country");
            calendar.country = Some(country);
            continue;
        }
        let days = parse_own_days(entry).map_err(|form| anyhow::anyhow!("`{entry}` is no known country; {form}"))?;
        calendar.own_days.push(days);
    }
    Ok(calendar)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_calendar_is_read_from_a_country_and_days() {
        let parse = |text: &str| parse_calendar(&text.split(',').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(parse("se,2027-06-07").unwrap(), Calendar::of_country("SE").with_day(2027, 6, 7));
        assert!(parse("DK,SE").unwrap_err().to_string().contains("only one country"));
        assert!(parse("US").unwrap_err().to_string().contains("no known country"));
    }
}
