//! The options of `kvarter import readings`, as options of the connector. Pure.
//!
//! They cannot simply be flattened into the connector's arguments, because every connector has a `--district` already.

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use kvarter_import::readings::ReadingsOptions;

#[derive(Clone, Debug)]
pub(super) struct FileOptions {
    pub(super) readings: ReadingsOptions,
    /// The options that were given, as the words of a command line, sorted by name. They are part of a delivery's id, so
    /// a release that adds an option changes no id.
    pub(super) words: Vec<String>,
}

fn import_command() -> Command {
    ReadingsOptions::augment_args(Command::new("readings").no_binary_name(true))
}

fn offered_options() -> Vec<Arg> {
    import_command().get_arguments().filter(|option| option.get_id() != "district").cloned().collect()
}

/// Returns the words that give `option` the values that it has in `matches`.
fn words_of(option: &Arg, matches: &ArgMatches) -> Vec<String> {
    let id = option.get_id().as_str();
    let long = option.get_long().unwrap_or(id);
    if matches.value_source(id) != Some(ValueSource::CommandLine) {
        return Vec::new();
    }
    if !option.get_action().takes_values() {
        return vec![format!("--{long}")];
    }
    matches.get_raw(id).into_iter().flatten().map(|value| format!("--{long}={}", value.display())).collect()
}

impl Args for FileOptions {
    fn augment_args(command: Command) -> Command {
        // Without their earlier positions, the options follow the connector's own in the help.
        command.args(offered_options().into_iter().map(|option| option.display_order(None::<usize>)))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for FileOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut options = offered_options();
        options.sort_by(|one, other| one.get_long().cmp(&other.get_long()));
        let mut words: Vec<String> = options.iter().flat_map(|option| words_of(option, matches)).collect();
        let readings = ReadingsOptions::from_arg_matches(&import_command().try_get_matches_from(&words)?)?;
        // Stored deliveries in this encoding have ids without the option, and a repeat of one must still be recognised.
        if readings.encoding.name() == "windows-1252" {
            words.retain(|word| !word.starts_with("--encoding="));
        }
        Ok(Self { readings, words })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kvarter_kit::part::parse_options;

    use super::*;

    #[test]
    fn a_table_and_a_command_line_in_another_order_give_the_same_words() {
        let table = "per_interval = true\nmap = ['time=Dato', 'energy=Forbrug']\ntime_zone = '-01:00'";
        let of_table: FileOptions = parse_options(&table.parse().unwrap()).unwrap();
        let line = "files --time-zone -01:00 --map time=Dato --per-interval --map energy=Forbrug".split(' ');
        let matches = FileOptions::augment_args(Command::new("files")).try_get_matches_from(line).unwrap();
        let of_line = FileOptions::from_arg_matches(&matches).unwrap();
        assert_eq!(of_table.words, ["--map=time=Dato", "--map=energy=Forbrug", "--per-interval", "--time-zone=-01:00"]);
        assert_eq!(of_line.words, of_table.words);
        assert!(of_line.readings.time_zone.is_some());
    }

    #[test]
    fn naming_the_encoding_of_excel_changes_no_id() {
        let options = |table: &str| parse_options::<FileOptions>(&table.parse().unwrap()).unwrap();
        let excel = options("encoding = 'windows-1252'");
        assert_eq!((excel.readings.encoding.name(), excel.words), ("windows-1252", Vec::new()));
        assert_eq!(options("encoding = 'windows-1250'").words, ["--encoding=windows-1250"]);
    }
}
